"""These tests check that the grader refuses a course module that defines an exception class twice."""

import pytest

from app.project.folders import FOR_GRADING
from homework.grading.twin_exceptions import twin_exceptions
from proof.mutants import copy_source_tree
from tests.commands import python, surroundings

CLASS = "\nclass Full(Exception): pass\n"
RAISES = f"{CLASS}def add(): raise Full('no room')"
CATCHES = f"{CLASS}try: pass\nexcept (KeyError, Full): pass"


@pytest.mark.parametrize(
    ("starter", "protocol", "assigned", "twins"),
    [
        (CLASS, CATCHES, ["add"], ["Full"]),
        (CLASS, RAISES, ["add", "add_all"], ["Full"]),
        (CLASS, RAISES, ["add"], []),
        (CLASS, CATCHES, ["add", "Full"], []),
        ("from guest_list import Full", CATCHES, ["add"], []),
        ("def add(", CATCHES, ["add"], []),
    ],
    ids=["caught", "raised to another function", "never passed", "assigned", "imported", "a draft"],
)
def test_a_class_is_a_twin_only_if_its_exceptions_pass_between_the_files(starter, protocol, assigned, twins):
    assert twin_exceptions(starter.encode(), protocol.encode(), assigned) == twins


@pytest.mark.slow
def test_a_module_with_a_twin_gives_no_score(tmp_path):
    project = copy_source_tree(tmp_path / "project", FOR_GRADING)
    for name, text in {"commit.py": CLASS, "two_phase_commit.py": CATCHES}.items():
        file = project / "docs/examples/commit" / name
        content = file.read_text(encoding="utf-8")
        file.unlink()  # the copy may be a link
        file.write_text(content + text, encoding="utf-8")
    process = python("-m", "homework", "commit", cwd=project, env=surroundings("PYTHONPATH"))
    assert (process.returncode, "both define the class Full" in process.stderr) == (4, True)
