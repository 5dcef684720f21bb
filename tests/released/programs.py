"""This module runs the programs of the last release's manual, with that release or with the current code."""

import re

from tests.commands import ROOT, python, surroundings
from tests.released import HERE, LAST_RELEASE, upgrade_steps

PROGRAMS = HERE / LAST_RELEASE / "programs"
SUFFIX = ".txt"  # keeps pytest and the formatter away from the recorded files
# The manual tells programs to read only these parts of the output. A recorded program may print a RESULT.
_OUTCOME = re.compile(
    r"^VERDICT (?:held|violated|in doubt)|^SCORE \d+|^RESULT .*|^(?:FAILED|ERROR) \S+::\w+|\d+ passed", re.M
)


def upgraded(name):
    """Return a recorded program's text after the changelog's upgrade steps."""
    text = (PROGRAMS / f"{name}{SUFFIX}").read_text(encoding="utf-8")
    for old, new in upgrade_steps()["programs"].get(name, {}).items():
        assert old in text, f"an upgrade step does not apply to {name}"
        text = text.replace(old, new)
    return text


def upgraded_folder(folder):
    """Return the upgraded programs of a recorded folder, as texts by file name."""
    names = sorted(file.name.removesuffix(SUFFIX) for file in (PROGRAMS / folder).iterdir())
    new = {path.partition("/")[::2]: text for path, text in upgrade_steps()["new_files"].items()}
    added = {name: text for (place, name), text in new.items() if place == folder}
    return {name: upgraded(f"{folder}/{name}") for name in names} | added


def outcome(arguments, files, folder, code=ROOT):
    """Run Python as a user with a folder of their own does.

    Args:
        arguments: Python's arguments.
        files: The texts to put into the folder, by file name.
        folder: An empty folder, in which the command runs.
        code: The copy of the project that the user has installed.

    Returns:
        The exit status followed by the verdicts, scores and results in the output, and the ended process.
    """
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    variables = surroundings("PYTEST_ADDOPTS") | {"PYTHONPATH": str(code)}
    process = python(*arguments, cwd=folder, env=variables, input="", timeout=580)
    return [f"status {process.returncode}", *_OUTCOME.findall(process.stdout)], process
