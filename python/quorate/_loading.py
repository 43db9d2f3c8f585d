"""Finds the class of a scenario, in a file or among those that the module `quorate` has passed; and words its tracebacks."""

from __future__ import annotations

import difflib
import importlib.machinery
import importlib.util
import inspect
import linecache
import os
import sys
import types
import zlib
from collections.abc import Iterable
from typing import Any

from ._clocks import USE_CLOCKS
from ._declaration import Declaration, Invalid, annotated_messages, classes_of_nodes
from ._globals import content, fingerprint
from ._source import find_clock_of_numpy, is_conjunction, is_users, misleading_patterns, resolve_lazy_imports
from ._vacuity import lacks_final_return, refuse_vacuous
from ._values import SHAPES, warn, without_addresses
from .actor import Actor
from .context import Context

#: The variable with the path of the pickled classes of `protocol=`.
CLASSES_VARIABLE = "QUORATE_CLASSES"

#: The variable with the path of a submission that is a single file, whose neighbours belong to other students.
LONE_FILE_VARIABLE = "QUORATE_LONE_FILE"

FRAMES_MAX = 8


def load(
    name: str, invariants_file: str | None, *, warns: bool
) -> tuple[Declaration, list[dict[str, Any]], dict[str, Any] | None]:
    """`name` is `FILE:CLASS`, `FILE` or `CLASS`. Also returns the namespaces of the user's modules, and that of the invariants."""
    earlier_modules = set(sys.modules)
    if is_passed(name):
        actor, messages = unpickle(name, warns=warns)
    else:
        file, class_name = split_name(name)
        actor = find_class(vars(import_file(file)), file, class_name)
        messages = list(map(annotated_messages, classes_of_nodes(actor)))
    of_invariants = None if invariants_file is None else add_properties(actor, invariants_file)
    modules = [module for name, module in sys.modules.items() if name not in earlier_modules]
    namespaces = [vars(module) for module in modules if is_users(getattr(module, "__file__", None))]
    declaration, files = Declaration(actor, messages), {}
    for base in (base for one in declaration.classes for base in one.__mro__):
        methods = [inspect.unwrap(value) for value in vars(base).values() if inspect.isfunction(value) and base is not Actor]
        namespaces += [method.__globals__ for method in methods if method.__globals__.get("__name__") == base.__module__]
        files.update({method.__code__.co_filename: method.__globals__ for method in methods})
    for file in dict.fromkeys([*files, *files_of(namespaces)]):
        if call := find_clock_of_numpy(file):
            raise Invalid(f"{call} {USE_CLOCKS}")
    claims = [*actor.invariants, *actor.eventually]
    refuse_vacuous(claims, namespaces)
    # This also reads the sources once for all runs.
    for claim in claims:
        is_conjunction(claim)
        lacks_final_return(claim)
    if warns:
        for text in (text for file, namespace in files.items() for text in misleading_patterns(file, namespace)):
            warn(text)
    return declaration, list({id(namespace): namespace for namespace in namespaces}.values()), of_invariants


def split_name(name: str) -> tuple[str, str]:
    """The file, and the class or else an empty text."""
    file, _, class_name = name.rpartition(":")
    return (file, class_name) if class_name.isidentifier() else (name, "")


def add_properties(actor: Any, file: str) -> dict[str, Any]:
    """Gives the class the `invariants` and `eventually` of the scenario's file, beside its own. Returns the file's namespace."""
    if not os.path.isfile(file):
        raise Invalid(f"there is no file {file}; the path of invariants starts where that of the class does")
    namespace: dict[str, Any] = vars(import_file(file))
    if not namespace.get("invariants") and not namespace.get("eventually"):
        raise Invalid(
            f"{file} lists no function; end it with a line such as invariants = [one_leader] or eventually = [all_agree]"
        )
    for setting in ("invariants", "eventually"):
        own, added = getattr(actor, setting), namespace.get(setting, ())
        if not isinstance(own, list | tuple) or not isinstance(added, list | tuple):
            raise Invalid(f"{setting} must be a list or a tuple of functions, in the class and in {file}")
        setattr(actor, setting, (*own, *added))
    return namespace


def import_file(file: str) -> Any:
    path = os.path.abspath(file)
    if not os.path.isfile(path):
        raise Invalid(f'there is no file {file}; write python = "FILE.py:CLASS", with a path from the folder of the scenario')
    if os.path.realpath(path) != os.path.realpath(os.environ.get(LONE_FILE_VARIABLE, "")):
        sys.path.insert(0, os.path.dirname(path))
    name = os.path.splitext(os.path.basename(path))[0]
    if name in sys.modules or name in sys.stdlib_module_names:
        name += "_protocol"
    loader = importlib.machinery.SourceFileLoader(name, path)
    spec = importlib.util.spec_from_loader(name, loader)
    assert spec is not None
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    # A cached bytecode file would hide an edit of the same size within the same second.
    exec(loader.source_to_code(loader.get_data(path), path), vars(module))  # noqa: S102
    resolve_lazy_imports()
    return module


