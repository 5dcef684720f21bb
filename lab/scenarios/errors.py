"""This module defines the errors of scenarios."""

from collections.abc import Sequence

from app.errors import AppError


class ScenarioError(AppError):
    """A scenario's file, first line or code cannot be used."""


class BadMove(ScenarioError):
    """A move is malformed, or is not possible now. The game is unchanged.

    Attributes:
        possible: The moves that are possible instead.
    """

    possible: Sequence[str] = ()


class BadOperation(BadMove):
    """The protocol refuses to begin an operation. A list of all possible moves would only bury its reason."""
