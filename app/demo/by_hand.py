"""The notes' functions, called by hand: from a prompt, a script or a watch, on a ZooKeeper that may be empty.

Between two calls nothing of ours runs there, so a session would expire. Therefore each call opens what it
needs, and ends it: a session, and where nobody takes part yet, the participants. What they stored stays.
"""

import os
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any

from eventlet import tpool
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler

from app.cluster.election import prepare
from app.cluster.member import Member
from app.consistency.engine.disk import Disk
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.replicas import Replicas
from app.consistency.primary_backup import Backup, Primary
from app.consistency.quorum import Quorum, Register
from app.demo.pods import RemotePrimary
from app.demo.waiting import Waiting
from app.errors import Refused
from app.settings import Settings
from app.system import IS_POSIX
from app.zookeeper import client as zk, paths

_SESSION_S = 10.0
_READY_S = 20.0  # an election takes a tenth of a second, and a few seconds after a call that was killed
_BY_HAND = b"by hand"


@contextmanager
def session(given: Any = None) -> Iterator[Any]:
    """A client for one call, with all roots there: to the servers of ``given``, or to those of ``ZK_HOSTS``.

    kazoo's usual clients live in threads and ours in green ones: so such a client lends its address alone.
    One of ours is taken as it is. Raises Unreachable.
    """
    threaded = isinstance(given, KazooClient) and not isinstance(given.handler, SequentialEventletHandler)
    if given is not None and not threaded:
        yield given
        return
    if given is None:
        hosts, chroot = Settings.from_environment(os.environ).zk_hosts, ""
    else:
        hosts, chroot = ",".join(f"{host}:{port}" for host, port in given.hosts), given.chroot
    with zk.session(hosts, chroot=chroot, session_timeout_s=_SESSION_S) as client:
        prepare(client, zk.Deadline(zk.CONNECT_DEADLINE_S))
        yield client


@contextmanager
def register(object_id: str, client: Any, quorum: Quorum) -> Iterator[Register]:
    """The object's register. ``client``: as :func:`session`, or a list of N, one for each replica.

    Where no replica has a host, as in an empty ZooKeeper, this call hosts them all until it ends.
    """
    if isinstance(client, list):
        with closing(Register(Replicas(object_id, client), quorum)) as found:
            yield found
        return
    with session(client) as own:
        if own is not client and not _names(own, paths.HOSTS):
            hosting = own.transaction()
            for index in range(1, quorum.n + 1):
                hosting.create(paths.host(index), _BY_HAND, ephemeral=True)
            with suppress(zk.TransactionFailed):  # somebody hosts them by now
                zk.commit(hosting, zk.Deadline(zk.STEP_S))
        replicas = Replicas(object_id, [own] * quorum.n)
        with closing(Register(replicas, quorum, timeout_s=_READY_S)) as found:  # a person waits, too
            yield found


@contextmanager
def primary(client: Any) -> Iterator[Primary | RemotePrimary]:
    """``client``, if it is a primary. Else one for this call, with a backup; each has its :func:`disk`.

    Raises Refused where others stand for election: their master takes uploads, and no calls from here.
    """
    if isinstance(client, Primary | RemotePrimary):
        yield client
        return
    with ExitStack() as stack:
        stack.enter_context(_disks_at_once())
        sessions = [stack.enter_context(session(client)) for _ in range(2)]
        if others := _names(sessions[0], paths.ELECTION):
            leads = others[0].partition("~")[0]
            raise Refused(f"{leads} is at work here: upload to its page, or name another ZooKeeper")
        first, second = (Member(own, f"node-{i}", disk(f"node-{i}")) for i, own in enumerate(sessions, 1))

        def is_ready() -> bool:
            """With a backup, when there can be one."""
            return first.primary is not None and (member is first or first.primary.epoch.backup is not None)

        for member in (first, second):
            stack.callback(member.stop)
            member.start()
            if not Waiting().until(is_ready, _READY_S):
                raise Refused("no pair was ready in time: nothing was written; try again")
        assert first.primary is not None
        yield first.primary


@contextmanager
def backup(client: Any) -> Iterator[Backup | None]:
    """``client``, if it is a backup. Else one for this call; None where a pair is at work: it has its own."""
    if isinstance(client, Backup):
        yield client
        return
    with _disks_at_once(), session(client) as own:
        if _names(own, paths.ELECTION):
            yield None
            return
        found = zk.get(own, paths.EPOCH, zk.Deadline(zk.STEP_S))
        assert found is not None  # session() has made it
        one = Backup(own, disk("backup"), Epoch.from_znode(found[0], found[1].version), "backup")
        yield one
        one.wait()


def disk(name: str) -> Disk:
    """A participant's own disk, for all calls by hand: a folder of this user's that no call removes."""
    user = os.getuid() if IS_POSIX else "own"  # Windows has a folder for each user
    folder = Path(tempfile.gettempdir()) / f"k8s-zk-by-hand-{user}"
    folder.mkdir(mode=0o700, exist_ok=True)
    return Disk(folder / name)


@contextmanager
def _disks_at_once() -> Iterator[None]:
    """Let ``tpool`` write in the thread that asks: its answers reach one thread alone, maybe not this."""
    here = tpool.threading.current_thread()  # as tpool knows it: its module is a copy
    tpool._threads.append(here)  # noqa: SLF001 (its own way to tell who needs no thread)
    try:
        yield
    finally:
        tpool._threads.remove(here)  # noqa: SLF001


def _names(client: Any, root: str) -> list[str]:
    client.sync_async(root)  # what the caller has seen must be seen here, too: servers lag behind each other
    return list(zk.wait(client.get_children_async(root), zk.Deadline(zk.STEP_S)))
