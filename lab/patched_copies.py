"""This module copies the source tree, and applies patches to such a copy."""

import os
import shutil
import time
import tokenize
import zipfile
from collections.abc import Iterable
from contextlib import suppress
from importlib.util import cache_from_source
from pathlib import Path

from app.errors import AppError
from app.project.text_files import TextError, read_text
from lab.course_modules import files, path_in_copy
from lab.project_files import files_of_loose_modules
from lab.unified_diff import Mismatch, hunks_by_file, patched

# The archive in which a folder made by ``homework handout`` keeps the code that it hides.
ARCHIVE = "app/answers.zip"
# Bytecode records the time of its source in whole seconds, and some file systems round to two.
_CLOCK_STEP_S = 3


class PatchError(AppError):
    """A patch does not match the source code, and must be generated again."""


def read_patch(patch: Path) -> str:
    """Return the text of a patch, or raise PatchError if it cannot be read."""
    try:
        return read_text(patch)
    except TextError as error:
        raise PatchError(str(error)) from None


def copy_source_tree(to: Path, folders: Iterable[str]) -> Path:
    """Copy part of the source tree so that it can be patched, and return ``to``.

    File modes are not copied, because the original tree may be read-only.

    Args:
        to: The destination folder.
        folders: The source folders to copy. The demos, their data, and the Python files next to them are
            copied as well.
    """
    for name, file in (files_of_loose_modules() | files(folders)).items():
        (to / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, to / name)
        if file.suffix == ".py":
            _copy_bytecode(file, to / name)
    unpack_hidden_code(to)
    return to


def _copy_bytecode(source: Path, copy: Path) -> None:
    """Give a copied module the bytecode of its original, so that only changed files are compiled again.

    Python uses bytecode only if it records the size and the modification time of the source. The copy gets
    the original's time only if that time has passed, so every later write to the copy changes it.
    """
    with suppress(OSError):  # without bytecode, the copy is only slower
        bytecode, status = Path(cache_from_source(str(source))).read_bytes(), source.stat()
        is_checked_by_time = bytecode[4:8] == bytes(4)  # the flags of PEP 552
        if is_checked_by_time and status.st_mtime < time.time() - _CLOCK_STEP_S:
            target = Path(cache_from_source(str(copy)))
            target.parent.mkdir(exist_ok=True)
            target.write_bytes(bytecode)
            os.utime(copy, ns=(status.st_atime_ns, status.st_mtime_ns))


def unpack_hidden_code(tree: Path) -> None:
    """Unpack a handout's hidden code into ``tree``, if it has any, to restore the repository's layout."""
    if (tree / ARCHIVE).is_file():
        with zipfile.ZipFile(tree / ARCHIVE) as archive:
            archive.extractall(tree)


def apply(patch: Path, tree: Path) -> list[str]:
    """Apply a unified diff to the source tree ``tree``.

    Line numbers are ignored, so lines may have been added above a hunk. The old text of each hunk must
    occur exactly once in its file.

    Returns:
        The names of the changed files.

    Raises:
        PatchError: A file is missing, a hunk does not match exactly once, or a non-empty patch is not a
            unified diff.
    """
    changed, diff = list[str](), read_patch(patch)
    for name, hunks in hunks_by_file(diff).items():
        target = path_in_copy(tree, patch.parent, name)
        if not target.is_file():
            raise PatchError(
                f"{patch.name}: {name} exists neither next to the patch nor in the project. {_remedy(patch)}"
            )
        try:
            with tokenize.open(target) as source:
                text = patched(source.read(), hunks)
        except Mismatch as mismatch:
            raise PatchError(
                f"{patch.name}: its lines do not match {name}. {_remedy(patch)}\n"
                f"These lines must occur once, but occur {mismatch.count} times:\n{mismatch.old}"
            ) from mismatch
        target.write_text(text, encoding=source.encoding)
        changed.append(name)
    if diff and not changed:
        raise PatchError(f"{patch.name} is not a unified diff: create it with `diff -u`")
    return changed


def _remedy(patch: Path) -> str:
    return (
        f"If the code has changed, as by a rename, make the same change in the lines of {patch}. "
        "Or write the patch again: commit your work, add the bug by hand, and run "
        "`git diff`. Undo the bug, and replace the patch's diff with the new one. "
        "Keep the text above the diff, which states the broken guarantee."
    )
