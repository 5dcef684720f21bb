"""This module defines the messages that a demo exchanges with the workers that take part in it.

Messages are stored in znodes, and are validated whenever they are read. The demo puts a :class:`Request`
under ``/demos/<run>/cast/<pod>``, and the worker overwrites it with a :class:`Reply`. The worker publishes
other changes in its :class:`Report`, which the demo watches.

During an upgrade, the demo and a worker can run this release and the previous one.
"""

import socket
from pathlib import Path
from typing import Literal, get_args

from pydantic import ConfigDict, Field, JsonValue

from app import errors
from app.consistency.engine.fencing import Epoch
from app.errors import AppError, InDoubt
from app.zookeeper.znode_parsing import Stored

_NAME = r"^[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}$"
_SHA256 = r"^[0-9a-f]{64}$"

CommandName = Literal["start", "cut", "slow", "heal", "crash", "restart", "leave"]
QueryName = Literal["submit", "read", "load", "silent", "log", "record", "trace"]


class Message(Stored):
    """The base class of all messages. Bytes are encoded in base64, so a payload can contain any bytes."""

    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")

    def to_bytes(self) -> bytes:
        """Serialize the message as JSON, omitting the fields that have their default values."""
        return self.model_dump_json(exclude_defaults=True).encode()


class RoleAssignment(Message):
    """The role that a worker takes in a demo run.

    Attributes:
        kind: A configuration replica, a primary-backup member, or the host of a quorum replica.
        index: The number of the replica that a host serves.
        session_timeout_s: The timeout of the role's own session.
        ack_timeout_s: How long a member waits for an ACK when it is the primary.
        refresh_s: The time between the periodic reads of a configuration replica.
    """

    kind: Literal["config", "member", "host"]
    index: int = Field(1, ge=1, le=100)
    session_timeout_s: float = Field(2.0, ge=0.5, le=60)
    ack_timeout_s: float = Field(2.0, ge=0.1, le=600)
    refresh_s: float = Field(30.0, ge=0.1, le=600)


class Request(Message):
    """A command or a query from a demo to a worker.

    Attributes:
        incarnation: The incarnation that the request is for, as given in the worker's :class:`Report`.
        do: The name of the command or query.
        part: For "start", the role to take.
        delay_s: For "slow", the delay to inject.
        primary: For "submit" and "read", the ``id`` from a :class:`PrimaryStatus`.
        job_id: For "submit", "read" and "load", the transaction's id.
        digest: For "load", the payload's SHA-256.
        payload: For "submit", the data to store.
        since: For "log", the index of the first entry to return. For "trace", that of the first byte.
    """

    incarnation: str
    do: CommandName | QueryName
    part: RoleAssignment | None = None
    delay_s: float = Field(0.0, ge=0, le=60)
    primary: int = 0
    job_id: str = Field("none", pattern=_NAME)
    digest: str = Field("0" * 64, pattern=_SHA256)
    payload: bytes = b""
    since: int = Field(0, ge=0)

    @property
    def changes_something(self) -> bool:
        """Whether this request can change the worker's state."""
        return self.do == "submit" or self.do in get_args(CommandName)


class LogEntry(Message):
    """An event in a worker's log, for the checker and the demo's output.

    Attributes:
        at_ns: The time of the event, by the worker's monotonic clock.
        mzxid: If a configuration value was applied, its zxid.
        value: If a configuration value was applied, that value.
        step: If a transaction advanced, the step that was completed.
        job_id: If a transaction advanced, its id.
    """

    at_ns: int
    mzxid: int = -1
    value: dict[str, JsonValue] | None = None
    step: str = ""
    job_id: str = ""


class PrimaryStatus(Message):
    """The status of a member that is the primary.

    Attributes:
        id: Numbers the terms in which this member has been the primary. A :class:`Request` refers to it.
        number: The epoch's number.
        name: The primary's name.
        backup: The backup's name, or None.
    """

    id: int
    number: int
    name: str | None = None
    backup: str | None = None

    def epoch(self) -> Epoch:
        """Return the epoch that this status describes, without its seats and znode version."""
        return Epoch(self.number, self.name, None, self.backup)


class Report(Message):
    """A worker's state in a demo run. The worker publishes a new report whenever that state changes.

    Attributes:
        incarnation: An id that changes when the worker restarts.
        machine: Identifies the monotonic clock that the times come from. See :func:`machine_id`.
        number: Increases with every report of one incarnation.
        declined: The reason why the worker does not take part, or None.
        session: The id of the role's session, which is not the worker's main session.
        connected: Whether the role's client is connected.
        copy_mzxid: For a configuration replica, the zxid of its value.
        copy_value: For a configuration replica, its value.
        applied_ns: For a configuration replica, when it applied that value.
        rejected: For a configuration replica, why it rejected the newest value, or None.
        leads: For a member that is the primary, its status.
        backs_up: For a member that is the backup, the epoch's number.
        unexpected: The description of the worker's first unexpected exception during the run, or None.
        first: The index of ``log[0]`` in the worker's full log.
        log: The most recent log entries.
    """

    incarnation: str
    machine: str
    number: int = 0
    declined: str | None = None
    session: int | None = None
    connected: bool = False
    copy_mzxid: int = -1
    copy_value: dict[str, JsonValue] | None = None
    applied_ns: int = 0
    rejected: str | None = None
    leads: PrimaryStatus | None = None
    backs_up: int | None = None
    unexpected: str | None = None
    first: int = 0
    log: tuple[LogEntry, ...] = ()


class Reply(Message):
    """A worker's response to a :class:`Request`.

    Attributes:
        error: The name of the exception's class if the request failed, otherwise None.
        message: The exception's message.
        report: The worker's state after a request that can change it.
        payload: The result of "read" or "load", or the next part of the result of "trace".
        silent_s: The result of "silent": seconds since the replica last heard from ZooKeeper.
        log: The result of "log".
        clock_ns: The result of "record": the time on the worker's monotonic clock.
    """

    error: str | None = None
    message: str = ""
    report: Report | None = None
    payload: bytes | None = None
    silent_s: float = 0.0
    log: tuple[LogEntry, ...] = ()
    clock_ns: int = 0

    @classmethod
    def from_error(cls, error: AppError) -> Reply:
        """Return a reply that carries ``error``."""
        return cls(error=type(error).__name__, message=str(error))

    def raise_if_error(self, ask_again: str) -> Reply:
        """Return this reply if the request succeeded. Otherwise raise the error that it carries.

        An error of an unknown type is raised as ``InDoubt``.

        Args:
            ask_again: The ``ask_again`` attribute for an ``InDoubt`` error.
        """
        if self.error is None:
            return self
        kind = getattr(errors, self.error, None)
        if isinstance(kind, type) and issubclass(kind, AppError) and not issubclass(kind, InDoubt):
            raise kind(self.message)
        raise InDoubt(self.message, ask_again=ask_again)


def machine_id() -> str:
    """Return an id that two processes share if they have the same monotonic clock.

    That clock counts from the kernel's start, so the id is the kernel's boot id where there is one.
    """
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    except OSError:
        return socket.gethostname()  # not Linux
