"""These helpers limit the time that the cases of a parametrized test take."""

from itertools import cycle

import pytest


def slow_if(is_slow, cases):
    """Return the cases, and mark as ``slow`` those for whose values ``is_slow`` is true."""
    as_tuples = (case if isinstance(case, tuple) else (case,) for case in cases)
    return [pytest.param(*case, marks=[pytest.mark.slow] * is_slow(*case)) for case in as_tuples]


def in_turn(cases, variants):
    """Pair each case with one of the variants, which take turns. That is cheaper than all pairs."""
    assert len(cases) >= len(variants), "a variant would be left out"
    return list(zip(cases, cycle(variants), strict=False))
