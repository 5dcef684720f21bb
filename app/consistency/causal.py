"""This module implements causal consistency and the four session guarantees, with version vectors.

Three replicas each hold a copy of a small key-value store. A replica accepts reads and writes without asking
the others, and sends its writes to them in the background. This is lazy replication, as in Bayou (Terry et
al., PDIS 1994). A client may use another replica for each operation. Start with :class:`Client`.

Each replica numbers the writes that it accepts. A *version vector* stands for a set of writes: (2, 0, 1)
means the first two writes of replica 1, none of replica 2, and the first of replica 3. A replica has the
vector of the writes that it has applied. A client's *read vector* and *write vector* include the writes that
it has read and made, and their dependencies. Each session guarantee makes an operation require one of them:

                        the read vector         the write vector
    a read requires     monotonic reads         read your writes
    a write requires    writes follow reads     monotonic writes

The protocol keeps four invariants. The name in parentheses is the code that enforces each of them.

    1. A replica serves an operation only if it has all writes that the operation requires (``required``,
       ``covers``).
    2. A write carries the vector that it required. These writes are its dependencies, and every replica
       applies them first (``can_apply``; Birman, Schiper & Stephenson, TOCS 1991).
    3. Of two writes to one key, every replica keeps the same one: the last writer wins (``newest``). "Last"
       is decided by a Lamport clock, so a write always wins against its dependencies (``next_write``;
       Lamport, CACM 1978).
    4. A replica stores its new state before it shows that state to anybody. After a restart, it therefore
       has every write that it acknowledged, and it reuses no number (``Replica._store``).

With all four guarantees, the store provides *causal convergence* (Bouajjani et al., POPL 2017). The naive
version is the same code with no guarantee. Its operations require nothing, so its writes have no
dependencies, and a replica applies them as they arrive.

ZooKeeper serves only as the disks and the network. One session for all messages would deliver them in one
order, which would be causal order for free. A replica therefore has a separate session, or *link*, for each
peer. docs/protocols/causal.md explains the protocol and its limits.
"""

import json
import posixpath
from collections.abc import Collection, Mapping
from contextlib import suppress
from functools import partial
from typing import Annotated, Any, Literal, TypeAlias, get_args

from eventlet.event import Event
from eventlet.semaphore import Semaphore
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError
from pydantic import Field

from app.concurrency import Notify
from app.errors import BadSettingError, InDoubt, Malformed, Refused, Unreachable
from app.trace import trace_replica
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler
from app.zookeeper.znode_parsing import Count, Stored

Vector: TypeAlias = tuple[Count, Count, Count]
Guarantee: TypeAlias = Literal[
    "read your writes", "monotonic reads", "monotonic writes", "writes follow reads"
]

REPLICAS = (1, 2, 3)
ZERO: Vector = (0, 0, 0)
ALL_GUARANTEES: tuple[Guarantee, ...] = get_args(Guarantee)
NAIVE: tuple[Guarantee, ...] = ()

# How many of its own writes a replica keeps for its peers. A peer that lacks more gets the whole state.
LOG_LENGTH = 20
# With these limits, a state fits into one znode even after each replica has created MAX_KEYS other keys.
MAX_KEYS = 100
MAX_WRITE_BYTES = 1_000


# --- Decisions: pure functions without I/O ----------------------------------------------------------------


def covers(have: Vector, need: Vector) -> bool:
    """Return whether the writes in ``have`` include all writes in ``need``."""
    return all(mine >= theirs for mine, theirs in zip(have, need, strict=True))


def merge(one: Vector, other: Vector) -> Vector:
    """Return the vector of the writes that are in ``one`` or in ``other``."""
    first, second, third = map(max, one, other, strict=False)
    return first, second, third


def with_entry(vector: Vector, replica: int, count: int) -> Vector:
    """Return ``vector`` with ``count`` as the entry of ``replica``. Replicas are numbered from 1."""
    first, second, third = (count if index == replica else vector[index - 1] for index in REPLICAS)
    return first, second, third


