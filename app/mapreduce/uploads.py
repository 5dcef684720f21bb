"""Uploads on a worker's own disk: the bytes beside the transaction that stands for them.

An upload's transaction holds a manifest (name, size, sha256). For the protocol that is the payload; this disk
has a copy of a manifest only together with the bytes that it names. So the protocol's promise covers them,
unchanged: the primary has them before it publishes; the backup takes them from the shared volume, checks and
syncs them before it acknowledges; they go when the transaction is aborted, or its job has ended.
"""

import hashlib
import logging
import os
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
from eventlet import tpool
from kazoo.client import KazooClient

from app.concurrency import ending
from app.consistency.engine.disk import Disk
from app.consistency.engine.transactions import is_used, read_outcome
from app.errors import Busy, Malformed, PayloadUnavailable, TooLarge
from app.jobs.files import Damaged
from app.mapreduce import volume
from app.mapreduce.records import Manifest
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler

log = logging.getLogger(__name__)

_RECEIVING = ".receiving-"
# Hashed and written by a thread at once: large enough that handing it over costs little beside. All uploads
# together wait in no more memory than this: as many as there are connections may come at once, and slowly.
_BATCH_BYTES, _LEAST_BATCH_BYTES = 1 << 20, 1 << 16
_ALL_BATCHES_BYTES = 16 << 20
_ABANDONED_AFTER_S = 3600.0  # longer than anybody takes from the first byte of an upload to its manifest
# A copy of which the store has had no record for so long is needed by nobody: it never had one, or lost it.
_UNKNOWN_FOR_S = 86_400.0
# Of the largest kind, under way; and as many that wait for their jobs' end. A worker's own disk has room for
# both (k8s/app.yaml).
MOST_AT_ONCE = 4
_RETRY_AFTER_S = 10
# Seconds between two looks through the whole disk, for the ends that this worker didn't hear of. An idle disk
# costs no request.
_SWEEP_S = 60.0


class Admission:
    """The uploads that are being taken now: as many as the worker's disk can hold."""

    def __init__(self, most_bytes: int, kept_bytes: Callable[[], int]) -> None:
        self._most_bytes = most_bytes
        self._kept_bytes = kept_bytes  # tells what the disk has of uploads whose jobs have not ended
        self._taken_bytes = 0
        self.under_way = 0

    @contextmanager
    def taking(self, size: int | None) -> Iterator[None]:
        """One of this size, None if that is unknown. Raises Busy where all together would be too much."""
        size = self._most_bytes if size is None else min(size, self._most_bytes)
        if max(self._taken_bytes, self._kept_bytes()) + size > MOST_AT_ONCE * self._most_bytes:
            message = "too many large uploads are under way: nothing was stored; try again later"
            raise Busy(message, _RETRY_AFTER_S)
        self._taken_bytes += size
        self.under_way += 1
        try:
            yield
        finally:
            self._taken_bytes -= size
            self.under_way -= 1


class Spool:
    """An upload while it is received: a file without a name that counts, hashed on the way."""

    def __init__(self, folder: Path, most_bytes: int, others: "set[Spool]") -> None:
        handle, name = tempfile.mkstemp(prefix=_RECEIVING, dir=folder)
        self.path = Path(name)
        self._file = os.fdopen(handle, "wb", buffering=0)
        self._most_bytes = most_bytes
        self._others = others  # all that are being received: it is one of them until it is closed
        others.add(self)
        self._digest = hashlib.sha256()
        self._blocks: list[bytes | bytearray] = []
        self._waiting = 0
        self._storing: Any = None
        self.size = 0

    def write(self, data: bytes | bytearray) -> None:
        """Take more bytes. Raises TooLarge or OSError."""
        self.size += len(data)
        if self.size > self._most_bytes:
            raise TooLarge(f"an upload may have {self._most_bytes >> 20} MiB: send a smaller file")
        self._blocks.append(data)
        self._waiting += len(data)
        share = _ALL_BATCHES_BYTES // len(self._others)
        if self._waiting >= max(_LEAST_BATCH_BYTES, min(share, _BATCH_BYTES)):
            self._flush()

    def finish(self) -> None:
        """All is here: after this, ``size`` and ``sha256`` are final. Not yet synced. Raises OSError."""
        self._flush(last=True)
        self._stored()

    @property
    def sha256(self) -> str:
        return self._digest.hexdigest()

    def close(self) -> None:
        """Drop it, unless it has been moved to its place. What can't be dropped goes at the next start."""
        self._others.discard(self)
        if self._storing is not None:
            self._storing.wait()
        with suppress(OSError):  # or a stored upload would be answered as refused
            self._file.close()
            self.path.unlink(missing_ok=True)

    def _flush(self, *, last: bool = False) -> None:
        """Hash and write in a thread, while more is received."""
        self._stored()
        blocks, self._blocks, self._waiting = self._blocks, [], 0
        self._storing = eventlet.spawn(ending, partial(tpool.execute, self._store, blocks, last))
        eventlet.sleep(0)  # else it would begin only when we wait for it

    def _stored(self) -> None:
        """Wait for the block under way. Raises OSError if it could not be written."""
        storing, self._storing = self._storing, None
        if storing is not None and (error := storing.wait()[1]) is not None:
            raise error

    def _store(self, blocks: list[bytes | bytearray], last: bool) -> None:
        view = memoryview(b"".join(blocks))  # one large step: each small one would fight for the GIL
        self._digest.update(view)
        while view:
            view = view[self._file.write(view) :]
        if last:
            self._file.close()  # on Windows no file gets a name while it is open


