"""This module applies a unified diff to texts, because a machine may have neither ``patch`` nor git.

Line numbers are ignored, so lines may have been added above a hunk.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple


class Hunk(NamedTuple):
    """One change, as the lines before and after it. Both texts include the lines of context."""

    old: str
    new: str


class Mismatch(ValueError):
    """The lines that a hunk replaces do not occur exactly once.

    Attributes:
        old: Those lines.
        count: How often they occur.
    """

    def __init__(self, old: str, count: int) -> None:
        super().__init__(f"these lines occur {count} times:\n{old}")
        self.old, self.count = old, count


def hunks_by_file(diff: str) -> dict[str, list[Hunk]]:
    """Return the hunks of each file, by the file's name. A text that is no unified diff has none."""
    found: dict[str, list[Hunk]] = {}
    diff = diff.rstrip() + "\n"  # an editor may have added blank lines, or removed the last line feed
    for part in re.split(r"^(?=--- .*\n\+\+\+ )", diff, flags=re.M)[1:]:
        name = part.splitlines()[0].removeprefix("--- ").removeprefix("a/").partition("\t")[0]
        found.setdefault(name, []).extend(map(_hunk, re.split(r"^@@ .*\n", part, flags=re.M)[1:]))
    return found


def _hunk(body: str) -> Hunk:
    # An editor may have removed the space that marks a blank line as context.
    lines = [line if line.strip() else " \n" for line in body.splitlines(keepends=True)]
    return Hunk(*("".join(line[1:] for line in lines if line[0] in signs) for signs in (" -", " +")))


def patched(text: str, hunks: Iterable[Hunk], *, skip_applied: bool = False) -> str:
    """Return a file's text with the hunks applied.

    Args:
        text: The text before the change.
        hunks: The changes to this file.
        skip_applied: Accept a hunk whose change the text already has.

    Raises:
        Mismatch: A hunk does not fit.
    """
    for old, new in hunks:
        if text.count(old) == 1:
            text = text.replace(old, new)
        elif not (skip_applied and text.count(new) == 1):
            raise Mismatch(old, text.count(old))
    return text
