"""This module writes a storyboard as the JSON data that ``static/replay/types.js`` describes.

A long scene is cut into parts, and each part is stored as compressed tables. The browser then reads little
when the page opens, and unpacks only the part in sight, however long the run was.
"""

import base64
import json
import zlib
from bisect import bisect_right
from collections.abc import Callable, Collection, Iterable
from typing import Any

from app.checker.operation_descriptions import natural_sort_key
from app.trace import is_blocked
from app.viewer.replay.record_tables import Data, records, table
from app.viewer.replay.storyboard import Bar, Details, Lane, Message, State, Step, Storyboard
from app.viewer.replay.value_formatting import NO_COLOUR

PART_LENGTH = 600
# A part also has what happens this many steps before and after it: half of the widest diagram, and a little.
MARGIN = 125
_MOST_FAULT_MARKS = 200
_MOST_LINES = 4
# The default level takes half as long again, and saves only 4 % of the size.
_COMPRESSION_LEVEL = 5
_NEAR_THE_END = 6
_STATE_TEXTS = State._fields[: State._fields.index("replies")]


def pack(board: Storyboard, witness: Collection[int], sources_of: Callable[[int | None], list[int]]) -> Data:
    """Return the fields of a scene that come from its storyboard.

    Args:
        board: The filled storyboard.
        witness: The numbers of the operations that prove a violation.
        sources_of: Returns the indexes of the source lines for the number of a ``code`` event.
    """
    return _Packer(board, witness, sources_of).scene()


def _expanded(part: Data) -> Data:
    """Return a part with objects in place of its tables."""
    exchanges = part["exchanges"]
    return part | {
        "steps": records(part["steps"]),
        "states": [records(lane) for lane in part["states"]],
        "messages": records(part["messages"]),
        "exchanges": {
            str(number): {
                "title": exchanges["titles"][title],
                "requests": [list(exchanges["requests"][request]) for request in requests],
                "sources": exchanges["sources"][sources],
            }
            for number, title, sources, *requests in exchanges["rows"]
        },
    }


def _present(**fields: Any) -> Data:
    """Return the fields that are neither empty nor the default colour."""
    if fields.get("colour") == NO_COLOUR:
        del fields["colour"]
    return {name: value for name, value in fields.items() if value}


def _message_look(look: tuple[str, str, str, str, bool]) -> Data:
    kind, label, colour, fate, involved = look
    return {"kind": kind, "label": label} | _present(colour=colour, fate=fate, involved=involved)


