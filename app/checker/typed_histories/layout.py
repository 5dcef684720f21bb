"""This module divides a typed history into operations, statements and remarks, and chooses its layout.

Normally each line is a process. A heading with names gives each process a column instead. Processes that
stand side by side on a line, or in blocks below their names, show no real time.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from app.checker.history import HistoryError
from app.checker.operation_descriptions import quoted
from app.checker.typed_histories import strokes
from app.checker.typed_histories.initial_writes import require_real_processes, with_declaration
from app.checker.typed_histories.prose import (
    ABOUT_THE_END,
    ABOUT_THE_START,
    ARROWS,
    AT_REST,
    CAPTION,
    NO_RESPONSE,
    ORDER_LINE,
    may_change_the_history,
    require_no_claims,
    require_no_news,
    split_remark,
)
from app.checker.typed_histories.spellings import (
    KIND,
    NEXT_LABEL,
    SCHEDULE_NAME,
    STAMP,
    TYPICAL_NAME,
    label_of,
    leading_operations,
    mentions_operation,
    operation_at,
    operations_in,
    require_subscript,
)
from app.checker.typed_histories.tables import find_heading, read_columns
from app.checker.typed_histories.timing import (
    COLUMNS,
    NO_TIME,
    Placed,
    Row,
    across,
    on_line,
    placed_in,
    without_time,
)
from app.checker.typed_histories.vertical_layouts import Call, as_history, read_calls

_RULE = re.compile(r"[-\s|+:<>←→`*]*(?:(?i:(?:real )?time|t)[-\s|>→]*)?|\s*```\w*\s*")
_BACKWARD_AXIS = re.compile(r"[\s|]*[<←][-\s]*(?i:(?:real )?time|t)[-\s|]*")
_SEPARATE_BARS = re.compile(r"-[|\]]\s+[|\[]-|^\s+[|\[]-+[|\]]\s*$")
_TIME_HEADING = re.compile(
    r"[\s|*]*(?:[A-Za-z/ ]{3,20}\b[\s|*]*)?(?:(?:[tT] ?= ?|[tT]_?)?\d{1,9}\b[\s|*]*){2,}"
)
_ABOUT_A_HISTORY = re.compile("answer|solution|hint|note|legend|question", re.IGNORECASE)
_OPENS_BAR = re.compile(r"\s*(?:\|\s?-|\[)")
_TITLE_BESIDE = re.compile(
    rf"\s*(\w[\w .]{{0,40}}?(?=: +|  +)|\w[\w ,]{{0,80}}\?)(?::? +)(?=(?:{TYPICAL_NAME}):(?!=))"
)
_ROW_OF_TABLE = re.compile(rf"\s*\|[ *]*{TYPICAL_NAME}[ *:]*\|")
_BELOW_HEADING = re.compile(r"\s*(?:\|[ :]*-+[ :]*){2,}\|?")
_EMPTY_CELL = re.compile(r"(?<=\|) *- *(?=\|)")
_EXPLANATION = re.compile(
    r"[\s*(>→⇒✓✗✅❌-]*(?:(?:not|non|an?|one|valid|legal|possible|total|global|equivalent)[ -])*"
    r"(?:lineari[sz]|sequential|seriali[sz]|causal|strict|sc\b|pram\b|fifo\b|(?:in)?valid|(?:il)?legal|verdict|decision"
    r"|result|order(?:ing)?:|explanation|reason|because|violat|allowed|forbidden|(?:this|it|here|why|yes|no)\b)",
    re.IGNORECASE,
)
_NEEDS_A_PROCESS = 'a line must start with a process and a colon, as in "P1: W(x)a"'
_EVENTS = "time runs downwards, and an operation lasts from its invocation to its response"


@dataclass(frozen=True, slots=True)
class Layout:
    """The parts of a typed history.

    Attributes:
        operations: The operations.
        time: How the time was read, as a phrase for the user.
        statements: The other lines that say something, by their numbers.
        remarks: The remarks and arrows that were left out, by the numbers of their lines.
        notes: Sentences on the writes that have not returned.
        why_untimed: Why the text has no real time, if it seems to have one.
        is_below_names: Whether a heading names the columns, and each line begins exactly below a name.
        other_readings: The same operations as other widths of a tab place them, if that changes their order.
    """

    operations: Sequence[Placed]
    time: str
    statements: Mapping[int, str]
    remarks: Mapping[int, str]
    notes: tuple[str, ...] = ()
    why_untimed: str = ""
    is_below_names: bool = False
    other_readings: tuple[Sequence[Placed], ...] = ()


def read_layout(lines: Sequence[str]) -> Layout:
    """Divide the lines into operations and statements.

    Raises:
        HistoryError: A line cannot be understood, or the time of an operation is unclear.
    """
    lines = with_declaration(lines)
    program = as_history(lines)
    layout = _read_lines(program or lines)
    require_real_processes(layout.operations)
    processes = {placed.process for placed in layout.operations}
    typed = [placed.typed for placed in layout.operations]
    first = min((placed.line for placed in layout.operations), default=0)
    for number, line in layout.statements.items():
        if ORDER_LINE.match(line) or AT_REST.fullmatch(line) or re.match(r"\s*order\b", line, re.IGNORECASE):
            continue  # textbook_notation interprets or refuses it
        with on_line(number):
            if "|" in line and any(re.search(r"\w.*\||\|.*\w", above) for above in lines[: number - 1]):
                raise may_change_the_history(line)  # a row of the table
            is_comment = bool(
                re.search(r"\?|^ *\w+ *=", line) or _EXPLANATION.match(line) or ABOUT_THE_START.search(line)
            )
            # textbook_notation refuses final values, with better advice
            is_comment |= "=" in line and bool(ABOUT_THE_END.search(line))
            require_no_news(line, processes, is_above=number <= first, is_comment=is_comment)
            require_no_claims(line, typed)
    return untimed(layout, "the text is a program") if program else layout


def untimed(layout: Layout, reason: str) -> Layout:
    """Return a layout without its real time, and with the reason."""
    operations = sorted(layout.operations, key=lambda placed: (placed.typed.start, placed.line))
    operations = sorted(without_time(operations), key=lambda placed: placed.line)
    return replace(layout, operations=operations, time=NO_TIME, why_untimed=reason)


def _read_lines(lines: Sequence[str]) -> Layout:
    calls = read_calls(lines)
    events = {number for call in calls for number in (call.invoked, call.returned)}
    drawn: dict[int, str] = {}
    statements: dict[int, str] = {}
    remarks: dict[int, str] = {}
    for number, line in enumerate(lines, start=1):
        if number in events:
            continue
        if ARROWS.fullmatch(line):
            remarks[number] = line
        elif _TIME_HEADING.fullmatch(line) and line.count("=") > 1:
            statements[number] = re.sub(" ?= ?", "", line)  # "t=1" declares no initial value
        elif _heads_table(lines, number) or (
            _EXPLANATION.match(line) and any(map(mentions_operation, drawn.values()))
        ):
            statements[number] = line
        elif _ROW_OF_TABLE.match(line) and _EMPTY_CELL.search(line):
            drawn[number] = _EMPTY_CELL.sub(lambda cell: " " * len(cell[0]), line)
        elif not _RULE.fullmatch(line):
            (drawn if _is_drawing(line) else statements)[number] = line
        else:
            _require_plain_rule(number, line)
    if calls:
        return Layout(_in_events(calls, drawn), _EVENTS, statements, remarks)
    _move_title(drawn, statements)
    return _read_drawing(lines, drawn, statements, remarks)


def _require_plain_rule(number: int, line: str) -> None:
    if _BACKWARD_AXIS.fullmatch(line):
        raise HistoryError(f"line {number}: time must run from left to right: reverse the drawing")
    if _SEPARATE_BARS.search(line):
        raise HistoryError(f"line {number}: put each operation inside its bar, as in |--W(x)a--|")


def _heads_table(lines: Sequence[str], number: int) -> bool:
    """Return whether a line is the heading of a Markdown table, and has no operations."""
    line, below = lines[number - 1], "".join(lines[number : number + 1])
    return "|" in line and bool(_BELOW_HEADING.fullmatch(below)) and not mentions_operation(line)


def _move_title(drawn: dict[int, str], statements: dict[int, str]) -> None:
    """Make a statement of a title to the left of the first process, if all lines are indented past it."""
    first = min(drawn, default=0)
    title = _TITLE_BESIDE.match(drawn.get(first, ""))
    if not title or re.fullmatch(TYPICAL_NAME, title[1]) or mentions_operation(title[1]):
        return
    if all(not line[: title.end()].strip() for number, line in drawn.items() if number != first):
        statements[first] = title[1]
        drawn[first] = " " * title.end() + drawn[first][title.end() :]


def _read_drawing(
    lines: Sequence[str], drawn: dict[int, str], statements: dict[int, str], remarks: dict[int, str]
) -> Layout:
    with_operations = {number: line for number, line in drawn.items() if mentions_operation(line)}
    first, last = min(with_operations, default=0), max(with_operations, default=0)
    above = {number: lines[number - 1] for number in sorted({*drawn, *statements}) if number < first}
    above = {number: line for number, line in above.items() if re.search(r"\w", line)}
    heading, names = find_heading(above, with_operations)
    if not names:
        return _read_rows(lines, drawn, statements, remarks)
    # Everything below the heading is a row, up to the first line that does not look like one.
    while last < len(lines) and re.search(r"\||^\s+\S|\S  +\S|^\w?\d+ ", lines[last]):
        last += 1
    for number in range(heading, last + 1):
        if statements.pop(number, "") and not re.fullmatch(r"(?: *\([^()]*\))+", lines[number - 1]):
            drawn[number] = lines[number - 1]
    drawn.pop(heading, None)
    rows, operations, time = read_columns(
        names, {number: _without_remark(number, drawn[number], remarks) for number in sorted(drawn)}
    )
    starts = {typed.start for row in rows for typed in row.operations}
    layout = Layout(
        operations, time, statements, remarks, is_below_names=starts <= {one.start() for one in names}
    )
    return _unless_strokes_downwards(_with_open_writes(layout, {}), lines, names, rows)


def _read_rows(
    lines: Sequence[str], drawn: dict[int, str], statements: dict[int, str], remarks: dict[int, str]
) -> Layout:
    if rows := _side_by_side(drawn, remarks) or _in_blocks(drawn, remarks):
        if any(typed.span for row in rows for typed in row.operations):
            return _with_open_writes(Layout(*across(rows), statements, remarks), {})
        return _with_open_writes(Layout(without_time(placed_in(rows)), NO_TIME, statements, remarks), {})
    # A line of bars needs no name, unless it is below a named line, which it might continue.
    named = min((number for number, line in drawn.items() if label_of(line)[0]), default=0)
    for count, (number, whole) in enumerate(drawn.items(), start=1):
        line = _without_remark(number, whole, remarks)
        with on_line(number):
            if _OPENS_BAR.match(line) and (not named or (number < named and "-|" in line)):
                rows.append(_read_bars(number, line, f"line{number}" if named else f"P{count}"))
            else:
                rows.append(_read_line(number, line))
    rows = [row for row in rows if row.operations]
    layout = Layout(*across(rows, statements.values()), statements, remarks)
    rules = {number: line for number, line in enumerate(lines, start=1) if number not in drawn}
    return _with_strokes(layout, rows, rules)


def _with_strokes(layout: Layout, rows: Sequence[Row], rules: Mapping[int, str]) -> Layout:
    """Interpret the dashes, arrows and bars that enclose no operation, where each line is a process."""
    has_columns = layout.time == COLUMNS
    layout = _with_open_writes(layout, strokes.open_bars(rows, layout.operations) if has_columns else {})
    if layout.time == NO_TIME or len({placed.process for placed in layout.operations}) < 2:
        return layout
    if not has_columns:
        return _unless_unclear(layout, strokes.line_with_strokes(rows))
    beside = strokes.rules_beside(rows, rules)
    number = strokes.line_with_unclear_duration(rows, layout.operations)
    are_bare = list(layout.operations) == placed_in(rows)
    if unclear := next((rule for rule, is_whole in beside.items() if not is_whole), 0):
        return _unless_unclear(layout, unclear)
    if number and not (are_bare and strokes.are_time_lines(rows)):
        return _unless_unclear(layout, number)
    return layout


def _unless_strokes_downwards(
    layout: Layout, lines: Sequence[str], names: Sequence[re.Match[str]], rows: list[Row]
) -> Layout:
    """Remove the real time if strokes may draw a duration, where each column is a process."""
    if layout.time == NO_TIME:
        return layout
    for number, line in enumerate(lines, start=1):
        if number > rows[0].number and re.fullmatch(r"[ |]*\|", line):
            rows.append(Row(number, line, "", 0, []))
    is_table = "|" in names[0].string
    vertical = 0 if is_table else strokes.line_with_vertical_bar(rows, len(names))
    return _unless_unclear(layout, vertical or strokes.line_with_strokes(rows))


def _unless_unclear(layout: Layout, number: int) -> Layout:
    reason = f"the dashes, arrows or bars on line {number} may or may not show how long an operation lasts"
    return untimed(layout, reason) if number else layout


def _with_open_writes(layout: Layout, bars: Mapping[int, int]) -> Layout:
    """Let each write without a response last until all other operations have ended.

    Its process does nothing more, so taking effect at that end is the same as never taking effect.

    Args:
        layout: The layout. Its remarks may say that a write has no response.
        bars: The lines that end with an open bar, each with the column where that bar begins.
    """
    said = {number for number, remark in layout.remarks.items() if NO_RESPONSE.fullmatch(remark)}
    if not (pending := strokes.last_writes(layout.operations, {*bars, *said})):
        return layout
    end = max(placed.typed.end for placed in layout.operations) + 1
    operations = [
        replace(placed, typed=replace(placed.typed, start=bars.get(placed.line, placed.typed.start), end=end))
        if placed in pending and layout.time != NO_TIME
        else placed
        for placed in layout.operations
    ]
    notes = (
        f"{quoted(placed.typed.text)} on line {placed.line} has not returned, so it may take effect at any "
        "time after its start, even after all other operations"
        for placed in pending
    )
    understood = said & {placed.line for placed in pending}
    remarks = {number: remark for number, remark in layout.remarks.items() if number not in understood}
    return replace(layout, operations=operations, remarks=remarks, notes=(*layout.notes, *notes))


def _without_remark(number: int, line: str, remarks: dict[int, str]) -> str:
    with on_line(number):
        line, remark = split_remark(line, label_of(line)[1])
    if remark:
        remarks[number] = remark
    return line


def _in_events(calls: Sequence[Call], others: Mapping[int, str]) -> list[Placed]:
    """Place operations that last from the line of their invocation to the line of their response."""
    if others:
        raise HistoryError(
            f"line {min(others)}: in a list of invocations and responses, each line must be one of the two, "
            'as in "A: x.read()" and "A: 1"'
        )
    width = max(len(call.typed.text) for call in calls) // 2 + 2
    first = calls[0].invoked
    placed = []
    for call in calls:
        start, end = (call.invoked - first) * width, (call.returned - first + 1) * width - 1
        placed.append(Placed(call.process, replace(call.typed, start=start, end=end), call.invoked))
    return placed


def _side_by_side(drawn: Mapping[int, str], remarks: dict[int, str]) -> list[Row]:
    """Read lines such as "P1: W(x)a; P2: R(x)a". Return nothing if they may be two histories."""
    parts = [(number, part) for number, line in drawn.items() for part in _parts(line)]
    names = [label_of(part)[0] for _, part in parts]
    is_schedule = len(drawn) == 1 and all(re.search(r"[;,→>] *$", part) for _, part in parts[:-1])
    if len(parts) == len(drawn) or (len(set(names)) < len(names) and not is_schedule):
        return []
    rows = []
    for number, part in parts:
        line = _without_remark(number, part, remarks)
        with on_line(number):
            rows.append(_read_line(number, line))
    return rows


def _parts(line: str) -> list[str]:
    """Divide a line before each name of a process."""
    process, end = label_of(line)
    starts = [0]
    while process and (label := NEXT_LABEL.match(line, leading_operations(line, end)[1])):
        if _ABOUT_A_HISTORY.fullmatch(label[1]) or _EXPLANATION.match(label[0]) or "|-" in line:
            return [line]
        starts.append(label.start())
        end = label.end()
    return [line[start:stop] for start, stop in zip(starts, [*starts[1:], len(line)], strict=True)]


def _in_blocks(drawn: Mapping[int, str], remarks: dict[int, str]) -> list[Row]:
    """Read processes whose operations are listed below their names. Return nothing for another layout."""
    names = {number: label_of(line) for number, line in drawn.items()}
    headings = {
        number: name for number, (name, end) in names.items() if name and not drawn[number][end:].strip(" *")
    }
    is_regular = all(number in headings or not name for number, (name, _) in names.items())
    if (
        not is_regular
        or min(drawn, default=0) not in headings
        or len(set(headings.values())) < max(len(headings), 2)
    ):
        return []
    rows, process = [], ""
    for number, line in drawn.items():
        process = headings.get(number, process)
        if number not in headings:
            operations = _without_remark(number, line, remarks)[names[number][1] :]
            with on_line(number):
                rows.append(_read_line(number, f"{process}: {operations}"))
    for number, name in headings.items():
        if all(row.process != name for row in rows):
            raise HistoryError(
                f"line {number}: {name} has no operations, so the table may have been copied column by "
                'column: give each process a line, as in "P1: W(x)a"'
            )
    return rows


def _is_drawing(line: str) -> bool:
    """Return whether a line is meant to have operations. Such a line is never skipped as text."""
    if ORDER_LINE.match(line) or _TIME_HEADING.fullmatch(line):
        return False
    if _follows_caption(line) or STAMP.match(line):
        return True
    process, end = label_of(line)
    is_corner = re.fullmatch(KIND, process) and ":" not in line  # "Process  Operations"
    if (is_corner or ABOUT_THE_START.fullmatch(process)) and not mentions_operation(line):
        return False
    is_prose = bool(CAPTION.match(line)) or _ends_as_question(line, end)
    if re.fullmatch(TYPICAL_NAME, process) and (len(process) > 1 or line[end - 1] == ":"):
        return not re.fullmatch(r"(?:Q|Ex?)\d+", process) or (mentions_operation(line) and not is_prose)
    if is_prose and process and line[end - 1] == ":" and not _ABOUT_A_HISTORY.fullmatch(process):
        return operation_at(line, len(line) - len(line[end:].lstrip(" -|["))) is not None  # "init: W(x)0"
    if is_prose:
        return bool(end and not process and SCHEDULE_NAME.search(line[:end]))
    return mentions_operation(line) or bool(process and line[end - 1] == ":")


def _follows_caption(line: str) -> bool:
    """Return whether a process's operations follow a caption, as in "Example 2: P1: W(x)a"."""
    caption = CAPTION.match(line)
    if not caption or _ABOUT_A_HISTORY.search(caption[0]):
        return False
    label = NEXT_LABEL.match(line, caption.end())
    return bool(label and leading_operations(line, label.end())[0])


def _ends_as_question(line: str, label_end: int) -> bool:
    """Return whether a line ends with a question mark that is not the value of the line's last read."""
    return line.endswith("?") and leading_operations(line, label_end)[1] < len(line)


def _read_line(number: int, line: str) -> Row:
    process, end = label_of(line)
    if not process and not operation_at(line, len(line) - len(line[end:].lstrip(" -[<("))):
        raise HistoryError(_NEEDS_A_PROCESS)
    operations = operations_in(line, end)
    for operation in operations:
        if not process and not operation.subscript:
            raise HistoryError(_NEEDS_A_PROCESS)
        if process:
            require_subscript(operation, process)
    return Row(number, line, process, end, operations)


def _read_bars(number: int, line: str, process: str) -> Row:
    operations = operations_in(line)
    return Row(number, line, "" if all(typed.subscript for typed in operations) else process, 0, operations)
