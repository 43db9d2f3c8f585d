"""What only the source of a class tells. Its bytecode differs between versions of Python."""

from __future__ import annotations

import ast
import contextlib
import functools
import inspect
import linecache
import os
import sys
import types
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .operations import Request


def is_users(file: str | None) -> bool:
    """Whether a file is neither of Python, nor of an installed package."""
    if not file or file.startswith(("<frozen", "<quorate", "<string", os.path.dirname(os.__file__) + os.sep)):
        return False
    # The frames of Cython's modules have the paths of their builds.
    if file.endswith((".pyx", ".pxd", ".pxi")) and not os.path.isabs(file):
        return False
    if {"site-packages", "dist-packages", "DLLs"} & set(file.split(os.sep)):
        return False
    folders = map(os.path.abspath, sys.path)
    return not any(file.startswith(folder) and file in installed_in(folder) for folder in folders)


@functools.cache
def installed_in(folder: str) -> frozenset[str]:
    """The files that `pip install --target` has put there."""
    records = Path(folder).glob("*.dist-info/RECORD")
    lines = (line for record in records for line in record.read_text(encoding="utf-8", errors="replace").splitlines())
    return frozenset(os.path.normpath(os.path.join(folder, line.rsplit(",", 2)[0])) for line in lines)


def resolve_lazy_imports() -> None:
    """Those of the user's modules. A handler's first use of such a name would change a global, and import anew in each run."""
    lazy_import = getattr(types, "LazyImportType", None)
    seen: set[str] = set()
    while lazy_import and (names := [name for name in sys.modules if name not in seen]):
        seen.update(names)
        modules = [module for module in map(sys.modules.get, names) if isinstance(module, types.ModuleType)]
        for namespace in (vars(module) for module in modules if is_users_or_main(vars(module))):
            for name, value in list(namespace.items()):
                # An import that fails is an error only where the name is used.
                with contextlib.suppress(Exception):
                    if type(value) is lazy_import:
                        namespace[name] = value.resolve()


def is_users_or_main(namespace: dict[str, Any]) -> bool:
    """The module of a notebook has no file."""
    return namespace.get("__name__") == "__main__" or is_users(namespace.get("__file__"))


@functools.cache
def tree_of(file: str) -> ast.Module:
    try:
        return ast.parse("".join(linecache.getlines(file)))
    except SyntaxError:
        return ast.parse("")


@functools.cache
def definition_of(function: Any) -> ast.FunctionDef | None:
    """None without a source, as under `python -c`."""
    return definition_of_code(inspect.unwrap(function).__code__)


def definition_of_code(code: types.CodeType) -> ast.FunctionDef | None:
    for node in ast.walk(tree_of(code.co_filename)):
        if isinstance(node, ast.FunctionDef) and node.name == code.co_name:
            first_line = node.decorator_list[0].lineno if node.decorator_list else node.lineno
            if first_line == code.co_firstlineno:
                return node
    return None


