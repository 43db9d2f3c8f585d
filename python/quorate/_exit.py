"""Runs the handlers of `atexit`: those of the import when the worker ends, and those of a run when that ends."""

from __future__ import annotations

import atexit
import contextlib
import gc
import os
import signal
import weakref
from collections.abc import Callable
from functools import partial
from typing import Any, NoReturn

from ._files import Files
from ._guards import Guards
from ._loading import describe_error
from ._pipes import Output


class Exit:
    """Keeps the handlers itself, because Python's list cannot be run in parts."""

    def __init__(self, guards: Guards, files: Files, output: Output) -> None:
        """Exists before the import."""
        self.guards, self.files, self.output = guards, files, output
        self.original, self.is_quiet = os.getpid(), output.is_quiet
        self.of_import: list[tuple[Any, Callable[[], object]]] = []
        #: Those of the import, or of the run once it has begun.
        self.handlers = self.of_import
        #: `weakref` registers a handler only for its first finaliser, such as that of a `TemporaryDirectory`.
        self.finalisers: dict[Any, Any] = weakref.finalize._registry  # type: ignore[attr-defined]
        self.finalisers_of_import: set[Any] = set()
        vars(atexit).update(register=self.register, unregister=self.unregister)

    def register(self, function: Any, /, *arguments: Any, **keywords: Any) -> Any:
        self.handlers.append((function, partial(function, *arguments, **keywords)))
        return function

    def unregister(self, function: Any, /) -> None:
        self.handlers[:] = [handler for handler in self.handlers if handler[0] != function]

    def begin_run(self) -> None:
        self.handlers, self.finalisers_of_import = [], set(self.finalisers)

    def end_run(self) -> None:
        self.guards.is_armed = False
        if self.handlers is not self.of_import:
            handlers, self.handlers = self.handlers, []
            call_all([call for _, call in handlers])
            self.finalise(self.finalisers_of_import)

    def end_import(self) -> None:
        if self.of_import or self.finalisers:
            self.files.begin_exit()
            self.output.ctx, self.output.is_quiet = None, self.is_quiet
            call_all([call for _, call in self.of_import])
            self.finalise(set())
        if any(map(os.path.isfile, self.files.own_paths)):
            close_temporary_files()
        self.files.remove_misdated_folders()

    def finalise(self, kept: set[Any]) -> None:
        call_all([one for one in list(self.finalisers) if one.atexit and one not in kept])

    def leave(self, status: int) -> NoReturn:
        """Ends a copy or the original. A negative status is a signal."""
        try:
            self.end_run()
            if os.getpid() == self.original:
                self.end_import()
            self.files.flush()
            if status < 0:
                with contextlib.suppress(OSError):
                    signal.signal(-status, signal.SIG_DFL)
                os.kill(os.getpid(), -status)
        finally:
            os._exit(status)


def close_temporary_files() -> None:
    """Python removes a `NamedTemporaryFile` when it destroys all objects, which would take a worker too long."""
    gc.unfreeze()
    closers = [value for value in gc.get_objects() if type(value).__name__ == "_TemporaryFileCloser"]
    call_all([closer.__del__ for closer in closers if hasattr(closer, "__del__")])


def call_all(handlers: list[Any]) -> None:
    """As in Python, the last comes first, and an exception stops none of the others."""
    for handler in reversed(handlers):
        try:
            handler()
        except BaseException as error:  # noqa: BLE001
            print(f"warning: {describe_error('a handler of atexit', error)}")