class UploadDisk(Disk):
    """A worker's disk: the manifests that the protocol copies, and beside them the uploads."""

    def __init__(self, folder: Path, shared: Volume) -> None:
        super().__init__(folder / "copies")
        self._shared = shared
        self._blobs = folder / "uploads"
        self._receiving = set[Spool]()
        self._blobs.mkdir(parents=True, exist_ok=True)
        volume.sync(self._blobs)  # else the power may take it, with all uploads
        for unfinished in [*self._blobs.glob(f"{_RECEIVING}*"), *self._blobs.glob(f"*{volume.PART}")]:
            unfinished.unlink(missing_ok=True)  # one process to a disk, and it has just begun
        for job_id in paths.usable(self.kept()):
            self.drop(job_id)  # unless a manifest says that it was synced

    def spool(self, most_bytes: int) -> Spool:
        """A new upload is about to be received. Raises OSError."""
        return Spool(self._blobs, most_bytes, self._receiving)

    def blob(self, job_id: str, sha256: str) -> Path:
        """This worker's own copy of an upload."""
        return self._blobs / f"{paths.checked(job_id)}.{sha256}"

    def name(self, spool: Spool, job_id: str) -> None:
        """What was received is this job's upload. Not yet synced."""
        spool.path.replace(self.blob(job_id, spool.sha256))

    def restore(self, spool: Spool, job_id: str, manifest: Manifest) -> None:
        """Repair our copy and the shared copy of an upload that was sent again.

        Args:
            spool: the bytes that were received.
            job_id: the job that they belong to.
            manifest: the job's stored manifest, which describes the same bytes.

        Raises:
            OSError: a disk can't store the upload.
            Damaged: the received bytes can't be read back.
        """
        blob = self.blob(job_id, manifest.sha256)
        if not volume.is_whole(blob, manifest.size, manifest.sha256):
            volume.sync(spool.path)  # before it has the name: a copy with a manifest counts as synced
            self.name(spool, job_id)
            volume.sync(blob)
        self.whole(job_id, manifest)

    # -- as the protocol's disk --

    def save(self, job_id: str, payload: bytes) -> bool:
        """As of any disk; or raises PayloadUnavailable, where the bytes can't be fetched."""
        self.fetch(job_id, payload)
        return super().save(job_id, payload)

    def load(self, job_id: str, digest: str) -> bytes | None:
        payload = super().load(job_id, digest)
        if payload is None:
            return None
        manifest = Manifest.from_bytes(payload)
        return payload if _has(self.blob(job_id, manifest.sha256), manifest.size) else None

    def discard(self, job_id: str, digest: str) -> None:
        super().discard(job_id, digest)
        self.drop(job_id)

    def fetch(self, job_id: str, payload: bytes) -> None:
        """Have a manifest's bytes, perhaps from the shared volume. Raises OSError, or PayloadUnavailable."""
        manifest = Manifest.from_bytes(payload)
        blob = self.blob(job_id, manifest.sha256)
        if not _has(blob, manifest.size):
            shared = self._shared.upload(job_id, manifest.sha256)
            try:
                volume.copy(shared, blob, (manifest.size, manifest.sha256))
            except Damaged as error:
                raise PayloadUnavailable(f"is our shared folder the one of all workers? {error}") from error

    def drop(self, job_id: str) -> None:
        """Remove bytes that no manifest stands for: it was discarded, or their submission was refused."""
        if not any(self.folder.glob(f"{paths.checked(job_id)}.*")):
            for blob in self._blobs.glob(f"{job_id}.*"):
                blob.unlink(missing_ok=True)

    # -- when the protocol needs a copy no more --

    def forget(self, job_id: str) -> None:
        """The job has ended: neither the manifest nor its bytes are needed any more."""
        for copy in self.folder.glob(f"{paths.checked(job_id)}.*"):
            copy.unlink(missing_ok=True)
        self.drop(job_id)

    def share(self, job_id: str) -> None:
        """Its job goes on. If the shared copy is lost or damaged, its master may have no other: use ours."""
        for blob in self._blobs.glob(f"{paths.checked(job_id)}.*"):
            shared, described = self._shared.uploads / blob.name, (blob.stat().st_size, blob.suffix[1:])
            if not volume.is_whole(shared, *described):
                volume.copy(blob, shared, described)

    def drop_abandoned(self) -> None:
        """Remove bytes that have had no manifest for long: their primary died before it published any."""
        for blob in self._blobs.iterdir():
            try:
                if blob.name[0] != "." and time.time() - blob.stat().st_mtime > _ABANDONED_AFTER_S:
                    for job_id in paths.usable([blob.name.partition(".")[0]]):
                        self.drop(job_id)
            except OSError as error:  # one bad entry must not stop the sweep
                log.info("%s is not removed: %r", blob.name, error)

    def kept(self) -> set[str]:
        """The ids of all jobs of which something is here."""
        here = [*self._blobs.iterdir(), *self.folder.iterdir()]
        return {path.name.partition(".")[0] for path in here if path.name[0] != "."}

    def kept_bytes(self) -> int:
        """What all uploads here come to, but for those that are being received."""
        total = 0
        for blob in self._blobs.iterdir():
            with suppress(FileNotFoundError):  # its job has just ended
                total += blob.stat().st_size if blob.name[0] != "." else 0
        return total

    def whole(self, job_id: str, manifest: Manifest) -> Path:
        """Its shared copy, put right from our own. Raises Damaged if ours is no better, or OSError."""
        shared = self._shared.upload(job_id, manifest.sha256)
        if not volume.is_whole(shared, manifest.size, manifest.sha256):
            volume.copy(self.blob(job_id, manifest.sha256), shared, (manifest.size, manifest.sha256))
        return shared


