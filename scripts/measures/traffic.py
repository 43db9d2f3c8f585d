"""The purposes of messages and forced writes: see "Work and idle traffic" in docs/headlines.md."""

from bisect import bisect_left
from collections import Counter, defaultdict
from enum import Enum, auto

from .outstanding import Phase, Subject, phases
from .tables import MISSING, Message, Sync, Tables

UNITS = ("messages", "bytes", "syncs")
# For each node, the depth after which a chain is idle if nothing is outstanding.
DEPTH_PER_NODE = 4


class Purpose(Enum):
    REQUESTED_UPDATES = auto()
    REQUESTED_READS = auto()
    UNREQUESTED_UPDATES = auto()
    UNREQUESTED_READS = auto()
    HEARTBEAT = auto()
    OTHER_IDLE = auto()
    CUT_OFF = auto()


REQUESTED = (Purpose.REQUESTED_UPDATES, Purpose.REQUESTED_READS)
UNREQUESTED = (Purpose.UNREQUESTED_UPDATES, Purpose.UNREQUESTED_READS)
UPDATES = (Purpose.REQUESTED_UPDATES, Purpose.UNREQUESTED_UPDATES)
READS = (Purpose.REQUESTED_READS, Purpose.UNREQUESTED_READS)
IDLE = (Purpose.HEARTBEAT, Purpose.OTHER_IDLE)
WITHOUT_PARENT: dict[Subject | None, Purpose] = {
    "updates": Purpose.UNREQUESTED_UPDATES,
    "reads": Purpose.UNREQUESTED_READS,
    None: Purpose.OTHER_IDLE,
}


def unreported_periods(tables: Tables) -> list[range]:
    """The `seq` from each acknowledgement that precedes its update's first report, to that report."""
    published = next((s.seq for s in tables.states if s.event == "publish"), None)
    reports = {u.operation: u.seq for u in reversed(tables.updates) if u.event == "begin"}
    return [
        range(o.end_seq, reports[o.operation])
        for o in tables.operations
        if o.ok and o.is_update and published is not None
        if published < o.end_seq < reports.get(o.operation, MISSING)
    ]


class Traffic:
    def __init__(self, tables: Tables, heartbeats: set[str], is_quiescent: bool) -> None:
        """`heartbeats` are the kinds of message with that role."""
        self.tables = tables
        self.heartbeats = heartbeats
        self.is_quiescent = is_quiescent
        self.phases = phases(tables)
        self.unreported = unreported_periods(tables)
        self.counts: dict[Purpose, Counter[str]] = defaultdict(Counter)
        purposes = self.assign_purposes()
        for m in tables.sent():
            account = self.account(m.seq, purposes[m.seq], {m.sender, m.receiver})
            self.counts[account].update(messages=1, bytes=m.bytes)
        for s in tables.syncs:
            self.counts[self.account(s.seq, purposes[s.seq], {s.node})].update(syncs=1)

    def phase(self, seq: int) -> Phase:
        return self.phases[bisect_left(self.phases, seq, key=lambda phase: phase.seq) - 1]

    def is_unreported(self, seq: int) -> bool:
        return any(seq in period for period in self.unreported)

    def assign_purposes(self) -> dict[int, Purpose]:
        """By `seq`."""
        updates = {o.operation for o in self.tables.operations if o.is_update}
        rows: list[Message | Sync] = [*self.tables.messages, *self.tables.syncs]
        purposes: dict[int, Purpose] = {}
        for row in sorted(rows, key=lambda row: row.seq):
            match row:
                case Message() if row.copy_of != MISSING:
                    purposes[row.seq] = purposes[row.copy_of]
                case Message(role="client") if row.operation in updates:
                    purposes[row.seq] = Purpose.REQUESTED_UPDATES
                case Message(role="client"):
                    purposes[row.seq] = Purpose.REQUESTED_READS
                case _:
                    parent = None if row.parent_seq == MISSING else purposes[row.parent_seq]
                    purposes[row.seq] = self.purpose(row, parent)
        return purposes

    def purpose(self, row: Message | Sync, parent: Purpose | None) -> Purpose:
        outstanding = self.phase(row.seq).outstanding
        if isinstance(row, Message) and row.kind in self.heartbeats and parent not in REQUESTED:
            return Purpose.HEARTBEAT
        if parent is None or parent in IDLE:
            is_work = self.is_quiescent and isinstance(row, Message)
            return WITHOUT_PARENT[(outstanding or "updates") if is_work else outstanding]
        may_circulate = outstanding is None and not self.is_quiescent
        if may_circulate and row.depth > DEPTH_PER_NODE * len(self.tables.nodes):
            return Purpose.OTHER_IDLE
        return parent

    def account(self, seq: int, purpose: Purpose, nodes: set[int]) -> Purpose:
        """What a row is counted as. Its children still inherit its own purpose."""
        if not nodes <= self.phase(seq).connected:
            return Purpose.CUT_OFF
        if purpose == Purpose.OTHER_IDLE and self.is_unreported(seq):
            return Purpose.UNREQUESTED_UPDATES
        return purpose

    def total(self, unit: str, *purposes: Purpose) -> int:
        return sum(self.counts[purpose][unit] for purpose in purposes)

    def purposes(self) -> dict[str, dict[str, int]]:
        """As in the report's `account.purposes`."""
        groups = {"updates": UPDATES, "reads": READS, "idle": IDLE, "cut_off": (Purpose.CUT_OFF,)}
        return {
            name: {unit: self.total(unit, *group) for unit in UNITS}
            for name, group in groups.items()
        }

    def node_times(self) -> tuple[int, int]:
        """The time of the run summed over the connected nodes, and the idle part of it."""
        ends = [phase.at_ns for phase in self.phases[1:]] + [self.tables.run.length]
        total = idle = 0
        for phase, end in zip(self.phases, ends, strict=True):
            time = (end - phase.at_ns) * len(phase.connected)
            total += time
            if phase.outstanding is None and not self.is_unreported(phase.seq):
                idle += time
        return total, idle
