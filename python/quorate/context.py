"""What a handler can read and do. Each action becomes an effect, which the engine applies when the handler has returned."""

from __future__ import annotations

import bisect
import math
import operator
import random
import struct
import types
from collections.abc import Callable, Iterable, Mapping, Sequence
from marshal import dumps
from typing import TYPE_CHECKING, Any, NoReturn, overload

from ._equality import Formless, encode_form
from ._values import FORMAT, brief, encode, flatten, is_array
from .operations import Acquire, CompareAndSet, Contains, Operation, Propose, Read, Release, Request, Transaction

if TYPE_CHECKING:
    from ._declaration import Declaration
    from .actor import Fact, Metric

# The codes of effects, as in effects.rs.
SEND, BROADCAST, MULTICAST, REPLY, REFUSE, REDIRECT, SET_TIMER, CANCEL_TIMER, APPEND, SYNC, HALT, FACT, OBSERVE = range(13)
STATE, APPLIED, CHOSE, ASK_CHOICE, ASK_FRACTION, ASK_CLOCKS, BECAME, VIOLATED, RAISED, REFUSED, ANSWER, EVENTUALLY = range(13, 25)
HOLDS, RESEND, CHANGED, LEFT_OUT, ASK_INPUTS, ASK_TERMINAL, START_WAIT, FINISH_WAIT, CANCEL_WAIT = range(25, 34)
DECIDE, VOTE, END_TRANSACTION, DELIVER, CANCEL_SEND = range(34, 39)

# The inputs of an event are words: the restarts with the length of the inbox above them, the two clocks, and the next draws.
WALL_CLOCK, MONOTONIC_CLOCK, FIRST_DRAW = 8, 16, 24
unsigned_at, signed_at = struct.Struct("<Q").unpack_from, struct.Struct("<q").unpack_from

NUMBER_LIMIT = 2**63
FRACTIONS = 2**53
#: A search answers each draw with an extreme, with which a loop that rejects draws may never end.
SEARCHED_DRAWS_MAX = 1000

#: For the requests that have an answer, its description and its form: `i` is an integer, `n` one from 0, `p` one from 1, `b` a bool,
#: `?` None or what follows, and `[` a list of what follows.
ANSWERS: dict[tuple[str, type], tuple[str, str]] = {
    ("register", Read): ("the value, or None", "?n"),
    ("key-value", Read): ("the value, or None", "?n"),
    ("key-value", CompareAndSet): ("True or False", "b"),
    ("key-value", Transaction): ("a list with the value or None of each read", "[?n"),
    ("lists", Read): ("the list", "[n"),
    ("lists", Transaction): ("a list with the list of each read", "[[n"),
    ("counter", Read): ("the sum", "i"),
    ("set", Contains): ("True or False", "b"),
    ("broadcast", Read): ("the delivered messages", "[n"),
    ("consensus", Propose): ("the chosen value", "n"),
    ("locks", Acquire): ("a token above 0, or None", "?p"),
    ("locks", Release): ("True or False", "b"),
}


class Refusal(BaseException):
    """The protocol does what no run can have a result with. A handler's `except Exception` does not catch this."""


