#!/usr/bin/env python3
"""Writes what the playground shows as JSON. scripts/web calls it.

usage: web-library.py FOLDER

    library.json              the list of scenarios, their data files, the planted mistakes and the lessons
    scenarios-PROTOCOL.json   the complete scenarios of one protocol, which the page loads when it opens one of them
"""

import csv
import json
import re
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SCENARIOS = ROOT / "scenarios"
# The page makes a button of such a command, and shows the real output.
COMMAND_WITH_OUTPUT = re.compile(r"(```sh\nquorate run [\w/-]+(?: --set \S+)*\n```\n)\n```text\n.*?\n```\n", re.DOTALL)


def read_scenarios():
    for path in sorted(SCENARIOS.glob("*/*.toml")):
        if path.parent.name not in ("tables", "classic"):
            text = path.read_text(encoding="utf-8")
            keys = tomllib.loads(text)
            name = f"{path.parent.name}/{path.stem}"
            # The key is the protocol's name, a table with that name as its only key, or a table that names it in `use`.
            choice = keys["protocol"]
            protocol = choice if isinstance(choice, str) else choice.get("use") or next(iter(choice))
            described = {"name": name, "protocol": protocol, "summary": keys.get("summary", name), "teaches": keys.get("teaches")}
            yield described | {"text": text}


def read_planted():
    tables = sorted(SCENARIOS.parent.glob("crates/families/*/planted.tsv"))
    for row in (row for table in tables for row in csv.DictReader(table.read_text(encoding="utf-8").splitlines(), delimiter="\t")):
        overrides = ([] if row["own"] == "yes" else [f"protocol={row['protocol']}"]) + [f"variant={row['variant']}"]
        yield {"protocol": row["protocol"], "variant": row["variant"], "fields": {"scenario": row["scenario"], "seed": row["seed"], "set": overrides}}


def read_lesson(path: Path) -> dict[str, str]:
    return {"name": path.stem, "text": COMMAND_WITH_OUTPUT.sub(r"\1", path.read_text(encoding="utf-8"))}


def write_json(path: Path, content: object) -> None:
    path.write_text(json.dumps(content, separators=(",", ":")))


def main() -> None:
    [folder] = map(Path, sys.argv[1:])
    scenarios = list(read_scenarios())
    library = {
        "scenarios": [{key: scenario[key] for key in ("name", "protocol", "summary")} for scenario in scenarios],
        "files": {f"data/{path.name}": path.read_text(encoding="utf-8") for path in sorted((SCENARIOS / "data").iterdir())},
        "planted": list(read_planted()),
        "lessons": [read_lesson(path) for path in sorted((ROOT / "docs/course").glob("[0-9]*.md"))],
    }
    write_json(folder / "library.json", library)
    for protocol in {scenario["protocol"] for scenario in scenarios}:
        write_json(folder / f"scenarios-{protocol}.json", [scenario for scenario in scenarios if scenario["protocol"] == protocol])


if __name__ == "__main__":
    main()
