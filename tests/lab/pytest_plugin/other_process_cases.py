"""Tests that work with processes of the operating system, for test_other_processes.py.

All pass without our plugin, with a fixture ``zookeeper`` that only has the attribute ``hosts``.
"""

import asyncio
import fcntl
import io
import multiprocessing
import multiprocessing.pool
import os
import pickle
import select
import selectors
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path
from subprocess import PIPE

import pytest
from kazoo.client import KazooClient

FORK = multiprocessing.get_context("fork")
UNTIL_GO = "for _ in $(seq 600); do [ -e go ] && exit 3; sleep 0.05; done"


@pytest.fixture(autouse=True)
def in_own_folder(zookeeper, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def connect(hosts):
    client = KazooClient(hosts, timeout=30)
    client.start(60)
    return client


def forked(function, *arguments):
    child = FORK.Process(target=function, args=arguments)
    child.start()
    return child


def status_of(child):
    child.join()
    return child.exitcode


def result_of(wait, *, released_by):
    """Call ``wait`` in a thread. It must neither end nor stop this thread before the other call."""
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(wait)
        time.sleep(0.1)
        assert not waiting.done(), waiting.result()
        released_by()
    return waiting.result()


def go():
    Path("go").touch()


# -- commands --


def test_a_timeout_can_be_caught():
    with pytest.raises(subprocess.TimeoutExpired):
        subprocess.run(["sleep", "60"], timeout=0.1, capture_output=True, check=False)


def test_a_failed_command_can_be_caught():
    with pytest.raises(subprocess.CalledProcessError):
        subprocess.check_output(["false"])


def test_output_has_the_given_encoding():
    assert subprocess.check_output(["printf", r"\351"], encoding="latin-1") == "é"


def test_a_thread_reads_while_another_fills_the_pipe():
    text = "line\n" * 100_000
    with subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE, text=True) as cat:
        assert (
            result_of(cat.stdout.read, released_by=lambda: (cat.stdin.write(text), cat.stdin.close())) == text
        )


def test_closing_the_output_waits_for_its_reader():
    with ThreadPoolExecutor() as pool, subprocess.Popen(UNTIL_GO, shell=True, stdout=PIPE) as command:
        output = pool.submit(command.stdout.read)
        time.sleep(0.5)
        go()
    assert output.result() == b""


def test_two_pickles_arrive_together():
    with subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE) as cat:
        cat.stdin.write(pickle.dumps(1) + pickle.dumps(2))
        cat.stdin.flush()
        assert [pickle.load(cat.stdout), pickle.load(cat.stdout)] == [1, 2]


def test_a_worker_starts_its_own_session():
    with FORK.Pool(1) as pool:
        pool.apply(os.setsid)
        assert pool.apply(os.getsid, [0]) != os.getsid(0)


def test_os_system_ignores_a_mock_of_popen(monkeypatch):
    monkeypatch.setattr(subprocess, "Popen", None)
    assert os.system("true") == 0


def test_pipes_are_instances_of_the_usual_classes():
    with subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE, text=True) as cat:
        assert isinstance(cat.stdout, io.TextIOWrapper)
        assert isinstance(cat.stdout.buffer, io.BufferedReader)
        assert isinstance(cat.stdin.buffer, io.BufferedWriter)


def test_a_watch_fires_during_a_command(zookeeper):
    client = connect(zookeeper.hosts)
    path = client.create("/watched-", ephemeral=True, sequence=True)
    client.exists(path, watch=lambda _: go())
    client.delete_async(path)
    assert subprocess.call(UNTIL_GO, shell=True) == 3


def test_asyncio_runs_a_command():
    async def echo():
        command = await asyncio.create_subprocess_exec("echo", "a", stdout=PIPE)
        return await command.communicate()

    assert asyncio.run(echo()) == (b"a\n", None)


def test_os_system_passes_on_putenv():
    os.putenv("WANTED_STATUS", "5")
    assert os.system("exit $WANTED_STATUS") == 5 << 8


# -- waits that must not stop other threads --


def test_os_system():
    assert result_of(lambda: os.system(UNTIL_GO), released_by=go) == 3 << 8


@pytest.mark.parametrize(
    "wait",
    [lambda _: os.wait(), lambda _: os.wait3(0), lambda pid: os.wait4(pid, options=0)],
    ids=["wait", "wait3", "wait4"],
)
def test_waiting_for_a_child(wait):
    pid = os.posix_spawn("/bin/sh", ["sh", "-c", UNTIL_GO], os.environ)
    assert result_of(lambda: wait(pid), released_by=go)[:2] == (pid, 3 << 8)


