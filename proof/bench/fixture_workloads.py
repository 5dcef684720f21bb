"""This file has the tests that the benchmark of the fixture ``zookeeper`` runs, in a copy of their own.

As a script, it is the program that these tests start. A test that measures something appends one JSON line
for each run to the file ``measured.jsonl``.
"""

import json
import os
import sys
import time
from pathlib import Path
from typing import Any

from kazoo.client import KazooClient

_SESSION_TIMEOUT_S = 4  # the shortest that a server grants by default, so that the real run waits least
_PAUSE_S = 0.01
_REQUESTS = 3000


def _lead() -> None:
    print("leading", flush=True)
    while True:
        time.sleep(1)


def _play(role: str) -> None:
    client = KazooClient(os.environ["ZK_HOSTS"], timeout=_SESSION_TIMEOUT_S)
    client.start()
    if role == "candidate":
        client.Election("/election").run(_lead)
    path = client.create("/writer-", sequence=True)
    print("writing", flush=True)
    while True:
        client.set(path, b"value")
        time.sleep(_PAUSE_S)


def _first_to_print(text: str, processes: list[Any]) -> Any:
    while not (found := [process for process in processes if text in process.output]):
        time.sleep(0.05)
    assert len(found) == 1
    return found[0]


def _record(**values: float) -> None:
    with Path("measured.jsonl").open("a", encoding="utf-8") as file:
        print(json.dumps(values), file=file)


def test_election(zookeeper: Any) -> None:
    """Crash the leader of three candidates, and wait until another one leads."""
    candidates = [zookeeper.start(__file__, "candidate") for _ in range(3)]
    leader = _first_to_print("leading", candidates)
    leader.crash()
    candidates.remove(leader)
    _first_to_print("leading", candidates)


def test_memory(zookeeper: Any) -> None:
    """After the election, record the resident memory of this run, of its parent and of pytest itself."""
    test_election(zookeeper)
    pid = os.getpid()
    resident_kib = 0
    for _ in range(3):
        lines = Path(f"/proc/{pid}/status").read_text(encoding="utf-8").splitlines()
        status = dict(line.split(":", 1) for line in lines)
        resident_kib += int(status["VmRSS"].split()[0])
        pid = int(status["PPid"])
    _record(resident_kib=resident_kib)


def test_3_writers(zookeeper: Any) -> None:
    """Record the processor time for each request with 3 processes."""
    _measure_writers(zookeeper, 3)


def test_30_writers(zookeeper: Any) -> None:
    """Record the processor time for each request with 30 processes."""
    _measure_writers(zookeeper, 30)


def _measure_writers(zookeeper: Any, count: int) -> None:
    client = zookeeper.client()
    for writer in [zookeeper.start(__file__, "writer") for _ in range(count)]:
        _first_to_print("writing", [writer])

    def writes() -> int:
        client.sync("/")
        return sum(client.exists(f"/{name}").version for name in client.get_children("/"))

    writes_before = writes()
    began_s = time.process_time()  # the simulation leaves this clock real
    time.sleep(_REQUESTS / count * _PAUSE_S)
    processor_s = time.process_time() - began_s
    _record(processes=count, request_s=processor_s / (writes() - writes_before))


if __name__ == "__main__":
    _play(sys.argv[1])
