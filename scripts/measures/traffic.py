"""The purposes of messages and forced writes: see "Work and idle traffic" in docs/headlines.md."""

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from enum import Enum, auto

from .connectivity import Connectivity
from .outstanding import Phase, phases
from .tables import MISSING, Fault, Message, State, Sync, Tables

UNITS = ("messages", "bytes", "syncs")
# For each node, the depth after which a chain is no work if nothing is outstanding.
DEPTH_PER_NODE = 4
# The kind of all forced writes.
SYNCS = ""

Sent = Message | Sync


class Purpose(Enum):
    REQUESTED_UPDATES = auto()
    REQUESTED_READS = auto()
    UNREQUESTED_UPDATES = auto()
    UNREQUESTED_READS = auto()
    HEARTBEAT = auto()
    OTHER_IDLE = auto()


REQUESTED = (Purpose.REQUESTED_UPDATES, Purpose.REQUESTED_READS)
UNREQUESTED = (Purpose.UNREQUESTED_UPDATES, Purpose.UNREQUESTED_READS)
UPDATES = (Purpose.REQUESTED_UPDATES, Purpose.UNREQUESTED_UPDATES)
READS = (Purpose.REQUESTED_READS, Purpose.UNREQUESTED_READS)
IDLE = (Purpose.HEARTBEAT, Purpose.OTHER_IDLE)


def kind_of(row: Sent) -> str:
    return row.kind if isinstance(row, Message) else SYNCS


def amount(row: Sent) -> Counter[str]:
    return Counter(messages=1, bytes=row.bytes) if isinstance(row, Message) else Counter(syncs=1)


def state_changes(tables: Tables) -> list[tuple[int, int]]:
    """The `seq` and the time of each digest that differs from its node's last one."""
    digests: dict[int, str] = {}
    changes = []
    excluded = {node.node for node in tables.nodes if not node.keeps_state}
    rows: list[State | Fault] = [*tables.states, *tables.faults]
    for row in sorted(rows, key=lambda row: row.seq):
        if getattr(row, "kind", "") == "byzantine":
            excluded.add(row.node)
        elif getattr(row, "kind", "") == "crash" or getattr(row, "event", "publish") != "publish":
            digests.pop(row.node, None)
        elif (digest := getattr(row, "digest", None)) and row.node not in excluded:
            changes += [(row.seq, row.at_ns)] * (digests.get(row.node) != digest)
            digests[row.node] = digest
    return changes