def find_class(namespace: dict[str, Any], file: str, name: str) -> Any:
    actors = {name: value for name, value in namespace.items() if isinstance(value, type) and Actor in value.__mro__[1:]}
    if not name and (whole := {key: one for key, one in actors.items() if hasattr(one, "role_classes")}):
        actors = whole
    if name in actors or (not name and len(actors) == 1):
        return actors[name or next(iter(actors))]
    if name in namespace:
        raise Invalid(f"{name} must be a subclass of quorate.Actor")
    if not actors:
        raise Invalid(f"{file} has no subclass of quorate.Actor")
    problem = f"{file} has no class {name}" if name else f"{file} has several protocols"
    raise Invalid(f"{problem}; write one of: {', '.join(f'{file}:{other}' for other in actors)}")


def unpickle(name: str, *, warns: bool) -> Any:
    import pickle

    from ._patches import missed_patches

    classes = {}
    if path := os.environ.get(CLASSES_VARIABLE):
        with open(path, "rb") as file:
            folders, sources, classes = pickle.load(file)
        sys.path += [folder for folder in folders if folder not in sys.path]
        linecache.cache.update(sources)
    if name not in classes:
        raise Invalid(f'{name} names no file; write python = "FILE.py:CLASS", or pass the class to quorate.command as protocol=')
    data, origins = classes[name]
    content = pickle.loads(data)
    resolve_lazy_imports()
    for text in missed_patches(origins if warns else {}):
        warn(text)
    return content


def files_of(namespaces: list[dict[str, Any]]) -> list[str]:
    return list(filter(os.path.isfile, (str(namespace.get("__file__")) for namespace in namespaces)))


def checksum(files: list[str], variables: Iterable[tuple[str, Any]]) -> int:
    """Changes with the code: with its files or, for a class that was passed, with its functions and the data that they use."""
    total = 0
    for path in files:
        with open(path, "rb") as file:
            total = zlib.crc32(file.read().replace(b"\r\n", b"\n"), total)
    for name, value in sorted(variables, key=lambda variable: variable[0]):
        if isinstance(value, types.FunctionType):
            value = (code_of(value.__code__), value.__defaults__, list(map(content, value.__closure__ or ())))
        text = without_addresses(f"{name} {value!r}").encode(errors="replace")
        if sys.version_info < (3, 12) and b"None" in text and has_none_in_set(fingerprint(value, parts_in_text)):
            # The order of such a set differs between processes.
            text = bytes(sorted(text))
        total = zlib.crc32(text, total)
    return total


def parts_in_text(value: Any) -> Any:
    shape = SHAPES[type(value)]
    return [getattr(value, name, None) for name in shape.names] if shape else dict(value) if isinstance(value, dict) else None


def has_none_in_set(frozen: Any, *, is_within: bool = False) -> bool:
    if isinstance(frozen, tuple | frozenset):
        return any(has_none_in_set(part, is_within=is_within or isinstance(frozen, frozenset)) for part in frozen)
    return is_within and frozen is None


def code_of(value: Any) -> Any:
    return (value.co_code, value.co_names, list(map(code_of, value.co_consts))) if isinstance(value, types.CodeType) else value


def is_passed(name: str) -> bool:
    """Whether the value of the key `python` names no file."""
    return name.isidentifier()


def frames_of(error: BaseException) -> list[str]:
    """The innermost frames in the user's files, without the paths of the machine."""
    # The module traceback would slow the start of every worker.
    lines, entry = [], error.__traceback__
    while entry is not None:
        code, number = entry.tb_frame.f_code, entry.tb_lineno or 0
        if is_users(code.co_filename):
            source = linecache.getline(code.co_filename, number, entry.tb_frame.f_globals).strip()
            lines.append(f"{os.path.basename(code.co_filename)}:{number} in {code.co_name}: {source}")
        entry = entry.tb_next
    return [line.removesuffix(": ") for line in lines[-FRAMES_MAX:]]


def describe_error(culprit: str, error: BaseException) -> str:
    """A line with the exception, and then one for each frame."""
    frames, message = frames_of(error), without_addresses(str(error))
    if isinstance(error, AttributeError) and type(error.obj) is Context:
        names = [name for name in dir(error.obj) if not name.startswith("_")]
        meant = ["node"] if error.name in ("id", "me", "node_id") else difflib.get_close_matches(error.name or "", names, 1)
        message = f"ctx has no {error.name}; " + (f"did you mean ctx.{meant[0]}?" if meant else f"it has: {', '.join(names)}")
    if isinstance(error, SyntaxError) and error.filename:
        frames.append(f"{os.path.basename(error.filename)}:{error.lineno}: {(error.text or '').strip()}")
        message = error.msg
    return "\n".join(
        [f"{culprit} raised {type(error).__name__}: {message}".removesuffix(": "), *(f"  {frame}" for frame in frames)]
    )
