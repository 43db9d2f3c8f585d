"""The base class of a protocol, and what its body can declare: options, planted mistakes, facts and metrics."""

from __future__ import annotations

import string
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar, Literal, TypeVar, cast

if TYPE_CHECKING:
    from .context import Context

#: The objects that a protocol can offer to clients.
Offer = Literal[
    "nothing", "register", "key-value", "lists", "counter", "set", "broadcast", "locks", "jobs", "own",
    "consensus", "atomic-commit", "total-order",
]  # fmt: skip

#: A function of the nodes that are up, by their numbers. It fails by an assertion, or by returning False or the reason as a text.
Property = Callable[[dict[int, Any]], bool | str | None] | Callable[[dict[int, Any], dict[int, Any]], bool | str | None]

OptionValue = TypeVar("OptionValue", bool, int, float, str)


class Actor:
    """The state machine of one node. The first line of a subclass's docstring is the protocol's summary.

    A handler acts only through `ctx`, and keeps its state only in `self`. A crash loses `self`.
    """

    #: The object whose requests `on_request` gets.
    offers: ClassVar[Offer] = "nothing"
    #: The checks of the clients' history. None for those of the object, such as "linearizable".
    guarantees: ClassVar[Sequence[str] | None] = None
    #: What must hold after every handler.
    invariants: ClassVar[Sequence[Property]] = ()
    #: What must hold at the end of a run, unless a fault lasts until then.
    eventually: ClassVar[Sequence[Property]] = ()
    #: The faults that the nemesis's preset must leave out: "crashes", "loss", "duplicates", "delays" and "clock-jumps".
    not_tolerated: ClassVar[Sequence[str]] = ()
    #: The types of the messages that nodes send with and without work. They count as idle traffic, and not as the cost of updates.
    heartbeat_kinds: ClassVar[Sequence[type]] = ()
    #: The real seconds after which a handler that has not returned ends the run.
    handler_limit: ClassVar[float] = 5.0
    #: Whether nodes send nothing but heartbeats while they have no work. Retries after an answer then count as the cost of updates.
    #: None is the same as False.
    quiescent_protocol: ClassVar[bool | None] = None
    #: The nodes that a leader must reach in order to serve: "majority" or "none". It decides when a run is without a leader.
    quorum_of_leader: ClassVar[str | None] = None
    #: The attributes that measures can read and `[initial]` can set. A method `on_initial(ctx)` is called after they are set.
    declared_state: ClassVar[Sequence[str]]
    #: The class of the nodes of each role in the scenario's `[roles]`. Any other node is an object of this class.
    role_classes: ClassVar[Mapping[str, type[Actor]]]

    if TYPE_CHECKING:

        @staticmethod
        def count_client_values(data: Any) -> int:
            """How many clients' values a message or a record carries. Each then counts with `workload.value-size`."""

    def on_start(self, ctx: Context) -> None:
        """Called on a new object at the start, and after each restart."""

    def on_recover(self, ctx: Context, records: list[Any]) -> None:
        """Called right after `on_start` at a restart, with the records of the log that have survived, in order."""

    def on_message(self, ctx: Context, sender: int, message: Any) -> None:
        """Handles a copy of a message. Annotate `message` with the classes that nodes send: they are the kinds in reports."""

    def on_timer(self, ctx: Context, timer: Any) -> None:
        """Handles a timer, which is then no longer armed. `timer` is a copy of the value that armed it."""

    def on_request(self, ctx: Context, request: Any) -> None:
        """Handles a client's request. Answer it with `ctx.reply`, now or later."""

    def on_synced(self, ctx: Context, count: int) -> None:
        """Called when a forced write completes: the first `count` records of the log are now on disk."""

    def replicated_state(self) -> Any:
        """What the nodes must agree on. Defining this adds the check `converges`, and the metrics of convergence.

        For a broadcast, it must be the delivered messages: a set, or a list if their order matters.
        """

    def keeps_state(self) -> bool:
        """Whether this node has a replicated state now, and so counts for convergence."""
        return True

    def applied_requests(self) -> Iterable[int]:
        """The ids of the updates that the replicated state includes, or has overwritten.

        With this, every acknowledged update must reach every node, and reports show how it spread. A broadcast needs none.
        """
        return ()

    def summary(self) -> Mapping[str, str | int]:
        """What evidence and reports show of the node: at most one text, which is its role, and three whole numbers."""
        return {}


@dataclass(frozen=True)
class Option:
    """An option in the body of a class. Outside a run, instances see its default."""

    type: str
    default: Any
    help: str
    low: float | None = None
    high: float | None = None
    choices: Sequence[str] = ()

    def __get__(self, instance: object, owner: object = None) -> Any:
        return self.default


def option(
    default: OptionValue, help: str, *, low: float | None = None, high: float | None = None, choices: Sequence[str] = ()
) -> OptionValue:
    """Declares an option, which a scenario sets and a handler reads from `self`. The default gives its type."""
    kind = {bool: "flag", int: "integer", float: "float", str: "choice" if choices else "text"}.get(type(default))
    if kind is None:
        raise TypeError(f"the default of an option must be a bool, an int, a float or a str, not {default!r}")
    if choices and default not in choices or choices and kind != "choice":
        raise ValueError(f"choices must be texts, and the default {default!r} must be one of them")
    return cast(OptionValue, Option(kind, default, help, low, high, tuple(choices)))


def duration(default: float, help: str, *, low: float | None = None, high: float | None = None) -> float:
    """Declares an option in seconds, which a scenario writes as "150ms"."""
    if type(default) not in (int, float):
        raise TypeError(f"the default of a duration is a number of seconds, such as 0.15, not {default!r}")
    return cast(float, Option("duration", float(default), help, low, high))


@dataclass(frozen=True)
class Mistake:
    """A planted mistake in the body of a class."""

    help: str
    caught_by: str

    def __get__(self, instance: object, owner: object = None) -> bool:
        return False


def mistake(help: str, *, caught_by: str) -> bool:
    """Declares a deliberate bug, which the named check must catch. It is True in a scenario with `variant = "its-name"`."""
    return cast(bool, Mistake(help, caught_by))


class Fact:
    """An event that nodes announce with `ctx.fact`. Stories tell it, and faults can wait for it.

    `story` follows the node's name, as in "voted for {candidate}". A fact whose `leadership` "begins" lets faults name the "leader";
    its field `term`, if it has one, orders the leaders.
    """

    def __init__(self, story: str, *, leadership: Literal["begins", "ends"] | None = None) -> None:
        if leadership not in ("begins", "ends", None):
            raise ValueError(f'leadership must be "begins" or "ends", not {leadership!r}')
        parts = [
            (name, style or conversion) for _, name, style, conversion in string.Formatter().parse(story) if name is not None
        ]
        if not all(name.isidentifier() and not style for name, style in parts):
            raise ValueError(f"the braces of a story hold only names, such as {{term}}: {story!r}")
        self.story, self.leadership, self.fields = story, leadership, {name for name, _ in parts}


class Metric:
    """A quantity that nodes observe or wait for. Reports have its mean as own.NAME, and own.NAME_p99, _max and others."""

    def __init__(self, help: str, *, unit: Literal["", "s", "bytes"] = "") -> None:
        if unit not in ("", "s", "bytes"):
            raise ValueError(f'the unit of a metric must be "s", "bytes" or "", not {unit!r}')
        self.help, self.unit = help, unit
