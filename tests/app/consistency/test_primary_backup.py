"""These tests check each guarantee of the primary-backup protocol.

Tests that depend on the order of steps create the two roles by hand. Tests with *members* also run the
election.
"""

import errno
import os
from functools import partial
from unittest.mock import Mock

import eventlet
import pytest

from app.consistency.engine import transactions
from app.consistency.engine.disk import Disk
from app.consistency.engine.transactions import Digest, Outcome
from app.consistency.primary_backup import Backup, Primary
from app.errors import Aborted, Fenced, InDoubt, NoBackup, Refused
from app.zookeeper import client as zk, paths
from tests.app.consistency.pair_participants import (
    IMPATIENT_S,
    PATIENT_S,
    BackgroundCall,
    before_sending,
    block_saves,
    crash,
    new_id,
    retry_while_in_doubt,
    valid_ack,
)
from tests.conftest import SESSION_S, eventually, leader_of
from tests.protocol_fixtures import expire

pytestmark = pytest.mark.servers("any")


@pytest.fixture
def job_id():
    """Return a new job id."""
    return new_id()


@pytest.fixture
def shorten_request_timeout(monkeypatch):
    """Return a function that shortens the timeout for ZooKeeper requests from then on."""
    return lambda: monkeypatch.setattr(zk, "STEP_S", 0.7)


STEPS = ["primary has it on disk", "published", "ACK received", "committed"]

# --- storing ----------------------------------------------------------------------------------------------

PAYLOADS = {
    "text": b"a small upload",
    "nothing": b"",
    "not UTF-8": b"\xff\xfe\x00\x80" * 50,
    "the very limit": os.urandom(zk.MAX_ZNODE_BYTES),
}


@pytest.mark.parametrize("payload", PAYLOADS.values(), ids=PAYLOADS.keys())
def test_payload_is_on_both_disks_before_submit_returns(participants, payload, job_id):
    a, b, primary, backup = participants.pair()
    outcome = primary.submit(job_id, payload)
    name = f"{job_id}.{Digest.of(payload).sha256}"
    assert a.copies() == b.copies() == {name: payload}
    assert outcome.decision == "committed"
    assert participants.outcome(job_id) == outcome
    assert participants.ack(job_id) == valid_ack(backup.epoch, payload)
    assert primary.read(job_id) == payload
    assert [step for step, _ in a.steps] == STEPS


def test_each_copy_is_saved_before_the_next_step(participants, monkeypatch, job_id):
    """tests/app/consistency/test_disk.py checks that saving also syncs the file."""
    a, b, primary, _ = participants.pair()
    calls = []

    def see_save(disk, *args, save=Disk.save):
        save(disk, *args)
        calls.append(f"{disk.folder.name}: copy")

    monkeypatch.setattr(Disk, "save", see_save)
    with (
        before_sending(a.client, job_id, lambda: calls.append("a: record")),
        before_sending(b.client, "/backup_ack", lambda: calls.append("b: ACK")),
        before_sending(a.client, "/outcome", lambda: calls.append("a: outcome")),
    ):
        primary.submit(job_id, b"payload")
    assert calls == ["a: copy", "a: record", "b: copy", "b: ACK", "a: outcome"]


def test_concurrent_and_repeated_submissions_are_stored_once(participants, job_id):
    a, _, primary, _ = participants.pair()
    results = [BackgroundCall(primary.submit, job_id, b"once") for _ in range(4)]
    outcomes = [result.get() for result in results]
    assert [*outcomes, primary.submit(job_id, b"once")] == [participants.outcome(job_id)] * 5
    assert a.did("published", job_id) == 1
    assert participants.jobs() == [job_id]
    assert a.has(job_id, b"once")


def test_refused_submission_keeps_the_copy_of_a_pending_one(participants, job_id):
    """The second submission of an id finds the first one's copy, and must not treat it as its own."""
    a, b, primary = participants.recorded()
    first = BackgroundCall(primary.submit, job_id, b"once")
    eventually(lambda: a.did("published", job_id))
    second = BackgroundCall(primary.submit, job_id, b"once")
    other = BackgroundCall(primary.submit, job_id, b"another payload")
    participants.backup(b, primary.epoch)
    assert isinstance(first.get(), Outcome)
    assert second.get() == first.get()
    assert isinstance(other.get(), Refused)
    assert set(a.copies().values()) == {b"once"}


def test_submissions_of_one_id_are_serialized_and_others_do_not_wait(participants):
    """Otherwise both could find the copy missing, and a refused one could drop what the other published."""
    a, _, primary, _ = participants.pair()
    once, other = new_id(), new_id()
    held = block_saves(a, primary)
    submissions = [BackgroundCall(primary.submit, job_id, b"payload") for job_id in (once, once, other)]
    eventually(lambda: held.saving == 2, what="one of each id")
    eventlet.sleep(0.05)
    assert held.saving == 2
    held.released.set()
    assert {submission.get().decision for submission in submissions} == {"committed"}
    assert held.saving == 3


def test_refusal_keeps_a_copy_that_it_did_not_create(participants, job_id):
    """A transaction's record is deleted eventually. Its copies are the data, and must stay."""
    a, _, primary, _ = participants.pair()
    primary.submit(job_id, b"payload")
    participants.remove(job_id)
    participants.free_backup_seat(primary.epoch)
    with pytest.raises(NoBackup):
        primary.submit(job_id, b"payload")
    assert a.has(job_id, b"payload")


