"""This module defines what a protocol must provide so that it can be played."""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Literal

from app.checker.history import History, Operation
from app.checker.verdict import Verdict
from lab.scenarios.errors import BadMove
from lab.scenarios.links import Message
from lab.scenarios.world import World

CUT_OFF, DISK_FAILS = "cut off", "disk fails"  # the notes that the board shows as faults
_COLOURS = ("blue", "orange", "red", "yellow", "purple", "pink", "brown", "grey", "black", "white")
_WORD = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,19}")
_RESERVED = ("nothing", "via", "at")
_VERBS = {
    "GetData": "get",
    "Exists": "look for",
    "GetChildren": "list",
    "GetChildren2": "list",
    "SetData": "set",
    "Create2": "create",
    "CheckVersion": "check",
}


@dataclass(frozen=True, slots=True)
class Card:
    """How the course site's board shows one process. The board adds its operation, and whether it is down.

    Attributes:
        name: Its name in moves.
        title: Its name for the reader, such as "Replica 1".
        row: 0 for the top row, 1 for the middle one, or 2 for the bottom one. Messages wait between the rows.
        role: What kind of process it is.
        holds: Its values, one for each line.
        notes: Short remarks, such as "disk fails". A mapping gives each a kind: "waits" is highlighted, and
            "vector", "read vector", "write vector" and "counter" are numbers that a scene can hide.
        marks: "W" if it is in the quorum of the latest write, and "R" if it has answered the latest read.
            The board shows both together as "overlap", and any other text as it is.
        replies: The replies that it has collected while it waits for more, by their sender.
        at: The replica that a client has used last, if clients move between replicas.
        result: How its last operation succeeded, in fewer words than the operation's own sentence.
    """

    name: str
    title: str
    row: Literal[0, 1, 2]
    role: Literal["client", "replica", "service"]
    holds: Sequence[str] = ()
    notes: Sequence[str] | Mapping[str, str] = ()
    marks: Sequence[str] = ()
    replies: Mapping[str, str] = field(default_factory=dict)
    at: str = ""
    result: str = ""


