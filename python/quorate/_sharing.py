"""Tells what a run has changed outside its nodes. All nodes share that state, so it could carry news without a message."""

from __future__ import annotations

import functools
import importlib.machinery
import os
import pickle
import random
import sys
import types
from collections.abc import Iterator
from typing import Any

from ._caches import Caches
from ._checksums import CONSTANTS, Checksums
from ._globals import KEEP_IN_SELF, OWN_GENERATOR, Globals, fingerprint, is_declaration, is_frozen
from ._source import is_users, resolve_lazy_imports
from ._tripwire import Tripwire
from .context import Context, SeededRandom


class Snapshot:
    """The state of any value at one time."""

    def __init__(self, name: str, value: Any, owner: Globals) -> None:
        self.name, self.value, self.owner = name, value, owner
        self.checksums = Checksums(owner.parts_of)
        self.state = self.read(is_first=True)
        #: Some objects change by being read.
        self.is_stable = self.state == self.read()

    def read(self, *, is_first: bool = False) -> Any:
        def take_apart(part: Any) -> Any:
            parts = self.owner.parts_of(part)
            return self.checksums.of(part, is_first=is_first) if parts is None and not is_declaration(part) else parts

        try:
            return fingerprint(self.value, take_apart)
        except RecursionError:
            return None

    def has_changed(self) -> bool:
        return self.is_stable and bool(self.state != self.read())


class SharedState:
    """Adds to `Globals` the objects of libraries, cached results, the modules that handlers import, and the process itself."""

    def __init__(self, of_handlers: Globals, caches: Caches) -> None:
        self.globals = of_handlers
        self.late_modules: list[Globals] = []
        self.snapshots: list[Snapshot] = []
        self.tripwire = Tripwire()
        #: The objects that no node owns, by their ids.
        self.shared: dict[int, Any] = {}
        #: The first change that was seen before the end of the run, with its remedy.
        self.change: str | None = None
        self.watch_globals(of_handlers)
        for name, result in caches.imported:
            self.watch_result(name, result, ())
        caches.note = self.watch_result
        if "numpy" in sys.modules:
            # NumPy would import this at its first use, and so in each run.
            importlib.import_module("numpy.random")
        self.process = state_of_process()
        self.watch_imports()

    def watch_globals(self, shared: Globals) -> None:
        objects = shared.widen()
        self.shared |= objects
        members = [member for kind in filter(shared.is_own, shared.classes()) for member in vars(kind).values()]
        for member in members:
            if isinstance(member, functools.cached_property):
                self.watch_property(member, shared)
        for (_, name), value in shared.variables():
            if of_libraries := shared.library_objects(value):
                self.snapshots.append(Snapshot(name, of_libraries, shared))
        shared.remember()
        self.tripwire.watch([*shared.rebound_scopes(objects), *with_attributes(objects)])

    def watch_result(self, function: str, result: Any, arguments: tuple[Any, ...]) -> None:
        if not any(map(self.belongs_to_node, arguments)):
            objects = self.globals.objects_in([result])
            self.shared |= objects
            self.snapshots.append(Snapshot(f"a cached result of {function}", result, self.globals))
            self.tripwire.watch(with_attributes(objects))

    def watch_property(self, member: functools.cached_property[Any], owner: Globals) -> None:
        compute = member.func

        @functools.wraps(compute)
        def compute_and_watch(instance: Any) -> Any:
            result = compute(instance)
            if id(instance) in self.shared and not is_frozen(result):
                owner.cached_ids.add(id(result))
                self.watch_result(compute.__name__, result, ())
            return result

        member.func = compute_and_watch

    def belongs_to_node(self, argument: Any) -> bool:
        """Whether only one node can pass this argument, such as `self`. Messages carry copies."""
        kind: Any = type(argument)
        is_common = argument is None or isinstance(argument, (*CONSTANTS, Context, SeededRandom)) or id(argument) in self.shared
        return kind.__hash__ is object.__hash__ and not is_common

    def watch_imports(self) -> None:
        """An import may set up any state, so the comparison starts after the outermost one."""
        loader: Any = importlib.machinery.SourceFileLoader
        execute = loader.exec_module
        namespaces: list[dict[str, Any]] = []
        depth = 0

        def execute_and_remember(own: Any, module: types.ModuleType) -> None:
            nonlocal depth
            if depth == 0:
                self.change = self.change or self.describe_change_of_process()
            depth += 1
            try:
                execute(own, module)
                if is_users(own.path):
                    resolve_lazy_imports()
                    namespaces.append(vars(module))
            finally:
                depth -= 1
                if depth == 0:
                    self.end_import(namespaces.copy())
                    namespaces.clear()

        loader.exec_module = execute_and_remember

    def end_import(self, namespaces: list[dict[str, Any]]) -> None:
        if namespaces:
            self.late_modules.append(Globals([], namespaces))
            self.watch_globals(self.late_modules[-1])
        self.process = state_of_process()

    def remember_again(self) -> None:
        """What the handlers of a fork have changed is part of the state from which the run starts."""
        self.globals.remember()
        self.snapshots = [Snapshot(snapshot.name, snapshot.value, snapshot.owner) for snapshot in self.snapshots]
        self.process = state_of_process()

    def look_closer(self) -> None:
        """Follows a trip of the tripwire, which the cache of a library can also cause."""
        self.change = self.describe_change()
        self.tripwire.forget_changed()

    def describe_change(self) -> str | None:
        """The text ends with the remedy."""
        if self.change:
            return self.change
        for shared in (self.globals, *self.late_modules):
            if change := shared.describe_change(advises=True):
                return change
        for snapshot in self.snapshots:
            if snapshot.has_changed():
                return snapshot.name + KEEP_IN_SELF
        return self.describe_change_of_process()

    def describe_change_of_process(self) -> str | None:
        return next((change for change, state in state_of_process().items() if self.process.get(change, state) != state), None)


def state_of_process() -> dict[str, Any]:
    """Each part has the words for its change as its key."""
    # `dict(os.environ)` would decode each variable in each run.
    environment: Any = os.environ
    state = {
        "os.environ" + KEEP_IN_SELF: environment._data.copy(),
        "the generator of the module random by drawing from it" + OWN_GENERATOR: random._inst.getstate(),
    }
    if get_state := getattr(sys.modules.get("numpy.random"), "get_state", None):
        state["the generator of numpy.random by drawing from it" + OWN_GENERATOR] = pickle.dumps(get_state(legacy=False))
    return state


def with_attributes(objects: dict[int, Any]) -> Iterator[Any]:
    """Also yields the attributes of each object, since an object of a library may keep its items in one."""
    for value in objects.values():
        yield value
        if not is_declaration(value) and not callable(value) and type(attributes := getattr(value, "__dict__", None)) is dict:
            yield attributes
            yield from attributes.values()
