"""This module decides whether a folder in the build's cache can be used again."""

import hashlib
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def cached(folder: Path, inputs: Iterable[Path], variant: str = "") -> Iterator[bool]:
    """Tell the ``with`` block whether a folder was built from the same inputs.

    The block must build the folder if it was not. If the block fails, the next build starts afresh.

    Args:
        folder: The folder. It keeps the hashes of its inputs in a hidden file.
        inputs: The files on which the folder's content depends.
        variant: Anything else on which it depends, such as a version.

    Yields:
        Whether the folder is complete and up to date.
    """
    hashes = [f"{hashlib.sha256(file.read_bytes()).hexdigest()} {file.name}" for file in inputs]
    wanted, stamp = "\n".join([*hashes, variant]).encode(), folder / ".built-from"
    is_current = stamp.is_file() and stamp.read_bytes() == wanted
    stamp.unlink(missing_ok=True)
    yield is_current
    stamp.write_bytes(wanted)
