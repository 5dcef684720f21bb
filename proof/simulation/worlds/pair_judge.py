"""What is judged of a pair: each decision, as the store's log has it; and what is left when all is healed.

The log is the one order of everything that was asked of the store. So what a client can see only by luck, for
an instant or at a server that lags, shows here each time: each decision is one, by who leads, of what is on
two disks. In the end there is a look at both disks, at what the primary reads, and then at its successor.
"""

import time
from collections.abc import Container, Iterator
from contextlib import suppress
from functools import partial
from typing import Any

import eventlet

from app.checker.history import History, Operation
from app.checker.judges import judge_payloads
from app.checker.verdict import Verdict
from app.cluster.election import in_line
from app.consistency.engine.disk import sha256
from app.consistency.engine.fencing import NO_EPOCH, Epoch
from app.consistency.engine.transactions import KEEP_LAST, KEEP_S, Ack, Outcome, job_id_for
from app.demo.faults import Moment
from app.demo.recording import NOT_A_RESULT
from app.zookeeper import client as zk, paths
from lab.simulated import tree
from lab.simulated.clock import acting
from lab.simulated.forgetful_disk import ForgetfulDisk
from lab.simulated.replicated_log import LogEntry
from proof.chaos.audit import Violation
from proof.common.patience import until
from proof.simulation.simulated_stage import LOOK, SimulatedStage
from proof.simulation.worlds.pair_cast import FOLDER, MEMBERS, Members, Requests

# Exchanges from a record to its ACK at the primary. The backup lists, asks, copies and creates, the primary
# reads; a list and a read may be under way.
_ACK = 7


