"""This module finds test cases that work only in one process with the code that they test.

Such test cases would fail a correct submission. ``python -m MODULE NAME STARTER_FILE CPU_SECONDS
BLOCKED_SECONDS`` runs the test cases with the reference solution, first in two processes and then in one. The
last line of its output is a JSON string with the mistake that only two processes gave, or an empty one.
"""

import json
import os
import sys
from collections.abc import Sequence
from pathlib import Path

from homework.grading.case_runner import cases_by_function, run_function_cases
from homework.grading.process_limits import isolate_process
from homework.grading.remote import PatchWatch
from homework.grading.submission import delegates, reference_functions
from homework.grading.submission.simulated_time import SimulatedClock
from homework.grading.submission_process import Limits, SubmissionProcess
from homework.grading.trial import Trial


def main(argv: Sequence[str]) -> None:
    """Compare the two runs for the arguments NAME STARTER_FILE CPU_SECONDS BLOCKED_SECONDS, and exit."""
    name, starter, limits = argv[0], Path(argv[1]), Limits(*map(float, argv[2:]))
    patches = PatchWatch()
    all_cases, reference = cases_by_function(name), list(reference_functions(name))
    results = isolate_process(len(all_cases) * limits.cpu_s)
    process = SubmissionProcess(name, starter, limits, [results.fileno()], patches)
    try:
        apart = {
            function: run_function_cases(cases, process.trial, reference, SimulatedClock())
            for function, cases in all_cases.items()
        }
    finally:
        process.end()
    delegates.clear()
    mistakes = (
        " ".join(mistake.split())
        for function, (status, mistake, _) in apart.items()
        if status != "passed"
        and run_function_cases(all_cases[function], Trial(name, starter), reference, None)[0] == "passed"
    )
    print(json.dumps(next(mistakes, "")), file=results, flush=True)
    os._exit(0)


if __name__ == "__main__":
    main(sys.argv[1:])
