"""This module checks the observations of a chaos run or a simulated run against the guarantees.

Each check names the guarantee that it covers, and each violation names the upload, task or operation at
fault. An outcome that remains unknown is not a violation.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path, PurePath

from app.checker import convergence
from app.checker.durability import durable
from app.checker.history import History
from app.checker.linearizability import check_registers
from app.checker.verdict import Verdict, worst
from app.consistency.engine.disk import sha256
from app.zookeeper import paths
from proof.polling import JobState, UploadOutcome


@dataclass(frozen=True, slots=True)
class Violation:
    """A violated guarantee.

    Attributes:
        promise: The name of the guarantee.
        sentence: A description of the violation.
        job_id: The affected transaction, where a caller needs to know it.
    """

    promise: str
    sentence: str
    job_id: str | None = None

    def __str__(self) -> str:
        return f"{self.promise}: {self.sentence}"


@dataclass(frozen=True, slots=True)
class Upload:
    """The record of one upload.

    Attributes:
        kind: The name of the job, for example "equalize".
        ending: The outcome that the client saw.
        found: The state in which the job was last observed.
    """

    job_id: str
    kind: str
    ending: UploadOutcome
    found: JobState


@dataclass(frozen=True, slots=True)
class ObservedTask:
    """A task's record and its result, read together.

    Attributes:
        task: The task's name in messages.
        attempt: The number of the last claim.
        by: The worker that made the last claim.
        claimed_zxid: The zxid of the last claim.
        done_zxid: The zxid at which the result was stored.
        done_attempt: The number of the claim that the result names.
        done_by: The worker that the result names.
    """

    task: str
    attempt: int
    by: str
    claimed_zxid: int
    done_zxid: int
    done_attempt: int
    done_by: str


def check_uploads(uploads: Iterable[Upload]) -> Iterator[Violation]:
    """Yield a violation for each upload that is lost, has a wrong result, or exists despite a refusal."""
    for upload in uploads:
        name = f"{upload.kind} {upload.job_id[:8]}"
        if upload.ending == "stored" and upload.found not in ("right", "unknown"):
            yield Violation(
                "no acknowledged upload is lost",
                f"{name} got status 200, but its job's state is '{upload.found}'",
            )
        elif upload.ending == "refused" and upload.found not in ("absent", "unseen"):
            yield Violation(
                "a refused upload has no effect",
                f"{name} was refused, but its job's state is '{upload.found}'",
            )
        elif upload.found in ("wrong", "failed"):
            yield Violation(
                "results are correct", f"{name} ({upload.ending}) has a job in the state '{upload.found}'"
            )


def check_tasks(seen: Iterable[ObservedTask]) -> Iterator[Violation]:
    """Yield a violation for each result that a fenced-off claimant stored.

    A result must come from the task's last claimant. A claim that was made after the result was stored is
    harmless: its claimant had checked the task before the result existed.
    """
    for task in seen:
        last, counted = (task.attempt, task.by), (task.done_attempt, task.done_by)
        if task.done_zxid > task.claimed_zxid and counted != last:
            yield Violation(
                "only a task's last claimant stores its result",
                f"{task.task} is claimed by {task.by} (attempt {task.attempt}), "
                f"but {task.done_by} (attempt {task.done_attempt}) stored a result after that claim",
            )


def check_acks(acks: Mapping[str, int]) -> Iterator[Violation]:
    """Yield a violation for each acknowledged payload that is not on two disks (Alsberg & Day 1976).

    Args:
        acks: For each transaction, the number of disks that held its payload when it was acknowledged.
    """
    for transaction, disks in acks.items():
        if disks < 2:
            sentence = f"{transaction} was acknowledged with {disks} copies on disk"
            yield Violation("an acknowledged payload is on two disks", sentence)


def check_histories(
    registers: History, transactions: History, configuration: History
) -> Iterator[tuple[str, Verdict]]:
    """Check the three histories, and yield the name and the verdict of each guarantee.

    Args:
        registers: The history of the quorum register.
        transactions: The history of the primary-backup group.
        configuration: The history of the configuration's publishers and replicas.
    """
    yield "the quorum object is linearizable", _verdict_if_exercised(check_registers, registers)
    yield "primary-backup is linearizable", _verdict_if_exercised(check_registers, transactions)
    yield (
        "what the primary acknowledged is kept, what it aborted is not",
        _verdict_if_exercised(durable, transactions),
    )
    undone = worst(
        [
            Verdict("held", "no replica returned to an older value"),
            *convergence.reverted_values(configuration),
        ]
    )
    yield "no change of the configuration is undone", _verdict_if_exercised(lambda _: undone, configuration)
    yield (
        "no copy of the configuration goes back",
        _verdict_if_exercised(convergence.monotonic_reads, configuration),
    )
    converged = _verdict_if_exercised(convergence.converged, _without_incarnations(configuration))
    yield "all copies of the configuration converge, and no change is lost", converged


def _without_incarnations(history: History) -> History:
    """Drop the incarnation suffix from replica names, so that "copy-1.1" becomes "copy-1".

    The last value of an earlier incarnation must not count as a replica's final value.
    """
    renamed = [
        replace(operation, process=operation.process.partition(".")[0]) for operation in history.operations
    ]
    return History(tuple(renamed), history.faults)


def _verdict_if_exercised(judge: Callable[[History], Verdict], history: History) -> Verdict:
    """Return the checker's verdict, but turn "held" into "in doubt" if no write or no read succeeded."""
    verdict = judge(history)
    for op in ("write", "read") if verdict.outcome == "held" else ():
        if not any(operation.op == op and operation.outcome == "ok" for operation in history.operations):
            return Verdict("in doubt", f"no {op} succeeded, so the guarantee was not tested")
    return verdict


