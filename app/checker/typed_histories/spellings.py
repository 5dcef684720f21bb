"""This module recognizes the words of a typed history: operations and the names of processes.

An operation has many spellings, such as W(x)a or r(x)->1.
"""

import re
import unicodedata
from collections.abc import Iterator
from dataclasses import dataclass, replace

from app.checker.history import Action, HistoryError, Value
from app.checker.operation_descriptions import quoted

# --- One read or write --------------------------------------------------------------------------------------

EXAMPLE = (
    "write W(x)a for a write of a to x, and R(x)a or R(x)NIL for a read; "
    "to give the start and end times, write W(x)a [3,5]"
)
NO_VALUE = frozenset({"nil", "null", "none", "⊥", "∅"})
ASKED = "?"  # the value of a read whose possible results the exercise asks for
# Chinese, Japanese and Korean put no space between a name or a value and the next word.
END_OF_LATIN = re.compile(r"(?<=[ -~])(?=[\u3040-\ud7af])|(?<=[\u3040-\ud7af])(?=[ -~])")

_WRITES = "writes?|wrote|wr|put|set|store|st|w"
_VERB = rf"(?P<verb>(?i:{_WRITES}|reads?|rd|get|load|ld|r))"
_SUBSCRIPT = r"(?:(?:_\{?[Pp]?|[Pp])?(?P<number>[0-9]{1,9})\}?|_\{?(?P<letter>[A-Za-z])\}?)?"
_KEY = r"[\"']?(?P<key>[^\W\d]\w{0,39})[\"']?"
# A value ends where the word ends, or where the next operation begins without a space.
_PLAIN = r"(?:-?[0-9]{1,19}\.[0-9]{1,19}|-?\w{1,40}?)(?:(?![\w(\[]|\.\w)|(?=[WRwr][0-9]*\())"
_VALUE = rf"""(?P<value>[⊥∅]|\?{{1,3}}|_(?!\w)|"\w{{1,40}}"|'\w{{1,40}}'|{_PLAIN})"""
_IS = r" {0,3}(?:-{1,2}>|=>|:=|==|<-|[=:→⇒←]|returns?\b) {0,3}"
_NUMBER_NEXT = "(?=[0-9⊥]|NIL)"
_OPEN, _CLOSE = r" ?[(\[] {0,20}", r" ?[)\]]"
_READ = rf"(?P<verb>(?i:reads?|rd|get|load|ld|r)){_SUBSCRIPT}{_OPEN}{_KEY}{_CLOSE}"
_RETURNS = r"(?i:returns?|returned|gets|got|sees|yields)\b"
_ARROW = r" {0,30}(?:-*[>→]|=>|⇒) {0,3}"
_SHORT = r"(?=-?[0-9]|[⊥∅?\"']|(?i:nil|null|none|[a-z]|v[0-9]+)\b)"  # a value that is no word of a remark
_DASHES = r" ?-{2,}[>→]? ?"
_ACKNOWLEDGED = re.compile(rf"(?:{_ARROW}|{_IS}|{_DASHES}| ?)(?i:ok|ack|void|done|success)\b")
_TIME = r"(?:[tT] ?=? ?)?([0-9]{1,9})"
_SPAN = re.compile(
    rf" *(?:[\[(]{_TIME} ?(?:,|-|\.\.|to) ?{_TIME}[\])]|(?:@ ?|at ){_TIME}\b(?![.:]\d)"
    rf"|[\[(](?:at |(?=[tT] ?=)){_TIME}[\])])"
)
# The first spelling that matches counts.
_SPELLINGS = [
    re.compile(spelling)
    for spelling in (
        # R(x) -> returns 1
        rf"{_READ}(?:{_ARROW}|{_DASHES}|{_IS}| ){_RETURNS} (?:(?P=key) ?= ?)?{_SHORT}{_VALUE}",
        rf"{_READ}(?:{_ARROW}|{_IS})(?P=key) ?= ?{_VALUE}",  # R(x) -> x=1
        rf"{_READ}(?:{_DASHES}|{_ARROW}){_SHORT}{_VALUE}",  # R(x) ---- 1
        rf"{_READ};? *// *{_SHORT}{_VALUE}$",  # load(y) // 1
        rf"{_NUMBER_NEXT}{_VALUE} ?(?:=|←|<-) ?{_READ}(?![\w=:→])",  # 1 = R(x)
        rf"{_VERB}{_SUBSCRIPT}{_OPEN}{_KEY}{_CLOSE}(?:{_IS}| ?){_VALUE}",  # W(x)a, r(x)->1
        rf"{_VERB}{_SUBSCRIPT}{_OPEN}{_KEY}{_CLOSE}\({_VALUE}\)",  # W(x)(1)
        rf"{_VERB}{_SUBSCRIPT}\((?P<key>[0-9]\w{{0,39}})\){_VALUE}",  # W(1)a
        rf"{_VERB}{_SUBSCRIPT}{_OPEN}{_KEY}(?:{_IS}| ?, ?){_VALUE}{_CLOSE}",  # W(x,1), w1[x=1]
        rf"{_KEY}\.{_VERB}{_OPEN}{_VALUE}{_CLOSE}",  # x.write(1)
        rf"{_KEY}\.{_VERB}\(\)(?:{_IS}| ?){_VALUE}",  # x.read():1
        rf"{_VERB}{_SUBSCRIPT}\(\)(?:{_IS}| ?){_VALUE}",  # read()->1
        rf"{_VERB}{_SUBSCRIPT}{_OPEN}{_VALUE}{_CLOSE}",  # W(a)
        rf"(?P<verb>[WRwr])_?(?P<key>[A-Za-z])\({_VALUE}\)",  # Wx(1)
        rf"(?P<verb>[WRwr])(?P<number>[0-9]+)?_?(?P<key>[A-Za-z])(?:{_IS}|{_NUMBER_NEXT}){_VALUE}",  # Wx1
        r"(?P<verb>R)(?P<key>[xyz])(?P<value>\?)",  # Rx?
        r"(?P<verb>[WR])(?P<key>[xyz])(?P<value>[a-z])\b",  # Wxa
        rf"{_VERB} {_VALUE} (?:to|into|from) {_KEY}",  # write 1 to x
        rf"{_VERB}{_SUBSCRIPT} {_KEY}(?:{_IS}| {_NUMBER_NEXT}){_VALUE}",  # write x=1
        rf"{_KEY} ?(?::=|←|<-) ?{_VALUE}",  # x := 1
    )
]
# No spelling begins at the end of a line or at a row's number, and trying them all there is slow.
_NO_SPELLING = re.compile(r"$|\d+ (?![=←<])")
_SUBSCRIPTED_KEY = re.compile(r"[WRwr]_[a-z]\(")  # W_x(1)
_SEPARATOR = r"[-\s,;|<>\[\]()→·…*`]"
_FILL = re.compile(rf"{_SEPARATOR}*(?:\.(?!\w){_SEPARATOR}*)*")
_VERSIONS = re.compile(r"WS\([a-z]_?[0-9]|[WR]_?[0-9]?\(([a-z])_?[0-9] ?(?:\\?[;|]|, ?\1_?[0-9]\))")
_BAR_AFTER = re.compile(r" *(?:(?P<whole>\|-+\||\[-+\]|\(-+\)|<-+>)|-+\|) *")
_VALUE_AFTER_BAR = re.compile(
    rf"(\b(?i:read|r)\( *\w* ?\))( ?-+ ?)([|\]])(?:(?:{_ARROW}| *)(?i:must |should )?{_RETURNS} |{_IS})"
    r"(\w{1,40})\b(?![(\[])"
)
OPEN_END = re.compile(r" ?(?:-[- ]*[>→…]?|[>→…]|\.\.)[.… ]*")  # after the operation in an open bar
_BRACKETS = {"|": "|", "[": "]", "<": ">", "(": ")"}


