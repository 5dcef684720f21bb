"""This module provides an event loop in which time stands still between two moves."""

import hashlib
import uuid
from collections import deque
from functools import partial
from typing import Any

from eventlet.hubs.timer import Timer
from greenlet import getcurrent

from lab.simulated import clock

# A wait this short, such as an fsync or the delay of a hedged request, ends without a move.
SHORT_WAIT_S = 0.1
# The longest pause before a retry. The timer of an idle reconciliation loop is longer.
_MAX_PAUSE_S = 30.0
# The limit on timers that fire without a message in between. A failover takes a few hundred.
_MAX_STEPS = 20_000
# The clocks of the processes stay below 0. A trace ignores a time that is earlier than its last event, so
# it follows the moves and not these clocks.
_FIRST_READING_S = -100_000.0
# How often a green thread is told to exit, because its clean-up code may wait again.
_EXIT_ATTEMPTS = 10


class NeverEnds(BaseException):
    """The protocol's code does not come to rest. It is no ``Exception``, so that the code cannot catch it."""


class Process(clock.SimulatedProcess):
    """A process with its own clock and its own ids, so that no move affects a process that it does not name.

    Attributes:
        name: The process's name in moves.
        now_s: The reading of its clock.
        alarms: Its timers, each with the reading at which it is due and with its length in seconds.
    """

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name
        self.now_s = _FIRST_READING_S
        self.alarms: list[tuple[float, Any, float]] = []

    @property
    def is_pausing(self) -> bool:
        """Whether a wait or a pause before a retry is under way, which only ``time out`` would end."""
        return any(not timer.called and length_s <= _MAX_PAUSE_S for _, timer, length_s in self.alarms)


class StillHub(clock.Hub):
    """An event loop that runs everything that is ready, and then returns to the caller of :meth:`settle`.

    Attributes:
        steps: The number of timers that have fired.
        id_names: A short name for each id that was drawn, by the id's first eight digits.
        errors: The exceptions that ended a green thread, or that the code has logged.
        fatal_errors: The kinds of exception that end a move at once, even in a pool's green thread.
    """

    def __init__(self) -> None:
        self.acting: Process | None = None
        super().__init__()
        self.steps = 0
        self.id_names: dict[str, str] = {}
        self.errors: list[BaseException] = []
        self.fatal_errors: tuple[type[BaseException], ...] = ()
        self._ids: dict[str, int] = {}
        self._ready: deque[tuple[Any, Any]] = deque()
        self._soon: deque[tuple[float, Any, Process]] = deque()
        self._threads: dict[Any, None] = {}

    @property
    def now_s(self) -> float:
        """The clock of the acting process. The servers' clock is always 0."""
        return self.acting.now_s if self.acting else 0.0

    @now_s.setter
    def now_s(self, _: float) -> None:
        """Ignore the base class, which has one clock for all processes."""

    def new_id(self) -> uuid.UUID:
        """Return an id of the acting process. Ids are ordered by the process's name, and then by age."""
        name = self.acting.name if self.acting else "-"
        number = self._ids[name] = self._ids.get(name, 0) + 1
        rest = hashlib.sha256(f"{name} {number}".encode()).hexdigest()
        digits = f"{name.encode()[0]:02x}{number:03x}{rest}"[:32]
        self.id_names[digits[:8]] = name if number == 1 else f"{name}{number}"
        return uuid.UUID(digits)

    def schedule_for(self, timer: Any, seconds: float, process: Any) -> float:
        """Schedule a timer. The servers' timers never fire, so no session expires without a move."""
        if seconds <= 0:
            self._ready.append((timer, process))
        elif process is not None:
            process.alarms.append((process.now_s + seconds, timer, seconds))
            if seconds <= SHORT_WAIT_S:
                self._soon.append((process.now_s + seconds, timer, process))
        return self.now_s + seconds

    def advance(self, process: Process, to_s: float) -> None:
        """Set one process's clock forward, and make the timers ready that are due by then."""
        process.now_s = max(process.now_s, to_s)
        alarms = sorted((alarm for alarm in process.alarms if not alarm[1].called), key=lambda a: a[0])
        self._ready += [(timer, process) for due_s, timer, _ in alarms if due_s <= process.now_s]
        process.alarms = [alarm for alarm in alarms if alarm[0] > process.now_s]

    def switch(self) -> Any:
        """Suspend the current green thread, and remember it for :meth:`close`.

        The thread stays in its process even if another process wakes it, as a replica wakes a waiting client.
        """
        thread, process = getcurrent(), self.acting
        self._threads[thread] = None
        try:
            result = super().switch()
            while process is not None and process.is_dead:
                super().switch()
            self.acting = process
            return result
        finally:
            self._threads.pop(thread, None)

    def settle(self) -> None:
        """Run until every green thread waits for a message or for a long timer.

        Raises:
            BaseException: Whatever a green thread has raised, or ``NeverEnds``.
        """
        if self._ready or self._soon:
            self.greenlet.parent = getcurrent()
            if (error := self.greenlet.switch()) is not None:
                raise error

    def run(self, *_: Any, **__: Any) -> None:
        """Serve the calls of :meth:`settle`. This method runs in the hub's own green thread."""
        while True:
            error = None
            try:
                self._fire_timers()
            except BaseException as raised:  # noqa: BLE001 (settle() raises it again)
                error = raised
            self.acting = None
            self.greenlet.parent.switch(error)

    def _fire_timers(self) -> None:
        limit = self.steps + _MAX_STEPS
        while self._ready or self._soon:
            if not self._ready:
                due_s, timer, process = self._soon.popleft()
                if not timer.called:
                    self.advance(process, due_s)
                continue
            timer, self.acting = self._ready.popleft()
            self.steps += 1
            if self.steps > limit:
                raise NeverEnds("the code keeps running and never waits for a message")
            if self.acting is None or not self.acting.is_dead:
                timer()

    def close(self) -> None:
        """End all green threads. The garbage collector cannot free a thread that is suspended."""
        for _ in range(_EXIT_ATTEMPTS):
            for thread in list(self._threads):
                self._soon.clear()
                self._ready = deque([(Timer(0, partial(self._end, thread)), None)])
                try:
                    self.settle()
                except Exception, NeverEnds:  # noqa: BLE001, S112 (nobody needs the clean-up's result)
                    continue
        self.greenlet.parent = getcurrent()
        self.greenlet.throw()

    def _end(self, thread: Any) -> None:
        thread.throw()
        self._ready.clear()  # start no thread that the clean-up code has spawned
        self._soon.clear()
