"""The roots: whose they are, and how to list one that was deleted: it is made again, and followed again."""

import logging
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import eventlet
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError, NoNodeError
from kazoo.security import READ_ACL_UNSAFE

from app.errors import Unreadable
from app.zookeeper import client as zk, paths
from app.zookeeper.borrowing import BorrowedAcl

log = logging.getLogger(__name__)

# The roots of a whole run are deleted one after the other: by then its own root is gone, too.
_AFTER_S = 0.3


def own(client: KazooClient, deadline: zk.Deadline) -> None:
    """With ``ZK_AUTH``, all at the top is ours, whoever has made it. Raises one of zk.NO_REPLY.

    ``/`` comes first: who may change a znode may delete its children, whatever their own lists say.
    """
    if not client.default_acl or isinstance(client.default_acl, BorrowedAcl):
        return
    shown = [*client.default_acl, *READ_ACL_UNSAFE]
    asked = [(path, client.set_acls_async(path, shown)) for path in paths.SERVERS_OWN]
    asked += [(path, client.set_acls_async(path, client.default_acl)) for path in paths.TOP]
    for path, result in asked:
        try:
            zk.wait(result, deadline)
        except NoNodeError:
            continue  # we are yet to make it
        except Unreadable:
            log.error("%s belongs to another login: only empty servers can be made safe", path)


def children(client: KazooClient, root: str, deadline: zk.Deadline, watch: Any = None) -> list[str]:
    """The names below ``root``, made again if it is missing.

    Raises one of zk.NO_REPLY, Unreadable, or NoNodeError: there is nothing to make it in, the run is over.
    """
    with suppress(NoNodeError):
        return list(zk.wait(client.get_children_async(root, watch=watch), deadline))
    eventlet.sleep(zk.jittered(_AFTER_S))
    make_again(client, root, deadline)
    return list(zk.wait(client.get_children_async(root, watch=watch), deadline))


def make_again(client: KazooClient, root: str, deadline: zk.Deadline) -> None:
    """Create ``root`` if it is missing. Raises as :func:`children`."""
    with suppress(NodeExistsError):
        zk.wait(client.create_async(root, b""), deadline)
        log.warning("%s was deleted, and is made again", root)


def make_missing(client: KazooClient, roots: Sequence[str]) -> None:
    """Create those that are missing, as far as that is possible now. Never raises."""
    deadline = zk.Deadline(zk.STEP_S)
    with suppress(*zk.NO_REPLY, NoNodeError, Unreadable):
        asked = [(root, client.exists_async(root)) for root in roots]
        for root in [root for root, result in asked if zk.wait(result, deadline) is None]:
            make_again(client, root, deadline)
