"""The systems of the matrix: what each of its rows is about.

A system has sessions and links of its own. A key is what a client reads or writes:
most systems have one for each act, which ``begin`` names; of a primary-backup pair each transaction is one.
An operation without a result raises one of NOT_A_RESULT. ``victims`` says who is harmed here where some
replicas are, and ``maimed`` who, where the writer is left a way to some alone.
"""

import os
import random
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import chain, count
from pathlib import Path
from types import SimpleNamespace
from typing import Any, TypeAlias

from eventlet import tpool
from kazoo.exceptions import BadVersionError

from app.checker.history import Value, Version
from app.cluster.guest_actor import Actor
from app.cluster.member import Member
from app.consistency.as_in_the_notes import NotesRegister
from app.consistency.engine.disk import Disk, sha256
from app.consistency.engine.replicas import ReplicaHost, Replicas
from app.consistency.engine.versions import Versioned
from app.consistency.eventual import ConfigReplica, publish
from app.consistency.primary_backup import Primary
from app.consistency.quorum import Quorum, Register, newest
from app.demo.client_links import WriteProgress
from app.demo.faults import Moment
from app.demo.nemesis import Moments
from app.demo.register_client import found, stored
from app.errors import NoBackup, Refused, Unreachable
from app.zookeeper import client as zk, paths
from app.zookeeper.link import Link
from app.zookeeper.surroundings import around
from proof.common.patience import until
from proof.matrix.schedule import CLIENTS, REPLICAS, WRITER

# A host or a member that is silent this long is dead; the clients' sessions outlive every fault.
HOST_SESSION_S = 3.0
CLIENT_SESSION_S = 10.0
# The longest that one operation may take before its caller is in doubt.
OPERATION_S = 1.0
STEP_S = 20.0


@dataclass(frozen=True, slots=True)
class Place:
    """Where a system lives."""

    follower: str  # the server that will be cut off from its leader
    others: str  # all other servers
    chroot: str  # its own root, prepared
    folder: Path  # for its participants' disks
    seed: int  # of what its clients choose

    def home(self, client: str) -> str:
        """The servers of a client: carol's is the one that will be cut off."""
        return self.follower if client == "carol" else self.others

    def session(self, link: Link) -> Any:
        """A client's, over that link."""
        return zk.connect(
            link.hosts, chroot=self.chroot, session_timeout_s=CLIENT_SESSION_S, deadline_s=STEP_S
        )


# By name: all that is cut, crashed and healed with it.
Victims: TypeAlias = Mapping[str, Sequence[Any]]


class OneKey:
    """Each act has one key, for all clients."""

    _key = ""

    def begin(self, act: str) -> None:
        self._key = act

    def key_to_write(self, client: str) -> str:
        return self._key

    key_to_read = key_to_write


class ByClient(OneKey):
    """One way for each client, an actor or a link; harmed is one each: replica i stands for client i."""

    def __init__(self, place: Place) -> None:
        self._place = place
        self._ways: dict[str, Any] = {}
        self._sessions: dict[str, Any] = {}

    def victims(self, replicas: Sequence[int]) -> Victims:
        return {CLIENTS[one - 1]: [self._ways[CLIENTS[one - 1]]] for one in replicas if one <= len(CLIENTS)}

    def maimed(self, kept: Sequence[int]) -> Victims:
        return {WRITER: [self._ways[WRITER]]}

    def close(self) -> None:
        for session in self._sessions.values():
            zk.disconnect(session)
        for way in self._ways.values():
            way.close()


class WatchedConfig(ByClient):
    """A configuration carried by DataWatch: a pod for each client, which reads its own pod's copy.

    The parameters of an act are keys of the configuration.
    """

    def open(self) -> None:
        for client in CLIENTS:
            home, roles = self._place.home(client), partial(self._roles, client)
            self._ways[client] = Actor(home, self._place.chroot, HOST_SESSION_S, roles)
            self._ways[client].start()
        publish(self._sessions[WRITER], {}, timeout_s=STEP_S)

    def _roles(self, client: str, session: Any) -> list[ConfigReplica]:
        self._sessions[client] = session
        return [ConfigReplica(session, f"pod-{client}")]

    def write(self, client: str, key: str, value: str) -> Version | None:
        if not self._ways[client].alive:
            raise Refused("its pod is down: nothing was sent")
        return publish(self._sessions[client], {key: value}, timeout_s=OPERATION_S).mzxid, ""

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        pod = self._ways[client]
        copy = pod.roles[0].copy if pod.alive else None
        if copy is None or copy.value is None:
            raise Refused("its pod is down, or has no copy yet")
        return copy.value.get(key), (copy.mzxid, "")


