"""The standard streams of a worker."""

from __future__ import annotations

import contextlib
import io
import os
import struct
import sys
from collections.abc import Callable
from marshal import dumps, loads
from typing import Any, NoReturn

from ._values import FORMAT
from .context import MONOTONIC_CLOCK, Context, signed_at

LENGTH = struct.Struct("<I")
#: The built-in module of an embedded worker (library.rs).
ENGINE = "_quorate_engine"


class Pipes:
    """Takes over standard input and output, so that the protocol cannot disturb them."""

    def __init__(self) -> None:
        self.read_into, self.write = io.FileIO(os.dup(0), "r").readinto, io.FileIO(os.dup(1), "w").write
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        self.buffer = memoryview(bytearray(1 << 16))
        self.content = self.buffer[LENGTH.size :]
        self.has_own_engine = ENGINE in sys.builtin_module_names
        self.leave: Callable[[int], NoReturn] = os._exit

    def converse(self, reply: Any) -> Any:
        """Like `exchange`, but ends the process once the command has no more requests."""
        with contextlib.suppress(EOFError):
            return self.exchange(reply)
        self.leave(0)

    def exchange(self, reply: Any) -> Any:
        """Sends a reply, and returns the next request. Raises `EOFError` if there is none."""
        data = dumps(reply, FORMAT)
        data = LENGTH.pack(len(data)) + data
        try:
            while (count := self.write(data)) < len(data):
                data = data[count:]
        except OSError:
            raise EOFError from None
        return self.receive()

    def prefer_own_engine(self) -> None:
        """If this process has an engine, all further requests come from it. It never asks the worker to keep them."""
        if self.has_own_engine:
            self.exchange = __import__(ENGINE).exchange  # type: ignore[method-assign]

    def last_request(self) -> bytes:
        return bytes(self.content[: LENGTH.unpack_from(self.buffer)[0]])

    def receive(self) -> Any:
        size = self.read_into(self.buffer) or raise_end_of_input()
        while size < LENGTH.size or size < LENGTH.size + LENGTH.unpack_from(self.buffer)[0]:
            if size == len(self.buffer):
                self.buffer = memoryview(bytearray(self.buffer) * 2)
                self.content = self.buffer[LENGTH.size :]
            size += self.read_into(self.buffer[size:]) or raise_end_of_input()
        return loads(self.content)


def raise_end_of_input() -> NoReturn:
    raise EOFError


class Output(io.TextIOBase):
    """Writes each line that a handler prints to standard error, with its node and that node's clock."""

    def __init__(self) -> None:
        self.ctx: Context | None = None
        self.is_quiet, self.unfinished = False, ""

    def write(self, text: str) -> int:
        *lines, self.unfinished = (self.unfinished + text).split("\n")
        if not self.is_quiet and lines:
            ctx, prefix = self.ctx, ""
            if ctx is not None and isinstance(ctx._inputs, bytes) and len(ctx._inputs) > MONOTONIC_CLOCK:
                prefix = f"n{ctx.node} at {signed_at(ctx._inputs, MONOTONIC_CLOCK)[0] / 1e9:.6f}s: "
            os.write(2, "".join(f"{prefix}{line}\n" for line in lines).encode(errors="replace"))
        return len(text)
