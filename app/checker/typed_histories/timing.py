"""This module finds the time of each operation on lines that name their processes.

Invariant: operations of different processes get a real-time order only if the text shows one, by columns,
cells, numbers or the order of a list. Lines that are merely left-aligned show none.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from itertools import groupby, pairwise, permutations

from app.checker.history import HistoryError
from app.checker.operation_descriptions import quoted
from app.checker.typed_histories.spellings import EXAMPLE, NUMBERED, STAMP, Typed, with_brackets

COLUMNS = "the columns give the time, and operations that share a column are concurrent"
ROWS = "time runs downwards, and operations on the same line are concurrent"
NO_TIME = "the layout gives the order of each process's operations, but no real time"
_CELLS = "the table's columns give the time, and operations in the same column are concurrent"
_NUMBERS = "the numbers give the time, and operations at the same time are concurrent"
_NAMES_TIMES = re.compile(r"\|\s*(?:t\d|time\b)", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class Placed:
    """An operation with its process and the number of its line. Its ``start`` and ``end`` give its time."""

    process: str
    typed: Typed
    line: int


@dataclass(frozen=True, slots=True)
class Row:
    """A line, or a part of one, with the operations of one process or with subscripts that name theirs."""

    number: int
    text: str
    process: str  # "" if the line has no label
    label_end: int
    operations: list[Typed]


@contextmanager
def on_line(number: int) -> Iterator[None]:
    """Add a line's number to the message of a HistoryError."""
    try:
        yield
    except HistoryError as error:
        raise type(error)(f"line {number}: {error}") from None


def placed_in(rows: Sequence[Row]) -> list[Placed]:
    """Return the operations of the rows in the columns in which they were typed."""
    return [_placed(row, typed) for row in rows for typed in row.operations]


def _placed(row: Row, typed: Typed) -> Placed:
    return Placed(row.process or f"P{typed.subscript}", typed, row.number)


def across(rows: Sequence[Row], text: Iterable[str] = ()) -> tuple[list[Placed], str]:
    """Place the operations of lines that name their processes, and say how the time was read.

    Args:
        rows: The lines with operations.
        text: The other lines, which may include a table's heading.
    """
    if any(STAMP.match(row.text) or typed.span for row in rows for typed in row.operations):
        return _by_numbers(rows), _NUMBERS
    operations = placed_in(rows)
    if _is_list(rows):
        # A list that gives one process after the other need not be in the order of time.
        turns = [process for process, _ in groupby(placed.process for placed in operations)]
        if len(turns) == len(set(turns)) > 1 and not _is_numbered(rows) and rows[0].process:
            return without_time(operations), NO_TIME
        return in_steps(list(enumerate(operations))), ROWS
    if not _is_staircase(rows):
        _require_one_line_each(operations)
    if _is_table(rows):
        cells = [step for row in rows for step in _cells(row)]
        first = min(step for step, _ in cells)
        timed = in_steps([(step - first, placed) for step, placed in cells])
        return timed, NO_TIME if is_packed(timed) and not any(map(_NAMES_TIMES.search, text)) else _CELLS
    extended = []
    for row in rows:
        with on_line(row.number):
            extended.append(replace(row, operations=with_brackets(row.text, row.label_end, row.operations)))
    if _is_left_aligned(rows) and not any(re.search(r"\|-|-\||[\[<]-|-\]", row.text) for row in rows):
        return without_time(operations), NO_TIME
    return placed_in(extended), COLUMNS


def _require_one_line_each(operations: Sequence[Placed]) -> None:
    lines: dict[str, int] = {}
    for placed in operations:
        if lines.setdefault(placed.process, placed.line) != placed.line:
            raise HistoryError(
                f"line {placed.line}: {placed.process} has a line already: put all its operations on one "
                "line, and only one history into the file"
            )


def _is_flush(rows: Sequence[Row]) -> bool:
    """Return whether the lines' first operations are in one column, or equally far from their names."""
    starts = {row.operations[0].start for row in rows}
    gaps = {max(row.operations[0].start - row.label_end, 1) for row in rows}
    margins = {len(row.text) - len(row.text.lstrip()) for row in rows}
    return len(starts) == 1 or (len(gaps) == len(margins) == 1 and all(row.process for row in rows))


def _is_left_aligned(rows: Sequence[Row]) -> bool:
    """Return whether no line is indented, and none leaves a gap for an operation of another line."""
    return (
        len(rows) > 1
        and _is_flush(rows)
        and not any(
            before.end <= typed.start and typed.end <= after.start
            for row, other in permutations(rows, 2)
            for before, after in pairwise(row.operations)
            for typed in other.operations
        )
    )


