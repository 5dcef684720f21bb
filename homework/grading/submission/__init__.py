"""This package loads a submission, and connects it to the protocol, for the grader, the game and the site."""

from homework.grading.submission._connection import adapted_functions, connected_modules, connecting_code
from homework.grading.submission._loader import load_submission, loaded_files
from homework.grading.submission._reference import (
    is_substitute,
    load_assignment,
    reference_functions,
    reference_parts,
    use_reference,
)

__all__ = [
    "adapted_functions",
    "connected_modules",
    "connecting_code",
    "is_substitute",
    "load_assignment",
    "load_submission",
    "loaded_files",
    "reference_functions",
    "reference_parts",
    "use_reference",
]
