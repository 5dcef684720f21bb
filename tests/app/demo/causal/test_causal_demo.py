"""These tests run the causal demo on simulated servers, with the command that a pod uses."""

import re
from subprocess import DEVNULL

import pytest

from app.lesson.questions import QUESTIONS
from tests.app.demo.playing import SCREEN_LINES, acts_in
from tests.commands import python

pytestmark = pytest.mark.slow


def run(*options):
    return python("-m", "app.demo.causal", "--simulated", "--seed", "5", *options, stdin=DEVNULL)


@pytest.fixture(scope="module")
def whole_run():
    return run()


def test_the_output_is_as_expected(whole_run, expected):
    assert (whole_run.returncode, whole_run.stderr) == (0, "")
    expected("demos/causal.txt", whole_run.stdout)


def test_the_script_that_make_demo_runs_prints_no_warning():
    process = python("app/demo/causal/demo_causal.py", "--help")
    assert (process.returncode, process.stderr) == (0, "")


def test_each_story_violates_its_guarantee_only_in_the_naive_version(whole_run):
    assert re.findall(r"checker: (\w+)", whole_run.stdout) == ["violated"] * 4 + ["held"] * 4
    assert "UNEXPECTED" not in whole_run.stdout


def test_every_act_fits_on_a_screen(whole_run):
    for act in acts_in(whole_run.stdout):
        assert len(act) <= SCREEN_LINES
        assert max(map(len, act)) <= 80


def test_selected_acts_keep_their_numbers_and_ask_their_questions():
    process = run("--acts", "5,11", "--step")
    assert process.returncode == 0, str(process)
    assert re.findall(r"^Act (\d+)", process.stdout, flags=re.M) == ["1", "5", "11"]
    said = " ".join(process.stdout.split())
    assert [name for name, question in QUESTIONS.items() if question["ask"] in said] == [
        "reply",
        "same partition",
    ]


def test_naive_is_another_spelling_of_notes():
    naive, notes = (run("--protocol", word, "--acts", "2") for word in ("naive", "notes"))
    assert (naive.returncode, naive.stdout) == (1, notes.stdout)


def test_two_operations_of_a_client_have_different_times_in_a_verdict(whole_run):
    pairs = re.findall(r"at ([\d.]+) s, then [^,:]+? at ([\d.]+) s", " ".join(whole_run.stdout.split()))
    assert pairs
    assert all(float(first) < float(second) for first, second in pairs)
