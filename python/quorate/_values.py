"""Turns values into the bytes that the engine keeps, and back.

`marshal` writes plain values. A dataclass, a named tuple or a member of an enum is a record: the tuple `(..., tag, field, …)`.
Bytes may follow its fields, for what must arrive but does not count: further attributes, or the type and shape of an array.
"""

from __future__ import annotations

import builtins
import dataclasses
import enum
import functools
import re
import sys
from collections import deque
from collections.abc import Callable, Mapping, ValuesView
from collections.abc import Set as AbstractSet
from marshal import dumps, loads
from operator import attrgetter
from typing import Any

from .operations import Request

#: The version of the format that the engine reads.
FORMAT = 2

ATOMS = frozenset({type(None), bool, int, float, str, bytes})
#: Empty before Python 3.15.
FROZEN_DICTS: tuple[Any, ...] = (vars(builtins)["frozendict"],) if "frozendict" in vars(builtins) else ()


class Shape:
    """How to take a record of one class apart, and to build it again."""

    def __init__(self, kind: Any) -> None:
        self.kind, self.is_tuple = kind, issubclass(kind, tuple)
        self.names = kind._fields if self.is_tuple else tuple(field.name for field in dataclasses.fields(kind))
        self.head = (..., " ".join([path_of(kind), *self.names]))
        self.values: Callable[[Any], tuple[Any, ...]] = lambda value: tuple([getattr(value, name) for name in self.names])
        if len(self.names) > 1:
            self.values = attrgetter(*self.names)
        self.has_slots = any(vars(base).get("__slots__") for base in kind.__mro__)
        self.known = frozenset(self.names)
        BUILDERS[self.head[1]] = self.build

    def rest(self, record: Any) -> tuple[bytes, ...]:
        """The attributes that are no fields."""
        attributes = getattr(record, "__dict__", None)
        if not attributes or self.known.issuperset(attributes):
            return ()
        rest = {}
        for name, value in attributes.items():
            is_cache = isinstance(getattr(self.kind, name, None), functools.cached_property)
            if name not in self.known and not is_cache and not name.startswith("__"):
                try:
                    rest[name] = flatten(value)
                except (TypeError, RecursionError):
                    warn(f"a copy of a {self.kind.__name__} lacks the attribute {name}, which is no plain data")
        return (dumps(rest, FORMAT),) if rest else ()

    def build(self, values: tuple[Any, ...]) -> Any:
        """Like `pickle`, this calls no `__init__` and no `__post_init__`."""
        if len(values) > len(self.names):
            whole = self.build(values[:-1])
            vars(whole).update(rebuild(loads(values[-1])))
            return whole
        if self.is_tuple:
            return tuple.__new__(self.kind, values)
        record = object.__new__(self.kind)
        if self.has_slots:
            for name, value in zip(self.names, values):
                object.__setattr__(record, name, value)
        else:
            record.__dict__.update(zip(self.names, values))
        return record


class Shapes(dict[type, Shape | None]):
    def __missing__(self, kind: type) -> Shape | None:
        shape = self[kind] = Shape(kind) if is_record(kind) else None
        return shape


def is_record(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) or (issubclass(kind, tuple) and hasattr(kind, "_fields"))


def path_of(kind: type) -> str:
    """Differs between classes, even if one function has made them."""
    if kind not in PATHS:
        path = f"{kind.__module__}.{kind.__qualname__}".replace(" ", "_")
        PATHS[kind] = f"{len(PATHS)}.{path}" if path in PATHS.values() else path
    return PATHS[kind]


def forget_classes() -> None:
    """Keeps the tags of a run independent of the import. The engine knows those of the requests."""
    SHAPES.clear()
    PATHS.clear()
    for kind in Request.__subclasses__():
        if kind.__module__ == Request.__module__:
            _ = SHAPES[kind]


def name_of(member: enum.Enum) -> str:
    """Only some versions of Python name a combination of flags."""
    members = type(member).__members__
    if member.name in members:
        return member.name
    if isinstance(member, enum.Flag):
        bits = {one.value: one.name for one in members.values() if one.value.bit_count() == 1 and one.value & member.value}
        if bits and sum(bits) == member.value:
            return "|".join(map(str, bits.values()))
    return str(member.value)


