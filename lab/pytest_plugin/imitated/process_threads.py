"""This module groups green threads into processes, and stops all threads of a process together.

A green thread belongs to the process of the thread that created it. While that process is held, its timers
do not fire, and a thread that is woken does not return from its wait. A process that has ended is held for
ever. Its threads are never unwound, so no ``finally`` block runs.

Nothing here costs any time until :func:`install` is called.
"""
# ruff: noqa: SLF001 (eventlet has no public hook for the start of a green thread)

import gc
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache, partial
from typing import Any
from weakref import WeakSet

import eventlet
import greenlet
from eventlet import greenthread, hubs, tpool
from eventlet.greenio import GreenSocket
from greenlet import getcurrent

_MISSING = object()
_GO_ON = object()


class OwnValues:
    """The entries of shared dictionaries, such as ``sys.modules``, of which a process has its own values."""

    def __init__(self) -> None:
        self._entries: dict[tuple[int, str], list[Any]] = {}

    def add(self, place: dict[str, Any], key: str, value: Any = _MISSING) -> None:
        """Give a process that is not running this ``value``. The default is that it has no such entry."""
        self._entries[id(place), key] = [place, key, value]

    def detach(self, place: dict[str, Any], key: str) -> None:
        """Keep the running process's changes of an entry from all others."""
        if (id(place), key) not in self._entries:
            self.add(place, key, place.get(key, _MISSING))

    def share(self, place: dict[str, Any], key: str) -> None:
        """Give the running process the shared value of an entry again, which must exist."""
        if entry := self._entries.pop((id(place), key), None):
            place[key] = entry[2]

    def exchange(self) -> None:
        """Put the process's values in place of the shared ones, or the other way round."""
        for entry in self._entries.values():
            place, key, value = entry
            entry[2] = place.get(key, _MISSING)
            if value is _MISSING:
                place.pop(key, None)
            else:
                place[key] = value


class ProcessThreads:
    """The green threads, timers and connections of one process.

    Args:
        name: The process's name in messages and in the replay.

    Attributes:
        values: What the process does not share with others.
        handlers: The kinds of handlers that its clients have asked for, as in ``BlockingCalls``.
        connections: Its simulated connections, which run in the hub and therefore have to be held separately.
        sockets: Its real sockets.
        main: The thread that runs the program.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.values = OwnValues()
        self.handlers: set[str] = set()
        self.connections: list[Any] = []
        self.sockets: WeakSet[Any] = WeakSet()
        self.main: Any = None
        self.is_paused = False
        self.has_ended = False
        self._sleeper: Any = None  # the thread whose blocking call stops all the others
        self._woken: list[Any] = []
        self._due: list[Callable[[], None]] = []

    @property
    def is_stopped(self) -> bool:
        """Whether the process is paused or has ended."""
        return self.is_paused or self.has_ended

    def pause(self) -> None:
        """Hold the process until :meth:`resume` is called."""
        self.is_paused = True
        self._hold()
        gc.freeze()  # the collector would run the finalizers of its garbage

    def resume(self, timer_delay_s: float) -> None:
        """End a pause. The timers that came due during it fire after ``timer_delay_s``."""
        self.is_paused = False
        self._release(timer_delay_s)

    def end(self) -> None:
        """Hold the process for ever, and close its sockets."""
        self.has_ended = True
        self._hold()
        gc.freeze()
        _stop_listening(lambda thread: owner_of(thread) is self)
        for each in list(self.sockets):
            with suppress(OSError):
                each._real_close()  # close() would wait for the files that makefile() has returned

    def block(self, seconds: float) -> None:
        """Sleep, and let nothing else of the process run meanwhile."""
        with belonging_to(None):
            timer = hubs.get_hub().schedule_call_global(seconds, getcurrent().switch)
        self._sleeper = getcurrent()
        self._hold()
        try:
            hubs.get_hub().switch()
        finally:
            timer.cancel()
            self._sleeper = None
            self._release()

    def wait_while_held(self) -> None:
        """Return when the calling thread, which belongs to this process, may run."""
        thrown = None
        while self._holds(thread := getcurrent()):
            _stop_listening(lambda each: each is thread)  # a socket that is ready would wake it without end
            self._woken.append(thread)
            woken_by = None
            while woken_by is not _GO_ON:
                try:
                    woken_by = hubs.get_hub().greenlet.switch()
                except BaseException as error:  # noqa: BLE001 (it is raised when the thread may run)
                    thrown = error
        if thrown is not None:
            raise thrown

    def _holds(self, thread: Any) -> bool:
        return self.is_paused or self.has_ended or self._sleeper not in (None, thread)

    def _hold(self) -> None:
        for connection in self.connections:
            connection.hold()

    def _release(self, timer_delay_s: float = 0) -> None:
        """Let the process run. Without a delay, the program acts before its connections learn any news."""
        # A thread that was woken cancels the timeout of its wait, so it comes before the timers.
        calls: list[tuple[float, Any]] = [(0, partial(thread.switch, _GO_ON)) for thread in self._woken]
        calls += [(timer_delay_s, fire) for fire in self._due]
        calls += [(0, connection.resume) for connection in self.connections]
        self._woken, self._due = [], []
        with belonging_to(None):
            for delay_s, call in calls:
                hubs.get_hub().schedule_call_global(delay_s, call)


class _Timer:
    """A timer of a process. It can still be cancelled while the process is held."""

    def __init__(self, owner: ProcessThreads, schedule: Any, seconds: float, call: Any) -> None:
        self.pending = True
        self._owner = owner
        self._call = call
        self._timer = schedule(seconds, self._fire)

    def cancel(self) -> None:
        self.pending = False
        self._call = None
        self._timer.cancel()

    def _fire(self) -> None:
        if self._owner._holds(None):
            self._owner._due.append(self._fire)
        elif self.pending:
            self.pending = False
            self._call()


def owner_of(thread: Any) -> ProcessThreads | None:
    """Return the process of a green thread. None stands for the test."""
    return getattr(thread, "process_threads", None)


def current() -> ProcessThreads | None:
    """Return the caller's process. None stands for the test."""
    return getattr(getcurrent(), "process_threads", None)


