"""This module reads the text around a history's operations: statements, titles and remarks."""

import re
from collections.abc import Collection, Mapping
from itertools import pairwise

from app.checker.history import HistoryError, Value
from app.checker.operation_descriptions import quoted
from app.checker.typed_histories.spellings import (
    ASKED,
    CLEAR_NAME,
    END_OF_LATIN,
    NO_VALUE,
    Typed,
    leading_operations,
    mentions_operation,
    operations_anywhere,
    value_of,
)

# --- Lines without operations: initial values, orders and text ----------------------------------------------

ORDER_LINE = re.compile(
    r"\s*(?:write\s+)?order\s+(?:(?:of|for|on)\s+)?(?:(?:the\s+)?writes\s+(?:to|on|of)\s+)?(\w{1,40})\s*:",
    re.IGNORECASE,
)
AT_REST = re.compile(r"[\s(]*(?:the |all )?last reads are final[.)\s]*", re.IGNORECASE)
CAPTION = re.compile(
    r"[\s*(]*(?:fig|figure|exercise|example|question|problem|task|quiz|slide|table|note|hint|title|answer"
    r"|solution|history|execution|schedule|scenario|case|legend|time|assumption|assume|initially|initial|init)"
    r"\b\.?(?:\s*\d[\d.-]*[a-z]?\b)?[\s:.)*]*",
    re.IGNORECASE,
)
_INITIALLY_ELSEWHERE = re.compile(
    r"\b(?:ini[czt]i[aj]+l\w*|anf[aä]ng\w*|zu beginn|au d[eé]part|all'inizio|ban đầu|khởi tạo|początkow\w*"
    r"|başlangıç\w*|aanvankelijk|awalnya|(?:из|в|перво)?начальн?\w*|початков\w*)|(?:初始|初期|最初|초기|처음)[^\W\da-zA-Z]*",
    re.IGNORECASE,
)
ABOUT_THE_START = re.compile(
    r"\b(?:init|initial\w*|originally|starts?|starting|beginning|begins? (?:at|with)|at first|defaults?)\b"
    rf"|{_INITIALLY_ELSEWHERE.pattern}",
    re.IGNORECASE,
)
ABOUT_THE_END = re.compile(r"\b(?:final|end\b|result|outcome|afterwards)", re.IGNORECASE)
_ASSIGNMENT = re.compile(r"\b((?:\w{1,40} ?:?= ?){1,9})(-?\w+(?:\.\d+)?|[⊥∅])")
_FILLER = re.compile(
    "all|also|and|are|assum(?:ed?|ing|ption)|at|be|been|begin(?:ning)?|both|contains?|data|each|equal|every"
    "|given|has|have|holds?|in|init(?:ial(?:i[sz]ed|ly)?)?|is|items?|let|locations?|memory|objects?|of"
    "|originally|registers?|set|shared|starts?|state|store|suppose|that|the|to|which|values?|variables?|was|we"
    "|were|where|with|begins|by|defaults?|first|starting",
    re.IGNORECASE,
)
# Words before "a variable x that is initially 0". They may name processes, but no value and no exception.
_INTRODUCTION = re.compile(
    r"(?:(?!(?:not?|except|other|some)\b)[^\W\d]\w*[\s,]+)+?(?=(?:variable|register)s?\b)", re.IGNORECASE
)
_WORDS_FOR_VALUES: dict[str, Value] = {"zero": 0, "empty": None, "undefined": None}
_FINAL_VALUES = (
    "a history cannot state final values: add a read such as R(x)1 to the right of all other operations, or "
    "begin the line with # to make it a comment"
)
_HOW_TO_DECLARE = 'write "Initially x = 0, y = 1", or begin the line with # to make it a comment'


def order_values(line: str, position: int) -> list[Value]:
    """Return the values that an ``order of`` line lists after its label."""
    listed = re.sub(r"[-=]+>", " ", line[position:]).rstrip(".")
    if sign := re.search(r"[>←]|<-(?!\d)", listed):
        raise HistoryError(
            f'"{sign[0]}" could mean "before" or "newer than": list the values from the oldest to the '
            'newest, as in "order of x: a b"'
        )
    return [value_of(word) for word in re.findall(r"[^\s,;<→]+", listed)]


