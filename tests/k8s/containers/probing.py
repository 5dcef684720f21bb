"""This script polls URLs until its standard input closes, then prints the slowest response time of each.

It runs as a separate process so that the test cannot delay it. The output is JSON, in seconds. The time is
infinite if any request did not return 200.
"""

import http.client
import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from urllib.parse import urlsplit

_PAUSE_S = 0.1
_PATIENCE_S = 10.0


def slowest(over, url):
    worst, address = 0.0, urlsplit(url)
    # A request with httpx would cost more processor time than the worker needs to answer it.
    with closing(http.client.HTTPConnection(address.netloc, timeout=_PATIENCE_S)) as connection:
        while not over.wait(_PAUSE_S):
            began = time.monotonic()
            try:
                connection.request("GET", address.path)
                response = connection.getresponse()
                response.read()
                succeeded = response.status == 200
            except OSError, http.client.HTTPException:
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
