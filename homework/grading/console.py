"""This module prints the grading of one submission for the student, in a terminal or in the browser."""

from collections.abc import Callable, Iterable, Iterator

from homework.grading.result import Result, StepName
from homework.grading.rubric import WAITING, explanation

LABELS: dict[StepName, str] = {
    "cases": "test cases",
    "simulation": "simulation with faults",
    "demo": "demo",
}


def report(
    results: Iterable[Result],
    round_trips: Callable[[], str],
    replay_hint: str = "",
    scenario: Callable[[Result], Iterable[str]] = lambda result: (),
) -> int:
    """Print the outcome of each step as it arrives, and then the score.

    Args:
        results: The result after each step. There is at least one.
        round_trips: Describes the cost of a submission to the assignment ``register``.
        replay_hint: Tells the student how to get a replay of a complete submission that fails a test case.
        scenario: Returns the lines about a short scenario that shows a mistake in the final result, if any.

    Returns:
        The exit status: 0 for full marks, otherwise 1.
    """
    for index, result in enumerate(results):
        step = result.steps[index]
        outcome = "FAILED" if step.status == "failed" else "passed"
        print(with_points(outcome, step.points, step.max_points))
        for line in _function_lines(result) if step.name == "cases" else _run_lines(result, index):
            print(f"  {line}")
        has_mistake = any(function.status in ("failed", "nearly correct") for function in result.functions)
        if step.name == "cases" and has_mistake and replay_hint:
            print(f"  {replay_hint}")
        if step.name == "cases" and step.status != "failed" and result.assignment == "register":
            print(round_trips())
    for step in result.steps[index + 1 :]:
        if step.points or step.message == WAITING:
            print(f"{LABELS[step.name]} ... not run, {step.points} of {step.max_points} points")
            if step.message != WAITING or step is result.steps[-1]:
                print(f"  {step.message}")
    for line in (*scenario(result), *_total_lines(result)):
        print(line)
    for warning in result.warnings:
        print(f"warning: {warning}")
    is_complete = result.score == result.max_score
    print(f"SCORE {result.score} of {result.max_score}{': all steps passed' if is_complete else ''}")
    return 0 if is_complete else 1


def with_points(status: str, points: float, max_points: float, number_format: str = "") -> str:
    """Return a status followed by its points. The status "passed" is left out if points were lost.

    A step or a function can pass its own tests, and still lose points because of another step.

    Args:
        status: The outcome of a step or a function.
        points: The points that it has earned.
        max_points: The points that it is worth.
        number_format: The format of the two numbers, such as ".1f".
    """
    text = f"{points:{number_format}} of {max_points:{number_format}} points"
    return text if status == "passed" and points < max_points else f"{status}, {text}"


def _function_lines(result: Result) -> Iterator[str]:
    """Describe each function that lost points. A shared cause, such as a syntax error, appears once."""
    lost = [function for function in result.functions if not function.passed]
    if len(lost) == len(result.functions) > 1 and len({function.message for function in lost}) == 1:
        yield lost[0].message
        return
    for function in lost:
        yield explanation(function)
        for label, text in (
            ("input", function.input),
            ("expected", function.expected),
            ("got", function.got),
        ):
            if text:
                yield f"  {label + ':':10}{text}"


def _run_lines(result: Result, index: int) -> Iterator[str]:
    step = result.steps[index]
    if step.message:
        yield step.message
    if step.status != "failed":
        return
    example = result.counterexample
    if example and example.timeline and example.description in step.message:
        yield f"replay: {example.timeline} (open it in a browser)"
        if index > 1:
            yield "A function that causes a violation in the demo also loses its points for the simulation."


def _total_lines(result: Result) -> Iterator[str]:
    """Show how the functions' points add up to a score that is neither zero nor full."""
    if result.score in (0, result.max_score):
        return
    is_rounded = sum(function.total_points for function in result.functions) < result.score - 1e-6
    yield f"points of each function{' (their sum is rounded up)' if is_rounded else ''}:"
    width = max(len(function.name) for function in result.functions)
    for function in result.functions:
        points = f"{round(function.total_points, 1):>4g} of {round(function.max_total_points, 1):g}"
        yield f"  {function.name:{width}}  {points}{'' if function.passed else f'  {function.status}'}"
