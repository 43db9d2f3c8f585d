"""Calls the command `quorate`, and returns its results as dicts, pandas frames and figures. `Actor` is the base of a protocol.

A scenario is the name of a built-in one, a path, or a dict with the keys of a scenario file. Each keyword argument is a flag of
the subcommand: `set={"network.loss": 0.1}` is `--set network.loss=0.1`. `protocol=MyClass` runs a class of this process. A failed
expectation is a result; wrong input raises `Error`.
"""

from __future__ import annotations

import contextlib
import functools
import io
import json
import os
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ._command import Error, Source, call, call_with_status, executable, temporary_folder
from .actor import Actor, Fact, Metric, duration, mistake, option
from .context import Context
from .operations import (
    Acquire,
    Add,
    Broadcast,
    CommitRequest,
    CompareAndSet,
    Contains,
    Insert,
    Job,
    Operation,
    Propose,
    Read,
    Release,
    Remove,
    Request,
    Transaction,
    Write,
)

if TYPE_CHECKING:
    import pandas

__all__ = [
    "Acquire",
    "Actor",
    "Add",
    "Broadcast",
    "CommitRequest",
    "CompareAndSet",
    "Contains",
    "Context",
    "Error",
    "Fact",
    "Figure",
    "Insert",
    "Job",
    "Metric",
    "Operation",
    "Propose",
    "Read",
    "Release",
    "Remove",
    "Request",
    "Source",
    "Transaction",
    "Write",
    "assert_finds",
    "assert_holds",
    "command",
    "duration",
    "events",
    "executable",
    "explore",
    "mistake",
    "option",
    "plot",
    "run",
    "search",
    "shrink",
    "states",
    "sweep",
    "table",
    "trace",
]

_DRAWN_EVENTS_MAX = 100_000

#: Values by the dotted key of the scenario that they replace.
Overrides = Mapping[str, Any]
#: For each dotted key, its values, or a text as `--vary` takes it, such as "0..0.4 step 0.1".
Grid = Mapping[str, str | Iterable[Any]]


@dataclass(frozen=True)
class Figure:
    """A picture, which a notebook shows."""

    svg: str = field(repr=False)
    #: The plotted values as CSV. Empty for a diagram.
    csv: str = field(default="", repr=False)

    def _repr_svg_(self) -> str:
        return self.svg

    @property
    def data(self) -> pandas.DataFrame:
        """The plotted values."""
        return _read_csv(self.csv)

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the picture to an SVG file."""
        if Path(path).suffix.lower() != ".svg":
            raise ValueError(f"a figure is SVG, so its name must end in .svg, not {os.fspath(path)!r}")
        Path(path).write_text(self.svg, encoding="utf-8")


def run(
    scenario: Source, *, seed: int | None = None, seeds: int | None = None, set: Overrides | None = None, **flags: Any
) -> dict[str, Any]:
    """Runs one seed or many. Returns the JSON report, whose `verdict` is "held", "failed" or "undecided"."""
    # Every worker imports this module, and none needs that class.
    from ._result import Result

    report = _document("run", scenario, {"seed": seed, "seeds": seeds, "set": set, **flags})
    same = {"seed": seed, "set": set} | {name: flags[name] for name in ("protocol", "allow_programs", "case") if name in flags}
    return Result._of(report, functools.cache(lambda: _diagram_of(report, scenario, same)))


def sweep(
    scenario: Source,
    *,
    seeds: int | None = None,
    vary: Grid | None = None,
    set: Overrides | None = None,
    out: str | os.PathLike[str] | None = None,
    **flags: Any,
) -> pandas.DataFrame:
    """Runs every combination of the varied values. Returns one row for each run, with the varied keys and every metric.

    A metric is NaN in a run that ended before it was known, which `mean()` and `quantile()` leave out. Rank such runs above every
    number with `fillna(math.inf)`, or read the statistics of `run`.

    With `out`, the results stay in that folder: `plot` draws them from there, and the same call again runs only what is missing.
    """
    import pandas

    with temporary_folder() as scratch:
        folder = Path(scratch if out is None else out)
        call("sweep", scenario, {"vary": vary, "seeds": seeds, "set": set, "out": folder, **flags})
        return pandas.concat(map(pandas.read_parquet, sorted(folder.glob("part-*.parquet"))), ignore_index=True)


def search(
    scenario: Source,
    *,
    largest: str | Mapping[str, str] | None = None,
    smallest: str | Mapping[str, str] | None = None,
    vary: Grid | None = None,
    minimise: str | None = None,
    maximise: str | None = None,
    runs: int | None = None,
    set: Overrides | None = None,
    **flags: Any,
) -> dict[str, Any]:
    """Finds where the expectations stop holding, or tunes keys while they hold. Returns the JSON report."""
    question = {"largest": largest, "smallest": smallest, "vary": vary, "minimise": minimise, "maximise": maximise}
    return _document("search", scenario, {**question, "runs": runs, "set": set, **flags})


def table(
    table: Source, *, quick: bool = False, seeds: int | None = None, set: Overrides | None = None, **flags: Any
) -> pandas.DataFrame:
    """Measures a table. Returns one row for each cell."""
    return _read_csv(call("table", table, dict(quick=quick, seeds=seeds, set=set, format="csv", **flags)))


def plot(source: Source, *, vary: Grid | None = None, set: Overrides | None = None, **flags: Any) -> Figure:
    """Draws a scenario, a table, or the folder of a sweep or a run. `Figure.save` and `Figure.data` replace `--out` and `--data`."""
    with temporary_folder() as scratch:
        picture, data = Path(scratch, "figure.svg"), Path(scratch, "figure.csv")
        call("plot", source, dict(vary=vary, set=set, out=picture, data=data, **flags))
        return Figure(picture.read_text(encoding="utf-8"), data.read_text(encoding="utf-8"))


def trace(scenario: Source, *, seed: int | None = None, set: Overrides | None = None, **flags: Any) -> Figure:
    """Draws one run as a space-time diagram."""
    return Figure(call("trace", scenario, dict(seed=seed, set=set, to="svg", **flags)))


def events(
    scenario: Source, *, seed: int | None = None, set: Overrides | None = None, **flags: Any
) -> dict[str, pandas.DataFrame]:
    """Returns all events of one run as tables by name, such as "messages". `no_fields=True` omits their contents."""
    import pandas

    with temporary_folder() as folder:
        call("trace", scenario, dict(seed=seed, set=set, to="parquet", out=folder, **flags))
        # By default, a missing value would turn a column of integers into floats.
        files = sorted(Path(folder).glob("*.parquet"))
        return {file.stem: pandas.read_parquet(file, dtype_backend="numpy_nullable") for file in files}


def states(scenario: Source, *, seed: int | None = None, set: Overrides | None = None, **flags: Any) -> list[dict[str, Any]]:
    """Returns a node's declared variables, with `node` and `at_ns`, for the start and for each change of one run."""
    text = call("trace", scenario, dict(seed=seed, set=set, to="jsonl", values=True, **flags))
    header, *lines = map(json.loads, text.rstrip("\n").split("\n"))
    if header["left_out"] or header["states_until_ns"] is not None:
        raise ValueError("the run is too long for one trace; choose a period with from_= and until=")
    current: dict[str, dict[str, Any]] = {}
    rows = []
    for line in [*header["states_at_start"], *lines]:
        if line.get("changes"):
            current[line["node"]] = {**current.get(line["node"], {}), **line["changes"]}
            rows.append({"node": line["node"], "at_ns": line["at_ns"], **current[line["node"]]})
    return rows


