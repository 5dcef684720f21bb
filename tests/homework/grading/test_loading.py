"""These tests check that the grader and the game load a submission alike, and always from its files."""

import shutil
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

from homework.grading import Assignment, quorum_cases
from homework.grading.case_runner import load_submission
from homework.grading.isolated_run import copy_with_submission, replace_reference, run_simulation
from homework.grading.played_solution import PlayedSolution
from homework.grading.portability import portability_warnings
from homework.instructor.starter_files import other_versions
from lab.scenarios import Scenario, transcript
from tests.commands import ROOT
from tests.homework import complaints, first_complaint, quorum_answers
from tests.homework.few_runs import patch_seeds

NEVER_WRITES_BACK = f"{quorum_answers.RIGHT}\ndef needs_write_back(answers, w): return False\n"
LATE_IMPORT = """
def needs_write_back(answers, w):
    import rules
    return rules.needs_write_back(answers, w)
"""
ADDS_LIB = "import os, sys\nsys.path.insert(0, os.path.join(os.path.dirname(__file__), 'lib'))\n"
# The submitted file, and the path of the student's second file.
LAYOUTS = {
    "star": ("from rules import *", "rules.py"),
    "relative": ("from .rules import *", "rules.py"),
    "in homework": ("from homework.rules import *", "rules.py"),
    "subfolder": ("from parts.rules import *", "parts/rules.py"),
    "computed": (
        "import rules\nglobals().update({n: f for n, f in vars(rules).items() if callable(f)})",
        "rules.py",
    ),
    "inside a function": (quorum_answers.RIGHT + LATE_IMPORT, "rules.py"),
    "subfolder on the path": (f"{ADDS_LIB}from rules import *", "lib/rules.py"),
    "package on the path": (f"{ADDS_LIB}from parts.rules import *", "lib/parts/rules.py"),
    "own folder on the path": (
        "import os, sys\nsys.path.append(os.path.dirname(__file__))\nfrom parts.rules import *",
        "parts/rules.py",
    ),
    "subfolder, inside a function": (ADDS_LIB + quorum_answers.RIGHT + LATE_IMPORT, "lib/rules.py"),
    "another assignment": ("from homework.causal import *", "causal.py"),
    "another assignment, inside a function": (
        quorum_answers.RIGHT + LATE_IMPORT.replace("import rules", "from homework import causal as rules"),
        "causal.py",
    ),
}


def submitted(layout, rules, folder, encoding="utf-8"):
    """Write a solution whose second file has these rules, and return the main file."""
    text, second = LAYOUTS[layout]
    (folder / second).parent.mkdir(parents=True, exist_ok=True)
    (folder / second).write_text(f"{rules}\ndef unused(value: Undefined): pass\n", encoding=encoding)
    (folder / "mine.py").write_text(text, encoding="utf-8")
    return folder / "mine.py"


@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_grader_and_the_game_agree_on_a_solution_in_two_files(layout, tmp_path):
    scenario = Scenario.read(ROOT / "docs/exercises/no_write_back.txt")
    for rules, verdict in ((quorum_answers.RIGHT, "held"), (NEVER_WRITES_BACK, "violated")):
        file = submitted(layout, rules, tmp_path)
        assert any(complaints("quorum", file)) == (verdict == "violated")
        assert f"VERDICT {verdict}" in transcript(scenario, solution=PlayedSolution(file))


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_copy_of_the_submission_finds_the_second_file_in_the_students_folder(layout, tmp_path):
    """The simulation and the demo load such a copy."""
    file = submitted(
        layout, f"{quorum_answers.RIGHT}\nneeds_write_back = lambda *_: 'mine'", tmp_path / "own"
    )
    copy = Path(shutil.copyfile(file, tmp_path / "quorum.py"))
    assert load_submission(copy, folder=file.parent).needs_write_back([], 3) == "mine"


