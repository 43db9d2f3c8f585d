"""Tests have two sizes, as in crates/effort. The small one is the default, and QUORATE_THOROUGH=1 selects the full one."""

import os
from collections.abc import Iterable
from typing import TypeVar

Case = TypeVar("Case")

IS_THOROUGH = os.environ.get("QUORATE_THOROUGH") == "1"


def sample(small_count: int, cases: Iterable[Case]) -> list[Case]:
    """All cases at the full size. Otherwise at most `small_count` of them, evenly spaced and beginning with the first."""
    assert small_count > 0, "a test without cases asserts nothing"
    listed = list(cases)
    count = len(listed) if IS_THOROUGH else small_count
    return [case for index, case in enumerate(listed) if index * count % len(listed) < count]
