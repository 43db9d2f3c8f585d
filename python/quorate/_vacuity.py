"""Refuses a property that no state can violate. Code that the analysis cannot follow counts as able to fail."""

from __future__ import annotations

import ast
import builtins
import collections
import dis
import functools
import inspect
import types
from collections.abc import Callable, Iterator
from typing import Any

from ._declaration import Invalid
from ._globals import content
from ._source import definition_of, definition_of_code, is_constant, parts_of

#: The statement `x.name(…)` is no check for these names.
SILENT_METHODS = {name for kind in (list, dict, set, collections.deque) for name in dir(kind)}
SILENT_METHODS |= {"debug", "info", "warn", "warning", "error", "exception", "critical", "log", "write"}
PREDICATES = {"all", "any", "bool", "isinstance"}
#: The value of a name that only a call of the function binds.
LOCAL = object()


def refuse_vacuous(claims: list[Any], namespaces: list[dict[str, Any]]) -> None:
    analysis = Analysis([*namespaces, *(inspect.unwrap(claim).__globals__ for claim in claims)])
    for claim in claims:
        if problem := analysis.describe_vacuity(analysis.unwrap(claim)):
            raise Invalid(f"{claim.__name__} {problem}")


class Analysis:
    def __init__(self, namespaces: list[dict[str, Any]]) -> None:
        self.namespaces = namespaces
        self.modules = {namespace.get("__name__") for namespace in namespaces}
        #: The functions and variables that have been examined for the present property, each with the question about it.
        self.visited: set[tuple[Any, ...]] = set()

    def describe_vacuity(self, claim: Any) -> str | None:
        if not self.is_own(claim):
            return None
        if is_deferred(claim):
            return "is a generator or a coroutine, so a call checks nothing; write it without yield and async"
        definition = definition_of_code(claim.__code__)
        for node in ast.walk(definition) if definition else ():
            if isinstance(node, ast.Assert) and isinstance(node.test, ast.Tuple | ast.GeneratorExp) and is_truthy(node.test):
                remedy = "assert condition, reason" if isinstance(node.test, ast.Tuple) else "assert all(…)"
                return f"has an assertion in line {node.lineno} that is always true; write `{remedy}`"
        self.visited.clear()
        if self.can_raise(claim) or self.can_return_failure(claim):
            return None
        return "cannot fail: it returns only True or None, and both hold; return the condition, or assert it"

    def is_own(self, value: Any) -> bool:
        return isinstance(value, types.FunctionType) and value.__globals__.get("__name__") in self.modules

    def unwrap(self, value: Any) -> Any:
        """Removes the decorators of libraries. The user's own may change the result."""
        return inspect.unwrap(value, stop=self.is_own) if callable(value) and not isinstance(value, type) else value

    def is_new(self, *question: Any) -> bool:
        is_new = question not in self.visited
        self.visited.add(question)
        return is_new

    @functools.cached_property
    def members(self) -> dict[str, list[Any]]:
        """The user's functions and methods by name. The type of `x` in `x.name` is unknown, so it may mean any of them."""
        owners = [*self.namespaces, *(vars(kind) for kind in subclasses_of(object) if kind.__module__ in self.modules)]
        members: dict[str, list[Any]] = {}
        for owner in owners:
            for name, value in owner.items():
                if functions := self.functions_in(value):
                    members.setdefault(name, []).extend(functions)
        return members

    def functions_in(self, value: Any) -> list[Any]:
        """The user's functions that a use of the value may call."""
        if isinstance(value, type):
            parts = [vars(base).get(name) for base in value.__mro__ for name in ("__new__", "__init__", "__post_init__")]
        elif isinstance(value, property):
            parts = [value.fget]
        elif isinstance(value, functools.partial | functools.cached_property):
            parts = [value.func]
        else:
            parts = [value.__func__ if isinstance(value, types.MethodType) else value]
        return list(filter(self.is_own, map(self.unwrap, parts)))

    def can_raise(self, function: Any) -> bool:
        if not self.is_new("raises", function):
            return False
        if (definition := definition_of_code(function.__code__)) is None:
            return self.can_code_raise(function, function.__code__)
        return any(self.is_check(function, node) for node in reachable(definition, skips_caught=True))

    def is_check(self, function: Any, node: ast.AST) -> bool:
        """Whether this part of the function may raise an exception on purpose."""
        match node:
            case ast.Assert(test=test):
                return not is_truthy(test)
            case ast.Raise():
                return True
            case ast.Name(id=name):
                return "assert" in name or any(map(self.can_raise, self.functions_in(look_up(function, name))))
            case ast.Attribute(attr=name):
                return "assert" in name or any(map(self.can_raise, self.members.get(name, ())))
            # A statement calls a library for its exception, unless the call is known to be silent.
            case ast.Expr(value=ast.Call(func=ast.Attribute(attr=name))):
                return name not in SILENT_METHODS and name not in self.members
            case ast.Expr(value=ast.Call(func=ast.Name(id=name))):
                is_followed = self.is_own(self.unwrap(look_up(function, name))) or is_inner(function, name)
                return not is_followed and not hasattr(builtins, name)
            case ast.Call(func=ast.Name(id=name)):
                callee = self.unwrap(look_up(function, name))
                return not inspect.isroutine(callee) and not isinstance(callee, type) and not is_inner(function, name)
            case ast.Call(func=callee):
                return not isinstance(callee, ast.Attribute)
        return False

    def can_code_raise(self, function: Any, code: types.CodeType) -> bool:
        """For a function without a source."""
        names = (*code.co_names, *code.co_freevars)
        callees = [one for name in names for one in self.functions_in(look_up(function, name)) + self.members.get(name, [])]
        return (
            any(instruction.opname == "RAISE_VARARGS" for instruction in dis.get_instructions(code))
            or any("assert" in name for name in names)
            or any(map(self.can_raise, callees))
            or any(self.can_code_raise(function, inner) for inner in code.co_consts if isinstance(inner, types.CodeType))
        )

    def can_return_failure(self, function: Any) -> bool:
        if not self.is_own(function) or is_deferred(function):
            return True
        if not self.is_new("returns", function):
            return False
        if (definition := definition_of_code(function.__code__)) is None:
            return not returns_only_true_or_none(function.__code__)
        own_parts = set(parts_of(definition))
        returns = [node for node in reachable(definition) if isinstance(node, ast.Return) and node in own_parts]
        return any(self.can_be_failure(function, node.value) for node in returns if node.value)

    def can_be_failure(self, function: Any, result: ast.expr) -> bool:
        """Whether the expression may be other than True and None."""
        can_be_failure: Callable[[ast.expr], bool] = functools.partial(self.can_be_failure, function)
        match result:
            case ast.Constant(value=value):
                return value is not True and value is not None
            case ast.IfExp(body=one, orelse=other):
                return can_be_failure(one) or can_be_failure(other)
            case ast.BoolOp(op=ast.Or(), values=[*first, last]):
                # The first operands are returned only if they are true.
                return any(can_be_failure(one) for one in first if not is_boolean(one)) or can_be_failure(last)
            case ast.Name(id=name):
                values = assigned_values(function, name)
                return values is None or (self.is_new("holds", function, name) and any(map(can_be_failure, values)))
            case ast.Call(func=ast.Name(id=name)) if name not in PREDICATES:
                callee = self.unwrap(look_up(function, name))
                return callee is not print and self.can_return_failure(callee)
        return not (is_boolean(result) and is_truthy(result))


