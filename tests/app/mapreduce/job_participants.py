"""This module builds the masters and workers of one small job, so that a test can start each by hand.

There is no election and no HTTP server. The job's code runs in the test's process, and a test can make any
of its steps fail or wait.
"""

import zlib
from collections import Counter, defaultdict
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

from eventlet.event import Event
from kazoo.exceptions import NoNodeError

from app import jobs
from app.consistency.engine.disk import sha256
from app.consistency.primary_backup import Primary
from app.consistency.quorum import N
from app.jobs.job import Job, Piece, Split
from app.mapreduce.claims import Claims
from app.mapreduce.job_process import InProcess
from app.mapreduce.master.job_history import JobHistory
from app.mapreduce.master.master import Master
from app.mapreduce.master.resources import MasterResources
from app.mapreduce.master.result_retention import RetentionLimits
from app.mapreduce.records import Manifest
from app.mapreduce.task_worker import TaskWorker, TaskWorkers
from app.mapreduce.uploads import UploadDisk
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk, paths
from tests.app.consistency.pair_participants import Participant
from tests.conftest import eventually, synced

JOB_ID = "00000000-0000-4000-8000-000000000001"
TEXT = b"abcdefghijkl"
MANIFEST = Manifest(job="letters", name="a.txt", size=len(TEXT), sha256=sha256(TEXT))
OUTPUT = b"abcd,efgh,ijkl,ABCD,EFGH,IJKL,"
EDITED_OUTPUT = OUTPUT.replace(b",", b";")
MIN_NODES = 3
DAY_S = 86_400.0


class Letters(Job):
    """A job whose output shows its pieces, and the version of the code that computed each task.

    Attributes:
        calls: How often each step has begun. The steps are "split", the two phases, "reduce" and "finish".
        faults: For each step, a list of functions. Each call of the step removes and calls the first.
    """

    phases = ("lower", "upper")
    accepts = "letters"

    def __init__(self):
        self.calls = Counter()
        self.faults = defaultdict(list)
        self.separator = b","

    def _begin(self, step):
        self.calls[step] += 1
        if self.faults[step]:
            self.faults[step].pop(0)()

    def check(self, source):
        return ".txt"

    def split(self, source, array, chunk_size):
        self._begin("split")
        data = source.read_bytes()
        array.write_bytes(data)
        parts = {at: data[at : at + chunk_size] for at in range(0, len(data), chunk_size)}
        pieces = [Piece(at, len(part), zlib.crc32(part)) for at, part in parts.items()]
        return Split(pieces, {})

    def map(self, phase, piece, given, about):
        result = (bytes(piece) if phase == "lower" else bytes(piece).upper()) + self.separator
        self._begin(phase)
        return result

    def reduce(self, results, about):
        self._begin("reduce")
        return b"".join(results)

    def finish(self, given, results, about, out):
        self._begin("finish")
        out.write_bytes(bytes(given) + b"".join(results))


