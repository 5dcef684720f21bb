"""These scenarios run the workload `causal` with chosen session guarantees, and return the histories.

A guarantee is named by its position in `causal.ALL_GUARANTEES`, so "013" switches on all but the third.
"""

from app.checker.causal_checks import check_models
from app.checker.json_lines import read_history
from app.consistency.causal import ALL_GUARANTEES
from proof.simulation.harness import RunSpec
from proof.simulation.workloads.causal_workload import play
from tests.proof.simulation.playing import answer

SMALL = 7  # operations; the reference checkers take exponential time


def enabled_guarantees(positions):
    return [name for position, name in enumerate(ALL_GUARANTEES) if str(position) in positions]


def small_histories(positions, seeds):
    """Return the outcome and the history of each seed, cut short after a few operations."""
    specs = [RunSpec("causal", seed, clients=2, operations=SMALL) for seed in range(1, int(seeds) + 1)]
    results = [play(spec, enabled_guarantees(positions)) for spec in specs]
    return [(result.outcome, result.history) for result in results]


def first_violation_without(position):
    """Switch one guarantee off, and return the outcome and the history of the first seed that violates it."""
    missing = ALL_GUARANTEES[int(position)]
    for seed in range(1, 200):
        result = play(RunSpec("causal", seed), [name for name in ALL_GUARANTEES if name != missing])
        if check_models(read_history(result.history), [missing])[missing].outcome == "violated":
            return result.outcome, result.history
    return None


if __name__ == "__main__":
    answer(globals())
