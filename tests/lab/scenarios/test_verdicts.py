"""These tests check that a verdict says what was checked, and that no fault switches a check off."""

import pytest

from app.checker.linearizability import check_registers
from app.checker.operation_descriptions import Notation
from app.consistency.engine.disk import Disk
from app.consistency.eventual import ConfigReplica
from lab.scenarios import Game
from tests.lab.scenarios.playing import played

DIVERGENCE = "A writes x=1 at 1; 1 -> 2; B reads x at 2; B writes y=1 at 2; 2 -> 3; drop 1 3; run"
STALE_READ = "quorum r=1 w=1; A writes blue via 1; B reads via 2"
REFUSAL = "P writes blue via zk; run B; time out P; P -> zk; run P"


def verdict(scenario):
    return played(*scenario.split("; ")).position.verdict


@pytest.mark.parametrize("fault", ["run", "drop 2 1", "time out 3", "expire 2; run", "crash 3; restart 3"])
def test_causal_replicas_that_differ_for_ever_are_a_violation_after_any_fault(fault):
    found = verdict(f"causal patch=no_hold_back; {fault}; {DIVERGENCE}")
    assert (found.outcome, "do not converge" in found.sentence) == ("violated", True)


@pytest.mark.parametrize("fault", ["run", "drop B zk", "time out B", "fail disk P; repair disk P"])
def test_a_backup_that_keeps_a_refused_write_is_a_violation_after_any_fault(fault, monkeypatch):
    monkeypatch.setattr(Disk, "discard", lambda *_: None)
    assert verdict(f"pair; {fault}; {REFUSAL}; run").outcome == "violated"


@pytest.mark.parametrize("fault", ["run", "drop 1 zk", "time out 1", "expire 1; run"])
def test_a_replica_that_never_catches_up_is_a_violation_after_any_fault(fault, monkeypatch):
    monkeypatch.setattr(ConfigReplica, "hear", lambda *_: True)
    found = verdict(f"eventual; crash 2; {fault}; A sets colour=blue; run")
    assert (found.outcome, "do not converge" in found.sentence) == ("violated", True)


@pytest.mark.parametrize(
    ("scenario", "reason", "remedy"),
    [
        (f"pair; {REFUSAL}", "a message still waits", "run"),
        ("causal; A writes blue at 1; 1 -> 2; crash 1", "1 is down", "restart 1; run"),
        ("eventual follower=1; isolate 1; A sets colour=blue; run", "1 is cut off", "rejoin 1; run"),
        (
            "eventual follower=1; isolate 1; A sets colour=blue; expire 1; drop 1 zk; run; rejoin 1",
            "1 pauses until `time out 1`",
            "time out 1; run",
        ),
    ],
)
def test_a_difference_that_can_still_heal_is_in_doubt(scenario, reason, remedy):
    found = verdict(scenario)
    assert (found.outcome, found.sentence.endswith(reason)) == ("in doubt", True), found
    assert verdict(f"{scenario}; {remedy}").outcome == "held"


@pytest.mark.parametrize(
    "scenario",
    [
        "causal; A writes blue at 1; 1 -> 2; crash 1",
        "causal; A writes blue at 1; crash 1",
        "causal; crash 3; A writes blue at 1; run",
        "eventual follower=1; isolate 1; A sets colour=blue; run",
        "eventual; crash 2; A sets colour=blue; run",
        f"pair; {REFUSAL}",
        f"pair members=PBC; {REFUSAL}",
    ],
)
def test_no_further_fault_turns_in_doubt_into_held(scenario):
    first_line, *moves = scenario.split("; ")
    with Game(first_line) as game:
        assert [game.play(move) for move in moves][-1].verdict.outcome == "in doubt"
        faults = [one.text for one in game.legal_moves() if one.text.startswith(("crash", "expire"))]
        for fault in faults:
            assert game.play(fault).verdict.outcome == "in doubt", (fault, game.position.verdict)
            game.undo()
    assert faults


def test_a_crash_after_the_replicas_have_converged_changes_no_verdict():
    assert verdict("causal; A writes blue at 1; run; crash 1; crash 2").outcome == "held"


def test_a_lost_update_is_a_violation_before_the_replicas_hear_of_it():
    found = verdict("eventual naive; A sets colour=blue; A <-> zk; B sets shape=round via zk; A -> zk")
    assert (found.outcome, [one.value for one in found.witness]) == ("violated", ["round"])


def test_run_does_not_pass_over_a_violation_that_its_later_messages_hide():
    moves = "P writes blue via zk; zk -> B; B -> zk; zk -> P; P -> zk; run"
    game = played("pair patch=ack_first", *moves.split("; "))
    assert (game.position.verdict.outcome, game.position.state["B"]) == ("violated", "blue [backup]")


def test_undo_takes_a_violation_back():
    with Game("causal naive") as game:
        game.play("A writes blue at 1")
        assert game.play("A reads at 2").verdict.outcome == "violated"
        game.undo()
        assert game.play("run").verdict.outcome == "held"


def test_a_read_is_dated_by_its_start_and_its_end():
    found = verdict("quorum initial=green r=1 w=1; A writes blue via 1; B reads; B -> 2; 2 -> B")
    assert found.sentence.startswith('B read "green" from move 2 to move 4 ')


def test_rewording_a_checkers_times_changes_no_sentence_of_a_game(monkeypatch):
    before = played(*STALE_READ.split("; ")).position
    monkeypatch.setattr(Notation, "moment", lambda *_: " a while ago")
    assert played(*STALE_READ.split("; ")).position == before


def test_a_checker_gives_seconds_again_after_a_game():
    sentence = check_registers(played(*STALE_READ.split("; ")).history()).sentence
    assert sentence.startswith("B read null at 1.000 s ")


@pytest.mark.parametrize("scenario", [STALE_READ, "causal naive; A writes blue at 1; A reads at 2"])
def test_a_violation_stays_in_both_notations(scenario):
    step = played(*scenario.split("; "), "run").position
    assert ("read null in move 2" in step.verdict.sentence, "read NIL" in step.board_sentence) == (True, True)
    assert "move" not in step.board_sentence