class Plain(ByClient):
    """One znode on ZooKeeper itself, whose servers are the replicas.

    Writes set it whatever is there; a read is a get from the client's own server. Here a "cut replica" is a
    client that is cut off from its server, and a "crashed" one a connection that breaks: a server's own
    faults are the matrix's to make.
    """

    def open(self) -> None:
        for client in CLIENTS:
            self._ways[client] = around().link(self._place.home(client))
            self._sessions[client] = self._place.session(self._ways[client])

    def begin(self, act: str) -> None:
        super().begin(act)
        zk.ensure(self._sessions[WRITER], (f"/{act}",), zk.Deadline(STEP_S))

    def write(self, client: str, key: str, value: str) -> Version | None:
        done = self._sessions[client].set_async(f"/{key}", value.encode())
        return zk.wait(done, zk.Deadline(OPERATION_S)).mzxid, ""

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        return self._get(client, key, zk.Deadline(OPERATION_S))[:2]

    def _get(self, client: str, key: str, deadline: zk.Deadline) -> tuple[Value, Version | None, int]:
        """The value, when it was written, and the znode's version."""
        data, stat = zk.wait(self._sessions[client].get_async(f"/{key}"), deadline)
        return data.decode() or None, (stat.mzxid, ""), stat.version


class Synced(Plain):
    """The same, with a sync before each get: the server catches up with its leader first."""

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        deadline = zk.Deadline(OPERATION_S)
        zk.wait(self._sessions[client].sync_async(f"/{key}"), deadline)
        return self._get(client, key, deadline)[:2]


class Checked(Plain):
    """A write replaces what its writer has seen, and nothing else; a read is checked by the leader."""

    def write(self, client: str, key: str, value: str) -> Version | None:
        deadline = zk.Deadline(OPERATION_S)
        while True:
            seen = self._get(client, key, deadline)[2]
            with suppress(BadVersionError):  # another writer was first; ours did not happen
                done = self._sessions[client].set_async(f"/{key}", value.encode(), version=seen)
                return zk.wait(done, deadline).mzxid, ""

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        deadline = zk.Deadline(OPERATION_S)
        while True:
            value, version, seen = self._get(client, key, deadline)
            check = self._sessions[client].transaction()
            check.check(f"/{key}", seen)
            with suppress(zk.TransactionFailed):  # it was old, or has changed meanwhile
                zk.commit(check, deadline)
                return value, version


# -- primary-backup among three members; each transaction is a key of its own, written once --
#
# node-1 lives at the follower that will be cut off, and leads in the beginning. A client asks the member that
# believes to lead, so now and then a deposed one.

_MEMBERS = 3
# node-1's session: it runs out well before its server notices, after three seconds, that it is alone.
_SHORT_SESSION_S = 1.0
# A reader asks for one of this many last transactions: old ones are settled.
_RECENT = 4


