"""This script measures the latency and throughput of ZooKeeper itself, for docs/reference/benchmarks.md.

    python -m lab run -- python -m docs.limits [--quick]

It uses one client and its own root znode, which it removes at the end. Latencies are medians.
"""

import os
import statistics
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

from app.harness.run_root import remove_tree
from app.zookeeper import client as zk

SIZES = (100, 1_000, 10_000, 100_000, 1_000_000)
WATCHERS = (1, 10, 100, 1_000)
PIPELINED = 1_000
SAMPLES = 41
DEADLINE_S = 20.0


def main(*, quick: bool) -> int:
    """Print all measurements, and return the exit status. ``quick`` takes a tenth of the samples."""
    samples, pipelined = (SAMPLES // 10, PIPELINED // 10) if quick else (SAMPLES, PIPELINED)
    root = f"/demos/limits-{uuid.uuid4().hex[:8]}"
    client = zk.connect(os.environ["ZK_HOSTS"], session_timeout_s=10)
    try:
        zk.ensure(client, (root,), zk.Deadline(DEADLINE_S))
        print_row("latency of a get of 100 bytes", f"{get_latency_ms(client, root, samples):.1f} ms")
        for size in SIZES:
            print_row(
                f"latency of a set of {size:,} bytes", f"{set_latency_ms(client, root, size, samples):.1f} ms"
            )
        print_row(
            f"throughput of {pipelined:,} pipelined sets",
            f"{set_throughput(client, root, pipelined):,.0f} per second",
        )
        for watchers in WATCHERS[:-1] if quick else WATCHERS:
            took_ms = watch_latency_ms(client, root, watchers)
            print_row(f"time until one transaction has fired {watchers:,} watches", f"{took_ms:.1f} ms")
    finally:
        remove_tree(client, root, zk.Deadline(DEADLINE_S))
        zk.disconnect(client)
    return 0


def print_row(what: str, result: str) -> None:
    """Print one measurement as a row of the table."""
    print(f"{what:<60} {result:>16}", flush=True)  # noqa: T201 (a command-line tool)


def get_latency_ms(client: Any, root: str, samples: int) -> float:
    """Return the median latency of reading a znode of 100 bytes under ``root``."""
    path = create_znode(client, root, b"x" * 100)
    return median_ms(lambda: zk.wait(client.get_async(path), zk.Deadline(DEADLINE_S)), samples)


def set_latency_ms(client: Any, root: str, size: int, samples: int) -> float:
    """Return the median latency of writing ``size`` bytes to a znode under ``root``."""
    path, data = create_znode(client, root), os.urandom(size)
    return median_ms(lambda: zk.wait(client.set_async(path, data), zk.Deadline(DEADLINE_S)), samples)


def set_throughput(client: Any, root: str, number: int) -> float:
    """Send ``number`` sets without waiting for responses, and return the sets completed per second."""
    path, data = create_znode(client, root), os.urandom(100)
    began = time.monotonic()
    for result in [client.set_async(path, data) for _ in range(number)]:
        zk.wait(result, zk.Deadline(DEADLINE_S))
    return number / (time.monotonic() - began)


def watch_latency_ms(client: Any, root: str, watchers: int) -> float:
    """Return the median time until one transaction has fired ``watchers`` watches, each on its own znode."""
    paths = [f"{root}/{uuid.uuid4().hex}" for _ in range(watchers)]
    for result in [client.create_async(path, b"") for path in paths]:
        zk.wait(result, zk.Deadline(DEADLINE_S))

    def once() -> float:
        left, all_fired = set(range(watchers)), client.handler.event_object()

        def on_event(number: int) -> None:
            left.discard(number)
            if not left:
                all_fired.set()

        requests = [
            client.exists_async(path, watch=lambda _, number=number: on_event(number))
            for number, path in enumerate(paths)
        ]
        for result in requests:
            zk.wait(result, zk.Deadline(DEADLINE_S))
        began = time.monotonic()
        change = client.transaction()
        for path in paths:
            change.set_data(path, b"-")
        zk.commit(change, zk.Deadline(DEADLINE_S))
        all_fired.wait(timeout=DEADLINE_S)
        return 1000 * (time.monotonic() - began)

    return statistics.median(once() for _ in range(9))


def create_znode(client: Any, root: str, data: bytes = b"") -> str:
    """Create a znode with a random name under ``root``, and return its path."""
    path = f"{root}/{uuid.uuid4().hex}"
    zk.wait(client.create_async(path, data), zk.Deadline(DEADLINE_S))
    return path


def median_ms(act: Callable[[], object], samples: int) -> float:
    """Call ``act`` ``samples`` times, and return the median duration in milliseconds."""
    times = []
    for _ in range(samples):
        began = time.monotonic()
        act()
        times.append(time.monotonic() - began)
    return 1000 * statistics.median(times)


if __name__ == "__main__":
    sys.exit(main(quick="--quick" in sys.argv))
