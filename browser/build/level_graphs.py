"""This module finds every position of a level by playing the real protocol code, and packs the result.

Green threads cannot be copied, so the search returns to a position by replaying the taps that lead to it.
A replay costs as much as twenty taps. Two things keep their number small:

* Equal positions are merged. Two positions are equal if they have the same frame, the same unfinished
  scripts, the same outdated conditional writes on their way, and the same set of past events. The quorum
  protocol needs no past events, because a client's card shows its phase and the replies that it has.
* The replicas of the quorum protocol are interchangeable, so one tap tells what its renamed copies do.

tests/browser/test_levels.py tests both claims on random games against the real code.
"""

import json
from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import permutations
from typing import Any

from browser.build.output_folder import BuildError
from docs.generate import rare_collections
from lab.scenarios import Frame, Level, LevelGame, textbook_text

MAX_POSITIONS = 3_000  # the file of such a graph has about 250 kB
_EVENTS = ("delivered", "said")  # the parts of a frame that belong to a tap, and not to a position
_OUTDATED = "outdated"  # a part of a waiting message that only distinguishes positions, and is not exported
_CONTENTS = ("holds", "notes", "marks", "down")  # the parts of a replica's card that a renaming moves


@dataclass(eq=False)
class Node:
    """A position.

    Attributes:
        frame: Its frame, without the events of the last tap.
        status: "playing", "won" or "lost".
        memory: What else distinguishes it from other positions.
        edges: For each tap that has been tried, the next position and the tap's events.
    """

    frame: Frame
    status: str
    memory: Any
    edges: dict[str, tuple[Node, dict[str, Any]]] = field(default_factory=dict)

    @property
    def taps(self) -> list[str]:
        """The taps that the board offers."""
        buttons = [*self.frame["actions"], *self.frame["waiting"]] if self.status == "playing" else []
        return [button["move"] for button in buttons]


def explore(level: Level) -> list[Node]:
    """Return all positions of a level, in the order of their distance from the start.

    Raises:
        BuildError: The level has more than ``MAX_POSITIONS`` positions.
        ScenarioError: The level cannot be played.
    """
    with rare_collections(), LevelGame(level) as live:
        search = _Search(live)
        search.visit([], search.start)
    return list(shortest_paths(search.start))


class _Search:
    def __init__(self, live: LevelGame) -> None:
        self._live = live
        self._nodes: dict[str, Node] = {}
        self._copies: dict[tuple[Node, int], Node] = {}
        words = live.level.first_line.split()
        # The naive quorum client asks particular replicas, and does not show its phase.
        self._is_quorum = words[0] == "quorum" and "naive" not in words
        self.start, _ = self._go_to([])
        replicas = [card["name"] for card in self.start.frame["cards"] if card["role"] == "replica"]
        is_symmetric = self._is_quorum and not live.level.faults and not live.level.prompt
        names = replicas if is_symmetric else []
        self._renamings = [dict(zip(names, order, strict=True)) for order in permutations(names)]

    def visit(self, taps: list[str], node: Node) -> None:
        """Try every untried tap of a position, depth first, so that most taps need no replay."""
        for tap in node.taps:
            if tap not in node.edges:
                target, events = self._go_to([*taps, tap])
                for number, names in enumerate(self._renamings):
                    edge = self._copy(target, number), _renamed_events(events, names)
                    self._copy(node, number).edges.setdefault(_renamed_move(tap, names), edge)
                self.visit([*taps, tap], target)

    def _go_to(self, taps: list[str]) -> tuple[Node, dict[str, Any]]:
        live = self._live
        position = live.position(taps)
        shown = position["frame"]
        events = {name: shown.pop(name) for name in _EVENTS} | {"played": position["played"]}
        outdated = live.outdated_writes()
        for message in shown["waiting"]:
            message[_OUTDATED] = outdated[message["from"], message["to"]]
        past = [] if self._is_quorum else sorted(event for step in live.game.steps for event in step.events)
        used = sorted(tap for tap in taps if tap in live.level.faults)
        memory = [[live.remaining(name) for name in live.level.scripts], used, past]
        return self._merged(Node(shown, position["status"], memory)), events

    def _merged(self, node: Node) -> Node:
        if len(self._nodes) > MAX_POSITIONS:
            raise BuildError(
                f"it has over {MAX_POSITIONS} positions: shorten its scripts, or add set-up moves"
            )
        return self._nodes.setdefault(json.dumps([node.frame, node.status, node.memory]), node)

    def _copy(self, node: Node, number: int) -> Node:
        if (node, number) not in self._copies:
            renamed = _renamed_frame(node.frame, self._renamings[number])
            self._copies[node, number] = self._merged(Node(renamed, node.status, node.memory))
        return self._copies[node, number]


