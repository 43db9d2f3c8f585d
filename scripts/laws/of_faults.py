"""Laws that add faults."""

import json
import re
from collections.abc import Iterator

from .command import Json
from .protocol import Protocol, Trial
from .values import SEEDS, duration, edited, has_mean, is_apart, is_close, length, scaled, shown

REFUSED_COUNT = 200

#: The remarks that explain why a value looks better than the run was.
ABOUT_LEFT_OUT = {
    *("partial", "lower-bound", "never", "omits-unanswered", "undone-work", "includes-refusals", "includes-idle", "omits-repairs"),
    *("last-fault-only", "no-success", "reads-differ", "new-chains", "state-moves-on"),
}
ABOUT_NOTHING = ABOUT_LEFT_OUT - {"includes-idle", "new-chains"}


def nothing_happened(protocol: Protocol) -> Iterator[Trial]:
    """If no node runs, no message arrives, or nobody asks, no metric looks perfect, and no test passes without a case."""
    steady, nodes = protocol.steady, protocol.steady["nodes"]
    healthy = protocol.run("steady", steady)
    if not healthy:
        return
    worlds = {"dead": steady | {"faults": [{"at": "0s", "crash": "all"}]}}
    if healthy["metrics"]["messages.total"]:
        worlds["deaf"] = edited(steady, {"network.loss": 1})
        worlds["alone"] = steady | {"faults": [{"at": "0s", "partition": {"groups": list(range(nodes))}}]}
    if healthy["operations"]["total"]:
        worlds["unasked"] = steady | {"workload": {}}
    for world, scenario in worlds.items():
        report = protocol.run(world, scenario)
        if not report:
            continue
        # Replicas that answer without messages have done something. Then only what needs others must not become perfect.
        has_answered = report["metrics"]["ops.ok"] > 0
        for metric in protocol.metrics:
            value, usual, best = report["metrics"][metric.name], healthy["metrics"][metric.name], max(metric.direction, 0)
            is_excused = has_answered and usual in (best, None) or world == "unasked" and usual == best
            if metric.direction and not is_excused:
                yield protocol.trial(metric, [world], value == best, shown(usual, value), ABOUT_NOTHING)
        if world != "unasked" and not has_answered:
            held = [check["name"] for check in report["checks"] if check["status"] == "held"]
            is_tested = report["verdict"] == "held" and "untested" not in report
            yield Trial("(verdict)", world, is_tested and not held, "held as a test, although no check had a case")
        if world == "dead":
            for check in report["checks"]:
                yield Trial(f"check {check['name']}", world, check["status"] == "held", f"held with {check['cases']} cases")


def worse_world(protocol: Protocol) -> Iterator[Trial]:
    """Loss, a crash or a partition improves no time, cost or share, unless the value says what it leaves out."""
    healthy = protocol.run_seeds("steady", protocol.steady)
    for world in ("lossy", "few-down", "most-down", "split", "paused"):
        scenario = protocol.harmed(world)
        harmed = protocol.run_seeds(world, scenario)
        protocol.run(world, scenario)
        for metric in protocol.metrics:
            a, b = healthy.get(metric.name), harmed.get(metric.name)
            # The quantiles and the window repeat what the mean shows.
            if not (metric.direction and a and b and has_mean(a, b)) or re.search(r"^window\.|_p\d+$|latency_max", metric.name):
                continue
            is_better = (b["mean"] - a["mean"]) * metric.direction > 0 and is_apart(a, b)
            yield protocol.trial(metric, [world], is_better, shown(a["mean"], b["mean"]), ABOUT_LEFT_OUT, SEEDS)


def same_fault(protocol: Protocol) -> Iterator[Trial]:
    """Links that lose all messages give the numbers of a partition between the same nodes."""
    parted = protocol.harmed("healed")
    fault = dict(parted["faults"][0])
    cut_off = fault.pop("partition")["isolate"]
    others = f"{cut_off.split('..')[1]}..{parted['nodes']}"
    degraded = parted | {"faults": [fault | {"degrade": {"between": [cut_off, others], "loss": 1}}]}
    before, after = protocol.run_seeds("healed", parted), protocol.run_seeds("degraded", degraded)
    for metric in protocol.metrics if before and after else []:
        a, b = before[metric.name], after[metric.name]
        if has_mean(a) and (not b or has_mean(b)):
            yield Trial(metric.name, "degraded", not b or is_apart(a, b), shown(a["mean"], b and b["mean"]))


