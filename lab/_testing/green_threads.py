"""This module lets eventlet turn a program's threads into green threads, before the program is imported.

It then repairs the places where eventlet's versions differ from the standard library's.
"""
# ruff: noqa: SLF001 (eventlet patches the private names of threading too)

import queue
import select
import threading
import time
from asyncio import events
from concurrent.futures import thread as executors
from typing import Any

import eventlet
from eventlet import hubs, patcher
from eventlet.green import thread as green_thread


def patch_threads(is_simulated: bool) -> None:
    """Make ``threading`` green. With real servers, also make sockets and subprocesses green."""
    is_real = not is_simulated
    if is_real:  # an event loop with epoll or kqueue would not survive a fork
        hubs.use_hub("poll" if hasattr(select, "poll") else "selects")
    queues = {name: getattr(queue, name) for name in ("Queue", "LifoQueue", "PriorityQueue")}
    patcher._green_existing_locks = lambda _: None  # it is slow, and the program has no older locks
    eventlet.monkey_patch(thread=True, socket=is_real, select=is_real, subprocess=is_real)
    del patcher.already_patched["thread"]  # from now on, is_monkey_patched tells what the program has done

    vars(queue).update(queues)  # they work with green locks, and eventlet's have fewer members
    vars(queue)["time"] = vars(threading)["_time"] = time.monotonic  # imported before virtual time began
    vars(executors)["_global_shutdown_lock"] = threading.Lock()
    main: Any = threading.main_thread()
    main._ident = threading.get_ident()
    vars(threading)["_active"][main.ident] = main
    green_thread._ThreadHandle.join = _join
    _separate_event_loops()


def _separate_event_loops() -> None:
    """Give each green thread its own event loop. eventlet imports asyncio before it patches ``threading``."""
    names = vars(events)
    policy = names.get("BaseDefaultEventLoopPolicy") or names["_BaseDefaultEventLoopPolicy"]  # since 3.14
    policy._Local = type("_Local", (threading.local,), {"_loop": None, "_set_called": False})
    names["_event_loop_policy"] = None


def _join(handle: Any, timeout: float | None = None) -> None:
    """Join a thread, since Python 3.13. eventlet's version raises an exception at the timeout."""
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
