"""Tests of demo_medium_primary_backup.py. docs/reference/fixture.md explains the fixture ``zookeeper``.

The tests look only at the answers, the znodes and the disks. The message of an assertion begins with the
guarantee that is broken if the assertion fails.
"""

import os
from contextlib import suppress

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss

import demo_medium_primary_backup as script
from demo_medium_primary_backup import Backup, Primary

ON_BOTH_DISKS = "A successful write must be on both disks, from the moment of the answer"
ON_NO_DISK = "An aborted write must be on neither disk, once the backup can read the outcome"
SUCCEEDS = "A write must succeed while both servers can reach ZooKeeper"
OUTCOME_FIRST = "The primary must record the outcome before it answers, or the backup may never learn it"
NEEDS_AN_ACK = "The primary must not report a success without the backup's ACK"


@pytest.fixture
def backup(zookeeper, tmp_path):
    return Backup(zookeeper.client("backup"), tmp_path / "backup")


@pytest.fixture
def primary(zookeeper, tmp_path):
    return Primary(zookeeper.client("primary"), tmp_path / "primary")


@pytest.fixture
def long_timeout(monkeypatch):
    """A write that must succeed needs time for a reconnect, and for a busy machine."""
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", 30)


def disks(answer, *servers):
    """Return what each server's disk holds for the job in this answer, such as {"primary": [b"order"]}."""
    pattern = f"{answer['job_id']}*"
    return {each.disk.name: [file.read_bytes() for file in each.disk.glob(pattern)] for each in servers}


def wait_until(condition):
    """Wait for up to 100 s until ``condition()`` is true. The assertion that follows reports a failure."""
    with eventlet.Timeout(100, False):
        while not condition():
            eventlet.sleep(0.1)


def let_the_backup_finish(backup, *answers):
    """Give the backup time to find the jobs, to save their payloads, and to read their outcomes."""
    paths = [f"/jobs/{answer['job_id']}/backup_ack" for answer in answers]
    with eventlet.Timeout(5, False):  # a backup need not acknowledge an aborted job
        while not all(backup.zk.retry(backup.zk.exists, path) for path in paths):
            eventlet.sleep(0.1)
    eventlet.sleep(1)


def assert_succeeded(answer, payload, primary, backup):
    __tracebackhide__ = True
    found = disks(answer, primary, backup)
    znodes = primary.zk.retry(primary.zk.get_children, f"/jobs/{answer['job_id']}")
    assert answer["status"] == "success", (
        f'{SUCCEEDS}. The answer is "{answer["status"]}", and the job\'s znode has the children {znodes}.'
    )
    assert found == {"primary": [payload], "backup": [payload]}, (
        f'{ON_BOTH_DISKS}. The answer for {payload!r} is "success", but the disks hold {found}.'
    )


def assert_disks_agree_in_the_end(answer, payload, primary, backup):
    __tracebackhide__ = True
    guarantee, copies = (ON_BOTH_DISKS, [payload]) if answer["status"] == "success" else (ON_NO_DISK, [])
    expected = {"primary": copies, "backup": copies}
    wait_until(lambda: disks(answer, primary, backup) == expected)
    found = disks(answer, primary, backup)
    assert found == expected, (
        f'{guarantee}. The answer for {payload!r} was "{answer["status"]}", but later the disks hold {found}.'
    )


def assert_aborted(answer, situation):
    __tracebackhide__ = True
    assert answer["status"] == "aborted", f'{NEEDS_AN_ACK}. {situation}, the answer is "{answer["status"]}".'


def test_a_successful_write_is_on_both_disks(primary, backup, long_timeout):
    payload = b" Any bytes \xff\x00\n"

    answer = primary.master_synchronous_write(payload)

    assert_succeeded(answer, payload, primary, backup)
    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, payload, primary, backup)


@pytest.mark.zookeeper(seeds=1)
def test_the_outcome_of_an_aborted_write_exists_at_the_answer(primary):
    answer = primary.master_synchronous_write(b"order")

    znodes = primary.zk.get_children(f"/jobs/{answer['job_id']}")
    assert "outcome" in znodes, f"{OUTCOME_FIRST}. At the answer, the job's znode has the children {znodes}."


