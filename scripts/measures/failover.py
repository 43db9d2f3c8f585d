"""`failover.time` and `failover.leader`: see "Failover" in docs/headlines.md."""

from typing import Literal

from .connectivity import Connectivity, Network
from .tables import MISSING, REPAIRS, Fact, Fault, Operation, Tables
from .values import NEVER

ENDS = ("usual-speed", "usual-disk-speed", "room-on-disk", "usual-drift", "honest")

# The nodes that a leader must reach, itself included.
Quorum = int | Literal["majority", "none"]


def fault_times(tables: Tables) -> list[int]:
    return [f.at_ns for f in tables.faults if f.kind not in (*REPAIRS, "join", *ENDS)]


class Service:
    """What the clients saw from the first fault on. The run must have a fault."""

    def __init__(self, tables: Tables) -> None:
        self.faults = fault_times(tables)
        self.repairs = [f.at_ns for f in tables.faults if f.kind in REPAIRS]
        self.connectivity, self.end = Connectivity(tables), tables.run.length
        updates = [o for o in tables.operations if o.is_update] or tables.operations
        self.updates = [o for o in updates if o.ok or self.end_of(o) >= self.faults[0]]
        self.successes = sorted((o for o in self.updates if o.ok), key=self.end_of)

    def end_of(self, o: Operation) -> float:
        return NEVER if o.status == "open" else o.end_ns

    def is_connected(self, o: Operation) -> bool:
        groups = self.connectivity
        at_end = groups.at_end() if o.status == "open" else groups.before(o.end_seq)
        return o.node in groups.before(o.seq) or o.last_node in at_end

    def outage_before(self, index: int) -> int:
        success, earlier = self.successes[index], self.successes[:index]
        served = max((o.at_ns for o in earlier), default=MISSING)
        start = max([self.faults[0], *(o.end_ns for o in earlier[-1:])])
        unserved = [o for o in self.updates if served < o.at_ns < success.at_ns]
        changes = (self.faults, self.repairs)
        spans_both = all(any(start <= at <= success.end_ns for at in times) for times in changes)
        is_local = success.delays == 0 and success.attempts == 1
        if is_local and not spans_both and not any(map(self.is_connected, unserved)):
            unserved = []
        attempts = sorted([*unserved, success], key=lambda o: o.at_ns)
        start = max(start, attempts[0].at_ns)
        for position, attempt in enumerate(attempts):
            waited_until = max([start, *map(self.end_of, attempts[:position])])
            if 2 * (attempt.at_ns - waited_until) > success.end_ns - start:
                return int(max(waited_until - start, success.end_ns - attempt.at_ns))
        return success.end_ns - start

    def has_ended_unserved(self) -> bool:
        served = max((o.at_ns for o in self.successes), default=MISSING)
        slowest = max((o.latency for o in self.successes), default=0)
        fault = next((at for at in self.faults if at > served), None)
        row = longest_row = lost = 0
        for o in sorted(self.updates, key=lambda o: (o.at_ns, o.operation)):
            if o.at_ns <= served:
                row = 0 if o.ok else row + 1
                longest_row = max(longest_row, row)
                continue
            if self.successes and self.end_of(o) < self.successes[-1].end_ns:
                continue
            hangs = o.status == "open" and self.end - o.at_ns > slowest
            follows_fault = fault is not None and self.end_of(o) >= fault
            if self.is_connected(o) and (hangs or follows_fault):
                return True
            lost += hangs or o.status != "open"
        return lost >= 20 or (lost >= 3 and lost > longest_row)


def interruptions(tables: Tables) -> list[float]:
    if not fault_times(tables):
        return []
    service = Service(tables)
    if service.has_ended_unserved():
        return [NEVER]
    later = [index for index, o in enumerate(service.successes) if o.end_ns >= service.faults[0]]
    return [service.outage_before(index) for index in later]


class Leadership:
    def __init__(self, tables: Tables, quorum: Quorum) -> None:
        self.quorum = quorum
        self.network = Network(tables)
        self.connected = self.network.connected()
        # The term of each node that says that it leads.
        self.claims: dict[int, int] = {}

    def apply(self, row: Fact | Fault) -> None:
        if isinstance(row, Fault):
            self.network.apply(row)
            self.connected = self.network.connected()
        match row:
            case Fact(leadership="begins"):
                self.announce(row.node, row.term)
            case Fact(leadership="ends") | Fact(kind="suspects") | Fault(kind="crash"):
                self.claims.pop(row.node, None)

    def announce(self, node: int, term: int) -> None:
        if node in self.connected:
            self.claims = {
                other: other_term
                for other, other_term in self.claims.items()
                if other not in self.connected or other_term > term
            }
        self.claims[node] = term

    def has_leader(self) -> bool:
        if self.quorum == "none":
            return not self.connected.isdisjoint(self.claims)
        needed = len(self.network.members) // 2 + 1 if self.quorum == "majority" else self.quorum
        running = self.network.running.intersection(self.claims)
        return any(len(self.network.linked(node)) >= needed for node in running)


def times_without_leader(tables: Tables, quorum: Quorum) -> list[float]:
    leadership = Leadership(tables, quorum)
    # A primary of PBFT that suspects its own view has given it up.
    facts = [fact for fact in tables.facts if fact.leadership or fact.kind == "suspects"]
    rows: list[Fact | Fault] = [*facts, *tables.faults]
    times: list[float] = []
    lost_ns, has_ever_had_leader, has_fault = None, False, False
    for row in sorted(rows, key=lambda row: row.seq):
        leadership.apply(row)
        has_leader = leadership.has_leader()
        has_fault |= isinstance(row, Fault) and row.kind not in (*REPAIRS, "join", *ENDS)
        has_ever_had_leader |= has_leader
        if has_ever_had_leader and not has_leader and has_fault and lost_ns is None:
            lost_ns = row.at_ns
        elif has_leader and lost_ns is not None:
            times.append(row.at_ns - lost_ns)
            lost_ns = None
    return [time for time in times if time] + ([] if lost_ns is None else [NEVER])
