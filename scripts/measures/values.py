"""Arithmetic on values that may be missing."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction

from .tables import SECOND


@dataclass(frozen=True)
class Unknown:
    """A metric that the tables of this run do not determine."""

    reason: str


# A wait that the end of the run cuts off.
NEVER = math.inf

Value = float | None
Values = dict[str, Value | Unknown]


def ratio(part: Value, whole: Value) -> Value:
    return part / whole if part is not None and whole else None


def seconds(nanoseconds: Value) -> Value:
    return None if nanoseconds == math.inf else ratio(nanoseconds, SECOND)


def seconds_or_never(nanoseconds: Value) -> Value:
    return ratio(nanoseconds, SECOND)


def mean(values: Sequence[float]) -> Value:
    return ratio(sum(values), len(values))


def quantile(values: Sequence[float], percent: Fraction | int) -> Value:
    """By nearest rank."""
    rank = math.ceil(Fraction(percent) * len(values) / 100)
    return sorted(values)[rank - 1] if values else None


def agree(first: Value, second: Value) -> bool:
    """Allows for twelve significant digits, and for a mean that is rounded to nanoseconds."""
    if first is None or second is None:
        return first is second
    return math.isclose(first, second, rel_tol=1e-11, abs_tol=0.999e-9)
