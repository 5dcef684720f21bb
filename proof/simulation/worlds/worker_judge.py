"""What the simulated workers must have kept: judged by the store's own log, by the files, and by the users.

The log shows every transaction at the moment when it takes effect, so nothing between two looks is missed.
"""

import os
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from pathlib import Path
from typing import Any

from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Outcome
from app.consistency.engine.versions import UNWRITTEN, decode
from app.consistency.quorum import W
from app.mapreduce.records import Attempt, Done, EndedJob, Manifest, Offer, Result
from app.zookeeper import paths
from lab.simulated.replicated_log import LogEntry, SimulatedEnsemble
from lab.simulated.tree import Change
from proof.chaos import audit
from proof.chaos.audit import Violation
from proof.simulation.worlds.worker_hosts import Host
from proof.simulation.worlds.worker_load import Expected

_ended = cache(EndedJob.from_bytes)  # there may be a thousand, at each look


class LogJudge:
    """Looks at each transaction."""

    def __init__(self, ensemble: SimulatedEnsemble, hosts: Sequence[Host], past: Sequence[str]) -> None:
        """``past``: the ids of the jobs that had ended before, in their order."""
        self._ensemble, self._hosts = ensemble, hosts
        self.on_claim: list[Callable[[str, str], object]] = []  # told of each: the task, and who has it
        self.releases = 1  # among the workers: one may cut again what another has cut
        self.has_code: Callable[[str, str], bool] = lambda name, code: True  # whether this worker has it
        self.violations: list[Violation] = []
        self.manifests: dict[str, Manifest] = {}  # of every record that there ever was
        self._uploads: dict[str, Expected] = {}  # by name
        self.decided: dict[str, str] = {}
        self._digests: dict[str, str] = {}  # of committed and aborted payloads
        self._planned: set[str] = set()
        self._offered: set[str] = set()
        self._told: set[str] = set()  # that their users were told to be stored
        self.ended, self._past = {*past}, past
        self._always = self.ended & {*_children(ensemble.nodes, paths.ENDED)}  # listed
        ensemble.listeners.append(self._look)

    def expect(self, upload: Expected) -> None:
        """It is about to be sent."""
        self._uploads[upload.name] = upload

    def _look(self, entry: LogEntry) -> None:
        for change in entry.changes:
            parts = change.path.split("/")[1:]
            if _is_the_masters(parts) and change.kind in ("created", "changed"):
                self._fenced(change, entry.session)
            if parts[0] == "jobs" and len(parts) > 1:
                self._look_at_job(change, parts[1], parts[2:])
            elif parts[0] == "board" and len(parts) > 1 and change.node is not None:
                self._look_at_offer(parts[1], change.node.data)
            elif parts[0] == "objects" and len(parts) == 3 and change.node is not None:
                self._look_at_replica(parts[1], change.node.data)

    def _fenced(self, change: Change, session: int) -> None:
        """The leader of the present epoch must have asked for it.

        Its seat may be gone, with its session. Then it goes on with the next one, until another takes over.
        """
        nodes = self._ensemble.nodes
        epoch = Epoch.from_znode(nodes[paths.EPOCH].data, nodes[paths.EPOCH].version)
        seat = nodes.get(paths.seat(epoch.primary_seat))
        again = [host.session for host in self._hosts if host.name == epoch.primary]
        if session not in (again if seat is None else [seat.owner]):
            self._say("the store listens to one master", f"{change.path} is another's than {epoch.primary}'s")

    def _look_at_job(self, change: Change, job_id: str, below: list[str]) -> None:
        kind, node = change.kind, change.node
        match below:
            case [] if kind == "created" and node is not None:
                self._recorded(job_id, Manifest.from_bytes(node.data))
            case ["outcome"] if node is not None:
                self._outcome(job_id, Outcome.from_bytes(node.data))
            case ["plan"] if kind in ("created", "changed", "deleted"):
                self._plan(job_id, kind)
            case ["result"] if node is not None:
                self._result(job_id, Result.from_bytes(node.data))
            case [phase, task, "lock"] if kind == "created" and node is not None:
                for told in self.on_claim:
                    told(f"{job_id}/{phase}/{task}", node.data.decode())
            case [phase, task, "done"] if kind == "created" and node is not None:
                self._done(job_id, f"{phase}/{task}", Done.from_bytes(node.data))

    def _recorded(self, job_id: str, manifest: Manifest) -> None:
        twins = [one for one, known in self.manifests.items() if known.name == manifest.name]
        if set(twins) - {job_id}:
            self._say("one key is one job", f"{manifest.name} is recorded as {twins[0]} and as {job_id}")
        self.manifests[job_id] = manifest

    def _outcome(self, job_id: str, outcome: Outcome) -> None:
        before = self.decided.setdefault(job_id, outcome.decision)
        if before != outcome.decision:
            self._say("a decision stands", f"{self._name(job_id)} was {before}, and is {outcome.decision}")
        self._digests[job_id] = outcome.sha256

    def answered(self, job_id: str) -> None:
        """A user is being told that it is stored."""
        self._told.add(job_id)
        if job_id not in self.ended:
            self._on_two_disks(job_id)

    def half_written(self, file: Path) -> None:
        """Read it now, as anybody may who knows an upload's name."""
        if file.suffix[1:] in {one.sha256 for one in self.manifests.values()} and not audit.is_whole(file):
            self._say("a file appears whole", f"{self._name(file.stem)} can be read while it is half written")

    def _on_two_disks(self, job_id: str) -> None:
        """From the answer to the end of its job: until then the shared copy may need to be restored."""
        manifest, digest = self.manifests.get(job_id), self._digests.get(job_id)
        names = f"copies/{job_id}.{digest}", f"uploads/{job_id}.{manifest and manifest.sha256}"
        copies = [[host.disk / name for name in names] for host in self._hosts]
        whole = [all(map(audit.is_whole, files)) for files in copies if all(map(Path.exists, files))]
        if sum(whole) < 2:
            self._say("an acknowledged payload is on two disks", f"{self._name(job_id)} is on {sum(whole)}")
        elif not all(whole):
            self._say("a worker keeps no damaged copy", f"one of {self._name(job_id)} is")

    def _plan(self, job_id: str, kind: str) -> None:
        name = self._name(job_id)
        if kind == "created" and self.decided.get(job_id) != "committed":
            self._say("a job begins when its upload is committed", f"{name} has begun before")
        again = kind == "changed" and self.releases == 1 and job_id in self._offered
        if again or (kind == "created" and job_id in self._planned):
            self._say("a job is cut once", f"{name} was planned again")
        if kind == "deleted" and job_id not in self.ended:
            self._say("a plan stays until its job has ended", f"that of {name} is gone")
        self._planned.add(job_id)

    def _result(self, job_id: str, result: Result) -> None:
        name = self._name(job_id)
        if job_id in self.ended:
            self._say("a job ends once", f"{name} has ended twice")
        if job_id in self._told - self.ended:
            self._on_two_disks(job_id)
        upload = self._upload(job_id)
        if upload is not None and (result.state == "failed") != (upload.right is None):
            self._say("results are right", f"{name} is {result.state}: {result.error}")
        self.ended.add(job_id)

    def _done(self, job_id: str, task: str, done: Done) -> None:
        record = self._ensemble.nodes[f"{paths.job(job_id)}/{task}"]
        last = Attempt.from_bytes(record.data)
        offer = self._ensemble.nodes.get(paths.board(job_id))
        if offer is not None and not self.has_code(done.by, Offer.from_bytes(offer.data).code):
            self._say(
                "a result is of one code", f"{done.by} has other code than {self._name(job_id)}'s master"
            )
        if (done.attempt, done.by) != (last.number, last.by):
            self._say(
                "a task counts for its last claimant alone",
                f"{task} of {self._name(job_id)} is held by {last.by} (attempt {last.number}), "
                f"and {done.by} (attempt {done.attempt}) has stored its result",
            )

    def _look_at_offer(self, job_id: str, data: bytes) -> None:
        """A phase that maps with the reduced value is open only when it can be read with R replicas."""
        self._offered.add(job_id)
        upload = self._upload(job_id)
        if upload is None or upload.reduced is None or Offer.from_bytes(data).phase == "gather":
            return
        found = [self._ensemble.nodes.get(paths.replica(paths.matrix(job_id), i)) for i in range(1, 6)]
        held = [node for node in found if node is not None and decode(node.data) != UNWRITTEN]
        if len(held) < W:
            self._say("a phase opens with its value on W replicas", f"{upload.name} has {len(held)}")

    def _look_at_replica(self, object_id: str, data: bytes) -> None:
        upload = self._upload(object_id.removesuffix("_matrix"))
        held = decode(data)
        if upload is None or upload.reduced is None or held == UNWRITTEN:
            return
        if held.value[:1] == b"=" and held.value[1:] != upload.reduced:
            self._say("results are right", f"the reduced value of {upload.name} is another one")

    def _upload(self, job_id: str) -> Expected | None:
        manifest = self.manifests.get(job_id)
        return self._uploads.get(manifest.name) if manifest else None

    def _name(self, job_id: str) -> str:
        return self.manifests[job_id].name if job_id in self.manifests else job_id

    def _say(self, promise: str, sentence: str) -> None:
        self.violations.append(Violation(promise, sentence))

    def of_list(self, listed: Sequence[str], ended: Collection[str] = ()) -> Iterator[Violation]:
        """Each job that has ended is listed once, and those from before the run in their order."""
        times = Counter(listed)
        for one in sorted({*listed, *(ended or self._always)}):
            if times[one] != 1:
                yield Violation("a job that has ended is listed once", f"{self._name(one)} is not")
        there = {*listed} & {*self._past}
        if [one for one in listed if one in there] != [one for one in self._past[::-1] if one in there]:
            yield Violation("jobs are listed in the order of their ends", "those from before the run are not")

    # -- in the end --

    def unfinished(self) -> list[str]:
        """Jobs that were committed, and have not ended."""
        return sorted(
            one for one, what in self.decided.items() if what == "committed" and one not in self.ended
        )


