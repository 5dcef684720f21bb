"""These helpers let the grader simulate fewer runs, in tests that are about something else."""

import re
from dataclasses import replace
from importlib import import_module
from inspect import getsource

# The homework command for ``python -c``.
GRADE_WITH_ONE_SEED = """
import sys
from homework.__main__ import main
from homework.grading.isolated_run import load_assignment
object.__setattr__(load_assignment(sys.argv[1]), "seeds", 1)
sys.exit(main(sys.argv[1:]))
"""


def patch_seeds(monkeypatch, name, seeds):
    """Let the grader in this process simulate so many seeds of an assignment."""
    cases = import_module(f"homework.grading.{name}_cases")
    monkeypatch.setattr(cases, "ASSIGNMENT", replace(cases.ASSIGNMENT, seeds=seeds))


def shorten_grading(project, cases="docs/examples/commit/commit_cases.py"):
    """Edit a copy of the project, so that it simulates one seed of these test cases and shrinks no run."""
    for file, pattern, new in (
        (project / cases, r"\bseeds=\d+", "seeds=1"),
        (project / "proof/simulation/shrinking.py", r"(?m)^_SHRINKING_S = .*", "_SHRINKING_S = -1.0"),
    ):
        text, count = re.subn(pattern, new, file.read_text(encoding="utf-8"))
        assert count == 1, file
        file.write_text(text, encoding="utf-8")
        for bytecode in file.parent.glob(f"__pycache__/{file.stem}.*"):  # on the site, it never expires
            bytecode.unlink()


def shortened_on_the_site(answer, cases):
    """Return an answer that calls :func:`shorten_grading`. On the site, it can edit the grader's files."""
    call = f"shorten_grading(pathlib.Path('/project'), {cases!r})"
    return f"{answer}\nimport pathlib, re\n{getsource(shorten_grading)}{call}\n"
