"""The checks of the election. They read `role` and `term` of each node."""

from typing import Any

#: The first node that has led each term. Each run starts with an empty dict.
leaders: dict[int, int] = {}


def election_safety(nodes: dict[int, Any]) -> None:
    """No two nodes ever lead in the same term."""
    for number, node in nodes.items():
        assert hasattr(node, "role") and hasattr(node, "term"), f"n{number} must set self.role and self.term in on_start"
        if node.role == "leader":
            first = leaders.setdefault(node.term, number)
            assert first == number, f"n{number} leads term {node.term}, which n{first} has won before"


def common_leader(nodes: dict[int, Any]) -> bool:
    """One node leads, and all nodes are in its term."""
    roles = [getattr(node, "role", None) for node in nodes.values()]
    return roles.count("leader") == 1 and len({getattr(node, "term", None) for node in nodes.values()}) == 1


invariants = [election_safety]
eventually = [common_leader]
