"""This module provides polling and retry loops with time limits, including those for uploads."""

import json
import logging
import signal
import time
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from types import FrameType
from typing import Any, Literal, TypeAlias

import eventlet
from eventlet import hubs

from app.harness.operation_recording import OPERATION_ERRORS
from app.zookeeper import client as zk

log = logging.getLogger(__name__)


def until[Seen](
    condition: Callable[[], Seen],
    for_s: float,
    every_s: float = 0.05,
    sleep: Callable[[float], object] = eventlet.sleep,
    otherwise: Exception | None = None,
) -> Seen:
    """Poll ``condition`` until it returns a true value or ``for_s`` seconds have passed.

    Exceptions from ``condition`` propagate.

    Args:
        every_s: The pause between two polls.
        sleep: The function that pauses. Pass ``time.sleep`` if no green thread should run in the meantime.
        otherwise: An exception to raise on timeout.

    Returns:
        The first true value, or the last value on timeout.
    """
    deadline_s = time.monotonic() + for_s
    while not (seen := condition()) and time.monotonic() < deadline_s:
        sleep(every_s)
    if otherwise is not None and not seen:
        raise otherwise
    return seen


def interrupt_on_signals() -> None:
    """Make SIGINT and SIGTERM raise KeyboardInterrupt in the calling green thread.

    By default the exception goes to whichever green thread is running, and a thread of kazoo would drop it.
    Inside kazoo or eventlet it could be lost too, so it is delayed until the calling thread next waits.
    """
    main = eventlet.getcurrent()

    def end(number: int, frame: FrameType | None) -> None:
        if _is_hub_asleep(frame) or (eventlet.getcurrent() is main and not _is_in_library(frame)):
            raise KeyboardInterrupt
        hubs.get_hub().schedule_call_global(0, main.throw, KeyboardInterrupt)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, end)


def _is_hub_asleep(frame: FrameType | None) -> bool:
    """Return whether ``frame`` is the hub's wait for events, which only an exception can interrupt."""
    is_hub = eventlet.getcurrent() is hubs.get_hub().greenlet
    return is_hub and frame is not None and frame.f_code.co_name in ("wait", "do_poll", "_control")


def _is_in_library(frame: FrameType | None) -> bool:
    """Return whether ``frame`` or one of its callers belongs to kazoo or eventlet."""
    modules = (call.f_globals.get("__name__", "") for call, _ in traceback.walk_stack(frame))
    return any(module.startswith(("kazoo.", "eventlet.")) for module in modules)


def sleep_until(moment_s: float) -> None:
    """Sleep until ``time.monotonic()`` reaches ``moment_s``."""
    eventlet.sleep(max(0.0, moment_s - time.monotonic()))


def retry(act: Callable[[], object], for_s: float = 20.0) -> None:
    """Retry ``act`` until it succeeds, because a server that it needs may be briefly unavailable.

    Only the errors in ``OPERATION_ERRORS`` are retried. After ``for_s`` seconds the function returns without
    raising.
    """
    deadline = zk.Deadline(for_s)
    while True:
        try:
            act()
            return
        except OPERATION_ERRORS as error:
            log.info("an attempt failed: %r", error)
        if deadline.passed:
            return
        eventlet.sleep(0.3)


UploadOutcome: TypeAlias = Literal["stored", "refused", "in doubt"]
# "right": the result is exactly correct. "absent": there is no such job. "unknown": the result had already
# been discarded. "unseen": the job's state was never observed.
JobState: TypeAlias = Literal["right", "wrong", "failed", "unfinished", "absent", "unknown", "unseen"]


@dataclass(frozen=True, slots=True)
class HttpResponse:
    """A worker's HTTP response. Status 0 means that nothing was listening, so no request was made."""

    status: int
    body: bytes = b""

    @property
    def json(self) -> Any:
        """The parsed body, or None if the body is not JSON."""
        try:
            return json.loads(self.body)
        except ValueError:
            return None


def upload_until_known(
    send: Callable[[], tuple[HttpResponse | None, bool]],
    for_s: float,
    pause_s: Callable[[], float],
    *,
    keeps_retrying: bool,
) -> UploadOutcome:
    """Resend one upload, with the same idempotency key, until its outcome is known or time runs out.

    Args:
        send: Makes one attempt. It returns the response (None if there was none), and whether a worker may
            have acted on the request without its response being received.
        for_s: The time limit for all attempts together.
        pause_s: Returns the pause before the next attempt.
        keeps_retrying: Whether to retry after a refusal too. An upload that is in doubt is always retried.
    """
    deadline, unknown = zk.Deadline(for_s), False
    while True:
        response, unheard = send()
        if response is not None and response.status == 200:
            return "stored"
        # After 500 or 504 the upload may have been stored, or may still be. Any other status means that
        # nothing was stored.
        unknown = unknown or unheard or response is None or response.status in (500, 504)
        if response is not None and (response.json or {}).get("aborted"):
            return "refused"  # an abort is final
        if deadline.passed or not (keeps_retrying or unknown):
            return "in doubt" if unknown else "refused"
        eventlet.sleep(pause_s())


def job_state(
    ask: Callable[[str], HttpResponse | None], job_id: str, right: Callable[[bytes], bool]
) -> JobState | None:
    """Return the current state of an upload's job, or None if no worker can report it.

    Args:
        ask: Sends a GET request for a path, and returns the response or None.
        right: Returns whether a downloaded result is correct.
    """
    response = ask(f"/jobs/{job_id}")
    if response is None or response.status not in (200, 404):
        return None
    if response.status == 404 or (state := response.json["state"]) == "aborted":
        return "absent"
    if state != "done":
        return "failed" if state == "failed" else "unfinished"
    result = ask(str(response.json["download"]))
    if result is None or result.status not in (200, 410):
        return None
    return "unknown" if result.status == 410 else "right" if right(result.body) else "wrong"
