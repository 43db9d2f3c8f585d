"""Tests that classes get the headline measures, waits and units of the built-in protocols."""

import unittest
from dataclasses import dataclass
from typing import Any

import quorate
from quorate import Actor, Broadcast, Context, Metric, Read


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
