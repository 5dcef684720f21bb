"""Some pages run a command, and pick lines from its output. These tests notice if such a line is reworded."""

import re

import pytest

from app.checker.__main__ import check_file
from browser.build.recordings import Recording
from homework.grading.result import FunctionResult
from homework.grading.rubric import Run, scored
from tests.commands import ROOT, python

TOUR = ("-m", "lab", "tour", "hard", "--simulated", "--seed", "7")


def assert_finds(reader, pattern, output):
    """Check that a file below ``browser`` has this pattern, and that the pattern matches the output."""
    assert pattern in (ROOT / "browser" / reader).read_text(encoding="utf-8")
    assert re.search(pattern, output, re.MULTILINE), f"browser/{reader} no longer finds its line"


@pytest.fixture(scope="module")
def tour(tmp_path_factory):
    """The output of a tour, and its timeline."""
    timeline = tmp_path_factory.mktemp("tour") / "timeline.html"
    return python(*TOUR, "--timeline", timeline).stdout, timeline.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("reader", "pattern"),
    [
        ("runtime/run_command.py", "add the option --seed "),
        ("runtime/run_command.py", "timeline: "),
        ("static/run.js", "^Act "),
        ("static/run.js", "^(VERDICT| {2}checker:) violated"),
        ("static/run.js", "NAIVE "),
        ("static/demos.js", "violated, as expected"),
        ("static/workbench.js", "^VERDICT (held|violated|in doubt): "),
        ("static/workbench.js", "; simulated"),
    ],
)
def test_a_page_finds_its_line_in_a_tour(reader, pattern, tour):
    assert_finds(reader, pattern, tour[0])


def test_the_build_finds_an_act_in_a_tour(tour):
    assert Recording({}, tour[0]).output_of(2).startswith("Act 2: ")


def test_the_workbench_finds_the_label_that_it_replaces_in_a_timeline(tour):
    data = re.search(r'id="history"[^>]*>(.*?)</script>', tour[1], re.DOTALL)[1]
    assert_finds("static/workbench.js", "Correct version", data)


def test_the_demos_page_finds_what_it_replaces_in_an_error():
    error = python(*TOUR, "--r", "1", "--w", "1").stderr
    for pattern in ("^[^:]*: ", "pass --weak", r" \(--help .*"):
        assert_finds("static/demos.js", pattern, error)


def test_the_checkers_page_finds_the_count_that_it_leaves_out(tmp_path):
    (tmp_path / "history").write_text("P1: W(x)a R(x)a", encoding="utf-8")
    _, report = check_file([str(tmp_path / "history")])
    pattern = r" \(\d+ operations?\)(?=;|$)"
    assert_finds("static/model_results.js", pattern, report.rows["sequential"].sentence)


def test_the_step_that_found_a_counterexample_quotes_it_so_that_the_page_links_to_it():
    functions = [FunctionResult(name=name, status="passed") for name in ("first", "second")]
    result = scored("quorum", functions, [Run("a stale read", is_violation=True, functions=("first",))])
    assert result.counterexample.description in result.steps[1].message
