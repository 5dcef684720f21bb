"""These tests check that the test cases find the mistakes which only unusual inputs expose."""

import re

import pytest

from app.consistency.engine.fencing import Epoch
from homework.grading import pair_cases
from homework.grading.case_runner import check_functions
from tests.homework import handed_in
from tests.homework.edge_answers import WRONG

MISTAKES = [(name, title) for name, answers in WRONG.items() for title in answers]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "title"), MISTAKES)
def test_a_mistake_on_unusual_inputs_costs_points_in_one_function(name, title, tmp_path):
    source, status = WRONG[name][title]
    lost = [row for row in check_functions(name, handed_in(source, tmp_path)) if not row.passed]
    assert [row.status for row in lost] == [status]
    assert all((lost[0].input, lost[0].expected, lost[0].got))


@pytest.mark.parametrize("result", ["True", "1 / 0"])
def test_feedback_on_pair_shows_only_the_stated_fields(result, tmp_path):
    answer = f"def is_valid_ack(ack, epoch, digest): return {result}"
    row, *_ = check_functions("pair", handed_in(answer, tmp_path))
    assert " Epoch(number=3, primary='ada', backup='bob')" in row.input


def test_an_epoch_of_the_test_cases_equals_an_ordinary_epoch():
    assert {Epoch(3, "ada", "a", "bob", "b")} == {pair_cases.BEFORE}
    assert Epoch(3, "ada", "a", "bob", "another seat") != pair_cases.BEFORE


def test_feedback_on_pair_shortens_two_hashes_but_shows_that_they_differ(tmp_path):
    source, _ = WRONG["pair"]["the beginning of the hash"]
    row, *_ = check_functions("pair", handed_in(source, tmp_path))
    assert [len(shown) for shown in set(re.findall("sha256='(.*?)'", row.input))] == [15, 15]
