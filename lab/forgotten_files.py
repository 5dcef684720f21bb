"""This module finds the source files that lab/project_files.txt lacks. `make lint` runs it."""

import os
import re
import sys
from collections.abc import Collection
from pathlib import Path

from app.errors import BadSettingError
from lab.project_files import LIST, listed, project_files, unlisted

# Instructors keep solutions and course modules in the top folder, in homework itself and in docs/examples.
_SOURCE_FOLDERS = ("app", "browser", "docs", "homework/grading", "homework/instructor", "k8s", "lab", "proof")
_LOADED_BY_NAME = (".js", ".css", ".html", ".svg", ".png", ".woff2", ".toml", ".json")
# The project finds each of these modules from a short name, such as that of an assignment.
_FOUND_BY_SHORT_NAME = re.compile(
    r"(?:homework/grading|lab/scenarios/protocols|proof/simulation/workloads)/"
    r"(\w+)_(?:cases|in_place|moves|workload)\.py"
)
_CODE = (".py", ".js", ".css", ".html", ".toml")


def require_complete(output: str, folders: Collection[str]) -> None:
    """Refuse an output whose pages or modules load a file that would be left out.

    Args:
        output: The name of the output, such as "the handout".
        folders: The folders from which the output takes files.

    Raises:
        BadSettingError: The list lacks such a file.
    """
    below = tuple(f"{folder}/" for folder in folders)
    candidates = [name for name in _unlisted_sources() if name.startswith(below) and not _is_backup(name)]
    published = project_files(folders) if candidates else {}
    code = {
        user: file.read_bytes() for user, file in published.items() if "/" in user and user.endswith(_CODE)
    }
    for name in (name for name in candidates if name not in published):
        if user := next((user for user in code if re.search(_mention(name, user), code[user])), None):
            raise BadSettingError(f"{output} would lack {name}, which {user} needs: add it to {LIST}")


def _unlisted_sources() -> list[str]:
    return [name for name in unlisted(_SOURCE_FOLDERS) if not name.startswith("docs/examples/")]


def _is_backup(name: str) -> bool:
    """Return whether a file has the name of a listed file, and lies in a folder without listed files."""
    file, known = Path(name), [Path(entry) for entry in listed()]
    has_namesake = file.name in {each.name for each in known}
    return has_namesake and file.parent not in {each.parent for each in known}


def _mention(name: str, user: str) -> bytes:
    """Return a pattern for the ways in which the file ``user`` can load ``name`` without an import."""
    file, quoted = Path(name), [name]
    if name.endswith(_LOADED_BY_NAME) and file.parts[0] == Path(user).parts[0]:
        quoted.append(file.name)
    if user == "app/viewer/assets.py" and name.startswith("app/viewer/"):  # it adds ".js" itself
        quoted.append(file.name.removesuffix(".js"))
    if file.suffix == ".py":
        quoted.append(".".join(file.with_suffix("").parts).removesuffix(".__main__"))
    if file.suffix == ".py" and file.parent == Path(user).parent:
        quoted += [file.name, f"{{__package__}}.{file.stem}"]
        quoted += [file.stem] if "_" in file.stem else []  # a single word may mean anything
    if user == "lab/exercise_patches.py" and name.startswith("docs/exercises/"):
        quoted.append(file.stem)
    if found := _FOUND_BY_SHORT_NAME.fullmatch(name):
        quoted += [found[1], file.stem]
    return os.fsencode(rf"""["'/(]({"|".join(map(re.escape, quoted))})["')?#:]""")


def main() -> int:
    """Print the line to add for each unlisted source file, and return the exit status."""
    if names := _unlisted_sources():
        advice = f"Add these lines to {LIST}, which publishes the files. Move a private file elsewhere:"
        print(advice, *names, sep="\n", file=sys.stderr)
    return 1 if names else 0


if __name__ == "__main__":
    sys.exit(main())
