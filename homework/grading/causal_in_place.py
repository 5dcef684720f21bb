"""This module adapts a submission to ``causal`` to the interface of the reference solution.

A submission may return a list, or NumPy's integers, but the protocol stores tuples of plain integers.
"""

from collections.abc import Collection

from homework import causal as answer
from homework.grading.causal_cases import includes, requirement, union

covers = answer.covers
can_apply = answer.can_apply


def merge(one: tuple[int, ...], other: tuple[int, ...]) -> tuple[int, ...]:
    """Call the submission's ``merge``, and return its result as a tuple."""
    return tuple(map(int, answer.merge(one, other)))


def required(
    operation: str, read_vector: tuple[int, ...], write_vector: tuple[int, ...], guarantees: Collection[str]
) -> tuple[int, ...]:
    """Call the submission's ``required``, and return its result as a tuple, without a safe surplus.

    The test cases have already charged for that surplus. The simulation would charge for it again, because
    it reports every wait that the guarantees do not need.
    """
    result = tuple(map(int, answer.required(operation, read_vector, write_vector, tuple(guarantees))))
    needed = requirement(operation, read_vector, write_vector, guarantees)
    is_safe = includes(result, needed) and includes(union(read_vector, write_vector), result)
    return needed if is_safe and len(result) == len(needed) else result
