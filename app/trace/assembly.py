"""This module turns the raw events of one or more processes into a trace. It has no effects.

It orders the events by time, numbers operations and requests from 1, makes paths relative to the run's root,
and gives each event its participant and its operation.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from operator import itemgetter
from typing import Any

from app.trace.format import DEMO, OUTSIDE, RUN_ENDED, Event, Trace
from app.trace.observed_znodes import ObservedZnodes, confirmed_writes
from app.trace.tracer import ClientNames, RawTrace, Tracer
from app.trace.watch_causes import WatchCauses

_WRITES = ("create", "set", "delete", "multi")


@dataclass(eq=False)
class _Process:
    """The raw events of one process, and the trace's numbers for its operations, requests and code."""

    raw: RawTrace
    is_duplicate: bool = False  # whether another process may have recorded the same operations and faults
    operations: dict[int, int] = field(default_factory=dict)
    requests: dict[int, _Request] = field(default_factory=dict)
    codes: dict[int, int] = field(default_factory=dict)


@dataclass(eq=False, slots=True)
class _Request:
    event: Event
    client: tuple[_Process, int]
    has_ended: bool = False


def assemble(header: Event, tracer: Tracer, root: str) -> Trace:
    """Return the trace of a run.

    Args:
        header: The trace's header.
        tracer: Has the raw events of this process and of the others.
        root: The absolute path of the run's root znode, or "" if the run has none.
    """
    sources = [_Process(raw) for raw in (tracer.raw(), *tracer.others)]
    sources.append(_Process({"events": tracer.included, "clients": [], "codes": []}, is_duplicate=True))
    merged = [(event["at_ns"], event, source) for source in sources for event in source.raw["events"]]
    merged.sort(key=itemgetter(0))
    assembler = _Assembler(sources, root, header, tracer.transaction_ids)
    assembler.add_all(merged, tracer.began_ns)
    events = assembler.finish()
    for event in events if tracer.aliases else ():
        if event.get("participant") in tracer.aliases:
            event["participant"] = tracer.aliases[event["participant"]]
    return Trace(header, events)


