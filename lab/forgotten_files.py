"""This module finds the source files that lab/project_files.txt lacks. `make lint` runs it."""

import re
import sys
from collections.abc import Collection
from pathlib import Path

from app.errors import BadSettingError
from app.project.folders import TOP
from lab.project_files import LIST, project_files, unlisted

# Instructors keep solutions and course modules in the top folder, in homework itself and in docs/examples.
_SOURCE_FOLDERS = ("app", "browser", "docs", "homework/grading", "homework/instructor", "k8s", "lab", "proof")
_LOADED_BY_NAME = (".js", ".css", ".html", ".svg", ".woff2", ".toml")


def require_complete(output: str, folders: Collection[str]) -> None:
    """Refuse an output whose pages or modules load a file that would be left out.

    Args:
        output: The name of the output, such as "the handout".
        folders: The folders from which the output takes files.

    Raises:
        BadSettingError: The list lacks such a file.
    """
    for package in sorted({"app", "browser"} & {folder.partition("/")[0] for folder in folders}):
        candidates = [name for name in unlisted([package]) if name.endswith(_LOADED_BY_NAME)]
        published = project_files([package]) if candidates else {}
        users = [name for name in published if "/" in name and name.endswith((".py", *_LOADED_BY_NAME))]
        for name in (name for name in candidates if name not in published):
            mention = re.compile(rf"""["'/(]{re.escape(Path(name).name)}["')]""".encode())
            if user := next((user for user in users if mention.search((TOP / user).read_bytes())), None):
                raise BadSettingError(f"{output} would lack {name}, which {user} needs: add it to {LIST}")


def main() -> int:
    """Print the line to add for each unlisted source file, and return the exit status."""
    names = [name for name in unlisted(_SOURCE_FOLDERS) if not name.startswith("docs/examples/")]
    if names:
        advice = f"Add these lines to {LIST}, which publishes the files. Move a private file elsewhere:"
        print(advice, *names, sep="\n", file=sys.stderr)
    return 1 if names else 0


if __name__ == "__main__":
    sys.exit(main())
