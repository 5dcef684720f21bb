"""An answer graded in this process, where there is no other, as in a browser's tab: the tree is its own."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from importlib import import_module
from io import StringIO
from pathlib import Path
from runpy import run_path

from homework.grading.answer_trial import demo_outcome, put_in_place, row_of
from homework.grading.console import LABELS, report
from homework.grading.grader import results_after_each_step
from homework.grading.pencil import check_functions, loaded
from homework.grading.result import FunctionResult, StepName
from homework.grading.rubric import Run
from lab.demos import DEMOS
from lab.weeks import EXAMPLES, scripts
from proof.mutants import TOP


def grade(name: str, answer: str, steps: int, timeline: str) -> int:
    """Its points and sentences are those of ``python -m homework NAME FILE``."""
    file = TOP / "homework" / f"{name}.py"
    file.write_text(answer, encoding="utf-8")
    results = results_after_each_step(name, _InThisProcess(name, file, Path(timeline)), steps, _quietly)
    return report(results, lambda: _round_trips(file))


@contextmanager
def _quietly(step: StepName) -> Iterator[None]:
    """What the answer prints goes nowhere."""
    print(f"{LABELS[step]} ... ", end="", flush=True)
    with redirect_stdout(StringIO()), redirect_stderr(StringIO()):
        yield


class _InThisProcess:
    """Runs the three steps without child processes."""

    def __init__(self, name: str, file: Path, timeline: Path) -> None:
        self._name, self._file, self._timeline = name, file, timeline

    def cases(self) -> list[FunctionResult]:
        return list(check_functions(self._name, self._file))

    def simulation(self) -> Run:
        put_in_place(self._name, TOP)
        _forget()
        return _on_simulated_servers(self._name, self._timeline)

    def demo(self) -> Run:
        _forget()
        return _in_the_demo(row_of(self._name).demo)


def _round_trips(file: Path) -> str:
    from homework.grading.register_cases import cost

    with redirect_stdout(StringIO()), redirect_stderr(StringIO()):
        return cost(loaded(file).Register)


def _forget() -> None:
    """What is imported from now on has the answer in the place of ours."""
    for module, one in list(sys.modules.items()):
        is_a_weeks = str(EXAMPLES) in (getattr(one, "__file__", None) or "")
        if is_a_weeks or module.startswith(("app", "demo_", "homework", "proof", "lab.simulated")):
            del sys.modules[module]


def _on_simulated_servers(name: str, timeline: Path) -> Run:
    given = row_of(name)
    search = import_module("proof.simulation.in_process").search
    said = search(given.world, range(given.first, given.first + given.seeds), timeline, len, shrink=True)
    return Run() if said.outcome == "held" else Run(str(said.sentence), said.outcome == "violated")


def _in_the_demo(name: str) -> Run:
    import_module("lab.simulated.__main__").begin(1)
    script = DEMOS.get(name) or scripts()[name]
    said = StringIO()
    with redirect_stdout(said):
        options = ["--protocol", "full", "--simulated", "--seed", "1"]
        status = import_module("app.demo.demo_run").main_of(run_path(str(TOP / script))["DEMO"], options)
    return demo_outcome(status, said.getvalue())