class ThroughPrimary:
    """Writes and reads go through the primary."""

    def __init__(self, place: Place, homes: Sequence[tuple[str, float]] = ()) -> None:
        """``homes``: the servers of each member, and its session's timeout."""
        self._place = place
        self._choose = random.Random(place.seed)
        self._disks: list[Any] = [os] * _MEMBERS  # the calls by which each keeps its copies
        elsewhere = place.others, HOST_SESSION_S
        homes = homes or ((place.follower, _SHORT_SESSION_S), *[elsewhere] * (_MEMBERS - 1))
        self._actors = [
            Actor(hosts, place.chroot, session_s, partial(self._roles, number))
            for number, (hosts, session_s) in enumerate(homes, 1)
        ]
        self.payloads: dict[str, str] = {}  # of transactions that may still be asked for
        self._numbers = count(1)
        self._recent: deque[str] = deque(maxlen=_RECENT)
        self._act = ""

    def _roles(self, number: int, client: Any) -> list[Member]:
        return [Member(client, f"node-{number}", self._disk(number), ack_timeout_s=OPERATION_S)]

    def _disk(self, number: int) -> Disk:
        return Disk(self._place.folder / f"node-{number}", self._disks[number - 1])

    def open(self) -> None:
        for actor in self._actors:
            actor.start()
            until(self._leading, STEP_S, otherwise=Unreachable("no member leads"))
        if not self.stands(STEP_S):
            raise Unreachable("the member that leads has no backup")

    def stands(self, for_s: float) -> bool:
        """Wait this long until a primary leads and a backup is recorded; says whether it is so."""
        return until(lambda: any(primary.epoch.backup for primary in self._leading()), for_s, 0.1)

    def begin(self, act: str) -> None:
        self._act = act
        self._recent.clear()

    def key_to_write(self, client: str) -> str:
        key = f"{self._act}/order-{next(self._numbers)}"
        self.payloads[key] = ""
        self._recent.append(key)
        return key

    def key_to_read(self, client: str) -> str:
        if not self._recent:
            raise Refused("nothing has been written yet")
        return self._choose.choice(self._recent)

    def write(self, client: str, key: str, value: str) -> Version | None:
        self._submit(self._primary(), key, value)
        return None

    def _submit(self, primary: Primary, key: str, value: str) -> None:
        self.payloads[key] = value
        primary.submit(self._job(key), value.encode())

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        return self._read(self._primary(), key), None

    def _read(self, primary: Primary, key: str) -> str | None:
        payload = primary.read(self._job(key))
        return None if payload is None else payload.decode()

    @staticmethod
    def _job(key: str) -> str:
        """The transaction's id: keys are unique in a row, and a row has a root of its own."""
        return key.replace("/", "-")

    # -- roles --

    def _members(self) -> list[tuple[int, Member]]:
        """(number, member) of those that live."""
        return [
            (number, role)
            for number, actor in enumerate(self._actors, 1)
            if actor.alive and actor.roles and isinstance(role := actor.roles[0], Member)
        ]

    def _leading(self) -> list[Primary]:
        return list(self._primaries().values())

    def _primaries(self) -> dict[int, Primary]:
        """By the number of the member, and so of its server."""
        return {number: member.primary for number, member in self._members() if member.primary}

    def _primary(self) -> Primary:
        """One of the members that believe to lead."""
        if not (leading := self._leading()):
            raise NoBackup("no member leads at the moment: nothing was written")
        return self._choose.choice(leading)

    def _backing_up(self) -> list[int]:
        return [number for number, member in self._members() if member.backup]

    # -- faults: to one member at a time, as that is what the protocol survives --

    def victims(self, replicas: Sequence[int]) -> Victims:
        return self.bodies(replicas[0] % _MEMBERS + 1)

    def maimed(self, kept: Sequence[int]) -> Victims:
        """The primary loses its backup, if it has one."""
        return self.bodies(*self._backing_up()[:1])

    def bodies(self, *numbers: int) -> Victims:
        return {f"node-{number}": [self._actors[number - 1]] for number in numbers}

    def close(self) -> None:
        for actor in self._actors:
            actor.close()


class BackupsCopy(ThroughPrimary):
    """Writes go through the primary; a read is of the disk of the member that believes to back up."""

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        if not (backups := self._backing_up()):
            raise Refused("no member backs up at the moment")
        disk = self._disk(self._choose.choice(backups))
        payload = tpool.execute(disk.load, self._job(key), sha256(self.payloads[key].encode()))
        return (None if payload is None else payload.decode()), None


# -- four quorum protocols over the same five replicas: the notes', R+W <= N, without write-back, and whole --
#
# Each replica's host is a participant that can be cut off or die. Clients reach the replicas from three
# sites, each with a link of its own to each host: the writer's, that of the follower which will be cut off,
# and the others'. "Maimed", the writer is cut off in the middle of its next write: when it has the answers
# that give its version, and before any replica has the value.


class WithoutWriteBack(Register):
    """A regular register (Lamport 1986): a read that meets a write half done makes nothing of it."""

    def read(self) -> Versioned:
        """The newest of R replies, wherever it is held. Raises TooFewReplicas."""
        seen = self._query(self._quorum.r, zk.Deadline(self._timeout_s))
        return newest(answer.held for answer in seen.values())


