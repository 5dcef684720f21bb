"""This module adapts the README, the Makefile and the docs to a handout, which lacks parts of the project."""

import re
from collections.abc import Mapping
from functools import partial
from pathlib import Path

from proof.mutants import ARCHIVE, TOP

# These targets need the tests, the mutants or the project's own README.
_DEAD_TARGETS = "test-cluster|test-all|test|quick|power|mutants|lint-js|lint|wheels|lock"
_LINK = re.compile(r"\[([^]\[]+)\]\(([^)#\s:]+)(#[^)\s]*)?\)")
_README = """\
# Homework: {names}

You need make and Python 3.11 or newer. The first command that you run installs the dependencies into `.venv`.

Open the assignment's file, read the task at its top, and write the missing functions. Grade your work
as often as you like. Grading takes about a minute and ends with your score.

| assignment | file to fill in and hand in | command that grades it |
|---|---|---|
{rows}

[Homework](docs/homework.md) explains the points and the grader's messages. `make demo` shows the
protocols at work, and `make help` lists the other commands.

The demos need the reference solution, so it is in this folder (`{archive}`). Write your own: a function
that is imported from the reference solution, or that calls it, earns no points.
"""


def write(folder: Path, stubs: Mapping[str, str]) -> None:
    """Write the handout's README and Makefile, and remove from its docs what the handout does not have.

    Args:
        folder: The handout.
        stubs: The path of each assignment's file within the handout, by the name of the assignment.
    """
    rows = [f"| {name} | [{path}]({path}) | `make homework OPTIONS={name}` |" for name, path in stubs.items()]
    readme = _README.format(names=", ".join(stubs), rows="\n".join(rows), archive=ARCHIVE)
    (folder / "README.md").write_text(readme, encoding="utf-8")
    makefile = _makefile((TOP / "Makefile").read_text(encoding="utf-8"))
    (folder / "Makefile").write_text(makefile, encoding="utf-8", newline="\n")
    guide = folder / "docs" / "homework.md"
    guide.write_text(_guide(guide.read_text(encoding="utf-8"), stubs), encoding="utf-8")
    for page in folder.rglob("*.md"):
        text = _LINK.sub(partial(_live_link, page.parent), page.read_text(encoding="utf-8"))
        page.write_text(text, encoding="utf-8")


def _makefile(text: str) -> str:
    """Remove the rules of the dead targets with their comments, and their names from lists of targets."""
    text = re.sub(rf"^(?:#.*\n)*(?:{_DEAD_TARGETS}):.*\n(?:\t.*\n)*\n?", "", text, flags=re.M)
    word = re.compile(rf" (?:{_DEAD_TARGETS})(?=[ :]|$)")
    text = re.sub(r"^(?:COMMANDS =.*|[a-z][a-z -]*:)", lambda line: word.sub("", line[0]), text, flags=re.M)
    return re.sub(r"^(homework:.*##).*", r"\1 grade your solution (see README.md)", text, flags=re.M)


def _guide(text: str, stubs: Mapping[str, str]) -> str:
    """Remove the instructor's section and the other assignments from docs/homework.md."""
    for heading in ["For instructors", *([] if "register" in stubs else ["A protocol of your own"])]:
        text = re.sub(rf"^## {heading}\n.*?(?=^## |\Z)", "", text, flags=re.M | re.S)
    row = re.compile(r"^\| \[(\w+)\]\(\.\./homework/.*\n", re.M)
    listed = row.findall(text)
    own = "".join(
        f"| [{name}](../{path}) | | see the file | |\n" for name, path in stubs.items() if name not in listed
    )
    text = row.sub(lambda line: (line[0] if line[1] in stubs else "") + own * (line[1] == listed[-1]), text)
    if "quorum" in stubs:
        return text
    return re.sub(r"(OPTIONS=|-m homework )quorum\b", lambda command: command[1] + next(iter(stubs)), text)


def _live_link(directory: Path, link: re.Match[str]) -> str:
    """Keep only the words of a link whose target is not in the handout."""
    return link[0] if (directory / link[2]).exists() else link[1]