def test_conflicting_and_oversized_payloads_are_refused_without_effect(participants, job_id):
    a, b, primary, _ = participants.pair()
    primary.submit(job_id, b"mine")
    for payload, reason in ((b"not mine", "another payload"), (bytes(zk.MAX_ZNODE_BYTES + 1), "limit")):
        with pytest.raises(Refused, match=reason):
            primary.submit(job_id, payload)
    assert list(a.copies().values()) == list(b.copies().values()) == [b"mine"]
    assert primary.read(job_id) == participants.payload(job_id) == b"mine"


# --- no commit without a backup -----------------------------------------------------------------------------


@pytest.mark.parametrize("loss", ["none is recorded", "its seat is gone"])
def test_upload_without_a_backup_is_refused_and_can_be_retried(participants, loss, job_id):
    """The primary may learn of the loss late, so ZooKeeper checks the backup's seat."""
    a, b, primary = participants.recorded()
    if loss == "none is recorded":
        primary.epoch = participants.change_backup(primary.epoch, None)
    else:
        participants.free_backup_seat(primary.epoch)
    with pytest.raises(NoBackup, match="nothing was written"):
        primary.submit(job_id, b"payload")
    assert (participants.jobs(), a.copies()) == ([], {})
    assert a.did("primary has it on disk", job_id) == (loss == "its seat is gone")
    participants.backup(b, participants.change_backup(primary.epoch, b))
    primary.epoch = participants.epoch()
    assert primary.submit(job_id, b"payload").decision == "committed"


def test_a_primary_whose_disk_is_full_refuses_and_publishes_nothing(participants, monkeypatch):
    a, _, primary, _ = participants.pair()
    kept = new_id()
    primary.submit(kept, b"kept")
    fill_the_disk(monkeypatch)
    refused = new_id()
    with pytest.raises(Refused, match="disk"):
        primary.submit(refused, b"no room")
    assert participants.jobs() == [kept]
    assert primary.submit(kept, b"kept").decision == "committed", "what is stored is still known"
    monkeypatch.undo()
    assert primary.submit(refused, b"no room").decision == "committed", "a refusal consumes no id"
    assert len(a.copies()) == 2


def test_retry_of_a_committed_upload_succeeds_without_a_backup(participants, job_id):
    """A refusal would claim that a stored payload is definitely not stored."""
    a, _, primary, _ = participants.pair()
    stored = primary.submit(job_id, b"payload")
    primary.epoch = participants.change_backup(primary.epoch, None)
    assert primary.submit(job_id, b"payload") == stored
    assert a.has(job_id, b"payload")


def fill_the_disk(monkeypatch, only=b""):
    """Make writing fail with ENOSPC for every payload that begins with ``only``."""
    write = os.write

    def no_room(handle, data):
        if isinstance(data, memoryview) and bytes(data).startswith(only):
            raise OSError(errno.ENOSPC, "No space left on device")
        return write(handle, data)

    monkeypatch.setattr(os, "write", no_room)


# --- the decision -------------------------------------------------------------------------------------------


def test_backup_lost_before_copying_aborts_the_transaction_for_good(participants, job_id):
    """The naive version fails here: the user is told "aborted", then the backup returns and acknowledges."""
    a, b, primary, _ = participants.pair(IMPATIENT_S)
    b.link.cut()
    with pytest.raises(Aborted):
        primary.submit(job_id, b"payload")
    assert participants.payload(job_id) == b"", "a tombstone needs no payload"
    participants.place.all_servers_know()  # else b may acknowledge it, which changes nothing
    b.link.heal()
    eventually(lambda: b.did("aborted, no copy kept", job_id))
    assert a.copies() == b.copies() == {}
    assert participants.ack(job_id) is None
    with pytest.raises(Aborted):
        primary.submit(job_id, b"payload")
    assert primary.read(job_id) is None
    patient = participants.primary(a, primary.epoch)
    assert patient.submit(new_id(), b"payload").decision == "committed", "a new attempt takes a new id"


def test_an_ack_that_comes_after_the_abort_changes_nothing(participants, job_id):
    a, b, primary, _ = participants.pair()
    b.on["backup has it on disk"] = b.link.cut
    submission = BackgroundCall(primary.submit, job_id, b"payload")
    eventually(lambda: b.did("backup has it on disk", job_id))
    primary._decide(job_id, Digest.of(b"payload"), "aborted")
    b.link.heal()
    assert isinstance(submission.get(), Aborted)
    eventually(lambda: participants.ack(job_id), what="the late ACK is there")
    assert participants.decision(job_id) == "aborted"
    eventually(lambda: not b.copies(), what="the backup has dropped its copy")
    with pytest.raises(Aborted):
        primary.submit(job_id, b"payload")
    assert primary.read(job_id) is None
    taking_over = participants.participant("c")
    successor = participants.primary(taking_over, participants.record(taking_over, None))
    assert successor.take_over(primary.epoch) == []
    assert participants.decision(job_id) == "aborted"
    assert a.copies() == taking_over.copies() == {}


FORGED = {
    "by another": lambda ack: ack.model_copy(update={"author": "mallory"}).to_bytes(),
    "of another payload": lambda ack: ack.model_copy(update={"sha256": "0" * 64}).to_bytes(),
    "of another size": lambda ack: ack.model_copy(update={"size": ack.size + 1}).to_bytes(),
    "of an older epoch": lambda ack: ack.model_copy(update={"epoch": ack.epoch - 1}).to_bytes(),
    "of an epoch to come": lambda ack: ack.model_copy(update={"epoch": ack.epoch + 1}).to_bytes(),
    "the notes'": lambda ack: b"ACK",
    "garbage": lambda ack: b"\xff\x00{",
}


