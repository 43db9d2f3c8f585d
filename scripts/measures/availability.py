"""The general metrics of availability: see docs/recovery.md."""

from itertools import pairwise

from .tables import MISSING, Operation, Tables
from .values import Unknown, Value, Values, mean, seconds


def end_of(tables: Tables, operation: Operation) -> int:
    return tables.run.length if operation.end_ns == MISSING else operation.end_ns


def active_periods(tables: Tables) -> list[list[int]]:
    """The disjoint periods in which clients are active, or an operation is open."""
    periods = [[p.from_ns, p.until_ns] for p in tables.window] + [
        [o.at_ns, end_of(tables, o)] for o in tables.operations
    ]
    merged: list[list[int]] = []
    for start, end in sorted(periods):
        if merged and start <= merged[-1][1]:
            merged[-1][1] = max(merged[-1][1], end)
        else:
            merged.append([start, end])
    return merged


def waits_between(tables: Tables, success: int, end: int) -> list[tuple[int, int]]:
    """The periods in which clients wait between one success and the next, which is at `end`."""
    operations = tables.operations
    pending = [o for o in operations if o.at_ns <= success < end_of(tables, o)]
    if any(o.ok for o in pending):
        return [(success, end)]
    request = next((o.at_ns for o in operations if o.at_ns > success), end)
    if len(pending) < 3 or len(pending) <= sum(
        o.ok and pending[0].at_ns <= o.end_ns <= success for o in operations
    ):
        return [(request, end)]
    given_up = max(end_of(tables, o) for o in pending)
    return [(success, end)] if request <= given_up else [(success, given_up), (request, end)]


def longest_gap(tables: Tables) -> Value | Unknown:
    if (tables.run.warm_up_end_ns, tables.run.cool_down_start_ns) != (0, MISSING):
        return Unknown(
            "availability.longest_gap: a warm-up or cool-down hides when clients are active"
        )
    if not tables.operations:
        return None
    active = active_periods(tables)
    successes = sorted(o.end_ns for o in tables.operations if o.ok)
    waits = [
        w
        for pair in pairwise([MISSING, *successes, tables.run.length])
        for w in waits_between(tables, *pair)
    ]

    def longest_within(periods: list[list[int]]) -> int:
        return max(
            sum(max(0, min(end, until) - max(start, begin)) for begin, until in periods)
            for start, end in waits
        )

    longest = longest_within(active)
    if longest != longest_within([[active[0][0], active[-1][1]]]):
        return Unknown("availability.longest_gap: idle time may lie between planned operations")
    return seconds(longest)


def after_heal(tables: Tables) -> Value:
    repair = tables.last_repair()
    if repair is None:
        return None
    waits = [o.end_ns - repair for o in tables.operations if o.ok and o.at_ns >= repair]
    return seconds(min(waits, default=None))


def availability(tables: Tables) -> Values:
    reads = [o for o in tables.operations if o.kind == "read"]
    writes = [o for o in tables.operations if o.kind == "write"]
    return {
        "availability": mean([o.ok for o in tables.operations]),
        "reads.availability": mean([o.ok for o in reads]),
        "writes.availability": mean([o.ok for o in writes]),
        "availability.after_heal": after_heal(tables),
        "availability.longest_gap": longest_gap(tables),
    }