# --- Renaming the replicas ----------------------------------------------------------------------------------


def _renamed_move(move: str, names: Mapping[str, str]) -> str:
    return " ".join(names.get(word, word) for word in move.split())


def _renamed_message(message: dict[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    return message | {
        key: _renamed_move(message[key], names) for key in ("from", "to", "move") if key in message
    }


def _renamed_events(events: dict[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    return events | {
        "delivered": [_renamed_message(one, names) for one in events["delivered"]],
        "played": [_renamed_move(move, names) for move in events["played"]],
    }


def _renamed_frame(shown: Frame, names: Mapping[str, str]) -> Frame:
    moved = {names.get(card["name"], card["name"]): card for card in shown["cards"]}
    cards = [
        card
        | {key: moved[card["name"]][key] for key in _CONTENTS}
        | {"replies": dict(sorted((names.get(peer, peer), text) for peer, text in card["replies"].items()))}
        for card in shown["cards"]
    ]
    waiting = [_renamed_message(one, names) for one in shown["waiting"]]
    return shown | {"cards": cards, "waiting": sorted(waiting, key=lambda one: (one["from"], one["to"]))}


# --- Paths --------------------------------------------------------------------------------------------------


def shortest_paths(start: Node) -> dict[Node, list[str]]:
    """Return the fewest taps that lead to each position, the nearest position first."""
    paths: dict[Node, list[str]] = {start: []}
    waiting = deque([start])
    while waiting:
        node = waiting.popleft()
        for tap in node.taps:
            if (target := node.edges[tap][0]) not in paths:
                paths[target] = [*paths[node], tap]
                waiting.append(target)
    return paths


def _distances_to_win(nodes: list[Node]) -> dict[Node, int]:
    """Return the fewest taps to a win, for each position from which one is left."""
    sources: dict[Node, list[Node]] = {node: [] for node in nodes}
    for node in nodes:
        for target, _ in node.edges.values():
            sources[target].append(node)
    distances = {node: 0 for node in nodes if node.status == "won"}
    waiting = deque(distances)
    while waiting:
        node = waiting.popleft()
        for source in sources[node]:
            if source not in distances:
                distances[source] = distances[node] + 1
                waiting.append(source)
    return distances


# --- The file that browser/static/level_source.js reads -----------------------------------------------------


def packed(nodes: list[Node]) -> dict[str, Any]:
    """Return a graph as JSON data, in which each distinct card, message or history occurs once.

    ``parts`` holds those, and everything else refers to them by index. ``positions`` begins with the start.
    Each is [status, taps to a win or -1, cards, waiting messages, the rest of the frame, edges], and each
    edge is [tap, next position, events].
    """
    parts: dict[str, int] = {}

    def part(value: object) -> int:
        return parts.setdefault(json.dumps(value), len(parts))

    index, distances = {node: number for number, node in enumerate(nodes)}, _distances_to_win(nodes)

    def edges(node: Node) -> Iterator[list[int]]:
        for tap in node.taps:
            target, events = node.edges[tap]
            yield [part(tap), index[target], part(events)]

    def rest(node: Node) -> Frame:
        others = {key: value for key, value in node.frame.items() if key not in ("cards", "waiting")}
        return others | ({"text": textbook_text(node.frame)} if node.status == "won" else {})

    positions = [
        [
            part(node.status),
            distances.get(node, -1),
            [part(card) for card in node.frame["cards"]],
            [part({key: one[key] for key in one if key != _OUTDATED}) for one in node.frame["waiting"]],
            part(rest(node)),
            list(edges(node)),
        ]
        for node in nodes
    ]
    return {"parts": [json.loads(text) for text in parts], "positions": positions}
