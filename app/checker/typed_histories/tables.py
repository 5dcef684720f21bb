"""This module reads a table in which each process has a column.

Invariant: the labels say whether the lines or the columns are the processes, or the table is refused.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from enum import IntEnum
from itertools import permutations

from app.checker.history import HistoryError
from app.checker.operation_descriptions import quoted
from app.checker.typed_histories.spellings import (
    CLEAR_NAME,
    KIND,
    TYPICAL_NAME,
    Typed,
    label_of,
    operation_at,
    operations_anywhere,
    operations_in,
    require_subscript,
)
from app.checker.typed_histories.timing import NO_TIME, ROWS, Placed, Row, in_steps, is_packed, on_line

_CELL_BETWEEN_BARS = re.compile(r"[^|\s*>](?:[^|]*[^|\s*:])?")
_CELL_BETWEEN_SPACES = re.compile(r"[^\s*]*[^\s*:](?: [^\s*]*[^\s*:])*")
_NAMES_AT_THE_END = re.compile(rf"(?:^|( ))({CLEAR_NAME})(?=(?: +{CLEAR_NAME})*$)")
_NO_HEADING = re.compile(r"[.?]$|\b(?![tT]\b)\w+ ?=")  # a sentence, or initial values
_ABOUT_PROCESSES = re.compile(rf"{KIND}(?i:e?s| id)?")
_ABOUT_TIME = re.compile(
    r"(?i:(?:real.?)?time|t\b|zeit|tiempo|temp[os]|время|[时時][间間刻]|시간)(?!.*[/\\])"
)
# A phrase, or a word for a moment or for a kind of operation, is no name of a process.
_NO_NAME = re.compile(
    r"[^(]* [a-z]{2}|(?i:before|after|earl(?:y|ier)|later?|first|second|third|last|then|now|start|end|morning"
    r"|evening|reads?|writes?|op(?:eration)?s?|requests?|responses?|events?|actions?|results?)\b|[xyz]$"
)
_PROCESS_OR_TIME_IN_A_CELL = re.compile(
    rf"(?:\| *|  )(?:{TYPICAL_NAME}|{CLEAR_NAME}|\d[\d.]*(?: ?m?s)?) *(?:\||  |$)"
)
_ROW_LABEL = re.compile(r"[\s|*>]*((?:[^\W\d]+[ =]*)?\d[\d:.]*(?: ?m?s\b(?! ?:=))?[:)]?(?= |\||\*|$))?")


class Misaligned(HistoryError):
    """An operation is not below exactly one name. Another width of a tab may put it there."""


class _Labels(IntEnum):
    """What the labels on one side of a table are, from the surest moments to the surest processes."""

    MOMENTS = 0  # t=1, 5 ms, Step 1
    NUMBERS = 1  # 1, t1
    WORDS = 2  # T1, alice
    NAMES = 3  # P1, Client A


_PATTERNS = {
    _Labels.MOMENTS: r"[\d.]+ ?m?s|\d+:\d[\d:.]*"
    r"|(?i:t ?=|op|operation|step|time|round|slot|[时時]刻) ?\d+|t(?: ?\+ ?\d+)?",
    _Labels.NUMBERS: r"(?:t[_ ]?)?\d[\d.]*",
    _Labels.NAMES: rf"(?:{CLEAR_NAME}|(?![tTxyz])[A-Za-z])(?: ?\([^()]*\))?",
}


def _kind(labels: Sequence[str]) -> _Labels:
    fits = (kind for kind, pattern in _PATTERNS.items() if all(re.fullmatch(pattern, one) for one in labels))
    return next(fits, _Labels.WORDS)


def find_heading(above: Mapping[int, str], rows: Mapping[int, str]) -> tuple[int, list[re.Match[str]]]:
    """Return the number and the cells of the line that gives each process a column, or 0 and nothing.

    Args:
        above: The lines above the operations, by their numbers.
        rows: The lines with operations.

    Raises:
        HistoryError: The processes may be the lines or the columns.
    """
    found = [(line, typed) for line in rows.values() for typed in operations_anywhere(line)]
    if not found or any(re.search(r"\|-.*-\|", line) for line in rows.values()):
        return 0, []
    labels = [_label(line) for line in rows.values()]
    has_colons = all(re.search(rf"{re.escape(_label(line))}\W{{0,3}}:", line) for line in rows.values())
    headings = []
    for number, line in above.items():
        cells = _cells(line, {typed.start for _, typed in found})
        used = [cell[0] for cell in cells if any(_is_above(cell, typed, row) for row, typed in found)]
        if len(cells) > 1 and used and not _NO_HEADING.search(line):
            headings.append((_kind(used) == _Labels.NAMES, number, cells, used))
    # The nearest line counts, unless a line with names stands above it.
    _, number, cells, used = max(headings, key=lambda heading: heading[:2], default=(False, 0, [], []))
    corner = cells[0][0] if used and any(labels) and cells[0][0] != used[0] else ""
    if (
        len(used) == 1
        and _kind(used) == _Labels.WORDS
        and any(_PROCESS_OR_TIME_IN_A_CELL.search(line) for line in _beside_labels(rows))
    ):
        raise HistoryError(
            f"line {number}: a table cannot list the processes or the times of its operations in further "
            'columns: write a line for each operation, as in "t=1: P1: W(x)a" or "P1: W(x)a [3,5]"'
        )
    if used and _are_columns(labels, used, corner, has_colons=has_colons):
        return number, cells[bool(corner) :]
    if not used:
        are_lines = has_colons or _kind(labels) >= (_Labels.NAMES if above else _Labels.WORDS)
    elif are_lines := _are_lines(labels, used, corner, has_colons=has_colons):
        # "1-5" lists a start and an end.
        is_timed = _kind([label.partition("-")[0] for label in used]) < _Labels.WORDS
        times = [time for label in used for time in dict.fromkeys(re.split(" ?- ?", label))]
        _require_increasing(dict(enumerate(times)) if is_timed else {}, number)
    if are_lines or not any(labels) or all(typed.subscript for _, typed in found):
        return 0, []
    raise HistoryError(
        f"line {number or min(rows)}: it is unclear which labels are processes and which are times: call the "
        'processes P1 and P2 and the times t=1 and t=2, or give each process a line, as in "P1: W(x)a"'
    )


def _beside_labels(rows: Mapping[int, str]) -> Iterator[str]:
    """Yield each row without its label and its operations."""
    for line in rows.values():
        rest = line.replace(_label(line), "", 1)
        for typed in operations_anywhere(line):
            rest = rest.replace(typed.text, "")
        yield rest


def _are_columns(labels: Sequence[str], heading: Sequence[str], corner: str, *, has_colons: bool) -> bool:
    """Return whether the labels show that each column is a process."""
    left, top = _kind(labels), _kind(heading)
    if any(labels) and (left == _Labels.NAMES or not _have_digits(labels)):
        return False
    if top != _Labels.WORDS or len(heading) < 2 or any(_kind([one]) == _Labels.NAMES for one in heading):
        return top == _Labels.NAMES
    if any(map(_NO_NAME.match, heading)):
        return False
    says_time = bool(_ABOUT_TIME.match(corner) or corner.lower() == "step") and not has_colons
    return (
        not any(labels)
        or left == _Labels.MOMENTS
        or (says_time and (left < top or not _have_digits(heading)))
    )


def _are_lines(labels: Sequence[str], heading: Sequence[str], corner: str, *, has_colons: bool) -> bool:
    """Return whether the labels show that each line is a process, and that the columns are times."""
    left, top = _kind(labels), _kind(heading)
    are_names = left == _Labels.NAMES or not _have_digits(labels)
    says_process = bool(_ABOUT_PROCESSES.fullmatch(corner))
    if says_process and left == _Labels.NAMES and top < left:
        return True
    if top == _Labels.WORDS and (len(heading) == 1 or has_colons or _have_digits(heading)):
        return (are_names and (has_colons or left > top)) or (says_process and len(heading) == 1)
    return top < min(left, _Labels.WORDS) and (
        top == _Labels.MOMENTS or are_names or has_colons or says_process
    )


def _have_digits(labels: Sequence[str]) -> bool:
    return any(re.search(r"\d", label) for label in labels)


def _label(line: str) -> str:
    """Return the label before a line's first operation, or ""."""
    margin = line[: next((typed.start for typed in operations_anywhere(line)), 0)]
    moment = _ROW_LABEL.match(margin)
    is_moment = moment and moment[1] and not re.search(r"\w", margin[moment.end() :])
    return moment[1].rstrip(":.)") if moment and is_moment else label_of(line)[0]


