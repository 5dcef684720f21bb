"""These tests check uploads and tasks when ZooKeeper is unreachable or a participant acts too late."""

import hashlib
import threading
import zlib
from collections import defaultdict
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import eventlet
import pytest

from app.consistency.engine.disk import sha256
from app.consistency.engine.fencing import NO_EPOCH
from app.consistency.engine.transactions import Outcome
from app.consistency.engine.versions import UNWRITTEN, decode
from app.consistency.primary_backup import Backup
from app.consistency.quorum import W
from app.errors import Busy, Fenced, InDoubt, Refused
from app.jobs.execution.calls import Check, ComputedValue, Cut
from app.jobs.execution.checksummed_files import write
from app.jobs.job import Unusable
from app.mapreduce import uploads
from app.mapreduce.claims import Claim, Claims
from app.mapreduce.job_process import InProcess
from app.mapreduce.master import master as master_module
from app.mapreduce.master.job_history import JobHistory
from app.mapreduce.master.job_list import JobProgress
from app.mapreduce.master.master import Master
from app.mapreduce.master.resources import MasterResources
from app.mapreduce.master.result_retention import RetentionLimits
from app.mapreduce.records import Attempt, Done, Manifest
from app.mapreduce.reduced_value import ReducedValue
from app.mapreduce.task_worker import TaskWorker, TaskWorkers
from app.mapreduce.uploads import UploadDisk, UploadSweeper
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk, paths
from tests.conftest import eventually

pytestmark = pytest.mark.servers("any")

JOB_ID = "00000000-0000-4000-8000-000000000001"
PICTURE = b"an upload that was stored before"
MANIFEST = Manifest(
    job="equalize", name="a.tif", size=len(PICTURE), sha256=hashlib.sha256(PICTURE).hexdigest()
)
SPOOL = SimpleNamespace(size=MANIFEST.size, sha256=MANIFEST.sha256)  # not read again


DEPOSED = Mock(commit=Mock(side_effect=Fenced("another leads now")))  # a fake primary that is fenced


def test_retried_upload_is_in_doubt_when_its_record_cannot_be_read(place, tmp_path, link):
    record = place.client().create_async(paths.job(JOB_ID), MANIFEST.to_bytes(), makepath=True)
    zk.wait(record, zk.Deadline(20))
    # The transaction commits, and its reply is the last one before the link is cut.
    decides = SimpleNamespace(submit=lambda job_id, payload: link.cut(), commit=Mock())
    master = _master(place.client(link), decides, tmp_path)
    master._disk.blob(JOB_ID, MANIFEST.sha256).write_bytes(PICTURE)

    with pytest.raises(InDoubt, match=f"{JOB_ID} is stored") as raised:
        master.submit(JOB_ID, MANIFEST.job, MANIFEST.name, SPOOL)

    assert raised.value.ask_again == JOB_ID


def test_deposed_master_does_not_delete_its_successors_files(place, tmp_path, monkeypatch):
    """The same upload went to the new master. This worker is now its backup, and is copying the manifest."""
    client, shared = place.client(), Volume(tmp_path / "shared")
    shared.upload(JOB_ID, MANIFEST.sha256).write_bytes(PICTURE)
    zk.wait(client.create_async(paths.job(JOB_ID), MANIFEST.to_bytes(), makepath=True), zk.Deadline(20))
    master = _master(client, DEPOSED, tmp_path)
    disk, fetched, tidied = master._disk, threading.Event(), threading.Event()
    fetch = disk.fetch

    def fetch_and_wait(job_id, payload):
        fetch(job_id, payload)
        fetched.set()
        tidied.wait(0.5)  # times out if the cleanup correctly waits for this copy

    monkeypatch.setattr(disk, "fetch", fetch_and_wait)
    copying = eventlet.spawn(Backup(client, disk, NO_EPOCH, "here").catch_up)
    eventually(fetched.is_set)

    master._remove_upload(JOB_ID)  # it had refused it, for lack of a backup
    tidied.set()

    assert copying.wait() == []
    assert shared.upload(JOB_ID, MANIFEST.sha256).exists()
    assert disk.load(JOB_ID, sha256(MANIFEST.to_bytes())) == MANIFEST.to_bytes()


