"""These helpers read the pages and the example programs, which decide what a record contains."""

from pathlib import Path

from app._project.folders import PACKAGES
from tests.commands import ROOT
from tests.released.interfaces import NotRecordedError

# A regular expression for the name of a top-level package.
PACKAGE = f"(?:{'|'.join((*PACKAGES, 'tests'))})"


def texts(*patterns):
    """Return the texts of the files that match these patterns, by their relative paths."""
    files = sorted(file for pattern in patterns for file in ROOT.glob(pattern))
    return {file.relative_to(ROOT).as_posix(): file.read_text(encoding="utf-8") for file in files}


def pages():
    """Return the pages of the manual."""
    return texts("README.md", "docs/**/*.md")


def programs():
    """Return the programs that users copy or edit."""
    return texts("demo_*.py", "docs/examples/**/*.py", "docs/exercises/[a-z]*.py", "homework/[a-z]*.py")


def page(*names):
    """Return the joined text of the pages that have one of these file names, in any folder."""
    found = [text for file, text in pages().items() if Path(file).name in names]
    if not found:
        raise NotRecordedError(f"nothing was recorded: the manual has no page {' or '.join(names)}")
    return "\n".join(found)


def module_of(file):
    """Return the name of the module at a relative path."""
    return file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
