"""Refuses what would keep a seed from repeating: the real clock, and unseeded chance."""

from __future__ import annotations

import os
import random
import sys
import time
import traceback
from collections.abc import Callable
from typing import Any

from .context import Refusal

CLOCKS = [name + unit for name in ("time", "monotonic", "perf_counter", "process_time", "thread_time") for unit in ("", "_ns")]
USE_CLOCKS = "reads the real clock; use ctx.wall_clock() or ctx.monotonic_clock()"
USE_RANDOM = "does not follow the seed; use ctx.random, which has the methods of the module random"


class Guards:
    """Replaces the functions before the protocol is imported, because it may import them by name."""

    def __init__(self) -> None:
        self.is_armed = False
        for name in CLOCKS:
            if hasattr(time, name):
                setattr(time, name, self.guarded(getattr(time, name), f"time.{name}() {USE_CLOCKS}", is_from_protocol))
        time.sleep = self.guarded(time.sleep, "time.sleep() waits in real time; use ctx.set_timer", is_from_protocol)
        for name in random.__all__:
            if not isinstance(getattr(random, name), type):
                setattr(random, name, self.guarded(getattr(random, name), f"random.{name}() {USE_RANDOM}"))
        entropy = self.guarded(os.urandom, f"the system's randomness (os.urandom, uuid4, secrets) {USE_RANDOM}")
        os.urandom = random._urandom = entropy  # type: ignore[attr-defined]
        unseeded = f"random.Random() without a seed {USE_RANDOM}"
        random.Random.seed = self.guarded(random.Random.seed, unseeded, lambda _, seed=None, *rest: seed is None)  # type: ignore[method-assign]

    def guarded(self, original: Any, problem: str, is_wrong: Callable[..., bool] = lambda *_: True) -> Any:
        def guard(*arguments: Any, **keywords: Any) -> Any:
            if self.is_armed and is_wrong(*arguments, *keywords.values()) and not is_outside_protocol():
                raise Refusal(problem)
            return original(*arguments, **keywords)

        return guard

    def guard_dates(self, namespaces: list[dict[str, Any]]) -> None:
        """The methods of `datetime` cannot be replaced, so the protocol gets a subclass. Libraries keep the class that they have."""
        if (module := sys.modules.get("datetime")) is None:
            return
        original = module.datetime
        methods = {
            name: staticmethod(self.guarded(getattr(original, name), f"datetime.{name}() {USE_CLOCKS}"))
            for name in ("now", "utcnow")
        }
        subclass = type("datetime", (original,), methods)
        for namespace in [vars(module), *namespaces]:
            namespace.update({name: subclass for name, value in namespace.items() if value is original})


def is_from_protocol(*_: object) -> bool:
    """The standard library may read the clock, as `logging` does."""
    return sys._getframe(2).f_globals.get("__name__", "").partition(".")[0] not in sys.stdlib_module_names


def is_outside_protocol() -> bool:
    """A module that a handler imports may seed its generators, as at the top of the file. So may `tempfile`, for its names."""
    modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(sys._getframe()))
    return any(module in ("importlib._bootstrap", "tempfile") for module in modules)
