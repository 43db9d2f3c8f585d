"""Tells the engine the replicated states, so that two have the same digest exactly if they are `==`.

Most values have a form that is the same for all equal ones. After a state without one, the run compares the objects themselves.
"""

from __future__ import annotations

import dataclasses
import enum
import functools
import sys
from collections import Counter, OrderedDict, deque
from collections.abc import Iterable, Mapping, ValuesView
from collections.abc import Set as AbstractSet
from marshal import dumps
from typing import Any

from ._values import ATOMS, FORMAT, FROZEN_DICTS, as_key, encode, flatten, is_array, is_record, name_of, path_of

#: NaN is not equal to itself, except within a collection.
REFLEXIVE = ATOMS - {float}
PLAIN_EQUALITIES = [kind.__eq__ for kind in (dict, Mapping, *FROZEN_DICTS)]


class Formless(Exception):
    """Only `==` can tell what the value is equal to."""


def encode_form(value: Any) -> bytes:
    """The engine removes the remaining differences: the order of a dict, and the types of sets and of numbers."""
    if "numpy" not in sys.modules and "array" not in sys.modules:
        try:
            data = dumps(value, FORMAT)
        except ValueError:
            pass
        else:
            # The last bytes of a NaN.
            if b"\xf8\x7f" not in data and b"\xf8\xff" not in data:
                return data
    return dumps(form_of(value), FORMAT)


def with_value(form: bytes | None, value: Any) -> tuple[bytes | None, bytes]:
    """The form, unless it is the same, and the value as a message."""
    data = encode(value)
    return None if form == data else form, data


def form_of(value: Any) -> Any:
    kind: Any = type(value)
    if kind in ATOMS:
        if value != value:  # noqa: PLR0124
            raise Formless
        return value
    if kind is tuple or kind is list:
        return value if REFLEXIVE.issuperset(map(type, value)) else kind(map(form_of, value))
    if kind is set or kind is frozenset:
        return value if REFLEXIVE.issuperset(map(type, value)) else kind(map(as_key, map(form_of, value)))
    if is_record(kind):
        if kind.__eq__ is tuple.__eq__:
            return tuple(map(form_of, value))
        return tagged(kind, tuple([form_of(getattr(value, name)) for name in compared_fields(kind)]))
    if isinstance(value, enum.Enum):
        return form_of(value.value) if value == value.value else tagged(kind, name_of(value))
    if isinstance(value, Mapping):
        is_plain = kind.__eq__ in PLAIN_EQUALITIES or (kind is Counter and 0 not in value.values())
        if isinstance(value, OrderedDict) or not is_plain:
            raise Formless
        return {as_key(form_of(key)): form_of(item) for key, item in value.items()}
    if isinstance(value, AbstractSet):
        return frozenset(map(as_key, map(form_of, value)))
    if isinstance(value, ValuesView):
        return form_of(list(value))
    if isinstance(value, deque | range):
        return tagged(deque if isinstance(value, deque) else range, form_of(tuple(value)))
    if is_array(kind) and value.ndim:
        return form_of(value.tolist())
    return form_of(flatten(value))


def tagged(kind: type, content: Any) -> tuple[Any, ...]:
    return (..., "Instance kind content", path_of(kind), content)


@functools.cache
def compared_fields(kind: type) -> list[str]:
    owner: Any = next(base for base in kind.__mro__ if "__eq__" in vars(base))
    code = getattr(owner.__eq__, "__code__", None)
    if code is None or code.co_filename != "<string>" or "__class__" not in code.co_names or not dataclasses.is_dataclass(owner):
        raise Formless
    return [field.name for field in dataclasses.fields(owner) if field.compare]


def are_equal(one: Any, other: Any) -> bool:
    try:
        return bool(one == other)
    except ValueError:
        # Arrays compare item by item.
        return bool(flatten(one) == flatten(other))


class Published:
    """What the engine knows of a node's state."""

    __slots__ = ("content", "items", "token", "value")

    def __init__(self, value: Any) -> None:
        self.value = value
        #: What the engine has for the state. None if it has only heard the changes of a set.
        self.token: bytes | None = None
        #: A copy of that set.
        self.items: set[Any] | None = None
        #: The encoded state, once objects are compared.
        self.content = b""


class Agreement:
    """The states of one run."""

    def __init__(self) -> None:
        self.compares_objects, self.token_count = False, 0

    def change_of_set(self, own: Published) -> tuple[AbstractSet[Any], tuple[bytes | None, ...]] | None:
        """What a set has gained and, if it has changed, the forms of its gains and losses. None if it needs a new token."""
        if own.items is None or self.compares_objects or type(own.value) not in (set, frozenset):
            return None
        gained = own.value - own.items
        lost = own.items - own.value if len(own.items) + len(gained) > len(own.value) else set()
        if not gained and not lost:
            return gained, ()
        try:
            forms = (*with_value(encode_form(gained), gained), *with_value(encode_form(lost), lost))
        except Formless:
            return None
        own.items ^= gained | lost
        own.token = None
        return gained, forms

    def renew_token(self, own: Published, everyone: Iterable[Published]) -> bool:
        """Returns whether the state may have changed."""
        if not self.compares_objects:
            try:
                former, own.token = own.token, encode_form(own.value)
            except Formless:
                self.compares_objects = True
            else:
                own.items = set(own.value) if type(own.value) in (set, frozenset) else None
                return former != own.token
        groups: dict[bytes, list[Any]] = {}
        for other in everyone:
            if other is not own:
                other.token = other.token or encode_form(other.value)
                groups.setdefault(other.token, []).append(other.value)
        former, former_content, own.content = own.token, own.content, encode(own.value)
        # `==` is not transitive: a dict equals two OrderedDicts that differ.
        equal = [token for token, values in groups.items() if all(are_equal(own.value, value) for value in values)]
        if equal:
            own.token = min(equal)
        elif own.token in groups or own.content != former_content:
            self.token_count += 1
            own.token = dumps((..., "Unequal number", self.token_count), FORMAT)
        return (former, former_content) != (own.token, own.content)
