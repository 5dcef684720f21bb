"""This module finds the source files that lab/project_files.txt lacks. `make lint` runs it."""

import re
import sys
from collections.abc import Collection
from pathlib import Path

from app.errors import BadSettingError
from app.project.folders import TOP
from lab.project_files import LIST, project_files, unlisted

# Instructors keep solutions and course modules in the top folder, in homework itself and in docs/examples.
_SOURCE_FOLDERS = (
    *("app", "browser", "docs", "homework/grading", "homework/instructor"),
    *("k8s", "lab", "proof", "tests/scripts"),
)
_NO_SOURCES = ("docs/examples/", "tests/scripts/__init__.py", "tests/scripts/stories/")
_WAY_TO_FILES = re.compile(rb"""(?<![."])__file__|\bTOP\b|["']homework["'/]""")
_MOST_NAMES = 5


def require_complete(output: str, folders: Collection[str], assignments: Collection[str] = ()) -> None:
    """Refuse an output that would leave out a file of its source folders, or of one of its assignments.

    Args:
        output: The name of the output, such as "the handout".
        folders: The folders from which the output takes files.
        assignments: The names of the output's assignments.

    Raises:
        BadSettingError: Such a file is neither listed nor one of the documented additions to the project.
    """
    below = tuple(f"{folder}/" for folder in folders)
    missing = {name for name in _unlisted_sources() if name.startswith(below)}
    in_homework = unlisted(["homework"])
    if not missing and not in_homework:
        return
    published = project_files(modules=assignments)
    helpers = [published[name] for name in in_homework if name in published and name.endswith(".py")]
    for assignment in assignments:
        missing.update(_parts(assignment, in_homework, helpers))
    if names := sorted(missing - published.keys()):
        more = f" and {len(names) - _MOST_NAMES} more" if len(names) > _MOST_NAMES else ""
        raise BadSettingError(
            f"{output} would lack {', '.join(names[:_MOST_NAMES])}{more}, which its code may need: move a "
            f"private file or a backup out of the project. If students may see a file, add its path to {LIST}"
        )


def _unlisted_sources() -> list[str]:
    return [name for name in unlisted(_SOURCE_FOLDERS) if not name.startswith(_NO_SOURCES)]


def _parts(assignment: str, names: Collection[str], helpers: Collection[Path]) -> list[str]:
    """Return those of these files that are a built-in assignment's code, or data that it can find."""
    code = [*TOP.glob(f"homework/{assignment}.py"), *TOP.glob(f"homework/grading/{assignment}_*.py")]
    finds_files = any(_WAY_TO_FILES.search(file.read_bytes()) for file in (*code, *helpers))
    return [name for name in names if TOP / name in code or (finds_files and not name.endswith(".py"))]


def main() -> int:
    """Print the line to add for each unlisted source file, and return the exit status."""
    if names := _unlisted_sources():
        advice = f"Add these lines to {LIST}, which publishes the files. Move a private file elsewhere:"
        print(advice, *names, sep="\n", file=sys.stderr)
    return 1 if names else 0


if __name__ == "__main__":
    sys.exit(main())
