"""This module follows the import statements between the files of a course module."""

from collections.abc import Iterable
from pathlib import Path

from app.project.folders import PACKAGES
from lab.project_files import dependencies


def imported_files(file: Path, folder: Path) -> set[Path]:
    """Return the other files of the module in ``folder`` that a file's own import statements name."""
    found = dependencies(file, folder, is_own=False) if file.is_file() else ()
    return {one for one in found if one.relative_to(folder).parts[0] not in PACKAGES} - {file}


def reached_files(files: Iterable[Path], folder: Path, without: Path | None = None) -> set[Path]:
    """Return the module's files that these import, also indirectly, but not through the file ``without``."""
    pending, found = list(files), set[Path]()
    while pending:
        new = imported_files(pending.pop(), folder) - found - {without}
        found |= new
        pending += new
    return found


def importers(file: Path, among: Iterable[Path], folder: Path) -> set[Path]:
    """Return a file, and the files ``among`` the given ones that import it, also indirectly."""
    imports, found = {one: imported_files(one, folder) for one in among}, {file}
    while new := {one for one, imported in imports.items() if imported & found} - found:
        found |= new
    return found


def module_name(file: Path, folder: Path) -> str:
    """Return the name under which a file of the module in ``folder`` is imported."""
    return ".".join(file.relative_to(folder).with_suffix("").parts).removesuffix(".__init__")
