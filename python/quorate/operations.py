"""The requests of clients. A class gets those of the object that it `offers`, and answers each with `ctx.reply`.

A request is plain data, so messages, records and the node's state may hold it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Request:
    #: Unique within a run. A client that retries uses the same id.
    id: int


@dataclass(frozen=True)
class Read(Request):
    """Answer with the register's value or None, the list, the counter's sum, or all delivered messages."""

    key: int


@dataclass(frozen=True)
class Write(Request):
    """Sets a register, or appends to a list. No two writes have the same value."""

    key: int
    value: int


@dataclass(frozen=True)
class CompareAndSet(Request):
    """Sets a register if it holds `expected`. Answer whether it did."""

    key: int
    expected: int | None
    value: int


@dataclass(frozen=True)
class Transaction(Request):
    """Performs all steps atomically. Answer with a list of what the reads found."""

    steps: tuple[Read | Write, ...]


@dataclass(frozen=True)
class Add(Request):
    """Adds to a counter."""

    key: int
    amount: int


@dataclass(frozen=True)
class Insert(Request):
    """Adds an element to the set."""

    element: int


@dataclass(frozen=True)
class Remove(Request):
    """Removes an element from the set."""

    element: int


@dataclass(frozen=True)
class Contains(Request):
    """Answer whether the set has the element."""

    element: int


@dataclass(frozen=True)
class Broadcast(Request):
    """Asks that every node deliver the message. No two broadcasts have the same message."""

    message: int


@dataclass(frozen=True)
class Acquire(Request):
    """Answer with a fencing token above all earlier ones, or with None if another owner has the lock."""

    key: int
    owner: int


@dataclass(frozen=True)
class Release(Request):
    """Answer whether the owner had the lock with this token."""

    key: int
    owner: int
    token: int


@dataclass(frozen=True)
class Job(Request):
    """Asks only to be served."""

    key: int
    size: int


@dataclass(frozen=True)
class Operation(Request):
    """One of the scenario's own operations. Answer with any plain data."""

    type: str
    body: dict[str, Any] = field(hash=False)


@dataclass(frozen=True)
class Propose(Request):
    """Proposes a value for one instance of consensus. Answer with the chosen value."""

    key: int
    value: int


@dataclass(frozen=True)
class CommitRequest(Request):
    """Asks all nodes to commit a transaction. Reply if it commits, and refuse if it aborts."""

    transaction: int