@contextmanager
def belonging_to(owner: ProcessThreads | None) -> Iterator[None]:
    """Run a block, and all green threads that it creates, as a part of the process ``owner``."""
    thread: Any = getcurrent()
    before = current()
    thread.process_threads = owner
    _exchange(before, owner)
    try:
        yield
    finally:
        thread.process_threads = before
        _exchange(owner, before)


def _exchange(leaving: ProcessThreads | None, entering: ProcessThreads | None) -> None:
    if leaving is not entering:
        if leaving is not None:
            leaving.values.exchange()
        if entering is not None:
            entering.values.exchange()


def _on_switch(_: str, threads: tuple[Any, Any]) -> None:
    leaving, entering = threads
    _exchange(owner_of(leaving), owner_of(entering))
    if asyncio := sys.modules.get("_asyncio"):  # it keeps one event loop for each thread of the system
        leaving.running_loop = asyncio._get_running_loop()
        asyncio._set_running_loop(getattr(entering, "running_loop", None))


def _stop_listening(is_chosen: Callable[[Any], bool]) -> None:
    """End the waits of the chosen threads for sockets."""
    hub = hubs.get_hub()
    for listeners in hub.listeners.values():
        for listener in [each for each in listeners.values() if is_chosen(each.greenlet)]:
            hub.remove(listener)
            listener.spent = True  # the thread will remove it again


def _run_thread(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    if (owner := current()) is None:
        return function(*arguments, **keywords)
    owner.wait_while_held()
    try:
        return function(*arguments, **keywords)
    except SystemExit as request:  # it ends a real thread, but eventlet passes it on to the main thread
        if "threading" not in owner.handlers:
            hubs.get_hub().schedule_call_global(0, owner.main.throw, request)
        return None


def _held_afterwards(wait: Callable[..., Any]) -> Callable[..., Any]:
    def wait_and_hold(*arguments: Any) -> Any:
        try:
            return wait(*arguments)
        finally:
            if (owner := current()) is not None:
                owner.wait_while_held()

    return wait_and_hold


@cache
def install() -> None:
    """Let eventlet know about processes, until the run ends."""
    hub = hubs.get_hub()
    schedule = hub.schedule_call_global
    create_thread = greenthread.GreenThread.__init__
    main = greenthread.GreenThread.main
    spawn_n = greenthread._spawn_n
    create_socket = GreenSocket.__init__
    accept = GreenSocket.accept

    def schedule_own(seconds: float, call: Any, *arguments: Any, **keywords: Any) -> Any:
        # A call without a delay wakes a thread, which may belong to another process.
        if seconds <= 0 or (owner := current()) is None:
            return schedule(seconds, call, *arguments, **keywords)
        return _Timer(owner, schedule, seconds, partial(call, *arguments, **keywords))

    def create_own_thread(thread: Any, parent: Any) -> None:
        create_thread(thread, parent)
        thread.process_threads = current()

    def own_main(thread: Any, function: Any, arguments: Any, keywords: Any) -> None:
        main(thread, partial(_run_thread, function), arguments, keywords)

    def spawn_own(seconds: float, function: Any, arguments: Any, keywords: Any) -> Any:
        timer, thread = spawn_n(seconds, partial(_run_thread, function), arguments, keywords)
        thread.process_threads = current()
        return timer, thread

    def create_own_socket(green: Any, *arguments: Any, **keywords: Any) -> None:
        create_socket(green, *arguments, **keywords)
        _add_socket(green.fd)

    def accept_own_socket(green: Any) -> Any:
        accepted, address = accept(green)
        if not isinstance(accepted, GreenSocket):  # the listener does not block, as in asyncio
            _add_socket(accepted)
        return accepted, address

    hub.schedule_call_global = schedule_own
    hub.switch = _held_afterwards(hub.switch)
    greenthread.kill = eventlet.kill = _held_afterwards(greenthread.kill)  # it waits without hub.switch
    greenthread.GreenThread.__init__ = create_own_thread
    greenthread.GreenThread.main = own_main
    greenthread._spawn_n = spawn_own
    GreenSocket.__init__ = create_own_socket
    GreenSocket.accept = accept_own_socket
    tpool.setup = partial(_call_as_the_test, tpool.setup)  # all processes share the pool
    greenlet.settrace(_on_switch)


def _add_socket(socket: Any) -> None:
    if (owner := current()) is not None and hasattr(socket, "_real_close"):
        owner.sockets.add(socket)


def _call_as_the_test(function: Callable[[], None]) -> None:
    with belonging_to(None):
        function()
