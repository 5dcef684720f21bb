"""This module runs the lab in the browser's web worker.

HTTP requests arrive from the page's service worker (seam.js).

A run is fully determined by its seed and its inputs, each recorded with the hub step that it preceded. A
new web worker can therefore replay the run.
"""

import math
from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
import js
from eventlet import hubs
from pyodide.ffi import run_sync, to_js

from lab.simulated import clock
from lab.simulated.real_time import PacedHub

# Yield to the browser after _TURN_S of uninterrupted work, or no message could arrive. The page is told the
# virtual time every _TELL_S.
_TURN_S, _TELL_S = 0.015, 0.1
# Timers follow each other within microseconds. Resting before each of them would cost more than running them.
_SHORTEST_REST_S = 0.016
_SETTINGS = {"MIN_NODES": "3", "MAX_UPLOAD_MIB": "32"}


class TabHub(PacedHub):
    """An eventlet hub whose inputs are messages from the page instead of sockets.

    A message changes the pace, delivers a request, or reports that a client has disconnected.

    Attributes:
        ask: Called with each request. ``run`` sets it once the lab exists.
        until_s: Until this virtual time, only recorded inputs are delivered and the simulation runs as
            fast as it can. It is 0 afterwards.
        past: The recorded inputs that have not been replayed yet.
        gone: The numbers of the requests whose clients have disconnected.
    """

    ask: Callable[[Any], object] = print
    until_s = math.inf
    _rested_s = 0.0
    _may_have_messages = True  # they arrive only during a rest

    def __init__(self) -> None:
        self._now_ms = js.performance.now  # looking it up takes longer than calling it
        super().__init__()
        self.past, self.gone = deque[Any](), set[int]()

    def wait(self, seconds: float | None = None) -> None:
        """Deliver the recorded inputs that are due. After the replay, also wait at the current pace."""
        while self.past and self.past[0].step == self._agenda[0][1]:
            self._come(self.past.popleft())
        if self.until_s and self._agenda[0][0] >= self.until_s:
            self.until_s = 0.0
            self.set_pace(self.pace)  # measure the pace from this point
        if not self.until_s:
            super().wait(seconds)

    def real_s(self) -> float:
        """Return the browser's monotonic clock, in seconds."""
        return float(self._now_ms()) / 1000

    def rest(self, seconds: float | None) -> None:
        """Yield to the browser until a message arrives, or for about ``seconds`` unless that is None."""
        if seconds:
            seconds = max(seconds, _SHORTEST_REST_S)
        run_sync(js.outside.rest(-1 if seconds is None else seconds * 1000))
        self._rested_s, self._may_have_messages = self.real_s(), True

    def hear(self) -> None:
        """Handle the page's new messages, and record all but changes of pace for replay."""
        if self.real_s() - self._rested_s > _TURN_S:
            self.rest(0)
        if not self._may_have_messages:
            return
        self._may_have_messages = False
        for message in js.outside.take():
            if hasattr(message, "pace"):
                self.set_pace(message.pace)
            else:
                message.now_s, message.step = self.now_s, self._agenda[0][1]
                js.outside.keep(message)
                self._come(message)

    def _come(self, message: Any) -> None:
        """Deliver a request, or the notice that a response has lost its reader."""
        self.now_s, self.acting = message.now_s, None
        if hasattr(message, "gone"):
            self.gone.add(message.gone)
        else:
            self.ask(message)


def run(seed: int, past: Sequence[Any], until_s: float) -> None:
    """Run the lab until the page terminates the web worker.

    Args:
        seed: The seed of the simulation.
        past: The recorded inputs of an earlier run, which are replayed.
        until_s: The virtual time up to which the replay runs at full speed.
    """
    clock.begin(seed, TabHub)
    hub: TabHub = hubs.get_hub()
    hub.past.extend(past)
    from lab.simulated.laboratory import Laboratory, environ_of

    laboratory = Laboratory(Path("/laboratory"), _SETTINGS)

    def answer(request: Any) -> None:
        headers = [(name, value) for name, value in request.headers]
        try:
            response = laboratory.ask(
                environ_of(request.method, request.path, headers, request.body.to_bytes())
            )
            with response:
                request.port.postMessage(to_js(["head", *response.head]))
                for part in response:
                    if request.number in hub.gone:
                        break
                    request.port.postMessage(to_js(["part", part]))
            request.port.postMessage(to_js(["end"]))
        except ConnectionError:
            request.port.postMessage(to_js(["broken"]))

    hub.ask = partial(eventlet.spawn, answer)
    while not laboratory.is_whole():
        eventlet.sleep(_TELL_S)
    hub.until_s, hub.pace = max(until_s, hub.now_s), 1.0
    while True:
        if not hub.until_s:
            js.outside.tell(hub.now_s)
        eventlet.sleep(_TELL_S)
