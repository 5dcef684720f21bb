"""This module runs the commands whose output the docs show, and copies the output into the pages.

A page marks a sample with a comment on the line before its ``text`` block::

    <!-- output: python -m lab tour hard --simulated --seed 5 | tail -n 2 -->

A ``text`` block that directly follows a simulated demo script in an ``sh`` block needs no comment. Run this
module as ``python -m docs.generate.outputs [PAGE...]``; ``make expected`` includes it.
"""

import functools
import os
import re
import subprocess
import sys
from pathlib import Path

from app.project.folders import TOP
from docs.generate.verdicts import with_current_verdicts

SAMPLE = re.compile(
    r"(?P<before>(?:^<!-- output: (?P<command>[^\n]+?) -->\n+"
    r"|^```sh\n(?P<script>(?:\.venv/bin/)?python demo_\w+\.py --simulated [^\n]+)\n```\n\n)"
    r"```text\n).*?(?=^```$)",
    re.DOTALL | re.MULTILINE,
)
_TIMEOUT_S = 200
# These variables would make the output depend on the machine or on the calling make.
_HIDDEN_VARIABLES = ("ZK_HOSTS", "LAB_CONTROL", "MAKEFLAGS", "MAKELEVEL", "MFLAGS", "OPTIONS", "FORCE_COLOR")


class SampleError(Exception):
    """The command of a sample failed or printed nothing."""


def markdown_pages() -> list[Path]:
    """Return the Markdown pages of the project."""
    name = "[!.]*.md"  # a copy from macOS may have binary files named ._*
    return [page for folder in ("", "proof/", "docs/**/") for page in sorted(TOP.glob(folder + name))]


@functools.cache
def _run(command: str, standard_input: str = "") -> str:
    """Run a shell command in which ``python`` is this interpreter, and return its standard output."""
    variables = {name: value for name, value in os.environ.items() if name not in _HIDDEN_VARIABLES}
    variables["PATH"] = os.pathsep.join([str(Path(sys.executable).parent), os.environ.get("PATH", "")])
    variables["COLUMNS"] = "80"
    result = subprocess.run(
        command.replace(".venv/bin/python", "python"),
        shell=True,
        cwd=TOP,
        env=variables,
        input=standard_input,
        capture_output=True,
        encoding="utf-8",
        timeout=_TIMEOUT_S,
        check=False,
    )
    if result.returncode != 0 or not result.stdout.strip():
        raise SampleError(
            f"`{command}` exited with status {result.returncode} and printed {len(result.stdout)} characters."
            f" A sample needs status 0 and some output.\n{result.stderr[-2000:]}"
        )
    return result.stdout


def with_current_output(block: re.Match[str]) -> str:
    """Run the command of a matched sample, and return the sample with the command's current output.

    Raises:
        SampleError: The command failed or printed nothing.
    """
    # The first command of a pipeline runs only once, however many pages show a part of its output.
    program, _, filters = (block["command"] or block["script"]).partition(" | ")
    output = _run(filters, _run(program)) if filters else _run(program)
    return block["before"] + output.strip("\n") + "\n"


def regenerated(page: str) -> str:
    """Return the text of a page with the current output in its samples and verdicts below its histories."""
    return with_current_verdicts(SAMPLE.sub(with_current_output, page))


def main(arguments: list[str]) -> int:
    """Update the named pages, or all pages if none is named. Return the exit status."""
    for page in [*map(Path, arguments)] or markdown_pages():
        try:
            page.write_text(regenerated(page.read_text(encoding="utf-8")), encoding="utf-8")
        except (SampleError, OSError) as error:
            print(f"{page}: {error}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