def is_deferred(function: Any) -> bool:
    return bool(function.__code__.co_flags & (inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR))


def subclasses_of(root: type) -> set[type]:
    found: set[type] = set()
    pending = [root]
    while pending:
        added: list[type] = list(set(type.__subclasses__(pending.pop())) - found)
        found.update(added)
        pending += added
    return found


def look_up(function: Any, name: str) -> Any:
    code = function.__code__
    if name in code.co_freevars:
        return content(function.__closure__[code.co_freevars.index(name)])
    if name in code.co_varnames or name in code.co_cellvars:
        return LOCAL
    return function.__globals__.get(name, getattr(builtins, name, LOCAL))


def is_inner(function: Any, name: str) -> bool:
    """Whether the function defines one of this name. Its body counts as part of the outer one."""
    return any(isinstance(inner, types.CodeType) and inner.co_name == name for inner in function.__code__.co_consts)


def reachable(node: ast.AST, *, skips_caught: bool = False) -> Iterator[ast.AST]:
    """The parts that a call may run. `skips_caught` leaves out the blocks from which no assertion escapes."""
    yield node
    for field, value in ast.iter_fields(node):
        is_caught = field == "body" and isinstance(node, ast.Try) and any(map(catches_assertions, node.handlers))
        if field in ("decorator_list", "annotation", "returns") or (skips_caught and is_caught):
            continue
        for child in value if isinstance(value, list) else [value]:
            if isinstance(child, ast.AST):
                yield from reachable(child, skips_caught=skips_caught)
            if isinstance(child, ast.Return):
                break


