"""Protocols for the tests. Each object has a node that serves it alone, with a planted mistake."""

from __future__ import annotations

import datetime
import enum
import os
import random
import time
import uuid
from collections import Counter, deque
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

import quorate
from quorate import Actor, Context, Fact, Metric, duration, mistake, option


class Server(Actor):
    forgets = mistake("Each request finds an empty state.", caught_by="linearizable")

    def on_start(self, ctx: Context) -> None:
        self.data: dict[Any, Any] = {}
        self.tokens = 0

    def on_request(self, ctx: Context, request: quorate.Request) -> None:
        if ctx.node != 0:
            return ctx.redirect(request, 0)
        if self.forgets:
            self.data = {}
        ctx.reply(request, self.execute(request))

    def execute(self, request: quorate.Request) -> Any:
        match request:
            case quorate.Read(key=key):
                return list(self.data.get(key, [])) if self.offers in ("lists", "broadcast") else self.data.get(key, self.empty())
            case quorate.Write(key=key, value=value):
                self.data[key] = [*self.data.get(key, []), value] if self.offers == "lists" else value
            case quorate.CompareAndSet(key=key, expected=expected, value=value):
                is_expected = self.data.get(key) == expected
                self.data.update({key: value} if is_expected else {})
                return is_expected
            case quorate.Transaction(steps=steps):
                results = [(step, self.execute(step)) for step in steps]
                return [result for step, result in results if isinstance(step, quorate.Read)]
            case quorate.Add(key=key, amount=amount):
                self.data[key] = self.data.get(key, 0) + amount
            case quorate.Insert(element=element) | quorate.Remove(element=element):
                self.data[element] = isinstance(request, quorate.Insert)
            case quorate.Contains(element=element):
                return self.data.get(element, False)
            case quorate.Broadcast(message=message):
                self.data.setdefault(0, []).append(message)
            case quorate.Acquire(key=key, owner=owner):
                self.tokens += 1
                holder, token = self.data.setdefault(key, (owner, self.tokens))
                return token if holder == owner else None
            case quorate.Release(key=key, owner=owner, token=token):
                return self.data.get(key) == (owner, token) and bool(self.data.pop(key))

    def empty(self) -> int | None:
        return 0 if self.offers == "counter" else None


class Registers(Server):
    offers = "register"


class KeyValue(Server):
    offers = "key-value"


class Lists(Server):
    offers = "lists"


class Counters(Server):
    offers = "counter"


class Elements(Server):
    offers = "set"


class Broadcasts(Server):
    offers = "broadcast"


class Locks(Server):
    offers = "locks"


class Colour(enum.Enum):
    RED = 1


class Pair(NamedTuple):
    left: int
    right: frozenset[str]


@dataclass(frozen=True, slots=True)
class Stamp:
    time: int


@dataclass
class Parcel:
    items: list[Any]


def parcel() -> Parcel:
    plain = [None, True, -1, 2**40, -(2**63), 2**100, 0.5, "é", b"\0", (1,), {2, 1}, {"b": 1, "a": [2]}]
    return Parcel([*plain, Colour.RED, Pair(1, frozenset("xy")), {Stamp(3): {Stamp(4)}}])


class Post(Actor):
    """Every receiver gets the message as it was sent, whatever the sender and the others do with theirs."""

    def on_start(self, ctx: Context) -> None:
        if ctx.node == 0:
            message = parcel()
            ctx.broadcast(message)
            message.items.clear()

    def on_message(self, ctx: Context, sender: int, message: Parcel) -> None:
        assert message == parcel() and list(map(type, message.items)) == list(map(type, parcel().items)), message
        message.items.clear()


