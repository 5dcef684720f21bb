"""This module copies each exercise's patch into its block in docs/break-it-yourself.md.

Run it as ``python -m docs.generate.diffs``. The patch file is the source, because it is what a student
applies. With ``--check`` nothing is written, and the exit status is 1 if the page is stale.
"""

import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PAGE = TOP / "docs" / "break-it-yourself.md"
# Matches a diff block and the command after it, which names the patch file.
_BLOCK = re.compile(r"(```diff\n)(?P<diff>.*?)(```\n\n```sh\npatch -p1 < (?P<patch>\S+)\n)", re.DOTALL)


def regenerated(page: str) -> str:
    """Return ``page`` with each diff block replaced by the current text of its patch."""

    def current(block: re.Match[str]) -> str:
        return block[1] + (TOP / block["patch"]).read_text(encoding="utf-8") + block[3]

    return _BLOCK.sub(current, page)


def main(arguments: list[str]) -> int:
    """Update the page, or only check it if ``arguments`` is ``--check``. Return the exit status."""
    before = PAGE.read_text(encoding="utf-8")
    after = regenerated(before)
    if arguments == ["--check"]:
        if before != after:
            print(f"{PAGE.name} is stale: python -m docs.generate.diffs", file=sys.stderr)
        return int(before != after)
    PAGE.write_text(after, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
