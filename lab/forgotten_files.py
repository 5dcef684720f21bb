"""This module finds the source files that lab/project_files.txt lacks. `make lint` runs it."""

import re
import sys
from collections.abc import Collection
from pathlib import Path

from app.errors import BadSettingError
from app.project.folders import TOP
from lab.project_files import LIST, listed, project_files, unlisted

# Instructors keep solutions and course modules in the top folder, in homework itself and in docs/examples.
_SOURCE_FOLDERS = ("app", "browser", "docs", "homework/grading", "homework/instructor", "k8s", "lab", "proof")
_LOADED_BY_NAME = (".js", ".css", ".html", ".svg", ".png", ".woff2", ".toml", ".json")


def require_complete(output: str, folders: Collection[str]) -> None:
    """Refuse an output whose pages or modules load a file that would be left out.

    Args:
        output: The name of the output, such as "the handout".
        folders: The folders from which the output takes files.

    Raises:
        BadSettingError: The list lacks such a file.
    """
    top_folders = {folder.partition("/")[0] for folder in folders}
    for package in ("app", "browser", "homework/grading"):
        if package.partition("/")[0] not in top_folders:
            continue
        loadable = [name for name in unlisted([package]) if name.endswith(_LOADED_BY_NAME)]
        candidates = [name for name in loadable if not _is_backup(name)]
        published = project_files([package]) if candidates else {}
        users = [name for name in published if "/" in name and name.endswith((".py", ".js", ".css", ".html"))]
        for name in (name for name in candidates if name not in published):
            if user := next((user for user in users if _loads(user, name)), None):
                raise BadSettingError(f"{output} would lack {name}, which {user} needs: add it to {LIST}")


def _is_backup(name: str) -> bool:
    """Return whether a file has the name of a listed file, and lies in a folder without listed files."""
    file, known = Path(name), [Path(entry) for entry in listed()]
    has_namesake = file.name in {each.name for each in known}
    return has_namesake and file.parent not in {each.parent for each in known}


def _loads(user: str, name: str) -> bool:
    """Return whether the file ``user`` has the file ``name`` in a quoted path or in a URL."""
    spellings = [Path(name).name]
    if user == "app/viewer/assets.py" and name.startswith("app/viewer/"):  # it adds ".js" itself
        spellings.append(Path(name).name.removesuffix(".js"))
    pattern = rf"""["'/(]({"|".join(map(re.escape, spellings))})["')?#]"""
    return re.search(pattern.encode(), (TOP / user).read_bytes()) is not None


def main() -> int:
    """Print the line to add for each unlisted source file, and return the exit status."""
    names = [name for name in unlisted(_SOURCE_FOLDERS) if not name.startswith("docs/examples/")]
    if names:
        advice = f"Add these lines to {LIST}, which publishes the files. Move a private file elsewhere:"
        print(advice, *names, sep="\n", file=sys.stderr)
    return 1 if names else 0


if __name__ == "__main__":
    sys.exit(main())
