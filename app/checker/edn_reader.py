r"""This module reads EDN, the notation in which Jepsen writes its histories.

It implements https://github.com/edn-format/edn, and the additions that Clojure's printer uses: ``##NaN`` and
``##Inf``, ratios, hexadecimal numbers, ``#:namespace{...}``, ``#"regex"`` and ``#'var``. Anything else is an
error that names its line. No token is ever skipped, and reading takes time linear in the length of the text.

The checker also runs in a browser and imports only the standard library, so it has a reader of its own.
"""

import json
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from fractions import Fraction
from typing import Any

from app.checker.history import HistoryError
from app.checker.operation_descriptions import quoted

MAX_DEPTH = 50

# Every character but a separator starts a token. A string matches even without its closing quote, so the
# scanner never goes back to try again.
_TOKEN = re.compile(
    r"""[\s,]*(
        [^\s,\[\](){}";\\\#][^\s,\[\](){}";\\]*
      | [\[\](){}] | \#[{_]
      | \#?"[^"\\]*(?:\\.[^"\\]*)*(?P<closed>")?
      | ;[^\n]*
      | (?:\\.?|\#)[^\s,\[\](){}";\\]*
      | \Z
    )""",
    re.VERBOSE | re.DOTALL,
)
_CLOSING = {"{": "}", "#{": "}", "[": "]", "(": ")"}
_DIGITS = r"[+-]?(?:0{1,99}|[1-9][0-9]{0,999})"  # Clojure would read 010 as octal
_INTEGER = re.compile(rf"{_DIGITS}N?")
_HEXADECIMAL = re.compile(r"0x[0-9a-fA-F]{1,99}")
_RATIO = re.compile(rf"{_DIGITS}/[1-9][0-9]{{0,999}}")
_FLOAT = re.compile(rf"{_DIGITS}(?:\.[0-9]*)?(?:[eE][+-]?[0-9]{{1,4}})?M?")
_SYMBOL = re.compile(r"(?![+.-]?\d|[:#'])[\w.*+!?$%&=<>/:#'-]+")
_KEYWORD = re.compile(r":(?!:)[\w.*+!?$%&=<>/:#'-]+")
_VALID_ESCAPES = re.compile(r'[^\\]*(?:\\(?:[btnfr"\\]|u[0-9a-fA-F]{4})[^\\]*)*')
_CONSTANTS = {
    "nil": None, "true": True, "false": False, "##NaN": math.nan, "##Inf": math.inf, "##-Inf": -math.inf
}  # fmt: skip
_CHARACTERS = {
    "newline": "\n", "return": "\r", "space": " ", "tab": "\t", "formfeed": "\f", "backspace": "\b"
}  # fmt: skip
_UNKNOWN = object()


class Keyword(str):
    """A keyword such as ``:read``. It equals its name without the colon, as the same field does in JSON."""

    __slots__ = ()


class Symbol(str):
    """A symbol such as ``java.io.IOException``."""

    __slots__ = ()


class Character(str):
    r"""A character such as ``\a``."""

    __slots__ = ()


class Map(dict[Any, Any]):
    """A map. It is hashable because EDN allows a map as a key and in a set."""

    __slots__ = ()

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


@dataclass(frozen=True, slots=True)
class Tagged:
    """A value with a tag, such as ``#inst "2024-01-02"``.

    Attributes:
        tag: The tag without its ``#``.
        value: The value that follows the tag.
    """

    tag: str
    value: Any


def read_edn(text: str, *, unwrap: bool = False) -> Iterator[tuple[int, Any]]:
    """Read the values of an EDN text one after the other.

    Args:
        text: Any number of EDN values.
        unwrap: Whether to yield the elements of a top-level vector or list instead of the collection.

    Yields:
        The line on which a value starts, and the value. Vectors and lists are tuples; sets are frozensets.

    Raises:
        HistoryError: The text is not valid EDN.
    """
    line, counted_to = 1, 0
    for start, _, value in _values(text, unwrap, has_lines=True):
        line += text.count("\n", counted_to, start)
        counted_to = start
        yield line, value


def read_first(text: str) -> tuple[Any, str]:
    """Read the EDN value at the start of one line.

    Args:
        text: A value, which any other text may follow.

    Returns:
        The value and the text after it.

    Raises:
        HistoryError: The text does not start with a value. The message has no line number.
    """
    for _, end, value in _values(text, unwrap=False, has_lines=False):
        return value, text[end:]
    raise HistoryError("the value is missing")


