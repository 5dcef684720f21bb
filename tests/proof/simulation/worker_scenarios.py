"""These scenarios exercise the simulated workers.

Run them with ``python -m tests.proof.simulation.worker_scenarios SCENARIO ...``.
"""

import json
import tempfile
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import eventlet

from app import jobs
from app.consistency.engine.transactions import job_id_for
from app.harness.faults import InjectionPoint
from app.harness.run_root import remove_tree
from app.mapreduce.claims import Claims
from app.mapreduce.job_code import code_digest
from app.mapreduce.master.task_queue import TaskBoard
from app.mapreduce.records import Done
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk, paths
from proof.polling import until
from proof.simulation.harness import RunSpec, SimulationHarness
from proof.simulation.simulated_jobs import seals
from proof.simulation.workloads.worker_clients import TrackedUpload
from proof.simulation.workloads.worker_workload import WorkerRun, _finish_and_audit, add_jobs, change_master
from tests.proof.simulation.playing import answer


def _start_workers(folder):
    """Start simulated workers in a new folder. Return their `WorkerRun` and their shared volume's path."""
    root = Path(tempfile.mkdtemp(dir=folder))
    return WorkerRun(SimulationHarness(RunSpec("worker", 1)), root), root / "shared"


def an_upload_that_was_copied_after_its_jobs_end(folder):
    """Return the uploads and the number of results on the shared volume after the master has changed."""
    run, shared = _start_workers(folder)
    run.users[0].act(1)
    assert until(lambda: bool(run.judge.manifests) and not run.judge.unfinished(), 60, 1.0)
    until(lambda: not any((shared / "uploads").iterdir()), 60, 1.0)
    ((job_id, manifest),) = run.judge.manifests.items()
    (shared / "uploads" / f"{job_id}.{manifest.sha256}").write_bytes(b"late")
    change_master(run)
    until(lambda: not any((shared / "uploads").iterdir()), 60, 1.0)
    uploads, results = ([path.name for path in (shared / part).iterdir()] for part in ("uploads", "results"))
    return [uploads, len(results)]


def a_master_that_is_asked_to_end_during_jobs(folder):
    """Return whether the master's process exits by itself."""
    run, _ = _start_workers(folder)
    for user in run.users:
        eventlet.spawn(user.act, 2)
    run.stage.moments.wait(InjectionPoint.CLAIMED, 60)
    master = next(host for host in run.hosts if host.leads)
    master.process.run(master.worker.stop)
    return until(lambda: master.process.is_dead, 20, 1.0)


def jobs_whose_large_reduced_value_is_lost(folder):
    """Return whether any value was lost, the unfinished jobs, and the violations."""
    run, shared = _start_workers(folder)
    lost = set()

    def claimed(task, *_):
        job_id, phase, _task = task.split("/")
        for value in (shared / "jobs" / job_id).glob("matrix.*") if phase == "seal" else ():
            if job_id not in lost:
                lost.add(job_id)
                value.unlink()

    run.judge.on_claim.append(claimed)
    run.users[0].act(12)
    until(lambda: not run.judge.unfinished(), 60, 1.0)
    return [
        len(lost) > 0,
        run.judge.unfinished(),
        [violation.sentence for violation in run.judge.violations],
    ]


def a_worker_that_has_another_shared_folder(folder):
    """Return the unfinished jobs and the violations."""
    run, _ = _start_workers(folder)
    blind = next(host for host in run.hosts if host.worker.session.role == "worker")
    blind.worker.resources.shared.__init__(Path(folder) / "elsewhere")
    run.users[0].act(6)
    until(lambda: not run.judge.unfinished(), 120, 1.0)
    return [run.judge.unfinished(), [violation.sentence for violation in run.judge.violations]]


def a_job_whose_offer_was_left_on_the_board(folder):
    """Return whether the job fails."""
    run, _ = _start_workers(folder)
    client, old = run.stage.connect(run.stage.line(), 60.0), paths.board(job_id_for("key"))
    zk.wait(client.create_async(old, b"old"), zk.Deadline(60))
    transactions_of_a_small_job(folder, run)
    return any("failed" in violation.sentence for violation in run.judge.violations)


def a_job_whose_record_was_deleted(folder):
    """Return the job's error, and whether the job has a number among the finished jobs."""
    run, _ = _start_workers(folder)
    client = run.stage.connect(run.stage.line(), 60.0)
    upload = TrackedUpload("a.txt", "wordcount", b"ant", b'{"ant": 1}', None, "key")
    run.judge.expect(upload)
    deleted = partial(remove_tree, client, paths.job(job_id_for("key")), zk.Deadline(60))
    run.judge.on_claim.append(lambda *_: eventlet.spawn(deleted))
    run.users[0]._record(upload)
    master = next(host for host in run.hosts if host.leads).worker.master
    (progress,) = master.jobs.known.values()
    until(lambda: progress.result is not None, 60, 1.0)
    return [progress.result.error, progress.number is not None]


