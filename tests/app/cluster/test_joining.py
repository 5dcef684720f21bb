"""These tests check how a member takes a role although a payload, its disk or its connection fails."""

import errno
from unittest.mock import Mock

import pytest

from app.cluster.role_changes import Member
from app.consistency.engine.disk import Disk, sha256
from app.errors import PayloadUnavailable
from tests.app.consistency.pair_participants import crash, new_id
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

PAYLOAD = b"a payload"
UNAVAILABLE = PayloadUnavailable("the shared copy is missing")


class FaultyDisk(Disk):
    """A disk whose saves raise the errors in ``errors``, one each, and then succeed."""

    def __init__(self, folder, errors):
        super().__init__(folder)
        self.errors = errors

    def save(self, job_id, payload):
        if self.errors:
            raise self.errors.pop(0)
        return super().save(job_id, payload)


@pytest.fixture
def lone_primary_with_job(participants):
    """Return a primary that has lost its backup, and the id of a payload that it has committed."""
    a, b = participants.members("a", "b")
    job_id = new_id()
    a.primary.submit(job_id, PAYLOAD)
    crash(b)
    eventually(lambda: a.primary.epoch.backup is None)
    return a, job_id


def test_a_member_waits_for_a_briefly_unavailable_payload_before_it_is_the_backup(
    participants, lone_primary_with_job, tmp_path
):
    disk = FaultyDisk(tmp_path / "c", [UNAVAILABLE] * 2)
    copies_as_backup = []

    def note_copy():
        if member.backup is not None:
            copies_as_backup.append(disk.load(lone_primary_with_job[1], sha256(PAYLOAD)))

    member = Member(participants.place.client(), "c", disk, on_change=note_copy)
    participants.place.started(member)

    assert eventually(lambda: copies_as_backup)[0] == PAYLOAD


@pytest.mark.usefixtures("lone_primary_with_job")
def test_a_disk_error_while_joining_is_reported(participants, tmp_path):
    error = OSError(errno.ENOSPC, "No space left on device")
    report = Mock()
    member = Member(
        participants.place.client(), "c", FaultyDisk(tmp_path / "c", [error]), on_disk_error=report
    )
    participants.place.started(member)
    eventually(lambda: member.backup)
    report.assert_called_once_with(error)


def test_a_disk_error_of_the_backup_is_reported(participants, tmp_path):
    error = OSError(errno.ENOSPC, "No space left on device")
    report = Mock()
    a = participants.member("a")
    eventually(lambda: a.member.primary)
    member = Member(
        participants.place.client(), "b", FaultyDisk(tmp_path / "b", [error]), on_disk_error=report
    )
    participants.place.started(member)
    eventually(lambda: member.backup)

    participants.publish(new_id(), PAYLOAD)

    eventually(lambda: report.called)
    report.assert_called_once_with(error)


def test_a_primary_fetches_what_it_missed_at_the_takeover_once_it_has_a_backup(
    participants, lone_primary_with_job, tmp_path
):
    a, job_id = lone_primary_with_job
    crash(a)
    disk = FaultyDisk(tmp_path / "c", [UNAVAILABLE] * 100)
    member = participants.place.started(Member(participants.place.client(), "c", disk))
    eventually(lambda: member.primary)
    assert member.lost == [job_id]
    disk.errors.clear()

    participants.member("d")

    eventually(lambda: not member.lost)
    assert disk.load(job_id, sha256(PAYLOAD)) == PAYLOAD


def test_a_disconnected_primary_serves_nothing_and_resumes_without_a_new_takeover(participants):
    a, _ = participants.members("a", "b")
    primary = a.primary
    a.link.down()
    eventually(lambda: not a.client.connected)
    eventually(lambda: a.member.primary is None, timeout_s=1)
    a.link.heal()
    assert eventually(lambda: a.member.primary) is primary
