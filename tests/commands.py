"""These helpers run commands in separate processes, as a user does."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def surroundings(*hidden):
    """Return this process's environment without the named variables, and those that a new shell lacks."""
    hidden = ("ZK_HOSTS", "LAB_CONTROL", "PYTHONUNBUFFERED", *hidden)
    return {name: value for name, value in os.environ.items() if name not in hidden}


def ended(*command, **options):
    """Run a command to its end, and return the completed process with its output."""
    usual = {"cwd": ROOT, "capture_output": True, "text": True, "timeout": 200, "check": False}
    return subprocess.run([*map(str, command)], **usual | options)


def python(*arguments, **options):
    """Run a Python command like ``ended``, for example ``python("-m", "lab", "demo")``."""
    return ended(sys.executable, *arguments, **options)
