"""Finds what this process has changed in the libraries of a class. A worker imports them anew, and so lacks those changes."""

from __future__ import annotations

import sys
import types
from collections.abc import Iterator
from typing import Any

from ._source import is_users

#: For a module and a name in it: where the function comes from, or the text of the constant.
Origins = dict[tuple[str, str], str]

PATCH = "a function of the user, or a mock"
#: Notebooks and test runners change these for their own ends.
IGNORED = {"quorate", "cloudpickle", "builtins", "sys", "__main__", "_pytest", "pytest", "unittest", "IPython"}


class Uses:
    """The packages and names that pickled objects mention."""

    def __init__(self) -> None:
        self.packages: set[str] = set()
        self.names: set[str] = set()

    def note(self, value: Any) -> None:
        if isinstance(value, types.CodeType):
            self.names.update(value.co_names)
            for constant in value.co_consts:
                self.note(constant)
        elif isinstance(value, types.ModuleType | types.FunctionType | type):
            module = value.__name__ if isinstance(value, types.ModuleType) else value.__module__
            self.packages.add(str(module).partition(".")[0])

    def origins(self) -> Origins:
        packages, found = (self.packages | self.names) - IGNORED, {}
        for path, module in list(sys.modules.items()):
            package = path.partition(".")[0]
            if package in packages and type(module) is types.ModuleType and not is_users(vars(module).get("__file__")):
                for name, origin in origins_in(module):
                    is_named = name.rpartition(".")[2] in self.names
                    is_setting = name.rpartition(".")[2].isupper() and not name.startswith("_")
                    if is_named or (package not in sys.stdlib_module_names and (origin == PATCH or is_setting)):
                        found[path, name] = origin
        return found


def origins_in(module: types.ModuleType) -> Iterator[tuple[str, str]]:
    for name, value in list(vars(module).items()):
        is_class = issubclass(type(value), type) and vars(value).get("__module__") == module.__name__
        members = [(f"{name}.{inner}", member) for inner, member in vars(value).items()] if is_class else [(name, value)]
        yield from ((label, origin) for label, member in members if (origin := origin_of(member)))


def origin_of(value: Any) -> str | None:
    kind = type(value)
    if kind in (staticmethod, classmethod):
        return origin_of(value.__func__)
    if kind is types.FunctionType:
        file = value.__code__.co_filename
        is_own = value.__globals__.get("__name__") == "__main__" or (is_users(file) and not file.startswith("<"))
        return None if file == "<quorate>" else PATCH if is_own or "mock" in vars(value) else value.__code__.co_name
    if kind is types.BuiltinFunctionType:
        return str(value.__name__)
    if kind in (bool, int, float, str):
        return repr(value)
    return PATCH if kind.__module__ == "unittest.mock" else None


def missed_patches(origins: Origins) -> Iterator[str]:
    """Compares the libraries of a worker with those of the process that has passed the class."""
    own = {path: dict(origins_in(sys.modules[path])) for path in {path for path, _ in origins} if path in sys.modules}
    for (path, name), origin in origins.items():
        if own.get(path, {}).get(name, None if origin == PATCH else origin) != origin:
            yield f"the run does not see that {path}.{name} is patched; patch it within the handler that uses it"
