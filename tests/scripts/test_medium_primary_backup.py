"""Tests of demo_medium_primary_backup.py. docs/reference/fixture.md explains the fixture ``zookeeper``.

The tests look only at the answers, the znodes and the disks. The message of an assertion begins with the
guarantee that is broken if the assertion fails.
"""

import os
import random
import runpy
import sys
import tempfile
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import eventlet
import pytest
from greenlet import GreenletExit
from kazoo.exceptions import ConnectionLoss, SessionExpiredError

import demo_medium_primary_backup as script
from demo_medium_primary_backup import Backup, Primary

ON_BOTH_DISKS = "A successful write must be on both disks, from the moment of the answer"
ON_NO_DISK = "An aborted write must be on neither disk, once the backup can read the outcome"
SUCCEEDS = "A write must succeed while both servers can reach ZooKeeper"
OUTCOME_FIRST = "The primary must record the outcome before it answers, or the backup may never learn it"
NEEDS_AN_ACK = "The primary must not report a success without the backup's ACK"

pytestmark = pytest.mark.zookeeper(seeds=2)
# A fault at a chosen place needs exact timing, but no luck.
placed_fault = pytest.mark.zookeeper(seeds=1, simulated=True, limit_s=3000)


class Steps:
    """Places a fault at each step of a role in turn. A step is the sending of a request, or its reply."""

    def __init__(self):
        self.remaining = 0
        self.fault = None
        self.place = None

    def follow(
        self, zk, requests=("create", "delete", "ensure_path", "exists", "get", "get_children", "set")
    ):
        """Count the steps of the client ``zk``, and return it."""
        for name in requests:  # kazoo's set calls set_async, and so on
            setattr(zk, f"{name}_async", partial(self.request, name, getattr(zk, f"{name}_async")))
        return zk

    def request(self, name, send, path, *args, **kwargs):
        caller = sys._getframe(1).f_code.co_qualname
        if caller.startswith(("KazooClient.create_async", "KazooClient.ensure_path_async")):
            return send(path, *args, **kwargs)  # kazoo creates the parents, which is part of the same step
        self.reach(f"before its {name} of {path}")
        reply = send(path, *args, **kwargs)
        reply.get = partial(self.receive, f"after its {name} of {path}", reply.get)
        return reply

    def receive(self, place, get, *args, **kwargs):
        result = get(*args, **kwargs)
        self.reach(place)
        return result

    def reach(self, place):
        self.remaining -= 1
        if self.remaining == 0:
            self.place = place
            self.fault()

    def each(self, fault):
        """Yield 1, 2, 3 and so on, and call ``fault`` at that step, until the role has no more steps."""
        self.fault = fault
        for number in range(1, 41):  # a role that polls has no last step
            self.remaining = number
            self.place = "after its last step"
            yield number
            if self.remaining > 0:
                break
        self.remaining = 0


class DiskError(OSError, GreenletExit):
    """A disk's failure. As a GreenletExit, it can end a green thread without failing the test."""


@pytest.fixture
def second(pytestconfig):
    """The unit of the waits. It is shorter on the servers that pytest starts, which grant short sessions."""
    return 0.25 if pytestconfig.getoption("zookeeper") in ("container", "java") else 1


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


@pytest.fixture
def short_timeout(monkeypatch, second):
    """A write that may be aborted need not wait long."""
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", script.ACK_TIMEOUT_S * second)


class FsyncActions(dict):
    """The action of each role, and the descriptors of the files for which an action is running."""

    def __init__(self):
        super().__init__()
        self.descriptors = set()

    def release_files(self):
        """Close these files, as a real crash would. Windows cannot rename a file that is still open."""
        with Path(os.devnull).open("wb") as nothing:
            while self.descriptors:
                os.dup2(nothing.fileno(), self.descriptors.pop())


@pytest.fixture
def on_fsync(monkeypatch, tmp_path):
    """A dict. In place of fsync, the backup calls ``on_fsync["backup"](file)``, and the primary likewise."""
    actions = FsyncActions()

    def fsync(descriptor):
        synced = stat_of(descriptor)
        files = [file for name in actions for file in tmp_path.glob(f"{name}/*")]
        for file in [file for file in files if os.path.samestat(file.stat(), synced)]:
            actions.descriptors.add(number_of(descriptor))
            actions[file.parent.name](file)
            actions.descriptors.discard(number_of(descriptor))

    replace_everywhere(monkeypatch, os.fsync, fsync)
    return actions


