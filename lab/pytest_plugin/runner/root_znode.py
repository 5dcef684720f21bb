"""This module provides the empty znode below which the clients of one run stay."""

from collections.abc import Iterator
from contextlib import contextmanager

from app.harness.run_root import RunRoot
from app.zookeeper import client as zk
from app.zookeeper.environment import current_environment


@contextmanager
def root_znode(servers: str) -> Iterator[str]:
    """Create a root on ``servers``, and yield its path. Remove it from real servers afterwards."""
    environment = current_environment()
    if environment.is_simulated:  # the root exists so that clients have a chroot, as on real servers
        owner = environment.client(servers, timeout=30)
        owner.start()
        yield owner.create("/zookeeper-test")
        return
    with zk.session(servers, session_timeout_s=30, deadline_s=30) as owner:
        root = RunRoot(owner, "test")
        root.open()
        yield owner.create(f"{root.chroot}/znodes")
        root.close()
