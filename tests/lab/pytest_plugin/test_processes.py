"""These tests check what a test can do with the processes of ``zookeeper.start``.

They run on the servers that pytest has chosen, and test_plugin.py repeats them on simulated ones.
"""
# ruff: noqa: T201 (the tests read the output)

import gc
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import eventlet
import pytest
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler

pytestmark = pytest.mark.zookeeper(seeds=3)


def connect(**options):
    client = KazooClient(**{"timeout": 4, **options})
    client.start(60)
    return client


def wait_until(condition):
    while not condition():
        time.sleep(0.02)


def children(client):
    client.sync("/")
    return sorted(client.get_children("/"))


def tick(name):
    while True:
        print(name)
        eventlet.sleep(0.01)


def tick_everywhere():
    """Print from every kind of thread, and from a watch of /x."""
    threading.Thread(target=tick, args=["thread"]).start()
    ThreadPoolExecutor().submit(tick, "executor")
    eventlet.spawn(tick, "spawn")
    eventlet.spawn_n(tick, "spawn_n")
    client = connect(timeout=20)
    client.DataWatch("/x", lambda data, _: print("watch", data))
    try:
        tick("main")
    finally:
        print("finally")


def two_steps():
    client = connect(timeout=20)
    client.create("/other")
    client.create("/step-1")
    client.create("/step-2")


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_nothing_of_a_stopped_process_runs(zookeeper, fault):
    process = zookeeper.start(tick_everywhere)
    wait_until(lambda: "main" in process.output)

    getattr(process, fault)()
    printed = process.output
    zookeeper.client().create("/x", b"new")
    gc.collect()
    time.sleep(0.3)

    assert process.output == printed


def test_every_thread_continues_after_a_pause(zookeeper):
    process = zookeeper.start(tick_everywhere)
    wait_until(lambda: "main" in process.output)
    process.pause()
    printed = process.output
    zookeeper.client().create("/x", b"new")

    process.resume()
    wait_until(lambda: "new" in process.output)
    time.sleep(0.1)

    lines = set(process.output.removeprefix(printed).splitlines())
    assert lines == {"main", "thread", "executor", "spawn", "spawn_n", "watch b'new'"}


def test_a_crash_after_a_write_falls_between_two_steps(zookeeper):
    process = zookeeper.start(two_steps)
    process.crash(after_write="/step")

    assert (process.wait(), children(zookeeper.client())) == (-9, ["other", "step-1"])


def test_a_pause_after_a_write_falls_between_two_steps(zookeeper):
    observer = zookeeper.client()
    process = zookeeper.start(two_steps)
    process.pause(after_write="/step")
    wait_until(lambda: observer.exists("/step-1"))
    time.sleep(0.5)
    during = children(observer)

    process.resume()

    assert (during, process.wait(), children(observer)[-1]) == (["other", "step-1"], 0, "step-2")


def test_a_refused_write_is_no_write(zookeeper):
    def program():
        client = connect()
        transaction = client.transaction()
        transaction.delete("/step-0")
        transaction.commit()
        client.create("/step-1")

    process = zookeeper.start(program)
    process.crash(after_write="/step")

    assert (process.wait(), children(zookeeper.client())) == (-9, ["step-1"])


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_neither_heal_nor_random_faults_lets_a_session_live_on(zookeeper, fault):
    def member():
        connect().create("/member", ephemeral=True)
        tick("alive")

    observer = zookeeper.client(timeout=20)
    process = zookeeper.start(member)
    wait_until(lambda: process.output)
    getattr(process, fault)()
    printed = process.output

    with zookeeper.random_faults():
        time.sleep(0.5)
    zookeeper.heal(process.clients[0])
    wait_until(lambda: not observer.exists("/member"))

    assert process.output == printed


def test_a_resumed_process_learns_that_its_session_has_expired(zookeeper):
    def member():
        client = connect()
        client.create("/member", ephemeral=True)
        client.add_listener(print)
        print("ready")
        threading.Event().wait()

    observer = zookeeper.client(timeout=20)
    process = zookeeper.start(member)
    wait_until(lambda: process.output)
    process.pause()
    wait_until(lambda: not observer.exists("/member"))

    process.resume()
    wait_until(lambda: process.output.endswith("\nCONNECTED\n"))

    states = [line for line in process.output.splitlines() if line.isupper()]  # kazoo logs warnings too
    assert states == ["SUSPENDED", "LOST", "CONNECTED"]


def test_a_test_can_disturb_the_client_of_a_process(zookeeper):
    def member():
        connect().add_listener(print)
        print("ready")
        threading.Event().wait()

    process = zookeeper.start(member)
    wait_until(lambda: process.output)

    zookeeper.expire(*process.clients)

    assert "LOST" in process.output


def test_a_blocking_sleep_stops_only_its_own_process(zookeeper):
    def sleeper():
        connect(handler=SequentialEventletHandler(), timeout=20)
        eventlet.spawn_after(0.1, print, "timer")
        print("sleeps")
        time.sleep(1)
        print("wakes")

    other = zookeeper.start(tick, "other")
    process = zookeeper.start(sleeper)
    wait_until(lambda: process.output)
    ticks = other.output
    process.wait()

    assert (process.output.split()[:2], other.output != ticks) == (["sleeps", "wakes"], True)


def test_a_function_receives_its_arguments_unchanged(zookeeper):
    results = []

    assert (zookeeper.start(results.append, results).wait(), results[0] is results) == (0, True)
