"""Tests, as properties, that values mean in a run what they mean in Python. They need cloudpickle, Hypothesis and NumPy."""

import copy
import csv
import enum
import math
import unittest
from collections import Counter, OrderedDict, deque
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np
import quorate
from effort import IS_THOROUGH, sample
from hypothesis import HealthCheck, Phase, example, given, settings
from hypothesis import strategies as st
from hypothesis.extra import numpy as arrays
from test_protocols import failures, scenario

# Each example starts the command, so it holds many values, and is not shrunk.
quickly = settings(
    max_examples=6 if IS_THOROUGH else 2,
    phases=[Phase.explicit, Phase.generate],
    deadline=None,
    derandomize=True,
    database=None,
    suppress_health_check=list(HealthCheck),
)


class Header(enum.Flag):
    SYN = 1
    ACK = 2
    FIN = 4


class Level(enum.IntEnum):
    SYN = 1


class Pair(NamedTuple):
    left: Any
    right: Any


@dataclass
class Noted:
    value: Any
    note: Any = field(compare=False)

    def __post_init__(self) -> None:
        self.derived = [self.value]


@dataclass
class Parity:
    number: int

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Parity) and (self.number - other.number) % 2 == 0


atoms = st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(max_size=4) | st.binary(max_size=4)
keys = st.recursive(
    atoms | st.integers(0, 7).map(Header), lambda inner: st.tuples(inner, inner) | st.frozensets(inner), max_leaves=3
)
values = st.recursive(
    keys | st.sets(keys, max_size=3),
    lambda inner: st.lists(inner) | st.dictionaries(keys, inner) | st.builds(Pair, inner, inner) | st.builds(Noted, inner, inner),
    max_leaves=5,
)
#: Values that are equal, or nearly so.
ALIKE: list[list[Any]] = [
    [1, 1.0, True, Level.SYN, Header.SYN, np.int8(1)],
    [2**70, 2.0**70, 2**70 + 1, -(2**63), -(2.0**63)],
    [(1, 2), Pair(1, 2), [1, 2], deque([1, 2]), range(1, 3)],
    [{1, 2}, frozenset({2.0, 1}), {1}, set(), {1, 3}],
    [Noted(1, 1), Noted(1, 2), Noted(2, 1), b"a", bytearray(b"a")],
    [{1: 1, 2: 0}, {2: 0, 1: 1}, OrderedDict({1: 1, 2: 0}), OrderedDict({2: 0, 1: 1}), Counter({1: 1, 2: 0}), Counter({1: 1})],
    [Parity(1), Parity(2), Parity(3), math.nan, [math.nan], [float("nan")]],
]


def post(sent: list[Any], is_same: Any) -> dict[str, Any]:
    class Post(quorate.Actor):
        def on_start(self, ctx: quorate.Context) -> None:
            for index, value in enumerate(sent if ctx.node == 0 else []):
                ctx.send(1, (index, value))

        def on_message(self, ctx: quorate.Context, sender: int, message: tuple[int, Any]) -> None:
            assert is_same(message[1], sent[message[0]]), message

    return quorate.run(scenario(), protocol=Post)


class Messages(unittest.TestCase):
    @quickly
    @given(st.lists(values, min_size=30, max_size=30))
    @example([Header.SYN | Header.ACK, Header.FIN | Header.ACK, Header(0)])
    def test_a_message_arrives_equal_and_with_its_type(self, sent: list[Any]) -> None:
        report = post(sent, lambda one, other: one == other and type(one) is type(other))
        self.assertEqual((failures(report), report["metrics"]["messages.delivered"]), ({}, len(sent)))

    @quickly
    @given(st.lists(arrays.arrays(st.sampled_from(["?", "u1", "i8", "f4", "f8"]), arrays.array_shapes(min_side=0)), min_size=10))
    def test_an_array_keeps_its_type_and_shape(self, sent: list[Any]) -> None:
        report = post(sent, lambda one, other: one.dtype == other.dtype and np.array_equal(one, other, equal_nan=True))
        self.assertEqual(failures(report), {})

    def test_further_attributes_arrive_and_cost_nothing(self) -> None:
        report = post([Noted(1, None)], lambda one, _: one.derived == [1])
        self.assertEqual((failures(report), report["metrics"]["bytes.total"]), ({}, 1 + 8 + 8 + 1))

    def test_numpy_values_count_as_numbers_and_lists(self) -> None:
        class Sender(quorate.Actor):
            def on_start(self, ctx: quorate.Context) -> None:
                ctx.broadcast(np.sum([1, 2]))
                ctx.broadcast(np.ones(3))

            def on_message(self, ctx: quorate.Context, sender: int, message: Any) -> None:
                assert np.sum(message) == 3

        report = quorate.run(scenario(), protocol=Sender)
        self.assertEqual((failures(report), report["metrics"]["bytes.total"]), ({}, 6 * (9 + 1 + 4 + 24)))

    def test_a_shared_generator_of_numpy_is_refused(self) -> None:
        class Drawing(quorate.Actor):
            generator = np.random.default_rng(42)

            def on_start(self, ctx: quorate.Context) -> None:
                self.generator.random()

        with self.assertRaisesRegex(quorate.Error, "on_start changed the class attribute Drawing.generator"):
            quorate.run(scenario(), protocol=Drawing)