class Traffic:
    def __init__(
        self, tables: Tables, heartbeats: set[str], is_quiescent: bool, longer: "Traffic | None" = None
    ) -> None:
        """`heartbeats` are the kinds of message with that role. `longer` is the run's continuation."""
        self.with_most_rest: Traffic = longer or self
        self.tables = tables
        self.heartbeats = heartbeats
        self.is_quiescent = is_quiescent
        self.phases = phases(tables)
        self.rows: list[Sent] = sorted([*tables.sent(), *tables.syncs], key=lambda row: row.seq)
        self.first_purposes = self.assign_purposes()
        self.activities = self.find_activities()
        self.rest_from = self.activities[-1][1]
        self.rest = self.find_rest()
        self.periodic: set[str] = longer.periodic if longer else self.find_periodic_kinds()
        successes = [o.end_seq for o in tables.operations if o.ok and o.is_update]
        self.first_success = min(successes, default=None)
        self.counts: dict[Purpose, Counter[str]] = defaultdict(Counter)
        for row in self.rows:
            self.counts[self.final_purpose(row)].update(amount(row))

    def phase(self, seq: int) -> Phase:
        return self.phases[bisect_left(self.phases, seq, key=lambda phase: phase.seq) - 1]

    def assign_purposes(self) -> dict[int, Purpose]:
        """By `seq`, as far as they are known when a row is sent."""
        updates = {o.operation for o in self.tables.operations if o.is_update}
        rows: list[Sent] = [*self.tables.messages, *self.tables.syncs]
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

    def purpose(self, row: Sent, parent: Purpose | None) -> Purpose:
        phase = self.phase(row.seq)
        if phase.outstanding is None and row.depth > DEPTH_PER_NODE * len(self.tables.nodes):
            parent = None
        if kind_of(row) in self.heartbeats:
            is_for_read = parent == Purpose.REQUESTED_READS or (phase.owes_read and row.depth > 2)
            return Purpose.REQUESTED_READS if is_for_read else Purpose.HEARTBEAT
        if parent is not None and parent not in IDLE:
            return parent
        if phase.outstanding is None:
            return Purpose.OTHER_IDLE
        is_for_updates = phase.outstanding == "updates"
        return Purpose.UNREQUESTED_UPDATES if is_for_updates else Purpose.UNREQUESTED_READS

    def find_activities(self) -> list[tuple[int, int]]:
        """The `seq` and the time of each, in order."""
        updates = [o for o in self.tables.operations if o.is_update]
        requested = [row for row in self.rows if self.first_purposes[row.seq] in REQUESTED]
        activities = [(row.seq, row.at_ns) for row in [*requested, *updates, *self.tables.faults]]
        activities += [(o.end_seq, o.end_ns) for o in updates if o.status != "open"]
        return sorted([(MISSING, 0), *activities, *state_changes(self.tables)])

    def find_rest(self) -> int | None:
        """Its length, if the run has one."""
        run = self.tables.run
        length = run.length - self.rest_from
        is_long = run.length >= run.duration_ns and 10 * length >= run.length > 0
        is_rest = self.phases[-1].running > 0 and (is_long or run.stopped == "quiet")
        return length if is_rest else None

    def is_in_second_half(self, row: Sent) -> bool:
        age = row.at_ns - self.rest_from
        return age >= max(self.tables.run.duration_ns - row.at_ns, 1)

    def is_declared_silent(self, row: Sent) -> bool:
        return self.is_quiescent and kind_of(row) not in self.heartbeats

    def find_periodic_kinds(self) -> set[str]:
        connectivity, node_count = Connectivity(self.tables), len(self.tables.nodes)
        has_disconnected_node = len(connectivity.at_end()) < node_count
        is_lossy = any(m.link == "replicas" and m.fate == "dropped" for m in self.tables.messages)
        may_be_repair = is_lossy and self.phases[-1].outstanding is None

        def shows_period(row: Sent) -> bool:
            is_declared_silent = self.is_declared_silent(row)
            if self.rest is None:
                return not is_declared_silent
            if self.tables.run.stopped == "quiet" or self.first_purposes[row.seq] in REQUESTED:
                return False
            if is_declared_silent:
                return has_disconnected_node or (self.is_in_second_half(row) and not may_be_repair)
            if connectivity.is_in_past_disturbance(row.seq, node_count):
                return False
            _, activity = self.activities[bisect_right(self.activities, (row.seq,)) - 1]
            return 2 * (row.at_ns - activity) >= self.rest

        return {kind_of(row) for row in self.rows if shows_period(row)}

    def final_purpose(self, row: Sent) -> Purpose:
        purpose, is_periodic = self.first_purposes[row.seq], kind_of(row) in self.periodic
        has_rounds = is_periodic and not self.is_declared_silent(row)
        is_stuck = self.phases[-1].outstanding is not None or not has_rounds
        if is_periodic and is_stuck and self.rest is not None and row.at_ns > self.rest_from:
            return Purpose.OTHER_IDLE if purpose in UNREQUESTED else purpose
        is_late = self.first_success is not None and row.seq > self.first_success
        is_tail = is_late and purpose == Purpose.OTHER_IDLE and not has_rounds
        return Purpose.UNREQUESTED_UPDATES if is_tail else purpose

    def whole_rounds(self) -> tuple[list[Sent], int]:
        """The periodic messages from the first round at rest to the last, and that time."""
        messages = [m for m in self.rows if isinstance(m, Message) and self.is_in_second_half(m)]
        timed = [m for m in messages if m.depth == 1]
        if self.rest is None or not timed:
            return [], 0
        first = timed[0]
        repetitions = [m for m in timed if (m.sender, m.kind) == (first.sender, first.kind)]
        last = next(m for m in repetitions if m.at_ns == repetitions[-1].at_ns)
        if 6 * (last.at_ns - first.at_ns) < self.rest:
            return [], 0
        within = [m for m in messages if first.seq <= m.seq < last.seq]
        return [m for m in within if m.kind in self.periodic], last.at_ns - first.at_ns

    def total(self, unit: str, *purposes: Purpose) -> int:
        return sum(self.counts[purpose][unit] for purpose in purposes)

    def purposes(self) -> dict[str, dict[str, int]]:
        """As in the report's `account.purposes`."""
        groups = {"updates": UPDATES, "reads": READS, "idle": IDLE, "cut_off": ()}
        return {
            name: {unit: self.total(unit, *group) for unit in UNITS}
            for name, group in groups.items()
        }

    def node_times(self) -> tuple[int, int]:
        """The time of the run summed over the running nodes, and the idle part of it."""
        ends = [phase.at_ns for phase in self.phases[1:]] + [self.tables.run.length]
        total = idle = 0
        for phase, end in zip(self.phases, ends, strict=True):
            time = (end - phase.at_ns) * phase.running
            total += time
            idle += time if phase.outstanding is None else 0
        return total, idle
