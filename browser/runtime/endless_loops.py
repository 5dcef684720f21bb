"""This module notices an endless loop in the code that a student has edited on the Break page.

It counts the rounds of each loop instead of the time, so a slow device gets the same result.
"""

import sys
from collections import Counter
from collections.abc import Callable
from types import CodeType
from typing import Any

# The allowance for one loop. Correct code needs a few thousand rounds in a simulated run.
_ROUNDS, _ROUNDS_PER_RUN = 1_000_000, 20_000


def stop_endless_loops(path: str, runs: int, stop: Callable[[int | None], object]) -> None:
    """Watch the loops of a file for the rest of this process.

    Args:
        path: The file, relative to the project's folder.
        runs: The number of simulated runs that will follow.
        stop: Called with the line number of a loop that has used up its allowance.
    """
    monitoring: Any = vars(sys)["monitoring"]  # the browser's Python has it, but 3.11 does not
    limit, rounds = _ROUNDS + runs * _ROUNDS_PER_RUN, Counter[tuple[str, int]]()

    def count(code: CodeType, _source: int, target: int) -> object:
        if not code.co_filename.endswith(path):
            return monitoring.DISABLE
        place = code.co_qualname, target
        rounds[place] += 1
        if rounds[place] == limit:
            stop(next(line for start, end, line in code.co_lines() if start <= target < end))
        return None

    monitoring.use_tool_id(monitoring.PROFILER_ID, __name__)
    monitoring.register_callback(monitoring.PROFILER_ID, monitoring.events.JUMP, count)
    monitoring.set_events(monitoring.PROFILER_ID, monitoring.events.JUMP)
