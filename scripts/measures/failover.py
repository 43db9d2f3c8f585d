"""`failover.time` and `failover.leader`: see "Failover" in docs/headlines.md."""

from dataclasses import dataclass

from .connectivity import Connectivity, Network
from .tables import REPAIRS, Fact, Fault, Operation, Tables
from .values import NEVER

ENDS = ("usual-speed", "usual-disk-speed", "room-on-disk", "usual-drift", "honest")


def counted_operations(tables: Tables) -> list[Operation]:
    connectivity = Connectivity(tables)

    def counts(o: Operation) -> bool:
        at_end = connectivity.at_end() if o.status == "open" else connectivity.before(o.end_seq)
        return o.node in connectivity.before(o.seq) or o.last_node in at_end

    updates = [o for o in tables.operations if o.is_update]
    return [o for o in updates or tables.operations if counts(o)]


def interruption(operations: list[Operation], fault_ns: int) -> float | None:
    """`operations` are in the order of their requests."""
    if later := [o for o in operations if o.ok and o.at_ns >= fault_ns]:
        first = min(later, key=lambda o: o.end_ns)
        earlier = [o for o in operations if o.at_ns < first.at_ns]
        since = max([fault_ns, *(o.at_ns for o in earlier if not o.ok)])
        pause, covered_until = 0, since
        for operation in [*earlier, first]:
            pause += max(0, operation.at_ns - covered_until)
            end_ns = operation.at_ns if operation.status == "open" else operation.end_ns
            covered_until = max(covered_until, end_ns)
        return first.end_ns - fault_ns - pause
    last_success = max((o.at_ns for o in operations if o.ok), default=0)
    last = [o for o in operations if o.at_ns >= last_success]
    if any(o.status == "open" or (not o.ok and o.end_ns >= fault_ns) for o in last):
        return NEVER
    return max((o.end_ns - fault_ns for o in last if o.end_ns > fault_ns), default=None)


def interruptions(tables: Tables) -> list[float]:
    operations = counted_operations(tables)
    instants = {f.at_ns for f in tables.faults if f.kind not in (*REPAIRS, "join", *ENDS)}
    return [time for at_ns in instants if (time := interruption(operations, at_ns)) is not None]


@dataclass
class Claim:
    term: int
    # The running nodes that were linked to the node at its announcement, with itself.
    followers: int


class Leadership:
    def __init__(self, tables: Tables) -> None:
        self.network = Network(tables)
        self.connected = self.network.connected()
        self.claims: dict[int, Claim] = {}

    def apply(self, row: Fact | Fault) -> None:
        if isinstance(row, Fault):
            self.network.apply(row)
            self.connected = self.network.connected()
        match row:
            case Fact(leadership="begins"):
                self.announce(row.node, row.term)
            case Fact(leadership="ends") | Fault(kind="crash"):
                self.claims.pop(row.node, None)

    def announce(self, node: int, term: int) -> None:
        if node in self.connected:
            self.claims = {
                other: claim
                for other, claim in self.claims.items()
                if other not in self.connected or claim.term > term
            }
        self.claims[node] = Claim(term, len(self.network.linked(node)))

    def has_leader(self) -> bool:
        majority = len(self.network.members) // 2 + 1
        return any(
            len(self.network.linked(node)) >= min(majority, claim.followers)
            for node, claim in self.claims.items()
            if node in self.connected
        )


def times_without_leader(tables: Tables) -> list[float]:
    leadership = Leadership(tables)
    rows: list[Fact | Fault] = [*(f for f in tables.facts if f.leadership), *tables.faults]
    times: list[float] = []
    lost_ns, had_leader = None, False
    for row in sorted(rows, key=lambda row: row.seq):
        leadership.apply(row)
        has_leader = leadership.has_leader()
        if had_leader and not has_leader and isinstance(row, Fault):
            lost_ns = row.at_ns
        elif has_leader and lost_ns is not None:
            times.append(row.at_ns - lost_ns)
            lost_ns = None
        had_leader = has_leader
    return [time for time in times if time] + ([] if lost_ns is None else [NEVER])
