"""Laws that change the workload or a setting."""

import json
from collections.abc import Iterator

from .command import Json
from .protocol import Protocol, Trial
from .values import duration, edited, has_mean, is_apart, is_close, length, shown


def same_question(protocol: Protocol) -> Iterator[Trial]:
    """A general metric starts and ends at the same events in every protocol, so that protocols can be compared."""
    if "clients" not in protocol.steady["workload"]:
        return
    clients = protocol.steady["workload"]["clients"][0]
    at = length(protocol.steady) / 2
    single = protocol.steady | {"workload": {"updates": [{"at": duration(at), "from": clients.get("homes", 1)}]}}
    report = protocol.run("one-update", edited(single, {"network.latency": "10ms"}))
    if not report or report["metrics"]["ops.ok"] != 1:
        return
    metrics, convergence = report["metrics"], report["convergence"]
    by_name = {metric.name: metric for metric in protocol.metrics}
    if convergence["since"] is not None and convergence["live"] > 1 and metrics["propagation.max"] is not None:
        since_request = max(convergence["since"] - at, 0)
        is_later = metrics["propagation.max"] > since_request + 1e-9
        yield Trial("propagation.max", "one-update", is_later, shown(metrics["propagation.max"], since_request))
    if metrics["messages.to_convergence"] is not None and convergence["updates"]:
        measured = edited(single, {"network.latency": "10ms", "measures": {"m": f"messages(during = ..{duration(at)})"}})
        early = protocol.run("one-update+measure", measured).get("metrics", {}).get("m", 0)
        is_hit, detail = early > metrics["messages.to_convergence"] / 2, f"{early} precede the update"
        yield protocol.trial(by_name["messages.to_convergence"], ["one-update"], is_hit, detail, {"includes-idle"})
    is_hit, detail = not is_close(metrics["ops.throughput"], 0.5 / at, 0.02), shown(metrics["ops.throughput"], 0.5 / at)
    yield protocol.trial(by_name["ops.throughput"], ["one-update"], is_hit, detail, {"ended-quiet"})


def added_reads(protocol: Protocol) -> Iterator[Trial]:
    """Reads do not make an update cheaper."""
    clients = protocol.steady["workload"].get("clients", [{}])[0]
    if clients.get("mix", {}).get("reads", 0) == 0 or clients["mix"].get("updates", 0) == 0:
        return
    writers, readers = (clients | {"mix": {kind: 1}} for kind in ("updates", "reads"))
    before = protocol.run_seeds("writers", edited(protocol.steady, {"workload.clients": [writers]}))
    after = protocol.run_seeds("readers", edited(protocol.steady, {"workload.clients": [writers, readers]}))
    for name in ("cost.messages", "cost.bytes", "cost.syncs"):
        if has_mean(before.get(name), after.get(name)):
            a, b = before[name], after[name]
            yield Trial(name, "readers", b["mean"] < a["mean"] and is_apart(a, b), shown(a["mean"], b["mean"]))


def closed_loop(protocol: Protocol) -> Iterator[Trial]:
    """Clients that wait for each answer overload nothing, unless a host or a link has a queue."""
    if "clients" not in protocol.steady["workload"]:
        return
    paced = protocol.steady["workload"]["clients"][0]
    clients = {key: value for key, value in paced.items() if key != "every"} | {"think": paced["every"]}
    metrics = protocol.run_seeds("closed", edited(protocol.steady, {"workload.clients": [clients]}))
    if metrics and not any(metrics[name] and metrics[name]["max"] for name in ("hosts.utilisation", "links.utilisation")):
        yield Trial("ops.overloaded", "closed", metrics["ops.overloaded"]["max"] > 0)


def no_effect(protocol: Protocol) -> Iterator[Trial]:
    """A setting changes the run or a metric, or gets a warning or an error. scripts/check-options does that for options."""
    base = protocol.harmed("healed")
    before = protocol.run("healed", base)
    settings: Json = {
        "disks.sync": "7ms",
        "hosts.service": "1ms",
        "first-leader": 1,
        "workload.value-size": "1KB",
        "network.client-latency": "3ms",
        "network.bandwidth": "1KB/s",
        "network.duplication": 0.5,
    }
    for key, value in settings.items() if before else []:
        output = protocol.output("healed", base, "--set", f"{key}={json.dumps(value)}")
        if after := output.json():
            is_same = all(before[part] == after[part] for part in ("digest", "metrics", "checks"))
            yield Trial(key, "healed", is_same and key.split(".")[-1] not in output.stderr, f"--set {key}={value}")
