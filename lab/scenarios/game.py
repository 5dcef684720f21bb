"""This module provides the game: moves, undo, and the verdict after each move. It does no input or output."""

import linecache
from collections.abc import Container, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Self

from app.checker.history import History
from app.checker.verdict import Verdict
from app.trace import hooks
from app.trace.format import Trace
from app.trace.recording import build_trace, start_recording, stop_recording
from lab.scenarios import shared_moves
from lab.scenarios.errors import BadMove, ScenarioError
from lab.scenarios.facts import Fact
from lab.scenarios.first_line import FirstLine
from lab.scenarios.game_world import GameWorld
from lab.scenarios.hub import NeverEnds
from lab.scenarios.protocol_loading import load_code
from lab.scenarios.sandbox import Sandbox
from lab.scenarios.scenario_file import MAX_MOVES
from lab.scenarios.shared_moves import Move
from lab.scenarios.solution import Solution
from lab.scenarios.world import describe_error

_CODE_ERRORS = (Exception, NeverEnds, SystemExit)


@dataclass(frozen=True, slots=True)
class Step:
    """A move and what it did.

    Attributes:
        move: The move, in its normal spelling.
        events: The messages that it delivered and the operations that it ended, in order.
        state: What each replica holds afterwards.
        verdict: The verdict on the game so far.
        board_sentence: The verdict's sentence for the board. It names no move unless it is "held".
        has_failed: Whether the protocol's code raised an exception or never ended. The game cannot go on.
        unfinished: What the process waits for, if the move began or timed out an operation that goes on.
    """

    move: str
    events: tuple[str, ...]
    state: Mapping[str, str]
    verdict: Verdict
    board_sentence: str
    has_failed: bool = False
    unfinished: str = ""
    facts: tuple[Fact, ...] = field(default=(), repr=False, compare=False)  # the events, as data


