import argparse
import contextlib
import io
import re
import subprocess
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from support import load

publish = load("publish")
LIMITED = "the remote server responded with an error (status 429 Too Many Requests)"


def package(name: str, *needs: tuple[str, str | None, str], is_published: bool = True) -> Any:
    dependencies = [{"name": other, "kind": kind, "req": version, "path": other} for other, kind, version in needs]
    return {"name": name, "version": "1.0.0", "publish": None if is_published else [], "dependencies": dependencies}


def order(*packages: Any) -> list[str]:
    return [package["name"] for package in publish.publishing_order(list(packages))]


class Order(unittest.TestCase):
    def test_the_workspace_can_be_published(self) -> None:
        names = order(*publish.workspace_packages())
        self.assertLess(names.index("quorate-engine"), names.index("quorate"))
        self.assertNotIn("quorate-testkit", names)

    def test_only_a_dev_dependency_with_a_version_closes_a_cycle(self) -> None:
        upper = package("upper", ("lower", None, "=1.0.0"))
        self.assertEqual(order(upper, package("lower", ("upper", "dev", "*"))), ["lower", "upper"])
        with self.assertRaisesRegex(SystemExit, "lower needs upper"):
            order(upper, package("lower", ("upper", "dev", "=1.0.0")))

    def test_an_unpublished_dependency_is_refused(self) -> None:
        with self.assertRaisesRegex(SystemExit, "a needs kit, which is not published"):
            order(package("a", ("kit", None, "*")), package("kit", is_published=False))


class Readme(unittest.TestCase):
    def absolute(self, text: str) -> str:
        return str(publish.with_absolute_links(text, "https://example.org/a/b", "c0ffee", publish.ROOT))

    def test_links_and_pictures_point_to_the_commit(self) -> None:
        self.assertEqual(
            self.absolute("[`a`](docs/README.md#concepts) ![b](docs/pictures/booking.svg) [c](https://d.org) `[e](f)`"),
            "[`a`](https://example.org/a/b/blob/c0ffee/docs/README.md#concepts) "
            "![b](https://example.org/a/b/raw/c0ffee/docs/pictures/booking.svg) [c](https://d.org) `[e](f)`",
        )

    def test_a_dead_link_ends_the_release(self) -> None:
        with self.assertRaisesRegex(SystemExit, "links to docs/none.md"):
            self.absolute("[a](docs/none.md)")

    def test_no_package_has_a_relative_link(self) -> None:
        packages = publish.publishing_order(publish.workspace_packages())
        texts = [(Path(one["manifest_path"]).parent / one["readme"]).read_text(encoding="utf-8") for one in packages]
        texts.append(self.absolute((publish.ROOT / "README.md").read_text(encoding="utf-8")))
        for text in texts:
            self.assertEqual(re.findall(r"""(?:\]\(|\]: |src=["']|href=["'])(?!https://|#)\S+""", text), [])

    def test_the_address_is_that_of_a_web_page(self) -> None:
        self.assertEqual(publish.repository_url("https://example.org/a/b.git/"), "https://example.org/a/b")
        for wrong in ("git@example.org:a/b.git", "https://user:secret@example.org/a", 'https://example.org/"', "a/b"):
            with self.subTest(wrong), self.assertRaises(argparse.ArgumentTypeError):
                publish.repository_url(wrong)


class Upload(unittest.TestCase):
    def check(self, errors: list[str], expected: list[str]) -> None:
        """Each call of Cargo fails with the next error, or succeeds if that is empty."""
        steps: list[str] = []

        def cargo(command: str, *_: str, **__: Path) -> subprocess.CompletedProcess[str]:
            steps.append(command)
            error = errors.pop(0)
            return subprocess.CompletedProcess([], 101 if error else 0, "", error)

        with (
            mock.patch.object(publish, "cargo", cargo),
            mock.patch("time.sleep", lambda _: steps.append("wait")),
            contextlib.redirect_stdout(io.StringIO()),
        ):
            try:
                publish.publish(package("a"), publish.ROOT)
            except SystemExit as stop:
                steps.append(str(stop))
        self.assertEqual(steps, expected)

    def test_a_published_version_is_skipped(self) -> None:
        self.check([""], ["info"])

    def test_the_limit_is_waited_out(self) -> None:
        self.check(["not found", LIMITED, ""], ["info", "publish", "wait", "publish"])

    def test_another_error_ends_the_script(self) -> None:
        self.check(["not found", "no token"], ["info", "publish", "no token"])
