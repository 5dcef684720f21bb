"""This module provides links that hold their messages until a move delivers them.

A link is the seam between kazoo's client and a simulated server. Both of those run unchanged.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Literal

from greenlet import getcurrent
from kazoo.exceptions import RolledBackError, RuntimeInconsistency

from lab.scenarios.hub import Process, StillHub
from lab.simulated.clock import acting
from lab.simulated.network import Latency, SimulatedLink

NO_DELAY = Latency(usual_s=(0, 0), rarely=0)

Kind = Literal["request", "reply", "event", "expired", "direct", "handshake"]
_KINDS: dict[str, Kind] = {"request": "request", "reply": "reply", "event": "event"}


@dataclass(eq=False)
class Message:
    """What a player sees as one message.

    The requests that a green thread sends without waiting in between are one message, and so are their
    replies.

    Attributes:
        sender: The name to the left of the arrow.
        receiver: The name to the right of the arrow.
        kind: "request" or "reply" of a ZooKeeper session, "event" for a watch event, "expired" for the news
            that a session has ended, or "direct" for a message of :meth:`World.send`.
        text: The wording that the player sees.
        operations: kazoo's request objects, such as ``GetData`` and ``Create``, with each transaction
            replaced by its operations. A reply has those of its request.
        results: The results in a reply, one for each request.
        path: The znode of a watch event.
        thread: The green thread that sent the request.
        content: What a comparison of two variants looks at in place of the wording, if
            :meth:`Protocol.describe` sets it.
        without_vector: The wording for a board that hides vectors, if :meth:`Protocol.describe` sets it.
    """

    sender: str
    receiver: str
    kind: Kind
    text: str = ""
    operations: list[Any] = field(default_factory=list)
    results: list[Any] = field(default_factory=list)
    path: str = ""
    thread: object = None
    content: object = None
    without_vector: str = ""

    @property
    def error(self) -> Exception | None:
        """The first error in a reply, or None."""
        flat = [one for result in self.results for one in (result if isinstance(result, list) else [result])]
        errors = (one for one in flat if isinstance(one, Exception))
        return next(
            (one for one in errors if not isinstance(one, RolledBackError | RuntimeInconsistency)), None
        )

    @property
    def writes(self) -> list[Any]:
        """The operations that create a znode or set its data."""
        return [operation for operation in self.operations if hasattr(operation, "data")]


@dataclass(eq=False)
class Envelope:
    """A message on its way.

    Attributes:
        message: The message.
        number: Its place in the order in which all messages were sent.
        group: Further parts that have the same group belong to this message.
        parts: What the receiver gets.
    """

    message: Message
    number: int
    group: object = None
    parts: list[Any] = field(default_factory=list)


class Channel:
    """One direction of one connection. As in TCP, only its oldest message can be delivered.

    Attributes:
        ends: The names of the sender and the receiver.
        queue: The messages on their way, the oldest first.
    """

    def __init__(self, ends: tuple[str, str], at: Process | None, receive: Callable[[Any], object]) -> None:
        self.ends = ends
        self.queue: deque[Envelope] = deque()
        self._at, self._receive = at, receive
        self._is_closed = False

    def deliver(self) -> None:
        """Hand the oldest message to its receiver."""
        with acting(self._at):
            for part in self.queue.popleft().parts:
                self._receive(part)

    def close(self) -> None:
        """Lose all messages, including those that are sent later."""
        self._is_closed = True
        self.queue.clear()


class _SessionChannel(Channel):
    """A channel of a ZooKeeper session. It has the interface of ``lab.simulated.network.Channel``."""

    def __init__(
        self, link: Link, ends: tuple[str, str], at: Process | None, receive: Callable[[Any], object]
    ) -> None:
        super().__init__(ends, at, receive)
        self._link = link
        self._has_session = False

    def send(self, part: tuple[Any, ...]) -> None:
        if self._is_closed:
            return
        kind = "expired" if part[0] == "closed" and self._has_session else _KINDS.get(part[0], "handshake")
        self._has_session |= part[0] == "welcome"
        message = Message(*self.ends, kind)
        group: object = message
        if kind == "request":
            message.thread = getcurrent()
            group = self._link.hub.steps, message.thread
        elif kind == "reply":
            group = request = self._link.unanswered.pop(part[1])
            message.operations, message.thread = request.operations, request.thread
        elif kind == "event":
            message.path = part[2]
        if not self.queue or self.queue[-1].group != group:
            self.queue.append(Envelope(message, self._link.next_number(), group))
        self.queue[-1].parts.append(part)
        message = self.queue[-1].message
        if kind == "request":
            message.operations += getattr(part[1], "operations", [part[1]])
            self._link.unanswered[part[2]] = message
        elif kind == "reply":
            message.results.append(part[3])


class Link(SimulatedLink):
    """The link of one ZooKeeper session, which the player sees as a link between ``owner`` and ``peer``.

    Attributes:
        owner: The process that has the session.
        peer: The name of the other end.
        channels: The requests and the replies of the current connection.
        unanswered: The requests of that connection that have no reply yet, by their number.
        client: The session's client.
    """

    client: Any

    def __init__(self, hub: StillHub, owner: Process, peer: str, next_number: Callable[[], int]) -> None:
        super().__init__(NO_DELAY, hub.chance, owner)
        self.hub, self.owner, self.peer, self.next_number = hub, owner, peer, next_number
        self.channels: dict[str, Channel] = {}
        self.unanswered: dict[int, Message] = {}

    def channel(self, direction: str, deliver: Callable[[Any], object]) -> Any:
        """Return a channel of a new connection. It replaces that of the previous connection."""
        if direction in self.channels:
            self.channels[direction].close()
        self.unanswered.clear()
        if direction == "requests":
            channel = _SessionChannel(self, (self.owner.name, self.peer), None, deliver)
        else:
            channel = _SessionChannel(self, (self.peer, self.owner.name), self.owner, deliver)
        self.channels[direction] = channel
        return channel

    def lose_messages(self) -> None:
        """Lose the messages of the current connection, in both directions."""
        for channel in self.channels.values():
            channel.close()
