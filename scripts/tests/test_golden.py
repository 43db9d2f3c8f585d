import unittest
from functools import partial
from typing import Any
from unittest import mock

from support import folder_with, load

golden, check_golden, released = map(load, ["golden.py", "check-golden", "released_digests.py"])
DIGESTS = "crates/a/tests/golden-digests.txt"


def command(check: str = "ok", expectation: str = "held", text: str = "latency < 1s") -> Any:
    """A command whose every run has these verdicts."""
    bound = {"name": "fast", "text": text, "verdict": expectation}
    report = {
        "scenario": {"protocol": {"raft": {}}},
        "digest": "aa",
        "checks": [{"name": "safety", "verdict": check}],
        "expectations": [bound],
    }
    return mock.Mock(report=mock.Mock(return_value=report))


class Golden(unittest.TestCase):
    def check(self, expected: str, function: Any, *arguments: Any) -> None:
        """Requires a failure that matches `expected`, or none if that is empty."""
        problems = golden.run_checks({"case": partial(function, *arguments)})
        self.assertRegex("".join(problems), expected or "^$")

    def test_a_scenario_holds_and_has_its_digest(self) -> None:
        for quorate, digest, expected in [
            (command(), "aa", ""),
            (command("not-judged"), "aa", ""),
            (command("ok", "not judged", "rate(errors) < 1/h"), "aa", ""),
            (command("ok", "failed", "rate(errors) < 1/h"), "aa", "fast"),
            (command(), "bb", "aa instead of bb"),
            (command("violation"), "aa", "safety"),
            (command("unknown"), "aa", "safety"),
            (command("ok", "failed"), "aa", "fast"),
            (command("ok", "undecided"), "aa", "fast"),
        ]:
            self.check(expected, golden.check_digest, quorate, "a.toml", digest)

    def test_only_the_declared_check_catches_a_mistake(self) -> None:
        for quorate, protocol, caught_by, expected in [
            (command("violation"), "raft", "safety", ""),
            (command("ok", "failed"), "raft", "latency", ""),
            (command("unknown", "failed"), "raft", "safety", "does not fail"),
            (command("violation", "undecided"), "raft", "latency", "does not fail"),
            (command("violation"), "paxos", "safety", "own must be no"),
        ]:
            run = check_golden.PlantedRun(protocol, "amnesia", "a", "1", "yes")
            self.check(expected, check_golden.check_planted, quorate, run, caught_by)

    def test_a_list_is_complete_and_ordered(self) -> None:
        cases = [("ab", "^$"), ("a", "lacks b"), ("abc", "unknown c"), ("ba", "out of order")]
        for listed, expected in cases:
            problems = check_golden.compare_list("file", list(listed), ["a", "b"])
            self.assertRegex("".join(problems), expected)

    def test_malformed_digests_are_errors(self) -> None:
        for text, expected in [("", "no golden digests"), ("a", ":1:"), ("a 1\na 2", ":2:")]:
            self.check(expected, golden.read_digests, folder_with(self, {DIGESTS: text}))

    def test_a_correction_has_a_reason_and_is_not_stale(self) -> None:
        for change, outcome in [("2", ("2", True)), ("verdict", ("1", False)), ("2 verdict", ("2", False))]:
            corrections = released.parse_corrections(f"# x\na\t{change}\twhy\n", {"a": "1"})
            self.assertEqual(corrections, {"a": outcome})
        for text, expected in [
            ("a\t2\t", "the reason"),
            ("b\t2\twhy", "no scenario b"),
            ("a\t1\twhy", "has this digest"),
            ("a\t2\twhy\na\t3\twhy", "twice"),
        ]:
            self.check(expected, released.parse_corrections, text, {"a": "1"})

    def test_a_changed_file_digest_or_data_selects_the_scenario(self) -> None:
        bound = '#:schema scenario.schema.json\nfew = "messages.total <= 9"'
        release = {
            DIGESTS: "a.toml 1\nb.toml 2\n",
            "scenarios/a.toml": bound,
            "scenarios/b.toml": 'file = "data/links.csv"',
            "scenarios/data/links.csv": "1",
            "scenarios/scenario.schema.json": "{}",
        }
        # An empty text deletes the file.
        for file, text, expected in [
            ("scenarios/new.toml", "new", []),
            ("scenarios/scenario.schema.json", "new", []),
            ("scenarios/a.toml", "new", ["a.toml"]),
            ("scenarios/a.toml", "", ["a.toml"]),
            ("scenarios/a.toml", bound.replace("9", "9 if unchanged except n, network.loss"), []),
            ("scenarios/a.toml", bound.replace("9", "10 if unchanged"), ["a.toml"]),
            ("scenarios/data/links.csv", "2", ["b.toml"]),
            ("scenarios/data/links.csv", "", ["b.toml"]),
            (DIGESTS, "a.toml 1\nb.toml 3\n", ["b.toml"]),
            (DIGESTS, "b.toml 2\n", ["a.toml"]),
        ]:
            current = {name: kept for name, kept in (release | {file: text}).items() if kept}
            folders = folder_with(self, release), folder_with(self, current)
            self.assertEqual(sorted(released.changed_scenarios(*folders)), expected, file)
