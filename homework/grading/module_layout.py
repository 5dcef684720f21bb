"""This module checks the rules that keep a course module's reference file apart from its other files."""

import ast
import re
from collections.abc import Iterator, Mapping
from itertools import chain
from pathlib import Path

from homework.grading.module_error import LAYOUT, ModuleError
from homework.grading.submission.reference import has_table, load_assignment, public_parts
from lab.module_imports import imported_files, importers, reached_files

Trees = Mapping[Path, ast.Module]
Breach = tuple[str, str]  # a cause and a remedy


def check_layout(name: str, starter: Path, reference: Path, trees: Trees) -> None:
    """Raise ModuleError for the first rule that a module breaks.

    Args:
        name: The name of the assignment.
        starter: The starter file.
        reference: The reference file.
        trees: The code of the module's files. It lacks the starter file if that is a student's draft.
    """
    rules = _of_names(name, starter, reference, trees), _of_files(name, starter, reference, trees)
    for cause, remedy in chain(*rules, _of_registrations(reference, trees)):
        raise ModuleError(cause, f"{remedy}. See {LAYOUT}")


def _of_names(name: str, starter: Path, reference: Path, trees: Trees) -> Iterator[Breach]:
    """Only the reference file defines the assigned names, and other files take no other name from it."""
    assignment = load_assignment(name)
    own_file = (
        f"Put only {assignment.functions} and their private helpers into a file such as {name}_reference.py, "
        f"name it in ASSIGNMENT, and use only `from {name}_reference import {assignment.functions}`"
    )
    if reference not in trees or reference.name != assignment.ours:
        yield f"{name}_cases.py names {assignment.ours}, which is not a file beside it", own_file
    for missing in sorted({*assignment.names} - _defined(trees[reference])):
        yield f"{reference.name} does not define {missing}", "Correct the names in ASSIGNMENT"
    for file in sorted(trees.keys() - {reference, starter, starter.with_name(f"{name}_cases.py")}):
        for taken in sorted({*_taken_from(reference.stem, trees[file])} - {*assignment.names}):
            yield f"{file.name} imports {taken} from the reference file {reference.name}", own_file
        for twin in sorted(_defined(trees[file]) & {*assignment.names}):
            cause = f"{file.name} defines {twin} too, and a handout would show it"
            yield cause, f"Delete it there, and import it from {reference.name} where it is needed"
    demo = reference.with_name(f"demo_{assignment.demo}.py")
    if reference not in reached_files([demo], reference.parent):
        yield f"{demo.name} does not import {reference.name}, not even through the protocol", own_file


def _of_files(name: str, starter: Path, reference: Path, trees: Trees) -> Iterator[Breach]:
    """Each file that a solution or its test cases need works without the reference file."""
    folder, cases = reference.parent, starter.with_name(f"{name}_cases.py")
    if has_table(name) or starter.with_name(f"{name}_in_place.py").is_file():
        extra = f"{cases.name} defines REFERENCE" if has_table(name) else f"{name}_in_place.py exists"
        remedy = "Delete it, use the starter file's signatures in the reference file, and adapt the calls"
        yield f"{extra}, but only a built-in assignment has adapters", remedy
    callers = importers(reference, trees, folder)
    for file in sorted(trees):
        imported = imported_files(file, folder)
        if starter in imported:
            yield f"{file.name} imports the starter file {starter.name}", "Use a shared file instead"
        for other in sorted(imported & callers) if file in (starter, cases, reference) else ():
            what = "is the reference file" if other == reference else f"needs {reference.name}"
            remedy = (
                f"Keep what {file.name} needs in a file that imports no assigned name, and move the other "
                f"code out. A helper that only the reference solution needs belongs in {reference.name}"
            )
            yield f"{file.name} imports {other.name}, which {what}", remedy
    public = reached_files([starter, *public_parts(name)], folder, without=reference)
    for file in sorted(imported_files(reference, folder) - public) if starter in trees else ():
        yield f"only {reference.name} imports {file.name}", f"Move that file's code into {reference.name}"


def _of_registrations(reference: Path, trees: Trees) -> Iterator[Breach]:
    """The reference file does not run beside a solution, so no other file may depend on its effects."""
    tree, stems = trees[reference], {file.relative_to(reference.parent).parts[0] for file in trees}
    shared = {
        alias.asname or alias.name.partition(".")[0]
        for node in tree.body
        if isinstance(node, ast.Import | ast.ImportFrom)
        for alias in node.names
        if {top := (getattr(node, "module", "") or alias.name).partition(".")[0], f"{top}.py"} & stems
    }
    if "*" in shared:
        shared |= set().union(*map(_defined, trees.values())) - _defined(tree)
    for node in tree.body:
        calls = [node.value] if isinstance(node, ast.Expr) else getattr(node, "decorator_list", [])
        for effect in map(ast.unparse, [*calls, *getattr(node, "targets", [])]):
            if re.split(r"\W", effect)[0] in shared:
                cause = f"{reference.name} applies {effect} of another file, which no solution would do"
                yield cause, "Let the protocol apply it, or define it in the reference file"


def _defined(tree: ast.Module) -> set[str]:
    return {n.name for n in tree.body if isinstance(n, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)}


def _taken_from(module: str, tree: ast.Module) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module == module:
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.Import) and any(alias.name == module for alias in node.names):
            yield "every name"
