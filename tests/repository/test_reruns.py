"""These tests check that `make test-all` runs a test again only after an inconclusive run."""

import re

import pytest

from tests.app.demo.playing import FinishedDemo, all_held
from tests.commands import ROOT, python
from tests.inconclusive import InconclusiveRunError

VIOLATED = FinishedDemo(
    "medium", 1, "the write is in doubt\nVERDICT violated: a write was lost\n", "", [], 1.0
)
INCONCLUSIVE = FinishedDemo("medium", 4, "VERDICT in doubt: too few operations succeeded\n", "", [], 1.0)

# Each of these tests fails at its first attempt only.
FLAKY_TESTS = """
from tests.inconclusive import InconclusiveRunError

errors = {
    "violated": [AssertionError("in doubt\\nInconclusiveRunError: quoted\\nVERDICT violated")],
    "inconclusive": [InconclusiveRunError("VERDICT in doubt")],
}

def test_violated():
    if errors["violated"]:
        raise errors["violated"].pop()

def test_inconclusive():
    if errors["inconclusive"]:
        raise errors["inconclusive"].pop()
"""


@pytest.fixture(scope="module")
def output(tmp_path_factory):
    """Return what pytest prints for FLAKY_TESTS with the Makefile's rerun options."""
    pytest.importorskip("pytest_rerunfailures")
    options = re.search(r'--reruns (\d) --only-rerun "(.+)"', (ROOT / "Makefile").read_text(encoding="utf-8"))
    file = tmp_path_factory.mktemp("reruns") / "test_flaky.py"
    file.write_text(FLAKY_TESTS, encoding="utf-8")
    arguments = ("-v", "-p", "tests.summary", "--reruns", options[1], "--only-rerun", options[2])
    return python("-m", "pytest", "--rootdir", file.parent, *arguments, file).stdout


def test_a_violation_is_not_run_again_whatever_its_message_says(output):
    assert re.findall(r"::test_violated ([A-Z]+)", output) == ["FAILED"]


def test_an_inconclusive_test_is_run_again(output):
    assert re.findall(r"::test_inconclusive ([A-Z]+)", output) == ["RERUN", "PASSED"]


def test_the_number_of_reruns_is_printed(output):
    assert "Reruns after an inconclusive run: 1\n" in output


def test_a_demo_without_a_verdict_is_inconclusive():
    with pytest.raises(InconclusiveRunError):
        INCONCLUSIVE.held()


def test_an_inconclusive_demo_does_not_hide_a_violated_one():
    with pytest.raises(AssertionError):
        all_held([INCONCLUSIVE, VIOLATED])
