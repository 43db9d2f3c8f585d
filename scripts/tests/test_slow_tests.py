"""scripts/slow-tests on a shell script that answers like a test program."""

import io
import unittest
from contextlib import redirect_stdout

from support import folder_with, load

script = load("slow-tests")

PROGRAM = """#!/bin/sh
case "$*" in
    *--ignored) echo 'marked: test' ;;
    --list*) printf '%s: test\\n' busy failing marked sleeping ;;
    *busy) sh -c 'ulimit -t 1; while :; do :; done'; exit 0 ;;
    *failing) exit 101 ;;
    *sleeping) sleep 0.6 ;;
esac
"""


class SlowTests(unittest.TestCase):
    def test_the_time_of_children_counts_and_waiting_does_not(self) -> None:
        folder = folder_with(self, {"program": PROGRAM})
        (folder / "program").chmod(0o755)
        timings = {test.name: script.measure(test) for test in script.list_tests(folder / "program", folder)}
        self.assertEqual(list(timings), ["busy", "failing", "sleeping"])
        for name, status, text in [("busy", 1, "  busy\n"), ("failing", 1, "failing  FAILED"), ("sleeping", 0, "0.5 s: 0")]:
            with self.subTest(name), redirect_stdout(io.StringIO()) as output:
                self.assertEqual(script.report([timings[name]], 0.5), status)
                self.assertIn(text, output.getvalue())

    def test_a_program_without_a_harness_is_one_test(self) -> None:
        folder = folder_with(self, {"program": "#!/bin/sh\nexit $#\n"})
        (folder / "program").chmod(0o755)
        [test] = script.list_tests(folder / "program", folder)
        self.assertEqual((test.name, script.measure(test).has_passed), ("program", True))