def _cells(heading: str, columns: set[int]) -> list[re.Match[str]]:
    if "|" in heading:
        return list(_CELL_BETWEEN_BARS.finditer(heading))
    if len(_NAMES_AT_THE_END.findall(heading)) > 1:
        heading = _NAMES_AT_THE_END.sub(lambda name: "\t" * bool(name[1]) + name[2], heading)
    elif "  " in heading or columns <= {word.start() for word in re.finditer(r"\S+", heading)}:
        # One space ends a cell too if an operation begins exactly below the next word.
        heading = re.sub(" ", lambda space: "\t" if space.end() in columns else " ", heading)
    return list(_CELL_BETWEEN_SPACES.finditer(heading))


def _is_above(name: re.Match[str], typed: Typed, line: str) -> bool:
    if "|" in name.string:
        return name.string.count("|", 0, name.start()) == line.count("|", 0, typed.start)
    return name.start() < typed.end and typed.start < name.end()


def _require_increasing(labels: Mapping[int, str], line: int = 0) -> None:
    last: list[float] | None = None
    for number, label in labels.items():
        time = list(map(float, re.findall(r"\d+(?:\.\d+)?", label)))
        time = [part / 1000 for part in time] if label.endswith("ms") else time
        if last is not None and time <= last:
            raise HistoryError(
                f"line {line or number}: {quoted(label)} is not later than the time before it: sort the "
                "table by time, and list each time once"
            )
        last = time


