"""This module measures what a move and an undo of ``make play`` cost, relative to a simulated quorum demo.

All times are processor times. The moves are random legal moves on the correct versions, with faults.
"""

import gc
import random
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from statistics import median

from app.project.folders import TOP
from lab.scenarios import Game
from proof.bench.sampling import Effort, Measured, ScenarioCost

_FIRST_LINES = ("quorum clients=ABC", "pair members=PBC", "eventual")
_DEMOS, _GAMES, _MOVES, _UNDOS = 3, 10, 30, 1000
# The targets for a move and for an undo, in percent of the demo, and for the growth of the memory.
_MOVE_TARGET, _UNDO_TARGET, _MEMORY_TARGET = 1.0, 15.0, 1.01
# A player mostly delivers messages.
_WEIGHTS = {"delivery": 12, "operation": 4, "fault": 1}
_TIMEOUT_S = 300.0


def scenarios(hosts: str, effort: Effort) -> Measured:
    """Measure moves and undos. The servers at ``hosts`` are not used.

    Raises:
        ChildProcessError: The demo failed or did not finish.
    """
    demo_s = median(_demo_s(seed) for seed in range(effort.times(_DEMOS)))
    results = []
    for first_line in _FIRST_LINES:
        moves_s, undos_s = [], []
        with Game(first_line) as game:
            for seed in range(effort.times(_GAMES)):
                moves_s += list(_play(game, seed, _MOVES + 1))
                undos_s.append(_timed(game.undo))
        name = first_line.split()[0]
        results += [
            ScenarioCost(f"{name}: median move", 100 * median(moves_s) / demo_s, "%", _MOVE_TARGET),
            ScenarioCost(
                f"{name}: undo that replays {_MOVES} moves", 100 * median(undos_s) / demo_s, "%", _UNDO_TARGET
            ),
        ]
    undos = effort.times(_UNDOS)
    growth = ScenarioCost(
        f"memory after {undos:,} undos, against before", _growth(undos), "x", _MEMORY_TARGET
    )
    return [*results, growth]


def _demo_s(seed: int) -> float:
    def children_s() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    command = [sys.executable, "-m", "app.demo", "hard", "--simulated", "--seed", str(seed)]
    before_s = children_s()
    try:
        subprocess.run(command, cwd=TOP, capture_output=True, timeout=_TIMEOUT_S, check=True)
    except subprocess.SubprocessError as error:
        raise ChildProcessError(f"python {' '.join(command[1:])} failed or did not finish") from error
    return children_s() - before_s


def _timed(action: Callable[..., object], *arguments: object) -> float:
    began_s = time.thread_time()  # Linux rounds process_time to ticks while a move limits its processor time
    action(*arguments)
    return time.thread_time() - began_s


def _play(game: Game, seed: int, count: int) -> Iterator[float]:
    """Begin the game again, make random moves, and yield the time of each."""
    game.undo(len(game.steps))
    choose = random.Random(seed)
    for _ in range(count):
        moves = game.legal_moves()
        kinds = [move.kind for move in moves]
        (move,) = choose.choices(moves, [_WEIGHTS[kind] / kinds.count(kind) for kind in kinds])
        yield _timed(game.play, move.text)


def _growth(undos: int) -> float:
    """Return the number of Python's allocated blocks after this many undos, relative to that before them."""
    with Game("quorum initial=green") as game:
        game.play("A writes blue")

        def blocks_after(count: int) -> int:
            for _ in range(count):
                game.play("A <-> 1 2")
                game.undo()
            gc.collect()
            return sys.getallocatedblocks()

        before = blocks_after(3)  # the first undos fill caches
        return blocks_after(undos) / before
