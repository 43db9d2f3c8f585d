"""Tests that classes get the headline measures, waits and units of the built-in protocols."""

import unittest
from dataclasses import dataclass
from typing import Any

import quorate
from quorate import Actor, Broadcast, Context, Metric, Read, Write


class PushPull(Actor):
    """The built-in gossip with all peers as partners, so that it needs no random choice."""

    offers = "broadcast"

    def on_start(self, ctx: Context) -> None:
        self.known: frozenset[int] = frozenset()
        ctx.set_timer("round", 1.0)

    def on_request(self, ctx: Context, request: Broadcast) -> None:
        self.known |= {request.message}
        ctx.reply(request, None)

    def on_timer(self, ctx: Context, timer: str) -> None:
        ctx.broadcast((True, self.known))
        ctx.set_timer("round", 1.0)

    def on_message(self, ctx: Context, sender: int, message: tuple[bool, frozenset[int]]) -> None:
        wants_reply, theirs = message
        self.known |= theirs
        if wants_reply:
            ctx.send(sender, (False, self.known))

    def replicated_state(self) -> frozenset[int]:
        return self.known


class AnswersFirst(Actor):
    """Acknowledges a message at once. After 100 ms it asks all nodes, and tells them to deliver when all have agreed."""

    offers = "broadcast"

    def on_start(self, ctx: Context) -> None:
        self.delivered: set[int] = set()
        self.votes = 0

    def on_request(self, ctx: Context, request: Broadcast | Read) -> None:
        if isinstance(request, Broadcast):
            ctx.set_timer(request.message, 0.1)
        ctx.reply(request, self.delivered if isinstance(request, Read) else None)

    def on_timer(self, ctx: Context, timer: int) -> None:
        ctx.broadcast(("ask", timer))

    def on_message(self, ctx: Context, sender: int, message: tuple[str, int]) -> None:
        kind, value = message
        if kind == "ask":
            ctx.send(sender, ("vote", value))
        elif kind == "deliver":
            self.delivered.add(value)
        else:
            self.votes += 1
            if self.votes == len(ctx.others):
                ctx.multicast(range(ctx.nodes), ("deliver", value))

    def replicated_state(self) -> set[int]:
        return self.delivered


@dataclass
class Ping:
    pass


@dataclass
class Copy:
    id: int


class Backup(Actor):
    """Sends each message to node 1, and pings that node all the time."""

    offers = "broadcast"
    guarantees = ()
    heartbeat_kinds = (Ping,)
    lag = Metric("the time until node 1 has a message", unit="s")

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer("ping", 0.004)

    def on_timer(self, ctx: Context, timer: str) -> None:
        if ctx.node == 0:
            ctx.send(1, Ping())
            ctx.set_timer("ping", 0.004)

    def on_request(self, ctx: Context, request: Broadcast) -> None:
        ctx.start_wait(self.lag, request.id)
        ctx.start_wait(self.lag, ("needless", request.id))
        ctx.cancel_wait(self.lag, ("needless", request.id))
        ctx.send(1, Copy(request.id))

    def on_message(self, ctx: Context, sender: int, message: Ping | Copy) -> None:
        if isinstance(message, Copy):
            ctx.finish_wait(self.lag, message.id)
            ctx.finish_wait(self.lag, message.id)


class Repeats(Actor):
    """Node 0 repeats each message until node 1 has confirmed it. The first copy goes out with the request, or on a timer."""

    offers = "broadcast"
    is_eager = True

    def on_start(self, ctx: Context) -> None:
        self.known: set[int] = set()
        self.unconfirmed: set[int] = set()
        ctx.set_timer("repeat", 0.05)

    def on_request(self, ctx: Context, request: Broadcast) -> None:
        self.known.add(request.message)
        self.unconfirmed.add(request.message)
        if self.is_eager:
            ctx.send(1, request.message)
        ctx.reply(request, None)

    def on_timer(self, ctx: Context, timer: str) -> None:
        for message in sorted(self.unconfirmed):
            ctx.send(1, message)
        ctx.set_timer("repeat", 0.05)

    def on_message(self, ctx: Context, sender: int, message: int) -> None:
        self.unconfirmed.discard(message)
        self.known.add(message)
        if ctx.node == 1:
            ctx.send(0, message)

    def replicated_state(self) -> set[int]:
        return self.known


