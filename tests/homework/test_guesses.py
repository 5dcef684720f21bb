"""These tests check that the plan shows what it has guessed, and that the instructor can overrule it."""

from decimal import Decimal

import pytest

from homework.instructor import PlanError
from homework.instructor.grading_plan import describe
from tests.homework.classes import CANVAS, MOODLE, ONE, plan_and_fill
from tests.homework.test_own_sheets import assert_graded, filled, folders, sheet

MOODLE_FOLDER = "{name}_700{n}_assignsubmission_file"


def plan_text(scores, text, **choices):
    return "\n".join(describe(plan_and_fill(scores, text.encode(), **choices)[0]))


# Each sheet has the course's maximum in its last column.
COURSE_MAXIMA = [
    ("ID,Name,HW1,HW2,HW3,Max", "s10{n},{name},15,12,{grade},60"),
    ("Name,Lab,HW3,Max points", "{name},pass,{grade},60"),
    ("Name,HW3,Exam,Maximum Grade", "{name},{grade},,60"),
]


@pytest.mark.parametrize(("headings", "row"), COURSE_MAXIMA)
def test_the_plan_names_the_column_of_a_guessed_maximum(headings, row):
    plan = plan_text(folders("{name}"), sheet(headings, row), column="HW3")
    assert f'from the column "{headings.split(",")[-1]}": if it is not 60' in plan


@pytest.mark.parametrize("layout", COURSE_MAXIMA)
def test_points_overrule_a_guessed_maximum(layout):
    assert_graded("{name}", *layout, 20, column="HW3", points=Decimal(20))


@pytest.mark.parametrize("layout", COURSE_MAXIMA)
def test_the_plan_does_not_ask_about_a_maximum_that_was_given(layout):
    assert "maximum" not in plan_text(folders("{name}"), sheet(*layout), column="HW3", points=Decimal(20))


def test_the_plan_does_not_name_an_empty_column_of_maxima():
    plan = plan_text(folders("{name}"), sheet("Name,Note/20,Maximum Grade", "{name},,"), column="Note/20")
    assert "maximum" not in plan


@pytest.mark.parametrize("export", [MOODLE, CANVAS], ids=["Moodle", "Canvas"])
def test_the_plan_does_not_ask_about_the_maximum_of_an_export(export):
    assert "maximum" not in plan_text({"Student Two_12": 50}, export)


def test_points_do_not_overrule_moodles_worksheet():
    with pytest.raises(PlanError, match="leave out --points"):
        filled({ONE.rstrip("/"): 50}, MOODLE, points=Decimal(5))
