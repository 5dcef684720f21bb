"""This module has the error by which the simulation tells the grader that the machine is at fault."""

from app.errors import AppError

CANNOT_PREPARE = "this machine cannot prepare a simulated run"


class PreparationError(AppError):
    """A run's process failed before the code under test began. The message starts with ``CANNOT_PREPARE``."""
