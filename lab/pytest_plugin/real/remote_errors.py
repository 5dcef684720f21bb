"""This module rebuilds the exceptions and the stacks of a real process, for the report of a failure."""

import re
import sys
import sysconfig
from collections.abc import Sequence
from contextlib import suppress
from inspect import currentframe
from types import FunctionType, TracebackType
from typing import Any

from lab.pytest_plugin.own_modules import is_installed

_FRAME = re.compile(r'File "(.*)", line (\d+) in (.*)')


def rebuild(classes: Sequence[Sequence[str]], message: str, places: Sequence[Any]) -> Exception:
    """Return an exception with the original's name and ``message``.

    It derives from the nearest class that the test has too, so that ``xfail(raises=...)`` recognizes it.

    Args:
        classes: The module and the name of the original's class and of its bases, nearest first.
        message: The original's text.
        places: The file, the line and the function of each frame of its traceback, outermost first.
    """
    error = _instance(classes, message)
    own = [place for place in places if _is_programs(place[0])] or places
    return error.with_traceback(_traceback_at(*own[-1])) if own else error


def _traceback_at(file: str, line: int, function: str) -> TracebackType:
    """Return a traceback with which pytest shows this place as that of the failure."""
    code = (lambda: currentframe()).__code__.replace(co_filename=file, co_firstlineno=line, co_name=function)
    frame = FunctionType(code, {"currentframe": currentframe})()
    return TracebackType(None, frame, -1, line)


def _is_programs(file: str) -> bool:
    is_library = file.startswith(("<", sysconfig.get_path("stdlib"))) or is_installed(file)
    return not is_library and "/_zookeeper_test/" not in file


def _instance(classes: Sequence[Sequence[str]], message: str) -> Exception:
    own_module, own_name = classes[0]
    # A traceback shows the msg of a SyntaxError.
    members = {"__module__": own_module, "__str__": lambda _: message, "msg": message}
    members["__repr__"] = lambda _: f"{own_name}({message!r})"
    for module, name in classes:
        base = getattr(sys.modules.get(module), name, None)
        if isinstance(base, type) and issubclass(base, Exception):
            with suppress(TypeError):  # the class is final, or needs arguments
                kind: Any = type(own_name, (base,), members | {"__getattr__": object.__getattribute__})
                return kind.__new__(kind)  # type: ignore[no-any-return]
    return type(own_name, (Exception,), members)()  # type: ignore[no-any-return]


def waiting_lines(dump: str, process: str) -> list[str]:
    """Return the innermost line of the program's own code for each thread in faulthandler's ``dump``."""
    lines = []
    for stack in dump.split("(most recent call first)"):
        for file, line, function in _FRAME.findall(stack):
            if _is_programs(_unescape(file)):
                lines.append(f"{_unescape(function)} in {process} is at {_unescape(file)}:{line}")
                break
    return lines


def _unescape(text: str) -> str:
    return text.encode().decode("unicode_escape", errors="replace")