class UnknownWord(HistoryError):
    """A word stands where an operation should, and its line does not show what the author meant."""


@dataclass(frozen=True, slots=True)
class Typed:
    """An operation as it stands on a line.

    Attributes:
        text: Its spelling.
        op: "read" or "write".
        subscript: The process that the spelling names, or "".
        key: The variable, or "" if the spelling names none.
        value: The value that was written or read.
        start: The position of its first character, or of the bracket that opens a long operation.
        end: The position after its last character or its closing bracket.
        span: The times of its start and its end, if they are given as numbers.
    """

    text: str
    op: Action
    subscript: str
    key: str
    value: Value
    start: int
    end: int
    span: tuple[int, int] | None = None


def value_of(word: str) -> Value:
    """Return the value that a word stands for."""
    word = word.strip("\"'")
    if word in ("??", "???", "_"):
        return ASKED
    if unicodedata.normalize("NFKC", word).lower() in NO_VALUE:
        return None
    return int(word) if re.fullmatch(r"0|-?[1-9][0-9]{0,39}", word) else word


def with_values_inside_bars(line: str) -> str:
    """Rewrite ``|--R(x)--| -> 1`` as ``|--R(x)1-|``. Every bar keeps its column."""

    def moved(match: re.Match[str]) -> str:
        read, dashes, bar, value = match.groups()
        fits = len(value) <= len(dashes)
        return f"{read}{value.ljust(len(dashes), '-')}{bar}".ljust(len(match[0])) if fits else match[0]

    return _VALUE_AFTER_BAR.sub(moved, line)


