"""Laws of the headline measures, on drawn scenarios of the five main families. No caveat excuses a hit."""

from collections.abc import Iterator
from itertools import pairwise, permutations
from random import Random

from .command import Json
from .protocol import Protocol, Trial
from .values import duration, edited, has_mean, is_apart, shown

FAMILIES = ("epidemic", "commit", "consensus", "crdt", "order")
#: Their rounds spread the updates, and run without any too. So do those of a CRDT, unless it spreads directly.
WITH_WORKING_ROUNDS = ("gossip", "scuttlebutt")
DRAWS = 3
NODES = 5
#: The updates of a drawn scenario begin and end at these times, in seconds.
FIRST, LAST = 2, 14
#: A smaller difference does not matter.
NOISE = {"cost.messages": 0.5, "cost.bytes": 20, "idle.messages": 0.5, "idle.bytes": 50}


def drawn(protocol: Protocol) -> Iterator[tuple[str, Random, Json]]:
    """Scenarios with the protocol's defaults, and with one client that only updates."""
    clients = protocol.steady["workload"].get("clients", []) if protocol.info["family"] in FAMILIES else []
    for number in range(DRAWS if clients else 0):
        random = Random(f"{protocol.name} {number}")
        low = random.choice([1, 5, 15])
        has_transactions = clients[0]["mix"].get("transactions")
        client = {
            "at": duration(FIRST),
            "until": duration(LAST),
            "every": random.choice(["230ms", "470ms"]),
            "timeout": "2s",
            "keys": "fresh" if protocol.name == "paxos" else 8,
            "mix": {"transactions": 1, "updates": 0} if has_transactions else {"updates": 1},
        }
        scenario = {
            "schema": 2,
            "name": "drawn",
            "protocol": protocol.name,
            "nodes": NODES,
            "duration": "60s",
            "network": {"latency": {"uniform": [f"{low}ms", f"{2 * low}ms"]}},
            "workload": {"clients": [client]},
        }
        yield f"drawn-{number}", random, scenario


def with_clients(scenario: Json, *changes: Json) -> Json:
    """One population for each change of the drawn one."""
    return edited(scenario, {"workload.clients": [scenario["workload"]["clients"][0] | change for change in changes]})


def drawn_fault(random: Random) -> Json:
    node = random.randrange(NODES)
    kinds: list[Json] = [
        {"crash": node},
        {"crash": "0..3"},
        {"pause": node},
        {"partition": {"isolate": "0..2"}},
        {"degrade": {"within": "all", "loss": 0.9}},
    ]
    return {"at": duration(random.uniform(4, 6)), "for": duration(random.uniform(1, 3)), **random.choice(kinds)}


def outage_is_gap(protocol: Protocol) -> Iterator[Trial]:
    """Under a steady load, an outage that ends is the longest gap between successful updates."""
    spacing = 0.02
    for name, random, calm in drawn(protocol):
        world = f"{name}-outage"
        scenario = with_clients(calm, {"every": duration(spacing)}) | {"faults": [drawn_fault(random)], "duration": "25s"}
        outage = protocol.run(world, scenario).get("metrics", {}).get("failover.time")
        step = ["trace", "s.json", "--to", "csv", "--no-fields", "--out", "o"]
        tables = protocol.command.call(step, scenario=scenario, read=("o/operations.csv", "o/faults.csv"))
        if outage is None:
            continue
        fault = int(tables.rows("o/faults.csv")[0]["at_ns"])
        successes = [int(row["end_ns"]) for row in tables.rows("o/operations.csv") if row["status"] == "ok" and row["kind"] != "read"]
        gap = max(b - a for a, b in pairwise(sorted([fault, *(at for at in successes if at >= fault)]))) / 1e9
        # Even without an outage, the clients may ask each node before one answers.
        yield Trial("failover.time", world, abs(outage - gap) > max(0.1 * gap, NODES * spacing), shown(gap, outage))


