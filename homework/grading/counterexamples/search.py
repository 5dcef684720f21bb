"""This module finds a short scenario in which a submission violates its guarantee.

Run it in a process of its own, because it runs the submission: ``python -m MODULE NAME FILE``. The last line
of its output is the scenario as a JSON string, which is empty if none was found.

The candidates come from the model checker, from a list of known attacks, and last from random moves. A
candidate counts only if it causes a violation on the real code, and is then shortened move by move.
"""

import json
import os
import random
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from homework.grading.played_solution import PlayedSolution
from homework.grading.submission import adapted_functions, load_assignment
from lab.scenarios import BadMove, Game, ScenarioError
from proof.model_check.model_checker import (
    READER,
    WRITER_1,
    WRITER_2,
    PrimaryBackupModel,
    PrimaryBackupStep,
    QuorumModel,
    Request,
    search,
)

MAX_MOVES = 16  # a longer scenario teaches no more than the replay of the simulation
_RANDOM_GAMES, _RANDOM_MOVES = 30, 40
_WEIGHTS = {"delivery": 12, "operation": 4, "fault": 1}

# Each attack is a first line and its moves. The first attack of a protocol gives random play its first line.
_QUORUM_ATTACKS = (
    "quorum initial=green; A writes blue; A <-> 1 2; A <-> 1; B reads via 1 2; B reads via 2 3",
    "quorum initial=green; A writes blue via 1 2; B reads via 3 2; B reads via 2 3",
    "quorum initial=green; A writes blue via 2 3; B reads via 1 2; B reads via 2 1",
    "quorum; B reads via 1 2; B writes blue via 1 2; A writes red via 3 2; B reads via 1 2; B reads via 2 1",
    # Writes that overlap, or that follow a write in doubt.
    (
        "quorum; A writes blue; A <-> 1 2; B writes orange via 1 2; run A; B reads via 1 2; B reads via 3 2;"
        "B reads via 2 3"
    ),
    (
        "quorum; A writes blue; A <-> 1 2; B writes orange via 2 3; B writes red via 2 3; run A 1 2;"
        "B reads via 1 2; B reads via 3 2"
    ),
    (
        "quorum; A writes blue; A <-> 1 2; A <-> 1; time out A; drop A; A writes orange via 2 3;"
        "B reads via 1 2; B reads via 2 1"
    ),
    # A write that reaches too few replicas, whatever its client then reports.
    (
        "quorum initial=green; A writes blue; A <-> 1 2; A <-> 1; crash 2; crash 3; run A; time out A;"
        "restart 2; restart 3; B reads via 2 3; B reads via 1 2"
    ),
    "quorum initial=green; A writes blue; A <-> 1 2; A <-> 1; B reads via 1 2; crash 2; crash 3; run A",
    "quorum initial=green; A writes blue; A <-> 1 2; time out A; B reads via 2 3",
    # Quorums of a fixed size.
    "quorum n=5 initial=green; A writes blue via 1 2; B reads via 3 4 5",
    "quorum n=7 initial=green; A writes blue via 1 2 3; B reads via 4 5 6 7",
)
_ATTACKS = {
    "quorum": _QUORUM_ATTACKS,
    "pair": (
        "pair members=PBC; P writes blue; run; P reads blue via zk",
        "pair; P writes blue via zk; run B; time out P; run P; run",
        "pair; P writes blue via zk; zk -> B; time out P; run P; run",
        "pair; fail disk B; P writes blue; run",
        "pair members=PBC; P writes blue via zk; run B; crash P; run; B reads blue via zk",
    ),
    "eventual": (
        "eventual; A sets colour=blue; A <-> zk; B sets shape=round via zk; run",
        "eventual; A sets colour=blue; run; B sets shape=round; run",
        (
            "eventual; A sets colour=blue; A <-> zk; B sets shape=round via zk; A <-> zk; A <-> zk;"
            "B sets size=big via zk; run"
        ),
    ),
    "causal": (
        "causal; A writes blue at 1; A reads at 2",
        "causal; A writes blue at 2; A reads at 1",
        "causal; A writes blue at 1; B reads at 1; B reads at 2",
        "causal; A writes blue at 2; A writes orange at 1",
        "causal; A writes blue at 2; B reads at 2; B writes orange at 1",
        # A write that overtakes its dependency.
        "causal; A writes blue at 1; 1 -> 2; A writes y=orange at 2; 2 -> 3; B reads y at 3; B reads at 3",
        "causal; A writes blue at 3; 3 -> 2; A writes y=orange at 2; 2 -> 1; B reads y at 1; B reads at 1",
        # Vectors of which neither covers the other.
        "causal; A writes blue at 3; B writes y=orange at 1; A reads at 1",
        "causal; A writes blue at 3; B writes y=orange at 1; 1 -> 3; A reads y at 3; A reads at 1",
        (
            "causal clients=ABC; A writes blue at 3; B writes y=orange at 1; 1 -> 3; C reads at 3;"
            "C reads y at 3; C reads at 1"
        ),
        # A write that is held back for ever.
        "causal; A writes blue at 1; B writes orange at 2; run; A writes red at 3; run",
    ),
}

