"""Tests that a class can order and withdraw the messages that wait in a TCP connection."""

import unittest
from dataclasses import dataclass
from typing import Any

import quorate
from quorate import Actor, Context, Metric


@dataclass(frozen=True)
class Chunk:
    number: int
    data: str = "x" * 20_000


@dataclass(frozen=True)
class Urgent:
    number: int


class Uploader(Actor):
    """Node 0 sends four chunks, of which only the first begins at once, and withdraws two. Node 1 observes what arrives."""

    order = Metric("the numbers of the messages so far, as the digits of one number")

    def on_start(self, ctx: Context) -> None:
        self.digits = 0
        if ctx.node == 0:
            for number in (1, 2, 3, 4):
                ctx.send(1, Chunk(number))
            ctx.send(1, Urgent(9))
            ctx.cancel_send(1, Chunk(1))
            ctx.cancel_send(1, Chunk(3))

    def on_message(self, ctx: Context, sender: int, message: Chunk | Urgent) -> None:
        self.digits = 10 * self.digits + message.number
        ctx.observe(self.order, self.digits)


class Connections(unittest.TestCase):
    def test_only_waiting_messages_are_overtaken_and_withdrawn(self) -> None:
        cases: list[tuple[dict[str, Any], int, int]] = [
            ({"transport": "tcp"}, 1249, 1),
            ({"transport": "tcp", "priorities": ["urgent"]}, 1924, 1),
            ({"ordered": True}, 12349, 0),
        ]
        for network, order, cancelled in cases:
            scenario = {"name": "upload", "duration": "1s", "nodes": 2, "network": {"latency": "10ms", **network}}
            report = quorate.run(scenario, protocol=Uploader)
            self.assertEqual(report["metrics"]["own.order_max"], order)
            self.assertEqual(report["ledger"]["between_replicas"]["dropped"]["cancelled"], cancelled)