def _are_adjacent(rows: Sequence[Row]) -> bool:
    return bool(rows) and len(rows) == rows[-1].number - rows[0].number + 1


def _is_numbered(rows: Sequence[Row]) -> bool:
    numbers = [int(number[1]) for row in rows if row.label_end and (number := NUMBERED.match(row.text))]
    names_processes = any(row.process.isdigit() for row in rows)
    return numbers == list(range(1, len(rows) + 1)) and not names_processes


def _is_list(rows: Sequence[Row]) -> bool:
    """Return whether adjacent lines have one operation each, and only their order can give the time."""
    if not _are_adjacent(rows) or any(
        len(row.operations) > 1 or re.search(r"--|\|", row.text) for row in rows
    ):
        return False
    return _is_flush(rows) and (len({row.process for row in rows}) < len(rows) or _is_numbered(rows))


def _is_staircase(rows: Sequence[Row]) -> bool:
    """Return whether each line begins after the line above has ended, so that rows and columns agree."""
    return _are_adjacent(rows) and all(
        len(above.text) <= row.operations[0].start for above, row in pairwise(rows)
    )


def _is_table(rows: Sequence[Row]) -> bool:
    """Return whether the bars in the lines separate a table's cells, and do not enclose long operations."""
    if not rows or any(re.search(r"\|-|-\|", row.text) for row in rows):
        return False
    bars = {tuple(at for at, character in enumerate(row.text) if character == "|") for row in rows}
    if all(row.text.lstrip().startswith("|") or ":" not in row.text[: row.label_end] for row in rows):
        is_ruled = all(row.text[row.label_end :].lstrip(" *").startswith("|") for row in rows)
        # With one cell in each line, the columns within the cells give the time.
        return is_ruled and any("|" in row.text[row.label_end :].strip(" *")[1:-1] for row in rows)
    return len(rows) > 1 and len(bars) == 1 and len(min(bars)) > 2


def _cells(row: Row) -> Iterator[tuple[int, Placed]]:
    cells = [row.text.count("|", row.label_end, typed.start) for typed in row.operations]
    if len(set(cells)) < len(cells):
        raise HistoryError(f"line {row.number}: a cell has several operations: give each its own column")
    return ((cell, _placed(row, typed)) for cell, typed in zip(cells, row.operations, strict=True))


def _by_numbers(rows: Sequence[Row]) -> list[Placed]:
    """Place operations that have times, as in "t=3: P1: W(x)a" or "P1: W(x)a [3,5]"."""
    timed = []
    for row in rows:
        stamp = STAMP.match(row.text)
        for typed in row.operations:
            span = (int(stamp[1]), int(stamp[1])) if stamp else typed.span
            if not span or span[0] > span[1] or (stamp and typed.span):
                raise HistoryError(
                    f"line {row.number}: the time of {quoted(typed.text)} is unclear: give each operation "
                    "one time, or a start and an end as in W(x)a [3,5]"
                )
            timed.append((*span, _placed(row, typed)))
    for (start, end, one), (next_start, next_end, other) in permutations(timed, 2):
        touch = end == next_start and start != next_end
        if start <= next_start <= end if one.process == other.process else touch:
            raise HistoryError(
                f"line {other.line}: it is unclear whether {quoted(other.typed.text)} begins after "
                f"{quoted(one.typed.text)} has ended: change one of their times"
            )
    steps = sorted({time for start, end, _ in timed for time in (start, end)})
    return in_spans([(steps.index(start), steps.index(end), placed) for start, end, placed in timed])


def is_packed(operations: Sequence[Placed]) -> bool:
    """Return whether a table of several processes only lists their operations, from its first step on."""
    return operations == without_time(operations) and len({placed.process for placed in operations}) > 1


def without_time(operations: Sequence[Placed]) -> list[Placed]:
    """Keep only the order of each process's operations, which is their order in ``operations``."""
    counts: dict[str, int] = {}
    steps = []
    for placed in operations:
        counts[placed.process] = counts.get(placed.process, -1) + 1
        steps.append((counts[placed.process], placed))
    return in_steps(steps)


def in_steps(steps: Sequence[tuple[int, Placed]]) -> list[Placed]:
    """Give the operations of each step the same columns, after those of the step before."""
    return in_spans([(step, step, placed) for step, placed in steps])


def in_spans(spans: Sequence[tuple[int, int, Placed]]) -> list[Placed]:
    """Give each operation the columns from its first step to its last."""
    if not spans:
        raise HistoryError(f"the history has no operations: {EXAMPLE}")
    width = max(len(placed.typed.text) for _, _, placed in spans) + 1
    return [
        replace(placed, typed=replace(placed.typed, start=first * width, end=(last + 1) * width - 1))
        for first, last, placed in spans
    ]