def _values(text: str, unwrap: bool, has_lines: bool) -> Iterator[tuple[int, int, Any]]:  # noqa: C901
    """Yield where each value starts and ends, and the value. One loop, because it runs for every token."""
    atoms: dict[str, Any] = {}  # most tokens are the same few keywords
    enclosing: list[tuple[str, int, list[Any], list[str]]] = []
    items: list[Any] = []
    prefixes: list[str] = []  # tags and discard marks that wait for their value
    top = 0  # the depth whose values are yielded
    start = position = 0
    try:
        for match in _TOKEN.finditer(text):
            token = match[1]
            value = atoms.get(token, _UNKNOWN)
            if value is _UNKNOWN:
                start = position = match.start(1)
                if token in _CLOSING:
                    if unwrap and not enclosing and not prefixes and token in "[(":
                        top = 1
                    enclosing.append((token, start, items, prefixes))
                    items, prefixes = [], []
                    if len(enclosing) > MAX_DEPTH:
                        raise HistoryError(f"brackets are nested more than {MAX_DEPTH} deep")
                    continue
                if token in ("}", "]", ")"):
                    if not enclosing or _CLOSING[enclosing[-1][0]] != token:
                        raise HistoryError(f"{quoted(token)} does not match an opening bracket")
                    _require_no_prefix(prefixes)
                    opening, start, outer_items, prefixes = enclosing.pop()
                    position = start
                    value, items = _collection(opening, items), outer_items
                    if len(enclosing) < top:
                        top = 0
                        continue
                elif not token or token[0] == ";":
                    continue
                elif token[0] == '"' or token.startswith('#"'):
                    value = _string(token, closed=match["closed"] is not None)
                elif token[0] == "#" and token[1:2] not in ("#", "'"):
                    prefixes.append(_prefix(token, len(prefixes)))
                    continue
                else:
                    value = atoms[token] = _atom(token)
            elif len(enclosing) == top:
                start = match.start(1)
            if prefixes and (value := _apply_prefixes(prefixes, value)) is _UNKNOWN:
                continue
            if len(enclosing) == top:
                yield start, match.end(), value
            else:
                items.append(value)
        if enclosing:
            opening, position, _, _ = enclosing[-1]
            raise HistoryError(f"{quoted(opening)} is never closed; the file may be cut off")
        _require_no_prefix(prefixes)
    except (HistoryError, RecursionError) as error:  # many tags in many brackets nest too deeply to hash
        line = text.count("\n", 0, position) + 1
        place = f"line {line}: " if has_lines else ""
        raise HistoryError(f"{place}not valid EDN: {error}") from None


def _collection(opening: str, items: list[Any]) -> Any:
    if opening == "{":
        if len(items) % 2:
            raise HistoryError("a map has a key without a value")
        pairs = Map(zip(items[::2], items[1::2], strict=True))
        if 2 * len(pairs) < len(items):
            raise HistoryError("a map has the same key twice")
        return pairs
    if opening == "#{":
        members = frozenset(items)
        if len(members) < len(items):
            raise HistoryError("a set has the same element twice")
        return members
    return tuple(items)


def _string(token: str, *, closed: bool) -> str | Tagged:
    if not closed:
        raise HistoryError("a string has no closing quote")
    if token[0] == "#":
        return Tagged("regex", token[2:-1])
    if "\\" not in token:
        return token[1:-1]
    if not _VALID_ESCAPES.fullmatch(token):
        raise HistoryError(f"the string {quoted(token[1:-1])} has an unknown escape")
    return str(json.loads(token, strict=False))  # JSON has the same escapes


def _atom(token: str) -> Any:
    if _INTEGER.fullmatch(token):
        return int(token.removesuffix("N"))
    if _KEYWORD.fullmatch(token):
        return Keyword(token[1:])
    if token in _CONSTANTS:
        return _CONSTANTS[token]
    if _SYMBOL.fullmatch(token):
        return Symbol(token)
    if _FLOAT.fullmatch(token):
        return Decimal(token[:-1]) if token[-1] == "M" else float(token)
    if _RATIO.fullmatch(token):
        return Fraction(token)
    if _HEXADECIMAL.fullmatch(token):
        return int(token, 16)
    if token.startswith("#'") and _SYMBOL.fullmatch(token[2:]):
        return Tagged("var", Symbol(token[2:]))
    if token[0] == "\\":
        return _character(token)
    raise HistoryError(f"{quoted(token)} is not a number, keyword or symbol")


def _character(token: str) -> Character:
    name = token[1:]
    if re.fullmatch(r"u[0-9a-fA-F]{4}", name):
        return Character(chr(int(name[1:], 16)))
    if len(character := _CHARACTERS.get(name, name)) != 1:
        raise HistoryError(f"{quoted(token)} is not a character")
    return Character(character)


def _prefix(token: str, waiting: int) -> str:
    name = token[1:].removeprefix(":")
    if token != "#_" and not (name[:1].isalpha() and _SYMBOL.fullmatch(name)):
        raise HistoryError(f"{quoted(token)} is not a tag")
    if waiting >= MAX_DEPTH:
        raise HistoryError(f"more than {MAX_DEPTH} tags follow each other")
    return token


def _apply_prefixes(prefixes: list[str], value: Any) -> Any:
    """Apply the waiting prefixes, innermost first. Returns _UNKNOWN if the value is discarded."""
    while prefixes:
        prefix = prefixes.pop()
        if prefix == "#_":
            return _UNKNOWN
        value = _in_namespace(prefix[2:], value) if prefix[1] == ":" else Tagged(prefix[1:], value)
    return value


def _in_namespace(namespace: str, value: Any) -> Any:
    """Expand ``#:db{:id 1}`` to ``{:db/id 1}``."""
    if not isinstance(value, Map):
        raise HistoryError(f"{quoted('#:' + namespace)} must be followed by a map")
    items = []
    for key, item in value.items():
        needs_namespace = isinstance(key, Keyword | Symbol) and "/" not in key
        items += [type(key)(f"{namespace}/{key}") if needs_namespace else key, item]
    return _collection("{", items)


def _require_no_prefix(prefixes: list[str]) -> None:
    if prefixes:
        raise HistoryError(f"{quoted(prefixes[-1])} is not followed by a value")