@pytest.mark.zookeeper(seeds=1)
def test_both_copies_are_synced_before_the_answer(primary, backup, long_timeout, monkeypatch):
    payload = b"order" * 3000
    synced_sizes = []
    monkeypatch.setattr(os, "fsync", lambda file: synced_sizes.append(os.fstat(file).st_size))

    primary.master_synchronous_write(payload)

    synced = synced_sizes.count(len(payload))
    assert synced >= 2, (
        "Both copies must be durable before the answer, so that a power cut loses neither. "
        f"fsync was called for {synced} of the 2 complete copies."
    )


@pytest.mark.zookeeper(seeds=1)
@pytest.mark.parametrize("payload", ["text", bytes(2**21)], ids=["text", "2 MiB"])
def test_an_invalid_write_is_refused_and_leaves_no_file(primary, tmp_path, payload):
    with pytest.raises((TypeError, ValueError, TimeoutError)) as refusal:
        primary.master_synchronous_write(payload)

    files = [file.name for file in tmp_path.glob("*/*")]
    assert not files, f"A refused write must leave no file. After {refusal.value!r}, the disk has {files}."


def test_a_write_survives_lost_replies(zookeeper, primary, backup, long_timeout):
    zookeeper.lose_reply(primary.zk)  # the reply for the job
    zookeeper.lose_reply(backup.zk)  # for the ACK
    zookeeper.lose_reply(primary.zk)  # for the outcome

    answer = primary.master_synchronous_write(b"order")

    assert_succeeded(answer, b"order", primary, backup)
    jobs = primary.zk.retry(primary.zk.get_children, "/jobs")
    assert len(jobs) == 1, f"One write must be one job, even if a reply is lost. /jobs has {jobs}."


@pytest.mark.zookeeper(seeds=3)
@pytest.mark.parametrize("lost", ["the job", "backup_ack", "outcome"])
def test_a_request_that_is_lost_before_it_has_an_effect_is_repeated(primary, backup, long_timeout, lost):
    zk = backup.zk if lost == "backup_ack" else primary.zk
    send = zk.create_async

    def lose_one_request(path, *args, **kwargs):
        if lost == "the job" or path.endswith(lost):
            zk.create_async = send
            raise ConnectionLoss
        return send(path, *args, **kwargs)

    zk.create_async = lose_one_request

    answer = primary.master_synchronous_write(b"order")

    job = f"/jobs/{answer['job_id']}"
    znodes = ["the job", *primary.zk.get_children(job)] if primary.zk.exists(job) else []
    assert lost in znodes and answer["status"] == "success", (  # noqa: PT018 (one cause, so one message)
        "A request without a reply may have had no effect, so it must be repeated. The request that "
        f'creates {lost} was lost once. The answer is "{answer["status"]}", and these znodes exist: {znodes}.'
    )
    assert_succeeded(answer, b"order", primary, backup)


def test_a_write_with_a_late_backup_is_aborted_and_leaves_no_copy(zookeeper, primary, backup):
    zookeeper.cut(backup.zk)
    answer = primary.master_synchronous_write(b"order")
    assert_aborted(answer, "Although the backup is cut off")
    primary.zk.stop()  # the outcome must outlive the primary's session

    zookeeper.heal(backup.zk)

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


@pytest.mark.zookeeper(seeds=3)
def test_a_primary_may_start_before_any_backup(primary):
    answer = primary.master_synchronous_write(b"order")

    assert_aborted(answer, "Although no backup has ever run")
    found = disks(answer, primary)
    assert found == {"primary": []}, f'{ON_NO_DISK}. The answer is "aborted", but the disks hold {found}.'


@pytest.mark.zookeeper(seeds=3)
def test_a_restarted_backup_acknowledges_a_job_that_is_waiting(zookeeper, primary, tmp_path, long_timeout):
    write = eventlet.spawn(primary.master_synchronous_write, b"order")
    zk = zookeeper.client("backup")
    wait_until(lambda: zk.exists("/jobs") and zk.get_children("/jobs"))

    backup = Backup(zk, tmp_path / "backup")

    answer = write.wait()
    assert answer["status"] == "success", (
        "A restarted backup must replicate the jobs that it finds. "
        f'The primary waited 30 s for its ACK, and answered "{answer["status"]}".'
    )
    assert_succeeded(answer, b"order", primary, backup)


