"""Finds the state outside the nodes that a run changes. All nodes share it, so it could carry news without a message."""

from __future__ import annotations

import collections
import copy
import enum
import importlib.machinery
import itertools
import random
import sys
import types
from collections.abc import Callable, Hashable, Iterator
from typing import Any

from ._checksums import CONSTANTS, Checksums
from ._source import is_users
from ._values import ATOMS, brief

#: These are equal only to themselves, unlike 1.0 and True.
EXACT = ATOMS - {float, bool}
#: Their objects are annotations and declarations, or only write.
STATELESS_MODULES = {"typing", "types", "__future__", "quorate.actor", "logging", "logging.handlers"}
KEEP_IN_SELF = ", which all nodes share; keep it in self, and set it in __init__ or on_start"
OWN_GENERATOR = (
    ", and all nodes share it; use ctx.random, or set self.rng = numpy.random.default_rng(ctx.choose(2**32)) in on_start"
)
#: What owns a variable, and the words for it.
Key = tuple[int, str]


class Globals:
    """All that outlives a node: the names of the protocol's modules, and the attributes of their classes and functions."""

    def __init__(self, actors: list[type], namespaces: list[dict[str, Any]]) -> None:
        self.actors, self.namespaces = actors, namespaces
        self.modules = {namespace.get("__name__") for namespace in namespaces}
        self.remembered: dict[Key, Hashable] = {}

    def remember(self) -> None:
        self.remembered = {key: fingerprint(value, self.parts_of) for key, value in self.variables()}

    def set_option(self, actor: type, name: str, value: Any) -> None:
        setattr(actor, name, value)
        self.remembered[key_of_attribute(actor, name, value)] = fingerprint(value, self.parts_of)

    def describe_change(self, advises: bool = False) -> str | None:
        """Sees only built-in collections and the user's own objects. The text ends with the remedy, if it `advises`."""
        for key, value in self.variables():
            if key not in self.remembered or self.remembered[key] != fingerprint(value, self.parts_of):
                if type(value) is random.Random or type(value).__module__.startswith("numpy.random"):
                    return f"{key[1]} by drawing from it" + OWN_GENERATOR * advises
                shown = self.parts_of(value) if isinstance(value, types.FunctionType) else value
                return f"{key[1]} to {brief(shown)}" + KEEP_IN_SELF * advises
        return None

    def library_objects(self, value: Any) -> list[Any]:
        """Those within a value, which `describe_change` does not look into."""
        found = []

        def take_apart(part: Any) -> Any:
            if (parts := self.parts_of(part)) is None and not is_declaration(part):
                found.append(part)
            return parts

        fingerprint(value, take_apart)
        return found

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

    def variables(self) -> Iterator[tuple[Key, Any]]:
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
                        yield key_of_attribute(kind, name, value), value

    def parts_of(self, value: Any) -> Any:
        """None for the objects of libraries, except for counters and generators."""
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


class SharedObjects:
    """The state outside the nodes whose change is only a caveat: the objects of libraries, and the modules that handlers import."""

    def __init__(self, shared: Globals) -> None:
        self.late = Globals([], [])
        self.checksums = Checksums(lambda function: shared.parts_of(function) or self.late.parts_of(function))
        self.objects = {key[1]: found for key, value in shared.variables() if (found := shared.library_objects(value))}
        #: A generator has changed if its next number has. Only a library can draw from the first.
        self.generators = {"the generator of the module random": random._inst}
        if "numpy" in sys.modules:
            # NumPy would import this at its first use, and so in each run.
            self.generators["the generator of numpy.random"] = importlib.import_module("numpy.random").mtrand._rand
        self.next_numbers = {name: copy.deepcopy(generator).random() for name, generator in self.generators.items()}
        first = {name: self.checksums.of(objects, is_first=True) for name, objects in self.objects.items()}
        # Some objects change by being read.
        self.remembered = {
            name: checksum for name, checksum in first.items() if checksum == self.checksums.of(self.objects[name])
        }
        self.objects = {name: self.objects[name] for name in self.remembered}
        self.watch_imports()

    def watch_imports(self) -> None:
        loader: Any = importlib.machinery.SourceFileLoader
        execute = loader.exec_module

        def execute_and_remember(own: Any, module: types.ModuleType) -> None:
            execute(own, module)
            if is_users(own.path):
                self.late.namespaces.append(vars(module))
                self.late.modules.add(module.__name__)
                added = [(name, value) for name, value in self.late_variables() if name not in self.remembered]
                self.remembered |= {name: self.checksums.of(value, is_first=True) for name, value in added}

        loader.exec_module = execute_and_remember

    def late_variables(self) -> Iterator[tuple[str, Any]]:
        for namespace in self.late.namespaces:
            yield from ((f"{key[1]} of {namespace['__name__']}", value) for key, value in Globals([], [namespace]).variables())

    def describe_changes(self) -> list[str]:
        """This draws from the generators, so it must come last."""
        watched = [*self.objects.items(), *self.late_variables()]
        changed = [name for name, value in watched if self.remembered.get(name, ...) != self.checksums.of(value)]
        return changed + [name for name, generator in self.generators.items() if generator.random() != self.next_numbers[name]]


def fingerprint(value: Any, parts_of: Callable[[Any], Any], path: tuple[int, ...] = ()) -> Any:
    """A frozen copy, which is equal for equal states. `parts_of` takes apart what is no built-in collection."""
    kind = type(value)
    if kind in ATOMS:
        return value if kind in EXACT else repr(value).encode() + b"#"
    if id(value) in path:
        return (..., path.index(id(value)))
    path = (*path, id(value))
    if kind is set or kind is frozenset:
        return frozenset([fingerprint(item, parts_of, path) for item in value])
    items = value if kind is tuple or kind is list else value.items() if kind is dict else None
    if items is not None:
        return (kind, *[item if type(item) in EXACT else fingerprint(item, parts_of, path) for item in items])
    parts = None if isinstance(value, type | enum.Enum | types.ModuleType) else parts_of(value)
    return (kind, id(value) if parts is None else fingerprint(parts, parts_of, path))


def is_declaration(value: Any) -> bool:
    """Most files have only such objects of libraries, and so need no checksums."""
    is_member = isinstance(value, property | staticmethod | classmethod | types.MemberDescriptorType)
    return is_member or isinstance(value, CONSTANTS) or type(value).__module__ in STATELESS_MODULES


def key_of_attribute(kind: type, name: str, value: Any) -> Key:
    return id(kind), label(f"{kind.__name__}.{name}", value, "the class attribute")


def label(name: str, value: Any, kind: str) -> str:
    return f"the defaults or the closure of {name}" if isinstance(value, types.FunctionType) else f"{kind} {name}"


def content(cell: types.CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return None
