"""These helpers build class archives and gradebooks, and provide a grader that runs no code."""

import io
import tempfile
import zipfile
from contextlib import nullcontext
from pathlib import Path

from homework.grading.result import Counterexample, FunctionResult, Result, StepResult
from homework.instructor import collect
from homework.instructor.batch_grading import Outcome
from homework.instructor.grade_export import filled_gradebook
from homework.instructor.gradebook_columns import Choices
from homework.instructor.grading_plan import describe, make_plan

MOODLE = (
    'Identifier,"Full name",Group,Grade,"Maximum Grade","Last modified (grade)","Feedback comments"\r\n'
    '"Participant 11","Student Øne",Red,,20.00,-,\r\n'
    '"Participant 12","Student Two",Red,,20.00,-,\r\n'
    '"Participant 13","Student Three",Blue,,20.00,-,\r\n'
)
CANVAS = (
    "Student,ID,SIS User ID,SIS Login ID,Section,Essay (70),Quorum (71),Current Score\n"
    "    Points Possible,,,,,10.00,50.00,(read only)\n"
    '"One, Student",11,0012,student_a,A,8.50,,85.00\n'
    '"Two, Student",12,0011,student_b,A,,,\n'
)
ONE = "Student Øne_11_assignsubmission_file/"
TWO = "Student Two_12_assignsubmission_file/"


def solution(word):
    """Return a file that counts as work on ``quorum``, and that carries a word."""
    return f"adopts = '{word}'"


def word_in(file):
    return file.read_text(encoding="utf-8").removeprefix("adopts = '").removesuffix("'")


def zipped(files):
    """Return a zip file. A Python file whose content is one word becomes a solution with that word."""
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, content in files.items():
            is_word = name.endswith(".py") and isinstance(content, str) and content.isalnum()
            archive.writestr(name, solution(content) if is_word else content)
    return packed.getvalue()


class FakeRunner:
    """Gives a solution the score that is its word. It prints nothing for any other word."""

    def __init__(self):
        self.graded = []

    def run(self, task, _secret):
        content = word_in(task.files[f"{task.assignment}.py"])
        self.graded.append(content)
        if content == "interrupt":
            raise KeyboardInterrupt
        if content == "unloadable":
            step = StepResult(name="cases", status="failed", points=0, max_points=100)
            rows = [
                FunctionResult(name=name, status="not loaded", message="line 3: no colon") for name in "fg"
            ]
            return Result(assignment=task.assignment, steps=(step,), functions=rows).model_dump_json()
        if not content.isdigit():
            return ""
        status, message = ("passed", "") if content == "100" else ("failed", "adopts accepts <old> versions")
        row = FunctionResult(name="adopts", status=status, input="adopts(2, 1)", expected="False", got="True")
        return Result(
            assignment=task.assignment,
            steps=(
                StepResult(name="cases", status=status, points=int(content), max_points=100, message=message),
            ),
            functions=(row,),
            counterexample=Counterexample(description="a stale read") if message else None,
        ).model_dump_json()

    def stop(self):
        pass


def use_fake_grader(monkeypatch, folder):
    """Make ``collect`` work in this folder, and grade with a FakeRunner."""
    monkeypatch.chdir(folder)
    monkeypatch.setattr(collect, "project_files", lambda _: {})
    monkeypatch.setattr(collect, "open_containers", lambda _: nullcontext(FakeRunner()))
    monkeypatch.setattr(collect.grade_export, "similarity_lines", lambda _: [])


def plan_and_fill(scores, sheet, others=(), **choices):
    """Return the plan and the graded sheet, given each folder's score, the sheet's bytes and other files."""
    files = {f"{folder}/quorum.py": str(score) for folder, score in scores.items()} | dict(others)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "class.zip").write_bytes(zipped(files))
        (folder / "sheet.csv").write_bytes(sheet)
        plan = make_plan(folder / "class.zip", "quorum", folder / "sheet.csv", Choices(**choices), folder)
        outcomes = [
            Outcome(task, Result.model_validate_json(FakeRunner().run(task, ""))) for task in plan.tasks
        ]
    return plan, filled_gradebook(plan, plan.gradebook, outcomes)


def plan_lines(scores, text, **choices):
    """Return the lines of the plan, given the score of each folder and the text of the sheet."""
    return list(describe(plan_and_fill(scores, text.encode(), **choices)[0]))


def plan_text(scores, text, **choices):
    return "\n".join(plan_lines(scores, text, **choices))
