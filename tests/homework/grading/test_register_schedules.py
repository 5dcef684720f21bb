"""These tests check that the test cases alone tell subtly wrong registers from unusual correct ones."""

import pytest

from homework.grading.case_runner import check_functions
from tests.homework import handed_in, register_answers, subtle_registers


def row_of(answer, folder):
    (row,) = check_functions("register", handed_in(answer, folder))
    return row


@pytest.mark.parametrize("title", subtle_registers.CORRECT)
def test_an_unusual_correct_register_passes(title, tmp_path):
    assert row_of(subtle_registers.CORRECT[title], tmp_path).message == ""


@pytest.mark.parametrize("title", subtle_registers.WRONG)
def test_a_subtly_wrong_register_is_shown_a_history_that_is_not_linearizable(title, tmp_path):
    row = row_of(subtle_registers.WRONG[title], tmp_path)
    assert (row.status, row.expected) == ("nearly correct", "a linearizable history")


def test_a_read_that_gives_up_instead_of_writing_back_loses_points(tmp_path):
    answer = f"""{register_answers.RIGHT}
from app.errors import InDoubt
class Register(Register):
    def read(self):
        values = [held[2] for held, _ in self.ask().values()]
        if "blue" in values and None in values and "green" not in values:
            raise InDoubt("the replicas differ")
        return super().read()
"""
    assert "guarantee 2" in row_of(answer, tmp_path).message


def test_an_operation_that_ignores_its_timeout_is_stopped(tmp_path):
    answer = f"""{register_answers.RIGHT}
class Register(Register):
    def ask(self):
        while True:
            try: return super().ask()
            except Exception: pass
"""
    assert "round trips that raised InDoubt" in row_of(answer, tmp_path).message
