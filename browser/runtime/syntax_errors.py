"""This module explains a syntax error in code that is valid on a student's computer, but not on the site."""

import re

_LAZY_IMPORT = re.compile(r"\s*lazy\s+(import|from)\s")
_UNPACKING = re.compile(r"unpacking cannot be used in (dict )?comprehension")


def version_hint(error: SyntaxError) -> str:
    """Return a sentence about the site's Python if the error is about syntax of Python 3.15, or else ""."""
    if _LAZY_IMPORT.match(error.text or ""):
        remedy = 'Remove the word "lazy"'
    elif _UNPACKING.search(error.msg):
        remedy = "Use a second for clause instead of unpacking"
    else:
        return ""
    return f"Line {error.lineno} needs Python 3.15, but this site has Python 3.14. {remedy}."


def version_hints(code: str) -> list[str]:
    """Return the hint for the first syntax error of the code, if there is such a hint."""
    try:
        compile(code, "<editor>", "exec")
    except SyntaxError as error:
        return [hint] if (hint := version_hint(error)) else []
    except RecursionError, MemoryError:  # the test cases report this
        pass
    return []
