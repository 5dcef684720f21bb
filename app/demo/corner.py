"""One run's own corner of ZooKeeper: ``/demos/<run>``, with everything below it, and gone with it.

Runs of any demos at the same time disturb neither each other nor a live worker: each works in a chroot. A
run holds an ephemeral ``owner`` and touches its root now and then; roots that have been ownerless for a
minute (a killed run's) are swept by the next run.
"""

import logging
import uuid
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import eventlet
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError, NoNodeError, NotEmptyError

from app.demo.waiting import PATIENCE_S
from app.errors import ServerPolicyError, Unreachable
from app.zookeeper import client as zk, paths
from app.zookeeper.connection import Silence

log = logging.getLogger(__name__)

# A run without an owner for this long is dead: its session is over, and it hasn't come back with a new one.
ORPHANED_AFTER_S = 60.0
_HEARTBEAT_S = 10.0
_REMOVAL_S = 15.0


class Run:
    """A root of its own under ``/demos``, from :meth:`open` to :meth:`close`."""

    def __init__(self, client: KazooClient, name: str, cast: Sequence[str] = ()) -> None:
        self._client = client  # without a chroot, on no link
        self._cast = tuple(cast)  # the workers that are invited to take part
        self.id = f"{name}-{uuid.uuid4().hex[:8]}"
        self.chroot = paths.run(self.id)
        self._heart: Any = None
        self._silence = Silence(client)

    def open(self) -> None:
        """Create the root, and sweep what killed runs have left. Raises Unreachable."""
        try:
            self._make_root(zk.Deadline(PATIENCE_S))
            zk.insist(self._client, self._hold, zk.Deadline(PATIENCE_S))
            self._silence.start()
            self._heart = eventlet.spawn(self._beat)
            zk.insist(self._client, lambda: sweep(self._client, self.chroot), zk.Deadline(PATIENCE_S))
        except zk.NO_REPLY as error:
            message = "ZooKeeper stopped answering while the run was being prepared; try again"
            raise Unreachable(message) from error

    def _make_root(self, deadline: zk.Deadline) -> None:
        """The root and all invitations at once: so a worker that sees a new run needs one look, no watch."""
        if not self._cast:
            zk.ensure(self._client, (self.chroot,), deadline)
            return
        zk.ensure(self._client, (paths.DEMOS,), deadline)
        made = self._client.transaction()
        for path in (self.chroot, self.chroot + paths.CAST):
            made.create(path)
        for pod in self._cast:
            made.create(self.chroot + paths.cast(pod))
            made.create(self.chroot + paths.asks(pod))
        zk.commit(made, deadline)

    def close(self, within_s: float = _REMOVAL_S) -> None:
        """Remove everything below the root, and the root. What can't be removed now, the next run sweeps."""
        self._silence.stop()
        if self._heart is not None:
            self._heart.kill()
        try:
            remove(self._client, self.chroot, zk.Deadline(within_s))
        except zk.NO_REPLY as error:
            log.warning("%s is left for the next run to sweep: %r", self.chroot, error)
        except ServerPolicyError as error:  # the run itself reports it
            log.info("%s could not be removed: %s", self.chroot, error)

    @property
    def silent_s(self) -> float:
        """Seconds since ZooKeeper was lost; 0 while it is there."""
        return self._silence.seconds

    def _beat(self) -> None:
        while True:
            eventlet.sleep(zk.jittered(_HEARTBEAT_S))
            try:
                self._hold()
            except ServerPolicyError as error:  # the run itself reports it
                log.info("%s: %s", self.chroot, error)
            except zk.NO_REPLY as error:
                log.info("%s: %r", self.chroot, error)
            except NoNodeError:
                # Another run has swept it: it had been away for more than a minute.
                log.warning("%s is gone", self.chroot)
                return

    def _hold(self) -> None:
        """Touch the root, and own it: again with every new session."""
        deadline = zk.Deadline(zk.STEP_S)
        zk.wait(self._client.set_async(self.chroot, b""), deadline)
        with suppress(NodeExistsError):
            zk.wait(self._client.create_async(self.chroot + paths.OWNER, b"", ephemeral=True), deadline)


def sweep(client: KazooClient, mine: str) -> list[str]:
    """Remove the roots that have been ownerless for a minute; returns them. Raises one of zk.NO_REPLY."""
    deadline = zk.Deadline(zk.STEP_S)
    now_ms = zk.wait(client.get_async(mine), deadline)[1].mtime  # just touched: the server's clock
    swept = []
    for run_id in zk.wait(client.get_children_async(paths.DEMOS), deadline):
        root = paths.listed(paths.DEMOS, run_id)
        found = zk.get(client, root, deadline)
        owned = zk.wait(client.exists_async(root + paths.OWNER), deadline)
        if found and not owned and now_ms - found[1].mtime > ORPHANED_AFTER_S * 1000:
            remove(client, root, zk.Deadline(_REMOVAL_S))
            swept.append(root)
    return swept


def remove(client: KazooClient, root: str, deadline: zk.Deadline) -> None:
    """Delete a tree, deepest first; again while something is still added to it. Raises one of zk.NO_REPLY."""

    def delete() -> None:
        for result in [client.delete_async(path) for path in zk.subtree(client, [root], deadline)]:
            with suppress(NoNodeError):
                zk.wait(result, deadline)

    while True:
        with suppress(NotEmptyError):
            zk.insist(client, delete, deadline)
            return
