"""This module holds the state of one game: its processes, its links, its servers and its history."""

import random
import re
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any, TypeVar

from app.checker.history import History, Recorder, Value, Version
from app.checker.verdict import Verdict
from app.errors import InDoubt, Refused
from app.trace import hooks
from app.zookeeper import client as zk, paths
from lab.scenarios.errors import ScenarioError
from lab.scenarios.facts import Fact
from lab.scenarios.hub import NeverEnds, Process, StillHub
from lab.scenarios.links import NO_DELAY, Channel, Envelope, Link, Message
from lab.scenarios.protocol import Protocol
from lab.simulated.kazoo_client import Client
from lab.simulated.zookeeper_server import SimulatedEnsemble

T = TypeVar("T")

ZOOKEEPER = "zk"
SECOND_NS = 10**9
_SET_UP = "init"  # the process that creates the znodes and writes initial values
_SESSION_TIMEOUT_S = 1_000_000  # so long that no heartbeat is ever due
_MAX_AUTOMATIC = 5_000  # messages in a row; a failover has about a hundred
_IN_DOUBT: tuple[type[Exception], ...] = (InDoubt, *zk.NO_REPLY)
# The time that a process gets to connect again: kazoo's longest pause between two attempts, in seconds.
_RECONNECT_S = 0.3
_NAME = re.compile(r"[A-Z0-9][A-Za-z0-9]{0,11}")


@dataclass(eq=False)
class Participant:
    """A named participant, which has a new process after each restart.

    Attributes:
        process: Its current process.
        start: Starts its code in that process.
        role: Its role in a trace.
        was_disturbed: Whether it has ever lost a connection or been timed out.
        activity: What it has begun and not finished, such as "writes blue". Empty if it is idle.
        result: How its last operation ended, until it begins the next one.
    """

    process: Process
    start: Callable[[], object]
    role: str
    was_disturbed: bool = False
    activity: str = ""
    result: str = ""

    @property
    def is_passive(self) -> bool:
        """Whether it can only crash and restart."""
        return self.role == "host"


