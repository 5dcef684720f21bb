"""These tests check the short scenario in the feedback for a submission that violates its guarantee."""

import json
import re
import shlex

import pytest

from homework.grading.counterexamples import feedback
from homework.grading.played_solution import PlayedSolution
from homework.grading.result import FunctionResult, Result
from lab.scenarios import Scenario, transcript
from tests.commands import python
from tests.homework import causal_answers, eventual_answers, pair_answers, quorum_answers, register_answers

UNSAFE = {
    "no write-back": ("quorum", f"{quorum_answers.RIGHT}\ndef needs_write_back(answers, w): return False\n"),
    "adopts anything": ("quorum", f"{quorum_answers.RIGHT}\ndef adopts(held, offered): return True\n"),
    "fixed majority": ("register", register_answers.WRONG["three are a majority"][0]),
    "blind set": ("eventual", eventual_answers.WRONG["set it, whatever is there"][0]),
    "no hold-back": ("causal", causal_answers.WRONG["each link is in order"][0]),
    "keeps an aborted copy": (
        "pair",
        (
            f"{pair_answers.RIGHT}\ndef backup_step(decision, payload):\n"
            "    return 'leave' if decision else 'acknowledge'\n"
        ),
    ),
}


def result_with(name, *statuses):
    functions = tuple(FunctionResult(name="function", status=status) for status in statuses)
    return Result(assignment=name, steps=(), functions=functions)


@pytest.mark.slow
@pytest.mark.parametrize("mistake", UNSAFE)
def test_the_scenario_is_short_and_breaks_the_submission(mistake, tmp_path):
    name, text = UNSAFE[mistake]
    file = tmp_path / f"{name}.py"
    file.write_text(text, encoding="utf-8")
    process = python("-m", "homework.grading.counterexamples.search", name, file)
    scenario = Scenario.parse(json.loads(process.stdout.splitlines()[-1]))
    assert len(scenario.moves) <= 8
    assert "VERDICT violated" in transcript(scenario, solution=PlayedSolution(file))


def test_the_model_checkers_counterexample_is_confirmed_on_the_real_code(tmp_path):
    file = tmp_path / "quorum.py"
    file.write_text(UNSAFE["no write-back"][1], encoding="utf-8")
    without_other_sources = (
        "import sys, pathlib; from homework.grading.counterexamples import search\n"
        "search._ATTACKS['quorum'], search._RANDOM_GAMES = (), 0\n"
        "print(search.shortest('quorum', pathlib.Path(sys.argv[1])))"
    )
    scenario = Scenario.parse(python("-c", without_other_sources, file).stdout)
    assert "VERDICT violated" in transcript(scenario, solution=PlayedSolution(file))


@pytest.mark.slow
def test_the_graders_command_plays_the_violation(tmp_path):
    file = tmp_path / "my register.py"
    file.write_text(register_answers.WRONG["a read only reads"][0], encoding="utf-8")
    output = python("-m", "homework", "register", file, "--timeline", tmp_path / "replay.html").stdout
    assert output.splitlines()[-1].startswith("SCORE ")
    words = shlex.split(re.search(r"^  \S.* play (.*)$", output, re.M)[1])
    arguments = shlex.split(words[0].removeprefix("OPTIONS=")) if len(words) == 1 else words
    assert python("-m", "lab", "play", *arguments).returncode == 1


@pytest.mark.slow
def test_the_last_line_of_json_has_the_scenario(tmp_path):
    file = tmp_path / "register.py"
    file.write_text(register_answers.WRONG["a read only reads"][0], encoding="utf-8")
    output = python(
        "-m", "homework", "register", file, "--json", "--timeline", tmp_path / "replay.html"
    ).stdout
    scenario = Scenario.parse(Result.model_validate_json(output.splitlines()[-1]).scenario)
    assert "VERDICT violated" in transcript(scenario, solution=PlayedSolution(file))


@pytest.mark.parametrize("statuses", [("passed",), ("wasteful", "passed"), ("failed", "unwritten")])
def test_a_safe_or_unfinished_submission_starts_no_search(statuses, tmp_path, monkeypatch):
    monkeypatch.setattr(feedback, "run_isolated", lambda *_, **__: pytest.fail("it has searched"))
    lines = feedback.scenario_lines(result_with("quorum", *statuses), tmp_path, tmp_path / "s.txt")
    assert list(lines) == []


@pytest.mark.slow
def test_a_print_at_exit_does_not_hide_the_scenario(tmp_path):
    file = tmp_path / "register.py"
    answer = register_answers.WRONG["a read only reads"][0]
    file.write_text(f"{answer}\nimport atexit\natexit.register(print, 'done')", encoding="utf-8")
    scenario = Scenario.parse(feedback.find_scenario(result_with("register", "failed"), file))
    assert "VERDICT violated" in transcript(scenario, solution=PlayedSolution(file))
