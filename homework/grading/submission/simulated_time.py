"""This module gives a submission clocks that do not depend on the machine, and a ``sleep`` without delay."""

import datetime
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any, Self

import eventlet

from homework.grading.submission.loader import loaded_files
from lab.call_limits import EndlessLoop

CLOCKS = tuple(f"{name}{unit}" for name in ("time", "monotonic", "perf_counter") for unit in ("", "_ns"))
_BEGINNING_NS = 1_500_000_000 * 10**9
_READING_NS = 100_000  # so that a loop which waits for the clock ends
_LONGEST_SLEEP_S = 3600  # a pause that keeps doubling must not overflow a date
_MAX_SLEEPS = 50_000  # the limit on lines would end a loop that sleeps only after a long time

Clock = Callable[..., Any]  # takes the name of a function of the module time, and its arguments


class SimulatedClock:
    """A clock that advances only when it is read, and by sleeping. A test case's own patch comes first."""

    def __init__(self) -> None:
        self._now_ns, self._sleeps = _BEGINNING_NS, 0
        self._usual = {name: getattr(time, name) for name in (*CLOCKS, "sleep")}

    def __call__(self, name: str, *arguments: Any) -> Any:
        """Act as the function ``name`` of the module time."""
        if self._usual[name] is not getattr(time, name):
            return getattr(time, name)(*arguments)
        if name == "sleep":
            (seconds,) = arguments
            if seconds < 0:
                raise ValueError("sleep length must be non-negative")
            self._sleeps += 1
            if self._sleeps > _MAX_SLEEPS:
                raise EndlessLoop(f"{_MAX_SLEEPS:,} calls of sleep")
            self._now_ns += round(min(seconds, _LONGEST_SLEEP_S) * 1e9)
            return None
        self._now_ns += _READING_NS
        return self._now_ns if name.endswith("_ns") else self._now_ns / 1e9


@contextmanager
def simulated_time(clock: Clock | None = None) -> Iterator[None]:
    """Serve the submission's own calls of the clocks and of ``sleep`` from ``clock``, by default a new one.

    Libraries, other threads and other processes keep the real time. After the block, a function that the
    submission has imported follows the module time again, which a simulation may have changed.
    """
    owner: tuple[int, int] | None = os.getpid(), threading.get_ident()

    def is_simulated(caller: FrameType) -> bool:
        return (os.getpid(), threading.get_ident()) == owner and caller.f_code.co_filename in loaded_files()

    def replacement(name: str) -> Any:
        real = getattr(time, name)

        def function(*arguments: Any) -> Any:
            caller = sys._getframe(1)  # noqa: SLF001 (it is documented)
            if is_simulated(caller):
                return simulated(name, *arguments)
            follows = owner is None and caller.f_code.co_filename in loaded_files()
            return (getattr(time, name) if follows else real)(*arguments)

        return staticmethod(function)  # like the real function, it does not become a method in a class

    def green_sleep(seconds: float = 0, real: Any = eventlet.sleep) -> None:
        if is_simulated(sys._getframe(1)):  # noqa: SLF001
            simulated("sleep", seconds)
        else:
            real(seconds)

    class Calendar(datetime.datetime):
        """The real ``now`` bypasses the module time."""

        @classmethod
        def now(cls, tz: datetime.tzinfo | None = None) -> Self:
            is_ours = is_simulated(sys._getframe(1))  # noqa: SLF001
            return cls.fromtimestamp(simulated("time") if is_ours else time.time(), tz)

        utcnow = now

    lent: dict[tuple[object, str], Any] = {(time, name): replacement(name) for name in (*CLOCKS, "sleep")}
    lent |= {(eventlet, "sleep"): green_sleep, (datetime, "datetime"): Calendar}
    ours = {place: getattr(*place) for place in lent}
    try:
        for place, value in lent.items():
            setattr(*place, value)
        simulated = clock or SimulatedClock()
        yield
    finally:
        owner = None
        for place, value in ours.items():
            setattr(*place, value)