_CLIENTS = {WRITER_1: ("A", "writes blue"), WRITER_2: ("B", "writes orange"), READER: ("C", "reads")}
_PRIMARY_BACKUP_MOVES = {
    PrimaryBackupStep.PUBLISH: ["P writes blue via zk"],
    PrimaryBackupStep.COMMIT: ["run P"],
    PrimaryBackupStep.TIME_OUT: ["time out P", "run P"],
    PrimaryBackupStep.TAKE_OVER: ["crash P"],
    PrimaryBackupStep.READ: ["zk -> B"],
    PrimaryBackupStep.ACKNOWLEDGE: ["B -> zk"],
    PrimaryBackupStep.SETTLE_COMMITTED: ["run B"],
    PrimaryBackupStep.SETTLE_ABORTED: ["run B"],
}

Candidate = tuple[str, list[str]]  # a first line and its moves


def known_attacks(name: str) -> list[Candidate]:
    """Return the known attacks on the named assignment. A course module gets only a first line."""
    protocol = load_assignment(name).world
    listed = [map(str.strip, attack.split(";")) for attack in _ATTACKS.get(protocol, (protocol,))]
    return [(first_line, moves) for first_line, *moves in listed]


def _from_the_model(name: str, file: Path) -> Iterator[Candidate]:
    """Model-check a submission that consists of rules, and yield its shortest counterexample as moves."""
    if name not in ("quorum", "pair"):
        return
    rules = adapted_functions(name, str(file), load_assignment(name).names)
    steps = search(QuorumModel(**rules) if name == "quorum" else PrimaryBackupModel(**rules)).steps
    moves = []
    for step in steps:
        if isinstance(step, Request):
            client, operation = _CLIENTS[step.client]
            # A client that is still busy refuses the operation, and a writer cannot use its value twice.
            moves += [f"{client} {operation}"] * step.is_query + [f"{client} <-> {step.replica}"]
        else:
            moves += _PRIMARY_BACKUP_MOVES.get(step, [])
    if steps:
        yield ("quorum clients=ABC", moves) if name == "quorum" else ("pair", [*moves, "run"])


def _violating(game: Game, moves: Iterable[str]) -> list[str] | None:
    """Play the moves that are possible from the start. Return those that led to a violation, or None."""
    game.undo(len(game.steps))
    for move in moves:
        with suppress(BadMove):
            if game.play(move).verdict.outcome == "violated":
                return [step.move for step in game.steps]
    return None


def _random_moves(game: Game, seed: int) -> Iterator[str]:
    choose = random.Random(seed)
    for _ in range(_RANDOM_MOVES):
        if moves := game.legal_moves():
            kinds = [move.kind for move in moves]
            yield choose.choices(moves, [_WEIGHTS[kind] / kinds.count(kind) for kind in kinds])[0].text
    yield "run"


def _simpler(moves: Sequence[str]) -> Iterator[list[str]]:
    """Yield the moves without one of them, and with two neighbours joined into one."""
    for place in reversed(range(len(moves))):
        yield [*moves[:place], *moves[place + 1 :]]
    joined = (
        (r"([A-Z]) -> (\w+);\2 -> \1", r"\1 <-> \2"),
        (r"(\w+) <-> ([\w ]+);\1 <-> (\w+)", r"\1 <-> \2 \3"),
        (r"(\w+) ((?:writes|sets) \S+|reads);\1 <-> ([\w ]+)", r"\1 \2 via \3"),
    )
    for place in range(len(moves) - 1):
        for pattern, replacement in joined:
            if found := re.fullmatch(pattern, ";".join(moves[place : place + 2])):
                yield [*moves[:place], found.expand(replacement), *moves[place + 2 :]]


def _shortened(game: Game, moves: list[str]) -> list[str]:
    while shorter := next(filter(None, (_violating(game, fewer) for fewer in _simpler(moves))), None):
        moves = shorter
    return moves


def shortest(name: str, file: Path, *, quick: bool = False) -> str:
    """Return the shortest scenario that was found for a submission, or "" if none was found.

    Args:
        name: The assignment.
        file: The submission.
        quick: Try only the known attacks. The other sources take about ten times as long.
    """
    candidates = known_attacks(name)
    if not quick:
        with suppress(Exception):  # rules that raise an exception have no counterexample in the model
            candidates += _from_the_model(name, file)
    with ExitStack() as open_games:
        lines = _shortest_of(
            candidates,
            lambda line: open_games.enter_context(Game(line, solution=PlayedSolution(file))),
            0 if quick else _RANDOM_GAMES,
        )
    return "".join(f"{line}\n" for line in lines) if len(lines) <= MAX_MOVES + 1 else ""


def _shortest_of(
    candidates: Iterable[Candidate], start_game: Callable[[str], Game], random_games: int
) -> list[str]:
    """Return the lines of the shortest violation among the candidates, or else among random games."""
    games: dict[str, Game] = {}
    found: list[Candidate] = []
    for first_line, moves in candidates:
        with suppress(ScenarioError):  # for example, the submission cannot write the initial value
            game = games[first_line] = games.get(first_line) or start_game(first_line)
            if confirmed := _violating(game, moves):
                found.append((first_line, confirmed))
    for seed in range(random_games if games else 0):
        first_line, game = next(iter(games.items()))
        if not found and (confirmed := _violating(game, _random_moves(game, seed))):
            found.append((first_line, confirmed))
    found = sorted(found, key=lambda candidate: len(candidate[1]))[:3]
    shortened = [[first_line, *_shortened(games[first_line], moves)] for first_line, moves in found]
    return min(shortened, key=len, default=[])


if __name__ == "__main__":
    print(f"\n{json.dumps(shortest(sys.argv[1], Path(sys.argv[2])))}", flush=True)
    os._exit(0)  # the submission must not print after the result
