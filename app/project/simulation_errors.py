"""This module has the error by which the simulation and the grader say that the machine is at fault."""

from app.errors import AppError


class PreparationError(AppError):
    """The machine has failed or was too slow, so there is no verdict on the code under test.

    Attributes:
        consequence: What the error means for a grade.
        remedy: What the user should do.
    """

    consequence = "This is not a fault of the solution, so there is no score"
    remedy = "Try again, or use another machine"
