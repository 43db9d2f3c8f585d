"""Finds the command, turns Python values into its arguments, and runs it.

Every worker imports this module, and calls none of its functions. So they import the slower libraries themselves.
"""

import contextlib
import json
import os
import sys
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

#: The name of a built-in file, a path, or the keys of a file as a dict.
Source = str | os.PathLike[str] | Mapping[str, Any]

# Held, failed and undecided. These are results, and the output says which.
VERDICT_STATUSES = (0, 1, 3)

# These flags take a list as one value with commas.
JOINED_FLAGS = ("--nodes",)


class Error(Exception):
    """The command gave no result. `status` is its exit status: 2 for wrong input, 4 for a path that cannot be used."""

    def __init__(self, message: str, status: int) -> None:
        super().__init__(message, status)
        self.status = status

    def __str__(self) -> str:
        return str(self.args[0])


def executable() -> str:
    """The command that this module calls: `$QUORATE_COMMAND`, else the one in this package, else the one on the PATH."""
    if chosen := os.environ.get("QUORATE_COMMAND"):
        return chosen
    import shutil
    from importlib import metadata

    try:
        files = metadata.files("quorate-sim") or []
    except metadata.PackageNotFoundError:
        files = []
    packaged = (str(file.locate()) for file in files if file.name in ("quorate", "quorate.exe"))
    if found := next(packaged, None) or shutil.which("quorate"):
        return os.path.normpath(found)
    raise Error("cannot find the command quorate; install the wheel, or set QUORATE_COMMAND to its path", 4)


def temporary_folder() -> contextlib.AbstractContextManager[str]:
    import tempfile

    return tempfile.TemporaryDirectory()


def plain(value: Any) -> Any:
    """Converts paths, ranges, and the numbers and arrays of NumPy to the types of JSON."""
    if hasattr(value, "tolist"):
        return value.tolist()
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, range | tuple):
        return list(value)
    if isinstance(value, str | int | float | list):
        return value
    if isinstance(value, type):
        raise TypeError(f"a scenario cannot hold a class; pass protocol={{'NAME': {value.__name__}}}, and use NAME here")
    raise TypeError(f"a scenario cannot hold {value!r}; use numbers, strings such as '10ms', lists and dicts")


def toml_text(value: Any) -> str:
    """Writes a value as inline TOML."""
    value = plain(value)
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{toml_text(key)} = {toml_text(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(toml_text, value)) + "]"
    # A sweep stores every varied number as a float, and a key such as `nodes` takes only whole numbers.
    if isinstance(value, float) and value.is_integer() and abs(value) < 2**53:
        return str(int(value))
    return json.dumps(value, ensure_ascii=False)


def argument_text(value: Any) -> str:
    """Writes a value as on the command line, where a string needs no quotes."""
    value = plain(value)
    return value if isinstance(value, str) else toml_text(value)


def vary_text(values: Any) -> str:
    """Writes the values of one key: a string as it is, anything else as a list."""
    if isinstance(values, str) or not isinstance(values, Iterable):
        return argument_text(values)
    return ",".join(toml_text(value) if isinstance(value, str) and "," in value else argument_text(value) for value in values)


def flag_arguments(flags: Mapping[str, Any]) -> Iterator[str]:
    """`a_b=1` is `--a-b=1`, and `a=True` is `--a`. A list repeats the flag, and a dict repeats it with `KEY=VALUE`.

    A final underscore is dropped, so that `from_` stands for the keyword `from`.
    """
    for name, value in flags.items():
        flag = "--" + name.rstrip("_").replace("_", "-")
        if value is True:
            yield flag
        elif isinstance(value, Mapping):
            text = vary_text if name == "vary" else argument_text
            yield from (f"{flag}={key}={text(item)}" for key, item in value.items())
        elif isinstance(value, list | tuple | range) or getattr(value, "ndim", 0) > 0:
            items = [argument_text(item) for item in value]
            yield from (f"{flag}={item}" for item in ([",".join(items)] if flag in JOINED_FLAGS else items))
        elif value is not None and value is not False:
            yield f"{flag}={argument_text(value)}"


def call(subcommand: str, source: Source, flags: Mapping[str, Any]) -> str:
    """Runs a subcommand, and returns its standard output. Its warnings go to `sys.stderr`, which a notebook shows."""
    return call_with_status(subcommand, source, flags)[1]


def call_with_status(subcommand: str, source: Source, flags: Mapping[str, Any]) -> tuple[int, str]:
    import subprocess

    file, text = ("-", json.dumps(source, indent=1, default=plain)) if isinstance(source, Mapping) else (os.fspath(source), "")
    # A protocol in Python runs with the packages of this process.
    environment = {"QUORATE_PYTHON": sys.executable, **os.environ}
    with contextlib.ExitStack() as cleanup:
        if flags.get("protocol") is not None:
            from ._passing import pass_classes

            flags, variables = pass_classes(flags, cleanup.enter_context(temporary_folder()))
            environment |= variables
        arguments = [executable(), subcommand, *flag_arguments(flags), "--", file]
        ended = subprocess.run(arguments, input=text, capture_output=True, encoding="utf-8", env=environment, check=False)
    if ended.returncode not in VERDICT_STATUSES:
        raise Error(ended.stderr.strip() or f"quorate ended with status {ended.returncode}", ended.returncode)
    sys.stderr.write(ended.stderr)
    return ended.returncode, ended.stdout
