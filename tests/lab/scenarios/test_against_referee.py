"""These tests compare the verdict after every move of seeded random games with an independent referee.

The referee does not know when a replica has come to rest. Each game therefore ends by healing all faults,
delivering all messages and letting all timers run out, which shows whether a difference was for ever.
"""

import random
from contextlib import suppress

import pytest

from lab.scenarios import BadMove, Game, Scenario
from tests.commands import ROOT
from tests.lab.scenarios.playing import as_file, random_move
from tests.lab.scenarios.referee import REFEREES

MAX_WRITES = 5  # the referee tries all their orders
EXERCISES = {file.stem: Scenario.read(file) for file in sorted((ROOT / "docs" / "exercises").glob("*.txt"))}
DIVERGENCE = """causal patch=no_hold_back follower=2
A writes x=1 at 1
1 -> 2
B reads x at 2
B writes y=1 at 2
2 -> 3
drop 1 3
run"""
# Random moves alone seldom find the bug of a patch, so a game begins with some moves of a known attack.
ATTACKS = EXERCISES | {"divergence": Scenario.parse(DIVERGENCE)}


class RefereedGame:
    """A game that fails the test as soon as its verdict contradicts the referee."""

    def __init__(self, game):
        game.undo(len(game.steps))
        self.game = game
        self.protocol = game.first_line.split()[0]
        self.referee = REFEREES[self.protocol](game.first_line, game.start.state)

    @property
    def outcome(self):
        return self.game.position.verdict.outcome

    def play(self, move):
        game, referee = self.game, self.referee
        step = game.play(move)
        versions = {(one.key, one.value): one.version for one in game.history().operations if one.version}
        referee.see(move, step.events, step.state, versions if self.protocol == "causal" else {})
        assert not step.has_failed, as_file(game)
        if referee.is_broken:
            assert self.outcome == "violated", as_file(game)
        elif self.outcome == "violated":
            assert not referee.is_complete(), as_file(game)
        elif self.outcome == "held" and not referee.is_complete():
            assert game.waiting(), as_file(game)
            assert not any("[down]" in text for text in step.state.values()), as_file(game)
            assert "compared only when no message waits" in step.verdict.sentence, as_file(game)

    def play_randomly(self, attack, seed):
        choose = random.Random(seed)
        for move in attack.moves[: choose.randint(0, 2 * len(attack.moves)) if seed % 3 else 0]:
            if move == "run":  # it would hide the positions between its deliveries from the referee
                self.play_all()
                continue
            with suppress(BadMove):  # the attack was written for another variant
                self.play(move)
        for _ in range(choose.randint(5, 50)):
            if self.outcome == "violated":
                break
            move = random_move(self.game, choose)
            if (
                " writes " not in move
                or sum(one.op == "write" for one in self.referee.operations) < MAX_WRITES
            ):
                self.play(move)
        if not self.referee.is_broken:
            self.come_to_rest()

    def play_all(self, *beginnings):
        """Make the possible moves that begin with these words, and then deliver all messages one by one."""
        for move in self.game.legal_moves():
            if move.text.startswith(beginnings):
                self.play(move.text)
        while waiting := self.game.waiting():
            self.play(next(iter(waiting)))

    def come_to_rest(self):
        self.play_all("restart", "rejoin", "repair")
        for _ in range(4):  # a minute, after which even the periodic timers have fired
            self.play_all("time out")
        if self.referee.select("write", "ok"):
            is_right = self.referee.is_complete() and not self.referee.is_broken
            assert self.outcome == ("held" if is_right else "violated"), as_file(self.game)


def outcomes(attack, seeds, variant=None):
    """Play a game for each seed, and return the verdicts after all their moves."""
    found = set()
    with Game(attack.first_line, variant=variant) as game:
        for seed in seeds:
            RefereedGame(game).play_randomly(attack, seed)
            found |= {step.verdict.outcome for step in game.steps}
    return found


@pytest.mark.slow
@pytest.mark.parametrize("name", ATTACKS)
def test_the_referee_agrees_on_a_flawed_version(name):
    assert outcomes(ATTACKS[name], range(8)) >= {"held", "violated"}


@pytest.mark.parametrize("name", ["naive_pair", "naive_eventual", "no_write_back", "divergence"])
def test_the_referee_agrees_on_a_full_version(name):
    assert outcomes(ATTACKS[name], range(4), "full") - {"in doubt"} == {"held"}
