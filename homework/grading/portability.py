"""This module warns about code that works with the student's Python, but may not work with the grader's.

The course site has Python 3.14, and an instructor grades without the packages that a student has installed.
"""

import ast
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path

from app.project.folders import FOR_GRADING
from homework.grading.isolated_run import starter_file

_ALWAYS_INSTALLED = {*FOR_GRADING, "eventlet", "kazoo", "pydantic"}
# The parts of the standard library that a solution or an editor's automatic import might use, and that the
# course site or the grading image lacks.
_NOT_EVERYWHERE = {
    "math.fmax", "math.fmin", "math.integer", "math.isnormal", "math.issubnormal", "math.signbit",
    "profiling", "re.prefixmatch", "typing.NoExtraItems", "typing.TypeForm", "typing.disjoint_base",
    "msvcrt", "tkinter", "turtle", "winreg", "winsound",
}  # fmt: skip
_RISK = "The course site or your instructor's grader may then fail to run your code."


def portability_warnings(name: str, file: Path) -> list[str]:
    """Return a warning for each part of a submission that another installation of Python might reject.

    The submission is parsed, and not run. The test cases report a file that this Python cannot parse.

    Args:
        name: The name of the assignment.
        file: The submission.
    """
    try:
        source = file.read_bytes()
        with warnings.catch_warnings(action="ignore"):  # such as for an invalid escape sequence
            tree = ast.parse(source)
    except OSError, SyntaxError, ValueError, RecursionError, MemoryError:
        return []
    found = [
        f"{file.name}, line {line} needs Python 3.15, but the course site has Python 3.14. Write the line in "
        "another way if you use that site."
        for line in sorted({*_new_in_the_language(tree)})
    ]
    folders = (file.parent, starter_file(name).parent)
    missing = {used: line for line, used in sorted(_library_names(tree, folders), reverse=True)}
    return found + [
        f"{file.name}, line {line} uses {used}, which not every installation of Python has. {_RISK} Write "
        "your solution without it."
        for used, line in reversed(missing.items())
    ]


def _new_in_the_language(tree: ast.AST) -> Iterator[int]:
    """Yield the lines with a lazy import, unpacking in a comprehension, or a built-in that 3.14 lacks."""
    nodes = [node for node in ast.walk(tree) if isinstance(node, ast.stmt | ast.expr)]
    for node in nodes:
        match node:
            case ast.DictComp(value=None) | ast.Call(func=ast.Name(id="frozendict" | "sentinel")):
                yield node.lineno
            case _ if getattr(node, "is_lazy", False) or isinstance(getattr(node, "elt", None), ast.Starred):
                yield node.lineno


def _library_names(tree: ast.AST, folders: tuple[Path, ...]) -> Iterator[tuple[int, str]]:
    """Yield the line and the name of each use of a library that may be missing."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            imported = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and not node.level:
            imported = [f"{node.module}.{alias.name}" for alias in node.names]
        else:
            if isinstance(node, ast.Attribute) and (used := ast.unparse(node)) in _NOT_EVERYWHERE:
                yield node.lineno, used
            continue
        for used in imported:
            package = used.partition(".")[0]
            if any((folder / f"{package}.py").is_file() or (folder / package).is_dir() for folder in folders):
                continue
            is_everywhere = package in sys.stdlib_module_names | _ALWAYS_INSTALLED
            if not is_everywhere and not _is_in_a_subfolder(package, folders[0]):
                yield node.lineno, package
            yield from ((node.lineno, part) for part in _NOT_EVERYWHERE if f"{used}.".startswith(f"{part}."))


def _is_in_a_subfolder(module: str, folder: Path) -> bool:
    """A student may add a subfolder to ``sys.path``. A deeper search could take long in a home folder."""
    patterns = f"*/{module}.py", f"*/{module}/*.py", f"*/*/{module}.py"
    return any(any(folder.glob(pattern)) for pattern in patterns)
