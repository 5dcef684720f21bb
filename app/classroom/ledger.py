"""The history of one round: recorded, judged as it grows, and kept for the next master.

It stands on the shared volume, a line for each operation. A write has a line before it is sent, too, as
unknown: if this master dies then, the next one knows that it may have happened.
"""

import logging
import re
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from app.checker.history import Action, FaultEvent, History, HistoryError, Operation, Recorder, Value
from app.checker.linearizability import check_register
from app.checker.parsing import from_json
from app.checker.register_history import recent
from app.checker.verdict import Verdict
from app.checker.wording import counted
from app.consistency.engine.versions import Versioned
from app.consistency.quorum import N, Quorum
from app.demo.faults import HEALED_BY, Fault as Harm
from app.demo.recording import otherwise_recorded
from app.web.answers import BadRequest

log = logging.getLogger(__name__)

PROTOCOLS = ("full", "notes")
MOST_OPERATIONS = 300  # of each protocol: judged in a few milliseconds
MOST_FAULTS = 500
# Lines of the file, until it is written anew without those that no longer count.
_MOST_LINES = 10_000
# Masters of one machine share its monotonic clock. Another machine's began at another time.
_ONE_CLOCK_NS = 3600 * 10**9
_MOST_DIGITS = 10
_HEALED = ("heal", "restart")

OBJECTS = "classroom_"
_FILE = re.compile(r"round-(?P<number>[0-9]{1,9})-w(?P<w>[1-5])-r(?P<r>[1-5])\.jsonl")


@dataclass(frozen=True, slots=True)
class Round:
    """W and R stay as they are, and one history is judged. Another setting begins another round."""

    number: int = 1  # in the names of its objects, so that no write of an earlier round reaches them
    w: int = 3
    r: int = 3

    @property
    def quorum(self) -> Quorum:
        """R + W <= N is allowed here: what it costs is seen in the verdict."""
        return Quorum(N, self.w, self.r, weak=True)

    @property
    def file(self) -> str:
        return f"round-{self.number}-w{self.w}-r{self.r}.jsonl"

    def object_of(self, protocol: str) -> str:
        return f"{OBJECTS}{self.number}_{protocol}"

    def next(self, told: Mapping[str, Any]) -> "Round":
        """The one that a page asks for. Raises BadRequest."""
        w, r = told.get("w"), told.get("r")
        if not all(type(one) is int and 1 <= one <= N for one in (w, r)):
            raise BadRequest(f'w and r are numbers from 1 to {N}: {{"w": 3, "r": 3}}')
        return Round(self.number + 1, int(w or 0), int(r or 0))

    @classmethod
    def latest(cls, folder: Path) -> "Round":
        """The one that a former master has left, or the first."""
        found = [fits for file in folder.glob("round-*") if (fits := _FILE.fullmatch(file.name))]
        rounds = [cls(int(fits["number"]), int(fits["w"]), int(fits["r"])) for fits in found]
        return max(rounds, key=lambda one: one.number, default=cls())