@pytest.mark.parametrize("forge", FORGED.values(), ids=FORGED.keys())
def test_forged_ack_is_ignored_and_replaced_by_the_real_one(participants, forge, caplog):
    a, b, primary = participants.recorded()
    job_id = new_id()
    submission = BackgroundCall(primary.submit, job_id, b"payload")
    eventually(lambda: a.did("published", job_id))
    real = valid_ack(primary.epoch, b"payload")
    participants.create(paths.backup_ack(job_id), forge(real))
    eventually(lambda: "invalid ACK" in caplog.text, what="the primary has seen it")
    assert participants.outcome(job_id) is None
    participants.backup(b, primary.epoch)
    assert submission.get().decision == "committed"
    assert participants.ack(job_id) == real
    assert b.has(job_id, b"payload")


def test_forged_ack_alone_leads_to_an_abort_without_polling(participants, monkeypatch, job_id):
    """The primary waits for a valid ACK with a watch."""
    a, _, primary = participants.recorded(IMPATIENT_S)
    monkeypatch.setattr(a.client, "exists_async", Mock(wraps=a.client.exists_async))
    a.on["published"] = partial(participants.create, paths.backup_ack(job_id), b"ACK")
    with pytest.raises(Aborted):
        primary.submit(job_id, b"payload")
    assert a.client.exists_async.call_count <= 3


def test_failed_backup_copy_gets_no_ack_and_does_not_block_the_next(participants, monkeypatch):
    a, b, primary, _ = participants.pair()
    impatient = participants.primary(a, primary.epoch, IMPATIENT_S)
    bad, good = new_id(), new_id()
    a.on["primary has it on disk"] = partial(fill_the_disk, monkeypatch, b"bad")  # from now on, for b
    submission = BackgroundCall(impatient.submit, bad, b"bad payload")
    eventually(lambda: a.did("published", bad))
    assert primary.submit(good, b"good payload").decision == "committed"
    assert isinstance(submission.get(), Aborted)
    assert participants.ack(bad) is None
    assert list(b.copies().values()) == [b"good payload"], "nothing of the bad one is left"


def test_a_slow_payload_does_not_hold_up_the_next(participants):
    _, b, primary, backup = participants.pair()
    slow, quick = new_id(), new_id()
    held = block_saves(b, backup, only=slow)
    submission = BackgroundCall(primary.submit, slow, b"slow")
    eventually(lambda: held.saving)
    assert primary.submit(quick, b"quick").decision == "committed"
    held.released.set()
    assert submission.get().decision == "committed"


def test_unreadable_record_is_left_alone_and_blocks_nothing(participants):
    a, b = participants.participant("a"), participants.participant("b")
    unreadable = new_id()
    participants.publish(unreadable, b"payload")
    participants.create(paths.outcome(unreadable), b"neither committed nor aborted")
    epoch = participants.record(a, None)
    primary = participants.primary(a, epoch)
    assert primary.take_over(epoch) == [unreadable]
    recorded = participants.change_backup(epoch, b)
    backup = participants.backup(b, recorded)
    backup.catch_up()
    primary.epoch = recorded
    assert primary.submit(new_id(), b"next").decision == "committed"
    with pytest.raises(InDoubt):
        primary.submit(unreadable, b"payload")
    with pytest.raises(InDoubt):
        primary.read(unreadable)


def test_abort_during_the_backups_write_leaves_no_copy(participants, job_id):
    """The backup learns of the decision while it is still writing."""
    _, b, primary, backup = participants.pair()
    held = block_saves(b, backup)
    submission = BackgroundCall(primary.submit, job_id, b"payload")
    eventually(lambda: held.saving)
    primary._decide(job_id, Digest.of(b"payload"), "aborted")
    eventlet.sleep(0.1)  # the backup has been notified of the decision
    held.released.set()
    eventually(lambda: b.did("aborted, no copy kept", job_id))
    assert b.copies() == {}
    assert isinstance(submission.get(), Aborted)


def test_payload_blanked_by_an_abort_is_not_copied_as_an_empty_one(participants, monkeypatch, job_id):
    _, b, primary = participants.recorded()
    participants.publish(job_id, b"payload")
    b.disk.save(job_id, b"an older copy under this id")  # so it looks for the outcome first
    get_async = b.client.get_async

    def decided_meanwhile(path, *args, **options):
        if path == paths.job(job_id):
            primary._decide(job_id, Digest.of(b"payload"), "aborted")
            zk.wait(b.client.sync_async(path), zk.Deadline(20))  # b's server knows of it, too
        return get_async(path, *args, **options)

    monkeypatch.setattr(b.client, "get_async", decided_meanwhile)
    participants.backup(b, primary.epoch)
    eventually(lambda: b.did("aborted, no copy kept", job_id))
    assert participants.ack(job_id) is None
    assert list(b.copies().values()) == [b"an older copy under this id"]


def test_reconnected_backup_learns_of_the_abort(participants, job_id):
    _, b, primary = participants.recorded()
    participants.publish(job_id, b"payload")
    participants.backup(b, primary.epoch)
    eventually(lambda: b.did("ACK created", job_id))
    b.link.down()
    primary._decide(job_id, Digest.of(b"payload"), "aborted")
    b.link.heal()
    eventually(lambda: not b.copies(), what="the copy is dropped")


