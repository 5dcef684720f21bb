"""This module checks that Dask's workers run the version of a job's code that is on this machine's disk.

A Dask worker imports a module once, and keeps it after the file has been edited. Each worker therefore
records the source of its modules soon after it has loaded them. Installed packages are not compared.
"""

import ast
import re
import sys
import warnings
from collections.abc import Collection, Mapping
from functools import lru_cache
from importlib.machinery import ModuleSpec
from importlib.util import find_spec

from app import jobs


def loaded_sources() -> dict[str, str]:
    """Return the source of each of the user's modules, as it was at the first call after its import."""
    sources = {}
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] in sys.stdlib_module_names:
            continue
        # importlib.reload replaces the spec, and so forgets the recorded source.
        spec = getattr(module, "__dict__", {}).get("__spec__")
        if isinstance(spec, ModuleSpec) and spec.name == name:
            if not hasattr(spec, "_loaded_source"):
                vars(spec)["_loaded_source"] = _source(spec)
            if source := vars(spec)["_loaded_source"]:
                sources[name] = source
    return sources


def record_new_modules() -> None:
    """Record the sources of newly imported modules before anybody edits them. Without any, this is quick."""
    _record_once(len(sys.modules))


@lru_cache(maxsize=1)
def _record_once(module_count: int) -> None:
    loaded_sources()


def stale_module(loaded: Mapping[str, str], roots: Collection[str]) -> str | None:
    """Return a module that a job imports, even indirectly, and that a worker has in another version.

    Args:
        loaded: The worker's :func:`loaded_sources`.
        roots: The modules that define the job.
    """
    used = [name for name in loaded if name in roots]
    for name in used:  # the list grows meanwhile
        if _current_source(name) not in ("", loaded[name]):
            return name
        names = _imported_names(loaded[name])
        used += [other for other in loaded if other.rpartition(".")[2] in names and other not in used]
    return None


@lru_cache(maxsize=256)
def _imported_names(source: str) -> set[str]:
    """Return the words of all import statements, also inside functions, and of calls of import_module."""
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has reported them
            nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError:
        return set()
    statements = [
        ast.unparse(node)
        for node in nodes
        if isinstance(node, ast.Import | ast.ImportFrom)
        or (isinstance(node, ast.Call) and ast.unparse(node.func).endswith(("import_module", "__import__")))
    ]
    return set(re.findall(r"\w+", " ".join(statements)))


def _current_source(name: str) -> str:
    """Return the source of a module on this machine, or nothing if only the workers have it."""
    try:
        spec = find_spec(name)
    except ImportError, ValueError:
        return ""
    return _source(spec) if spec else ""


def _source(spec: ModuleSpec) -> str:
    """Return a module's source, whatever its line endings, or nothing if it is not the user's code."""
    is_installed = re.search(r"\b(site|dist)-packages\b", spec.origin or "")
    if (is_installed and not spec.name.startswith(jobs.__name__)) or not hasattr(spec.loader, "get_source"):
        return ""
    try:
        source: str | None = spec.loader.get_source(spec.name)  # type: ignore[union-attr]
    except ImportError:  # the file was deleted
        return ""
    return "" if source is None else source.replace("\r\n", "\n") + "\n"  # an empty file has a source too
