"""Keeps the system's randomness out of a run. A generator may be created without a seed, since that is also how one is copied."""

from __future__ import annotations

import os
import random
import sys
from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

from ._guards import Guards, replace
from .context import Refusal

USE_RANDOM = "does not follow the seed; use ctx.random, which has the methods of the module random"
#: All other methods of a generator call these.
SOURCES = ("random", "getrandbits")
#: The state of a generator that still lacks its seed. A copy of that state lacks it too.
UNSEEDED = (random.Random.VERSION, (1,) * 625, None)


class Entropy:
    def __init__(self, guards: Guards) -> None:
        self.guards = guards
        #: Returns a number that follows the seed of the run.
        self.draw_seed: Callable[[], int] = int
        for name in random.__all__:
            if not isinstance(getattr(random, name), type):
                replace(random, name, partial(self.refuse, f"random.{name}()"))
        of_system = partial(self.refuse, "the system's randomness (os.urandom, uuid4, secrets)")
        for module in (os, sys.modules[os.name]):
            replace(module, "urandom", of_system)
            replace(module, "getrandom", of_system)
        replace(random, "_urandom", of_system)
        self.guard_generators(random.Random)
        guards.on_import("numpy.random.bit_generator", self.guard_numpy)

    def refuse(self, source: str, original: Any, /, *arguments: Any, **keywords: Any) -> Any:
        if self.guards.applies():
            raise Refusal(f"{source} {USE_RANDOM}")
        return original(*arguments, **keywords)

    def guard_generators(self, kind: Any) -> None:
        real_seed, real_setstate = kind.seed, kind.setstate

        def seed(generator: Any, a: Any = None, version: int = 2) -> None:
            if a is None and self.guards.applies():
                if all(getattr(type(generator), name) is getattr(kind, name) for name in SOURCES):
                    setstate(generator, UNSEEDED)
                    return
                # The draws of this subclass may not need a seed at all.
                a = self.draw_seed()
            real_seed(generator, a, version)
            allow_draws(generator)

        def setstate(generator: Any, state: Any) -> None:
            real_setstate(generator, state)
            if state == UNSEEDED:
                vars(generator).update({name: partial(draw_if_seeded, generator, name) for name in SOURCES})
            else:
                allow_draws(generator)

        kind.seed, kind.setstate = seed, setstate

    def guard_numpy(self, module: ModuleType) -> None:
        """NumPy takes entropy even for a generator whose state it then overwrites, and its draws cannot be intercepted."""
        replace(module, "randbits", lambda original, count: self.draw_seed() if self.guards.applies() else original(count))


def is_withheld(generator: Any, source: str) -> bool:
    return getattr(getattr(generator, source), "func", None) is draw_if_seeded


def allow_draws(generator: Any) -> None:
    for source in SOURCES:
        if is_withheld(generator, source):
            delattr(generator, source)


def draw_if_seeded(generator: Any, source: str, *arguments: Any) -> Any:
    """The caller may have kept the method from before the seed."""
    if is_withheld(generator, source):
        raise Refusal(f"random.Random() without a seed {USE_RANDOM}")
    return getattr(generator, source)(*arguments)
