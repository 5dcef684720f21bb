"""One HTML file that needs nothing else: no server, no network, no other file.

Whatever stands in a history is somebody else's text. It reaches the page as JSON in a data block, in ASCII
and without < > &, so that no text can end the block; the scripts write it as text, never as HTML; and the
page's policy admits these scripts and this style sheet, by their digests, and nothing else at all.
"""

import base64
import hashlib
import html
import json
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from string import Template
from typing import Any

from app.checker.history import History, HistoryError, Operation, Value
from app.checker.points import Explanation, explain
from app.checker.timeline.spans import Span, spans, within
from app.checker.verdict import Verdict
from app.checker.wording import Wording, by_number

_STATIC = Path(__file__).parent / "static"
# One scope for all of them, in the order in which they need each other.
_SCRIPTS = ("model.js", "layout.js", "sheet.js", "paint.js", "tell.js", "steer.js", "hand.js")
_LONGEST = 200  # characters of any one text: a payload may have millions
_YEAR_NS = 365 * 24 * 3600 * 10**9
_CLIENT, _PARTICIPANT, _SERVER = range(3)


@dataclass(frozen=True, slots=True)
class Chapter:
    """One history and what was decided of it."""

    name: str
    history: History
    verdict: Verdict
    guarantee: str = "linearizable"
    participants: tuple[str, ...] = ()  # also those who did nothing that was recorded; each gets a lane


def page(title: str, chapters: Sequence[Chapter]) -> str:
    """The page; the first chapter is open, the others a click away. HistoryError if one can't be drawn."""
    book = {"title": visible(title), "chapters": [told(chapter) for chapter in chapters]}
    script = '"use strict";\n{\n' + "\n".join(_static(name) for name in _SCRIPTS) + "}\n"
    style = _static("timeline.css")
    policy = f"default-src 'none'; script-src {digest(script)}; style-src {digest(style)}; base-uri 'none'"
    return Template(_static("timeline.html")).substitute(
        title=html.escape(visible(title)),
        policy=policy,
        style=style,
        history=harmless(json.dumps(book, separators=(",", ":"), allow_nan=False)),
        script=script,
    )


def harmless(ascii_json: str) -> str:
    """The same JSON, without a letter that HTML knows."""
    for letter in "<>&":
        ascii_json = ascii_json.replace(letter, f"\\u{ord(letter):04x}")
    return ascii_json


def _static(name: str) -> str:
    return (_STATIC / name).read_text(encoding="utf-8")


def digest(text: str) -> str:
    """By which a content security policy admits this script, or style."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def told(chapter: Chapter) -> dict[str, Any]:
    """As the page's scripts read it, times in milliseconds. HistoryError if nobody could draw it."""
    history = chapter.history
    start, end = _extent(history)
    faults = within(spans(history.faults), start, end)
    lanes = _lanes(chapter, faults)
    place = {name: number for number, (name, _) in enumerate(lanes)}
    say = Wording(history.start_ns)
    explained = {key: explain(operations, say) for key, operations in history.by_key().items()}
    numbers = {operation: number for number, operation in enumerate(history.operations)}
    return {
        "name": visible(chapter.name),
        "guarantee": visible(chapter.guarantee),
        "verdict": {"outcome": chapter.verdict.outcome, "sentence": visible(chapter.verdict.sentence, 2000)},
        "witness": _known(chapter.verdict.witness, numbers),
        "end": _ms(end, start),
        "lanes": [{"name": visible(name), "group": group} for name, group in lanes],
        "keys": [
            {
                "name": visible(key),
                "ordered": found.complaint is None,
                "why": visible(_why(found, chapter.verdict), 2000),
                "witness": _known(found.complaint.witness if found.complaint else (), numbers),
            }
            for key, found in explained.items()
        ],
        "operations": _told_operations(history, explained, place, start),
        "spans": [
            {
                "lane": place[span.target],
                "kind": visible(span.kind, 40),
                "from": _ms(span.from_ns, start),
                "to": None if span.to_ns is None else _ms(span.to_ns, start),
            }
            for span in faults
        ],
    }


def visible(text: str, longest: int = _LONGEST) -> str:
    """A text that shows what is in it: what a screen hides, or turns around, is written as \\u...."""
    shown = text if len(text) <= longest else f"{text[: longest * 2 // 3]}…{text[-longest // 4 :]}"
    hidden = ("Cc", "Cf", "Cs", "Zl", "Zp")
    return "".join(f"\\u{ord(one):04x}" if unicodedata.category(one) in hidden else one for one in shown)


