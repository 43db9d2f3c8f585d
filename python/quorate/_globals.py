"""Finds the variables that outlive the nodes, and compares their built-in collections and the user's own objects."""

from __future__ import annotations

import collections
import dataclasses
import enum
import functools
import itertools
import random
import sys
import types
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from typing import Any

from ._checksums import CONSTANTS
from ._source import assignments_in
from ._values import ATOMS, FROZEN_DICTS, brief

#: These are equal only to themselves, unlike 1.0 and True.
EXACT = ATOMS - {float, bool}
#: Their objects are annotations and declarations, or only write.
STATELESS_MODULES = {
    "typing",
    "types",
    "__future__",
    "quorate.actor",
    "quorate._guards",
    "logging",
    "logging.handlers",
    "loguru._logger",
}
KEEP_IN_SELF = ", which all nodes share; keep it in self, and set it in __init__ or on_start"
OWN_GENERATOR = (
    ", and all nodes share it; use ctx.random, or set self.rng = numpy.random.default_rng(ctx.choose(2**32)) in on_start"
)
CACHED_FUNCTION = type(functools.cache(int))
#: What owns a variable, and the words for it.
Key = tuple[int, str]


class Globals:
    """All that outlives a node: the names of the protocol's modules, and the attributes of their classes and functions."""

    def __init__(self, actors: list[type], namespaces: list[dict[str, Any]]) -> None:
        self.actors, self.namespaces = actors, namespaces
        self.modules = {namespace.get("__name__") for namespace in namespaces}
        self.remembered: dict[Key, Hashable] = {}
        #: The user's classes that no module names, such as nested ones.
        self.hidden_classes: list[type] = []
        #: The attributes that the user's code sets on the modules, classes and functions of libraries.
        self.foreign_attributes: list[tuple[Any, str]] = []
        #: The ids of the values of cached properties that are watched by themselves.
        self.cached_ids: set[int] = set()

    def widen(self) -> dict[int, Any]:
        """Adds the hidden classes and the foreign attributes to the variables. Returns the `objects`."""
        while True:
            objects = self.objects()
            kinds = {value if isinstance(value, type) else type(value): None for value in objects.values()}
            known = self.classes()
            classes = [base for kind in [*kinds, *known] for base in kind.__mro__ if self.is_own(base) and base not in known]
            known_attributes = {(id(owner), name) for owner, name in self.foreign_attributes}
            attributes = [
                (owner, name) for owner, name in self.assigned_in_libraries(objects) if (id(owner), name) not in known_attributes
            ]
            if not classes and not attributes:
                return objects
            self.hidden_classes += classes
            self.foreign_attributes += attributes

    def is_own(self, value: Any) -> bool:
        """For a module, a class or a function."""
        return (value.__name__ if isinstance(value, types.ModuleType) else value.__module__) in self.modules

    def own_functions(self, objects: dict[int, Any]) -> list[types.FunctionType]:
        return [value for value in objects.values() if isinstance(value, types.FunctionType) and self.is_own(value)]

    def sources(self, objects: dict[int, Any]) -> dict[str, dict[str, Any]]:
        """The namespace of each file, or cell of a notebook."""
        functions = [function for function in self.own_functions(objects) if not self.is_wrapper(function)]
        of_functions = {function.__code__.co_filename: function.__globals__ for function in functions}
        return of_functions | {namespace["__file__"]: namespace for namespace in self.namespaces if namespace.get("__file__")}

    def assigned_in_libraries(self, objects: dict[int, Any]) -> Iterator[tuple[Any, str]]:
        for file, namespace in self.sources(objects).items():
            for path, name in assignments_in(file):
                owner = namespace.get(path[0], sys.modules.get(path[0])) if path else None
                for part in path[1:]:
                    owner = vars(owner).get(part) if isinstance(owner, type | types.ModuleType) else None
                is_foreign = isinstance(owner, type | types.ModuleType | types.FunctionType) and not self.is_own(owner)
                if is_foreign and not (owner is sys and name in ("stdout", "stderr")):
                    yield owner, name

    def rebound_scopes(self, objects: dict[int, Any]) -> Iterator[Any]:
        """The namespaces, dicts of classes and cells that hold a variable which the user's code may assign."""
        names = {name for file in self.sources(objects) for _, name in assignments_in(file)}
        owners = [*filter(self.is_own, self.classes()), *(owner for owner, _ in self.foreign_attributes)]
        yield from (scope for scope in [*self.namespaces, *map(vars, owners)] if not names.isdisjoint(scope))
        for function in self.own_functions(objects):
            yield from (cell for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()) if name in names)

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
        return self.objects_in(value for _, value in self.variables())

    def objects_in(self, values: Iterable[Any]) -> dict[int, Any]:
        found: dict[int, Any] = {}
        pending = list(values)
        while pending:
            value = pending.pop()
            if type(value) not in ATOMS and id(value) not in found:
                found[id(value)] = value
                if not isinstance(value, type) and isinstance(parts := self.parts_of(value), list):
                    pending += parts
        return found

    def classes(self) -> dict[type, None]:
        named = [value for namespace in self.namespaces for value in namespace.values() if isinstance(value, type)]
        return dict.fromkeys([*(base for actor in self.actors for base in actor.__mro__), *named, *self.hidden_classes])

    def variables(self) -> Iterator[tuple[Key, Any]]:
        for index, namespace in enumerate(self.namespaces):
            for name, value in namespace.items():
                if not is_special(name) and not isinstance(value, type | types.ModuleType):
                    yield (index, label(name, value, "the global")), value
        for kind in self.classes():
            if kind.__module__ in self.modules:
                yield from ((key_of_attribute(kind, name, value), value) for name, value in variables_of(kind))
        for owner, name in self.foreign_attributes:
            yield (id(owner), f"the attribute {owner.__name__}.{name}"), vars(owner).get(name)

    def is_wrapper(self, function: Any) -> bool:
        """Whether a decorator of a library has made the function."""
        return "__wrapped__" in vars(function) and getattr(function, "__globals__", {}).get("__name__") not in self.modules

    def parts_of(self, value: Any) -> Any:
        """None for the objects of libraries, except for counters and generators."""
        if isinstance(value, (types.FunctionType, CACHED_FUNCTION)):
            return self.parts_of_function(value) if self.is_own(value) else None
        if isinstance(value, staticmethod | classmethod):
            return [value.__func__]
        if isinstance(value, property):
            return [value.fget, value.fset]
        if isinstance(value, itertools.count | bytearray):
            return repr(value)
        if type(value) is random.Random:
            return value.getstate()
        if type(value).__module__.startswith("numpy.random"):
            source = getattr(value, "bit_generator", value)
            return repr(source.get_state() if hasattr(source, "get_state") else getattr(source, "state", None))
        if type(value).__module__ in self.modules or isinstance(value, types.SimpleNamespace):
            is_array = hasattr(type(value), "itemsize") and hasattr(type(value), "tobytes")
            return [*(items_of(value) or ()), value.tobytes() if is_array else None, *self.attributes_of(value)]
        return items_of(value)

    def parts_of_function(self, function: Any) -> list[Any]:
        attributes = vars(function)
        if not self.is_wrapper(function):
            closure = tuple(map(content, function.__closure__ or ()))
            return [function.__defaults__, function.__kwdefaults__, closure, attributes or None]
        # The rest is the library's own memory. A cache there is harmless while its results cannot change.
        public = [value for name, value in attributes.items() if not name.startswith(("_", "cache"))]
        results = attributes["cache"].values() if isinstance(attributes.get("cache"), Mapping) else ()
        return [attributes["__wrapped__"], *public, *itertools.filterfalse(is_frozen, results)]

    def attributes_of(self, value: Any) -> list[Any]:
        """For one of the user's objects. A first use of a cached property is no change."""
        kind: Any = type(value)
        slots, cached = layout_of(kind)
        attributes = getattr(value, "__dict__", None)
        if cached and attributes is not None:
            attributes = tuple((name, one) for name, one in attributes.items() if not self.is_memoised(cached.get(name), one))
        return [attributes, *(getattr(value, name, None) for name in slots)]

    def is_memoised(self, member: functools.cached_property[Any] | None, value: Any) -> bool:
        return member is not None and (not self.is_own(member.func) or is_frozen(value) or id(value) in self.cached_ids)


