"""Finds what would keep a seed from repeating: the real clock, unseeded chance, and state outside the nodes."""

from __future__ import annotations

import collections
import enum
import itertools
import os
import random
import sys
import time
import types
from collections.abc import Callable, Hashable, Iterator
from typing import Any

from ._values import ATOMS, brief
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
            if self.is_armed and is_wrong(*arguments, *keywords.values()):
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


class Globals:
    """All that outlives a node: the names of the protocol's modules, and the attributes of their classes and functions."""

    def __init__(self, actors: list[type], namespaces: list[dict[str, Any]]) -> None:
        self.actors, self.namespaces = actors, namespaces
        self.modules = {namespace.get("__name__") for namespace in namespaces}
        self.remembered: dict[tuple[int, str], Hashable] = {}

    def remember(self) -> None:
        self.remembered = {key: fingerprint(value, self.parts_of) for key, value in self.variables()}

    def describe_change(self) -> str | None:
        for key, value in self.variables():
            if key not in self.remembered or self.remembered[key] != fingerprint(value, self.parts_of):
                shown = value if not isinstance(value, types.FunctionType) else self.parts_of(value)
                return f"{key[1]} to {brief(shown)}, which all nodes and seeds share; keep it in self, and set it in __init__ or on_start"
        return None

    def objects(self) -> dict[int, Any]:
        """All that the variables hold, at any depth, by its id."""
        found: dict[int, Any] = {}
        pending = [value for _, value in self.variables()]
        while pending:
            value = pending.pop()
            if type(value) not in ATOMS and id(value) not in found:
                found[id(value)] = value
                if isinstance(parts := self.parts_of(value), list):
                    pending += parts
        return found

    def variables(self) -> Iterator[tuple[tuple[int, str], Any]]:
        classes = dict.fromkeys(base for actor in self.actors for base in actor.__mro__)
        for index, namespace in enumerate(self.namespaces):
            for name, value in namespace.items():
                if isinstance(value, type):
                    classes[value] = None
                elif not name.startswith("__") and not isinstance(value, types.ModuleType):
                    yield (index, label(name, value, "the global")), value
        for kind in classes:
            if kind.__module__ in self.modules and not hasattr(kind, "_member_map_"):
                for name, value in vars(kind).items():
                    if not name.startswith("__") or name == "__init__":
                        yield (id(kind), label(f"{kind.__name__}.{name}", value, "the class attribute")), value

    def parts_of(self, value: Any) -> Any:
        """The objects of libraries count as unchanged, since they may have caches."""
        if isinstance(value, types.FunctionType):
            if value.__module__ not in self.modules:
                return None
            return [value.__defaults__, value.__kwdefaults__, [content(cell) for cell in value.__closure__ or ()], vars(value)]
        if isinstance(value, itertools.count | bytearray):
            return repr(value)
        if type(value) is random.Random:
            return value.getstate()
        if type(value).__module__.startswith("numpy.random"):
            source = getattr(value, "bit_generator", value)
            return repr(source.get_state() if hasattr(source, "get_state") else getattr(source, "state", None))
        if isinstance(value, dict):
            return list(value.items())
        if isinstance(value, list | set | tuple | collections.deque):
            return list(value)
        if type(value).__module__ in self.modules or isinstance(value, types.SimpleNamespace):
            return [getattr(value, "__dict__", None), [getattr(value, name, None) for name in getattr(value, "__slots__", ())]]
        return None


def fingerprint(value: Any, parts_of: Callable[[Any], Any], path: tuple[int, ...] = ()) -> Any:
    """A frozen copy, which is equal for equal states. `parts_of` takes apart what is no built-in collection."""
    kind = type(value)
    if kind in ATOMS:
        return repr(value).encode() + b"#" if kind is float or kind is bool else value
    if id(value) in path:
        return (..., path.index(id(value)))
    path = (*path, id(value))
    if kind is set or kind is frozenset:
        return frozenset([fingerprint(item, parts_of, path) for item in value])
    items = value if kind is tuple or kind is list else value.items() if kind is dict else None
    if items is not None:
        return (kind, *[fingerprint(item, parts_of, path) for item in items])
    parts = None if isinstance(value, type | enum.Enum | types.ModuleType) else parts_of(value)
    return (kind, id(value) if parts is None else fingerprint(parts, parts_of, path))


def label(name: str, value: Any, kind: str) -> str:
    return f"the defaults or the closure of {name}" if isinstance(value, types.FunctionType) else f"{kind} {name}"


def content(cell: types.CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return None
