"""Histories of registers that other tools recorded, as these write them.

Jepsen and Maelstrom   history.edn, history.txt and jepsen.log of a run's folder in store/, or the same fields
                       in JSON. Judged as Knossos does (model.clj at 1d21b84, history.clj at 0836e8f): what
                       failed did not happen, and a read of nil tells nothing
Porcupine              the lines of its test_data/jepsen, judged as porcupine_test.go at 012101c does: a
                       compare-and-set that failed found another value, nil is the value before any write
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from app.checker.history import Action, FaultEvent, History, HistoryError, Operation, Outcome, Value
from app.checker.parsing import read_history
from app.checker.wording import quoted

_ACTIONS: Mapping[object, Action] = {
    "read": "read", "get": "read", "write": "write", "put": "write", "cas": "cas"
}  # fmt: skip
_OUTCOMES: Mapping[object, Outcome] = {"ok": "ok", "fail": "refused", "info": "unknown"}
# After brackets and comments: a map of EDN, or an object of JSON that has an "f".
_OPERATIONS = re.compile(r'([\s\[(]|;.*\n)*((#[\w.]+\s*)?\{\s*:|\{(.*|[^{}]*)"f"\s*:)')
_LINE = re.compile(r"(?:^|\s)(:?\w+)\s+:(invoke|ok|fail|info)\s+:([\w-]+)\s+(\S.*)")
_PORCUPINE = re.compile(r"INFO\s+jepsen\.util\s+-\s")
_A_LINE_NS = 1_000_000  # where there are no times
# Without its colons JSON is EDN, and a keyword is a name.
_TOKEN = re.compile(
    r'(?P<text>"(?:[^"\\]|\\.)*")|(?P<open>#?\{|[\[(])|(?P<close>[\])}])|(?P<atom>[^\s,:\[\](){}";]+)|;.*'
)
_NOTHING = {"nil": None, "null": None}
_DEEPEST = 50


def read_any(text: str) -> tuple[str, History]:
    """Which format it is, "" for this project's own, and the history. HistoryError says what is wrong."""
    beginning = text.lstrip()[:1000]
    if _OPERATIONS.match(beginning):
        return "operations as Jepsen's, in EDN or JSON", _history(_operations(edn(text)))
    lines = text.splitlines()
    told = [found.groups() for found in map(_LINE.search, lines) if found]
    if not told:
        return "", read_history(lines)
    events = (
        {"process": next(edn(who)), "type": kind, "f": f, "value": next(edn(value), None)}
        for who, kind, f, value in told
    )
    if _PORCUPINE.match(beginning):
        return "log lines as Porcupine's; each counts as 1 ms", _history(events, porcupine=True)
    return "log lines as Jepsen's; each counts as 1 ms", _history(events)


def edn(text: str) -> Iterator[Any]:
    """The values in a text of EDN or JSON, one after the other; a tag is left out."""
    around: list[list[Any]] = []
    for found in _TOKEN.finditer(text):
        token = found[0]
        value: Any
        match found.lastgroup:
            case "open":
                around.append([])
                if len(around) > _DEEPEST:
                    raise HistoryError(f"this is no history: a bracket stands in {_DEEPEST} others")
                continue
            case "close" if around:
                value = around.pop()
                if token == "}":
                    value = {str(name): one for name, one in zip(value[::2], value[1::2], strict=False)}
            case "text":
                value = token[1:-1]  # as it is written: it is only compared
            case "atom" if token[0] != "#":
                value = int(token) if re.fullmatch(r"-?\d{1,99}", token) else _NOTHING.get(token, token)
            case _:
                continue
        if around:
            around[-1].append(value)
        else:
            yield value
    if around:
        raise HistoryError("it ends in the middle of an operation")


def _operations(values: Iterable[Any]) -> Iterator[Any]:
    """One by one, or all in brackets."""
    for value in values:
        yield from value if isinstance(value, list) else [value]


def _history(events: Iterable[Any], *, porcupine: bool = False) -> History:
    """Of what began and ended, in this order: their times may be those of several clocks."""
    now, found = 0, list[Operation | FaultEvent]()
    under_way: dict[int, Operation] = {}
    for number, event in enumerate(events, start=1):
        if not isinstance(event, dict) or not {"process", "type", "f"} <= event.keys():
            raise HistoryError(f"entry {number} is no operation: {quoted(event)} has not process, type and f")
        process, time = event["process"], event.get("time")
        now = max(now + 1, time) if isinstance(time, int) else now + _A_LINE_NS
        try:
            if not isinstance(process, int):
                found.append(FaultEvent(str(event["f"]), event.get("value"), now))
            elif event["type"] == "invoke":
                found += filter(None, [under_way.get(process)])  # it never ended
                under_way[process] = _begun(event, now)
            elif process in under_way:
                found.append(_ended(under_way.pop(process), event, now, porcupine))
            elif event["type"] != "info":
                raise HistoryError(f"process {process} ended what it had not begun")
        except HistoryError as error:
            raise HistoryError(f"entry {number}: {error}") from None
    return History.of([*found, *under_way.values()])


def _begun(event: Mapping[str, Any], now: int) -> Operation:
    action = _ACTIONS.get(str(event["f"]))
    if action is None:
        raise HistoryError(f"{quoted(event['f'])} is none of a register's operations: read, write and cas")
    key, value, expected = _told(action, event)
    return Operation(
        f"process {event['process']}", action, key, value, now, None, "unknown", expected=expected
    )


def _ended(begun: Operation, event: Mapping[str, Any], now: int, porcupine: bool) -> Operation:
    outcome = _OUTCOMES.get(str(event["type"]))
    if outcome is None:
        raise HistoryError(f"its type is {quoted(event['type'])}, not invoke, ok, fail or info")
    ended = replace(begun, returned_ns=now, outcome=outcome)
    if porcupine and (begun.op, outcome) == ("cas", "refused"):
        return replace(ended, op="miss", value=begun.expected, expected=None, outcome="ok")
    if (begun.op, outcome) != ("read", "ok"):
        return ended
    _, value, _ = _told("read", event)
    return replace(ended, value=value, outcome="unknown" if value is None and not porcupine else "ok")


def _told(action: Action, event: Mapping[str, Any]) -> tuple[str, Value, Value]:
    """The key, the value, and for a compare-and-set the one that it expects."""
    key, value, expected = event.get("key", "register"), event.get("value"), None
    match value:
        case [of, [old, new]] if action == "cas":
            key, expected, value = of, old, new
        case [old, new] if action == "cas":
            expected, value = old, new
        case [of, what]:
            key, value = of, what
    for one in (value, expected):
        if not isinstance(one, str | int | None):
            raise HistoryError(f"{quoted(one)} is no value of a register: a text or a whole number")
    return str(key), value, expected
