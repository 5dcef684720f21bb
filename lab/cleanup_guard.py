"""This module removes a directory and kills processes when their supervisor exits, even after SIGKILL.

A small clean-up process, the guard, reads process IDs from a pipe. Only the supervisor holds the other
end. When the supervisor exits for any reason, the pipe closes and the guard cleans up. Linux offers
PR_SET_PDEATHSIG for this purpose, but it fires when the *thread* that started the child ends, and macOS
has no equivalent.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Self

# Maximum length of TMPDIR in bytes. macOS limits a socket path to 103, and our socket is two levels deeper.
_LONGEST = 60


class GuardedDirectory:
    """Context manager for a temporary directory and the processes that are started through it.

    Attributes:
        path: The directory. It exists from entry until exit.
    """

    def __enter__(self) -> Self:
        """Create the directory and start the clean-up process.

        Raises:
            UnavailableError: This is not a POSIX system.
            EnsembleError: The directory cannot be created, for example because the disk is full.
        """
        # Imported here, because the guard runs this file as a script and cannot import other modules of ours.
        from app.os_support import IS_POSIX, WSL_HINT
        from app.project.subprocesses import start
        from lab.interrupts import SIGNALS
        from lab.real_servers.ensemble import EnsembleError, UnavailableError

        if not IS_POSIX:
            raise UnavailableError(WSL_HINT)
        try:
            too_long = len(os.fsencode(tempfile.gettempdir())) > _LONGEST
            self.path = Path(tempfile.mkdtemp(prefix="k8s-zk-lab-", dir="/tmp" if too_long else None))
        except OSError as exc:
            raise EnsembleError(
                f"cannot create a temporary directory ({exc}): check whether the disk is full"
            ) from exc
        # The guard gets its own session, so that Ctrl-C does not reach it. It starts with signals blocked,
        # because a signal that arrived before it has that session would kill it.
        previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
        try:
            command = [sys.executable, "-I", "-S", __file__, str(self.path)]
            self._guard = start(command, own_session=True, stdin=subprocess.PIPE, text=True)
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)
        return self

    def __exit__(self, *exc: object) -> None:
        self._guard.communicate(timeout=60)

    def start(
        self, command: Sequence[str], log: Path, cwd: Path, env: Mapping[str, str] | None = None
    ) -> subprocess.Popen[bytes]:
        """Start a process in its own session, and register it for clean-up.

        Args:
            command: The program and its arguments.
            log: The file to which its output is appended. The supervisor's output is reserved for JSON.
            cwd: Its working directory.
            env: Its environment variables. By default it inherits them.
        """
        from app.project.subprocesses import start

        with log.open("ab") as out:
            process = start(
                command, own_session=True, cwd=cwd, env=env, stdin=subprocess.DEVNULL, stdout=out, stderr=out
            )
        self._tell(f"watch {process.pid}")
        return process

    def forget(self, pid: int) -> None:
        """Unregister a process that has exited, because its ID may be reused."""
        self._tell(f"forget {pid}")

    def _tell(self, line: str) -> None:
        if self._guard.stdin is not None:
            with contextlib.suppress(BrokenPipeError):  # the guard was killed: go on without
                self._guard.stdin.write(line + "\n")
                self._guard.stdin.flush()


def _clean_up_after_supervisor(directory: str) -> None:
    watched: set[int] = set()
    for line in sys.stdin:
        verb, pid = line.split()
        (watched.add if verb == "watch" else watched.discard)(int(pid))
    for pid in watched:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    _clean_up_after_supervisor(sys.argv[1])
