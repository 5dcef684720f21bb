"""This module runs a course module's test cases a second time, in one process with the submission.

Some test cases notice the judge's second process, such as one that reads the submission's log. The run in
one process is right for any test case, but a submission could forge it. The judge's run cannot be forged.
A function therefore earns points only if both runs give them.

``python -m homework.grading.one_process NAME FILE CPU_SECONDS BLOCKED_SECONDS FATAL...`` prints a
function's name before it tests that function, and at last one line of JSON for each function. The functions
FATAL have ended an earlier process, and are not called.
"""

import os
import sys
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from app.project.simulation_errors import PreparationError
from homework.grading.case_runner import exit_with, rows_of, severity
from homework.grading.module_error import ModuleError
from homework.grading.process_limits import BlockingWatch, isolate_process, restart_cpu_limit
from homework.grading.result import FunctionResult
from homework.grading.submission import loaded_files
from homework.grading.trial import Trial

FINISHED = 117  # the exit status; a submission that only prints rows and exits does not have it
_FEEDBACK = {"status", "message", "input", "expected", "got"}


class OneProcessError(PreparationError):
    """A function passes a test case only if the two share a process."""

    consequence = "There is no score"
    remedy = (
        "Read the solution. Unless it interferes with the grader, change the test cases as "
        "docs/teaching/course-modules.md says"
    )


def combined(judged: FunctionResult, in_one_process: FunctionResult) -> FunctionResult:
    """Return the row that counts for a function. It is never better than the judge's.

    Args:
        judged: The judge's row.
        in_one_process: The row of the run in one process.

    Raises:
        OneProcessError: Only the judge has found a mistake, so its test case may be at fault.
    """
    if severity(in_one_process) < severity(judged):
        raise OneProcessError(
            f"{judged.name} fails a test case only if it runs in another process ({judged.message})"
        )
    return judged.model_copy(update=in_one_process.model_dump(include=_FEEDBACK))


def main(argv: Sequence[str]) -> None:
    """Run the test cases for the arguments NAME FILE CPU_SECONDS BLOCKED_SECONDS FATAL..., and exit."""
    name, file, cpu_s, blocked_s, *fatal = argv
    results = isolate_process(float(cpu_s))
    BlockingWatch(float(blocked_s), loaded_files, partial(os._exit, 1)).start()
    trial = Trial(name, Path(file).resolve(), partial(restart_cpu_limit, float(cpu_s)))
    try:
        rows = rows_of(name, trial, lambda: None, fatal, partial(print, file=results, flush=True))
    except ModuleError as error:
        exit_with(error, results)
    print(*(row.model_dump_json() for row in rows), sep="\n", file=results, flush=True)
    os._exit(FINISHED)  # do not wait for threads that the submission has started


if __name__ == "__main__":
    main(sys.argv[1:])
