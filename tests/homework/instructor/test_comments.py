"""These tests check that a comment in the gradebook reads as written, and is neither formula nor markup."""

import csv
import io
import random
import re
from decimal import Decimal
from html.parser import HTMLParser

import pytest

from homework.instructor.batch_grading import Outcome
from homework.instructor.grade_export import filled_gradebook
from homework.instructor.gradebook_columns import Choices
from homework.instructor.grading_plan import make_plan
from homework.instructor.submissions import Task
from tests.homework.instructor.classes import MOODLE, ONE, zipped

PLAIN = "ID,Name,Grade,Comment\r\n11,Student Øne,,\r\n"
PIECES = [*"<>&;=+-@＝\"',é", ">=", "<=", "->", "<b>", "<!--", "&gt;", "&#61;", "a b", "SUM(A1)"]
CHANCE = random.Random(1)
COMMENTS = ["".join(CHANCE.choices(PIECES, k=CHANCE.randint(1, 6))) + "x" for _ in range(500)]


class Page(HTMLParser):
    """Collects the visible text, so that a tag or an HTML comment is missing from it."""

    text = ""

    def handle_data(self, data):
        self.text += data


@pytest.fixture
def filled(tmp_path):
    """Return a function that yields each generated comment with the sheet that contains it."""

    def fill(sheet):
        (tmp_path / "class.zip").write_bytes(zipped({ONE + "quorum.py": "work"}))
        (tmp_path / "sheet.csv").write_bytes(sheet.encode())
        choices = Choices("Grade", "Comment" if sheet == PLAIN else None, Decimal(20))
        plan = make_plan(tmp_path / "class.zip", "quorum", tmp_path / "sheet.csv", choices, tmp_path)
        for comment in COMMENTS:
            outcome = Outcome(Task(plan.tasks[0].student, "quorum", problem=comment))
            yield comment, filled_gradebook(plan, plan.gradebook, [outcome]).decode()

    return fill


def first_row(sheet, separator=","):
    return list(csv.reader(io.StringIO(sheet), delimiter=separator))[1]


def test_moodle_shows_a_comment_as_written(filled):
    for comment, sheet in filled(MOODLE):
        page = Page()
        page.feed(first_row(sheet)[-1])
        page.close()
        assert page.text == comment


def test_a_plain_sheet_has_a_comment_as_written_unless_a_cell_could_begin_with_a_formula(filled):
    for comment, sheet in filled(PLAIN):
        cell = first_row(sheet)[-1]
        if re.search(r'(?:^|;"*)[-=+@＝]', comment):
            assert cell.replace("'", "") == comment.replace("'", "")
        else:
            assert cell == comment


@pytest.mark.parametrize("separator", ",;")
@pytest.mark.parametrize("empty", [MOODLE, PLAIN], ids=["moodle", "plain"])
def test_no_cell_is_a_formula_whichever_separator_a_spreadsheet_uses(filled, empty, separator):
    for comment, sheet in filled(empty):
        assert not [cell for cell in first_row(sheet, separator) if re.match(r"[-=+@＝].", cell)], comment
