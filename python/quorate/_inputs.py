"""Lists the files of a class, so that a result folder can keep copies of them."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Iterator
from importlib.machinery import PathFinder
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
    read = files.read_paths - files.written_paths - modules.keys()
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


def import_path(path: str, module: str) -> str:
    """The path at which an import finds the module, from a folder of `sys.path`."""
    depth = module.count(".") + 1 + is_package(path)
    return "/".join(filter(None, path.split(os.sep)[1:][-depth:]))


def is_package(path: str) -> bool:
    return os.path.basename(path) == "__init__.py"
