"""A candidate as courses write it: a client at import, a watch, and an endless loop."""
# ruff: noqa: T201 (the test reads the output)

import os
import sys
import time

from kazoo.client import KazooClient

zk = KazooClient(os.environ["ZK_HOSTS"], timeout=4)
zk.start(60)


def lead():
    while True:
        print(sys.argv[1], "leads")
        time.sleep(0.2)


print(sys.argv[1], "stands")
zk.Election("/election", sys.argv[1]).run(lead)