def parts_of(node: ast.AST) -> Iterator[ast.AST]:
    """Without those of inner functions."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda | ast.ClassDef):
            yield child
            yield from parts_of(child)


def results_of(definition: ast.FunctionDef) -> list[ast.expr]:
    """The expressions whose values the function may return."""
    pending = [node.value for node in parts_of(definition) if isinstance(node, ast.Return)]
    results: list[ast.expr] = [ast.Constant(None)] if can_finish(definition.body) else []
    while pending:
        match pending.pop():
            case ast.IfExp(body=one, orelse=other):
                pending += [one, other]
            case ast.BoolOp(op=ast.Or(), values=[*first, last]):
                # The first operands are returned only if they are true.
                results.append(ast.BoolOp(ast.Or(), first))
                pending.append(last)
            case result:
                results.append(result or ast.Constant(None))
    return results


def can_finish(block: list[ast.stmt]) -> bool:
    """Whether some path reaches the end of the block."""
    match block[-1] if block else None:
        case ast.Return() | ast.Raise():
            return False
        case ast.If() as last:
            return can_finish(last.body) or can_finish(last.orelse)
        case ast.With() as last:
            return can_finish(last.body)
        case ast.Try() as last:
            paths = [last.body + last.orelse, *(handler.body for handler in last.handlers)]
            return any(map(can_finish, paths)) and can_finish(last.finalbody)
        case ast.Match(cases=[*_, ast.match_case(pattern=ast.MatchAs(pattern=None), guard=None)] as cases):
            return any(can_finish(case.body) for case in cases)
        case ast.For() | ast.While() as loop:
            is_endless = isinstance(loop, ast.While) and is_constant(loop.test, True)
            return any(isinstance(node, ast.Break) for node in parts_of(loop)) or (not is_endless and can_finish(loop.orelse))
    return True


def is_constant(node: ast.expr | None, value: object) -> bool:
    return isinstance(node, ast.Constant) and node.value is value


@functools.cache
def is_conjunction(function: Any) -> bool:
    """Whether a property returns `a and b`, and has no path that returns None on purpose. A None is then a false operand."""
    results = results_of(definition) if (definition := definition_of(function)) else []
    has_and = any(isinstance(result, ast.BoolOp) and isinstance(result.op, ast.And) for result in results)
    return has_and and not any(is_constant(result, None) for result in results)


@functools.cache
def assignments_in(file: str) -> list[tuple[tuple[str, ...], str]]:
    """The variables and attributes that a file may assign, other than locals and those of `self`. Each has the dotted name of its
    owner, which is empty for a variable, or if the owner has no name."""
    found: list[tuple[ast.expr | None, str]] = []
    for node in ast.walk(tree_of(file)):
        match node:
            case ast.Global(names=names) | ast.Nonlocal(names=names):
                found += [(None, name) for name in names]
            case ast.Attribute(value=owner, attr=name, ctx=ast.Store()):
                found.append((owner, name))
            case ast.Call(func=ast.Name(id="setattr"), args=[owner, ast.Constant(value=str(name)), _]):
                found.append((owner, name))
    paths = [(dotted_name(owner), name) for owner, name in found]
    return [(path, name) for path, name in dict.fromkeys(paths) if path != ("self",)]


def dotted_name(node: ast.expr | None) -> tuple[str, ...]:
    if isinstance(node, ast.Attribute) and (owner := dotted_name(node.value)):
        return (*owner, node.attr)
    return (node.id,) if isinstance(node, ast.Name) else ()


def find_clock_of_numpy(file: str) -> str | None:
    """The place and text of a `datetime64("now")`. It reads the clock in C, where no guard sees it."""
    if any("datetime64" in line for line in linecache.getlines(file)):
        for node in ast.walk(tree_of(file)):
            match node:
                case ast.Call(func=function, args=[ast.Constant(value=str(text)), *_]) if text.lower() in ("now", "today"):
                    if ast.unparse(function).endswith("datetime64"):
                        return f"{os.path.basename(file)}:{node.lineno}: {ast.unparse(node)}"
    return None


def misleading_patterns(file: str, namespace: dict[str, Any]) -> Iterator[str]:
    """Warns of `case Write(key, value)`, which binds the id and the key."""
    if not any(line.lstrip().startswith("case ") for line in linecache.getlines(file)):
        return
    for node in ast.walk(tree_of(file)):
        if isinstance(node, ast.MatchClass) and node.patterns:
            head, *names = ast.unparse(node.cls).split(".")
            kind: Any = functools.reduce(lambda outer, name: getattr(outer, name, None), names, namespace.get(head))
            first = ast.unparse(node.patterns[0])
            is_meant = first == "_" or first.endswith("id")
            if kind in Request.__subclasses__() and not is_meant and len(node.patterns) < len(kind.__match_args__):
                keywords = ", ".join(f"{name}={ast.unparse(one)}" for name, one in zip(kind.__match_args__[1:], node.patterns))
                place = f"{os.path.basename(file)}:{node.lineno}"
                yield f"{place}: {ast.unparse(node)} matches {first} with the request's id; write {kind.__name__}({keywords})"
