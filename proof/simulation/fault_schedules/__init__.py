"""Scenarios are scripted fault schedules that random faults almost never produce.

The workloads ``recovery`` and ``maintenance`` run them.

A scenario takes a :class:`SimulationHarness`, injects its faults, and raises :class:`CheckFailed` if a
guarantee is violated. The seed still decides the network delays, the session timeout and the order of events.
"""


class CheckFailed(Exception):
    """A scenario has observed the violation of a guarantee.

    Attributes:
        guarantee: The name of the guarantee, which the report prints.
    """

    def __init__(self, guarantee: str, evidence: str) -> None:
        super().__init__(evidence)
        self.guarantee = guarantee


class SetupFailed(Exception):
    """A scenario did not reach the situation that it is meant to test, so the run is inconclusive."""


def check(holds: object, guarantee: str, evidence: str) -> None:
    """Raise :class:`CheckFailed` with ``guarantee`` and ``evidence`` unless ``holds`` is true."""
    if not holds:
        raise CheckFailed(guarantee, evidence)


def require(holds: object, problem: str) -> None:
    """Raise :class:`SetupFailed` with ``problem`` unless ``holds`` is true."""
    if not holds:
        raise SetupFailed(problem)
