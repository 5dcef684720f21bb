"""This module gives a submission clocks that do not depend on the machine, and a ``sleep`` without delay."""

import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

import eventlet

from homework.grading.module_error import is_of_module
from homework.grading.submission.loader import loaded_files
from lab.calendar_clock import set_calendar
from lab.call_limits import EndlessLoop

CLOCKS = tuple(f"{name}{unit}" for name in ("time", "monotonic", "perf_counter") for unit in ("", "_ns"))
_BEGINNING_NS = 1_500_000_000 * 10**9
_READING_NS = 100_000  # so that a loop which waits for the clock ends
_LONGEST_SLEEP_S = 3600  # a pause that keeps doubling must not overflow a date
_MAX_SLEEPS = 50_000  # the limit on lines would end a loop that sleeps only after a long time

Clock = Callable[..., Any]  # takes the name of a function of the module time, and its arguments

_calendars: list[tuple[Clock, int, int]] = []  # each with the process and the thread that it serves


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
def simulated_calendar(clock: Clock) -> Iterator[None]:
    """Give the submission and a course module's files the same date. Others follow the module time."""
    set_calendar(_calendar_time)
    _calendars.append((clock, os.getpid(), threading.get_ident()))
    try:
        yield
    finally:
        _calendars.pop()


def _calendar_time() -> Any:
    file = sys._getframe(2).f_code.co_filename  # noqa: SLF001 (it is documented)
    is_served = _calendars and _calendars[-1][1:] == (os.getpid(), threading.get_ident())
    return (
        _calendars[-1][0]("time")
        if is_served and (file in loaded_files() or is_of_module(file))
        else time.time()
    )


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

    lent: dict[tuple[object, str], Any] = {(time, name): replacement(name) for name in (*CLOCKS, "sleep")}
    lent[eventlet, "sleep"] = green_sleep
    ours = {place: getattr(*place) for place in lent}
    try:
        for place, value in lent.items():
            setattr(*place, value)
        simulated = clock or SimulatedClock()
        with simulated_calendar(simulated):
            yield
    finally:
        owner = None
        for place, value in ours.items():
            setattr(*place, value)
