"""These tests play the example protocol of docs/guides/scenarios.md as a course module."""

import runpy
import sys

import pytest

from lab.scenarios import Game
from tests.docs.pages import blocks
from tests.lab.scenarios.playing import play_randomly, played

EXAMPLE, FROM_PYTHON = (block.text for block in blocks("docs/guides/scenarios.md") if block.kind == "python")
STALE_READ = ("A writes blue at 1", "A reads at 2")


@pytest.fixture(autouse=True)
def module(tmp_path, monkeypatch):
    (tmp_path / "demo_gossip.py").touch()
    (tmp_path / "gossip_moves.py").write_text(EXAMPLE, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    yield tmp_path
    sys.modules.pop("gossip_moves", None)


def test_a_module_is_played_by_its_name():
    assert played("gossip", *STALE_READ).position.verdict.outcome == "violated"


def test_a_modules_verdict_names_moves_although_its_check_passes_only_the_history():
    assert played("gossip", *STALE_READ).position.verdict.sentence.startswith("A read null in move 2 ")


def test_a_direct_message_takes_effect_when_it_is_delivered():
    game = played("gossip", "A writes blue at 1", "1 -> 2")
    assert [step.state["2"] for step in game.steps] == ["nothing", "blue"]


@pytest.mark.parametrize("fault", ["drop 1 2", "crash 1", "crash 2"])
def test_a_fault_loses_a_direct_message(fault):
    with Game("gossip") as game:
        game.play("A writes blue at 1")
        game.play(fault)
        assert game.waiting() == {}


def test_every_listed_move_of_a_module_can_be_played():
    with Game("gossip") as game:
        for seed in range(10):
            play_randomly(game, seed, 20)
            assert not game.position.has_failed


def test_a_patch_next_to_the_module_is_a_variant(module):
    (module / "gossip_both.patch").write_text(
        "--- a/gossip_moves.py\n+++ b/gossip_moves.py\n@@ -1 +1 @@\n"
        '+        self.held[other] = value\n         return f"A has written {value}"\n',
        encoding="utf-8",
    )
    verdicts = [played(line, *STALE_READ).position.verdict for line in ("gossip patch=gossip_both", "gossip")]
    assert [verdict.outcome for verdict in verdicts] == ["held", "violated"]


def test_the_documented_program_finds_its_violation(module, capsys):
    (module / "program.py").write_text(FROM_PYTHON, encoding="utf-8")
    runpy.run_path("program.py")
    assert capsys.readouterr().out.endswith(" violated\n")
