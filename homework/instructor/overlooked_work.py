"""This module tells a file that the grader can judge from one that would get 0 whatever the student knows."""

import re
import symtable
import warnings
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from app.project.text_files import TextError, read_source
from homework.grading.case_runner import function_names
from homework.grading.submission import load_assignment
from homework.instructor.starter_files import MAX_BYTES, is_any_starter, is_untouched, may_be_solution

# With one of these, a file can provide a function without naming it.
_UNLISTED_NAMES = re.compile(rb"import\s*\*|globals\(|__getattr__")


def can_earn_points(assignment: str, file: Path) -> bool:
    """Return whether a file has more than the starter file, and may provide a function of the assignment."""
    if file.stat().st_size > MAX_BYTES:
        return True
    source = file.read_bytes()
    if is_untouched(assignment, file) or not _is_plain_python(file):
        return False
    try:
        with warnings.catch_warnings(action="ignore"):
            table = symtable.symtable(read_source(file), file.name, "exec")
    except TextError, SyntaxError, ValueError, RecursionError, MemoryError:
        return True  # the grader explains the error
    names = {symbol.get_name() for symbol in table.get_symbols() if symbol.is_local()}
    return not names.isdisjoint(_asked_names(assignment)) or bool(_UNLISTED_NAMES.search(source))


def _is_plain_python(file: Path) -> bool:
    """Return False for a notebook, an RTF file, an archive or UTF-16 text, whatever the file's name is."""
    with file.open("rb") as stream:
        start = stream.read(1024)
    return b"\0" not in start and not start.lstrip().startswith(b"{")


def files_with_work(assignment: str, files: Mapping[Path, object]) -> list[Path]:
    """Return the student's own files that define a function of the assignment, in any encoding.

    Args:
        assignment: The name of the assignment.
        files: The files by their submitted paths. The value of a readable file is its place on disk.
    """
    return [
        path
        for path, file in files.items()
        if isinstance(file, Path) and path.name.lower().endswith((".py", ".py.txt"))
        if may_be_solution(path) and _has_work(assignment, file)
    ]


def _has_work(assignment: str, file: Path) -> bool:
    if file.stat().st_size > MAX_BYTES:
        return False
    # The names are ASCII, so they are found without decoding. Without its zeros, UTF-16 has them too.
    defined = re.findall(rb"(?:def|class) +(\w+)", file.read_bytes().replace(b"\0", b""))
    return any(name.encode() in defined for name in _asked_names(assignment)) and not is_any_starter(file)


@cache
def _asked_names(assignment: str) -> frozenset[str]:
    return frozenset((*function_names(assignment), *load_assignment(assignment).names))
