"""This module runs a whole job in the current process, with the engine's own calls and checks."""

import hashlib
import os
import shutil
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from app.jobs.execution.calls import Call, Cut, Finish, Map, Reduce
from app.jobs.execution.checksummed_files import EMPTY, ByteSlice
from app.jobs.execution.contract import ContractError, check_ranges
from app.jobs.execution.forked_call import try_in_a_copy
from app.jobs.execution.job_state import Snapshot, take_snapshot
from app.jobs.job import Buffer, Job, Piece, Split

_UPLOAD_NAME = f"upload.{'0' * 64}"  # a stored upload's name ends with its SHA-256, not with its extension
_MAX_INLINE_BYTES = 4096
_MAX_NAMED_VARIABLES = 3
_MAX_COMPARISONS = 1_000_000  # of a job's values, between the tasks of one phase

_Hook = Callable[[], None]
# A repetition runs a job with a hook between the calls, and returns the methods whose outcome has changed.
_Repetition = Callable[[_Hook], list[str]]


@dataclass(frozen=True, slots=True)
class LocalRun:
    """The intermediate and final results of a job, for a test to inspect.

    Attributes:
        split: How the job divided its input.
        results: For each phase, what ``map`` returned for each piece.
        given: What ``reduce`` returned.
        out: The output file.
    """

    split: Split
    results: dict[str, list[bytes]]
    given: bytes
    out: Path


def run_locally(job: Job, source: str | Path, folder: str | Path, chunk_size: int = 16) -> LocalRun:
    """Run a job as the workers do, but in this process. The job's exceptions propagate.

    A job that changes its own variables is run again, to check that no result depends on them.

    Args:
        job: The ``JOB`` of a job's module.
        source: The input file.
        folder: The folder for the array and the output. It is created if it is missing.
        chunk_size: The size of a piece, such as its number of lines.

    Raises:
        ValueError: The job breaks a rule of :class:`Job`. The message names the method and the remedy.
    """
    folder = Path(folder)
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder, ignore_cleanup_errors=True) as temporary:
        upload = Path(temporary, _UPLOAD_NAME)
        try:
            os.link(Path(source).resolve(), upload)
        except OSError:
            shutil.copyfile(source, upload)
        initial = take_snapshot(job)
        changed: list[str] = []

        def note_changes() -> None:
            changed.extend(name for name in initial.changes() if name not in changed)

        run = partial(_run, job, upload, Path(temporary, "run"), chunk_size, initial.size())
        start_s, threads = time.monotonic(), set(threading.enumerate())
        done = run(note_changes)
        # A copy would wait in vain for the threads of a pool that the job has started.
        # A progress bar has a daemon thread too, so the only daemon that counts is multiprocessing's.
        started = set(threading.enumerate()) - threads
        has_pool = any(not thread.daemon or "_handle_workers" in thread.name for thread in started)
        limit_s = 0.0 if has_pool else 30 + 40 * (time.monotonic() - start_s)
        # A repetition gets the same paths, so the first run's files are moved out of its way.
        kept = done.out.parent.rename(Path(temporary, "first"))
        done = replace(done, out=kept / done.out.name)
        if changed:
            repeat = partial(_differences, run, _outcomes(done))
            _check_state(job, initial, changed, repeat, limit_s, Path(temporary))
        for file in list(filter(Path.is_file, kept.iterdir())):
            file.replace(folder / file.name)
        return replace(done, out=folder / done.out.name)


def _check_state(
    job: Job, initial: Snapshot, changed: list[str], repeat: _Repetition, limit_s: float, folder: Path
) -> None:
    """Raise an error if a result of a job that has run once depends on the job's state.

    Args:
        job: The job. It is left as the first run leaves it. Only if the check fails is its state set back,
            so that the next check fails too.
        initial: The job's state before the first run.
        changed: The names of the variables that the first run has changed.
        repeat: Runs the job again.
        limit_s: When to give up the check. With 0, no copy is made.
        folder: The temporary folder of the repetitions.
    """
    used = take_snapshot(job)
    advice = (
        f"the job keeps state in {', '.join(changed[:_MAX_NAMED_VARIABLES])}, but any call may run "
        "in another process: pass data only in `about` and in the results, and do not use the clock"
    )
    try:
        methods: list[str] | None = None
        if initial.opaque or initial.connections:  # they cannot be set back, and a copy would share files
            methods = repeat(lambda: None)
        elif limit_s:
            methods = try_in_a_copy(partial(_dependent_methods, initial, repeat), limit_s, folder)
    except Exception as error:
        initial.restore()
        error.add_note(advice)
        raise
    if methods is None:  # not a warning, which would fail the test of a correct job
        sys.stderr.write(f"run_locally could not check whether the result depends on {changed[0]}\n")
    if methods:
        initial.restore()
        raise ContractError(f"{methods[0]}() gave different results for the same arguments; {advice}")
    used.restore()