def replace_everywhere(monkeypatch, function, replacement):
    """Replace a ``function`` of os, also if the script has imported it with ``from``."""
    for module in (os, script):
        for name in [name for name, value in vars(module).items() if value is function]:
            monkeypatch.setattr(module, name, replacement)


def number_of(descriptor):
    return descriptor if isinstance(descriptor, int) else descriptor.fileno()


def stat_of(descriptor):
    return os.fstat(number_of(descriptor))


def disks(answer, *servers):
    """Return what each server's disk holds for the job in this answer, such as {"primary": [b"order"]}."""
    found = {}
    for disk in (server.disk for server in servers):
        names = os.listdir(disk) if disk.exists() else []  # noqa: PTH208 (several times faster than glob)
        found[disk.name] = [(disk / name).read_bytes() for name in names if answer["job_id"] in name]
    return found


def describe(answer):
    return f'The status of /jobs/{answer["job_id"]} is "{answer["status"]}"'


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
        f"{SUCCEEDS}. {describe(answer)}, and that znode has the children {znodes}."
    )
    assert found == {"primary": [payload], "backup": [payload]}, (
        f"{ON_BOTH_DISKS}. {describe(answer)}, but the copies of {payload!r} are {found}."
    )


def assert_disks_agree_in_the_end(answer, payload, primary, backup, situation=""):
    __tracebackhide__ = True
    guarantee, copies = (ON_BOTH_DISKS, [payload]) if answer["status"] == "success" else (ON_NO_DISK, [])
    expected = {"primary": copies, "backup": copies}
    wait_until(lambda: disks(answer, primary, backup) == expected)
    found = disks(answer, primary, backup)
    assert found == expected, (
        f"{guarantee}. {describe(answer)}, but later the copies of {payload!r} are {found}. {situation}"
    )


def assert_aborted(answer, situation):
    __tracebackhide__ = True
    assert answer["status"] == "aborted", f"{NEEDS_AN_ACK}. {describe(answer)}, although {situation}."


def write(primary, backup, payload):
    """Write ``payload``, and check the disks at once. Return the answer, or None if the write is in doubt."""
    __tracebackhide__ = True
    try:
        answer = primary.master_synchronous_write(payload)
    except TimeoutError:
        return None
    except (ConnectionLoss, SessionExpiredError) as error:
        pytest.fail(f"A request without a reply must be repeated. The primary gave up with {error!r}.")
    found = disks(answer, primary, backup)
    assert answer["status"] != "success" or all(payload in copies for copies in found.values()), (
        f"{ON_BOTH_DISKS}. {describe(answer)}, but the copies of {payload!r} are {found}."
    )
    return answer


def outcomes(zk):
    """Return each recorded outcome in the form of an answer, with its payload."""
    zk.sync("/jobs")  # this client's server may lag
    return [
        ({"job_id": job, "status": zk.get(f"/jobs/{job}/outcome")[0].decode()}, zk.get(f"/jobs/{job}")[0])
        for job in zk.get_children("/jobs")
        if zk.exists(f"/jobs/{job}/outcome")
    ]


def assert_all_agree(zk, answer, primary, backup, situation):
    """Check that the ``answer``, if there is one, is recorded, and that the disks agree with all outcomes."""
    __tracebackhide__ = True
    recorded = outcomes(zk)
    assert not answer or describe(answer) in [describe(outcome) for outcome, _ in recorded], (
        f"{OUTCOME_FIRST}. {describe(answer)} in the answer, but not in an outcome znode. {situation}"
    )
    for outcome, payload in recorded:
        assert_disks_agree_in_the_end(outcome, payload, primary, backup, situation)


def test_a_successful_write_is_on_both_disks(primary, backup, long_timeout):
    payload = b" Any bytes \xff\x00\n"

    answer = primary.master_synchronous_write(payload)

    assert_succeeded(answer, payload, primary, backup)
    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, payload, primary, backup)