class RepeatsOnTimer(Repeats):
    is_eager = False


class Flood(Actor):
    """Applies an update, and sends it once to every other node. All greet each other at the start."""

    offers = "register"
    guarantees = ()

    def on_start(self, ctx: Context) -> None:
        self.values: dict[int, int] = {}
        ctx.broadcast(None)

    def on_request(self, ctx: Context, request: Write) -> None:
        self.values[request.id] = request.key
        ctx.broadcast((request.id, request.key))
        ctx.reply(request, None)

    def on_message(self, ctx: Context, sender: int, message: tuple[int, int] | None) -> None:
        self.values.update([message] if message else [])

    def replicated_state(self) -> Any:
        return set(self.values)


class FloodOfLatest(Flood):
    def replicated_state(self) -> dict[int, int]:
        return {key: number for number, key in sorted(self.values.items())}


class FloodOfCount(Flood):
    def replicated_state(self) -> int:
        return len(self.values)


class AppliesLast(Actor):
    """Node 0 applies and answers a write once node 1 has it."""

    offers = "register"

    def on_start(self, ctx: Context) -> None:
        self.values: dict[int, int] = {}
        self.requests: dict[int, Write] = {}

    def on_request(self, ctx: Context, request: Write) -> None:
        self.requests[request.id] = request
        ctx.send(1, (request.id, request.value))

    def on_message(self, ctx: Context, sender: int, message: tuple[int, int]) -> None:
        self.values[message[0]] = message[1]
        if ctx.node == 1:
            ctx.send(0, message)
        elif message[0] in self.requests:
            ctx.reply(self.requests.pop(message[0]), None)

    def replicated_state(self) -> dict[int, int]:
        return self.values


class AnswersBeforeItApplies(AppliesLast):
    def on_request(self, ctx: Context, request: Write) -> None:
        ctx.send(1, (request.id, request.value))
        ctx.reply(request, None)


class AppliesFirst(AppliesLast):
    def on_request(self, ctx: Context, request: Write) -> None:
        self.values[request.id] = request.value
        super().on_request(ctx, request)


class ListsRequests(AppliesLast):
    def applied_requests(self) -> list[int]:
        return list(self.values)


def scenario(**keys: Any) -> dict[str, Any]:
    return {"schema": 2, "name": "test", "duration": "20s", "nodes": 5, "network": {"latency": "10ms"}, **keys}


