"""Reads what a class declares, and rejects what would fail in silence."""

from __future__ import annotations

import difflib
import enum
import functools
import inspect
import re
import sys
import types
import typing
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ._values import is_array, is_record
from .actor import Actor, Fact, Metric, Mistake, Offer, Option
from .operations import CommitRequest, Operation, Propose, Request

PLAIN_KINDS: tuple[type, ...] = (int, float, str, bytes, bool, tuple, list, set, frozenset, dict, type(None))
HANDLERS = [name for name, value in vars(Actor).items() if inspect.isfunction(value)]
SETTINGS = [name for name in vars(Actor) if name not in HANDLERS and not name.startswith("_")]

#: For each type of option with a range, its default bounds.
RANGES = {"integer": (0, 10**9), "float": (0.0, 1e12), "duration": (0.0, 86400.0)}


class Invalid(Exception):
    """The class cannot run. The text says why."""


class Kinds(dict[type, int]):
    """The index of each class of messages."""

    def __init__(self, classes: Iterable[type], remedy: str) -> None:
        super().__init__((kind, index) for index, kind in enumerate(classes))
        self.remedy = remedy

    def __missing__(self, kind: type) -> int:
        for base in kind.__mro__[1:]:
            if base in self:
                return self[base]
        if is_array(kind) and list in self:
            return self[list]
        if (plain := arrives_as(kind)) is not kind:
            return self[plain]
        if not (is_record(kind) or is_array(kind) or kind in PLAIN_KINDS or issubclass(kind, enum.Enum)):
            raise TypeError(
                f"a {kind.__name__} is no plain data, and so no message; if the class is yours, write @dataclass above it"
            )
        raise TypeError(f"{kind.__name__} is not a class of this protocol's messages; {self.remedy}")


def arrives_as(kind: type) -> type:
    if kind.__module__ == "numpy":
        plain = {"integer": int, "floating": float, "bool_": bool, "str_": str, "bytes_": bytes}
        return next((one for name, one in plain.items() if issubclass(kind, getattr(sys.modules["numpy"], name))), kind)
    if issubclass(kind, Mapping) and not issubclass(kind, dict) and not is_record(kind):
        return dict
    return list if issubclass(kind, deque | range) else bytes if kind is bytearray else kind