@pytest.mark.zookeeper(seeds=1)
def test_the_outcome_of_an_aborted_write_exists_at_the_answer(primary, short_timeout):
    answer = primary.master_synchronous_write(b"order")

    znodes = primary.zk.get_children(f"/jobs/{answer['job_id']}")
    assert "outcome" in znodes, f"{OUTCOME_FIRST}. {describe(answer)}, but its children are {znodes}."


@pytest.mark.zookeeper(seeds=1)
def test_both_copies_are_synced_before_the_answer(primary, backup, long_timeout, monkeypatch):
    payload = b"order" * 3000
    synced_sizes = []
    replace_everywhere(monkeypatch, os.fsync, lambda file: synced_sizes.append(stat_of(file).st_size))

    primary.master_synchronous_write(payload)

    synced = synced_sizes.count(len(payload))
    assert synced >= 2, (
        "Both copies must be durable before the answer, so that a power cut loses neither. "
        f"fsync was called for {synced} of the 2 complete copies."
    )


@pytest.mark.zookeeper(seeds=1)
@pytest.mark.parametrize("payload", [7, bytes(2**20), bytes(2**21)], ids=["a number", "1 MiB", "2 MiB"])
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


def test_a_write_with_a_late_backup_is_aborted_and_leaves_no_copy(zookeeper, primary, backup, short_timeout):
    zookeeper.cut(backup.zk)
    answer = primary.master_synchronous_write(b"order")
    assert_aborted(answer, "the backup is cut off")
    primary.zk.stop()  # the outcome must outlive the primary's session

    zookeeper.heal(backup.zk)

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


def test_a_primary_may_start_before_any_backup(primary, short_timeout):
    answer = primary.master_synchronous_write(b"order")

    assert_aborted(answer, "no backup has ever run")
    found = disks(answer, primary)
    assert found == {"primary": []}, f"{ON_NO_DISK}. {describe(answer)}, but the disks hold {found}."


def test_a_restarted_backup_acknowledges_a_job_that_is_waiting(zookeeper, primary, tmp_path, long_timeout):
    writing = eventlet.spawn(primary.master_synchronous_write, b"order")
    zk = zookeeper.client("backup")
    wait_until(lambda: zk.exists("/jobs") and zk.get_children("/jobs"))

    backup = Backup(zk, tmp_path / "backup")

    answer = writing.wait()
    assert answer["status"] == "success", (
        "A restarted backup must replicate the jobs that it finds. "
        f'The primary waited 30 s for its ACK, and answered "{answer["status"]}".'
    )
    assert_succeeded(answer, b"order", primary, backup)


def test_a_restarted_backup_deletes_a_copy_that_was_aborted_meanwhile(
    zookeeper, primary, tmp_path, short_timeout
):
    answer = primary.master_synchronous_write(b"order")
    assert_aborted(answer, "the backup is down")
    (tmp_path / "backup").mkdir()
    (tmp_path / "backup" / answer["job_id"]).write_bytes(b"order")  # it had crashed just before its ACK

    backup = Backup(zookeeper.client("backup"), tmp_path / "backup")

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


def test_restarted_servers_keep_a_successful_write(zookeeper, primary, backup, long_timeout):
    answer = primary.master_synchronous_write(b"order")
    assert_succeeded(answer, b"order", primary, backup)
    primary.zk.stop()
    backup.zk.stop()

    primary = Primary(zookeeper.client("restarted primary"), primary.disk)
    backup = Backup(zookeeper.client("restarted backup"), backup.disk)

    let_the_backup_finish(backup, answer)
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)


@pytest.mark.zookeeper(simulated=True)  # it needs exact timing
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


@pytest.mark.zookeeper(simulated=True)  # it needs exact timing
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


@pytest.mark.zookeeper(simulated=True)  # it needs exact timing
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


@placed_fault
def test_payloads_of_every_allowed_size_are_stored_whole(zookeeper, tmp_path, long_timeout):
    primary = Primary(zookeeper.client("primary"), tmp_path / "new" / "primary")
    backup = Backup(zookeeper.client("backup"), tmp_path / "new" / "backup")

    for size in (0, 1, script.MAX_PAYLOAD_BYTES):
        answer = primary.master_synchronous_write(bytes(size))

        sizes = [len(copy) for copies in disks(answer, primary, backup).values() for copy in copies]
        assert sizes == [size, size], (
            f"{ON_BOTH_DISKS}. {describe(answer)}, and the copies of {size} bytes have the sizes {sizes}."
        )


