"""This module recognizes a function whose work grows with the numbers in its arguments.

Such a function may be correct: for example, it builds the set of writes that a vector stands for. It could
never finish on a huge number, so the test cases give it only small ones. Lines and bytes are counted instead
of seconds, so the speed of the machine does not matter.
"""

import tracemalloc
from collections.abc import Callable
from pathlib import Path

from homework.grading.submission import beside_the_submission
from lab.call_limits import EndlessLoop, limited_calls

# The first number finds a set while that is still cheap. The second finds even one bit for each element.
_NUMBERS = (2_000, 400_000)
_MAX_LINES = 20_000
_MAX_BYTES = 40_000


@beside_the_submission
def work_grows(file: Path, call: Callable[[int], object]) -> bool:
    """Return whether ``call(number)`` needs many lines of ``file``, or much memory, for a large number."""
    # One call may be costly for another reason, such as an import.
    return any(_is_costly(file, call, number) and _is_costly(file, call, number + 10) for number in _NUMBERS)


def _is_costly(file: Path, call: Callable[[int], object], number: int) -> bool:
    was_tracing = tracemalloc.is_tracing()
    tracemalloc.start()
    try:
        tracemalloc.reset_peak()
        before, _ = tracemalloc.get_traced_memory()
        with limited_calls(file, _MAX_LINES):
            call(number)
        _, peak = tracemalloc.get_traced_memory()
    except EndlessLoop:
        return True
    finally:
        if not was_tracing:
            tracemalloc.stop()
    return peak - before > _MAX_BYTES
