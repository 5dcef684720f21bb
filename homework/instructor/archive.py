"""This module reads a class archive or folder, including the students' own zip files, into one tree.

A member of an archive is stored under a serial number, so its name never becomes a path on this machine.
"""

import lzma
import os
import zipfile
import zlib
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

from homework.grading.find_solution import MAX_SOLUTION_MIB
from homework.instructor import PlanError

RESULTS_MARKER = ".collect-results"  # a folder with this file is our own output, not a student's
MAX_CLASS_BYTES = 1 << 30
MAX_CLASS_FILES = 500_000
MAX_STUDENT_BYTES = 1 << 27
MAX_STUDENT_FILES = 20_000
_MAX_NESTED_ARCHIVES = 3
_MAX_FOLDER_DEPTH = 50
_NEEDED_SUFFIXES = (".py", ".py.txt", ".zip", "submission_metadata.yml")
_UNSUPPORTED_ARCHIVES = (".7z", ".rar", ".tar", ".tgz", ".tar.gz", ".tar.bz2", ".tar.xz")
_UTF8_NAME_FLAG = 0x800
# RuntimeError covers a password and an unsupported compression method.
_ZIP_ERRORS = (zipfile.BadZipFile, zlib.error, lzma.LZMAError, RuntimeError, EOFError, ValueError, OSError)


@dataclass(frozen=True, slots=True)
class Unreadable:
    """A file or folder whose content is not available.

    Attributes:
        reason: A phrase that continues the file's name, such as "cannot be unpacked (...)".
    """

    reason: str


# A folder or zip file is a dictionary. A file is its place on disk, or None if grading does not need it.
Node: TypeAlias = "Tree | Path | Unreadable | None"
Tree: TypeAlias = dict[str, Node]


def read_tree(source: Path, workdir: Path, skipped: set[tuple[str, ...]] | None = None) -> Tree:
    """Read the submissions of a class.

    Args:
        source: A folder or a zip file. It is not changed.
        workdir: An existing folder for the unpacked files.
        skipped: Receives the paths of the hidden and generated entries, which the result leaves out.

    Returns:
        The content of ``source``. A damaged part of it is an ``Unreadable`` node.

    Raises:
        PlanError: ``source`` as a whole cannot be read, or it is too large.
    """
    if not os.access(source, os.F_OK):
        raise PlanError(f"{source} does not exist: give the folder or the zip file with the submissions")
    reader = _Reader(workdir, set() if skipped is None else skipped)
    tree = reader.folder(source, ()) if source.is_dir() else reader.archive(source, nesting=0)
    if isinstance(tree, Unreadable):
        raise PlanError(f"{source} {tree.reason}: download it again, or unpack it and give the folder")
    return tree


def _is_clutter(name: str) -> bool:
    """Return whether a Mac's archiver, git, Python or pip created this file or folder."""
    # On Moodle, a student who has only one name may have a full stop as the other.
    if "_assignsubmission_" in name and not name.startswith("._"):
        return False
    return name.startswith((".", "__MACOSX", "__pycache__", "site-packages"))


def _path_parts(member: zipfile.ZipInfo) -> list[str]:
    name = member.filename
    if not member.flag_bits & _UTF8_NAME_FLAG:
        with suppress(UnicodeError):  # macOS writes UTF-8 without setting the flag
            name = name.encode("cp437").decode("utf-8")
    # Windows PowerShell 5.1 separates folders with backslashes. A folder's last part is empty.
    return [part for part in name.replace("\\", "/").lstrip("/").split("/") if part not in (".", "..")]


def _is_needed(name: str) -> bool:
    return name.lower().endswith(_NEEDED_SUFFIXES)


