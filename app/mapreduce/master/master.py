"""The master's part: taking uploads, and seeing every job to its end.

An upload is answered after the primary-backup transaction that stands for it has been committed: then its
bytes are on the primary's disk, on the backup's, and on the shared volume. From there its job runs to its
end under any master. A new one reads what there is and goes on.
"""

import logging
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
from eventlet import hubs, tpool
from eventlet.semaphore import Semaphore

from app.cluster.nodes import Nodes
from app.concurrency import run_all
from app.consistency.engine.disk import KeyedLock
from app.consistency.engine.transactions import is_used
from app.errors import Busy, Fenced, InDoubt, Malformed, Refused
from app.jobs.calls import Check, Raised
from app.jobs.files import Damaged
from app.jobs.job import Unusable
from app.mapreduce import volume
from app.mapreduce.job_code import OtherCode
from app.mapreduce.master.job_list import JobList, Progress
from app.mapreduce.master.kept_results import KeepingLimits, Results
from app.mapreduce.master.resources import NewJob, Resources
from app.mapreduce.master.runner import Runner
from app.mapreduce.master.survey import Survey
from app.mapreduce.records import Manifest
from app.mapreduce.uploads import Spool
from app.zookeeper import client as zk, paths

log = logging.getLogger(__name__)

_AT_ONCE = 10  # jobs at once: enough for all workers. More would each take as long as all together
_LINE_S = 30.0  # a job that isn't done by then makes room for the next all the same: it may hang
# An upload waits for so long to be cut before it is answered, and then for a mere look at its beginning; else
# that is its job's first step.
_PATIENCE_S = 0.5
_RESTORE_ERRORS: tuple[type[Exception], ...] = (Damaged, OSError, *zk.NO_REPLY)


class TooFewNodes(Refused):
    """Fewer live workers than an upload needs. Nothing was stored."""