class Protocol(ABC):
    """The participants of a protocol, the wording of their messages, and their checker.

    A game creates a new instance for each start and each undo, so keep all state in the instance.

    Args:
        world: The processes, the links and the history of the game.

    Attributes:
        GUARANTEE: What the player tries to break, as a phrase.
        OPTIONS: The options of the first line, with their defaults. The type of the default is the type of
            the option, and ``False`` declares a flag. Declare ``naive`` if there is a naive version.
        ASSIGNMENTS: The homework assignments whose solutions can replace this protocol's code.
        HELP: The protocol's own moves, each as an example with its meaning.
        world: The argument of the same name.
    """

    GUARANTEE: ClassVar[str]
    OPTIONS: ClassVar[Mapping[str, str | int | bool]] = {}
    ASSIGNMENTS: ClassVar[Sequence[str]] = ()
    HELP: ClassVar[Mapping[str, str]] = {}

    def __init__(self, world: World) -> None:
        self.world = world
        self._used_values: dict[str, set[str]] = {}  # each with the keys to which it was written

    @abstractmethod
    def set_up(self) -> None:
        """Add the processes with :meth:`World.add_process`. All messages are delivered at once until then.

        Raises:
            ScenarioError: The options are invalid.
        """

    @abstractmethod
    def operations(self, name: str) -> Iterable[str]:
        """Return the operations that the idle process ``name`` can begin, such as "writes blue"."""

    @abstractmethod
    def operation(self, name: str, words: Sequence[str]) -> Callable[[], str]:
        """Return a function that performs and records an operation, and that returns a sentence about it.

        The function runs in a green thread of the process. It may raise ``Refused`` and ``InDoubt``.

        Args:
            name: The process, which is up and idle.
            words: The rest of the move, such as ``["writes", "blue"]``.

        Raises:
            BadMove: The process cannot begin this operation. Nothing may have been changed.
        """

    @abstractmethod
    def state(self) -> Mapping[str, str]:
        """Return a short text about what each replica holds, by the replica's name."""

    @abstractmethod
    def check(self, history: History) -> Verdict:
        """Check the history so far. This is called after every move, and between the deliveries of a move.

        A violation is final, so return "in doubt" while one may still heal. Unless the verdict is "held",
        the game calls this again for the board, for which the checkers leave out the numbers of moves.
        """

    def compared_state(self) -> Mapping[str, object]:
        """Return what each replica holds, as data for comparing variants. The default is :meth:`state`."""
        return self.state()

    def brief_state(self) -> Mapping[str, str]:
        """Return :meth:`state` without the details that a scene's claims may leave out."""
        return self.state()

    def describe_wait(self, name: str) -> str:
        """Return what the busy process ``name`` waits for, or "" to list the waiting messages."""
        return ""

    def describe(self, message: Message) -> str:
        """Return the wording of a request, reply or event that has just been sent.

        The default names the znode operations.
        """
        if message.kind == "event":
            return f"{message.path} has changed"
        if message.kind == "reply":
            return type(message.error).__name__ if message.error else "ok"
        kinds = [(type(operation).__name__, operation.path) for operation in message.operations]
        return "; ".join(f"{_VERBS.get(kind, kind.lower())} {path}" for kind, path in kinds)

    def is_automatic(self, message: Message) -> bool:
        """Return whether a request, reply or event is bookkeeping, which the player does not see.

        Such a message is delivered as soon as it is the oldest on its connection. The answer may change
        while the message waits, for example when a question becomes obsolete.
        """
        return False

    def on_delivery(self, message: Message | None) -> None:  # noqa: B027 (optional)
        """Hear that the player delivers ``message``. None follows when the effects of that have ended."""

    def faults(self) -> Mapping[str, Callable[[], str]]:
        """Return the protocol's own faults that are possible now, by their moves, such as "fail disk B".

        Each function injects or ends its fault, and returns a sentence about it.
        """
        return {}

    def cards(self) -> Sequence[Card]:
        """Return the cards of the course site's board. The default shows :meth:`state`."""
        return self.plain_cards(self.state())

    def plain_cards(self, state: Mapping[str, str]) -> list[Card]:
        """Return a card in the middle row for each entry of ``state``, and the clients above and below."""
        names = [name for name in self.world.participants if name not in state]
        return [
            *(Card(name, f"Client {name}", 2 if place else 0, "client") for place, name in enumerate(names)),
            *(Card(name, f"Replica {name}", 1, "replica", [text]) for name, text in state.items()),
        ]

    def shown(self, history: History) -> History:
        """Return the history that the board shows. The default is the history that is checked."""
        return history

    def notation(self, operation: Operation) -> str:
        """Return an operation in the textbook's notation. A read that has not returned has no value."""
        if operation.op == "write":
            return f"W({operation.key}){operation.value}"
        value = "NIL" if operation.value is None else operation.value
        return f"R({operation.key}){value if operation.outcome == 'ok' else ''}"

    def meaning(self, operation: Operation) -> str:
        """Return what the :meth:`notation` of an operation means."""
        key, value = operation.key, operation.value
        if operation.op == "write":
            return f"write {value} to {key}"
        if operation.outcome != "ok":
            return f"a read asks for {key}"
        return f"looked for {key}, found nothing" if value is None else f"a read of {key} returned {value}"

    def unused_value(self) -> str:
        """Return a colour that :meth:`use_value` has not seen."""
        numbered = (f"blue{number}" for number in range(2, len(self._used_values) + 3))
        return next(value for value in (*_COLOURS, *numbered) if value not in self._used_values)

    def use_value(self, value: str, key: str = "") -> None:
        """Reserve ``value`` for one write to ``key``, so that a read shows which write it has seen.

        Raises:
            BadMove: The value is not a short word, or has been used for this key before.
        """
        if not _WORD.fullmatch(value) or value in _RESERVED:
            raise BadMove(f"{value!r} cannot be a value: use a word of up to 20 ASCII letters or digits")
        if key in self._used_values.get(value, ()):
            write = f"write to {key}" if key else "write"
            raise BadMove(f"{value} has been used before: each {write} needs its own value")
        self._used_values.setdefault(value, set()).add(key)