@pytest.mark.parametrize("name", ["flock", "lockf"])
def test_file_locks(name):
    def lock():
        getattr(fcntl, name)(os.open("lock", os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX)

    is_held = FORK.Event()
    holder = forked(lambda: (lock(), is_held.set(), time.sleep(60)))
    is_held.wait()
    assert result_of(lock, released_by=holder.kill) is None


def test_an_opened_pipe():
    reading, writing = os.pipe()
    with open(reading, encoding="utf-8") as file:  # noqa: PTH123 (it is a descriptor)
        assert result_of(file.readline, released_by=lambda: os.write(writing, b"a\n")) == "a\n"


def test_a_named_pipe():
    pipe = Path("pipe")
    os.mkfifo(pipe)
    assert result_of(pipe.read_bytes, released_by=lambda: pipe.write_bytes(b"a")) == b"a"


def test_a_poll_times_out():
    assert select.poll().poll(1) == []


@pytest.mark.parametrize("name", ["PollSelector", *["EpollSelector"] * (sys.platform == "linux")])
def test_selectors(name):
    ours, theirs = socket.socketpair()
    with getattr(selectors, name)() as selector:
        key = selector.register(ours, selectors.EVENT_READ)
        assert result_of(selector.select, released_by=theirs.close) == [(key, selectors.EVENT_READ)]


def test_a_recursive_lock_of_multiprocessing():
    lock = FORK.RLock()
    lock.acquire()
    assert result_of(lock.acquire, released_by=lock.release)


# -- multiprocessing --


@pytest.mark.parametrize("method", ["fork", "spawn", "forkserver"])
def test_an_executor_calls_a_system_function(method):
    with ProcessPoolExecutor(1, multiprocessing.get_context(method)) as pool:
        assert pool.submit(os.system, "exit 1").result() == 1 << 8


@pytest.mark.parametrize("kind", [FORK.Pool, multiprocessing.pool.ThreadPool], ids=["processes", "threads"])
def test_pools(kind):
    with kind(2) as pool:
        assert pool.map(abs, [-1, -2]) == [1, 2]


@pytest.mark.parametrize("method", ["fork", "spawn"])
def test_a_manager(method):
    with multiprocessing.get_context(method).Manager() as manager, manager.Lock():
        assert manager.dict(a=1)["a"] == 1


def test_two_queues():
    questions = FORK.Queue()
    answers = FORK.Queue()
    forked(lambda: answers.put(questions.get()))
    questions.put(1)
    assert answers.get() == 1


def test_a_pipe_can_be_passed_to_a_worker():
    ours, theirs = FORK.Pipe()
    with FORK.Pool(1) as pool:
        assert result_of(ours.recv, released_by=lambda: pool.apply(theirs.send, [1])) == 1


def test_a_child_inherits_no_timer():
    timer = threading.Timer(0.2, lambda: Path(str(os.getpid())).touch())
    timer.start()
    forked(time.sleep, 0.4).join()
    timer.join()
    assert [file.name for file in Path().iterdir()] == [str(os.getpid())]


def test_a_child_wakes_no_thread_of_its_parent():
    event = threading.Event()
    threading.Thread(target=lambda: event.wait() and go(), daemon=True).start()
    assert status_of(forked(lambda: (event.set(), time.sleep(0.1)))) == 0
    assert not Path("go").exists()


def test_a_child_joins_its_own_threads():
    assert status_of(forked(lambda: threading.Timer(0.1, go).start())) == 0
    assert Path("go").exists()


def test_a_child_handles_a_signal():
    def serve():
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(7))
        is_ready.set()
        for _ in range(600):
            time.sleep(0.1)

    is_ready = FORK.Event()
    child = forked(serve)
    is_ready.wait()
    child.terminate()
    assert status_of(child) == 7


def test_children_have_their_own_clients(zookeeper):
    client = connect(zookeeper.hosts)
    path = client.create("/counted-", ephemeral=True, sequence=True)
    children = [forked(lambda: connect(zookeeper.hosts).set(path, b"")) for _ in range(3)]
    assert list(map(status_of, children)) == [0, 0, 0]
    client.sync(path)
    assert client.exists(path).version == 3
