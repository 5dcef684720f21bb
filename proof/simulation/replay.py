"""This module prepares a violating run for its replay: it makes the values readable and records the trace.

The search for a violation records nothing. A seed determines its run, so the run can be repeated afterwards.
"""

from collections.abc import Callable
from dataclasses import replace

from app.project.protocols import PROTOCOLS
from proof.simulation.harness import RunResult, RunSpec

_WITH_ODD_VALUES = [name for name, protocol in PROTOCOLS.items() if protocol.has_odd_values]


def with_plain_values(found: RunResult, play: Callable[[RunSpec], RunResult]) -> RunResult:
    """Return the same run with readable values, unless the violation needs the odd values.

    Args:
        found: A violating run.
        play: Performs a run.
    """
    if found.spec.workload not in _WITH_ODD_VALUES or found.spec.plain_values:
        return found
    return _if_it_still_fails(found, play(replace(found.spec, plain_values=True)))


def with_trace(found: RunResult, play: Callable[[RunSpec], RunResult]) -> RunResult:
    """Return a violating run with its trace. If the code under test is not deterministic, it may have none.

    Args:
        found: A violating run.
        play: Performs a run.
    """
    return _if_it_still_fails(found, play(replace(found.spec, traced=True)))


def _if_it_still_fails(found: RunResult, repeated: RunResult) -> RunResult:
    return repeated if (repeated.outcome, repeated.judge) == ("violated", found.judge) else found
