"""This module is the prompt of ``python -m lab play``, at which a player types moves."""

import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from app.errors import AppError
from lab.scenarios.errors import ScenarioError
from lab.scenarios.first_line import FirstLine
from lab.scenarios.game import Game
from lab.scenarios.scenario_file import as_output
from lab.scenarios.screen import Screen, advice, possible_moves
from lab.scenarios.solution import Solution
from lab.scenarios.transcripts import compare, state_line, step_lines, verdict_line

_FIRST_LINES = {
    "quorum initial=green": "three replicas with R = W = 2, which all hold green",
    "quorum initial=green r=1 w=1": "the same with smaller quorums",
    "quorum naive": "the naive version; `naive` works with every protocol",
    "quorum patch=no_write_back": "an exercise: the read does not write back",
    "pair": "primary-backup replication",
    "eventual": "eventual consistency",
    "causal off=read-your-writes": "causal consistency without one of its session guarantees",
}
_COMMANDS = {
    "moves": "list the moves that are possible now (the Tab key completes them)",
    "undo, undo 3": "take back the last move, or the last three",
    "compare full": "run your moves on the correct version; or name `naive` or an exercise",
    "save FILE": "write your moves to a scenario file",
    "new FIRST LINE": "begin another game; `new` alone begins this game again",
    "help, quit": "print this help; print the verdict and exit",
}


def completions(typed: str, candidates: list[str]) -> list[str]:
    """Return the candidates that begin with what has been typed."""
    return [candidate for candidate in candidates if candidate.startswith(typed.lstrip())]


class Session:
    """A dialogue with a player. If standard input is not a terminal, each line that is read is printed.

    Args:
        screen: Receives the output.
        variant: Replaces the variant of the first game.
        solution: A student's file, which runs in every game.
    """

    def __init__(self, screen: Screen, variant: str | None, solution: Solution | None) -> None:
        self._screen, self._variant, self._solution = screen, variant, solution
        self._candidates: Callable[[], list[str]] = lambda: list(_FIRST_LINES)
        self._saved: set[Path] = set()

    def choose_game(self) -> Game | None:
        """Ask for a first line until it is valid, and return its game. Return None if the player quits."""
        default = next(iter(_FIRST_LINES))
        self._screen.say("Choose a protocol, or press Enter for the first one. For example:")
        self._table(_FIRST_LINES)
        while (typed := self._read("protocol> ")) not in (None, "quit", "exit"):
            try:
                return Game(typed or default, variant=self._variant, solution=self._solution)
            except ScenarioError as error:
                self._refuse(error)
        return None

    def play(self, game: Game) -> Game:
        """Read moves and commands until the player quits, and return the last game."""
        self._game = game
        self._candidates = lambda: [
            *(move.text for move in self._game.legal_moves()),
            *(move.replace("->", "<->") for move in self._game.waiting()),
            *("run", "moves", "undo", "compare full", "save ", "new ", "help", "quit"),
        ]
        self._introduce()
        while (typed := self._read_move()) not in (None, "quit", "exit"):
            try:
                self._run_command(str(typed))
            except AppError as error:
                self._refuse(error)
        return self._game

    def _run_command(self, typed: str) -> None:
        word, _, rest = typed.partition(" ")
        commands = {"help": self._help, "?": self._help, "moves": self._list_moves, "undo": self._undo}
        commands |= {"compare": self._compare, "save": self._save, "new": self._new}
        if word in commands:
            commands[word](rest.strip())
        elif typed:
            self._move(typed)
        else:
            self._show()

    def _move(self, move: str) -> None:
        before = self._game.position
        step = self._game.play(move)
        self._screen.output(step_lines(before, step, with_position=False))
        self._show()
        if step.verdict.outcome == "violated" != before.verdict.outcome:
            self._screen.prose(f"You broke it: {step.verdict.sentence}.")

    def _introduce(self) -> None:
        operations = [move.text for move in self._game.legal_moves() if move.kind == "operation"]
        example = f", such as `{operations[0]}`" if operations and not self._game.steps else ""
        self._screen.prose(
            f"You are the network. Try to break this guarantee: {self._game.guarantee}. "
            f"Type a move{example}, or `help`."
        )
        self._show()

    def _show(self) -> None:
        game = self._game
        lines = [state_line(game.position.state)]
        if game.running():
            lines.append(f"busy   {', '.join(game.running())}")
        if waiting := game.waiting():
            lines.append("waiting messages:")
            lines += [f"  {move}: {'; then '.join(texts)}" for move, texts in waiting.items()]
        self._screen.output(lines)

    def _help(self, _: str) -> None:
        self._screen.say("Moves:")
        self._table(self._game.help())
        self._screen.say("Commands:")
        self._table(_COMMANDS)

    def _list_moves(self, _: str) -> None:
        self._screen.say(possible_moves([move.text for move in self._game.legal_moves()]))

    def _undo(self, count: str) -> None:
        if count and not (count.isdecimal() and len(count) < 10):
            raise ScenarioError("undo takes a number of moves, such as `undo 3`")
        self._game.undo(int(count or 1))
        self._show()

    def _compare(self, variant: str) -> None:
        variant = str(FirstLine.parse(self._game.first_line).with_variant(variant or "full").variant)
        self._screen.say(*compare(self._game, variant))

    def _save(self, name: str) -> None:
        if not name:
            raise ScenarioError("save needs the name of a file, such as `save attack.txt`")
        file, game = Path(name).expanduser(), self._game
        lines, before = [game.first_line], game.start
        for step in game.steps:
            lines += [step.move, *as_output(step_lines(before, step))]
            before = step
        try:
            with file.open("w" if file in self._saved else "x", encoding="utf-8", newline="\n") as out:
                out.write("\n".join([*lines, *as_output([verdict_line(game)]), ""]))
        except OSError as error:
            raise ScenarioError(f"cannot write {file}: {error.strerror}; choose another name") from error
        self._saved.add(file)
        self._screen.say(f"The moves are saved in {file}.")

    def _new(self, first_line: str) -> None:
        game = Game(first_line or self._game.first_line, solution=self._solution)
        self._game.close()
        self._game = game
        self._introduce()

    def _table(self, rows: dict[str, str]) -> None:
        width = max(map(len, rows))
        self._screen.say(*(f"  {example:<{width}}  {meaning}" for example, meaning in rows.items()))

    def _refuse(self, error: AppError) -> None:
        """Explain a mistake. Moves from a pipe were written for other positions, so there the game ends."""
        if not sys.stdin.isatty():
            raise error
        self._screen.say(f"Not possible: {error}.", *advice(error))

    def _read_move(self) -> str | None:
        """Return the next line of a game. As in a shell, Ctrl-C discards only a half-typed line."""
        try:
            return self._read(f"{len(self._game.steps) + 1}> ")
        except KeyboardInterrupt:
            if not sys.stdin.isatty():
                raise
            self._screen.say("", "Type `quit` to end the game.")
            return ""

    def _read(self, prompt: str) -> str | None:
        """Return the next line without its comment, or None at the end of the input."""
        if not sys.stdin.isatty():
            if not (line := sys.stdin.readline(1_000)):
                return None
            self._screen.say(f"{prompt}{line.strip()}")
            return line.partition("#")[0].strip()
        self._complete_with_tab()
        try:
            return input(prompt).partition("#")[0].strip()
        except EOFError:
            self._screen.say("")
            return None

    def _complete_with_tab(self) -> None:
        with suppress(ImportError):  # Windows has no readline
            import readline

            readline.set_completer_delims("")
            readline.set_completer(
                lambda typed, index: [*completions(typed, self._candidates()), None][index]
            )
            is_libedit = "libedit" in (readline.__doc__ or "")
            readline.parse_and_bind("bind ^I rl_complete" if is_libedit else "tab: complete")
