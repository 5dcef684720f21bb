"""These helpers extract code blocks, commands and links from the Markdown pages, and run the commands."""

import os
import re
import sys
from dataclasses import dataclass
from pathlib import Path

from app.exit_statuses import IN_DOUBT
from docs.generate.outputs import markdown_pages
from tests.commands import ended, surroundings
from tests.conftest import ROOT
from tests.inconclusive import InconclusiveRunError

DOCS = ROOT / "docs"
PAGES = [page.relative_to(ROOT).as_posix() for page in markdown_pages()]
PYTHON = ".venv/bin/python"


@dataclass(frozen=True)
class Block:
    """A fenced code block of a page, with the last heading above it."""

    page: str
    heading: str
    kind: str
    text: str

    @property
    def lines(self):
        """The block's non-empty lines, stripped."""
        return [line.strip() for line in self.text.splitlines() if line.strip()]


def blocks(page):
    """Return the fenced blocks of a page, whose path is relative to the repository's root."""
    found = []
    heading = ""
    kind = None
    lines = []
    for line in (ROOT / page).read_text(encoding="utf-8").splitlines():
        if line.lstrip().startswith("```"):  # a block in a list item is indented
            if kind is None:
                kind, lines = line.strip().removeprefix("```").strip(), []
            else:
                found.append(Block(page, heading, kind, "\n".join(lines)))
                kind = None
        elif kind is not None:
            lines.append(line)
        elif line.startswith("#"):
            heading = line.lstrip("# ")
    assert kind is None, f"{page}: a block is never closed"
    return found


def commands(page):
    """Return the commands of the page's ``sh`` blocks. A line that ends in a backslash is continued."""
    texts = [re.sub(r" *\\\n *", " ", block.text) for block in blocks(page) if block.kind == "sh"]
    return [line.strip() for text in texts for line in text.splitlines() if line.strip()]


def typed(command, servers, folder=ROOT):
    """Run a shell command with only these ZooKeeper variables, check its status, and return its last line.

    In the command, ``python`` is this interpreter, as it is after the virtual environment was activated.
    """
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    variables = surroundings() | servers | {"PATH": path, "PYTHONPATH": str(ROOT)}
    # The timeout is long because one of the commands runs a file of tests.
    process = ended("sh", "-c", command, cwd=folder, env=variables, input="\n" * 40, timeout=580)
    if process.returncode == IN_DOUBT:
        raise InconclusiveRunError(process.stdout[-2000:])
    expects_violation = "--weak" in command or "--protocol notes" in command
    assert process.returncode == int(expects_violation), process.stdout[-2000:] + process.stderr[-2000:]
    return process.stdout.rstrip("\n").rpartition("\n")[2]


def prose(page):
    """Return the text of a page without its fenced blocks."""
    return re.sub(r"^ *```.*?^ *```$", "", (ROOT / page).read_text(encoding="utf-8"), flags=re.S | re.M)


def links_with_anchors(page):
    """Return (text, file, anchor) for each local link. Files are relative to the root."""
    found = []
    for text, target in re.findall(r"\[([^]]+)\]\(([^)\s]+)\)", prose(page)):
        if not re.match(r"\w+:", target):
            file, _, anchor = target.partition("#")
            path = ((ROOT / page).parent / file).resolve() if file else ROOT / page
            found.append((text, path.relative_to(ROOT).as_posix(), anchor))
    return found


def links(page):
    """Return (text, file) for each local link."""
    return [(text, file) for text, file, _ in links_with_anchors(page)]


def anchors(page):
    """Return the anchors that GitHub gives a page: one for each heading and each ``<a id="...">``."""
    found = set()
    for heading in re.findall(r"^#+ (.+)", prose(page), flags=re.M):
        title = re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", heading)
        anchor = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
        candidates = [anchor, *(f"{anchor}-{number}" for number in range(1, len(found) + 1))]
        found.add(next(candidate for candidate in candidates if candidate not in found))
    return found | set(re.findall(r'<a id="([^"]+)">', prose(page)))


def named(path):
    """Return the names of all classes, functions, methods, constants and attributes that a module defines."""
    text = (ROOT / path).read_text(encoding="utf-8")
    values = re.findall(r"^\s*(?:self\.)?(\w+)(?:: [^=\n]+)? = ", text, flags=re.M)
    return {*values, *re.findall(r"^\s*(?:class|def) (\w+)", text, flags=re.M)}


def exists(path):
    return (ROOT / Path(path)).exists()
