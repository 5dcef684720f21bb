"""These tests check the Python behind the Write page's board. test_workbench.py has the browser's part."""

import json

import pytest

from browser.build import levels, workbench
from browser.runtime.attack import Attack, answer
from homework.grading.counterexamples import search
from homework.grading.isolated_run import starter_file
from lab.scenarios import sandbox
from tests.homework.grading.test_short_scenario import UNSAFE

pytestmark = pytest.mark.slow
PLAYABLE = [name for name, task in workbench.tasks().items() if task["has_moves"]]
RULES = {entry.id: levels.attack_rules(entry) for entry in levels.listed_levels()}
NO_WRITE_BACK = "def needs_write_back(answers, w): return False\n"
# No game shows this mistake, because each write of a game has its own value.
COUNTS_VALUES = """def needs_write_back(answers, w):
    return [one.value for one in answers].count(max(answers, key=lambda one: one.version).value) < w
"""
# One wrong function. The board takes the others from the reference solution.
ALONE = {
    "quorum": ("needs_write_back", NO_WRITE_BACK),
    "pair": ("backup_step", UNSAFE["keeps an aborted copy"][1]),
    "eventual": ("publish", UNSAFE["blind set"][1]),
    "causal": ("can_apply", "def can_apply(applied, vector, origin): return True\n"),
    "register": ("Register", UNSAFE["fixed majority"][1]),
}


@pytest.fixture
def ask(tmp_path):
    attack = Attack(tmp_path)
    yield lambda *request: json.loads(answer(attack, json.dumps(request)))
    attack.close()


def test_every_assignment_of_a_playable_protocol_has_the_board():
    assert set(PLAYABLE) >= {*ALONE}
    assert not {"tasks", "commit"} & set(PLAYABLE)


@pytest.mark.parametrize("name", PLAYABLE)
def test_a_starter_file_has_nothing_to_attack(name, ask):
    starter = starter_file(name).read_text(encoding="utf-8")
    assert "nothing to attack yet" in ask("load", name, starter, "", [], [])["error"]


@pytest.mark.parametrize("name", ALONE)
def test_the_counterexample_of_one_function_wins_on_the_board(name, ask):
    function, code = ALONE[name]
    first_line, *moves = ask("search", name, code, function)["result"]
    assert ask("load", name, code, function, [first_line, *moves], [])["result"]["moves"] == []
    statuses = [ask("position", moves[:count])["result"]["status"] for count in range(len(moves) + 1)]
    assert statuses == ["playing"] * len(moves) + ["won"]


@pytest.mark.parametrize(
    ("name", "level", "taps"),
    [
        ("eventual", "lost-update", "A sets colour=blue,A <-> zk,B sets shape=round,B <-> zk,B <-> zk"),
        ("pair", "refused", "P writes blue,P -> zk,zk -> B,time out P"),
        ("quorum", "write-back", "A <-> 1,B reads,B <-> 1,B <-> 2,B reads,B <-> 2,B <-> 3"),
        (
            "causal",
            "answer-first",
            "1 -> 2,B reads x at 2,B writes y=orange at 2,2 -> 3,C reads y at 3,C reads x at 3",
        ),
    ],
)
def test_a_chapters_level_exposes_a_mistake_with_its_own_buttons(name, level, taps, ask):
    """After the given taps, the remaining messages arrive."""
    ask("load", name, ALONE[name][1], "", RULES[level], [])
    planned = iter(taps.split(","))
    made = []
    while (position := ask("position", made)["result"])["status"] == "playing":
        offered = [one["move"] for one in position["frame"]["waiting"] + position["frame"]["actions"]]
        made.append(next(planned, offered[0]))
        assert made[-1] in offered
        assert len(offered) <= 6
    assert position["status"] == "won"


def test_a_counterexample_offers_only_its_own_operations_and_faults(ask):
    scenario = ["quorum", "A writes blue via 1 2", "crash 3", "run", "A reads", "A <-> 1"]
    ask("load", "quorum", NO_WRITE_BACK, "", scenario, [])
    actions = ask("position", scenario[1:2])["result"]["frame"]["actions"]
    assert [(one["move"], one["at"]) for one in actions] == [("A reads", "A"), ("crash 3", "3")]


def test_code_that_fails_before_the_first_tap_names_its_line(ask):
    """The initial value gets the counter 1, so the set-up's write divides by zero."""
    code = """def next_version(answers, write_id):
    old = answers[0].version
    return type(old)(1 // (1 - old.counter), write_id)"""
    ask("load", "quorum", code, "", RULES["overlap"], [])
    shown = ask("position", [])["result"]["frame"]
    assert "ZeroDivisionError at quorum.py line 3" in shown["verdict"]["sentence"]


def test_a_mistake_that_no_known_attack_shows_starts_no_long_search(ask, monkeypatch):
    for source in ("_from_the_model", "_random_moves"):
        monkeypatch.setattr(search, source, lambda *_: pytest.fail("it has searched"))
    assert ask("search", "quorum", COUNTS_VALUES, "needs_write_back") == {"result": []}


def test_new_code_replaces_the_old_and_keeps_the_possible_moves(ask):
    attack = ["A writes blue", "A <-> 1 2", "A <-> 1", "B reads via 1 2", "B reads via 2 3", "restart 1"]
    for result, status in (("False", "won"), ("True", "playing")):
        loaded = ask("load", "quorum", NO_WRITE_BACK.replace("False", result), "", [], attack)["result"]
        assert (loaded["moves"], loaded["borrowed"]) == (attack[:-1], ["newest", "next_version", "adopts"])
        assert ask("position", loaded["moves"])["result"]["status"] == status


@pytest.mark.parametrize(
    ("body", "cause"),
    [("return 1 / 0", "ZeroDivisionError at quorum.py line 2"), ("while True: pass", "still running")],
)
def test_code_that_fails_is_its_own_counterexample(body, cause, ask, monkeypatch):
    monkeypatch.setattr(sandbox, "MOVE_LIMIT_S", 0.5)
    _, *moves = ask("search", "quorum", f"def needs_write_back(answers, w):\n    {body}\n", "")["result"]
    assert cause in ask("position", moves)["result"]["frame"]["said"][-1]
    assert ask("position", moves[:-1])["result"]["status"] == "playing"


@pytest.mark.parametrize(
    ("code", "cause"),
    [
        ("def newest(:", "not valid Python"),
        (f"{NO_WRITE_BACK}raise SystemExit", "quorum.py cannot be loaded"),
    ],
)
def test_a_file_that_cannot_be_loaded_gets_a_sentence(code, cause, ask):
    error = ask("load", "quorum", code, "", [], [])["error"]
    assert cause in error
    assert "/" not in error
