"""This module defines the error of a faulty course module, and tells a module's code from a student's."""

import traceback
from functools import cache
from pathlib import Path

from app.project.simulation_errors import PreparationError
from homework import grading

LAYOUT = "docs/teaching/course-modules.md#the-layout-of-an-assignment"
MODULE_ERROR_STATUS = 118  # of a child process, whose last line is then the error's ``line()``


class ModuleError(PreparationError):
    """A course module has a fault, so it must not be used.

    Args:
        cause: The module's file, and what is wrong with it.
        remedy: What the instructor should do.
    """

    consequence = "This is a fault of the course module, so there is no score and no handout"

    def __init__(self, cause: str, remedy: str) -> None:
        super().__init__(" ".join(cause.split()).rstrip("."))
        self.remedy = remedy

    def line(self) -> str:
        """Return the two arguments, separated by a tab."""
        return f"{self}\t{self.remedy}"


@cache
def is_of_module(file: str) -> bool:
    """Return whether a file is in the folder of a course module that has an assignment."""
    return str(Path(file).parent) in grading.__path__[1:]


def with_place(error: BaseException) -> str:
    """Describe an exception, with its last line in the code of a course module."""
    own = [frame for frame in traceback.extract_tb(error.__traceback__) if is_of_module(frame.filename)]
    is_placed = not own or isinstance(error, SyntaxError)
    place = "" if is_placed else f" ({Path(own[-1].filename).name}, line {own[-1].lineno})"
    return f"{type(error).__name__}: {error}{place}"
