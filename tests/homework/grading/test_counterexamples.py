"""These tests check that the counterexample on the Write page shows what the submitted code does."""

import re

import pytest

from lab.patched_copies import copy_source_tree
from tests.commands import python
from tests.homework import eventual_answers

pytestmark = pytest.mark.slow

PLAY = """
import sys
from browser.runtime.grade import try_scenario

try_scenario("eventual", sys.argv[1], "publish", "docs/exercises/blind_publisher.py", 5, "replay.html")
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    parts = ("app", "lab", "proof", "homework", "browser/runtime", "docs/exercises")
    return copy_source_tree(tmp_path_factory.mktemp("project"), parts)


@pytest.mark.parametrize(
    ("mistake", "loser"),
    [("set it, whatever is there", "b"), ("one try is enough", "a")],
)
def test_the_verdict_names_the_update_that_the_code_loses(mistake, loser, project):
    process = python("-c", PLAY, eventual_answers.WRONG[mistake][0], cwd=project)
    assert re.search(rf"VERDICT violated: {loser}\w* was told", process.stdout, re.I), (
        process.stdout + process.stderr
    )
