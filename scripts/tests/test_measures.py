"""The second implementation on small tables whose values follow from the manual."""

import unittest
from typing import Any

from support import SCRIPTS  # noqa: F401  (makes `measures` importable)

# isort: split
from measures.cases import Outcome
from measures.events import UNFINISHED, Evaluator, Measure, Span, summarise
from measures.metrics import general_metrics
from measures.tables import (
    SECOND,
    Fact,
    Fault,
    Message,
    Node,
    Operation,
    Period,
    Run,
    State,
    Tables,
    Update,
)


def at(second: int, order: int = 0) -> tuple[int, int]:
    return 10 * second + order, second * SECOND


def two_nodes(**rows: Any) -> Tables:
    return Tables(Run(20 * SECOND, 20 * SECOND, round_ns=2 * SECOND), [Node(0), Node(1)], **rows)


def late_update() -> Tables:
    """Node 0 writes at 2 s, in a partition that heals at 5 s. Node 1 gets the update at 7 s."""
    return two_nodes(
        faults=[Fault(*at(1), "partition"), Fault(*at(5), "heal")],
        operations=[Operation(*at(2), *at(3))],
        messages=[
            Message(*at(4), 0, 1, 10, fate="dropped"),
            Message(*at(6), 0, 1, 20),
            Message(*at(9), 1, 0, 40),
        ],
        updates=[
            Update(*at(2, 1), 0, "begin", 0),
            Update(*at(2, 1), 0, "gain", 0),
            Update(*at(7), 1, "gain", 0),
        ],
        states=[
            State(*at(0), 0, "a"),
            State(*at(0, 1), 1, "a"),
            State(*at(2, 2), 0, "b"),
            State(*at(7, 1), 1, "b"),
        ],
    )


class Measures(unittest.TestCase):
    def check(self, tables: Tables, expected: dict[str, float | None]) -> None:
        metrics = general_metrics(tables)
        self.assertEqual({name: metrics[name] for name in expected}, expected)

    def test_an_update_arrives_after_a_heal(self) -> None:
        tables = late_update()
        self.check(
            tables, {"convergence.time": 5, "convergence.rounds": 3, "convergence.after_heal": 2}
        )
        self.check(
            tables, {"messages.to_convergence": 2, "messages.dropped": 1, "bytes.per_op": 70}
        )
        measures = [Measure("spread"), Measure("spread", share=50), Measure("catch_up")]
        self.assertEqual([Evaluator(tables).value(measure) for measure in measures], [5, 0, 2])

    def test_an_unacknowledged_overwrite_loses_nothing(self) -> None:
        tables = late_update()
        tables.updates += [
            Update(*at(8), 0, "begin", 1, operation=1),
            Update(*at(8), 0, "gain", 1),
            Update(*at(8), 0, "overwrite", 1, overwritten=0),
        ]
        self.check(
            tables, {"updates.lost": 0, "convergence.coverage": 0.5, "convergence.time": None}
        )

    def test_a_gap_ends_when_the_clients_stop(self) -> None:
        operations = [
            Operation(*at(1), *at(2)),
            Operation(*at(3), *at(6), "refused"),
            Operation(*at(7), *at(12), "unknown"),
        ]
        tables = two_nodes(operations=operations, window=[Period(0, 10 * SECOND)])
        self.check(
            tables,
            {
                "availability.longest_gap": 9,
                "availability": 1 / 3,
                "op.latency": 2,
                "op.latency_p50": 1,
            },
        )

    def test_waits_since_faults(self) -> None:
        faults = [Fault(*at(second), "wipe", 0) for second in (1, 2)]
        evaluator = Evaluator(
            two_nodes(faults=faults, facts=[Fact(*at(second), 0, "born") for second in (4, 9)])
        )
        self.assertEqual(
            evaluator.times(Measure("first", Measure("facts"), Measure("faults"))), [3 * SECOND]
        )
        self.assertEqual(
            evaluator.times(Measure("last", Measure("facts"), Measure("faults"))), [7 * SECOND]
        )
        self.assertEqual(evaluator.value(Measure("facts", during=Span(4 * SECOND, 9 * SECOND))), 1)

    def test_a_quantile_keeps_nine_binary_digits(self) -> None:
        times = [1, 2, 1024, 1027, 1028, UNFINISHED]
        self.assertEqual(
            [summarise(times, name) for name in ("median", "p90", "unfinished")], [1027e-9, None, 1]
        )

    def test_a_nanosecond_and_a_missing_value_are_differences(self) -> None:
        outcome = Outcome("family")
        for reported, computed in ((1.0, 1.0), (None, None), (8.0, 8.000000001), (None, 0.0)):
            outcome.compare("name", "text", reported, computed)
        self.assertEqual((len(outcome.problems), outcome.compared["name"]), (2, 2))