class Ledger:
    """One round's; read, if a former master has left it."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._operations: dict[object, Operation] = {}
        self._faults: list[FaultEvent] = []
        self._convicted: dict[str, Verdict] = {}
        self._lines = 0
        self._forgotten = dict.fromkeys(PROTOCOLS, 0)
        if path.exists():
            self._read_back()
        last_ns = max([one.invoked_ns for one in self._operations.values()], default=0)
        since_ns = time.monotonic_ns() - last_ns
        self._shift_ns = 0 if not last_ns or 0 < since_ns < _ONE_CLOCK_NS else 10**9 - since_ns

    def _read_back(self) -> None:
        for line in self._path.read_text(encoding="utf-8", errors="replace").splitlines():
            try:
                entry = from_json(line)
            except HistoryError as error:  # the last line of a master that has died in the middle of it
                log.info("%s: %s", self._path.name, error)
                continue
            if isinstance(entry, FaultEvent):
                self._faults.append(entry)
            else:
                self._operations[_name(entry)] = entry

    @property
    def last_number(self) -> int:
        """The greatest that ends a value which was written."""
        ends = [str(one.value).rpartition("-")[2] for one in self._operations.values()]
        return max((int(end) for end in ends if end.isdecimal() and len(end) < _MOST_DIGITS), default=0)

    # -- recording --

    def record(
        self,
        process: str,
        op: Action,
        protocol: str,
        value: Value,
        do: Callable[[], Versioned],
        answered_by: Callable[[], Iterable[str]] = tuple,
    ) -> Versioned:
        """Do it and write down how it ended, and who had answered by then. Raises as ``do`` does.

        After a conviction nothing is added.
        """
        if protocol in self._convicted:
            return do()
        if op == "write":
            self._keep(Operation(process, op, protocol, value, self._now_ns(), None, "unknown"))
        recorder = Recorder(clock=self._now_ns)
        pending = recorder.invoke(process, op, protocol, value if op == "write" else None)
        try:
            with otherwise_recorded(pending):
                held = do()
            pending.ok(held.value.decode(errors="replace") or None)
        finally:
            for operation in recorder.history().operations:
                self._keep(replace(operation, answered_by=tuple(answered_by())))
        return held

    def harmed(self, now: Mapping[str, str], silent: Collection[str] = ()) -> None:
        """What is done to whom now: written down if it is news, after a former master's faults, too.

        ``silent``: those whose faults may last.
        """
        last = {str(one.value): "" if one.op in _HEALED else one.op for one in self._faults}
        for whom in sorted({*last, *now}):
            before, after = last.get(whom, ""), now.get(whom, "")
            if before != after and (after or whom not in silent):
                fault = FaultEvent(after or HEALED_BY[Harm(before)], whom, self._now_ns())
                self._faults = [*self._faults, fault][-MOST_FAULTS:]
                self._write(fault)

    def _keep(self, operation: Operation) -> None:
        self._operations[_name(operation)] = operation
        self._write(operation)

    def _write(self, entry: Operation | FaultEvent) -> None:
        with self._path.open("a", encoding="utf-8") as file:
            file.write(f"{entry.to_json()}\n")
        self._lines += 1

    def ago_ms(self, verdict: Verdict) -> int:
        """How long ago the last operation of its witness ended."""
        ended = max(one.ended_ns or one.invoked_ns for one in verdict.witness)
        return int(self._now_ns() - ended) // 10**6

    def _now_ns(self) -> int:
        return time.monotonic_ns() + self._shift_ns

    # -- judging --

    def history(self, protocol: str) -> History:
        return History.of([*self._of(protocol), *self._faults])

    def judge(self) -> dict[str, Verdict]:
        """Of each protocol, as of now. What no longer counts is forgotten."""
        for protocol in PROTOCOLS:
            if protocol not in self._convicted:
                verdict = check_register(self._of(protocol))
                if verdict.outcome == "violated":
                    self._convicted[protocol] = verdict
        self._forget()
        return {protocol: self._convicted.get(protocol) or self._so_far(protocol) for protocol in PROTOCOLS}

    def _so_far(self, protocol: str) -> Verdict:
        done = self._of(protocol)
        if not done:
            return Verdict("in doubt", "nothing to judge yet")
        faults = sum(fault.op not in _HEALED for fault in self._faults)
        size = counted(len(done) + self._forgotten[protocol], "operation")
        return Verdict("held", f"no wrong answer so far: {size} under {counted(faults, 'fault')}")

    def _of(self, protocol: str) -> list[Operation]:
        done = [operation for operation in self._operations.values() if operation.key == protocol]
        return sorted(done, key=lambda operation: operation.invoked_ns)

    def _forget(self) -> None:
        for protocol in PROTOCOLS:
            if len(done := self._of(protocol)) > 2 * MOST_OPERATIONS:
                kept = set(recent(done, MOST_OPERATIONS))
                self._forgotten[protocol] += len(done) - len(kept)
                for operation in done:
                    if operation not in kept:
                        del self._operations[_name(operation)]
        if self._lines > _MOST_LINES:
            fresh = self._path.with_suffix(".new")
            lines = History.of([*self._operations.values(), *self._faults]).lines()
            fresh.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
            fresh.replace(self._path)
            self._lines = 0


def _name(operation: Operation) -> object:
    """By which a write is found again when it has ended: its value is written once."""
    if operation.op == "write":
        return operation.key, operation.value
    return operation.key, operation.process, operation.invoked_ns
