"""This module contains the worker that every pod runs, across any number of ZooKeeper sessions.

A worker stops acting as master while its connection is suspended. If its session is lost, it starts a new
one. When it is asked to stop, it first hands over its roles.
"""

import logging
from collections.abc import Callable
from functools import partial
from typing import Any

import eventlet
from eventlet import event

from app.cluster.label import OwnPod, RoleLabel
from app.errors import LessonError, Unreachable
from app.mapreduce.job_process import Computing, JobProcess
from app.mapreduce.master.job_list import Progress
from app.mapreduce.master.master import Master
from app.mapreduce.uploads import Admission, UploadDisk
from app.mapreduce.volume import Volume
from app.session import Own, WorkerSession
from app.settings import Settings, WorkerSettings
from app.zookeeper import client as zk

log = logging.getLogger(__name__)

# A server that lost its data leaves an old client SUSPENDED permanently, so it is replaced after this time.
GIVE_UP_S = 30.0
_LAST_ORDERS_S = 1.0  # a graceful shutdown waits this long for uploads in progress
_NOT_NOW: tuple[type[Exception], ...] = (*zk.NO_REPLY, LessonError, OSError)  # transient errors


class Worker:
    """A worker process, which connects to ZooKeeper and runs one :class:`WorkerSession` after another.

    All callbacks must return quickly.

    Args:
        settings: The settings that every process has.
        worker_settings: The worker's own settings.
        on_cluster: Called when a worker joins, leaves or changes its role.
        on_job: Called when a job makes progress.
        on_step: Called with the name of a transaction's step and the job's id.
        computing: Runs the jobs' code. The default is a child process with the limits in ``worker_settings``.
        connect: Returns a connected ZooKeeper client, or raises a LessonError. The default connects to
            ``settings.zk_hosts``.

    Attributes:
        own: The parts of the worker that outlive a session.
        life: The current session, or None between sessions.
        uploads: The admission control for uploads.
        stopping: Whether :meth:`stop` has been called.
    """

    def __init__(
        self,
        settings: Settings,
        worker_settings: WorkerSettings,
        *,
        on_cluster: Callable[[], None],
        on_job: Callable[[Progress], None],
        on_step: Callable[[str, str], None],
        computing: Computing | None = None,
        connect: Callable[[], Any] | None = None,
    ) -> None:
        local, shared = worker_settings, Volume(worker_settings.shared_dir)
        self.own = Own(
            settings=settings,
            local=local,
            shared=shared,
            disk=UploadDisk(local.backup_dir, shared),
            computing=computing or JobProcess(local.job_memory_bytes, local.task_timeout_s),
            label=RoleLabel(
                OwnPod(settings.pod_name, local.kubernetes) if local.kubernetes else None, self._announce
            ),
            on_cluster=on_cluster,
            on_job=on_job,
            on_step=on_step,
        )
        self.stopping = False
        self._ending = event.Event()
        self._connecting: Any = None  # the green thread that is connecting, if any
        self.uploads = Admission(local.max_upload_bytes, self.own.disk.kept_bytes)
        self.life: WorkerSession | None = None
        self._connect = connect or partial(
            zk.connect, settings.zk_hosts, session_timeout_s=local.session_timeout_s
        )

    def stop(self) -> None:
        """Request a graceful shutdown, after which :meth:`run` hands over its roles and returns."""
        if not self.stopping:
            self.stopping = True
            self._ending.send()
            if self._connecting is not None:
                eventlet.kill(self._connecting, Unreachable("told to end before ZooKeeper answered"))

    def run(self) -> None:
        """Run sessions until :meth:`stop` is called, then hand over the worker's roles and return."""
        while not self.stopping:
            try:
                client = self._connected()
            except LessonError as error:
                log.warning("%s", error)
                eventlet.sleep(zk.jittered(1.0))
                continue
            session = WorkerSession(self.own, client)
            try:
                session.start()
                self.life = session
                self._watch_over(session)
            except _NOT_NOW as error:
                log.warning("%s: starting anew: %r", self.own.name, error)
                eventlet.sleep(zk.jittered(1.0))
            finally:
                self.life = None
                session.stop()
                zk.disconnect(client)
        self.own.computing.stop()

    def _connected(self) -> Any:
        """Return a connected client. Raises a LessonError, immediately if the worker is stopped meanwhile."""
        self._connecting = eventlet.getcurrent()
        try:
            return self._connect()
        finally:
            self._connecting = None

    def _watch_over(self, session: WorkerSession) -> None:
        while not self.stopping and (timeout_s := GIVE_UP_S - session.silence.seconds) > 0:
            self._ending.wait(timeout=timeout_s)
        grace_period = zk.Deadline(_LAST_ORDERS_S)
        while self.stopping and self.uploads.under_way and not grace_period.passed:
            eventlet.sleep(_LAST_ORDERS_S / 20)

    def _announce(self) -> None:
        """Publish this worker's description again, because it has changed."""
        if (session := self.life) is not None:
            session.config.announce()

    @property
    def master(self) -> Master | None:
        """The master role if this worker can act as master now, otherwise None."""
        session = self.life
        return session.master if session and session.member.primary and not self.stopping else None

    def keeps(self, master: Master) -> bool:
        """Return whether this worker still holds ``master``, even if its connection is suspended."""
        return self.life is not None and self.life.master is master and not self.stopping

    @property
    def ready(self) -> bool:
        """Whether the worker is connected and has either read the configuration or rejected it.

        A worker that starts while the configuration is unreadable uses the initial configuration, because
        it has no last valid one.
        """
        session = self.life
        if session is None or not session.client.connected:
            return False
        return session.config.copy.value is not None or session.config.rejected is not None
