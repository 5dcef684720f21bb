"""This module reads the notation that van Steen & Tanenbaum use for the client-centric models.

    L1: W1(x1)          R1(x1)
    L2:       W2(x1;x2)        R1(x2)

Each line is a replica, and a subscript names the process. The older editions have one client, whose
operations have no subscript, and show the writes that a replica has applied as WS(x1;x2).
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import combinations

from app.checker.history import HistoryError
from app.checker.operation_descriptions import quoted
from app.checker.textbook_notation import MAX_CHARACTERS
from app.checker.typed_histories.prose import ORDER_LINE, is_judgement, may_change_the_history
from app.checker.typed_histories.screens import meant_ends, tab_widths
from app.checker.typed_histories.spellings import lines_of, mentions_operation
from app.checker.typed_histories.timing import on_line

_MAX_STEPS = 100
_NUMBER = r"_?\{?[0-9]{1,9}\}?"
_VERSION = rf"[xyz]{_NUMBER}"
_STEP = re.compile(
    rf"(?P<kind>WS|W|R)(?P<process>{_NUMBER})?"
    rf"\( *(?P<versions>{_VERSION}(?: ?(?:[;,]|\\?\|) ?{_VERSION})*) ?\)",
    re.IGNORECASE,
)
_REPLICA = re.compile(rf"[\s|*>`]*(?:\(\w\)\s+)?(L ?{_NUMBER})\b\**\s*:?", re.IGNORECASE)
_FILL = re.compile(r"[-\s|,;>→*`\\/]*")
_REMARK = re.compile(r"(?:←|//|[✓✔✅✗✘❌]).*|(?<=\s)\([^\W\d_]{2}[^()]*\)$")
_EXAMPLE = "write W1(x1), W2(x1;x2), W2(x1|x2) or R1(x2)"


@dataclass(frozen=True, slots=True)
class Step:
    """One entry on a replica's line.

    Attributes:
        text: Its spelling.
        kind: "R", "W" or "WS".
        process: The number in its subscript, or "".
        versions: The versions that it names. The last is the one that is read or written.
        is_concurrent: Whether a bar separates the versions.
        replica: The name of its line.
        line: The number of its line.
        start: The time at which it starts, or None if only the order within a line is known.
        end: The time at which it has ended.
    """

    text: str
    kind: str
    process: str
    versions: tuple[str, ...]
    is_concurrent: bool
    replica: str
    line: int
    start: int | None
    end: int

    @property
    def version(self) -> str:
        """The version that is read or written."""
        return self.versions[-1]

    def precedes(self, other: Step) -> bool:
        """Return whether the drawing shows that this entry comes before another."""
        if self.line == other.line:
            return self.end < other.end
        return other.start is not None and self.end <= other.start


def is_version_notation(text: str) -> bool:
    """Return whether a replica's line has an entry that no other notation can mean."""
    if not re.search("[(（]", text):  # every entry has one, and a long log need not be split into lines
        return False
    for line in _text_lines(text[:MAX_CHARACTERS]):
        if label := _REPLICA.match(line):
            rest = _REMARK.sub("", line[label.end() :])
            steps = list(_STEP.finditer(rest))
            if any(step["kind"] == "WS" or re.search("[;|]", step["versions"]) for step in steps):
                return True
            # In "W(x1)5" and "W(x1,x2)", x1 may be a variable.
            if steps and "," not in "".join(step[0] for step in steps) and _is_fill(_STEP.sub("", rest)):
                return True
    return False


def read_version_notation(text: str) -> tuple[list[list[Step]], int]:
    """Return the entries for each width of a tab, and the number of titles and remarks that were left out.

    Raises:
        HistoryError: A part of the text cannot be understood. The message names its line.
    """
    if len(text) > MAX_CHARACTERS:
        raise HistoryError(f"textbook notation is limited to {MAX_CHARACTERS} characters: shorten the file")
    widths = tab_widths(text)
    readings = [_read_steps(_text_lines(text, width)) for width in widths]
    return [_as_meant(steps, widths) for steps, _ in readings], readings[0][1]


def _as_meant(steps: Sequence[Step], widths: Sequence[int]) -> list[Step]:
    if any(step.start is None for step in steps):
        return list(steps)
    ends = meant_ends([(step.start or 0, step.end) for step in steps], widths)
    return [replace(step, end=end) for step, end in zip(steps, ends, strict=True)]


