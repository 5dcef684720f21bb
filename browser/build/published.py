"""This module lists the course modules and assignments that the site may publish.

The site has a module's code, with its reference solution. A module is therefore on the site only if
lab/project_files.txt names its demo.
"""

from pathlib import Path

from homework.grading import isolated_run
from lab import course_modules
from lab.project_files import is_listed, project_files


def scripts() -> dict[str, Path]:
    """Return the demo of each published module, by its name. Refuse a name that two modules have."""
    for folder in course_modules.example_folders():
        for demo in filter(is_listed, folder.glob("demo_*.py")):
            course_modules.require_unique(demo.stem.removeprefix("demo_"))
    return {name: demo for name, demo in course_modules.scripts().items() if is_listed(demo)}


def lessons() -> dict[str, Path]:
    """Return the folder of each published module that has questions, by its name."""
    files = project_files().values()
    public = {name: folder for name, folder in course_modules.lessons().items() if name in scripts()}
    return {name: folder for name, folder in public.items() if folder / "questions.toml" in files}


def assignments() -> list[str]:
    """Return the names of the published modules' assignments, and of the listed built-in ones."""
    return [name for name in isolated_run.ASSIGNMENTS if _is_public(name)]


def _is_public(name: str) -> bool:
    return is_listed(isolated_run.starter_file(name)) if isolated_run.is_built_in(name) else name in scripts()
