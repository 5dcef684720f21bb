"""These tests check that neither a file's name nor a missing result turns a student's work into a 0."""

import csv
import io
import json
import random

import pytest

from homework.grading.isolated_run import starter_file
from homework.grading.result import Result, StepResult
from homework.instructor import grade_export, gradescope
from homework.instructor.batch_grading import Outcome
from homework.instructor.gradebook_columns import Choices
from homework.instructor.grading_plan import describe, make_plan
from homework.instructor.submissions import Task
from tests.homework import ANSWERS
from tests.homework.instructor.classes import MOODLE, ONE, TWO, zipped

QUORUM, REGISTER = ANSWERS["quorum"].RIGHT, ANSWERS["register"].RIGHT
NAMES = ("eventual", "quorum", "register", "pair", "causal", "tasks")
STARTERS = {f"{name}.py": starter_file(name).read_text("utf-8") for name in NAMES}
UNFINISHED = Result(
    assignment="quorum", steps=(StepResult(name="cases", status="not run", points=0, max_points=50),)
)
WITHOUT_GRADE = [
    Outcome(Task("a", "-", problem="a notebook", needs_review=True)),
    Outcome(Task("a", "quorum")),
    Outcome(Task("a", "quorum"), UNFINISHED),
]


@pytest.fixture
def plan_of(tmp_path):
    def plan(files, only=None, sheet=None):
        (tmp_path / "class.zip").write_bytes(zipped(files))
        return make_plan(tmp_path / "class.zip", only, sheet, Choices(overwrite=True), tmp_path)

    return plan


def graded(plan):
    """Return each assignment's graded text, or None for no grade. Starter files are left out."""
    texts = {
        task.assignment: task.files[f"{task.assignment}.py"].read_text("utf-8") if task.files else None
        for task in plan.tasks
        if task.files or task.needs_review
    }
    return {name: text for name, text in texts.items() if text not in STARTERS.values()}


def generated_name(chance, assignment):
    words = [assignment, chance.choice(NAMES), chance.choice(NAMES), "my", "solution", "hw3", "final", "4711"]
    stem = chance.choice(["_", "-", " ", ".", ""]).join(chance.sample(words, chance.randint(1, 3)))
    return chance.choice([str, str.title, str.upper])(stem) + chance.choice(
        [".py", ".py", " (1).py", ".py.txt"]
    )


@pytest.mark.parametrize("has_only", [True, False])
@pytest.mark.parametrize("assignment", NAMES)
def test_a_solution_under_any_name_is_graded_or_gets_no_grade(plan_of, assignment, has_only):
    chance = random.Random(f"{assignment} {has_only}")
    work = ANSWERS[assignment].RIGHT
    starter = {f"{assignment}.py": STARTERS[f"{assignment}.py"]}
    for _ in range(12):
        test = {f"test_{assignment}.py": "import unittest\nunittest.main()\n"}
        files = chance.choice([{}, starter, STARTERS, test]) | {generated_name(chance, assignment): work}
        plan = plan_of({ONE + name: text for name, text in files.items()}, assignment if has_only else None)
        results = graded(plan)
        assert results.get(assignment) == work or None in results.values(), str(list(files))
        assert results.get(assignment) in (work, None), str(list(files))
        assert [name for name, text in results.items() if text == work] in ([], [assignment])


@pytest.mark.parametrize("starter", [{}, {ONE + "quorum.py": STARTERS["quorum.py"]}])
@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("quorum.py", QUORUM.encode("utf-16")),
        ("mine.py", QUORUM.encode("utf-16")),
        ("quorum.py", json.dumps({"cells": [{"source": QUORUM.splitlines(keepends=True)}]})),
        ("quorum.py", zipped({"quorum.py": QUORUM})),
        ("answer.txt", QUORUM),
        ("answer.docx", b"PK"),
        ("quorum.pdf", b"%PDF"),
    ],
    ids=["UTF-16", "renamed UTF-16", "notebook", "archive", "text", "Word", "PDF"],
)
def test_a_solution_in_another_format_gets_no_grade(plan_of, starter, name, content):
    (task,) = plan_of(starter | {ONE + "tasks.py": STARTERS["tasks.py"], ONE + name: content}, "quorum").tasks
    assert task.needs_review