class Declaration:
    def __init__(self, actor: Any, annotations: list[list[type] | None]) -> None:
        """`annotations` has the `annotated_messages` of each of the `classes_of_nodes`."""
        self.actor, self.classes = actor, classes_of_nodes(actor)
        self.roles: dict[str, Any] = getattr(actor, "role_classes", {})
        self.offers: str = actor.offers
        self.members = members_of(actor)
        for role in self.classes[1:]:
            self.add_role(role)
        #: The options and mistakes that each class sees: all but those whose names it uses for something else.
        self.settable = [
            (one, name)
            for one in self.classes
            for name, value in self.members.items()
            if isinstance(value, Option | Mistake) and members_of(one).get(name, value) == value
        ]
        self.options: dict[str, Option] = self.members_of(Option)
        self.mistakes: dict[str, Mistake] = self.members_of(Mistake)
        facts, metrics = self.members_of(Fact), self.members_of(Metric)
        self.facts = {fact: (index, name.title().replace("_", "")) for index, (name, fact) in enumerate(facts.items())}
        self.metrics = {metric: index for index, metric in enumerate(metrics.values())}
        self.has_timers, self.has_log = self.defines("on_timer"), self.defines("on_recover")
        self.has_state = self.defines("replicated_state")
        self.variables: list[str] = self.listed("declared_state", str) if "declared_state" in self.members else []
        counter = self.members.get("count_client_values")
        self.count_values = counter.__func__ if isinstance(counter, staticmethod) else None
        self.reject_slips()
        receivers = {one: kinds for one, kinds in zip(self.classes, annotations) if defines(one, "on_message")}
        own_messages = list(dict.fromkeys(kind for one, kinds in receivers.items() for kind in kinds or records_beside(one)))
        # The annotation `Request` includes these, and the numbers of the other kinds are part of a run's digest.
        later: dict[type, str] = {Operation: "own", Propose: "consensus", CommitRequest: "atomic-commit"}
        own_messages = [kind for kind in own_messages if later.get(kind, self.offers) == self.offers]
        messages = list(dict.fromkeys([*own_messages, *(() if all(receivers.values()) else PLAIN_KINDS)]))
        remedy = (
            "name it in the annotation of `message` in on_message"
            if messages
            else "define on_message(self, ctx, sender, message)"
        )
        self.kinds = Kinds(messages, remedy)
        heartbeats = self.listed("heartbeat_kinds", type)
        for kind in heartbeats:
            if kind not in messages:
                raise Invalid(f"heartbeat_kinds names {kind.__name__}, which is no message of the class; {remedy}")
        self.description = {
            "name": dashed(actor.__name__),
            "summary": first_line(actor) or f"the class {actor.__name__}",
            "offers": self.offers,
            "guarantees": None if actor.guarantees is None else self.listed("guarantees", str),
            "options": [describe_option(name, option) for name, option in self.options.items()],
            "mistakes": [{"name": dashed(name), **vars(mistake)} for name, mistake in self.mistakes.items()],
            "messages": distinct([kind_name(kind) for kind in messages], "kinds of message"),
            "heartbeats": [kind_name(kind) for kind in heartbeats],
            "is_quiescent": actor.quiescent_protocol,
            "leader_quorum": actor.quorum_of_leader,
            "aimed_message_count": len(own_messages or messages),
            "facts": [{"name": dashed(name), "story": fact.story, "leadership": fact.leadership} for name, fact in facts.items()],
            "metrics": [{"name": f"own.{name.lower()}", **vars(metric)} for name, metric in metrics.items()],
            "invariants": list(map(describe_property, self.listed("invariants", types.FunctionType))),
            "eventually": list(map(describe_property, self.listed("eventually", types.FunctionType))),
            "not_tolerated": self.listed("not_tolerated", str),
            "has_state": self.has_state,
            "declared_state": distinct(list(map(dashed, self.variables)), "variables"),
            "tracks_updates": self.has_state and (self.offers in ("broadcast", "total-order") or self.defines("applied_requests")),
            "has_log": self.has_log,
            "counts_values": self.count_values is not None,
            "has_summary": self.defines("summary"),
            "wants_synced": self.defines("on_synced"),
            "handler_limit": actor.handler_limit,
        }
        distinct([*map(dashed, self.options), "python", "folder"], "options")
        distinct([*map(dashed, self.mistakes), "right"], "variants")
        distinct(list(map(dashed, facts)), "facts")
        statistics = ["", "_p50", "_p90", "_p99", "_p999", "_max", "_count", "_sum"]
        distinct([name.lower() + statistic for name in metrics for statistic in statistics], "metrics")

    def members_of(self, kind: type) -> dict[str, Any]:
        return {name: value for name, value in self.members.items() if isinstance(value, kind)}

    def defines(self, method: str) -> bool:
        return any(defines(actor, method) for actor in self.classes)

    def listed(self, setting: str, kind: type) -> list[Any]:
        items = self.members[setting]
        if not isinstance(items, list | tuple) or not all(isinstance(item, kind) for item in items):
            wanted = {str: "texts", type: "classes"}.get(kind, "functions")
            raise Invalid(f"{setting} must be a list or a tuple of {wanted}, not {items!r}")
        return list(items)

    def reject_slips(self) -> None:
        if self.offers not in typing.get_args(Offer):
            raise Invalid(f"offers is {self.offers!r}, but the objects are: {', '.join(typing.get_args(Offer)[1:])}")
        if self.offers == "nothing" and self.defines("on_request"):
            raise Invalid('the class has on_request, but offers nothing; write offers = "register", "own" or another object')
        if (self.offers != "nothing") != self.defines("on_request"):
            raise Invalid('a class for clients needs both an object, such as offers = "register", and a method on_request')
        for needless in ("applied_requests", "keeps_state"):
            if self.defines(needless) and not self.has_state:
                raise Invalid(f"{needless} has no effect without a method replicated_state")
        if not isinstance(self.actor.quiescent_protocol, bool | None):
            raise Invalid(f"quiescent_protocol must be True or False, not {self.actor.quiescent_protocol!r}")
        if self.actor.quorum_of_leader not in (None, "majority", "none"):
            raise Invalid(f'quorum_of_leader must be "majority" or "none", not {self.actor.quorum_of_leader!r}')
        if type(self.actor.handler_limit) not in (int, float) or not 0.1 <= self.actor.handler_limit <= 1e6:
            raise Invalid(f"handler_limit must be from 0.1 to 1,000,000 seconds, not {self.actor.handler_limit!r}")
        for actor in self.classes:
            reject_slips_of(actor)
            if self.defines("applied_requests") and defines(actor, "replicated_state") and not defines(actor, "applied_requests"):
                raise Invalid(f"{actor.__name__} has a replicated state, and so needs applied_requests, as the other classes do")

    def add_role(self, role: Any) -> None:
        """What a role declares belongs to the whole protocol."""
        for name, value in members_of(role).items():
            if isinstance(value, Option | Mistake | Fact | Metric) and self.members.setdefault(name, value) != value:
                raise Invalid(f"{role.__name__} and another class declare {name} differently; rename one, or inherit it")
            is_setting = name == "declared_state" or (name in SETTINGS and defines(role, name))
            if is_setting and value != self.members.get(name):
                raise Invalid(f"{name} concerns all roles; move it from {role.__name__} to {self.actor.__name__}")