@pytest.mark.zookeeper(seeds=3)
def test_a_restarted_backup_deletes_a_copy_that_was_aborted_meanwhile(zookeeper, primary, tmp_path):
    answer = primary.master_synchronous_write(b"order")
    assert_aborted(answer, "Although the backup is down")
    (tmp_path / "backup").mkdir()
    (tmp_path / "backup" / answer["job_id"]).write_bytes(b"order")  # it had crashed just before its ACK

    backup = Backup(zookeeper.client("backup"), tmp_path / "backup")

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


@pytest.mark.zookeeper(seeds=3)
def test_restarted_servers_keep_a_successful_write(zookeeper, primary, backup, long_timeout):
    answer = primary.master_synchronous_write(b"order")
    assert_succeeded(answer, b"order", primary, backup)
    primary.zk.stop()
    backup.zk.stop()

    primary = Primary(zookeeper.client("restarted primary"), primary.disk)
    backup = Backup(zookeeper.client("restarted backup"), backup.disk)

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


@pytest.mark.zookeeper(seeds=3, simulated=True)  # it needs exact timing
@pytest.mark.parametrize("ack_timeout_s", [30, 0.1])
def test_a_backup_whose_ack_is_in_doubt_follows_the_outcome(
    zookeeper, primary, backup, monkeypatch, ack_timeout_s
):
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", ack_timeout_s)
    monkeypatch.setattr(script, "ZOOKEEPER_TIMEOUT_S", 0.4)
    zookeeper.slow(backup.zk, 0.3)  # a request arrives in time, but its reply does not

    answer = primary.master_synchronous_write(b"order")

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


@pytest.mark.zookeeper(seeds=3, simulated=True)  # it needs exact timing
@pytest.mark.parametrize("jobs_at_the_cut", [0, 1])
def test_a_primary_without_zookeeper_gives_no_answer(
    zookeeper, primary, backup, monkeypatch, jobs_at_the_cut
):
    monkeypatch.setattr(script, "ZOOKEEPER_TIMEOUT_S", 1)

    @backup.zk.ChildrenWatch("/jobs")
    def cut_the_primary(jobs):
        if len(jobs) == jobs_at_the_cut:
            zookeeper.cut(primary.zk)

    status = "in doubt"
    with suppress(TimeoutError):
        status = primary.master_synchronous_write(b"order")["status"]

    assert status == "in doubt", (
        f'{OUTCOME_FIRST}. The primary is cut off, but its answer is "{status}" and not a TimeoutError.'
    )


@pytest.mark.zookeeper(seeds=3, simulated=True)  # it needs exact timing
def test_a_primary_that_is_cut_off_after_an_abort_keeps_no_copy(zookeeper, primary):
    observer = zookeeper.client("observer")
    observer.create("/jobs")
    zookeeper.slow(primary.zk, 0.2)

    def aborted_jobs():
        return [job for job in observer.get_children("/jobs") if observer.exists(f"/jobs/{job}/outcome")]

    def cut_before_the_reply():
        wait_until(aborted_jobs)
        zookeeper.cut(primary.zk)

    eventlet.spawn(cut_before_the_reply)
    with suppress(TimeoutError):
        primary.master_synchronous_write(b"order")

    files = [file.read_bytes() for file in primary.disk.glob("*")]
    assert not files, f'{ON_NO_DISK}. The outcome is "aborted", but the primary\'s disk holds {files}.'


@pytest.mark.zookeeper(seeds=60, limit_s=600)
def test_the_disks_agree_with_every_answer_under_random_faults(zookeeper, primary, backup):
    answers = []

    def write_orders():
        for payload in (b"order-1", b"order-2", b"order-3"):
            with suppress(TimeoutError):  # a write that is in doubt promises nothing
                answer = primary.master_synchronous_write(payload)
                answers.append((answer, payload))
                found = disks(answer, primary, backup)
                assert answer["status"] != "success" or found == {
                    "primary": [payload],
                    "backup": [payload],
                }, f'{ON_BOTH_DISKS}. The answer for {payload!r} is "success", but the disks hold {found}.'

    with zookeeper.random_faults():
        zookeeper.run(write_orders, write_orders)

    job_ids = [answer["job_id"] for answer, _ in answers]
    assert job_ids, "Some writes must get an answer although there are faults. None of 6 did."
    assert len(set(job_ids)) == len(job_ids), f"Every write must be a job of its own. The ids are {job_ids}."
    let_the_backup_finish(backup, *(answer for answer, _ in answers))
    for answer, payload in answers:
        assert_disks_agree_in_the_end(answer, payload, primary, backup)
