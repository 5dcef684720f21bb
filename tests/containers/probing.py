"""This script polls URLs until its standard input closes, then prints the slowest response time of each.

It runs as a separate process so that the test cannot delay it. The output is JSON, in seconds. The time is
infinite if any request did not return 200.
"""

import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import httpx

_PAUSE_S = 0.1
_PATIENCE_S = 10.0


def slowest(over, url):
    worst = 0.0
    with httpx.Client(trust_env=False, timeout=_PATIENCE_S) as http:
        while not over.wait(_PAUSE_S):
            began = time.monotonic()
            try:
                succeeded = http.get(url).status_code == 200
            except httpx.TransportError:
                succeeded = False
            worst = max(worst, time.monotonic() - began if succeeded else float("inf"))
    return worst


def main(urls):
    over = threading.Event()
    with ThreadPoolExecutor(len(urls)) as pool:
        found = pool.map(partial(slowest, over), urls)
        sys.stdin.read()
        over.set()
        print(json.dumps(dict(zip(urls, found, strict=True))))  # noqa: T201 (its answer)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
