"""This job counts words slowly, so that a nemesis can inject a fault while a task is running.

A task waits in many short sleeps. A process that is paused and resumed then still has the remaining sleeps
ahead of it, whereas a single long sleep would have expired during the pause.
"""

import time
from collections.abc import Mapping
from pathlib import Path

from pydantic import JsonValue

from app.jobs.job import Buffer, Split
from app.jobs.wordcount import WordCount

_STEPS, _STEP_S = 40, 0.05


class Dwell(WordCount):
    """A word count that takes two seconds for each line."""

    phases = ("dwelling",)

    def split(self, source: Path, array: Path, chunk_size: int) -> Split:
        """Make one task for each line, whatever ``chunk_size`` is."""
        return super().split(source, array, 1)

    def map(self, phase: str, piece: Buffer, given: Buffer, about: Mapping[str, JsonValue]) -> Buffer:
        """Wait for two seconds, then count the words of the piece."""
        for _ in range(_STEPS):
            time.sleep(_STEP_S)
        return super().map(phase, piece, given, about)


JOB = Dwell()