def required(
    operation: Literal["read", "write"],
    read_vector: Vector,
    write_vector: Vector,
    guarantees: Collection[Guarantee],
) -> Vector:
    """Return the writes that a replica must have before it serves a client's operation.

    Args:
        operation: What the client wants to do.
        read_vector: Includes the writes that the client has read, and their dependencies.
        write_vector: Includes the writes that the client has made, and their dependencies.
        guarantees: The session guarantees that are switched on.
    """
    need = ZERO
    if operation == "read" and "read your writes" in guarantees:
        need = merge(need, write_vector)
    if operation == "read" and "monotonic reads" in guarantees:
        need = merge(need, read_vector)
    if operation == "write" and "monotonic writes" in guarantees:
        need = merge(need, write_vector)
    if operation == "write" and "writes follow reads" in guarantees:
        need = merge(need, read_vector)
    return need


def can_apply(applied: Vector, vector: Vector, origin: int) -> bool:
    """Return whether a write is the next one of its origin, and all its dependencies have been applied.

    Args:
        applied: The vector of the replica that has received the write.
        vector: The write's vector.
        origin: The replica that accepted the write.
    """
    is_next = vector[origin - 1] == applied[origin - 1] + 1
    return is_next and covers(applied, with_entry(vector, origin, 0))


class Write(Stored):
    """One write, as the replicas store and exchange it.

    Attributes:
        key: The key that was written.
        value: Its new value.
        origin: The replica that accepted the write.
        vector: The write itself, in the entry of its origin, and its dependencies, in the other entries.
        timestamp: The origin's Lamport clock.
    """

    key: str
    value: str
    origin: Annotated[int, Field(ge=1, le=len(REPLICAS))]
    vector: Vector
    timestamp: Count

    @property
    def number(self) -> int:
        """The write's position among the writes of its origin, from 1."""
        return self.vector[self.origin - 1]

    @property
    def version(self) -> tuple[int, str]:
        """The write's place in the order of all writes. The origin breaks ties between equal timestamps."""
        return self.timestamp, str(self.origin)


class State(Stored):
    """Everything that a replica stores.

    Attributes:
        applied: The writes that the replica has applied.
        values: For each key, the newest of those writes.
        log: The latest writes that this replica accepted itself, oldest first.
    """

    applied: Vector = ZERO
    values: Mapping[str, Write] = {}
    log: tuple[Write, ...] = ()


def newest(held: Write | None, offered: Write) -> Write:
    """Return the write that a replica keeps for a key. The order of arrival does not matter."""
    return offered if held is None or offered.version > held.version else held


def next_write(state: State, origin: int, key: str, value: str, need: Vector) -> Write:
    """Return a new write of the replica ``origin``, whose ``state`` covers the dependencies ``need``."""
    # The write with the greatest timestamp has won its key, so the clock need not be stored separately.
    clock = max((write.timestamp for write in state.values.values()), default=0)
    vector = with_entry(need, origin, state.applied[origin - 1] + 1)
    return Write(key=key, value=value, origin=origin, vector=vector, timestamp=clock + 1)


def must_hold_back(state: State, write: Write) -> bool:
    """Return whether a write has arrived too early. A write that arrives for the second time has not."""
    is_repeated = covers(state.applied, write.vector)
    return not is_repeated and not can_apply(state.applied, write.vector, write.origin)


def apply(state: State, update: Write | State) -> State:
    """Return ``state`` with a write, or with all writes of a peer's state. A repetition changes nothing."""
    if isinstance(update, Write):
        update = State(applied=update.vector, values={update.key: update})
    winners = {key: newest(state.values.get(key), write) for key, write in update.values.items()}
    return State(
        applied=merge(state.applied, update.applied), values={**state.values, **winners}, log=state.log
    )


def accept(state: State, write: Write, log_length: int) -> State:
    """Return ``state`` with a write of its own. The log keeps the last ``log_length`` such writes."""
    return apply(state, write).model_copy(update={"log": (*state.log, write)[-log_length:]})


def next_update(state: State, origin: int, peer_applied: Vector) -> Write | State | None:
    """Return what the replica ``origin`` sends next to a peer, or None if the peer has all its writes.

    That is the first write that the peer lacks. If this write has left the log, it is the whole state, which
    includes the dependencies of all its writes.
    """
    wanted = peer_applied[origin - 1] + 1
    if wanted > state.applied[origin - 1]:
        return None
    whole = State(applied=state.applied, values=state.values)
    return next((write for write in state.log if write.number == wanted), whole)


# --- The client: two vectors that move with it from replica to replica ------------------------------------


