"""This module keeps a few costly seeds from using up a search that has a time limit.

A costly seed may be the one that finds a bug, so such seeds get a part of their workload's time. After that
part is spent, a run is cut short as soon as it turns out to be costly.
"""

from collections import defaultdict

from proof.simulation.workloads import SCRIPTED

# A run is costly if it takes more processor time than this, in seconds. Most runs take about one.
_COSTLY_S = 5.0
_COSTLY_PART = 0.25


class CostlyRuns:
    """The processor time that the costly runs of each workload have taken.

    Args:
        share_s: The processor time that the search has for each workload, in seconds.
    """

    def __init__(self, share_s: float) -> None:
        self._left_s = defaultdict[str, float](lambda: _COSTLY_PART * share_s)

    def add(self, workload: str, seconds: float) -> None:
        """Count a run that has finished or was cut short after ``seconds`` of processor time."""
        if seconds >= _COSTLY_S:
            self._left_s[workload] -= seconds

    def limit_s(self, workload: str) -> float | None:
        """Return the processor time that the workload's next run may take, or None for no limit."""
        return None if workload in SCRIPTED else max(_COSTLY_S, self._left_s[workload])
