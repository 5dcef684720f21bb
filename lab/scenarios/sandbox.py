"""This module gives a world its own event loop, clocks and randomness, but only while a move runs.

``lab.simulated.clock.begin`` makes the same replacements for good. Here they are undone after each move, so
that one process can have several worlds, and can do other work between two moves. The sandbox protects
against nothing: the code in it has all the permissions of the process.
"""

import logging
import random
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from types import FrameType, SimpleNamespace
from typing import Any

from eventlet import hubs, tpool
from greenlet import getcurrent
from kazoo.handlers import eventlet as kazoo_handler

from app import exception_hooks
from app.concurrency import run_all
from app.trace import hooks
from lab.call_limits import EndlessLoop, limited_calls
from lab.scenarios.hub import NeverEnds, StillHub
from lab.simulated import clock

# The processor time after which a move is given up, in seconds. The longest moves take a tenth of a second.
MOVE_LIMIT_S = 5.0
_HAS_TIMER_SIGNAL = hasattr(signal, "setitimer") and sys.platform != "emscripten"
_MISSING = object()
_THREAD_STATE = hubs._threadlocal  # noqa: SLF001 (use_hub() cannot bring an existing hub back)
# Green threads that were stopped in an endless loop. Freeing one would resume it.
_abandoned: list[object] = []


def _current_hub() -> StillHub | None:
    hub = getattr(_THREAD_STATE, "hub", None)
    return hub if isinstance(hub, StillHub) else None


def _during_moves(real: Callable[..., Any], simulated: Callable[..., Any]) -> Callable[..., Any]:
    """Return a replacement for a function, which calls ``simulated`` with the hub and the arguments.

    A module may keep the replacement, as after ``from uuid import uuid4``. It therefore serves any world,
    and calls the real function outside a move.
    """

    def function(*arguments: Any, **keywords: Any) -> Any:
        hub = _current_hub()
        return real(*arguments, **keywords) if hub is None else simulated(hub, *arguments, **keywords)

    return function


def _note_error(error: BaseException) -> bool:
    """Let an exception end the game. Return whether to print it, which the game does in its own words."""
    if (hub := _current_hub()) is None:
        return True
    if isinstance(error, hub.fatal_errors):
        raise error
    hub.errors.append(error)
    return False


_REPLACEMENTS: dict[tuple[Any, str], Any] = {
    **clock.replacements(_during_moves),
    # In a game, neither reading the clock nor a call in a worker thread takes any time.
    (time, "monotonic_ns"): _during_moves(time.monotonic_ns, lambda hub: round(hub.now_s * 1e9)),
    (tpool, "execute"): _during_moves(
        tpool.execute, lambda hub, call, *a, **k: run_all(lambda: call(*a, **k))[0]
    ),
    **exception_hooks.replacements(_note_error),
    # kazoo registers each client with atexit, which would keep every discarded world alive.
    (kazoo_handler, "atexit"): SimpleNamespace(register=id, unregister=id),
    (logging.root, "handlers"): [logging.NullHandler()],  # keeps the log off the screen
}


class Sandbox:
    """The surroundings of one world.

    Args:
        untested_file: The name of a student's file. Where the system has no timer signal, an endless loop
            is noticed only in this file, by the number of lines that it runs.

    Attributes:
        hub: The world's event loop.
    """

    def __init__(self, untested_file: str | None = None) -> None:
        self.hub = StillHub()
        self._untested_file = untested_file
        self._tracer: Any = None
        self._random_state = random.Random(0).getstate()

    @contextmanager
    def entered(self, limit_s: float | None = None) -> Iterator[None]:
        """Run a block in the world's surroundings.

        Args:
            limit_s: The processor time after which the block raises ``NeverEnds``, where the system has a
                timer signal.
        """
        replacements = _REPLACEMENTS | {(_THREAD_STATE, "hub"): self.hub, (hooks, "tracer"): self._tracer}
        originals = [(owner, name, getattr(owner, name, _MISSING)) for owner, name in replacements]
        outer_state = random.getstate()
        try:
            for (owner, name), value in replacements.items():
                setattr(owner, name, value)
            random.setstate(self._random_state)
            with self._loop_limit(limit_s or MOVE_LIMIT_S):
                yield
        finally:
            self._tracer, self._random_state = hooks.tracer, random.getstate()
            random.setstate(outer_state)
            for owner, name, value in originals:
                if value is _MISSING:
                    vars(owner).pop(name, None)
                else:
                    setattr(owner, name, value)

    def _loop_limit(self, limit_s: float) -> AbstractContextManager[None]:
        if _HAS_TIMER_SIGNAL and threading.current_thread() is threading.main_thread():
            return _with_timer_signal(self.hub, limit_s)
        if self._untested_file is not None:
            return _counting_lines(self.hub, self._untested_file)
        return nullcontext()


def _too_long(limit: str, frame: FrameType | None) -> NeverEnds:
    where = f", at {Path(frame.f_code.co_filename).name} line {frame.f_lineno}" if frame else ""
    return NeverEnds(f"the code was still running after {limit}{where}")


@contextmanager
def _with_timer_signal(hub: StillHub, limit_s: float) -> Iterator[None]:
    """Raise ``NeverEnds`` in the block when it has used this much processor time."""
    caller = getcurrent()

    def stop(_: int, frame: FrameType | None) -> None:
        if getcurrent() in (caller, hub.greenlet):
            raise _too_long(f"{limit_s:g} s", frame)
        # The loop may catch every exception, so leave its thread instead of raising one there.
        _abandoned.append(getcurrent())
        hub.greenlet.throw(_too_long(f"{limit_s:g} s", frame))

    handler = signal.signal(signal.SIGVTALRM, stop)
    signal.setitimer(signal.ITIMER_VIRTUAL, limit_s, limit_s)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)


@contextmanager
def _counting_lines(hub: StillHub, file: str) -> Iterator[None]:
    """Raise ``NeverEnds`` when a call into ``file`` has run as many lines as the grader allows.

    A call stays suspended between two moves, and a browser's only clock runs on meanwhile. A limit in
    seconds would therefore count the player's thinking.
    """
    hub.fatal_errors = (EndlessLoop,)  # Python stops counting after the first, so no other thread may go on
    try:
        with limited_calls(Path(file)):
            yield
    except EndlessLoop as error:
        frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
        own = [frame for frame in frames if frame.f_code.co_filename == file]
        raise _too_long(str(error), own[-1]) from None