def _read_steps(lines: Sequence[str]) -> tuple[list[Step], int]:
    rows: dict[str, list[Step]] = {}
    remarks: dict[int, str] = {}
    titles = 0
    for number, line in enumerate(lines, start=1):
        with on_line(number):
            if label := _REPLICA.match(line):
                replica = re.sub(r"[ _{}]", "", label[1]).upper()
                if replica in rows:
                    raise HistoryError(f"{replica} has a line already: put only one history into the file")
                if remark := _REMARK.search(line):
                    if not is_judgement(remark[0]):
                        raise may_change_the_history(remark[0])
                    remarks[number], line = remark[0], line[: remark.start()]
                rows[replica] = _read_row(line, label.end(), replica, number)
            elif mentions_operation(line) or ORDER_LINE.match(line):
                raise HistoryError('a line must start with a replica and a colon, as in "L1: W1(x1)"')
            elif re.search(r"\w", line):
                titles += 1
    steps = [step for row in _with_time([row for row in rows.values() if row], lines) for step in row]
    if len(steps) > _MAX_STEPS:
        raise HistoryError(f"the notation with versions is limited to {_MAX_STEPS} operations: remove some")
    _require_one_notation(steps)
    return steps, titles + len(remarks)


def _text_lines(text: str, tab_width: int = 8) -> list[str]:
    return lines_of(re.sub(r"\r\n?", "\n", text), tab_width)


def _is_fill(text: str) -> bool:
    return bool(_FILL.fullmatch(text))


def _read_row(line: str, position: int, replica: str, number: int) -> list[Step]:
    steps = []
    while not _is_fill(line[position:]):
        fill = _FILL.match(line, position)
        position = fill.end() if fill else position
        match = _STEP.match(line, position)
        if not match:
            raise HistoryError(f"{quoted(line[position:].split()[0])} is not an operation: {_EXAMPLE}")
        versions = tuple(re.findall(r"\w+", re.sub("[_{}]", "", match["versions"].lower())))
        kind, process = match["kind"].upper(), re.sub(r"\D", "", match["process"] or "")
        is_concurrent = "|" in match["versions"]
        if kind == "WS":
            is_valid = not process and not is_concurrent
        else:
            is_valid = len(versions) <= (2 if kind == "W" and process else 1) and "," not in match[0]
        if not is_valid or len(set(versions)) < len(versions):
            raise HistoryError(f"{quoted(match[0])} is not an operation: {_EXAMPLE}")
        steps.append(Step(match[0], kind, process, versions, is_concurrent, replica, number, *match.span()))
        position = match.end()
    return steps


def _with_time(rows: list[list[Step]], lines: Sequence[str]) -> list[list[Step]]:
    """Take the time from a table's cells. Lines that begin together may have lost their indentation."""
    bare = {row[0].line: _STEP.sub(lambda step: "o" * len(step[0]), lines[row[0].line - 1]) for row in rows}
    if all(re.match(r"[\s|*]*L[^|o]*\|(?!--)", line, re.IGNORECASE) for line in bare.values()):
        cells = [[bare[step.line].count("|", 0, step.end) for step in row] for row in rows]
        if all(len(set(row)) == len(row) for row in cells):
            return [
                [replace(step, start=cell, end=cell + 1) for step, cell in zip(*pair, strict=True)]
                for pair in zip(rows, cells, strict=True)
            ]
        raise HistoryError("a cell of the table has several operations: give each its own column")
    if any("|" in line for line in bare.values()):
        raise HistoryError("the notation with versions has no long operations: remove the bars around them")
    if len(rows) > 1 and len({row[0].start for row in rows}) == 1:
        return [[replace(step, start=None) for step in row] for row in rows]
    return rows


def _require_one_notation(steps: Sequence[Step]) -> None:
    for one, other in combinations(steps, 2):
        if bool(one.process) != bool(other.process):
            raise HistoryError(
                f"line {other.line}: {quoted(one.text)} and {quoted(other.text)} mix two notations: give "
                "every operation the number of its process, or use WS and give none a number"
            )
    for step in steps:
        if {version[0] for version in step.versions} != {steps[0].version[0]}:
            raise HistoryError(
                f"line {step.line}: {quoted(step.text)} names a second variable: check each variable alone"
            )
