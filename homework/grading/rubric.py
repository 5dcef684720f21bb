"""This module turns the outcomes of the grading steps into points, as in docs/guides/homework.md.

Each function has a share of every step's points, and its part of that share depends on no other function.
One mistake therefore costs at most the share of the function that contains it.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import accumulate, pairwise

from homework.grading import POINTS
from homework.grading.result import (
    STEP_TITLES,
    Counterexample,
    FunctionResult,
    FunctionStatus,
    Result,
    StepResult,
    StepStatus,
)
from homework.grading.weights import Weights, load_weights

# The part of its share of the test cases that a function earns. Every other status earns nothing.
CREDIT: dict[FunctionStatus, Fraction] = {
    "passed": Fraction(1),
    "wasteful": Fraction(3, 4),
    "nearly correct": Fraction(1, 2),
    "skips the decision": Fraction(1, 3),
}
# The functions that the test cases found safe. Only they take part in the simulation and the demo.
_SAFE: tuple[FunctionStatus, ...] = ("passed", "wasteful", "skips the decision")
MAY_GIVE_MORE = (
    "Your instructor's grading (collect) tests each function separately, and may give more points."
)
WAITING = (
    "The simulation and the demo wait until all functions pass their test cases, because this handout has no "
    f"reference solution. {MAY_GIVE_MORE}"
)


@dataclass(frozen=True, slots=True)
class Run:
    """The outcome of the simulation or of the demo.

    Attributes:
        failure: What went wrong, or an empty string if the run passed.
        is_violation: Whether the checker found a violation. A crash or a timeout is not a violation.
        timeline: The path of an HTML timeline of the violation, if one was written.
        functions: The functions that caused the failure. If there are none, all functions in the run did.
    """

    failure: str = ""
    is_violation: bool = False
    timeline: str | None = None
    functions: tuple[str, ...] = ()


def remaining_functions(functions: Sequence[FunctionResult], runs: Sequence[Run]) -> list[str]:
    """Return the names of the functions that are safe in the test cases, and failed none of the runs."""
    return [
        function.name
        for function in functions
        if function.status in _SAFE and not any(_blames(run, function) for run in runs)
    ]


def _replaced(functions: Sequence[FunctionResult], runs: Sequence[Run], index: int) -> tuple[str, ...]:
    """Return the names of the functions in whose place the reference ran in the run with this index."""
    taking_part = remaining_functions(functions, runs[:index]) if index < len(runs) else []
    return tuple(function.name for function in functions if taking_part and function.name not in taking_part)


def _blames(run: Run, function: FunctionResult) -> bool:
    return bool(run.failure) and (not run.functions or function.name in run.functions)


def scored(
    assignment: str,
    functions: Sequence[FunctionResult],
    runs: Sequence[Run],
    step_count: int = len(POINTS),
    weights: Weights | None = None,
) -> Result:
    """Apply the rubric to the steps that have finished so far.

    Args:
        assignment: The name of the assignment.
        functions: The outcome of the test cases for each function. Their points are ignored.
        runs: The outcome of the simulation and then of the demo, as far as they have been run.
        step_count: How many of the three steps this platform can run.
        weights: The weights, by default those in homework/weights.toml.

    Returns:
        The result, in which the remaining steps are marked "not run".
    """
    weights = weights or load_weights(assignment)
    worth = weights.steps[:step_count]
    relative = [weights.functions.get(function.name, Fraction(1)) for function in functions]
    rows, by_step = [], [Fraction(0)] * step_count
    for function, weight in zip(functions, relative, strict=True):
        share = weight / sum(relative)
        credits_ = _credits(function, runs, weights)
        earned = [share * points * credit for points, credit in zip(worth, credits_, strict=False)]
        by_step = [before + points for before, points in zip(by_step, earned, strict=True)]
        numbers = {"points": earned[0], "max_points": share * worth[0]}
        numbers |= {"total_points": sum(earned, Fraction(0)), "max_total_points": share * sum(worth)}
        rows.append(function.model_copy(update={key: float(number) for key, number in numbers.items()}))
    outcomes = [_cases_outcome(rows), *(_run_outcome(rows, runs, index) for index in range(step_count - 1))]
    replaced = [(), *(_replaced(rows, runs, index) for index in range(step_count - 1))]
    steps = tuple(
        StepResult(name=name, status=status, points=points, max_points=most, message=message, replaced=names)
        for name, (status, message), points, most, names in zip(
            STEP_TITLES, outcomes, _rounded(by_step, worth), worth, replaced, strict=False
        )
    )
    violations = (
        Counterexample(description=run.failure, timeline=run.timeline) for run in runs if run.is_violation
    )
    return Result(
        assignment=assignment,
        steps=steps,
        functions=tuple(rows),
        counterexample=next(violations, None),
        is_final=len(runs) >= step_count - 1 or not remaining_functions(functions, runs),
    )


def without_reference(result: Result) -> Result:
    """End the grading after the test cases if a function is unsafe, because nothing can replace it."""
    if result.load_error or len(remaining_functions(result.functions, ())) == len(result.functions):
        return result
    later = [step.model_copy(update={"message": WAITING}) for step in result.steps[1:]]
    return result.model_copy(update={"steps": (result.steps[0], *later), "is_final": True})


def _credits(function: FunctionResult, runs: Sequence[Run], weights: Weights) -> list[Fraction]:
    """Return the part of its share that a function earns in each of the three steps."""
    credit = CREDIT.get(function.status, Fraction(0))
    if function.status == "nearly correct":
        # It is not simulated, because its points would depend on whether a seed happens to hit the known
        # mistake. It never earns more than a function whose mistake only the simulation finds.
        return [min(credit, Fraction(weights.steps[0], sum(weights.steps)))] * 3
    later = credit if function.status == "skips the decision" else Fraction(1)
    has_passed = [
        len(runs) >= count and bool(remaining_functions([function], runs[:count])) for count in (1, 2)
    ]
    is_violated = any(run.is_violation and _blames(run, function) for run in runs)
    return [credit, *(later * (passed and not is_violated) for passed in has_passed)]


def _rounded(exact: Sequence[Fraction], worth: Sequence[int]) -> list[int]:
    """Return whole points for the steps, whose sum is the exact sum rounded up, but not up to full marks."""
    points = [after - before for before, after in pairwise([0, *map(math.ceil, accumulate(exact))])]
    if sum(exact) < sum(points) == sum(worth):
        points[next(index for index, most in enumerate(worth) if exact[index] < most)] -= 1
    return points


def _cases_outcome(functions: Sequence[FunctionResult]) -> tuple[StepStatus, str]:
    failed = [function for function in functions if function.status not in _SAFE]
    wasteful = [function for function in functions if function.status in _SAFE and not function.passed]
    status: StepStatus = "failed" if failed else "wasteful" if wasteful else "passed"
    return status, next((explanation(function) for function in failed + wasteful), "")


def _run_outcome(
    functions: Sequence[FunctionResult], runs: Sequence[Run], index: int
) -> tuple[StepStatus, str]:
    """Return the status of the simulation (index 0) or the demo (1), and explain its points."""
    taking_part = remaining_functions(functions, runs[:index])
    notes = []
    if not taking_part:
        notes.append("No function passed the earlier steps.")
    elif index >= len(runs):
        return "not run", ""
    elif (run := runs[index]).failure:
        is_named = run.functions and len(functions) > 1
        return "failed", f"{', '.join(run.functions)}: {run.failure}" if is_named else run.failure
    elif replaced := _replaced(functions, runs, index):
        notes.append(f"This step used the reference solution in place of your {', '.join(replaced)}.")
    notes += _lost_points(functions, runs, taking_part)
    return "passed" if taking_part else "not run", " ".join(notes)


def _lost_points(
    functions: Sequence[FunctionResult], runs: Sequence[Run], taking_part: Sequence[str]
) -> list[str]:
    """Explain why functions do not earn all their points in a step that has not failed."""
    notes = []
    for function in functions:
        if function.status == "nearly correct":
            notes.append(f"{function.name} is nearly correct, so it still earns some of these points.")
        elif not taking_part:
            continue
        elif function.name not in taking_part:
            notes.append(f"{function.name} failed an earlier step, so it earns none of these points.")
        elif any(run.is_violation and _blames(run, function) for run in runs):
            notes.append(f"{function.name} caused a violation in the demo, so it loses these points too.")
        elif function.status == "skips the decision":
            notes.append(f"{function.name} skips the decision, so it earns only some of these points.")
    return notes


def explanation(function: FunctionResult) -> str:
    """Return the function's message as one line that names the function."""
    if function.status == "not loaded":
        return function.message
    if function.message.startswith((f"{function.name} ", f"{function.name},", f"{function.name}(")):
        return function.message
    return f"{function.name}: {function.message}"
