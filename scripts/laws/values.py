"""Changes scenarios, and compares numbers."""

import json
import math
import re
from typing import Any

from .command import Json

SEEDS = 8
UNITS_NS = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9, "d": 86400 * 10**9}
DURATION = re.compile(r"(-?[\d.]+)(ns|us|ms|s|m|h|d)")
PER_TIME = re.compile(r"([\d.]+)([A-Za-z]*/(?:s|min|h))")


def nanos(text: str) -> int:
    return sum(round(float(number) * UNITS_NS[unit]) for number, unit in DURATION.findall(text))


def duration(seconds: float) -> str:
    return f"{round(seconds * 1e9)}ns"


def length(scenario: Json) -> float:
    return nanos(scenario["duration"]) / 1e9


def scaled(value: Any, factor: int) -> Any:
    """Multiplies every duration, and divides every rate."""
    if isinstance(value, dict):
        return {key: item / factor if key == "issue-rate" else scaled(item, factor) for key, item in value.items()}
    if isinstance(value, list):
        return [scaled(item, factor) for item in value]
    if isinstance(value, str) and DURATION.fullmatch(value):
        return f"{nanos(value) * factor}ns"
    if isinstance(value, str) and (rate := PER_TIME.fullmatch(value)):
        return f"{float(rate[1]) / factor}{rate[2]}"
    return value


def edited(scenario: Json, changes: Json) -> Json:
    """A copy with other values at dotted paths."""
    copy: Json = json.loads(json.dumps(scenario))
    for path, value in changes.items():
        *tables, key = path.split(".")
        table = copy
        for name in tables:
            table = table.setdefault(name, {})
        table[key] = value
    return copy


def is_close(a: float | None, b: float | None, tolerance: float = 1e-9) -> bool:
    return a is b if a is None or b is None else math.isclose(a, b, rel_tol=tolerance, abs_tol=1e-12)


def is_apart(a: Json, b: Json, factor: float = 1) -> bool:
    """Whether two summaries of many runs, the first multiplied by the factor, differ by a tenth and beyond their intervals."""

    def bounds(summary: Json) -> list[float]:
        return [summary["mean"] if end is None else end for end in summary["ci95"]]

    (a_low, a_high), (b_low, b_high) = [end * factor for end in bounds(a)], bounds(b)
    return not is_close(a["mean"] * factor, b["mean"], 0.1) and (a_high < b_low or b_high < a_low)


def has_mean(*summaries: Json | None) -> bool:
    return all(summary and summary["mean"] is not None and summary["runs"] >= SEEDS // 2 for summary in summaries)


def shown(*values: Any) -> str:
    return " -> ".join("none" if value is None else f"{value:.6g}" for value in values)
