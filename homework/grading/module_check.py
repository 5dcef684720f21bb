"""This module checks the files of a course module. ``reference_run`` does the rest of the module's check."""

import ast
import re
from collections.abc import Collection
from pathlib import Path

from homework.grading.case_runner import function_names
from homework.grading.isolated_run import demo_file, starter_file
from homework.grading.module_error import ModuleError
from homework.grading.submission import load_assignment, reference_functions
from homework.grading.submission.reference import has_adapters
from lab.course_modules import AmbiguousModuleError, path_in_copy, require_unique


def check_name(name: str) -> None:
    """Raise ModuleError if two course modules have this name."""
    try:
        require_unique(name)
    except AmbiguousModuleError as error:
        raise ModuleError(error.cause, error.remedy) from None


def check_files(name: str, graded: Path, workdir: Path) -> None:
    """Check that a module's parts fit.

    Args:
        name: The name of the assignment.
        graded: The submission. If it is the starter file, its parameters are the student's choice.
        workdir: A copy of the project.

    Raises:
        ModuleError: They do not fit.
    """
    starter, assignment, cases = starter_file(name), load_assignment(name), f"{name}_cases.py"
    protocol = path_in_copy(workdir, starter.parent, assignment.ours)
    source = protocol.read_bytes() if protocol.is_file() else b""
    defined = re.findall(r"^(?:def|class) (\w+)", source.decode(errors="replace"), re.M)
    if unknown := {*assignment.names} - {*defined}:
        cause = f"{cases}: {assignment.ours} does not exist or does not define {min(unknown)}"
        raise ModuleError(cause, "Correct the names in ASSIGNMENT")
    try:
        demo_file(name)
    except KeyError:
        cause = f"{cases}: there is no demo {assignment.demo!r}"
        raise ModuleError(cause, f'Write demo="{name}" in ASSIGNMENT') from None
    if twins := twin_exceptions(starter.read_bytes(), source, assignment.names):
        raise ModuleError(
            f"{starter.name} defines a second class {twins[0]} beside that of {protocol.name}, so an except "
            "for one of them would miss the other",
            "Import the class from the protocol's file, instead of defining it again",
        )
    is_comparable = graded != starter.resolve() and not has_adapters(name)
    if is_comparable and (swapped := swapped_parameters(starter.read_bytes(), source, assignment.names)):
        cause = f"{starter.name}: {swapped[0]} has its parameters in another order than in {protocol.name}"
        raise ModuleError(cause, "Use the same order in both files")
    asked, table = {*function_names(name)}, {*reference_functions(name)}
    if has_adapters(name) and not asked <= table and (missing := {*assignment.names} - table):
        raise ModuleError(
            f"{cases} has no REFERENCE for {min(missing)}, which adapters need",
            "Add a dictionary REFERENCE that maps each function's name to a correct version",
        )


def twin_exceptions(starter: bytes, protocol: bytes, assigned: Collection[str]) -> list[str]:
    """Return the protocol's classes that the starter file defines again, if their exceptions must match.

    Args:
        starter: The source of the starter file.
        protocol: The source of the protocol's file.
        assigned: The names that a submission replaces in the protocol.
    """
    ours, theirs = _parsed(protocol), _parsed(starter)
    uses = [node.type for node in ast.walk(ours) if isinstance(node, ast.ExceptHandler)]
    if len(assigned) > 1:  # the protocol's function then replaces a wrong one, and raises to the others
        uses += [node.exc for node in ast.walk(ours) if isinstance(node, ast.Raise)]
    used = {node.id for use in uses if use for node in ast.walk(use) if isinstance(node, ast.Name)}
    imported = {one.name for node in ours.body if isinstance(node, ast.ImportFrom) for one in node.names}
    return sorted((_classes(ours) | imported) & _classes(theirs) & used - {*assigned})


def swapped_parameters(starter: bytes, protocol: bytes, assigned: Collection[str]) -> list[str]:
    """Return the assigned functions whose parameters the starter file reorders, if their order matters."""
    ours, theirs = (
        {
            node.name: [one.arg for one in node.args.args]
            for node in _parsed(source).body
            if isinstance(node, ast.FunctionDef)
        }
        for source in (protocol, starter)
    )
    calls = [node for node in ast.walk(_parsed(protocol)) if isinstance(node, ast.Call) and node.args]
    by_position = {ast.unparse(call.func) for call in calls} & {*assigned} & {*ours} & {*theirs}
    return sorted(one for one in by_position if ours[one] != theirs[one] and {*ours[one]} == {*theirs[one]})


def _parsed(source: bytes) -> ast.Module:
    try:
        return ast.parse(source)
    except SyntaxError, ValueError:  # the starter file may be a student's draft
        return ast.Module([], [])


def _classes(module: ast.Module) -> set[str]:
    return {node.name for node in module.body if isinstance(node, ast.ClassDef)}
