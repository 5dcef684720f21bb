"""Tests of demo_easy_eventual.py. docs/reference/fixture.md explains the fixture ``zookeeper``.

The tests look only at the znode and at each worker's copy. The message of an assertion begins with the
guarantee that is broken if the assertion fails.
"""

import json
import time
from functools import partial

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss, SessionExpiredError

from demo_easy_eventual import CONFIG_PATH, Master, TooManyConflicts, Worker

CONVERGES = "Every connected worker must reach the last configuration"
NOT_LOST = "An update that is reported as done must not be lost"
FIRST = {"chunk_size": 1024}


@pytest.fixture
def zk(zookeeper):
    """A client that has created the first configuration."""
    client = zookeeper.client("observer")
    client.create(CONFIG_PATH, json.dumps(FIRST).encode(), makepath=True)
    return client


def stored_config(zk):
    zk.sync(CONFIG_PATH)  # this client's server may lag
    return json.loads(zk.get(CONFIG_PATH)[0])


def push(master, change):
    """Make an update, and return what the master reports: "done", "failed" or "in doubt"."""
    try:
        master.master_push_update(change)
    except TooManyConflicts:
        return "failed"
    except (ConnectionLoss, SessionExpiredError):
        return "in doubt"
    return "done"


def assert_converges(worker, config, situation):
    __tracebackhide__ = True
    with eventlet.Timeout(30, False):
        while worker.global_app_config != config:
            eventlet.sleep(0.05)
        return
    pytest.fail(f"{CONVERGES}. 30 s after {situation}, it has {worker.global_app_config} and not {config}.")


def assert_stored(zk, expected, situation):
    __tracebackhide__ = True
    stored = stored_config(zk)
    assert stored == expected, f"{NOT_LOST}. After {situation}, the znode has {stored} and not {expected}."


def test_a_worker_follows_every_update(zookeeper, zk):
    worker = Worker(zookeeper.client("worker"))

    for chunk_size in (2048, 512, 1024):
        Master(zk).master_push_update({"chunk_size": chunk_size})

        assert_converges(worker, {"chunk_size": chunk_size}, "an update")


def test_an_update_changes_only_its_own_parameters(zk):
    master = Master(zk)
    master.master_push_update({"reducers": 4})
    master.master_push_update({"chunk_size": 512})

    assert_stored(zk, {"chunk_size": 512, "reducers": 4}, "updates of two different parameters")


def test_concurrent_updates_all_take_effect(zookeeper, zk):
    masters = {name: Master(zookeeper.client(name)) for name in "abcd"}

    for value in (1, 0):
        reports = zookeeper.run(*(partial(push, masters[name], {name: value}) for name in masters))

        assert set(reports) == {"done"}, (
            f"A master must try again when another master has come first. Four masters reported {reports}."
        )
        assert_stored(zk, FIRST | dict.fromkeys(masters, value), "concurrent updates by four masters")


def test_the_later_update_wins_although_its_server_may_lag(zookeeper, zk):
    first, second = Master(zookeeper.client("first")), Master(zk)

    for _ in range(20):
        first.master_push_update({"chunk_size": 512})
        second.master_push_update({"chunk_size": 1024})

        assert_stored(zk, {"chunk_size": 1024}, "one master set 512, and then another master set 1024")


def test_an_update_is_not_applied_twice_after_a_lost_reply(zookeeper, zk):
    zookeeper.lose_reply(zk)

    push(Master(zk), {"chunk_size": 512})

    zk.retry(zk.sync, CONFIG_PATH)
    writes = zk.exists(CONFIG_PATH).version
    assert writes == 1, (
        "An update must take effect at most once, because a repetition could undo a later update. "
        f"After a lost reply, the znode was written {writes} times."
    )


def test_an_update_whose_request_is_lost_is_not_reported_as_done(zookeeper, zk):
    master = Master(zookeeper.client("master"))

    def lose_this_request(*_, **__):
        del master.zk.set_async  # later requests arrive
        zk.set(CONFIG_PATH, b'{"mappers": 2}')  # meanwhile, another master changes the znode
        raise ConnectionLoss

    master.zk.set_async = lose_this_request

    report = push(master, {"reducers": 4})

    stored = stored_config(zk)
    assert report != "done" or "reducers" in stored, (
        f"{NOT_LOST}. The set of reducers never reached ZooKeeper, but the master reported it as done. "
        f"The znode has {stored}."
    )


