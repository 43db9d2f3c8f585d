"""Checks that the files of a release work with this version: its scenarios and tables, and the recordings and certificates that the
release's command writes for each scenario.

A correction may change a result. Such a scenario must still hold, its recording must still run, and `replay` and `verify` must say
that the run differs. These scenarios are listed, so that they can be compared with the changelog.

usage: released_files.py COMMIT SCENARIOS OLD_QUORATE NEW_QUORATE
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

HELD, FAILED, WRONG_INPUT, UNDECIDED, MACHINE_FAILED = range(5)
VERDICTS = (HELD, FAILED, UNDECIDED)
REFUSALS = (WRONG_INPUT, MACHINE_FAILED)

# The changelog's upgrade steps, for the files of each release that need one.
UPGRADES: dict[str, dict[str, str]] = {
    "b837a1b4": {
        "paxos/healthy-swarm.toml": "protocol.multi-paxos.snapshot-tail=0",
        "raft/healthy-swarm.toml": "protocol.raft.snapshot-tail=0",
        "raft/operator-swarm.toml": "protocol.raft.snapshot-tail=0",
    },
}


class Broken(Exception):
    """A file of the release no longer works."""


@dataclass
class Result:
    counts: Counter[str] = field(default_factory=Counter)
    is_changed: bool = False
    error: str | None = None


def run(statuses: tuple[int, ...], *command: str | Path) -> subprocess.CompletedProcess[str]:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode not in statuses:
        text = " ".join(map(str, command))
        raise Broken(f"{text}: exit status {result.returncode}\n{(result.stderr + result.stdout)[:1500]}")
    return result


def fields(value: object, path: str = "") -> set[str]:
    """The paths of all fields of a JSON document. Lists are not entered, since their items depend on the run."""
    if not isinstance(value, dict):
        return set()
    return {found for key, item in value.items() for found in (f"{path}/{key}", *fields(item, f"{path}/{key}"))}


@dataclass
class Release:
    scenarios: Path
    old: str
    new: str
    upgrades: dict[str, str]
    has_certificates: bool

    def check(self, file: Path) -> Result:
        result = Result()
        try:
            if file.parent.name == "tables":
                run((HELD,), self.new, "table", file, "--quick", "--threads", "1")
                result.counts["tables"] += 1
            elif re.search(r"^skip = true", file.read_text(), re.MULTILINE):
                run((HELD,), self.new, "validate", file)
                result.counts["scenarios too large to run"] += 1
            else:
                with tempfile.TemporaryDirectory() as folder:
                    self.check_scenario(file, result)
                    self.check_recording(file, Path(folder, "recording.toml"), result)
                    if self.has_certificates:
                        self.check_certificate(file, Path(folder, "certificate.json"), result)
        except Broken as error:
            result.error = str(error)
        return result

    def check_scenario(self, file: Path, result: Result) -> None:
        old, new = (json.loads(run(VERDICTS, quorate, "run", file, "--format", "json").stdout) for quorate in (self.old, self.new))
        result.is_changed = old["digest"] != new["digest"]
        if not result.is_changed and (missing := fields(old) - fields(new)):
            raise Broken(f"{file}: the report lacks the fields {sorted(missing)}")
        upgrade = self.upgrades.get(file.relative_to(self.scenarios).as_posix())
        run((HELD,), self.new, "check", file, "--threads", "1", *(["--set", upgrade] if upgrade else []))
        result.counts["scenarios with an upgrade step" if upgrade else "scenarios"] += 1

    def check_recording(self, file: Path, recording: Path, result: Result) -> None:
        # The release refuses to record some runs, such as very long ones.
        if run(VERDICTS + REFUSALS, self.old, "run", file, "--record", recording).returncode in REFUSALS:
            result.counts["runs that the release does not record"] += 1
            return
        expected = run(VERDICTS, self.old, "replay", recording).returncode
        replayed = run((*VERDICTS, WRONG_INPUT), self.new, "replay", recording)
        if replayed.returncode == WRONG_INPUT:
            # Only the digest may be the reason.
            run(VERDICTS, self.new, "run", recording)
        result.is_changed |= replayed.returncode != expected
        result.counts["recordings"] += 1

    def check_certificate(self, file: Path, certificate: Path, result: Result) -> None:
        if run((*VERDICTS, WRONG_INPUT), self.old, "certify", file, "--out", certificate).returncode == WRONG_INPUT:
            result.counts["runs that the release does not certify"] += 1
            return
        result.is_changed |= run((HELD, UNDECIDED), self.new, "verify", certificate).returncode == UNDECIDED
        result.counts["certificates"] += 1


def main(commit: str, scenarios: str, old: str, new: str) -> int:
    upgrades = next((steps for name, steps in UPGRADES.items() if commit.startswith(name)), {})
    has_certificates = run((HELD, WRONG_INPUT), old, "certify", "--help").returncode == HELD
    release = Release(Path(scenarios), old, new, upgrades, has_certificates)
    files = sorted(release.scenarios.rglob("*.toml"))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = dict(zip(files, pool.map(release.check, files), strict=True))
    counts = sum((result.counts for result in results.values()), Counter[str]())
    print(", ".join(f"{count} {name}" for name, count in counts.most_common()))
    changed = [file.relative_to(release.scenarios).as_posix() for file, result in results.items() if result.is_changed]
    print(f"changed results, which the changelog must explain: {' '.join(changed)}" if changed else "no result has changed")
    errors = [result.error for result in results.values() if result.error]
    required = ["scenarios", "recordings", *(["certificates"] if has_certificates else [])]
    errors += [f"no {kind} were checked" for kind in required if not counts[kind]]
    for error in errors:
        print(f"broken: {error}", file=sys.stderr)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
