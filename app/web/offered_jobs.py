"""This module decides from their source which modules of app.jobs are jobs. A worker imports none of them."""

import ast
import pkgutil
import symtable
import warnings
from functools import lru_cache
from importlib.util import decode_source
from pathlib import Path

from app import jobs


def offered_jobs() -> list[str]:
    """Return the names of the modules that bind ``JOB``, and of those whose import will report an error."""
    return [name for name in jobs.names() if _is_offered(name)]


def _is_offered(name: str) -> bool:
    specs = (finder.find_spec(name) for finder in map(pkgutil.get_importer, jobs.__path__) if finder)
    try:
        file = next((spec.origin for spec in specs if spec and spec.origin), "")
        return _binds_job(Path(file).read_bytes())
    except OSError, SyntaxError, ValueError, RecursionError, MemoryError:
        return True


@lru_cache(maxsize=256)
def _binds_job(source: bytes) -> bool:
    """Return whether a module assigns or imports ``JOB``. It may do so by importing ``*`` from app.jobs."""
    with warnings.catch_warnings(action="ignore"):  # the process that imports the file reports them
        tree = ast.parse(source)
        symbols = symtable.symtable(decode_source(source), "a job", "exec").get_symbols()
    bound = {symbol.get_name() for symbol in symbols if symbol.is_local() or symbol.is_declared_global()}
    return "JOB" in bound or any(
        node.names[0].name == "*" and (node.level or str(node.module).startswith("app.jobs."))
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom)
    )