@pytest.mark.slow
def test_a_solution_with_a_subfolder_passes_the_simulation(tmp_path, monkeypatch):
    patch_seeds(monkeypatch, "quorum", 1)
    file = submitted("subfolder on the path", quorum_answers.RIGHT, tmp_path / "own")
    copy_with_submission("quorum", file, tmp_path / "copy")
    replace_reference("quorum", tmp_path / "copy")
    assert run_simulation("quorum", tmp_path / "copy", 1, None).failure == ""


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_second_file_is_not_taken_for_a_missing_library(layout, tmp_path):
    assert portability_warnings("quorum", submitted(layout, quorum_answers.RIGHT, tmp_path)) == []


def test_a_starter_file_that_is_already_imported_does_not_hide_the_students_file(tmp_path):
    import_module("homework.causal")
    assert not any(complaints("quorum", submitted("another assignment", quorum_answers.RIGHT, tmp_path)))


def test_loading_leaves_the_import_path_as_it_was(tmp_path):
    before = sys.path.copy()
    load_submission(submitted("subfolder on the path", quorum_answers.RIGHT, tmp_path))
    assert sys.path == before


def test_other_code_cannot_import_the_students_modules(tmp_path):
    load_submission(submitted("inside a function", quorum_answers.RIGHT, tmp_path))
    assert find_spec("rules") is None


@pytest.mark.parametrize(
    ("rules", "encoding", "place"),
    [
        (quorum_answers.RIGHT, "utf-16", "rules.py is not a UTF-8"),
        ("\ndef newest(:", "utf-8", "rules.py, line 2"),
        ("\nundefined", "utf-8", "rules.py, line 2"),
        ("\ndef newest(answers): return undefined", "utf-8", "newest, line 2 of rules.py"),
    ],
    ids=["encoding", "syntax", "import", "call"],
)
def test_the_feedback_names_the_file_that_has_the_mistake(rules, encoding, place, tmp_path):
    assert place in first_complaint("quorum", submitted("star", rules, tmp_path, encoding))


@pytest.mark.parametrize("functions", ["add, remove", "add,remove", ["add", "remove"]])
def test_an_assignment_takes_its_functions_as_a_text_or_a_list(functions):
    assignment = Assignment("guests.py", functions, "guests", "guests", seeds=1)
    assert (assignment.names, assignment.functions) == (("add", "remove"), "add, remove")


def test_a_helper_that_is_imported_from_its_package_is_loaded_afresh(tmp_path, monkeypatch):
    folder = tmp_path / "handed_in"
    folder.mkdir()
    (folder / "__init__.py").touch()
    (folder / "helper.py").write_text("calls = []\n", encoding="utf-8")
    (folder / "mine.py").write_text("from handed_in import helper\n", encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    try:
        load_submission(folder / "mine.py").helper.calls.append("first")
        assert load_submission(folder / "mine.py").helper.calls == []
    finally:
        for name in ("handed_in", "handed_in.helper"):
            sys.modules.pop(name, None)


@pytest.mark.parametrize("start", ["class Entry: pass", "from records import Entry"], ids=["main", "helper"])
def test_each_load_unpickles_its_own_class(start, tmp_path):
    (tmp_path / "records.py").write_text("class Entry: pass", encoding="utf-8")
    copies = "import pickle\ndef copied(): return type(pickle.loads(pickle.dumps(Entry())))"
    (tmp_path / "mine.py").write_text(f"{start}\n{copies}", encoding="utf-8")
    first, second = (load_submission(tmp_path / "mine.py") for _ in range(2))
    assert first.copied() is first.Entry is not second.Entry is second.copied()


def test_a_function_can_be_imported_lazily_from_a_second_file(tmp_path):
    (tmp_path / "rules.py").write_text(quorum_answers.RIGHT, encoding="utf-8")
    names = ", ".join(quorum_cases.ASSIGNMENT.names)
    (tmp_path / "mine.py").write_text(f"lazy from rules import {names}\nlazy import unused", encoding="utf-8")

    assert not any(complaints("quorum", tmp_path / "mine.py"))


def test_a_lazily_imported_file_is_no_other_version_of_the_solution(tmp_path):
    texts = {"quorum.py": "lazy from rules import newest", "rules.py": quorum_answers.RIGHT}
    for name, text in texts.items():
        (tmp_path / name).write_text(text, encoding="utf-8")

    assert other_versions("quorum", Path("quorum.py"), {Path(name): tmp_path / name for name in texts}) == []