def test_new_master_keeps_an_upload_that_is_resent_during_recovery(place, tmp_path):
    """The first master died before it created a record, and the user retries at the new master at once."""

    def commit(build, deadline):
        """Resend the upload during the leadership check that precedes any removal."""
        master._recovery.protect_upload(JOB_ID)
        left.write_bytes(PICTURE)

    master = _master(place.client(), SimpleNamespace(commit=commit), tmp_path)
    left = Volume(tmp_path / "shared").upload(JOB_ID, MANIFEST.sha256)
    left.write_bytes(PICTURE)
    stray = left.with_name(f"00000000-0000-4000-8000-000000000002.{MANIFEST.sha256}")
    stray.write_bytes(PICTURE)
    (tmp_path / "shared" / "jobs").rmdir()  # a missing folder must not prevent the takeover

    master._recovery._resume_jobs()

    assert (left.exists(), stray.exists()) == (True, False)


def test_upload_in_doubt_is_decided_and_run_without_a_retry(tmp_path, client):
    zk.wait(client.create_async(paths.job(JOB_ID), MANIFEST.to_bytes(), makepath=True), zk.Deadline(20))

    def submit(job_id, payload):
        outcome = Outcome(decision="committed", by="a", epoch=1, size=len(payload), sha256=sha256(payload))
        zk.wait(client.create_async(paths.outcome(job_id), outcome.to_bytes()), zk.Deadline(20))

    master = _master(client, SimpleNamespace(submit=submit), tmp_path)
    resumed = []
    master._recovery._resume = resumed.append

    for _ in range(3):  # in the first pass, the user may still be waiting
        assert resumed == []
        master._recovery._clean_up()

    assert [progress.id for progress in resumed] == [JOB_ID]


def test_master_stopped_during_a_request_starts_no_job(place, tmp_path):
    master = _master(place.client(), SimpleNamespace(), tmp_path)
    master.jobs.find = lambda job_id: master.stop()

    master._start_job(JOB_ID, MANIFEST, None)

    assert master._runners == {}


def test_jobs_start_in_order_ten_at_a_time_and_hung_jobs_block_nobody(place, tmp_path, monkeypatch):
    begun, ends = [], defaultdict(eventlet.event.Event)

    def runner(resources, progress, on_progress, prepared):
        def run():
            begun.append(progress.id)
            ends[progress.id].wait()

        return SimpleNamespace(progress=progress, run=run, close=lambda: None)

    monkeypatch.setattr(master_module, "JobRunner", runner)
    monkeypatch.setattr(master_module, "_MAX_TURN_S", 2.0)
    master = _master(place.client(), SimpleNamespace(), tmp_path)
    jobs = [JobProgress(str(number), MANIFEST) for number in range(13)]
    for job in jobs:
        master._run(job)
        eventlet.sleep(0)
    assert begun == [str(number) for number in range(10)]
    assert [job.place for job in jobs] == [0] * 10 + [1, 2, 3]

    ends["4"].send()
    eventually(lambda: begun[10:] == ["10"])
    assert [(job.turn, job.place) for job in jobs[9:]] == [(10, 0), (11, 0), (12, 1), (13, 2)]

    eventually(lambda: begun[11:] == ["11", "12"])
    assert not any(job.place for job in jobs)


def test_busy_job_process_reduces_or_skips_the_upload_check(place, tmp_path):
    too_long = {Cut}

    def call(call, wait_s):
        if type(call) in too_long:
            raise Busy("others are being looked at")
        return InProcess().call(call)

    (text := tmp_path / "text").write_text("no picture", encoding="ascii")
    primary = SimpleNamespace(epoch=SimpleNamespace(number=1))
    master = _master(place.client(), primary, tmp_path, SimpleNamespace(call=call))
    assert master._validate_upload(JOB_ID, "wordcount", text).cut is None
    with pytest.raises(Unusable):
        master._validate_upload(JOB_ID, "equalize", text)
    too_long.add(Check)  # as when it is queued behind a slow custom job
    assert master._validate_upload(JOB_ID, "equalize", text).cut is None


def test_new_master_resumes_jobs_in_upload_order(tmp_path, client):
    ids = [f"{number * 7 % 10}0000000-0000-4000-8000-000000000001" for number in range(10)]
    for job_id in ids:
        outcome = Outcome(decision="committed", by="a", epoch=1, size=1, sha256="0" * 64)
        zk.wait(client.create_async(paths.job(job_id), MANIFEST.to_bytes(), makepath=True), zk.Deadline(20))
        zk.wait(client.create_async(paths.outcome(job_id), outcome.to_bytes()), zk.Deadline(20))
    master = _master(client, SimpleNamespace(commit=lambda build, deadline: None), tmp_path)
    resumed = []
    master._recovery._resume = resumed.append

    master._recovery._resume_jobs()

    assert [progress.id for progress in resumed] == ids


