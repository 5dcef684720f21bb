"""This module maps a command in the docs to the page of the in-browser site that runs it."""

import re
import shlex
from urllib.parse import urlencode

from browser.build.published import assignments, scripts as all_demos
from lab.demos import DEMOS
from lab.exercise_patches import EXERCISES

_PROGRAMS = ("make", "python", "python3", ".venv/bin/python")
# The demo options that the page supports. The others need files, a terminal or live workers.
_FLAGS, _VALUES = ("weak", "step"), ("seed", "protocol", "faults", "n", "w", "r", "operations", "clients")
_SECONDS = ("ack-timeout-s", "session-timeout-s")


def address(command: str) -> str | None:
    """Return the relative URL that runs ``command`` in the browser, or None if it cannot run there."""
    if patch := re.match(
        r'(?:patch -p1 < |make play OPTIONS="?)docs/exercises/(\w+)\.(?:patch|txt)', command
    ):
        return f"break.html?exercise={patch[1]}" if patch[1] in EXERCISES else None
    program, *words = shlex.split(command.replace("OPTIONS=", "OPTIONS= "), comments=True) or [""]
    words = [word for given in words for word in given.split() if word not in ("-m", "lab", "OPTIONS=")]
    if program not in _PROGRAMS or not words:
        return None
    if words[0] == "homework":
        name = [*words[1:], "eventual"][0]
        return f"homework.html?assignment={name}" if name in assignments() else None
    command, *words = words
    if command not in ("demo", "tour", "app.demo"):
        return None
    name = words[0] if words else "hard"
    if name in DEMOS and command == "demo":  # the page runs the tours, and not the standalone scripts
        return None
    return _played(name, words[1:]) if name in {**all_demos(), **DEMOS} else None


def _played(name: str, words: list[str]) -> str | None:
    """Return the URL that runs a demo with these options, or None if the page lacks one of them."""
    query, rest = {"demo": name, "seed": "7"}, iter(words)
    for word in rest:
        option = word.removeprefix("--")
        if option in _FLAGS:
            query[option] = "on"
        elif option in (*_VALUES, *_SECONDS):
            query[option] = next(rest, "")
        elif option != "simulated":
            return None
    return f"index.html?{urlencode(query)}"