def refused_work(protocol: Protocol) -> Iterator[Trial]:
    """Updates that a dead node refuses at once change no latency, no cost per unit of work, and no metric of the protocol.

    Nor are they cases of a check.
    """
    base = protocol.harmed("few-down")
    span = length(base)
    updates = {"at": duration(span / 4), "from": base["nodes"] - 1, "count": REFUSED_COUNT, "every": duration(span / 1000)}
    workload = base["workload"] | {"updates": [*base["workload"].get("updates", []), updates]}
    before, after = protocol.run_seeds("few-down", base), protocol.run_seeds("refused", base | {"workload": workload})
    if not before or not after or after["ops.refused"]["mean"] < before["ops.refused"]["mean"] + REFUSED_COUNT:
        return
    for metric in protocol.metrics:
        a, b = before[metric.name], after[metric.name]
        if has_mean(a, b) and (not metric.is_general or metric.is_unit_cost or metric.name.startswith("op.")):
            kinds = {"includes-refusals", "undone-work"}
            yield protocol.trial(metric, ["refused"], is_apart(a, b), shown(a["mean"], b["mean"]), kinds, SEEDS)
    checks = [protocol.run(world, protocol.worlds[world])["checks"] for world in ("few-down", "refused")]
    for old, new in zip(*checks, strict=True):
        if new["status"] == "held" and new["cases"] is not None:
            is_hit = new["cases"] >= (old["cases"] or 0) + REFUSED_COUNT
            yield Trial(f"check {new['name']}", "refused", is_hit, shown(old["cases"], new["cases"]))


def harmless(protocol: Protocol) -> Iterator[Trial]:
    """Another spelling, an observer, or a fault that touches nothing changes no metric."""
    bases = {"starter": protocol.starter, "most-down": protocol.harmed("most-down"), "all-down": protocol.harmed("all-down")}
    for base_name, base in bases.items():
        span, before = length(base), protocol.run(base_name, base)
        never = {"at": duration(0.999 * span), "when": {"synced": True, "nth": 10**6}, "crash": "there"}
        blink = {"at": duration(0.998 * span), "for": "1ns", "degrade": {"between": [0, 1], "loss": 0.5}}
        changes: dict[str, Json] = {
            "idle-fault": base | {"faults": [*base["faults"], never]},
            "idle-degrade": base | {"faults": [*base["faults"], blink]},
            "monitored": base | {"monitoring": {}},
        }
        if base_name == "starter":
            renamed = json.dumps(base)
            for region in base.get("regions", {}):
                renamed = re.sub(f'("|region:){re.escape(region)}"', f'\\1z-{region}"', renamed)
            changes |= {
                "nanoseconds": scaled(base, 1),
                "renamed": json.loads(renamed) | {"name": "y"},
                "measured": base | {"measures": {"m": "messages(during = 0s..1ms) + operations(status = started)"}},
            }
        for change, scenario in changes.items():
            after = protocol.run(f"{base_name}+{change}", scenario)
            for metric in protocol.metrics if before and after else []:
                a, b = before["metrics"][metric.name], after["metrics"][metric.name]
                # A time from a fault or a repair has a value as soon as there is one, and may have none if it comes late.
                is_hit = not is_close(a, b) and not (None in (a, b) and change == "idle-degrade" and metric.says("fault|heal|repair"))
                kinds = {"last-fault-only", "ended-quiet", "never"} if change.startswith("idle") else set()
                kinds |= {"includes-idle"} if kinds and metric.name == "messages.vs_formula" else set()
                # The degradation ends the rest, from which idle traffic is told.
                kinds |= {"rarely-idle"} if change == "idle-degrade" else set()
                yield protocol.trial(metric, [base_name, f"{base_name}+{change}"], is_hit, shown(a, b), kinds)
