"""This module makes primary-backup replication playable.

A write has six messages: the primary publishes it, the backup hears of it, the backup sends its ACK, the
primary hears of that, the primary commits, and ZooKeeper confirms the commit. The election, and the reads
that follow a watch event, are delivered without a move.
"""

import random
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, ClassVar

from kazoo.exceptions import BadVersionError, NodeExistsError

from app.checker.durability import durable
from app.checker.history import History, Operation, writes
from app.checker.operation_descriptions import pluralize
from app.checker.verdict import NOTHING_RECORDED, Verdict
from app.cluster.election import create_election_znodes
from app.cluster.role_changes import Member
from app.consistency.engine.disk import Disk
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Outcome
from app.consistency.naive_protocols import NaiveBackup, NaivePrimary
from app.consistency.primary_backup import ACK_TIMEOUT_S
from app.harness.operation_recording import recorded_read, recorded_write
from app.project.protocols import PROTOCOLS
from app.zookeeper import client as zk, paths
from lab.scenarios import BadMove, Card, Message, Protocol, ScenarioError
from lab.scenarios.protocol import CUT_OFF, DISK_FAILS
from lab.simulated.disk import ProcessFiles, SimulatedDisk

_FOLDER = Path("/copies")
_RECORD = re.compile(rf"{paths.JOBS}/(?P<value>[^/]+)(?:/(?P<part>backup_ack|outcome))?")


