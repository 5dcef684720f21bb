"""The test file of a student's project, for test_plugin.py. Most of these tests are meant to fail."""

import os
import pickle
import random
import subprocess
import sys
import threading
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from time import monotonic

import eventlet
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss
from kazoo.handlers.eventlet import SequentialEventletHandler

import app

pytestmark = pytest.mark.zookeeper(seeds=3)
RUNS = []
NOWHERE = "127.0.0.1:1"  # the fixture ignores the address
CLIENT_AT_IMPORT = KazooClient(NOWHERE)


def typo(*_):
    return misspelled  # noqa: F821


STARTERS = {
    "spawn": lambda zk: eventlet.spawn(typo),
    "spawn_n": lambda zk: eventlet.spawn_n(typo),
    "pool": lambda zk: eventlet.GreenPool().spawn_n(typo),
    "handler": lambda zk: zk.handler.spawn(typo),
    "watch": lambda zk: (zk.exists("/a", watch=typo), zk.create("/a")),
    "DataWatch": lambda zk: (zk.DataWatch("/a", lambda data, stat: stat and typo()), zk.create("/a")),
    "callback": lambda zk: zk.exists_async("/").rawlink(typo),
    "listener": lambda zk: (zk.add_listener(typo), zk.stop()),
}


@pytest.mark.parametrize("place", STARTERS)
def test_typo(zookeeper, place):
    STARTERS[place](zookeeper.client())


def test_typo_in_a_read(zookeeper):
    zookeeper.history().read("a", typo)


def test_own_app(zookeeper):
    assert app.OWNER == "student"


def test_fresh_state(zookeeper, tmp_path):
    RUNS.append(zookeeper.seed)
    (tmp_path / "file").touch(exist_ok=False)
    assert len(RUNS) == 1


def test_third_seed(zookeeper):
    client = zookeeper.client()
    with zookeeper.random_faults():
        for name in set("abcdefgh"):
            client.retry(client.create, f"/{name}", sequence=True)
    assert zookeeper.seed != 3, f"{client.get_children('/')} {monotonic()} {random.random()} {uuid.uuid4()}"


def test_threads_in_a_seed(zookeeper):
    client = zookeeper.client()
    with zookeeper.random_faults(), ThreadPoolExecutor(4) as pool:
        names = list(pool.map(lambda _: client.retry(client.create, "/n", sequence=True), range(20)))
    pytest.fail(f"{names} {monotonic()}")


@pytest.mark.xfail(strict=True)
def test_expected_failure(zookeeper):
    assert zookeeper.seed != 2


@pytest.mark.xfail(raises=KeyError)
def test_unexpected_failure_in_a_later_seed(zookeeper):
    raise KeyError if zookeeper.seed == 1 else ValueError


def test_thread_that_is_not_joined(zookeeper):
    threading.Timer(2, typo).start()


def test_endless_thread(zookeeper):
    threading.Thread(target=threading.Event().wait).start()


def test_reader_without_an_answer(zookeeper):
    def lost():
        raise ConnectionLoss

    history = zookeeper.history()
    history.write("a", 1, lambda: None)
    time.sleep(2)
    history.read("a", lambda: 1)
    history.read("b", lost)
    history.check("eventually convergent")


def test_stale_read(zookeeper):
    client = zookeeper.client("a")
    history = zookeeper.history()
    for value in (b"old", b"new"):
        history.write("a", value, partial(client.set, "/", value))
    history.read("a", lambda: b"old")
    history.check("linearizable")


def test_reads_fail(zookeeper):
    def lost():
        raise ConnectionLoss

    history = zookeeper.history()
    for number in range(10):
        history.write("a", number, lambda: None)
        history.read("a", lost if number else lambda: 0)
    history.check("linearizable")


def test_unchecked_history(zookeeper):
    zookeeper.history().write("a", 1, lambda: None)


def test_no_reply_to_lose(zookeeper):
    zookeeper.lose_reply(zookeeper.client())


def test_deadlock(zookeeper):
    def take_lock():
        zookeeper.client().Lock("/lock").acquire()

    zookeeper.run(take_lock, take_lock)


@pytest.mark.zookeeper(limit_s=3)
def test_endless_loop(zookeeper):
    while True:
        os.sched_yield()


def test_loop_with_a_bare_except(zookeeper):
    while True:
        with suppress(BaseException):
            time.sleep(1)


REFUSED = {
    "process": lambda zk: subprocess.run("true", check=False),
    "command": lambda zk: zk.command(b"ruok"),
    "debugger": lambda zk: breakpoint(),
    "client at import": lambda zk: CLIENT_AT_IMPORT.start(),
}


@pytest.mark.parametrize("call", REFUSED)
def test_caught_refusal(zookeeper, call):
    with suppress(BaseException):
        REFUSED[call](zookeeper.client())


def test_caught_assertion_of_a_green_thread(zookeeper):
    eventlet.spawn(pytest.fail, "in a green thread")
    with suppress(BaseException):
        time.sleep(1)


def test_own_excepthook(zookeeper):
    threading.excepthook = print
    threading.Thread(target=typo).start()


def test_eventlet_client_in_a_thread(zookeeper):
    client = zookeeper.client(handler=SequentialEventletHandler())
    threading.Thread(target=client.create, args=["/a"]).start()


def test_eventlet_client(zookeeper):
    assert not zookeeper.client(handler=SequentialEventletHandler()).create("/a")


def test_listener_restarts_its_client(zookeeper):
    client = zookeeper.client()
    client.add_listener(lambda state: state == "LOST" and client.start())
    zookeeper.expire(client)


def test_slow_listener_ends_the_session(zookeeper):
    client, states = zookeeper.client(), []
    client.add_listener(lambda state: states.append(state) or time.sleep(10 if len(states) == 2 else 0))
    zookeeper.lose_reply(client)
    client.create_async("/a")
    time.sleep(30)
    assert "LOST" in states


@pytest.mark.usefixtures("zookeeper")
class TestCase(unittest.TestCase):
    def test_skip_after_a_typo(self):
        eventlet.spawn(typo)
        time.sleep(1)
        self.skipTest("nothing has happened")


@pytest.fixture(scope="module")
def early_client():
    client = KazooClient(NOWHERE)
    client.start()
    yield client
    client.create("/in-the-last-teardown")
    client.stop()


def test_early_client(early_client, zookeeper):
    assert zookeeper.clients == [early_client]


def test_thread_outlives_its_client(early_client, zookeeper):
    def poll():
        while True:
            early_client.exists("/")

    threading.Thread(target=poll, daemon=True).start()


def test_typo_in_a_teardown(early_client, zookeeper):
    early_client.exists("/in-the-last-teardown", watch=typo)


@pytest.mark.parametrize("client", ["none", "stopped"])
def test_faults_without_a_client(zookeeper, client):
    if client == "stopped":
        zookeeper.client().stop()
    with zookeeper.random_faults():
        time.sleep(1)


def test_faults_with_a_passing_client(zookeeper):
    with zookeeper.random_faults():
        zookeeper.client().stop()


@pytest.mark.parametrize("way", ["skip", "xfail"])
def test_first_seed_gives_up(zookeeper, way):
    if zookeeper.seed == 1:
        getattr(pytest, way)("no conflict in this run")
    assert zookeeper.seed != 3


def test_pickled_time(zookeeper):
    now = datetime.now(UTC)
    assert pickle.loads(pickle.dumps(now)) == now


def test_late_import_of_urllib3(zookeeper):
    import urllib3  # noqa: F401


def test_exit(zookeeper):
    sys.stdout.flush()
    os._exit(0)