def a_job_whose_plan_was_deleted(folder):
    """Return the job's outcome under the next master."""
    run, _ = _start_workers(folder)
    client = run.stage.connect(run.stage.line(), 60.0)
    data = (b"\xff" * seals.ROW_BYTES) * 30
    upload = TrackedUpload("a", "seals", data, seals.result_of(data), None, "key")
    run.judge.expect(upload)
    run.users[0]._record(upload)
    until(lambda: client.exists(paths.plan(upload.ids[0])) is not None, 20, 0.05)
    zk.wait(client.delete_async(paths.plan(upload.ids[0])), zk.Deadline(60))
    next(host for host in run.hosts if host.leads).crash()
    until(lambda: run.users[0].look(upload) and upload.found in ("right", "wrong", "failed"), 120, 1.0)
    return upload.found


def transactions_of_a_small_job(folder, run=None):
    """Count a job's ZooKeeper transactions from upload to end, without faults. Every server logs each one."""
    run = run or _start_workers(folder)[0]
    upload = TrackedUpload("a.txt", "wordcount", b"ant", b'{"ant": 1}', None, "key")
    seen = []
    run.judge.expect(upload)
    run.stage.ensemble.listeners.append(lambda entry: seen.append({change.path for change in entry.changes}))
    run.users[0]._record(upload)
    until(lambda: any(paths.ended(upload.ids[0]) in changed for changed in seen[1:]), 60, 1.0)
    return sum(any(upload.ids[0] in path for path in changed) for changed in seen)


def a_task_computed_by_a_plan_that_was_replaced(folder):
    """Return which worker stored the result: "late", under the old plan, or "next", under the new plan."""
    stage = SimulationHarness(RunSpec("worker", 1))
    client, deadline = stage.connect(stage.line(), 60.0), zk.Deadline(60)
    zk.ensure(client, (paths.board("a"), paths.task("a", "gather", 0)), deadline)

    def commit(build, within):
        transaction = client.transaction()
        build(transaction)
        return zk.commit(transaction, within)

    primary = SimpleNamespace(commit=commit, epoch=SimpleNamespace(number=1))
    board = TaskBoard(SimpleNamespace(client=client, primary=primary, attempt_tag=lambda: "1.1"), "a", None)
    board.code = code_digest("seals")
    volume, connect = Volume(Path(folder)), partial(stage.connect, session_s=60.0)
    workers = [Claims(connect(stage.line()), name, "a", volume) for name in ("late", "next")]

    late = workers[0].claim("gather", 0, is_first=True)
    board.clear()
    board.offer("seals", "gather", "uploads/a", [0])
    claims = [late, workers[1].claim("gather", 0, is_first=board.offered.round == 0)]
    for worker, claim in zip(workers, claims, strict=True):
        worker.store(claim, Done(by=claim.attempt.by, attempt=1, inline=""))
    return Done.from_bytes(zk.get(client, paths.done("a", "gather", 0), deadline)[0]).by


def a_job_that_is_edited_while_it_runs(folder):
    """Return how many pieces each version of the job's file has counted."""
    run, shared = _start_workers(folder)
    code = Path(tempfile.mkdtemp(dir=folder)) / "edited.py"
    code.write_text(EDITED)
    jobs.__path__.append(str(code.parent))
    claims = []

    def claimed(*claim):
        claims.append(claim)
        if len(claims) == 4:
            code.write_text(f"# The newer version\n{EDITED}")

    run.judge.on_claim.append(claimed)
    upload = TrackedUpload("a.txt", "edited", b"ant\n" * 200, b"", None, "key")
    run.judge.expect(upload)
    run.users[0]._record(upload)
    until(lambda: not run.judge.unfinished(), 60, 1.0)
    (result,) = (shared / "results").iterdir()
    return json.loads(result.read_text())["words"]


# This job counts its pieces by the size of its own source file, which identifies the version of the code.
EDITED = """
import json
from pathlib import Path
from app.jobs.wordcount import WordCount

class Edited(WordCount):
    def map(self, phase, piece, given, about):
        return json.dumps({str(Path(__file__).stat().st_size): 1}).encode()

JOB = Edited()
"""


def a_worker_that_never_comes_back(folder):
    """Return the violations that the final check reports."""
    run, _ = _start_workers(folder)
    next(host for host in run.hosts if not host.leads).crash()
    return [str(violation) for violation in _finish_and_audit(run)["final state"]]


if __name__ == "__main__":
    add_jobs()
    with tempfile.TemporaryDirectory() as temporary:
        answer(globals(), temporary)
