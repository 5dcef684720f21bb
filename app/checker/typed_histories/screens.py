"""This module reads a typed history with each width of a tab that its author may have seen.

A tab may be four or eight columns wide, or separate the cells of a table. If one width puts every operation
exactly below a name in the heading, only that width counts. If tabs alone place the operations, an operation
may reach up to three columns past the tab stop at which a later one begins.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from app.checker.history import HistoryError
from app.checker.typed_histories.layout import Layout, read_layout, untimed
from app.checker.typed_histories.spellings import lines_of, mentions_operation
from app.checker.typed_histories.tables import Misaligned
from app.checker.typed_histories.timing import NO_TIME, Placed

TAB_DOUBT = "the order of the operations depends on the width of a tab"
_CELL = 64  # a copy from a spreadsheet has one tab after each cell, however long the cell is


def tab_widths(text: str) -> tuple[int, ...]:
    """Return the possible widths of a tab."""
    tabbed = [line for line in text.splitlines() if "\t" in line]
    # A spreadsheet copies its empty last cells too. One such tab may be a slip, if the text has colons.
    last_cells = sum(len(line) - len(line.rstrip("\t")) for line in tabbed)
    if not tabbed or (len({line.count("\t") for line in tabbed}) == 1 and last_cells > (":" in text)):
        return (_CELL,)
    pairs = zip(text.split("\n"), lines_of(text), strict=True)
    drawn = (line.partition("#")[0].rstrip() for line, plain in pairs if mentions_operation(plain))
    has_spaces = any(re.search(r"  |--|──|\u3000|^[^\t]*[:：] [^\t]*$", line) for line in drawn)
    return (8, 4) if has_spaces else (_CELL, 8, 4)


def meant_ends(spans: Sequence[tuple[int, int]], widths: Sequence[int]) -> list[int]:
    """Return the spans' ends. If only tabs place the operations, each may reach a little past a tab stop."""
    slack = 3 if _CELL in widths and all(start % 4 == 0 for start, _ in spans) else 0
    return [max(start + 1, end - slack) for start, end in spans]


def _order(spans: Sequence[tuple[int, int]], widths: Sequence[int]) -> tuple[bool, ...]:
    """Return for each pair of spans whether the first comes before the second."""
    return tuple(end <= later for end in meant_ends(spans, widths) for later, _ in spans)


def _spans(layout: Layout) -> list[tuple[int, int]]:
    return [(placed.typed.start, placed.typed.end) for placed in layout.operations]


def _as_meant(layout: Layout, widths: Sequence[int]) -> list[Placed]:
    pairs = zip(layout.operations, meant_ends(_spans(layout), widths), strict=True)
    return [replace(placed, typed=replace(placed.typed, end=end)) for placed, end in pairs]


def read_on_every_screen(text: str) -> Layout:
    """Return what the text says with one width of a tab, and each other order that another width gives.

    Raises:
        HistoryError: The text cannot be understood, or the width decides whose operation something is.
    """
    widths, layouts, errors = tab_widths(text), [], []
    for width in widths:
        try:
            layouts.append(read_layout(lines_of(text, width)))
        except HistoryError as error:
            errors.append(error)
    # A width that puts every operation exactly below a name rules out the widths that do not.
    if exact := [layout for layout in layouts if layout.is_below_names]:
        layouts = exact
    elif doubts := [error for error in errors if not isinstance(error, Misaligned) or not layouts]:
        raise doubts[0]
    for other in layouts[1:]:
        if [one.process for one in other.operations] != [one.process for one in layouts[0].operations]:
            raise HistoryError("the width of a tab decides which process does what: use spaces instead")
    first = layouts[0]
    if len(layouts) == 1 or all(layout.time == NO_TIME for layout in layouts):
        return first
    if any(layout.time == NO_TIME for layout in layouts):
        return untimed(first, TAB_DOUBT)
    readings = {_order(_spans(layout), widths): layout for layout in layouts}
    del readings[_order(_spans(first), widths)]
    if not readings:
        return first
    note = f"{TAB_DOUBT}, so a model is decided only if all widths give the same result"
    others = tuple(_as_meant(layout, widths) for layout in readings.values())
    return replace(first, other_readings=others, notes=(*first.notes, note))
