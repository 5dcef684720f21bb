"""This module helps a process that runs jobs to load a user's modules as they are on the disk now."""

import re
import sys
import sysconfig
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType

from app.project.folders import TOP

_STANDARD_LIBRARY = sysconfig.get_path("stdlib")


def is_editable(file: str) -> bool:
    """Return whether a module's ``file`` belongs neither to Python nor to another installed package."""
    is_installed = re.search(r"\b(site|dist)-packages\b", file.removeprefix(str(TOP)))
    return file.endswith(".py") and not is_installed and not file.startswith(_STANDARD_LIBRARY)


def ignore_bytecode() -> None:
    """Compile each editable module from its source.

    Python would use an old .pyc file after an edit that keeps the file's size and falls in the same second.
    """
    get_usual_code = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        if not is_editable(loader.path):
            return get_usual_code(loader, name)
        return _compile(loader.get_data(loader.path), loader.path)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]


def compile_ahead(folders: Iterable[str]) -> None:
    """Compile the modules below ``folders`` without running them. Their import then need not compile them."""
    imported = {getattr(module, "__file__", None) for module in list(sys.modules.values())}
    for path in (path for folder in folders for path in Path(folder).rglob("*.py")):
        if str(path) not in imported:
            with suppress(OSError, SyntaxError, ValueError, RecursionError, MemoryError):  # imports report it
                _compile(path.read_bytes(), str(path))


@lru_cache(maxsize=256)
def _compile(source: bytes, path: str) -> CodeType:
    return compile(source, path, "exec", dont_inherit=True)
