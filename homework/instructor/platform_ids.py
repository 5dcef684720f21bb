"""This module finds a submission's rows in the export of the platform from which the archive comes.

The platform's ID decides, and the name must fit as well. A group has a number of its own on Moodle, which may
equal a participant's. On Canvas it has the ID of one member.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Sequence
from functools import lru_cache

from homework.instructor.column_readings import Candidates, differ_in_accents, without_accents, words_of
from homework.instructor.platform_file_names import Platform
from homework.instructor.roster import PARTICIPANT, Roster
from homework.instructor.submissions import Submission

_MAX_WORDS = 8  # bounds the search for an order of the words


def rows_by_id(submissions: Sequence[Submission], roster: Roster) -> list[Candidates]:
    """Return the rows that have each submission's ID. Their platform must be the roster's."""
    ids = [
        one.members[0] if roster.platform == Platform.BLACKBOARD else [one.name.number] for one in submissions
    ]
    if roster.platform == Platform.MOODLE:
        cells = [PARTICIPANT.findall(cell)[0][1] for cell in roster.cells(0)]
    elif roster.platform == Platform.CANVAS:
        cells = [" ".join(words_of(cell)) for cell in roster.cells(roster.find("ID"))]
    else:  # in every language, the user name is the third column
        cells = roster.cells(2 if (column := roster.find("Username")) is None else column)
    rows = defaultdict(list)
    for row, cell in zip(roster.rows, cells, strict=True):
        rows[cell.casefold()].append(row)
    return [[[row] for text in texts for row in rows[text.casefold()]] for texts in ids]


def confirmed_by_name(name: str, by_id: Candidates, roster: Roster) -> Candidates:
    """Return those of a submission's rows that its name fits, or the members of its group on Moodle."""
    if roster.platform == Platform.BLACKBOARD:  # the user name is all that its files have
        return by_id
    values = {row: roster.sheet.values(row) for (row,) in by_id}
    if roster.platform == Platform.CANVAS:
        column = roster.find("Student")  # or else the last and the first name come before the ID
        columns = slice(roster.find("ID")) if column is None else slice(column, column + 1)
        return [[row] for row in values if _fits(name, " ".join(values[row][columns]), roster)]
    # An anonymous submission is named after the word "Participant".
    names = [(row, text) for row, own in values.items() for text in (own[0].rstrip("0123456789"), *own[1:2])]
    whole = [[row] for row, text in names if _words(text) == _words(name)]
    # Moodle 3 puts the group and a hyphen before the name.
    endings = [_words(name[hyphen.end() :]) for hyphen in re.finditer("-", name)]
    fitting = [
        [row] for row, text in names if _fits(name, text, roster) or _words(text) in filter(None, endings)
    ]
    return whole or _moodle_groups(name, roster, bool(fitting)) or fitting


def _moodle_groups(name: str, roster: Roster, may_be_student: bool) -> Candidates:
    """Return the members of each group with this name. Lost letters may leave the name ambiguous."""
    groups = defaultdict(list)
    for row in roster.rows:
        for column, cell in enumerate(roster.sheet.values(row)[2:]):
            if cell and _words(cell) == _words(name) and not differ_in_accents(name, cell):
                groups[column, cell].append(row)
            elif (
                may_be_student
                and _is_garbled(cell, roster)
                and _words(_masked(cell)) == _words(_masked(name))
            ):
                return [[row], [row]]
    return list(groups.values())


def _fits(name: str, cell: str, roster: Roster) -> bool:
    """Return whether a submission's name consists of words of the cell. Canvas joins the words."""
    if _is_made_of("".join(_words(name)), _words(cell)[:_MAX_WORDS]):
        return True
    masked, words = "".join(_words(_masked(name))), _words(_masked(cell))[:_MAX_WORDS]
    return _is_garbled(cell, roster) and len(masked) == len("".join(words)) and _is_made_of(masked, words)


def _is_made_of(text: str, words: Sequence[str]) -> bool:
    return not text or any(
        text.startswith(word) and _is_made_of(text[len(word) :], [*words[:index], *words[index + 1 :]])
        for index, word in enumerate(words)
    )


def _is_garbled(cell: str, roster: Roster) -> bool:
    """A spreadsheet writes a question mark for each letter that its code page lacks."""
    return "?" in cell or not (roster.sheet.is_unicode or cell.isascii())


def _masked(text: str) -> str:
    return re.sub(r"[^\x00-\x7f]", "?", unicodedata.normalize("NFC", text))


@lru_cache(maxsize=1 << 16)
def _words(text: str) -> tuple[str, ...]:
    """Return the words without case, accents and punctuation, because platforms remove some of those."""
    words = (
        "".join(letter for letter in part if letter == "?" or unicodedata.category(letter)[0] in "LMN")
        for part in re.split(r"[\s_,-]+", without_accents(text))
    )
    return tuple(filter(None, words))