class Context:
    """A handler's view of the simulator. Times are in seconds, and nodes are the numbers from 0."""

    #: The node whose handler runs.
    node: int
    #: The number of nodes.
    nodes: int
    #: The methods of the module `random`, with the node's own seeded stream.
    random: random.Random

    def __init__(self, declaration: Declaration, ask: Callable[[], tuple[int, bytes]]) -> None:
        self.node, self.nodes, self.random = 0, 0, SeededRandom(self)
        self._declaration, self._kinds, self._ask = declaration, declaration.kinds, ask
        counter = declaration.count_values
        self._encode: Callable[[Any], object] = encode if counter is None else lambda data: encode_counted(data, counter(data))
        self._effects: list[tuple[Any, ...]] = []
        self._inputs, self._next_draw, self._question_count = b"", FIRST_DRAW, 0
        self._is_search = False
        self._roles: Mapping[str, Sequence[int]] = {}
        self._role_of: dict[int, str] = {}
        self._region_of: Mapping[int, str] = {}
        self._neighbours: dict[int, Sequence[int] | None] = {}
        #: The id and the class of each request that a client has sent. On the paths of a search, an id may have several.
        self._requests: set[tuple[int, type]] = set()

    def __deepcopy__(self, memo: object) -> Context:
        return self

    @property
    def others(self) -> Sequence[int]:
        """All other nodes."""
        return Others(self.node, self.nodes)

    @property
    def neighbours(self) -> Sequence[int]:
        """The nodes with a direct link to this one. In a full mesh, these are all others."""
        neighbours = self._neighbours.get(self.node)
        return Others(self.node, self.nodes) if neighbours is None else neighbours

    @property
    def majority(self) -> int:
        """The smallest number of nodes that is more than half."""
        return self.nodes // 2 + 1

    @property
    def role(self) -> str | None:
        """This node's role in the scenario's `[roles]`."""
        return self._role_of.get(self.node)

    def nodes_of(self, role: str) -> Sequence[int]:
        """The nodes of a role, whether up or down."""
        if role not in self._roles:
            raise ValueError(f"the scenario has no role {role!r}; add it under [roles], such as {role} = 0")
        return self._roles[role]

    def region_of(self, node: int) -> str | None:
        """The name of a node's region in the scenario, without its zone."""
        return self._region_of.get(self._node(node))

    @property
    def inbox(self) -> int:
        """The messages and requests that wait behind this event. Always 0 without `hosts.service`, and in a search."""
        word: int = unsigned_at(self._inputs)[0]
        return word >> 32

    @property
    def restarts(self) -> int:
        """How often this node has restarted."""
        word: int = unsigned_at(self._inputs)[0]
        return word & 0xFFFF_FFFF

    def send(self, to: int, message: Any) -> None:
        """Sends a copy of the message. One to the node itself is free, immediate and never lost."""
        if type(to) is not int or not 0 <= to < self.nodes:
            to = self._node(to)
        self._effects.append((SEND, to, self._kinds[type(message)], self._encode(message)))

    def resend(self, to: int, message: Any) -> None:
        """Like `send`, for content that this node has sent before. Reports count the message and its answer as retries."""
        self._effects.append((RESEND, self._node(to), self._kinds[type(message)], self._encode(message)))

    def cancel_send(self, to: int, message: Any) -> None:
        """Withdraws an equal message for `to`, if it still waits in a TCP connection and none of its bytes has been sent."""
        self._effects.append((CANCEL_SEND, self._node(to), self._kinds[type(message)], self._encode(message)))

    def broadcast(self, message: Any) -> None:
        """Sends the message to all other nodes."""
        self._effects.append((BROADCAST, self._kinds[type(message)], self._encode(message)))

    def multicast(self, to: Iterable[int], message: Any) -> None:
        """Sends the message to these nodes, and also to this node if it is among them."""
        nodes = sorted(set(map(self._node, to)))
        self._effects.append((MULTICAST, nodes, self._kinds[type(message)], self._encode(message)))
        if self.node in nodes:
            self.send(self.node, message)

    def set_timer(self, timer: Any, delay: float, latest: float | None = None) -> None:
        """Arms a timer, which is any plain data, or moves an equal one. With `latest`, the delay is drawn between the two."""
        if not self._declaration.has_timers:
            raise TypeError("the class sets a timer, but has no method on_timer(self, ctx, timer)")
        high = delay if latest is None else latest
        try:
            is_valid = 0 <= delay <= high < 9e9
        except TypeError:
            is_valid = False
        if not is_valid:
            wanted = "a number of seconds from 0" if latest is None else f"a number of seconds from 0 to the latest, {latest}"
            raise ValueError(f"the delay of a timer must be {wanted}, not {delay!r}")
        low = round(delay * 1e9) or int(delay > 0)
        high = low if latest is None else round(high * 1e9) or int(high > 0)
        self._effects.append((SET_TIMER, timer if type(timer) is str else encode_timer(timer), low, high))

    def cancel_timer(self, timer: Any) -> None:
        """Disarms the timer that is equal to this one, if it is armed."""
        self._effects.append((CANCEL_TIMER, timer if type(timer) is str else encode_timer(timer)))

    def wall_clock(self) -> float:
        """The node's wall clock, which is 0 at the start if it is right. It may have an offset, drift, and jump back."""
        return self._clock(WALL_CLOCK) / 1e9

    def monotonic_clock(self) -> float:
        """The node's monotonic clock. It may drift, but never jumps."""
        return self._clock(MONOTONIC_CLOCK) / 1e9

    def wall_clock_ns(self) -> int:
        """The wall clock in whole nanoseconds, whose differences are exact."""
        return self._clock(WALL_CLOCK)

    def monotonic_clock_ns(self) -> int:
        """The monotonic clock in whole nanoseconds, whose differences are exact."""
        return self._clock(MONOTONIC_CLOCK)

    def choose(self, count: int) -> int:
        """A random number below `count`. A search tries every one."""
        if type(count) is not int:
            count = operator.index(count)
        if not 0 < count < NUMBER_LIMIT:
            raise ValueError(f"a choice needs from 1 to 2**63 - 1 alternatives, not {count}")
        if self._next_draw < len(self._inputs):
            # The engine's own mapping of a draw. It alone knows the rare case in which a draw may be rejected.
            product: int = unsigned_at(self._inputs, self._next_draw)[0] * count
            if product & 0xFFFF_FFFF_FFFF_FFFF >= count:
                self._next_draw += 8
                self._effects.append((CHOSE, count))
                return product >> 64
        return self._question(ASK_CHOICE, count)

    def chance(self, probability: float) -> bool:
        """True with this probability. A search tries each possible answer."""
        if not 0 <= probability <= 1:
            raise ValueError(f"a probability is between 0 and 1, not {probability}")
        drawn = self._question(ASK_FRACTION, 0, FRACTIONS - 1) if self._is_search else self.choose(FRACTIONS)
        return drawn / FRACTIONS < probability

    def save(self, record: Any) -> None:
        """Appends a record to the log, and forces it to disk. All that the node sends and answers from now on waits for that."""
        self._append(record, True)

    def append(self, record: Any) -> None:
        """Appends a record to the log. A crash may lose it until a `sync` has completed."""
        self._append(record, False)

    def sync(self) -> None:
        """Forces the log to disk. `on_synced` follows, and nothing waits for it."""
        self._effects.append((SYNC,))

    def send_when_durable(self, to: int, message: Any) -> None:
        """Forces the log to disk, and then sends the message. Nothing else waits. Sent to the node itself, it is a callback."""
        self._effects.append((SYNC, self._node(to), self._kinds[type(message)], self._encode(message)))

    def reply(self, request: Request, answer: Any = None) -> None:
        """Answers a client. The class of the request says which answer it needs, if any."""
        wanted, form = ANSWERS.get((self._declaration.offers, type(request)), ("no answer", "?"))
        number, plain = self._operation(request), flatten(answer.tolist() if is_array(type(answer)) else answer)
        is_right = type(request) is Operation or has_form(plain, form)
        if is_right and isinstance(request, Transaction):
            is_right = len(plain) == sum(isinstance(step, Read) for step in request.steps)
        if not is_right:
            raise TypeError(f"the reply to {request} needs {wanted}, not {brief(answer)}")
        self._effects.append((REPLY, number, type(request).__name__, plain))

    def refuse(self, request: Request) -> None:
        """Tells a client that its request has not taken effect, and never will."""
        self._effects.append((REFUSE, self._operation(request)))

    def redirect(self, request: Request, to: int) -> None:
        """Tells a client to ask another node."""
        self._effects.append((REDIRECT, self._operation(request), self._node(to)))

    def decide(self, key: int, value: int) -> None:
        """Announces this node's decision in an instance of consensus. Like a message, the announcement waits for `save`."""
        if self._number(key) >> 32:
            raise ValueError(f"{key} is no key of a request")
        self._step("consensus", DECIDE, key, self._number(value))

    def vote(self, transaction: int, yes: bool) -> None:
        """Announces this node's vote on a transaction."""
        self._step("atomic-commit", VOTE, transaction, bool(yes))

    def commit(self, transaction: int) -> None:
        """Announces that this node has committed a transaction."""
        self._step("atomic-commit", END_TRANSACTION, transaction, True)

    def abort(self, transaction: int) -> None:
        """Announces that this node has aborted a transaction."""
        self._step("atomic-commit", END_TRANSACTION, transaction, False)

    def deliver(self, position: int, message: int) -> None:
        """Announces that this node has delivered a message at a position of the total order, counted from 0."""
        self._step("total-order", DELIVER, position, self._number(message))

    def _step(self, offer: str, code: int, subject: int, content: int) -> None:
        if self._declaration.offers != offer:
            raise TypeError(f'this step needs offers = "{offer}", but the class offers {self._declaration.offers}')
        self._effects.append((code, self._number(subject), content))

    def _number(self, number: Any) -> int:
        plain: int = flatten(number)
        if not has_form(plain, "n"):
            raise TypeError(f"a step takes whole numbers from 0, such as the fields of a request, not {brief(number)}")
        return plain

    def fact(self, fact: Fact, /, **fields: Any) -> None:
        """Announces a fact that the class declares. No message is sent."""
        if fact not in self._declaration.facts:
            raise TypeError('ctx.fact needs a Fact from the body of the class, such as voted = Fact("voted for {candidate}")')
        index, name = self._declaration.facts[fact]
        if missing := sorted(fact.fields - fields.keys()):
            raise TypeError(f"the story of this fact needs {', '.join(missing)}, as in ctx.fact(…, {missing[0]}=1)")
        term = flatten(fields.get("term", 0)) if fact.leadership == "begins" else 0
        if not has_form(term, "n"):
            raise TypeError(f"the term of a leader is a whole number from 0, not {brief(term)}")
        record: Any = (..., " ".join([name, *fields]), *map(flatten, fields.values()))
        self._effects.append((FACT, index, dumps(record, FORMAT), term))

    def observe(self, metric: Metric, value: float) -> None:
        """Records one value of a metric that the class declares."""
        if metric not in self._declaration.metrics:
            raise TypeError('ctx.observe needs a Metric from the body of the class, such as wait = Metric("the wait", unit="s")')
        if not 0 <= value < 1e290:
            raise ValueError(f"an observed value must be finite and at least 0, not {value}")
        self._effects.append((OBSERVE, self._declaration.metrics[metric], float(value)))

    def start_wait(self, metric: Metric, key: Any) -> None:
        """Starts to time something, unless a wait with an equal key is under way. Reports say if waits outlast the run."""
        self._wait(START_WAIT, metric, key)

    def finish_wait(self, metric: Metric, key: Any) -> None:
        """Ends the wait that any node has started with an equal key, and observes its length. Does nothing without one."""
        self._wait(FINISH_WAIT, metric, key)

    def cancel_wait(self, metric: Metric, key: Any) -> None:
        """Forgets a wait whose event is no longer due, such as that of a refused job."""
        self._wait(CANCEL_WAIT, metric, key)

    def _wait(self, code: int, metric: Metric, key: Any) -> None:
        if metric not in self._declaration.metrics or metric.unit != "s":
            raise TypeError('a wait needs a Metric in seconds from the body of the class, such as lag = Metric("the lag", unit="s")')
        self._effects.append((code, self._declaration.metrics[metric], key if type(key) is str else encode_timer(key)))

    def halt(self) -> None:
        """Stops the node as a crash does. What the handler asks for after this is discarded."""
        self._effects.append((HALT,))

    def _append(self, record: Any, is_saved: bool) -> None:
        if not self._declaration.has_log:
            raise TypeError("the class writes to its log, but has no method on_recover(self, ctx, records) that reads it")
        self._effects.append((APPEND, self._encode(record), is_saved))

    def _node(self, node: Any) -> int:
        if isinstance(node, bool) or not hasattr(node, "__index__") or not 0 <= node < self.nodes:
            raise ValueError(f"there is no node {brief(node)}; the nodes are the numbers from 0 to {self.nodes - 1}")
        return operator.index(node)

    def _operation(self, request: Request) -> int:
        if not isinstance(request, Request) or (request.id, type(request)) not in self._requests:
            raise TypeError(f"no client has sent {brief(request)}; pass the request that on_request got")
        return request.id

    def _clock(self, position: int) -> int:
        if len(self._inputs) <= position:
            self._question(ASK_CLOCKS)
        nanos: int = signed_at(self._inputs, position)[0]
        return nanos

    def _question(self, *question: int) -> int:
        self._question_count += 1
        if self._is_search and self._question_count > SEARCHED_DRAWS_MAX:
            raise Refusal(
                f"a search cannot try a handler that draws more than {SEARCHED_DRAWS_MAX} times; avoid loops that draw again"
            )
        self._effects.append(question)
        answer, self._inputs = self._ask()
        self._effects.clear()
        self._next_draw = FIRST_DRAW
        return answer


