"""This module handles initial values that are typed like the writes of a process.

Invariant: such writes are never taken for a concurrent process. That reading would allow too many orders.
"""

import re
from collections.abc import Sequence

from app.checker.history import HistoryError
from app.checker.operation_descriptions import quoted
from app.checker.typed_histories.prose import ABOUT_THE_START
from app.checker.typed_histories.spellings import (
    CLEAR_NAME,
    KIND,
    TYPICAL_NAME,
    label_of,
    leading_operations,
    mentions_operation,
)
from app.checker.typed_histories.timing import Placed

_NUMBERED = re.compile(r".*\d.*|(?:\w+ )?[^\W\d]")  # P1, Client A
_NAME = re.compile(rf"{_NUMBERED.pattern}|{CLEAR_NAME}|{TYPICAL_NAME}|{KIND}")
_SETS_UP = re.compile(
    r"set.?up|given|shared|memory|state|globals?|main|pre(?:condition)?|before", re.IGNORECASE
)


def with_declaration(lines: Sequence[str]) -> list[str]:
    """Rewrite a first line such as "Init: W(x)0 W(y)0" as "Initially x = 0, y = 0"."""
    result = list(lines)
    for at, line in enumerate(lines):
        if mentions_operation(line):
            label, end = label_of(line)
            found, stop = leading_operations(line, end)
            is_plain = found and all(one.op == "write" and one.key and not one.span for one in found)
            if ABOUT_THE_START.fullmatch(label) and is_plain and stop == len(line):
                values = (f"{one.key} = {'NIL' if one.value is None else one.value}" for one in found)
                result[at] = f"Initially {', '.join(values)}"
            break
    return result


def require_real_processes(operations: Sequence[Placed]) -> None:
    """Refuse a process that may be a list of initial values, because it only writes each variable once.

    Such a process is suspect if its label says so. The first process is also suspect if only the others are
    numbered, or if it writes only zeros, which the others overwrite.
    """
    processes = dict.fromkeys(placed.process for placed in operations)
    for at, process in enumerate(processes if len(processes) > 1 else ()):
        says_so = ABOUT_THE_START.search(process) or _SETS_UP.fullmatch(process)
        if not says_so and (at or _NAME.fullmatch(process)):
            continue
        own = [placed for placed in operations if placed.process == process]
        others = [placed for placed in operations if placed.process != process]
        values = {placed.typed.key or "x": placed.typed.value for placed in own if placed.typed.op == "write"}
        overwritten = {placed.typed.key or "x" for placed in others if placed.typed.op == "write"}
        clears = {str(value).lower() for value in values.values()} <= {"0", "false"} and overwritten & {
            *values
        }
        is_unlike = all(_NUMBERED.fullmatch(placed.process) for placed in others)
        if len(values) == len(own) and (says_so or is_unlike or clears):
            line = ", ".join(f"{key} = {value}" for key, value in values.items())
            raise HistoryError(
                f"line {own[0].line}: {quoted(process)} may be a process or the initial values: write "
                f'"Initially {line}", or give the process a name such as P0'
            )
