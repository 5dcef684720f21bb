"""This module builds the participants of the primary-backup tests, each with a link, a disk and a step log.

Members get their roles from the election. A test that must control every step writes a pair to ``/epoch``
itself (:meth:`PairParticipants.record`) and creates the Primary and the Backup by hand.
"""

import threading
import time
import uuid
from collections.abc import Callable
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import eventlet

from app.cluster.role_changes import Member
from app.concurrency import capture
from app.consistency.engine.disk import Disk
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Ack, Digest, job_id_for, read_ack, read_outcome
from app.consistency.primary_backup import Backup, Primary
from app.errors import InDoubt
from app.zookeeper import client as zk, paths
from app.zookeeper.fault_injection_link import Link
from tests.conftest import STEADY_SESSION_S, eventually, listed, synced

# ACK timeouts: long enough for a busy machine if an ACK is expected, and short if none will come.
PATIENT_S, IMPATIENT_S = 40.0, 0.4


@dataclass
class Participant:
    """One participant of a primary-backup test.

    Attributes:
        steps: The protocol steps that it has taken, as (step, job id).
        on: Callbacks by step name. Each runs once, right after that step.
    """

    name: str
    link: Link
    client: Any
    disk: Disk
    steps: list[tuple[str, str]] = field(default_factory=list)
    on: dict[str, Callable[[], object]] = field(default_factory=dict)

    def on_step(self, step, job_id):
        """Log a step and run the callback for it, if there is one."""
        self.steps.append((step, job_id))
        self.on.pop(step, lambda: None)()

    def did(self, step, job_id):
        """Return how often the participant has taken this step for this job."""
        return self.steps.count((step, job_id))

    def copies(self):
        """Return the contents of its disk by file name, including temporary files."""
        found = {}
        for path in self.disk.folder.iterdir():
            with suppress(FileNotFoundError):  # deleted since the listing
                found[path.name] = path.read_bytes()
        return found

    def has(self, job_id, payload):
        """Return whether its disk holds an intact copy of this payload."""
        return self.copies().get(f"{job_id}.{Digest.of(payload).sha256}") == payload


@dataclass
class MemberParticipant(Participant):
    """A participant that takes part in the election."""

    member: Any = None

    @property
    def primary(self):
        assert self.member.primary is not None, f"{self.name} is not primary"
        return self.member.primary


class PairParticipants:
    """Creates the participants of one test, and inspects ZooKeeper through a client of its own."""

    def __init__(self, place, folder):
        self.place = place
        self._folder = folder
        self.observer = place.client()

    # -- by hand --

    def participant(self, name):
        """Return a new participant that has no role yet."""
        link = self.place.link()
        return Participant(name, link, self.place.client(link, STEADY_SESSION_S), Disk(self._folder / name))

    def record(self, primary, backup):
        """Create election znodes for the pair, write it to ``/epoch``, and return the new epoch."""
        old = self.epoch()
        new = old.led_by(primary.name, self.take_seat(primary))
        if backup is not None:
            new = Epoch(new.number, new.primary, new.primary_seat, backup.name, self.take_seat(backup))
        stat = zk.wait(self.observer.set_async(paths.EPOCH, new.to_bytes()), zk.Deadline(20))
        return Epoch.from_znode(new.to_bytes(), stat.version)

    def change_backup(self, epoch, backup):
        """Write the next epoch with another backup or none, as the primary's candidate would."""
        new = epoch.backed_up_by(*(backup.name, self.take_seat(backup)) if backup else (None, None))
        zk.wait(self.observer.set_async(paths.EPOCH, new.to_bytes(), epoch.znode_version), zk.Deadline(20))
        return new

    def free_backup_seat(self, epoch):
        """Delete the backup's election znode, as if its session had expired."""
        zk.wait(self.observer.delete_async(f"{paths.ELECTION}/{epoch.backup_seat}"), zk.Deadline(20))

    def take_seat(self, participant, *, ready_for=None):
        """Create an election znode, optionally marked as ready for an epoch, and return its name."""
        prefix = f"{paths.ELECTION}/{participant.name}~by-hand~"
        ready_epoch = str(ready_for.number).encode() if ready_for is not None else b""
        request = participant.client.create_async(prefix, ready_epoch, ephemeral=True, sequence=True)
        return str(zk.wait(request, zk.Deadline(20)).rsplit("/", 1)[1])

    def primary(self, participant, epoch, ack_timeout_s=PATIENT_S):
        """Return a Primary on this participant."""
        return Primary(
            participant.client,
            participant.disk,
            epoch,
            ack_timeout_s=ack_timeout_s,
            on_step=participant.on_step,
        )

    def backup(self, participant, epoch):
        """Start and return a Backup on this participant."""
        return self.place.started(
            Backup(participant.client, participant.disk, epoch, participant.name, on_step=participant.on_step)
        )

    def recorded(self, ack_timeout_s=PATIENT_S):
        """Return "a", "b" and a Primary on "a". "b" is recorded as the backup but not started."""
        a, b = self.participant("a"), self.participant("b")
        return a, b, self.primary(a, self.record(a, b), ack_timeout_s)

    def pair(self, ack_timeout_s=PATIENT_S):
        """Return "a", "b", a Primary on "a" and a started Backup on "b"."""
        a, b, primary = self.recorded(ack_timeout_s)
        return a, b, primary, self.backup(b, primary.epoch)

    # -- by election --

    def member(self, name, ack_timeout_s=PATIENT_S, session_s=STEADY_SESSION_S):
        """Start and return a member. The first member to start becomes the primary."""
        link = self.place.link()
        participant = MemberParticipant(
            name, link, self.place.client(link, session_s), Disk(self._folder / name)
        )
        participant.member = self.place.started(
            Member(
                participant.client,
                name,
                participant.disk,
                ack_timeout_s=ack_timeout_s,
                on_step=participant.on_step,
            )
        )
        return participant

    def members(self, *names, ack_timeout_s=PATIENT_S):
        """Start members in this order, and wait until the first two are primary and backup."""
        started = []
        for name in names:
            started.append(self.member(name, ack_timeout_s))
            eventually(lambda: started[-1].member._candidate.seat, what=f"{name} has a seat")
        self.wait_for_pair(*started[:2])
        return started

    def wait_for_pair(self, primary, backup):
        """Wait until these members are primary and backup in the same epoch."""
        eventually(
            lambda: (
                primary.member.primary is not None
                and primary.primary.epoch.backup == backup.name
                and backup.member.backup is not None
                and backup.member.backup.epoch == primary.primary.epoch
            ),
            what=f"{primary.name} leads with {backup.name}",
        )

    # -- ZooKeeper, accessed without any participant's link --

    def epoch(self):
        data, stat = zk.wait(synced(self.observer).get_async(paths.EPOCH), zk.Deadline(20))
        return Epoch.from_znode(data, stat.version)

    def jobs(self):
        return listed(self.observer, paths.JOBS)

    def payload(self, job_id):
        found = zk.get(synced(self.observer), paths.job(job_id), zk.Deadline(20))
        return found[0] if found else None

    def outcome(self, job_id):
        return read_outcome(synced(self.observer), job_id, zk.Deadline(20))

    def ack(self, job_id):
        return read_ack(synced(self.observer), job_id, zk.Deadline(20))

    def create(self, path, data):
        zk.wait(self.observer.create_async(path, data), zk.Deadline(20))

    def publish(self, job_id, payload, ack=None):
        """Create a record without an outcome, as a crashed primary leaves it."""
        self.create(paths.job(job_id), payload)
        if ack is not None:
            self.create(paths.backup_ack(job_id), ack.to_bytes())

    def blank(self, job_id):
        """Take the payload out of ZooKeeper, so that only disks can have it."""
        zk.wait(self.observer.set_async(paths.job(job_id), b"blank"), zk.Deadline(20))

    def remove(self, job_id):
        """Delete a transaction's record, ACK and outcome atomically, as the cleanup would."""
        removing = self.observer.transaction()
        for path in (paths.outcome(job_id), paths.backup_ack(job_id), paths.job(job_id)):
            removing.delete(path)
        zk.commit(removing, zk.Deadline(20))

    def decision(self, job_id):
        found = self.outcome(job_id)
        return found.decision if found else None


