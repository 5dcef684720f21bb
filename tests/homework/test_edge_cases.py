"""These tests check that the test cases find the mistakes which only unusual inputs expose."""

import pytest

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
