"""This module runs a simulation or a demo with some of a submission's functions, to find faulty ones."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from app.command_hints import command_hint
from app.project.simulation_errors import PreparationError
from homework.grading.case_runner import function_names
from homework.grading.isolated_run import is_built_in, load_assignment, replace_reference, restore_reference
from homework.grading.result import FunctionResult
from homework.grading.rubric import MAY_GIVE_MORE, Run, remaining_functions
from homework.grading.submission import has_reference, reference_functions


class BrokenModuleError(PreparationError):
    """A course module's simulation or demo fails with the reference solution of the assignment ``name``."""

    def __init__(self, name: str) -> None:
        super().__init__(f"the course module {name} fails with its reference solution too")
        assignment = load_assignment(name)
        demo = command_hint("demo", f"{assignment.demo} --simulated")
        simulate = command_hint("simulate", f"--workload {assignment.world}")
        self.remedy = f"Repair the module, until `{demo}` and `{simulate}` end with VERDICT held"


def culprits(functions: Sequence[str], fails: Callable[[Sequence[str]], bool]) -> tuple[str, ...]:
    """Return the functions that are to blame for the failure of a run with all of ``functions``.

    These are the functions that fail on their own. If the failure needs several functions, it is charged
    once, to the first function without which the run passes.

    Args:
        functions: The submission's functions that took part in the run.
        fails: Repeats the run with only the given functions, and returns whether it fails.
    """
    if len(functions) == 1:
        return tuple(functions)
    if alone := tuple(function for function in functions if fails([function])):
        return alone
    for function in functions:
        if not fails([other for other in functions if other != function]):
            return (function,)
    return tuple(functions)


class FunctionRuns:
    """Runs the functions that are still being graded, with the reference in place of the others.

    The functions first run together, so that a correct submission needs only one run.

    Args:
        name: The name of the assignment.
        workdir: The copy of the project that contains the submission.
        timeline: Where to write the timeline of the first violation, if anywhere.

    Attributes:
        functions: The outcome of the test cases. Set it before the first run.
    """

    def __init__(self, name: str, workdir: Path, timeline: Path | None) -> None:
        self._name, self._workdir, self._timeline = name, workdir, timeline
        self._excluding: list[Run] = []
        self.functions: list[FunctionResult] = []

    def remaining(self) -> list[str]:
        """Return the names of the functions that the next run uses."""
        return remaining_functions(self.functions, self._excluding)

    def exclude(self, run: Run) -> None:
        """Leave the functions that failed this run out of all further runs."""
        self._excluding.append(run)

    def run(self, perform: Callable[[Path | None], Run]) -> Run:
        """Perform a run, and name the functions that are to blame if it fails.

        Args:
            perform: Runs the simulation or the demo in the copy. It gets the path for a timeline, or None.

        Raises:
            BrokenModuleError: The run fails without the submission too.
        """
        names, remaining = function_names(self._name), self.remaining()
        own = [function.name for function in self.functions if function.needs_own_functions]
        can_separate = self._can_separate(names)
        if not can_separate and remaining != names:
            return Run("This assignment's functions can only run together, so all must pass the test cases.")

        def run_with(functions: Sequence[str], timeline: Path | None = None) -> Run:
            replace_reference(self._name, self._workdir, functions, own)
            return perform(timeline)

        run = run_with(remaining, self._timeline)
        if run.is_violation:  # the result has one counterexample, whose replay must not be overwritten
            self._timeline = None
        if run.failure and not has_reference(self._name):
            return replace(run, failure=f"{run.failure.rstrip('.')}. {MAY_GIVE_MORE}")
        if run.failure and not is_built_in(self._name):
            restore_reference(self._name, self._workdir)
            if perform(None).failure:  # its text could name a secret seed
                raise BrokenModuleError(self._name)
        if not run.failure or not can_separate:
            return run
        return replace(run, functions=culprits(remaining, lambda some: bool(run_with(some).failure)))

    def _can_separate(self, names: list[str]) -> bool:
        """Return whether each function can be replaced, either in the protocol or in the submission."""
        if not has_reference(self._name):
            return False
        is_in_protocol = list(load_assignment(self._name).names) == names
        return is_in_protocol or reference_functions(self._name).keys() >= {*names}
