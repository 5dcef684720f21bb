"""This module adds a short scenario to the feedback for a submission that may violate its guarantee."""

import json
import shlex
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from app.command_hints import command_hint
from app.project.folders import TOP
from app.project.protocols import PROTOCOLS
from homework.grading.isolated_run import load_assignment, run_isolated
from homework.grading.result import Result

_SEARCH_S = 60.0  # elapsed time; a search takes a few seconds


def find_scenario(result: Result, file: Path) -> str:
    """Return the text of a short scenario that breaks the submission, or "" if none is found.

    There is no search unless the submission is complete, and a test case or a run has found it unsafe. The
    search depends only on the submission, so it gives no secret seed away.

    Args:
        result: The final result.
        file: The submission.
    """
    statuses = {function.status for function in result.functions}
    is_suspect = result.counterexample is not None or statuses & {"failed", "nearly correct"}
    is_complete = not statuses & {"unwritten", "not loaded", "uses the reference"}
    if not (is_suspect and is_complete and load_assignment(result.assignment).world in PROTOCOLS):
        return ""
    command = "homework.grading.counterexamples.search", result.assignment, str(TOP / file)
    status, output = run_isolated(*command, workdir=TOP, within_s=_SEARCH_S)
    with suppress(ValueError, IndexError):
        return str(json.loads(output.splitlines()[-1])) if status == 0 else ""
    return ""


def scenario_lines(result: Result, file: Path, into: Path) -> Iterator[str]:
    """Search as :func:`find_scenario` does, save the scenario in ``into``, and yield the feedback."""
    if not (scenario := find_scenario(result, file)):
        return
    yield "This scenario makes your code violate the guarantee (docs/guides/scenarios.md explains the moves):"
    yield from (f"  {line}" for line in scenario.splitlines())
    try:
        into.write_text(scenario, encoding="utf-8")
    except OSError as error:
        yield f"It could not be saved in {into}: {error.strerror}."
        return
    yield "To see what each move does, run this command. Add --interactive to try other moves:"
    yield f"  {command_hint('play', shlex.join([_short(into), '--solution', _short(file)]))}"


def _short(path: Path) -> str:
    return (path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path).as_posix()
