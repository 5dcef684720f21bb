"""These tests run students' solutions in a game, including solutions that fail or never end."""

import importlib
import re
import sys
import time

import pytest

from app.consistency import quorum
from homework.grading.played_solution import PlayedSolution
from lab.scenarios import BadMove, Game, Scenario, ScenarioError, sandbox, transcript
from tests.commands import ROOT
from tests.homework import causal_answers, eventual_answers, pair_answers, quorum_answers, register_answers
from tests.lab.scenarios.playing import as_file, play_randomly, played

RIGHT = {
    "quorum": ("quorum", quorum_answers.RIGHT),
    "register": ("quorum", register_answers.RIGHT),
    "causal": ("causal", causal_answers.RIGHT),
    "pair": ("pair members=PBC", pair_answers.RIGHT),
    "eventual": ("eventual", eventual_answers.RIGHT),
}


@pytest.fixture
def solution(tmp_path):
    def write(text, name="mine.py"):
        (tmp_path / name).write_text(text, encoding="utf-8")
        return PlayedSolution(tmp_path / name)

    return write


def with_newest(body):
    return f"{quorum_answers.RIGHT}\ndef newest(answers):\n{body}\n"


@pytest.mark.slow
@pytest.mark.parametrize("name", RIGHT)
def test_random_moves_do_not_break_a_correct_solution(name, solution):
    first_line, text = RIGHT[name]
    with Game(first_line, solution=solution(text)) as game:
        for seed in range(3):
            play_randomly(game, seed, 40)
            assert game.position.verdict.outcome != "violated", as_file(game)
            assert not game.position.has_failed, as_file(game)


def test_a_game_leaves_the_starter_files_module_in_place(solution):
    starter = importlib.import_module("homework.eventual")
    first_line, text = RIGHT["eventual"]
    with Game(first_line, solution=solution(text)):
        assert sys.modules["homework.eventual"] is starter


def test_a_solution_replaces_the_reference_only_in_its_own_game(solution):
    file = solution(f"{quorum_answers.RIGHT}\ndef needs_write_back(answers, w): return False\n")
    scenario = Scenario.read(ROOT / "docs/exercises/no_write_back.txt")
    assert "VERDICT violated" in transcript(scenario, solution=file)
    assert "VERDICT held" in transcript(scenario, variant="full")
    assert quorum.needs_write_back.__module__ == quorum.__name__


@pytest.mark.parametrize("statement", ["raise KeyError('lost')", "raise SystemExit('lost')"])
def test_an_exception_ends_the_move_and_names_the_line(statement, solution):
    text = with_newest(f"    {statement}")
    game = played("quorum", "B reads via 1 2", solution=solution(text))
    assert (game.position.has_failed, game.position.verdict.outcome) == (True, "in doubt")
    assert f"mine.py line {len(text.splitlines())}" in game.position.verdict.sentence


def test_an_exception_in_another_green_thread_is_not_lost(solution):
    file = solution(f"{quorum_answers.RIGHT}\ndef adopts(held, offered): raise KeyError\n")
    assert "KeyError" in played("quorum", "A writes blue via 1 2", solution=file).position.verdict.sentence


LOOPS = {
    "computes": "    while True:\n        answers = list(answers)",
    "catches everything": "    while True:\n        try:\n            answers = list(answers)\n"
    "        except BaseException:\n            pass",
    "sleeps": "    while True:\n        __import__('time').sleep(0.01)",
}


@pytest.mark.parametrize(("loop", "has_timer"), [*((loop, True) for loop in LOOPS), ("computes", False)])
def test_an_endless_loop_ends_the_move_which_can_be_undone(loop, has_timer, solution, monkeypatch):
    if not has_timer:
        monkeypatch.setattr(sandbox, "_HAS_TIMER_SIGNAL", False)
    with Game("quorum", solution=solution(with_newest(LOOPS[loop]))) as game:
        game.play("B reads")
        with monkeypatch.context() as patches:
            patches.setattr(sandbox, "MOVE_LIMIT_S", 0.3)
            assert game.play("run B").has_failed
        with pytest.raises(BadMove):
            game.play("crash 1")
        game.undo()
        assert game.play("B -> 1").events == ("B -> 1: what do you have?",)


@pytest.fixture
def without_timer_signal(monkeypatch):
    """Limit the code as a browser and Windows do."""
    monkeypatch.setattr(sandbox, "_HAS_TIMER_SIGNAL", False)


@pytest.mark.parametrize(
    ("name", "operation"), [("eventual", "A sets colour=blue"), ("register", "A writes blue")]
)
def test_a_call_that_waits_for_the_player_has_no_time_limit(
    name, operation, solution, without_timer_signal, monkeypatch
):
    """In a browser, even the processor's clock runs on between two moves."""
    first_line, text = RIGHT[name]
    with Game(first_line, solution=solution(text)) as game:
        game.play(operation)
        an_hour_later = time.process_time() + 3600
        monkeypatch.setattr(time, "process_time", lambda: an_hour_later)
        assert game.play("run").verdict.outcome == "held"


@pytest.mark.parametrize(
    ("function", "move"), [("newest", "B reads via 1 2"), ("adopts", "A writes blue via all")]
)
def test_counting_lines_names_the_line_of_an_endless_loop(function, move, solution, without_timer_signal):
    """The function ``adopts`` runs in a green thread for each replica."""
    text = f"{quorum_answers.RIGHT}\ndef {function}(*_):\n    while True:\n        pass\n"
    game = played("quorum", move, solution=solution(text))
    last = len(text.splitlines())
    assert re.search(f" steps, at mine.py line ({last - 1}|{last})$", game.position.verdict.sentence)


def test_counting_lines_stops_a_loop_that_begins_in_a_later_move(solution, without_timer_signal):
    text = "class Register:\n    def __init__(self, replicas): self.replicas = replicas\n"
    text += "    def read(self):\n        self.replicas.read(2)\n        while True:\n            pass\n"
    game = played("quorum", "B reads", "run", solution=solution(text))
    assert re.search(" steps, at mine.py line [56]$", game.position.verdict.sentence)


def test_endless_messages_end_the_move(solution):
    chatty = "class Register:\n    def __init__(self, replicas): self.replicas = replicas\n"
    chatty += "    def read(self):\n        while True: self.replicas.read(2)\n"
    assert played("quorum", "B reads via all", solution=solution(chatty)).position.has_failed


@pytest.mark.parametrize(
    "text", ["def newest(:", "x = 1", pair_answers.RIGHT, f"{quorum_answers.RIGHT}\nimport no_such_module"]
)
def test_a_file_that_is_no_solution_is_refused(text, solution):
    with pytest.raises(ScenarioError, match=r"mine\.py"):
        Game("quorum", solution=solution(text))


def test_the_process_has_its_own_clock_between_two_moves():
    clock = time.monotonic
    with Game("quorum") as game:
        game.play("time out A")
        assert time.monotonic is clock
