"""This module defines version 1 of the trace format: its events, their fields and its limits.

docs/reference/traces.md explains what each field means.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeAlias

VERSION = 1
# A recording stops at this many events. A whole demo has about 10,000.
MAX_EVENTS = 200_000
# Longer data and values are shortened. The limit leaves room for the JSON records of the protocols.
MAX_DATA_BYTES = 400
# The most entries of a list of children or of a transaction's parts. A quorum has at most 51 replicas.
MAX_ENTRIES = 64
# The reader refuses a longer line or a longer file, so the writer ends the trace before it.
MAX_LINE_CHARACTERS = 1 << 20
MAX_CHARACTERS = 1 << 29
# The participant of the events that the demo itself causes.
DEMO = "demo"
# The prefix of a path that is outside the run's root znode.
OUTSIDE = "/.."

# The reason of a ``no_reply`` event whose request was still under way at the end.
RUN_ENDED = "the run ended first"
_EVENTS_AT_ONCE = 100
_ROOM_FOR_ENDING = 1000

Event: TypeAlias = dict[str, Any]


class TraceError(ValueError):
    """A trace is malformed. The message gives the line and the reason."""


@dataclass(frozen=True, slots=True)
class Trace:
    """A complete trace.

    Attributes:
        header: The first line, whose kind is ``trace``.
        events: The lines between the header and the ``end`` line, in the order of their times.
    """

    header: Event
    events: list[Event]

    @property
    def reached_limit(self) -> bool:
        """Whether the recording stopped at the size limit."""
        return any(event["kind"] == "limit" for event in self.events)

    def lines(self) -> Iterator[str]:
        """Yield the lines of the trace's file, each with its line break. See :meth:`blocks`."""
        for block in self.blocks():
            yield from block.splitlines(keepends=True)

    def blocks(self) -> Iterator[str]:
        """Yield the text of the trace's file in blocks of whole lines. It contains only ASCII.

        If a line or the file would be too long for the reader, the trace ends there with a ``gap`` event.
        """
        yield (header := _json_lines([self.header]))
        count, room = len(self.events), MAX_CHARACTERS - _ROOM_FOR_ENDING - len(header)
        for start in range(0, len(self.events), _EVENTS_AT_ONCE):
            events = self.events[start : start + _EVENTS_AT_ONCE]
            block = _json_lines(events)
            if len(block) > min(room, MAX_LINE_CHARACTERS):
                lines = _fitting(block.splitlines(keepends=True), room)
                if len(lines) < len(events):
                    reason = "the next event is too large for a trace file, so the trace ends here"
                    gap = {"kind": "gap", "at_ns": events[len(lines)]["at_ns"], "reason": reason}
                    yield "".join(lines) + _json_lines([gap])
                    count = start + len(lines) + 1
                    break
            room -= len(block)
            yield block
        yield _json_lines([{"kind": "end", "events": count}])


def _fitting(lines: list[str], room: int) -> list[str]:
    """Return the lines before the first one that is too long, or that no longer fits into ``room``."""
    for index, line in enumerate(lines):
        room -= len(line)
        if room < 0 or len(line) > MAX_LINE_CHARACTERS:
            return lines[:index]
    return lines


def _json_lines(objects: list[Event]) -> str:
    # One call for many events is much faster than a call for each. The empty texts between the events
    # mark the line breaks. The mark occurs nowhere else, because JSON escapes the quotes within a text.
    marked: list[object] = [""] * (2 * len(objects) - 1)
    marked[::2] = objects
    text = json.dumps(marked, separators=(",", ":"), check_circular=False)
    return text[1:-1].replace('},"",{', "}\n{") + "\n"


@dataclass(frozen=True, slots=True)
class Shape:
    """The fields of a JSON object.

    A field's rule is a tuple of the allowed Python types, a frozenset of the allowed texts, another
    ``Shape``, or a list whose only item is the rule for all its items.

    Attributes:
        required: The rule for each field that must be present.
        optional: The rule for each field that may be absent.
        rules: The rules for both kinds of field.
        texts: The fields that accept any text.
        numbers: The fields that accept whole numbers.
    """

    required: Mapping[str, Any]
    optional: Mapping[str, Any] = field(default_factory=dict)
    rules: Mapping[str, Any] = field(init=False)
    texts: frozenset[str] = field(init=False)
    numbers: frozenset[str] = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "rules", {**self.required, **self.optional})
        types = {name: rule for name, rule in self.rules.items() if isinstance(rule, tuple)}
        object.__setattr__(self, "texts", frozenset(name for name in types if str in types[name]))
        object.__setattr__(self, "numbers", frozenset(name for name in types if int in types[name]))


