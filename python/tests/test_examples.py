"""Runs the example whose client is an integration test. It needs Python, which the tests in Rust do without."""

import json
import os
import platform
import subprocess
import sys
import unittest
from pathlib import Path

SCENARIO = Path(__file__).resolve().parents[2] / "examples/sessions/scenario.toml"


def violated_checks(*arguments: str) -> tuple[int, list[str]]:
    server = json.dumps([sys.executable, "sessions.py", "{all:{name}}", *arguments])
    command = [os.environ["QUORATE_COMMAND"], "run", str(SCENARIO), "--allow-programs", "--seed", "2", "--format", "json"]
    result = subprocess.run([*command, "--set", f"protocol.program.server={server}"], capture_output=True, check=False)
    return result.returncode, [check["name"] for check in json.loads(result.stdout)["checks"] if check["verdict"] == "violation"]


@unittest.skipUnless((platform.system(), platform.machine()) == ("Linux", "x86_64"), "servers need Linux on x86-64")
@unittest.skipUnless("QUORATE_COMMAND" in os.environ, "needs QUORATE_COMMAND, which .ci/run sets")
class Sessions(unittest.TestCase):
    def test_only_the_integration_test_finds_the_mistake(self) -> None:
        self.assertEqual(violated_checks(), (1, ["logout"]))
        self.assertEqual(violated_checks("--keep-tombstones"), (0, []))
