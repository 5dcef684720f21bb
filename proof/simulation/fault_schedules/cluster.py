"""This module gives the scenarios five simulated workers, a client, and disks that can fail."""

import builtins
import io
import itertools
import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import eventlet

from app.zookeeper import paths
from proof.polling import HttpResponse, job_state, until
from proof.simulation.fault_schedules import check, require
from proof.simulation.harness import SimulationHarness
from proof.simulation.simulated_jobs import seals
from proof.simulation.workloads.worker_clients import MasterClient
from proof.simulation.workloads.worker_process import WorkerHost
from proof.simulation.workloads.worker_workload import WORKERS, is_healthy

# All times are virtual seconds. The limits are generous: the faults that they detect last for ever.
RECOVERY_S = 300.0
_JOB_S = 900.0
_REQUEST_S = 30.0
_RESTART_S = 12.0


def rows(count: int, slowness: int = 255) -> bytes:
    """Return an input for the job ``seals``, whose tasks read the upload itself and never raise.

    Args:
        count: The number of rows.
        slowness: From 0 to 255. At 255 a row takes 0.4 s in each of the two phases.
    """
    return bytes([0, slowness, 255]).ljust(seals.ROW_BYTES, b".") * count


class Cluster:
    """Five running workers with a primary and a backup.

    Args:
        stage: The run's harness.
        root: The folder for the workers' disks and the shared volume.
        min_nodes: The number of live workers that an upload needs.
        start: Whether to start the workers.

    Attributes:
        hosts: The workers by name.
        shared: The folder of the shared volume.
        on_open: Callbacks that get the path and the mode of every file that is opened. They may raise.
    """

    def __init__(
        self, stage: SimulationHarness, root: Path, min_nodes: int = 3, *, start: bool = True
    ) -> None:
        self._stage, self.shared = stage, root / "shared"
        self.shared.mkdir()
        hosts = [WorkerHost(stage, number, root, min_nodes) for number in range(1, WORKERS + 1)]
        self.hosts = {host.name: host for host in hosts}
        self.on_open: list[Callable[[Path, str], object]] = []
        self._inputs: dict[str, bytes] = {}
        self._requests = itertools.count(1)
        self._real_open = io.open
        io.open = builtins.open = self._open  # each run has a process of its own
        self._real_os_open = os.open
        os.open = self._os_open
        if start:
            self.start()

    def _os_open(self, path: Any, flags: int, *args: Any, **options: Any) -> int:
        if flags & os.O_CREAT:
            for callback in self.on_open:
                callback(Path(os.fsdecode(path)), "x")
        return self._real_os_open(path, flags, *args, **options)

    def _open(self, file: Any, mode: str = "r", *args: Any, **options: Any) -> Any:
        if not isinstance(file, int):
            for callback in self.on_open:
                callback(Path(file), mode)
        return self._real_open(file, mode, *args, **options)

    @property
    def primary(self) -> WorkerHost:
        """The primary of the current epoch."""
        return self.hosts[str(self._stage.epoch.primary)]

    @property
    def backup(self) -> WorkerHost:
        """The backup of the current epoch."""
        return self.hosts[str(self._stage.epoch.backup)]

    @property
    def spare(self) -> list[WorkerHost]:
        """The workers that are neither the primary nor the backup."""
        pair = self._stage.epoch.primary, self._stage.epoch.backup
        return [host for host in self.hosts.values() if host.name not in pair]

    def start(self) -> None:
        """Start every worker that is down, and wait until the cluster is healthy."""
        for host in self.hosts.values():
            host.start()
        self.wait_until_healthy()
        eventlet.sleep(5.0)  # the master learns of its backup

    def wait_until_healthy(self) -> None:
        """Wait for five workers, with a primary and a backup on different machines."""
        healthy = until(lambda: is_healthy(self._stage), RECOVERY_S, 0.5)
        check(healthy, "the cluster recovers", f"the cluster is not healthy after {RECOVERY_S:g} s")

    # -- faults --

    def crash(self, host: WorkerHost) -> None:
        """Kill a worker's process. Its disk is kept."""
        self._stage.record_fault("crash", host.name)
        host.crash()

    def replace_pod(self, host: WorkerHost) -> None:
        """Kill a worker, and start it again a little later with an empty disk."""
        self.crash(host)
        shutil.rmtree(host.disk)
        eventlet.spawn_after(_RESTART_S, host.start)

    def replace_backup(self) -> None:
        """Replace the backup's pod, and check that the cluster gets a new backup."""
        former = self._stage.epoch.backup_seat
        self.replace_pod(self.backup)
        found = until(lambda: self._stage.epoch.backup_seat not in (None, former), RECOVERY_S, 0.5)
        check(found, "a lost backup is replaced", f"there is no backup after {RECOVERY_S:g} s")

    def fail_files(self, error_number: int, is_affected: Callable[[Path], object]) -> Callable[[], None]:
        """Make it fail to open some files.

        Args:
            error_number: The ``errno`` of the failure.
            is_affected: Says whether opening this path fails.

        Returns:
            A function that ends the fault.
        """
        return self._fail(error_number, lambda path, mode: is_affected(path))

    def fail_writes(self, error_number: int, is_affected: Callable[[Path], object]) -> Callable[[], None]:
        """Do as :meth:`fail_files`, but let the files still be read."""
        return self._fail(error_number, lambda path, mode: "r" not in mode and is_affected(path))

    def _fail(self, error_number: int, is_affected: Callable[[Path, str], object]) -> Callable[[], None]:
        def fail(path: Path, mode: str) -> None:
            if is_affected(path, mode):
                raise OSError(error_number, os.strerror(error_number), str(path))

        self._stage.record_fault("damage", os.strerror(error_number))
        self.on_open.append(fail)
        return lambda: self.on_open.remove(fail)

    # -- the client --

    def _service(self) -> MasterClient:
        """Each request searches for the master by itself, so that requests can overlap."""
        return MasterClient(list(self.hosts.values()))

    def get(self, path: str) -> HttpResponse:
        """Send a GET request to the master. Status 0 means that there was no response."""
        return self._service().ask("GET", path, _REQUEST_S)[0] or HttpResponse(0)

    def send(self, key: str, data: bytes) -> HttpResponse:
        """Upload ``data`` once under an idempotency key. Status 0 means that there was no response."""
        pending = self._stage.recorder.invoke(f"client-{next(self._requests)}", "write", key, key)
        answer, _ = self._service().ask(
            "POST", "/upload", _REQUEST_S, file=(key, data, "seals"), headers={"Idempotency-Key": key}
        )
        if answer is not None and answer.status == 200:
            self._inputs[answer.json["job_id"]] = data
            pending.ok()
        else:
            pending.unknown()
        return answer or HttpResponse(0)

    def upload(self, key: str, data: bytes) -> str:
        """Upload ``data``, which the cluster is expected to accept, and return the id of its job."""
        answer = self.send(key, data)
        require(answer.status == 200, f"the upload {key} got status {answer.status}")
        return str(answer.json["job_id"])

    def shared_upload(self, job_id: str) -> Path:
        """Return the path of an upload's copy on the shared volume."""
        return next((self.shared / "uploads").glob(f"{job_id}.*"))

    def copies(self, host: WorkerHost, job_id: str) -> list[Path]:
        """Return the complete copies of an upload on a worker's own disk."""
        return [path for path in host.disk.glob(f"uploads/{job_id}.*") if path.suffix != ".part"]

    def has_intact_copy(self, host: WorkerHost, job_id: str) -> bool:
        """Say whether a worker's own disk has an upload with the right content, and its manifest."""
        is_right = any(copy.read_bytes() == self._inputs[job_id] for copy in self.copies(host, job_id))
        return is_right and any(host.disk.glob(f"copies/{job_id}.*"))

    def check_leaves_no_files(self) -> None:
        """Check that only results remain, once every job has ended and every worker has swept its disk."""

        def left() -> list[str]:
            files = (path for path in self.shared.parent.rglob("*") if path.is_file())
            names = (str(path.relative_to(self.shared.parent)) for path in files)
            return sorted(name for name in names if not name.startswith("shared/results/"))

        until(lambda: not left(), RECOVERY_S, 10.0)
        check(not left(), "a finished job leaves only its result", f"these files remain: {left()}")

    def has_ended(self, job_id: str) -> bool:
        """Say whether ZooKeeper has a result for the job."""
        nodes = self._stage.ensemble.nodes
        return paths.ended(job_id) in nodes or paths.result(job_id) in nodes

    def check_finishes(self, job_id: str) -> None:
        """Check that an acknowledged job ends with the correct result."""
        guarantee, expected = "an acknowledged job finishes", seals.result_of(self._inputs[job_id])
        ended = until(lambda: self.has_ended(job_id), _JOB_S, 2.0)
        check(ended, guarantee, f"the job has not ended after {_JOB_S:g} s")

        def get(path: str) -> HttpResponse | None:
            return self._service().ask("GET", path, _REQUEST_S)[0]

        until(lambda: job_state(get, job_id, expected.__eq__) not in (None, "unfinished"), RECOVERY_S, 1.0)
        state = job_state(get, job_id, expected.__eq__)
        check(state == "right", guarantee, f"the job's result is {state}")