def same_cost(protocol: Protocol) -> Iterator[Trial]:
    """Reads, the start, and a longer rest change neither the cost nor the idle traffic, even if a node stays cut off."""
    for world, random, calm in drawn(protocol):
        cut = calm | {"faults": [{"at": duration(random.uniform(4, 12)), "partition": {"isolate": random.randrange(NODES)}}]}
        reads = {"name": "reader", "at": duration(FIRST + 0.1), "mix": {"reads": 1}}
        later = {"at": duration(FIRST + 10), "until": duration(LAST + 10)}
        pairs = {
            "reads": (calm, with_clients(calm, {}, reads)),
            "start": (calm, with_clients(calm, later) | {"duration": "70s"}),
            "rest": (calm, calm | {"duration": "150s"}),
            # The rest begins when a coordinator has used up its retries, which takes 90 s.
            "cut-off": (cut | {"duration": "150s"}, cut | {"duration": "400s"}),
        }
        for change, (before, after) in pairs.items():
            a, b = protocol.run_seeds(world, before), protocol.run_seeds(f"{world}-{change}", after)
            for metric, noise in NOISE.items():
                if a and b and has_mean(a[metric], b[metric]):
                    means = a[metric]["mean"], b[metric]["mean"]
                    is_hit = is_apart(a[metric], b[metric]) and abs(means[0] - means[1]) > noise
                    yield Trial(metric, f"{world}-{change}", is_hit, shown(*means))


def all_traffic_counts(protocol: Protocol) -> Iterator[Trial]:
    """Of two runs with the same updates, one that sends half as much again without more successes has a higher cost or idle traffic."""
    for world, random, calm in drawn(protocol):
        counted = calm | {"duration": "25s", "measures": {"sent": f"messages(during = {FIRST}s..25s)"}}
        scenarios = {
            f"{world}-calm": counted,
            f"{world}-fault": counted | {"faults": [drawn_fault(random)]},
            f"{world}-down": counted | {"faults": [{"at": "4s", "for": "8s", "crash": NODES - 1}]},
            f"{world}-lossy": edited(counted, {"network.loss": 0.3}),
            f"{world}-slow": edited(counted, {"network.latency": "250ms"}),
        }
        runs = {name: protocol.run(name, scenario).get("metrics") for name, scenario in scenarios.items()}
        for (_, less), (name, more) in permutations([(name, run) for name, run in runs.items() if run], 2):
            if more["sent"] >= 1.5 * less["sent"] > 0 and 0 < more["ops.ok"] <= 1.1 * less["ops.ok"]:
                is_higher = any(more[metric] > less[metric] for metric in ("cost.messages", "idle.messages"))
                yield Trial("messages", name, not is_higher, shown(less["sent"], more["sent"]))


def cost_is_added(protocol: Protocol) -> Iterator[Trial]:
    """The cost of the updates is what they add to the same run without them, and at most the heartbeats that they displace."""
    can_spread_directly = any(option["name"] == "spread" for option in protocol.info["options"])
    if protocol.name in WITH_WORKING_ROUNDS and not can_spread_directly:
        return
    for world, _, calm in drawn(protocol):
        scenario = calm | {"measures": {"beats": "messages(role = heartbeat)"}}
        if can_spread_directly:
            scenario["protocol"] = {protocol.name: {"spread": "direct"}}
        busy = protocol.run(f"{world}-busy", scenario).get("metrics")
        idle = protocol.run(f"{world}-idle", scenario | {"workload": {}}).get("metrics")
        if busy and idle and busy["cost.messages"] is not None:
            cost = busy["cost.messages"] * busy["ops.ok"]
            added = busy["messages.total"] - idle["messages.total"]
            displaced = max(idle["beats"] - busy["beats"], 0)
            is_hit = not 0.9 * added <= cost <= 1.1 * added + displaced
            yield Trial("cost.messages", f"{world}-busy", is_hit, f"{cost:.0f} for {added} added and {displaced} displaced")
