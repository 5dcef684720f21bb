"""This module rewrites a protocol's file, so that a solution's objects replace the assigned definitions.

A solution imports names from the protocol, and the protocol may store, extend or call the solution's objects
while it is imported. The new file therefore has three parts:

1. The statements that run without the solution. A stand-in holds the place of each assigned definition.
2. The line that loads the solution.
3. The statements that need the solution, in their original order.
"""

import ast
import copy
import re
import sys
from collections.abc import Collection, Iterator, Mapping, Sequence

from homework.grading.submission.reference import has_adapters
from homework.grading.submission.statements import (
    Definition,
    Statement,
    first_name,
    needed_for,
    spelled_names,
    statements,
)

_IMPORT = "from homework.grading.submission import Connection as __Connection__\n"
_CONNECT = "__solution__ = __Connection__(globals(), "
_STAND_IN = "{0} = __solution__.stand_in({0!a})  # the solution's {0} takes this place\n"
_LOAD = "\n\n__solution__.load({!a})  # the lines below need the solution\n"
_FINISH = "__solution__.finish()\n"
_ANY_NAME = {"globals", "locals", "vars", "sys.modules"}


def connected_source(
    source: bytes,
    name: str,
    functions: Collection[str],
    options: Mapping[str, object],
    without: Collection[Statement] = (),
) -> bytes:
    """Return a protocol's source, in which a solution provides these functions and classes.

    Args:
        source: The protocol. If it is an earlier result, as in a handout, only the options change.
        name: The name of the assignment.
        functions: The names of the definitions to replace.
        options: The other arguments of :class:`Connection`. A handout has none.
        without: Other statements of the source to leave out.
    """
    arguments = [ascii(name), ascii(list(functions)), *(f"{key}={value!a}" for key, value in options.items())]
    connect = f"{_CONNECT}{', '.join(arguments)})"
    if _CONNECT.encode() in source:
        return re.sub(f"{re.escape(_CONNECT)}.*".encode(), lambda _: connect.encode(), source)
    body, lines = statements(source), (source + b"\n").splitlines(keepends=True)
    assigned = {one: registrations(one, body) for one in body if one.defined & {*functions}}
    for one in (*assigned, *without):  # first, so that no comment of theirs moves with its neighbour
        one.cut(lines)
    postponed = _postponed(body, assigned)
    late, opening = [], f"{_IMPORT}{connect}\n"
    for one in body:
        if one in assigned:
            own, decorators = sorted(one.defined & {*functions}), assigned[one]
            late += [_applied(decorators, own[0])] if decorators else []
            is_kept = options and has_adapters(name) and one not in postponed  # an adapter may extend it
            new = _without(decorators, one.node) if is_kept else "".join(map(_STAND_IN.format, own))
            lines[one.node.lineno - 1], opening = (opening + new).encode(), ""
        elif one in postponed and (text := one.cut(lines)):
            late.append(text + b"\n")
    later = sorted({key for one in postponed for key in one.defined} - {*functions})
    return b"".join([*lines, _LOAD.format(later).encode(), *late, _FINISH.encode()])


def _postponed(body: Sequence[Statement], assigned: Mapping[Statement, list[ast.expr]]) -> list[Statement]:
    """Return the statements that need the solution, or that must stay behind one that does."""
    variables = {
        name
        for one in body
        if not (one.is_import or isinstance(one.node, Definition))
        if not isinstance(getattr(one.node, "value", None), ast.Constant)
        for name in one.defined
    }

    def inputs(expressions: Sequence[ast.AST], called: Sequence[ast.AST]) -> set[str]:
        calls = [node for one in expressions for node in ast.walk(one) if isinstance(node, ast.Call)]
        reached = needed_for(spelled_names([*calls, *called]), body)
        return spelled_names(expressions).union(*(one.used for one in reached))

    found = []
    late: set[str] = set()  # the names whose values depend on the solution
    extended: set[str] = set()  # an assigned class is among their subclasses
    for one in body:
        if late:
            needs = inputs(list(_evaluated(one.node)), _decorators(one.node)) | one.defined
            if needs & (late if isinstance(one.node, ast.ClassDef) else late | extended):
                found.append(one)
                late |= set() if one in assigned else one.defined | needs & variables
        if one in assigned:
            bases = getattr(one.node, "bases", [])
            extended |= spelled_names(bases)
            storing = [*assigned[one], *bases]
            late |= one.defined | _ANY_NAME | inputs(storing, storing) & variables
    return found


def _evaluated(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the expressions that run when a statement does, unlike the body of a function.

    Annotations count only where a library reads them: in a derived class, and in ``singledispatch``.
    """
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        yield from (*node.decorator_list, *node.args.defaults, *filter(None, node.args.kw_defaults))
        if any(getattr(decorator, "attr", "") == "register" for decorator in node.decorator_list):
            yield node.args
    elif isinstance(node, ast.AnnAssign):
        yield from filter(None, [node.value])
    elif isinstance(node, ast.expr):
        yield node
    else:
        if isinstance(node, ast.ClassDef) and node.bases:
            yield from (field.annotation for field in node.body if isinstance(field, ast.AnnAssign))
        for child in ast.iter_child_nodes(node):
            yield from _evaluated(child)


def _decorators(node: ast.AST) -> list[ast.expr]:
    return [decorator for one in ast.walk(node) for decorator in getattr(one, "decorator_list", ())]


def registrations(definition: Statement, body: Sequence[Statement]) -> list[ast.expr]:
    """Return the decorators that may store a definition. The others are part of the reference solution."""
    node = definition.node
    decorators: list[ast.expr] = getattr(node, "decorator_list", [])
    if isinstance(node, ast.Assign) and isinstance(call := node.value, ast.Call):
        decorators = [call.func] if {*map(ast.unparse, call.args)} == definition.defined else []
    return [
        decorator
        for decorator in decorators
        if not any(_only_wraps(one.node, decorator) for one in body if first_name(decorator) in one.defined)
    ]


def _only_wraps(origin: ast.stmt, decorator: ast.expr) -> bool:
    """Return whether a decorator is Python's own, or only defines a function and returns it."""
    if isinstance(origin, ast.Import | ast.ImportFrom):
        module = origin.module if isinstance(origin, ast.ImportFrom) else origin.names[0].name
        return (module or "").partition(".")[0] in sys.stdlib_module_names
    if not isinstance(origin, ast.FunctionDef):
        return False
    return all(
        not isinstance(decorator, ast.Call) or _only_wraps(node, decorator.func)
        if isinstance(node, ast.FunctionDef)
        else isinstance(getattr(node, "value", None), ast.Name | ast.Constant | ast.Dict | ast.List)
        and all(isinstance(target, ast.Name) for target in getattr(node, "targets", ()))
        for node in origin.body
    )


def _applied(decorators: Sequence[ast.expr], name: str) -> bytes:
    """The result is dropped, so the name keeps the object that the test cases have tried."""
    calls = "".join(f"{ast.unparse(decorator)}(" for decorator in decorators)
    return f"{calls}{name}{')' * len(decorators)}\n".encode()


def _without(decorators: Collection[ast.expr], node: ast.stmt) -> str:
    plain = copy.copy(node)
    if isinstance(plain, Definition):
        plain.decorator_list = [one for one in plain.decorator_list if one not in decorators]
    return f"{ast.unparse(plain)}\n"