def initial_values(
    line: str, written: Mapping[str, Collection[Value]], values: Collection[Value], *, is_above: bool
) -> list[tuple[str, Value]]:
    """Return the initial values that a line declares, by variable. A line of other text declares none.

    Args:
        line: A line without operations, such as "Initially x = y = 0" or "All variables start at 0."
        written: The history's variables, each with the values that are written to it.
        values: The values that occur in the history.
        is_above: Whether the line stands above the history.

    Raises:
        HistoryError: The line seems to declare initial values, but it is unclear which.
    """
    line = " ".join(END_OF_LATIN.sub(" ", line).split())
    if not ABOUT_THE_START.search(line):
        for typed in list(operations_anywhere(line)):
            line = line.replace(typed.text, "") if "(" in typed.text else line
    declared = []
    for sentence in re.findall(r"(?:[^.?!()]|[.!](?=\S))+\??", line):
        is_about_the_start = bool(ABOUT_THE_START.search(sentence))
        if not is_about_the_start and (sentence.endswith("?") or not _assigned(sentence, written)):
            continue
        caption = CAPTION.match(sentence)
        statement = sentence[caption.end() :] if caption and not _is_filler(caption[0]) else sentence
        found = _assignments(statement, written, values)
        if found is None and (introduction := _INTRODUCTION.match(statement)):
            found = _assignments(statement[introduction.end() :], written, values)
        if found is None and not is_about_the_start and not is_above and not ABOUT_THE_END.search(sentence):
            continue  # an explanation below the history
        # Without a word such as "initially", a written value may just as well be the final one.
        may_be_final = not is_about_the_start and any(value in written[key] for key, value in found or ())
        if may_be_final or (found is None and re.search(r"[\d=]|\bzero\b", statement, re.IGNORECASE)):
            if not is_about_the_start and ABOUT_THE_END.search(sentence):
                raise HistoryError(_FINAL_VALUES)
            raise HistoryError(f"it is unclear which initial values this line declares: {_HOW_TO_DECLARE}")
        declared += found or []
    return declared


def _assigned(statement: str, keys: Collection[str]) -> list[tuple[str, Value]]:
    """Return what parts such as "x = y = 0" assign to the history's variables."""
    pairs = (
        (_spelled_as_in(keys, name), value_of(value))
        for names, value in _ASSIGNMENT.findall(statement)
        for name in re.findall(r"\w+", names)
    )
    return [(name, value) for name, value in pairs if name in keys]


def _is_filler(text: str) -> bool:
    return all(map(_FILLER.fullmatch, re.findall(r"[^\W\d]+", text)))


def _assignments(
    statement: str, keys: Collection[str], values: Collection[Value]
) -> list[tuple[str, Value]] | None:
    """Read groups of variables, each followed by its value. Return None if a word is not understood."""
    words = re.findall(r"-?\w+(?:\.\d+)?|[=⊥∅]", _INITIALLY_ELSEWHERE.sub(" ", statement))
    assigned: list[tuple[str, Value]] = []
    names: list[str] = []
    for before, word, after in zip(["", *words], words, [*words[1:], ""], strict=False):
        is_assigned = before == "=" and after != "="
        is_name = word in keys or after == "=" or word.lower() in ("x", "y", "z")
        if word == "=" or (_FILLER.fullmatch(word) and not is_assigned and word not in keys):
            continue
        if is_name and not (is_assigned and word not in keys):
            names.append(word)
            continue
        value = _WORDS_FOR_VALUES.get(word.lower(), value_of(word))
        is_value = is_assigned or not isinstance(value, str) or value in values or word.lower() in NO_VALUE
        if not is_value or ("." in word and not is_assigned) or (assigned and not names):
            return None
        assigned += [(_spelled_as_in(keys, name), value) for name in names or keys]
        names = []
    used = [(name, value) for name, value in assigned if name in keys]
    return used if used and not names else None


def _spelled_as_in(keys: Collection[str], name: str) -> str:
    return name if name in keys else next((key for key in keys if key.lower() == name.lower()), name)


# --- Text that is left out: remarks beside the operations, and sentences around them ------------------------