def _extent(history: History) -> tuple[int, int]:
    """From the first moment to the last at which a client did anything."""
    moments = [operation.invoked_ns for operation in history.operations]
    moments += [one.returned_ns for one in history.operations if one.returned_ns is not None]
    moments = moments or [fault.at_ns for fault in history.faults]
    if not moments:
        raise HistoryError("there is nothing in it to draw")
    start, end = min(moments), max(moments)
    if end - start > 30 * _YEAR_NS:
        raise HistoryError(
            f"it lasts {(end - start) // _YEAR_NS} years: its times are not those of one clock"
        )
    return start, end


def _lanes(chapter: Chapter, faults: Sequence[Span]) -> list[tuple[str, int]]:
    """Who has one, and of which kind it is: those who ask first, then those who answer, then the servers."""
    hurt = {span.target for span in faults if not span.is_server}
    servers = {span.target for span in faults if span.is_server}
    answering = {name for operation in chapter.history.operations for name in operation.answered_by}
    participants = hurt | answering | set(chapter.participants)
    clients = {operation.process for operation in chapter.history.operations} - participants
    groups = {_CLIENT: clients, _PARTICIPANT: participants, _SERVER: servers - participants - clients}
    return [(name, kind) for kind, group in groups.items() for name in sorted(group, key=by_number)]


def _why(found: Explanation, verdict: Verdict) -> str:
    """Whether there is an order, and what the marks mean; the verdict's sentence isn't said twice."""
    moments = "a diamond is a moment at which its operation can have taken effect"
    if found.complaint is None:
        return f"One order explains every read: {moments}."
    if found.complaint.outcome == "in doubt":
        return f"No moments are marked: {found.complaint.sentence}."
    if found.complaint.sentence in verdict.sentence:
        why = "No order explains every read."
    else:
        beside = " The guarantee allows that." if verdict.outcome == "held" else ""
        why = f"Not linearizable: {found.complaint.sentence}.{beside}"
    if not found.misfits:
        return why
    without = "Without the read" if len(found.misfits) == 1 else f"Without the {len(found.misfits)} reads"
    return f"{why} {without} marked with a cross, one explains the rest: {moments}."


def _told_operations(
    history: History,
    explained: Mapping[str, Explanation],
    place: Mapping[str, int],
    start: int,
) -> list[dict[str, Any]]:
    keys = {key: number for number, key in enumerate(explained)}
    values: dict[tuple[str, Value, bool], int] = {}
    effects: dict[Operation, tuple[int, int]] = {}
    misfits: set[Operation] = set()
    for found in explained.values():
        misfits.update(found.misfits)
        effects |= {one: (at_ns, nth) for nth, (one, at_ns) in enumerate(found.effects.items(), start=1)}
    drawn = []
    for one in history.operations:
        at_ns, nth = effects.get(one, (None, None))
        unseen = one.op == "read" and one.outcome != "ok"  # that is no null
        drawn.append(
            {
                "lane": place[one.process],
                "op": "write" if one.op in ("write", "cas") else "read",
                "key": keys[one.key],
                "value": "?" if unseen else visible(_told_value(one)),
                "same": values.setdefault((one.key, one.value, unseen), len(values)),
                "version": visible(_version(*one.version)) if one.version else None,
                "from": _ms(one.invoked_ns, start),
                "to": None if one.returned_ns is None else _ms(one.returned_ns, start),
                "outcome": one.outcome,
                "at": None if at_ns is None else _ms(at_ns, start),
                "nth": nth,
                "fits": one not in misfits,
                "by": [place[name] for name in one.answered_by],
            }
        )
    return drawn


def _told_value(one: Operation) -> str:
    value, expected = (json.dumps(value, ensure_ascii=False) for value in (one.value, one.expected))
    return {"cas": f"{value} over {expected}", "miss": f"not {value}"}.get(one.op, value)


def _version(number: int, writer: str) -> str:
    """A version without a writer is a zxid: in hexadecimal, as the demos and ZooKeeper's own tools say it."""
    return f"{number} {writer}" if writer else f"{number:#x}"


def _known(witness: Iterable[Operation], numbers: Mapping[Operation, int]) -> list[int]:
    """Where the guilty stand in the history; the write of the initial value stands nowhere."""
    return sorted(numbers[operation] for operation in witness if operation in numbers)


def _ms(moment_ns: int, start_ns: int) -> float:
    return round((moment_ns - start_ns) / 1e6, 6)