def check_leftovers(left: Mapping[str, Sequence[str]]) -> Iterator[Violation]:
    """Yield a violation for each kind of resource that is left over once the cluster is healthy and idle.

    Args:
        left: The names of the leftovers, by kind.
    """
    for kind, names in left.items():
        if names:
            examples = ", ".join(sorted(names)[:3]) + ", ..." * (len(names) > 3)
            yield Violation("no resource leaks", f"{len(names)} {kind}: {examples}")


# These children of an aborted transaction stay in /jobs for a while. A finished job leaves nothing there.
_RECORD = {"backup_ack", "outcome"}


def leftover_znodes(children: Callable[[str], list[str]], workers: int) -> dict[str, list[str]]:
    """Return the znodes that should not exist in an idle cluster, by kind.

    Args:
        children: Returns the children of a path, or an empty list if the path does not exist.
        workers: The expected number of workers.
    """
    jobs = {job_id: children(paths.job(job_id)) for job_id in children(paths.JOBS)}
    counts = [(path, len(children(path))) for path in (paths.NODES, paths.ELECTION, paths.HOSTS)]
    wrong = [f"{path} has {count} children, not {workers}" for path, count in counts if count != workers]
    return {
        "jobs in the task queue": children(paths.BOARD),
        "temporary znodes of finished jobs": [
            f"{job_id}/{part}" for job_id, parts in jobs.items() for part in parts if part not in _RECORD
        ],
        "undecided transactions": [job_id for job_id, parts in jobs.items() if "outcome" not in parts],
        "quorum objects of jobs": children(paths.OBJECTS),
        "znodes with the wrong number of children": wrong,
    }


def leftover_files(files: Iterable[str], records: Collection[str]) -> Iterator[str]:
    """Yield the files that should have been removed.

    Two kinds of file are expected. The results of recent jobs are kept. An upload, or its copy, without a
    record is on a worker's own disk because a primary died before it published the record: the client may
    still retry, and the file is removed within a day.

    Args:
        records: The ids of the jobs that have a record in ZooKeeper.
    """
    for name in files:
        path = PurePath(name)
        own = path.parent.name in ("uploads", "copies") and path.parent.parent.name != "shared"
        explained = own and not path.name.startswith(".") and path.name.partition(".")[0] not in records
        if path.parent.name != "results" and not explained:
            yield name


def is_intact(path: Path) -> bool:
    """Return whether the file exists and its SHA-256 digest equals the suffix of its name."""
    return path.exists() and sha256(path.read_bytes()) == path.suffix[1:]