def test_a_backup_that_restarts_finds_what_it_missed(participants):
    a, b, primary = participants.recorded()
    ids = [new_id() for _ in range(3)]
    submissions = {job_id: BackgroundCall(primary.submit, job_id, job_id.encode()) for job_id in ids}
    for job_id in ids:
        eventually(partial(a.did, "published", job_id))
    participants.backup(b, primary.epoch)
    assert {result.get().decision for result in submissions.values()} == {"committed"}
    assert sorted(b.copies().values()) == sorted(job_id.encode() for job_id in ids)


def test_damaged_copy_is_detected_and_never_returned(participants, job_id):
    a, _, primary, _ = participants.pair()
    primary.submit(job_id, b"payload")
    next(a.disk.folder.iterdir()).write_bytes(b"paxload")
    with pytest.raises(InDoubt, match="damaged") as caught:
        primary.read(job_id)
    assert caught.value.ask_again == job_id
    assert primary.submit(job_id, b"payload").decision == "committed", "who brings it again mends it"
    assert primary.read(job_id) == b"payload"


def test_a_transaction_is_read_only_once_it_is_committed(participants, job_id):
    _, _, primary, backup = participants.pair()
    assert primary.read(new_id()) is None
    backup.stop()
    participants.publish(job_id, b"payload")
    assert primary.read(job_id) is None


# --- lost replies -------------------------------------------------------------------------------------------


@pytest.mark.parametrize("replies_only", [True, False], ids=["replies lost", "all lost"])
@pytest.mark.parametrize("sent", ["record", "outcome"])
def test_unanswered_request_is_in_doubt_and_a_retry_commits_it(
    participants, shorten_request_timeout, sent, replies_only, job_id
):
    a, b, primary, _ = participants.pair()
    a.on["primary has it on disk" if sent == "record" else "ACK received"] = shorten_request_timeout
    end = job_id if sent == "record" else "/outcome"
    cut = partial(a.link.cut, requests=not replies_only)
    with before_sending(a.client, end, cut), pytest.raises(InDoubt) as caught:
        primary.submit(job_id, b"payload")
    assert caught.value.ask_again == job_id
    assert a.has(job_id, b"payload"), "in doubt, so the copy is kept"
    if replies_only:
        eventually(lambda: participants.payload(job_id) if sent == "record" else participants.outcome(job_id))
    a.link.heal()
    assert retry_while_in_doubt(primary.submit, job_id, b"payload").decision == "committed"
    assert participants.decision(job_id) == "committed"
    assert a.has(job_id, b"payload")
    assert b.has(job_id, b"payload")


@pytest.mark.parametrize("step", STEPS)
def test_a_connection_lost_after_any_step_leads_to_one_decision(
    participants, shorten_request_timeout, step, job_id
):
    """This holds whatever the first response is, and a decision that was reported never changes."""
    a, b, primary, _ = participants.pair()

    def loses():
        shorten_request_timeout()
        primary.ack_timeout_s = IMPATIENT_S
        a.link.down()

    a.on[step] = loses
    result = BackgroundCall(primary.submit, job_id, b"payload").get()
    assert isinstance(result, (InDoubt, Outcome))
    a.link.heal()
    eventually(lambda: a.client.connected)
    again = retry_while_in_doubt(primary.submit, job_id, b"payload")
    assert isinstance(again, (Aborted, Outcome))
    decided = participants.outcome(job_id)
    assert isinstance(again, Outcome) == (decided.decision == "committed")
    if isinstance(result, Outcome):
        assert result == decided
    if decided.decision == "committed":
        assert a.has(job_id, b"payload")
        assert b.has(job_id, b"payload")
    else:
        eventually(lambda: not a.copies() and not b.copies())


def test_primary_drops_its_copy_after_an_unanswered_abort(participants, shorten_request_timeout):
    """No client retries. In simulation seed 5086, the primary stayed in office and kept the copy forever."""
    a, b = participants.members("a", "b")
    committed, aborted = new_id(), new_id()
    a.primary.submit(committed, b"payload")
    held = block_saves(b, b.member.backup)  # no ACK
    a.primary.ack_timeout_s, a.on["published"] = IMPATIENT_S, shorten_request_timeout
    with before_sending(a.client, "/outcome", partial(a.link.cut, requests=False)), pytest.raises(InDoubt):
        a.primary.submit(aborted, b"payload")
    eventually(lambda: participants.decision(aborted) == "aborted")
    a.link.down()
    a.link.heal()
    eventually(lambda: not a.has(aborted, b"payload"))
    assert a.has(committed, b"payload")
    held.released.set()


def test_unanswered_create_is_found_when_its_retry_is_rejected(participants, job_id):
    """The create was applied: "nothing was written" would be false, and the copy must stay."""
    a, _, primary = participants.recorded(IMPATIENT_S)
    with before_sending(a.client, job_id, partial(a.link.cut, requests=False)):
        submission = BackgroundCall(primary.submit, job_id, b"payload")
        eventually(lambda: participants.payload(job_id))
    participants.free_backup_seat(primary.epoch)
    a.link.down()
    a.link.heal()
    assert isinstance(submission.get(), Aborted), "decided, not just said"
    assert participants.decision(job_id) == "aborted"


