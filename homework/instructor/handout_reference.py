"""This module removes the reference solution from a handout's copy of a course module."""

import ast
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from app.errors import BadSettingError
from homework.grading.submission.protocol_source import connected_source, registrations
from homework.grading.submission.statements import (
    Definition,
    Statement,
    needed_for,
    spelled_names,
    statements,
)


def remove_reference(assignment: str, names: Collection[str], protocol: Path, cases: Path) -> None:
    """Connect the protocol to the starter file, and delete the reference and all that only it needs.

    Args:
        assignment: The name of the assignment.
        names: The functions and classes of the protocol that a solution replaces.
        protocol: The handout's copy of the protocol.
        cases: The handout's copy of the test cases.

    Raises:
        BadSettingError: The test cases need the reference solution.
    """
    _remove_table(names, protocol, cases)
    _remove_definitions(assignment, names, protocol)


def _remove_table(names: Collection[str], protocol: Path, cases: Path) -> None:
    body = _body(cases)
    table = [one for one in body if "REFERENCE" in one.changed]
    used = _used(table)
    removed = table + _only_for(used, [one for one in body if one not in table], ())
    rest = [one for one in body if one not in removed]
    functions = {one.node.name for one in body if isinstance(one.node, Definition)}
    imported = {local for local, name in _imported_from(protocol.stem, body).items() if name in names}
    needed = {"REFERENCE", *(used & functions)} & _used(rest)
    if needed := needed | imported & spelled_names(one.node for one in rest):
        raise BadSettingError(
            f"{cases.name} uses {min(needed)} of the reference solution, which a handout must "
            "not contain: write the expected results as values"
        )
    lines = cases.read_bytes().splitlines(keepends=True)
    for one in removed:
        one.cut(lines)
    cases.write_bytes(b"".join(lines) + b"\n\nHANDED_OUT = True\n")


def _remove_definitions(assignment: str, names: Collection[str], protocol: Path) -> None:
    body = _body(protocol)
    assigned = [one for one in body if one.defined & {*names}]
    others = [file for file in protocol.parent.glob("*.py") if file != protocol]
    keep = {name for file in others for name in _imported_from(protocol.stem, _body(file)).values()}
    keep |= spelled_names(decorator for one in assigned for decorator in registrations(one, body))
    helpers = _only_for(_used(assigned), [one for one in body if one not in assigned], keep)
    protocol.write_bytes(connected_source(protocol.read_bytes(), assignment, names, {}, helpers))


def _body(file: Path) -> list[Statement]:
    try:
        return statements(file.read_bytes())
    except SyntaxError as error:
        raise BadSettingError(f"{file.name}, line {error.lineno}: {error.msg}: repair that file") from None


def _imported_from(module: str, body: Sequence[Statement]) -> dict[str, str]:
    """Return the names that a file takes from a module, by the file's own spelling of them."""
    found: dict[str, str] = {}
    nodes = [statement.node for statement in body]
    for node in (one for top in nodes for one in ast.walk(top)):
        for alias in node.names if isinstance(node, ast.Import | ast.ImportFrom) else ():
            local = alias.asname or alias.name
            if alias.name.rpartition(".")[2] == module:
                found |= {
                    name: name.rpartition(".")[2]
                    for name in spelled_names(nodes)
                    if name.startswith(f"{local}.")
                }
            elif (getattr(node, "module", None) or "").rpartition(".")[2] == module:
                found |= {name: name for name in _used(body)} if local == "*" else {local: alias.name}
    return found


def _only_for(names: Collection[str], body: Sequence[Statement], keep: Collection[str]) -> list[Statement]:
    """Return the statements that only these names need. The names in ``keep`` are needed elsewhere."""
    candidates = needed_for(names, body)
    needed = needed_for({*keep, *_used(one for one in body if one not in candidates)}, body)
    return [one for one in candidates if one not in needed]


def _used(body: Iterable[Statement]) -> set[str]:
    return {name for one in body for name in one.used}
