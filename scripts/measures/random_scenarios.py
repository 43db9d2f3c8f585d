"""Draws a short scenario with faults for the system of a built-in one. Times are milliseconds."""

from random import Random
from typing import Any

Json = dict[str, Any]
SYSTEM = (
    "schema",
    "name",
    "nodes",
    "protocol",
    "network",
    "regions",
    "roles",
    "hosts",
    "disks",
    "clocks",
)


def time(random: Random, low: int, high: int) -> str:
    """A multiple of 50 ms after `low`, so that events often coincide."""
    return f"{random.randrange(low, high + 1, 50)}ms"


def draw_fault(random: Random, nodes: int, duration: int) -> Json:
    node = random.randrange(nodes)
    some = random.sample(range(nodes), random.randint(1, max(1, nodes - 1)))
    behaviour = random.choice(["silent", "twins", {"delaying": "30ms"}])
    lasting: list[Json] = [
        {"crash": node},
        {"crash": random.choice([some, "all"])},
        {"crash": "there", "when": {"synced": True}},
        {"pause": some},
        {"partition": {"isolate": some}},
        {"partition": {"from": node}},
        {"degrade": {"around": node, "loss": 0.3, "duplication": 0.2, "delay": "40ms"}},
        {"full-disk": node},
        random.choice([{"leave": node}, {"byzantine": {"nodes": node, "behaviour": behaviour}}]),
    ]
    sudden: list[Json] = [
        {"wipe": node},
        {"join": node},
        {"clock-jump": {"nodes": node, "by": "-1s"}},
    ]
    start = {"at": time(random, 0, duration // 2)}
    if random.random() < 0.15:
        return start | random.choice(lasting + sudden)
    return start | random.choice(lasting) | {"for": time(random, 50, duration // 4)}


def draw_outage(random: Random, nodes: int, duration: int, has_leader: bool) -> Json:
    """A fault that may remove the leader or divide the nodes, late enough for a first election."""
    node = "leader" if has_leader and random.random() < 0.7 else random.randrange(nodes)
    order = random.sample(range(nodes), nodes)
    outages: list[Json] = [
        {"crash": node},
        {"pause": node},
        {"leave": node},
        {"partition": {"isolate": node}},
        {"partition": {"from": node}},
        {"degrade": {"around": node, "loss": 1}},
        {"degrade": {"between": [order[:1], order[2:] or order[-1:]], "loss": 1}},
        # The nodes are connected, although none is linked to all others.
        {"partition": {"groups": [order[i : i + 2] for i in range(max(1, nodes - 1))]}},
    ]
    outage = {"at": time(random, duration // 5, duration // 2)} | random.choice(outages)
    return outage if random.random() < 0.2 else outage | {"for": time(random, 50, duration // 2)}


def draw_clients(random: Random, original: Json, duration: int) -> Json:
    clients: Json = {
        key: original[key] for key in ("homes", "mix", "keys", "ask", "retries") if key in original
    }
    clients["count"] = random.randint(1, 4)
    clients["at"] = time(random, 0, duration // 5)
    clients["until"] = f"{duration * random.choice([3, 5, 7, 7, 10]) // 10}ms"
    clients["think" if "think" in original else "every"] = {
        "exponential": {"mean": f"{duration // 30}ms"}
    }
    if random.random() < 0.8:
        clients["timeout"] = time(random, 200, 1000)
    if random.random() < 0.3:
        clients["retries"] = {
            "attempts": 3,
            "patience": "80ms",
            "backoff": "20ms",
            "elsewhere": True,
        }
    return clients


def draw_workload(random: Random, original: Json, duration: int) -> Json:
    workload: Json = {key: original[key] for key in ("contacts", "value-size") if key in original}
    for key, entries in original.items():
        if key in workload or not isinstance(entries, list):
            continue
        chosen = random.sample(entries, min(len(entries), 2))
        if key == "clients":
            workload[key] = [draw_clients(random, entry, duration) for entry in chosen]
        else:
            pace = {"count": random.randint(2, 5), "every": time(random, 50, duration // 10)}
            workload[key] = [
                entry | pace | {"at": time(random, 0, duration // 3)} for entry in chosen
            ]
    return workload


def draw_scenario(random: Random, original: Json, has_leader: bool) -> Json:
    """`original` is the output of `quorate show --format json`. The result may be invalid."""
    duration = random.choice([1000, 2000, 4000, 8000])
    scenario = {key: original[key] for key in SYSTEM if key in original}
    scenario["seed"] = random.randrange(10**6)
    scenario["duration"] = f"{duration}ms"
    scenario["workload"] = draw_workload(random, original.get("workload", {}), duration)
    scenario["faults"] = [
        draw_fault(random, original["nodes"], duration) for _ in range(random.randint(1, 3))
    ]
    scenario["faults"] += [
        draw_outage(random, original["nodes"], duration, has_leader)
        for _ in range(random.choice([1, 1, 2] if has_leader else [0, 0, 1]))
    ]
    network: Json = {
        "loss": 0.05,
        "duplication": 0.1,
        "latency": {"uniform": ["5ms", "60ms"]},
        "client-latency": "3ms",
        "bandwidth": {"rate": "100KB/s", "queue": "4KB"},
        "corruption": {"probability": 0.03},
        "topology": "ring",
    }
    others: Json = {
        "nemesis": {"preset": "harsh", "timescale": "100ms"},
        "hosts": {
            "service": "1ms",
            "inbox": 5,
            "overflow": random.choice(["shed", {"crash": {"restart-after": "200ms"}}]),
        },
        "disks": {"sync": "5ms"},
        "window": {"warm-up": "50ms", "cool-down": "20ms"},
        "until": "converged",
    }

    def few(settings: Json) -> Json:
        return {key: value for key, value in settings.items() if random.random() < 0.12}

    return scenario | few(others) | {"network": original["network"] | few(network)}
