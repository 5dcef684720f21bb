"""This module reads homework/weights.toml, in which an instructor sets the weights of the grade."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from difflib import get_close_matches
from fractions import Fraction
from importlib.util import find_spec
from typing import Any

from app.project.folders import TOP
from app.project.toml_files import Table, TomlError, read_toml
from homework.grading import POINTS
from homework.grading.case_runner import function_names
from homework.grading.result import STEP_TITLES

FILE = TOP / "homework" / "weights.toml"
_FULL_SCORE = 100


@dataclass(frozen=True, slots=True)
class Weights:
    """The weights of one assignment.

    Attributes:
        steps: The points of the test cases, the simulation and the demo.
        functions: The relative weight of each function. A function that is not listed has the weight 1.
    """

    steps: tuple[int, ...] = POINTS
    functions: Mapping[str, Fraction] = field(default_factory=dict)


class _WeightsFile(Table):
    steps: dict[str, Any] | None = None
    functions: dict[str, Any] | None = None


def load_weights(name: str) -> Weights:
    """Return the weights of the named assignment. Whatever the file does not set has its default.

    Raises:
        BadSettingError: The file cannot be read, or contains a mistake.
    """
    if not FILE.exists():
        return Weights()
    tables = read_toml(FILE, _WeightsFile)
    try:
        return Weights(_steps(tables.steps), _functions(tables.functions or {}, name))
    except ValueError as error:
        raise TomlError(FILE, str(error)) from error


def _steps(table: dict[str, Any] | None) -> tuple[int, ...]:
    if table is None:
        return POINTS
    if table.keys() != STEP_TITLES.keys():
        raise ValueError("[steps] must set cases, simulation and demo, and nothing else")
    points = tuple(table[step] for step in STEP_TITLES)
    if any(type(worth) is not int or worth < 0 for worth in points) or not table["cases"]:
        raise ValueError(
            "the points of a step must be a whole number, at least 1 for cases and else at least 0"
        )
    if sum(points) != _FULL_SCORE:
        raise ValueError(f"the points of the steps add up to {sum(points)}, but must add up to {_FULL_SCORE}")
    return points


def _functions(tables: dict[str, Any], name: str) -> dict[str, Fraction]:
    if not all(isinstance(table, dict) for table in tables.values()):
        raise ValueError(f"list the functions under their assignment, as in [functions.{name}]")
    # A handout lacks the other assignments, so an unknown name is an error only if it resembles this one.
    for other in tables:
        is_assignment = other.isidentifier() and find_spec(f"homework.grading.{other}_cases")
        if not is_assignment and get_close_matches(other.lower(), [name.lower()], cutoff=0.7):
            raise ValueError(f"there is no assignment {other!r}: did you mean [functions.{name}]?")
    known, table = function_names(name), tables.get(name, {})
    for function, weight in table.items():
        if function not in known:
            raise ValueError(f"{name} has no function {function!r}: choose from {', '.join(known)}")
        if type(weight) not in (int, float) or not 0 < weight < math.inf:
            raise ValueError(f"the weight of {function} must be a positive number such as 2 or 0.5")
    return {function: Fraction(str(weight)) for function, weight in table.items()}
