"""The measures of docs/event-measures.md, as data that has a text and a value."""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, fields
from fractions import Fraction

from .replicas import acknowledged_updates, timeline
from .tables import MISSING, REPAIRS, Fact, Fault, Tables
from .values import Value, mean, quantile, seconds

UNFINISHED = math.inf


@dataclass(frozen=True)
class Span:
    """A range of nodes or of time, without its end."""

    start: int
    end: int | None
    unit: str = ""

    def __contains__(self, value: int) -> bool:
        return self.start <= value and (self.end is None or value < self.end)

    def __str__(self) -> str:
        return f"{self.start}{self.unit}.." + ("" if self.end is None else f"{self.end}{self.unit}")


@dataclass(frozen=True)
class Group:
    """A role or a region."""

    kind: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind}({self.name})"


# Alternatives, of which the only text is "leader". Without any, all nodes.
Nodes = tuple[int | Span | Group | str, ...]


@dataclass(frozen=True)
class Measure:
    function: str
    events: "Measure | None" = None
    since: "Measure | None" = None
    kind: tuple[str, ...] = ()
    role: tuple[str, ...] = ()
    status: tuple[str, ...] = ()
    node: Nodes = ()
    from_: Nodes = ()
    to: Nodes = ()
    during: Span | None = None
    # In percent.
    share: int | None = None
    statistic: str = ""

    @property
    def reaches_rest(self) -> bool:
        events = self.events or self
        is_whole = events.during is None or (events.during.start, events.during.end) == (0, None)
        has_outcomes = events.function == "operations" and is_whole
        return has_outcomes or self.function in ("spread", "catch_up", "first")

    def __str__(self) -> str:
        arguments = [str(self.events)] if self.events else []
        for field in fields(self)[2:]:
            if value := getattr(self, field.name):
                text = " or ".join(map(str, value)) if isinstance(value, tuple) else value
                unit = "%" if field.name == "share" else ""
                arguments.append(f"{field.name.rstrip('_')} = {text}{unit}")
        return f"{self.function}({', '.join(arguments)})"


@dataclass
class Event:
    seq: int
    at_ns: int
    # The node, or the sender and the receiver.
    nodes: tuple[int, ...]
    kind: str = ""
    status: str = ""
    latency: int | None = None
    role: str = ""
    size: int = 0


def message_events(tables: Tables) -> Iterator[Event]:
    for m in tables.sent():
        latency = None if m.arrival_ns == MISSING else m.arrival_ns - m.at_ns
        yield Event(m.seq, m.at_ns, (m.sender, m.receiver), m.kind, "", latency, m.role, m.bytes)


def operation_events(tables: Tables) -> Iterator[Event]:
    for o in tables.operations:
        yield Event(o.seq, o.at_ns, (o.node,), o.kind, "started")
        if o.status != "open":
            yield Event(o.end_seq, o.end_ns, (o.last_node,), o.kind, o.status, o.latency)


def sync_events(tables: Tables) -> Iterator[Event]:
    for s in tables.syncs:
        yield Event(s.seq, s.at_ns, (s.node,), status="started")
        if s.status == "ok":
            yield Event(s.end_seq, s.end_ns, (s.node,), status="ok", latency=s.end_ns - s.at_ns)


def leaders(tables: Tables) -> list[tuple[int, int | None]]:
    """Each change of the leader: its `seq`, and the new leader."""
    changes: list[tuple[int, int | None]] = [(MISSING, None)]
    term = 0
    rows: list[Fact | Fault] = [*tables.facts, *tables.faults]
    for row in sorted(rows, key=lambda row: row.seq):
        leader = changes[-1][1]
        match row:
            case Fact(leadership="begins") if leader is None or row.term >= term:
                changes.append((row.seq, row.node))
                term = row.term
            case Fact(leadership="ends") | Fault(kind="crash") if row.node == leader:
                changes.append((row.seq, None))
    return changes


def in_order(events: list[Event], starts: list[Event]) -> list[tuple[int, bool, int]]:
    """The `seq` of each, whether it is a start, and its time."""
    return sorted(
        [(e.seq, False, e.at_ns) for e in events] + [(s.seq, True, s.at_ns) for s in starts]
    )


def waits_for_first(events: list[Event], starts: list[Event]) -> list[float]:
    times: list[float] = []
    start = None
    for _, is_start, at_ns in in_order(events, starts):
        if is_start and start is None:
            start = at_ns
        elif not is_start and start is not None:
            times.append(at_ns - start)
            start = None
    return times if start is None else [*times, UNFINISHED]


def waits_for_last(events: list[Event], starts: list[Event]) -> list[float]:
    periods: list[list[int]] = []
    for _, is_start, at_ns in in_order(events, starts):
        if is_start:
            periods.append([])
        if periods:
            periods[-1].append(at_ns)
    return [period[-1] - period[0] for period in periods if len(period) > 1]


