"""This module gives clients and fault injectors access to five worker processes. All calls block."""

import os
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any, Self

from lab.cleanup_guard import GuardedDirectory
from lab.console import print_to_stderr
from lab.workers import NO_RESPONSE_ERRORS, LocalWorker, Workers
from proof.polling import HttpResponse

_ROLES = ["backup", "master", "worker", "worker", "worker"]
_BOUNDARY = uuid.uuid4().hex
HEADERS = {"Content-Type": f"multipart/form-data; boundary={_BOUNDARY}"}


def upload_form(data: bytes, name: str = "p.tif", job: str = "equalize") -> bytes:
    """Return the multipart body of an upload, to be sent with ``HEADERS``."""
    part = f"--{_BOUNDARY}\r\nContent-Disposition: form-data; name="
    head = f'{part}"job"\r\n\r\n{job}\r\n{part}"image"; filename="{name}"\r\n\r\n'
    return head.encode() + data + f"\r\n--{_BOUNDARY}--\r\n".encode()


class WorkerCluster:
    """A cluster of five workers, with queries for their roles, configuration versions and files.

    Attributes:
        workers: The worker processes.
        hosts: The ZooKeeper connection string.
    """

    def __init__(self, workers: Workers, hosts: str) -> None:
        self.workers = workers
        self.hosts = hosts

    @classmethod
    @contextmanager
    def started(cls, hosts: str, *, classroom: bool = False) -> Iterator[Self]:
        """Start five workers in a temporary directory, and stop them when the ``with`` block ends."""
        with (
            GuardedDirectory() as workdir,
            Workers(5, hosts, workdir, print_to_stderr, classroom=classroom) as workers,
        ):
            yield cls(workers, hosts)

    def roles(self) -> dict[str, str]:
        """Return the role that each worker reports, by pod name.

        The workers are asked in parallel, because a paused worker would otherwise delay the rest.
        """
        with ThreadPoolExecutor(len(self.workers.all)) as pool:
            reported = zip(self.workers.all, pool.map(LocalWorker.role, self.workers.all), strict=True)
            return {worker.pod: role for worker, role in reported if role}

    def are_settled(self) -> bool:
        """Return whether all five workers are ready, with one master and one backup among them."""
        return sorted(self.roles().values()) == _ROLES

    def all_have(self, version: int, asked: LocalWorker) -> bool:
        """Return whether every worker has applied this configuration version or a later one.

        Args:
            asked: The worker whose ``/cluster`` route is queried.
        """
        with suppress(*NO_RESPONSE_ERRORS):
            response = HttpResponse(*asked.ask("/cluster", within_s=30.0))
            nodes: list[dict[str, Any]] = (response.json or {}).get("nodes") or []
            # The list is missing while the worker is briefly without a session.
            return bool(nodes) and all((node.get("config_version") or 0) >= version for node in nodes)
        return False

    def files(self) -> set[str]:
        """Return the path of every file on the shared volume and on the workers' own disks."""
        roots = [self.workers.shared_dir, *(worker.backup_dir for worker in self.workers.all)]
        # os.walk, unlike rglob, continues if a directory is removed during the scan.
        return {f"{folder}/{name}" for root in roots for folder, _, names in os.walk(root) for name in names}