ARROWS = re.compile(r"[\s|]*[\\/↓↘↙↑^▼][\s|\\/↓↘↙↑^v]*|\s+v")
NO_RESPONSE = re.compile(
    r"\W*(?:still )?(?:no (?:response|reply|answer|ack\w*|return)|pending|in[ -](?:progress|flight)|ongoing"
    r"|running|incomplete|unfinished|unacknowledged|time[ds]? ?out"
    r"|(?:never|(?:has |does |did )?not(?: yet)?) (?:return|finish|complet|acknowledg)\w*)(?: yet)?\W*",
    re.IGNORECASE,
)
# A remark of only these words judges a read, and cannot change the history. Any other remark might.
_JUDGEMENT = re.compile(
    r"(?:\W|\b(?:stale|fresh|old|new|latest|initial|value|read|(?:in)?valid|(?:il)?legal|violat\w+|allowed"
    r"|forbidden|(?:im)?possible|wrong|correct|ok|fine|yes|no|not|but|only|an?|the|this|is|here|(?:in)?consisten\w+"
    r"|lineari[sz]\w+|sequential\w*|causal\w*|strict\w*|sc|fifo|pram|note|that)\b)*",
    re.IGNORECASE,
)
_OPENER = re.compile(r"\s*(?:←|<-+ |//|[✓✔✅✗✘❌]|[(\[](?= *[^\W\d]))")
_EXPLAINS = re.compile(r"[\s*(]*(?:answer|solution|legend)\b", re.IGNORECASE)
# Below a history, a sentence must be a caption such as "Figure 3" or "(a)", a question, or about the models.
_MAY_STAND_BELOW = re.compile(
    r"^\W*(?:\w*\.? ?\d|\w[.)]|time\b|$)|\?|consisten|lineari[sz]|causal|sequential|explain|justify",
    re.IGNORECASE,
)
_CHANGES_THE_HISTORY = re.compile(
    r"\b(?:fail|abort|crash|reject|pending|time[ds]? ?out|overlap|in[ -](?:progress|flight)"
    r"|refus|rolled|still running|ongoing|unacknowledged|same time|simultaneous"
    r"|right to left|upward|bottom to top"
    r"|(?:not|never) (?:return|complet|finish)|(?:reads?|writes?|wrote|sees|gets) \d)",
    re.IGNORECASE,
)
_CHANGES_THE_TIME = re.compile(
    r"\b(?:(?:is|are|was|were) (?:all |both )?(?:concurrent|lost|dropped)|(?:no|not|ignore)\b.*\btime\b)",
    re.IGNORECASE,
)


def split_remark(line: str, position: int) -> tuple[str, str]:
    """Return a process's line without the remark after its last operation, and that remark or ""."""
    operations, stop = leading_operations(line, position)
    for before, typed in pairwise(operations):
        gap = line[before.end : typed.start]
        is_worded = not re.search(r"[(\[]", typed.text) and "(" in before.text
        if re.fullmatch(r" *\(" if not is_worded else r" *(?:[(\[]|<-+ )", gap):
            # "R(x)1 (reads x=1)" may be a second read, or may explain the first.
            raise may_change_the_history(line[before.end :])
    if not operations or stop == len(line):
        return line, ""
    opener = _OPENER.search(line, operations[-1].end, stop + 2)
    start = opener.start() if opener else stop
    kept, remark = line[:start].rstrip(), line[start:].strip()
    is_write = operations[-1].op == "write"
    if (NO_RESPONSE.fullmatch(remark) or remark in "✓✔✅") if is_write else _JUDGEMENT.fullmatch(remark):
        return kept, remark
    if opener:
        raise may_change_the_history(remark)
    return line, ""


def is_judgement(remark: str) -> bool:
    """Return whether a remark only says whether a read is allowed."""
    return bool(_JUDGEMENT.fullmatch(remark))


def require_no_news(line: str, processes: Collection[str], *, is_above: bool, is_comment: bool) -> None:
    """Refuse a title or a sentence that may add something to the history.

    Args:
        line: A line without operations of its own.
        processes: The names of the history's processes.
        is_above: Whether the line stands above the history, where it may introduce the processes.
        is_comment: Whether the line is a question, a verdict or a declaration, which may name anything.
    """
    own = [re.escape(name) for name in processes if not name.isdigit()]
    text = re.sub(r"(?:^|(?<=[.:)] ))A (?=[a-z])", "", END_OF_LATIN.sub(" ", line))
    named = set(re.findall(rf"\b(?:{'|'.join([*own, CLEAR_NAME])})\b", text))
    is_general = len(named) != 1 if is_above else not named and _MAY_STAND_BELOW.search(line)
    is_harmless = is_comment or is_judgement(line) or (is_general and not mentions_operation(line))
    if not _EXPLAINS.match(line) and (_CHANGES_THE_HISTORY.search(line) or not is_harmless):
        raise may_change_the_history(line)


def require_no_claims(line: str, operations: Collection[Typed]) -> None:
    """Refuse a sentence that states how the operations are timed, or adds one. A question states nothing."""
    known = {(typed.op, typed.key, typed.value) for typed in operations}
    known |= {(op, key, value) for op, key, own in known if own == ASKED for _, _, value in known}
    if _EXPLAINS.match(line):
        return
    for sentence in re.split(r"(?<=[.?!]) ", line):
        named = (one for one in operations_anywhere(sentence) if "(" in one.text and one.value != ASKED)
        is_new = any((typed.op, typed.key, typed.value) not in known for typed in named)
        if not sentence.endswith("?") and (is_new or _CHANGES_THE_TIME.search(sentence)):
            raise may_change_the_history(line)


def may_change_the_history(remark: str) -> HistoryError:
    """Return the refusal of a remark."""
    return HistoryError(
        f"the remark {quoted(' '.join(remark.split()))} may change the history: draw what it says, or put # "
        "before it to make it a comment"
    )
