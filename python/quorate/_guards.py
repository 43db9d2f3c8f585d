"""Replaces the functions that would keep a seed from repeating. `_clocks` and `_entropy` say which."""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from importlib.machinery import BuiltinImporter, ExtensionFileLoader
from types import FrameType, ModuleType
from typing import Any


class Guards:
    """Exists before the protocol is imported, because that may import the functions by name."""

    def __init__(self) -> None:
        self.is_armed = False
        self.of_modules: dict[str, Callable[[Any], None]] = {}
        builtin: Any = BuiltinImporter
        extension: Any = ExtensionFileLoader
        builtin.exec_module = staticmethod(self.guarding(builtin.exec_module))
        extension.exec_module = self.guarding(extension.exec_module)

    def guarding(self, execute: Callable[..., None]) -> Callable[..., None]:
        def execute_and_guard(*arguments: Any) -> None:
            execute(*arguments)
            module = arguments[-1]
            if guard := self.of_modules.get(module.__name__):
                guard(module)

        return execute_and_guard

    def on_import(self, name: str, guard: Callable[[Any], None]) -> None:
        """For a module in C. Importing it in advance would take time, and hide a user's file of the same name."""
        self.of_modules[name] = guard
        if name in sys.modules:
            guard(sys.modules[name])

    def applies(self) -> bool:
        return self.is_armed and not is_outside_protocol()


class StandIn:
    """Behaves like a built-in function: a class that holds it does not bind it, and it is copied and pickled by its name."""

    def __init__(self, module: ModuleType, name: str, guard: Callable[..., Any]) -> None:
        self.__module__, self.__name__, self.__qualname__ = module.__name__, name, name
        self.__wrapped__ = getattr(module, name)
        self.call = functools.partial(guard, self.__wrapped__)

    def __call__(self, *arguments: Any, **keywords: Any) -> Any:
        return self.call(*arguments, **keywords)

    def __reduce__(self) -> str:
        return self.__name__

    def __repr__(self) -> str:
        return repr(self.__wrapped__)


def replace(module: ModuleType, name: str, guard: Callable[..., Any]) -> None:
    """`guard` gets the original function, and then the arguments. Not every system has every function."""
    if hasattr(module, name) and not isinstance(getattr(module, name), StandIn):
        setattr(module, name, StandIn(module, name, guard))


def callers() -> list[FrameType]:
    """Those of the function that asks. The innermost comes first."""
    frames = []
    frame = sys._getframe(1).f_back
    while frame is not None:
        frames.append(frame)
        frame = frame.f_back
    return frames


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def is_outside_protocol() -> bool:
    """A module that a handler imports may seed its generators, as at the top of the file. So may `tempfile`, for its names."""
    return any(module_of(frame) in ("importlib._bootstrap", "tempfile") for frame in callers())