def _dependent_methods(initial: Snapshot, repeat: _Repetition) -> list[str]:
    """Return the methods whose results change in one of the two extreme ways that a cluster may take.

    Either one process gets all calls of two uploads, or each call gets a new process. Setting the variables
    back imitates a new process only if they are the job's whole state, so a control run checks that.
    """

    def control_run() -> list[str]:
        initial.restore()
        return repeat(lambda: None)

    in_second_upload = repeat(lambda: None)
    try:
        in_control_run = control_run()
    except Exception:  # noqa: BLE001 (a job whose flag is set back may fill a hidden table a second time)
        return in_second_upload
    # What differs in the control run too has another cause, such as a time in the output.
    if in_second_upload or in_control_run:
        return [method for method in in_second_upload if method not in in_control_run]

    initial.restore()
    if in_new_processes := repeat(initial.restore):
        in_control_run = control_run()  # a time in whole seconds may have changed only now
    return [method for method in in_new_processes if method not in in_control_run]


def _differences(
    run: Callable[[_Hook], LocalRun], expected: dict[str, object], between_calls: _Hook
) -> list[str]:
    """Run the job again, and return the methods that have another outcome."""
    found = _outcomes(run(between_calls))
    return [method for method, outcome in expected.items() if found[method] != outcome]


def _outcomes(done: LocalRun) -> dict[str, object]:
    """Return what each method has produced, in the order of the calls."""
    first, *later = done.results.values()
    with done.out.open("rb") as file:
        output = hashlib.file_digest(file, "sha256").digest()
    return {
        "split": done.split,
        "map": first,
        "reduce": done.given,
        "in a later phase, map": later,
        "finish": output,
    }


class _MappedSlice(ByteSlice, frozen=True):
    """A slice that is read as a memoryview, as a large one is."""

    def read(self, index: int | None = None) -> Buffer:
        return memoryview(super().read(index))


def _run(
    job: Job, upload: Path, folder: Path, chunk_size: int, state_size: int, between_calls: _Hook
) -> LocalRun:
    """Make the engine's calls in their order. ``folder`` is emptied, and then gets their files.

    ``between_calls`` looks at ``state_size`` values. If they are many, it is called after only some tasks.
    """

    def perform[CallResult](call: Call[CallResult]) -> CallResult:
        encoded = call.answers.dump_json(call.perform(job, None))
        answer: CallResult = call.answers.validate_json(encoded)
        return answer

    def compute(kind: type[Map | Reduce], name: str, **arguments: Any) -> ByteSlice:
        out = folder / "results" / name
        call = kind(job=job.name, about=plan.about, out=out, most_inline=_MAX_INLINE_BYTES, **arguments)
        value = perform(call)
        return ByteSlice(size=value.size, crc32=value.crc32, inline=value.inline, file=out)

    shutil.rmtree(folder, ignore_errors=True)
    array = folder / "array"
    # The call is not validated, because a test may pass any chunk_size, including a float.
    plan = perform(Cut.model_construct(job=job.name, source=upload, array=array, chunk_size=chunk_size))
    between_calls()
    file = upload if plan.in_source else array
    check_ranges(file, plan.pieces)
    # A piece's type depends on its size. With both types, a small input finds the mistakes of a large one.
    parts = [
        (_MappedSlice if index % 2 else ByteSlice)(size=size, crc32=crc32, file=file, offset=offset)
        for index, (offset, size, crc32) in enumerate(plan.pieces)
    ]
    results: dict[str, list[bytes]] = {}
    given = EMPTY
    stride = 1 + len(parts) * state_size // _MAX_COMPARISONS
    for phase in plan.phases:
        mapped = []
        for index, part in enumerate(parts):
            mapped.append(compute(Map, f"{phase}.{index}", phase=phase, piece=part, given=given))
            if index % stride == 0 or index == len(parts) - 1:
                between_calls()
        results[phase] = [bytes(result.read()) for result in mapped]
        if phase == plan.phases[0]:
            given = compute(Reduce, "reduced", results=mapped)
            between_calls()
    out = folder / f"out{plan.extension}"
    perform(Finish(job=job.name, given=given, results=mapped, about=plan.about, out=out))
    between_calls()
    split = Split([Piece(*piece) for piece in plan.pieces], plan.about, plan.in_source)
    return LocalRun(split, results, bytes(given.read()), out)
