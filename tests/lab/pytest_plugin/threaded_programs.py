"""Small kazoo programs with a definite result, for test_threaded_programs.py. They know nothing of pytest.

``python threaded_programs.py HOSTS`` runs each in a process of its own, with real threads, and prints how
they have ended.
"""

import json
import logging
import os
import queue
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import urllib.request
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from functools import partial
from threading import Lock, Thread
from time import sleep

from kazoo.client import KazooClient
from kazoo.recipe.cache import TreeCache

PATIENCE_S = 60  # for what must happen, even on a busy machine
HANG_S = 2  # for what can never happen
ENDINGS = {}  # for each program, "ok", "hangs", or the name of its exception
NEED_REAL_SERVERS = set()
LOCK_AT_IMPORT = Lock()
EXECUTOR_AT_IMPORT = ThreadPoolExecutor(2)


def ends(ending, *, simulated=True):
    def register(program):
        ENDINGS[program.__name__] = ending
        if not simulated:
            NEED_REAL_SERVERS.add(program.__name__)
        return program

    return register


def connect(hosts, *listeners, **options):
    zk = KazooClient(hosts, timeout=30, **options)
    for listener in listeners:
        zk.add_listener(partial(listener, zk))
    zk.start(PATIENCE_S)
    return zk


def in_threads(*functions):
    threads = [Thread(target=function) for function in functions]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def typo(*_):
    return misspelled  # noqa: F821


def count_under(hosts, new_guard):
    zk = connect(hosts)
    zk.create("/n", b"0")

    def work():
        for _ in range(3):
            with new_guard(zk):
                zk.set("/n", b"%d" % (int(zk.get("/n")[0]) + 1))

    in_threads(work, work)
    assert zk.get("/n")[0] == b"6"


# -- correct programs --


@ends("ok")
def every_kind_of_lock_excludes(hosts):
    locks = [Lock(), threading.RLock(), threading.Condition(), threading.BoundedSemaphore(), LOCK_AT_IMPORT]
    for lock in locks:
        count_under(hosts, lambda _, lock=lock: lock)
        connect(hosts).delete("/n")


@ends("ok")
def kazoos_lock_excludes(hosts):
    count_under(hosts, lambda zk: zk.Lock("/lock"))


@ends("ok")
def every_wait_times_out(hosts):
    connect(hosts)
    held = Lock()
    held.acquire()
    waiting = Thread(target=held.acquire, daemon=True)
    waiting.start()
    waiting.join(0.05)
    assert waiting.is_alive()
    assert not held.acquire(timeout=0.05)
    assert not threading.Event().wait(0.05)
    with threading.Condition() as _, suppress(queue.Empty):
        raise AssertionError(queue.Queue().get(timeout=0.05))
    with suppress(TimeoutError):
        raise AssertionError(EXECUTOR_AT_IMPORT.submit(sleep, 3).result(0.05))


@ends("ok")
def a_watch_fills_every_kind_of_queue(hosts):
    zk = connect(hosts)
    for kind in (queue.Queue[object], queue.SimpleQueue, queue.LifoQueue, queue.PriorityQueue):
        events = kind()
        zk.exists("/a", watch=events.put)
        zk.create_async("/a")
        assert events.get(timeout=PATIENCE_S).type == "CREATED"
        zk.delete("/a")


@ends("ok")
def each_thread_has_its_own_data_and_identity(hosts):
    zk, own, both, seen = connect(hosts), threading.local(), threading.Barrier(2), {}

    def work(number):
        own.number = number
        both.wait()
        zk.exists("/")
        seen[number] = own.number, threading.get_ident(), threading.current_thread().ident
        both.wait()

    in_threads(partial(work, 1), partial(work, 2))
    assert (seen[1][0], seen[2][0], hasattr(own, "number")) == (1, 2, False)
    assert seen[1][1] == seen[1][2] != seen[2][1]
    assert threading.current_thread() is threading.main_thread()


