"""This module notices edits of the files that a process may have loaded for its jobs.

These files are all files beside the jobs, and the project's modules. They are not part of a job's digest,
because a job may write some of them itself, and because an upgrade changes the engine's modules.
"""

import os
import sys
import sysconfig
from collections.abc import Iterable, Iterator
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType

from app.project.folders import TOP

# The worker sends this instead of a call. The job process replies with one byte, which is 1 after an edit.
QUESTION = b"Edited"

_Stamp = tuple[int, ...] | None


class Edits:
    """The state of the files when this process could first load them. A process needs only one instance.

    Args:
        job_folders: The folders that contain jobs.
    """

    def __init__(self, job_folders: Iterable[str]) -> None:
        self._job_folders = tuple(job_folders)
        self._folders = tuple(f"{folder}{os.sep}" for folder in (TOP, *self._job_folders))
        self._library = sysconfig.get_path("stdlib") + os.sep
        self.reset()
        get_usual_code = SourceFileLoader.get_code

        def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
            if not self.is_own(loader.path):
                return get_usual_code(loader, name)
            self._modules.setdefault(loader.path, _stamp(loader.path))
            # Python would trust an old .pyc file after an edit that keeps the size and the whole second.
            return loader.source_to_code(loader.get_data(loader.path), loader.path)

        # A job may import a module in any call, and the stamp must be taken before the module is read.
        SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]

    def reset(self) -> None:
        """Forget the edits so far."""
        self._beside_jobs = dict(_stamps_below(self._job_folders))
        files = (getattr(module, "__dict__", {}).get("__file__") for module in list(sys.modules.values()))
        self._modules = {file: _stamp(file) for file in files if file and self.is_own(file)}

    def is_own(self, file: str) -> bool:
        """Return whether a module's ``file`` is the project's. An environment may be in its folder too."""
        return not file.startswith(self._library) and any(
            file.startswith(folder) and "site-packages" not in file.removeprefix(folder)
            for folder in self._folders
        )

    def exist(self) -> bool:
        """Return whether a file has been changed, created or deleted."""
        modules = {file: _stamp(file) for file in list(self._modules)}
        return modules != self._modules or dict(_stamps_below(self._job_folders)) != self._beside_jobs


def _stamps_below(tops: Iterable[str]) -> Iterator[tuple[str, _Stamp]]:
    for top in tops:
        for folder, subfolders, names in os.walk(top, followlinks=True):
            subfolders[:] = [name for name in subfolders if name != "__pycache__"]
            for file in (f"{folder}{os.sep}{name}" for name in names):
                yield file, _stamp(file)


def _stamp(file: str) -> _Stamp:
    try:
        stat = Path(file).stat()
    except OSError:  # such as a broken link
        return None
    return stat.st_mtime_ns, stat.st_ctime_ns, stat.st_size, stat.st_ino  # a copy may keep its old mtime