@pytest.mark.zookeeper(seeds=2, simulated=True)  # it needs exact timing
def test_a_master_that_always_comes_second_reports_it(zookeeper, zk):
    master = Master(zookeeper.client("master"))
    zookeeper.slow(master.zk, 0.2)

    def keep_writing():
        while True:  # this ends with the test
            zk.set(CONFIG_PATH, b"{}")
            eventlet.sleep(0.1)

    eventlet.spawn(keep_writing)
    report = "nothing for 60 s"
    with eventlet.Timeout(60, False):
        report = push(master, {"reducers": 4})

    assert report == "failed", (
        f"A master whose every set meets a newer update must give up and say so. It reported: {report}."
    )


@pytest.mark.zookeeper(seeds=3)
def test_a_worker_and_a_master_may_start_before_the_znode_exists(zookeeper):
    worker = Worker(zookeeper.client("worker"))

    Master(zookeeper.client("master")).master_push_update({"reducers": 4})

    assert_converges(worker, {"reducers": 4}, "the first update")


@pytest.mark.zookeeper(seeds=3)
def test_a_restarted_master_keeps_the_existing_configuration(zookeeper, zk):
    Master(zk).master_push_update({"reducers": 4})

    Master(zookeeper.client("restarted")).master_push_update({"mappers": 2})

    assert_stored(zk, FIRST | {"reducers": 4, "mappers": 2}, "an update by a restarted master")


@pytest.mark.zookeeper(seeds=3)
def test_a_restarted_worker_gets_the_existing_configuration(zookeeper, zk):
    zk.set(CONFIG_PATH, b'{"reducers": 4}')

    worker = Worker(zookeeper.client("restarted"))

    assert_converges(worker, {"reducers": 4}, "its restart")


@pytest.mark.zookeeper(seeds=2, simulated=True)  # these servers use the clock of the test
def test_a_worker_follows_an_update_after_the_clock_was_set_back(zookeeper, zk, monkeypatch):
    worker = Worker(zookeeper.client("worker"))
    monkeypatch.setattr(time, "time", lambda: 1000.0)

    zk.set(CONFIG_PATH, b'{"chunk_size": 512}')

    assert_converges(worker, {"chunk_size": 512}, "an update with an earlier timestamp")


def test_a_worker_catches_up_after_its_session_has_expired(zookeeper, zk):
    worker = Worker(zookeeper.client("worker"))
    zookeeper.cut(worker.zk)
    zk.set(CONFIG_PATH, b'{"reducers": 2}')
    zk.set(CONFIG_PATH, b'{"reducers": 4}')

    zookeeper.expire(worker.zk)

    assert_converges(worker, {"reducers": 4}, "it reconnected with a new session")


@pytest.mark.zookeeper(seeds=3)
@pytest.mark.parametrize("invalid", [None, b"", b"\xff", b"[1]", b"dict(chunk_size=1)"])
def test_a_worker_skips_an_invalid_or_missing_configuration(zookeeper, zk, invalid):
    worker = Worker(zookeeper.client("worker"))
    zk.delete(CONFIG_PATH)
    if invalid is not None:
        zk.create(CONFIG_PATH, invalid)
    eventlet.sleep(0.3)
    assert worker.global_app_config == FIRST, (
        "A worker must keep its last valid configuration. "
        f"After the znode's data became {invalid!r}, it has {worker.global_app_config} and not {FIRST}."
    )

    zk.delete(CONFIG_PATH, recursive=True)
    zk.create(CONFIG_PATH, b'{"chunk_size": 512}')
    assert_converges(worker, {"chunk_size": 512}, f"valid data replaced {invalid!r}")


def test_every_confirmed_update_reaches_every_worker_under_random_faults(zookeeper, zk):
    workers = [Worker(zookeeper.client(f"worker-{i}")) for i in (1, 2, 3)]
    masters = {name: Master(zookeeper.client(name)) for name in ("master-a", "master-b")}
    confirmed = {}

    def push_updates(name):
        for number in range(8):
            change = {f"{name}-{number}": number}
            if push(masters[name], change) == "done":
                confirmed.update(change)
            eventlet.sleep(0.05)

    with zookeeper.random_faults():
        zookeeper.run(*(partial(push_updates, name) for name in masters))

    config = stored_config(zk)
    lost = dict(confirmed.items() - config.items())
    assert confirmed, "Some updates must succeed although there are faults. None of 16 did."
    assert not lost, f"{NOT_LOST}. After random faults, the znode lacks {lost}."
    for worker in workers:
        assert_converges(worker, config, "the last fault")
