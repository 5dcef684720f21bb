"""These tests check what a solution's log calls and exits mean for the simulation and the demo."""

import logging

import pytest

from app.harness.unexpected_errors import UnexpectedErrors
from homework.grading.isolated_run import demo_outcome
from homework.grading.submission import load_submission
from tests.homework import handed_in


def first_error(action):
    errors = UnexpectedErrors()
    with errors.watching():
        action()
    return errors.first


@pytest.mark.parametrize(
    "call",
    [
        "logging.getLogger(__name__).exception('again')",
        "logging.getLogger('own').critical('again', exc_info=error)",
        "logging.LoggerAdapter(logging.getLogger('own')).exception('again')",
    ],
)
def test_a_solutions_own_log_call_is_no_crash(call, tmp_path):
    source = f"import logging\ndef run():\n    try: 1 / 0\n    except ArithmeticError as error: {call}"
    assert first_error(load_submission(handed_in(source, tmp_path)).run) is None


def test_a_solutions_exception_in_a_catch_all_is_a_crash(tmp_path):
    solution = load_submission(handed_in("def run(): 1 / 0", tmp_path))

    def catch_all():
        try:
            solution.run()
        except ArithmeticError:
            logging.getLogger("app").exception("the loop goes on")

    assert "ZeroDivisionError" in first_error(catch_all)


def test_a_demo_that_exits_before_its_verdict_has_failed():
    assert "before its verdict" in demo_outcome(0, "Act 1: two doors\nVERDICT held: printed\n").failure
