"""This module is the second step of ``collect``: it grades the tasks of a plan, and caches the results."""

import hashlib
import os
from collections.abc import Callable, Generator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass
from pathlib import Path
from time import monotonic
from typing import Protocol

from pydantic import ValidationError

from homework.grading.result import Result
from homework.instructor.gradebook_columns import FULL_SCORE
from homework.instructor.submissions import Task


class Runner(Protocol):
    """A place where the grader runs. Several threads use it at once."""

    def run(self, task: Task, secret: str) -> str:
        """Grade a solution, and return what the grader printed within the time limit."""

    def stop(self) -> None:
        """End all runs that are in progress, and start no further ones."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """What became of a task.

    Attributes:
        task: The task.
        result: The grader's last result, or None if there is none.
    """

    task: Task
    result: Result | None = None

    @property
    def score(self) -> int:
        """The points earned, out of 100."""
        return self.result.score if self.result else 0

    @property
    def needs_review(self) -> bool:
        """Whether the score is in doubt, so that it must not go into the gradebook."""
        if self.task.problem:
            return self.task.needs_review
        return self.result is None or not _is_final(self.result)


class Cache:
    """Stores final results, one file each.

    Args:
        folder: An existing folder.
        project: The files of the grader, by their paths. A change to any of them invalidates all results.
        secret: The instructor's secret.
        environment: The name of the place where the grader runs.
    """

    def __init__(self, folder: Path, project: Mapping[str, Path], secret: str, environment: str) -> None:
        self._folder = folder
        self._version = _digest([secret, environment], project)

    def key(self, task: Task) -> str:
        """Return a key that is the same for solutions with the same content."""
        return _digest([self._version, task.assignment], task.files)

    def load(self, key: str) -> Result | None:
        """Return the stored result, or None if it is missing or damaged."""
        try:
            return Result.model_validate_json((self._folder / f"{key}.json").read_bytes())
        except OSError, ValidationError:
            return None

    def store(self, key: str, result: Result) -> None:
        """Store a result."""
        (self._folder / f"{key}.json").write_text(result.model_dump_json(), encoding="utf-8")


def grader_arguments(task: Task, folder: str) -> list[str]:
    """Return Python's arguments for grading a task whose files are in ``folder``."""
    solution = f"{folder}/{task.assignment}.py"
    return ["-m", "homework", task.assignment, solution, "--json", "--secret-stdin", "--checked"]


def grade_all(
    tasks: Sequence[Task],
    open_runner: Callable[[], AbstractContextManager[Runner]],
    cache: Cache,
    secret: str,
    jobs: int,
    show_progress: Callable[[str], None],
) -> Generator[Outcome]:
    """Yield the outcome of each task as soon as it is known. Closing the generator stops the grading.

    Args:
        tasks: The tasks. Identical solutions are graded once.
        open_runner: Prepares the place where the grader runs. It is not called if everything is cached.
        cache: The results of earlier runs. New results are added to it.
        secret: The instructor's secret.
        jobs: How many solutions to grade at once.
        show_progress: Receives lines about the progress.
    """
    known: list[Outcome] = []
    pending: dict[str, list[Task]] = {}
    for task in tasks:
        if task.problem:
            known.append(Outcome(task))
        elif result := cache.load(key := cache.key(task)):
            known.append(Outcome(task, result))
        else:
            pending.setdefault(key, []).append(task)
    cached = sum(outcome.result is not None for outcome in known)
    show_progress(f"distinct solutions to grade: {len(pending)} ({jobs} at a time); cached results: {cached}")
    yield from known
    if not pending:
        return

    with open_runner() as runner, ThreadPoolExecutor(jobs) as pool:

        def grade(key: str) -> Result | None:
            task = pending[key][0]
            result = _last_result(runner.run(task, secret))
            if result and _is_final(result):
                cache.store(key, result)
            return result

        started = monotonic()
        try:
            keys = {pool.submit(grade, key): key for key in pending}
            for done, future in enumerate(as_completed(keys), start=1):
                yield from (Outcome(task, future.result()) for task in pending[keys[future]])
                show_progress(progress_line(done, len(pending), monotonic() - started))
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
            runner.stop()


def progress_line(done: int, total: int, elapsed_s: float) -> str:
    """Describe the progress, and estimate the remaining time from the average so far."""
    remaining_s = elapsed_s / done * (total - done)
    estimate = f"{remaining_s / 60:.0f} min" if remaining_s >= 90 else f"{remaining_s:.0f} s"
    return f"graded {done} of {total}" + (f", about {estimate} left" if done < total else "")


def _is_final(result: Result) -> bool:
    return result.max_score == FULL_SCORE and result.is_final


def _last_result(output: str) -> Result | None:
    for line in reversed(output.splitlines()):
        with suppress(ValidationError):
            result = Result.model_validate_json(line)
            if result.score <= FULL_SCORE:
                return result
    return None


def _digest(texts: Sequence[str], files: Mapping[str, Path]) -> str:
    digest = hashlib.sha256()
    for text in texts:
        digest.update(hashlib.sha256(os.fsencode(text)).digest())
    for name, file in sorted(files.items()):
        digest.update(hashlib.sha256(os.fsencode(name)).digest() + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()
