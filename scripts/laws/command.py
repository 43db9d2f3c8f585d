"""Calls quorate in an empty folder."""

from __future__ import annotations

import csv
import io
import json
import subprocess
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = dict[str, Any]

TIMEOUT_S = 120


@dataclass(frozen=True)
class Output:
    status: int
    stdout: str
    stderr: str
    files: dict[str, str]

    def json(self) -> Json:
        """Empty if the command gave no result."""
        document: Json = json.loads(self.stdout) if self.status in (0, 1, 3) and self.stdout else {}
        return document

    def rows(self, name: str) -> list[dict[str, str]]:
        return list(csv.DictReader(io.StringIO(self.files.get(name, ""))))


@dataclass
class Command:
    path: str
    #: Several laws need the same runs.
    outputs: dict[str, Output] = field(default_factory=dict)

    def call(self, *steps: list[str], scenario: Json | str = "", read: tuple[str, ...] = ()) -> Output:
        """Runs the steps in an empty folder that has the scenario as s.json or s.toml. Returns the output of the last."""
        name, text = ("s.toml", scenario) if isinstance(scenario, str) else ("s.json", json.dumps(scenario))
        key = json.dumps([steps, text, read])
        if key not in self.outputs:
            with tempfile.TemporaryDirectory() as folder:
                Path(folder, name).write_text(text)
                for step in steps:
                    command = [self.path, *step]
                    ended = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
                if "panicked" in ended.stderr:
                    raise RuntimeError(f"{command} on {text}: {ended.stderr}")
                files = {file: Path(folder, file).read_text() for file in read if Path(folder, file).exists()}
            self.outputs[key] = Output(ended.returncode, ended.stdout, ended.stderr, files)
        return self.outputs[key]

    def listing(self, what: str) -> list[Json]:
        listed: list[Json] = json.loads(self.call(["list", what, "--format", "json"]).stdout)
        return listed
