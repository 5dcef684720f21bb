"""This module reads the TOML files that an instructor edits: chapters, levels, questions and weights."""

import codecs
import re
import tomllib
import unicodedata
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel, ConfigDict, TypeAdapter, ValidationError, model_validator

from app.errors import BadSettingError

Contents = TypeVar("Contents")

_UNKNOWN_ENCODING = "the file's encoding is not recognized: save it as UTF-8"
_UNDECODED_BYTE = re.compile(r"\\udc[89a-f][0-9a-f]")  # as repr() shows it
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


def read_toml(file: Path, schema: type[Contents], *, parse_float: Callable[[str], Any] = float) -> Contents:
    """Return the contents of a TOML file, checked against a schema.

    Args:
        file: A file in UTF-8 or UTF-16, with any line endings. Its comments may have another encoding.
        schema: A subclass of :class:`Table`, or a type such as ``dict[str, Exercise]``.
        parse_float: Converts the text of a number with a decimal point.

    Raises:
        TomlError: The file is unreadable or invalid.
    """
    try:
        tables = _parse(_decode(file.read_bytes()), parse_float)
        if _UNDECODED_BYTE.search(repr(tables)):
            raise ValueError(_UNKNOWN_ENCODING)
        return TypeAdapter(schema).validate_python(tables)
    except OSError as error:
        raise TomlError(file, f"the file cannot be read: {error.strerror}") from None
    except ValidationError as error:
        raise TomlError(file, _describe(error)) from None
    except ValueError as error:
        raise TomlError(file, str(error)) from None


def _decode(data: bytes) -> str:
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        text = data.decode("utf-16") if is_utf16 else data.decode("utf-8-sig", errors="surrogateescape")
    except UnicodeDecodeError:
        raise ValueError(_UNKNOWN_ENCODING) from None
    if "\0" in text:
        raise ValueError(_UNKNOWN_ENCODING)
    return text


def _parse(text: str, parse_float: Callable[[str], Any]) -> dict[str, Any]:
    """Parse TOML that may have been pasted from a web page, with no-break spaces outside its texts."""
    lines = re.split(r"\r\n?|\n", text)
    while True:  # each further round has one no-break space less
        try:
            return tomllib.loads("\n".join(lines), parse_float=parse_float)
        except tomllib.TOMLDecodeError as error:
            place = re.search(r"line (\d+), column (\d+)", str(error))
            if not place:
                raise ValueError(f"this is not valid TOML: {error}") from None
            row = int(place[1]) - 1
            column = int(place[2]) - 1
            rest = lines[row][column:]
            if not rest.startswith("\N{NO-BREAK SPACE}"):
                raise ValueError(_syntax_problem(error, place, rest)) from None
            lines[row] = f"{lines[row][:column]} {rest[1:]}"


def _syntax_problem(error: tomllib.TOMLDecodeError, place: re.Match[str], rest: str) -> str:
    """Describe a syntax error. ``rest`` is the text from its place to the end of the line."""
    if rest.startswith(("```", "~~~")):
        return f"line {place[1]} is a Markdown fence ({rest[:3]}): remove that line"
    if _UNDECODED_BYTE.search(repr(rest[:1])):
        return _UNKNOWN_ENCODING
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