def operation_at(line: str, position: int) -> Typed | None:
    """Return the operation that begins at a position, if any."""
    if _NO_SPELLING.match(line, position) or _VERSIONS.match(line, position):
        return None
    match = next(filter(None, (spelling.match(line, position) for spelling in _SPELLINGS)), None)
    if not match:
        return None
    parts = match.groupdict()
    is_write = re.fullmatch(_WRITES, parts.get("verb", "w").lower())
    key, subscript = parts.get("key", ""), parts.get("number") or parts.get("letter") or ""
    if not key and _SUBSCRIPTED_KEY.match(match[0]):
        key, subscript = subscript, ""
    acknowledged = _ACKNOWLEDGED.match(line, match.end()) if is_write else None
    end = (acknowledged or match).end()
    op: Action = "write" if is_write else "read"
    typed = Typed(line[position:end], op, subscript, key, value_of(match["value"]), position, end)
    if span := _SPAN.match(line, end):
        times = [int(time) for time in span.groups() if time]
        return replace(typed, end=span.end(), span=(times[0], times[-1]))
    return typed


def mentions_operation(line: str) -> bool:
    """Return whether an operation, or the beginning of one, stands anywhere in a line."""
    return bool(re.search(rf"\b(?:{_VERB}{_SUBSCRIPT}|WS)[(\[]", line)) or any(operations_anywhere(line))


def operations_anywhere(text: str) -> Iterator[Typed]:
    """Return the operations that a sentence mentions."""
    end = 0
    for word in re.finditer(r"\w+", text):
        if word.start() >= end and (typed := operation_at(text, word.start())):
            end = typed.end
            yield typed


def leading_operations(line: str, position: int) -> tuple[list[Typed], int]:
    """Return the operations from a position on, and the position of the first text that is none."""
    found = []
    while operation := operation_at(line, position := _after_fill(line, position)):
        found.append(operation)
        position = operation.end
    return found, position


def operations_in(line: str, position: int = 0) -> list[Typed]:
    """Return the operations from a position on. Only separators and a time line may stand between them.

    Raises:
        HistoryError: Something else stands there.
    """
    found, stop = leading_operations(line, position)
    if stop < len(line):
        raise _not_an_operation(line, stop)
    return found


def _after_fill(line: str, position: int) -> int:
    fill = _FILL.match(line, position)
    return fill.end() if fill else position


