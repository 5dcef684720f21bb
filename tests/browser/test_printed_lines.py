"""Some pages run a command, and pick lines from its output. These tests notice if such a line is reworded."""

import io
import json
import re

import pytest

from app.checker.__main__ import main as check_file
from app.demo.console_output import Story
from app.lesson.questions import QUESTIONS
from browser.build.recordings import Recording
from homework.grading.result import FunctionResult
from homework.grading.rubric import Run, scored
from tests.commands import ROOT, python

TOUR = ("-m", "lab", "tour", "hard", "--simulated", "--seed", "7")


def assert_finds(reader, pattern, output):
    """Check that a file below ``browser`` has this pattern, and that the pattern matches the output."""
    assert pattern in (ROOT / "browser" / reader).read_text(encoding="utf-8")
    assert re.search(pattern, output, re.MULTILINE), f"browser/{reader} no longer finds its line"


def history(*operations):
    """Return a history file with one (op, value) after the other."""
    same = {"process": "A", "key": "x", "outcome": "ok"}
    return "\n".join(
        json.dumps(same | {"op": op, "value": value, "invoked_ns": 2 * place, "returned_ns": 2 * place + 1})
        for place, (op, value) in enumerate(operations)
    )


STALE = history(("write", "a"), ("write", "b"), ("read", "a"))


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


def test_a_question_ends_the_statement_that_asks_it(monkeypatch):
    said, story = [], Story(io.StringIO(), silent=False, color=False, step=True)
    monkeypatch.setattr(story, "say", lambda line, style="": said.append(line))
    monkeypatch.setattr(story, "_wait", lambda: None)
    story.act("Versions", "versions")
    assert any(line.endswith(QUESTIONS["versions"]["ask"]) for line in said)


def test_the_demos_page_finds_what_it_replaces_in_an_error():
    error = python(*TOUR, "--r", "1", "--w", "1").stderr
    for pattern in ("^[^:]*: ", "pass --weak", r" \(--help .*"):
        assert_finds("static/demos.js", pattern, error)


@pytest.mark.parametrize(
    ("reader", "pattern", "text"),
    [
        ("judge.js", "^VERDICT (held|violated|in doubt): ", STALE),
        ("judge.js", "not linearizable: ", STALE),
        ("judge.js", "^(?:HINT|NOTE) (.*)$", "P1: R(x)0"),
        ("judge.js", "^the other models cannot be checked", history(("write", "a"), ("write", "a"))),
        ("judge.js", "^checker: ", "{"),
        ("model_results.js", "^([a-z -]+?) (held|violated|undecided): ", STALE),
        ("model_results.js", r" \(\d+ operations?\)(?=;|$)", history(("write", "a"), ("read", "a"))),
    ],
    ids=["verdict", "violation", "hint", "other models", "refusal", "model", "count"],
)
def test_the_checkers_page_finds_its_line(reader, pattern, text, tmp_path, capsys):
    (tmp_path / "history").write_text(text, encoding="utf-8")
    check_file([str(tmp_path / "history")])
    assert_finds(f"static/{reader}", pattern, "".join(capsys.readouterr()))


def test_the_step_that_found_a_counterexample_quotes_it_so_that_the_page_links_to_it():
    functions = [FunctionResult(name=name, status="passed") for name in ("first", "second")]
    result = scored("quorum", functions, [Run("a stale read", is_violation=True, functions=("first",))])
    assert result.counterexample.description in result.steps[1].message
