"""The ten measures of docs/headlines.md. Unlike a general metric, each tells `NEVER` from no value."""

from .events import Evaluator, Measure, summarise
from .failover import interruptions, times_without_leader
from .tables import SECOND, Tables
from .traffic import READS, UNITS, UNREQUESTED, UPDATES, Purpose, Traffic
from .values import NEVER, Value, Values, ratio, seconds_or_never

# With less idle time than this part of the run, `idle.*` is an upper bound.
LEAST_IDLE_PARTS = 20


def longest(times: list[float]) -> Value:
    return seconds_or_never(max(times, default=None))


def costs(tables: Tables, traffic: Traffic) -> Values:
    updates = [o for o in tables.operations if o.is_update]
    successes = sum(o.ok for o in updates or tables.operations)
    work = UPDATES if updates else (*UPDATES, *READS)
    return {f"cost.{unit}": ratio(traffic.total(unit, *work), successes) for unit in UNITS}


def idle_rate(traffic: Traffic, unit: str) -> Value:
    time, idle_time = traffic.node_times()
    if not time:
        return None
    other = traffic.total(unit, Purpose.OTHER_IDLE)
    rate = (other + traffic.total(unit, *UNREQUESTED)) / time
    if LEAST_IDLE_PARTS * idle_time >= time:
        rate = min(other / idle_time, rate)
    return (traffic.total(unit, Purpose.HEARTBEAT) / time + rate) * SECOND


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


def headline_measures(evaluator: Evaluator, traffic: Traffic) -> Values:
    tables = evaluator.tables
    return {
        **costs(tables, traffic),
        "idle.messages": idle_rate(traffic, "messages"),
        "idle.bytes": idle_rate(traffic, "bytes"),
        **propagation(evaluator),
        "failover.time": longest(interruptions(tables)),
        "failover.leader": longest(times_without_leader(tables)),
        "catchup.time": longest(evaluator.times(Measure("catch_up")) if tables.updates else []),
    }
