"""This module builds the participants of the quorum tests: five replica hosts, their links and clients."""

import random
from contextlib import contextmanager
from itertools import count

import eventlet

from app.consistency.engine.replicas import ReplicaHost, Replicas
from app.consistency.engine.versions import UNWRITTEN, decode
from app.consistency.naive_protocols import NaiveRegister
from app.consistency.quorum import Quorum, Register
from app.harness.operation_recording import OPERATION_ERRORS, recorded_read, recorded_write
from app.zookeeper import client as zk, paths
from tests.conftest import STEADY_SESSION_S, eventually, synced

ALL = (1, 2, 3, 4, 5)
OBJECT = "array"


class FixedOrderRandom(random.Random):
    """A fake random source that makes a register ask the given replicas first."""

    def __init__(self, *first):
        super().__init__()
        self._first = first

    def shuffle(self, x):
        x.sort(key=lambda index: (index not in self._first, index))


class HookedReplicas(Replicas):
    """Real replica access, with a hook before each store and a list of the stores that have returned."""

    def __init__(self, clients):
        super().__init__(OBJECT, list(clients))
        self.before_store = lambda index: None
        self.answered = []

    def store(self, index, data, znode_version, deadline):
        self.before_store(index)
        result = super().store(index, data, znode_version, deadline)
        self.answered.append(index)
        return result


class QuorumParticipants:
    """Five links. Link i carries one session that hosts replica i and one session that accesses it."""

    def __init__(self, place):
        self.place = place
        self.links = {index: place.link() for index in ALL}
        self.askers = {index: place.client(self.links[index], STEADY_SESSION_S) for index in ALL}
        self.sessions = {index: place.client(self.links[index], STEADY_SESSION_S) for index in ALL}
        self.hosts = {
            index: place.started(ReplicaHost(self.sessions[index], index, f"host-{index}")) for index in ALL
        }
        self.observer = place.client()  # inspects and changes znodes, bypassing all links
        self.until_online(*ALL)

    def client_of(self, servers):
        """Return a client that connects only to these servers."""
        return self.place.client(self.place.link(servers), STEADY_SESSION_S)

    def replicas(self):
        return HookedReplicas(self.askers.values())

    def register(self, replicas=None, **options):
        """Return a register that uses the correct quorum protocol."""
        settings = {"timeout_s": 20.0, **options}  # generous, for a busy machine
        return Register(replicas or self.replicas(), Quorum(), **settings)

    def notes(self, replicas=None):
        """Return a register that uses the naive version."""
        return NaiveRegister(replicas or self.replicas(), Quorum(), timeout_s=20.0)

    # -- direct reads, which bypass the protocol ----------------------------------------------------------

    def znodes(self):
        """Return each replica's data and mzxid by index, or None where the znode is missing."""
        observer = synced(self.observer)
        found = {index: zk.get(observer, paths.replica(OBJECT, index), zk.Deadline(20)) for index in ALL}
        return {index: (node[0], node[1].mzxid) if node else None for index, node in found.items()}

    def held(self):
        """Return the versioned value of each existing replica, by index."""
        return {index: decode(node[0]) for index, node in self.znodes().items() if node}

    def values(self):
        """Return the values of replicas 1 to 5."""
        return [held.value for held in self.held().values()]

    def owner(self, index):
        """Return the id of the session that hosts the replica, or None."""
        found = zk.get(synced(self.observer), paths.host(index), zk.Deadline(20))
        return found[1].ephemeralOwner if found else None

    def until_online(self, *indices):
        """Wait until each of these replicas is served by its own host and is reachable."""

        def is_served(index):
            session_id = zk.session_id(self.sessions[index])
            return self.askers[index].connected and session_id is not None and self.owner(index) == session_id

        eventually(lambda: all(map(is_served, indices)), what="all replicas served")

    # -- faults -------------------------------------------------------------------------------------------

    @contextmanager
    def without(self, *indices):
        """Make these replicas unreachable during the block, which is shorter than their sessions."""
        try:
            for index in indices:
                self.links[index].down()
            eventually(lambda: not any(self.askers[index].connected for index in indices))
            yield
        finally:
            self.heal(*indices)
        self.until_online(*indices)

    def dies(self, *indices):
        """Stop these hosts and end their sessions at once. The clients' connections stay healthy."""
        for index in indices:
            self.hosts[index].stop()
            zk.disconnect(self.sessions[index])
        eventually(lambda: all(self.owner(index) is None for index in indices))

    def returns(self, *indices):
        """Restart these hosts, each with a new session."""
        for index in indices:
            self.sessions[index] = self.place.client(self.links[index], STEADY_SESSION_S)
            self.hosts[index] = self.place.started(ReplicaHost(self.sessions[index], index, f"host-{index}"))
        self.until_online(*indices)

    def heal(self, *indices):
        """Heal the links of these replicas, or all links if none is given."""
        for index in indices or ALL:
            self.links[index].heal()


# --- a recorded load ------------------------------------------------------------------------------------


def recording_write_and_read(recorder, name, register):
    """Return two functions that record their operation: one writes a new value, the other reads."""
    numbers = count(1)

    def write():
        value = f"{name}-{next(numbers)}"
        recorded_write(recorder, name, OBJECT, value, lambda: register.write(value.encode()))

    def read():
        recorded_read(recorder, name, OBJECT, lambda: (as_history_value(register.read()), None))

    return write, read


def as_history_value(held):
    """Return a value as a history records it, with None for "never written"."""
    return None if held == UNWRITTEN else held.value.decode()


class Load:
    """Clients that read and write until they are stopped. Every operation is recorded."""

    def __init__(self, registers, recorder):
        self._recorder = recorder
        self._going_on = True
        self._threads = [
            eventlet.spawn(self._client, *recording_write_and_read(recorder, f"client-{number}", register))
            for number, register in enumerate(registers, 1)
        ]

    def _client(self, write, read):
        choose = random.Random()
        while self._going_on:
            try:
                choose.choice((write, read))()
            except OPERATION_ERRORS:
                eventlet.sleep(0.1)  # recorded as refused or unknown
            eventlet.sleep(choose.uniform(0, 0.02))

    def until_done(self, more):
        """Wait until ``more`` further operations have succeeded."""
        goal = self._done() + more
        eventually(lambda: self._done() >= goal, what=f"{more} more operations")

    def stop(self):
        self._going_on = False
        for thread in self._threads:
            thread.wait()

    def _done(self):
        return sum(operation.outcome == "ok" for operation in self._recorder.history().operations)
