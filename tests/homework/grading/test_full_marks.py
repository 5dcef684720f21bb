"""These tests grade solutions as a student does: through all steps, and without a server.

Set ALL_SEEDS=1 to simulate every right answer with all the seeds of its assignment.
"""

import os

import pytest

from homework.grading.isolated_run import (
    copy_with_submission,
    load_assignment,
    replace_reference,
    run_demo,
    run_simulation,
)
from tests.commands import python, surroundings
from tests.conftest import ROOT
from tests.homework import ANSWERS, eventual_answers, handed_in, register_answers, tasks_answers
from tests.homework.few_runs import GRADE_WITH_ONE_SEED

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


def graded(name, answer, folder, command=("-m", "homework")):
    """Run the homework command on a solution, and return the completed process."""
    environ = surroundings() | {"PYTHONPATH": str(ROOT)}
    return python(*command, name, handed_in(answer, folder), cwd=folder, env=environ, timeout=580)


# test_for_a_class.py gives full marks for quorum, in a handout.
@pytest.mark.parametrize("name", sorted(ANSWERS.keys() - {"quorum"}))
def test_a_right_answer_gets_full_marks_without_a_server(name, tmp_path):
    is_shortened = name in ("pair", "register", "tasks") and not os.environ.get("ALL_SEEDS")
    command = ("-c", GRADE_WITH_ONE_SEED) if is_shortened else ("-m", "homework")
    process = graded(name, ANSWERS[name].RIGHT, tmp_path, command)
    assert process.stdout.splitlines()[-1].startswith("SCORE 100 of 100"), process.stdout + process.stderr
    assert process.returncode == 0


def test_the_later_steps_run_the_safe_functions_with_the_reference_for_the_others(tmp_path):
    """next_version calls the wrong newest, and has an annotation with an undefined name."""
    answer = ANSWERS["quorum"].WRONG["better safe"][0].replace("max(", "min(")
    answer = answer.replace("write_id):", "write_id: Text):")
    process = graded("quorum", answer, tmp_path, ("-c", GRADE_WITH_ONE_SEED))
    assert "FAILED" not in process.stdout.partition("simulation with faults")[2]
    assert process.stdout.splitlines()[-1] == "SCORE 59 of 100", process.stdout + process.stderr


def test_the_clients_of_a_simulated_register_share_no_module(tmp_path):
    answer = f"""{register_answers.RIGHT}
CLIENTS = []
class Register(Register):
    def __init__(self, replicas):
        super().__init__(replicas)
        CLIENTS.append(self)
    def ask(self):
        assert CLIENTS == [self]
        return super().ask()
"""
    copy_with_submission("register", handed_in(answer, tmp_path), tmp_path / "copy")
    replace_reference("register", tmp_path / "copy")
    assert run_demo("register", tmp_path / "copy").failure == ""


def test_the_simulation_finds_fault_only_bugs_and_draws_a_timeline(tmp_path):
    process = graded("eventual", eventual_answers.SWALLOWS, tmp_path)
    assert process.stdout.splitlines()[-1] == "SCORE 75 of 100", process.stdout + process.stderr
    assert process.returncode == 1
    assert (tmp_path / "homework-results.html").exists()


def test_the_demo_step_finds_a_mistake_whatever_the_student_did_to_the_script(tmp_path):
    answer = f"{ANSWERS['quorum'].RIGHT}\ndef needs_write_back(answers, w): return False"
    copy_with_submission("quorum", handed_in(answer, tmp_path), tmp_path / "copy")
    replace_reference("quorum", tmp_path / "copy")
    (tmp_path / "copy" / "demo_hard_quorum.py").write_text("", encoding="utf-8")
    assert run_demo("quorum", tmp_path / "copy").is_violation


def test_accepting_a_late_result_fails_the_simulation_and_the_demo(tmp_path):
    answer, _ = tasks_answers.WRONG["I have the lock"]
    copy_with_submission("tasks", handed_in(answer, tmp_path), tmp_path / "copy")
    replace_reference("tasks", tmp_path / "copy", only="store")
    assert run_simulation("tasks", tmp_path / "copy", load_assignment("tasks").first, None).is_violation
    assert run_demo("tasks", tmp_path / "copy").is_violation