def build_array(parts: tuple[Any, ...]) -> Any:
    dtype, shape = loads(parts[1])
    array = sys.modules["numpy"].array(parts[0], dtype)
    return array.reshape(shape) if 0 in shape else array


ARRAY = "numpy.ndarray values"
FROZEN_DICT = "builtins.frozendict items"
SHAPES = Shapes()
PATHS: dict[type, str] = {}
BUILDERS: dict[str, Callable[[tuple[Any, ...]], Any]] = {
    ARRAY: build_array,
    FROZEN_DICT: lambda parts: FROZEN_DICTS[0](sorted(parts[0], key=repr)),
}


def encode(value: Any) -> bytes:
    # `marshal` would write the numbers and arrays of these modules as bytes.
    if "numpy" not in sys.modules and "array" not in sys.modules:
        shape = SHAPES[type(value)]
        try:
            return dumps(value if shape is None else shape.head + shape.values(value) + shape.rest(value), FORMAT)
        except ValueError:
            pass
    return dumps(flatten(value), FORMAT)


def flatten(value: Any) -> Any:
    """A copy in plain values. Any mapping becomes a dict, and a `deque` a list."""
    kind = type(value)
    if kind in ATOMS:
        return value
    if shape := SHAPES[kind]:
        return shape.head + tuple(map(flatten, shape.values(value))) + shape.rest(value)
    if kind is tuple or kind is list:
        return kind(value if ATOMS.issuperset(map(type, value)) else map(flatten, value))
    if kind is set or kind is frozenset:
        return kind(value if ATOMS.issuperset(map(type, value)) else map(as_key, map(flatten, value)))
    if isinstance(value, Mapping):
        return {as_key(flatten(key)): flatten(item) for key, item in value.items()}
    if isinstance(value, enum.Enum):
        tag = f"{path_of(kind)}.{name_of(value)}".replace(" ", "_")
        BUILDERS[tag] = lambda _: value
        return (..., tag)
    if isinstance(value, AbstractSet):
        return set(map(as_key, map(flatten, value)))
    if isinstance(value, deque | range | ValuesView):
        return list(map(flatten, value))
    if isinstance(value, bytearray):
        return bytes(value)
    if kind.__module__ == "numpy" and getattr(value, "ndim", None) == 0 and type(value.item()) is not kind:
        return flatten(value.item())
    if is_array(kind) and value.dtype.kind in "biufSU":
        return (..., ARRAY, flatten(value.tolist()), dumps((value.dtype.str, value.shape), FORMAT))
    name = f"an array of {value.dtype}" if is_array(kind) else f"a {kind.__name__}"
    raise TypeError(
        f"{name} is no plain data; use ints, floats, texts, bytes, tuples, lists, sets, dicts, enums and dataclasses of them"
    )


def freeze_dicts(plain: Any) -> Any:
    """A `frozendict` within a key or an item of a set must stay hashable, and so becomes a record."""
    if type(plain) is dict:
        return (..., FROZEN_DICT, frozenset(map(freeze_dicts, plain.items())))
    return tuple(map(freeze_dicts, plain)) if type(plain) is tuple else plain


def as_key(plain: Any) -> Any:
    return freeze_dicts(plain) if FROZEN_DICTS else plain


def is_array(kind: type) -> bool:
    return kind.__name__ == "ndarray" and kind.__module__ == "numpy"


def rebuild(value: Any) -> Any:
    """Undoes `flatten`."""
    kind = type(value)
    if kind in ATOMS:
        return value
    if kind is dict:
        return {rebuild(key): rebuild(item) for key, item in value.items()}
    if kind is tuple and value and value[0] is ...:
        return BUILDERS[value[1]](tuple(map(rebuild, value[2:])))
    return kind(map(rebuild, value))


def brief(value: Any, length_max: int = 160) -> str:
    """The text of a value without addresses, which would differ from run to run."""
    text = without_addresses(repr(value))
    return text if len(text) <= length_max else text[: length_max - 1] + "…"


def without_addresses(text: str) -> str:
    return re.sub(r" at 0x[0-9a-fA-F]+", "", text)


#: The warnings that have not been passed on, in their order.
WARNINGS: dict[str, None] = {}


def warn(text: str) -> None:
    WARNINGS[text] = None