class World:
    """The processes of a game and the links between them. A :class:`Protocol` gets one from its game.

    Attributes:
        options: The options of the first line, with the defaults filled in.
        recorder: Records the operations for the checker.
        admin: A connected client for :meth:`Protocol.set_up`, to be used inside :meth:`call`.
        quorum: N, W and R for the replay, if the protocol sets them.
    """

    admin: Any

    def __init__(self, hub: StillHub, protocol: type[Protocol], options: Mapping[str, Any]) -> None:
        self.options = options
        self.recorder = Recorder(clock=self._tick)
        self.quorum: tuple[int, int, int] | None = None
        self._hub = hub
        self._servers = SimulatedEnsemble(3 if options["follower"] else 1, random.Random(0), NO_DELAY)
        self._participants: dict[str, Participant] = {}
        self._links: list[Link] = []
        self._direct: dict[tuple[str, str], Channel] = {}
        self._numbers = count()
        self._facts: list[Fact] = []  # of the current move
        self._unfinished = ""
        self._violation: Verdict | None = None
        self._now_ns = SECOND_NS // 100
        self._is_set_up = False
        self._set_up_process = Process(_SET_UP)
        self._protocol = protocol(self)

    # -- For protocols --

    def add_process(
        self, name: str, start: Callable[[], object], *, role: str = "other", replica: int | None = None
    ) -> None:
        """Add a process, and run ``start`` in it. The move ``restart`` runs ``start`` again.

        Args:
            name: The name in moves. It begins with a capital letter or a digit.
            start: Opens the process's sessions with :meth:`connect`, starts its code, and returns.
            role: Its role in a trace (docs/reference/traces.md). A "host" can only crash and restart.
            replica: The number of the replica that a host serves.

        Raises:
            ScenarioError: The name is invalid or in use.
        """
        if not _NAME.fullmatch(name) or name in self._participants:
            raise ScenarioError(f"{name!r} cannot name a process: use different capital letters")
        if role != "client":  # a trace learns of clients from their operations
            hooks.add_participant(self._full_name(name, role), role, replica)
        self._participants[name] = Participant(Process(name), start, role)
        self.call(start, name)

    def connect(self, peer: str = ZOOKEEPER) -> Any:
        """Open a ZooKeeper session for the calling process, and return its connected client.

        Args:
            peer: The name that the player sees at the other end of the session's link. If a process uses
                one session for each replica, name the replica.
        """
        process = self._hub.acting
        assert process is not None, "connect() must be called by a process"
        link = Link(self._hub, process, peer, self._numbers.__next__)
        server = self._servers.servers[0 if self.options["follower"] == process.name else -1]
        link.client = Client(self._servers, link, timeout=_SESSION_TIMEOUT_S, servers=[server])
        via = None if peer == ZOOKEEPER else self._full_name(peer)
        hooks.name_client(link.client, owner=self._full_name(process.name), via=via)
        self._links.append(link)
        link.client.start_async().wait()
        return link.client

    def send(self, sender: str, receiver: str, text: str, on_arrival: Callable[[], object]) -> None:
        """Send a message from one process to another, without ZooKeeper.

        The message is lost if the receiver is down, if either process crashes, or if the link is dropped.

        Args:
            sender: The name of the process that sends it.
            receiver: The name of the other process.
            text: The wording that the player sees.
            on_arrival: Runs in a new green thread of the receiver when the message is delivered.
        """
        ends, process = (sender, receiver), self._participants[receiver].process
        if not process.is_dead:
            channel = self._direct.setdefault(ends, Channel(ends, process, process.run))
            message = Message(*ends, "direct", text)
            channel.queue.append(Envelope(message, next(self._numbers), parts=[on_arrival]))

    def show_exchange(self, client: str, peer: str, request: str, reply: str) -> None:
        """Report a request and its reply that an operation has exchanged at once, without a move."""
        self._facts.append(Fact("delivered", (client, peer), request, request))
        self._facts.append(Fact("delivered", (peer, client), reply, reply))

    def call(self, action: Callable[[], T], name: str | None = None) -> T:
        """Run code that may wait for replies during the set-up, and return its result.

        Args:
            action: The code.
            name: The process that runs it. The default is the process that owns ``admin``.
        """
        thread = (self._participants[name].process if name else self._set_up_process).run(action)
        self._settle()
        if not thread.dead:
            raise NeverEnds("the code waits for ever, although all its messages were delivered")
        result: T = thread.wait()
        return result

    def znode(self, path: str) -> Any:
        """Return the latest state of a znode, with ``data``, ``version`` and ``children``, or None."""
        return self._servers.nodes.get(path)

    def is_up(self, name: str) -> bool:
        """Return whether the process has not crashed, or has been restarted since."""
        return not self._participants[name].process.is_dead

    def is_busy(self, name: str) -> bool:
        """Return whether the process is starting, or has begun an operation that has not ended."""
        return bool(self._participants[name].activity)

    def is_isolated(self, name: str) -> bool:
        """Return whether the ZooKeeper server of the process is cut off from the other servers."""
        return self.options["follower"] == name and self._servers.servers[0].is_cut_off

    def was_disturbed(self, name: str) -> bool:
        """Return whether the process has ever lost a connection or been timed out."""
        return self._participants[name].was_disturbed

    def is_quiet(self) -> bool:
        """Return whether no message is on its way."""
        return not any(channel.queue for channel in self._channels())

    def why_unsettled(self, names: Iterable[str]) -> str:
        """Return why the processes ``names`` may still learn something, or "" if they have come to rest.

        What a protocol promises "eventually" is due then, whatever faults have happened before.
        """
        if not self.is_quiet():
            return "a message still waits"
        for name in names:
            if fault := self._lasting_fault([name]):
                return fault
            if self._participants[name].process.is_pausing:
                return f"{name} pauses until `time out {name}`"
        return ""

    def _lasting_fault(self, names: Iterable[str]) -> str:
        """Return the fault that keeps one of these processes from catching up, or "" if there is none."""
        for name in names:
            if not self.is_up(name):
                return f"{name} is down"
            if self.is_isolated(name):
                return f"{name} is cut off"
        return ""

    def shorten_ids(self, text: str) -> str:
        """Replace each id from ``uuid.uuid4`` in a text: A's first id becomes "A", and its second "A2"."""
        return re.sub(
            r"[0-9a-f]{8}(?:(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]*)",
            lambda found: self._hub.id_names.get(found[0][:8], found[0]),
            text,
        )

    def observed(self, history: History, *seen: tuple[str, str, Value, Version | None]) -> History:
        """Return ``history`` with a read for each (process, key, value, version) that can be seen now."""
        tracer, hooks.tracer = hooks.tracer, None  # the trace would get these reads again after every move
        audit = Recorder(clock=self._tick)
        for observation in seen:
            audit.observe(*observation)
        hooks.tracer = tracer
        return History.merged([history, audit.history()])

    # -- For the package: the set-up, the clock of the history and the verdict --

    def _set_up(self) -> None:
        self.admin = self.call(self.connect)
        self.call(lambda: zk.ensure(self.admin, paths.ROOTS, zk.Deadline(zk.STEP_S)))
        self._protocol.set_up()
        self._settle()
        if (follower := self.options["follower"]) and follower not in self._participants:
            raise ScenarioError(f"follower={follower} names no process: use {', '.join(self._participants)}")
        self._is_set_up = True

    def _full_name(self, name: str, role: str = "") -> str:
        """Return the name of a process in a trace, whose sentences would be unclear with a bare number."""
        role = role or (self._participants[name].role if name in self._participants else "")
        return f"{'host' if role == 'host' else 'replica'}-{name}" if name.isdecimal() else name

    def _begin_move(self, number: int) -> None:
        """Set the clock of the history. Everything in move n happens between n and n + 1 seconds."""
        self._facts = []
        self._unfinished = ""
        self._now_ns = number * SECOND_NS + SECOND_NS // 100
        self._tick()

    def _tick(self, step_ns: int = 1_000) -> int:
        self._now_ns += step_ns
        if hooks.tracer is not None:
            hooks.tracer._latest_ns = self._now_ns  # noqa: SLF001 (it expects one clock for all processes)
        return self._now_ns

    def _say(self, sentence: str) -> None:
        self._facts.append(Fact("said", (), sentence, sentence))

    def _check(self) -> Verdict:
        """Return the first violation of the game, or else the verdict on this position."""
        if self._violation is None:
            verdict = self._protocol.check(self.recorder.history())
            if verdict.outcome != "violated":
                return verdict
            self._violation = verdict
        return self._violation

    # -- For the package: messages --

    def _channels(self) -> Iterator[Channel]:
        for link in self._links:
            yield from link.channels.values()
        yield from self._direct.values()

    def _is_automatic(self, message: Message) -> bool:
        if message.kind == "handshake" or not self._is_set_up:
            return True
        return message.kind not in ("expired", "direct") and self._protocol.is_automatic(message)

    def _settle(self) -> None:
        """Let all code run until it waits, and deliver the messages that need no move."""
        for _ in range(_MAX_AUTOMATIC):
            self._hub.settle()
            ready = [c for c in self._channels() if c.queue and self._is_automatic(c.queue[0].message)]
            if not ready:
                break
            for channel in ready:
                if channel.queue:
                    channel.deliver()
        else:
            raise NeverEnds("the code never stops sending messages")
        for channel in self._channels():
            for message in (envelope.message for envelope in channel.queue if not envelope.message.text):
                if message.kind == "expired":
                    message.text = "your session has expired"
                elif message.kind != "handshake":
                    message.text = self._protocol.describe(message)

    def _waiting(self) -> dict[tuple[str, str], list[Message]]:
        """Return the messages that the player sees, the oldest first, by sender and receiver."""
        found: dict[tuple[str, str], list[Message]] = {}
        envelopes = [envelope for channel in self._channels() for envelope in channel.queue]
        for message in (envelope.message for envelope in sorted(envelopes, key=lambda e: e.number)):
            if not self._is_automatic(message):
                found.setdefault((message.sender, message.receiver), []).append(message)
        return dict(sorted(found.items()))

    def _oldest(self, sender: str, receiver: str) -> Channel | None:
        """Return the channel with the oldest message in one direction, or None if no message waits."""
        channels = [c for c in self._channels() if c.queue and c.ends == (sender, receiver)]
        return min(channels, key=lambda channel: channel.queue[0].number, default=None)

    def _deliver(self, channel: Channel) -> None:
        # A shortcut such as `run` must not pass over a violation that single moves would show.
        if self._facts and not self._hub.errors:
            self._check()
        message = channel.queue[0].message
        self._facts.append(Fact.about("delivered", message))
        # Spread the deliveries over the move's second, however many there are, so that a replay shows them.
        self._tick(max(0, SECOND_NS * 9 // 10 - self._now_ns % SECOND_NS) // 12)
        self._protocol.on_delivery(message)
        channel.deliver()
        self._settle()
        self._protocol.on_delivery(None)
        if message.kind == "expired":
            self._let_reconnect(message.receiver)

    def _let_reconnect(self, name: str) -> None:
        """Let the short pauses pass that follow a lost connection, so that they need no ``time out``."""
        participant = self._participants[name]
        participant.was_disturbed = True
        self._settle()
        self._hub.advance(participant.process, participant.process.now_s + _RECONNECT_S)
        self._settle()

    # -- For the package: operations --

    def _begin(self, name: str, activity: str, action: Callable[[], object]) -> None:
        participant = self._participants[name]

        def perform() -> None:
            try:
                sentence = result = action()
            except Refused:
                sentence = f"{name} reports that its operation is refused and has no effect"
                result = f"{activity}: refused"
            except _IN_DOUBT:
                sentence = f"{name} gives up: its operation is in doubt"
                result = f"{activity}: in doubt"
            participant.activity, participant.result = "", str(result or "")
            if sentence:
                self._say(str(sentence))

        participant.activity, participant.result = activity, ""
        participant.process.run(perform)
        self._settle()


def describe_error(error: BaseException, file: str | None = None) -> str:
    """Return one line about an exception of the protocol's code, with its last line in ``file`` if any."""
    if isinstance(error, NeverEnds):
        return str(error)
    frames = traceback.extract_tb(error.__traceback__)
    frames = [frame for frame in frames if frame.filename == file] or frames  # type: ignore[assignment]
    where = f" at {Path(frames[-1].filename).name} line {frames[-1].lineno}" if frames else ""
    detail = " ".join(str(error).split())[:200]
    return f"the code raised {type(error).__name__}{where}" + (f": {detail}" if detail else "")