class Game:
    """One run of a protocol, in which nothing happens unless a move says so.

    The same moves always give the same result. A process may have several games, but must use them from
    one thread. Close a game, or use it in a ``with`` block, to free its green threads.

    Args:
        first_line: The first line of a scenario, such as ``quorum patch=no_write_back initial=green``.
        variant: Replaces the variant in that line: "full", "naive" or the name of a patch.
        solution: A student's file, which runs in place of the correct version's code, in this process.

    Attributes:
        first_line: The first line, with the chosen variant.
        variant: "full", "naive", the name of a patch, or the name of the solution's file.
        guarantee: What the player tries to break.
        start: The position before the first move.
        steps: The moves so far.
        world: The processes and links, for the other modules of this package. An undo replaces it.
        sandbox: The surroundings that code must enter before it calls into ``world``.

    Raises:
        ScenarioError: The first line is invalid, or the code cannot be loaded or started.
    """

    def __init__(
        self, first_line: str, *, variant: str | None = None, solution: Solution | None = None
    ) -> None:
        line = FirstLine.parse(first_line)
        if solution is not None or variant is not None:
            line = line.with_variant("full" if solution else variant or "")
        self._line, self._solution = line, str(solution.file) if solution else None
        self._code = load_code(line.protocol, line.given.get("patch") or "", solution)
        self._options = line.options(self._code.protocol.OPTIONS)
        self.first_line, self.variant = str(line), solution.file.name if solution else line.variant
        self.guarantee = self._code.protocol.GUARANTEE
        self._replay([])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # -- The position --

    @property
    def position(self) -> Step:
        """The last step, or ``start``. It has the state of the replicas and the verdict."""
        return self.steps[-1] if self.steps else self.start

    def waiting(self) -> dict[str, list[str]]:
        """Return the wording of the waiting messages, the oldest first, by the move that delivers them."""
        if self.position.has_failed:
            return {}
        with self.sandbox.entered():
            found = self.world.waiting()
        return {" -> ".join(ends): [one.text for one in messages] for ends, messages in found.items()}

    def running(self) -> list[str]:
        """Return the operations that have begun and not ended, such as "A writes blue"."""
        return [f"{name} {one.activity}" for name, one in self.world.participants.items() if one.activity]

    def legal_moves(self) -> list[Move]:
        """Return the possible moves, without shortcuts, and with one unused value for each kind of write."""
        if self.position.has_failed or len(self.steps) >= MAX_MOVES:
            return []
        with self.sandbox.entered():
            return shared_moves.legal_moves(self.world)

    def help(self) -> dict[str, str]:
        """Return an example of each kind of move, with its meaning."""
        return {**self._code.protocol.HELP, **self._examples}

    def history(self) -> History:
        """Return the history so far. Everything in move n has a time between n and n + 1 seconds."""
        return self.world.recorder.history()

    # -- Moves --

    def play(self, move: str) -> Step:
        """Make a move, and return what it did.

        Raises:
            BadMove: The move is malformed or impossible.
        """
        try:
            if self.position.has_failed:
                raise BadMove("the game cannot go on, because the code has failed: undo the last move")
            if len(self.steps) >= MAX_MOVES:
                raise BadMove(f"a scenario can have at most {MAX_MOVES} moves")
            self.steps.append(self._make(shared_moves.normalized(move)))
        except BadMove as refusal:
            refusal.possible = [one.text for one in self.legal_moves()]
            raise
        return self.position

    def undo(self, count: int = 1) -> None:
        """Take back the last ``count`` moves. Green threads cannot be copied, so the others are replayed.

        Raises:
            BadMove: Fewer moves have been made.
        """
        if not 0 <= count <= len(self.steps):
            raise BadMove(f"{count} moves cannot be undone, because {len(self.steps)} have been made")
        moves = [step.move for step in self.steps[: len(self.steps) - count]]
        self.close()
        self._replay(moves)

    def close(self) -> None:
        """End the game's green threads. Its steps stay available."""
        with suppress(NeverEnds), self.sandbox.entered():
            stop_recording()
            self.sandbox.hub.close()

    def trace(self, title: str) -> Trace:
        """Play the moves again while recording them, and return the trace.

        Args:
            title: The name of the run in the trace.
        """
        moves = [step.move for step in self.steps]
        self.close()
        self._replay(moves, is_recorded=True)
        with self.sandbox.entered(), _showing(self._code.sources):
            assert hooks.tracer is not None
            tracer = hooks.tracer
            stop_recording()
            tracer.verdict(self.position.verdict, "run")
            workload, sizes = self._line.protocol, self.world.quorum
            return build_trace(
                tracer,
                title=title,
                simulated=True,
                seed=0,
                guarantee=self.guarantee,
                workload=workload,
                quorum=sizes,
            )

    def _replay(self, moves: list[str], *, is_recorded: bool = False) -> None:
        self.sandbox = Sandbox(self._solution)
        try:
            with self.sandbox.entered():
                if is_recorded:
                    start_recording()
                self.world = GameWorld(self.sandbox.hub, self._code.protocol, self._options)
                self.world.set_up()
                if hooks.tracer is not None:
                    hooks.tracer.add("act", title="The moves")
                self._examples = shared_moves.examples(self.world)
                self.start = Step("", (), self.world.protocol.state(), *self.world.check())
        except _CODE_ERRORS as error:
            self.close()
            if isinstance(error, ScenarioError):
                raise
            cause = next(iter(self.sandbox.hub.errors), error)
            raise ScenarioError(f"the game cannot start: {describe_error(cause, self._solution)}") from error
        self.steps: list[Step] = []
        for move in moves:
            self.steps.append(self._make(move))

    def _make(self, move: str) -> Step:
        world = self.world
        errors = self.sandbox.hub.errors
        state = self.position.state
        try:
            with self.sandbox.entered():
                world.begin_move(len(self.steps) + 1)
                shared_moves.make_move(world, move)
                if not errors:
                    verdict, for_board = world.check()
                    state = world.protocol.state()
        except BadMove:
            raise
        except _CODE_ERRORS as error:
            errors.append(error)
        if errors:
            problem = describe_error(errors[0], self._solution)
            world.say(problem)
            failed = Verdict("in doubt", f"move {len(self.steps) + 1} could not be finished: {problem}")
            verdict, for_board = world.violation or (failed, failed.sentence)
        facts = tuple(world.facts)
        unfinished = "" if errors else world.unfinished
        return Step(move, tuple(map(str, facts)), state, verdict, for_board, bool(errors), unfinished, facts)

    def compared_facts(self, replicas: Container[str]) -> list[Fact]:
        """Return what the last move did, what these replicas hold, and which messages wait."""
        facts = list(self.position.facts)
        if self.position.has_failed:
            return facts
        with self.sandbox.entered():
            for name, content in self.world.protocol.compared_state().items():
                if name in replicas:
                    facts.append(Fact("state", (name,), content, self.position.state[name]))
            waiting = self.world.waiting().values()
        return facts + [Fact.about("waiting", message) for messages in waiting for message in messages]


@contextmanager
def _showing(sources: Mapping[str, str]) -> Iterator[None]:
    """Let a trace quote the changed source texts, and not the files."""
    for file, text in sources.items():
        linecache.cache[file] = len(text), None, text.splitlines(keepends=True), file
    try:
        yield
    finally:
        for file in sources:
            linecache.cache.pop(file, None)
