"""Tells the states of nodes apart, and copies them. Two states are the same only if no handler could tell them apart."""

from __future__ import annotations

import copy
import dataclasses
import enum
import sys
import types
from collections.abc import Callable, Hashable
from typing import Any

from ._source import is_users
from ._values import ATOMS, FROZEN_DICTS
from .context import Context, SeededRandom

try:
    import ctypes
except ImportError:
    pass


class Opaque(Exception):
    """Some part of a node has no faithful copy, as a generator, a closure or the object of a native library."""


class Copier:
    def __init__(self, constants: dict[int, Any], leave_out: Callable[[str], None]) -> None:
        """`constants` has the objects that outlive all nodes, by their ids. A copy refers to the same ones."""
        self.constants, self.leave_out = constants, leave_out
        #: The mutable objects seen so far, each with its number. They are kept, so that no other gets the same id.
        self.seen: dict[int, tuple[int, Any]] = {}

    def fingerprint(self, actor: Any) -> Hashable | None:
        """None if the node is opaque."""
        try:
            return self.freeze(actor)
        except (Opaque, RecursionError):
            return None
        finally:
            self.seen = {}

    def copy(self, actor: Any) -> Any:
        """None if that fails. The sets of a copy may have another order."""
        try:
            return copy.deepcopy(actor, dict(self.constants))
        except Exception:  # noqa: BLE001
            return None

    def freeze(self, value: Any) -> Hashable:
        kind: Any = type(value)
        if kind in ATOMS:
            return (kind, repr(value)) if kind is float or kind is bool else value
        if kind is tuple:
            return (kind, *map(self.freeze, value))
        if isinstance(value, type | enum.Enum | types.ModuleType | Context | SeededRandom):
            return (kind, value)
        if not is_immutable(kind):
            if id(value) in self.constants:
                return (kind, id(value))
            if id(value) in self.seen:
                return (..., self.seen[id(value)][0])
            self.seen[id(value)] = (len(self.seen), value)
        if kind is list or kind is dict or kind in FROZEN_DICTS:
            return (kind, *map(self.freeze, value if kind is list else value.items()))
        if isinstance(value, set | frozenset):
            return (kind, self.freeze_set(value), self.freeze(getattr(value, "__dict__", None)))
        return (kind, self.freeze(self.parts_of(value)))

    def freeze_set(self, items: set[Any] | frozenset[Any]) -> Hashable:
        if not all(map(has_fixed_hash, items)):
            self.leave_out("The order within sets of objects, or of values with None, which differs between processes.")
            seen, frozen = self.seen, []
            for item in items:
                self.seen = dict(seen)
                frozen.append(self.freeze(item))
                if len(self.seen) > len(seen):
                    raise Opaque
            return frozenset(frozen), len(frozen)
        if not READS_SETS:
            self.leave_out("Orders that a set owes to its former items, which only CPython shows.")
        return (READS_SETS and layout_of(items), *map(self.freeze, items))

    def parts_of(self, value: Any) -> Any:
        """Takes an object apart as `copy` does."""
        kind: Any = type(value)
        if kind is types.MethodType:
            return (value.__func__, value.__self__)
        if kind is types.FunctionType:
            if value.__closure__ or value.__kwdefaults__ or not ATOMS.issuperset(map(type, value.__defaults__ or ())):
                raise Opaque
            return (id(value.__code__), value.__defaults__)
        if kind is types.BuiltinFunctionType:
            # The copy of `items.append` would append to the original.
            if not isinstance(value.__self__, type | types.ModuleType | None):
                raise Opaque
            return (value.__self__, value.__name__)
        if kind.__name__ == "ndarray" and getattr(value, "base", None) is not None:
            raise Opaque
        for name in ("__getstate__", "__reduce__", "__reduce_ex__"):
            if isinstance(method := getattr(kind, name, None), types.FunctionType) and is_users(method.__code__.co_filename):
                self.leave_out(f"Whatever {kind.__name__}.{name} omits.")
        try:
            parts = value.__reduce_ex__(2)
        except Exception:  # noqa: BLE001
            raise Opaque from None
        if isinstance(parts, str):
            return parts
        state = parts[2] if len(parts) > 2 else None
        if isinstance(state, dict | list) and is_immutable(kind):
            state = tuple(state.items() if isinstance(state, dict) else state)
        return (parts[1], state, *(tuple(items or ()) for items in parts[3:5]))


def is_immutable(kind: Any) -> bool:
    is_frozen = getattr(getattr(kind, "__dataclass_params__", None), "frozen", False) and kind.__eq__ is not object.__eq__
    return is_frozen or issubclass(kind, (tuple, frozenset, range, types.MethodType, *FROZEN_DICTS))


def has_fixed_hash(item: Any) -> bool:
    if isinstance(item, tuple | frozenset):
        return all(map(has_fixed_hash, item))
    if isinstance(item, FROZEN_DICTS):
        return all(map(has_fixed_hash, item.items()))
    kind: Any = type(item)
    if item is None or kind.__hash__ is object.__hash__:
        return False
    fields = dataclasses.fields(item) if dataclasses.is_dataclass(item) else ()
    return all(has_fixed_hash(getattr(item, field.name)) for field in fields if field.compare)


def fields_of(items: set[Any] | frozenset[Any]) -> list[int]:
    """In CPython: the numbers of occupied slots and of items, the highest slot, the table, a hash, and where `pop` goes on."""
    return (ctypes.c_size_t * 6).from_address(id(items) + object.__basicsize__)[:]


def layout_of(items: set[Any] | frozenset[Any]) -> Hashable:
    """Where a set puts later items, and which one it pops, depends on the slots of its present and former items."""
    _, _, mask, table, _, finger = fields_of(items)
    words = (ctypes.c_ssize_t * (2 * (mask + 1))).from_address(table)
    return finger, bytes([bool(key) + (hashed == -1) for key, hashed in zip(words[::2], words[1::2])])


def has_known_sets() -> bool:
    if sys.implementation.name != "cpython" or "ctypes" not in globals():
        return False
    sample = {1, 4}
    sample.pop()
    table = id(sample) + object.__basicsize__ + 6 * ctypes.sizeof(ctypes.c_size_t)
    is_known = fields_of(sample)[:4] == [2, 1, 7, table]
    return is_known and layout_of(sample) == (2, bytes([0, 2, 0, 0, 1, 0, 0, 0]))


READS_SETS = has_known_sets()
