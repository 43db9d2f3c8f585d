"""The checks of the election. They read `role` and `term` of each node."""

from typing import Any

#: The first node that has led each term. Each run starts with an empty dict.
leaders: dict[int, int] = {}
#: The object of each node, which a restart replaces, and its latest term.
terms: dict[int, tuple[Any, int]] = {}


def election_safety(nodes: dict[int, Any]) -> None:
    """No two nodes ever lead in the same term."""
    for number, node in nodes.items():
        assert hasattr(node, "role") and hasattr(node, "term"), f"n{number} must set self.role and self.term in on_start"
        if node.role == "leader":
            first = leaders.setdefault(node.term, number)
            assert first == number, f"n{number} leads term {node.term}, which n{first} has won before"


def terms_grow(nodes: dict[int, Any]) -> None:
    """A running node never returns to an earlier term."""
    for number, node in nodes.items():
        term = getattr(node, "term", 0)
        seen_node, seen_term = terms.get(number, (node, term))
        assert seen_node is not node or term >= seen_term, f"n{number} went back from term {seen_term} to term {term}"
        terms[number] = (node, term)


def common_leader(nodes: dict[int, Any]) -> bool:
    """One node leads, and all nodes are in its term."""
    roles = [getattr(node, "role", None) for node in nodes.values()]
    return roles.count("leader") == 1 and len({getattr(node, "term", None) for node in nodes.values()}) == 1


invariants = [election_safety, terms_grow]
eventually = [common_leader]
