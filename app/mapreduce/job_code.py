"""Which code a job has: a digest of its file, and of those beside it that it imports.

One job's tasks run in many processes. Between two of them its file may be edited, or a worker updated. So an
offer names the code that its master has, and a result by any other doesn't count.
"""

import ast
import hashlib
import os
import re
import warnings
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from pathlib import Path

from app import jobs
from app.jobs.files import Damaged

# Each file that a job's code can be in: its module, its path, and what changes with it.
Files = tuple[tuple[str, str, int, int], ...]


class OtherCode(Damaged):
    """A job's code isn't what its tasks were offered with: it was edited, or is another release's.

    A task that finds this complains, as of a damaged input: it stays open, and its master looks at once.
    """


def files() -> Files:
    """As they are now."""
    return tuple(sorted(found for top in jobs.__path__ for found in _below(top)))


def _below(folder: str, package: str = "") -> Iterator[tuple[str, str, int, int]]:
    with os.scandir(folder) as entries:
        for entry in entries:
            module = package or entry.name.removesuffix(".py")
            if entry.name.endswith(".py"):
                with suppress(FileNotFoundError):  # an editor is about to put another in its place
                    about = entry.stat()
                    yield module, entry.path, about.st_mtime_ns, about.st_size
            elif entry.name != "__pycache__" and entry.is_dir():
                yield from _below(entry.path, module)


def code_of(job: str) -> str:
    """The digest, as its files are now; empty if there is no such job."""
    return codes(files()).get(job, "")


def check(job: str, code: str, found: Files) -> None:
    """Raise OtherCode unless the job has this code in these files; an empty one stands for any."""
    if code and code != codes(found).get(job):
        raise OtherCode(f"{job} has other code here, or has been edited", 0)


@lru_cache(maxsize=4)
def codes(found: Files) -> dict[str, str]:
    """By module. A package is one, whichever of its files are imported."""
    texts = dict.fromkeys((module for module, *_ in found), "")
    imports: dict[str, list[str]] = {module: [] for module in texts}
    for module, path, *_ in found:
        with suppress(FileNotFoundError):  # nor is it among the next files()
            texts[module] += Path(path).read_text(encoding="utf-8", errors="surrogateescape") + "\n"
            imports[module] += _imported_names(Path(path).read_bytes())
    return {
        module: hashlib.sha256(repr(_with_imports(module, texts, imports, {})).encode()).hexdigest()
        for module in texts
    }


@lru_cache(maxsize=256)
def _imported_names(source: bytes) -> tuple[str, ...]:
    """Every name in a file's import statements, in order; every word of a file that can't be parsed."""
    try:
        with warnings.catch_warnings(action="ignore"):  # the process that imports the file reports them
            tree = ast.parse(source)
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return tuple(re.findall(r"\w+", source.decode(errors="replace")))
    statements = [node for node in ast.walk(tree) if isinstance(node, ast.Import | ast.ImportFrom)]
    statements.sort(key=lambda node: (node.lineno, node.col_offset))
    return tuple(name for node in statements for name in re.findall(r"\w+", ast.unparse(node)))


def _with_imports(
    module: str, texts: Mapping[str, str], imports: Mapping[str, list[str]], known: dict[str, str]
) -> dict[str, str]:
    known[module] = texts[module]
    for name in imports[module]:
        if name in texts and name not in known:
            _with_imports(name, texts, imports, known)
    return known