def _not_an_operation(line: str, position: int) -> HistoryError:
    word = line[position:].split()[0]
    if _VERSIONS.match(line, position):
        return HistoryError(
            f"{quoted(word)} describes versions at a replica: call the variable x, and give each replica a "
            'line, as in "L1: W1(x1)"'
        )
    if re.match(r"\w+ ?\w*:\s*\S", line[position:]) and mentions_operation(line[position + len(word) :]):
        return HistoryError(f"{quoted(word)} is not an operation: put each process on a line of its own")
    if re.search(r"[\[(@] ?$|\bat $", line[:position] + word[: word.startswith("@")]) and re.match(
        r"@? ?[\d, ]*\d\.\d", line[position:]
    ):
        return HistoryError(
            "a time must be a whole number: multiply all times by 100, for example, and write W(x)a [50,150]"
        )
    if line[:position].endswith("<"):
        word = f"<{word}"
    remark = "" if mentions_operation(line) else "put # before a line that is a remark, or "
    return UnknownWord(f"{quoted(word)} is not an operation: {remark}{EXAMPLE}")


def with_brackets(line: str, position: int, operations: list[Typed]) -> list[Typed]:
    """Extend each operation to the brackets around it, as in ``|--W(x)1--|`` or ``[ R(x)1 ]``.

    Args:
        line: A process's line.
        position: Where the line's label ends.
        operations: The operations on the line.

    Raises:
        HistoryError: A bracket belongs to no operation, so it is unclear how long an operation lasts.
    """
    if with_bars := _with_bars_after(line, position, operations):
        return with_bars
    extended, used = [], set[int]()
    limits = [*(operation.start for operation in operations[1:]), len(line)]
    marks = {at for at in range(position, len(line)) if line[at] in "|[]()<"}
    for operation, limit in zip(operations, limits, strict=False):
        marks -= set(range(operation.start, operation.end))
        opening = max(line.rfind(bracket, position, operation.start) for bracket in _BRACKETS)
        # Two operations may share a bar, but only if the second one's dashes begin at that bar.
        is_free = opening >= 0 and (opening not in used or line[opening + 1] == "-")
        closing = line.find(_BRACKETS[line[opening]], operation.end, limit) if is_free else -1
        position = operation.end
        if closing < 0:
            if opening >= 0 and re.match(r"[|\[] ?-", line[opening:]) and OPEN_END.fullmatch(line, position):
                marks.discard(opening)  # app.checker.typed_histories.strokes interprets an open bar
            extended.append(operation)
            continue
        start = opening + (opening in used)
        used |= {opening, closing}
        extended.append(replace(operation, start=start, end=closing + 1))
    # A bar before the first operation only separates the label. With one at the end, it frames the line.
    unused = marks - used
    if operations and any(line[at] == "|" and at < operations[0].start for at in unused):
        unused = {at for at in unused if line[at] != "|" or operations[0].start < at < operations[-1].end}
    if unused and operations:
        raise HistoryError(
            f"the {quoted(line[min(unused)])} in column {min(unused) + 1} belongs to no operation: "
            "draw a long operation as |--W(x)a--|"
        )
    return extended


def _with_bars_after(line: str, position: int, operations: list[Typed]) -> list[Typed]:
    """Read a line on which each operation precedes its own bar, as in ``W(x)1 ---|`` or ``W(x)1 |---|``."""
    if not operations or line[position : operations[0].start].strip():
        return []
    extended = []
    limits = [*(operation.start for operation in operations[1:]), len(line)]
    for operation, limit in zip(operations, limits, strict=True):
        if not (bar := _BAR_AFTER.fullmatch(line, operation.end, limit)):
            return []
        start = bar.start("whole") if bar["whole"] else operation.start
        extended.append(replace(operation, start=start, end=len(line[:limit].rstrip())))
    return extended


# --- The names of processes, before a line or above a column ------------------------------------------------

