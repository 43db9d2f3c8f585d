import unittest

from support import load

check_costs = load("check-costs")
Result = check_costs.Result
POINT = ("raft", "5 nodes")
INFINITE = float("inf")


class Regressions(unittest.TestCase):
    def test_a_point_that_gets_worse_is_noticed_although_it_is_named(self) -> None:
        named = Result("named", 2.0, 0.1, 100)
        for before, after, expected in [
            (named, named, []),
            (named, Result("within", 1.0, 0.05, 200), []),
            (named, Result("named", 2.09, 0.104, 96), []),
            (Result("within", 1.09, 0.1, 100), Result("named", 1.11, 0.1, 100), ["it is named, and was within"]),
            (named, Result("named", 2.2, 0.1, 100), ["its factor is 2.2, and was 2"]),
            (named, Result("named", 2.0, 0.3, 100), ["its p99 is 0.3 s, and was 0.1 s"]),
            (named, Result("named", 2.0, 0.1, 90), ["it completes 90 operations, and did 100"]),
            (named, Result("named", INFINITE, 0.1, 100), ["its factor is inf, and was 2"]),
        ]:
            self.assertEqual(check_costs.compare({POINT: after}, {POINT: before}), [f"raft, 5 nodes: {text}" for text in expected])

    def test_points_must_be_recorded_and_stay_measured(self) -> None:
        points = {POINT: Result("within", 1.0, 0.1, 100)}
        self.assertEqual(check_costs.compare(points, {}), ["raft, 5 nodes: it is not recorded"])
        self.assertEqual(check_costs.compare({}, points), ["raft, 5 nodes: it has no closed form any more"])