def encode_counted(data: Any, value_count: object) -> tuple[bytes, int]:
    if not isinstance(value_count, int) or not 0 <= value_count < 1 << 32:
        raise TypeError(f"count_client_values must return a whole number from 0, but gave {brief(value_count)} for {brief(data)}")
    return encode(data), int(value_count)


def encode_timer(timer: Any) -> tuple[bytes, bytes]:
    """What is the same for equal timers, and the value."""
    try:
        return encode_form(timer), encode(timer)
    except Formless:
        raise TypeError(f"a timer must be equal to another exactly if its parts are, unlike {brief(timer)}") from None


def has_form(value: Any, form: str) -> bool:
    """See `ANSWERS`."""
    head, rest = form[:1], form[1:]
    if head == "?":
        return value is None or has_form(value, rest)
    if head == "[":
        return isinstance(value, list | tuple | set | frozenset) and all(has_form(item, rest) for item in value)
    if head == "b":
        return type(value) is bool
    lowest = {"i": -NUMBER_LIMIT, "n": 0, "p": 1}.get(head)
    return lowest is not None and type(value) is int and lowest <= value < NUMBER_LIMIT


class Others(Sequence[int]):
    """All nodes but one, without the memory of a list."""

    def __init__(self, node: int, nodes: int) -> None:
        self._node, self._count = node, nodes - 1

    def __len__(self) -> int:
        return self._count

    @overload
    def __getitem__(self, index: int) -> int: ...

    @overload
    def __getitem__(self, index: slice) -> Sequence[int]: ...

    def __getitem__(self, index: int | slice) -> int | Sequence[int]:
        if isinstance(index, slice):
            return list(self)[index]
        index = range(self._count)[index]
        return index + (index >= self._node)

    def __iter__(self) -> Any:
        yield from range(self._node)
        yield from range(self._node + 1, self._count + 1)

    def __repr__(self) -> str:
        return repr(list(self))


