"""This module defines levels: games with a goal, in which the player may make only certain moves.

A *tap* is what one button of the board plays: a move, or several moves with "; " between them.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Self, TypeAlias

from lab.scenarios.errors import BadMove
from lab.scenarios.frames import Frame, frame, note, worded
from lab.scenarios.game import Game
from lab.scenarios.solution import Solution

Position: TypeAlias = dict[str, Any]
Status: TypeAlias = Literal["playing", "won", "lost"]


@dataclass(frozen=True, slots=True)
class Level:
    """The rules of a level.

    Attributes:
        first_line: The first line of a scenario.
        scripts: The operations that each process performs, in order, such as ``["writes blue", "reads"]``.
            "|" separates alternatives. Without scripts, every operation and every fault is offered.
        after: For a process, the process that must finish its script first.
        faults: The taps that the player may make once each. A mapping gives each a label.
        setup: The moves before the first tap.
        prompt: The deliveries, such as ``zk -> 1``, that happen after each tap if such a message waits.
        round_trips: Whether a tap on a client's request also delivers the reply.
        reads: The goal, as the values that each client must read, in order. "nothing" stands for no value.
            Without it, the goal is a violation of the protocol's guarantee.
        violation: Words that the checker's sentence about that violation must contain.
    """

    first_line: str
    scripts: Mapping[str, Sequence[str]] = field(default_factory=dict)
    after: Mapping[str, str] = field(default_factory=dict)
    faults: Sequence[str] | Mapping[str, str] = ()
    setup: Sequence[str] = ()
    prompt: Sequence[str] = ()
    round_trips: bool = True
    reads: Mapping[str, Sequence[str]] = field(default_factory=dict)
    violation: str = ""

    @classmethod
    def of_scenario(cls, first_line: str, *moves: str) -> Self:
        """Return the level that offers a scenario's operations and faults, and no others."""
        scripts: dict[str, list[str]] = {}
        faults = []
        for move in moves:
            name, _, words = move.partition(" ")
            if "->" in move or name == "run":
                continue
            if name.islower():  # a fault begins with its verb, and an operation with its process
                faults.append(move)
            else:
                scripts.setdefault(name, []).append(words.partition(" via ")[0])
        return cls(first_line, scripts, faults=list(dict.fromkeys(faults)))


