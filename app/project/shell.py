"""This module writes the parts of a command that the user will type. On Windows, the shell is PowerShell."""

import os
import re
import shlex
from pathlib import Path


def quoted(path: str | Path) -> str:
    """Return ``path`` as one word of a command line."""
    if os.name != "nt":
        return shlex.quote(str(path))
    word = re.sub(r"[$`]", r"`\g<0>", str(path))
    return word if re.fullmatch(r"[\w.:/\\~-]+", word) else f'"{word}"'


def quoted_program(path: str | Path) -> str:
    """Return ``path`` as the beginning of a command line. PowerShell runs a quoted path only after ``&``."""
    word = quoted(path)
    return f"& {word}" if word.startswith('"') else word


def with_variable(name: str, value: str, command: str) -> str:
    """Return a command line that runs ``command`` with the environment variable ``name`` set to ``value``."""
    return f'$env:{name} = "{value}"; {command}' if os.name == "nt" else f"{name}={value} {command}"


def unset(name: str) -> str:
    """Return the command that removes the environment variable ``name``."""
    return f"Remove-Item Env:{name}" if os.name == "nt" else f"unset {name}"