def new_id():
    """Return a new job id."""
    return job_id_for(uuid.uuid4().hex)


def valid_ack(epoch, payload):
    """Return the ACK that the epoch's backup would write for this payload."""
    digest = Digest.of(payload)
    return Ack(author=epoch.backup or "", epoch=epoch.number, size=digest.size, sha256=digest.sha256)


class BackgroundCall:
    """A call that runs in its own green thread."""

    def __init__(self, call, *args):
        self._thread = eventlet.spawn(capture, partial(call, *args))

    def get(self):
        """Wait for the call, and return its result or the exception that it raised."""
        with eventlet.Timeout(60):
            result, error = self._thread.wait()
        return error or result


def retry_while_in_doubt(call, *args):
    """Retry a call while it is in doubt, and return its final result or exception."""
    outcomes = []

    def ask():
        outcomes.append(BackgroundCall(call, *args).get())
        return not isinstance(outcomes[-1], InDoubt)

    eventually(ask)
    return outcomes[-1]


@contextmanager
def before_sending(client, path_end, act):
    """Call ``act`` once, just before sending the first transaction that creates a path ending in
    ``path_end``.
    """
    real = client.transaction
    acted = []

    def transaction():
        pending = real()
        commit_async = pending.commit_async

        def commit():
            created = [str(getattr(operation, "path", "")) for operation in pending.operations[1:]]
            if not acted and any(path.endswith(path_end) for path in created):
                acted.append(True)
                act()
            return commit_async()

        pending.commit_async = commit
        return pending

    client.transaction = transaction
    try:
        yield
    finally:
        client.transaction = real


class HeldDisk(Disk):
    """A disk whose saves block until ``released`` is set: all saves, or those of the job ``only``."""

    def __init__(self, folder, only=None):
        super().__init__(folder)
        self.released = threading.Event()
        self.saving = self.saved = 0
        self._only = only

    def save(self, job_id, payload):
        if self._only in (None, job_id):
            self.saving += 1
            deadline = zk.Deadline(100)
            while not self.released.is_set():  # runs in a thread (a green one in virtual time)
                assert not deadline.passed
                time.sleep(0.01)
        is_new = super().save(job_id, payload)
        self.saved += 1
        return is_new


def block_saves(participant, role, only=None):
    """Give this participant's role a HeldDisk, so that its saves block, and return the disk."""
    participant.disk = role._disk = held = HeldDisk(participant.disk.folder, only)
    return held


def crash(participant):
    """Stop a member and end its session at once.

    A test of the session timeout itself cuts the link instead.
    """
    participant.member.stop()
    zk.disconnect(participant.client)
