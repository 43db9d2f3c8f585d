"""Lists the files of a class, so that a result folder can keep copies of them."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Iterator
from importlib.machinery import PathFinder
from pathlib import PurePath
from typing import Any

from ._files import Files
from ._loading import is_passed, split_name
from ._source import is_users, tree_of


def describe_inputs(name: str, invariants_file: str | None, namespaces: list[dict[str, Any]], files: Files) -> dict[str, Any] | None:
    """The form is that of `ClassFiles` in class_files.rs. A class that was passed has no files."""
    if is_passed(name):
        return None
    file, class_name = split_name(name)
    modules = modules_of(namespaces)
    variables = {os.path.abspath(str(namespace.get("__file__"))): namespace for namespace in namespaces}
    read = files.read_paths.union(*(files_read_by(path, variables.get(path, {})) for path in modules))
    read -= files.written_paths | modules.keys()
    return {
        "folder": os.getcwd(),
        "class_file": os.path.abspath(file),
        "class_name": class_name,
        "invariants": invariants_file and os.path.abspath(invariants_file),
        "modules": [(path, import_path(path, module)) for path, module in sorted(modules.items())],
        "data": sorted(path for path in read if os.path.isfile(path) and is_users(path)),
    }


def modules_of(namespaces: list[dict[str, Any]]) -> dict[str, str]:
    """The name of each of the user's modules, by its file. This includes those that only a handler will import."""
    named = ((os.path.abspath(str(namespace.get("__file__"))), str(namespace.get("__name__"))) for namespace in namespaces)
    modules = {path: name for path, name in named if os.path.isfile(path) and is_users(path)}
    pending = list(modules)
    while pending:
        importer = pending.pop()
        for path, name in (found for imported in imports_of(importer, modules[importer]) for found in find_modules(imported)):
            if path not in modules:
                modules[path] = name
                pending.append(path)
    return modules


def imports_of(path: str, module: str) -> Iterator[str]:
    """The full names that the statements of a module import. The last part of one may be no module."""
    if not path.endswith(".py"):
        return
    parts = module.split(".") + ["__init__"] * is_package(path)
    for node in ast.walk(tree_of(path)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            package = parts[: -node.level] if node.level else []
            yield from (".".join(filter(None, [*package, node.module, alias.name])) for alias in node.names)


def find_modules(name: str) -> Iterator[tuple[str, str]]:
    """The file and the name of a module of the user, and of the packages above it. Runs none of them."""
    parts = name.split(".")
    folders: list[str] | None = None
    origin = getattr(getattr(sys.modules.get(parts[0]), "__spec__", None), "origin", None)
    if parts[0] == "quorate" or (origin and not (os.path.isfile(origin) and is_users(origin))):
        return
    for count, part in enumerate(parts, start=1):
        spec = PathFinder.find_spec(part, folders)
        if spec is None or (spec.origin and not is_users(spec.origin)):
            return
        if spec.origin and os.path.isfile(spec.origin):
            yield os.path.abspath(spec.origin), ".".join(parts[:count])
        folders = list(spec.submodule_search_locations or ())


def files_read_by(path: str, variables: dict[str, Any]) -> Iterator[str]:
    """The paths that a module's calls may open for reading, as far as a literal or a global variable spells them."""
    calls = (node for node in ast.walk(tree_of(path)) if isinstance(node, ast.Call)) if path.endswith(".py") else ()
    for part in (part for call in calls if (read := path_read_by(call)) for part in ast.walk(read)):
        value = variables.get(part.id) if isinstance(part, ast.Name) else getattr(part, "value", None)
        if isinstance(value, str | PurePath):
            yield from (os.path.abspath(os.path.join(folder, value)) for folder in ("", os.path.dirname(path)))


def path_read_by(call: ast.Call) -> ast.expr | None:
    if isinstance(call.func, ast.Attribute) and call.func.attr in ("read_text", "read_bytes"):
        return call.func.value
    modes = [*call.args[1:2], *(keyword.value for keyword in call.keywords if keyword.arg == "mode")]
    is_reading = all(isinstance(mode, ast.Constant) and mode.value in ("r", "rb", "rt") for mode in modes)
    return call.args[0] if isinstance(call.func, ast.Name) and call.func.id == "open" and call.args and is_reading else None


def import_path(path: str, module: str) -> str:
    """The path at which an import finds the module, from a folder of `sys.path`."""
    depth = module.count(".") + 1 + is_package(path)
    return "/".join(filter(None, path.split(os.sep)[1:][-depth:]))


def is_package(path: str) -> bool:
    return os.path.basename(path) == "__init__.py"
