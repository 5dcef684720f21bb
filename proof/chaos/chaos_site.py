"""The place of a chaos run: three servers that are the laboratory's, five workers behind links of their own.

What is asked of a worker over HTTP blocks, so it is asked in a thread.
"""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from eventlet import tpool

from app.consistency.engine.transactions import read_outcome
from app.demo.servers import Servers, ServersError
from app.errors import BadSettingError, InDoubt
from app.zookeeper import client as zk, paths
from app.zookeeper.link import Link
from lab.console import print_to_stderr
from lab.guard import GuardedDirectory
from lab.workers import SILENT, LabPod, Workers
from proof.chaos import audit
from proof.common.five_workers import FiveWorkers
from proof.common.patience import Answer, until

WORKERS = 5
# Shorter than in the cluster, so that a minute holds more deaths that are noticed.
SESSION_S = 4.0
# A disk that can be filled, for the workers' own copies.
DISK_MIB = 48
_COMMAND = (sys.executable, "-m", "proof.chaos.chaos_worker")
_WHOLE_S = 90.0
_ENDING_S = 20.0
_LEFT_BYTES = 8192  # less than an upload takes
_ANSWER_S = 10.0  # to a request, and to be gone after SIGTERM


class Site(FiveWorkers):
    """Five workers, their links, the servers, and the disk that holds the workers' copies."""

    def __init__(
        self, workers: Workers, links: Sequence[Link], hosts: str, servers: Servers, small_disk: Path | None
    ) -> None:
        super().__init__(workers, hosts)
        self.links, self.servers, self.small_disk = links, servers, small_disk
        self._last: LabPod | None = None  # who led when we last asked

    # -- asking --

    def ask(self, worker: LabPod, path: str, method: str = "GET", **more: Any) -> Answer | None:
        """A reply, or None where there was none: then the outcome is unknown."""
        try:
            return Answer(*tpool.execute(worker.ask, path, method, _ANSWER_S, **more))
        except SILENT:
            return None

    def master(self) -> LabPod | None:
        """The worker that says it leads; of two, the one that was the master before."""
        if self._last is None or tpool.execute(self._last.role) != "master":
            roles = tpool.execute(self.roles)
            self._last = next((one for one in self.workers.all if roles.get(one.pod) == "master"), None)
        return self._last

    def of_master(self, path: str) -> Answer | None:
        master = self.master()
        return None if master is None else self.ask(master, path)

    # -- whole again --

    def revive(self) -> None:
        """Every server, link, disk and worker as in the beginning. Raises InDoubt if that takes too long."""
        self.empty_disk()
        for link in self.links:
            link.heal()
        for worker in self.workers.all:
            worker.send(signal.SIGCONT)
        self.mend_servers()
        self.workers.revive()
        settled = partial(tpool.execute, self.are_settled)
        self.wait_for(settled, "five workers, a master and a backup among them")

    def change_master(self) -> None:
        """The master ends in an orderly way and comes back: its successor removes what belongs to no job."""
        if (master := self.master()) is not None:
            master.send(signal.SIGTERM)
            self.wait_for(lambda: master.gone(0), f"{master.pod} ends", _ENDING_S)
        self.revive()

    def mend_servers(self) -> None:
        with suppress(ServersError):  # a run that needs them finds out
            self.servers.mend()

    @staticmethod
    def wait_for(condition: Callable[[], bool], what: str, for_s: float = _WHOLE_S) -> None:
        until(condition, for_s, 0.2, otherwise=InDoubt(f"not within {for_s:g} s: {what}"))

    # -- the disk --

    def fill_disk(self) -> None:
        """Leave no room for another copy, where there is a disk that may be filled."""
        if self.small_disk is None:
            return
        with (self.small_disk / "filled").open("wb", buffering=0) as file, suppress(OSError):  # it is full
            file.truncate(file.write(bytes(DISK_MIB << 20)) - _LEFT_BYTES)  # of more than there is room for

    def empty_disk(self) -> None:
        if self.small_disk is not None:
            (self.small_disk / "filled").unlink(missing_ok=True)