def _has(path: Path, size: int) -> bool:
    """Whether a file of this size is there. That its bytes are right was checked when it was written."""
    try:
        return path.stat().st_size == size
    except FileNotFoundError:
        return False


class Sweeper:
    """Drops a worker's copies as their jobs end; and now and then, those of whose end it didn't hear.

    Until then it sees that the shared volume has them.
    """

    def __init__(self, client: KazooClient, disk: UploadDisk) -> None:
        self._client = client
        self._disk = disk
        self._ended: set[str] = set()  # the jobs that are still to be checked
        self._full_sweep = zk.Deadline(0.0)  # when all copies on this disk are next checked
        self._unknown: dict[str, float] = {}  # since when the store has had no record of them
        self._reconciler = Reconciler(client, "copies of uploads", self._sweep, recheck_s=_SWEEP_S)
        self.start, self.stop = self._reconciler.start, self._reconciler.stop

    def job_ended(self, job_id: str) -> None:
        """A job has left the board: if it has ended, our copy of its upload may go."""
        if self._disk.may_hold(job_id):
            self._ended.add(job_id)
            self._reconciler.wake()

    def sweep_now(self) -> None:
        """Check all copies at once, because another worker is about to need the shared ones."""
        self._full_sweep = zk.Deadline(0.0)
        self._reconciler.wake()

    def _sweep(self) -> None:
        """Without a reply this is done again soon, with the jobs that are left."""
        try:
            # The deadline matters on a busy worker, where jobs end so often that the timer never fires.
            if not self._ended or self._full_sweep.passed:
                self._full_sweep = zk.Deadline(_SWEEP_S)
                kept = paths.usable(tpool.execute(self._disk.kept))
                self._ended.update(kept)
                tpool.execute(self._disk.drop_abandoned)
            job_ids = sorted(self._ended)
        except OSError as error:
            log.warning("the disk is not swept: %s", error)
            return
        for job_id in job_ids:
            try:
                # In its turn: somebody may be sending it again, and rely on what is here.
                with self._disk.locks.hold(job_id):
                    if self._is_over(job_id):
                        self._unknown.pop(job_id, None)
                        tpool.execute(self._disk.forget, job_id)
                    elif job_id not in self._unknown:  # else it would lie there for nobody
                        tpool.execute(self._disk.share, job_id)
            except (Malformed, Damaged, OSError) as error:
                log.info("the copy of %s stays for now: %r", job_id, error)
            self._ended.discard(job_id)

    def _is_over(self, job_id: str) -> bool:
        """Its payload has been used, or never will be: a master deposed before that decision isn't told."""
        deadline = zk.Deadline(zk.STEP_S)
        if is_used(self._client, job_id, deadline):
            return True
        outcome = read_outcome(self._client, job_id, deadline)
        if outcome is None:
            zk.wait(self._client.sync_async(paths.JOBS), deadline)
            if zk.wait(self._client.exists_async(paths.job(job_id)), deadline) is None:
                since = self._unknown.setdefault(job_id, time.monotonic())
                return time.monotonic() - since > _UNKNOWN_FOR_S
        self._unknown.pop(job_id, None)
        return outcome is not None and outcome.decision == "aborted"
