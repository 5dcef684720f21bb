"""What a worker does while one session lasts: it holds its seat and its slot, computes, and perhaps leads.

Roles are taken, never configured: the first in line of the election leads, the next backs up, each of five
hosts one replica of every quorum object, and all of them compute.
"""

import json
import logging
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

import eventlet
from kazoo.client import KazooClient

from app.cluster.election import prepare
from app.cluster.guests import Guests
from app.cluster.label import RoleLabel
from app.cluster.member import Member
from app.cluster.nodes import Nodes, Slot, described
from app.consistency.eventual import INITIAL, ConfigReplica, Copy, publish_first
from app.consistency.primary_backup import Primary
from app.mapreduce.job_process import Computing
from app.mapreduce.master.job_history import JobHistory
from app.mapreduce.master.job_list import Progress
from app.mapreduce.master.kept_results import KeepingLimits
from app.mapreduce.master.master import Master
from app.mapreduce.master.resources import Resources
from app.mapreduce.task_worker import TaskWorker, TaskWorkers
from app.mapreduce.uploads import Sweeper, UploadDisk
from app.mapreduce.volume import Volume
from app.settings import Settings, WorkerSettings
from app.zookeeper import client as zk
from app.zookeeper.connection import Silence
from app.zookeeper.reconcile import troubles_of

log = logging.getLogger(__name__)

# What a job does is told to the others only if it lasts: most are over before anybody could look.
_DOING_AFTER_S = 0.5


@dataclass(frozen=True, slots=True)
class Own:
    """What a worker has whatever becomes of its session; the three calls as of ``Worker``."""

    settings: Settings
    local: WorkerSettings
    shared: Volume
    disk: UploadDisk
    computing: Computing
    label: RoleLabel
    on_cluster: Callable[[], None]
    on_job: Callable[[Progress], None]
    on_step: Callable[[str, str], None]

    @property
    def name(self) -> str:
        return self.settings.pod_name


