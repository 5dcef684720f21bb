"""This module warns about code that works with the student's Python, but may not work with the grader's.

The course site has Python 3.14. An instructor may grade with any version from 3.11 on, and without the
packages that a student has installed.
"""

import ast
import io
import sys
import tokenize
import warnings
from collections.abc import Iterator
from pathlib import Path

from app.project.folders import FOR_GRADING
from homework.grading.isolated_run import starter_file

_OLDEST = (3, 11)
_ALWAYS_INSTALLED = {*FOR_GRADING, "eventlet", "kazoo", "pydantic"}
# The parts of the standard library that a solution or an editor's automatic import might use, and that some
# supported version or the grading image lacks.
_NOT_EVERYWHERE = {
    "annotationlib", "compression", "concurrent.interpreters", "string.templatelib",
    "collections.abc.Buffer", "copy.replace", "functools.Placeholder", "heapq.heapify_max",
    "heapq.heappop_max", "heapq.heappush_max", "itertools.batched", "math.fma", "math.sumprod",
    "operator.is_none", "operator.is_not_none", "typing.NoDefault", "typing.ReadOnly", "typing.TypeAliasType",
    "typing.TypeIs", "typing.override", "uuid.NIL", "uuid.uuid6", "uuid.uuid7", "uuid.uuid8",
    "warnings.deprecated",
    "aifc", "asynchat", "asyncore", "audioop", "cgi", "cgitb", "chunk", "crypt", "distutils", "imghdr", "imp",
    "lib2to3", "mailcap", "msilib", "nis", "nntplib", "ossaudiodev", "pipes", "smtpd", "sndhdr", "spwd",
    "sunau", "telnetlib", "uu", "xdrlib",
    "msvcrt", "tkinter", "turtle", "winreg", "winsound",
}  # fmt: skip
_RISK = "Your instructor's grader may then fail to run your code."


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
            lines = sorted({*_new_syntax(source), *_new_f_strings(source)})
    except (OSError, SyntaxError, ValueError, RecursionError, MemoryError, tokenize.TokenError):
        return []
    found = [
        f"{file.name}, line {line} uses syntax that Python 3.11 does not have. {_RISK} Write the line in "
        "another way (in an f-string, use different quotes inside the braces)."
        for line in lines
    ]
    folders = (file.parent, starter_file(name).parent)
    missing = {used: line for line, used in sorted(_library_names(tree, folders), reverse=True)}
    return found + [
        f"{file.name}, line {line} uses {used}, which not every installation of Python has. {_RISK} Write "
        "your solution without it."
        for used, line in reversed(missing.items())
    ]


def _new_syntax(source: bytes) -> Iterator[int]:
    try:
        ast.parse(source, feature_version=_OLDEST)
    except SyntaxError as error:
        yield error.lineno or 1


def _new_f_strings(source: bytes) -> Iterator[int]:
    """Yield the lines with f-strings that need Python 3.12 (PEP 701), which ``feature_version`` accepts."""
    quotes: list[str] = []  # of the f-strings that are open, outermost first
    for token in tokenize.tokenize(io.BytesIO(source).readline):
        kind = tokenize.tok_name[token.type]
        if kind == "FSTRING_END":
            quotes.pop()
            continue
        around = quotes[:-1] if kind == "FSTRING_MIDDLE" else quotes  # whose braces contain this token
        has_quote_or_backslash = any(text in token.string for text in (*around, "\\"))
        has_line_break = "\n" in token.string and any(len(quote) == 1 for quote in around)
        if around and (has_quote_or_backslash or has_line_break or kind == "COMMENT"):
            yield token.start[0]
        if kind == "FSTRING_START":
            quotes.append(token.string.lstrip("fFrR"))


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
