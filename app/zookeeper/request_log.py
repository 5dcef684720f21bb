"""This module collects the requests that this process sends to ZooKeeper during an operation.

They are the evidence for the outcome of a write that ends with a refusal such as ``BadVersionError``. The
refusal proves that one request had no effect, but another request may have stored the value.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from eventlet import getcurrent
from kazoo.protocol.serialization import Create, Create2, Delete, SetACL, SetData, Transaction

_CHANGES = (Create, Create2, Delete, SetACL, SetData, Transaction)


class RequestLog:
    """The requests of one operation, each as kazoo's asynchronous result.

    Attributes:
        thread: The green thread that performs the operation.
        requests: All requests.
        changes: Those requests that ask for a change.
        own_changes: Those changes that ``thread`` itself has sent.
    """

    def __init__(self) -> None:
        self.thread = getcurrent()
        self.requests: list[Any] = []
        self.changes: list[Any] = []
        self.own_changes: list[Any] = []


_open_logs: list[RequestLog] = []


@contextmanager
def logging_requests() -> Iterator[RequestLog]:
    """Yield a log that receives the requests of the ``with`` block."""
    _open_logs.append(log := RequestLog())
    try:
        yield log
    finally:
        _open_logs.remove(log)


def note_request(request: object, result: Any) -> None:
    """Add a request to the log of its thread. A thread without a log may work for any operation."""
    if not _open_logs or result is None:
        return
    for log in [log for log in _open_logs if log.thread is getcurrent()] or _open_logs:
        log.requests.append(result)
        if isinstance(request, _CHANGES):
            log.changes.append(result)
            if log.thread is getcurrent():
                log.own_changes.append(result)
