"""The measures of docs/headlines.md. Unlike a general metric, each tells `NEVER` from no value."""

import math
from collections import Counter
from itertools import pairwise

from .connectivity import Connectivity
from .events import Evaluator, Measure, summarise
from .failover import Quorum, interruptions, times_without_leader
from .tables import REPAIRS, SECOND, Tables
from .traffic import IDLE, READS, UNITS, UNREQUESTED, UPDATES, Purpose, Traffic, amount, kind_of
from .values import NEVER, Value, Values, ratio, seconds_or_never

# With less idle time than this part of the run, its traffic says nothing.
LEAST_IDLE_PARTS = 20


def longest(times: list[float]) -> Value:
    return seconds_or_never(max(times, default=None))


def costs(tables: Tables, traffic: Traffic) -> Values:
    updates = [o for o in tables.operations if o.is_update]
    successes = sum(o.ok for o in updates or tables.operations)
    work = UPDATES if updates else (*UPDATES, *READS)
    return {f"cost.{unit}": ratio(traffic.total(unit, *work), successes) for unit in UNITS}


def reads_and_remainders(tables: Tables, traffic: Traffic) -> Values:
    updates = [o for o in tables.operations if o.is_update]
    read_count = sum(o.ok for o in tables.operations if not o.is_update)
    has_cost = any(o.ok for o in updates or tables.operations)
    values: Values = {}
    for unit in UNITS:
        of_updates, of_reads = traffic.total(unit, *UPDATES), traffic.total(unit, *READS)
        rate = 0 if unit == "syncs" else idle_rate(traffic, unit)
        assert not isinstance(rate, str)
        steady = math.floor((rate or 0) * traffic.node_times()[0] / SECOND + 0.5)
        total = sum(amount(row)[unit] for row in traffic.rows)
        values[f"reads.{unit}"] = ratio(of_reads, read_count)
        values[f"other.{unit}"] = max(0, total - of_updates * has_cost - of_reads * bool(read_count) - steady)
    return values


def idle_rate(traffic: Traffic, unit: str) -> Value:
    traffic = traffic.with_most_rest
    time, idle_time = traffic.node_times()
    if not time:
        return None
    rounds, length = traffic.whole_rounds()
    at_rest = sum(amount(m)[unit] for m in rounds) / max(length * traffic.phases[-1].running, 1)
    unobserved = traffic.periodic - set(map(kind_of, rounds))

    sums = Counter[Purpose]()
    for row in (row for row in traffic.rows if kind_of(row) in unobserved):
        if not traffic.is_declared_silent(row):
            sums[traffic.first_purposes[row.seq]] += amount(row)[unit]
        elif traffic.final_purpose(row) in IDLE:
            sums[Purpose.HEARTBEAT] += amount(row)[unit]
    rate = sum(sums[purpose] for purpose in (Purpose.OTHER_IDLE, *UNREQUESTED)) / time
    if LEAST_IDLE_PARTS * idle_time >= time:
        rate = min(sums[Purpose.OTHER_IDLE] / idle_time, rate)
    return (at_rest + sums[Purpose.HEARTBEAT] / time + rate) * SECOND


def catch_up_times(evaluator: Evaluator) -> list[float]:
    tables, connectivity = evaluator.tables, Connectivity(evaluator.tables)
    instants = {instant.at_ns: instant.held for instant in evaluator.instants}
    times = sorted({*instants, *(fault.at_ns for fault in tables.faults)})
    for earlier, at_ns in pairwise(times):
        instants.setdefault(at_ns, instants[earlier])

    def has_caught_up(at_ns: int, due: set[int]) -> bool:
        held, connected = instants[at_ns], connectivity.after_instant(at_ns)
        near = [updates for node, updates in held.items() if node in connected]
        out_of_reach = set().union(*held.values()).difference(*near)
        return bool(held) and all(due - out_of_reach <= updates for updates in near)

    def wait(start: int, seq: int) -> float:
        due = {a.update for a in evaluator.acknowledged if a.seq < seq}
        return next((at - start for at in times if at >= start and has_caught_up(at, due)), NEVER)

    repairs = {fault.at_ns: fault.seq for fault in tables.faults if fault.kind in REPAIRS}
    return [wait(start, seq) for start, seq in repairs.items()]


def propagation(evaluator: Evaluator) -> Values:
    updates = evaluator.acknowledged
    waits = evaluator.times(Measure("spread"))
    times = [u.begins_ns - u.requested_ns + wait for u, wait in zip(updates, waits, strict=True)]
    if not times:
        return {"propagation.p50": None, "propagation.max": None}
    finished = [time for time in times if time != NEVER]
    end = evaluator.tables.run.length
    under_way = [end - u.requested_ns for u, t in zip(updates, times, strict=True) if t == NEVER]
    only_cut_short = finished and max(under_way, default=0) <= max(finished)
    median = summarise(times, "median")
    return {
        "propagation.p50": NEVER if median is None else median,
        "propagation.max": longest(finished if only_cut_short else times),
    }


def traffic_measures(traffic: Traffic) -> Values:
    return {
        **costs(traffic.tables, traffic),
        **reads_and_remainders(traffic.tables, traffic),
        "idle.messages": idle_rate(traffic, "messages"),
        "idle.bytes": idle_rate(traffic, "bytes"),
    }


def headline_waits(evaluator: Evaluator, leader_quorum: Quorum) -> Values:
    tables = evaluator.tables
    return {
        **propagation(evaluator),
        "failover.time": longest(interruptions(tables)),
        "failover.leader": longest(times_without_leader(tables, leader_quorum)),
        "catchup.time": longest(catch_up_times(evaluator) if tables.updates else []),
    }
