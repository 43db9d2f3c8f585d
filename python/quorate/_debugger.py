"""Opens pdb on the terminal. The worker's own input and output belong to the engine."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Callable
from typing import Any, TextIO

from ._guards import Guards
from .context import Refusal


class Debugger:
    def __init__(self, ask: Callable[[], tuple[bool, str]], guards: Guards) -> None:
        """`ask` returns whether this run may have the terminal, and the words for its latest event."""
        self.ask, self.guards = ask, guards
        self.awaits_failure = self.has_opened = False
        if os.environ.get("PYTHONBREAKPOINT") != "0":
            sys.breakpointhook = self.stop

    def stop(self, *_: Any, **__: Any) -> None:
        if prompt := self.open("breakpoint()", "Stopped"):
            prompt.set_trace(sys._getframe(1))

    def show_exception(self, error: BaseException) -> None:
        if prompt := self.open_at_failure(f"{type(error).__name__}: {error}"):
            # The prompt is in the last frame, which should not be one of the context.
            last = frame = error.__traceback__
            while frame is not None:
                last, frame = last if frame.tb_frame.f_code.co_filename == "<quorate>" else frame, frame.tb_next
            if last is not None:
                last.tb_next = None
            prompt.reset()
            prompt.interaction(None, error.__traceback__)

    def show_call(self, claim: Callable[..., Any], arguments: tuple[Any, ...]) -> None:
        if prompt := self.open_at_failure(f"{claim.__name__} does not hold, and is called again"):
            with contextlib.suppress(Exception):
                prompt.runcall(claim, *arguments)

    def open_at_failure(self, failure: str) -> Any:
        is_first, self.awaits_failure = self.awaits_failure, False
        return self.open("--debug", f"{failure}\nStopped") if is_first else None

    def open(self, cause: str, heading: str) -> Any:
        is_allowed, place = self.ask()
        if not is_allowed:
            return None
        if (terminal := open_terminal()) is None:
            raise Refusal(f"{cause} needs a terminal; run the command in one, or remove {cause}")
        self.has_opened, self.guards.is_armed = True, False
        import pdb  # noqa: T100

        print(f"{heading} {place}.", file=terminal[1], flush=True)
        return pdb.Pdb(stdin=terminal[0], stdout=terminal[1], skip=["quorate.*"], nosigint=True)

    def end_run(self) -> None:
        if self.has_opened:
            sys.settrace(None)


def open_terminal() -> tuple[TextIO, TextIO] | None:
    keyboard, screen = ("CONIN$", "CONOUT$") if sys.platform == "win32" else ("/dev/tty", "/dev/tty")
    try:
        return open(keyboard), open(screen, "w", buffering=1)
    except OSError:
        return None