@placed_fault
@pytest.mark.parametrize("role", ["primary", "backup"])
def test_the_answer_waits_for_a_slow_disk(primary, backup, long_timeout, on_fsync, role):
    durable = []

    def sync_slowly(file):
        content = file.read_bytes()
        eventlet.sleep(25)
        durable.append(content)

    on_fsync[role] = sync_slowly

    answer = primary.master_synchronous_write(b"order")

    assert answer["status"] != "success" or b"order" in durable, (
        f"{ON_BOTH_DISKS}. {describe(answer)}, but no fsync of the {role}'s whole copy has ended."
    )
    assert_succeeded(answer, b"order", primary, backup)


@placed_fault
@pytest.mark.parametrize("role", ["primary", "backup"])
def test_a_write_does_not_succeed_if_a_disk_fails(primary, backup, on_fsync, role):
    def fail(_):
        raise DiskError

    on_fsync[role] = fail

    with suppress(DiskError):
        answer = primary.master_synchronous_write(b"order")
        assert answer["status"] != "success", (
            f"{ON_BOTH_DISKS}. {describe(answer)}, although the {role}'s disk has failed."
        )


@placed_fault
def test_a_copy_gets_its_name_only_when_it_is_durable(primary, backup, long_timeout, on_fsync):
    names = []
    on_fsync["backup"] = lambda file: names.append(file.name)

    answer = primary.master_synchronous_write(b"order")

    in_the_end = [file.name for file in backup.disk.glob(f"*{answer['job_id']}*")]
    assert names[:1] != in_the_end, (
        "A crash must not leave half a copy under a job's name, so a copy is first written to a draft. "
        f"The copy of /jobs/{answer['job_id']} had its final name before its fsync."
    )


@placed_fault
@pytest.mark.parametrize("fault", ["connection", "session"])
def test_a_lost_connection_is_no_ack(zookeeper, primary, long_timeout, fault):
    writing = eventlet.spawn(primary.master_synchronous_write, b"order")

    for number in range(3):
        eventlet.sleep(2)
        if fault == "session":
            zookeeper.expire(primary.zk)
        else:
            zookeeper.lose_reply(primary.zk, "/other")
            with suppress(ConnectionLoss):
                primary.zk.create(f"/other-{number}")

    assert_aborted(writing.wait(), f"no backup has run, and the primary has only lost its {fault}")


@placed_fault
def test_a_waiting_primary_does_not_flood_zookeeper(primary, monkeypatch):
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", 1)
    exists = primary.zk.exists_async
    durations_s = []

    def look(*args, **kwargs):
        began = time.monotonic()
        reply = exists(*args, **kwargs)
        reply.wait()
        durations_s.append(time.monotonic() - began)
        return reply

    primary.zk.exists_async = look

    primary.master_synchronous_write(b"order")

    busy_s = sum(durations_s)
    assert busy_s < 0.9 * script.ACK_TIMEOUT_S, (
        "A primary must wait for the ACK, and not ask without a pause."
    )


@placed_fault
def test_an_ack_outlives_the_sessions_of_both_servers(zookeeper, primary, tmp_path, long_timeout):
    writing = eventlet.spawn(primary.master_synchronous_write, b"order")
    eventlet.sleep(2)
    zookeeper.cut(primary.zk)
    backup = Backup(zookeeper.client("backup"), tmp_path / "backup")
    eventlet.sleep(2)
    backup.zk.stop()

    zookeeper.expire(primary.zk)

    assert_succeeded(writing.wait(), b"order", primary, backup)