def summarise(times: list[float], statistic: str) -> Value:
    match statistic:
        case "count":
            return len(times)
        case "unfinished":
            return times.count(UNFINISHED)
        case "sum":
            return seconds(sum(times))
        case "mean":
            return seconds(mean(times))
        case "min":
            return seconds(min(times, default=None))
        case "max":
            return seconds(max(times, default=None))
    exact = quantile(times, 50 if statistic == "median" else Fraction(statistic.removeprefix("p")))
    if exact is None or exact == UNFINISHED:
        return None
    step = 2 ** max(0, int(exact).bit_length() - 9)
    return seconds(max(time for time in times if time < (exact // step + 1) * step))


class Evaluator:
    def __init__(self, tables: Tables) -> None:
        self.tables = tables
        self.instants = timeline(tables)
        self.leaders = leaders(tables)
        self.acknowledged = acknowledged_updates(tables)
        messages = list(message_events(tables))
        self.events = {
            "messages": messages,
            "bytes": messages,
            "operations": list(operation_events(tables)),
            "forced_writes": list(sync_events(tables)),
            "facts": [Event(f.seq, f.at_ns, (f.node,), f.kind) for f in tables.facts if f.kind],
            "faults": [Event(f.seq, f.at_ns, (f.node,), f.kind) for f in tables.faults],
        }

    def value(self, measure: Measure) -> Value:
        length = self.tables.run.length
        periods = [m.during for m in (measure, measure.events, measure.since) if m and m.during]
        if any(period.start >= length or (period.end or 0) > length for period in periods):
            return None
        if measure.function == "bytes":
            return sum(event.size for event in self.select(measure))
        if measure.function in self.events:
            return len(self.select(measure))
        if measure.function in ("spread", "catch_up") and not self.tables.updates:
            return None
        default = "mean" if measure.function == "latency" else "max"
        return summarise(self.times(measure), measure.statistic or default)

    def is_among(self, node: int, nodes: Nodes, seq: int = 0) -> bool:
        def matches(choice: int | Span | Group | str) -> bool:
            match choice:
                case "leader":
                    return node == self.leaders[bisect_left(self.leaders, (seq,)) - 1][1]
                case Span():
                    return node in choice
                case Group("role", name):
                    return self.tables.nodes[node].role == name
                case Group("region", name):
                    return f"{self.tables.nodes[node].region}/".startswith(f"{name}/")
            return node == choice

        return not nodes or (node != MISSING and any(map(matches, nodes)))

    def select(self, selection: Measure, for_latency: bool = False) -> list[Event]:
        default_statuses: dict[str, tuple[str, ...]] = {
            "operations": ("ok", "refused") if for_latency else ("ok", "refused", "unknown"),
            "forced_writes": ("ok",) if for_latency else ("started",),
        }
        statuses = selection.status or default_statuses.get(selection.function)
        return [
            e
            for e in self.events[selection.function]
            if (not selection.kind or e.kind in selection.kind)
            and (not selection.role or e.role in selection.role)
            and (not statuses or e.status in statuses)
            and (not selection.during or e.at_ns in selection.during)
            and (not selection.from_ or self.is_among(e.nodes[0], selection.from_, e.seq))
            and (not selection.to or self.is_among(e.nodes[1], selection.to, e.seq))
            and (
                not selection.node or any(self.is_among(n, selection.node, e.seq) for n in e.nodes)
            )
        ]

    def times(self, measure: Measure) -> list[float]:
        if measure.events is None:
            return self.arrivals(measure)
        if measure.function == "latency":
            events = self.select(measure.events, for_latency=True)
            return [event.latency for event in events if event.latency is not None]
        starts = self.select(measure.since) if measure.since else [Event(MISSING, 0, ())]
        waits = waits_for_first if measure.function == "first" else waits_for_last
        return waits(self.select(measure.events), starts)

    def arrivals(self, measure: Measure) -> list[float]:
        """The times of `spread` or `catch_up`."""
        if measure.function == "spread":
            awaited = [(a.begins_ns, {a.update}) for a in self.acknowledged]
        else:
            repairs = self.select(measure.since or Measure("faults", kind=REPAIRS))
            last_of_instant = {repair.at_ns: repair.seq for repair in repairs}
            awaited = [
                (at_ns, {a.update for a in self.acknowledged if a.seq < seq})
                for at_ns, seq in last_of_instant.items()
            ]
        nodes = {n.node for n in self.tables.nodes if self.is_among(n.node, measure.node)}
        return [
            self.wait(start, updates, nodes, measure.share or 100)
            for start, updates in awaited
            if not measure.during or start in measure.during
        ]

    def wait(self, start: int, updates: set[int], nodes: set[int], percent: int) -> float:
        current = bisect_right(self.instants, start, key=lambda instant: instant.at_ns) - 1
        for instant in self.instants[current:]:
            holds = [updates <= held for node, held in instant.held.items() if node in nodes]
            if holds and 100 * sum(holds) >= percent * len(holds):
                return max(0, instant.at_ns - start)
        return UNFINISHED
