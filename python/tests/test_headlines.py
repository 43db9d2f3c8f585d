"""Tests that classes get the headline measures of the built-in protocols."""

import unittest
from typing import Any

import quorate
from quorate import Actor, Broadcast, Context, Read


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


def scenario(**keys: Any) -> dict[str, Any]:
    return {"schema": 2, "name": "test", "duration": "20s", "nodes": 5, "network": {"latency": "10ms"}, **keys}


class Headlines(unittest.TestCase):
    def test_a_class_has_the_values_of_the_same_built_in_protocol(self) -> None:
        test = scenario(
            workload={"updates": {"at": "2300ms", "from": 0, "count": 5, "every": "2700ms"}},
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