def read_columns(
    names: Sequence[re.Match[str]], lines: Mapping[int, str]
) -> tuple[list[Row], list[Placed], str]:
    """Read the lines below a heading, and say how the time was read.

    Columns that all begin on the first line and have no gaps only list each process's operations, unless the
    heading says that the lines are times.
    """
    rows, steps, labels = [], [], {}
    first = names[0]
    if len({name[0] for name in names}) < len(names):
        raise HistoryError("a process has two columns: give it one, and put only one history into the file")
    for step, (number, line) in enumerate(lines.items()):
        with on_line(number):
            label, start = _ROW_LABEL.match(line), 0
            if label and label[1] and not operation_at(line, label.start(1)):
                bars = line.count("|", 0, label.start(1)), first.string.count("|", 0, first.start())
                if bars[0] < bars[1] if "|" in first.string else label.start(1) < first.start():
                    labels[number], start = label[1], label.end()
            operations = operations_in(line, start)
            rows.append(Row(number, line, "", start, operations))
            processes = _processes_above(operations, line, names)
        steps += [(step, Placed(*pair, number)) for pair in zip(processes, operations, strict=True)]
    _require_increasing(labels)
    for (_, one), (_, other) in permutations(steps if "|" not in first.string else (), 2):
        if one.process == other.process and one.typed.end <= other.typed.start:
            raise Misaligned(f"line {other.line}: {_unclear_owner(other.typed)}")
    timed = in_steps(steps)
    has_times = labels and (
        _ABOUT_TIME.match(first.string.lstrip(" |*>"))
        or not all(re.match(r"\d+\W?$", one) for one in labels.values())
    )
    return rows, timed, NO_TIME if is_packed(timed) and not has_times else ROWS


def _unclear_owner(typed: Typed) -> str:
    return (
        f"it is unclear whose operation {quoted(typed.text)} is: put it alone below the name of its process"
    )


def _processes_above(operations: Sequence[Typed], line: str, names: Sequence[re.Match[str]]) -> list[str]:
    if any(typed.span for typed in operations):
        raise HistoryError("the lines give the time here: remove the times, or give each process a line")
    candidates = [[name[0] for name in names if _is_above(name, typed, line)] for typed in operations]
    is_full = len(operations) == len(names) and "|" not in names[0].string
    if is_full and all(name[0] in above or not above for name, above in zip(names, candidates, strict=True)):
        candidates = [[name[0]] for name in names]
    for typed, above in zip(operations, candidates, strict=True):
        if len(above) != 1 or candidates.count(above) > 1 or above == [typed.key]:
            raise Misaligned(_unclear_owner(typed))
        require_subscript(typed, above[0])
    return [above[0] for above in candidates]
