"""Which nodes are running, linked and connected: see "Connected nodes" in docs/headlines.md."""

import json
from bisect import bisect_left
from itertools import permutations, product

from .replicas import reachable
from .tables import MISSING, Fault, Tables

Link = frozenset[int]


def cut_links(fault: Fault) -> set[Link]:
    """The pairs of nodes whose messages a partition or a degradation drops in either direction."""
    if not fault.cuts:
        return set()
    sides = [set(side) for side in json.loads(fault.sides)]
    if fault.kind == "degrade" or fault.one_way:
        return {Link((a, b)) for a, b in product(sides[0], sides[1]) if a != b}
    pairs = {Link(pair) for pair in permutations(set[int]().union(*sides), 2)}
    return {pair for pair in pairs if not any(pair <= side for side in sides)}


class Network:
    def __init__(self, tables: Tables) -> None:
        self.members = {n.node for n in tables.nodes if not n.starts_down}
        self.running = set(self.members)
        # The active partitions and degradations, oldest first.
        self.active: list[tuple[Fault, set[Link]]] = []

    def apply(self, fault: Fault) -> None:
        match fault.kind:
            case "crash" | "pause":
                self.running.discard(fault.node)
            case "restart" | "resume":
                self.running.add(fault.node)
            case "leave":
                self.members.discard(fault.node)
            case "join":
                self.members.add(fault.node)
            case "partition" | "degrade":
                self.active.append((fault, cut_links(fault)))
            case "heal" | "mend":
                self.end("partition" if fault.kind == "heal" else "degrade", fault)

    def end(self, kind: str, repair: Fault) -> None:
        named = [a for a in self.active if (a[0].kind, a[0].id) == (kind, repair.id)]
        for ended in named[:1] if repair.ends == "oldest" else named:
            self.active.remove(ended)

    def linked(self, node: int) -> set[int]:
        """The running nodes that are linked to a running node, and itself."""
        return {
            other
            for other in self.running
            if not any(Link((node, other)) in links for _, links in self.active)
        }

    def connected(self) -> set[int]:
        graph = {node: self.linked(node) for node in self.running}
        groups = [reachable(graph, {node}) for node in sorted(graph)]
        return max(groups, key=len, default=set())


class Connectivity:
    """The connected nodes throughout a run."""

    def __init__(self, tables: Tables) -> None:
        network = Network(tables)
        self.seqs = [MISSING]
        self.groups = [network.connected()]
        self.running_counts = [len(network.running)]
        self.times = [MISSING]
        for fault in tables.faults:
            network.apply(fault)
            self.seqs.append(fault.seq)
            self.groups.append(network.connected())
            self.running_counts.append(len(network.running))
            self.times.append(fault.at_ns)

    def before(self, seq: int) -> set[int]:
        return self.groups[bisect_left(self.seqs, seq) - 1]

    def running_before(self, seq: int) -> int:
        return self.running_counts[bisect_left(self.seqs, seq) - 1]

    def after_instant(self, at_ns: int) -> set[int]:
        return self.groups[bisect_left(self.times, at_ns + 1) - 1]

    def after(self, seq: int) -> set[int]:
        return self.before(seq + 1)

    def at_end(self) -> set[int]:
        return self.groups[-1]
