"""This module finds the protocols that can be played, and loads their code in a variant.

A variant is the project's code with an exercise's patch, or with a student's solution. No file is changed.
The variant is a private copy of the protocol modules, so one process can hold several variants.
"""

import sys
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, redirect_stdout
from dataclasses import dataclass, field
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import find_spec, spec_from_loader
from io import StringIO
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from app.project.folders import EXERCISES, TOP
from app.project.protocols import PROTOCOLS
from lab.course_modules import companion_modules
from lab.scenarios.errors import ScenarioError
from lab.scenarios.hub import NeverEnds
from lab.scenarios.protocol import Protocol
from lab.scenarios.sandbox import Sandbox
from lab.scenarios.scenario_file import read_source, read_text
from lab.scenarios.solution import Solution
from lab.scenarios.world import describe_error
from lab.unified_diff import Mismatch, hunks_by_file, patched

_BUILT_IN = Path(__file__).with_name("protocols")
# The packages that a variant gets its own copy of, because they have a protocol's code or refer to it.
_COPIED = ("app.consistency", "app.cluster", "app.harness", "app.demo", "lab.scenarios.protocols")
_IMPORT_LIMIT_S = 20.0  # of processor time


@dataclass(frozen=True, slots=True)
class Code:
    """A protocol in one variant.

    Attributes:
        protocol: The class that makes it playable.
        sources: The texts that differ from the files, by file name.
    """

    protocol: type[Protocol]
    sources: Mapping[str, str] = field(default_factory=dict)


def protocol_files() -> dict[str, Path]:
    """Return the file that makes each protocol playable, by the protocol's name."""
    built_in = {name: _BUILT_IN / f"{parts.moves}.py" for name, parts in PROTOCOLS.items()}
    return built_in | {
        name: file for name, file in companion_modules("_moves").items() if name not in built_in
    }


def patch_files(protocol: str) -> dict[str, Path]:
    """Return the patches that ``patch=`` can name for a protocol: the exercises, or a course module's own."""
    folder = protocol_files()[protocol].parent
    return {
        file.stem: file for file in sorted((EXERCISES if folder == _BUILT_IN else folder).glob("*.patch"))
    }


def load_code(protocol: str, patch: str = "", solution: Solution | None = None) -> Code:
    """Load a protocol.

    Args:
        protocol: A key of :func:`protocol_files`.
        patch: A key of :func:`patch_files`, or "" for none.
        solution: A student's solution of one of the protocol's assignments.

    Raises:
        ScenarioError: The patch or the solution does not belong to this protocol, or cannot be loaded.
    """
    file = protocol_files()[protocol]
    folder = None if file.parent == _BUILT_IN else file.parent
    name = file.stem if folder else f"lab.scenarios.protocols.{file.stem}"
    with _on_path(folder):
        if solution is not None:
            return _with_solution(name, solution, folder)
        if not patch:
            return Code(import_module(name).PROTOCOL)
        finder = _ChangedSources(_patched(patch_files(protocol)[patch], folder))
        with _private_modules(finder, folder), _loading(patch):
            module = import_module(name)
    if not finder.was_used:
        raise ScenarioError(f"patch={patch} does not change the protocol {protocol}: choose another protocol")
    return Code(module.PROTOCOL, {str(path): text for path, text in finder.changed.values()})


def _with_solution(moves: str, solution: Solution, folder: Path | None) -> Code:
    """Load the module ``moves`` with a solution in place of the reference solution."""
    file, text = str(solution.file), read_source(solution.file)
    assignments = import_module(moves).PROTOCOL.ASSIGNMENTS
    with _loading(file=file), redirect_stdout(StringIO()):
        loaded = solution.load()
    replacement = solution.replacement(loaded, assignments)
    module, path = _locate(replacement.file, folder)
    source = replacement.change(_source(module, path).encode()).decode()
    finder = _ChangedSources({module: (path, source)})
    with _private_modules(finder, folder, replacement.modules), _loading(file=file):
        protocol = import_module(moves).PROTOCOL
    if not finder.was_used:
        raise ScenarioError(f"{file} would have no effect: import {module} at the top of {moves}.py")
    return Code(protocol, {str(path): source, file: text})


