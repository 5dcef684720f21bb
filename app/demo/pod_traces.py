"""This module asks a pod to record its part of a run, and adds the pod's events to the run's trace."""

import time

from app.demo.pod_client import PodClient
from app.demo.worker_service.messages import machine_id
from app.errors import AppError
from app.trace import hooks
from app.trace.recording import import_events

# A pod's 20,000 events fit into far fewer replies. The limit ends the exchange with a misbehaving pod.
_MAX_REPLIES = 64


class PodTrace:
    """The recording in one pod. Its methods do nothing unless this process records a trace."""

    def __init__(self, pod_client: PodClient) -> None:
        self._pod_client = pod_client
        self._is_recording = False
        self._offset_ns = 0

    def start(self) -> None:
        """Ask the pod to record. Call this before its role starts, and again if the pod has died."""
        if hooks.tracer is None:
            return
        if self._is_recording:
            self._note_gap("the pod died, and what it had recorded until then is lost")
        self._is_recording = False
        asked_ns = time.monotonic_ns()
        try:
            pod_clock_ns = self._pod_client.ask("record").clock_ns
        except AppError:
            self._note_gap("the pod does not record, because it did not reply")
            return
        self._is_recording = True
        report = self._pod_client.report
        has_same_clock = report is not None and report.machine == machine_id()
        # Cristian's algorithm (Distributed Computing, 1989). The error is at most half the round trip.
        self._offset_ns = 0 if has_same_clock else (asked_ns + time.monotonic_ns()) // 2 - pod_clock_ns

    def collect(self) -> None:
        """End the pod's recording and add its events to the trace, or a gap if they cannot be fetched."""
        if (tracer := hooks.tracer) is None or not self._is_recording:
            return
        self._is_recording = False
        exported = b""
        try:
            for _ in range(_MAX_REPLIES):
                if not (part := self._pod_client.ask("trace", since=len(exported)).payload):
                    break
                exported += part
        except AppError:
            self._note_gap("the pod did not deliver its events")
        else:
            import_events(tracer, self._pod_client.pod, exported, self._offset_ns)

    def _note_gap(self, reason: str) -> None:
        if hooks.tracer is not None:
            hooks.tracer.add("gap", name=self._pod_client.pod, reason=reason)
