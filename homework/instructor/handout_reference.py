"""This module removes the reference solution from a handout's copy of a course module."""

import ast
import re
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from app.errors import BadSettingError
from app.project.folders import PACKAGES
from app.project.text_files import read_source
from homework.grading.submission.protocol_source import connected_source, registrations
from homework.grading.submission.statements import (
    Definition,
    Statement,
    needed_for,
    spelled_names,
    statements,
)
from lab.project_files import module_files


def remove_reference(assignment: str, names: Collection[str], protocol: Path, cases: Path) -> None:
    """Connect the protocol to the starter file, and delete the reference and all that only it needs.

    Args:
        assignment: The name of the assignment.
        names: The functions and classes of the protocol that a solution replaces.
        protocol: The handout's copy of the protocol.
        cases: The handout's copy of the test cases.

    Raises:
        BadSettingError: The test cases need the reference solution, or the starter file offers a helper that
            the handout would lack.
    """
    starter = protocol.with_name(f"{assignment}.py")
    shared = _with_own_imports([protocol, cases]) - {cases, starter}
    mentioned = _mentioned_in(protocol.parent, starter)
    _remove_table(names, protocol, cases)
    _remove_definitions(assignment, names, protocol, starter)
    while unused := mentioned - (mentioned := _mentioned_in(protocol.parent, starter)):
        for file in shared:
            _remove_unused(unused, file)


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


def _remove_definitions(assignment: str, names: Collection[str], protocol: Path, starter: Path) -> None:
    body = _body(protocol)
    assigned = [one for one in body if one.defined & {*names}]
    others = [file for file in protocol.parent.glob("*.py") if file != protocol]
    keep = {name for file in others for name in _imported_from(protocol.stem, _body(file)).values()}
    keep |= spelled_names(decorator for one in assigned for decorator in registrations(one, body))
    named = keep | _used(body)
    for one in body:
        if one not in assigned and not one.defined & named:  # only a table can lead to it
            reached = needed_for(spelled_names(registrations(one, body)), body)
            variables = [other for other in reached if isinstance(other.node, ast.Assign | ast.AnnAssign)]
            one.changed.update(*(other.defined for other in variables))
    helpers = _only_for(_used(assigned), [one for one in body if one not in assigned], keep)
    _refuse_offered(helpers, protocol, starter)
    protocol.write_bytes(connected_source(protocol.read_bytes(), assignment, names, {}, helpers))


def _refuse_offered(helpers: Sequence[Statement], protocol: Path, starter: Path) -> None:
    """Refuse a starter file that imports the whole protocol, and whose text names a removed helper."""
    imports = [one.node for one in _body(starter) if one.is_import] if starter.is_file() else []
    if any(
        re.search(rf"import .*\b{protocol.stem}\b|\b{protocol.stem} import \*", ast.unparse(one))
        for one in imports
    ):
        removed = {name for one in helpers if not one.is_import for name in one.defined}
        if name := min(removed & _words(starter), default=""):
            raise BadSettingError(
                f"{starter.name} mentions {name}, but the handout would lack it, because only the reference "
                f"solution uses it: add `from {protocol.stem} import {name}` to that file, or remove the word"
            )


def _remove_unused(unused: Collection[str], file: Path) -> None:
    """Remove the definitions and private methods that have these names. A global name stays importable."""
    source = file.read_bytes()
    body, lines = _body(file), source.splitlines(keepends=True)
    for one in body:
        node = one.node
        is_plain = isinstance(node, Definition | ast.Assign | ast.AnnAssign) and not registrations(one, body)
        if is_plain and one.defined and one.defined <= {*unused}:
            one.cut(lines)
            lines[node.lineno - 1] = f"{' = '.join(sorted(one.defined))} = None\n".encode()
        elif isinstance(node, ast.ClassDef):
            ends = [node.lineno, *(member.end_lineno or 0 for member in node.body)]
            for member, end in zip(node.body, ends, strict=False):
                if (
                    isinstance(member, Definition)
                    and re.match("_[^_]", member.name)
                    and member.name in unused
                ):
                    indent = lines[member.lineno - 1][: member.col_offset]
                    Statement(member, source.splitlines(), end).cut(lines)
                    lines[member.lineno - 1] = indent + b"pass\n"
    file.write_bytes(b"".join(lines))


def _mentioned_in(folder: Path, starter: Path) -> set[str]:
    """Return the global names, attributes and texts in a folder's code, and the starter file's words."""
    found = _words(starter) if starter.is_file() else set()
    parts = [file for file in module_files(folder, [starter.stem]) if file.suffix == ".py"]
    own = [file for file in parts if file.relative_to(folder).parts[0] not in PACKAGES]
    for body in map(_body, {*own, *folder.glob("*.py")}):
        found |= _used(body)
        for node in (node for one in body for node in ast.walk(one.node)):
            if isinstance(node, ast.Attribute):
                found.add(node.attr)
            elif isinstance(node, ast.Constant) and isinstance(node.value, str):
                found.add(node.value)
            elif isinstance(node, ast.alias) and node.asname:
                found.add(node.name)
    return found


def _words(file: Path) -> set[str]:
    return {*re.findall(r"\w+", read_source(file))}


def _with_own_imports(files: list[Path]) -> set[Path]:
    """Return these files, and those beside them that they import, except for demos and scripts."""
    for file in files:  # the list grows
        words = {
            word for one in _body(file) if one.is_import for word in re.findall(r"\w+", ast.unparse(one.node))
        }
        beside = (file.with_name(f"{word}.py") for word in words if not word.startswith("demo_"))
        files += [other for other in beside if other.is_file() and other not in files]
    return {*files}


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