class States(unittest.TestCase):
    def compare(self, pairs: list[tuple[Any, Any]]) -> None:
        """In run i, the two nodes go from the pair before it to pair i."""

        def are_equal(nodes: dict[int, Any]) -> bool:
            return bool(nodes[0].state == nodes[1].state)

        class Holder(quorate.Actor):
            index = quorate.option(0, "The last pair.")
            eventually = (are_equal,)

            def on_start(self, ctx: quorate.Context) -> None:
                self.state = pairs[self.index - 1][ctx.node]
                ctx.set_timer("change", 0.1)

            def on_timer(self, ctx: quorate.Context, timer: str) -> None:
                self.state = pairs[self.index][ctx.node]

            def replicated_state(self) -> Any:
                return self.state

        grid, columns = {"protocol.holder.index": range(len(pairs))}, "convergence.time,are_equal.since"
        text = quorate.command("run", scenario(nodes=2), protocol=Holder, vary=grid, seeds=1, columns=columns, format="csv")
        for row, pair in zip(csv.DictReader(text.splitlines()), pairs, strict=True):
            self.assertIn(row["because"], ("", "converges, are-equal"), pair)

    def test_values_that_look_alike_agree_exactly_if_they_are_equal(self) -> None:
        self.compare([(one, other) for group in sample(3, ALIKE) for one in group for other in group])

    @quickly
    @given(st.lists(st.tuples(values, values) | values.map(lambda one: (one, copy.deepcopy(one))), min_size=20, max_size=20))
    def test_any_states_agree_exactly_if_they_are_equal(self, pairs: list[tuple[Any, Any]]) -> None:
        self.compare(pairs)


class Timers(unittest.TestCase):
    @quickly
    @given(st.lists(st.floats(0, 0.5, exclude_min=True), min_size=20))
    @example([5e-324, 5.5e-17, 0.1])
    def test_a_positive_delay_advances_the_clock_by_its_nanoseconds(self, delays: list[float]) -> None:
        class Waiter(quorate.Actor):
            def on_start(self, ctx: quorate.Context) -> None:
                ctx.set_timer(None, 0.3)

            def on_timer(self, ctx: quorate.Context, timer: Any) -> None:
                for delay in delays if timer is None else []:
                    ctx.set_timer((ctx.monotonic_clock_ns(), delay), delay)
                assert timer is None or ctx.wall_clock_ns() - timer[0] == max(1, round(timer[1] * 1e9))

        report = quorate.run(scenario(nodes=1), protocol=Waiter)
        self.assertEqual((failures(report), report["metrics"]["events.total"]), ({}, 1 + len(set(delays))))

    @quickly
    @given(st.integers(1, 1000), st.sampled_from([str, int, lambda number: Pair(number, "x")]))
    def test_hundreds_of_timers_behave_like_a_dict_of_deadlines(self, seed: int, name: Any) -> None:
        def all_fired(nodes: dict[int, Any]) -> bool:
            return all(node.count > 100 and not node.due for node in nodes.values())

        class Busy(quorate.Actor):
            eventually = (all_fired,)

            def on_start(self, ctx: quorate.Context) -> None:
                self.due: dict[Any, range] = {}
                self.count = 0
                for _ in range(300):
                    self.change(ctx)

            def change(self, ctx: quorate.Context) -> None:
                timer, low, now = name(ctx.choose(200)), ctx.choose(50), ctx.monotonic_clock_ns()
                high = low + ctx.choose(2)
                if ctx.chance(0.2):
                    ctx.cancel_timer(timer)
                    self.due.pop(timer, None)
                else:
                    ctx.set_timer(timer, low / 1000, high / 1000)
                    self.due[timer] = range(now + low * 10**6, now + high * 10**6 + 1)

            def on_timer(self, ctx: quorate.Context, timer: Any) -> None:
                assert ctx.monotonic_clock_ns() in self.due.pop(timer)
                self.count += 1
                self.change(ctx)

        self.assertEqual(failures(quorate.run(scenario(duration="10s"), protocol=Busy, seed=seed)), {})