class Master:
    """Serves uploads and runs jobs for as long as its primary leads."""

    def __init__(
        self,
        resources: Resources,
        nodes: Nodes,
        *,
        min_nodes: Callable[[], int],  # how many live workers an upload needs
        limits: KeepingLimits,
        on_event: Callable[[Progress], None],  # a job's progress has changed; must return quickly
    ) -> None:
        self._resources = resources
        self.client, self.primary = resources.client, resources.primary
        self._disk, self._shared = resources.disk, resources.shared
        self._nodes = nodes
        self.min_nodes = min_nodes
        self._on_event = on_event
        self._locks = KeyedLock()
        self._stopped = False
        self._runners: dict[str, tuple[Runner, Any]] = {}
        self._places = Semaphore(_AT_ONCE)
        self._turns = 0
        self.jobs = JobList(self.client, resources.history)
        self._survey = Survey(resources, self.jobs, self._runners, self._run)
        self.first_look = self._survey.first_look
        self._followers: list[Any] = []
        self._results = Results(self._shared, limits, self._runners.__contains__, self._survey.remove)

    def start(self) -> None:
        self._followers = [eventlet.spawn(self._survey.follow), eventlet.spawn(self._results.follow)]

    def stop(self) -> None:
        """Act no more. What is under way is in the store, for the next master."""
        self._stopped = True
        for follower in self._followers:
            follower.kill()
        for runner, thread in list(self._runners.values()):
            eventlet.kill(thread)  # it runs to its end here, and takes itself out
            runner.close()
        self._runners.clear()

    def someone_changed(self, *, left: bool) -> None:
        """A worker has come; or has died, and the tasks that it held are open again."""
        for runner, _ in self._runners.values():
            runner.someone_changed(left=left)

    # -- uploads --

    def admit(self, job_id: str | None = None) -> None:
        """Check that an upload can be accepted, before any of it is received.

        Args:
            job_id: the upload's id, if it has a key. A repeated upload is admitted with any number of
                workers, so that its sender learns what became of the first request.

        Raises:
            TooFewNodes: the upload is new, and too few workers are alive.
        """
        if job_id is None or not self._locks.is_held(job_id):  # else submit waits for the first request
            self._require_workers(job_id)

    def _is_recorded(self, job_id: str) -> bool:
        deadline = zk.Deadline(zk.STEP_S)
        zk.wait(self.client.sync_async(paths.JOBS), deadline)  # our server may lag
        return any(zk.get_all(self.client, (paths.job(job_id), paths.ended(job_id)), deadline))

    def _require_workers(self, job_id: str | None) -> None:
        if (live := len(self._nodes.live)) < (needed := self.min_nodes()):
            if job_id is not None and self._is_recorded(job_id):
                return
            rule = f"this cluster takes uploads with {needed} (MIN_NODES; the protocols need 3)"
            raise TooFewNodes(f"{live} of {needed} workers are alive, and {rule}: nothing was stored")

    def submit(self, job_id: str, kind: str, name: str, spool: Spool) -> Progress:
        """Make what was received a job; returns when two disks and the shared volume have it.

        Raises as :meth:`Primary.submit`; or Unusable, or OSError of a disk that can't keep it: then nothing
        was stored.
        """
        manifest = Manifest(job=kind, name=name, size=spool.size, sha256=spool.sha256)
        self._survey.received(job_id)
        with self._locks.hold(job_id):
            self._require_workers(job_id)
            places = paths.job(job_id), paths.ended(job_id)
            record, ended = zk.get_all(self.client, places, zk.Deadline(zk.STEP_S))
            known = bool(record or ended)
            if record and record[0] == manifest.to_bytes():
                self._restore(job_id, manifest, spool)
            new = None if known else self._prepare(job_id, manifest, spool)
            try:
                self.primary.submit(job_id, manifest.to_bytes())
            except Refused:
                if not known:
                    self._drop(job_id)
                raise
            return self._begin(job_id, manifest, new)

    def _restore(self, job_id: str, manifest: Manifest, spool: Spool) -> None:
        """Keep the bytes of a repeated upload if its job still needs them: all copies may have been lost."""
        try:
            if is_used(self.client, job_id, zk.Deadline(zk.STEP_S)):
                return
            with self._disk.locks.hold(job_id):
                tpool.execute(self._disk.restore, spool, job_id, manifest)
            if is_used(self.client, job_id, zk.Deadline(zk.STEP_S)):  # its clean-up may have run already
                tpool.execute(self._shared.upload(job_id, manifest.sha256).unlink, missing_ok=True)
        except _RESTORE_ERRORS as error:  # the response depends on the record alone
            log.warning("%s was sent again, but its copies were not repaired: %r", job_id, error)

    def _prepare(self, job_id: str, manifest: Manifest, spool: Spool) -> NewJob:
        """At once: our own copy, the shared one, and a look at it, which shows whether it is usable."""
        shared = self._shared.upload(job_id, manifest.sha256)
        source = self._disk.blob(job_id, manifest.sha256)
        try:
            self._disk.name(spool, job_id)
            new: NewJob = run_all(
                partial(tpool.execute, volume.sync, source),
                partial(tpool.execute, volume.copy, source, shared),
                partial(self._looked_at, job_id, manifest.job, source),
            )[2]
            return new
        except BaseException as error:
            self._drop(job_id)
            if isinstance(error, Raised):
                raise Unusable(f"{manifest.job} can't take it: {error}") from error
            raise

    def _looked_at(self, job_id: str, job: str, source: Path) -> NewJob:
        """All of it, by cutting it; where others are before it, only whether the job takes what begins so.

        Where even that would take long, since somebody's code does, its job will say what is wrong with it.
        """
        try:
            chunk_size = self._resources.chunk_size()
            return NewJob(self._resources.cut(job_id, job, source, chunk_size, _PATIENCE_S))
        except (Busy, OtherCode):
            with suppress(Busy):
                self._resources.computing.call(Check(job=job, source=source), patience_s=_PATIENCE_S)
            return NewJob()

    def _drop(self, job_id: str) -> None:
        """Nothing of a refused upload stays."""
        # What is shared may be our successor's by now: it tidies up.
        with suppress(Fenced, Malformed, *zk.NO_REPLY):
            self.primary.commit(lambda nothing_more: None, zk.Deadline(zk.STEP_S))
            tpool.execute(self._shared.forget, job_id)
        # In its turn: we may be our successor's backup by now, and copy the same upload.
        with self._disk.locks.hold(job_id):
            tpool.execute(self._disk.drop, job_id)

    def _begin(self, job_id: str, manifest: Manifest, new: NewJob | None) -> Progress:
        if self._stopped:
            return Progress(job_id, manifest)  # stored; the present master finds it
        progress = self.jobs.known.get(job_id)
        if progress is None:
            try:
                found = self.jobs.find(job_id) if new is None else None
            except zk.NO_REPLY as error:
                message = f"{job_id} is stored; whether it has begun nobody can say now: ask for it again"
                raise InDoubt(message, ask_again=job_id) from error
            progress = found or Progress(job_id, manifest, started=time.time())
        if not self._stopped and job_id not in self._runners and progress.result is None:
            self._run(progress, new)
        return progress

    # -- jobs --

    def _run(self, progress: Progress, new: NewJob | None = None) -> None:
        self.jobs.known[progress.id] = progress
        runner = Runner(self._resources, progress, lambda: self._on_event(progress), new)
        self._runners[progress.id] = (runner, eventlet.spawn(self._see_to_its_end, runner))

    def _see_to_its_end(self, runner: Runner) -> None:
        place = None
        try:
            self._join_the_line(runner.progress)
            self._places.acquire()
            if self._stopped:  # stop() frees the place of each runner that it kills
                return
            place = hubs.get_hub().schedule_call_global(_LINE_S, self._places.release)
            for other, _ in self._runners.values():
                other.progress.place = max(0, other.progress.turn - runner.progress.turn)
            runner.run()
        except Fenced as error:
            log.info("%s: %s", runner.progress.id, error)
            return
        finally:
            if place is not None and not place.called:
                place.cancel()
                self._places.release()
            runner.close()
            self._runners.pop(runner.progress.id, None)
        result = runner.progress.result
        if result is not None and result.file is not None:
            self._results.added(result.file)
        self.jobs.shorten()

    def _join_the_line(self, progress: Progress) -> None:
        self._turns += 1
        progress.turn = self._turns
        progress.place = max(0, 1 - self._places.balance)
        self._on_event(progress)
