"""Runs a release's scenario files against its golden digests. scripts/check-released calls it.

usage: released_digests.py (--quick | --changed) COMMIT QUORATE
"""

import io
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from functools import partial
from pathlib import Path
from typing import NamedTuple

import golden
from golden import ROOT, Failure, Quorate

CORRECTIONS = "scripts/released-corrections.tsv"
#: Follows the digest, or replaces one that has not changed, if the run no longer holds.
VERDICT = "verdict"


class Outcome(NamedTuple):
    """What a released scenario gives today."""

    digest: str
    holds: bool = True


def extract(commit: str, folder: Path) -> None:
    """Writes the release's scenarios, data files and golden digests to the folder."""
    command = ["git", "-c", "core.autocrlf=false", "archive", "--format=zip", commit]
    command += ["scenarios", f":(glob){golden.DIGEST_FILES}"]
    with zipfile.ZipFile(io.BytesIO(subprocess.check_output(command, cwd=ROOT))) as archive:
        archive.extractall(folder)


def parse_corrections(text: str, released: dict[str, str]) -> dict[str, Outcome]:
    """The outcome of each corrected scenario."""
    corrected = {}
    for number, line in enumerate(text.splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        place = f"{CORRECTIONS}:{number}"
        entry = re.fullmatch(rf"(\S+)\t(?!\t)([0-9a-f]+)? ?({VERDICT})?\t\S.*", line)
        if not entry:
            raise Failure(f"{place}: write a scenario, its new digest and the reason, with tabs")
        name, digest, verdict = entry.groups()
        if name not in released:
            raise Failure(f"{place}: the release has no scenario {name}; remove the line")
        if digest == released[name]:
            raise Failure(f"{place}: {name} has this digest in the release; remove the line")
        if name in corrected:
            raise Failure(f"{place}: {name} is listed twice; remove one line")
        corrected[name] = Outcome(digest or released[name], holds=not verdict)
    return corrected


def content_as_run(file: Path) -> bytes:
    """The content without the provisos `if unchanged`, which are true in a run without overrides."""
    content = file.read_bytes()
    if file.suffix != ".toml":
        return content
    # The comment after a longer line has moved.
    return re.sub(rb'(?: if unchanged(?: except [\w.-]+(?:, [\w.-]+)*)?)?"(?: +(?=#))?', b'"', content)


def changed_scenarios(release: Path, current: Path) -> set[str]:
    """The released scenarios for which the current golden digests prove nothing."""

    def differs(file: Path) -> bool:
        successor = current / file.relative_to(release)
        return not successor.is_file() or content_as_run(successor) != content_as_run(file)

    files = (file for file in (release / "scenarios").rglob("*") if file.is_file())
    changed_files = set(filter(differs, files))
    # Each scenario names the schema in a comment, for editors.
    not_data = (".toml", ".schema.json")
    changed_data = [file.name for file in changed_files if not file.name.endswith(not_data)]
    current_digests = golden.read_digests(current)
    changed = set()
    for name, digest in golden.read_digests(release).items():
        file = release / "scenarios" / name
        text = file.read_text(encoding="utf-8")
        has_changed_data = any(data in text for data in changed_data)
        if file in changed_files or has_changed_data or current_digests.get(name) != digest:
            changed.add(name)
    return changed


def check_changed_verdict(quorate: Quorate, scenario: str, digest: str) -> None:
    """Requires that the run has this digest, and no longer holds."""
    report = quorate.report("run", scenario)
    if report["digest"] != digest:
        raise Failure(f"the digest is {report['digest']} instead of {digest}")
    if not golden.unmet_properties(report):
        raise Failure("the run holds; remove the line")


def check(commit: str, quorate: Quorate, only_changed: bool) -> int:
    extract(commit, quorate.folder)
    released = golden.read_digests(quorate.folder)
    corrected = parse_corrections((ROOT / CORRECTIONS).read_text(encoding="utf-8"), released)
    selected = changed_scenarios(quorate.folder, ROOT) if only_changed else set(released)
    checks = {}
    outcomes = {name: Outcome(digest) for name, digest in released.items()} | corrected
    for name, outcome in outcomes.items():
        # A corrected scenario always runs, so that a stale entry fails.
        if name in selected or name in corrected:
            label = f"{name} (listed as corrected)" if name in corrected else name
            check_run = golden.check_digest if outcome.holds else check_changed_verdict
            checks[label] = partial(check_run, quorate, f"scenarios/{name}", outcome.digest)
    subject = f"{len(checks)} of the {len(released)} scenarios of {commit}"
    advice = f"A released file must hold and keep its run. {CORRECTIONS} lists the exceptions."
    problems = [
        f"scenarios/{name} is gone, but users run it by its name"
        for name in released
        if not (ROOT / "scenarios" / name).is_file()
    ]
    return golden.conclude(subject, problems + golden.run_checks(checks), advice)


def main(mode: str, commit: str, command: str) -> int:
    try:
        if not (path := shutil.which(command)):
            raise Failure(f"{command} is not an executable file; set QUORATE to a built command")
        with tempfile.TemporaryDirectory() as folder:
            return check(commit, Quorate(Path(path), Path(folder)), mode == "--changed")
    except (Failure, OSError, subprocess.CalledProcessError) as error:
        print(f"check-released: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
