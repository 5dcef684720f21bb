"""This module runs the current workers on an earlier release's data, on simulated servers for speed.

``python -m tests.released.opened "store 10.0"`` prints the results.
"""

import tempfile
from contextlib import closing
from functools import partial
from pathlib import Path

from app import jobs
from app.consistency import eventual
from app.consistency.engine.replicas import Replicas
from app.consistency.quorum import Quorum, Register
from app.zookeeper import paths
from lab.simulated.znode_tree import Node
from proof.polling import until
from proof.simulation.harness import RunSpec, SimulationHarness
from proof.simulation.workloads.worker_clients import MasterClient
from proof.simulation.workloads.worker_process import WorkerHost
from proof.simulation.workloads.worker_workload import WORKERS, is_healthy
from tests.proof.simulation.playing import answer
from tests.released import bytes_of, causal_store, recorded, text_of
from tests.released.programs import upgraded

PATIENCE_S = 60


def store(release, folder):
    """Load a release's data, retry each upload, and return the initial job list and each job's outcome."""
    found, root, stage = recorded(release), Path(folder) / release, SimulationHarness(RunSpec("worker", 1))
    add_example_job(root / "own jobs")
    for name, data in found["files"].items():
        file = root / name.removeprefix("backups/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(bytes_of(data))
    nodes = {path: _node(path, *about, found["znodes"]) for path, about in found["znodes"].items()}
    stage.ensemble.lose_history(nodes, 1_000)
    hosts = [WorkerHost(stage, number, root, WORKERS) for number in range(1, WORKERS + 1)]
    for host in hosts:
        host.start()
    assert until(partial(is_healthy, stage), PATIENCE_S, 1.0)
    cluster, client = MasterClient(hosts), stage.connect(stage.line(), 60.0)
    listed, about = [asked(cluster, "GET", path).json for path in ("/jobs", "/cluster")]
    became = [_became(cluster, job) for job in found["jobs"]]
    (docs_job,) = [job for job in found["jobs"] if job["name"] == "d.txt"]
    _, again = _became(cluster, docs_job | {"key": "new"})
    with closing(Register(Replicas("by_hand", [client] * WORKERS), Quorum())) as register:
        values = [register.read().value.decode()]
        register.write(b"written today")
        values.append(register.read().value.decode())
    configuration = eventual.parse(client.get(paths.CONFIG)[0])
    causal = {"client": client}
    if "/stores" in found["znodes"]:
        exec(causal_store.READ, causal)
    return {
        "listed": listed, "cluster": about, "jobs": became, "again": again,
        "configuration": configuration, "object": values, "causal": causal.get("result"),
    }  # fmt: skip


def add_example_job(folder):
    """Add the job of the last release's guide, which every store has a result of."""
    folder.mkdir(parents=True)
    folder.joinpath("letters.py").write_text(upgraded("jobs/letters.py"), encoding="utf-8")
    jobs.__path__.append(str(folder))


def _node(path, data, version, ctime_ms, znodes):
    """Rebuild a recorded znode, with a sequence counter high enough that no child's name repeats."""
    root = path.rstrip("/") + "/"
    below = frozenset(name.removeprefix(root) for name in znodes if name.startswith(root) and name != root)
    children = frozenset(name for name in below if name and "/" not in name)
    return Node(bytes_of(data), 1, 1, 1, ctime_ms, ctime_ms, version, made=1_000, children=children)


def asked(cluster, method, path, **more):
    """Repeat a request until the master gives a definite response, and return that response."""
    answers = []

    def look():
        answers.append(cluster.ask(method, path, PATIENCE_S, **more)[0])
        return answers[-1] is not None and answers[-1].status not in (0, 403, 503, 504)

    assert until(look, PATIENCE_S, 1.0), answers[-1]
    return answers[-1]


def _became(cluster, job):
    sent = {"file": (job["name"], bytes_of(job["data"]), job["job"])}
    receipt = asked(cluster, "POST", "/upload", headers={"Idempotency-Key": job["key"]}, **sent).json
    ask = partial(asked, cluster, "GET", f"/jobs/{receipt['job_id']}")
    until(lambda: ask().json["state"] in ("done", "failed"), PATIENCE_S, 1.0)
    now = ask().json
    return now, text_of(asked(cluster, "GET", now["download"]).body if now["download"] else b"")


if __name__ == "__main__":
    memory = "/dev/shm" if Path("/dev/shm").is_dir() else None  # hundreds of files are synced
    with tempfile.TemporaryDirectory(dir=memory) as temporary:
        answer(globals(), temporary)
