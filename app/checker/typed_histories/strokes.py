"""This module interprets the dashes, arrows and bars of a typed history that enclose no operation.

Such *strokes* may draw a time line, a write that has not returned, or the duration of an operation.
Invariant: a history keeps its real time only if the strokes have one meaning, or if all their meanings
put the operations into the same order.
"""

import math
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise, permutations

from app.checker.history import HistoryError
from app.checker.typed_histories.spellings import OPEN_END
from app.checker.typed_histories.timing import Placed, Row, placed_in

_STROKE = re.compile(r"[-<>→…·\[\]()]+|\.\.|(?<=[->])\||\|(?=-)")
_SEPARATING_ARROW = re.compile(r"[\s,;]*(?:-{0,2}>|→|-)\s*| {2,}(?:---|…) {2,}")
_OPENING = re.compile(r"(?:\||\[) ?-[- ]*$")
_BROKEN_OFF = re.compile(r"[->→…] +\|-$")
_UNBROKEN = re.compile(r" {0,2}[-·]+(?: [-·]+)*[>→]? {0,2}")
_PLAIN_RULE = re.compile(r"-+(?: -+)*[>→]?")


def _gaps(row: Row) -> list[tuple[int, str]]:
    """Return the position and the text before, between and after the operations of a row."""
    starts = [row.label_end, *(typed.end for typed in row.operations)]
    ends = [*(typed.start for typed in row.operations), len(row.text)]
    return [(start, row.text[start:end]) for start, end in zip(starts, ends, strict=True)]


def _as_placed(rows: Sequence[Row], operations: Sequence[Placed]) -> list[Row]:
    """Return the rows with the extents that their operations got from the brackets around them."""
    return [
        replace(row, operations=[placed.typed for placed in operations if placed.line == row.number])
        for row in rows
    ]


def open_bars(rows: Sequence[Row], operations: Sequence[Placed]) -> dict[int, int]:
    """Return the lines that end with a write in an open bar, each with the column where that bar begins.

    A read that shows its value has returned. If one is drawn in the same way, or if the bar may be the
    beginning of a time line, an open bar does not mean that the response is missing.
    """
    bars = {}
    for row, extended in zip(rows, _as_placed(rows, operations), strict=True):
        for (_, before), (_, after) in pairwise(_gaps(extended)[:-1]):
            if _OPENING.search(before) and re.match(r" ?-+[>→] ", after):
                raise HistoryError(f"line {row.number}: only a process's last operation may have an open bar")
        *_, (start, before), (_, after) = _gaps(extended)
        # The bar that closes the operation before may also open this one.
        opening = _OPENING.search(row.text, start - 1, start + len(before))
        if opening and OPEN_END.fullmatch(after) and row.operations[-1] == extended.operations[-1]:
            if row.operations[-1].op == "read":
                return {}
            bars[row.number] = max(start, opening.start())
    axes = _axes(rows)
    return {number: column for number, column in bars.items() if column not in axes}


def _axes(rows: Sequence[Row]) -> set[int]:
    """Return the columns of the bars that begin a line through several operations."""
    columns = set()
    for row in rows:
        (start, before), (_, after), *others = _gaps(row)
        if others and (opening := _OPENING.search(before)) and _UNBROKEN.fullmatch(after):
            columns.add(start + opening.start())
    return columns


def are_time_lines(rows: Sequence[Row]) -> bool:
    """Return whether every row is an unbroken line that starts at the left margin."""
    gaps = [[text for _, text in _gaps(row)] for row in rows]
    margins = {row.label_end + len(re.split(r"\S", row.text[row.label_end :])[0]) for row in rows}
    has_axis = [bool(_OPENING.search(own[0])) for own in gaps]
    leads = [own[0].lstrip(" |") for own in gaps]
    tails = [own[-1].rstrip(" |.…>→") for own in gaps]
    return (
        (max(margins) - min(margins) <= 1 or all(re.match(r" ?\S", own[0]) for own in gaps))
        and (not any(has_axis) or (all(has_axis) and bool(_axes(rows))))
        and any(leads)
        and all(_UNBROKEN.fullmatch(text) for text in (*leads, *tails) if text)
        and all(_UNBROKEN.fullmatch(text) for own in gaps for text in own[1:-1])
        and (not any(tails) or all("-" in "".join(own) for own in gaps))
    )


