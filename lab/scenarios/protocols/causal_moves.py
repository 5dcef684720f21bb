"""This module makes the causal protocol playable.

A client talks to its replica directly, so an operation is one move unless the replica is behind. The only
messages are the writes that a replica sends to its peers. A replica's requests to its own znodes, and its
questions about what a peer lacks, are delivered without a move.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import Any, ClassVar

import eventlet
from eventlet.event import Event
from eventlet.queue import LightQueue

from app.checker.causal_checks import judge_causal
from app.checker.history import History, Operation
from app.checker.verdict import NOTHING_RECORDED, Verdict, worst
from app.consistency import causal
from app.errors import InDoubt, Refused
from app.harness.causal_client import RecordedClient
from app.project.protocols import PROTOCOLS
from lab.scenarios import BadMove, Card, Message, Protocol, ScenarioError
from lab.scenarios.protocol import CUT_OFF

_STORE = "play"
_REPLICAS = tuple(map(str, causal.REPLICAS))
_KEY = re.compile(r"(?!(?:at|via)$)[a-z][a-z0-9_]{0,11}")
_OPERATION = re.compile(r"(?:reads(?: (\S+))?|writes (?:(\S+?) ?= ?)?([^\s=]+)) at (\S+)")
_WAIT_S = 10.0
_PAST = {"read": "read", "write": "wrote"}


class _Replica(causal.Replica):
    """A replica that stores writes in its own process, so that a crashed client cannot keep its lock."""

    def start(self) -> None:
        self._requests: Any = LightQueue()
        eventlet.spawn(self._serve)
        super().start()

    def write(self, key: str, value: str, need: causal.Vector, wait_s: float) -> causal.Write:
        try:
            return self._ask(key, value, need, wait_s)
        except causal.Behind:
            self.wait_for(need, wait_s)  # in the client's process, so that the client's timeout ends the wait
        return self._ask(key, value, need, wait_s)

    def _ask(self, key: str, value: str, need: causal.Vector, wait_s: float) -> causal.Write:
        reply: Any = Event()
        self._requests.put((key, value, need, reply))
        answer: causal.Write | Refused | InDoubt | None = reply.wait(wait_s)
        if answer is None:
            raise InDoubt(f"replica {self.index} has not replied: the write may still appear")
        if isinstance(answer, Exception):
            raise answer
        return answer

    def _serve(self) -> None:
        while True:
            key, value, need, reply = self._requests.get()
            try:
                reply.send(super().write(key, value, need, 0))
            except (Refused, InDoubt) as error:
                reply.send(error)


class CausalProtocol(Protocol):
    """The clients A, B and so on, and the replicas 1, 2 and 3, with a link from each replica to each peer."""

    GUARANTEE = "causal convergence and the four session guarantees"
    OPTIONS: ClassVar = {"naive": False, "off": "", "only": "", "clients": "AB", "keys": "x,y", "initial": ""}
    ASSIGNMENTS = PROTOCOLS["causal"].assignments
    HELP: ClassVar = {
        "A writes blue at 1": "write the first key at replica 1; its messages to 2 and 3 then wait",
        "A reads at 2": "read the first key at replica 2, which waits if it is behind A's vectors",
        "A writes y=blue at 1": "write another key; `A reads y at 2` reads it",
    }

    def set_up(self) -> None:
        world, names = self.world, self.world.options["clients"]
        if not re.fullmatch(r"[A-Z]{1,6}", names):
            raise ScenarioError(f"clients={names} is invalid: use up to six capital letters, such as ABC")
        self._keys: list[str] = list(dict.fromkeys(world.options["keys"].split(",")))
        if not all(map(_KEY.fullmatch, self._keys)):
            raise ScenarioError(f"keys={world.options['keys']} is invalid: use short words, such as x,y")
        self._guarantees = _guarantees(world.options)
        self._replicas: dict[str, causal.Replica] = {}
        # A client keeps its vectors when it restarts, as a browser keeps its cookies.
        self._clients = {name: self._new_client(name) for name in names}
        self._latest: dict[str, tuple[str, causal.Vector]] = {}  # each client's replica, and what it requires
        self._results: dict[str, str] = {}  # of each client's last successful operation
        self._judged: tuple[tuple[Operation, ...], Verdict] = (), NOTHING_RECORDED
        world.call(lambda: causal.create_store(world.admin, _STORE))
        for name in _REPLICAS:
            world.add_process(name, partial(self._start_replica, name))
        if initial := world.options["initial"]:
            self.use_value(initial, self._keys[0])
            world.call(lambda: self._new_client("init").write(self._replicas["1"], self._keys[0], initial))
        for name in names:
            world.add_process(name, lambda: None, role="client")

    def _new_client(self, name: str) -> RecordedClient:
        return RecordedClient(self.world.recorder, name, self._guarantees, wait_s=_WAIT_S)

    def _start_replica(self, name: str) -> None:
        disk = self.world.connect()
        links = {int(peer): self.world.connect(peer) for peer in _REPLICAS if peer != name}
        self._replicas[name] = _Replica(_STORE, int(name), disk, links)
        self._replicas[name].start()

    def _is_serving(self, replica: str) -> bool:
        return self.world.is_up(replica) and not self.world.is_busy(replica)

    # -- Operations --

    def operations(self, name: str) -> Iterable[str]:
        if name not in self._clients:
            return ()
        (_, *others), value = self._keys, self.unused_value()
        verbs = [f"writes {value}", "reads"]
        verbs += [verb for key in others for verb in (f"writes {key}={value}", f"reads {key}")]
        return [
            f"{verb} at {replica}" for verb in verbs for replica in _REPLICAS if self._is_serving(replica)
        ]

    def operation(self, name: str, words: Sequence[str]) -> Callable[[], str]:
        if name not in self._clients:
            raise BadMove(f"{name} is a replica, and only clients begin operations")
        if not (found := _OPERATION.fullmatch(" ".join(words))):
            examples = f'"{name} writes blue at 1", "{name} reads at 2" and "{name} writes y=blue at 1"'
            raise BadMove(f"an operation names its replica, as in {examples}")
        named, value, at = found[1] or found[2], found[3], found[4]
        key = named or self._keys[0]
        if not _KEY.fullmatch(key):
            raise BadMove(f"{key!r} cannot be a key: use a word of up to 12 small letters or digits")
        if at not in _REPLICAS:
            raise BadMove(f"there is no replica {at}: the replicas are {', '.join(_REPLICAS)}")
        if not self._is_serving(at):
            raise BadMove(f"replica {at} is down: use another replica")
        if value:
            self.use_value(value, key)
        return partial(self._perform, name, at, key, value)

    def _perform(self, name: str, at: str, key: str, value: str | None) -> str:
        client, replica = self._clients[name], self._replicas[at]
        need = client.client.requires("write" if value else "read")
        self._latest[name] = at, need
        is_prompt = causal.covers(replica.state.applied, need)
        if value:
            client.write(replica, key, value)
            request, reply = f"store {self._assignment(key, value)}", "stored"
            self._results[name] = f"has written {self._assignment(key, value)}"
        else:
            result = client.read(replica, key)
            request, reply = f"what is {key}?", str(result or "nothing")
            nothing = "nothing" if self._keys == [key] else f"nothing for {key}"
            self._results[name] = f"has read {nothing if result is None else self._assignment(key, result)}"
        if is_prompt:  # otherwise the request belongs to an earlier move
            self.world.show_exchange(name, at, request, reply)
        return f"{name} {self._results[name]} at replica {at}"

    # -- Messages --

    def is_automatic(self, message: Message) -> bool:
        return not (message.kind == "request" and message.receiver in _REPLICAS and message.writes)

    def describe(self, message: Message) -> str:
        if self.is_automatic(message):
            return super().describe(message)
        update = causal.Message.from_bytes(message.writes[-1].data).update
        if isinstance(update, causal.State):
            message.without_vector = "all my values"
            return f"{message.without_vector} {_vector(update.applied)}"
        message.without_vector = self._assignment(update.key, update.value)
        return self._write(update)

    # -- What the processes hold --

    def _assignment(self, key: str, value: object) -> str:
        return f"{value}" if self._keys == [key] else f"{key}={value}"

    def _write(self, write: causal.Write) -> str:
        return f"{self._assignment(write.key, write.value)} {_vector(write.vector)}"

    def _values(self, replica: str) -> list[str]:
        values = sorted(self._replicas[replica].state.values.items())
        return [self._assignment(key, write.value) for key, write in values] or ["nothing"]

    def _stamped_values(self, replica: str) -> list[str]:
        """Word a replica's values. If several replicas have accepted writes to a key, show what decides."""
        logs = [write for one in self._replicas.values() for write in one.state.log]
        texts = []
        for key, write in sorted(self._replicas[replica].state.values.items()):
            texts.append(self._assignment(key, write.value))
            if any(other.key == key and other.origin != write.origin for other in logs):
                texts.append(f"[timestamp {write.timestamp} from {write.origin}]")
        return texts or ["nothing"]

    def _held_back(self, replica: str) -> list[str]:
        writes = self._replicas[replica].held_back if self._is_serving(replica) else ()
        return [f"holds back {self._write(write)}" for write in writes]

    def _client_vectors(self, name: str) -> dict[str, str]:
        """Word the read vector and the write vector of a client, if its guarantees use them."""
        client, vectors = self._clients[name].client, {}
        if {"monotonic reads", "writes follow reads"} & set(self._guarantees):
            vectors["read"] = _vector(client.read_vector)
        if {"read your writes", "monotonic writes"} & set(self._guarantees):
            vectors["write"] = _vector(client.write_vector)
        return vectors

    def _awaited(self, name: str) -> dict[str, str]:
        """Word the vector that a client is waiting for, by the replica that lacks it."""
        if not self.world.is_busy(name) or name not in self._latest:
            return {}
        at, need = self._latest[name]
        return {} if causal.covers(self._replicas[at].state.applied, need) else {at: _vector(need)}

    def describe_wait(self, name: str) -> str:
        return "".join(f"it waits until replica {at} has {need}" for at, need in self._awaited(name).items())

    def compared_state(self) -> Mapping[str, object]:
        return {
            name: (self._contents(name), one.state.applied, [write.version for write in one.held_back])
            for name, one in self._replicas.items()
        }

    def _contents(self, replica: str) -> dict[str, str]:
        return {key: write.value for key, write in self._replicas[replica].state.values.items()}

    def state(self) -> Mapping[str, str]:
        return self._state(self._stamped_values)

    def brief_state(self) -> Mapping[str, str]:
        return self._state(self._values)

    def _state(self, values_of: Callable[[str], list[str]]) -> Mapping[str, str]:
        state = {}
        for name in _REPLICAS:
            text = " ".join([*values_of(name), _vector(self._replicas[name].state.applied)])
            down = "" if self.world.is_up(name) else " [down]"
            state[name] = ", ".join([text, *self._held_back(name)]) + down
        for name in self._clients:
            parts = [f"{_PAST[kind]} {vector}" for kind, vector in self._client_vectors(name).items()]
            parts += [f"needs {need} at {at}" for at, need in self._awaited(name).items()]
            if parts:
                state[name] = ", ".join(parts)
        return state

    def cards(self) -> Sequence[Card]:
        cards = []
        for place, name in enumerate(self._clients):
            vectors, awaited = self._client_vectors(name).items(), self._awaited(name).items()
            notes = {f"{kind} vector {vector}": f"{kind} vector" for kind, vector in vectors}
            notes |= {f"waits until replica {at} has {need}": "waits" for at, need in awaited}
            at = self._latest[name][0] if name in self._latest else ""
            card = Card(name, f"Client {name}", 2 if place else 0, "client", notes=notes, at=at)
            cards.append(replace(card, result=self._results.get(name, "")))
        for name in _REPLICAS:
            state = self._replicas[name].state
            notes = {f"vector {_vector(state.applied)}": "vector"}
            if len(state.values) == 1:
                (write,) = state.values.values()
                notes[f"counter {write.timestamp}, from replica {write.origin}"] = "counter"
            notes |= dict.fromkeys(self._held_back(name), "waits")
            notes |= {CUT_OFF: ""} if self.world.is_isolated(name) else {}
            cards.append(Card(name, f"Replica {name}", 1, "replica", self._values(name), notes))
        return cards

    # -- The verdict --

    def check(self, history: History) -> Verdict:
        # Most moves only deliver a message. Any other verdict than "held" is needed in two notations.
        if history.operations != self._judged[0] or self._judged[1].outcome != "held":
            self._judged = history.operations, judge_causal(history)
        verdict = self._judged[1]
        if verdict.outcome == "violated" or not history.operations:
            return verdict
        convergence = self._convergence()
        if convergence.outcome == "violated":
            return convergence
        return replace(worst([verdict, convergence]), sentence=f"{verdict.sentence}; {convergence.sentence}")

    def _convergence(self) -> Verdict:
        """Compare all replicas. One that is down keeps its values, so its crash settles no difference."""
        world = self.world
        fault = world.lasting_fault(_REPLICAS)
        if not (fault or world.is_quiet()):
            return Verdict("held", "the replicas are compared only when no message waits")
        for pair in pairwise(_REPLICAS):
            if self._contents(pair[0]) != self._contents(pair[1]):
                held = " and ".join(f"{one} holds {' '.join(self._values(one))}" for one in pair)
                if reason := fault or world.why_unsettled(_REPLICAS):
                    return Verdict("in doubt", f"{held}, which may still change, because {reason}")
                return Verdict("violated", f"the replicas do not converge: no message waits, but {held}")
        return Verdict("held", "replicas 1, 2 and 3 hold the same values")


def _vector(vector: Sequence[int]) -> str:
    return f"({','.join(map(str, vector))})"


def _guarantees(options: Mapping[str, Any]) -> tuple[causal.Guarantee, ...]:
    """Return the session guarantees that the first line switches on."""
    if options["naive"]:
        return causal.NAIVE
    known = {name.replace(" ", "-"): name for name in causal.ALL_GUARANTEES}
    listed = (options["off"] or options["only"]).replace("_", "-")
    chosen = listed.split(",") if listed else []
    if unknown := [name for name in chosen if name not in known]:
        raise ScenarioError(f"{unknown[0]!r} is not a session guarantee: use {', '.join(known)}")
    return tuple(name for word, name in known.items() if (word in chosen) == bool(options["only"]))


PROTOCOL = CausalProtocol
