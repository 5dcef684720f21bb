"""This module reads and writes scenario files. docs/guides/scenarios.md defines their format."""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from app.project import text_files
from lab.scenarios.errors import ScenarioError

MAX_MOVES = 500
_MAX_BYTES = 1_000_000
_MAX_MOVE_CHARACTERS = 200
_OUTPUT_MARK = "|"
_UNPRINTABLE = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")


@dataclass(frozen=True, slots=True)
class Line:
    """One line of a scenario.

    Attributes:
        number: Its number in the file, from 1.
        kind: "first" for the line that chooses the protocol, "move", "narration", or "comment", which
            includes blank lines.
        text: The line without its ``>``, and without a comment at its end.
        source: The line as it is written.
    """

    number: int
    kind: Literal["first", "move", "narration", "comment"]
    text: str
    source: str


@dataclass(frozen=True, slots=True)
class Scenario:
    """The lines of a scenario file, without its recorded output.

    Attributes:
        name: The name of the file, for messages.
        lines: The lines.
    """

    name: str
    lines: tuple[Line, ...]

    @classmethod
    def parse(cls, text: str, name: str = "the scenario") -> Scenario:
        """Split a text into its lines. Whether a move is possible shows only when it is played.

        Args:
            text: The content of a scenario file.
            name: Its name in messages.

        Raises:
            ScenarioError: The text has no first line, is too long, or has control characters.
        """
        lines: list[Line] = []
        commands = 0
        for number, raw in enumerate(re.split(r"\r\n?|\n", text.removeprefix("\ufeff").rstrip()), 1):
            source = raw.strip()
            if _UNPRINTABLE.search(source):
                raise ScenarioError(f"{name} line {number} has a control character: save it as plain text")
            if source.startswith(">"):
                lines.append(Line(number, "narration", source[1:].strip(), source))
            elif not source or source.startswith("#"):
                lines.append(Line(number, "comment", "", source))
            elif not source.startswith(_OUTPUT_MARK):
                command = source.partition("#")[0].strip()
                if len(command) > _MAX_MOVE_CHARACTERS:
                    raise ScenarioError(f"{name} line {number} is too long for a move: begin text with >")
                if commands > MAX_MOVES:
                    raise ScenarioError(
                        f"{name} line {number}: a scenario can have at most {MAX_MOVES} moves"
                    )
                lines.append(Line(number, "move" if commands else "first", command, source))
                commands += 1
        if not commands:
            raise ScenarioError(f"{name} is empty: begin it with a protocol, such as `quorum initial=green`")
        return cls(name, tuple(lines))

    @classmethod
    def read(cls, path: Path) -> Scenario:
        """Read and parse the file ``path``.

        Raises:
            ScenarioError: The file cannot be read, or :meth:`parse` refuses it.
        """
        return cls.parse(read_text(path), str(path))

    @property
    def first_line(self) -> str:
        """The line that chooses the protocol and its variant."""
        return next(line.text for line in self.lines if line.kind == "first")

    @property
    def moves(self) -> list[str]:
        """The moves, in order."""
        return [line.text for line in self.lines if line.kind == "move"]


def as_output(lines: Iterable[str]) -> list[str]:
    """Return lines in the form of recorded output, which a reader of the file ignores."""
    return [f"  {_OUTPUT_MARK} {line}" for line in lines]


def read_text(path: Path) -> str:
    """Return the text of a scenario or a patch.

    Raises:
        ScenarioError: The file cannot be read, is too large, or is not in UTF-8 or UTF-16.
    """
    return _read(text_files.read_text, path)


def read_source(path: Path) -> str:
    """Return the text of a Python file.

    Raises:
        ScenarioError: The file cannot be read, is too large, or declares an unknown encoding.
    """
    return _read(text_files.read_source, path)


def _read(read: Callable[[Path, int], str], path: Path) -> str:
    try:
        return read(path, _MAX_BYTES)
    except text_files.TextError as error:
        raise ScenarioError(str(error)) from error
    except OSError as error:
        raise ScenarioError(f"cannot read {path}: {error.strerror}; check the file's name") from error
