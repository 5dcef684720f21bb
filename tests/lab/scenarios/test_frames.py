"""These tests check the frames that the board draws, and the rules of a level."""

import json
import random

import pytest

from app.checker.linearizability import check_registers
from app.checker.textbook_notation import read_textbook_notation
from lab.scenarios import BadMove, Game
from lab.scenarios.frames import frame, textbook_text
from lab.scenarios.levels import Level, LevelGame

UNANSWERED = "pair; P writes blue; run; P reads blue; time out P"


def frame_after(first_line, *moves, **options):
    with Game(first_line) as game:
        for move in moves:
            game.play(move)
        return frame(game, **options)


def of_cards(shown, key):
    return {card["name"]: card[key] for card in shown["cards"] if card[key]}


def test_a_replica_shows_its_version_as_a_pair():
    shown = frame_after("quorum initial=green", "A writes blue via 1 2")
    assert of_cards(shown, "holds") == {"1": ["blue (2, A)"], "2": ["blue (2, A)"], "3": ["green (1, init)"]}


def test_the_overlap_of_the_two_quorums_is_marked():
    shown = frame_after("quorum initial=green", "A writes blue via 1 2", "B reads via 2 3")
    assert of_cards(shown, "marks") == {"1": ["W"], "2": ["W", "R"], "3": ["R"]}


def test_a_replica_that_answered_before_it_stored_is_no_overlap():
    moves = "A writes blue", "A <-> all", "A <-> 1", "B reads", "B <-> 2", "A <-> 2"
    marks = of_cards(frame_after("quorum initial=green", *moves), "marks")
    assert marks == {"1": ["W"], "2": ["W", "read quorum"]}
    marks = of_cards(frame_after("quorum initial=green", *moves, "B <-> 3"), "marks")
    assert marks == {"1": ["W"], "2": ["W", "answered green"], "3": ["R"]}


def test_a_lost_update_is_called_so():
    moves = "A sets colour=blue", "A <-> zk", "B sets shape=round via zk", "run"
    assert frame_after("eventual naive", *moves)["verdict"]["sentence"].endswith("the update was lost")


def test_a_write_that_is_not_complete_has_no_quorum():
    shown = frame_after("quorum", "A writes blue", "A <-> 1 2", "A <-> 1")
    assert (of_cards(shown, "marks"), of_cards(shown, "replies")) == ({}, {"A": {"1": "stored"}})


def test_an_old_primary_shows_the_epoch_that_it_believes_in():
    shown = frame_after("pair members=PBC follower=P", "isolate P", "expire P")
    assert {name: [one["text"] for one in notes] for name, notes in of_cards(shown, "notes").items()} == {
        "P": ["still in epoch 2", "cut off"],
        "B": ["epoch 4"],
        "zk": ["epoch 4: the primary is B"],
    }


def kinds_of_notes(shown):
    return {name: [one["kind"] for one in notes] for name, notes in of_cards(shown, "notes").items()}


def test_a_fault_has_its_kind():
    kinds = kinds_of_notes(frame_after("pair follower=B", "isolate B", "fail disk B"))
    assert kinds["B"] == ["isolation", "fault"]


def test_each_number_has_its_kind_however_vectors_are_written(monkeypatch):
    with Game("causal") as game:
        monkeypatch.setitem(game.world.protocol.cards.__globals__, "_vector", lambda vector: f"<{vector}>")
        for move in ("A writes blue at 1", "1 -> 2", "A reads at 3"):
            game.play(move)
        shown = frame(game, moves=2)
    kinds = kinds_of_notes(shown)
    assert (kinds["A"], kinds["1"]) == (["read vector", "write vector", "waits"], ["vector", "counter"])
    messages = [(one["text"], one["bare"]) for one in shown["waiting"] + shown["delivered"]]
    assert messages == [("x=blue <(1, 0, 0)>", "x=blue")] * 2


@pytest.mark.parametrize(
    ("scenario", "doing"),
    [
        ("quorum; A reads", "reads …"),
        ("quorum; A reads; time out A", "reads: refused"),
        (UNANSWERED, "looks for blue: gave up without an answer"),
        ("quorum; A writes blue; time out A", "its write of blue is refused"),
        ("quorum; A writes blue; time out A; A reads via all", "has read nothing"),
        ("pair; P writes blue; run; P reads blue", "looks for blue …"),
        ("causal; A writes blue at 1", "has written x=blue"),
        ("causal; A writes blue at 1; A reads at 2", "reads …"),
    ],
)
def test_a_card_says_what_its_process_does(scenario, doing):
    assert list(of_cards(frame_after(*scenario.split("; ")), "doing").values()) == [doing]


def test_the_board_says_which_operation_a_client_gives_up():
    assert frame_after(*UNANSWERED.split("; "))["said"] == ["P gives up its read without an answer"]


def test_the_board_does_not_list_lost_messages():
    assert frame_after("causal", "A writes blue at 1", "drop 1 2")["said"] == []


@pytest.mark.parametrize(
    ("scenario", "meanings"),
    [
        ("quorum; A writes blue; B reads", ["write blue to x", "a read asks for x"]),
        ("quorum; A reads via all", ["looked for x, found nothing"]),
        ("quorum initial=green; A reads via all", ["a read of x returned green"]),
        ("pair; P writes blue; run; P reads blue; run", ["store blue", "looked for blue, found it"]),
    ],
)
def test_an_operation_of_the_history_has_its_meaning(scenario, meanings):
    assert [one["meaning"] for one in frame_after(*scenario.split("; "))["history"]] == meanings


def test_a_frame_tells_about_as_many_moves_as_it_is_asked_to():
    shown = frame_after("quorum", "A reads", "A -> 3", "A -> 1", "1 -> A", moves=2)
    assert [(one["from"], one["to"]) for one in shown["delivered"]] == [("A", "1"), ("1", "A")]


def test_a_violation_marks_its_operations_and_names_no_move():
    shown = frame_after("quorum r=1 w=1", "B reads via 3", "A writes blue via 1", "B reads via 2")
    assert [one["text"] for one in shown["history"] if one["conflict"]] == ["W(x)blue", "R(x)NIL"]
    assert "move" not in shown["verdict"]["sentence"]


def test_a_client_of_eventual_may_read_a_stale_copy():
    moves = "A sets colour=blue via zk", "zk -> 1", "B reads colour at 1", "B reads colour at 2", "run"
    shown = frame_after("eventual initial=green", *moves)
    assert [one["text"] for one in shown["history"]] == ["W(colour)blue", "R(colour)blue", "R(colour)green"]
    assert shown["verdict"]["outcome"] == "held"


@pytest.mark.parametrize("seed", range(6))
def test_the_drawn_history_has_the_order_and_the_verdict_of_the_real_one(seed):
    chance = random.Random(seed)
    with Game("quorum r=1 w=1 initial=green clients=ABC") as game:
        while len(game.steps) < 30 and game.position.verdict.outcome != "violated":
            game.play(chance.choice([one.text for one in game.legal_moves() if one.kind != "fault"]))
        shown, real = frame(game), game.history().operations[1:]
    pairs = list(zip(sorted(real, key=lambda one: one.process), shown["history"], strict=True))
    for first, first_drawn in pairs:
        for second, second_drawn in pairs:
            assert first.precedes(second) == (first_drawn["end"] <= second_drawn["start"])
    typed = read_textbook_notation(textbook_text(shown)).history
    assert check_registers(typed).outcome == shown["verdict"]["outcome"]


@pytest.mark.parametrize("first_line", ["quorum", "quorum naive", "pair", "pair naive", "eventual", "causal"])
def test_every_button_of_free_play_is_a_possible_move(first_line):
    chance, taps = random.Random(1), []
    with LevelGame(Level(first_line)) as live:
        position = live.position(taps)
        while len(taps) < 20 and position["status"] == "playing":
            shown = position["frame"]
            taps.append(chance.choice([*shown["waiting"] * 5, *shown["actions"]])["move"])
            position = json.loads(json.dumps(live.position(taps)))
            assert not position["frame"]["failed"]
    assert len(taps) > 3


def test_a_level_returns_to_an_earlier_position_after_an_impossible_tap():
    with LevelGame(Level("quorum")) as live:
        before = live.position(["A reads"])
        with pytest.raises(BadMove):
            live.position(["A reads", "A <-> 1; B -> 1"])
        assert live.position(["A reads"]) == before


@pytest.mark.parametrize(("words", "status"), [('"blue"', "won"), ('"red"', "lost")])
def test_only_the_violation_of_the_goal_wins(words, status):
    with LevelGame(Level("quorum r=1 w=1", violation=words)) as live:
        assert live.position(["A writes blue via 1", "B reads via 2"])["status"] == status