@placed_fault
def test_each_of_many_concurrent_writes_depends_only_on_its_own_ack(
    zookeeper, primary, backup, on_fsync, monkeypatch
):
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", 5)
    on_fsync["backup"] = lambda file: eventlet.sleep(10 if file.read_bytes() == b"slow" else 0.5)
    slow = eventlet.spawn(primary.master_synchronous_write, b"slow")
    eventlet.sleep(1)
    payloads = [b"order-%d" % number for number in range(10)] * 2

    answers = zookeeper.run(*(partial(primary.master_synchronous_write, payload) for payload in payloads))

    assert_aborted(slow.wait(), "the backup has acknowledged only other jobs in time")
    eventlet.sleep(10)
    for answer, payload in zip(answers, payloads, strict=True):
        assert_succeeded(answer, payload, primary, backup)
    jobs = len({answer["job_id"] for answer in answers})
    assert jobs == len(answers), f"Every write must be a job of its own. 20 writes have made {jobs} jobs."
    assert_disks_agree_in_the_end(slow.wait(), b"slow", primary, backup)


@placed_fault
def test_a_later_write_does_not_bring_an_aborted_copy_back(zookeeper, primary, backup, on_fsync):
    zookeeper.cut(backup.zk)
    answer = primary.master_synchronous_write(b"aborted order")
    zookeeper.heal(backup.zk)
    let_the_backup_finish(backup, answer)
    saved = []
    on_fsync["backup"] = lambda file: saved.append(file.read_bytes())

    for _ in range(2):
        let_the_backup_finish(backup, primary.master_synchronous_write(b"order"))

    assert b"aborted order" not in saved, f"{ON_NO_DISK}. {describe(answer)}, but the backup saved it again."


@placed_fault
def test_a_backup_works_through_a_long_backlog(zookeeper, tmp_path, on_fsync):
    zk = zookeeper.client("backup")
    jobs = zk.transaction()
    jobs.create("/jobs")
    for number in range(300):
        jobs.create(f"/jobs/{number}", b"order")
    jobs.commit()
    send = zk.get_async
    waiting = []

    def count_and_send(*args, **kwargs):
        waiting[:] = [request for request in waiting if not request.ready()]
        assert len(waiting) < 280, "A real client stalls at 280 concurrent requests, so they need a limit."
        waiting.append(send(*args, **kwargs))
        return waiting[-1]

    zk.get_async = count_and_send
    zookeeper.slow(zk, 0.1)

    backup = Backup(zk, tmp_path / "backup")
    eventlet.sleep(100)

    saved = len(list(backup.disk.glob("*")))
    assert saved == 300, f"Jobs without an outcome must not hold up others. The backup saved {saved} of 300."


@placed_fault
@pytest.mark.parametrize("status", ["success", "aborted"])
@pytest.mark.parametrize("event", ["a long wait", "an expiry", "a restart"])
def test_a_backup_keeps_its_copy_until_it_learns_the_outcome(zookeeper, primary, backup, status, event):
    answer = {"job_id": "1", "status": status}
    primary.zk.create("/jobs/1", b"order", makepath=True)
    let_the_backup_finish(backup, answer)
    if event == "an expiry":
        zookeeper.expire(backup.zk)
    elif event == "a restart":
        backup.zk.stop()
        backup = Backup(zookeeper.client("restarted backup"), backup.disk)
    eventlet.sleep(200 if event == "a long wait" else 5)
    assert disks(answer, backup) == {"backup": [b"order"]}, (
        f"{ON_BOTH_DISKS}. /jobs/1 may still succeed, but after {event} the backup has no copy."
    )

    primary.record_outcome("1", status)
    eventlet.sleep(10)

    guarantee, copies = (ON_BOTH_DISKS, [b"order"]) if status == "success" else (ON_NO_DISK, [])
    found = disks(answer, backup)["backup"]
    assert found == copies, f"{guarantee}. {describe(answer)} after {event}, but the backup holds {found}."


@placed_fault
@pytest.mark.parametrize("role", ["primary", "backup"])
def test_a_request_is_repeated_more_than_once(primary, backup, long_timeout, role):
    steps = Steps()
    steps.follow(primary.zk if role == "primary" else backup.zk)
    losses = []

    def lose_five_messages():
        losses.append(steps.place)
        if len(losses) < 5:
            steps.remaining = 1
        raise SessionExpiredError if len(losses) == 2 else ConnectionLoss

    for _ in steps.each(lose_five_messages):
        losses.clear()
        answer = write(primary, backup, b"order")

        assert answer and answer["status"] == "success", (  # noqa: PT018 (one cause, so one message)
            "A request without a reply must be repeated until its time is up. "
            f"The {role} lost five messages {steps.place}, and the answer is {answer}."
        )
        eventlet.sleep(5)