class PrimaryBackupProtocol(Protocol):
    """The primary P and the backup B. The correct version elects them, and further members can replace them.

    A value is also the id of its transaction.
    """

    GUARANTEE = "an acknowledged write is on two disks and can be read, and a refused write is not stored"
    OPTIONS: ClassVar = {"naive": False, "members": "PB"}
    ASSIGNMENTS = PROTOCOLS["pair"].assignments
    HELP: ClassVar = {
        "P writes blue": "ask the primary to store a value",
        "P reads blue": "ask the primary whether it has stored that value",
        "fail disk B": "let every write to B's disk fail, until `repair disk B`",
    }

    def set_up(self) -> None:
        world, names = self.world, self.world.options["members"]
        if not re.fullmatch(r"[A-Z]{2,4}", names):
            raise ScenarioError(f"members={names} is invalid: use two to four capital letters, such as PBC")
        self._is_naive: bool = world.options["naive"]
        self._values: list[str] = []
        self._roles: dict[str, Any] = {}
        self._performers: dict[str, Any] = {}  # the primary that has begun each process's latest operation
        self._disks = {} if self._is_naive else {name: SimulatedDisk(random.Random(0)) for name in names}
        world.call(lambda: create_election_znodes(world.admin, zk.Deadline(zk.STEP_S)))
        for place, name in enumerate(names[:2] if self._is_naive else names):
            start = partial(self._start_naive, name, place) if self._is_naive else partial(self._start, name)
            world.add_process(name, start, role="member")

    def _start(self, name: str) -> None:
        self._roles.pop(name, None)
        disk = Disk(_FOLDER, files=ProcessFiles(self._disks[name]))
        disk.owner = name
        self._roles[name] = Member(self.world.connect(), name, disk)
        self._roles[name].start()

    def _start_naive(self, name: str, place: int) -> None:
        self._roles.pop(name, None)
        if place == 0:
            self._roles[name] = NaivePrimary(self.world.connect(), ack_timeout_s=ACK_TIMEOUT_S)
        else:
            self._roles[name] = NaiveBackup(self.world.connect(), name)
            self._roles[name].start()

    def _primary(self, name: str) -> Any:
        """Return the process's primary, if it believes that it has that role."""
        role = self._roles.get(name)
        return role if isinstance(role, NaivePrimary) else getattr(role, "primary", None)

    def operations(self, name: str) -> Iterable[str]:
        if self._primary(name) is None:
            return ()
        reads = [] if self._is_naive else [f"reads {value}" for value in self._values]
        return (f"writes {self.unused_value()}", *reads)

    def operation(self, name: str, words: Sequence[str]) -> Callable[[], str]:
        if (primary := self._primary(name)) is None:
            raise BadMove(f"{name} is not acting as the primary")
        self._performers[name] = primary
        match words:
            case ["writes", value]:
                self.use_value(value)
                self._values.append(value)
                return partial(self._write, name, primary, value)
            case ["reads", *_] if self._is_naive:
                raise BadMove("the naive version has no reads")
            case ["reads", value] if value in self._values:
                return partial(self._read, name, primary, value)
        raise BadMove(
            f'a primary\'s operations are "{name} writes VALUE" and, after that, "{name} reads VALUE"'
        )

    def _write(self, name: str, primary: Any, value: str) -> str:
        submit = partial(primary.submit, job_id=value, payload=value.encode())
        recorded_write(self.world.recorder, f"{name}'s client", value, value, submit)
        return f"{name} reports that {value} is stored"

    def _read(self, name: str, primary: Any, value: str) -> str:
        def read() -> tuple[str | None, None]:
            return (primary.read(value) or b"").decode() or None, None

        found = recorded_read(self.world.recorder, f"{name}'s client", value, read)
        return f"{name} has read {found}" if found else f"{name} reports that it has no {value}"

    def faults(self) -> Mapping[str, Callable[[], str]]:
        return {
            f"{'repair' if disk.is_full else 'fail'} disk {name}": partial(self._switch_disk, name)
            for name, disk in self._disks.items()
        }

    def _switch_disk(self, name: str) -> str:
        disk = self._disks[name]
        disk.is_full = not disk.is_full
        self.world.recorder.fault("full" if disk.is_full else "heal", name)
        return f"every write to {name}'s disk now fails" if disk.is_full else f"{name}'s disk works again"

    # -- Messages --

    def is_automatic(self, message: Message) -> bool:
        value, part = _subject(message)
        if message.kind == "request":
            return not part
        if message.kind == "event":
            is_awaited = part == "backup_ack" and self.world.is_busy(message.receiver)
            is_news = part == "list" or (part == "outcome" and self._decision(value) == "aborted")
            is_backup = self._is_naive or getattr(self._roles.get(message.receiver), "backup", None)
            return not (is_awaited or (is_news and is_backup))
        if part == "backup_ack":  # it matters only to a backup that has sent its ACK before saving its copy
            return self._is_naive or message.error is not None or value in self._copies(message.receiver)
        return part not in ("outcome", "epoch") and not (part == "record" and message.error)

    def describe(self, message: Message) -> str:
        value, part = _subject(message)
        if message.kind == "event":
            if part == "list":
                return "there is a new write"  # a watch event carries no value
            return f"ACK for {value}" if part == "backup_ack" else f"{value} is {self._decision(value)}"
        if message.kind == "reply" and message.error:
            reasons = {
                BadVersionError: "your epoch has ended",
                NodeExistsError: f"{value} is already decided",
            }
            return f"rejected: {reasons.get(type(message.error), 'the backup is gone')}"
        if part == "outcome":
            decision = Outcome.from_bytes(message.writes[0].data).decision
            verb = "commit" if decision == "committed" else "abort"
            return f"{verb} {value}" if message.kind == "request" else f"{value} is {decision}"
        if message.kind == "reply":
            return {"epoch": "yes, you are", "backup_ack": "your ACK is recorded"}.get(part, "ok")
        wordings = {
            "record": f"publish {value}",
            "backup_ack": f"ACK for {value}",
            "epoch": "am I still the primary?",
        }
        return wordings.get(part) or super().describe(message)

    # -- What the disks hold --

    def _decision(self, value: str) -> str | None:
        znode = self.world.znode(paths.outcome(value)) if value else None
        return Outcome.from_bytes(znode.data).decision if znode else None

    def _copies(self, name: str) -> list[str]:
        if self._is_naive:
            return (
                sorted(getattr(self._roles.get(name), "acknowledged", ())) if self.world.is_up(name) else []
            )
        files = self._disks[name].certain(_FOLDER)
        return sorted(data.decode() for file, data in files.items() if not file.startswith("."))

    def _epoch(self) -> Epoch:
        znode = self.world.znode(paths.EPOCH)
        return Epoch.from_znode(znode.data, znode.version)

    def compared_state(self) -> Mapping[str, object]:
        return {name: self._copies(name) for name in self.state()}

    def state(self) -> Mapping[str, str]:
        names = self.world.options["members"]
        if self._is_naive:
            return {names[1]: " ".join(self._copies(names[1])) or "nothing"}
        epoch, state = self._epoch(), {}
        for name in names:
            role = {epoch.primary: "primary", epoch.backup: "backup"}.get(name)
            notes = [
                role if self.world.is_up(name) else "down",
                "isolated" if self.world.is_isolated(name) else None,
                "disk fails" if self._disks[name].is_full else None,
            ]
            remark = ", ".join(filter(None, notes))
            state[name] = (" ".join(self._copies(name)) or "nothing") + (f" [{remark}]" if remark else "")
        return state

    def cards(self) -> Sequence[Card]:
        names = self.world.options["members"][: 2 if self._is_naive else None]
        members = [
            Card(name, self._title(name), 2 if place else 0, "replica", self._held(name), self._notes(name))
            for place, name in enumerate(names)
        ]
        records = self.world.znode(paths.JOBS).children
        holds = [f"{one}: {self._decision(one) or 'published'}" for one in self._values if one in records]
        epoch = None if self._is_naive else self._epoch()
        notes = [f"epoch {epoch.number}: the primary is {epoch.primary}"] if epoch and epoch.primary else []
        return [*members, Card("zk", "ZooKeeper", 1, "service", holds, notes)]

    def _believed_primary(self, name: str) -> Any:
        """Return the primary that runs the process's operation, which may outlive the process's role."""
        return (self._performers.get(name) if self.world.is_busy(name) else None) or self._primary(name)

    def _title(self, name: str) -> str:
        """Return the role that a process has, or had last if it has not heard of a failover."""
        if self._is_naive:
            return f"{'Primary' if name == self.world.options['members'][0] else 'Backup'} {name}"
        epoch = self._epoch()
        if name != epoch.primary and self._believed_primary(name) is not None:
            return f"Old primary {name}"
        return f"{ {epoch.primary: 'Primary', epoch.backup: 'Backup'}.get(name, 'Spare') } {name}"

    def _held(self, name: str) -> list[str]:
        if self._is_naive and name == self.world.options["members"][0]:
            return []  # the naive primary keeps no copy
        return self._copies(name) or ["nothing"]

    def _notes(self, name: str) -> list[str]:
        if not self.world.is_up(name):
            return []
        if self._is_naive:
            return ["keeps no copy"] if name == self.world.options["members"][0] else []
        primary = self._believed_primary(name)
        still = "" if name == self._epoch().primary else "still in "
        notes = {
            f"{still}epoch {primary and primary.epoch.number}": primary is not None,
            CUT_OFF: self.world.is_isolated(name),
            DISK_FAILS: self._disks[name].is_full,
        }
        return [note for note, applies in notes.items() if applies]

    def notation(self, operation: Operation) -> str:
        if operation.op == "write":
            return f"W({operation.key})"
        result = "NIL" if operation.value is None else "found"
        return f"R({operation.key}){result if operation.outcome == 'ok' else ''}"

    def meaning(self, operation: Operation) -> str:
        if operation.op == "write":
            return f"store {operation.key}"
        return (
            super().meaning(operation) if operation.value is None else f"looked for {operation.key}, found it"
        )

    def check(self, history: History) -> Verdict:
        if not history.operations:
            return NOTHING_RECORDED
        stored, refused = ([one.key for one in writes(history.operations, end)] for end in ("ok", "refused"))
        seen = [self._second_copy(value) for value in stored]
        seen += [(place, value, value, None) for value in refused for place in self._keepers(value)]
        verdict = durable(self.world.observed(history, *seen))
        if verdict.outcome != "held":
            return verdict
        counts = (
            f"{pluralize(len(self._values), 'write')}: {len(stored)} acknowledged, {len(refused)} refused"
        )
        if unanswered := len(self._values) - len(stored) - len(refused):
            counts += f", {unanswered} in doubt or unfinished"
        copies = [(name, value) for name in self._disks for value in refused if value in self._copies(name)]
        if not copies:
            return Verdict(
                "held", f"no acknowledged write is missing, and no refused write is stored ({counts})"
            )
        for name, value in copies:
            if reason := self.world.why_unsettled([name]):  # a fault may have cost it the backup's role
                copy = f"{name} still has a copy of the refused {value}"
                return Verdict("in doubt", f"{copy}, and may yet delete it: {reason}")
        left = ", ".join(f"{value} on {name}'s disk" for name, value in copies)
        checked = f"no acknowledged write is missing, and no refused write is committed ({counts})"
        return Verdict("held", f"{checked}; left over from a refused write: {left}")

    def _second_copy(self, value: str) -> tuple[str, str, str | None, None]:
        """Observe an acknowledged value. If it has too few copies, look at a member that lacks it."""
        names = self.world.options["members"]
        if self._is_naive:
            found = value if value in self._copies(names[1]) else None
            return f"a check of {names[1]}", value, found, None
        lacking = [name for name in names if value not in self._copies(name)]
        if len(names) - len(lacking) >= 2:
            return "the disks", value, value, None
        epoch = self._epoch()
        name = min(lacking, key=lambda one: one not in (epoch.primary, epoch.backup))
        return f"a check of {name}'s disk", value, None, None

    def _keepers(self, value: str) -> list[str]:
        """Return the places that treat a refused value as stored.

        The backup may keep an aborted copy until it hears of the abort, so its disk counts only once it has
        come to rest. A member that lost that role before it heard may keep the copy for good.
        """
        if self._is_naive:
            return [name for name in self._roles if value in self._copies(name)]
        if self._decision(value) == "committed":
            return ["ZooKeeper"]
        backup = self._epoch().backup
        if backup is None or self.world.why_unsettled([backup]):
            return []
        return [f"{backup}'s disk"] if value in self._copies(backup) else []


def _subject(message: Message) -> tuple[str, str]:
    """Return the value that a message is about, and which part of its transaction.

    The part is "record", "backup_ack", "outcome", "list" for the list of records, "epoch" for a bare check
    of the epoch, or "" for bookkeeping.
    """
    if message.path == paths.JOBS:
        return "", "list"
    for path in [message.path, *(operation.path for operation in message.writes)]:
        if found := _RECORD.fullmatch(path):
            return found["value"], found["part"] or "record"
    kinds = [(type(operation).__name__, operation.path) for operation in message.operations]
    return "", "epoch" if kinds == [("CheckVersion", paths.EPOCH)] else ""


PROTOCOL = PrimaryBackupProtocol