def test_new_master_lists_jobs_only_after_recovering_the_open_ones(place, tmp_path):
    master, goes_on, events = _master(place.client(), SimpleNamespace(), tmp_path), eventlet.event.Event(), []
    master._recovery._resume_jobs = lambda: (goes_on.wait(), events.append("the open ones"))
    following = eventlet.spawn(master._recovery.run)
    request = eventlet.spawn(lambda: (master.wait_for_recovery(), events.append("all")))
    eventlet.sleep(0.2)
    assert events == []

    goes_on.send()
    request.wait()

    assert events == ["the open ones", "all"]
    following.kill()


def test_job_waiting_for_its_upload_fails_when_its_record_is_deleted(place, tmp_path):
    client, progress = place.client(), JobProgress(JOB_ID, MANIFEST)
    zk.wait(client.create_async(paths.job(JOB_ID), MANIFEST.to_bytes(), makepath=True), zk.Deadline(20))
    _master(place.client(), SimpleNamespace(commit=Mock()), tmp_path)._run(progress)
    eventually(lambda: "missing" in (progress.waits or ""))

    zk.delete_all(client, [paths.job(JOB_ID)], zk.Deadline(20))

    eventually(lambda: progress.state == "failed")


def _master(client, primary, folder, computing=None):
    shared = Volume(folder / "shared")
    (folder / "own").mkdir()
    disk = UploadDisk(folder / "own", shared)
    history = JobHistory(client, primary, 86_400.0)
    resources = MasterResources(client, primary, disk, shared, computing or InProcess(), history, lambda: 64)
    nodes = SimpleNamespace(live=range(5))
    limits = RetentionLimits(86_400.0, 1 << 30)
    return Master(resources, nodes, min_nodes=lambda: 5, limits=limits, on_event=lambda progress: None)


def test_deposed_master_creates_no_quorum_object(tmp_path, client):
    with pytest.raises(Fenced):
        ReducedValue(client, JOB_ID, Volume(tmp_path)).create(DEPOSED.commit)
    assert zk.get(client, paths.object_root(paths.matrix(JOB_ID)), zk.Deadline(20)) is None


@pytest.mark.parametrize("hosts", [(1, 2, 3, 4, 5), (1, 3, 4), (2, 5)])
def test_reduced_value_is_written_to_served_replicas_in_one_transaction(place, tmp_path, hosts):
    client, made = place.client(), ComputedValue(size=3, crc32=zlib.crc32(b"abc"), inline="YWJj")
    for index in hosts:
        zk.wait(client.create_async(paths.host(index), b"a", makepath=True), zk.Deadline(20))
    value = ReducedValue(client, JOB_ID, Volume(tmp_path))
    commits = []

    def commit(build, deadline):
        commits.append(transaction := client.transaction())
        build(transaction)
        return zk.commit(transaction, deadline)

    if len(hosts) < W:
        with pytest.raises(Refused):
            value.write(made, tmp_path, commit)
        return
    value.write(made, tmp_path, commit)

    assert len(commits) == 1
    assert value.read().read() == b"abc"
    replicas = [paths.replica(paths.matrix(JOB_ID), index) for index in range(1, 6)]
    held = [decode(data) for data, _ in zk.get_all(client, replicas, zk.Deadline(20))]
    assert [index for index, versioned in enumerate(held, 1) if versioned != UNWRITTEN] == [*hosts]


# --- a worker's copies of uploads go when their jobs have ended ---------------------------------------------


@pytest.fixture
def disk(tmp_path):
    """Return a worker's disk that holds a copy of one upload."""
    disk = UploadDisk(tmp_path / "own", Volume(tmp_path / "shared"))
    spool = disk.spool(len(PICTURE))
    spool.write(PICTURE)
    spool.finish()
    disk.name(spool, JOB_ID)
    spool.close()
    disk.save(JOB_ID, MANIFEST.to_bytes())
    return disk


@pytest.fixture
def end_job(place):
    """Return a function that ends the job by creating its result znode."""
    client = place.client()

    def create_result():
        zk.wait(client.create_async(paths.result(JOB_ID), b"", makepath=True), zk.Deadline(20))
        place.all_servers_know()  # so that the sweeper's server has the result when it is notified

    return create_result


