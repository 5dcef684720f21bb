"""This module decides what a refusal by ZooKeeper says about the recorded write that it has ended."""

from typing import Any, Literal

from kazoo import exceptions

from app.zookeeper import client as zk
from app.zookeeper.request_log import RequestLog

# The replies with which a server says that it has not executed a request.
_REFUSALS = (
    exceptions.BadVersionError,
    exceptions.NodeExistsError,
    exceptions.NoNodeError,
    exceptions.NotEmptyError,
    exceptions.NoChildrenForEphemeralsError,
    exceptions.NoAuthError,
    exceptions.InvalidACLError,
)


def refusal_in(error: Exception) -> Exception | None:
    """Return ZooKeeper's refusal, if ``error`` is one or reports a transaction that failed with one."""
    cause = error.cause if isinstance(error, zk.TransactionFailed) else error
    return cause if isinstance(cause, _REFUSALS) else None


def outcome_after(refusal: Exception, log: RequestLog) -> Literal["refused", "unknown", "undecided"]:
    """Return the outcome of a write that has ended with ``refusal``.

    Returns:
        "refused" if ZooKeeper has refused every change that was requested. "unknown" if a change has no
        reply, as after any timeout. "undecided" if a change succeeded, which may or may not have stored the
        value, or if the refusal came from a client whose requests are not logged.
    """
    if any(not change.ready() or isinstance(change.exception, zk.NO_REPLY) for change in log.changes):
        return "unknown"
    is_logged = any(refusal in errors_of(request) for request in log.requests)
    all_refused = all(any(map(refusal_in, errors_of(change))) for change in log.changes)
    return "refused" if is_logged and all_refused else "undecided"


def errors_of(request: Any) -> list[Exception]:
    """Return the errors in the reply to a request. A failed transaction has a list of them as its value."""
    parts = request.value if isinstance(request.value, list) else [request.exception]
    return [part for part in parts if isinstance(part, Exception)]
