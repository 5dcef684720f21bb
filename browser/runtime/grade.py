"""This module grades a submission without child processes, as the course site must.

It modifies the project's files in place, so the process must have its own copy of them.
"""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import chdir, contextmanager, redirect_stdout
from dataclasses import replace
from functools import partial
from importlib import import_module
from io import StringIO
from pathlib import Path
from runpy import run_path
from typing import Any

from app.checker.verdict import Verdict
from app.project.folders import EXAMPLES, IGNORE_CWD, TOP
from browser.runtime.syntax_errors import version_hints
from homework.grading.case_runner import check_functions, load_submission
from homework.grading.console import LABELS, report
from homework.grading.grader import FunctionRuns, portability_warnings, results_after_each_step
from homework.grading.isolated_run import (
    demo_file,
    demo_outcome,
    load_assignment,
    replace_reference,
    working_folder,
)
from homework.grading.result import FunctionResult, Result, StepName
from homework.grading.rubric import Run
from homework.grading.submission.streams import own_streams

_OnRun = Callable[[int, int], object]


def grade(
    name: str,
    answer: str,
    steps: int,
    timeline: str,
    on_result: Callable[[Result], object] | None = None,
    on_run: _OnRun | None = None,
) -> int:
    """Grade a submission, and print the same points and feedback as ``python -m homework NAME FILE``.

    Args:
        name: The name of the assignment.
        answer: The source code of the submission.
        steps: How many of the three steps to run.
        timeline: The path for the timeline of a violation.
        on_result: Called with the result so far after each step.
        on_run: Called before each simulated run, with its number and the number of runs.

    Returns:
        The exit status: 0 for full marks, otherwise 1.
    """
    file = TOP / "homework" / f"{name}.py"
    file.write_text(answer, encoding="utf-8")
    in_this_process = _InThisProcess(name, file, Path(timeline).absolute(), on_run)
    warnings = portability_warnings(name, file) + version_hints(answer)

    def results() -> Iterator[Result]:
        for result in results_after_each_step(name, in_this_process, steps, _quietly, warnings=warnings):
            if on_result:
                on_result(result)
            yield result

    with _in_working_folder():
        return report(results(), lambda: _round_trips(file))


def find_counterexample(
    name: str, answer: str, function: str, timeline: str, on_run: _OnRun | None = None
) -> int:
    """Simulate one function of a submission, and write the timeline of the smallest violating run.

    The other functions are those of the reference solution, so the violation is this function's fault. Like
    :func:`grade`, this function modifies the project's files, so call only one of them in a process.

    Args:
        name: The name of the assignment.
        answer: The source code of the submission.
        function: The function to simulate. If the assignment asks for a class, all of it is simulated.
        timeline: The path for the timeline.
        on_run: Called before each simulated run, with its number and the number of runs.

    Returns:
        The exit status: 1 if a run violates the guarantee, and otherwise 0.
    """
    _install_function(name, answer, function)
    path = Path(timeline).absolute()
    with _in_working_folder(), own_streams(quiet=True):
        verdict = _search(name, path, on_run)
    print(f"VERDICT {verdict.outcome}: {verdict.sentence}")
    return int(verdict.outcome == "violated")


def try_scenario(name: str, answer: str, function: str, script: str, seed: int, timeline: str) -> None:
    """Run an exercise's scenario with one function of a submission, print the verdict, and exit the process.

    Args:
        name: The name of the assignment.
        answer: The source code of the submission.
        function: The function that replaces the one of the reference solution.
        script: The scenario's file.
        seed: The seed of the run.
        timeline: The path for the timeline.
    """
    _install_function(name, answer, function)
    simulated = import_module("lab.simulated.__main__")
    simulated.begin(seed)
    simulated.play(seed, script, "--timeline", timeline)


def _install_function(name: str, answer: str, function: str) -> None:
    file = TOP / "homework" / f"{name}.py"
    file.write_text(answer, encoding="utf-8")
    with _in_working_folder(), own_streams(quiet=True):
        own = [row.name for row in check_functions(name, file) if row.needs_own_functions]
    replace_reference(name, TOP, function, own)
    _unload_project()


@contextmanager
def _in_working_folder() -> Iterator[None]:
    """Keep the submission's files apart from ours, as ``run_isolated`` does for a child."""
    sys.path[:] = [str(Path(entry).absolute()) for entry in sys.path]  # "" would follow the current directory
    os.environ[IGNORE_CWD] = "1"
    with working_folder(TOP) as folder, chdir(folder):
        yield


@contextmanager
def _quietly(step: StepName) -> Iterator[None]:
    """Print the step's label, and discard the submission's output while the step runs."""
    print(f"{LABELS[step]} ... ", end="", flush=True)
    with own_streams(quiet=True):
        yield


class _InThisProcess:
    """Runs the three steps without child processes."""

    def __init__(self, name: str, file: Path, timeline: Path, on_run: _OnRun | None) -> None:
        self._name, self._file, self._on_run = name, file, on_run
        self._demo = demo_file(name)
        self._runs = FunctionRuns(name, TOP, timeline)

    def cases(self) -> list[FunctionResult]:
        self._runs.functions = list(check_functions(self._name, self._file))
        return self._runs.functions

    def simulation(self) -> Run:
        run = self._runs.run(partial(_run_simulation, self._name, self._on_run))
        self._runs.exclude(run)
        return run

    def demo(self) -> Run:
        return self._runs.run(partial(_run_demo, self._demo))


def _round_trips(file: Path) -> str:
    from homework.grading.register_cases import cost

    with own_streams(quiet=True):
        return cost(load_submission(file).Register)


def _unload_project() -> None:
    """Unload the project's modules, so that later imports use the submission instead of the reference."""
    for name, module in list(sys.modules.items()):
        is_course_module = str(EXAMPLES) in (getattr(module, "__file__", None) or "")
        if is_course_module or name.startswith(("app", "demo_", "homework", "proof", "lab.simulated")):
            del sys.modules[name]


def _search(name: str, timeline: Path | None, on_run: _OnRun | None = None) -> Verdict:
    """Simulate the assignment's seeds. A violating run is shrunk and drawn only if there is a timeline."""
    assignment = load_assignment(name)
    simulation = import_module("proof.simulation.in_process")
    run_in_process = simulation.run_in_process

    def reported(
        spec: Any,
    ) -> object:  # also the runs that shrink a violation, so that the page sees progress
        if on_run:
            on_run(spec.seed - assignment.first + 1, assignment.seeds)
        return run_in_process(spec)

    vars(simulation)["run_in_process"] = reported
    seeds = range(assignment.first, assignment.first + assignment.seeds)
    verdict: Verdict = simulation.search(
        assignment.world, seeds, timeline or Path(os.devnull), len, shrink=timeline is not None
    )
    return verdict


def _run_simulation(name: str, on_run: _OnRun | None, timeline: Path | None) -> Run:
    _unload_project()
    verdict = _search(name, timeline, on_run)
    return Run() if verdict.outcome == "held" else Run(str(verdict.sentence), verdict.outcome == "violated")


def _run_demo(script: Path, timeline: Path | None) -> Run:
    _unload_project()
    import_module("lab.simulated.__main__").begin(1)
    output = StringIO()
    with redirect_stdout(output), own_streams():
        options = ["--protocol", "full", "--simulated", "--seed", "1", "--json"]
        demo = replace(run_path(str(script))["DEMO"], failure_replay=timeline)
        status = import_module("app.demo.demo_run").run_demo(demo, options)
    return demo_outcome(status, output.getvalue())
