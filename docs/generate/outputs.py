"""This module runs the simulated demos of docs/demos.md and copies their output into that page.

Run it as ``python -m docs.generate.outputs``. A test compares the acts on the page with those of each demo.
"""

import re
import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PAGE = TOP / "docs" / "demos.md"
# Matches a command and the block that holds its output.
_BLOCK = re.compile(
    r"(?P<before>```sh\n\.venv/bin/python (?P<command>demo_\w+\.py --simulated [^\n]+)\n```\n\n```text\n)"
    r".*?(?=^```$)",
    re.DOTALL | re.MULTILINE,
)


def printed(block: re.Match[str]) -> str:
    """Run the command of a matched block, and return the block with the command's current output.

    Raises:
        subprocess.CalledProcessError: The demo failed.
    """
    command = f"set -e; {sys.executable} {block['command']}"
    result = subprocess.run(command, shell=True, cwd=TOP, stdout=subprocess.PIPE, text=True, check=True)
    return block["before"] + result.stdout.strip("\n") + "\n"


if __name__ == "__main__":
    PAGE.write_text(_BLOCK.sub(printed, PAGE.read_text(encoding="utf-8")), encoding="utf-8")
