"""This program registers, and registers again when its session has expired. It retries without a pause."""
# ruff: noqa: T201 (the test reads the output)

import os
import threading
from contextlib import suppress

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, NodeExistsError, SessionExpiredError

zk = KazooClient(os.environ["ZK_HOSTS"], timeout=4)
zk.start(60)
lost = threading.Event()
zk.add_listener(lambda state: lost.set() if state == "LOST" else None)
zk.create("/member", ephemeral=True)
print("has registered")
lost.wait()
while True:
    with suppress(ConnectionLoss, SessionExpiredError):
        with suppress(NodeExistsError):
            zk.create("/member", ephemeral=True)
        break
print("has registered again")
