"""Which replicas hold which updates, and when: see that section of docs/event-measures.md."""

from collections import defaultdict
from dataclasses import dataclass
from itertools import groupby

from .tables import Fault, Operation, State, Tables, Update

Graph = dict[int, set[int]]


@dataclass
class Acknowledged:
    update: int
    begins_ns: int
    # The position of the acknowledgement.
    seq: int
    requested_ns: int


@dataclass
class Instant:
    """The live replicas at the end of an instant."""

    at_ns: int
    held: dict[int, frozenset[int]]


def acknowledged_updates(tables: Tables) -> list[Acknowledged]:
    begun = defaultdict(list)
    for update in tables.updates:
        if update.event == "begin":
            begun[update.operation].append(update)

    def of(operation: Operation) -> list[Acknowledged]:
        updates, seq = begun[operation.operation], operation.end_seq
        requested_ns = operation.at_ns
        earlier = [u for u in updates if u.seq < seq]
        if not earlier:
            return [Acknowledged(u.update_id, operation.end_ns, seq, requested_ns) for u in updates[:1]]
        answered = [u for u in earlier if u.origin == operation.responder]
        return [Acknowledged(u.update_id, u.at_ns, seq, requested_ns) for u in answered or earlier]

    return [update for operation in tables.operations if operation.ok for update in of(operation)]


def reachable(graph: Graph, starts: set[int]) -> set[int]:
    found, pending = set(starts), list(starts & graph.keys())
    while pending:
        new = graph.get(pending.pop(), set()) - found
        found |= new
        pending += new
    return found


class Replicas:
    def __init__(self, tables: Tables) -> None:
        self.equal_states_count = tables.run.keeps != "all"
        self.correct = {n.node for n in tables.nodes if n.keeps_state}
        self.down = {n.node for n in tables.nodes if n.starts_down}
        self.withdrawn: set[int] = set()
        self.digests: dict[int, str] = {}
        self.held: Graph = defaultdict(set)
        self.authors: dict[int, int] = {}
        self.overwrote: Graph = defaultdict(set)
        self.overwrote_at_author: Graph = defaultdict(set)

    def live(self) -> set[int]:
        return self.correct - self.down - self.withdrawn

    def forget(self, node: int) -> None:
        self.held.pop(node, None)
        self.digests.pop(node, None)

    def apply(self, row: Fault | State | Update) -> None:
        match row:
            case Fault(kind="crash"):
                self.down.add(row.node)
                self.forget(row.node)
            case Fault(kind="restart"):
                self.down.discard(row.node)
                self.withdrawn.discard(row.node)
                self.forget(row.node)
            case Fault(kind="byzantine"):
                self.correct.discard(row.node)
            case State(event="withdraw"):
                self.withdrawn.add(row.node)
                self.forget(row.node)
            case State(event="publish"):
                self.withdrawn.discard(row.node)
                self.digests[row.node] = row.digest
            case Update(event="begin"):
                self.authors[row.update_id] = row.origin
            case Update(event="gain"):
                self.held[row.node] |= reachable(self.overwrote, {row.update_id})
            case Update(event="overwrite"):
                self.overwrite(row.node, row.update_id, row.overwritten)

    def overwrite(self, node: int, new: int, old: int) -> None:
        if new in reachable(self.overwrote_at_author, {old}):
            return
        self.overwrote[new].add(old)
        if node == self.authors[new]:
            self.overwrote_at_author[new].add(old)
        for held in self.held.values():
            if new in held and old not in held:
                held |= reachable(self.overwrote, {old})

    def end_instant(self, at_ns: int) -> Instant:
        live = self.live()
        if self.equal_states_count:
            by_digest: dict[str, set[int]] = defaultdict(set)
            for node in live & self.digests.keys():
                by_digest[self.digests[node]] |= self.held[node]
            for node in live & self.digests.keys():
                self.held[node] |= by_digest[self.digests[node]]
        return Instant(at_ns, {node: frozenset(self.held[node]) for node in live})


def changes(tables: Tables) -> list[Fault | State | Update]:
    rows: list[Fault | State | Update] = [*tables.faults, *tables.states, *tables.updates]
    return sorted(rows, key=lambda row: row.seq)


def timeline(tables: Tables) -> list[Instant]:
    """Time 0, and each later instant at which a replica may have changed."""
    replicas = Replicas(tables)
    instants = {0: replicas.end_instant(0)}
    for at_ns, group in groupby(changes(tables), lambda row: row.at_ns):
        for row in group:
            replicas.apply(row)
        instants[at_ns] = replicas.end_instant(at_ns)
    return list(instants.values())
