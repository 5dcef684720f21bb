"""This module makes the quorum register playable, with the messages of the textbook.

A textbook replica compares versions itself. A znode cannot, so the client reads the replica before it stores
a value, and tries again if its conditional set is rejected. The player sees those requests as one message,
"store". A question whose phase has ended is delivered without a move, because its answer changes nothing.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, ClassVar

from greenlet import getcurrent
from kazoo.exceptions import BadVersionError

from app.checker.history import History
from app.checker.linearizability import check_registers
from app.checker.operation_descriptions import linearizable_sentence, pluralize
from app.checker.verdict import Verdict
from app.consistency import quorum
from app.consistency.engine.replicas import ReplicaHost, Replicas
from app.consistency.engine.versions import Versioned, decode
from app.consistency.naive_protocols import NaiveRegister
from app.errors import BadSettingError, Malformed
from app.harness.register_client import RegisterClient
from app.project.protocols import PROTOCOLS
from app.zookeeper import paths
from lab.scenarios import BadMove, Card, Message, Protocol, ScenarioError
from lab.scenarios.facts import Copy

_KEY = "x"
_MAX_REPLICAS = 9
_MAX_SHOWN = 60  # characters of a solution's own format
_TIMEOUT_S = 10.0


@dataclass(eq=False)
class _Request:
    """What one green thread of a client is doing for one replica.

    Attributes:
        client: The client's name, once the thread has sent a message.
        is_awaited: Whether the client still waits for the replies of this phase.
        offered: The value that the thread is trying to store, until it has finished.
        has_arrived: Whether the player is delivering that value right now.
        reply: The replica's reply, once the player has delivered it.
    """

    client: str = ""
    is_awaited: bool = True
    offered: Versioned | None = None
    has_arrived: bool = False
    reply: Message | None = None


def _observed(register: type[quorum.Register], requests: dict[object, _Request]) -> type[quorum.Register]:
    """Return a subclass that keeps ``requests`` up to date for its green threads. It decides nothing."""

    class Observed(register):  # type: ignore[valid-type, misc]
        def _replies(
            self, ask: Callable[[int], Any], order: Sequence[int], *more: Any, **options: Any
        ) -> Iterator[Any]:
            phase = {index: _Request() for index in order}

            def observed_ask(index: int) -> Any:
                requests[getcurrent()] = phase[index]
                return ask(index)

            try:
                yield from super()._replies(observed_ask, order, *more, **options)
            finally:
                for request in phase.values():
                    request.is_awaited = False

        def _store_at(self, index: int, offered: Versioned, *more: Any) -> Any:
            request = requests.setdefault(getcurrent(), _Request())
            request.offered = offered
            try:
                return super()._store_at(index, offered, *more)
            finally:
                request.offered = None

    return Observed


class QuorumProtocol(Protocol):
    """The clients A, B and so on, each with one session for each of the replicas 1, 2 and so on."""

    GUARANTEE = "the replicas behave like a single copy (linearizability)"
    OPTIONS: ClassVar = {"naive": False, "n": 3, "w": "", "r": "", "clients": "AB", "initial": ""}
    ASSIGNMENTS = PROTOCOLS["quorum"].assignments
    HELP: ClassVar = {
        "A writes blue": "begin a write; its first messages then wait",
        "B reads": "begin a read",
    }

    def set_up(self) -> None:
        world, names = self.world, self.world.options["clients"]
        if not re.fullmatch(r"[A-Z]{1,6}", names):
            raise ScenarioError(f"clients={names} is invalid: use up to six capital letters, such as ABC")
        self._sizes = _sizes(world.options)
        world.quorum = self._sizes.n, self._sizes.w, self._sizes.r
        self._replicas = [str(index) for index in range(1, self._sizes.n + 1)]
        self._requests: dict[object, _Request] = {}
        self._clients: dict[str, RegisterClient] = {}
        # For the latest write ("W") and read ("R"): the client, and the replicas that it has heard.
        self._quorums: dict[str, tuple[str, set[str]]] = {}
        self._reading: set[str] = set()
        self._answers: dict[str, str] = {}  # the value that each replica has told the latest read
        self._returned = ""  # the result of that read, once it has one
        self._is_read_after_write = False  # whether the latest write was complete when that read began
        self._register = _observed(
            NaiveRegister if world.options["naive"] else quorum.Register, self._requests
        )
        for replica in self._replicas:
            world.add_process(replica, partial(self._start_host, replica), role="host", replica=int(replica))
        first = world.call(lambda: self._new_client("init", [world.admin] * self._sizes.n))
        world.call(first.register.create)
        if initial := world.options["initial"]:
            self.use_value(initial)
            world.call(lambda: first.write(initial))
        for name in names:
            world.add_process(name, partial(self._start_client, name), role="client")

    def _start_host(self, replica: str) -> None:
        ReplicaHost(self.world.connect(), int(replica), replica).start()

    def _start_client(self, name: str) -> None:
        self._clients[name] = self._new_client(name, [self.world.connect(peer) for peer in self._replicas])

    def _new_client(self, name: str, sessions: Sequence[Any]) -> RegisterClient:
        register = self._register(Replicas(_KEY, sessions), self._sizes, timeout_s=_TIMEOUT_S)
        return RegisterClient(name, _KEY, register, self.world.recorder)

    def operations(self, name: str) -> Iterable[str]:
        return (f"writes {self.unused_value()}", "reads") if name in self._clients else ()

    def operation(self, name: str, words: Sequence[str]) -> Callable[[], str]:
        if name not in self._clients:
            raise BadMove(f"{name} is a replica, and only clients begin operations")
        client = self._clients[name]
        match words:
            case ["reads"]:
                self._quorums["R"] = name, set()
                self._reading.add(name)
                self._answers, self._returned = {}, ""
                self._is_read_after_write = self._has_write_quorum()
                return partial(self._read, name, self._quorums["R"])
            case ["writes", value]:
                self.use_value(value)
                self._quorums["W"] = name, set()
                self._reading.discard(name)
                self._is_read_after_write = False
                return lambda: f"{name} has written {client.write(value)}"
        raise BadMove(f'a client\'s operations are "{name} writes VALUE" and "{name} reads"')

    def _read(self, name: str, its_quorum: tuple[str, set[str]]) -> str:
        value = str(self._clients[name].read() or "nothing")
        if self._quorums["R"] is its_quorum:
            self._returned = value
        return f"{name} has read {value}"

    # -- Messages --

    def is_automatic(self, message: Message) -> bool:
        client = message.sender if message.kind == "request" else message.receiver
        if client not in self._clients:
            return True  # a host claims its replica
        request = self._requests.get(message.thread)
        is_awaited = self.world.is_busy(client) and (request is None or request.is_awaited)
        if request is not None and request.offered is not None:
            if message.kind == "request":
                return request.has_arrived or (
                    not message.writes and self._is_behind(message, request.offered)
                )
            if self._leads_to_another_request(message, request.offered):
                return True
        return not is_awaited and (message.kind == "reply" or not message.writes)

    def _is_behind(self, question: Message, offered: Versioned) -> bool:
        """Return whether the replica would adopt a value, so that a conditional set follows the question."""
        replica = question.receiver
        return self.world.is_up(replica) and _adopts(self._znode(replica).data, offered)

    def _leads_to_another_request(self, reply: Message, offered: Versioned) -> bool:
        if reply.writes or reply.error:
            return isinstance(reply.error, BadVersionError)
        return _adopts(reply.results[-1][0], offered)

    def on_delivery(self, message: Message | None) -> None:
        for thread, request in self._requests.items():
            request.has_arrived = (
                message is not None and message.kind == "request" and thread is message.thread
            )
        if message is not None and message.kind == "reply" and not message.error:
            self._note_reply(message)

    def _note_reply(self, reply: Message) -> None:
        request = self._requests.get(reply.thread)
        if request is not None:
            request.reply = reply
        is_reader = reply.receiver in self._reading
        is_ack = bool(reply.writes) or (request is not None and request.offered is not None)
        client, heard = self._quorums.get("R" if is_reader else "W", ("", set()))
        if client == reply.receiver and is_ack != is_reader:
            heard.add(reply.sender)
            if is_reader:
                self._answers[reply.sender] = self._decoded(reply.results[-1][0]).value

    def describe(self, message: Message) -> str:
        request = self._requests.get(message.thread)
        offered = request.offered if request else None
        if message.kind == "request":
            if request is not None:
                request.client = message.sender
            if message.writes:
                return _carrying(message, "store", self._decoded(message.writes[-1].data))
            if offered is None:
                return "what do you have?"
            return _carrying(message, "store", self._versioned(offered))
        if message.error or message.kind == "event":
            return "rejected: I have changed" if isinstance(message.error, BadVersionError) else "I am down"
        if message.writes:
            return "stored"
        data, stat = message.results[-1]
        verb = "I have" if offered is None else "I already have"
        return _carrying(message, verb, self._decoded(data, stat.version))

    # -- What the replicas hold --

    def compared_state(self) -> Mapping[str, Copy]:
        return {replica: self._held(replica) for replica in self._replicas}

    def state(self) -> Mapping[str, str]:
        return {
            replica: f"{self._held(replica)}{'' if self.world.is_up(replica) else ' [down]'}"
            for replica in self._replicas
        }

    def cards(self) -> Sequence[Card]:
        state = {replica: str(self._held(replica)) for replica in self._replicas}
        return [
            replace(card, marks=self._marks(card)) if card.role == "replica" else self._with_phase(card)
            for card in self.plain_cards(state)
        ]

    def _has_write_quorum(self) -> bool:
        return "W" in self._quorums and len(self._quorums["W"][1]) >= self._sizes.w

    def _marks(self, replica: Card) -> list[str]:
        """Return a replica's quorums. "W" with "R" is an overlap, so the write must have come first."""
        marks = ["W"] if self._has_write_quorum() and replica.name in self._quorums["W"][1] else []
        if (answer := self._answers.get(replica.name)) is None:
            return marks
        held = self._held(replica.name).value
        if self._returned and held not in (answer, self._returned):  # it has changed since its answer
            return [*marks, f"answered {answer}"]
        return [*marks, "R" if self._is_read_after_write or not marks else "read quorum"]

    def _with_phase(self, client: Card) -> Card:
        """Add to a client's card what the client is waiting for, and what it has heard."""
        if not self.world.is_busy(client.name):
            return client
        awaited = [one for one in self._requests.values() if one.is_awaited and one.client == client.name]
        replies = {one.reply.sender: one.reply.text for one in awaited if one.reply}
        if not awaited or self.world.options["naive"]:
            return replace(client, replies=replies)
        sizes, is_reader = self._sizes, client.name in self._reading
        if any(one.offered for one in awaited):
            copies = f"W = {pluralize(sizes.w, 'replica')}"
            note = f"write-back to {copies}" if is_reader else f"needs {copies}"
        elif is_reader:
            note = f"needs R = {sizes.r} {'reply' if sizes.r == 1 else 'replies'}"
        else:
            note = "first asks for the versions"
        return replace(client, notes=[note], replies=replies)

    def _znode(self, replica: str) -> Any:
        return self.world.znode(paths.replica(_KEY, int(replica)))

    def _held(self, replica: str) -> Copy:
        znode = self._znode(replica)
        return self._decoded(znode.data, znode.version)

    def _decoded(self, data: bytes, znode_version: int | None = None) -> Copy:
        """Read a replica's data. The naive version and a solution of ``register`` have their own formats."""
        try:
            return self._versioned(decode(data))
        except Malformed:
            text = self.world.shorten_ids(data.decode(errors="replace"))
            text = "".join(letter if letter.isprintable() else " " for letter in text[:_MAX_SHOWN])
            # Only the naive version uses the znode's version as the version of the value.
            label = "version" if self.world.options["naive"] else "znode version"
            if not text or znode_version is None:
                return Copy(text or "nothing", (), label)
            return Copy(text, (znode_version,), label)

    def _versioned(self, held: Versioned) -> Copy:
        if not held.value:
            return Copy("nothing")
        return Copy(held.value.decode(), (held.version.counter, self.world.shorten_ids(held.version.writer)))

    def check(self, history: History) -> Verdict:
        verdict = check_registers(history)
        if verdict.outcome != "held":
            return verdict
        return Verdict("held", linearizable_sentence(len(history.operations)))


