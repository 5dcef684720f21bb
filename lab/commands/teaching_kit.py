"""This module starts the commands of the teaching kit that live outside the template.

Each function imports its part only when it is called, so the other commands work without these parts. The
arguments are those of ``Command.run``.
"""

from collections.abc import Sequence
from pathlib import Path


def play_main(argv: Sequence[str], program: str) -> int:
    """Run the game."""
    from lab.scenarios.command import main
    from lab.scenarios.solution import Solution

    def as_solution(file: Path) -> Solution:
        from homework.grading.played_solution import PlayedSolution

        return PlayedSolution(file)

    return main(argv, program, as_solution)


def timeline_main(argv: Sequence[str], program: str) -> int:
    """Draw a timeline or a replay."""
    from app.viewer.__main__ import main

    return main(argv, program)


def homework_main(argv: Sequence[str], program: str) -> int:
    """Run the grader."""
    from homework.__main__ import run_as_process

    return run_as_process(argv, program)


def proof_main(argv: Sequence[str], program: str) -> int:
    """Run the verification tool that the first argument names."""
    from proof.__main__ import run_as_process

    run_as_process(argv, program)