@placed_fault
@pytest.mark.parametrize("ack", ["in time", "late"])
@pytest.mark.parametrize("fault", ["lost a message", "lost its session", "waited 3 s", "waited 30 s"])
@pytest.mark.parametrize("role", ["primary", "backup"])
def test_a_role_survives_a_fault_at_any_step(
    zookeeper, primary, backup, on_fsync, monkeypatch, role, fault, ack
):
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", 1 if ack == "late" else 20)
    monkeypatch.setattr(script, "ZOOKEEPER_TIMEOUT_S", 20)
    on_fsync["backup"] = lambda _: eventlet.sleep(1.5)
    observer = zookeeper.client("observer", timeout=40)
    steps = Steps()
    zk = steps.follow(primary.zk if role == "primary" else backup.zk)
    lasts_s = {"lost a message": 0, "lost its session": 8, "waited 3 s": 3, "waited 30 s": 30}[fault]

    def strike():
        if fault == "lost a message":
            raise ConnectionLoss
        if fault == "lost its session":
            eventlet.spawn(zookeeper.expire, zk)
        else:
            eventlet.sleep(lasts_s)

    for number in steps.each(strike):
        pause = eventlet.spawn(eventlet.sleep, lasts_s + 5)
        answer = write(primary, backup, b"order-%d" % number)
        pause.wait()

        situation = f"The {role} {fault} {steps.place}."
        if ack == "in time" and lasts_s < 20:
            status = answer["status"] if answer else "in doubt"
            assert status == "success", f"A write must outlast a short fault. It is {status}. {situation}"
        assert_all_agree(observer, answer, primary, backup, situation)


@placed_fault
@pytest.mark.parametrize("ack", ["in time", "late"])
@pytest.mark.parametrize("down_s", [0, 8])
@pytest.mark.parametrize("role", ["primary", "backup"])
def test_a_role_may_crash_and_restart_after_any_step(
    zookeeper, tmp_path, on_fsync, monkeypatch, role, down_s, ack
):
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", 4)
    observer = zookeeper.client("observer", timeout=40)
    primary, backup = (SimpleNamespace(disk=tmp_path / name) for name in ("primary", "backup"))
    steps = Steps()
    on_fsync[role] = lambda _: steps.reach("while it saved the payload")
    processes = {}
    answers = []

    def server(name):
        zk = steps.follow(zookeeper.client()) if name == role else zookeeper.client()
        if name == "primary":
            answers.append(write(Primary(zk, primary.disk), backup, b"order-%d" % len(zookeeper.clients)))
        else:
            Backup(zk, backup.disk)
            eventlet.Event().wait()

    def start(name):
        processes[name] = zookeeper.start(server, name)

    def restart_after_the_crash():
        if processes[role].wait() != 0:
            eventlet.sleep(down_s)
            start(role)

    def crash():
        on_fsync.release_files()
        processes[role].crash()

    for _ in steps.each(crash):
        observer.delete("/jobs", recursive=True)
        answers.clear()
        for name in ("primary", "backup"):
            eventlet.sleep(6 if (name, ack) == ("backup", "late") else 1)
            start(name)
            if name == role:
                supervisor = eventlet.spawn(restart_after_the_crash)
        eventlet.sleep(down_s + 8)

        situation = f"The {role} crashed {steps.place}, and restarted {down_s} s later."
        assert any(answers), f"A primary that can reach ZooKeeper must answer. {situation}"
        assert answers[0]["status"] == "success" or ack == "late" or (role == "backup" and down_s), (
            f"{SUCCEEDS}. {describe(answers[0])}. {situation}"
        )
        assert_all_agree(observer, answers[0], primary, backup, situation)
        supervisor.kill()
        processes["backup"].crash()


