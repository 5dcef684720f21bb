"""These tests check that a fault in an instructor's course module costs a student no points."""

import pytest

from app.project.folders import FOR_GRADING
from homework.grading.isolated_run import run_demo
from homework.grading.rubric import Run
from lab.patched_copies import copy_source_tree
from tests.commands import python, surroundings
from tests.homework.few_runs import shorten_grading
from tests.homework.instructor.test_module_handout import SOLUTION


@pytest.mark.slow
def test_a_demo_that_chooses_its_own_options_is_graded(tmp_path):
    demo = copy_source_tree(tmp_path / "project", FOR_GRADING) / "docs/examples/commit/demo_commit.py"
    content = demo.read_bytes()
    demo.unlink()  # the copy may be a link
    demo.write_bytes(b"import sys; sys.argv[1:] = ['--protocol', 'full', '--operations', '4']\n" + content)

    assert run_demo("commit", tmp_path / "project") == Run()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "ending"), [("questions.toml", b"# f\xfcr\n"), ("demo_commit.py", b"raise TypeError\n")]
)
def test_a_module_that_fails_by_itself_gives_no_score(file, ending, tmp_path):
    project = copy_source_tree(tmp_path / "project", FOR_GRADING)
    broken = project / "docs/examples/commit" / file
    broken.write_bytes(broken.read_bytes() + ending)
    shorten_grading(project)
    (tmp_path / "commit.py").write_text(SOLUTION, encoding="utf-8")

    process = python(
        "-m", "homework", "commit", str(tmp_path / "commit.py"), cwd=project, env=surroundings("PYTHONPATH")
    )

    assert (process.returncode, "SCORE" in process.stdout) == (4, False)
    assert "fails with its reference solution too" in process.stderr
