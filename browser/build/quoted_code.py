"""This module finds the code that the course shows: each chapter's script, and the line that a win quotes."""

import ast
import sys
from functools import cache
from pathlib import Path
from urllib.parse import quote

from app.project.folders import TOP
from app.project.text_files import read_source
from browser.build.course_files import LEVELS_FILE, Code, Entry, listed_levels
from browser.build.python_packs import is_copy_of_assignment
from lab.course_modules import DEMOS
from lab.project_files import project_files


def script_of(demo: str) -> dict[str, str] | None:
    """Return the ``file`` and ``address`` of a demo's standalone script, and how to ``run`` and ``test`` it.

    Returns:
        None if the demo has no such script.
    """
    file = DEMOS.get(demo)
    if file is None or not (TOP / file).is_file():
        return None
    test = f"pytest tests/scripts/{file.replace('demo_', 'test_', 1)} --zookeeper simulated"
    return {"file": file, "address": _address(file), "run": f"make demo {demo}", "test": test}


def quotation(level: Entry) -> dict[str, str] | None:
    """Return the ``caption``, the ``line`` and the ``place`` of the code that a win shows, if it shows any.

    The ``address`` of that place is added if the site publishes the file. Students and instructors are meant
    to edit the scripts, so a script that has lost the line gets only a warning, and is not quoted. Any other
    file may have changed since the course was written, so its line is quoted with a warning and no address.
    """
    if (code := level.code) is None:
        return None
    texts = {"caption": code.caption, "line": code.line, "place": code.file}
    if number := line_number(code):
        texts["place"] += f", line {number}"
        if _is_published(code.file):
            texts["address"] = f"{_address(code.file)}#line-{number}"
        return texts
    place = f"the function {code.function} of {code.file}" if code.function else code.file
    problem = f"the level {level.id} quotes a line that is not in {place}"
    if code.file in DEMOS.values():
        print(f"make site: {problem}, so its win shows no code: {code.line}", file=sys.stderr)
        return None
    print(
        f"make site: {problem}, so its win has no link: correct `code` in {LEVELS_FILE.name}", file=sys.stderr
    )
    return texts


def line_number(code: Code) -> int | None:
    """Return the number of the first line with the quoted text, within the function if one is named."""
    try:
        source = read_source(TOP / code.file)
        lines = source.split("\n")
        spans = _spans(source, code.function) if code.function else [(1, len(lines))]
    except OSError, SyntaxError, ValueError:
        return None
    for first, last in spans:
        before, found, _ = "\n".join(lines[first - 1 : last]).partition(code.line)
        if found:
            return first + before.count("\n")
    return None


def shown_files() -> set[Path]:
    """Return the files that the course links to, relative to the project's folder."""
    quoted = [level.code.file for level in listed_levels() if level.code and line_number(level.code)]
    return {Path(file) for file in (*DEMOS.values(), *quoted) if _is_published(file)}


def _spans(source: str, function: str) -> list[tuple[int, int]]:
    """Return the first and the last line of each function or method with this name."""
    functions = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef))
    return sorted((one.lineno, one.end_lineno or one.lineno) for one in functions if one.name == function)


@cache
def _is_published(file: str) -> bool:
    return file in project_files() and not is_copy_of_assignment(TOP / file)


def _address(file: str) -> str:
    return f"code/{quote(file)}.html"
