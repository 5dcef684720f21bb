"""This module reads the TOML files that an instructor edits: chapters, levels, questions and weights."""

import re
import tomllib
import unicodedata
from collections.abc import Callable
from pathlib import Path
from typing import Any

from pydantic import BaseModel, ConfigDict, TypeAdapter, ValidationError, model_validator

from app.errors import BadSettingError
from app.project.text_files import TextError, read_text

MAX_BYTES = 1 << 20
MAX_DEPTH = 16  # of brackets, and of the parts of a dotted key; tomllib has no limit of its own
_NO_BREAK_SPACE = "\N{NO-BREAK SPACE}"
# A text, a comment, or one character that matters outside them. An unclosed text matches too, so that no part
# of a file is searched twice.
_TOKEN = re.compile(
    r"""
      "{3} (?: [^"\\] | \\. | "(?!"") )*+ "{0,5}
    | '{3} (?: [^'] | '(?!'') )*+ '{0,5}
    | " (?: [^"\\\n] | \\. )*+ "?
    | ' [^'\n]*+ '?
    | \# [^\n]*+
    | [\[\]{}.,=\n\N{NO-BREAK SPACE}]
    """,
    re.VERBOSE | re.DOTALL,
)
# pydantic's errors, in TOML's terms.
_PROBLEMS = {
    "missing": "is missing: add it",
    "string_type": "must be text: put it in quotation marks",
    "bool_type": "must be true or false, without quotation marks",
    "list_type": "must be a list: put values in [brackets], or the name of a table in [[double brackets]]",
    "dict_type": "must be a table: put its name in [single brackets]",
    "model_type": "must be a table: put its name in [single brackets]",
}


class TomlError(BadSettingError):
    """A TOML file cannot be read, or contains a mistake.

    Args:
        file: The file, which the message names first.
        problem: The cause and the remedy, in one line.
    """

    def __init__(self, file: Path, problem: str) -> None:
        super().__init__(file, problem)

    def __str__(self) -> str:
        file, problem = self.args
        return f"{file}: {problem}"


class Table(BaseModel):
    """The base class for the schema of a file, or of a table in it. Other keys and types are refused."""

    model_config = ConfigDict(frozen=True, strict=True, defer_build=True)

    @model_validator(mode="before")
    @classmethod
    def _refuse_unknown_keys(cls, table: object) -> object:
        known = [field.alias or name for name, field in cls.model_fields.items()]
        for key in table if isinstance(table, dict) else ():
            if key not in known:
                raise ValueError(f"the key or table {key!r} is unknown: choose from {', '.join(known)}")
        return table


def read_toml[Contents](
    file: Path, schema: type[Contents], *, parse_float: Callable[[str], Any] = float
) -> Contents:
    """Return the contents of a TOML file, checked against a schema.

    Args:
        file: A file in UTF-8 or UTF-16, with any line endings.
        schema: A subclass of :class:`Table`, or a type such as ``dict[str, Exercise]``.
        parse_float: Converts the text of a number with a decimal point.

    Raises:
        TomlError: The file is unreadable or invalid, or exceeds ``MAX_BYTES`` or ``MAX_DEPTH``.
    """
    try:
        text = read_text(file, MAX_BYTES)
        _check_depth(text)
        return TypeAdapter(schema).validate_python(_parse(_with_plain_spaces(text), parse_float))
    except TextError as error:
        raise TomlError(file, str(error.strerror)) from None
    except OSError as error:
        raise TomlError(file, f"the file cannot be read: {error.strerror}") from None
    except ValidationError as error:
        raise TomlError(file, _describe(error)) from None
    except ValueError as error:
        raise TomlError(file, str(error)) from None


def _check_depth(text: str) -> None:
    """Raise ValueError if the brackets or a dotted key are nested more deeply than ``MAX_DEPTH``."""
    brackets = dots = 0
    for token in _TOKEN.finditer(text):
        brackets += (token[0] in ("[", "{")) - (token[0] in ("]", "}"))
        dots = 0 if token[0] in (",", "=", "\n") else dots + (token[0] == ".")
        if max(brackets, dots + 1) > MAX_DEPTH:
            line = text.count("\n", 0, token.start()) + 1
            raise ValueError(
                f"line {line} is nested more than {MAX_DEPTH} levels deep: close each bracket, and put "
                "text in quotation marks"
            )


def _with_plain_spaces(text: str) -> str:
    """Replace the no-break spaces outside the file's texts. TOML that is pasted from a web page has them."""
    return _TOKEN.sub(lambda token: " " if token[0] == _NO_BREAK_SPACE else token[0], text)


def _parse(text: str, parse_float: Callable[[str], Any]) -> dict[str, Any]:
    try:
        return tomllib.loads(text, parse_float=parse_float)
    except tomllib.TOMLDecodeError as error:
        place = re.search(r"line (\d+), column (\d+)(?=\)$)", str(error))
        if not place:
            raise ValueError(f"this is not valid TOML: {error}") from None
        rest = text.split("\n")[int(place[1]) - 1][int(place[2]) - 1 :]
        raise ValueError(_syntax_problem(error, place, rest)) from None


def _syntax_problem(error: tomllib.TOMLDecodeError, place: re.Match[str], rest: str) -> str:
    """Describe a syntax error. ``rest`` is the text from its place to the end of the line."""
    if rest.startswith(("```", "~~~")):
        return f"line {place[1]} is a Markdown fence ({rest[:3]}): remove that line"
    if not rest[:1].isascii():
        name = unicodedata.name(rest[0], f"U+{ord(rest[0]):04X}").lower()
        return (
            f'{place[0]} has the character "{name}", which is allowed only inside a text: use plain '
            "spaces and straight quotation marks"
        )
    return f"this is not valid TOML: {error}"


def _describe(error: ValidationError) -> str:
    """Describe the first mistake and its place, as in "level 3, hint is missing"."""
    first = error.errors()[0]
    steps = (f" {step + 1}" if isinstance(step, int) else f", {step}" for step in first["loc"])
    place = "".join(steps).removeprefix(", ")
    if first["type"] in _PROBLEMS:
        return f"{place} {_PROBLEMS[first['type']]}"
    problem = first["msg"].removeprefix("Value error, ")
    return f"{place}: {problem}" if place else problem
