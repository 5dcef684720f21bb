"""This module prints a game to a terminal or a pipe."""

import shutil
import textwrap
from collections.abc import Sequence
from io import StringIO, TextIOWrapper
from typing import TextIO

from app.demo.console_output import WIDTH, ignore_broken_pipe
from lab.scenarios.errors import BadMove, BadOperation
from lab.scenarios.game import Game
from lab.scenarios.scenario_file import Line


def possible_moves(moves: Sequence[str]) -> str:
    """Return a line that lists moves."""
    return f"possible moves: {', '.join(moves)}"


def advice(error: Exception) -> list[str]:
    """Return the lines that follow the message of an error."""
    if isinstance(error, BadMove) and error.possible and not isinstance(error, BadOperation):
        return [possible_moves(error.possible)]
    return []


class Screen:
    """The output of a game.

    Args:
        out: The stream to print to, or None to print nothing.
    """

    def __init__(self, out: TextIO | None) -> None:
        self._out = out or StringIO()
        if isinstance(out, TextIOWrapper):  # its encoding may lack a letter of the narration
            out.reconfigure(errors="replace")

    def say(self, *lines: str) -> None:
        """Print lines. On a terminal, wrap them between words."""
        width = shutil.get_terminal_size().columns - 1 if self._out.isatty() else None
        for line in lines:
            indent = " " * (len(line) - len(line.lstrip()) + 2)
            self._print(_wrapped(line, width, indent) if width else line)

    def prose(self, text: str) -> None:
        """Print a paragraph. It is wrapped in a pipe too, because no program reads it."""
        self._print(_wrapped(text, min(WIDTH, shutil.get_terminal_size().columns) - 1, ""))

    def output(self, lines: Sequence[str]) -> None:
        """Print what a move did."""
        self.say(*(f"     {line}" for line in lines))

    def line(self, game: Game, line: Line, output: Sequence[str]) -> None:
        """Print a line of a scenario that has just been played, and what it did."""
        if line.kind == "first":
            self.say(game.first_line + (f" ({game.variant})" if game.variant.endswith(".py") else ""))
        elif line.kind == "move":
            self.say(f"{len(game.steps):>2}. {game.position.move}")
        elif line.kind == "narration":
            self.say("")
            self.prose(line.text)
        self.output(output)

    def _print(self, text: str) -> None:
        with ignore_broken_pipe(self._out):
            print(text, file=self._out, flush=True)


def _wrapped(text: str, width: int, indent: str) -> str:
    return textwrap.fill(
        text, width, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )
