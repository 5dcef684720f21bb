"""Synchronous primary-backup: the user is answered only when two disks have the payload.

One transaction (the notes' ``master_synchronous_write`` is :meth:`Primary.submit` here, and their
``backup_replication_listener`` :meth:`Backup.replicate`):

    primary   payload to its own disk, synced
    primary   create /jobs/<id>             if its epoch is in force, and the backup's seat is there
    backup    payload to its own disk: temporary file, fsync, rename, fsync of the folder
    backup    create /jobs/<id>/backup_ack  if the epoch is in force, and only then
    primary   create /jobs/<id>/outcome     if its epoch is in force. Created once: the one decision
    primary   answers its user

An epoch is a numbered pair: one primary, and its backup or none yet. A new one of either begins a new epoch.
A seat is a participant's ephemeral znode under ``/election``; who leads is decided there (``app.cluster``).

Invariants:
    1. "Stored" means that two disks have had the payload: committed needs a valid ACK, and a backup creates
       one only after its copy is synced (Alsberg & Day, ICSE 1976: two-host resiliency).
    2. "Not stored" stays true: one create decides the outcome, and a late ACK changes nothing. The record is
       kept for an hour at least, so a retry finds it.
    3. If two processes each believe that they lead, ZooKeeper listens to one: it carries out each decision
       together with a check of ``/epoch``, or not at all (Budhiraja et al. 1993: at most one primary; Liskov
       & Cowling 2012: the view number).
A copy is deleted when its transaction is aborted. It may be deleted when ``/jobs/<id>/result`` exists: then
the payload has been used. Promised: one pod lost at a time loses nothing that was acknowledged.

Three files of ``engine`` belong to it: ``transactions`` (the records), ``fencing`` (the epoch) and ``disk``.
"""

import logging
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Literal

import eventlet
from eventlet import queue, tpool
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoChildrenForEphemeralsError, NodeExistsError, NoNodeError
from kazoo.protocol.states import EventType, WatchedEvent

from app.consistency.engine.disk import Disk
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import (
    Ack,
    Decision,
    Digest,
    Outcome,
    in_doubt_without_reply,
    is_used,
    read_ack,
    read_outcome,
    tidy,
    unfinished,
)
from app.errors import Aborted, Fenced, IdConflict, InDoubt, Malformed, NoBackup, PayloadUnavailable, Refused
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler, later, troubles_of
from app.zookeeper.roots import children, make_missing

log = logging.getLogger(__name__)

# The notes' patience with the backup, in seconds.
ACK_TIMEOUT_S = 10.0
# Copies that a backup makes at the same time: one bad or slow payload never holds up the next.
_COPIERS = 8
# Seconds until a backup repeats a copy that failed. The pause doubles up to the second value.
_RETRY_S, _RETRY_MOST_S = 1.0, 30.0

_NO_BACKUP = "no backup is ready, so two copies can't be promised: nothing was written; try again later"
# For the log and the pod's card, until the next one that can be.
_NOT_KEPT = "a transaction can't be kept, so it isn't acknowledged"
# The store will never take a decision there: an access list forbids it, or the record is ephemeral.
_FOR_GOOD = (NoAuthError, NoChildrenForEphemeralsError)
_FETCH_ERRORS: tuple[type[Exception], ...] = (Malformed, OSError, *zk.NO_REPLY)

BackupStep = Literal["drop", "leave", "copy", "copy and acknowledge", "refuse"]
# Told (what has just happened, transaction's id); must return quickly.
OnStep = Callable[[str, str], None]


def quiet(step: str, job_id: str) -> None:
    """The default listener of steps: none."""


# --- decisions: pure functions over values --------------------------------------------------------------


def is_valid_ack(ack: Ack, epoch: Epoch, digest: Digest) -> bool:
    """Whether this ACK says that the backup of ``epoch`` has this payload on its disk."""
    expected = (epoch.backup, epoch.number, digest.size, digest.sha256)
    return (ack.author, ack.epoch, ack.size, ack.sha256) == expected


