"""This module writes a path into a command that the user will type."""

import os
import shlex
import subprocess
from pathlib import Path


def quoted(path: str | Path) -> str:
    """Return ``path`` as one word of a command line."""
    return subprocess.list2cmdline([path]) if os.name == "nt" else shlex.quote(str(path))
