"""These tests check the fixture's clients and faults, partly with kazoo's own recipes.

They run on the servers that pytest has chosen, and test_plugin.py repeats them on simulated ones.
"""

import os
import threading
import time
from contextlib import nullcontext

import eventlet
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import KazooRetry

pytestmark = pytest.mark.zookeeper(seeds=3)


def test_kazoos_counter_counts_twice_after_a_lost_reply(zookeeper):
    client = zookeeper.client()
    counter = client.Counter("/counter")
    assert counter.value == 0

    zookeeper.lose_reply(client)
    counter += 1

    assert counter.value == 2


def test_a_cut_off_holder_of_kazoos_lock_still_believes_that_it_holds_it(zookeeper):
    holder = zookeeper.client().Lock("/lock")
    rival = zookeeper.client().Lock("/lock")
    holder.acquire()

    zookeeper.cut(holder.client)
    rival.acquire(timeout=60)

    assert (holder.is_acquired, rival.is_acquired) == (True, True)


def test_only_the_reply_for_the_given_path_is_lost(zookeeper):
    client = zookeeper.client()
    zookeeper.lose_reply(client, "/b")
    client.create("/a")
    with pytest.raises(ConnectionLoss):
        client.create("/b")

    client.sync("/")
    assert sorted(client.get_children("/")) == ["a", "b"]


def test_an_expiry_deletes_ephemeral_znodes_after_the_client_was_warned(zookeeper):
    client = zookeeper.client()
    client.create("/mine", ephemeral=True)
    states = []
    client.add_listener(states.append)

    zookeeper.expire(client)

    assert (states, client.exists("/mine")) == (["SUSPENDED", "LOST", "CONNECTED"], None)


def test_a_listener_can_wait_for_a_lock(zookeeper):
    client, lock, states = zookeeper.client(timeout=20), threading.Lock(), []

    def note(state):
        with lock:
            states.append(state)

    client.add_listener(note)
    zookeeper.lose_reply(client)
    with lock, pytest.raises(ConnectionLoss):
        client.create("/a")
    zookeeper.heal(client)

    assert states == ["SUSPENDED", "CONNECTED"]


def test_a_slow_client_is_overtaken(zookeeper):
    slow, fast = zookeeper.client(timeout=20), zookeeper.client()
    zookeeper.slow(slow, 2)

    late, early = zookeeper.run(
        lambda: slow.create("/n", sequence=True), lambda: fast.create("/n", sequence=True)
    )

    assert early < late


def test_random_faults_never_reorder_the_requests_of_a_session(zookeeper):
    client = zookeeper.client()
    with zookeeper.random_faults():
        for number in range(40):
            client.create_async(f"/{number:02}-", sequence=True)
            eventlet.sleep(0.02)
    client.create("/99-", sequence=True)

    names = client.get_children("/")
    assert sorted(names) == sorted(names, key=lambda name: name[3:])


def test_a_programs_own_client_shares_the_root_and_takes_faults(zookeeper):
    class Subclass(KazooClient):
        def mark(self):
            self.create("/mark")

    own = Subclass(os.environ["ZK_HOSTS"], command_retry=KazooRetry(max_tries=3))
    own.start()
    own.mark()
    zookeeper.cut(own)

    assert zookeeper.client().exists("/mark")
    with pytest.raises(KazooTimeoutError):
        own.get_async("/mark").get(timeout=0.2)


@pytest.mark.parametrize("wait", ["event", "sleep"])
def test_the_watches_of_the_default_handler_run_while_the_program_waits(zookeeper, wait):
    own = KazooClient(zookeeper.hosts)
    own.start()
    created = threading.Event()
    own.exists("/new", watch=lambda event: created.set())

    own.create_async("/new")
    for _ in range(300):
        if not created.is_set():
            (created.wait if wait == "event" else time.sleep)(0.1)

    assert created.is_set()


def test_an_exception_that_a_caller_handles_is_no_failure(zookeeper):
    thread = eventlet.spawn(zookeeper.client().get, "/missing")

    with pytest.raises(NoNodeError):
        thread.wait()


@pytest.mark.parametrize(("guard", "expected"), [("lock", "aabb"), ("none", "abab")])
def test_only_a_lock_keeps_sleeping_functions_apart(zookeeper, guard, expected):
    lock = threading.Lock() if guard == "lock" else nullcontext()
    zookeeper.client(command_retry={"max_tries": 3})
    order = []

    def work(name):
        with lock:
            order.append(name)
            time.sleep(0.1)
            order.append(name)

    zookeeper.run(lambda: work("a"), lambda: work("b"))

    assert "".join(order) == expected