def test_unanswered_create_of_a_deposed_primary_is_in_doubt(participants):
    a, _, primary = participants.recorded(IMPATIENT_S)
    c, job_id = participants.participant("c"), new_id()
    with before_sending(a.client, job_id, partial(a.link.cut, requests=False)):
        submission = BackgroundCall(primary.submit, job_id, b"payload")
        eventually(lambda: participants.payload(job_id))
    successor = participants.primary(c, participants.record(c, None))
    a.link.down()
    a.link.heal()
    assert isinstance(submission.get(), InDoubt)
    assert a.has(job_id, b"payload")
    assert successor.take_over(primary.epoch) == []
    assert isinstance(BackgroundCall(primary.submit, job_id, b"payload").get(), Aborted), (
        "by now it can be known"
    )


def test_read_at_a_cut_off_primary_is_in_doubt(participants, shorten_request_timeout, job_id):
    a, _, primary, _ = participants.pair()
    primary.submit(job_id, b"payload")
    shorten_request_timeout()
    a.link.cut()
    with pytest.raises(InDoubt):
        primary.read(job_id)
    a.link.heal()
    assert retry_while_in_doubt(primary.read, job_id) == b"payload"


# --- fencing ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("leaves_record", [True, False], ids=["undecided", "unknown"])
def test_deposed_primary_is_fenced_by_zookeeper(participants, leaves_record):
    _, b, primary, backup = participants.pair()
    stored, other = new_id(), new_id()
    primary.submit(stored, b"stored")
    backup.stop()
    c = participants.participant("c")
    participants.record(c, b)
    with pytest.raises(Fenced):
        primary.read(stored)
    with pytest.raises(Fenced):
        primary.submit(other, b"too late")
    assert participants.payload(other) is None
    if leaves_record:
        participants.publish(other, b"too late")
    with pytest.raises(InDoubt):
        primary._decide(other, Digest.of(b"too late"), "committed")
    with pytest.raises(InDoubt):
        primary._decide(other, Digest.of(b"too late"), "aborted")
    assert participants.outcome(other) is None


def test_a_deposed_backup_acknowledges_nothing(participants, caplog, job_id):
    caplog.set_level("INFO")
    a, b, _, _ = participants.pair()
    participants.record(a, b)  # another epoch, of which the backup hasn't heard
    participants.publish(job_id, b"payload")
    eventually(lambda: "cannot create the ACK" in caplog.text)
    assert participants.ack(job_id) is None


@pytest.mark.parametrize("part", ["backs up", "joins"])
def test_deposed_primary_does_not_drop_a_copy_that_a_retry_needs(participants, monkeypatch, part):
    """The deposed primary is the new one's backup. Both roles handle one transaction on one disk."""
    a, _, old, _ = participants.pair()
    c = participants.participant("c")
    job_id = new_id()
    drop, relying = old._discard, []

    def relied_on_first(*args):
        """Run the retry after the old primary has found no record, and before it drops the copy."""
        participants.publish(job_id, b"payload")
        if part == "joins":
            relying.append(BackgroundCall(Backup(a.client, a.disk, participants.epoch(), "a").catch_up))
        else:
            participants.backup(a, participants.epoch())
        eventlet.sleep(0.3)  # without the lock, the backup would rely on the existing copy by now
        drop(*args)

    a.on["primary has it on disk"] = partial(participants.record, c, a)
    monkeypatch.setattr(old, "_discard", relied_on_first)
    with pytest.raises(Fenced):
        old.submit(job_id, b"payload")
    for joining in relying:
        assert joining.get() == []
    eventually(lambda: relying or participants.ack(job_id))
    assert a.has(job_id, b"payload")


def test_a_deposed_primary_leaves_no_copy_of_what_it_could_not_publish(participants):
    a, _, primary, _ = participants.pair()
    c = participants.participant("c")
    a.on["primary has it on disk"] = partial(participants.record, c, a)
    with pytest.raises(Fenced):
        primary.submit(new_id(), b"payload")
    assert a.copies() == {}


def test_only_one_of_two_competing_primaries_decides(participants):
    _, b, old, backup = participants.pair()
    backup.stop()
    ids = [new_id() for _ in range(8)]
    for job_id in ids:
        participants.publish(job_id, b"payload", valid_ack(old.epoch, b"payload"))
    c = participants.participant("c")
    decisions = [BackgroundCall(old._decide, job_id, Digest.of(b"payload"), "aborted") for job_id in ids]
    new = participants.primary(c, participants.record(c, b))
    assert new.take_over(old.epoch) == []
    for job_id, decision in zip(ids, decisions, strict=True):
        result = decision.get()
        decided = participants.outcome(job_id)
        assert result == decided or isinstance(result, InDoubt)
        assert decided.by == ("a" if decided.decision == "aborted" else "c")
        stat = zk.wait(participants.observer.exists_async(paths.outcome(job_id)), zk.Deadline(20))
        assert stat.version == 0, "created once, never changed"


def test_a_decision_is_created_once(participants):
    """A second attempt to decide gets the first decision, even if the same primary makes it."""
    _, _, primary, backup = participants.pair()
    backup.stop()
    for first, second in (("committed", "aborted"), ("aborted", "committed")):
        job_id = new_id()
        participants.publish(job_id, b"payload")
        decided = primary._decide(job_id, Digest.of(b"payload"), first)
        assert primary._decide(job_id, Digest.of(b"payload"), second) == decided
        assert participants.outcome(job_id) == decided


def test_primary_continues_when_only_its_backup_has_changed(participants, job_id):
    """Its own candidate writes the new epoch, and ZooKeeper may show it before the candidate reports it."""
    _, b, primary, backup = participants.pair()
    primary.submit(job_id, b"payload")
    backup.stop()
    c = participants.participant("c")
    participants.backup(c, participants.change_backup(primary.epoch, c))
    assert primary.read(job_id) == b"payload"
    later = new_id()
    assert primary.submit(later, b"more").decision == "committed"
    assert c.has(later, b"more")
    assert not b.has(later, b"more")


