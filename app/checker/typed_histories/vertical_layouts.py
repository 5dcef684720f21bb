"""This module reads lists of invocations and responses, and litmus tests."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from app.checker.history import HistoryError
from app.checker.typed_histories.prose import ABOUT_THE_START
from app.checker.typed_histories.spellings import NEXT_LABEL, Typed, label_of, names_in_heading, operation_at

# --- Invocations and responses, as Herlihy and Wing write them ----------------------------------------------
#
#     A: x.write(1)
#     B: x.read()
#     A: void
#     B: 1
#
# Time runs downwards. An operation lasts from the line of its invocation to the line of its response.

_EVENT = re.compile(r"[\s<⟨*•-]*(?P<process>\w{1,40})(?:\s*:\s*|\s+)(?P<event>\S.{0,99}?)[>⟩]?")
# Herlihy and Wing name the object first and the process last: "x Write(1) A", "x Ok() A".
_OBJECT_FIRST = re.compile(r"\s*[<⟨]?(\w{1,40}) +(?i:(read|write|ok))\((\w{0,40})\) +(\w{1,40})[>⟩]?")
_STEP_NUMBER = re.compile(r"^\s*\d{1,3}[.)] +")
_INVOKES = re.compile(r"^(?:inv(?:okes?)?|calls?):? +")
_READ = re.compile(r"(?i:\w+\.(?:read|get)\(\)|(?:read|get|r)\(\w*\))")
_RESPONSE = re.compile(
    r"(?:(?P<key>\w+) ?: ?|(?:returns?|ret|resp?) |(?i:ok)\((?=.+\)$))?(?P<value>-?\w+|[⊥∅])(?:\(?\))?"
)
_ACKNOWLEDGEMENTS = ("void", "ok", "ack", "done")


@dataclass(frozen=True, slots=True)
class Call:
    """An operation with the numbers of the lines on which it is invoked and returns."""

    process: str
    typed: Typed
    invoked: int
    returned: int


def read_calls(lines: Sequence[str]) -> list[Call]:
    """Pair each invocation with its response. Return nothing if the lines have no such pair.

    Raises:
        HistoryError: Some invocations have a response, but another has none or a wrong one.
    """
    calls: list[Call] = []
    problems = []
    pending: dict[str, tuple[int, str]] = {}
    processes = set()
    for number, line in enumerate(lines, start=1):
        if not (match := _EVENT.fullmatch(_with_process_first(_STEP_NUMBER.sub("", line)))):
            continue
        process, event = match["process"], _INVOKES.sub("", match["event"])
        typed = operation_at(event, 0)
        if _READ.fullmatch(event) or (typed and typed.op == "write" and typed.text == event):
            if process in pending:
                problems.append(pending[process][0])
            pending[process] = number, event
            processes.add(process)
        elif process in processes and (response := _RESPONSE.fullmatch(event)):
            invoked, invocation = pending.pop(process, (number, ""))
            if typed := _completed(invocation, response):
                calls.append(Call(process, typed, invoked, number))
            else:
                problems.append(invoked)
    problems += [number for number, _ in pending.values()]
    if calls and problems:
        raise HistoryError(
            f"line {min(problems)}: each invocation needs one response on a later line, such as "
            '"A: void" after a write, or "A: 1" after a read'
        )
    return sorted(calls, key=lambda call: call.invoked)


def _with_process_first(line: str) -> str:
    if not (match := _OBJECT_FIRST.fullmatch(line)):
        return line
    key, verb, value, process = match.groups()
    return (
        f"{process}: {key}:{value or 'ok'}" if verb.lower() == "ok" else f"{process}: {key}.{verb}({value})"
    )


def _completed(invocation: str, response: re.Match[str]) -> Typed | None:
    is_read = bool(_READ.fullmatch(invocation))
    if is_read == (response["value"].lower() in _ACKNOWLEDGEMENTS):
        return None
    typed = operation_at(f"{invocation}:{response['value']}" if is_read else invocation, 0)
    return replace(typed, text=invocation) if typed and response["key"] in (None, typed.key) else None


# --- A litmus test: a short program with one outcome --------------------------------------------------------
#
#     Thread 1    Thread 2
#     x = 1       y = 1
#     r1 = y      r2 = x
#     Can r1 = 0 and r2 = 0?
#
# ``x = 1`` is a write. ``r1 = y`` is a read of y, and the outcome gives its value. A program has no real
# time.

_STATEMENT = re.compile(
    r"(?:int )?\b(?P<target>[A-Za-z]\w{0,39}) {0,3}(?::?=|←|<-) {0,3}"
    r"(?:(?P<number>-?\d{1,9})|(?P<source>(?!(?i:nil|null|none)\b)[A-Za-z]\w{0,39}))\b(?! ?[=(\[])"
)
_RESULT = re.compile(r"((?:\b[A-Za-z]\w{0,39} ?==? ?){1,9})(-?\d{1,9})\b(?!\.\d)")
_ALTERNATIVES = re.compile(r"\b(?:or|either|unless|if)\b|\|\||\\/|[!<>]=|[≠∨]", re.IGNORECASE)
_NO_THREAD = r"(?i:init|outcome|result|final|question|forbid|allow|observ|exists)"
_PROGRAM_EXAMPLE = 'give one outcome on one line, as in "Outcome: r1 = 0, r2 = 1"'


def as_history(lines: Sequence[str]) -> list[str] | None:
    """Return the lines with operations in place of the statements, or None if they are no litmus test.

    Raises:
        HistoryError: The program or its outcome can be read in several ways.
    """
    code = _code(lines)
    statements = [(number, found) for number, line in code.items() for found in _STATEMENT.finditer(line)]
    registers = [found["target"] for _, found in statements if found["source"]]
    variables = {found["target"] for _, found in statements if found["number"]}
    if not any(found["source"] in variables for _, found in statements):
        return None
    for number, found in statements:
        if found["source"] in registers or registers.count(found["target"]) > bool(found["source"]):
            raise HistoryError(
                f'line {number}: a register must get one value and must not be used again, as in "r1 = x"'
            )
    outcome, values = _outcome(lines, code, registers)

    def operation(found: re.Match[str]) -> str:
        if found["source"]:
            return f"R({found['source']}){values.get(found['target'], '?')}".ljust(len(found[0]))
        return f"{found['target']}←{found['number']}".ljust(len(found[0]))

    rewritten = {outcome: ""}
    for number, line in code.items():
        comment = re.search("//.*", lines[number - 1][len(line) :])
        rewritten[number] = f"{_STATEMENT.sub(operation, line)} {comment[0] if comment else ''}"
    return [rewritten.get(number, line).rstrip() for number, line in enumerate(lines, start=1)]


def _code(lines: Sequence[str]) -> dict[int, str]:
    """Return the lines that have only names of threads and statements, from a name to an empty line."""
    code: dict[int, str] = {}
    registers: set[str] = set()
    for number, typed in enumerate(lines, start=1):
        line = re.sub(
            r"[{}]|//(?= *(?i:thread|core|cpu|proc\w*|[PT]) ?\w\b)", lambda mark: " " * len(mark[0]), typed
        )
        line = line.partition("//")[0].rstrip()
        rest = _STATEMENT.sub("", line)
        is_named = bool(names_in_heading(line))
        if not is_named:
            name, end = label_of(rest)
            is_named = bool(NEXT_LABEL.fullmatch(f"{name}:")) and not re.match(_NO_THREAD, name)
            rest = NEXT_LABEL.sub("", rest[end:]) if is_named else rest
            if re.search(r"[^-\s;,|+]", rest) or not (is_named or (line and number - 1 in code)):
                continue
        found = list(_STATEMENT.finditer(line))
        if not is_named and any(one["number"] and one["target"] in registers for one in found):
            continue  # the outcome
        registers |= {one["target"] for one in found if one["source"]}
        code[number] = line
    return code


def _outcome(
    lines: Sequence[str], code: Mapping[int, str], registers: Collection[str]
) -> tuple[int, dict[str, str]]:
    """Return the number of the line that gives the registers' values, or 0, and these values."""
    outcome, values = 0, dict[str, str]()
    for number, line in enumerate(lines, start=1):
        found = _RESULT.findall(" ".join(line.split()))
        results = [(name, value) for names, value in found for name in re.findall(r"\w+", names)]
        if (
            number in code
            or ABOUT_THE_START.search(line)
            or all(name not in registers for name, _ in results)
        ):
            continue
        is_clear = len(dict(results)) == len(results) and all(name in registers for name, _ in results)
        is_clear &= set(re.findall(r"\b\w+\b(?! *==? *\?)", line)) & set(registers) <= set(dict(results))
        may_declare = number < min(code) and not re.search(rf"\?|{_NO_THREAD}", line)
        if outcome or may_declare or not is_clear or _ALTERNATIVES.search(line):
            raise HistoryError(
                f"line {number}: it is unclear which values the reads return: {_PROGRAM_EXAMPLE}"
            )
        outcome, values = number, dict(results)
    if len(registers) - len(values) > 1:
        raise HistoryError(
            f"line {max(code)}: the program does not say what its reads return: {_PROGRAM_EXAMPLE}"
        )
    return outcome, values
