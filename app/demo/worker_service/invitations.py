"""This module lets a worker take part in the demo runs that invite it.

A *guest* is the worker's participation in one run. A run lists its invited workers in the transaction that
creates its root znode. One request therefore tells a worker whether it is invited to a new run, and no
watch is needed.

Every worker runs this module, and most workers are never invited. The module ``participation``, which runs a
guest, is therefore imported at the first invitation.
"""

import logging
import shutil
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import eventlet
from eventlet import tpool
from kazoo.client import KazooClient

from app.errors import Unreachable
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler

if TYPE_CHECKING:
    from app.demo.worker_service.participation import Participation

log = logging.getLogger(__name__)

# The limit on demos that use one worker at the same time. A class of a dozen students takes turns. Each guest
# costs a session, a link and a few green threads.
MAX_RUNS = 8
# Seconds to wait for all guests to stop. They stop concurrently, and each needs a few seconds if ZooKeeper
# does not reply.
_STOP_TIMEOUT_S = 4.0
_TRANSIENT_ERRORS: tuple[type[Exception], ...] = (*zk.NO_REPLY, Unreachable, OSError)


class TourService:
    """All guests of one worker. It watches ``/demos`` and accepts invitations until it is stopped.

    Args:
        client: The worker's main client.
        name: The worker's name, by which runs invite it.
        hosts: The addresses of the ZooKeeper servers.
        folder: The folder for the guests' disks. Each run gets a subfolder, which is removed with the run.

    Attributes:
        start: Call it to start watching in the background.
    """

    def __init__(self, client: KazooClient, name: str, hosts: str, folder: Path) -> None:
        self._client = client
        self._name = name
        self._hosts = hosts
        self._folder = folder
        self._runs: dict[str, Participation] = {}
        self._known: set[str] = set()
        self._reconciler = Reconciler(client, "invitations", self._reconcile, not_now=_TRANSIENT_ERRORS)
        self.start = self._reconciler.start
        self._stopping = eventlet.GreenPool(2 * MAX_RUNS)

    def stop(self) -> None:
        """Stop all guests. Their folders are kept, as after a crash, until their runs are over."""
        self._reconciler.stop()
        for participation in self._runs.values():
            self._stopping.spawn_n(participation.stop)
        self._runs.clear()
        with eventlet.Timeout(_STOP_TIMEOUT_S, False):
            self._stopping.waitall()

    def _reconcile(self) -> None:
        deadline = zk.Deadline(zk.STEP_S)
        zk.ensure(self._client, (paths.DEMOS,), deadline)
        found = zk.wait(self._client.get_children_async(paths.DEMOS, watch=self._reconciler.wake), deadline)
        runs = set(paths.valid_names(found))
        for run_id in set(self._runs) - runs:
            self._end(self._runs[run_id])
        invitation = paths.cast(self._name)
        new = runs - self._known
        checks = [(run_id, self._client.exists_async(paths.run(run_id) + invitation)) for run_id in new]
        for run_id, result in checks:
            if zk.wait_for_stat(result, deadline) is not None:
                self._accept(run_id)
            self._known.add(run_id)
        self._known &= runs
        tpool.execute(_remove_finished_runs, self._folder, runs)

    def _accept(self, run_id: str) -> None:
        from app.demo.worker_service.participation import Participation, decline

        if len(self._runs) >= MAX_RUNS:
            log.warning(
                "%s cannot join the demo run %s, because it already takes part in %d runs",
                self._name,
                run_id,
                MAX_RUNS,
            )
            reason = f"{self._name} already takes part in {MAX_RUNS} demos: wait until one has ended"
            decline(self._client, self._name, run_id, reason)
            return
        log.info("%s takes part in the demo run %s", self._name, run_id)
        folder = self._folder / run_id
        participation = Participation(self._client, self._name, run_id, self._hosts, folder, self._end)
        self._runs[run_id] = participation
        participation.start()

    def _end(self, participation: Participation) -> None:
        if self._runs.pop(participation.run_id, None) is participation:
            self._stopping.spawn_n(self._stop_and_remove, participation)

    def _stop_and_remove(self, participation: Participation) -> None:
        participation.stop()
        try:
            tpool.execute(_remove, self._folder / participation.run_id)
        except OSError as error:
            log.warning(
                "%s could not remove the folder of the demo run %s: %s",
                self._name,
                participation.run_id,
                error,
            )


def _remove_finished_runs(folder: Path, runs: set[str]) -> None:
    """Remove the folders of finished runs, which are left behind if a guest dies before it can clean up."""
    for run_folder in folder.iterdir() if folder.is_dir() else ():
        if run_folder.name not in runs:
            _remove(run_folder)


def _remove(folder: Path) -> None:
    with suppress(FileNotFoundError):
        shutil.rmtree(folder)
