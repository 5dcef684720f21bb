"""What the page costs: ``make pagebench``, or ``python -m lab run -- python -m proof.bench.page``.

    latency   from the call that changes a znode to the event at each of ten listeners
    CPU       of the master, idle and while a job of 2,000 tasks runs; with ten listeners and without;
              and with ten while the page's own load runs; and while both do
    heap      of a page in Chromium over 200 jobs (left out where there is no Chromium)

Listeners here are sockets: what is measured is the master, and not ten browsers on the same two cores.
"""

import argparse
import json
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from importlib.util import find_spec

from app.consistency.eventual import publish
from app.zookeeper import client as zk
from lab.console import print_to_stderr
from lab.workers import LabPod
from proof import browser
from proof.bench.cluster import Cluster, Listener, cpu_s
from proof.bench.picture_floor import picture
from proof.common.five_workers import form

PAGES = 10
CHANGES = 50
IDLE_S = 20.0
ROUNDS = 3
JOBS = 200


@contextmanager
def pages(
    port: int, heard: Callable[[int, bytes], None] = lambda number, line: None, most: int = PAGES
) -> Iterator[None]:
    """So many of them, until the block ends."""
    with ExitStack() as ending:
        for number in range(most):
            ending.callback(Listener(port, partial(heard, number), "/events?page").close)
        time.sleep(1)
        yield


def latency_ms(cluster: Cluster) -> Iterator[tuple[str, list[float]]]:
    """Of each change at each page: since the call that made it, and since that call was answered.

    The change itself is between the two: on a busy disk the call takes long, and the page is not to blame.
    """
    sizes = range(2000, 2000 + CHANGES)
    heard: dict[tuple[int, int], float] = {}

    def note(number: int, line: bytes) -> None:
        at = time.monotonic()
        for size in sizes:
            if b'"chunk_size":%d,' % size in line:
                heard.setdefault((number, size), at)

    called: dict[int, float] = {}
    answered: dict[int, float] = {}
    with zk.session(cluster.hosts, session_timeout_s=10) as client, pages(cluster.who("master").port, note):
        for size in sizes:
            called[size] = time.monotonic()
            publish(client, {"chunk_size": size})
            answered[size] = time.monotonic()
            time.sleep(0.3)
    if len(heard) < PAGES * CHANGES:
        print_to_stderr(f"{PAGES * CHANGES - len(heard)} events of {PAGES * CHANGES} did not come")
    for what, began in (("since the call", called), ("since its answer", answered)):
        yield what, sorted(1000 * (at - began[size]) for (_, size), at in heard.items())


def share(worker: LabPod, during: Callable[[], object]) -> float:
    """Of one core, in per cent."""
    before, began = cpu_s(worker), time.monotonic()
    during()
    return 100 * (cpu_s(worker) - before) / (time.monotonic() - began)


def in_turn(cluster: Cluster, during: Callable[[], object], rounds: int, digits: int) -> tuple[float, float]:
    """The master's share (without pages, with ten of them), medians."""
    master = cluster.who("master")
    without, having = [], []
    for _ in range(rounds):
        without.append(share(master, during))
        with pages(master.port):
            having.append(share(master, during))
        time.sleep(21)  # a page that has gone counts as there for some 20 s
    return round(statistics.median(without), digits), round(statistics.median(having), digits)


@contextmanager
def load(cluster: Cluster, clients: int, beside: int) -> Iterator[None]:
    """So many clients write and read, and each is judged, as long as a page is open: ``beside`` are."""
    master = cluster.who("master")

    def order(number: int) -> None:
        body = json.dumps({"clients": number})
        cluster.answer(master, "/bench/load", "POST", body=body, headers={"Content-Type": "application/json"})

    with pages(master.port, most=beside):
        order(clients)
        time.sleep(3)  # sessions and replicas are made with the first operation
        yield
        order(0)


def heap(cluster: Cluster, jobs: int) -> list[tuple[int, float, int]] | None:
    """(jobs so far, MB of JavaScript's heap, DOM nodes), each after a collection; None without a browser."""
    if (program := browser.found()) is None or find_spec("playwright") is None:
        return None
    from playwright.sync_api import sync_playwright

    body, seen = form(picture(1)), []
    with sync_playwright() as playwright:
        chromium = browser.launch(playwright, program)
        page = chromium.new_page()
        page.goto(cluster.who("master").url)
        page.click("#show-logs")
        tools = page.context.new_cdp_session(page)
        for number in range(1, jobs + 21):
            cluster.patient_upload(body)
            if number in (20, 20 + jobs // 2, 20 + jobs):
                page.wait_for_timeout(2000)
                for _ in range(2):
                    tools.send("HeapProfiler.collectGarbage")
                used = tools.send("Runtime.getHeapUsage")["usedSize"]
                seen.append((number, round(used / 1e6, 2), tools.send("Memory.getDOMCounters")["nodes"]))
        chromium.close()
    return seen


def measure(cluster: Cluster, jobs: int) -> Iterator[tuple[str, object]]:
    """One figure after the other."""
    for what, found in latency_ms(cluster):
        at = {"p50": statistics.median(found), "p95": found[int(len(found) * 0.95)], "most": found[-1]}
        yield f"latency_ms {what}", {name: round(value, 1) for name, value in at.items()}
    idle = partial(time.sleep, IDLE_S)
    without, having = in_turn(cluster, idle, 1, digits=2)
    yield "idle_percent_of_a_core", {"without": without, "with": having}
    loaded = {}
    for clients in (1, 4, 8):
        with load(cluster, clients, beside=PAGES):
            loaded[f"{clients} clients"] = round(share(cluster.who("master"), idle), 1)
    yield "load_percent_of_a_core", loaded
    cluster.configure(1)
    many_tasks = partial(cluster.patient_upload, form(picture(1)))
    without, having = in_turn(cluster, many_tasks, ROUNDS, digits=1)
    yield "job_percent_of_a_core", {"without": without, "with": having}
    with load(cluster, 4, beside=1):
        one, eleven = in_turn(cluster, many_tasks, ROUNDS, digits=1)
    yield "job_and_load_percent_of_a_core", {"one page": one, "eleven": eleven}
    cluster.configure(1024)
    yield "heap", heap(cluster, jobs)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m proof.bench.page", description="What the page costs.")
    told = f"while the heap is measured ({JOBS})"
    parser.add_argument("--jobs", type=int, default=JOBS, metavar="N", help=told)
    options = parser.parse_args()
    with Cluster.started(os.environ["ZK_HOSTS"], classroom=True) as cluster:
        cluster.settled()
        for what, value in measure(cluster, options.jobs):
            print(json.dumps({what: value}), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