KIND = (
    r"(?i:process|processor|proc|thread|client|node|cpu|core|user|session|site|replica|server|leader|follower"
    r"|worker|writer|reader|processo|processus|proceso?|prozess|cliente|процесс|поток|клиент"
    r"|transaction|txn|[进线]程)"
)
CLEAR_NAME = rf"(?:(?:[A-Z][a-z]+ )?{KIND}(?: ?[A-Z]?\d+| [A-Z])|[PpC]_?\d+|P[i-k]|Alice|Bob|Carol|Charlie)"
TYPICAL_NAME = rf"(?:{KIND} ?\w{{1,30}}|[A-Z] \d{{1,9}}|[^\W\d]{{1,3}}_?\{{?\d{{1,9}}\}}?|[^\W\d])"
STAMP = re.compile(r"[\s|*•>`-]*(?:[tT] ?= ?|[tT](?=\d+:? +\w[\w ]{0,30}:(?!=)))(\d{1,9})\b:? +")
NUMBERED = re.compile(r"\s*\(?(\d{1,3})[.):]\s")
# A list's bullet, a table's border, or the number of an exercise or a step.
_MARGIN = re.compile(
    r"[\s|*•>`]*(?:-\s+)?(?:(?:\(\w{1,3}\)|\w{1,3}\)|\d{1,3}\.|\d{1,3}:(?= +\w[\w ]{0,30}:(?!=)))\s+)?\**"
)
_LABEL = re.compile(
    rf"({TYPICAL_NAME}|\w{{1,40}})\**\s*:(?!=)|({TYPICAL_NAME})(?=[\s|*-]|$)|(\w{{1,40}})(?=\**(?:\s*\||\s\s|\s*--))"
)
SCHEDULE_NAME = re.compile(r"(?:[HSE]\d*|(?i:history|schedule|execution) ?\d*)\s*[:=]")
_NO_NAMES = ("time", "step", "t", "sequence", "//")
_WORD_OF_HEADING = re.compile(rf"({TYPICAL_NAME}(?!\w)|[A-Z][a-z]+(?=[:*]*(?:\s*\||\s\s|\s*$)))|[^\s|:*]+")
NEXT_LABEL = re.compile(rf"({TYPICAL_NAME}|[A-Z][a-z]{{1,39}})\s*:(?!=)")


def names_in_heading(line: str) -> list[re.Match[str]]:
    """Return the names in a line such as "Time  P1  P2", or nothing if the line is no such heading."""
    words = [word for word in _WORD_OF_HEADING.finditer(line) if word[0].lower() not in _NO_NAMES]
    return words if len(words) > 1 and all(word[1] for word in words) else []


def require_subscript(operation: Typed, process: str) -> None:
    """Refuse an operation whose subscript names another process."""
    own = re.search(r"\d+$|(?<![^\W\d_])[^\W\d]$", process)
    if operation.subscript and operation.subscript.lower() != (own[0].lower() if own else ""):
        raise HistoryError(
            f"{quoted(operation.text)} belongs to {process}, but its subscript is {operation.subscript}: "
            "move the operation or correct the subscript"
        )


def label_of(line: str) -> tuple[str, int]:
    """Return the process that a line names, or "", and the position after the name."""
    margin = STAMP.match(line) or _MARGIN.match(line)
    start = margin.end() if margin else 0
    if (name := SCHEDULE_NAME.match(line, start)) and re.search(r"\b[WRwr]_?\d", line[name.end() :]):
        return "", name.end()
    if not operation_at(line, start) and (label := _LABEL.match(line, start)):
        return re.sub("[{}]", "", label[1] or label[2] or label[3]), label.end()
    return "", start


# --- Typed or pasted text as plain lines, with one character for each column --------------------------------