class PairLog:
    """Listens to an ensemble."""

    def __init__(self, stage: SimulatedStage, members: Members, later: Container[str] = ()) -> None:
        """``later``: of the records that are there, those that have a thousand older ones."""
        self._later = later
        self._stage, self._ensemble, self._members = stage, stage.ensemble, members
        self._epoch = NO_EPOCH
        self.outcomes: dict[str, tuple[Outcome, float]] = {}  # with the seconds at which each was decided
        self.used: dict[str, None] = {}  # transactions with a result: their copies may be gone
        self._published: dict[str, str] = {}  # the digest, by transaction
        self.led_since = 0  # the zxid
        self.complaints: list[Violation] = []
        self._ensemble.listeners.append(self._heard)

    def close(self) -> None:
        """Listen no more."""
        self._ensemble.listeners.remove(self._heard)

    def _heard(self, entry: LogEntry) -> None:
        for change in entry.changes:
            node = change.node
            match change.path.split("/")[1:]:
                case ["epoch"] if node is not None:
                    self._raised(node, entry.zxid)
                case ["jobs", job_id] if change.kind == "created" and node is not None:
                    self._published[job_id] = sha256(node.data)
                case ["jobs", job_id, "result"]:
                    self.used[job_id] = None
                case ["jobs", job_id, "backup_ack"] if node is not None:
                    self._acknowledged(job_id, Ack.from_bytes(node.data))
                case ["jobs", job_id, "outcome"] if node is not None:
                    self._decided(job_id, Outcome.from_bytes(node.data))
                case ["jobs", job_id, "outcome"]:
                    self._forgotten(job_id)

    def _complain(self, promise: str, sentence: str, job_id: str | None = None) -> None:
        self.complaints.append(Violation(promise, sentence, job_id))

    def _raised(self, node: tree.Node, zxid: int) -> None:
        """By who is first in line; a backup that it names has every copy."""
        old, new = self._epoch, Epoch.from_znode(node.data, node.version)
        self._epoch = new
        if new.primary_seat != old.primary_seat:
            self.led_since = zxid
        with acting(None):
            eventlet.spawn(self._stage.moments.now, Moment.TAKE_OVER, self._members.at(new.primary_seat))
        first = (*in_line(list(self._ensemble.nodes[paths.ELECTION].children)), None)[0]
        if new.number != old.number + 1 or new.primary_seat != first:
            sentence = f"epoch {new.number} of {new.primary_seat} follows {old.number}; first is {first}"
            self._complain("one leads", sentence)
        backup = self._members.at(new.backup_seat)
        for job_id, (outcome, _) in self.outcomes.items():
            if (
                outcome.decision == "committed"
                and backup is not None
                and job_id not in self.used
                and not self._members.keeps(backup, job_id, outcome.sha256)
            ):
                sentence = f"{new.backup} is recorded as the backup of epoch {new.number} without {job_id}"
                self._complain("a recorded backup has every copy", sentence, job_id)

    def _acknowledged(self, job_id: str, ack: Ack) -> None:
        number = self._members.names.index(ack.author) + 1
        if not self._members.had(number, job_id, ack.sha256):
            sentence = f"{ack.author} acknowledges {job_id}, which is not on its disk"
            self._complain("what is acknowledged is on the backup's disk", sentence, job_id)
        if ack.sha256 != self._published[job_id]:
            sentence = f"{ack.author} acknowledges something else than what was published as {job_id}"
            self._complain("what is acknowledged was published", sentence, job_id)

    def _decided(self, job_id: str, outcome: Outcome) -> None:
        if job_id in self.outcomes:
            before = self.outcomes[job_id][0]
            sentence = (
                f"{job_id} was {before.decision} by {before.by}, then {outcome.decision} by {outcome.by}"
            )
            self._complain("a transaction is decided once", sentence, job_id)
        self.outcomes[job_id] = outcome, time.time()
        if (outcome.epoch, outcome.by) != (self._epoch.number, self._epoch.primary):
            sentence = (
                f"{job_id} is {outcome.decision} by {outcome.by} of epoch {outcome.epoch}, "
                f"while {self._epoch.primary} leads epoch {self._epoch.number}"
            )
            self._complain("who leads decides", sentence, job_id)
        if outcome.decision == "committed":
            disks = sum(self._members.had(number, job_id, outcome.sha256) for number in range(1, MEMBERS + 1))
            if disks < 2:
                self._complain("stored means on two disks", f"{job_id} is committed with {disks}", job_id)
        elif (record := self._ensemble.nodes.get(paths.job(job_id))) is not None:
            self._aborted(job_id, record)

    def _aborted(self, job_id: str, record: tree.Node) -> None:
        """In the epoch in which it was published: only after all its patience, for a backup in trouble."""
        stage, members = self._stage, self._members
        since_s, patience_s = stage.moment_s(record.ctime_ms), members.ack_timeout_s
        if record.czxid < self._ensemble.nodes[paths.EPOCH].mzxid:
            return
        if not stage.has_passed(patience_s, since_s):
            stage.needless(f"{job_id} is aborted", since_s, f"only a part of its {patience_s:g} s passed")
        elif (pair := members.pair()) is not None:
            primary, backup = (members.lives[number - 1] for number in pair)
            # A backup may have all records before it: three exchanges each, eight at a time.
            exchanges = _ACK + len(self._ensemble.nodes[paths.JOBS].children) * 3 / 8
            told_s = since_s - LOOK * stage.exchange_s
            is_sound = stage.is_quick(backup.client, told_s) and backup.disk.troubled_s < since_s
            in_time = exchanges * stage.exchange_s < patience_s
            if is_sound and in_time and stage.has_a_backup(primary.client, since_s):
                stage.needless(f"{job_id} is aborted", since_s, "nothing ailed the pair")

    def _forgotten(self, job_id: str) -> None:
        outcome, decided_s = self.outcomes.pop(job_id, (None, 0.0))
        if outcome is not None and time.time() - decided_s < KEEP_S:
            sentence = f"{job_id} is forgotten {time.time() - decided_s:.0f} s after it was decided"
            self._complain("a record stays for an hour", sentence, job_id)
        if job_id in self._later:
            self._complain("the oldest records are forgotten first", f"{job_id} is forgotten before them")
        if (left := len(self._ensemble.nodes[paths.JOBS].children)) < KEEP_LAST:
            self._complain("the last thousand records stay", f"{job_id} is forgotten, and {left} are left")


# Within this long everything must be whole again, in seconds: sessions end, and a long history is copied.
_WHOLE_S = 900.0
# Within this long a backup has dropped what was aborted.
_DROPPED_S = 60.0
_PATIENCE_S, _LOOK_S = 60.0, 0.25
_TRIES = 10

DURABLE = "acknowledged is kept, refused is not"


