"""These tests check the points that the rubric gives, and the result's JSON form."""

import re

import pytest

from homework.grading.case_runner import check_functions
from homework.grading.console import report
from homework.grading.result import FunctionResult, Result
from homework.grading.rubric import WAITING, Run, scored, without_reference
from homework.instructor.batch_grading import Outcome
from homework.instructor.grade_export import feedback_files
from homework.instructor.submissions import Task
from tests.homework import ANSWERS, handed_in, quorum_answers

REFERENCE = "import app.consistency.quorum as reference\n"
PASSING = [Run(), Run()]


def result_of(changes, folder, runs=()):
    file = handed_in(f"{quorum_answers.RIGHT}\n{changes}\n", folder)
    return scored("quorum", list(check_functions("quorum", file)), runs)


@pytest.mark.parametrize(
    ("changes", "status", "score"),
    [
        ("def adopts(held, offered): return offered.counter > held.counter", "nearly correct", 88),
        ("def adopts(held, offered): return False", "failed", 75),
        ("def adopts(held, offered): raise NotImplementedError", "unwritten", 75),
        ("from app.consistency.quorum import adopts", "uses the reference", 75),
        (f"{REFERENCE}def adopts(*versions): return reference.adopts(*versions)", "uses the reference", 75),
        (
            f"{REFERENCE}from functools import cache\nadopts = cache(reference.adopts)",
            "uses the reference",
            75,
        ),
        (REFERENCE, "passed", 100),
    ],
)
def test_a_function_earns_the_points_of_its_status(changes, status, score, tmp_path):
    result = result_of(changes, tmp_path, PASSING)
    assert (result.functions[2].status, result.score) == (status, score)


def test_a_wasteful_function_loses_only_points_of_the_test_cases(tmp_path):
    result = result_of("def needs_write_back(a, w): return a.count(newest(a)) <= w", tmp_path, PASSING)
    assert (result.steps[0].status, [step.points for step in result.steps]) == ("wasteful", [47, 30, 20])


def test_a_step_names_the_functions_in_whose_place_the_reference_ran(tmp_path):
    result = result_of("def adopts(held, offered): return False", tmp_path, [Run()])
    assert [step.replaced for step in result.steps] == [(), ("adopts",), ()]


@pytest.mark.parametrize(
    ("changes", "runs"),
    [
        ("", [Run("a stale read", is_violation=True, functions=("adopts",)), Run()]),
        ("", [Run(), Run("a stale read", is_violation=True, functions=("adopts",))]),
        ("def adopts(held, offered): return False", PASSING),
        ("def needs_write_back(answers, w): return True", PASSING),
    ],
    ids=["simulation", "demo", "replaced", "skips the decision"],
)
def test_feedback_says_passed_only_beside_full_points(changes, runs, tmp_path, capsys):
    result = result_of(changes, tmp_path, runs)
    report([result] * len(result.steps), str)
    (file,) = feedback_files([Outcome(Task("student", "quorum"), result)]).values()
    rows = re.findall(r"(passed, )?([\d.]+) of ([\d.]+) points", capsys.readouterr().out + file)
    assert {points == most for passed, points, most in rows if passed} == {True}
    assert len(rows) == 2 * len(result.steps) + len(result.functions)


def test_waste_does_not_hide_an_unsafe_case(tmp_path):
    result = result_of("def needs_write_back(answers, w): return w == 3", tmp_path)
    assert result.steps[0].status == "failed"


def test_a_violation_in_the_demo_forfeits_the_simulation(tmp_path):
    result = result_of("", tmp_path, [Run(), Run("a stale read", is_violation=True)])
    assert (result.score, result.counterexample.description) == (50, "a stale read")


def test_a_failed_function_has_its_input_and_both_results(tmp_path):
    row = result_of("def adopts(held, offered): return False", tmp_path).functions[2]
    assert row.input.startswith("adopts(Version(2, ")
    assert (row.expected, row.got) == ("True", "False")


def test_a_result_survives_its_json_form(tmp_path):
    result = result_of("def adopts(held, offered): raise ValueError('\\udc80')", tmp_path)
    assert Result.model_validate_json(result.model_dump_json()) == result


@pytest.mark.slow
@pytest.mark.parametrize("mistake", quorum_answers.SUBTLY_WRONG)
def test_the_cases_find_a_rare_mistake_without_the_simulation(mistake, tmp_path):
    assert result_of(quorum_answers.SUBTLY_WRONG[mistake], tmp_path).steps[0].status == "failed"


def test_an_exception_is_reported_with_the_arguments_as_they_were_passed(tmp_path):
    changes = "def fail(text): raise KeyError(text)\ndef needs_write_back(a, w): a.clear(); w = 0; fail('x')"
    row = result_of(changes, tmp_path).functions[3]
    assert row.input.startswith("needs_write_back([Versioned(")
    assert row.input.endswith("], 3)")
    assert row.got == "KeyError: 'x'"


def test_an_exception_at_import_has_no_input(tmp_path):
    assert {row.input for row in result_of("raise KeyError", tmp_path).functions} == {""}


def test_claiming_a_finished_task_is_only_wasteful(tmp_path):
    answer, _ = ANSWERS["tasks"].WRONG["no lock, so it is free"]
    result = scored("tasks", list(check_functions("tasks", handed_in(answer, tmp_path))), [])
    assert result.steps[0].status == "wasteful"


def test_a_step_that_passed_says_which_function_earns_none_of_its_points():
    functions = [
        FunctionResult(name="newer", status="failed"),
        FunctionResult(name="publish", status="passed"),
    ]
    simulation = scored("eventual", functions, [Run(), Run()]).steps[1]
    assert simulation.status == "passed"
    assert simulation.message.endswith("newer failed an earlier step, so it earns none of these points.")


def test_without_a_reference_the_later_steps_wait_for_all_functions():
    rows = [FunctionResult(name="a", status="passed"), FunctionResult(name="b", status="unwritten")]
    result = without_reference(scored("eventual", rows, []))
    assert (result.score, result.is_final) == (25, True)
    assert [(step.status, step.message) for step in result.steps[1:]] == [("not run", WAITING)] * 2


def test_without_a_reference_safe_functions_go_on_to_the_simulation():
    rows = [FunctionResult(name="a", status="passed"), FunctionResult(name="b", status="wasteful")]
    assert not without_reference(scored("eventual", rows, [])).is_final
