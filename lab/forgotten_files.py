"""This module finds the source files that lab/project_files.txt lacks. `make lint` runs it."""

import os
import re
import sys
from collections.abc import Collection
from pathlib import Path

from app.errors import BadSettingError
from app.project.protocols import PROTOCOLS
from lab.exercise_patches import EXERCISES
from lab.project_files import LIST, listed, project_files, unlisted

# Instructors keep solutions and course modules in the top folder, in homework itself and in docs/examples.
_SOURCE_FOLDERS = ("app", "browser", "docs", "homework/grading", "homework/instructor", "k8s", "lab", "proof")
_LOADED_BY_NAME = (".js", ".css", ".html", ".svg", ".png", ".woff2", ".toml", ".json")
_WITH_ASSETS = ("app", "browser", "homework")
_CODE = (".py", ".js", ".css", ".html", ".toml")


def require_complete(output: str, folders: Collection[str], assignments: Collection[str] = ()) -> None:
    """Refuse an output whose pages or modules load a file that would be left out.

    Args:
        output: The name of the output, such as "the handout".
        folders: The folders from which the output takes files.
        assignments: The names of the output's assignments.

    Raises:
        BadSettingError: The list lacks such a file.
    """
    below, needed = tuple(f"{folder}/" for folder in folders), _found_by_short_name(assignments)
    candidates = [name for name in unlisted(["homework"]) if name in needed] + _unlisted_sources()
    candidates = [name for name in candidates if name.startswith(below) and not _is_backup(name)]
    published = project_files(folders) if candidates else {}
    code = {
        user: file.read_bytes() for user, file in published.items() if "/" in user and user.endswith(_CODE)
    }
    for name in (name for name in candidates if name not in published):
        readers = () if name.startswith("docs/") else code  # a page links to the manual as the site builds it
        users = (user for user in readers if re.search(_mention(name, user), code[user]))
        if user := needed.get(name) or next(users, None):
            raise BadSettingError(f"{output} would lack {name}, which {user} needs: add it to {LIST}")


def _found_by_short_name(assignments: Collection[str]) -> dict[str, str]:
    """Return the files that the project finds from a short name, each with what needs it."""
    needed: dict[str, str] = {}
    paths: tuple[str, ...]
    for name in assignments:
        paths = (
            f"homework/{name}.py",
            f"homework/grading/{name}_cases.py",
            f"homework/grading/{name}_in_place.py",
        )
        needed |= dict.fromkeys(paths, f"the assignment {name}")
    for name, parts in PROTOCOLS.items():
        paths = f"lab/scenarios/protocols/{parts.moves}.py", f"proof/simulation/workloads/{name}_workload.py"
        needed |= dict.fromkeys(paths, f"the protocol {name}")
    for name in EXERCISES:
        paths = tuple(f"docs/exercises/{name}.{suffix}" for suffix in ("patch", "py", "txt"))
        needed |= dict.fromkeys(paths, f"the exercise {name}")
    return needed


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
    if name.endswith(_LOADED_BY_NAME) and file.parts[0] == Path(user).parts[0] in _WITH_ASSETS:
        quoted.append(file.name)
    if user == "app/viewer/assets.py" and name.startswith("app/viewer/"):  # it adds ".js" itself
        quoted.append(file.name.removesuffix(".js"))
    if file.suffix == ".py":
        quoted.append(".".join(file.with_suffix("").parts).removesuffix(".__main__"))
    if file.suffix == ".py" and file.parent == Path(user).parent:
        quoted += [file.name, f"{{__package__}}.{file.stem}"]
        quoted += [file.stem] if "_" in file.stem else []  # a single word may mean anything
    if file.match("proof/simulation/workloads/*_workload.py") and Path(user).stem.endswith("_cases"):
        quoted.append(file.stem.removesuffix("_workload"))  # an assignment names its workload
    return os.fsencode(rf"""["'/(]({"|".join(map(re.escape, quoted))})["')?#:]""")


def main() -> int:
    """Print the line to add for each unlisted source file, and return the exit status."""
    if names := _unlisted_sources():
        advice = f"Add these lines to {LIST}, which publishes the files. Move a private file elsewhere:"
        print(advice, *names, sep="\n", file=sys.stderr)
    return 1 if names else 0


if __name__ == "__main__":
    sys.exit(main())
