"""This module parses this project's history format, JSON lines, and validates every field."""

import json
from collections import Counter
from collections.abc import Iterable
from typing import Any

from app.checker.history import NEMESIS, FaultEvent, History, HistoryError, Operation, Version
from app.checker.operation_descriptions import quoted

# Names are limited because every sentence about a process repeats its name.
_MAX_NAME_LENGTH = 100
_MAX_REPLICAS = 100
_VALUE_TYPES = (str, int, type(None))
_TYPE_NAMES = {str: "a string", int: "a whole number", type(None): "null"}


def read_history(lines: Iterable[str]) -> History:
    """Parse a history from its lines, skipping blank lines.

    Raises:
        HistoryError: A line is invalid. The message gives the line number and the reason.
    """
    entries: list[Operation | FaultEvent] = []
    for number, line in enumerate(lines, start=1):
        try:
            if line.strip():
                entries.append(from_json(line))
        except HistoryError as exc:
            raise HistoryError(f"line {number}: {exc}") from None
    return History.of(entries)


def from_json(line: str) -> Operation | FaultEvent:
    """Parse one line into an operation or a fault.

    Raises:
        HistoryError: The line is not a JSON object, or a field is missing or invalid.
    """
    try:
        fields = json.loads(line, object_pairs_hook=unique_fields)
    except HistoryError:
        raise
    except (ValueError, RecursionError) as exc:
        # omit the position: it is always line 1
        why = exc.msg if isinstance(exc, json.JSONDecodeError) else exc
        raise HistoryError(f"not JSON: {why} (each line must be a whole JSON object)") from None
    if not isinstance(fields, dict):
        raise HistoryError(f"not a JSON object: {quoted(fields)}")
    process = _field(fields, "process", str)
    if len(process) > _MAX_NAME_LENGTH:
        raise HistoryError(f'"process" may have at most {_MAX_NAME_LENGTH} characters: {quoted(process)}')
    if process == NEMESIS:
        return FaultEvent(_field(fields, "op", str), fields.get("value"), _field(fields, "at_ns", int))
    return Operation(
        process=process,
        op=(op := _choice(fields, "op", "write", "read", "cas", "miss")),
        key=_field(fields, "key", str),
        value=_field(fields, "value", *_VALUE_TYPES),
        invoked_ns=_field(fields, "invoked_ns", int),
        returned_ns=_field(fields, "returned_ns", int, type(None)),
        outcome=_choice(fields, "outcome", "ok", "refused", "unknown"),
        version=_version(fields.get("version")),
        answered_by=_names(fields.get("answered_by", [])),
        expected=_field(fields, "expected", *_VALUE_TYPES) if op == "cas" else None,
    )


def unique_fields(fields: list[tuple[str, Any]]) -> dict[str, Any]:
    """Build a JSON object from its fields, as an ``object_pairs_hook`` that rejects duplicate names.

    Raises:
        HistoryError: A name occurs twice. By default, ``json`` would silently keep the last value.
    """
    found = dict(fields)
    if len(found) < len(fields):
        (twice, _), *_ = Counter(name for name, _ in fields).most_common(1)
        raise HistoryError(f"{quoted(twice)} appears twice")
    return found


def _field(fields: dict[str, Any], name: str, *kinds: type) -> Any:
    if name not in fields:
        raise HistoryError(f'"{name}" is missing')
    value = fields[name]
    if type(value) not in kinds:  # isinstance would accept a bool as an int
        wanted = " or ".join(_TYPE_NAMES[kind] for kind in kinds)
        raise HistoryError(f'"{name}" must be {wanted}, not {quoted(value)}')
    return value


def _choice(fields: dict[str, Any], name: str, *choices: str) -> Any:
    value = _field(fields, name, str)
    if value not in choices:
        wanted = " or ".join(f'"{choice}"' for choice in choices)
        raise HistoryError(f'"{name}" must be {wanted}, not {quoted(value)}')
    return value


def _version(value: object) -> Version | None:
    match value:
        case None:
            return None
        case [int(counter), str(writer)] if not isinstance(counter, bool):
            return counter, writer
    raise HistoryError(f'"version" must be [counter, "writer"] or null, not {quoted(value)}')


def _names(value: object) -> tuple[str, ...]:
    names: list[Any] = value if isinstance(value, list) and len(value) <= _MAX_REPLICAS else [None]
    if all(isinstance(name, str) and len(name) <= _MAX_NAME_LENGTH for name in names):
        return tuple(names)
    raise HistoryError(f'"answered_by" must be a list of names, not {quoted(value)}')