@contextmanager
def site(hosts: str) -> Iterator[Site]:
    """The place, for the length of a with statement. Raises BadSettingError, InDoubt."""
    servers = Servers.from_environment(os.environ)
    if servers is None or len(servers.status()) < 3:
        raise BadSettingError("it harms one of the laboratory's three servers: unset ZK_HOSTS and --servers")
    os.environ["SESSION_TIMEOUT_S"] = str(SESSION_S)
    links = [Link(hosts) for _ in range(WORKERS)]
    with (
        GuardedDirectory() as den,
        _small_disk(den.path / "backups") as disk,
        Workers(WORKERS, [link.hosts for link in links], den, print_to_stderr, command=_COMMAND) as workers,
    ):
        place = Site(workers, links, hosts, servers, disk)
        place.revive()
        try:
            yield place
        finally:
            _end(workers, links)


def _end(workers: Workers, links: Sequence[Link]) -> None:
    """All at once, while the links still carry what they have to say: a plain wait would stop these."""
    for link in links:
        link.heal()
    for worker in workers.all:
        worker.send(signal.SIGTERM, signal.SIGCONT)
    until(lambda: all(worker.gone(0) for worker in workers.all), _ANSWER_S, 0.1)


@contextmanager
def _small_disk(folder: Path) -> Iterator[Path | None]:
    """A small disk at ``folder``, where this machine lets us mount one; else an ordinary folder, and None."""
    folder.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "tmpfs", str(folder)]
    may = os.geteuid() == 0 and sys.platform == "linux"
    if not may or subprocess.run(mount, capture_output=True, check=False).returncode:
        yield None
        return
    try:
        yield folder
    finally:
        # Lazily: a process that still has a file open there doesn't keep it in the tree.
        subprocess.run(["umount", "--lazy", str(folder)], capture_output=True, check=False)


# -- what a run has left, where all is whole and quiet again: in ZooKeeper, on disks and in /proc --

_STEP_S = 20.0
# An idle worker has 12 to 20: its sockets and pipes, a connection to ZooKeeper, its listener. What a page or
# a download opens besides is gone in a moment; one that leaks a few with every job is over this soon.
MOST_DESCRIPTORS = 60


def left_over(client: Any, site: Site, known: set[str]) -> dict[str, list[str]]:
    """By kind: what has no reason to be there. ``known``: the ids of uploads that may have a record.

    Raises one of zk.NO_REPLY.
    """

    def children(path: str) -> list[str]:
        return zk.names_below(client, path, zk.Deadline(_STEP_S))

    def is_aborted(job_id: str) -> bool:
        """Its record says that it never will be: a retry has to find that."""
        outcome = read_outcome(client, job_id, zk.Deadline(_STEP_S))
        return outcome is not None and outcome.decision == "aborted"

    records = children(paths.JOBS) + children(paths.ENDED)
    workers = site.workers.all
    return {
        **audit.left_in_the_store(children, WORKERS),
        "records that no upload made": [one for one in records if one not in known and not is_aborted(one)],
        "files": list(audit.leftover(site.files(), set(records))),
        "processes": list(strangers(workers, site.workers.shared_dir)),
        "workers with descriptors that they don't need": list(hoards(workers)),
    }


# -- what /proc says; elsewhere nothing is known, and nothing said --


def strangers(workers: Sequence[LabPod], shared_dir: Path) -> Iterator[str]:
    """Processes that were started for this run, and are neither a worker nor where its jobs run."""
    known = {worker.pid for worker in workers}
    without_jobs = set(known)
    mark = f"SHARED_DIR={shared_dir}".encode()
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # it has ended, or is another user's
            if int(folder.name) in known or mark not in (folder / "environ").read_bytes().split(b"\0"):
                continue
            parent = int((folder / "stat").read_text().rpartition(")")[2].split()[1])
            if parent in without_jobs:
                without_jobs.remove(parent)
            else:
                yield f"process {folder.name}"


def hoards(workers: Sequence[LabPod]) -> Iterator[str]:
    """Idle workers with too many descriptors."""
    for worker in workers:
        with suppress(OSError):
            count = sum(1 for _ in Path(f"/proc/{worker.pid}/fd").iterdir())
            if count > MOST_DESCRIPTORS:
                yield f"{worker.pod} has {count} descriptors open"
