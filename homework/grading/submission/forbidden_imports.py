"""This module keeps a submission from importing a course module's reference file, or a file that needs it.

In a simulation, those files load the submission, so it cannot take anything from them.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from homework.grading.submission.reference import imported, public_parts, reference_file, reference_functions
from lab.module_imports import importers, module_name, reached_files


class ImportGuard:
    """An import hook for a solution of the assignment ``name``.

    Creating it imports the reference solution, and the files that it or the test cases share with a solution.
    In a handout, the loader would otherwise take those files for the student's own.
    """

    def __init__(self, name: str) -> None:
        reference_functions(name)
        self._files: dict[str, str] = {}
        if reference := reference_file(name):
            folder, parts = reference.parent, public_parts(name)
            forbidden = importers(reference, {*parts, *reached_files(parts, folder)}, folder)
            self._files = {module_name(file, folder): file.name for file in forbidden}
            for file in sorted(reached_files([reference, folder / f"{name}_cases.py"], folder) - forbidden):
                imported(module_name(file, folder))
            for module in self._files:  # no hook sees the import of a module that is loaded
                sys.modules.pop(module, None)

    def find_spec(self, module: str, *_: object) -> None:
        """Raise ImportError for a forbidden module."""
        if file := self._files.get(module):
            raise ImportError(f"a solution must not import {file}, because that file loads the solution")

    @contextmanager
    def active(self) -> Iterator[None]:
        """Refuse the forbidden imports in this block."""
        sys.meta_path.insert(0, self)
        try:
            yield
        finally:
            sys.meta_path[:] = [finder for finder in sys.meta_path if finder is not self]