@ends("ok")
def timers_fire_unless_they_are_cancelled(hosts):
    zk = connect(hosts)
    kept, cancelled = threading.Timer(0.05, zk.create, ["/a"]), threading.Timer(PATIENCE_S, zk.create, ["/b"])
    for timer in (kept, cancelled):
        timer.start()
    cancelled.cancel()
    in_threads(kept.join, cancelled.join)
    assert zk.get_children("/") == ["a"]


@ends("ok")
def executors_deliver_results_and_exceptions(hosts):
    zk = connect(hosts)
    with ThreadPoolExecutor(3) as pool:
        nested = pool.map(lambda _: EXECUTOR_AT_IMPORT.submit(zk.create, "/same"), range(4))
        errors = [future.exception() for future in as_completed(list(nested))]
    assert errors.count(None) == 1


@ends("ok")
def a_thread_runs_before_the_first_client(hosts):
    done = threading.Event()
    Thread(target=done.set).start()
    time.sleep(0.01)
    assert done.wait(PATIENCE_S)


@ends("ok")
def a_thread_may_call_exit(hosts):
    in_threads(sys.exit)


@ends("ok")
def hundreds_of_threads_share_a_client(hosts):
    zk, everyone, answers = connect(hosts), threading.Barrier(400), []
    in_threads(*[lambda: answers.append((everyone.wait(), zk.exists("/")))] * 400)
    assert len(answers) == 400


@ends("ok")
def a_listener_may_wait_and_holds_up_its_client(hosts):
    order = []

    def listen(_, state):
        sleep(0.1)
        order.append(state)

    zk = connect(hosts, listen)
    zk.exists("/")
    order.append("reply")
    zk.stop()
    assert order == ["CONNECTED", "reply", "LOST"]


@ends("ok")
def a_listener_may_hand_its_work_to_a_thread(hosts):
    done = threading.Event()
    connect(hosts, lambda zk, _: zk.handler.spawn(lambda: (zk.create("/me"), done.set())) and None)
    assert done.wait(PATIENCE_S)


@ends("ok")
def a_listener_without_a_session_gets_an_error(hosts):
    errors = []

    def listen(zk, state):
        if state == "LOST":
            errors.append(zk.exists_async("/").exception)

    connect(hosts, listen).stop()
    assert [type(error).__name__ for error in errors] == ["ConnectionClosedError"]


@ends("ok", simulated=False)
def a_flask_server_runs_in_a_thread(hosts):
    from flask import Flask
    from werkzeug.serving import make_server

    zk, application = connect(hosts), Flask("store")
    zk.create("/a", b"stored")
    application.get("/")(lambda: zk.get("/a")[0])
    server = make_server("127.0.0.1", 0, application, threaded=True)
    Thread(target=server.serve_forever, daemon=True).start()
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://127.0.0.1:{server.port}/", timeout=PATIENCE_S) as reply:
        assert reply.read() == b"stored"
    server.shutdown()


