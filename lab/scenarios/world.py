"""This module holds the state of one game: its processes, its links, its servers and its history."""

import random
import re
import traceback
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any

from app.checker.history import History, Recorder, Value, Version
from app.trace import hooks
from lab.scenarios.errors import ScenarioError
from lab.scenarios.facts import Fact
from lab.scenarios.hub import NeverEnds, Process, StillHub
from lab.scenarios.links import NO_DELAY, Channel, Envelope, Link, Message
from lab.simulated.kazoo_client import Client
from lab.simulated.zookeeper_server import SimulatedEnsemble

ZOOKEEPER = "zk"
SECOND_NS = 10**9
_SET_UP = "init"  # the process that creates the znodes and writes initial values
_SESSION_TIMEOUT_S = 1_000_000  # so long that no heartbeat is ever due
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
        result: The sentence about its last operation, until it begins the next one.
        failure: In place of that, the activity that has failed, and "refused" or "in doubt".
    """

    process: Process
    start: Callable[[], object]
    role: str
    was_disturbed: bool = False
    activity: str = ""
    result: str = ""
    failure: tuple[str, str] | None = None

    @property
    def is_passive(self) -> bool:
        """Whether it can only crash and restart."""
        return self.role == "host"


class World(ABC):
    """The processes of a game and the links between them. A :class:`Protocol` gets one from its game.

    A protocol uses the attributes below, and the methods from :meth:`add_process` to :meth:`observed`. The
    other members are for the game, and may change.

    Attributes:
        options: The options of the first line, with the defaults filled in.
        recorder: Records the operations for the checker.
        admin: A connected client for :meth:`Protocol.set_up`, to be used inside :meth:`call`.
        quorum: N, W and R for the replay, if the protocol sets them.
    """

    admin: Any

    def __init__(self, hub: StillHub, options: Mapping[str, Any]) -> None:
        self.options = options
        self.recorder = Recorder(clock=self._tick)
        self.quorum: tuple[int, int, int] | None = None
        self.hub = hub
        self.servers = SimulatedEnsemble(3 if options["follower"] else 1, random.Random(0), NO_DELAY)
        self.participants: dict[str, Participant] = {}
        self.links: list[Link] = []
        self.direct: dict[tuple[str, str], Channel] = {}
        self._numbers = count()
        self.facts: list[Fact] = []  # of the current move
        self._now_ns = SECOND_NS // 100
        self._set_up_process = Process(_SET_UP)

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
        if not _NAME.fullmatch(name) or name in self.participants:
            raise ScenarioError(f"{name!r} cannot name a process: use different capital letters")
        if role != "client":  # a trace learns of clients from their operations
            hooks.add_participant(self.full_name(name, role), role, replica)
        self.participants[name] = Participant(Process(name), start, role)
        self.call(start, name)

    def connect(self, peer: str = ZOOKEEPER) -> Any:
        """Open a ZooKeeper session for the calling process, and return its connected client.

        Args:
            peer: The name that the player sees at the other end of the session's link. If a process uses
                one session for each replica, name the replica.
        """
        process = self.hub.acting
        assert process is not None, "connect() must be called by a process"
        link = Link(self.hub, process, peer, self._numbers.__next__)
        server = self.servers.servers[0 if self.options["follower"] == process.name else -1]
        link.client = Client(self.servers, link, timeout=_SESSION_TIMEOUT_S, servers=[server])
        via = None if peer == ZOOKEEPER else self.full_name(peer)
        hooks.name_client(link.client, owner=self.full_name(process.name), via=via)
        self.links.append(link)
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
        ends, process = (sender, receiver), self.participants[receiver].process
        if not process.is_dead:
            channel = self.direct.setdefault(ends, Channel(ends, process, process.run))
            message = Message(*ends, "direct", text)
            channel.queue.append(Envelope(message, next(self._numbers), parts=[on_arrival]))

    def show_exchange(self, client: str, peer: str, request: str, reply: str) -> None:
        """Report a request and its reply that an operation has exchanged at once, without a move."""
        self.facts.append(Fact("delivered", (client, peer), request, request))
        self.facts.append(Fact("delivered", (peer, client), reply, reply))

    def call[T](self, action: Callable[[], T], name: str | None = None) -> T:
        """Run code that may wait for replies during the set-up, and return its result.

        Args:
            action: The code.
            name: The process that runs it. The default is the process that owns ``admin``.
        """
        thread = (self.participants[name].process if name else self._set_up_process).run(action)
        self.settle()
        if not thread.dead:
            raise NeverEnds("the code waits for ever, although all its messages were delivered")
        result: T = thread.wait()
        return result

    def znode(self, path: str) -> Any:
        """Return the latest state of a znode, with ``data``, ``version`` and ``children``, or None."""
        return self.servers.nodes.get(path)

    def is_up(self, name: str) -> bool:
        """Return whether the process has not crashed, or has been restarted since."""
        return not self.participants[name].process.is_dead

    def is_busy(self, name: str) -> bool:
        """Return whether the process is starting, or has begun an operation that has not ended."""
        return bool(self.participants[name].activity)

    def is_isolated(self, name: str) -> bool:
        """Return whether the ZooKeeper server of the process is cut off from the other servers."""
        return self.options["follower"] == name and self.servers.servers[0].is_cut_off

    def was_disturbed(self, name: str) -> bool:
        """Return whether the process has ever lost a connection or been timed out."""
        return self.participants[name].was_disturbed

    def is_quiet(self) -> bool:
        """Return whether no message is on its way."""
        return not any(channel.queue for channel in self.channels())

    def why_unsettled(self, names: Iterable[str]) -> str:
        """Return why the processes ``names`` may still learn something, or "" if they have come to rest.

        What a protocol promises "eventually" is due then, whatever faults have happened before.
        """
        if not self.is_quiet():
            return "a message still waits"
        for name in names:
            if fault := self.lasting_fault([name]):
                return fault
            if self.participants[name].process.is_pausing:
                return f"{name} pauses until `time out {name}`"
        return ""

    def lasting_fault(self, names: Iterable[str]) -> str:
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
            lambda found: self.hub.id_names.get(found[0][:8], found[0]),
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

    # -- For the game --

    @abstractmethod
    def settle(self) -> None:
        """Let all code run until it waits, and deliver the messages that need no move."""

    def full_name(self, name: str, role: str = "") -> str:
        """Return the name of a process in a trace, whose sentences would be unclear with a bare number."""
        role = role or (self.participants[name].role if name in self.participants else "")
        return f"{'host' if role == 'host' else 'replica'}-{name}" if name.isdecimal() else name

    def _tick(self, step_ns: int = 1_000) -> int:
        self._now_ns += step_ns
        if hooks.tracer is not None:
            hooks.tracer._latest_ns = self._now_ns  # noqa: SLF001 (it expects one clock for all processes)
        return self._now_ns

    def channels(self) -> Iterator[Channel]:
        """Yield both directions of every link, and the channels between processes."""
        for link in self.links:
            yield from link.channels.values()
        yield from self.direct.values()


def describe_error(error: BaseException, file: str | None = None) -> str:
    """Return one line about an exception of the protocol's code, with its last line in ``file`` if any."""
    if isinstance(error, NeverEnds):
        return str(error)
    frames = traceback.extract_tb(error.__traceback__)
    frames = [frame for frame in frames if frame.filename == file] or frames  # type: ignore[assignment]
    where = f" at {Path(frames[-1].filename).name} line {frames[-1].lineno}" if frames else ""
    detail = " ".join(str(error).split())[:200]
    return f"the code raised {type(error).__name__}{where}" + (f": {detail}" if detail else "")