def of_users(uploads: Sequence[Expected], judge: LogJudge) -> Iterator[Violation]:
    """What the users were told, against what there is."""
    names = {manifest.name: job_id for job_id, manifest in judge.manifests.items()}
    yield from audit.of_uploads(audit.Upload(one.name, one.job, one.ending, one.found) for one in uploads)
    for one in uploads:
        job_id = names.get(one.name, "".join(one.ids[:1]))
        if others := {*one.ids} - {job_id}:
            yield Violation("one key is one job", f"{one.name} is {job_id}, and was told {min(others)}")
        if one.ending == "refused" and judge.decided.get(job_id) == "committed":
            yield Violation("what is refused never happens", f"{one.name} was refused, and is committed")


def left_in_the_store(ensemble: SimulatedEnsemble, workers: int) -> dict[str, list[str]]:
    return audit.left_in_the_store(partial(_children, ensemble.nodes), workers)


def leftovers(ensemble: SimulatedEnsemble, root: Path, workers: int) -> dict[str, list[str]]:
    """By kind: what has no reason to be there."""
    nodes = ensemble.nodes
    open_ones, ended = _children(nodes, paths.JOBS), _children(nodes, paths.ENDED)
    files = sorted(f"{folder}/{name}" for folder, _, names in os.walk(root) for name in names)
    ends = {one: _ended(nodes[paths.ended(one)].data) for one in ended}
    results = [end.result for end in ends.values() if end.result]
    results += [Result.from_bytes(nodes[path].data) for path in map(paths.result, open_ones) if path in nodes]
    named = {f"{root}/shared/results/{result.file}" for result in results}
    return {
        **left_in_the_store(ensemble, workers),
        "ends that aren't listed once, under a number of their own": _misplaced(nodes, ends),
        "results that no job names": [
            one for one in files if "/results/" in one and one not in named and not _is_late(one, named)
        ],
        "files": [str(Path(name).relative_to(root)) for name in audit.leftover(files, open_ones + ended)],
    }


