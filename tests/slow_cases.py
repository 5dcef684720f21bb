"""This helper keeps the cheap cases of a parametrized test fast, and marks the others as slow."""

import pytest


def slow_if(is_slow, cases):
    """Return the cases, and mark as ``slow`` those for whose values ``is_slow`` is true."""
    as_tuples = (case if isinstance(case, tuple) else (case,) for case in cases)
    return [pytest.param(*case, marks=[pytest.mark.slow] * is_slow(*case)) for case in as_tuples]