@contextmanager
def _loading(patch: str = "", file: str | None = None) -> Iterator[None]:
    """Limit the work of a block that loads a patch or a solution's file, and explain its failure."""
    variant = file or f"patch={patch}"
    try:
        with Sandbox(file).entered(_IMPORT_LIMIT_S):
            yield
    except SyntaxError as error:
        raise ScenarioError(f"{variant} is not valid Python: {error}") from error
    except (Exception, NeverEnds, SystemExit) as error:
        raise ScenarioError(f"{variant} cannot be loaded: {describe_error(error, file)}") from error


# --- The changed source texts, each with its file, by module name -----------------------------------------

_Changes = dict[str, tuple[Path, str]]


def _locate(name: str, folder: Path | None) -> tuple[str, Path]:
    """Return the module and the file for a path that is relative to a course module or to the project."""
    path = folder / name if folder and (folder / name).is_file() else TOP / name
    return name.removesuffix(".py").replace("/", "."), path


def _source(module: str, path: Path) -> str:
    """Return a module's source text. A handout has no file for it, and imports it from an archive."""
    spec = None if path.is_file() else find_spec(module)
    get_source = getattr(spec and spec.loader, "get_source", None)
    return str(get_source(module)) if get_source else read_source(path)


def _patched(patch: Path, folder: Path | None) -> _Changes:
    """Apply a unified diff in memory. A hunk that has already been applied to the file is skipped."""
    changed: _Changes = {}
    for name, hunks in hunks_by_file(read_text(patch)).items():
        module, path = _locate(name, folder)
        try:
            changed[module] = path, patched(_source(module, path), hunks, skip_applied=True)
        except Mismatch as mismatch:
            raise ScenarioError(
                f"{patch.name} does not fit {path.name}: undo your changes to that file"
            ) from mismatch
    if not changed:
        raise ScenarioError(f"{patch.name} is not a unified diff: create it with `diff -u`")
    return changed


# --- Importing a private copy -------------------------------------------------------------------------------


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: Path, text: str) -> None:
        super().__init__(name, str(path))
        self._text = text

    def get_code(self, fullname: str) -> CodeType:
        code: CodeType = compile(self._text, self.path, "exec", dont_inherit=True)
        return code


class _ChangedSources:
    """An import hook that supplies the changed modules."""

    def __init__(self, changed: _Changes) -> None:
        self.changed = changed
        self.was_used = False

    def find_spec(self, name: str, *_: Any, **__: Any) -> ModuleSpec | None:
        if name not in self.changed:
            return None
        self.was_used = True
        loader: Any = _Loader(name, *self.changed[name])  # the stubs still ask for load_module
        return spec_from_loader(name, loader)


@contextmanager
def _on_path(folder: Path | None) -> Iterator[None]:
    before = sys.path[:]
    sys.path[:0] = [str(folder)] if folder else []
    try:
        yield
    finally:
        sys.path[:] = before


@contextmanager
def _private_modules(
    finder: _ChangedSources, folder: Path | None, others: Collection[str] = ()
) -> Iterator[None]:
    """Let the block import new copies of the protocol modules and of ``others``, then restore them."""

    def is_copied(name: str, module: ModuleType) -> bool:
        in_package = f"{name}.".startswith(tuple(f"{package}." for package in _COPIED))
        in_folder = folder is not None and Path(vars(module).get("__file__") or "").parent == folder
        return in_package or name in finder.changed or name in others or (in_folder and name != "__main__")

    originals = {
        name: module for name, module in sys.modules.copy().items() if module and is_copied(name, module)
    }
    for name in originals:
        _unload(name)
    shared = set(sys.modules)
    sys.meta_path.insert(0, finder)
    try:
        yield
    finally:
        sys.meta_path.remove(finder)
        # A module of the project that the block has imported first may refer to the copies, too.
        for name in set(sys.modules) - shared:
            if name.startswith("app.") or is_copied(name, sys.modules[name]):
                _unload(name, shared)
        sys.modules.update(originals)
        for name, module in originals.items():
            package, _, attribute = name.rpartition(".")
            if package in sys.modules:
                vars(sys.modules[package])[attribute] = module


def _unload(name: str, only_from: set[str] | None = None) -> None:
    """Forget a module, and remove it from its package. ``only_from`` limits the packages that change."""
    sys.modules.pop(name, None)
    package, _, attribute = name.rpartition(".")
    if package in sys.modules and (only_from is None or package in only_from):
        vars(sys.modules[package]).pop(attribute, None)