def _is_late(file: str, named: Iterable[str]) -> bool:
    """Written after its job's output: by a deposed master, whose files go when they are old."""
    job = file.partition(".")[0]
    its = [path for one in named if one.startswith(f"{job}.") and (path := Path(one)).exists()]
    return any(Path(file).stat().st_mtime_ns > path.stat().st_mtime_ns for path in its)


def _misplaced(nodes: Mapping[str, Any], ends: Mapping[str, EndedJob]) -> list[str]:
    """Entries of the list of ends, as NUMBER~ID: those that lack a job, or are lacking, or share a number."""
    pages = [f"{paths.HISTORY}/{page}" for page in _children(nodes, paths.HISTORY)]
    listed = [entry for page in pages for entry in _children(nodes, page)]
    numbers = Counter(entry.partition("~")[0] for entry in listed)
    own = {f"{end.number:010d}~{job_id}" for job_id, end in ends.items()}
    return [*(own ^ {*listed}), *(entry for entry in listed if numbers[entry.partition("~")[0]] > 1)]


def _is_the_masters(parts: list[str]) -> bool:
    """Whether only the master makes or changes this znode."""
    if parts[0] == "jobs":
        return len(parts) == 2 or (len(parts) == 3 and parts[2] != "backup_ack")
    return parts[0] == "board" and len(parts) == 2


def _children(nodes: Mapping[str, Any], path: str) -> list[str]:
    return sorted(nodes[path].children) if path in nodes else []
