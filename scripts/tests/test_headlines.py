"""The headline measures on small tables, for the rules that random scenarios seldom reach."""

import unittest
from typing import Any

from support import SCRIPTS  # noqa: F401  (makes `measures` importable)

# isort: split
from measures.connectivity import Connectivity
from measures.events import Evaluator
from measures.headlines import headline_waits, traffic_measures
from measures.tables import (
    SECOND,
    Fact,
    Fault,
    Message,
    Node,
    Operation,
    Run,
    State,
    Tables,
    Update,
)
from measures.traffic import Traffic
from measures.values import NEVER


def at(second: int, order: int = 0) -> tuple[int, int]:
    return 10 * second + order, second * SECOND


def cluster(nodes: int, **rows: Any) -> Tables:
    return Tables(Run(20 * SECOND, 20 * SECOND), [Node(node) for node in range(nodes)], **rows)


class Headlines(unittest.TestCase):
    def check(self, tables: Tables, expected: dict[str, float | None]) -> None:
        traffic = Traffic(tables, {"beat"}, is_quiescent=False)
        values = headline_waits(Evaluator(tables), leader_quorum="majority") | traffic_measures(traffic)
        self.assertEqual({name: values[name] for name in expected}, expected)

    def test_links_connect_through_running_nodes(self) -> None:
        chain = Fault(*at(1), "partition", sides="[[0,1],[1,2],[2,3],[3,4]]", cuts=True)
        connectivity = Connectivity(cluster(5, faults=[chain, Fault(*at(2), "pause", 2)]))
        self.assertEqual(connectivity.groups[1:], [{0, 1, 2, 3, 4}, {0, 1}])

    def test_a_mend_ends_the_oldest_degradation(self) -> None:
        faults = [
            Fault(*at(1), "degrade", sides="[[0],[1,2]]", cuts=True),
            Fault(*at(2), "degrade", sides="[[2],[0,1]]", cuts=True),
            Fault(*at(3), "mend", ends="oldest"),
        ]
        self.assertEqual(Connectivity(cluster(3, faults=faults)).at_end(), {0, 1})

    def test_a_replica_lags_although_the_digests_are_equal(self) -> None:
        tables = cluster(
            2,
            operations=[Operation(*at(1), *at(2))],
            states=[State(*at(0), 0, "a"), State(*at(0, 1), 1, "a")],
            updates=[
                Update(*at(1, 1), 0, "begin", 0),
                Update(*at(1, 1), 0, "gain", 0),
                Update(*at(5), 1, "gain", 0),
            ],
            messages=[Message(*at(3), 0, 1, 10), Message(*at(16), 0, 1, 20)],
        )
        self.check(tables, {"cost.bytes": 10, "propagation.max": 4})
        tables.run.keeps = "surviving"
        self.check(tables, {"cost.bytes": 0})

    def test_a_kind_is_work_unless_it_goes_on_at_rest(self) -> None:
        tables = cluster(
            2,
            operations=[Operation(*at(1), *at(2))],
            messages=[Message(*at(3), 0, 1, 10), Message(*at(4), 0, 1, 20, kind="beat")],
        )
        self.check(tables, {"cost.bytes": 10, "idle.bytes": 0})
        tables.messages += [Message(*at(second), 0, 1, 40) for second in (12, 16)]
        self.check(tables, {"cost.bytes": 0, "idle.bytes": 5})

    def test_a_failed_update_is_unserved_until_the_next_success(self) -> None:
        operations = [Operation(*at(1), *at(4), "unknown"), Operation(*at(7), *at(8))]
        tables = cluster(3, operations=operations, faults=[Fault(*at(2), "crash", 2)])
        self.check(tables, {"failover.time": 6, "failover.leader": None})
        operations.pop()
        self.check(tables, {"failover.time": NEVER})

    def test_an_announcement_ends_only_claims_without_a_higher_term(self) -> None:
        for term, expected in ((2, 4), (1, None)):
            announcements = [(1, 0, 2), (2, 1, term), (7, 2, 3)]
            facts = [Fact(*at(s), node, "leader", "begins", t) for s, node, t in announcements]
            tables = cluster(3, facts=facts, faults=[Fault(*at(3), "crash", 1)])
            self.check(tables, {"failover.leader": expected})
