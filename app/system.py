"""The few differences between Windows and the other systems, and the memory that a container has.

What a system lacks, its Python lacks: so that is asked, and not the system's name.
"""

import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import NoReturn

IS_POSIX = hasattr(os, "fork")
IN_WSL = "on Windows, servers and workers run in WSL2 (`wsl --install` brings it)"
# For a Python whose runs repeat: the order of a set of texts depends on a secret of the process, unless that
# is given. And Windows reads and writes texts in an encoding of the country's, unless it is told.
REPEATABLE = {"PYTHONHASHSEED": "0", "PYTHONUTF8": "1"}
_PROCESS, _ROOT = Path("/proc/self/cgroup"), Path("/sys/fs/cgroup")
_NO_LIMIT = 1 << 60  # version 1 says "no limit" with a number near 2**63


def python_path(folder: Path) -> str:
    """PYTHONPATH with this folder first."""
    return os.pathsep.join(filter(None, (str(folder), os.environ.get("PYTHONPATH"))))


def begin_again(*arguments: str, **environment: str) -> NoReturn:
    """Go on as another Python, whose runs repeat; its exit status is ours."""
    command = [sys.executable, *(f"-W{given}" for given in sys.warnoptions), *arguments]
    surroundings = {**os.environ, **REPEATABLE, **environment}
    if IS_POSIX:
        os.execve(sys.executable, command, surroundings)
    # There exec would return to the prompt at once. Ctrl-C reaches both; what it means, the other knows.
    signal.signal(signal.SIGINT, lambda *_: None)
    sys.exit(subprocess.run(command, env=surroundings, check=False).returncode)


def no_verdict(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    """The ``sys.excepthook`` of demos: Python's own status for a fault, 1, would say "violated"."""
    sys.__excepthook__(kind, error, trace)
    os._exit(2)


def forget_typed_ahead() -> None:
    """What was typed on a terminal before a question is no answer to it; a pipe keeps what it holds."""
    if sys.platform == "win32":
        import msvcrt

        while sys.stdin.isatty() and msvcrt.kbhit():
            msvcrt.getwch()
    elif sys.stdin.isatty():
        import termios

        termios.tcflush(sys.stdin, termios.TCIFLUSH)


def open_files(wanted: int) -> int:
    """How many files and sockets this process may have open: as many as are wanted, where it may say so."""
    if not IS_POSIX:
        return min(wanted, 512)  # Windows waits for so many sockets at once, and has no other limit
    import resource

    now, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if now < wanted:  # macOS begins with 256
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, most))
            return wanted
    return now


def container_bytes(process: Path = _PROCESS, root: Path = _ROOT) -> int | None:
    """How much memory this process' container has, as its control group says (versions 1 and 2).

    The lowest limit of this process' group and of those above it; None where there is none. ``process`` is
    the file that names the groups, ``root`` where they are mounted; in a container often only its own is.
    """
    try:
        lines = process.read_text(encoding="utf-8").splitlines()
    except OSError:
        return None  # no Linux
    limits: list[int] = []
    for line in lines:
        _, controllers, path = line.split(":", 2)
        if controllers and "memory" not in controllers.split(","):
            continue
        top, name = (root / "memory", "memory.limit_in_bytes") if controllers else (root, "memory.max")
        group = Path(path.lstrip("/"))
        for folder in (group, *group.parents):
            with suppress(OSError):  # not mounted here
                said = (top / folder / name).read_text(encoding="ascii").strip()
                if said.isdecimal() and int(said) < _NO_LIMIT:
                    limits.append(int(said))
    return min(limits, default=None)
