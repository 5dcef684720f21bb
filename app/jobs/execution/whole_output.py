"""This module makes sure that a job's output is whole: after ``finish``, the file must be closed.

Python closes a file that the job has dropped, and a file that the job still holds is refused.
An open file is a stack of layers, each with its own buffer. When the last reference to a file goes, Python
closes the layers from the top. But if a reference cycle holds the file, as a recursive inner function does,
the file stays open until the garbage collector closes its bottom layer first, which discards the buffers.
"""

import errno
import gc
import io
import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from weakref import WeakSet

from app.jobs.execution.contract import ContractError

_DESCRIPTORS = Path("/dev/fd" if sys.platform == "darwin" else "/proc/self/fd")
_LAYERS = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO)
_FAILED_WRITE_ERRNOS = {errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO, errno.ESTALE}


@contextmanager
def completing(out: Path) -> Iterator[None]:
    """Check that the ``with`` block creates the file ``out``, and does not keep it open.

    Raises:
        ContractError: There is no such file, or the job still holds it open.
        OSError: The disk did not take the end of a file that Python has closed for the job.
    """
    with _raising_failed_writes(), _collecting_files_from_the_top():
        yield
        if not out.is_file():
            raise ContractError("finish() wrote no output file: it must create the file `out`")
        if not _is_open(out):
            return
        if gc.isenabled():  # a simulation turns it off, so that a dead process's threads stay as they are
            gc.collect()
        if _is_open(out):
            raise ContractError("finish() left `out` open, which can lose its end: close it, or use `with`")


@contextmanager
def _collecting_files_from_the_top() -> Iterator[None]:
    """Hold all layers during each collection, so that a file closes when the last reference goes after it."""
    layers, held = WeakSet[io.IOBase](), list[io.IOBase]()

    def hold(phase: str, _: dict[str, int]) -> None:
        held.clear()
        if phase == "start":
            young = gc.get_objects(generation=0)  # each new object is here once, and a full scan is slow
            if kinds := {kind for kind in set(map(type, young)) if issubclass(kind, _LAYERS)}:
                layers.update(one for one in young if type(one) in kinds)
            held.extend(layers)

    gc.callbacks.append(hold)
    try:
        yield
    finally:
        gc.callbacks.remove(hold)


@contextmanager
def _raising_failed_writes() -> Iterator[None]:
    """Raise the error of a file that closed itself. Python would only print that error."""
    failures: list[OSError] = []
    report = sys.unraisablehook

    def note(event: sys.UnraisableHookArgs) -> None:
        if isinstance(error := event.exc_value, OSError) and error.errno in _FAILED_WRITE_ERRNOS:
            failures.append(error)
        report(event)

    sys.unraisablehook = note
    try:
        yield
    finally:
        sys.unraisablehook = report
    if failures:
        raise failures[0]


def _is_open(file: Path) -> bool:
    """Return whether this process has a descriptor of ``file``."""
    status = file.stat()
    for descriptor in _descriptors():
        with suppress(OSError):  # it is not in use
            if os.path.samestat(os.fstat(descriptor), status):
                return True
    return False


def _descriptors() -> Iterable[int]:
    try:
        return [int(entry.name) for entry in _DESCRIPTORS.iterdir()]
    except OSError:  # Windows has no such folder, and gives out the lowest free numbers
        return range(1024)
