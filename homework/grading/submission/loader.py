"""This module loads a submission, together with the student's own modules that it imports.

A submission is compiled with its annotations as text, so that an undefined name in one of them cannot fail
the code that inspects a function.
"""

import __future__

import os
import sys
import traceback
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType

from app.project.folders import PACKAGES
from homework.grading.submission.delegation import beside_the_submission
from homework.grading.submission.log_handlers import replacing_log_handlers
from homework.grading.submission.module_lookup import look_up_by_caller
from homework.grading.submission.streams import own_streams


@lru_cache(maxsize=16)  # the test cases load a submission many times
def compiled(source: bytes, path: str) -> CodeType:
    """Compile a student's source, which comes from the file ``path``."""
    if b"\0" in source:  # the file is probably in UTF-16, as PowerShell's ">" writes it
        raise SyntaxError(f"{Path(path).name} is not a UTF-8 text file. Save it with the encoding UTF-8.")
    flags = __future__.annotations.compiler_flag
    code: CodeType = compile(source, path, "exec", flags, dont_inherit=True, optimize=0)
    return code


class StudentLoader(SourceFileLoader):
    """Compiles a file with any extension, and neither reads nor writes cached bytecode."""

    loads_a_solution = True  # app.exception_hooks ignores the log calls of such a module

    def get_code(self, fullname: str) -> CodeType:
        return compiled(self.get_data(self.path), self.path)


class _OwnModules:
    """An import hook for a student's own modules. It serves only the imports that the student's code causes.

    A module is the student's own if it is in their folder, in one of their packages, or in a subfolder that
    they have added to ``sys.path``. The modules in the folder are found as ``NAME`` or as ``homework.NAME``.

    Attributes:
        files: The paths of the submission, and of the student's modules that have been imported.
    """

    def __init__(self, file: Path, folder: Path) -> None:
        self.files = {str(file)}
        self._folder = folder
        self._path = sys.path.copy()
        self._subfolders: list[str] = []
        self._found: dict[str, ModuleSpec] = {}
        self._is_for_student = False

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        callers = traceback.walk_stack(sys._getframe())  # noqa: SLF001 (it is documented)
        if not self._is_for_student and not any(
            frame.f_code.co_filename in self.files for frame, _ in callers
        ):
            return None
        spec = self._own_spec(name, path)
        if spec is not None:
            self._found[name] = spec
            if isinstance(spec.loader, SourceFileLoader):
                self.files.add(spec.loader.path)
                spec.loader = StudentLoader(name, spec.loader.path)
        return spec

    def _own_spec(self, name: str, path: Sequence[str] | None) -> ModuleSpec | None:
        package = name.rpartition(".")[0]
        usual = PathFinder.find_spec(name, path)
        if package in self._found or (usual and usual.origin and Path(usual.origin).parent == self._folder):
            return usual
        if package == "homework" and not (usual and usual.submodule_search_locations):
            # The student's file of another assignment comes before the project's starter file.
            return PathFinder.find_spec(name, [str(self._folder)]) or usual
        if package or name in PACKAGES:  # the student's folder may be the project's top folder
            return None
        self._note_subfolders()
        own = PathFinder.find_spec(name, [*self._subfolders, str(self._folder)])
        return own if usual is None or _location(usual) == _location(own) else None

    def _note_subfolders(self) -> None:
        added = [os.fspath(entry) for entry in sys.path if entry not in (*self._path, *self._subfolders)]
        self._subfolders += [entry for entry in added if Path(entry).resolve().is_relative_to(self._folder)]

    def perform_lazy_imports(self, module: ModuleType) -> None:
        """Perform a module's lazy imports now. Otherwise the grader would cause them, and not the student."""
        self._is_for_student = True
        try:
            for name in list(vars(module)):
                with suppress(ImportError):  # the student may never use this name
                    getattr(module, name)
        finally:
            self._is_for_student = False

    def names(self) -> list[str]:
        """Return the names of the modules that this hook has supplied."""
        return list(self._found)

    def restore_path(self) -> None:
        """Undo the student's changes to ``sys.path``. This hook still finds the modules in the subfolders."""
        self._note_subfolders()
        sys.path[:] = self._path

    def remove(self) -> None:
        """Remove this hook, and forget the modules that it has supplied."""
        sys.meta_path.remove(self)
        for name, spec in self._found.items():
            if getattr(sys.modules.get(name), "__spec__", None) is spec:
                _forget(name)


def _forget(name: str) -> None:
    """Make the next import of a module load it again."""
    del sys.modules[name]
    # Otherwise `from package import module` would still find the old module.
    package, _, attribute = name.rpartition(".")
    if package in sys.modules:
        vars(sys.modules[package]).pop(attribute, None)


def _forget_starter_files(folder: Path) -> None:
    """Forget each imported starter file that would hide the student's file of that name in ``folder``."""
    for file in folder.glob("[!_]*.py"):
        module = sys.modules.get(f"homework.{file.stem}")
        if module is not None and not hasattr(module, "__path__"):
            _forget(f"homework.{file.stem}")


def _location(spec: ModuleSpec | None) -> str | None:
    """Return the file of a module, or the first folder of a package that has no ``__init__.py``."""
    if spec is None:
        return None
    return spec.origin or next(iter(spec.submodule_search_locations or ()), None)


def _hooks() -> list[_OwnModules]:
    return [hook for hook in sys.meta_path if isinstance(hook, _OwnModules)]


def loaded_files() -> set[str]:
    """Return the paths of the latest submission, and of the student's modules that it has imported."""
    return {file for hook in _hooks() for file in hook.files}


@beside_the_submission
def load_submission(file: Path, *, module_name: str = "answer", folder: Path | None = None) -> ModuleType:
    """Load a submission and its own modules afresh, so that two loads share no state.

    Args:
        file: The submission.
        module_name: The name of the new module.
        folder: The folder with the student's other modules, if ``file`` is a copy.

    Raises:
        SyntaxError: The file is not valid Python.
    """
    for earlier in _hooks():
        earlier.remove()
    own_folder = (folder or file.resolve().parent).resolve()
    _forget_starter_files(own_folder)
    module = sys.modules[module_name] = ModuleType(module_name)  # where a dataclass looks for its names
    module.__file__ = str(folder / file.name if folder else file)  # the student finds other files by it
    module.__package__ = "homework"
    # Python 3.15 warns if a traceback passes through a module without a spec.
    full_name = f"homework.{module_name.rpartition('.')[2]}"
    module.__spec__ = ModuleSpec(full_name, StudentLoader(full_name, str(file)), origin=str(file))
    # The hook remains until the next load, for imports inside the student's functions.
    hook = _OwnModules(file, own_folder)
    sys.meta_path.insert(sys.meta_path.index(PathFinder), hook)
    try:
        with replacing_log_handlers(), own_streams():
            StudentLoader(module_name, str(file)).exec_module(module)
            hook.perform_lazy_imports(module)
    finally:
        hook.restore_path()
    look_up_by_caller([module_name, *hook.names()], globals())
    return module