def test_new_backups_ack_counts_before_the_primary_is_told_of_it(participants):
    a, _, primary = participants.recorded()
    c, job_id = participants.participant("c"), new_id()
    submission = BackgroundCall(primary.submit, job_id, b"payload")
    eventually(lambda: a.did("published", job_id))
    participants.backup(c, participants.change_backup(primary.epoch, c))
    assert isinstance(submission.get(), Outcome)
    assert c.has(job_id, b"payload")


def test_commit_continues_in_the_next_epoch_of_the_same_primary(participants, job_id):
    a, _, primary, _ = participants.pair()
    a.on["ACK received"] = partial(participants.change_backup, primary.epoch, None)
    assert primary.submit(job_id, b"payload").decision == "committed"


# --- taking over --------------------------------------------------------------------------------------------


@pytest.mark.parametrize("ack", ["valid", "of an epoch long gone", "missing"])
@pytest.mark.parametrize("has_copy", [True, False], ids=["has a copy", "lacks it"])
def test_takeover_settles_undecided_transactions(participants, ack, has_copy, job_id):
    a, b = participants.participant("a"), participants.participant("b")
    long_gone, previous = participants.record(a, b), participants.record(a, b)
    acknowledging = {"valid": previous, "of an epoch long gone": long_gone}.get(ack)
    participants.publish(job_id, b"payload", acknowledging and valid_ack(acknowledging, b"payload"))
    acknowledged = ack == "valid"
    if has_copy:
        b.disk.save(job_id, b"payload")
    successor = participants.primary(b, participants.record(b, None))
    assert successor.take_over(previous) == []
    assert participants.decision(job_id) == ("committed" if acknowledged else "aborted")
    assert b.has(job_id, b"payload") == acknowledged
    assert b.copies() or not acknowledged
    assert successor.read(job_id) == (b"payload" if acknowledged else None)
    assert participants.payload(job_id) == (b"payload" if acknowledged else b"")


def test_new_primary_saves_its_own_copy_before_it_commits(participants):
    """The old primary may be the backup by now. Its acknowledged copy is then the only other one."""
    a, b = participants.participant("a"), participants.participant("b")
    previous, job_id = participants.record(a, None), new_id()
    a.disk.save(job_id, b"payload")
    epoch = participants.record(b, a)
    participants.publish(job_id, b"payload", valid_ack(epoch, b"payload"))
    kept = []
    b.on["settled as committed"] = lambda: kept.append(b.has(job_id, b"payload"))
    assert participants.primary(b, epoch).take_over(previous) == []
    assert kept == [True]


def stop_backup_while_saving(participants):
    """Stop a backup in the middle of saving a copy.

    Returns:
        The backup's participant, its epoch, the job id, and the disk on which the save is blocked.
    """
    a, b = participants.participant("a"), participants.participant("b")
    previous, job_id = participants.record(a, b), new_id()
    backup = participants.backup(b, previous)
    held = block_saves(b, backup)
    participants.publish(job_id, b"payload")
    eventually(lambda: held.saving)
    backup.stop()
    return b, previous, job_id, held


def test_takeover_during_a_copy_leaves_no_copy_of_what_it_aborts(participants):
    b, previous, job_id, held = stop_backup_while_saving(participants)
    taking_over = BackgroundCall(participants.primary(b, participants.record(b, None)).take_over, previous)
    eventlet.sleep(0.3)  # a takeover that didn't wait for the pending save would finish by now
    held.released.set()
    eventually(lambda: held.saved)
    assert taking_over.get() == []
    assert participants.decision(job_id) == "aborted"
    assert b.copies() == {}


def test_takeover_does_not_wait_for_a_hanging_copy(participants, shorten_request_timeout):
    b, previous, job_id, held = stop_backup_while_saving(participants)
    primary = participants.primary(b, participants.record(b, None))
    shorten_request_timeout()
    assert retry_while_in_doubt(primary.take_over, previous) == []
    assert participants.decision(job_id) == "aborted"
    held.released.set()


def test_ephemeral_record_does_not_block_a_takeover(participants):
    """A student might run ``create -e /jobs/junk``. No outcome can be created below an ephemeral znode."""
    a, b = participants.participant("a"), participants.participant("b")
    previous, job_id = participants.record(a, b), new_id()
    zk.wait(participants.observer.create_async(paths.job(job_id), b"junk", ephemeral=True), zk.Deadline(20))
    assert participants.primary(b, participants.record(b, None)).take_over(previous) == [job_id]


def test_takeover_reports_a_payload_that_it_cannot_recover(participants):
    a, _, primary, _ = participants.pair()
    job_id, kept = new_id(), new_id()
    primary.submit(job_id, b"payload")
    primary.submit(kept, b"kept")
    participants.blank(job_id)
    c = participants.participant("c")
    successor = participants.primary(c, participants.record(c, None))
    assert successor.take_over(primary.epoch) == [job_id]
    assert successor.read(kept) == b"kept", "fetched from ZooKeeper"
    with pytest.raises(InDoubt):
        successor.read(job_id)
    assert a.has(job_id, b"payload")


