"""This module makes ``time.sleep`` and ``datetime`` behave in a simulated demo as they do in a real one.

It also explains two mistakes in a user's demo: a call of ``time.sleep``, and a thread from ``threading``.
"""

import datetime
import os
import sys
import threading
import time
from pathlib import Path
from typing import Any, NoReturn

import eventlet
from eventlet import hubs
from kazoo.recipe import lease

from app.errors import BadSettingError
from app.exit_statuses import USAGE
from app.harness.run_folders import remove_own_folders
from lab.calendar_clock import set_calendar
from lab.simulated import clock

_EXITING = threading.Lock()


def _simulate_calendar() -> None:
    """Let ``datetime.now`` and ``date.today`` ask ``time.time`` instead of the system."""
    set_calendar(lambda: time.time())  # the simulation replaces that function
    for recipe in (lease.NonBlockingLease, lease.MultiNonBlockingLease):  # their last default is the clock
        recipe.__init__.__defaults__ = (*recipe.__init__.__defaults__[:-1], datetime.datetime.utcnow)


def become_demo_process(hub: clock.Hub) -> None:
    """Let the calling green thread, and all that it starts, be one process that ``time.sleep`` blocks.

    While the demo sleeps, none of its green threads runs and its clients send no heartbeats. The servers and
    the network go on.

    Args:
        hub: The hub that ``clock.begin`` has returned.
    """
    hub.acting = process = clock.SimulatedProcess()

    def sleep(seconds: Any) -> None:
        if clock.is_in_worker_thread():
            eventlet.sleep(seconds)
            return
        process.hold()
        try:
            with clock.acting(None):
                eventlet.sleep(seconds)
        finally:
            process.go_on()

    time.sleep = sleep
    _simulate_calendar()


def explain_blocking_mistakes() -> None:
    """Warn once about ``time.sleep``, and stop the demo if a thread from ``threading`` uses the simulation.

    Call this after :func:`become_demo_process`.
    """
    blocking_sleep, has_warned = time.sleep, False

    def sleep(seconds: Any) -> None:
        nonlocal has_warned
        hubs.get_hub()  # another thread is refused here, before it can pause the process
        if not has_warned and not clock.is_in_worker_thread():
            has_warned = True
            sys.stderr.write("warning: time.sleep pauses all clients and watches: use stage.rest to wait\n")
        blocking_sleep(seconds)

    time.sleep = sleep
    hubs.get_default_hub = _refuse_thread  # eventlet calls this in a thread that has no hub yet
    threading.excepthook = _exit_if_refused


def _refuse_thread() -> NoReturn:
    raise BadSettingError(
        "a thread from the module threading cannot use the simulated servers or their clock: "
        "use stage.run_all to run clients concurrently"
    )


def _exit_if_refused(failure: threading.ExceptHookArgs) -> None:
    """End the run if a thread was refused. A verdict without that thread's operations would mislead."""
    if not isinstance(failure.exc_value, BadSettingError):
        threading.__excepthook__(failure)
        return
    with _EXITING:  # only the first thread prints its message
        sys.stdout.flush()
        sys.stderr.write(f"{Path(sys.argv[0]).name}: {failure.exc_value}\n")
        sys.stderr.flush()
        remove_own_folders()
        os._exit(USAGE)