class _Reader:
    """Unpacks archives within one budget for the whole class."""

    def __init__(self, workdir: Path, skipped: set[tuple[str, ...]]) -> None:
        self._workdir = workdir
        self._skipped = skipped
        self._bytes = 0
        self._files = 0

    def folder(self, folder: Path, parts: tuple[str, ...]) -> Tree | Unreadable:
        if len(parts) > _MAX_FOLDER_DEPTH:
            return Unreadable("is nested too deeply")
        try:
            paths = sorted(folder.iterdir())
        except OSError as error:
            return Unreadable(f"cannot be read ({error.strerror})")
        tree: Tree = {}
        for path in paths:
            if _is_clutter(path.name) or os.access(path / RESULTS_MARKER, os.F_OK):
                self._skipped.add((*parts, path.name))
            elif path.is_dir() and (not parts or not path.is_symlink()):
                tree[path.name] = self.folder(path, (*parts, path.name))
            elif not _is_needed(path.name):
                tree[path.name] = self._file(path.name, None, nesting=0)
            # A link could lead to another student's submission.
            elif path.is_file() and not path.is_symlink() and os.access(path, os.R_OK):
                tree[path.name] = self._file(path.name, path, nesting=0)
            else:
                tree[path.name] = Unreadable("is not a regular file that this user may read")
        return tree

    def archive(self, file: Path, nesting: int) -> Tree | Unreadable:
        try:
            archive = zipfile.ZipFile(file)
        except _ZIP_ERRORS as error:
            return Unreadable(f"cannot be unpacked ({error})")
        with archive:
            members = [(self._visible_part(member, nesting), member) for member in archive.infolist()]
            files = [member for parts, member in members if parts and parts[-1]]
            size = sum(member.file_size for member in files if _is_needed(member.filename))
            if nesting and (size > MAX_STUDENT_BYTES or len(files) > MAX_STUDENT_FILES):
                return Unreadable("is too large to be unpacked")
            tree: Tree = {}
            for parts, member in members:
                if parts:
                    self._add(tree, parts, archive, member, nesting)
        return tree

    def _visible_part(self, member: zipfile.ZipInfo, nesting: int) -> list[str]:
        """Return a member's path. A hidden member leaves its folder, which may be all that a student sent."""
        parts = _path_parts(member)
        hidden = next((index for index, part in enumerate(parts) if _is_clutter(part)), None)
        if hidden is not None and not nesting:
            self._skipped.add(tuple(parts[: hidden + 1]))
        return parts if hidden is None else [*parts[:hidden], ""]

    def _add(
        self, tree: Tree, parts: list[str], archive: zipfile.ZipFile, member: zipfile.ZipInfo, nesting: int
    ) -> None:
        *folders, name = parts[: _MAX_FOLDER_DEPTH + 1]
        duplicate = Unreadable("is in the archive twice")
        for folder in filter(None, folders):
            inner = tree.setdefault(folder, {})
            if not isinstance(inner, dict):
                tree[folder] = duplicate
                return
            tree = inner
        if name and len(parts) > _MAX_FOLDER_DEPTH:
            tree[name] = Unreadable("is nested too deeply")
        elif name in tree and (_is_needed(name) or tree[name] is not None):
            tree[name] = duplicate
        elif name:
            self._spend(0, files=1)
            content = self._extract(archive, member) if _is_needed(name) else None
            tree[name] = content if isinstance(content, Unreadable) else self._file(name, content, nesting)

    def _extract(self, archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> Path | Unreadable:
        is_archive = member.filename.lower().endswith(".zip")
        if member.file_size > (MAX_STUDENT_BYTES if is_archive else MAX_SOLUTION_MIB << 20):
            return Unreadable("is too large to be unpacked")
        self._spend(member.file_size, files=0)
        try:
            with archive.open(member) as stream:
                content = stream.read(member.file_size + 1)  # bounded, even if the declared size is false
        except _ZIP_ERRORS as error:
            return Unreadable(f"cannot be unpacked ({error})")
        file = self._workdir / str(self._files)
        file.write_bytes(content)
        return file

    def _file(self, name: str, content: Path | None, nesting: int) -> Node:
        if name.lower().endswith(_UNSUPPORTED_ARCHIVES):
            return Unreadable("cannot be unpacked (only zip files can)")
        if content is None or not name.lower().endswith(".zip"):
            return content
        if nesting >= _MAX_NESTED_ARCHIVES:
            return Unreadable("is nested in too many zip files")
        return self.archive(content, nesting + 1)

    def _spend(self, size: int, files: int) -> None:
        self._bytes += size
        self._files += files
        if self._bytes > MAX_CLASS_BYTES or self._files > MAX_CLASS_FILES:
            raise PlanError(
                f"the submissions unpack to more than {MAX_CLASS_BYTES:,} bytes or {MAX_CLASS_FILES:,} "
                "files: remove the largest ones, or grade the class in parts"
            )
