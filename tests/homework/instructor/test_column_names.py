"""These tests check how --column finds its column, and what the error says if it finds none."""

import random
from decimal import Decimal

import pytest

from homework.instructor import PlanError
from tests.homework.instructor.classes import MOODLE, ONE, plan_and_fill
from tests.homework.instructor.test_own_sheets import assert_graded, filled, folders, sheet

# The heading of an assignment in Blackboard, Brightspace and Moodle's gradebook.
HEADINGS = [
    "{} [Total Pts: 20 Score] |7002",
    "{} Points Grade <Numeric MaxPoints:20 Weight:10>",
    "Assignment: {} (Real)",
]
each_platform = pytest.mark.parametrize("heading", HEADINGS, ids=["Blackboard", "Brightspace", "Moodle"])


def assert_refused(cause, *headings, **choices):
    text = sheet(",".join(["Login", *headings]), "{login}" + "," * len(headings))
    with pytest.raises(PlanError, match=cause):
        filled(folders("{login}"), text, **choices)


@each_platform
@pytest.mark.parametrize("title", ["HW 1", "Lab [2] (quorums)", "实验二", "Grade"])
def test_the_title_of_an_assignment_chooses_its_column(heading, title):
    headings = ",".join(["Login", *map(heading.format, [f"{title}0", title, f"Late {title}"])])
    assert_graded("{login}", headings, "{login},,{grade},", column=title.lower())


@each_platform
@pytest.mark.parametrize("seed", range(10))
def test_a_title_fills_only_its_own_column_of_a_generated_export(heading, seed):
    choose = random.Random(seed)
    endings = ("", " 1", " 10", " (1)", " [late]", ": part 2", " Points")
    titles = choose.sample([word + ending for word in ("HW", "Übung") for ending in endings], 8)
    wanted = choose.choice(titles)
    headings = ",".join(["Login", *map(heading.format, titles)])
    cells = ["{grade}" if title == wanted else choose.choice(["", "7"]) for title in titles]
    assert_graded("{login}", headings, ",".join(["{login}", *cells]), column=wanted)


@each_platform
def test_a_whole_heading_comes_before_a_title(heading):
    assert_graded("{login}", f"Login,{heading.format('Quorum')},Quorum", "{login},,{grade}", column="Quorum")


@each_platform
def test_two_equal_titles_are_refused(heading):
    first = heading.format("Quorum")
    assert_refused("2 columns", first, first.replace("20", "30"), column="Quorum")


@each_platform
def test_the_title_grade_is_not_chosen_without_the_option(heading):
    assert_refused("--column", heading.format("Grade"))


@pytest.mark.parametrize(
    "heading", ["Total [Total Pts: up to 20 Score] |99", "Total Subtotal Numerator", "Total (Real)"]
)
def test_the_title_of_a_calculated_total_is_refused(heading):
    assert_refused("no columns", heading, column="Total")


@pytest.mark.parametrize("scale", ["20", "20 Letter", "20 Complete/Incomplete", "0 Text"])
def test_the_title_of_a_blackboard_column_with_an_unknown_scale_is_refused(scale):
    assert_refused("no columns", f"Quorum [Total Pts: {scale}] |7002", column="Quorum")


CHINESE = "学号,姓名,实验二\n2026000,学生甲,\n2026001,学生乙,\n"


def error_of(folder, content, **choices):
    with pytest.raises(PlanError) as raised:
        plan_and_fill({folder: 50}, content, **choices)
    return str(raised.value)


@pytest.mark.parametrize(
    ("folder", "column"), [("2026000", "实验二"), ("2026000", None), ("学生甲", "实验二")]
)
def test_an_error_that_a_code_page_may_have_caused_asks_for_utf_8(folder, column):
    assert "UTF-8" in error_of(folder, CHINESE.encode("gbk"), column=column)


@pytest.mark.parametrize(("folder", "author"), [("2026000", "学号"), ("学生甲", "姓名")])
def test_the_sheet_is_graded_after_it_was_saved_as_utf_8(folder, author):
    choices = {"column": "实验二", "match_columns": [author], "points": Decimal(100)}
    _, graded = plan_and_fill({folder: 50}, CHINESE.encode("utf-8-sig"), **choices)
    assert graded == CHINESE.replace("甲,", "甲,50").encode("utf-8-sig")


@pytest.mark.parametrize(
    ("folder", "content", "choices"),
    [
        (ONE.rstrip("/"), MOODLE.encode("cp1252"), {"points": Decimal(5)}),
        (ONE.rstrip("/"), MOODLE.encode("cp1252"), {"column": "Grades"}),
        ("2026000", CHINESE.encode(), {"column": "实验三"}),
        ("学生丁", CHINESE.encode("utf-16"), {"column": "实验二"}),
    ],
    ids=["other maximum", "headings in ASCII", "UTF-8", "UTF-16"],
)
def test_an_unrelated_error_does_not_mention_the_encoding(folder, content, choices):
    assert "UTF-8" not in error_of(folder, content, **choices)