class JobParticipants:
    """The participants of one job.

    Attributes:
        code: The job's code.
        chunk_size: The configured chunk size. At first it makes three tasks in each phase.
        nodes: The membership that the masters see.
        master: The current master. It resumes no job until it is started.
        resources: The resources of the current master.
        backup: The backup of the current master.
    """

    def __init__(self, participants, folder, monkeypatch):
        self._participants = participants
        self.client = participants.observer
        self.code = Letters()
        self._source = folder / "code" / "letters.py"
        self._source.parent.mkdir()
        self._source.write_text("")
        monkeypatch.setattr(jobs, "__path__", [str(self._source.parent)])
        monkeypatch.setattr(jobs, "find", lambda name: self.code)
        self.chunk_size = 4
        self.nodes = SimpleNamespace(live=range(MIN_NODES), catch_up=Mock())
        self.shared = Volume(folder / "shared")
        self.disks = [UploadDisk(folder / name, self.shared) for name in ("one", "two")]
        for index in range(1, N + 1):
            self.client.create(paths.host(index))
        self.backup = None
        self.depose_master()

    # -- masters --

    def depose_master(self):
        """Make the backup's disk that of a new master. The old master is not told, as if it were paused."""
        if self.backup is not None:
            self.backup.stop()
        self.disks.reverse()
        first, second = (Participant(disk.folder.parent.name, None, self.client, disk) for disk in self.disks)
        epoch = self._participants.record(first, second)
        primary = Primary(self.client, first.disk, epoch, expire_records=False)
        self.backup = self._participants.backup(second, epoch)
        history = JobHistory(self.client, primary, DAY_S)
        self.resources = MasterResources(
            self.client, primary, first.disk, self.shared, InProcess(), history, lambda: self.chunk_size
        )
        limits = RetentionLimits(DAY_S, 1 << 30)
        self.master = Master(
            self.resources, self.nodes, min_nodes=lambda: MIN_NODES, limits=limits, on_event=Mock()
        )

    def start_master(self):
        """Start the current master, and wait until it has resumed the stored jobs."""
        self._participants.place.started(self.master)
        self.master.wait_for_recovery()

    def fail_over(self):
        """Stop the master, and start a new one."""
        self.master.stop()
        self.depose_master()
        self.start_master()

    # -- the upload --

    def upload(self, data=TEXT):
        """Send an upload to the master, which then runs its job."""
        spool = self.resources.disk.spool(len(data))
        try:
            spool.write(data)
            spool.finish()
            return self.master.submit(JOB_ID, MANIFEST.job, MANIFEST.name, spool)
        finally:
            spool.close()

    def commit_upload(self):
        """Commit the upload's transaction without starting its job, as a master that then died."""
        self.shared_copy.write_bytes(TEXT)
        self.resources.primary.submit(JOB_ID, MANIFEST.to_bytes())

    def start(self):
        """Send the upload, and wait until the tasks of the first phase are offered."""
        self.upload()
        eventually(lambda: self.progress.phase == "lower")

    @property
    def shared_copy(self):
        return self.shared.upload(JOB_ID, MANIFEST.sha256)

    @property
    def copies(self):
        """The paths of the upload on the master's disk, on the backup's disk and on the shared volume."""
        return [*(disk.blob(JOB_ID, MANIFEST.sha256) for disk in self.disks), self.shared_copy]

    # -- workers --

    def start_worker(self, client=None):
        """Start and return a worker that regards every task as its own share."""
        client = client or self.client
        create = partial(TaskWorker, client, "worker", self.shared, InProcess(), lambda: (0, 1))
        return self._participants.place.started(TaskWorkers(client, create, Mock(), Mock()))

    def claims(self, name):
        """Return the operations with which a test acts as the worker ``name``."""
        return Claims(self.client, name, JOB_ID, self.shared)

    # -- faults --

    def edit_code(self):
        """Change the job's file, and with it the output."""
        self._source.write_text("# edited")
        self.code.separator = b";"

    def fail(self, step, error):
        """Make the next call of a step raise ``error``."""
        self.code.faults[step].append(Mock(side_effect=error))

    def hold(self, step):
        """Make the next call of a step wait until the returned event is sent."""
        resume = Event()
        self.code.faults[step].append(resume.wait)
        return resume

    def hide_until_sync(self, hidden):
        """Make a znode seem to be missing until the client's next sync, as on a server that lags."""
        get, sync = self.client.get_async, Mock(wraps=self.client.sync_async)

        def lag(path, **options):
            if path == hidden and not sync.called:
                missing = self.client.handler.async_result()
                missing.set_exception(NoNodeError())
                return missing
            return get(path, **options)

        self.client.get_async, self.client.sync_async = lag, sync

    def wait_for(self, step):
        """Wait until a step has begun."""
        eventually(lambda: self.code.calls[step], what=f"{step} has begun")

    # -- observations --

    @property
    def progress(self):
        return self.master.jobs.find(JOB_ID)

    def result(self):
        """Wait until the job has ended and has been cleaned up, and return its result."""
        return eventually(partial(self.resources.history.find, JOB_ID), what="the job has ended").result

    def output(self):
        """Wait until the job is done, and return its output."""
        result = self.result()
        assert result.state == "done", result.error
        return self.shared.result(result.file).read_bytes()

    def record(self, kind, path):
        """Return the record of this class that a znode holds, or None if the znode does not exist."""
        found = zk.get(synced(self.client), path, zk.Deadline(20))
        return found and kind.from_bytes(found[0])

    def znodes(self):
        """Return the data and the version of each znode of a running job."""
        deadline = zk.Deadline(20)
        roots = [paths.job(JOB_ID), paths.board(JOB_ID), paths.object_root(paths.matrix(JOB_ID))]
        found = zk.subtree(synced(self.client), roots, deadline)
        znodes = zip(found, zk.get_all(self.client, found, deadline), strict=True)
        return {path: (data, stat.version) for path, (data, stat) in znodes}

    def files(self, pattern="*"):
        """Return the job's intermediate files on the shared volume."""
        return sorted((self.shared.jobs / JOB_ID).glob(pattern))
