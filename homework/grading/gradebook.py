"""The sheet that a platform has exported, with the scores in it, to be imported again: all else stays.

Moodle's grading worksheet has "Participant 4711" in its first column, in the language of whoever exports it
(mod/assign/feedback/offline/importgradeslib.php, Moodle 5.0); Canvas' gradebook has the number alone. So the
column of the students is the one in which most of their numbers are.
"""

import codecs
import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

_NUMBER = re.compile(r"(?:\D*\s)?(\d+)")
# Of the assignment: Moodle's worksheet has one, and Canvas puts each assignment's number behind its name.
_GRADE = re.compile(r"Grade|.+ \(\d+\)")
_KEPT = "surrogateescape"  # the bytes of another country's encoding come back as they were


class NoSheetError(ValueError):
    """It can't be filled in; the message says why, and what helps."""


@dataclass(frozen=True, slots=True)
class Filled:
    """``absent``: who is on the sheet and has no score; ``unknown``: the other way round."""

    sheet: bytes
    absent: Sequence[str]
    unknown: Sequence[str]


def filled(sheet: bytes, scores: Mapping[str, int], column: str | None) -> Filled:
    """``scores``: by the students' numbers on the platform. Raises NoSheetError."""
    text, encoding = _decoded(sheet)
    head = text.partition("\n")[0]
    separator = max(",;\t", key=head.count)
    rows = list(csv.reader(io.StringIO(text, newline=""), delimiter=separator))
    if len(rows) < 2:
        raise NoSheetError("it has no rows: export it again")
    at = _column(rows[0], column)
    who = max(range(len(rows[0])), key=lambda one: len(scores.keys() & set(_numbers(rows, one))))
    found = dict(zip(_numbers(rows, who), rows[1:], strict=True))
    if not scores.keys() & found.keys():
        raise NoSheetError("none of these students is in it: is it this course's?")
    for number, row in found.items():
        if number in scores:
            row += [""] * (at + 1 - len(row))  # a spreadsheet may leave out the empty cells at its end
            row[at] = str(scores[number])
    out = io.StringIO()
    line_end = "\r\n" if head.endswith("\r") else "\n"
    csv.writer(out, delimiter=separator, lineterminator=line_end).writerows(rows)
    absent = [" ".join(row[:2]) for number, row in found.items() if number and number not in scores]
    return Filled(out.getvalue().encode(encoding, _KEPT), absent, sorted(scores.keys() - found.keys()))


def _numbers(rows: Sequence[Sequence[str]], column: int) -> Iterable[str]:
    for row in rows[1:]:
        fits = _NUMBER.fullmatch(row[column].strip()) if column < len(row) else None
        yield fits[1] if fits else ""


def _column(heads: Sequence[str], wanted: str | None) -> int:
    fits = [at for at, head in enumerate(heads) if (head == wanted if wanted else _GRADE.fullmatch(head))]
    if len(fits) != 1:
        raise NoSheetError(f"say which column takes the scores, --column NAME: it has {', '.join(heads)}")
    return fits[0]


def _decoded(sheet: bytes) -> tuple[str, str]:
    """Its text, and the encoding to write it in again."""
    if not sheet.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        marked = sheet.startswith(codecs.BOM_UTF8)
        try:
            return sheet.decode("utf-8-sig"), "utf-8-sig" if marked else "utf-8"
        except UnicodeDecodeError:
            return sheet.decode("cp1252", _KEPT), "cp1252"
    return sheet.decode("utf-16"), "utf-16"