class Headlines(unittest.TestCase):
    def test_a_class_has_the_values_of_the_same_built_in_protocol(self) -> None:
        test = scenario(
            workload={"updates": {"at": "2350ms", "from": 0, "count": 5, "every": "2700ms"}},
            faults=[{"at": "4500ms", "until": "9500ms", "partition": {"isolate": [4]}}],
        )
        own = quorate.run(test, protocol=PushPull)["metrics"]
        built_in = quorate.run(test | {"protocol": {"gossip": {"fanout": 4, "start": "together"}}})["metrics"]
        for name in ["cost.messages", "idle.messages", "propagation.p50", "propagation.max", "catchup.time"]:
            self.assertGreater(own[name], 0, name)
            self.assertEqual(own[name], built_in[name], name)

    def test_work_after_an_early_acknowledgement_counts(self) -> None:
        metrics = quorate.run(scenario(workload={"updates": {"at": "1s", "from": 1}}), protocol=AnswersFirst)["metrics"]
        self.assertEqual((metrics["cost.messages"], metrics["idle.messages"]), (12, 0))
        self.assertAlmostEqual(metrics["propagation.max"], 0.13)

    def test_late_retries_count(self) -> None:
        updates = {"at": "1010ms", "from": 0, "count": 30, "every": "500ms"}
        lossy = scenario(nodes=2, workload={"updates": updates}, network={"latency": "10ms", "loss": 0.4})
        for protocol in (Repeats, RepeatsOnTimer):
            report = quorate.run(lossy, protocol=protocol)
            self.assertNotIn("cost.messages", report["qualifiers"])
            self.assertAlmostEqual(report["metrics"]["cost.messages"], report["metrics"]["messages.total"] / 30)

    def test_propagation_follows_updates_or_has_no_value(self) -> None:
        clients = {"count": 5, "until": "1s", "rate": "100/s", "keys": 20, "mix": {"updates": 1}}
        busy = scenario(duration="2s", workload={"clients": [clients]}, network={"latency": "100ms"})
        for protocol in (Flood, FloodOfLatest):
            metrics = quorate.run(busy, protocol=protocol)["metrics"]
            self.assertEqual([metrics[name] for name in ("propagation.p50", "propagation.max", "idle.messages")], [0.1, 0.1, 0])
        report = quorate.run(busy, protocol=FloodOfCount)
        self.assertIsNone(report["metrics"]["propagation.p50"])
        self.assertEqual(report["value_caveats"]["propagation.p50"], [{"is": "unseen-updates"}])
        sparse = busy | {"workload": {"updates": {"at": "200ms", "from": 0, "count": 5, "every": "200ms"}}}
        self.assertEqual(quorate.run(sparse, protocol=FloodOfCount)["metrics"]["propagation.max"], 0.1)

    def test_propagation_has_no_value_if_concurrent_writes_lose_unseen(self) -> None:
        for writers, longest in ((0, 0.1), ("all", None)):
            updates = {"at": "1s", "from": writers, "count": 20, "every": "50ms"}
            test = scenario(duration="3s", nodes=3, workload={"updates": updates}, network={"latency": "100ms"})
            self.assertEqual(quorate.run(test, protocol=FloodOfLatest)["metrics"]["propagation.max"], longest)

    def test_propagation_has_no_value_if_updates_are_applied_unseen(self) -> None:
        test = scenario(nodes=2, workload={"updates": {"at": "1s", "from": 0}}, measures={"spread": "spread(since = request)"})
        for protocol in (AppliesLast, AnswersBeforeItApplies):
            report = quorate.run(test, protocol=protocol)
            self.assertIsNone(report["metrics"]["spread"])
            for name in ("propagation.p50", "propagation.max"):
                self.assertIsNone(report["metrics"][name], name)
                self.assertEqual(report["qualifiers"][name], {"is": "unseen-updates"})
        self.assertAlmostEqual(quorate.run(test, protocol=AppliesFirst)["metrics"]["propagation.max"], 0.01)
        self.assertAlmostEqual(quorate.run(test, protocol=ListsRequests)["metrics"]["propagation.max"], 0.02)

    def test_a_wait_says_if_it_outlasts_the_run(self) -> None:
        updates = {"at": "100ms", "from": 0, "count": 4, "every": "100ms"}
        test = scenario(duration="1s", workload={"updates": updates}, faults=[{"at": "250ms", "crash": 1}])
        report = quorate.run(test, protocol=Backup)
        self.assertEqual([report["metrics"][f"own.lag{suffix}"] for suffix in ("", "_max", "_count")], [0.01, 0.7, 2])
        self.assertEqual(report["qualifiers"]["own.lag"], {"is": "partial", "unfinished": 2, "waits": 4, "oldest": 0.7})

    def test_heartbeats_are_no_work(self) -> None:
        report = quorate.run(scenario(duration="1s", workload={"updates": {"at": "100ms", "from": 0}}), protocol=Backup)
        self.assertEqual(report["ledger"]["account"]["purposes"]["updates"]["messages"], 1)
        self.assertAlmostEqual(report["metrics"]["idle.messages"], 250 / 5, delta=0.5)
