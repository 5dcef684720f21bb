"""This module defines the routes for faults. Every worker serves them, also while it has crashed."""

from flask import jsonify

from app.classroom.active_faults import FaultTracker
from app.classroom.fault_commands import FaultCommand
from app.classroom.fault_injector import ActiveFault
from app.web.error_responses import BadRequest, ViewResult
from app.web.page_state import Route
from app.web.request_bodies import read_json_body


def fault_routes(pod: str, own: ActiveFault, tracker: FaultTracker) -> tuple[Route, ...]:
    """Return the routes with which a page lists, injects and heals faults. They need no master.

    Args:
        pod: The name of this worker.
        own: The fault of this worker.
        tracker: Reaches the other workers.
    """

    def list_faults() -> ViewResult:
        return jsonify({"pod": pod, "faults": tracker.query()})

    def apply_fault() -> ViewResult:
        body = read_json_body()
        if not isinstance(target := body.get("pod"), str):
            raise BadRequest("pod must be the name of a worker")
        return jsonify(tracker.order(target, FaultCommand.of(body)))

    return (
        ("/faults/own", "GET", own.own_faults),
        ("/faults/own", "POST", own.apply_command),
        ("/faults", "GET", list_faults),
        ("/faults", "POST", apply_fault),
    )