def catches_assertions(handler: ast.ExceptHandler) -> bool:
    caught = handler.type.elts if isinstance(handler.type, ast.Tuple) else [handler.type]
    return any(kind is None or ast.unparse(kind) in ("AssertionError", "Exception", "BaseException") for kind in caught)


def assigned_values(function: Any, name: str) -> list[ast.expr] | None:
    """None unless the name is a local variable that only statements of the form `name = value` bind."""
    definition = definition_of_code(function.__code__)
    assert definition is not None
    values, bindings = [], 0
    for node in ast.walk(definition):
        match node:
            case ast.Assign(targets=[ast.Name(id=target)], value=value) | ast.AnnAssign(
                target=ast.Name(id=target), value=ast.expr() as value
            ) if target == name:
                values.append(value)
            case ast.Name(id=target, ctx=ast.Store()) | ast.arg(arg=target) | ast.MatchAs(name=str(target)) if target == name:
                bindings += 1
    return values if values and len(values) == bindings and name in function.__code__.co_varnames else None


def is_boolean(node: ast.expr) -> bool:
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return True
        case ast.BoolOp(values=operands):
            return all(map(is_boolean, operands))
        case ast.Call(func=ast.Name(id=name)):
            return name in PREDICATES
    return False


def is_truthy(node: ast.expr) -> bool:
    """Whether the expression is true in every state."""
    match node:
        case ast.Constant(value=value):
            return bool(value)
        case ast.Tuple(elts=items) | ast.List(elts=items):
            return any(not isinstance(item, ast.Starred) for item in items)
        case ast.GeneratorExp() | ast.Lambda():
            return True
        case ast.JoinedStr(values=pieces) | ast.BoolOp(op=ast.Or(), values=pieces):
            return any(map(is_truthy, pieces))
        case ast.Call(func=ast.Name(id="all"), args=[ast.GeneratorExp(elt=one) | ast.ListComp(elt=one)]):
            return is_truthy(one)
        case ast.Call(func=ast.Name(id="bool"), args=[one]):
            return is_truthy(one)
    return False


def returns_only_true_or_none(code: types.CodeType) -> bool:
    instructions = list(dis.get_instructions(code))
    for previous, instruction in zip([instructions[0], *instructions], instructions):
        if instruction.opname == "RETURN_CONST":
            result = instruction.argval
        elif instruction.opname == "RETURN_VALUE":
            loads_constant = previous.opname in ("LOAD_CONST", "LOAD_COMMON_CONSTANT")
            result = previous.argval if loads_constant and not instruction.is_jump_target else ...
        else:
            continue
        if result is not True and result is not None:
            return False
    return True


@functools.cache
def lacks_final_return(claim: Any) -> bool:
    """Whether a property ends with `if condition: return True`, and returns None only if that condition is false."""
    definition = definition_of(claim)
    if definition is None:
        return False
    results = [node.value for node in parts_of(definition) if isinstance(node, ast.Return)]
    if not all(isinstance(result, ast.Constant) and result.value is not None for result in results):
        return False
    last = definition.body[-1]
    leaves = [node for node in parts_of(last) if isinstance(node, ast.stmt) and not isinstance(node, ast.If | ast.For)]
    returns_true = [isinstance(node, ast.Return) and is_constant(node.value, True) for node in leaves]
    return isinstance(last, ast.If | ast.For) and bool(leaves) and all(returns_true)
