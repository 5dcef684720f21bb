"""These tests check that the guard and the similarity report know every part of the reference solution."""

from inspect import getsource

import pytest

from app.project.protocols import PROTOCOLS
from homework.grading.case_runner import check_functions, function_names
from homework.grading.isolated_run import ASSIGNMENTS
from homework.grading.submission import load_assignment, reference_functions
from homework.instructor.grade_export import similarity_lines
from homework.instructor.submissions import Task
from tests.commands import ROOT
from tests.homework import ANSWERS, handed_in
from tests.user_files import user_modules

WITH_FUNCTIONS = [name for name in ASSIGNMENTS if name not in {"register", *user_modules()}]
PRACTICE = ("eventual", "quorum", "register")


def statuses(name, answer, folder):
    return {row.status for row in check_functions(name, handed_in(answer, folder))}


def reported(name, answer, folder):
    task = Task("student", name, files={f"{name}.py": handed_in(answer, folder)})
    return [line.partition(":")[0] for line in similarity_lines([task])]


@pytest.mark.parametrize("name", WITH_FUNCTIONS)
@pytest.mark.parametrize("line", ["{0} = theirs[{0!r}]", "def {0}(*given): return theirs[{0!r}](*given)"])
def test_the_graders_own_solution_earns_no_points(name, line, tmp_path):
    lines = [
        "from homework.grading.submission import reference_functions",
        f"theirs = reference_functions({name!r})",
        *map(line.format, function_names(name)),
    ]
    assert statuses(name, "\n".join(lines), tmp_path) == {"uses the reference"}


@pytest.mark.parametrize(
    ("statement", "status"),
    [
        ("from demo_hard_quorum import QuorumClient; QuorumClient(None)", "uses the reference"),
        ("from demo_hard_quorum import quorum_write; quorum_write(None, None)", "uses the reference"),
        ("from demo_hard_quorum import N", "passed"),
    ],
    ids=["class", "function", "constant"],
)
def test_the_code_of_a_demo_earns_no_points(statement, status, tmp_path):
    answer = f"def adopts(held, offered):\n    {statement}\n    return offered > held"
    assert statuses("quorum", answer, tmp_path) == {status, "unwritten"}


@pytest.mark.parametrize("name", WITH_FUNCTIONS)
def test_a_copy_of_the_graders_own_solution_is_reported_except_in_practice(name, tmp_path):
    copy = "\n".join(map(getsource, reference_functions(name).values()))
    assert reported(name, copy, tmp_path) == ["similar to the reference solution"] * (name not in PRACTICE)


@pytest.mark.parametrize("name", [*PRACTICE, "pair"])
def test_a_copy_of_the_script_is_reported_except_in_practice(name, tmp_path):
    copy = (ROOT / PROTOCOLS[load_assignment(name).world].script).read_text("utf-8")
    assert reported(name, copy, tmp_path) == ["similar to the reference solution"] * (name not in PRACTICE)


def test_two_students_who_follow_the_worked_example_are_not_called_similar():
    files = {"register.py": ROOT / "demo_hard_quorum.py"}
    lines = similarity_lines([Task(student, "register", files=files) for student in "ab"])
    assert list(lines) == ["identical files: a and b, register"]


# The recorded solution of tasks is the reference, word for word.
@pytest.mark.parametrize("name", sorted(ANSWERS.keys() - {"tasks"}))
def test_an_independent_solution_is_not_reported(name, tmp_path):
    assert reported(name, ANSWERS[name].RIGHT, tmp_path) == []