def test_a_copy_is_not_dropped_because_its_record_is_missing(participants):
    a, b, primary, backup = participants.pair()
    heard_of, missed = new_id(), new_id()
    primary.submit(heard_of, b"payload")
    primary.submit(missed, b"payload")
    eventually(lambda: not backup._copiers.running(), what="b watches the decisions")
    participants.remove(heard_of)
    eventually(lambda: heard_of not in backup._seen and not backup._copiers.running(), what="b has looked")
    b.link.down()
    participants.remove(missed)
    b.link.heal()
    eventually(lambda: b.client.connected)
    assert primary.submit(new_id(), b"later").decision == "committed"
    backup.catch_up()
    successor = participants.primary(b, participants.record(b, None))
    successor.take_over(primary.epoch)
    for participant in (a, b):
        assert participant.has(heard_of, b"payload")
        assert participant.has(missed, b"payload")


# --- members: the election gives the roles ------------------------------------------------------------------


def test_an_acknowledged_upload_survives_the_primary(participants):
    """The payload is blanked in ZooKeeper first, so the data can only come from the disk."""
    a, b = participants.members("a", "b")
    payload, job_id, other = os.urandom(200_000), new_id(), new_id()
    a.primary.submit(job_id, payload)
    a.primary.submit(other, b"\xff")
    participants.blank(job_id)
    participants.blank(other)
    crash(a)
    eventually(lambda: b.member.primary, what="b leads")
    assert b.member.lost == []
    assert b.primary.read(job_id) == payload
    assert b.primary.read(other) == b"\xff"
    assert b.primary.submit(job_id, payload).decision == "committed", "a retry finds it, also at the next"


@pytest.mark.parametrize("fault", ["it hears nothing", "its session expires"])
def test_a_deposed_primary_is_fenced_and_comes_back_as_the_backup(participants, fault):
    """kazoo silently opens a new session, and a deposed process would act on it."""
    a = participants.member("a", session_s=SESSION_S)
    eventually(lambda: a.member.primary, what="a leads")
    b = participants.member("b")
    participants.wait_for_pair(a, b)
    job_id, meanwhile = new_id(), new_id()
    a.primary.submit(job_id, b"before")
    old = a.primary
    if fault == "its session expires":
        expire(a.client, participants.place.hosts)
    else:
        a.link.cut()
        eventually(lambda: b.member.primary, what="b leads")
        eventually(lambda: a.member.primary is None, what="a has noticed that it hears nothing")
        a.link.heal()
    participants.wait_for_pair(b, a)
    assert a.member.primary is None
    with pytest.raises(Fenced):
        old.read(job_id)
    with pytest.raises(Fenced):
        old.submit(new_id(), b"too late")
    assert b.primary.submit(meanwhile, b"after").decision == "committed"
    assert a.has(meanwhile, b"after")
    assert b.primary.read(job_id) == b"before"


def test_session_expiry_while_waiting_for_an_ack_leaves_one_decision(participants, job_id):
    a, b = participants.members("a", "b", ack_timeout_s=2.0)
    held = block_saves(b, b.member.backup)  # so that no ACK comes
    submission = BackgroundCall(a.primary.submit, job_id, b"payload")
    eventually(lambda: held.saving)
    a.member.stop()  # else it may back b up, and acknowledge the payload, before b has settled it
    expire(a.client, participants.place.hosts)
    eventually(lambda: b.member.primary, what="b leads")
    held.released.set()
    assert participants.decision(job_id) == "aborted", "b has settled it before it served"
    result = submission.get()
    assert isinstance(result, (Aborted, InDoubt))
    assert b.primary.read(job_id) is None


def test_uploads_are_refused_until_the_next_in_line_has_copied_everything(participants):
    a, b, c = participants.members("a", "b", "c")
    ids = [new_id() for _ in range(3)]
    for job_id in ids:
        a.primary.submit(job_id, job_id.encode())
    assert c.copies() == {}, "standing by"
    held = block_saves(c, c.member)
    crash(b)
    eventually(lambda: held.saving, what="c copies")
    eventually(lambda: a.primary.epoch.backup is None)
    refused = new_id()
    with pytest.raises(NoBackup):
        a.primary.submit(refused, b"no two copies")
    assert participants.epoch().backup is None
    held.released.set()
    participants.wait_for_pair(a, c)
    assert sorted(c.copies().values()) == sorted(job_id.encode() for job_id in ids)
    assert a.primary.submit(refused, b"now there are").decision == "committed"


def test_pending_transaction_commits_with_a_replacement_backup(participants, job_id):
    a, b, c = participants.members("a", "b", "c")
    held = block_saves(b, b.member.backup)
    submission = BackgroundCall(a.primary.submit, job_id, b"payload")
    eventually(lambda: held.saving)
    crash(b)
    assert submission.get().decision == "committed"
    assert participants.ack(job_id).author == "c"
    assert c.has(job_id, b"payload")
    held.released.set()


def test_submissions_during_a_backup_change_get_a_definite_result(participants):
    """None is in doubt or fenced, because the primary stays the same."""
    a, b, _ = participants.members("a", "b", "c")
    results = {}
    pool = eventlet.GreenPool()

    def submit():
        for _ in range(15):
            job_id = new_id()
            results[job_id] = BackgroundCall(a.primary.submit, job_id, job_id.encode()).get()
            eventlet.sleep(0.02)

    for _ in range(3):
        pool.spawn_n(submit)
    eventually(lambda: len(results) > 6)
    expire(b.client, participants.place.hosts)
    pool.waitall()
    assert {type(result) for result in results.values()} <= {Outcome, NoBackup, Aborted}
    for job_id, result in results.items():
        assert (participants.decision(job_id) == "committed") == isinstance(result, Outcome)
        assert a.has(job_id, job_id.encode()) == isinstance(result, Outcome)


