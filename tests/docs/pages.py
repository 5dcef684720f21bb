"""The pages as a test reads them: their commands, their links, the code that they name."""

import re
from dataclasses import dataclass
from pathlib import Path

from app.demo.story import IN_DOUBT
from tests.commands import ended, surroundings
from tests.conftest import ROOT
from tests.inconclusive import InconclusiveRunError

DOCS = ROOT / "docs"
PAGES = [
    str(page.relative_to(ROOT))
    for page in (*ROOT.glob("*.md"), ROOT / "proof/power.md", *sorted(DOCS.rglob("*.md")))
]
PYTHON = ".venv/bin/python"


@dataclass(frozen=True)
class Block:
    """A fenced block of a page, and the last heading above it."""

    page: str
    heading: str
    kind: str
    text: str

    @property
    def lines(self):
        """Its commands."""
        return [line.strip() for line in self.text.splitlines() if line.strip()]


def blocks(page):
    """Of a page, named from the top of the tree."""
    found = []
    heading = ""
    kind = None
    lines = []
    for line in (ROOT / page).read_text(encoding="utf-8").splitlines():
        if line.startswith("```"):
            if kind is None:
                kind, lines = line.removeprefix("```").strip(), []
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
    """The lines of its ``sh`` blocks."""
    return [line for block in blocks(page) if block.kind == "sh" for line in block.lines]


def typed(command, servers):
    """Run a command as a user types it, with these servers and no others; the last line that it says."""
    # Patience: one of them is a file of tests.
    done = ended("sh", "-c", command, env=surroundings() | servers, input="\n" * 40, timeout=580)
    if done.returncode == IN_DOUBT:
        raise InconclusiveRunError(done.stdout[-2000:])
    convicted = "--weak" in command  # a quorum that is too small, and all else ends well
    assert done.returncode == int(convicted), done.stdout[-2000:] + done.stderr[-2000:]
    return done.stdout.rstrip("\n").rpartition("\n")[2]


def prose(page):
    """A page without its blocks."""
    return re.sub(r"^```.*?^```$", "", (ROOT / page).read_text(encoding="utf-8"), flags=re.S | re.M)


def links(page):
    """(text, target) of its links into the tree; the target without its anchor, from the top of the tree."""
    found = re.findall(r"\[([^]]+)\]\(([^)]+)\)", prose(page))
    here = (ROOT / page).parent
    inside = [(text, target.partition("#")[0]) for text, target in found if "://" not in target]
    return [(text, str((here / target).resolve().relative_to(ROOT))) for text, target in inside if target]


def named(path):
    """Every class, function, method, constant and attribute that a module defines."""
    text = (ROOT / path).read_text(encoding="utf-8")
    values = re.findall(r"^\s*(?:self\.)?(\w+)(?:: [^=\n]+)? = ", text, flags=re.M)
    return {*values, *re.findall(r"^\s*(?:class|def) (\w+)", text, flags=re.M)}


def exists(path):
    return (ROOT / Path(path)).exists()