class WorkerSession:
    """What lives with one client: ended as a whole, and begun anew."""

    def __init__(self, own: Own, client: KazooClient) -> None:
        self._own = own
        self.client = client
        self.silence = Silence(client)
        name, changed = own.name, self._changed
        self.nodes = Nodes(client, self._someone_changed)
        self.slot = Slot(client, name, changed, by_number=own.local.classroom)
        self.config = ConfigReplica(client, name, node=self._description)
        self.member = Member(
            client,
            name,
            own.disk,
            machine=own.local.machine,
            on_step=self._stepped,
            on_change=changed,
            expire_records=False,  # a record is a job; the master moves it to /ended when the job is over
        )
        self.sweeper = Sweeper(client, own.disk)
        hands_for = partial(TaskWorker, client, name, own.shared, own.computing, self._share)
        self.crew = TaskWorkers(client, hands_for, self._doing_changed, self.sweeper.job_ended)
        self.guests = Guests(client, name, own.settings.zk_hosts, own.local.backup_dir / "guests")
        # Ended in the opposite order: a leader hands over first, and a demo's guests wait for nothing.
        self._roles = (
            self.guests, self.nodes, self.config, self.slot, self.sweeper, self.crew, self.member
        )  # fmt: skip
        self._started: list[Any] = []
        self._troubles = troubles_of(client)
        self._troubles.on_change = self.config.announce
        self._live: frozenset[str] = frozenset()
        self._swept_in_epoch: int | None = None
        self.master: Master | None = None

    def start(self) -> None:
        deadline = zk.Deadline(zk.CONNECT_DEADLINE_S)
        prepare(self.client, deadline)
        publish_first(self.client, deadline)
        self.silence.start()
        for role in self._roles:
            role.start()
            self._started.append(role)

    def stop(self) -> None:
        """Stop acting. The session, and what it holds, is the caller's to end."""
        self.silence.stop()
        for role in reversed(self._started):
            role.stop()
        if self.master is not None:
            self.master.stop()
            self.master = None
        self._own.label.set(leads=False)

    @property
    def role(self) -> str:
        if self.master is not None and self.member.primary is not None:
            return "master"
        return "backup" if self.member.backup is not None else "worker"

    @property
    def epoch(self) -> int | None:
        """The epoch in which it leads or backs up."""
        if self.master is not None:
            return self.master.primary.epoch.number
        return self.member.backup.epoch.number if self.member.backup else None

    def leader(self) -> tuple[str, str] | None:
        """(name, url) of who leads, as the nodes say of themselves. Raises one of zk.NO_REPLY."""
        for node in self.cluster():
            if node["role"] == "master":
                return node["pod"], node["url"]
        return None

    def cluster(self) -> list[dict[str, Any]]:
        """What every node says of itself. Raises one of zk.NO_REPLY."""
        told = described(self.client)
        return [{"pod": name, "role": "worker", "url": "", **node} for name, node in told.items()]

    # -- what the parts tell --

    def _description(self, copy: Copy) -> bytes:
        return json.dumps(
            {
                "role": self.role,
                "url": self._own.local.url,
                "epoch": self.epoch,
                "config_version": copy.mzxid,
                "slot": self.slot.number,
                "doing": self.crew.doing,
                "trouble": [*filter(None, [self._own.label.trouble]), *self._troubles.shown],
            }
        ).encode()

    def _share(self) -> tuple[int, int]:
        """Where this worker begins among those who share a job's tasks."""
        names = sorted(self.nodes.live | {self._own.name})
        return names.index(self._own.name), len(names)

    def _changed(self) -> None:
        """A role has been taken or lost, perhaps.

        While the connection is away the master is kept and not asked: if no other takes over, it goes
        on with the uploads and jobs that it has in hand.
        """
        primary = self.member.leadership
        if self.master is not None and self.master.primary is not primary:
            self.master.stop()
            self.master = None
            log.info("%s no longer leads", self._own.name)
        if primary is not None and self.master is None:
            self.master = self._new_master(primary)
            self.master.start()
            log.info("%s leads in epoch %d", self._own.name, primary.epoch.number)
        if primary is not None and primary.epoch.number != self._swept_in_epoch:
            self._swept_in_epoch = primary.epoch.number
            self.sweeper.sweep_now()  # a new backup copies the uploads from the shared volume
        self._own.label.set(leads=self.member.primary is not None)
        self.config.announce()
        self._own.on_cluster()

    def _new_master(self, primary: Primary) -> Master:
        own, local = self._own, self._own.local
        history = JobHistory(self.client, primary, local.results_kept_s)
        resources = Resources(
            self.client, primary, own.disk, own.shared, own.computing, history, self._chunk_size
        )
        limits = KeepingLimits(local.results_kept_s, local.results_kept_bytes)
        return Master(resources, self.nodes, min_nodes=self._min_nodes, limits=limits, on_event=own.on_job)

    def _chunk_size(self) -> int:
        """From our copy of the eventual configuration: it may be stale, and the plan keeps what it was."""
        value = (self.config.copy.value or INITIAL)["chunk_size"]
        assert isinstance(value, int)  # parsed by its schema
        return value

    def _min_nodes(self) -> int:
        """In a classroom the configuration may say another number: so the next master knows it, too."""
        local = self._own.local
        chosen = (self.config.copy.value or INITIAL).get("min_nodes") if local.classroom else None
        return chosen if isinstance(chosen, int) else local.min_nodes

    def _stepped(self, step: str, job_id: str) -> None:
        """A step of a transaction, here as primary or as backup."""
        log.info("%s: %s", job_id, step)
        self._own.on_step(step, job_id)

    def _someone_changed(self) -> None:
        gone, self._live = self._live - self.nodes.live, self.nodes.live
        if self.master is not None:
            if gone:
                log.info("gone: %s", ", ".join(sorted(gone)))
            self.master.someone_changed(left=bool(gone))
        self._own.on_cluster()

    def _doing_changed(self) -> None:
        eventlet.spawn_after(_DOING_AFTER_S, self._tell_doing, self.crew.doing)

    def _tell_doing(self, doing: list[str]) -> None:
        if doing == self.crew.doing:
            self.config.announce()
