"""This module removes the reference solution from a handout's copy of a course module."""

import ast
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from app.errors import BadSettingError

_FUNCTION = 'def {name}(*args, **kwargs):\n    return {helper}("{name}", args, kwargs)\n'
_CLASS = (
    'class {name}:\n    def __new__(cls, *args, **kwargs):\n        return {helper}("{name}", args, kwargs)\n'
)
_CALL_YOURS = '''\
def _from_{assignment}(name, args, kwargs, loaded={{}}):
    """Call a function of your solution in {assignment}.py, which is loaded at the first call."""
    from app.errors import BadSettingError
    from homework.grading.submission import adapted_functions
    from lab.course_modules import companion_modules

    if not loaded:
        loaded.update(adapted_functions("{assignment}", str(companion_modules("")["{assignment}"]), {names}))
    try:
        return loaded[name](*args, **kwargs)
    except NotImplementedError:
        raise BadSettingError(f"this demo needs your {{name}}: first write it in {assignment}.py") from None


'''


def remove_reference(assignment: str, names: Collection[str], protocol: Path, cases: Path) -> None:
    """Replace the assigned functions by stubs, and delete ``REFERENCE`` and all that only these two need.

    Args:
        assignment: The name of the assignment.
        names: The functions and classes of the protocol that a solution replaces.
        protocol: The handout's copy of the protocol.
        cases: The handout's copy of the test cases.

    Raises:
        BadSettingError: The test cases need the reference solution.
    """
    body = _body(cases)
    table = [node for node in body if "REFERENCE" in _defined(node)]
    removed = _with_helpers(table, body, ())
    rest = [node for node in body if node not in removed]
    functions = {node.name for node in body if isinstance(node, ast.FunctionDef | ast.ClassDef)}
    secret = {"REFERENCE", *(_used(table) & functions)}
    secret |= {local for local, name in _imported_from(protocol.stem, body).items() if name in names}
    if needed := secret & _used(rest):
        raise BadSettingError(
            f"{cases.name} uses {min(needed)} of the reference solution, which a handout must "
            "not contain: write the expected results as values"
        )
    _rewrite(cases, dict.fromkeys(removed, ""), "\n\nHANDED_OUT = True\n")

    body = _body(protocol)
    assigned = [node for node in body if _defined(node) & {*names}]
    others = [file for file in protocol.parent.glob("*.py") if file != protocol]
    imported = {name for file in others for name in _imported_from(protocol.stem, _body(file)).values()}
    changes = dict.fromkeys(_with_helpers(assigned, body, imported), "")
    for node in assigned:
        stub = _CLASS if isinstance(node, ast.ClassDef) else _FUNCTION
        changes[node] = stub.format(name=min(_defined(node) & {*names}), helper=f"_from_{assignment}")
    for first in assigned[:1]:  # the protocol may call a stub while it is imported
        changes[first] = _CALL_YOURS.format(assignment=assignment, names=list(names)) + changes[first]
    _rewrite(protocol, changes, "")


def _body(file: Path) -> list[ast.stmt]:
    try:
        return ast.parse(file.read_bytes()).body
    except SyntaxError as error:
        raise BadSettingError(f"{file.name}, line {error.lineno}: {error.msg}: repair that file") from None


def _defined(node: ast.stmt) -> set[str]:
    """Return the names that a top-level statement binds, or changes as in ``REFERENCE[name] = ...``."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return {node.name}
    if isinstance(node, ast.Import | ast.ImportFrom):
        return {alias.asname or alias.name.partition(".")[0] for alias in node.names}
    if isinstance(node, ast.Assign):
        return _used(node.targets)
    return _used([node.target]) if isinstance(node, ast.AnnAssign | ast.AugAssign) else set()


def _used(nodes: Iterable[ast.AST]) -> set[str]:
    """Return the names in these nodes, and the dotted names such as ``protocol.decision``."""
    inner = (one for node in nodes for one in ast.walk(node))
    return {ast.unparse(one) for one in inner if isinstance(one, ast.Name | ast.Attribute)}


def _imported_from(module: str, body: Sequence[ast.stmt]) -> dict[str, str]:
    """Return the names that a file takes from a module, by the file's own spelling of them."""
    found: dict[str, str] = {}
    for node in (one for statement in body for one in ast.walk(statement)):
        for alias in node.names if isinstance(node, ast.Import | ast.ImportFrom) else ():
            local = alias.asname or alias.name
            if alias.name.rpartition(".")[2] == module:
                found |= {
                    name: name.rpartition(".")[2] for name in _used(body) if name.startswith(f"{local}.")
                }
            elif (getattr(node, "module", None) or "").rpartition(".")[2] == module:
                found[local] = alias.name
    return found


def _with_helpers(
    roots: Sequence[ast.stmt], body: Sequence[ast.stmt], keep: Collection[str]
) -> list[ast.stmt]:
    """Return these statements, and those that only they need. The names in ``keep`` are needed elsewhere."""

    def reached(start: Iterable[ast.stmt], among: Sequence[ast.stmt]) -> list[ast.stmt]:
        found = list(start)
        for node in found:  # the list grows
            used = _used([node])
            found += [other for other in among if other not in found and _defined(other) & used]
        return found

    candidates = reached(roots, body)
    staying = [
        node for node in body if node not in roots and (node not in candidates or _defined(node) & {*keep})
    ]
    needed = reached(staying, [node for node in candidates if node not in roots])
    return [node for node in candidates if node not in needed]


def _rewrite(file: Path, changes: dict[ast.stmt, str], ending: str) -> None:
    lines = file.read_bytes().splitlines(keepends=True)
    for node in sorted(changes, key=lambda node: -node.lineno):
        first = min(one.lineno for one in (node, *getattr(node, "decorator_list", ())))
        lines[first - 1 : node.end_lineno] = [changes[node].encode()]
    file.write_bytes(b"".join(lines) + ending.encode())