def variables_of(kind: type) -> Iterator[tuple[str, Any]]:
    """Leaves out what Python itself keeps in a class."""
    if issubclass(kind, enum.Enum):
        for member_name, member in kind.__members__.items():
            attributes = vars(member).items()
            yield from ((f"{member_name}.{name}", one) for name, one in attributes if not is_special(name) and not is_frozen(one))
        return
    for name, value in vars(kind).items():
        has_mutable_default = isinstance(value, types.FunctionType) and not is_frozen(value.__defaults__)
        if not is_special(name) or name == "__init__" or has_mutable_default:
            yield name, value


def items_of(value: Any) -> list[Any] | None:
    if isinstance(value, dict) or type(value) in FROZEN_DICTS:
        return list(value.items())
    if isinstance(value, list | set | tuple | collections.deque):
        return list(value)
    return None


@functools.cache
def layout_of(kind: Any) -> tuple[list[str], dict[str, Any]]:
    """The names of the slots of a class, and its cached properties."""
    members = {name: member for base in reversed(kind.__mro__) for name, member in vars(base).items() if not is_special(name)}
    slots = [name for name, member in members.items() if isinstance(member, types.MemberDescriptorType)]
    return slots, {name: member for name, member in members.items() if isinstance(member, functools.cached_property)}


def is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__")


def is_frozen(value: Any) -> bool:
    """Whether neither the value nor any part of it can change."""
    if type(value) in ATOMS or isinstance(value, complex | range | enum.Enum):
        return True
    if isinstance(value, tuple | frozenset):
        return all(map(is_frozen, value))
    if isinstance(value, FROZEN_DICTS):
        return all(map(is_frozen, value.items()))
    is_record = getattr(getattr(type(value), "__dataclass_params__", None), "frozen", False)
    return is_record and all(is_frozen(getattr(value, field.name, None)) for field in dataclasses.fields(value))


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
    is_member = isinstance(value, types.MemberDescriptorType)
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