def line_with_unclear_duration(rows: Sequence[Row], operations: Sequence[Placed]) -> int:
    """Return a line whose strokes would change the order if they drew a duration, or 0.

    Args:
        rows: The lines, in which the columns give the time.
        operations: Their operations, with the extents that brackets and open bars give them.
    """
    axes = _axes(rows)
    extents: list[tuple[int, float]] = []
    for row, extended in zip(rows, _as_placed(rows, operations), strict=True):
        for index, typed in enumerate(extended.operations):
            is_bare = typed == row.operations[index]
            if not is_bare and (typed.start in axes or _BROKEN_OFF.search(row.text[: typed.end + 1])):
                return row.number
            extents.append(_widest(extended, index) if is_bare else (typed.start, typed.end))
    for (one, (_, end)), (other, (start, _)) in permutations(zip(operations, extents, strict=True), 2):
        if one.line != other.line and one.typed.end <= other.typed.start and end > start:
            return one.line if end > one.typed.end else other.line
    return 0


def _widest(row: Row, index: int) -> tuple[int, float]:
    """Return the extent of an operation if all strokes beside it belong to it."""
    typed, gaps = row.operations[index], _gaps(row)
    before, after = (
        []
        if 0 < at < len(row.operations) and _SEPARATING_ARROW.fullmatch(gaps[at][1])
        else list(_STROKE.finditer(gaps[at][1]))
        for at in (index, index + 1)
    )
    start = gaps[index][0] + before[0].start() if before else typed.start
    end = typed.end + after[-1].end() if after else typed.end
    is_symmetric = before and after and after[-1][0].endswith("-")  # --W(x)1--
    may_go_on = _OPENING.search(gaps[index][1]) or (after and not is_symmetric)
    return start, math.inf if may_go_on and index == len(row.operations) - 1 else end


def line_with_strokes(rows: Sequence[Row]) -> int:
    """Return a line of a table or a list that has strokes, or 0. A single dash is an empty cell."""
    for row in rows:
        for _, text in _gaps(row):
            if any(stroke != "-" for stroke in _STROKE.findall(text.replace("|", " "))):
                return row.number
    return 0


def line_with_vertical_bar(rows: Sequence[Row], processes: int) -> int:
    """Return a line with a bar that may continue an operation downwards, or 0 if each process has a line."""
    if all(row.text.count("|") + len(row.operations) == processes for row in rows):
        return 0
    return next((row.number for row in rows if "|" in row.text), 0)


def rules_beside(rows: Sequence[Row], rules: Mapping[int, str]) -> dict[int, bool]:
    """Return the lines of dashes next to a row's operations, each with whether it spans the whole history."""
    operations = [placed.typed for placed in placed_in(rows)]
    found = {}
    for number, rule in rules.items():
        start = len(rule) - len(rule.lstrip())
        is_beside = any(abs(row.number - number) == 1 and start >= row.label_end for row in rows)
        if is_beside and "--" in rule and not re.search("[A-Za-z]", rule):
            found[number] = bool(_PLAIN_RULE.fullmatch(rule.strip())) and all(
                start <= typed.start and typed.end <= len(rule) for typed in operations
            )
    return found


def last_writes(operations: Sequence[Placed], lines: Collection[int]) -> list[Placed]:
    """Return the writes that end both their process and one of these lines, which has no other process."""
    last = {placed.process: placed for placed in operations}
    return [
        placed
        for placed in last.values()
        if placed.line in lines
        and placed.typed.op == "write"
        and all(other.process == placed.process for other in operations if other.line == placed.line)
    ]
