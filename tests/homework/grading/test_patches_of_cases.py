"""These tests check what a course module's test cases can do to the standard library of a submission."""

import pytest

from app.project.folders import FOR_GRADING
from lab.patched_copies import copy_source_tree
from tests.commands import python, surroundings
from tests.homework.few_runs import shorten_grading
from tests.homework.instructor.test_module_handout import SOLUTION

HELPERS = """
import logging, os, random, sys
from random import randrange
def draw(): return randrange(10**9)
def pick(): return random.choice("ab")
def echo(): print(input().upper()); print("done", file=sys.stderr)
class Ledger: pass
def warn(): pass
def colour(): return os.environ.get("COLOUR")
"""
LOGGING_SOLUTION = f"{SOLUTION}\ndef warn(): logging.warning('late')"
CASES = """
import contextlib, io, os, random, unittest
from random import seed
from unittest import mock

def _decision(submission):
    {}
    yield from _failures(submission, "decision", DECISION)

FUNCTIONS = (_decision, _successor)
"""
PATCHES = """
seed(5); expected = random.randrange(10**9)
for _ in range(2):
    seed(5); assert submission.draw() == expected != submission.draw()
with mock.patch("random.choice", return_value="z"): assert submission.pick() == "z"
assert submission.pick() in "ab"
with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as err:
    with mock.patch("sys.stdin", io.StringIO("one")): submission.echo()
    with mock.patch("builtins.input", return_value="two"): submission.echo()
assert (out.getvalue(), err.getvalue()) == ("ONE\\nTWO\\n", "done\\ndone\\n")
with mock.patch("builtins.input", return_value="x"), mock.patch("builtins.print") as printed:
    submission.echo()
assert (printed.call_args_list[0], out.getvalue()) == (mock.call("X"), "ONE\\nTWO\\n")
"""


@pytest.fixture
def graded(tmp_path):
    """Return a function that grades a solution of ``commit`` after it has added lines to the test cases."""

    def graded(lines, solution=SOLUTION):
        project = copy_source_tree(tmp_path / "project", FOR_GRADING)
        shorten_grading(project)
        added = {"commit_cases.py": CASES.format(lines.replace("\n", "\n    ")), "commit.py": HELPERS}
        for name, text in added.items():
            file = project / "docs/examples/commit" / name
            content = file.read_text(encoding="utf-8")
            file.write_text(content + text, encoding="utf-8")
        (tmp_path / "commit.py").write_text(HELPERS + solution, encoding="utf-8")
        words = "-m", "homework", "commit", str(tmp_path / "commit.py")
        return python(*words, cwd=project, env=surroundings("PYTHONPATH"))

    return graded


@pytest.mark.slow
def test_seeds_streams_and_patches_reach_the_submission(graded):
    assert "SCORE 100 of 100" in graded(PATCHES).stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    "lines",
    [
        'with mock.patch.dict(os.environ, COLOUR="red"): assert submission.colour() == "red"',
        "class Spy(submission.Ledger): pass",
    ],
    ids=["environment", "derived class"],
)
def test_cases_that_need_one_process_give_no_score(lines, graded):
    process = graded(lines)
    assert (process.returncode, "SCORE" in process.stdout) == (4, False)
    assert "fails a test case only if it runs in another process" in process.stderr


@pytest.mark.slow
def test_a_mistake_that_shows_only_in_one_process_costs_points(graded):
    process = graded("with unittest.TestCase().assertNoLogs(): submission.warn()", LOGGING_SOLUTION)
    assert (process.returncode, "Unexpected logs found" in process.stdout) == (1, True)


@pytest.mark.slow
def test_such_a_mistake_counts_although_another_function_ends_the_process(graded):
    solution = f"{LOGGING_SOLUTION}\ndef successor(states): os._exit(1)"
    process = graded("with unittest.TestCase().assertNoLogs(): submission.warn()", solution)
    assert "SCORE 0 of 100" in process.stdout


@pytest.mark.slow
def test_a_file_that_forges_the_run_in_one_process_gets_no_score(graded):
    forged = "from homework.grading import case_runner\ncase_runner._worst = lambda _: ('passed', '')"
    assert graded("pass", forged).returncode == 4


@pytest.mark.slow
def test_a_wrong_solution_still_gets_its_score(graded):
    wrong = "def decision(states): return 'committed'\ndef successor(states): return None"
    assert "SCORE 0 of 100" in graded(PATCHES, wrong).stdout
