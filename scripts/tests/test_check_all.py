import contextlib
import io
import re
import unittest
from typing import Any
from unittest import mock

from support import SCRIPTS, folder_with, load

check_all = load("check-all")
Need, Part = check_all.Need, check_all.Part
TOOL = Need("tool", '[ -e "$TARGET/tool" ]', 'touch "$TARGET/tool"')


class CheckAll(unittest.TestCase):
    def check(self, parts: list[Any], expected: list[str], may_install: bool = False) -> str:
        self.target = folder_with(self, {})
        with contextlib.redirect_stdout(io.StringIO()) as output:
            results = check_all.run_parts(check_all.Runner(self.target, None, may_install), parts)
        self.assertEqual([result.status.value for result in results.values()], expected)
        for result in results.values():
            self.assertEqual(result.is_success, result.status.value == "passed")
        return output.getvalue()

    def test_later_commands_and_parts_run_after_a_failure(self) -> None:
        parts = [Part("a", "", ["false | cat", "echo $((6 * 7))"]), Part("b", "", ["true"])]
        self.check(parts, ["FAILED", "passed"])
        self.assertIn("42", (self.target / "check-all/a.log").read_text())

    def test_a_missing_tool_is_named_but_not_installed(self) -> None:
        output = self.check([Part("a", "", ["true"], (TOOL,))], ["NOT RUN"])
        self.assertIn(f'needs tool; install with: touch "{self.target}/tool"', output)
        self.assertFalse((self.target / "tool").exists())

    def test_an_installation_counts_only_if_the_probe_then_succeeds(self) -> None:
        absent = Need("absent", "false", "true")
        parts = [Part("a", "", ["true"], (TOOL,)), Part("b", "", ["true"], (absent,))]
        self.check(parts, ["passed", "NOT RUN"], may_install=True)

    def test_a_skipped_step_is_no_pass(self) -> None:
        self.check([Part("a", "", ["echo ran $((0)) tests"], skipped="ran 0")], ["INCOMPLETE"])

    def test_sudo_needs_install(self) -> None:
        with mock.patch("os.geteuid", return_value=1000):
            self.check([Part("a", "", ['[ -z "$SUDO" ]'])], ["passed"])
            self.check([Part("a", "", ['[ "$SUDO" = sudo ]'])], ["passed"], may_install=True)

    def test_the_command_is_built_once_for_the_parts_that_use_it(self) -> None:
        parts = [Part(name, "", [": $QUORATE"]) for name in "ab"] + [Part("c", "", ["true"])]
        for build, expected in [("true", "passed"), ("false", "NOT RUN")]:
            with mock.patch.object(check_all, "BUILD", f'echo >> "$TARGET/builds"; {build}'):
                self.check(parts, [expected, expected, "passed"])
            self.assertEqual((self.target / "builds").read_text(), "\n")

    def test_every_check_has_a_part_or_a_reason(self) -> None:
        commands = " ".join(line for part in check_all.PARTS for line in part.commands)
        called = set(re.findall(r"scripts/([\w./-]+)", commands))
        self.assertEqual([name for name in called if not (SCRIPTS / name).exists()], [])
        in_ci = {"check-golden", "check-layers", "check-manifests", "check-toolchains", "check-reports", "check-tables"}
        needs_outside_data = {"check-histories"}
        checks = {path.name for path in SCRIPTS.glob("check-*")} - {"check-all"}
        self.assertEqual(checks - called - in_ci - needs_outside_data, set())