class _Assembler:
    """Converts raw events one by one, in the order of their times."""

    def __init__(
        self, sources: Sequence[_Process], root: str, header: Event, transaction_ids: Mapping[str, str]
    ) -> None:
        self._transaction_ids = transaction_ids
        self._root = root
        self._max_events: int = header["max_events"]
        self._observed = None if header["simulated"] else ObservedZnodes()
        self._watches = WatchCauses()
        self._events: list[Event] = []
        self._at_ns = 0
        self._is_full = False
        self._session_owners = {
            session: client["owner"] or DEMO
            for source in sources
            for client in source.raw["clients"]
            for session in client["sessions"]
        }
        self._requests: list[_Request] = []
        self._operation_count = self._code_count = 0
        self._running: set[int] = set()
        self._invocations: dict[tuple[str, int], list[tuple[str, int]]] = {}
        self._faults: set[tuple[int, str, object]] = set()
        self._writes_by_key: dict[str, int] = {}
        self._names_in_paths: set[str] = set()
        self._relative_paths: dict[str, str] = {}
        self._latest_by_path: dict[tuple[object, str], Event] = {}
        self._converters = {
            "invoke": self._invoke,
            "observe": self._invoke,
            "return": self._return,
            "request": self._request,
            "reply": self._reply,
            "no_reply": self._reply,
            "watch": self._watch,
            "session": self._session,
            "znode": self._znode,
            "disk": self._disk,
            "fault": self._fault,
            "verdict": self._verdict,
        }

    def add_all(self, merged: Iterable[tuple[int, Event, _Process]], began_ns: int) -> None:
        """Convert raw events, each given with its raw time and its process."""
        for raw_ns, raw, source in merged:
            kind = raw["kind"]
            self._at_ns = at_ns = raw_ns - began_ns if raw_ns > began_ns else 0
            if kind == "limit":
                self._stop()
            elif not self._is_full or kind == "verdict":
                event = raw.copy()
                event["at_ns"] = at_ns
                if converter := self._converters.get(kind):
                    converter(event, source, raw_ns)
                else:
                    self._emit(event)

    def finish(self) -> list[Event]:
        for request in self._requests:
            if not request.has_ended:
                event = {"kind": "no_reply", "at_ns": self._at_ns, "request": request.event["request"]}
                self._emit(event | _attribution(request.event) | {"reason": RUN_ENDED})
        self._watches.attribute()
        return self._events

    def _emit(self, event: Event) -> bool:
        """Add an event to the trace. Return False instead if the trace is full."""
        if len(self._events) >= self._max_events:
            self._stop()
        if self._is_full:
            return False
        self._events.append(event)
        return True

    def _stop(self) -> None:
        if not self._is_full:
            self._is_full = True
            self._events.append({"kind": "limit", "at_ns": self._at_ns, "max_events": self._max_events})

    def _relative(self, path: str) -> str:
        """Compute and remember the relative form of a path that occurs for the first time."""
        is_inside = f"{path}/".startswith(f"{self._root}/")
        relative = self._relative_paths[path] = (
            (path[len(self._root) :] or "/") if is_inside else OUTSIDE + path
        )
        self._names_in_paths.update(path.split("/"))
        return relative

    def _convert_paths(self, event: Event) -> Event:
        """Make the paths of a request or a reply relative, and name the owners of ephemeral znodes."""
        if "parts" in event:
            parts = event["parts"] = event["parts"].copy()
            for index, part in enumerate(parts):
                if part:
                    parts[index] = self._convert_paths(part.copy())
        if "path" in event:
            event["path"] = self._relative_paths.get(event["path"]) or self._relative(event["path"])
        if "owner_session" in event:
            event["owner"] = self._session_owners.get(event.pop("owner_session"), "unknown")
        return event

    def _write_of(self, *names: str) -> int | None:
        """Return the latest write whose key is one of ``names``, as a transaction's id is in its paths.

        A key counts only if no path had that name before its first write. This excludes registers.
        """
        for name in names:
            if name in self._writes_by_key:
                return self._writes_by_key[name]
        return None

    # -- Operations, faults and verdicts --

    def _invoke(self, event: Event, source: _Process, raw_ns: int) -> None:
        same_time = self._invocations.setdefault((event["participant"], raw_ns), [])
        if source.is_duplicate and any(key == event["key"] for key, _ in same_time):
            return
        local, number = event["operation"], self._operation_count + 1
        event["operation"] = number
        if self._emit(event):
            self._operation_count = source.operations[local] = number
            same_time.append((event["key"], number))
            self._running.add(number)
            name = self._transaction_ids.get(event["key"]) or event["key"].rpartition("/")[2]
            if event.get("op") == "write" and (
                name in self._writes_by_key or name not in self._names_in_paths
            ):
                self._writes_by_key[name] = number

    def _return(self, event: Event, source: _Process, raw_ns: int) -> None:
        if (number := source.operations.get(event["operation"])) is not None:
            self._running.discard(number)
            self._emit(event | {"operation": number})

    def _fault(self, event: Event, source: _Process, raw_ns: int) -> None:
        name, target = event["fault"], event["target"]
        if not (source.is_duplicate and (raw_ns, name, target) in self._faults):
            self._faults.add((raw_ns, name, target))
            victim = f"server {target}" if name.endswith(" server") else str(target)
            self._emit(event | {"participant": DEMO if target is None else victim, "operation": None})

    def _verdict(self, event: Event, source: _Process, raw_ns: int) -> None:
        # A verdict's keys lack the prefix that keeps the naive and the correct version apart.
        witness = {
            number
            for process, invoked_ns, wanted in event["witness"]
            for key, number in self._invocations.get((process, invoked_ns), ())
            if key == wanted or key.endswith(f"/{wanted}")
        }
        self._events.append(event | {"witness": sorted(witness)})

    def _disk(self, event: Event, source: _Process, raw_ns: int) -> None:
        operation = source.operations.get(event.get("operation", 0))
        self._emit(
            event | {"operation": operation if operation in self._running else self._write_of(event["key"])}
        )

    # -- ZooKeeper --

    def _request(self, event: Event, source: _Process, raw_ns: int) -> None:
        index, actor, sender = event.pop("client"), event.pop("actor"), event.pop("sender")
        client, names = (source, index), source.raw["clients"][index]
        self._convert_paths(event)
        path = event.get("path", "")
        event["participant"] = names["owner"] or actor or DEMO
        event["operation"] = source.operations.get(event["operation"])
        if names["owner"] and event["operation"] not in self._running:
            event["operation"] = None  # a participant's thread may outlive the operation that started it
        is_harness = sender == "harness" or not (names["owner"] or actor)
        if is_harness and path.startswith(OUTSIDE):
            return  # the upkeep of this run's root and of other runs
        if (code := event["code"]) is not None:
            event["code"] = source.codes.get(code) or self._define_code(code, source)
        if sender is None and (earlier := self._latest_by_path.get((client, path))) is not None:
            # kazoo's own thread continues an earlier call, as a DataWatch does after each change.
            event["code"], is_harness = earlier["code"], "harness" in earlier
            if "watch" not in earlier:
                event |= _attribution(earlier)
        if is_harness:
            event["harness"] = True
        elif event["operation"] is None and self._writes_by_key:
            paths = [part["path"] for part in event.get("parts", ())] or [path]
            event["operation"] = self._write_of(*"/".join(paths).split("/"))
        if names["via"]:
            event["via"] = names["via"]
        local, event["request"] = event["request"], len(self._requests) + 1
        event["message"] = self._message(event, client)
        if self._emit(event):
            source.requests[local] = request = _Request(event, client)
            self._requests.append(request)
            self._latest_by_path[client, path] = event
            self._watches.requested(client, event)

    def _define_code(self, local: int, source: _Process) -> int:
        """Add the ``code`` event for a process's code that is used for the first time. Return its number."""
        self._code_count = source.codes[local] = number = self._code_count + 1
        self._emit({"kind": "code", "at_ns": self._at_ns, "code": number} | source.raw["codes"][local])
        return number

    def _message(self, event: Event, client: tuple[_Process, int]) -> int:
        """Return a request's message. A request that directly follows a pure check shares its message."""
        message: int = event["request"]
        if "path" in event and self._requests and "parts" in (check := self._requests[-1].event):
            is_check = len(check["parts"]) == 1 and check["parts"][0]["op"] == "check"
            latest = self._events[-2 if self._events[-1]["kind"] == "code" else -1]
            is_same_cause = self._requests[-1].client == client and check["operation"] == event["operation"]
            if is_check and latest is check and is_same_cause:
                message = check["message"]
        return message

    def _reply(self, event: Event, source: _Process, raw_ns: int) -> None:
        request = source.requests.get(event["request"])
        if request is None or request.has_ended:
            return
        request.has_ended = True
        owner = None
        part_owners = {}
        if "path" in event or "owner_session" in event or any(event.get("parts", ())):
            owner = self._convert_paths(event).pop("owner", None)
            for part, result in zip(request.event.get("parts", ()), event.get("parts", ()), strict=False):
                if "owner" in result:
                    part_owners[part["path"]] = result.pop("owner")
        _inherit(event, request.event)
        if not self._emit(event) or event["kind"] == "no_reply":
            return
        self._watches.replied(request.client, request.event, event)
        if self._observed is None:
            return
        for change in confirmed_writes(request.event, event):
            self._watches.changed(change, request.event)
        for change in self._observed.changes(request.event, event, owner, part_owners):
            is_own_write = request.event["op"] in _WRITES
            attribution = _attribution(event) | (
                {"request": event["request"]} if is_own_write else {"operation": None}
            )
            if not is_own_write:
                self._watches.changed(change, None)
            self._emit({"kind": "znode", "at_ns": self._at_ns} | change | attribution)

    def _znode(self, event: Event, source: _Process, raw_ns: int) -> None:
        if self._root.startswith(event["path"] + "/"):
            return  # an ancestor of the run's root
        self._convert_paths(event)
        if (request := source.requests.get(event.pop("request", 0))) is not None:
            _inherit(event, request.event)
        else:  # a session has ended, or the harness has changed the servers directly
            event |= _owned_by(event.get("owner", DEMO))
        if self._emit(event):
            self._watches.changed(event, request.event if request else None)

    def _watch(self, event: Event, source: _Process, raw_ns: int) -> None:
        client = source, event.pop("client")
        self._convert_paths(event)
        if (request := self._watches.fired(client, event)) is not None:
            event |= _attribution(request) | {"operation": None}
        else:
            event |= _owned_by(_names(client)["owner"] or DEMO)
        self._emit(event)

    def _session(self, event: Event, source: _Process, raw_ns: int) -> None:
        if "owner_session" in event:
            owner = self._session_owners.get(event.pop("owner_session"), DEMO)
        else:
            owner = _names((source, event.pop("client")))["owner"] or DEMO
        self._emit(event | _owned_by(owner))


def _names(client: tuple[_Process, int]) -> ClientNames:
    return client[0].raw["clients"][client[1]]


def _attribution(event: Event) -> dict[str, Any]:
    """Return the fields that an event passes on to the events that it causes."""
    fields = {"participant": event["participant"], "operation": event["operation"]}
    if "harness" in event:
        fields["harness"] = True
    return fields


def _inherit(event: Event, request: Event) -> None:
    """Give a reply or a change the attribution and the number of its request."""
    event["participant"], event["operation"] = request["participant"], request["operation"]
    if "harness" in request:
        event["harness"] = True
    event["request"] = request["request"]


def _owned_by(participant: str) -> dict[str, Any]:
    fields = {"participant": participant, "operation": None}
    return fields | {"harness": True} if participant == DEMO else fields
