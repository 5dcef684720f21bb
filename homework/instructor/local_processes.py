"""This module runs the grader in local processes, for ``collect --no-container``.

The limits on time and memory are those of a container, but nothing isolates the students' code.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from app.os_support import IS_POSIX
from app.project import subprocesses
from homework.instructor.batch_grading import grader_arguments
from homework.instructor.grading_limits import MAX_OUTPUT_BYTES, MEMORY_LIMIT_BYTES, TIME_LIMIT_S
from homework.instructor.submissions import Task

WARNING = (
    "warning: with --no-container, students' code runs with your permissions. It can read and change your "
    "files, and use the network"
    + ("" if sys.platform == "linux" else ". This system does not limit its memory")
)
_EXIT_S = 60.0  # the grader needs time to end its own child processes
# The limit is set by a shell, because running Python code between fork and exec is unsafe with threads.
_WITH_MEMORY_LIMIT = ["/bin/sh", "-c", f'ulimit -d {MEMORY_LIMIT_BYTES >> 10}; exec "$@"', "sh"]


@contextmanager
def open_local_processes(project: Mapping[str, Path]) -> Iterator[LocalRunner]:
    """Copy the project once, so that an edit during the run cannot change the grader.

    Args:
        project: The files of the grader, by their paths.
    """
    with tempfile.TemporaryDirectory(prefix="homework-") as folder:
        _copy(project, Path(folder))
        yield LocalRunner(Path(folder))


class LocalRunner:
    """Grades each solution in a new process and a new temporary folder.

    Args:
        project: The folder with a copy of the project.
    """

    def __init__(self, project: Path) -> None:
        self._project = project
        self._lock = threading.Lock()
        self._running: set[subprocesses.Child] = set()
        self._is_stopped = False

    def run(self, task: Task, secret: str) -> str:
        """Grade a solution, and return what the grader printed within the time limit."""
        workdir = tempfile.TemporaryDirectory(prefix="homework-", ignore_cleanup_errors=True)
        with workdir as folder, tempfile.TemporaryFile() as output:
            _copy(task.files, Path(folder, "solution"))
            command = [sys.executable, *grader_arguments(task, str(Path(folder, "solution")))]
            environment = {"PYTHONPATH": str(self._project), "TMPDIR": folder}
            environment["PYTHONDONTWRITEBYTECODE"] = ""  # the project's copy is compiled only once
            environment |= {"PYTHON_CPU_COUNT": "1", "OPENBLAS_NUM_THREADS": "1"}
            with self._lock:
                if self._is_stopped:
                    return ""
                process = subprocesses.start(
                    [*_WITH_MEMORY_LIMIT, *command] if IS_POSIX else command,
                    cwd=folder,
                    env=os.environ | environment,
                    stdin=subprocess.PIPE,
                    stdout=output,
                    stderr=subprocess.DEVNULL,
                    own_session=True,  # Ctrl-C must not look like a failure of the solution
                )
                self._running.add(process)
            try:
                with suppress(subprocess.TimeoutExpired):
                    process.communicate(os.fsencode(secret) + b"\n", timeout=TIME_LIMIT_S)
            finally:
                subprocesses.stop(process, _EXIT_S)
                with self._lock:
                    self._running.discard(process)
            output.seek(0)
            return output.read(MAX_OUTPUT_BYTES).decode(errors="replace")

    def stop(self) -> None:
        """End all runs that are in progress, and start no further ones."""
        with self._lock:
            self._is_stopped = True
            running = list(self._running)
        for process in running:
            subprocesses.stop(process, _EXIT_S)


def _copy(files: Mapping[str, Path], folder: Path) -> None:
    for name, file in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, folder / name)
