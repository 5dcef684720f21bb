"""These tests check that a handout of a course module works without the module's reference solution."""

import ast
import shutil
import zipfile

import pytest

from homework.instructor.handout import write as write_handout
from tests.commands import ROOT, python
from tests.homework.few_runs import GRADE_WITH_ONE_SEED

MODULE = ROOT / "docs" / "examples" / "commit"
REFERENCE = (MODULE / "commit_reference.py").read_text("utf-8")
FUNCTIONS = [
    node for node in ast.parse(REFERENCE).body if getattr(node, "name", "") in ("decision", "successor")
]
SOLUTION = "\n".join(ast.get_source_segment(REFERENCE, node) for node in FUNCTIONS)
RESULTS = [ast.get_source_segment(REFERENCE, node.body[-1]) for node in FUNCTIONS]


def files_with(texts, handout):
    """Return the names of the files that have one of the texts, also in an archive."""
    contents = {str(file): file.read_bytes() for file in handout.rglob("*") if file.is_file()}
    for file in handout.rglob("*.zip"):
        with zipfile.ZipFile(file) as archive:
            contents |= {name: archive.read(name) for name in archive.namelist()}
    return [name for name, content in contents.items() if any(text.encode() in content for text in texts)]


def copy_module(folder, name):
    """Copy the example's code into a new folder, as the module ``name``."""
    folder.mkdir()
    for file in MODULE.glob("*.py"):
        is_part = file.stem in ("commit", "commit_cases", "demo_commit")
        text = file.read_text("utf-8").replace('="commit"', f'="{name}"')
        (folder / file.name.replace("commit", name, is_part)).write_text(text, encoding="utf-8")
    return folder


@pytest.fixture(scope="module")
def handout(tmp_path_factory):
    folder = tmp_path_factory.mktemp("handout")
    write_handout(folder, ["commit"])
    return folder


@pytest.mark.slow
def test_no_file_and_no_archive_has_the_reference(handout):
    assert files_with(RESULTS, MODULE)
    assert files_with(RESULTS, handout) == []


@pytest.mark.slow
def test_the_demo_asks_for_an_unwritten_function(handout):
    process = python("-m", "lab", "demo", "commit", "--simulated", "--seed", "1", cwd=handout)
    assert "first write it in commit.py" in process.stderr
    assert "Traceback" not in process.stderr


@pytest.mark.slow
def test_a_correct_solution_runs_the_demo_and_gets_full_marks(handout, tmp_path):
    own = shutil.copytree(handout, tmp_path / "own")
    (own / "docs" / "examples" / "commit" / "commit.py").write_text(SOLUTION, encoding="utf-8")
    assert (
        "VERDICT held" in python("-m", "lab", "demo", "commit", "--simulated", "--seed", "1", cwd=own).stdout
    )
    assert "SCORE 100 of 100" in python("-c", GRADE_WITH_ONE_SEED, "commit", cwd=own).stdout


@pytest.mark.slow
def test_the_simulation_of_a_demo_that_stops_for_an_unwritten_function_names_the_demo(handout):
    process = python("-m", "proof", "simulate", "--workload", "commit", "--seeds", "1", cwd=handout)
    assert process.returncode == 4
    assert "demo_commit.py has stopped with an error" in process.stdout


@pytest.mark.slow
def test_the_grader_reads_and_names_the_file_of_the_readme(handout):
    process = python("-m", "homework", "commit", cwd=handout)
    assert f"grading {handout / 'docs' / 'examples' / 'commit' / 'commit.py'}" in process.stderr
    assert not (handout / "commit.py").exists()
