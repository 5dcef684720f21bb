"""This module finds an exception class that both a course module's starter file and its protocol define.

Python takes these for two classes, so an ``except`` for one of them misses the other. A correct function
would then lose points.
"""

import ast
from collections.abc import Collection

from app.project.simulation_errors import PreparationError


class TwinExceptionError(PreparationError):
    """A course module's starter file has its own copy of an exception class of the protocol."""

    consequence = "An except for one of them would miss the other, so there is no score"
    remedy = "Import the class from the protocol's file, instead of defining it again"


def twin_exceptions(starter: bytes, protocol: bytes, assigned: Collection[str]) -> list[str]:
    """Return the names of such classes, if their exceptions pass between a submission and the protocol.

    Args:
        starter: The source of the starter file.
        protocol: The source of the protocol's file.
        assigned: The names that a submission replaces in the protocol.
    """
    try:
        ours, theirs = ast.parse(protocol), ast.parse(starter)
    except (SyntaxError, ValueError):  # the starter file may be a student's draft
        return []
    uses = [node.type for node in ast.walk(ours) if isinstance(node, ast.ExceptHandler)]
    if len(assigned) > 1:  # the protocol's function then replaces a wrong one, and raises to the others
        uses += [node.exc for node in ast.walk(ours) if isinstance(node, ast.Raise)]
    used = {node.id for use in uses if use for node in ast.walk(use) if isinstance(node, ast.Name)}
    return sorted(_classes(ours) & _classes(theirs) & used - {*assigned})


def _classes(module: ast.Module) -> set[str]:
    return {node.name for node in module.body if isinstance(node, ast.ClassDef)}
