"""Laws that change the length of a run, or its unit of time."""

from collections.abc import Iterator

from .metrics import Metric
from .protocol import Protocol, Trial
from .values import SEEDS, duration, has_mean, is_apart, is_close, length, scaled, shown

#: A smaller difference, per node and second, does not matter.
IDLE_NOISE = {"idle.messages": 0.5, "idle.bytes": 50}


def idle_tail(protocol: Protocol) -> Iterator[Trial]:
    """After all work has ended, a longer run changes no latency, cost per unit of work, share, or count of working messages."""
    steady = protocol.steady
    short, long = (protocol.run(f"tail-{n}", steady | {"duration": duration(n * length(steady))}) for n in (2, 4))
    if not short or not long or not short["metrics"]["ops.ok"] or short["operations"]["total"] != long["operations"]["total"]:
        return
    worlds = ["tail-2", "tail-4"]
    for metric in protocol.metrics:
        a, b = short["metrics"][metric.name], long["metrics"][metric.name]
        if a is None and b is None:
            continue
        if metric.says("per second of the run") and a:
            is_hit = not is_close(a / 2, b, 0.02)
            yield protocol.trial(metric, worlds, is_hit, f"must halve: {shown(a, b)}", {"ended-quiet"})
        elif metric.name.startswith("idle."):
            yield protocol.trial(metric, worlds, abs(a - b) > max(0.1 * a, IDLE_NOISE[metric.name]), shown(a, b), {"rarely-idle"})
        elif metric.is_time or metric.is_unit_cost or metric.unit == "ratio" or metric.name == "messages.own":
            kinds = {"includes-idle", "reads-differ", "state-moves-on", "lower-bound", "partial", "never"}
            yield protocol.trial(metric, worlds, not is_close(a, b, 0.05), shown(a, b), kinds)


def time_scale(protocol: Protocol) -> Iterator[Trial]:
    """With all durations four times as long, times are four times as long, rates a quarter, and all else stays."""
    before = protocol.run_seeds("starter", protocol.starter)
    after = protocol.run_seeds("slow", scaled(protocol.starter, 4))
    for metric in protocol.metrics:
        a, b = before.get(metric.name), after.get(metric.name)
        if a and b and has_mean(a, b) and (a["mean"] or b["mean"]):
            factor = 4 if metric.is_time else 0.25 if metric.is_rate else 1
            detail = f"must be times {factor}: {shown(a['mean'], b['mean'])}"
            yield protocol.trial(metric, ["slow"], is_apart(a, b, factor), detail, {"ended-quiet", "no-interval", "no-success"}, SEEDS)


def cut_and_whole(protocol: Protocol) -> Iterator[tuple[Metric, float | None, float | None]]:
    """Each metric of a run that ends shortly before its partition would heal, and of the whole run."""
    scenario = protocol.harmed("healed")
    lasting = [{key: value for key, value in fault.items() if key != "for"} for fault in scenario["faults"]]
    cut = protocol.run("cut", scenario | {"faults": lasting, "duration": duration(length(scenario) * 0.69)})
    whole = protocol.run("healed", scenario)
    if cut and whole:
        yield from ((metric, cut["metrics"][metric.name], whole["metrics"][metric.name]) for metric in protocol.metrics)


def cut_short(protocol: Protocol) -> Iterator[Trial]:
    """Ending a run earlier makes no loss and no longest time larger: what is lost stays lost."""
    for metric, cut, whole in cut_and_whole(protocol):
        if (metric.is_loss or metric.is_time and metric.says("longest|largest")) and cut is not None and whole is not None:
            is_hit = cut > whole and not is_close(cut, whole)
            yield protocol.trial(metric, ["cut"], is_hit, shown(cut, whole), {"held-back"})


def still_waiting(protocol: Protocol) -> Iterator[Trial]:
    """A wait that the end of the run cuts off is not reported as short: the value is missing, covers the wait so far, or says so."""
    for metric, cut, whole in cut_and_whole(protocol):
        if metric.is_time and whole and whole > length(protocol.steady) / 50 and not metric.name.startswith(("op.", "window.")):
            kinds = {"partial", "lower-bound", "omits-unanswered"}
            yield protocol.trial(metric, ["cut"], cut is not None and cut < whole / 5, shown(cut, whole), kinds)
