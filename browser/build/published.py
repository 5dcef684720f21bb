"""This module lists the course modules and assignments that the site may publish.

The site has a module's code, with its reference solution. A module is therefore on the site only if
lab/project_files.txt names its demo.
"""

from pathlib import Path

from homework.grading import isolated_run
from lab import course_modules
from lab.project_files import is_listed


def scripts() -> dict[str, Path]:
    """Return the demo of each published module, by its name."""
    return {name: demo for name, demo in course_modules.scripts().items() if is_listed(demo)}


def lessons() -> dict[str, Path]:
    """Return the folder of each published module that has questions, by its name."""
    lessons = course_modules.lessons().items()
    return {name: folder for name, folder in lessons if name in scripts() and _has_public_questions(folder)}


def _has_public_questions(folder: Path) -> bool:
    """The questions beside a private demo may be that demo's."""
    return is_listed(folder / "questions.toml") or all(map(is_listed, folder.glob("demo_*.py")))


def assignments() -> list[str]:
    """Return the names of the built-in assignments, and of those of the published modules."""
    private = course_modules.companion_modules("_cases").keys() - scripts().keys()
    return [name for name in isolated_run.ASSIGNMENTS if name not in private]