def test_copy_is_deleted_when_its_job_ends_and_not_before(place, disk, end_job):
    sweeper = place.started(UploadSweeper(place.client(), disk))
    sweeper.job_ended(JOB_ID)  # a lagging server shows that it has left the task queue
    eventlet.sleep(0.3)
    assert disk.job_ids() == {JOB_ID}

    end_job()
    sweeper.job_ended(JOB_ID)

    eventually(lambda: not disk.job_ids())


def test_sweeper_deletes_copies_of_finished_jobs_at_startup(place, disk, end_job):
    end_job()

    place.started(UploadSweeper(place.client(), disk))

    eventually(lambda: not disk.job_ids())


def test_sweeper_retries_a_job_that_ended_while_zookeeper_was_down(place, disk, end_job, monkeypatch):
    monkeypatch.setattr(zk, "STEP_S", 0.3)
    link = place.link()
    sweeper = place.started(UploadSweeper(place.client(link), disk))
    link.down()
    end_job()

    sweeper.job_ended(JOB_ID)
    eventlet.sleep(1)  # its request has timed out by then
    link.heal()

    eventually(lambda: not disk.job_ids())


# --- a task's result counts only while the task is its worker's ---------------------------------------------


@pytest.mark.parametrize("meanwhile", ["another has it", "its lock is gone", "the job was cleaned up"])
def test_late_task_result_leaves_no_file(place, tmp_path, meanwhile):
    """The worker was paused, and wrote its file when it resumed."""
    client, shared = place.client(), Volume(tmp_path)
    shared.upload(JOB_ID, "sha256").write_bytes(b"an upload")
    cleaned_up = meanwhile == "the job was cleaned up"
    if not cleaned_up:
        task = paths.task(JOB_ID, "equalize", 0)
        zk.wait(client.create_async(task, Attempt().to_bytes(), makepath=True), zk.Deadline(10))
    claims = Claims(client, "worker-1", JOB_ID, shared)
    version = 0 if meanwhile == "its lock is gone" else 5
    path = shared.scratch(JOB_ID, "equalize.0.5")
    write(path, b"a band")

    done = Done(by="worker-1", attempt=1, size=6, file=path.name)
    claims.store(Claim("equalize", 0, Attempt(), version), done)

    assert not path.exists()
    assert path.parent.exists() != cleaned_up
    assert shared.upload(JOB_ID, "sha256").exists() != cleaned_up
    assert not zk.wait(client.exists_async(paths.done(JOB_ID, "equalize", 0)), zk.Deadline(10))


def test_task_queue_entry_without_a_plan_is_ignored(tmp_path, client):
    for path in (paths.board("junk"), paths.plan(JOB_ID), paths.board(JOB_ID)):
        zk.wait(client.create_async(path, b"", makepath=True), zk.Deadline(10))
    make_worker = partial(TaskWorker, client, "worker-1", Volume(tmp_path), InProcess(), lambda: (0, 1))
    workers = TaskWorkers(client, make_worker, lambda: None, lambda job_id: None)

    workers._reconcile()

    assert workers.active_jobs == [JOB_ID]
    workers.stop()


def test_copy_without_a_record_is_deleted_after_a_day(place, tmp_path, monkeypatch):
    """The request to publish it got no reply and was never applied, and no client retries."""
    disk = UploadDisk(tmp_path / "own", Volume(tmp_path / "shared"))
    copy = disk.blob(JOB_ID, MANIFEST.sha256)
    copy.write_bytes(PICTURE)
    sweeper = UploadSweeper(place.client(), disk)
    sweeper._sweep()
    assert copy.exists()
    assert not any((tmp_path / "shared" / "uploads").iterdir()), "nobody would remove it there"
    monkeypatch.setattr(uploads, "_UNKNOWN_FOR_S", 0.05)
    eventlet.sleep(0.1)
    sweeper._sweep()
    assert not copy.exists()


def test_task_workers_stop_cleanly_when_a_job_ends_meanwhile(place):
    workers = TaskWorkers(place.client(), None, None, None)
    for job_id in ("one", "two"):
        workers._workers[job_id] = SimpleNamespace(stop=partial(workers._workers.pop, job_id))
    workers.stop()
    assert not workers._workers
