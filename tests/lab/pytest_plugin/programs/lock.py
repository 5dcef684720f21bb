"""This program adds 10 to a balance under kazoo's lock. With "slowly", it waits for /go first."""
# ruff: noqa: T201 (the test reads the output)

import os
import sys
import time

from kazoo.client import KazooClient

zk = KazooClient(os.environ["ZK_HOSTS"], timeout=4)
zk.start(60)
try:
    with zk.Lock("/lock"):
        balance = int(zk.get("/balance")[0])
        print("has read", balance)
        while "slowly" in sys.argv and not zk.retry(zk.exists, "/go"):
            time.sleep(0.1)
        zk.retry(zk.set, "/balance", b"%d" % (balance + 10))
finally:
    print("cleans up")
zk.stop()
