"""This module notices an endless loop in the code that a student has typed into a page.

It counts the rounds of loops instead of the time, so a slow device gets the same result.
"""

from collections import Counter
from collections.abc import Callable
from sys import monitoring
from types import CodeType

_MAX_ROUNDS = 1_000_000  # in one call of a function. Correct code needs a few thousand.


def stop_endless_loops(path: str, stop: Callable[[str], object]) -> None:
    """Watch the loops of a file until the next call of this function.

    Args:
        path: The file, relative to the project's folder.
        stop: Called with a sentence that names the loop. Later calls of that function get no more rounds.
    """
    tool, events, rounds = monitoring.PROFILER_ID, monitoring.events, Counter[str]()

    def begin(code: CodeType, _offset: int) -> object:
        if not code.co_filename.endswith(path):
            return monitoring.DISABLE
        if rounds[code.co_qualname] < _MAX_ROUNDS:
            rounds[code.co_qualname] = 0
        return None

    def count(code: CodeType, _source: int, target: int) -> object:
        if not code.co_filename.endswith(path):
            return monitoring.DISABLE
        rounds[code.co_qualname] += 1
        if rounds[code.co_qualname] >= _MAX_ROUNDS:
            line = next(line for start, end, line in code.co_lines() if start <= target < end)
            stop(f"The loop near line {line} does not end.")
        return None

    if monitoring.get_tool(tool) is None:
        monitoring.use_tool_id(tool, __name__)
    monitoring.register_callback(tool, events.PY_START, begin)
    monitoring.register_callback(tool, events.JUMP, count)
    monitoring.set_events(tool, events.PY_START | events.JUMP)