class Registers(OneKey):
    """Hosts, three sites, one register for each client."""

    def __init__(
        self,
        place: Place,
        protocol: type[Register] | type[NotesRegister] = Register,
        quorum: Quorum | None = None,
        root: str = "",  # above the objects, where others serve the replicas: then there are no hosts here
    ) -> None:
        quorum = quorum or Quorum()
        self._place = place
        self._root = root
        self._register = partial(protocol, quorum=quorum)
        self._asks_first = protocol is not NotesRegister
        self._hosts = [
            Actor(place.others, place.chroot, HOST_SESSION_S, partial(_host, index))
            for index in range(1, REPLICAS + 1)
            if not root
        ]
        self._links: dict[str, list[Link]] = {}
        self._sessions: dict[str, list[Any]] = {}
        self._registers: dict[tuple[str, str], Register] = {}
        self._moments = Moments()
        self._progress = WriteProgress(self._moments, max(quorum.r, quorum.w))

    def open(self) -> None:
        for host in self._hosts:
            host.start()
        for client in CLIENTS:
            if (site := self._site(client)) not in self._links:
                self._links[site] = [around().link(self._place.home(client)) for _ in range(REPLICAS)]
                self._sessions[site] = [self._place.session(link) for link in self._links[site]]
        hosts = partial(self._sessions[WRITER][0].get_children_async, paths.HOSTS)
        late = Unreachable(f"not all hosts are there after {STEP_S:g} s")
        until(lambda: len(zk.wait(hosts(), zk.Deadline(STEP_S))) == REPLICAS, STEP_S, otherwise=late)

    def begin(self, act: str) -> None:
        # No operation of the clients', so it may take longer than one of theirs.
        self._register(self._replicas(act, WRITER), timeout_s=STEP_S).create()
        for client in CLIENTS:
            replicas = self._replicas(act, client)
            watched: dict[str, Any] = {"on_answer": self._progress.on_answer} if client == WRITER else {}
            self._registers[client, act] = self._register(replicas, timeout_s=OPERATION_S, **watched)
        super().begin(act)

    def write(self, client: str, key: str, value: str) -> Version | None:
        if client == WRITER:
            self._progress.begins()
        return stored(self._registers[client, key], value)

    def read(self, client: str, key: str) -> tuple[Value, Version | None]:
        return found(self._registers[client, key])

    # -- faults --

    def victims(self, replicas: Sequence[int]) -> Victims:
        """All ways to them, and their hosts; in a chaos run those are others', and stay as they are."""
        return {
            f"replica-{one}": [
                *(links[one - 1] for links in self._links.values()),
                *self._hosts[one - 1 : one],
            ]
            for one in replicas
        }

    def maimed(self, kept: Sequence[int]) -> Victims:
        """The writer's ways to the others, from its next question on; the notes' protocol asks none."""
        moment = Moment.VERSION_KNOWN if self._asks_first else None
        lies_in_wait = SimpleNamespace(cut=partial(self._moments.wait, moment), heal=lambda: None)
        others = [link for replica, link in enumerate(self._links[WRITER], 1) if replica not in kept]
        return {f"way of {WRITER}": [lies_in_wait, *others]}

    def close(self) -> None:
        for register in self._registers.values():
            register.close()
        for host in self._hosts:
            host.close()
        for session in chain(*self._sessions.values()):
            zk.disconnect(session)
        for link in chain(*self._links.values()):
            link.close()

    @staticmethod
    def _site(client: str) -> str:
        """The links that a client uses: the writer has its own, and so has the client at the follower."""
        return client if client in (WRITER, "carol") else "bob"

    def _replicas(self, object_id: str, client: str) -> Replicas:
        return Replicas(object_id, self._sessions[self._site(client)], self._root)


def _host(index: int, client: Any) -> list[ReplicaHost]:
    return [ReplicaHost(client, index, f"host-{index}")]


System: TypeAlias = WatchedConfig | Plain | ThroughPrimary | Registers
# By the names of the mechanisms.
SYSTEMS: dict[str, Callable[[Place], System]] = {
    "datawatch": WatchedConfig,
    "follower": Plain,
    "sync": Synced,
    "conditional": Checked,
    "backup-copy": BackupsCopy,
    "primary": ThroughPrimary,
    "notes-quorum": partial(Registers, protocol=NotesRegister),
    "small-quorums": partial(Registers, quorum=Quorum(n=REPLICAS, w=2, r=2, weak=True)),
    "no-write-back": partial(Registers, protocol=WithoutWriteBack),
    "quorum": Registers,
}