def _carrying(message: Message, verb: str, copy: Copy) -> str:
    """Note that a message carries a value, and return its wording."""
    message.content = verb, copy
    return f"{verb} {copy}"


def _adopts(data: bytes, offered: Versioned) -> bool:
    return quorum.adopts(decode(data).version, offered.version)


def _sizes(options: Mapping[str, Any]) -> quorum.Quorum:
    """Return N, W and R. For the code's own N, the code's W and R are the defaults."""
    n = options["n"]
    if not 1 <= n <= _MAX_REPLICAS:
        raise ScenarioError(f"n={n} is not supported: choose 1 to {_MAX_REPLICAS} replicas")
    if options["patch"] == "small_quorums" and n != quorum.N:
        raise ScenarioError(f"this patch changes W and R for {quorum.N} replicas: add n={quorum.N}")
    w, r = (quorum.W, quorum.R) if n == quorum.N else (n // 2 + 1, n // 2 + 1)
    try:
        return quorum.Quorum(n, int(options["w"] or w), int(options["r"] or r), weak=True)
    except BadSettingError as error:
        raise ScenarioError(str(error)) from error
    except ValueError as error:
        raise ScenarioError(f"w and r must be numbers: choose 1 to {n}") from error


PROTOCOL = QuorumProtocol