@pytest.mark.parametrize(
    ("files", "is_zero"),
    [(STARTERS, True), ({"essay.pdf": ""}, False), ({"quorum.py": "print('later')"}, False)],
)
def test_only_starter_files_get_zero_without_work(plan_of, files, is_zero):
    (task,) = plan_of({ONE + name: text for name, text in files.items()}, "quorum").tasks
    assert task.needs_review != is_zero


@pytest.mark.parametrize(
    ("assignment", "name", "function"),
    [("quorum", "plot_eventual.py", "newest"), ("tasks", "try.py", "claim")],
)
def test_a_function_in_another_file_does_not_displace_the_solution(plan_of, assignment, name, function):
    work = ANSWERS[assignment].RIGHT
    files = {f"{ONE}{assignment}.py": work, ONE + name: f"def {function}(rows):\n    return rows[-1]\n"}
    assert graded(plan_of(files, assignment)) == {assignment: work}


@pytest.mark.parametrize(
    "work",
    [
        QUORUM,
        "from mine import *\n",
        "from mine import (\n    adopts,\n)\n",
        "adopts = lambda a, b: a < b\n",
        "import mine\nglobals().update(vars(mine))\n",
    ],
)
def test_a_helper_does_not_make_a_file_the_solution_of_another_assignment(plan_of, work):
    work += "\ndef newer(one, other):\n    return max(one, other)\n"
    assert graded(plan_of({ONE + "quorum.py": work})) == {"quorum": work}


def test_a_copy_of_the_functions_in_another_solution_is_no_second_version(plan_of):
    both = f"{QUORUM.replace('return', 'return not')}\n{REGISTER}"
    plan = plan_of({ONE + "quorum.py": QUORUM, ONE + "quorum_register.py": both})
    assert graded(plan) == {"quorum": QUORUM, "register": both}


@pytest.mark.parametrize("name", ["quorum", "quorum_register.txt", "quorum.py.rtf", "Quorum.pyw"])
def test_an_unread_file_beside_the_starter_file_gets_no_grade(plan_of, name):
    plan = plan_of({ONE + "quorum.py": STARTERS["quorum.py"], ONE + name: QUORUM}, "quorum")
    assert graded(plan) == {"quorum": None}


@pytest.mark.parametrize("name", ["quorum.ipynb", "quorum.rar"])
def test_work_on_another_assignment_does_not_hide_an_unread_file(plan_of, name):
    plan = plan_of({ONE + "quorum.py": STARTERS["quorum.py"], ONE + name: "", ONE + "register.py": REGISTER})
    assert graded(plan) == {"quorum": None, "register": REGISTER}


def test_gradescope_finds_a_solution_under_another_name(tmp_path, monkeypatch):
    (tmp_path / "quorum_register.py").write_text(QUORUM, encoding="utf-8")
    monkeypatch.setattr(gradescope, "InChildProcesses", lambda name, file, *_, **__: file.name)
    monkeypatch.setattr(gradescope, "results_after_each_step", lambda name, file_name: [file_name])
    monkeypatch.setattr(gradescope, "as_report", str)
    assert gradescope.results("quorum", tmp_path) == "quorum_register.py"


@pytest.mark.parametrize("outcome", WITHOUT_GRADE)
def test_the_table_has_an_empty_score_without_a_grade(outcome):
    (row,) = csv.DictReader(io.StringIO(grade_export.csv_table([outcome]).decode()))
    assert row["score"] == ""


@pytest.mark.parametrize("outcome", WITHOUT_GRADE)
def test_no_text_shows_points_without_a_grade(outcome):
    assert "0" not in grade_export.table_line(outcome) + grade_export.feedback_files([outcome])["a.txt"]


def test_the_plan_announces_only_the_replacements_that_happen(plan_of, tmp_path):
    (tmp_path / "sheet.csv").write_text(MOODLE.replace(",,20", ",3,20"), encoding="utf-8", newline="")
    plan = plan_of({ONE + "quorum.ipynb": "", TWO + "quorum.py": QUORUM}, "quorum", tmp_path / "sheet.csv")
    replaced = [line.rpartition(": ")[2] for line in describe(plan) if "replaced" in line]
    assert replaced == ["Participant 12 Student Two"]
