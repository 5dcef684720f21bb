"""One member of a primary-backup pair: a client, a disk, and the role that the election gives it.

The same in a demo's participant and in a worker. Roles are taken, never configured.
"""

import logging
from collections.abc import Callable
from typing import Any

from kazoo.client import KazooClient

from app.cluster.election import Candidate, Roles
from app.concurrency import Notify
from app.consistency.engine.disk import Disk
from app.consistency.engine.fencing import Epoch
from app.consistency.primary_backup import ACK_TIMEOUT_S, Backup, OnStep, Primary, quiet
from app.errors import PayloadUnavailable
from app.signatures import Arguments, translating_arguments

log = logging.getLogger(__name__)

# To have a payload that isn't to be had: while the primary puts its shared copy right that takes seconds, and
# who claims to be a transaction and is none must not keep everybody without a backup.
_TRIES = 3


def _translate_release_12_call(arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Arguments:
    """Accept the keywords ``_client`` and ``_disk``, which release 12.0 had for ``client`` and ``disk``."""
    renamed = {name[1:]: keywords.pop(name) for name in ("_client", "_disk") if name in keywords}
    return arguments, dict(**keywords, **renamed)


@translating_arguments(_translate_release_12_call)
class Member:
    """Stands for election, and is primary or backup in its turn. Call ``election.prepare`` first.

    Args:
        client: the member's own connected client.
        name: its name in the election and on its ACKs.
        disk: where it keeps its copies.
        machine: the machine that it runs on, if known. The backup should run on another one than the primary.
        ack_timeout_s: how long it waits for an ACK as the primary.
        on_step: called after each step of a transaction; must return quickly.
        on_change: called when its role may have changed; must return quickly.
        expire_records: passed on to :class:`Primary`.

    Attributes:
        start: call it to join the election. The member then takes the role that the election assigns.
    """

    name: str
    ack_timeout_s: float
    start: Callable[[], None]

    def __init__(
        self,
        client: KazooClient,
        name: str,
        disk: Disk,
        *,
        machine: str = "",
        ack_timeout_s: float = ACK_TIMEOUT_S,
        on_step: OnStep = quiet,
        on_change: Notify = lambda: None,
        expire_records: bool = True,
    ) -> None:
        self._client = client
        self.name = name
        self._disk = disk
        self.machine, self.ack_timeout_s = machine, ack_timeout_s
        self.on_step, self.on_change = on_step, on_change
        self._expire_records = expire_records
        # The primary that this member is until it is deposed; while its connection is away, too.
        self.leadership: Primary | None = None
        self.backup: Backup | None = None
        self._acting = False
        self._tries: dict[str, int] = {}  # to have what was missing when we last caught up
        self.lost: list[str] = []  # committed transactions whose payload could be had nowhere on taking over
        roles = Roles(self._lead, self._back_up, self._join, self._stand_by, self._pause)
        self._candidate = Candidate(self._client, self.name, roles, self.machine)
        self.start = self._candidate.start

    def stop(self) -> None:
        """Stop acting. The seat goes with the session, which is the caller's."""
        self._candidate.stop()
        self._stand_by()

    @property
    def primary(self) -> Primary | None:
        """The primary that this member is, while it is and while its connection holds."""
        return self.leadership if self._acting else None

    # -- roles, called from the candidate's green thread --

    def _lead(self, epoch: Epoch, previous: Epoch) -> None:
        self._end_backup()
        if self.leadership is not None and self.leadership.epoch.primary_seat == epoch.primary_seat:
            self.leadership.epoch = epoch  # we still lead; the backup may be another
            self._acting = True
        else:
            primary = Primary(
                self._client,
                self._disk,
                epoch,
                ack_timeout_s=self.ack_timeout_s,
                on_step=self.on_step,
                expire_records=self._expire_records,
            )
            self.lost = primary.take_over(previous)  # InDoubt is the candidate's: it looks again
            self.leadership, self._acting = primary, True
        self.on_change()
        self.leadership.drop_the_aborted()  # without a reply the candidate looks again
        if epoch.backup is not None:  # copying must not delay the recording of a backup
            self.lost = self.leadership.fetch_missing(self.lost)

    def _back_up(self, epoch: Epoch) -> None:
        self.leadership, self._acting = None, False
        if self.backup is not None and self.backup.epoch == epoch:
            return
        self._end_backup()
        self.backup = Backup(self._client, self._disk, epoch, self.name, on_step=self.on_step)
        self.backup.start()
        self.on_change()

    def _join(self, epoch: Epoch) -> None:
        """Catch up, but for what is nowhere after some tries. Raises PayloadUnavailable: we try again."""
        self._end_backup()
        missing = Backup(self._client, self._disk, epoch, self.name, on_step=self.on_step).catch_up()
        self._tries = {job_id: self._tries.get(job_id, 0) + 1 for job_id in missing}
        for job_id, tries in self._tries.items():
            if tries < _TRIES:
                raise PayloadUnavailable(f"what {job_id} stands for isn't to be had yet")
            log.error("%s backs up without %s: what it stands for is nowhere", self.name, job_id)

    def _stand_by(self) -> None:
        self.leadership, self._acting = None, False
        self._end_backup()
        self.on_change()

    def _pause(self) -> None:
        self._acting = False  # a backup may go on copying: its ACKs are checked against the epoch anyway
        self.on_change()

    def _end_backup(self) -> None:
        if self.backup is not None:
            self.backup.stop()
            self.backup = None
