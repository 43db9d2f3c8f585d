"""Reads the tables of docs/event-tables.md. All times are nanoseconds."""

import csv
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from typing import Any, TypeVar

SECOND = 10**9
# A missing node, time or other number.
MISSING = -1
REPAIRS = ("heal", "mend", "restart", "resume")


@dataclass
class Row:
    seq: int
    at_ns: int


@dataclass
class Message(Row):
    sender: int
    receiver: int
    bytes: int
    link: str = "replicas"
    kind: str = ""
    role: str = "protocol"
    operation: int = MISSING
    copy_of: int = MISSING
    relayed: bool = False
    arrival_ns: int = MISSING
    fate: str = "delivered"
    needless: bool = False
    end_seq: int = MISSING
    end_ns: int = MISSING
    parent_seq: int = MISSING
    depth: int = 1


@dataclass
class Operation(Row):
    end_seq: int
    end_ns: int
    status: str = "ok"
    kind: str = "write"
    operation: int = 0
    node: int = 0
    last_node: int = 0
    responder: int = 0
    attempts: int = 1
    redirects: int = 0
    delays: int = 0

    @property
    def ok(self) -> bool:
        return self.status == "ok"

    @property
    def is_update(self) -> bool:
        return self.kind != "read"

    @property
    def answered(self) -> bool:
        return self.status in ("ok", "refused")

    @property
    def latency(self) -> int:
        return self.end_ns - self.at_ns


@dataclass
class Fact(Row):
    node: int
    kind: str
    leadership: str = ""
    term: int = 0


@dataclass
class Fault(Row):
    kind: str
    node: int = MISSING
    changed: bool = True
    id: str = ""
    ends: str = "all"
    # Lists of nodes as JSON.
    sides: str = ""
    one_way: bool = False
    cuts: bool = False


@dataclass
class Sync(Row):
    node: int
    status: str
    end_seq: int
    end_ns: int
    parent_seq: int = MISSING
    depth: int = 0


@dataclass
class Update(Row):
    node: int
    event: str
    update_id: int
    operation: int = 0
    origin: int = 0
    overwritten: int = MISSING


@dataclass
class State(Row):
    node: int
    digest: str
    event: str = "publish"


@dataclass
class Node:
    node: int
    role: str = ""
    region: str = ""
    keeps_state: bool = True
    starts_down: bool = False


@dataclass
class Period:
    from_ns: int
    until_ns: int


@dataclass
class Run:
    duration_ns: int
    end_ns: int
    rest_ns: int = 0
    stopped: str = "duration"
    digest: str = ""
    protocol: str = ""
    round_ns: int = SECOND
    keeps: str = "all"
    warm_up_end_ns: int = 0
    cool_down_start_ns: int = MISSING

    @property
    def length(self) -> int:
        return self.duration_ns if self.stopped == "quiet" else self.end_ns


R = TypeVar("R", bound=Row)
E = TypeVar("E", Message, Operation, Sync)


@dataclass
class Tables:
    run: Run
    nodes: list[Node]
    window: list[Period] = field(default_factory=list)
    messages: list[Message] = field(default_factory=list)
    operations: list[Operation] = field(default_factory=list)
    facts: list[Fact] = field(default_factory=list)
    # Only those that changed something.
    faults: list[Fault] = field(default_factory=list)
    idle_faults: list[Fault] = field(default_factory=list)
    syncs: list[Sync] = field(default_factory=list)
    updates: list[Update] = field(default_factory=list)
    states: list[State] = field(default_factory=list)

    def until_rest(self) -> "Tables":
        """The tables as those of a run that was planned to end at its rest."""
        if self.run.rest_ns <= self.run.length:
            return self
        return replace(self, run=replace(self.run, end_ns=self.run.rest_ns, stopped="duration"))

    def until_duration(self) -> "Tables":
        """The tables without what happened after the duration."""
        end = self.run.length
        if self.run.rest_ns <= end:
            return self

        def cut(rows: list[R]) -> list[R]:
            return [row for row in rows if row.at_ns < end]

        def reopen(row: E, **state: Any) -> E:
            if row.end_ns < end:
                return row
            return replace(row, end_seq=MISSING, end_ns=MISSING, **state)

        return replace(
            self,
            messages=[reopen(m, fate="pending") for m in cut(self.messages)],
            operations=[reopen(o, status="open") for o in self.operations],
            facts=cut(self.facts),
            faults=cut(self.faults),
            idle_faults=cut(self.idle_faults),
            syncs=[reopen(s, status="open") for s in cut(self.syncs)],
            updates=cut(self.updates),
            states=cut(self.states),
        )

    def sent(self) -> list[Message]:
        """The messages of `messages.total`."""
        return [m for m in self.messages if m.link == "replicas" and m.copy_of == MISSING]

    def last_repair(self) -> int | None:
        kinds = (*REPAIRS, "join", "room-on-disk")
        faults = self.faults + self.idle_faults
        return max((f.at_ns for f in faults if f.kind in kinds), default=None)


T = TypeVar("T", bound=Row | Node | Period | Run)
PARSERS: dict[Any, Any] = {
    int: lambda cell: int(cell) if cell else MISSING,
    bool: lambda cell: cell == "true",
    str: str,
}


def read_tables(folder: Path) -> Tables:
    def read(name: str, row_type: type[T]) -> list[T]:
        with open(folder / f"{name}.csv", newline="", encoding="utf-8") as file:
            header, *rows = csv.reader(file)
        columns = [(header.index(f.name), PARSERS[f.type]) for f in fields(row_type)]
        build: Any = row_type
        return [build(*[parse(row[index]) for index, parse in columns]) for row in rows]

    return Tables(
        run=read("run", Run)[0],
        nodes=read("nodes", Node),
        window=read("window", Period),
        messages=read("messages", Message),
        operations=read("operations", Operation),
        facts=read("facts", Fact),
        faults=[fault for fault in read("faults", Fault) if fault.changed],
        idle_faults=[fault for fault in read("faults", Fault) if not fault.changed],
        syncs=read("syncs", Sync),
        updates=read("updates", Update),
        states=read("states", State),
    )