class Audit:
    """One look at everything, after the nemeses have healed what they harmed."""

    def __init__(
        self, stage: SimulatedStage, members: Members, ledger: Requests, log: PairLog, director: Any
    ) -> None:
        self._stage, self._members, self._ledger, self._log = stage, members, ledger, log
        self._director = director

    def is_whole(self) -> bool:
        """Whether there is a pair again in the end."""
        return until(self._members.whole, _WHOLE_S, _LOOK_S)

    def look(self) -> None:
        """What the primary reads, and what is on the disks of the pair."""
        keys = self._ledger.values

        def dropped() -> bool:
            return not any(self._strays_on(disk, key) for key in keys for _, disk in self._pair())

        until(dropped, _DROPPED_S, _LOOK_S)
        for key in self._ledger.values:
            if key not in self._ledger.used:
                self._read("primary", key)
                self._observe_disks(key)
        self._look_for_the_undecided()

    def lose_the_primary(self) -> None:
        """Its machine is lost, and the store's payloads, too: what the backup has on its disk is enough."""
        self._log.close()  # a backup to be has nothing to copy from now on
        primary, backup = self._members.pair() or (0, 0)
        kept = [key for key in self._ledger.values if self._is_kept(key)]
        for key in kept:
            self._blank(key)
        self._stage.recorder.fault("lost", self._members.names[primary - 1])
        self._members.lives[primary - 1].end()
        heir = self._members.lives[backup - 1]
        until(lambda: heir.member is not None and heir.member.primary is not None, _WHOLE_S, _LOOK_S)
        for key in kept:
            self._read("successor", key)

    def _blank(self, key: str) -> None:
        empty = partial(self._director.set_async, paths.job(job_id_for(key)), b"")
        patience = zk.Deadline(_PATIENCE_S)
        zk.insist(self._director, lambda: zk.wait(empty(), zk.Deadline(zk.STEP_S)), patience)

    def verdicts(self) -> Iterator[tuple[str, Verdict]]:
        """(what was asked, the verdict)."""
        history = self._stage.recorder.history()
        # Of what has been used nothing is promised any more.
        kept = [one for one in history.operations if one.key not in self._ledger.used]
        yield DURABLE, judge_payloads(History.of([*kept, *history.faults]))
        for complaint in self._log.complaints:
            yield complaint.promise, Verdict("violated", complaint.sentence, self._witness(complaint))

    def _witness(self, complaint: Violation) -> tuple[Operation, ...]:
        keys = [key for key in self._ledger.values if job_id_for(key) == complaint.job_id]
        operations = self._stage.recorder.history().operations
        return tuple(operation for operation in operations if operation.key in keys)

    # -- one transaction --

    def _outcome(self, key: str) -> Outcome | None:
        node = self._stage.ensemble.nodes.get(paths.outcome(job_id_for(key)))
        return None if node is None else Outcome.from_bytes(node.data)

    def _is_kept(self, key: str) -> bool:
        outcome = self._outcome(key)
        return outcome is not None and outcome.decision == "committed" and key not in self._ledger.used

    def _read(self, who: str, key: str) -> None:
        """Nothing is there if nobody leads, or who leads is in doubt each time: it hasn't the copy."""
        for _ in range(_TRIES):
            for life, primary in self._members.leading():
                with suppress(*NOT_A_RESULT):
                    payload = life.ask(_PATIENCE_S, primary.read, job_id_for(key))
                    self._stage.recorder.observe(who, key, payload.decode() if payload is not None else None)
                    return
            eventlet.sleep(1.0)
        self._stage.recorder.observe(who, key, None)

    def _pair(self) -> Iterator[tuple[str, ForgetfulDisk]]:
        for number in self._members.pair() or ():
            yield self._members.names[number - 1], self._members.disks[number - 1]

    def _observe_disks(self, key: str) -> None:
        """What was committed must be there after a power cut, too; of the rest, nothing that one can see."""
        for name, disk in self._pair():
            found = self._strays_on(disk, key)
            outcome = self._outcome(key)
            if outcome is not None and outcome.decision == "committed":
                copy = disk.certain(FOLDER).get(f"{job_id_for(key)}.{outcome.sha256}")
                found = [copy if copy is not None and sha256(copy) == outcome.sha256 else None, *found]
            for copy in found or [None]:
                text = None if copy is None else copy.decode(errors="replace")
                self._stage.recorder.observe(f"disk of {name}", key, text)

    def _strays_on(self, disk: ForgetfulDisk, key: str) -> list[bytes | None]:
        """Copies of what was not committed. One that no record names may stay for a day: of an attempt in
        doubt, or where a failing disk could not sync its removal."""
        outcome, job_id = self._outcome(key), job_id_for(key)
        recorded = outcome.sha256 if outcome is not None else ""
        excused = {sha256(one.value.encode()) for one in self._ledger.open.get(key, ())} - {recorded}
        if outcome is not None and outcome.decision == "committed":
            excused.add(recorded)
        if outcome is None:
            excused |= {name.removeprefix(f"{job_id}.") for name in disk.unsure}
        strays: list[bytes | None] = [
            data
            for name, data in disk.seen(FOLDER).items()
            if name.startswith(f"{job_id}.") and name.removeprefix(f"{job_id}.") not in excused
        ]
        return strays

    def _look_for_the_undecided(self) -> None:
        nodes = self._stage.ensemble.nodes
        for key in self._ledger.values:
            job_id = job_id_for(key)
            record = nodes.get(paths.job(job_id))
            if (
                record is not None
                and paths.outcome(job_id) not in nodes
                and record.czxid < self._log.led_since
            ):
                sentence = f"{key} was published before the present primary took over, and is undecided"
                self._log.complaints.append(
                    Violation("a take-over leaves nothing undecided", sentence, job_id)
                )