def shrink(scenario: Source, *, seed: int | None = None, set: Overrides | None = None, **flags: Any) -> str:
    """Reduces a failing run. Returns the text of a small scenario, whose comments tell what happens."""
    return call("shrink", scenario, dict(seed=seed, set=set, **flags))


def explore(scenario: Source, *, set: Overrides | None = None, **flags: Any) -> dict[str, Any]:
    """Tries every order of events within the bounds of `[explore]`. Returns the JSON report."""
    return _document("explore", scenario, dict(set=set, **flags))


def command(subcommand: str, source: Source, **flags: Any) -> str:
    """Runs any other subcommand, such as "report" or "replay", and returns its standard output."""
    return call(subcommand, source, flags)


def assert_holds(scenario: Source, *, seeds: int | None = None, set: Overrides | None = None, **flags: Any) -> None:
    """For a test: all checks and expectations hold, with the seeds of `[ci]`. The error has the evidence and a failing seed."""
    __tracebackhide__ = True
    status, report = call_with_status("check", scenario, dict(seeds=seeds, set=set, **flags))
    if status != 0:
        if flags.get("protocol") is not None:
            report += "These commands lack the class: call quorate.run, shrink or trace with the same arguments, and seed=."
        raise AssertionError(f"the scenario {'fails' if status == 1 else 'is undecided'}\n{report}")


def assert_finds(scenario: Source, check: str, *, seeds: int | None = None, set: Overrides | None = None, **flags: Any) -> None:
    """For a test of a planted mistake: the check or expectation of this name fails."""
    __tracebackhide__ = True
    points = _document("check", scenario, dict(seeds=seeds, set=set, **flags))["files"]
    cases = [case for point in points for case in point["cases"]]
    if not any(case["verdict"] == "failed" and check in (case["text"], case["expectation"]) for case in cases):
        verdicts = ", ".join(f"{case['text']}: {case['verdict']}" for case in cases)
        raise AssertionError(f"{check} did not fail; the verdicts are {verdicts}")


def _diagram_of(report: dict[str, Any], scenario: Source, flags: dict[str, Any]) -> str:
    """Nothing for many seeds, for a long run, or if the scenario or the class has changed since the report."""
    if "ended" in report and report["ended"]["events"] <= _DRAWN_EVENTS_MAX:
        with contextlib.suppress(Error), contextlib.redirect_stderr(io.StringIO()):
            again = _document("run", scenario, flags)
            if (again["digest"], again["verdict"]) == (report["digest"], report["verdict"]):
                return trace(scenario, **flags).svg
    return ""


def _document(subcommand: str, source: Source, flags: Mapping[str, Any]) -> dict[str, Any]:
    document: dict[str, Any] = json.loads(call(subcommand, source, dict(format="json", **flags)))
    return document


def _read_csv(text: str) -> pandas.DataFrame:
    import pandas

    # Only an empty cell is missing: "none" and "n/a" may be names. A digest is text even if it has only digits.
    return pandas.read_csv(io.StringIO(text), keep_default_na=False, na_values=[""], dtype={"digest": str})