class Client:
    """One user's session with the store. It performs one operation at a time, at any replica.

    Example:
        With two started instances of :class:`Replica`::

            client = Client()
            client.write(first, "password", "tulip")
            print(client.read(second, "password").value)  # waits until the second replica has "tulip"

    Args:
        guarantees: The guarantees to switch on: ``ALL_GUARANTEES``, ``NAIVE``, or some of the names in
            ``ALL_GUARANTEES``.
        wait_s: How long a replica that is behind may wait for the missing writes, in seconds.

    Attributes:
        read_vector: The writes that this client has read, with their dependencies.
        write_vector: The writes that this client has made, with their dependencies.

    Raises:
        BadSettingError: A guarantee is unknown.
    """

    def __init__(self, guarantees: Collection[Guarantee] = ALL_GUARANTEES, *, wait_s: float = 2.0) -> None:
        if unknown := set(guarantees) - set(ALL_GUARANTEES):
            raise BadSettingError(
                f"{min(unknown)!r} is not a session guarantee: use {', '.join(ALL_GUARANTEES)}"
            )
        self.guarantees = guarantees
        self.wait_s = wait_s
        self.read_vector = ZERO
        self.write_vector = ZERO

    def requires(self, operation: Literal["read", "write"]) -> Vector:
        """Return the writes that a replica must have to serve this client's next read or write."""
        return required(operation, self.read_vector, self.write_vector, self.guarantees)

    def read(self, replica: Replica, key: str) -> Write | None:
        """Return the newest write to ``key`` that ``replica`` has, or None if it has none.

        Raises:
            Refused: The replica is down, or it is still behind this client after ``wait_s``.
        """
        write = replica.read(key, self.requires("read"), self.wait_s)
        if write is not None:
            self.read_vector = merge(self.read_vector, write.vector)
        return write

    def write(self, replica: Replica, key: str, value: str) -> Write:
        """Store ``value`` under ``key`` at ``replica``, and return the write. The peers get it later.

        Raises:
            Refused: The replica is down or still behind this client, or the write exceeds a limit, or
                its key or value is not text.
            InDoubt: The replica's disk did not reply. The write may still appear, at all replicas or at
                none. The guarantees do not cover it, unless this client reads it.
        """
        write = replica.write(key, value, self.requires("write"), self.wait_s)
        self.write_vector = merge(self.write_vector, write.vector)
        return write


# --- The replica: one znode for its state, and an inbox with room for one message from each peer ----------


_CANNOT_LOAD: tuple[type[Exception], ...] = (*zk.NO_REPLY, Malformed)


class Behind(Refused):
    """The replica lacks writes that the operation requires. Try again later, or use another replica."""


class Message(Stored):
    """The data of a znode in an inbox.

    Attributes:
        update: One write of the sender, or the sender's whole state.
    """

    update: Write | State


def create_store(client: KazooClient, store: str) -> None:
    """Create the znodes of three empty replicas. An existing store with this name is left unchanged.

    A replica whose znode was lost is not created again, because it would reuse the numbers of its writes.

    Raises:
        Unreachable: ZooKeeper did not reply. It is safe to call this function again.
    """
    deadline = zk.Deadline(zk.STEP_S)

    def create() -> None:
        transaction = client.transaction()
        for index in REPLICAS:
            transaction.create(paths.store_replica(store, index))
            transaction.create(paths.inbox(store, index))
        zk.commit(transaction, deadline)

    zk.ensure(client, (posixpath.dirname(paths.store_replica(store, 1)),), deadline)
    try:
        zk.retry_until_reply(client, create, deadline)
    except zk.TransactionFailed as rejected:
        if not isinstance(rejected.cause, NodeExistsError):
            raise rejected.cause from None
    except zk.NO_REPLY as error:
        raise Unreachable(f"it is unknown whether the store {store!r} was created: try again") from error