class LevelGame:
    """A level, played against the real protocol code.

    Args:
        level: The rules.
        solution: A student's file, which runs in place of the correct version's code.

    Raises:
        ScenarioError: The game cannot start, or a move of the set-up is impossible.
    """

    def __init__(self, level: Level, *, solution: Solution | None = None) -> None:
        self.level = level
        self.game = Game(level.first_line, solution=solution)
        self.taps: list[str] = []
        try:
            for move in level.setup:
                self.game.play(move)
        except BadMove:
            if solution is None:  # a student's code may fail or send other messages, and is played from there
                self.close()
                raise
        self._lengths = [len(self.game.steps)]  # the number of moves before the first tap, and after each

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """End the game's green threads."""
        self.game.close()

    def position(self, taps: Sequence[str]) -> Position:
        """Go to the position after these taps, and return it.

        The result has a ``frame``, a ``status``, and in ``played`` the moves of the last tap.

        Raises:
            BadMove: A tap is no possible move. It need not be one that the level offers.
        """
        shared = 0
        while shared < min(len(taps), len(self.taps)) and taps[shared] == self.taps[shared]:
            shared += 1
        del self.taps[shared:], self._lengths[shared + 1 :]
        if surplus := len(self.game.steps) - self._lengths[-1]:
            self.game.undo(surplus)
        for tap in taps[shared:]:
            self._play(tap)
        played = [step.move for step in self.game.steps[self._lengths[-2] :]] if self.taps else []
        shown = frame(self.game, moves=len(played), round_trips=self.level.round_trips)
        status = self._status(shown)
        if status == "playing":
            for card in shown["cards"]:
                if self._must_wait(card["name"], shown):
                    card["notes"].append(note(f"begins when {self.level.after[card['name']]} has finished"))
            shown["actions"] = list(self._actions(shown))
            status = status if shown["actions"] or shown["waiting"] else "lost"
        return {"frame": shown, "status": status, "played": played}

    def _play(self, tap: str) -> None:
        for move in tap.split("; "):
            self.game.play(move)
        while move := next((one for one in self.level.prompt if one in self.game.waiting()), ""):
            self.game.play(move)
        self.taps.append(tap)
        self._lengths.append(len(self.game.steps))

    def _status(self, shown: Frame) -> Status:
        if not self.level.reads:
            if shown["verdict"]["outcome"] == "violated":
                return "won" if self.level.violation in shown["verdict"]["sentence"] else "lost"
            return "lost" if shown["failed"] else "playing"
        if shown["failed"]:
            return "lost"
        operations = self.game.world.protocol.shown(self.game.history()).operations
        is_won = True
        for client, wanted in self.level.reads.items():
            own = [one for one in operations if (one.process, one.op) == (client, "read")]
            values = [one.value or "nothing" for one in own if one.outcome == "ok"]
            if len(values) < len(wanted):  # even after a wrong value, because an early end would be a hint
                return "playing"
            is_won &= values == list(wanted)
        return "won" if is_won else "lost"

    def remaining(self, name: str) -> Sequence[str]:
        """Return the part of a process's script that has not begun."""
        script = list(self.level.scripts.get(name, ()))
        for step in self.game.steps:
            if script and step.move.partition(" via ")[0] in _alternatives(name, script[0]):
                del script[0]
        return script

    def outdated_writes(self) -> dict[tuple[str, str], list[bool]]:
        """Return for each waiting message whether it is a conditional write that will be rejected.

        The wording of a quorum client's message does not show this. The key is the sender and the receiver.
        """
        world = self.game.world

        def is_outdated(write: Any) -> bool:
            znode = world.znode(write.path)
            return znode is not None and getattr(write, "version", -1) not in (-1, znode.version)

        with self.game.sandbox.entered():
            waiting = world.waiting()
        return {ends: [any(map(is_outdated, one.writes)) for one in queue] for ends, queue in waiting.items()}

    def _actions(self, shown: Frame) -> Iterator[dict[str, str | None]]:
        level, legal = self.level, self.game.legal_moves()
        roles = {card["name"]: card["role"] for card in shown["cards"]}
        if not level.scripts:
            for one in legal:
                if one.kind == "operation":
                    yield _operation(one.text, roles)
                elif one.kind == "fault" and not level.faults:
                    yield {"move": one.text, "label": _fault_label(one.text), "at": None}
        busy = {card["name"] for card in shown["cards"] if card["activity"]}
        for name in level.scripts:
            if (script := self.remaining(name)) and not self._must_wait(name, shown):
                for move in filter(self._can_begin, _alternatives(name, script[0])):
                    yield _operation(move, roles)
        for tap in level.faults:
            first = tap.partition("; ")[0]
            is_idle_timeout = first.startswith("time out ") and first.split()[-1] not in busy
            if tap not in self.taps and any(one.text == first for one in legal) and not is_idle_timeout:
                label = level.faults[tap] if isinstance(level.faults, Mapping) else _fault_label(tap)
                target = next((word for word in first.split() if word in roles), None)
                yield {"move": tap, "label": label, "at": target}

    def _must_wait(self, name: str, shown: Frame) -> bool:
        before = self.level.after.get(name, "")
        is_busy = any(card["activity"] for card in shown["cards"] if card["name"] == before)
        return is_busy or bool(self.remaining(before))

    def _can_begin(self, move: str) -> bool:
        """Return whether a process offers an operation of this kind. It lists only one value for a write."""
        name, verb, *_ = move.split()
        return any(one.text.split()[:2] == [name, verb] for one in self.game.legal_moves())


def _alternatives(name: str, step: str) -> list[str]:
    return [f"{name} {words.strip()}" for words in step.split("|")]


def _operation(move: str, roles: Mapping[str, str]) -> dict[str, str | None]:
    """Return the button of an operation: "A writes blue" is the button "Write blue" of A."""
    name, words = move.split(maxsplit=1)
    verb, *rest = worded(words, roles.get(name, "")).split()
    return {"move": move, "label": " ".join([verb.removesuffix("s").capitalize(), *rest]), "at": name}


def _fault_label(text: str) -> str:
    return (text[:1].upper() + text[1:]).replace(" zk", " ZooKeeper")
