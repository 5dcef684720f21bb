"""This module defines what a game needs in order to run a student's file in place of a protocol's code.

Only the grader knows the assignments, and it lies above this package. ``homework.grading.played_solution``
therefore has the subclass.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType


@dataclass(frozen=True, slots=True)
class Replacement:
    """The change that makes a protocol call a student's functions.

    Attributes:
        file: The protocol's file, relative to the project's top folder or to a course module.
        change: Turns the source of that file into the new source.
        modules: The modules which the new source imports, and of which each game needs its own copy.
    """

    file: str
    change: Callable[[bytes], bytes]
    modules: Collection[str]


@dataclass(frozen=True)
class Solution(ABC):
    """A student's solution of an assignment.

    Attributes:
        file: The student's file.
    """

    file: Path

    @abstractmethod
    def load(self) -> ModuleType:
        """Run the file, and return it as a module. The student's code may raise any exception."""

    @abstractmethod
    def replacement(self, loaded: ModuleType, assignments: Sequence[str]) -> Replacement:
        """Return the change for the assignment that the file solves.

        Args:
            loaded: The result of :meth:`load`.
            assignments: The names of the protocol's assignments.

        Raises:
            ScenarioError: The file does not solve exactly one of them.
        """
