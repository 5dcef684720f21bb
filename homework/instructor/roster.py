"""This module finds a gradebook's headings and students, and recognises the exports of learning platforms.

Moodle translates the headings of its grading worksheet (mod/assign/gradingtable.php), whose first column has
identifiers such as "Participant 4711". Canvas has a row "Points Possible" above the students. Blackboard ends
an assignment's heading with the ID of the column.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from homework.instructor import PlanError, printable
from homework.instructor.gradebook_csv import Sheet
from homework.instructor.platform_file_names import Platform

PARTICIPANT = re.compile(r"(\D*[^\W\d]\D*)(\d+)")  # several of Moodle's languages have no space in between
EXPORTED_HEADING = re.compile(
    r"(.+?)\s*\(\d+\)"  # Canvas
    r"|(.+) \[Total Pts: [1-9][\d.,]* (?:Score|Percentage)] \|\d+"  # Blackboard; a total has "up to"
    r"|(.+) Points Grade <Numeric .*>"  # Brightspace
    r"|Assignment: (.+) \(Real\)",  # Moodle's gradebook
    re.DOTALL | re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class Roster:
    """A sheet's headings and students.

    Attributes:
        sheet: The file.
        platform: The platform whose IDs the sheet has. Moodle's are only in its grading worksheet.
        headings: The heading of each column.
        rows: The rows below the headings that may be students.
    """

    sheet: Sheet
    platform: Platform
    headings: Sequence[str]
    rows: Sequence[int]

    def cells(self, column: int | None) -> list[str]:
        """Return the students' cells in a column."""
        return [self.sheet.value(row, column) for row in self.rows]

    def label(self, row: int) -> str:
        """Return the first cells of a row, for messages."""
        count = 2 if self.platform in (Platform.MOODLE, Platform.CANVAS) else 3
        return printable(" ".join([cell for cell in self.sheet.values(row) if cell][:count]))

    def find(self, heading: str) -> int | None:
        """Return the column with this heading, unless there are none or several."""
        columns = [column for column, own in enumerate(self.headings) if key(own) == key(heading)]
        return columns[0] if len(columns) == 1 else None

    def named(self, wanted: str, option: str) -> int:
        """Return the column that the value of an option names.

        Raises:
            PlanError: No column or several columns have that name.
        """
        columns = columns_called(wanted, self.headings)
        if len(columns) != 1:
            raise PlanError(
                f'{len(columns) or "no"} columns are called "{wanted}": give {option} a heading that occurs '
                f"once. The columns are {quoted(self.headings)}"
            )
        return columns[0]


def read_roster(sheet: Sheet, grade_heading: str, participants: Collection[str]) -> Roster:
    """Find the headings, the students and the platform.

    Args:
        sheet: The file.
        grade_heading: The heading that the grade column is expected to have.
        participants: The numbers in the names of Moodle's folders, if the archive is from Moodle.

    Raises:
        PlanError: The sheet is no table of students.
    """
    header = _row_of_headings(sheet, grade_heading)
    headings = sheet.values(header)
    rows = [row for row in range(header + 1, len(sheet.rows)) if any(sheet.values(row))]
    if wide := [row for row in rows if any(sheet.values(row)[len(headings) :])]:
        raise PlanError(f"row {wide[0] + 1} has more cells than row {header + 1} has headings: repair it")
    roster = Roster(sheet, Platform.OTHER, headings, rows)
    ids = roster.find("ID")
    if ids is not None and (roster.find("SIS Login ID") or "points possible" in map(key, roster.cells(0))):
        return replace(roster, platform=Platform.CANVAS, rows=[row for row in rows if sheet.value(row, ids)])
    if any(re.search(r"] \|\d+$", heading) for heading in headings):
        return replace(roster, platform=Platform.BLACKBOARD)
    identifiers = {row: found for row in rows if (found := PARTICIPANT.fullmatch(sheet.value(row, 0)))}
    if _is_worksheet(headings, identifiers.values(), participants):
        return replace(roster, platform=Platform.MOODLE, rows=list(identifiers))
    return roster


def _row_of_headings(sheet: Sheet, grade_heading: str) -> int:
    """Return the first of the rows with the most words, among those that name the grade if there are any."""
    rows = [sheet.values(row) for row in range(len(sheet.rows))]
    named = {row: found for row, cells in enumerate(rows) if (found := columns_called(grade_heading, cells))}
    header = max(named or range(len(rows)), key=lambda row: sum(map(_has_letters, rows[row])))
    for row, columns in named.items():
        is_title = row < header and sum(map(bool, rows[row])) < min(3, sum(map(bool, rows[header])))
        if columns != named[header] and not is_title:
            raise PlanError(
                f'rows {min(row, header) + 1} and {max(row, header) + 1} have "{grade_heading}" in different '
                "columns: give the grade column a heading that no other cell has, and name it with --column"
            )
    return header


def _is_worksheet(
    headings: Sequence[str], identifiers: Collection[re.Match[str]], participants: Collection[str]
) -> bool:
    """An instructor's own IDs, such as s4711, resemble Moodle's. In another language, the archive decides."""
    words = {key(found[1]) for found in identifiers}
    if words == {"participant"}:
        return True
    if len(words) != 1 or not participants or re.fullmatch(r"[a-z]{1,3}\W*", min(words)):
        return False
    numbers = {found[2] for found in identifiers}
    # A group's number is no participant's, but each language has "Last modified (...)" twice.
    stems = [re.split("[(\uff08]", text)[0] for text in headings if re.search(r"\D{4}[)\uff09]$", text)]
    is_proven = 2 * len(numbers & {*participants}) > len(participants) or len(set(stems)) < len(stems)
    return is_proven and len(numbers) == len(identifiers)


def columns_called(wanted: str, headings: Sequence[str]) -> list[int]:
    """Return the columns with this heading, or else those whose exported heading has this title."""
    whole = [column for column, heading in enumerate(headings) if key(heading) == key(wanted)]
    exported = enumerate(map(EXPORTED_HEADING.fullmatch, headings))
    return whole or [
        column for column, found in exported if found and key("".join(found.groups(""))) == key(wanted)
    ]


def _has_letters(text: str) -> bool:
    return any(map(str.isalpha, text))


def key(heading: str) -> str:
    """Return a heading in the form in which it is compared."""
    return " ".join(heading.replace("_", " ").casefold().split())


def quoted(texts: Iterable[str]) -> str:
    """Return the texts in quotation marks, for messages."""
    return ", ".join(f'"{text[:200]}"' for text in texts if text)
