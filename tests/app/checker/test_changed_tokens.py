"""Changing or deleting one token of a violated history must not yield a wrong "held".

Whenever the checker says "held", the changed text is read again with edn-format or json, and every order of
its operations is tried. That second reading shares no code with the checker.
"""

import json
import math
import random
import re
from functools import cache
from itertools import permutations

import pytest

from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.checker.history import HistoryError

edn_format = pytest.importorskip("edn_format", reason="edn_format is in requirements-dev.txt")

TOKEN = re.compile(r'"[^"]*"|[\[\]{},]|:(?= )|[^\s\[\]{},"]+')
EDN_TOKENS = [
    "nil", "0", "1", "2", "7", "1.5", '"1"', ":ok", ":info", ":fail", ":invoke", ":read", ":write", ":value",
    ":process", ":nemesis", ":other", "##NaN", "#_", "#tag", ";", "{", "}", "[", "]", '"',
]  # fmt: skip
JSON_TOKENS = [
    "null", "0", "1", "2", "7", "1.5", "true", '"1"', '"ok"', '"info"', '"fail"', '"invoke"', '"read"',
    '"write"', '"value"', '"process"', '"nemesis"', '"other"', "NaN", "{", "}", "[", "]", ",", '"',
]  # fmt: skip
LOG_PREFIX = "INFO jepsen.print: "


def violated_entries(chance):
    """Return a write, a change and a stale read, with or without a key."""
    old, new = chance.sample([0, 1, 2], 2)
    key = chance.choice([None, 7])
    change = chance.choice([("write", new), ("cas", [old, new])])
    entries = []
    for function, value in [("write", old), change, ("read", old)]:
        process = chance.randrange(3)
        for kind in ("invoke", "ok"):
            argument = None if (function, kind) == ("read", "invoke") else value
            argument = argument if key is None else [key, argument]
            entries.append({"process": process, "type": kind, "f": function, "value": argument})
    return entries


def render(entry, style):
    if style == "json":
        return json.dumps(entry)
    process, kind, function, value = entry.values()
    value = edn_format.dumps(value)
    if style == "edn":
        return f"{{:process {process} :type :{kind} :f :{function} :value {value}}}"
    return f"{LOG_PREFIX * (style == 'log')}{process} :{kind} :{function} {value}"


def simplified(value):
    if isinstance(value, edn_format.Keyword):
        return value.name
    if isinstance(value, edn_format.ImmutableList):
        return [simplified(item) for item in value]
    return value


@cache
def edn_value(text):
    """Return one value. It is cached, because edn-format generates its parser again for each text."""
    return simplified(edn_format.loads(text, write_ply_tables=False))


def read_independently(text, style):
    if style == "json":
        return [json.loads(line) for line in text.splitlines()]
    if style == "edn":
        maps = edn_format.loads_all(text, write_ply_tables=False)
        return [{simplified(key): simplified(value) for key, value in entry.items()} for entry in maps]
    entries = []
    for line in text.splitlines():
        process, kind, function, value = line.removeprefix(LOG_PREFIX).split(None, 3)
        value = edn_value(value) if kind != ":info" else None
        entries.append({"process": process, "type": kind[1:], "f": function[1:], "value": value})
    return entries


def is_linearizable(entries):
    in_progress, operations = {}, []
    for time, entry in enumerate(entries):
        if entry["type"] == "invoke":
            in_progress[entry["process"]] = {**entry, "start": time, "end": math.inf}
            operations.append(in_progress[entry["process"]])
        elif entry["type"] == "fail":
            operations.remove(in_progress.pop(entry["process"]))
        elif entry["type"] == "ok":
            operation = in_progress.pop(entry["process"])
            operation["end"] = time
            if operation["f"] == "read" or entry.get("value") is not None:
                operation["value"] = entry["value"]
    required = [operation for operation in operations if operation["end"] < math.inf]
    return any(
        all(operation in order for operation in required) and is_legal(order)
        for size in range(len(operations) + 1)
        for order in permutations(operations, size)
    )


def is_legal(order):
    registers = {}
    for index, operation in enumerate(order):
        if any(later["end"] < operation["start"] for later in order[index:]):
            return False
        key, value = None, operation.get("value")
        if isinstance(value, list) and (operation["f"] != "cas" or isinstance(value[1], list)):
            key, value = value
        if operation["f"] != "write":
            expected, value = value if operation["f"] == "cas" else (value, value)
            if repr(registers.get(key)) != repr(expected):
                return False
        registers[key] = value
    return True


def check_changes(seed, style, replacements_per_token):
    """Return how many of the changed histories held."""
    chance = random.Random(seed)
    text = "\n".join(render(entry, style) for entry in violated_entries(chance))
    assert assess(read_recording(text)).verdict.outcome == "violated"
    held = 0
    for token in TOKEN.finditer(text):
        replacements = chance.sample(JSON_TOKENS if style == "json" else EDN_TOKENS, replacements_per_token)
        for replacement in ["", *replacements]:
            changed = text[: token.start()] + replacement + text[token.end() :]
            try:
                outcome = assess(read_recording(changed)).verdict.outcome
            except HistoryError:
                continue
            if outcome == "held":
                held += 1
                assert is_linearizable(read_independently(changed, style)), changed
    return held


@pytest.mark.parametrize("style", ["edn", "json", "text", "log"])
def test_one_changed_token_never_yields_a_wrong_held(style):
    assert sum(check_changes(seed, style, 10) for seed in range(3)) > 0


@pytest.mark.slow
@pytest.mark.parametrize("style", ["edn", "json", "text", "log"])
def test_one_changed_token_never_yields_a_wrong_held_with_more_seeds(style):
    assert sum(check_changes(seed, style, 25) for seed in range(3, 5)) > 0
