"""This module lists the running processes. It reads /proc where it can, because slim systems lack `ps`."""

import sys
from contextlib import suppress
from pathlib import Path

from tests.commands import ended


def running_processes(*, with_environment: bool = False) -> dict[int, str]:
    """Return the command line of each process by its id.

    Args:
        with_environment: Append the process's environment variables to its command line.
    """
    if sys.platform != "linux":
        listing = ended("ps", "axeww" if with_environment else "axww", "-o", "pid=,args=", check=True).stdout
        rows = (line.strip().partition(" ") for line in listing.splitlines())
        return {int(pid): command for pid, _, command in rows}
    processes = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # the process has exited, or belongs to another user
            text = (folder / "cmdline").read_bytes()
            if with_environment:
                text += (folder / "environ").read_bytes()
            processes[int(folder.name)] = text.replace(b"\0", b" ").decode(errors="replace").strip()
    return processes
