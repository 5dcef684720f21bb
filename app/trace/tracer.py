"""This module collects the raw events of one process. ``assembly`` turns them into a trace.

Invariant: recording does not change a run. The tracer never yields, sets no timer and draws no random number.
It also never calls ``time.monotonic_ns``, because each call advances the simulation's nanosecond clock.
"""

import re
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import count
from types import FrameType
from typing import Any, NamedTuple, TypedDict

from greenlet import getcurrent

from app.trace.call_sites import CallSites, Chain
from app.trace.fault_endings import ends_fault
from app.trace.format import MAX_EVENTS, Event
from app.trace.payloads import OPS, Payloads, error_name


class ClientNames(TypedDict):
    """What is known about one ZooKeeper client.

    Attributes:
        owner: The participant that sends all its requests, or None.
        via: The participant whose link it uses, or None.
        sessions: The ids of the sessions that it has had.
    """

    owner: str | None
    via: str | None
    sessions: list[int]


class RawTrace(TypedDict):
    """The events of one process, as data that JSON can carry to another process.

    Attributes:
        events: The raw events. Their times, paths and numbers are still those of the process.
        clients: The ZooKeeper clients. An event's ``client`` is an index into this list.
        codes: The fields of the ``code`` events. A request's ``code`` is an index into this list.
    """

    events: list[Event]
    clients: list[ClientNames]
    codes: list[Event]


class _Cause(NamedTuple):
    """Why a green thread is running."""

    operation: int | None = None
    actor: str | None = None
    spawned_from: Chain = ()
    boundary: FrameType | None = None  # the frame that began the operation, in the operation's own thread


_NO_CAUSE = _Cause()
_DIGEST_CHARACTERS = 12  # enough to distinguish the copies of one transaction
_tracer_numbers = count()