def classes_of_nodes(actor: Any) -> list[Any]:
    """The class of the protocol, and those of its roles."""
    roles = getattr(actor, "role_classes", {})
    if not isinstance(roles, dict) or not all(isinstance(one, type) and issubclass(one, Actor) for one in roles.values()):
        raise Invalid(f"role_classes must be a dict from the names of roles to subclasses of quorate.Actor, not {roles!r}")
    return list(dict.fromkeys([actor, *roles.values()]))


def members_of(actor: Any) -> dict[str, Any]:
    return {name: value for base in reversed(actor.__mro__) for name, value in vars(base).items()}


@functools.cache
def defines(actor: Any, member: str) -> bool:
    return members_of(actor)[member] is not vars(Actor)[member]


def signature(function: Any) -> inspect.Signature:
    """Allows names in annotations that only a type checker imports."""
    if sys.version_info >= (3, 14):
        import annotationlib

        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
    return inspect.signature(function)


def reject_slips_of(actor: Any) -> None:
    members = members_of(actor)
    for name in HANDLERS:
        if defines(actor, name):
            require_handler(name, members[name])
    try:
        signature(actor).bind()
    except TypeError:
        raise Invalid("__init__ cannot have arguments; take the node from ctx in on_start, and declare options") from None
    for name, value in members.items():
        known = HANDLERS if inspect.isfunction(value) else SETTINGS if isinstance(value, list | tuple | str) else []
        for meant in difflib.get_close_matches(name, [other for other in known if not defines(actor, other)], 1, 0.86):
            if name != meant:
                raise Invalid(f"the class has {name}, which nothing reads; did you mean {meant}?")


def require_handler(name: str, method: Any) -> None:
    wanted = list(signature(vars(Actor)[name]).parameters)
    try:
        signature(method).bind(*wanted)
    except TypeError:
        raise Invalid(f"{name} must be a method {name}({', '.join(wanted)})") from None
    is_suspended = (
        inspect.iscoroutinefunction(method) or inspect.isgeneratorfunction(method) or inspect.isasyncgenfunction(method)
    )
    if is_suspended and name.startswith("on_"):
        raise Invalid(f"{name} cannot be async, or yield; a handler runs to its end, and waits by setting a timer")


def annotated_messages(actor: Any) -> list[type] | None:
    """The classes that the annotation of `on_message` names, with their subclasses. None if it allows anything."""
    if not inspect.isfunction(actor.on_message):
        return None
    parameter = list(signature(actor.on_message).parameters.values())[-1]
    holder = types.SimpleNamespace(__annotations__={"message": parameter.annotation})
    try:
        annotation = typing.get_type_hints(holder, inspect.unwrap(actor.on_message).__globals__, dict(vars(actor)))["message"]
    except (NameError, AttributeError, SyntaxError, TypeError) as error:
        raise Invalid(f"cannot read the annotation of `{parameter.name}` in on_message: {error}") from None
    classes = list(dict.fromkeys(classes_of(annotation)))
    return None if {object, parameter.empty} & set(classes) else classes


