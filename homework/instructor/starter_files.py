"""This module finds a student's work among starter files, copies and other versions of that work."""

import ast
import re
import sys
import warnings
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path

from homework.grading.find_solution import COPY_SUFFIX, find_solutions
from homework.grading.isolated_run import ASSIGNMENTS, load_assignment, starter_file
from lab.project_files import import_statements, listed, module_files

MAX_BYTES = 1 << 17
_DEFINITION = re.compile(rb"^(?:def|class) +(\w+)", re.MULTILINE)
# A helper file for any assignment may define these names, so they do not show which assignment a file solves.
_COMMON_NAMES = frozenset({b"merge", b"required"})
# With one of these words in a path, the student says that the file is not the one to grade.
_SET_ASIDE = re.compile(r"(?<![a-z])(?:old|backup|bak|draft|tests?)(?![a-z])")


def is_untouched(assignment: str, file: Path) -> bool:
    """Return whether a file has no code beyond the starter file's.

    Comments, docstrings, imports of the standard library and the signatures of unwritten functions do not
    count, because they differ between releases.
    """
    if file.stat().st_size > MAX_BYTES:
        return False
    try:
        return _code(file.read_bytes()) <= _starter_code(assignment)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return False


def is_any_starter(file: Path) -> bool:
    """Return whether a file is the unchanged starter file of any assignment."""
    return any(is_untouched(assignment, file) for assignment in ASSIGNMENTS)


def other_solutions(assignment: str, files: Mapping[Path, Path]) -> list[Path]:
    """Return the student's own files that contain work on an assignment, whatever their names are.

    Args:
        assignment: The name of the assignment.
        files: The readable files by their submitted paths, with their places on disk.
    """
    asked = {name.encode() for name in load_assignment(assignment).names} - _COMMON_NAMES
    return [
        path
        for path, file in files.items()
        if path.name.lower().endswith((".py", ".py.txt")) and file.stat().st_size <= MAX_BYTES
        if asked & set(_DEFINITION.findall(file.read_bytes().removeprefix(b"\xef\xbb\xbf")))
        if set(find_solutions([path])) <= {assignment}
        if may_be_solution(path)
        if not is_untouched(assignment, file)
    ]


def preferring_work(assignment: str, candidates: Sequence[Path], files: Mapping[Path, Path]) -> list[Path]:
    """Return the files that could be the solution. A starter file is among them only if there is no work.

    Args:
        assignment: The name of the assignment.
        candidates: The files that are the most likely solutions by their names.
        files: The readable files by their submitted paths, with their places on disk.
    """
    if changed := [
        path for path in candidates if path not in files or not is_untouched(assignment, files[path])
    ]:
        return changed
    others = other_solutions(assignment, files)
    return find_solutions(others).get(assignment) or others or list(candidates)


def other_versions(assignment: str, chosen: Path, files: Mapping[Path, Path]) -> list[Path]:
    """Return the files that the student may have meant instead of the chosen one.

    A name does not show which of quorum.py and quorum_final.py is the later version.

    Args:
        assignment: The name of the assignment.
        chosen: The submitted path of the most likely solution.
        files: The readable files by their submitted paths, with their places on disk.
    """
    if chosen not in files or files[chosen].stat().st_size > MAX_BYTES:
        return []
    source = files[chosen].read_bytes().removeprefix(b"\xef\xbb\xbf")
    imported = re.findall(r"\w+", b" ".join(import_statements(source)).decode(errors="replace"))
    return [
        path
        for path in other_solutions(assignment, files)
        if path != chosen
        if path.stem == chosen.stem or Path(COPY_SUFFIX.sub("", path.name)).stem not in imported
        if not _words_that_set_aside(path) - _words_that_set_aside(chosen)
        if not _is_contained(files[path].read_bytes(), source)
    ]


def _words_that_set_aside(path: Path) -> set[str]:
    return set(_SET_ASIDE.findall(path.as_posix().lower()))


def _is_contained(part: bytes, whole: bytes) -> bool:
    """Return whether each function and class that is written in ``part`` is the same in ``whole``."""
    try:
        return part == whole or _definitions(part).items() <= _definitions(whole).items()
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return False


def _definitions(source: bytes) -> dict[str, list[str]]:
    with warnings.catch_warnings(action="ignore"):
        body = ast.parse(source).body
    nodes = [node for node in body if isinstance(node, ast.FunctionDef | ast.ClassDef)]
    return {node.name: code for node in nodes if (code := list(_statements(node.body, "")))}


def may_be_solution(path: Path) -> bool:
    """Return whether a file is a starter file or the student's own, unlike the rest of a handout."""
    is_starter = any(path.parts[-2:] == starter_file(name).parts[-2:] for name in ASSIGNMENTS)
    return is_starter or not is_project_file(path.as_posix())


def is_project_file(path: str) -> bool:
    """Return whether a submitted path ends with the path of one of the project's files."""
    parts = path.split("/")
    return any("/".join(parts[start:]) in _project_paths() for start in range(len(parts)))


@cache
def _project_paths() -> frozenset[str]:
    """The list may lack a course module, whose other files a handout has beside the starter file."""
    starters = list(map(starter_file, ASSIGNMENTS))
    parts = (
        file.name
        for starter in starters
        for file in module_files(starter.parent, [starter.stem])
        if file.parent == starter.parent and file not in starters
    )
    return frozenset([*listed(), *parts])


@cache
def _starter_code(assignment: str) -> set[str]:
    return _code(starter_file(assignment).read_bytes())


def _code(source: bytes) -> set[str]:
    with warnings.catch_warnings(action="ignore"):
        return set(_statements(ast.parse(source).body, ""))


def _statements(body: Sequence[ast.stmt], owner: str) -> Iterator[str]:
    for node in body:
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            yield from _statements(node.body, f"{owner}{node.name}.")
        elif not _is_filler(node):
            yield owner + ast.dump(node)


def _is_filler(node: ast.stmt) -> bool:
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return isinstance(node.value.value, str)
    if isinstance(node, ast.ImportFrom):  # an import from the student's own module may be the whole solution
        return node.module in sys.stdlib_module_names
    return isinstance(node, ast.Raise) and "NotImplementedError" in ast.dump(node)