class Tracer:
    """Collects the events of one process, or of one participant in a worker.

    Operations, faults and verdicts are those of ``app.checker``. Clients and requests are kazoo's.

    Args:
        max_events: The number of events after which only verdicts are recorded.

    Attributes:
        began_ns: When the recording began, on the monotonic clock.
        payloads: Describes data, and knows the passwords to remove.
        others: The events that other processes have recorded.
        included: The operations and faults of histories that were recorded elsewhere.
        aliases: The participant for each name in the history that stands for one.
        transaction_ids: The transaction's id for each key of the history that differs from it.
    """

    def __init__(self, max_events: int = MAX_EVENTS) -> None:
        self.max_events = max_events
        self.began_ns = self._latest_ns = round(time.monotonic() * 1e9)
        self._now_s: float | None = None
        self.payloads = Payloads()
        self.others: list[RawTrace] = []
        self.included: list[Event] = []
        self.aliases: dict[str, str] = {}
        self.transaction_ids: dict[str, str] = {}
        self._events: list[Event] = []
        self._numbers = count(1)
        self._call_sites = CallSites()
        self._codes: dict[Chain, int] = {}
        self._clients: list[ClientNames] = []
        # Green threads keep their causes and clients their numbers in attributes, which is faster than weak
        # dictionaries.
        number = next(_tracer_numbers)
        self._attribute = sys.intern(f"trace_cause_{number}")
        self._client_attribute = sys.intern(f"trace_client_{number}")
        self._running: dict[object, tuple[int, Any, _Cause]] = {}

    def raw(self) -> RawTrace:
        """Return a copy of everything that this tracer has recorded itself."""
        codes = [self._call_sites.describe(chain) for chain in self._codes]
        for code in codes:
            for line in (code, *code["stack"]):
                line["text"] = self.payloads.text(line["text"])
        return {"events": list(self._events), "clients": list(self._clients), "codes": codes}

    def roles(self) -> set[str]:
        """Return the roles of the participants that have joined."""
        return {event["role"] for event in self._events if event["kind"] == "participant"}

    def add(self, kind: str, **fields: Any) -> None:
        """Record an event that happens now. Fields that are None are left out."""
        self._append({"kind": kind} | {name: value for name, value in fields.items() if value is not None})

    def _append(self, event: Event, at_ns: int | None = None) -> None:
        if at_ns is None:
            # In a simulation, the clock stands still between many events.
            if (now_s := time.monotonic()) != self._now_s:
                self._now_s, self._latest_ns = now_s, max(round(now_s * 1e9), self._latest_ns)
            at_ns = self._latest_ns
        elif at_ns > self._latest_ns:
            self._latest_ns = at_ns
        event["at_ns"] = at_ns
        if len(self._events) < self.max_events or event["kind"] == "verdict":
            self._events.append(event)
        elif not any(earlier["kind"] == "limit" for earlier in self._events[self.max_events :]):
            self._events.append({"kind": "limit", "at_ns": at_ns})

    # -- Causes --

    def spawned(self, thread: object) -> None:
        """Let a new green thread inherit the operation and the call chain of the current one."""
        cause = getattr(getcurrent(), self._attribute, _NO_CAUSE)
        if cause is not _NO_CAUSE:
            chain, _ = self._call_sites.chain(sys._getframe(2), cause.boundary)  # noqa: SLF001
            setattr(thread, self._attribute, _Cause(cause.operation, cause.actor, chain + cause.spawned_from))

    @contextmanager
    def acting_as(self, name: str) -> Iterator[None]:
        """Attribute the requests of the block to the client ``name``."""
        thread = getcurrent()
        before = getattr(thread, self._attribute, _NO_CAUSE)
        setattr(thread, self._attribute, _Cause(None, name, (), sys._getframe(2)))  # noqa: SLF001 (above contextlib)
        try:
            yield
        finally:
            setattr(thread, self._attribute, before)

    # -- The history --

    def invoked(self, handle: object, operation: Any, caller: FrameType) -> None:
        """Record the start of an operation, and make it the cause of what the current green thread does.

        Args:
            handle: Identifies the operation in :meth:`returned`.
            operation: The operation.
            caller: The frame that performs the operation. Call chains end there.
        """
        number, thread = next(self._numbers), getcurrent()
        self._running[handle] = number, thread, getattr(thread, self._attribute, _NO_CAUSE)
        setattr(thread, self._attribute, _Cause(number, operation.process, (), caller))
        self._append(self._invocation(number, operation), operation.invoked_ns)

    def returned(self, handle: object, operation: Any) -> None:
        """Record the end of an operation, with the exception that is being handled if it has failed."""
        if handle not in self._running:  # it began before the recording
            return
        number, thread, before = self._running.pop(handle)
        if getattr(thread, self._attribute).operation == number:
            is_running = any(before.operation == running[0] for running in self._running.values())
            setattr(thread, self._attribute, before if is_running or before.operation is None else _NO_CAUSE)
        if operation.returned_ns is not None:
            event = self._outcome(number, operation)
            if operation.outcome != "ok" and (error := sys.exception()) is not None:
                event["error"] = self.payloads.value(_without_folders(f"{type(error).__name__}: {error}"))
            self._append(event, operation.returned_ns)

    def observed(self, operation: Any) -> None:
        """Record an instantaneous read."""
        event = self._invocation(next(self._numbers), operation)
        event["kind"] = "observe"
        del event["op"]
        if operation.version is not None:
            event["version"] = list(operation.version)
        self._append(event, operation.invoked_ns)

    def fault(self, fault: Any) -> None:
        """Record the start or the end of a fault."""
        self._append(self._fault(fault), fault.at_ns)

    def describe_link_fault(self, clients: Sequence[str], replicas: Sequence[int]) -> None:
        """Add to the fault that was just recorded between which clients and replicas it applies."""
        if self._events and self._events[-1]["kind"] == "fault":
            self._events[-1] |= {"clients": list(clients), "replicas": sorted(replicas)}

    def verdict(self, verdict: Any, scope: str, protocol: str | None = None) -> None:
        """Record a verdict on an "act", on the "chapter" of ``protocol``, or on the whole "run"."""
        witness = [[operation.process, operation.invoked_ns, operation.key] for operation in verdict.witness]
        sentence = _without_folders(self.payloads.text(verdict.sentence))[:2000]
        self.add(
            "verdict",
            outcome=verdict.outcome,
            sentence=sentence,
            witness=witness,
            scope=scope,
            protocol=protocol,
        )

    def include(self, history: Any) -> None:
        """Keep a history of another process. The trace gets those of its entries that no tracer has seen."""
        for operation in history.operations[: self.max_events]:
            number = next(self._numbers)
            self.included.append(self._invocation(number, operation) | {"at_ns": operation.invoked_ns})
            if operation.returned_ns is not None:
                self.included.append(self._outcome(number, operation) | {"at_ns": operation.returned_ns})
        self.included += [self._fault(fault) | {"at_ns": fault.at_ns} for fault in history.faults]

    def _invocation(self, number: int, operation: Any) -> Event:
        return {
            "kind": "invoke",
            "participant": operation.process,
            "operation": number,
            "op": operation.op,
            "key": operation.key,
            "value": self.payloads.value(operation.value),
        }

    def _outcome(self, number: int, operation: Any) -> Event:
        event = {
            "kind": "return",
            "participant": operation.process,
            "operation": number,
            "outcome": operation.outcome,
            "value": self.payloads.value(operation.value),
        }
        if operation.version is not None:
            event["version"] = list(operation.version)
        if operation.answered_by:
            event["answered_by"] = list(operation.answered_by)
        return event

    def _fault(self, fault: Any) -> Event:
        name = str(fault.op)
        ends = ends_fault(name)
        return {"kind": "fault", "fault": name, "target": self.payloads.value(fault.value), "ends": ends}

    # -- ZooKeeper clients --

    def name_client(self, client: Any, *, owner: str | None = None, via: str | None = None) -> None:
        """Record whom a client belongs to, also for its earlier events. See ``hooks.name_client``."""
        names = self._clients[self._client_number(client)]
        names["owner"], names["via"] = owner or names["owner"], via or names["via"]

    def _client_number(self, client: Any) -> int:
        number: int | None = getattr(client, self._client_attribute, None)
        if number is None:
            number = len(self._clients)
            setattr(client, self._client_attribute, number)
            self._clients.append({"owner": None, "via": None, "sessions": []})
            for _, credential in getattr(client, "auth_data", ()):
                self._hide_login(credential)
            sasl_options = getattr(getattr(client, "_connection", None), "sasl_options", None) or {}
            for password in (sasl_options.get("password"), getattr(client, "keyfile_password", None)):
                self.payloads.hide(password if isinstance(password, str) else "")
        return number

    def _hide_login(self, credential: str) -> None:
        self.payloads.hide(credential.partition(":")[2] or credential)

    def request(self, client: Any, request: Any, caller: FrameType | None = None) -> None:
        """Record that a client sends a request. ``caller`` replaces the stack of the current thread."""
        if (op := OPS.get(type(request).__name__)) is None:
            self._hide_login(getattr(request, "auth", ""))
            return
        cause = getattr(getcurrent(), self._attribute, _NO_CAUSE)
        chain, sender = self._call_sites.chain(caller or sys._getframe(2), cause.boundary)  # noqa: SLF001
        chain += cause.spawned_from
        # The request carries its number, because a server may execute it after its client has given up.
        request.trace_number = number = next(self._numbers)
        event = {
            "kind": "request",
            "client": self._client_number(client),
            "actor": cause.actor,
            "sender": sender,
            "operation": cause.operation,
            "request": number,
            "code": self._codes.setdefault(chain, len(self._codes)) if chain and sender else None,
        }
        self._append(self.payloads.request(op, request, event))

    def reply(self, client: Any, request: Any, result: Any, zxid: int) -> None:
        """Record a server's reply, which kazoo has just stored in the asynchronous ``result``."""
        if (number := getattr(request, "trace_number", None)) is None:
            return
        event = {"kind": "reply", "request": number, "zxid": zxid}
        if result.successful():
            self.payloads.result(OPS[type(request).__name__], request, result.value, client.chroot, event)
        elif result.ready():
            event["error"] = error_name(result.exception)
        else:
            return
        self._append(event)

    def no_reply(self, request: Any, reason: str) -> None:
        """Record that a request will never get a reply."""
        if (number := getattr(request, "trace_number", None)) is not None:
            self._append({"kind": "no_reply", "request": number, "reason": reason})

    def watch(self, client: Any, path: str, change: str) -> None:
        """Record that a watch event reaches a client."""
        self._append({"kind": "watch", "client": self._client_number(client), "path": path, "change": change})

    def session(self, client: Any, state: str | None, session_id: int | None) -> None:
        """Record a client's session id and, unless it is None, the new state of that session."""
        number = self._client_number(client)
        if session_id and session_id not in self._clients[number]["sessions"]:
            self._clients[number]["sessions"].append(session_id)
        if state is not None:
            self._append({"kind": "session", "client": number, "state": state})

    # -- Disks and simulated servers --

    def disk(self, participant: str, action: str, key: str, digest: str, data: bytes | None = None) -> None:
        """Record that a participant has saved or discarded the copy of a transaction.

        Args:
            participant: The owner of the disk.
            action: "save" or "discard".
            key: The transaction's id.
            digest: The SHA-256 of the payload. A disk can hold different payloads for one id.
            data: The payload, if it was saved.
        """
        operation = getattr(getcurrent(), self._attribute, _NO_CAUSE).operation
        text = None if data is None else self.payloads.data(data)
        self.add(
            "disk",
            participant=participant,
            operation=operation,
            action=action,
            key=key,
            digest=digest[:_DIGEST_CHARACTERS],
            data=text,
        )

    def znode(self, change: str, path: str, node: Any, zxid: int, request: Any = None) -> None:
        """Record that a simulated ensemble has committed a change.

        Args:
            change: "created", "changed" or "deleted".
            path: The znode's absolute path.
            node: The znode after the change or, if it was deleted, before.
            zxid: The id of the transaction.
            request: The request that caused the change, if any.
        """
        event = {"kind": "znode", "path": path, "change": change, "zxid": zxid}
        if change != "deleted":
            event |= {"data": self.payloads.data(node.data), "version": node.version}
        if node is not None and node.owner:
            event["owner_session"] = node.owner
        if (number := getattr(request, "trace_number", None)) is not None:
            event["request"] = number
        self._append(event)


def _without_folders(text: str) -> str:
    """Remove the run's temporary folder from the paths in a message, because it differs from run to run."""
    if tempfile.tempdir is None:  # gettempdir() might draw a random number
        return text
    return re.sub(re.escape(str(tempfile.tempdir)) + r"[/\\][^/\\\s]+[/\\]", "", text)