def classes_of(annotation: Any) -> Iterator[type]:
    annotation = getattr(annotation, "__value__", getattr(annotation, "__supertype__", annotation))
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    kind = origin or annotation
    if origin is typing.Union or origin is types.UnionType:
        for argument in arguments:
            yield from classes_of(argument)
    elif origin is typing.Literal:
        yield from map(type, arguments)
    elif typing.is_typeddict(kind):
        yield dict
    elif kind is Any or not isinstance(kind, type) or kind is object or kind.__module__ in ("typing", "collections.abc"):
        yield object
    elif is_array(kind) or arrives_as(kind) is not kind:
        yield arrives_as(kind)
    elif kind in PLAIN_KINDS or issubclass(kind, enum.Enum | dict) or kind is inspect.Parameter.empty:
        yield kind
    else:
        if is_record(kind) and kind is not Request:
            yield kind
        for subclass in type.__subclasses__(kind):
            # A dataclass with slots replaces the class that its body made, which lives until the next collection.
            if not any(other is not subclass and "__slots__" in vars(other) for other in namesakes(kind, subclass)):
                yield from classes_of(subclass)
        if not is_record(kind) and not type.__subclasses__(kind):
            raise Invalid(f"the message {kind.__name__} is no dataclass; write @dataclass above it")


def namesakes(base: type, subclass: type) -> Iterator[type]:
    subclasses: list[type] = type.__subclasses__(base)
    return (other for other in subclasses if other.__qualname__ == subclass.__qualname__)


def records_beside(actor: Any) -> Iterator[type]:
    """Without an annotation, any record in the class or its module may be a message."""
    values = [*inspect.unwrap(actor.on_message).__globals__.values(), *vars(actor).values()]
    classes = dict.fromkeys(value for value in values if isinstance(value, type) and not value.__module__.startswith("quorate."))
    records = (kind for kind in classes if is_record(kind) or (issubclass(kind, enum.Enum) and len(kind) > 0))
    return iter(sorted((kind for kind in records if not issubclass(kind, Actor)), key=kind_name))


def kind_name(kind: type) -> str:
    return "none" if kind is type(None) else dashed(kind.__name__)


def dashed(name: str) -> str:
    """`RequestVote` and `request_vote` become `request-vote`."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|_+", "-", name).strip("-").lower()


def distinct(names: list[str], plural: str) -> list[str]:
    for index, name in enumerate(names):
        if name in names[:index]:
            raise Invalid(f"two {plural} would be called {name}; rename one")
        if not re.fullmatch(r"[a-z][a-z0-9_-]*", name):
            raise Invalid(f"the names of {plural} begin with a letter, and have only a-z, 0-9 and _; rename {name}")
    return names


def first_line(documented: Any) -> str:
    """As a clause of a report: without the capital and the full stop."""
    line = inspect.cleandoc(documented.__doc__ or "").partition("\n")[0].removesuffix(".")
    return line[:1].lower() + line[1:] if line[1:2].islower() or line[1:2] == " " else line


@functools.cache
def sees_down(function: Any) -> bool:
    """Whether a property needs a second argument, for the nodes that are down."""
    parameters = signature(function).parameters.values()
    return [one.default is one.empty and one.kind is one.POSITIONAL_OR_KEYWORD for one in parameters].count(True) == 2


def describe_property(function: Any) -> dict[str, Any]:
    if function.__name__ == "<lambda>":
        raise Invalid("an invariant or an eventual property needs a name for reports; write it with def")
    try:
        signature(function).bind("nodes", *["down"] * sees_down(function))
    except TypeError:
        raise Invalid(
            f"{function.__name__} must take a dict of the nodes that are up, and may take one of those that are down"
        ) from None
    (name,) = distinct([dashed(function.__name__)], "checks")
    return {"name": name, "help": first_line(function) or name.replace("-", " "), "sees_down": sees_down(function)}


def describe_option(name: str, option: Option) -> dict[str, Any]:
    description = {**vars(option), "name": dashed(name)}
    if option.type in RANGES:
        lowest, highest = RANGES[option.type]
        if option.type == "float" and option.default < 0:
            lowest = -highest
        low = lowest if option.low is None else option.low
        high = max(highest, option.default) if option.high is None else option.high
        if not low <= option.default <= high:
            raise Invalid(f"the default of {name} is {option.default}, but its values are from {low} to {high}")
        if low < 0 and option.type != "float":
            raise Invalid(f"{name} cannot be negative; only an option with a float as its default can")
        description.update(low=type(lowest)(low), high=type(lowest)(high))
    return description
