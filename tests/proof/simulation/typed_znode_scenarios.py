"""This scenario writes a znode by hand, as a student does in zkCli, and records what the workers then do.

Run it with ``python -m tests.proof.simulation.typed_znode_scenarios "typed /jobs/job_1 none"``.
"""

import logging
import tempfile
from contextlib import redirect_stderr
from io import StringIO
from pathlib import Path, PurePosixPath

import eventlet

from app.show_znode import describe_znode
from proof.polling import until
from proof.simulation.harness import RunSpec, SimulationHarness
from proof.simulation.workloads.worker_clients import MasterClient
from proof.simulation.workloads.worker_process import WorkerHost
from tests.proof.simulation.playing import answer

DATA = {"none": None, "empty": b""}
WORKERS = 4  # an upload needs three, also after the failover
TIMEOUT_S = 20


def typed(path, kind, folder):
    """Write the znode before the workers start and before a failover. Return all that a user can see."""
    root = Path(tempfile.mkdtemp(dir=folder))  # later, a name that is taken would use up seeded randomness
    stage = SimulationHarness(RunSpec("worker", 1))
    client = stage.connect(stage.line(), 60.0)
    hosts = [WorkerHost(stage, number, root, 3) for number in range(1, WORKERS + 1)]
    seen = {}
    with redirect_stderr(StringIO()) as errors:
        logging.basicConfig(level=logging.WARNING, force=True)
        _write(client, path, DATA[kind])
        seen["look"] = describe_znode(client, path)
        for host in hosts:
            host.start()
        seen["after the start"] = _exercise_cluster(hosts, "first")
        _write(client, path, DATA[kind])
        for master in [host for host in hosts if host.leads]:
            master.crash()
        seen["after the failover"] = _exercise_cluster(
            [host for host in hosts if not host.process.is_dead], "second"
        )
    return seen | {"log": errors.getvalue().replace(str(root), "").splitlines()}


def _write(client, path, data):
    """Give the znode this data. Create it and its missing parents with the same data, as zkCli would."""
    if client.exists(path):
        client.set(path, data)
        return
    for znode in map(str, [*reversed(PurePosixPath(path).parents), path]):
        if not client.exists(znode):
            client.create(znode, data)


def _exercise_cluster(hosts, key):
    """Wait for a master, change the configuration and run a job. Return the responses by request."""
    until(lambda: any(host.leads for host in hosts), TIMEOUT_S, 1.0)
    eventlet.sleep(2)  # the master finds its backup
    cluster = MasterClient(hosts)
    responses = {}

    def ask(method, path, **more):
        response, _ = cluster.ask(method, path, TIMEOUT_S, **more)
        responses[f"{method} {path}"] = response and [response.status, response.body.decode()]
        return response.json if response and response.status == 200 else {}

    ask("POST", "/config", json={"chunk_size": 8})
    receipt = ask("POST", "/upload", headers={"Idempotency-Key": key}, file=("a.txt", b"a b a", "wordcount"))
    words = None
    if receipt and until(lambda: ask("GET", f"/jobs/{receipt['job_id']}").get("download"), TIMEOUT_S, 1.0):
        words = ask("GET", ask("GET", f"/jobs/{receipt['job_id']}")["download"])["words"]
    for path in ("/cluster", "/jobs", "/jobs/job_1"):
        ask("GET", path)
    return {"responses": responses, "words": words}


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        answer(globals(), temporary)