class Tally(Actor):
    """Uses options, facts, metrics, clocks, neighbours and the log."""

    period = duration(0.1, "The time between two ticks.")
    step = option(2, "What each tick adds.", high=10)
    mood = option("calm", "Nothing.", choices=["calm", "wild"])
    ticked = Fact("counted to {total}")
    gap = Metric("the time between two ticks", unit="s")
    degree = Metric("the number of neighbours")
    recovered = Metric("the total after a restart")

    def on_start(self, ctx: Context) -> None:
        self.total, self.last, self.odd = 0, ctx.monotonic_clock(), (Counter("ab"), deque([1]))
        ctx.observe(self.degree, len(ctx.neighbours))
        ctx.set_timer("tick", self.period)

    def on_recover(self, ctx: Context, records: list[int]) -> None:
        self.total = sum(records)
        ctx.observe(self.recovered, self.total)

    def on_timer(self, ctx: Context, timer: str) -> None:
        self.total += self.step
        ctx.save(self.step)
        ctx.send(ctx.neighbours[0], [ctx.choose(1000) for _ in range(9)] + [ctx.random.random(), ctx.chance(0.5)])
        ctx.fact(self.ticked, total=self.total)
        ctx.observe(self.gap, ctx.monotonic_clock() - self.last)
        self.last = ctx.monotonic_clock()
        ctx.set_timer("tick", self.period)

    def on_message(self, ctx: Context, sender: int, message: list[float]) -> None:
        pass


def same_decision(nodes: dict[int, Decider], down: dict[int, Decider]) -> bool:
    return len({node.decision for node in (nodes | down).values()} - {None}) <= 1


class Decider(Actor):
    """Each node decides on its own number after 100 ms, and halts."""

    invariants = (same_decision,)

    def on_start(self, ctx: Context) -> None:
        self.decision: int | None = None
        ctx.set_timer("decide", 0.1)

    def on_timer(self, ctx: Context, timer: str) -> None:
        self.decision = ctx.node
        ctx.halt()


def one_token(nodes: dict[int, Token]) -> bool:
    return sum(node.has_token for node in nodes.values()) <= 1


class Token(Actor):
    """With the mistake, two nodes have the token until the acknowledgement arrives, but never at the end."""

    keeps_it = mistake("The sender keeps the token until it is acknowledged.", caught_by="one-token")
    invariants = (one_token,)

    def on_start(self, ctx: Context) -> None:
        self.has_token = ctx.node == 0 and ctx.restarts == 0
        if self.has_token:
            ctx.set_timer("pass", 0.1)

    def on_timer(self, ctx: Context, timer: str) -> None:
        self.has_token = self.keeps_it
        ctx.send(1, "token")

    def on_message(self, ctx: Context, sender: int, message: str) -> None:
        self.has_token = message == "token"
        if self.has_token:
            ctx.send(sender, "thanks")


sent = 0


class Careless(Actor):
    """Does one wrong thing, on n1 at 200 ms."""

    slip = option("", "The wrong thing.")
    handler_limit = 0.5
    seen: ClassVar[list[int]] = []

    def on_start(self, ctx: Context) -> None:
        if ctx.node == 1:
            ctx.set_timer("slip", 0.2)

    def on_timer(self, ctx: Context, timer: str) -> None:
        global sent
        match self.slip:
            case "clock":
                time.time()
            case "date":
                datetime.datetime.now(datetime.timezone.utc)
            case "random":
                random.randrange(3)
            case "generator":
                random.Random().random()
            case "uuid":
                uuid.uuid4()
            case "global":
                sent += 1
            case "attribute":
                self.seen.append(ctx.node)
            case "stand-still":
                ctx.send(ctx.node, 0)
            case "process":
                ctx.send(0, os.getpid())
            case "exception":
                self.look_up({})
            case "exit":
                os._exit(7)
            case "loop":
                sum(range(10**15))
            case "object":
                ctx.send(0, (object(),))
            case "recipient":
                ctx.send(3, 0)

    def look_up(self, table: dict[int, int]) -> int:
        return table[5]

    def on_message(self, ctx: Context, sender: int, message: int | tuple[object]) -> None:
        if sender == ctx.node:
            ctx.send(sender, message)
