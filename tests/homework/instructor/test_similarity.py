"""These tests check which solutions the similarity report names."""

import re
from itertools import permutations
from pathlib import Path

import pytest

from homework.instructor.grade_export import similarity_lines
from homework.instructor.similarity import similar_groups
from homework.instructor.submissions import Task
from tests.conftest import ROOT
from tests.homework import ANSWERS

TEMPLATE = (ROOT / "homework" / "tasks.py").read_bytes()
SOLUTION = ANSWERS["tasks"].RIGHT
OTHERS = {name: ANSWERS[name].RIGHT.encode() for name in ("pair", "quorum", "register")} | {"bad": b"\xff("}


@pytest.mark.parametrize("size", [2, 5, 30])
@pytest.mark.parametrize("has_additions", [False, True])
def test_renamed_copies_form_one_group_of_any_size(size, has_additions):
    copies = {}
    for number in range(size):
        source = re.sub(r"\btask\b", f"item{number}", f"# copy {number}\n{SOLUTION}")
        addition = f"\nunused = [{number}, 0, 0]\n" if has_additions else ""
        copies[f"student_{number:02}"] = (source + addition).encode()
    assert [group.students for group in similar_groups(copies | OTHERS, TEMPLATE)] == [list(copies)]


def test_unchanged_templates_are_not_reported():
    assert similar_groups({"a": TEMPLATE, "b": TEMPLATE}, TEMPLATE) == []


@pytest.mark.parametrize("name", ANSWERS)
def test_a_template_with_other_docstrings_is_not_taken_for_copying(name):
    """A student may have started from the template of an earlier release, which had other texts."""
    template = (ROOT / "homework" / f"{name}.py").read_bytes()
    reworded = re.sub(rb'""".*?"""', b'"""Another text, which many students share."""', template, flags=re.S)
    assert reworded != template
    assert similar_groups({"a": reworded, "b": reworded}, template) == []


def test_a_copy_of_the_reference_is_reported(tmp_path):
    Path(tmp_path, "own.py").write_text(ANSWERS["quorum"].RIGHT, encoding="utf-8")
    files = {
        "student_a": ROOT / "app" / "consistency" / "primary_backup.py",
        "student_b": tmp_path / "own.py",
    }
    tasks = [Task(student, "pair", files={"pair.py": file}) for student, file in files.items()]
    (line,) = similarity_lines(tasks)
    assert line.endswith(": student_a, pair, 100 %")


def report(folder, submissions, assignment):
    tasks = []
    for student, sources in submissions.items():
        for name, source in sources.items():
            (folder / f"{student}-{name}").write_text(source, encoding="utf-8")
        tasks.append(
            Task(student, assignment, files={name: folder / f"{student}-{name}" for name in sources})
        )
    return list(similarity_lines(tasks))


def test_a_copy_in_an_imported_module_is_reported(tmp_path):
    code = ANSWERS["register"].RIGHT
    submissions = {"a": {"register.py": code}, "b": {"register.py": "from mine import *", "mine.py": code}}
    assert report(tmp_path, submissions, "register")[0].endswith("a and b, register, 100 %")


def test_the_modules_of_a_submitted_handout_are_not_compared(tmp_path):
    files = {"quorum.py": "", "__main__.py": (ROOT / "homework" / "__main__.py").read_text("utf-8")}
    assert report(tmp_path, {"a": files, "b": files}, "quorum") == []


def test_two_natural_one_line_functions_are_not_reported(tmp_path):
    code = (
        "def newest(answers):\n    return max(answers, key=lambda a: a.version)\n"
        "def next_version(answers, write_id):\n"
        "    return Version(newest(answers).version.counter + 1, write_id)\n"
    )
    assert report(tmp_path, {"a": {"quorum.py": code}, "b": {"quorum.py": f"# Mine\n{code}"}}, "quorum") == []


def test_identical_files_are_named_inside_a_group(tmp_path):
    code = ANSWERS["register"].RIGHT
    texts = {"a": code, "b": f"# Mine\n{code}", "c": code.replace("\n", "\r\n")}
    identical, group = report(tmp_path, {name: {"register.py": texts[name]} for name in texts}, "register")
    assert identical == "identical files: a and c, register"
    assert "a and b and c" in group


def test_a_groups_percentage_does_not_depend_on_the_order_of_the_students():
    def numbers(first):
        return f"table = {list(range(first, first + 200))}".encode()

    solutions = [("a", numbers(0)), ("b", numbers(8)), ("c", numbers(16))]
    groups = [similar_groups(dict(order), b"") for order in permutations(solutions)]
    assert groups[0]
    assert groups == [groups[0]] * 6