def takeover_decision(ack: Ack | None, epochs: Iterable[Epoch], digest: Digest) -> Decision:
    """What a new primary decides: committed only with a valid ACK, of the epoch before or of its own.

    Aborting is safe: no user is answered before the outcome exists, and it is created only once.
    """
    return "committed" if ack and any(is_valid_ack(ack, epoch, digest) for epoch in epochs) else "aborted"


def backup_step(outcome: Outcome | None, payload: bytes | None, blanked: bool) -> BackupStep:
    """What a backup does with a transaction; ``blanked``: its payload was emptied, as only an abort does."""
    if outcome is not None and outcome.decision == "aborted":
        return "drop"
    if payload is None or (outcome is None and blanked):
        return "leave"  # a missing record is no reason to drop a copy; a blanked one's outcome is on the way
    if outcome is None:
        return "copy and acknowledge"
    return "copy" if outcome.sha256 == Digest.of(payload).sha256 else "refuse"  # somebody has overwritten it


# --- the primary ----------------------------------------------------------------------------------------


class DiskRefused(Refused):
    """Our own disk can't keep the payload. Nothing was written."""


class Primary:
    """Takes transactions while its epoch is in force.

    Args:
        client: a connected client.
        disk: where the primary keeps its copies.
        epoch: the epoch in which it is the primary.
        ack_timeout_s: how long to wait for the backup's ACK before aborting.
        on_step: called after each step of a transaction; must return quickly.
        expire_records: whether to delete the records of old decided transactions. Pass False if a committed
            record stands for work that is still to be done; the caller then removes the records itself.
    """

    def __init__(
        self,
        client: KazooClient,
        disk: Disk,
        epoch: Epoch,
        *,
        ack_timeout_s: float = ACK_TIMEOUT_S,
        on_step: OnStep = quiet,
        expire_records: bool = True,
    ) -> None:
        # The epoch is another one when the backup changes; the primary in it is always this one.
        self._client, self._disk, self.epoch = client, disk, epoch
        self.ack_timeout_s, self._on_step = ack_timeout_s, on_step
        self._expire_records = expire_records
        self._decisions = 0
        self._in_doubt: dict[tuple[str, Digest], None] = {}  # attempts that have ended so

    def submit(self, job_id: str, payload: bytes) -> Outcome:
        """Store ``payload`` under ``job_id``; returns when two disks have it. The same again is harmless.

        Raises:
            NoBackup: no backup is alive and up to date. Nothing was written.
            Fenced: another has taken over. Nothing was written.
            Aborted: the ACK didn't come in time, and that was made the decision: not stored, for good.
            IdConflict: the id already belongs to another payload.
            Refused: the payload is too large for a znode, or this primary's disk can't keep it.
            InDoubt: nobody here can know yet. ``ask_again`` is the id: submitting again finds the record.
        """
        zk.check_size(payload, "a payload")
        digest = Digest.of(payload)
        try:
            with in_doubt_without_reply(job_id):
                # In turns: of two submissions of one id neither drops a copy that the other has published.
                with self._disk.locks.hold(job_id):
                    outcome = self._begin(job_id, payload, digest)
                if outcome is None:  # undecided: published now, or by an earlier attempt
                    ack = self._await_ack(job_id, digest)
                    outcome = self._decide(job_id, digest, "committed" if ack else "aborted")
        except InDoubt:
            self._in_doubt[job_id, digest] = None  # for drop_the_aborted
            raise
        if outcome.decision == "aborted":
            self._discard(job_id, digest)
            raise Aborted(f"{job_id} is aborted: not stored, and never will be; a new attempt takes a new id")
        return outcome

    def _begin(self, job_id: str, payload: bytes, digest: Digest) -> Outcome | None:
        """Our own copy, synced, then the record. Returns the outcome if it was decided before."""
        copy_is_new = False
        try:
            if self.epoch.backup is None:
                raise NoBackup(_NO_BACKUP)
            copy_is_new = self._save(job_id, payload)
            self._publish(job_id, payload)
        except Refused as refusal:
            # An earlier attempt may have left a record: then that counts, and else the refusal.
            return self._recorded(job_id, digest, refusal, copy_is_new)
        self._on_step("published", job_id)
        return None

    def _save(self, job_id: str, payload: bytes) -> bool:
        """False if the copy was there."""
        try:
            is_new: bool = tpool.execute(self._disk.save, job_id, payload)
        except (OSError, PayloadUnavailable) as error:
            message = f"this primary's disk can't keep {job_id} ({error}): nothing was written"
            raise DiskRefused(message) from error
        self._on_step("primary has it on disk", job_id)
        return is_new

    def _publish(self, job_id: str, payload: bytes) -> None:
        """Create the record, once: in our epoch (or Fenced), and while the backup is there (or Refused)."""
        deadline = zk.Deadline(zk.STEP_S)

        def build(transaction: Any) -> None:
            transaction.check(paths.seat(self.epoch.backup_seat), -1)  # no backup: no such seat
            # It fails if this id has ended: ZooKeeper has no check for absence.
            transaction.create(paths.ended(job_id), b"")
            transaction.delete(paths.ended(job_id))
            transaction.create(paths.job(job_id), payload)

        try:
            zk.insist(self._client, lambda: self.commit(build, deadline), deadline)
        except zk.TransactionFailed as failed:
            if failed.index == 0:  # of what build adds: the seat
                raise NoBackup(_NO_BACKUP) from failed
            raise Refused(f"the store turned it down: {failed.cause!r}") from failed

    def _recorded(self, job_id: str, digest: Digest, refusal: Refused, copy_is_new: bool) -> Outcome | None:
        """What an earlier attempt of this request has come to: None while it is undecided.

        Raises ``refusal`` if there was none, IdConflict if the id belongs to another payload; or InDoubt, if
        it is undecided and our disk has no copy.
        """
        deadline = zk.Deadline(zk.STEP_S)
        zk.wait(self._client.sync_async(paths.JOBS), deadline)
        # In this order: an aborted payload is blanked together with its outcome.
        found = zk.get(self._client, paths.job(job_id), deadline)
        outcome = read_outcome(self._client, job_id, deadline)
        known = outcome or (Digest.of(found[0]) if found else None)
        if known is None or known.sha256 != digest.sha256:
            if copy_is_new:  # no record needs it
                self._discard(job_id, digest)
            if known is None:
                raise refusal
            message = f"the id {job_id} already belongs to another payload: a new request takes a new id"
            raise IdConflict(message)
        if outcome is None and isinstance(refusal, DiskRefused):
            message = f"{job_id} is undecided, and this primary's disk can't keep it; ask again"
            raise InDoubt(message, ask_again=job_id) from refusal
        self._on_step(f"known as {outcome.decision}" if outcome else "known already", job_id)
        return outcome

    def _await_ack(self, job_id: str, digest: Digest) -> Ack | None:
        """The backup's valid ACK, or None when our patience ends. A watch wakes us."""
        patience = zk.Deadline(self.ack_timeout_s)
        changed: Any = queue.LightQueue()
        while not patience.passed:
            try:
                # Both asked at once, to save a round trip.
                there = self._client.exists_async(paths.backup_ack(job_id), watch=changed.put)
                ack = read_ack(self._client, job_id, patience)
                if ack is not None and ack.epoch > self.epoch.number:  # ours, too, if only the backup is new
                    self._go_on_after(self.epoch)
                if ack is not None and is_valid_ack(ack, self.epoch, digest):
                    self._on_step("ACK received", job_id)
                    return ack
                if zk.wait(there, patience):
                    log.warning("%s: an ACK that is not valid: %s", job_id, ack or "it can't be read")
                changed.get(timeout=patience.left_s)
            except queue.Empty:
                break
            except zk.NO_REPLY:
                zk.wait_connected(self._client, patience)
        return None

    def _decide(self, job_id: str, digest: Digest, decision: Decision) -> Outcome:
        """Create the outcome, unless there is one: then that is the decision, and this returns it.

        Raises InDoubt if another leads now and has not decided yet, or one of zk.NO_REPLY.
        """
        deadline = zk.Deadline(zk.STEP_S)
        outcome: Outcome

        def build(transaction: Any) -> None:
            nonlocal outcome
            outcome = Outcome.of(decision, self.epoch, digest)  # of the epoch that is checked with it
            transaction.create(paths.outcome(job_id), outcome.to_bytes())
            if decision == "aborted":
                transaction.set_data(paths.job(job_id), b"")  # the record stays, and needs no payload

        try:
            zk.insist(self._client, lambda: self.commit(build, deadline), deadline)
        except (Fenced, zk.TransactionFailed) as failed:
            # Somebody has decided: a new primary, or an attempt of ours whose reply was lost. That stands.
            decided = zk.insist(self._client, lambda: read_outcome(self._client, job_id, deadline), deadline)
            if decided is None:
                ended = f"{job_id} was published, then epoch {self.epoch.number} ended"
                raise InDoubt(f"{ended}: the new primary decides; ask it", ask_again=job_id) from failed
            return decided
        self._on_step(decision, job_id)
        self._decisions += 1
        if self._expire_records:
            tidy(self._client, self.epoch, self._decisions)
        return outcome

    def _discard(self, job_id: str, digest: Digest) -> None:
        try:
            tpool.execute(self._disk.discard, job_id, digest.sha256)
        except OSError as error:
            log.error("the copy of %s can't be dropped: %s", job_id, error)

    # -- the fence --

    def commit(self, build: Callable[[Any], object], deadline: zk.Deadline) -> list[Any]:
        """Commit what ``build`` adds to a transaction, if our epoch is in force; returns its results.

        With nothing added, the store orders it after every decision of an earlier epoch.
        Raises Fenced, zk.TransactionFailed (with the index among what was added) or one of zk.NO_REPLY.
        """
        while True:
            epoch = self.epoch
            transaction = epoch.guard(self._client.transaction())
            build(transaction)
            try:
                return zk.commit(transaction, deadline)[1:]
            except zk.TransactionFailed as failed:
                if failed.index > 0:
                    if isinstance(failed.cause, NoNodeError):
                        make_missing(self._client, paths.ROOTS)
                    raise zk.TransactionFailed(failed.index - 1, failed.cause) from failed
                if not self._go_on_after(epoch):
                    over = f"epoch {self.epoch.number} is over"
                    raise Fenced(f"{over}: another leads now, and the store listens to it alone") from failed

    def _go_on_after(self, over: Epoch) -> bool:
        """Go on in the next epoch, if it is ours, too: only the backup has changed. False if it isn't.

        The seat tells: one session holds it, and no other writes it into ``/epoch``.
        """
        found = zk.get(self._client, paths.EPOCH, zk.Deadline(zk.STEP_S))
        current = Epoch.from_znode(found[0], found[1].version) if found else None
        if current is None or current.primary_seat != over.primary_seat:
            return False
        self.epoch = current
        return current != over

    # -- reading --

    def read(self, job_id: str) -> bytes | None:
        """A committed payload, byte for byte from this primary's own disk; None if there is no such one.

        Raises:
            Fenced: another has taken over, and may have decided what we don't know of.
            InDoubt: ZooKeeper didn't answer, or our copy is damaged or missing.
        """
        with in_doubt_without_reply(job_id):
            self.commit(lambda nothing_more: None, zk.Deadline(zk.STEP_S))
            outcome = read_outcome(self._client, job_id, zk.Deadline(zk.STEP_S))
        if outcome is None or outcome.decision == "aborted":
            return None
        payload: bytes | None = tpool.execute(self._disk.load, job_id, outcome.sha256)
        if payload is None:
            message = f"{job_id} is committed, but this primary's copy is missing or damaged"
            raise InDoubt(message, ask_again=job_id)
        return payload

    # -- taking over --

    def take_over(self, previous: Epoch) -> list[str]:
        """Settle what ``previous`` left undecided, and fetch what we lack, before we serve.

        Returns the ids of committed transactions whose payload is on no disk within reach.

        Raises:
            InDoubt: ZooKeeper stopped answering, or another leads by now.
            OSError: our disk can't keep what we lack.
        """
        lost = []
        patience = zk.Deadline(zk.STEP_S)
        try:
            for job_id in unfinished(self._client):
                settled = False
                try:
                    # As a backup we may still be copying it, from a volume that hangs.
                    with self._disk.locks.hold(job_id, patience.left_s):
                        settled = self._settle(job_id, previous)
                except Malformed:
                    log.exception("%s can't be settled", job_id)
                except InDoubt as doubt:
                    failed = doubt.__cause__
                    if not (isinstance(failed, zk.TransactionFailed) and isinstance(failed.cause, _FOR_GOOD)):
                        raise
                    log.error("%s can't be settled: %s", job_id, failed)
                if not settled:
                    lost.append(job_id)
        except zk.NO_REPLY as error:
            message = "ZooKeeper stopped answering while transactions were being settled; taking over again"
            raise InDoubt(message) from error
        return lost

    def _settle(self, job_id: str, previous: Epoch) -> bool:
        """Decide one transaction if need be, and have its copy if it stays: False if no copy is left."""
        deadline = zk.Deadline(zk.STEP_S)
        outcome = read_outcome(self._client, job_id, deadline)
        if outcome is not None and outcome.decision == "aborted":
            tpool.execute(self._disk.discard, job_id, outcome.sha256)
            return True
        if outcome is not None and tpool.execute(self._disk.load, job_id, outcome.sha256) is not None:
            return True
        found = zk.get(self._client, paths.job(job_id), deadline)
        if found is None:
            return True  # forgotten since it was listed
        digest = Digest.of(found[0])
        if outcome is None:
            ack = read_ack(self._client, job_id, deadline)
            # Kept before it is committed: aborting what can't be kept is safe.
            if ack is not None and not self._keep(job_id, found[0]):
                ack = None
            decision = takeover_decision(ack, (previous, self.epoch), digest)
            outcome = self._decide(job_id, digest, decision)
            self._on_step(f"settled as {outcome.decision}", job_id)
        if outcome.decision == "aborted":
            tpool.execute(self._disk.discard, job_id, outcome.sha256)
            return True
        if digest.sha256 != outcome.sha256:
            log.error("%s is committed, but its payload is on no disk within reach", job_id)
            return False
        return self._keep(job_id, found[0])

    def _keep(self, job_id: str, payload: bytes) -> bool:
        """Have the copy, synced; False if what it stands for is nowhere to be had. Raises OSError."""
        try:
            tpool.execute(self._disk.save, job_id, payload)
        except PayloadUnavailable as error:
            log.error("%s can't be kept: %s", job_id, error)
            return False
        return True

    def fetch_missing(self, job_ids: list[str]) -> list[str]:
        """Try again to copy the committed payloads that :meth:`take_over` could not get.

        Args:
            job_ids: the transactions whose copies are missing.

        Returns:
            The transactions whose copies are still missing.
        """
        return [job_id for job_id in job_ids if not self._fetch(job_id)]

    def _fetch(self, job_id: str) -> bool:
        """Return True if our disk has the copy now, or if the copy isn't needed any more."""
        try:
            with self._disk.locks.hold(job_id, zk.STEP_S):
                deadline = zk.Deadline(zk.STEP_S)
                found = zk.get(self._client, paths.job(job_id), deadline)
                if found is None or is_used(self._client, job_id, deadline):
                    return True
                step = backup_step(read_outcome(self._client, job_id, deadline), found[0], blanked=False)
                return step == "drop" or (step == "copy" and self._keep(job_id, found[0]))
        except _FETCH_ERRORS as error:
            log.info("%s is still missing: %r", job_id, error)
            return False

    # -- what ended in doubt --

    def drop_the_aborted(self) -> None:
        """Drop our copies of what ended in doubt and is known as aborted by now: nobody may ask again.

        Raises one of zk.NO_REPLY; then it is to be called again.
        """
        if self._in_doubt:  # our server may lag behind what we had no reply to
            zk.wait(self._client.sync_async(paths.JOBS), zk.Deadline(zk.STEP_S))
        for job_id, digest in list(self._in_doubt):
            with self._disk.locks.hold(job_id):
                if self._drop_if_aborted(job_id, digest):
                    self._in_doubt.pop((job_id, digest), None)

    def _drop_if_aborted(self, job_id: str, digest: Digest) -> bool:
        """False while that is open: who asks again, or takes over, decides it."""
        deadline = zk.Deadline(zk.STEP_S)
        try:
            outcome = read_outcome(self._client, job_id, deadline)
        except Malformed as error:
            log.error("%s left alone: %s", job_id, error)
            return True
        if outcome is None:
            return zk.wait(self._client.exists_async(paths.job(job_id)), deadline) is None
        if outcome.decision == "aborted":
            self._discard(job_id, digest)
        return True


