"""This module joins a world to its protocol, and has the steps from which a game makes its moves."""

from collections.abc import Callable, Mapping
from typing import Any

from app.checker.history import History
from app.checker.operation_descriptions import NOTATION, Notation
from app.checker.verdict import Verdict
from app.errors import InDoubt, Refused
from app.zookeeper import client as zk, paths
from lab.scenarios.errors import ScenarioError
from lab.scenarios.facts import Fact
from lab.scenarios.hub import NeverEnds, StillHub
from lab.scenarios.links import Channel, Message
from lab.scenarios.notations import InMoves, OnTheBoard
from lab.scenarios.protocol import Protocol
from lab.scenarios.world import SECOND_NS, World

_MAX_AUTOMATIC = 5_000  # messages in a row; a failover has about a hundred
_IN_DOUBT: tuple[type[Exception], ...] = (InDoubt, *zk.NO_REPLY)
# How the board says that an operation is in doubt, by the verb of its move.
_GIVES_UP = {
    "reads": "gives up its read without an answer",
    "writes": "gives up without a reply, so its write is in doubt",
}
# The time that a process gets to connect again: kazoo's longest pause between two attempts, in seconds.
_RECONNECT_S = 0.3


class GameWorld(World):
    """A world as its game sees it. The protocol sees only the base class.

    Attributes:
        protocol: The protocol that runs in this world.
        unfinished: What the process of the current move waits for, if its operation goes on.
        violation: The result of :meth:`check` for the first violation of the game, if any.
    """

    def __init__(self, hub: StillHub, protocol: type[Protocol], options: Mapping[str, Any]) -> None:
        super().__init__(hub, options)
        self.unfinished = ""
        self.violation: tuple[Verdict, str] | None = None
        self._is_set_up = False
        self.protocol = protocol(self)

    # -- The set-up, the moves and the verdict --

    def set_up(self) -> None:
        """Create the root znodes, and let the protocol add its processes."""
        self.admin = self.call(self.connect)
        self.call(lambda: zk.ensure(self.admin, paths.ROOTS, zk.Deadline(zk.STEP_S)))
        self.protocol.set_up()
        self.settle()
        if (follower := self.options["follower"]) and follower not in self.participants:
            raise ScenarioError(f"follower={follower} names no process: use {', '.join(self.participants)}")
        self._is_set_up = True

    def begin_move(self, number: int) -> None:
        """Set the clock of the history. Everything in move n happens between n and n + 1 seconds."""
        self.facts = []
        self.unfinished = ""
        self._now_ns = number * SECOND_NS + SECOND_NS // 100
        self._tick()

    def say(self, sentence: str, on_board: str = "") -> None:
        """Add a sentence to the output of the current move. ``on_board`` replaces it on the board."""
        self.facts.append(Fact("said", (), sentence, sentence, on_board))

    def check(self) -> tuple[Verdict, str]:
        """Return the game's first violation or else this position's verdict, and the board's sentence."""
        if self.violation is not None:
            return self.violation
        history, now_ns = self.recorder.history(), self._now_ns
        verdict = self._check_in(InMoves(history), history)
        if verdict.outcome == "held":  # the board does not show this sentence
            return verdict, verdict.sentence
        self._now_ns = now_ns  # a check's own reads advance the clock, and must do so only once
        checked = verdict, self._check_in(OnTheBoard(), history).sentence
        if verdict.outcome == "violated":
            self.violation = checked
        return checked

    def _check_in(self, notation: Notation, history: History) -> Verdict:
        token = NOTATION.set(notation)
        try:
            return self.protocol.check(history)
        finally:
            NOTATION.reset(token)

    # -- Messages --

    def _is_automatic(self, message: Message) -> bool:
        if message.kind == "handshake" or not self._is_set_up:
            return True
        return message.kind not in ("expired", "direct") and self.protocol.is_automatic(message)

    def settle(self) -> None:
        """Let all code run until it waits, and deliver the messages that need no move."""
        for _ in range(_MAX_AUTOMATIC):
            self.hub.settle()
            ready = [c for c in self.channels() if c.queue and self._is_automatic(c.queue[0].message)]
            if not ready:
                break
            for channel in ready:
                if channel.queue:
                    channel.deliver()
        else:
            raise NeverEnds("the code never stops sending messages")
        for channel in self.channels():
            for message in (envelope.message for envelope in channel.queue if not envelope.message.text):
                if message.kind == "expired":
                    message.text = "your session has expired"
                elif message.kind != "handshake":
                    message.text = self.protocol.describe(message)

    def waiting(self) -> dict[tuple[str, str], list[Message]]:
        """Return the messages that the player sees, the oldest first, by sender and receiver."""
        found: dict[tuple[str, str], list[Message]] = {}
        envelopes = [envelope for channel in self.channels() for envelope in channel.queue]
        for message in (envelope.message for envelope in sorted(envelopes, key=lambda e: e.number)):
            if not self._is_automatic(message):
                found.setdefault((message.sender, message.receiver), []).append(message)
        return dict(sorted(found.items()))

    def oldest(self, sender: str, receiver: str) -> Channel | None:
        """Return the channel with the oldest message in one direction, or None if no message waits."""
        channels = [c for c in self.channels() if c.queue and c.ends == (sender, receiver)]
        return min(channels, key=lambda channel: channel.queue[0].number, default=None)

    def deliver(self, channel: Channel) -> None:
        """Deliver the oldest message of a channel, and let its effects run."""
        # A shortcut such as `run` must not pass over a violation that single moves would show.
        if self.facts and not self.hub.errors:
            self.check()
        message = channel.queue[0].message
        self.facts.append(Fact.about("delivered", message))
        # Spread the deliveries over the move's second, however many there are, so that a replay shows them.
        self._tick(max(0, SECOND_NS * 9 // 10 - self._now_ns % SECOND_NS) // 12)
        self.protocol.on_delivery(message)
        channel.deliver()
        self.settle()
        self.protocol.on_delivery(None)
        if message.kind == "expired":
            self.let_reconnect(message.receiver)

    def let_reconnect(self, name: str) -> None:
        """Let the short pauses pass that follow a lost connection, so that they need no ``time out``."""
        participant = self.participants[name]
        participant.was_disturbed = True
        self.settle()
        self.hub.advance(participant.process, participant.process.now_s + _RECONNECT_S)
        self.settle()

    # -- Operations --

    def begin(self, name: str, activity: str, action: Callable[[], object]) -> None:
        """Begin an operation in the process ``name``. ``action`` returns a sentence about its result."""
        participant = self.participants[name]

        def perform() -> None:
            try:
                participant.result = str(action() or "")
                if participant.result:
                    self.say(participant.result)
            except Refused:
                participant.failure = activity, "refused"
                self.say(f"{name} reports that its operation is refused and has no effect")
            except _IN_DOUBT:
                participant.failure = activity, "in doubt"
                verb = activity.split()[0]
                on_board = f"{name} {_GIVES_UP[verb]}" if verb in _GIVES_UP else ""
                self.say(f"{name} gives up: its operation is in doubt", on_board)
            participant.activity = ""

        participant.activity, participant.result, participant.failure = activity, "", None
        participant.process.run(perform)
        self.settle()