class _Packer:
    def __init__(
        self, board: Storyboard, witness: Collection[int], sources_of: Callable[[int | None], list[int]]
    ) -> None:
        self._board, self._sources_of = board, sources_of
        self._involved = {*witness, *board.involved}
        self._length = len(board.steps)
        self._part_count = (self._length - 1) // PART_LENGTH + 1
        ordered = sorted(board.lanes, key=lambda lane: (lane.rank, natural_sort_key(lane.name)))
        self._lanes = {lane: index for index, lane in enumerate(ordered)}
        self._positions = {lane: [position for position, _ in lane.states] for lane in ordered}
        proof = [bar for number, bar in board.bars.items() if number in witness]
        self._proof = {bar: number for number, bar in enumerate(proof, 1)}
        self._involved_bars = {bar for number, bar in board.bars.items() if number in self._involved}
        self._details: dict[Details, int] = {}

    def scene(self) -> Data:
        board = self._board
        messages = self._by_part((message, message.sent, message.ended) for message in board.messages)
        bars = self._by_part((bar, bar.began, bar.ended) for bar in board.bars.values())
        parts = map(self._part, range(self._part_count), messages, bars, strict=False)
        routes = {(each.source, each.target) for each in board.messages}
        links = {tuple(sorted(self._lanes[lane] for lane in route)) for route in routes}
        faults = [number for number, step in enumerate(board.steps) if step.kind == "fault"]
        return {
            "lanes": [self._lane(lane) for lane in self._lanes],
            "links": [list(link) for link in sorted(links)],
            "length": self._length,
            "witness": [
                {"from": bar.began, "to": min(self._end(bar), self._length - 1), "text": bar.summary}
                for bar in self._proof
            ],
            "focus": self._focus(),
            "lastOperation": max((bar.began for bar in board.bars.values() if bar.label), default=0),
            "faults": faults[:: len(faults) // _MOST_FAULT_MARKS + 1],
            "partLength": PART_LENGTH,
            "parts": list(map(_expanded if self._part_count == 1 else compress, parts)),
        } | self._tree()

    def _tree(self) -> Data:
        if self._board.tree is None:
            return {}
        tree = self._board.tree.data()
        return {"tree": tree if self._part_count == 1 else compress(tree)}

    def _focus(self) -> float:
        """Return the step that shows a violation best: the end of its last operation, or else the verdict.

        Without any operation that proves it, as after a failed assertion, this is the last evidence.
        """
        last = max(self._proof, key=self._end, default=None)
        if last is None:
            return self._board.last_evidence or self._length - 1
        if not last.label and self._length - last.began <= _NEAR_THE_END:
            return self._length - 1
        return min(self._end(last), self._length - 1)

    def _end(self, bar: Bar) -> float:
        return self._length if bar.ended is None else bar.ended

    def _by_part[Item](self, extents: Iterable[tuple[Item, float, float | None]]) -> list[list[Item]]:
        """Return the items of each part, given each item with the positions at which it begins and ends."""
        parts: list[list[Item]] = [[] for _ in range(self._part_count)]
        for item, began, ended in extents:
            first = int(began - MARGIN) // PART_LENGTH if began > MARGIN else 0
            last = self._part_count if ended is None else int(ended + MARGIN) // PART_LENGTH
            for part in parts[first : last + 1]:
                part.append(item)
        return parts

    def _lane(self, lane: Lane) -> Data:
        lines = max(state.value.count("\n") for _, state in lane.states) + 1
        return {"name": lane.name, "kind": lane.kind, "row": lane.row, "lines": min(lines, _MOST_LINES)}

    def _part(self, index: int, messages: list[Message], bars: list[Bar]) -> Data:
        """Return a part whose long lists are tables."""
        first = index * PART_LENGTH
        steps = self._board.steps[first : first + PART_LENGTH]
        details = dict.fromkeys(
            [each.details for each in messages] + [each for step in steps for each in step.details]
        )
        for each in details:
            self._details.setdefault(each, len(self._details))
        return {
            "first": first,
            "steps": self._steps(steps),
            "states": [
                self._states(lane, first - MARGIN, first + PART_LENGTH + MARGIN) for lane in self._lanes
            ],
            "messages": self._messages(messages),
            "operations": [self._operation(bar) for bar in bars],
            "exchanges": self._exchanges(details),
        }

    def _steps(self, steps: list[Step]) -> Data:
        began_ns = self._board.steps[0].at_ns
        columns: dict[str, list[Any]] = {
            "text": [step.text for step in steps],
            "seconds": [round((step.at_ns - began_ns) / 1e9, 3) for step in steps],
            "exchanges": [[self._details[each] for each in step.details] for step in steps],
        }
        return table([(step.kind, tuple(step.lanes)) for step in steps], self._step, columns)

    def _step(self, shared: tuple[str, tuple[Lane, ...]]) -> Data:
        kind, lanes = shared
        return {"kind": kind, "lanes": [self._lanes[lane] for lane in lanes]}

    def _exchanges(self, details: Collection[Details]) -> Data:
        """Return exchanges as indexes into lists of their titles, requests and sources, which often recur."""
        titles: dict[str, int] = {}
        requests: dict[tuple[str, str], int] = {}
        codes: dict[int | None, int] = {}
        rows = [
            [
                self._details[each],
                titles.setdefault(each.title, len(titles)),
                codes.setdefault(each.code, len(codes)),
                *[requests.setdefault(line, len(requests)) for line in each.requests],
            ]
            for each in details
        ]
        sources = [self._sources_of(code) for code in codes]
        return {"rows": rows, "titles": list(titles), "sources": sources, "requests": list(requests)}

    def _states(self, lane: Lane, first: int, last: int) -> Data:
        positions = self._positions[lane]
        chosen = lane.states[max(bisect_right(positions, first) - 1, 0) : bisect_right(positions, last)]
        columns = {"from": [round(position, 2) for position, _ in chosen]}
        return table([state for _, state in chosen], self._state, columns)

    def _state(self, state: State) -> Data:
        fields = zip(_STATE_TEXTS, state, strict=False)
        data: Data = {name: text for name, text in fields if text}
        if state.colour == NO_COLOUR:
            del data["colour"]
        if is_blocked(state.fault):
            data["blocked"] = True
        if state.host:
            data["host"] = state.host
        if state.replies:
            data["replies"] = list(map(list, state.replies))
        if state.cut_from:
            data["cutFrom"] = [self._lanes[lane] for lane in state.cut_from]
        return data

    def _messages(self, messages: list[Message]) -> Data:
        looks = [
            (
                each.kind,
                each.label,
                each.colour,
                "travelling" if each.ended is None else each.fate,
                each.operation in self._involved,
            )
            for each in messages
        ]
        columns: dict[str, list[Any]] = {
            "source": [self._lanes[each.source] for each in messages],
            "target": [self._lanes[each.target] for each in messages],
            "sent": [round(each.sent, 2) for each in messages],
            "ended": [self._length if each.ended is None else round(each.ended, 2) for each in messages],
            "exchange": [self._details[each.details] for each in messages],
        }
        return table(looks, _message_look, columns)

    def _operation(self, bar: Bar) -> Data:
        return {
            "lane": self._lanes[bar.lane],
            "from": bar.began,
            "to": self._end(bar),
            "label": bar.label,
        } | _present(
            result=bar.result,
            colour=bar.colour,
            outcome=bar.outcome,
            witness=self._proof.get(bar),
            involved=bar in self._involved_bars,
        )


def compress(data: object) -> str:
    """Return JSON data as the compressed text that ``static/shared/compressed_json.js`` reads."""
    text = json.dumps(data, separators=(",", ":"), check_circular=False, allow_nan=False)
    return base64.b64encode(zlib.compress(text.encode(), _COMPRESSION_LEVEL)).decode()
