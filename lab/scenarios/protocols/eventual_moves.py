"""This module makes the eventually consistent configuration playable.

A replica's watch event is the message that brings it the new configuration. The read that follows the
event, and the replica's reports about itself, are delivered without a move.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, ClassVar

from kazoo.exceptions import BadVersionError
from kazoo.protocol.serialization import GetData, SetData

from app.checker.convergence import monotonic_reads
from app.checker.history import History, writes
from app.checker.operation_descriptions import OperationFormatter, pluralize, quoted
from app.checker.verdict import NOTHING_RECORDED, Verdict, violated, worst
from app.consistency import eventual
from app.consistency.naive_protocols import BlindPublisher
from app.harness.operation_recording import recorded_write
from app.project.protocols import PROTOCOLS
from app.zookeeper import client as zk, paths
from lab.scenarios import BadMove, Card, Message, Protocol
from lab.scenarios.protocol import CUT_OFF

_PUBLISHERS = {"A": "colour", "B": "shape"}  # each with the key that the list of moves suggests
_SHAPES = ("round", "square", "oval", "flat")
_REPLICAS = ("1", "2")
_TIMEOUT_S = 10.0


class EventualProtocol(Protocol):
    """The publishers A and B, and the replicas 1 and 2 of the configuration."""

    GUARANTEE = "the replicas converge, and no update is lost"
    OPTIONS: ClassVar = {"naive": False, "initial": ""}
    ASSIGNMENTS = PROTOCOLS["eventual"].assignments
    HELP: ClassVar = {
        "A sets colour=blue": "begin to publish a change of one key",
        "B reads colour at 1": "read one key from the copy of a replica",
    }

    def set_up(self) -> None:
        world = self.world
        self._sessions: dict[str, Any] = {}
        self._replicas: dict[str, eventual.ConfigReplica] = {}
        self._applied = History()
        self._stored: list[tuple[str, Any]] = []  # each key and value that ZooKeeper has held, in order
        self._reads = History()  # of the clients, to whom the protocol promises nothing
        world.call(lambda: eventual.publish_initial(world.admin, zk.Deadline(zk.STEP_S)))
        if initial := world.options["initial"]:
            self.use_value(initial, "colour")
            publish = partial(eventual.publish, world.admin, {"colour": initial}, timeout_s=_TIMEOUT_S)
            write = partial(recorded_write, world.recorder, "init", "colour", initial)
            world.call(lambda: write(lambda: (publish().mzxid, "")))
        for name in _PUBLISHERS:
            world.add_process(name, partial(self._start_publisher, name), role="client")
        for name in _REPLICAS:
            world.add_process(name, partial(self._start_replica, name), role="config")

    def _start_publisher(self, name: str) -> None:
        self._sessions[name] = self.world.connect()

    def _start_replica(self, name: str) -> None:
        def note(copy: eventual.Copy) -> None:
            settings = _settings(copy.value).items()
            seen = [(f"replica {name}", key, value, (copy.mzxid, "")) for key, value in settings]
            self._applied = self.world.observed(self._applied, *seen)

        # A replica that restarts has forgotten its copy, and may read from a server that lags behind.
        self._applied = History.of(
            one for one in self._applied.operations if one.process != f"replica {name}"
        )
        self._replicas.pop(name, None)
        self._replicas[name] = eventual.ConfigReplica(self.world.connect(), name, on_apply=note)
        self._replicas[name].start()

    def operations(self, name: str) -> Iterable[str]:
        if name not in _PUBLISHERS:
            return ()
        shapes = (shape for shape in _SHAPES if name == "B" and shape not in self._used_values)
        reads = [f"reads colour at {replica}" for replica in _REPLICAS if self._is_running(replica)]
        return (f"sets {_PUBLISHERS[name]}={next(shapes, self.unused_value())}", *reads)

    def _is_running(self, replica: str) -> bool:
        return self.world.is_up(replica) and replica in self._replicas

    def _read(self, name: str, key: str, replica: str) -> str:
        value = _settings(self._replicas[replica].copy.value).get(key)
        self.world.show_exchange(name, replica, f"what is the {key}?", value or "nothing")
        self._reads = self.world.observed(self._reads, (name, key, value, None))
        return f"{name} has read {value or 'nothing'} at replica {replica}"

    def operation(self, name: str, words: Sequence[str]) -> Callable[[], str]:
        match words:
            case ["reads", key, "at", replica] if name in _PUBLISHERS and replica in _REPLICAS:
                if not self._is_running(replica):
                    raise BadMove(f"replica {replica} is not running")
                return partial(self._read, name, key, replica)
        key, equals, value = (part.strip() for part in " ".join(words[1:]).partition("="))
        if name not in _PUBLISHERS or words[0] != "sets" or not equals:
            raise BadMove('only A and B begin operations, such as "A sets colour=blue"')
        if not (key.isascii() and key.isidentifier()) or key in eventual.ConfigParameters.model_fields:
            raise BadMove(f"{key!r} cannot be a key: use a word that the workers do not use, such as colour")
        self.use_value(value, key)
        session = self._sessions[name]

        def publish() -> tuple[int, str]:
            if not self.world.options["naive"]:
                return eventual.publish(session, {key: value}, timeout_s=_TIMEOUT_S).mzxid, ""
            publisher = BlindPublisher(session)
            publisher.read()
            return publisher.push({key: value}), ""

        def perform() -> str:
            recorded_write(self.world.recorder, name, key, value, publish)
            return f"{name} has written {key}={value}"

        return perform

    def is_automatic(self, message: Message) -> bool:
        if message.kind == "event":
            return message.path != paths.CONFIG
        process = message.sender if message.kind == "request" else message.receiver
        if process in _REPLICAS or not any(isinstance(one, GetData | SetData) for one in message.operations):
            return True
        return not self.world.is_busy(process) and (message.kind == "reply" or not message.writes)

    def describe(self, message: Message) -> str:
        if message.kind == "event":
            return "the configuration has changed"
        if self.is_automatic(message):
            return super().describe(message)
        if message.error:
            is_stale = isinstance(message.error, BadVersionError)
            return "rejected: the version has changed" if is_stale else super().describe(message)
        if message.writes and message.kind == "reply":
            return "stored"
        if message.writes:
            version = message.writes[0].version
            condition = f" if the version is still {version}" if version >= 0 else ""
            return f"store {_text(json.loads(message.writes[0].data))}{condition}"
        if message.kind == "request":
            return "what is the configuration?"
        data, stat = message.results[-1]
        return f"{_text(json.loads(data))} (version {stat.version})"

    def state(self) -> Mapping[str, str]:
        state = {"zk": _text(json.loads(self.world.znode(paths.CONFIG).data))}
        for name in _REPLICAS:
            state[name] = _text(self._replicas[name].copy.value) if self._is_running(name) else "[down]"
        return state

    def cards(self) -> Sequence[Card]:
        znode = self.world.znode(paths.CONFIG)
        copies = {name: one.copy.value for name, one in self._replicas.items() if self._is_running(name)}
        notes = {name: [CUT_OFF] * self.world.is_isolated(name) for name in (*_PUBLISHERS, *_REPLICAS)}
        lines = {name: _lines(copies[name]) if name in copies else [] for name in _REPLICAS}
        return [
            *(Card(name, f"Client {name}", 0, "client", notes=notes[name]) for name in _PUBLISHERS),
            Card(
                "zk", "ZooKeeper", 1, "service", _lines(json.loads(znode.data)), [f"version {znode.version}"]
            ),
            *(Card(name, f"Replica {name}", 2, "replica", lines[name], notes[name]) for name in _REPLICAS),
        ]

    def shown(self, history: History) -> History:
        return History.merged([history, self._reads])

    def check(self, history: History) -> Verdict:
        if not history.operations:
            return NOTHING_RECORDED
        backwards = monotonic_reads(History.merged([history, self._applied]))
        if backwards.outcome == "violated":
            return backwards
        current = _settings(json.loads(self.world.znode(paths.CONFIG).data))
        self._stored += [setting for setting in current.items() if setting not in self._stored]
        for violation in self._wrong_settings(history, current):
            return violation
        if not self.world.is_quiet():
            return Verdict("in doubt", "the replicas are checked only when no message waits: end with `run`")
        names = list(filter(self._is_running, _REPLICAS))
        if not names:
            return Verdict("in doubt", "no replica can be checked, because none is running")
        count = pluralize(len(writes(history.operations)), "update")
        replicas = "both replicas have" if len(names) > 1 else f"replica {names[0]} has"
        held = f"no acknowledged update was lost, and {replicas} the latest configuration ({count})"
        return worst([Verdict("held", held), *self._stale_replicas(current)])

    def _wrong_settings(self, history: History, current: Mapping[str, Any]) -> Iterator[Verdict]:
        """Yield the violations in ZooKeeper's configuration. No later message can undo them."""
        say = OperationFormatter(history.start_ns)
        for write in writes(history.operations, "ok"):
            update = write.key, write.value
            since = self._stored[self._stored.index(update) :] if update in self._stored else []
            if (write.key, current.get(write.key)) not in since:
                key = quoted(write.key)
                told = f"{say.describe_response(write)} that {key} = {quoted(write.value)} was published"
                found = f"{key} = {quoted(current[write.key])}" if write.key in current else f"no {key}"
                yield violated(f"{told}, but later ZooKeeper had {found}: the update was lost", write)
        allowed = [(write.key, write.value) for write in writes(history.operations, "ok", "unknown")]
        for key, value in self._stored:
            if (key, value) not in allowed and key in history.by_key():
                stored = f"ZooKeeper has stored {quoted(key)} = {quoted(value)}"
                yield violated(f"{stored}, although that update was refused or never made")

    def _stale_replicas(self, current: Mapping[str, Any]) -> Iterator[Verdict]:
        """Compare all replicas with ZooKeeper. One that is down counts with the copy that it held last."""
        for name in _REPLICAS:
            copy = _settings(self._replicas[name].copy.value) if name in self._replicas else {}
            if copy != current:
                verb = "holds" if self.world.is_up(name) else "last held"
                held = f"replica {name} {verb} {_text(copy)} and ZooKeeper holds {_text(current)}"
                if reason := self.world.why_unsettled([name]):
                    yield Verdict("in doubt", f"{held}, which may still change, because {reason}")
                else:
                    yield violated(f"the replicas do not converge: no message waits, but {held}")


def _settings(configuration: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return a configuration without the keys that only the workers use."""
    return {key: value for key, value in (configuration or {}).items() if key not in eventual.INITIAL}


def _lines(configuration: Mapping[str, Any] | None) -> list[str]:
    return [f"{key}={value}" for key, value in sorted(_settings(configuration).items())] or ["nothing"]


def _text(configuration: Mapping[str, Any] | None) -> str:
    return "{" + ", ".join(f"{key}={value}" for key, value in sorted(_settings(configuration).items())) + "}"


PROTOCOL = EventualProtocol