_TEXT, _NUMBER, _FLAG = (str,), (int,), (bool,)
_NUMBER_OR_NULL, _VALUE = (int, type(None)), (str, int, float, bool, type(None))
_VERSION = [(int, str)]
_OPS = frozenset(
    {"get", "exists", "children", "create", "set", "delete", "check", "sync", "get_acl", "set_acl"}
)
_CHANGES = frozenset({"created", "changed", "deleted"})
_ARGUMENTS = {"data": _TEXT, "version": _NUMBER, "watch": _FLAG, "ephemeral": _FLAG, "sequence": _FLAG}
_RESULTS = {"path": _TEXT, "data": _TEXT, "version": _NUMBER, "mzxid": _NUMBER, "exists": _FLAG}
_LINE = {"file": _TEXT, "line": _NUMBER, "function": _TEXT, "text": _TEXT}
_VECTOR = [_NUMBER]
_WRITES = [Shape({"key": _TEXT, "value": _TEXT, "origin": _NUMBER, "vector": _VECTOR})]


def _event(required: Mapping[str, Any], **optional: Any) -> Shape:
    return Shape({"kind": _TEXT, "at_ns": _NUMBER, **required}, optional)


def _activity(required: Mapping[str, Any], **optional: Any) -> Shape:
    """Return the shape of an event that names its participant and the operation that caused it."""
    return _event({"participant": _TEXT, "operation": _NUMBER_OR_NULL, **required}, harness=_FLAG, **optional)


HEADER = Shape(
    {
        "kind": _TEXT,
        "version": _NUMBER,
        "title": _TEXT,
        "simulated": _FLAG,
        "seed": _NUMBER,
        "guarantee": _TEXT,
        "workload": _TEXT,
        "max_events": _NUMBER,
    },
    {"quorum": Shape({"n": _NUMBER, "w": _NUMBER, "r": _NUMBER})},
)
END = Shape({"kind": _TEXT, "events": _NUMBER})
EVENTS: Mapping[str, Shape] = {
    "participant": _event(
        {"name": _TEXT, "role": frozenset({"host", "member", "config", "other"})}, replica=_NUMBER
    ),
    "chapter": _event({"protocol": frozenset({"notes", "full"})}),
    "act": _event({"title": _TEXT}, scene=_TEXT),
    "verdict": _event(
        {
            "outcome": frozenset({"held", "violated", "in doubt"}),
            "sentence": _TEXT,
            "witness": [_NUMBER],
            "scope": frozenset({"act", "chapter", "run"}),
        },
        protocol=frozenset({"notes", "full"}),
    ),
    "caption": _event(
        {"text": _TEXT, "cards": [Shape({"name": _TEXT, "value": _TEXT, "detail": _TEXT, "row": _NUMBER})]},
        message=Shape({"sender": _TEXT, "receiver": _TEXT, "label": _TEXT}),
    ),
    "gap": _event({"reason": _TEXT}, name=_TEXT),
    "limit": _event({"max_events": _NUMBER}),
    "invoke": _activity(
        {
            "operation": _NUMBER,
            "op": frozenset({"read", "write", "cas", "miss"}),
            "key": _TEXT,
            "value": _VALUE,
        }
    ),
    "return": _activity(
        {"operation": _NUMBER, "outcome": frozenset({"ok", "refused", "unknown"}), "value": _VALUE},
        version=_VERSION,
        answered_by=[_TEXT],
        error=_TEXT,
    ),
    "observe": _activity({"operation": _NUMBER, "key": _TEXT, "value": _VALUE}, version=_VERSION),
    "request": _activity(
        {"request": _NUMBER, "message": _NUMBER, "op": _OPS | {"multi"}, "code": _NUMBER_OR_NULL},
        via=_TEXT,
        path=_TEXT,
        parts=[Shape({"op": _OPS, "path": _TEXT}, _ARGUMENTS)],
        omitted=_NUMBER,
        **_ARGUMENTS,
    ),
    "reply": _activity(
        {"request": _NUMBER, "zxid": _NUMBER},
        error=_TEXT,
        failed_part=_NUMBER,
        children=[_TEXT],
        parts=[Shape({}, _RESULTS)],
        omitted=_NUMBER,
        **_RESULTS,
    ),
    "no_reply": _activity({"request": _NUMBER, "reason": _TEXT}),
    "watch": _activity({"path": _TEXT, "change": _CHANGES | {"children"}}),
    "znode": _activity(
        {"path": _TEXT, "change": _CHANGES, "zxid": _NUMBER},
        data=_TEXT,
        version=_NUMBER,
        owner=_TEXT,
        request=_NUMBER,
        observed=_FLAG,
    ),
    "session": _activity(
        {"state": frozenset({"connected", "disconnected", "expired", "closed"})}, by_server=_FLAG
    ),
    "code": _event({"code": _NUMBER, **_LINE, "stack": [Shape(_LINE)]}),
    "disk": _activity({"action": frozenset({"save", "discard"}), "key": _TEXT}, digest=_TEXT, data=_TEXT),
    "replica": _event(
        {"store": _TEXT, "replica": _NUMBER, "applied": _VECTOR, "values": _WRITES, "held_back": _WRITES}
    ),
    "client": _event(
        {
            "participant": _TEXT,
            "store": _TEXT,
            "replica": _NUMBER,
            "guarantees": [_TEXT],
            "read_vector": _VECTOR,
            "write_vector": _VECTOR,
        },
        requires=_VECTOR,
    ),
    "fault": _activity(
        {"fault": _TEXT, "target": _VALUE, "ends": _FLAG}, replicas=[_NUMBER], clients=[_TEXT]
    ),
}