class SeededRandom(random.Random):
    """Takes all chance from the engine, and so has no state that two nodes could share."""

    def __new__(cls, ctx: Context) -> SeededRandom:  # noqa: PYI034
        return super().__new__(cls)

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._choose = ctx.choose

    def __deepcopy__(self, memo: object) -> SeededRandom:
        return self

    def seed(self, *arguments: Any, **keywords: Any) -> NoReturn:
        raise TypeError("ctx.random follows the seed of the run; set that in the scenario, or with --seed")

    def random(self) -> float:
        return (self._ctx._question(ASK_FRACTION) if self._ctx._is_search else self._choose(FRACTIONS)) / FRACTIONS

    def choices(self, population: Any, weights: Any = None, *, cum_weights: Any = None, k: int = 1) -> list[Any]:
        """A search tries the first fraction that leads to each element."""
        if not self._ctx._is_search or k <= 0:
            return super().choices(population, weights, cum_weights=cum_weights, k=k)
        weights = None if weights is None else list(weights)

        def index_at(numerator: int) -> int:
            fixed: Any = types.SimpleNamespace(random=lambda: numerator / FRACTIONS)
            return random.Random.choices(fixed, range(len(population)), weights, cum_weights=cum_weights)[0]

        tried = [0]
        while (first := bisect.bisect(range(FRACTIONS), index_at(tried[-1]), tried[-1], key=index_at)) < FRACTIONS:
            tried.append(first)
        return [population[index_at(self._ctx._question(ASK_FRACTION, *tried))] for _ in range(k)]

    def getrandbits(self, k: int, /) -> int:
        return sum(self._choose(1 << min(62, k - shift)) << shift for shift in range(0, k, 62))

    def _randbelow(self, count: int) -> int:
        if count == 0:
            raise IndexError("cannot choose from an empty sequence")
        return self._choose(count) if count < NUMBER_LIMIT else self.getrandbits(count.bit_length() + 64) % count

    def gauss(self, mu: float = 0.0, sigma: float = 1.0) -> float:
        """The inherited method keeps a second value for the next caller."""
        return mu + sigma * math.cos(math.tau * self.random()) * math.sqrt(-2 * math.log(1 - self.random()))

    normalvariate = gauss
