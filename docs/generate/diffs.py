"""This module copies each exercise's patch into its block in docs/guides/exercises.md.

Run it as ``python -m docs.generate.diffs``. The patch file is the source, because it is what a student
applies. Its line numbers are corrected first, because ``patch`` leaves a backup file if they are wrong.
With ``--check`` nothing is written, and the exit status is 1 if the page is stale.
"""

import re
import sys

from app.project.folders import TOP

PAGE = TOP / "docs" / "guides" / "exercises.md"
# Matches a diff block and the command after it, which names the exercise.
_BLOCK = re.compile(r"(```diff\n)(?P<diff>.*?)(```\n\n```sh\n[^\n]*?(?P<path>docs/exercises/\w+)\.)", re.S)


def _renumbered(patch: str) -> str:
    """Return a patch of one file with the line numbers at which its hunks now apply."""
    header, *hunks = re.split(r"^@@ .*\n", patch, flags=re.M)
    source = (TOP / header.partition("--- a/")[2].split()[0]).read_text(encoding="utf-8")
    result, shift = header, 0
    for hunk in hunks:
        lines = hunk.splitlines()
        old, new = ([f"{line[1:]}\n" for line in lines if not line.startswith(sign)] for sign in "+-")
        before, found, _ = source.partition("".join(old))
        if not found:
            raise SystemExit(f"this hunk does not match the code, so write it again:\n{header}{hunk}")
        start = before.count("\n") + 1
        result += f"@@ -{start},{len(old)} +{start + shift},{len(new)} @@\n{hunk}"
        shift += len(new) - len(old)
    return result


def regenerated(page: str) -> str:
    """Return ``page`` with each diff block replaced by the current text of its patch."""

    def current(block: re.Match[str]) -> str:
        return block[1] + (TOP / f"{block['path']}.patch").read_text(encoding="utf-8") + block[3]

    return _BLOCK.sub(current, page)


def main(arguments: list[str]) -> int:
    """Update the page, or only check it if ``arguments`` is ``--check``. Return the exit status."""
    if arguments != ["--check"]:
        for patch in (TOP / "docs" / "exercises").glob("[!.]*.patch"):
            patch.write_text(_renumbered(patch.read_text(encoding="utf-8")), encoding="utf-8", newline="\n")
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