_SAME_MEANING = str.maketrans(
    "₀₁₂₃₄₅₆₇₈₉‐‑–—−─━═│┃├┤⊢⊣“”‘’⟶➔►▶┼┌┐└┘┬┴$\ufeff",
    "0123456789--------||||||\"\"''→→→→+++++++  ",
)  # fmt: skip
_TIME_LINE = re.compile(r"_{2,}|[=.~]{3,}|(?<=-)(?:returns|ok|ack|done)(?=-+\|)")
# Dots at the end of a line say "and so on", as an arrow does.
_FINAL_DOTS = re.compile(r"(?<!\.)\.{3,}(?=[ \t\r]*(?:#|$))", re.MULTILINE)
_COMMENT_MARK = re.compile(r"^ *(?://|#|\*(?=\s|$))", re.MULTILINE)
# In a table's heading, a number sign begins no comment.
_NAMES_AFTER_SIGN = rf"(?:\s[ \t]*{CLEAR_NAME}(?: *\([\w ]*\))?:?){{2,}}[ \t]*$"
_CELLS_ABOVE_A_NUMBER = rf"(?:\t|  )[ \t]*\S+[ \t]+\S.*\n(?!{CLEAR_NAME})[^\W\d]*[ =]*\d"
_NUMBER_SIGN_IN_HEADING = re.compile(
    rf"(?m)^( *\|[\w ]*|(?:[^\W\d]+ )?(?=#(?:{_NAMES_AFTER_SIGN}|{_CELLS_ABOVE_A_NUMBER})))#"
)
_LATEX_FRAME = re.compile(
    r"\\(?:begin|end)\{(?:tabular|array|table|center)\}(?:\[\w+\])?(?:\{[lcr| ]*\})?"
    r"|\\(?:hline|toprule|midrule|bottomrule|centering)\b|\\cline\{[\d-]+\}|\\\\"
)
_WORD_OR_OPERATION = re.compile(r"\w*[(（][^()（）\t]*[)）][=＝]?\w*|(?:\w+\u3000)?\w+[:：]|\w+|.")
_LATEX_FONT = re.compile(r"\\(?:text|math)(?:tt|bf|it|rm|sf)?\{([^{}]*)\}")
_LATEX_SYMBOLS = {r"\rightarrow": "→", r"\to": "→", r"\leftarrow": "←", r"\gets": "←", r"\bot": "⊥"}


def lines_of(text: str, tab_width: int = 8) -> list[str]:
    """Return the lines without comments. Each operation keeps its column, except in a LaTeX table."""
    text = _WORD_OR_OPERATION.sub(
        _as_wide_as_shown, unicodedata.normalize("NFC", text.removeprefix("\ufeff"))
    )
    if "&" in text and _LATEX_FRAME.search(text):
        text = "\n".join(map(_from_latex, text.split("\n")))
    text = _FINAL_DOTS.sub(lambda dots: ">".rjust(len(dots[0]), "-"), text)
    text = _TIME_LINE.sub(lambda line: "-" * len(line[0]), text.translate(_SAME_MEANING))
    text = re.sub(r"(?<!`)`(?!`)", " ", text)
    if all(_COMMENT_MARK.match(line) for line in text.split("\n") if line.strip()):  # copied from a program
        text = _COMMENT_MARK.sub(lambda mark: " " * len(mark[0]), text)
    text = _NUMBER_SIGN_IN_HEADING.sub(r"\1№", text)
    lines = (line.partition("#")[0].expandtabs(tab_width) for line in text.split("\n"))
    return [with_values_inside_bars(re.sub(r"\s", " ", line)).rstrip() for line in lines]


def _as_wide_as_shown(word: re.Match[str]) -> str:
    """Give each wide character two columns, by adding spaces inside the word's brackets or after the word."""
    wide = sum(unicodedata.east_asian_width(character) in ("W", "F") for character in word[0])
    head, bracket, tail = (unicodedata.normalize("NFKC", word[0]) if wide else word[0]).partition("(")
    return f"{head}{bracket}{' ' * wide}{tail}"


def _from_latex(line: str) -> str:
    """Rewrite a row of a LaTeX table as a row of a Markdown table."""
    line = _LATEX_FONT.sub(r"\1", _LATEX_FRAME.sub("", line)).replace("$", "")
    line = re.sub(r"\\[a-z]+", lambda command: _LATEX_SYMBOLS.get(command[0], command[0]), line)
    return f"| {line.replace('&', '|').strip()} |" if "&" in line else line
