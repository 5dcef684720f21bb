"""This module lets eventlet turn a program's threads into green threads, before the program is imported.

It then repairs the places where eventlet's versions differ from the standard library's.
"""
# ruff: noqa: SLF001 (eventlet patches the private names of threading too)

import os
import queue
import select
import selectors
import threading
import time
from asyncio import events
from collections.abc import Callable
from concurrent.futures import thread as executors
from contextlib import suppress
from typing import Any

import eventlet
from eventlet import hubs, patcher
from eventlet.green import thread as green_thread


def patch_threads(is_simulated: bool, sleep: Callable[[float], None]) -> None:
    """Make ``threading`` green. With real servers, also make sockets and the waits for processes green.

    Args:
        is_simulated: Whether the process runs in virtual time.
        sleep: Sleeps within a system call of which eventlet has no green version.
    """
    is_real = not is_simulated
    has_poll = hasattr(select, "poll")  # Windows lacks it
    if is_real:  # an event loop with epoll or kqueue would not survive a fork
        hubs.use_hub("poll" if has_poll else "selects")
        if has_poll:  # eventlet rounds the timeout down, and so spins for the last millisecond of each timer
            hub = hubs.get_hub()
            hub.do_poll = lambda seconds: hub.poll.poll(seconds * 1000)
    queues = {name: getattr(queue, name) for name in ("Queue", "LifoQueue", "PriorityQueue")}
    patcher._green_existing_locks = lambda _: None  # it is slow, and the program has no older locks
    old_selectors = dict(vars(selectors))
    eventlet.monkey_patch(thread=True, socket=is_real, select=is_real, subprocess=is_real and not has_poll)
    del patcher.already_patched["thread"]  # from now on, is_monkey_patched tells what the program has done

    vars(queue).update(queues)  # they work with green locks, and eventlet's have fewer members
    vars(queue)["time"] = vars(threading)["_time"] = time.monotonic  # imported before virtual time began
    vars(executors)["_global_shutdown_lock"] = threading.Lock()
    main: Any = threading.main_thread()
    main._ident = threading.get_ident()
    vars(threading)["_active"][main.ident] = main
    green_thread._ThreadHandle.join = _join
    _separate_event_loops()
    if is_real and has_poll:
        from lab.pytest_plugin.runner.other_processes import patch_waits

        patch_waits(old_selectors, sleep)


def _separate_event_loops() -> None:
    """Give each green thread its own event loop. eventlet imports asyncio before it patches ``threading``."""
    policy = vars(events)["_BaseDefaultEventLoopPolicy"]
    policy._Local = type("_Local", (threading.local,), {"_loop": None})
    vars(events)["_event_loop_policy"] = None


def _join(handle: Any, timeout: float | None = None) -> None:
    """Join a thread. eventlet's version raises an exception at the timeout."""
    with eventlet.Timeout(timeout, False):
        handle._greenthread.wait()


def current_thread() -> threading.Thread | None:
    """Return the caller's Thread, if it would have a thread of the operating system besides the main one."""
    thread = vars(threading)["_active"].get(threading.get_ident())
    return thread if _is_programs(thread) else None


def programs_threads() -> list[threading.Thread]:
    """Return the running threads that the program has started with ``threading``, oldest first."""
    return list(filter(_is_programs, threading.enumerate()))


def _is_programs(thread: object) -> bool:
    return isinstance(thread, threading.Thread) and thread is not threading.main_thread()


def join_threads() -> None:
    """Shut down the executors and wait for all threads except daemons, as Python does before it exits."""
    for call in reversed(vars(threading)["_threading_atexits"]):
        call()
    while waiting := [thread for thread in programs_threads() if not thread.daemon]:
        waiting[0].join()


def separate_children() -> None:
    """From now on, let a forked child keep only the thread that has forked it, as with real threads."""
    hub = hubs.get_hub()
    switch = hub.switch
    inherited: list[Any] = []  # a thread that is collected would run its finally blocks

    def switch_in_own_process() -> Any:
        forks = len(inherited)
        try:
            return switch()
        finally:
            while forks != len(inherited):  # the child has woken a thread of its parent
                inherited[-1][eventlet.getcurrent()] = None
                with suppress(BaseException):
                    switch()

    def forget_parent() -> None:
        inherited.append(dict(vars(hub)))
        hub.__init__()
        names = vars(threading)
        main = names["_active"].get(threading.get_ident(), threading.main_thread())
        for thread in set(threading.enumerate()) - {main}:
            vars(thread).update(is_alive=lambda: False, join=lambda *_, **__: None)
        main._ident = threading.get_ident()
        names.update(_active={main.ident: main}, _limbo={}, _main_thread=main, _shutdown=join_threads)

    hub.switch = switch_in_own_process
    os.register_at_fork(after_in_child=forget_parent)
