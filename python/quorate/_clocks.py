"""Keeps the real clock out of a run."""

from __future__ import annotations

import gc
import os
import sys
import time
from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

from ._guards import Guards, callers, module_of, replace
from ._source import is_users
from .context import Refusal

USE_CLOCKS = "reads the real clock; use ctx.wall_clock() or ctx.monotonic_clock()"
TIMERS = ("monotonic", "perf_counter", "process_time", "thread_time", "clock_gettime")

#: These packages only write the time, also when they call the user's code for that.
LOGGERS = {"logging", "loguru", "structlog", "rich", "tqdm"}
#: These use it for timeouts and the like, and do not return it.
WAITERS = {"asyncio", "concurrent", "importlib", "multiprocessing", "queue", "selectors", "socket", "subprocess", "threading"}
#: These put it into data that a handler may send, so they get a fixed time: the start of 2020.
ARCHIVERS, ARCHIVE_TIME = {"gzip", "tarfile", "zipfile"}, 1_577_836_800.0
#: This changes every part of a date, in seconds.
SHIFT = ((400 * 24 + 13) * 60 + 31) * 60 + 17

real_time, real_localtime = time.time, time.localtime


class Clocks:
    def __init__(self, guards: Guards, on_shift: Callable[[], None] | None) -> None:
        """With `on_shift`, the top of the user's files reads a later date, and each such reading calls it."""
        self.guards, self.on_shift = guards, on_shift
        guards.on_import("time", self.guard_time)
        self.guard_timers(["times"], os)
        guards.on_import(os.name, partial(self.guard_timers, ["times"]))
        guards.on_import("resource", partial(self.guard_timers, ["getrusage"]))
        guards.on_import("_uuid", partial(self.guard_timers, ["generate_time_safe", "UuidCreate"]))
        guards.on_import("_datetime", self.guard_dates)

    def guard_time(self, module: ModuleType) -> None:
        replace(module, "time", partial(self.read_date, "time.time", lambda seconds: seconds))
        replace(module, "time_ns", partial(self.read_date, "time.time_ns", lambda seconds: int(seconds * 1e9)))
        for name in ("localtime", "gmtime", "ctime"):
            replace(module, name, partial(self.convert, f"time.{name}"))
        replace(module, "asctime", partial(self.format, "time.asctime", 0))
        replace(module, "strftime", partial(self.format, "time.strftime", 1))
        replace(module, "sleep", partial(self.refuse, "time.sleep() waits in real time; use ctx.set_timer"))
        self.guard_timers([name + unit for name in TIMERS for unit in ("", "_ns")], module)

    def guard_timers(self, names: list[str], module: ModuleType) -> None:
        for name in names:
            replace(module, name, partial(self.refuse, f"{module.__name__}.{name}() {USE_CLOCKS}"))

    def guard_dates(self, module: Any) -> None:
        """Changes the classes themselves, so that they stay the classes of their objects, however a file has imported them."""

        def at_local_time(seconds: float, kind: Any, tz: Any = None) -> Any:
            return kind.fromtimestamp(seconds) if tz is None else kind.fromtimestamp(seconds, tz)

        def at_utc(seconds: float, kind: Any) -> Any:
            return kind.fromtimestamp(seconds, module.timezone.utc).replace(tzinfo=None)

        methods = [
            (module.date, "today", at_local_time),
            (module.datetime, "now", at_local_time),
            (module.datetime, "utcnow", at_utc),
        ]
        for kind, name, at in methods:
            # `setattr` refuses a built-in class, but its read-only view refers to an ordinary dict.
            (members,) = gc.get_referents(vars(kind))
            if isinstance(members[name], classmethod):
                # The module has been imported before.
                return
            guarded: Any = partial(self.read_date, f"{kind.__name__}.{name}", at, members[name])
            guarded.__name__ = guarded.__qualname__ = name
            members[name] = classmethod(guarded)
        # The interpreter may have cached the former methods.
        (getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache)()

    def refuse(self, problem: str, original: Any, /, *arguments: Any, **keywords: Any) -> Any:
        if self.guards.is_armed and find_reader() is not None and self.guards.applies():
            raise Refusal(problem)
        return original(*arguments, **keywords)

    def convert(self, name: str, original: Any, /, *arguments: Any) -> Any:
        """These functions read the clock only if they get no time."""
        if len(arguments) > 1 or (arguments and arguments[0] is not None):
            return original(*arguments)
        return self.read_date(name, lambda seconds: original(seconds), original)

    def format(self, name: str, count_without_time: int, original: Any, /, *arguments: Any) -> Any:
        if len(arguments) != count_without_time:
            return original(*arguments)
        return self.read_date(name, lambda seconds, *rest: original(*rest, real_localtime(seconds)), original, *arguments)

    def read_date(self, name: str, at: Callable[..., Any], original: Any, /, *arguments: Any, **keywords: Any) -> Any:
        """`at` gives the result for another Unix time than the real one."""
        reader = find_reader() if self.guards.is_armed or self.on_shift else None
        if reader is not None and self.guards.applies():
            if reader not in ARCHIVERS:
                raise Refusal(f"{name}() {USE_CLOCKS}")
            return at(ARCHIVE_TIME, *arguments, **keywords)
        if reader is not None and self.on_shift:
            self.on_shift()
            return at(real_time() + SHIFT, *arguments, **keywords)
        return original(*arguments, **keywords)


def find_reader() -> str | None:
    """The package that has called a guarded function. None if the result cannot reach the protocol."""
    frames = [frame for frame in callers() if not module_of(frame).startswith("quorate.")]
    packages = [module_of(frame).partition(".")[0] for frame in frames]
    if not LOGGERS.isdisjoint(packages):
        return None
    for frame, package in zip(frames, packages):
        if is_users(frame.f_code.co_filename):
            break
        # The method `time` of an event loop does return it.
        if package == "tempfile" or (package in WAITERS and frame.f_code.co_name != "time"):
            return None
    return packages[0] if packages else None