def test_nothing_is_served_before_everything_is_settled(participants, monkeypatch):
    a, b = participants.members("a", "b")
    settle, settling, go_on = Primary._recover_transaction, list[str](), eventlet.Event()

    def held_settle(self, *args):
        settling.append("begun")
        go_on.wait()
        return settle(self, *args)

    a.primary.submit(new_id(), b"payload")
    monkeypatch.setattr(Primary, "_recover_transaction", held_settle)
    crash(a)
    eventually(lambda: settling, what="b takes over")
    assert participants.epoch().primary == "b", "b leads by the store"
    assert b.member.primary is None, "and doesn't serve yet"
    go_on.send()
    eventually(lambda: b.member.primary)


def test_failed_takeover_is_retried_and_accepts_the_same_acks(participants, monkeypatch, job_id):
    """A backup is recorded between the attempts, so the previous epoch is not the one that the takeover
    ended.
    """
    a, b = participants.members("a", "b")
    c = participants.participant("c")
    previous = participants.epoch()
    take_over, failures = Primary.take_over, [InDoubt("no answer"), OSError(errno.EIO, "broken disk")]

    def fails_at_first(self, ended):
        if failures:
            raise failures.pop()
        return take_over(self, ended)

    monkeypatch.setattr(Primary, "take_over", fails_at_first)
    crash(a)
    participants.publish(job_id, b"payload", valid_ack(previous, b"payload"))
    epoch = eventually(lambda: (found := participants.epoch()).primary == "b" and found)
    participants.take_seat(c, ready_for=epoch)
    eventually(lambda: participants.epoch().backup == "c")
    eventually(lambda: b.member.primary)
    assert failures == []
    assert participants.decision(job_id) == "committed"
    assert b.has(job_id, b"payload")


def test_a_member_whose_disk_fails_while_it_joins_tries_again(participants, monkeypatch):
    a, b = participants.members("a", "b")
    a.primary.submit(new_id(), b"payload")
    crash(b)
    eventually(lambda: a.primary.epoch.backup is None)
    with monkeypatch.context() as broken:
        fill_the_disk(broken)
        c = participants.member("c")
        eventually(lambda: c.member._candidate.seat)
        eventlet.sleep(0.2)
        assert participants.epoch().backup is None, "not ready, so not recorded"
    c.member._candidate._reconciler.wake()  # outside tests, a periodic recheck does this within seconds
    participants.wait_for_pair(a, c)
    assert list(c.copies().values()) == [b"payload"]


def test_pair_survives_the_loss_of_the_zookeeper_leader(participants, servers, job_id):
    """tests/proof/simulation checks under many faults that no data is lost meanwhile."""
    a, _ = participants.members("a", "b")
    primary = a.primary
    primary.submit(job_id, b"before")
    servers.kill(leader_of(servers))
    assert retry_while_in_doubt(primary.submit, new_id(), b"after").decision == "committed"
    assert retry_while_in_doubt(primary.read, job_id) == b"before"


# --- forgetting ---------------------------------------------------------------------------------------------


def test_only_old_settled_records_are_forgotten(participants, monkeypatch):
    a, b, primary, backup = participants.pair()
    undecided = new_id()
    backup.stop()
    participants.publish(undecided, b"undecided")
    settled = []
    for index in range(6):
        job_id = new_id()
        participants.publish(job_id, b"payload")
        primary._decide(job_id, Digest.of(b"payload"), "committed" if index % 2 else "aborted")
        settled.append(job_id)
        eventlet.sleep(0.01)
    a.disk.save(settled[1], b"payload")

    def forget():
        zk.wait(a.client.sync_async(paths.JOBS), zk.Deadline(20))  # its server may lag behind ours
        return transactions.delete_expired(a.client, primary.epoch)

    assert forget() == 0, "few"
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_LAST", 2)
    assert forget() == 0, "young"
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_S", 0.0)
    participants.create(f"{paths.job(settled[0])}/map", b"a job's own")
    assert forget() == 3, "one of the four that are old holds a job's tasks yet"
    assert set(participants.jobs()) == {undecided, settled[0], *settled[4:]}
    assert a.has(settled[1], b"payload"), "the copies are the data"
    c = participants.participant("c")
    participants.record(c, b)
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_LAST", 0)
    with pytest.raises(zk.TransactionFailed):
        forget()
    assert len(participants.jobs()) == 4, "a deposed primary forgets nothing"


@pytest.mark.parametrize(("options", "kept"), [({}, 5), ({"expire_records": True}, 2)])
def test_primary_forgets_old_records_only_if_asked_to(participants, monkeypatch, options, kept):
    a, _, usual, _ = participants.pair()
    primary = Primary(a.client, a.disk, usual.epoch, ack_timeout_s=PATIENT_S, **options)
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_LAST", 2)
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_S", 0.0)
    monkeypatch.setattr("app.consistency.engine.transactions.EXPIRE_EVERY", 5)
    for _ in range(5):
        primary.submit(new_id(), b"payload")
    assert len(participants.jobs()) == kept


def test_a_member_forgets_no_record_by_default(participants, monkeypatch):
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_LAST", 0)
    monkeypatch.setattr("app.consistency.engine.transactions.KEEP_S", 0.0)
    monkeypatch.setattr("app.consistency.engine.transactions.EXPIRE_EVERY", 1)
    member = participants.members("a", "b")[0].member
    member.primary.submit(job_id := new_id(), b"payload")
    assert member.primary.read(job_id) == b"payload"
