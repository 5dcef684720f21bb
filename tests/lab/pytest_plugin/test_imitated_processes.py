"""These tests check that an imitated process does not hide a mistake that a real process would show."""
# ruff: noqa: T201 (the tests read the output)

import logging
import os
import queue
import time

import pytest
from kazoo.client import KazooClient

pytestmark = pytest.mark.zookeeper(seeds=1, simulated=True)


def watch_own_znode(path):
    client = KazooClient(timeout=4)
    client.start()
    client.get(client.create(path, ephemeral=True), watch=lambda event: print(event.type))
    time.sleep(100)


def pause_beyond_the_session(processes):
    for process in processes:
        process.pause()
    time.sleep(6)
    for process in processes:
        process.resume()
    time.sleep(2)


def test_a_paused_process_seldom_hears_that_its_own_znode_was_deleted(zookeeper):
    leaders = [zookeeper.start(watch_own_znode, f"/{number}") for number in range(60)]
    time.sleep(2)

    pause_beyond_the_session(leaders)

    assert 0 < sum("DELETED" in leader.output for leader in leaders) < len(leaders) / 2


def test_another_session_always_hears_that_a_paused_process_has_lost_its_znode(zookeeper):
    leaders = [zookeeper.start(watch_own_znode, f"/{number}") for number in range(10)]
    time.sleep(2)
    observer = zookeeper.client()
    events = []
    for name in observer.get_children("/"):
        observer.get(name, watch=events.append)

    pause_beyond_the_session(leaders)

    assert [event.type for event in events] == ["DELETED"] * len(leaders)


def test_a_process_keeps_the_variables_of_its_start(zookeeper, monkeypatch):
    processes = []
    for name in "abc":
        monkeypatch.setenv("POD_NAME", name)
        processes.append(zookeeper.start(lambda: print(os.getenv("POD_NAME"))))
    time.sleep(1)

    assert [process.output for process in processes] == ["a\n", "b\n", "c\n"]


def test_a_process_sees_a_dictionary_that_replaces_the_variables(zookeeper, monkeypatch):
    monkeypatch.setattr(os, "environ", {**os.environ, "POD_NAME": "a"})

    process = zookeeper.start(lambda: print(os.environ["POD_NAME"]))

    assert (process.wait(), process.output) == (0, "a\n")


@pytest.mark.skipif(os.name != "posix", reason="Windows has no setsid")
def test_each_process_may_call_setsid(zookeeper):
    assert [zookeeper.start(os.setsid).wait() for _ in range(2)] == [0, 0]


def test_a_logger_that_a_process_has_disabled_stays_disabled(zookeeper):
    def main():
        logger.disabled = True
        print(logging.getLogger("noisy").disabled)

    logger = logging.getLogger("noisy")

    process = zookeeper.start(main)

    assert (process.wait(), process.output) == (0, "True\n")


def test_a_negative_sleep_is_an_error(zookeeper):
    with pytest.raises(ValueError, match="non-negative"):
        time.sleep(-0.1)


def test_a_watch_cannot_stop_its_own_client(zookeeper):
    def stop(_):
        try:
            client.stop()
        except RuntimeError as error:
            errors.put(str(error))

    errors = queue.Queue()
    client = KazooClient()
    client.start()
    client.exists("/quit", watch=stop)

    zookeeper.client().create("/quit")

    assert errors.get() == "cannot join current thread"
