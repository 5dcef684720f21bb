"""These tests check that a fault of the grading machine costs an answer no points."""

import os
from types import SimpleNamespace

import pytest

from homework.grading.isolated_run import copy_with_submission, replace_reference, run_simulation
from homework.grading.result import Result
from homework.instructor import gradescope
from homework.instructor.batch_grading import Outcome
from homework.instructor.submissions import Task
from tests.commands import ROOT, python, surroundings
from tests.homework import eventual_answers, handed_in

# The simulation loads an answer before it prepares a run, so the answer can stand in for the machine.
REFUSING = """
import resource

def setrlimit(limit, values, real=resource.setrlimit):
    if limit == resource.{limit}:
        raise {error}("the machine refuses")
    real(limit, values)

resource.setrlimit = setrlimit
"""
BROKEN_MACHINE = REFUSING.format(limit="RLIMIT_AS", error="OSError")
NO_PROCESSES = "import os\ndef fork(): raise OSError('the machine refuses')\nos.fork = fork"


def simulate_on(machine, folder):
    (folder / "sitecustomize.py").write_text(machine, encoding="utf-8")
    variables = surroundings() | {"PYTHONPATH": os.fspath(folder)}
    return python("-m", "proof", "simulate", "--workload", "eventual", "--seed", "1", env=variables)


def grade_on(machine, folder, *options):
    answer = handed_in(machine + eventual_answers.RIGHT, folder)
    variables = surroundings() | {"PYTHONPATH": os.fspath(ROOT)}
    return python("-m", "homework", "eventual", answer, *options, cwd=folder, env=variables)


@pytest.mark.parametrize("limit", ["RLIMIT_AS", "RLIMIT_CPU"])
def test_the_simulation_runs_without_a_limit_that_the_machine_refuses(limit, tmp_path):
    process = simulate_on(REFUSING.format(limit=limit, error="ValueError"), tmp_path)

    assert process.stdout.splitlines()[-1].startswith("VERDICT held"), process.stdout + process.stderr


@pytest.mark.parametrize("machine", [BROKEN_MACHINE, NO_PROCESSES], ids=["in the child", "in the parent"])
def test_the_simulation_shows_an_error_of_its_preparation_in_one_line(machine, tmp_path):
    process = simulate_on(machine, tmp_path)

    assert (process.returncode, process.stdout) == (4, "")
    [line] = process.stderr.splitlines()
    assert "the machine refuses" in line


@pytest.mark.slow
def test_the_grader_shows_the_error_instead_of_a_score(tmp_path):
    process = grade_on(BROKEN_MACHINE, tmp_path)

    assert process.returncode == 4
    assert "SCORE" not in process.stdout
    assert "the machine refuses" in process.stderr
    assert "not a fault of the solution" in process.stderr


@pytest.mark.slow
def test_a_class_gets_no_grade_from_such_a_machine(tmp_path):
    last_line = grade_on(BROKEN_MACHINE, tmp_path, "--json").stdout.splitlines()[-1]

    assert Outcome(Task("student", "eventual"), Result.model_validate_json(last_line)).needs_review


@pytest.mark.slow
def test_gradescope_gets_no_result_from_such_a_machine(tmp_path, monkeypatch):
    for folder in ("source", "submission", "results"):
        (tmp_path / folder).mkdir()
    (tmp_path / "source" / gradescope.SECRET_FILE).touch()
    (tmp_path / "submission" / "eventual.py").write_text(BROKEN_MACHINE + eventual_answers.RIGHT, "utf-8")
    monkeypatch.setattr(gradescope, "HOME", tmp_path)
    monkeypatch.setattr(gradescope, "Sandbox", lambda *_: gradescope.UNRESTRICTED)
    monkeypatch.setattr("pwd.getpwnam", lambda name: SimpleNamespace(pw_uid=0, pw_gid=0))
    monkeypatch.setattr("os.umask", lambda mask: None)

    with pytest.raises(SystemExit, match="not a fault of the solution"):
        gradescope.main("eventual")
    assert list((tmp_path / "results").iterdir()) == []


@pytest.mark.slow
def test_an_answer_that_crashes_the_simulation_is_still_at_fault(tmp_path):
    copy_with_submission("eventual", handed_in("raise OSError('no file')", tmp_path), tmp_path / "copy")
    replace_reference("eventual", tmp_path / "copy")

    assert "no file" in run_simulation("eventual", tmp_path / "copy", 1, None).failure