@placed_fault
def test_a_successful_copy_exists_at_every_step_of_a_restart(
    zookeeper, primary, backup, long_timeout, on_fsync
):
    answer = primary.master_synchronous_write(b"order")
    backup.zk.stop()
    (copy,) = backup.disk.glob(f"*{answer['job_id']}*")
    steps = Steps()
    on_fsync["backup"] = lambda _: steps.reach("while it saved the payload again")

    def look():
        assert copy.exists(), (
            f"{ON_BOTH_DISKS}. {describe(answer)}, but a restarted backup had no copy {steps.place}."
        )

    for number in steps.each(look):
        restarted = Backup(steps.follow(zookeeper.client(f"backup-{number}")), backup.disk)
        eventlet.sleep(3)
        restarted.zk.stop()


@placed_fault
def test_a_restarted_primary_reuses_no_job(zookeeper, primary, backup, long_timeout):
    earlier = primary.master_synchronous_write(b"order-1")
    fresh = runpy.run_path(script.__file__)  # a restart also resets the global variables
    restarted = fresh["Primary"](zookeeper.client("restarted"), primary.disk)

    later = restarted.master_synchronous_write(b"order-2")

    assert_succeeded(later, b"order-2", primary, backup)
    assert_succeeded(earlier, b"order-1", primary, backup)


@placed_fault
def test_job_ids_do_not_collide(primary, monkeypatch):
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", 0.1)

    job_ids = [primary.master_synchronous_write(b"order")["job_id"] for _ in range(3)]

    assert min(map(len, job_ids)) >= 8, (
        f"Every write must be a job of its own, even among thousands. These ids are too short: {job_ids}."
    )


@pytest.mark.zookeeper(seeds=8, limit_s=600)
def test_the_disks_agree_with_every_answer_under_random_faults(zookeeper, tmp_path, second, short_timeout):
    primary = Primary(zookeeper.client("primary", timeout=4 * second), tmp_path / "primary")
    backup = Backup(zookeeper.client("backup", timeout=4 * second), tmp_path / "backup")
    answers = []

    def write_orders(user):
        for number in range(20):
            payload = f"order-{user}{number}".encode()
            if answer := write(primary, backup, payload):  # a write that is in doubt promises nothing
                answers.append((answer, payload))
            eventlet.sleep(random.uniform(0, second / 2))

    with zookeeper.random_faults():
        zookeeper.run(*(partial(write_orders, user) for user in "abc"))

    assert answers, "Some writes must get an answer although there are faults. None of 60 did."
    let_the_backup_finish(backup, *(answer for answer, _ in answers))
    for answer, payload in answers:
        assert_disks_agree_in_the_end(answer, payload, primary, backup)


@placed_fault
def test_the_lectures_functions_store_a_write_on_two_disks(zookeeper, long_timeout, monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    servers = [SimpleNamespace(disk=script.lecture_disk(name)) for name in ("primary", "backup")]

    answer = script.master_synchronous_write("order")

    found = disks(answer, *servers)
    assert (answer["status"], found) == ("success", {"primary": [b"order"], "backup": [b"order"]}), (
        f"{ON_BOTH_DISKS}. {describe(answer)}, and the copies are {found}."
    )


@placed_fault
@pytest.mark.parametrize("ack_timeout_s", [30, 0.5], ids=["ACK in time", "late ACK"])
def test_the_disks_agree_with_the_answer_if_the_lectures_listener_is_the_backup(
    zookeeper, monkeypatch, tmp_path, ack_timeout_s
):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(script, "ACK_TIMEOUT_S", ack_timeout_s)
    monkeypatch.setattr(script, "DISK_DELAY_S", 1)
    zk = zookeeper.client("backup")
    zk.ensure_path(f"{script.LECTURE_ROOT}/jobs")
    zk.ChildrenWatch(f"{script.LECTURE_ROOT}/jobs", script.backup_replication_listener)
    backup = SimpleNamespace(disk=script.lecture_disk("backup"))

    with script.connect(script.LECTURE_ROOT) as session:
        primary = Primary(session, script.lecture_disk("primary"))
        answer = write(primary, backup, b"order")

    eventlet.sleep(5)
    assert answer["status"] == "success" or ack_timeout_s < 1, f"{SUCCEEDS}. {describe(answer)}."
    assert_disks_agree_in_the_end(answer, b"order", primary, backup)