@ends("ok", simulated=False)
def watches_run_while_a_subprocess_does(hosts):
    zk = connect(hosts)
    with subprocess.Popen(["head", "-1"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        zk.exists("/a", watch=lambda _: os.write(child.stdin.fileno(), b"seen\n"))
        zk.create_async("/a")
        assert child.stdout.read() == b"seen\n"
    assert subprocess.run(["echo", "a"], capture_output=True, text=True, check=True).stdout == "a\n"


# -- faulty programs --


@ends("AssertionError")
def an_update_is_lost_without_a_lock(hosts):
    zk, both = connect(hosts), threading.Barrier(2)
    zk.create("/n", b"0")

    def work():
        number = int(zk.get("/n")[0])
        both.wait()
        zk.set("/n", b"%d" % (number + 1))

    in_threads(work, work)
    assert zk.get("/n")[0] == b"2"


@ends("hangs")
def a_watch_and_an_rlock_deadlock(hosts):
    zk, lock, seen = connect(hosts), threading.RLock(), threading.Event()
    with lock:
        zk.exists("/a", watch=lambda _: (lock.acquire(), seen.set()))
        zk.create("/a")
        seen.wait()


@ends("hangs")
def a_bare_except_hides_a_deadlock(hosts):
    connect(hosts).Lock("/lock").acquire()
    with suppress(BaseException):
        connect(hosts).Lock("/lock").acquire()


@ends("hangs")
def a_listener_waits_for_its_own_client(hosts):
    def register(zk, _):
        with suppress(Exception):
            zk.create("/me", ephemeral=True)

    connect(hosts, register).exists("/me")


@ends("hangs")
def an_eventlet_client_cannot_set_a_threading_event(hosts):
    from kazoo.handlers.eventlet import SequentialEventletHandler

    zk, seen = connect(hosts, handler=SequentialEventletHandler()), threading.Event()
    zk.exists("/a", watch=lambda _: seen.set())
    zk.create_async("/a")
    seen.wait()


def wait_for_the_error(hosts, start):
    """Call ``start(zk, function)``, and return soon after the function has raised its exception."""
    called = threading.Event()
    zk = connect(hosts, logger=logging.getLogger("own"))
    start(zk, lambda *_: (called.set(), typo()))
    called.wait()
    sleep(0.05)


def with_a_tree_cache(zk, function):
    cache = TreeCache(zk, "/tree")
    cache.listen(function)
    cache.start()


STARTERS = {
    "thread": lambda zk, function: Thread(target=function).start(),
    "timer": lambda zk, function: threading.Timer(0.01, function).start(),
    "handler": lambda zk, function: zk.handler.spawn(function),
    "watch": lambda zk, function: (zk.exists("/a", watch=function), zk.create("/a")),
    "callback": lambda zk, function: zk.exists_async("/").rawlink(function),
    "future": lambda zk, function: EXECUTOR_AT_IMPORT.submit(zk.sync, "/").add_done_callback(function),
    "listener": lambda zk, function: (zk.add_listener(function), zk.stop()),
    "tree_cache": with_a_tree_cache,
}
for _place, _start in STARTERS.items():
    globals()[f"a_typo_in_a_{_place}"] = partial(wait_for_the_error, start=_start)
    ENDINGS[f"a_typo_in_a_{_place}"] = "NameError"


# -- the reference --


def run_and_exit(name, hosts, errors):
    """Run a program in this process. Python and kazoo print its errors, and a signal ends it if it hangs."""
    os.dup2(errors.fileno(), 2)
    logging.basicConfig()
    signal.alarm(HANG_S if ENDINGS[name] == "hangs" else 2 * PATIENCE_S)
    try:
        globals()[name](hosts)
        while ENDINGS[name] == "NameError" and b"NameError" not in os.pread(2, 100_000, 0):
            sleep(0.05)  # another thread is still printing, and the alarm bounds this
    except Exception:  # noqa: BLE001 (it is the program's ending)
        traceback.print_exc()
    os._exit(0)


def main(hosts):
    """Run all programs at once, each below the existing znode that has its name."""
    children, endings = {}, {}
    for name in ENDINGS:
        errors = tempfile.TemporaryFile()  # noqa: SIM115 (it lasts until this process ends)
        if (child := os.fork()) == 0:
            run_and_exit(name, f"{hosts}/{name}", errors)
        children[name] = child, errors
    for name, (child, errors) in children.items():
        has_hung = os.WIFSIGNALED(os.waitpid(child, 0)[1])
        printed = os.pread(errors.fileno(), 100_000, 0).decode()
        raised = [error for error in ("NameError", "AssertionError", "Traceback") if error in printed]
        endings[name] = "hangs" if has_hung else next(iter(raised), "ok")
    json.dump(endings, sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])
