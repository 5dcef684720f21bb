"""This module finds the source files that lab/project_files.txt lacks. `make lint` runs it."""

import re
import sys
from collections.abc import Callable, Collection

from app.errors import BadSettingError
from lab.project_files import LIST, project_files, unlisted

_SOURCE_FOLDERS = ("app", "browser", "docs", "homework", "k8s", "lab", "proof", "tests/scripts")
_NO_SOURCES = ("docs/examples/", "tests/scripts/__init__.py", "tests/scripts/stories/")
_PRIVATE = re.compile(r"homework/[^/]*\.(?:py|log)")
_MOST_NAMES = 5


def require_complete(
    output: str,
    folders: Collection[str],
    assignments: Collection[str] = (),
    is_unused: Callable[[str], bool] = lambda _: False,
) -> None:
    """Refuse an output that would leave out a file of its source folders, or an assignment's starter file.

    Args:
        output: The name of the output, such as "the handout".
        folders: The folders from which the output takes files.
        assignments: The names of the output's assignments.
        is_unused: Tells the paths in those folders that the output would leave out even if they were listed.

    Raises:
        BadSettingError: Such a file is neither listed nor one of the documented additions to the project.
    """
    below = tuple(f"{folder}/" for folder in folders)
    candidates = {
        name for name in _unlisted_sources(assignments) if name.startswith(below) and not is_unused(name)
    }
    if candidates and (names := sorted(candidates - project_files(folders, assignments).keys())):
        more = f" and {len(names) - _MOST_NAMES} more" if len(names) > _MOST_NAMES else ""
        raise BadSettingError(
            f"{output} would lack {', '.join(names[:_MOST_NAMES])}{more}, which its code may need: move a "
            f"private file or a backup out of the project. If students may see a file, add its path to {LIST}"
        )


def _unlisted_sources(assignments: Collection[str] = ()) -> list[str]:
    """Instructors keep their solutions directly in homework, and a solution may write a log there."""
    names = [name for name in unlisted(_SOURCE_FOLDERS) if not name.startswith(_NO_SOURCES)]
    starters = {f"homework/{name}.py" for name in assignments}
    return [name for name in names if name in starters or not _PRIVATE.fullmatch(name)]


def main() -> int:
    """Print the line to add for each unlisted source file, and return the exit status."""
    if names := _unlisted_sources():
        advice = f"Add these lines to {LIST}, which publishes the files. Move a private file elsewhere:"
        print(advice, *names, sep="\n", file=sys.stderr)
    return 1 if names else 0


if __name__ == "__main__":
    sys.exit(main())