class Replica:
    """One replica of a store. Call :meth:`start`, and then use it through a :class:`Client`.

    To restart a replica, create a new instance with the same store and index.

    Args:
        store: The name that was given to :func:`create_store`.
        index: The replica's number: 1, 2 or 3.
        disk: The session through which the replica uses its own znodes.
        links: For the number of each peer, the session through which the replica sends to that peer.
        log_length: How many of its own writes the replica keeps for its peers.
        on_change: Called after ``state`` or ``held_back`` has changed. It must return quickly.

    Attributes:
        store: The name of the store.
        index: The replica's number.
        state: What the replica has applied and stored.
        held_back: The writes that have arrived before their dependencies, at most one from each peer.

    Raises:
        BadSettingError: The numbers of the replica and its peers are not 1, 2 and 3, or the log is too short.
    """

    def __init__(
        self,
        store: str,
        index: int,
        disk: KazooClient,
        links: Mapping[int, KazooClient],
        *,
        log_length: int = LOG_LENGTH,
        on_change: Notify = lambda: None,
    ) -> None:
        if sorted([index, *links]) != list(REPLICAS):
            raise BadSettingError(f"replica {index} has links to {list(links)}: use each of 1, 2 and 3 once")
        if log_length < 1:
            raise BadSettingError(f"log_length={log_length} is too short: choose at least 1")
        self.index = index
        self.state = State()
        self.held_back: list[Write] = []
        self.store = store
        self._path = paths.store_replica(store, index)
        self._disk = disk
        self._log_length = log_length
        self._on_change = on_change
        self._is_up = False
        self._znode_version: int | None = None  # None while the znode may differ from self.state
        self._lock = Semaphore()  # one change of the state at a time
        self._changed: Any = Event()
        self._receiver = Reconciler(
            disk, f"replica {index}: receive", self._receive, not_now=(*zk.NO_REPLY, zk.TransactionFailed)
        )
        self._senders = {
            peer: Reconciler(link, f"replica {index}: send to {peer}", partial(self._send, peer, link))
            for peer, link in links.items()
        }

    def start(self) -> None:
        """Load the state and exchange writes, both in the background. Operations wait for the state."""
        for loop in (self._receiver, *self._senders.values()):
            loop.start()

    def stop(self) -> None:
        """Stop serving and exchanging writes. The sessions stay open, because they belong to the caller."""
        for loop in (self._receiver, *self._senders.values()):
            loop.stop()
        self._is_up = False

    def read(self, key: str, need: Vector, wait_s: float) -> Write | None:
        """Serve :meth:`Client.read` from memory, as soon as this replica has the writes in ``need``."""
        self.wait_for(need, wait_s)
        return self.state.values.get(key)

    def write(self, key: str, value: str, need: Vector, wait_s: float) -> Write:
        """Serve :meth:`Client.write`, as soon as this replica has the writes in ``need``."""
        _check_texts(key, value)
        self.wait_for(need, wait_s)
        deadline = zk.Deadline(zk.STEP_S)
        with self._lock:
            try:
                self._load_if_unsure(deadline)
            except _CANNOT_LOAD as error:
                raise Refused(f"replica {self.index} cannot read its disk: use another replica") from error
            self.wait_for(need, 0)  # the replica may have been stopped in the meantime
            if key not in self.state.values and len(self.state.values) >= MAX_KEYS:
                raise Refused(f"the store is full: write to one of its {len(self.state.values)} keys")
            if not zk.wait_connected(self._disk, deadline) or deadline.passed:
                raise Refused(f"replica {self.index} cannot reach its disk: use another replica")
            write = next_write(self.state, self.index, key, value, need)
            try:
                self._store(accept(self.state, write, self._log_length), deadline)
            except zk.TransactionFailed as error:
                raise Refused(f"another process has changed replica {self.index}: try again") from error
            except zk.NO_REPLY as error:
                problem = f"it is unknown whether replica {self.index} has stored the write"
                raise InDoubt(f"{problem}: the write may still appear", ask_again=write) from error
        self._wake_senders()
        return write

    def wait_for(self, need: Vector, wait_s: float) -> None:
        """Wait for at most ``wait_s`` seconds until this replica has the writes in ``need``.

        Raises:
            Behind: The replica still lacks some of the writes.
            Refused: The replica is down.
        """
        deadline = zk.Deadline(wait_s)
        while not (self._is_up and covers(self.state.applied, need)):
            if deadline.passed and not self._is_up:
                problem = f"replica {self.index} is down, or cannot load the store {self.store!r}"
                raise Refused(f"{problem}: use another replica, or call create_store for a new store")
            if deadline.passed:
                problem = f"replica {self.index} has {self.state.applied}, but the client requires {need}"
                raise Behind(f"{problem}: try again later, or use another replica")
            self._changed.wait(deadline.left_s)

    # -- Exchanging writes --

    def _send(self, peer: int, link: KazooClient) -> None:
        """Put the next update into a peer's inbox, as soon as the peer has taken the previous one."""
        deadline, wake = zk.Deadline(zk.STEP_S), self._senders[peer].wake
        slot = paths.inbox_slot(self.store, peer, self.index)
        if not self.state.log or zk.wait(link.exists_async(slot, watch=wake), deadline):
            return
        peer_state, _ = _read_state(link, paths.store_replica(self.store, peer), deadline)
        update = next_update(self.state, self.index, peer_state.applied)
        if update is not None:
            with suppress(NodeExistsError):  # an earlier attempt, which got no reply, has arrived after all
                zk.wait(link.create_async(slot, Message(update=update).to_bytes()), deadline)

    def _receive(self) -> None:
        """Apply the updates in the inbox, except the writes that must be held back.

        Applying an update deletes its znode. That triggers the watch, so the next pass tries the others.
        """
        deadline, inbox = zk.Deadline(zk.STEP_S), paths.inbox(self.store, self.index)
        with self._lock:
            self._load_if_unsure(deadline)
            self._is_up = True  # only here, because stop() ends this loop but not a write in progress
        for name in sorted(zk.wait(self._disk.get_children_async(inbox, self._receiver.wake), deadline)):
            slot = paths.child_path(inbox, name)
            update = Message.from_bytes(zk.wait(self._disk.get_async(slot), deadline)[0]).update
            with self._lock:
                self._load_if_unsure(deadline)
                if isinstance(update, State) or not must_hold_back(self.state, update):
                    self._store(apply(self.state, update), deadline, delete=slot)
                elif update not in self.held_back:
                    self.held_back.append(update)
                    trace_replica(self)
                    self._on_change()

    def _wake_senders(self) -> None:
        for sender in self._senders.values():
            sender.wake()

    # -- The disk. The caller holds the lock. --

    def _store(self, state: State, deadline: zk.Deadline, delete: str | None = None) -> None:
        """Store a new state, and only then show it. ``delete`` is a znode to delete in the same step."""
        transaction = self._disk.transaction()
        transaction.set_data(self._path, state.to_bytes(), version=self._znode_version)
        if delete is not None:
            transaction.delete(delete)
        self._znode_version = None
        try:
            self._znode_version = zk.commit(transaction, deadline)[0].version
        finally:
            if self._znode_version is None:
                self._receiver.wake()  # its next pass finds out what the znode holds
        self._show(state)

    def _load_if_unsure(self, deadline: zk.Deadline) -> None:
        """Load the state after a start, and after a change whose outcome is unknown.

        Such a change may still be on its way. Storing the state again raises the znode's version, so the
        change can no longer succeed. The conditional set also fails if a server returned an old state.
        """
        while self._znode_version is None:
            state, version = _read_state(self._disk, self._path, deadline)
            with suppress(BadVersionError):
                stored = self._disk.set_async(self._path, state.to_bytes(), version)
                self._znode_version = zk.wait(stored, deadline).version
                self._show(state)
                self._wake_senders()

    def _show(self, state: State) -> None:
        self.state = state
        self.held_back = [write for write in self.held_back if not covers(state.applied, write.vector)]
        trace_replica(self)
        self._on_change()
        changed, self._changed = self._changed, Event()
        changed.send()


def _check_texts(key: str, value: str) -> None:
    """Raise ``Refused`` unless a key and a value can be stored."""
    try:
        for text in (key, value):
            str.encode(text)
    except (TypeError, UnicodeError) as error:
        raise Refused("the key and the value must be valid text: convert them to str") from error
    if len(json.dumps([key, value])) > MAX_WRITE_BYTES:
        raise Refused(f"the key and the value exceed {MAX_WRITE_BYTES:,} bytes of JSON: shorten them")


def _read_state(client: KazooClient, path: str, deadline: zk.Deadline) -> tuple[State, int]:
    """Return the state in a replica's znode, and the znode's version. A new znode has no data."""
    found = zk.get(client, path, deadline)
    if found is None:
        raise Malformed(f"{path} does not exist: the replica is lost, or create_store was never called")
    data, stat = found
    return State.from_bytes(data) if data else State(), stat.version