# --- the backup -----------------------------------------------------------------------------------------


class Backup:
    """Copies every transaction to its own disk, and acknowledges it only then.

    It follows ``/jobs`` by a watch, and takes each transaction by itself: when it is new, and when it is
    decided.

    kazoo calls every watch when the connection is lost, so what is undecided is copied again after it.
    """

    def __init__(
        self, client: KazooClient, disk: Disk, epoch: Epoch, name: str, *, on_step: OnStep = quiet
    ) -> None:
        self._client, self._disk, self.epoch = client, disk, epoch
        self._name, self._on_step = name, on_step
        self._seen: set[str] = set()
        self._retrying: set[str] = set()  # the transactions for which a retry is scheduled
        self._copiers = eventlet.GreenPool(_COPIERS)
        self.wait = self._copiers.waitall  # until all copies that are under way have ended
        self._running = False
        self._troubles = troubles_of(client)
        self._reconciler = Reconciler(client, f"{name}: {paths.JOBS}", self._look_for_new)

    def start(self) -> None:
        """Begin by looking through all of it once: a restart finds what it missed."""
        self._running = True
        self._reconciler.start()

    def stop(self) -> None:
        """Look for nothing new. A copy in the making is finished, in its turn: no thread can be stopped."""
        self._running = False
        self._reconciler.stop()
        self._troubles.over(_NOT_KEPT)

    def _look_for_new(self) -> None:
        self.replicate(children(self._client, paths.JOBS, zk.Deadline(zk.STEP_S), self._reconciler.wake))

    def replicate(self, children: list[str]) -> None:
        """Copy and acknowledge what is new among the ids in ``children``; returns before that is done."""
        self._seen.intersection_update(children)
        for job_id in paths.usable(children):
            if job_id not in self._seen:
                self._seen.add(job_id)
                self._copiers.spawn_n(self._try_to_copy, job_id)

    def _try_to_copy(self, job_id: str, failures: int = 0) -> None:
        try:
            self._copy(job_id, acknowledge=True)
        except zk.NO_REPLY as error:
            log.info("%s: %s not copied yet: %r", self._name, job_id, error)
            self._seen.discard(job_id)
            self._reconciler.wake()
        except Malformed as error:
            log.error("%s: %s left alone: %s", self._name, job_id, error)
        except (OSError, PayloadUnavailable) as error:
            if self._running:
                self._troubles.met(_NOT_KEPT, error)
                self._retry_later(job_id, failures + 1)
        else:
            self._troubles.over(_NOT_KEPT)

    def _retry_later(self, job_id: str, failures: int) -> None:
        """Repeat a failed copy on a timer, because no watch fires when a file or a disk is repaired."""

        def retry() -> None:
            self._retrying.discard(job_id)
            if self._running and job_id in self._seen:
                self._copiers.spawn_n(self._try_to_copy, job_id, failures)

        if job_id not in self._retrying:
            self._retrying.add(job_id)
            eventlet.spawn_after(later(_RETRY_S, failures, _RETRY_MOST_S), retry)

    def _copy(self, job_id: str, *, acknowledge: bool) -> None:
        """Take the step that is due; ``acknowledge`` is False while we catch up, before we are the backup.

        Raises one of zk.NO_REPLY, Malformed, OSError or PayloadUnavailable.
        """
        deadline = zk.Deadline(zk.STEP_S)
        # Under the lock, or "aborted" could be overtaken by the copy that it is to drop.
        with self._disk.locks.hold(job_id):
            outcome, payload, blanked = self._read_transaction(job_id, deadline, watch=acknowledge)
            step = backup_step(outcome, payload, blanked)
            if outcome is not None and step == "drop":
                tpool.execute(self._disk.discard, job_id, outcome.sha256)
                self._on_step("aborted, no copy kept", job_id)
            if payload is not None and step in ("copy", "copy and acknowledge"):
                tpool.execute(self._disk.save, job_id, payload)
                if acknowledge and step == "copy and acknowledge":
                    self._on_step("backup has it on disk", job_id)
                    self._acknowledge(job_id, Digest.of(payload), deadline)
            if step == "refuse":
                log.error("%s: the payload of %s is not the committed one: not copied", self._name, job_id)

    def _read_transaction(
        self, job_id: str, deadline: zk.Deadline, *, watch: bool
    ) -> tuple[Outcome | None, bytes | None, bool]:
        """A transaction's (outcome, payload, whether the payload has been blanked).

        There is no payload where the record is gone, or where nothing is left to copy. ``watch``: what is
        undecided is copied again when it is decided.
        """
        # Both asked at once, to save a round trip; a megabyte that is here already isn't asked for again.
        got = None if self._disk.may_hold(job_id) else self._client.get_async(paths.job(job_id))
        heard = partial(self._copy_again, job_id) if watch else None
        decided = self._client.exists_async(paths.outcome(job_id), watch=heard)
        outcome = read_outcome(self._client, job_id, deadline) if zk.wait(decided, deadline) else None
        if outcome is not None and (
            outcome.decision == "aborted"
            or tpool.execute(self._disk.load, job_id, outcome.sha256) is not None
            or is_used(self._client, job_id, deadline)
        ):
            return outcome, None, False
        try:
            payload, stat = zk.wait(got or self._client.get_async(paths.job(job_id)), deadline)
        except NoNodeError:
            return outcome, None, False
        return outcome, payload, stat.version > 0

    def _copy_again(self, job_id: str, event: WatchedEvent) -> None:
        """It has been decided. A watch calls this, so it must not wait for a free copier."""
        if self._running and event.type != EventType.DELETED:  # then it is over, or it is forgotten
            eventlet.spawn_n(self._copiers.spawn_n, self._try_to_copy, job_id)

    def _acknowledge(self, job_id: str, digest: Digest, deadline: zk.Deadline) -> None:
        """Create the ACK, or replace one that isn't ours: one left by an older backup, or a forged one."""
        ack, path = Ack.by(self._name, self.epoch, digest), paths.backup_ack(job_id)
        for replace in (False, True):
            acknowledging = self.epoch.guard(self._client.transaction())
            if replace:
                acknowledging.set_data(path, ack.to_bytes())
            else:
                acknowledging.create(path, ack.to_bytes())
            try:
                zk.commit(acknowledging, deadline)
                self._on_step("ACK created", job_id)
                return
            except zk.TransactionFailed as failed:
                if failed.index == 0 or not isinstance(failed.cause, NodeExistsError):
                    log.info("%s: no ACK for %s: %s", self._name, job_id, failed)
                    return  # the epoch's check: it is over; or the transaction is forgotten
            if read_ack(self._client, job_id, deadline) == ack:
                return

    def catch_up(self) -> list[str]:
        """Copy everything that is not aborted, and return when it is on disk; acknowledge nothing.

        Complete if our epoch has no backup yet: then nothing new can be published meanwhile; but for the
        transactions that this returns, whose payload isn't to be had now. Raises OSError (this isn't
        complete), or one of zk.NO_REPLY.
        """
        missing = []
        for job_id in unfinished(self._client):
            try:
                self._copy(job_id, acknowledge=False)
            except Malformed as error:
                log.error("%s: %s left alone: %s", self._name, job_id, error)
            except PayloadUnavailable as error:
                log.warning("%s: %s can't be had: %s", self._name, job_id, error)
                missing.append(job_id)
        return missing
