"""This module compares the checker with the reference checkers, and tests relations that must always hold.

    python -m tests.app.checker.implications [HISTORIES [SEED]]

The histories are small, with up to three processes and three keys. Two thirds of them include some or all
of the order of writes that the system recorded.
"""

import random
import sys
from collections import Counter
from dataclasses import replace

from app.checker.check_all_models import GUARANTEES, judge_all
from app.checker.history import History
from app.checker.initial_value import with_initial_values
from tests.app.checker import model_oracles as oracle
from tests.app.checker.model_histories import clients_history, lazy_history, recorded, replicas_history

QUIET_S = 0.5
ARROWS = (
    ("linearizable", "sequential"),
    ("linearizable", "real-time causal"),
    ("real-time causal", "causal"),
    ("sequential", "causal"),
    ("sequential", "causal convergence"),
    *((model, guarantee) for model in ("causal", "causal convergence") for guarantee in oracle.GUARANTEES),
)


def random_history(chance):
    """Return the operations of a history. It may respect real time, and it may have recorded versions."""
    keys = chance.choice(("x", "xy", "xy", "xyz"))
    kind = chance.random()
    if kind < 0.45:
        return recorded(lazy_history(chance, keys=keys), chance)
    if kind < 0.75:
        history = replicas_history(
            chance, 7, chance.randint(2, 3), lag=3, sticky=False, keys=keys[:-1] or "x"
        )
        return recorded([replace(operation, version=None) for operation in history.operations], chance)
    return recorded(clients_history(chance, most=8, keys=keys, clock=chance.random() < 0.8), chance)


def findings(history):
    return judge_all(history, together=True, quiet_s=QUIET_S)


def verdicts(history):
    return {name: finding.verdict for name, finding in findings(history).items()}


def differences_from_the_reference(operations, found):
    """Return the models whose verdict differs from the reference checker's."""
    right = oracle.verdicts(operations, QUIET_S) or dict.fromkeys(GUARANTEES, "undecided")
    return [
        f"{name} is {finding.verdict}, but the reference says {right[name]}"
        for name, finding in found.items()
        if finding.verdict != right[name]
    ]


def broken_implications(found):
    """Return the pairs of a model that holds and a weaker model that does not."""
    wrong = [pair for pair in ARROWS if found[pair[0]].verdict == "held" != found[pair[1]].verdict]
    if (found["linearizable"].verdict, found["eventually convergent"].verdict) == ("held", "violated"):
        wrong.append(("linearizable", "eventually convergent"))
    return wrong


def wrong_orders(history, found):
    """Return the orders, of those that are shown to the user, that do not meet their model's definition."""
    return [
        (name, title)
        for name, finding in found.items()
        for title, positions in finding.orders
        if not _is_explanation(history.operations, name, title, positions)
    ]


def _is_explanation(operations, name, title, positions):
    happened = list(oracle.outcomes(operations))[-1]
    order = [happened.index(operations[position]) for position in positions]
    causes = oracle.causality(happened)
    process = title.removeprefix("order for ")
    needed = [
        n
        for n, event in enumerate(happened)
        if event.op == "write" or title == "order" or event.process == process
    ]
    backwards = [(b, a) for place, a in enumerate(order) for b in order[place + 1 :]]
    if sorted(order) != needed or causes & set(backwards):
        return False
    if process == title and any(oracle.recorded(happened, a, b) for a, b in backwards):
        return False
    if name == "linearizable" and any(happened[a].precedes(happened[b]) for a, b in backwards):
        return False
    if title == "order of the writes":
        place = {None: -1} | {write: position for position, write in enumerate(order)}
        return all(
            oracle.is_newest(happened, place, read, oracle.causes_of(happened, causes, read))
            for read in oracle.numbers_of(happened, "read")
        )
    return oracle.explained(happened, frozenset(order), lambda a, b: order.index(a) < order.index(b), {})


def renamed(operations, chance):
    """Return the history with other names for its processes, keys and values."""
    names = {None: None}

    def new(name):
        return names.setdefault(name, f"n{chance.randrange(10**9)}")

    return History.of(
        replace(event, process=new(event.process), key=new(event.key), value=new(event.value))
        for event in operations
    )


def starting_at_zero(operations):
    """Return the history with the declared initial value 0 in place of nil."""
    zeros = (replace(event, value=0) if event.value is None else event for event in operations)
    return with_initial_values(History.of(zeros), {operation.key: 0 for operation in operations})


def main(histories=10_000, seed=1):
    chance, counts, wrong = random.Random(seed), Counter(), 0
    for number in range(histories):
        history = History.of(random_history(chance))
        found = findings(history)
        counts.update((name, finding.verdict) for name, finding in found.items())
        problems = [
            *differences_from_the_reference(history.operations, found),
            *broken_implications(found),
            *wrong_orders(history, found),
        ]
        if problems:
            wrong += 1
            sys.stdout.write(f"history {number}: {problems}: {history.operations}\n")
    sys.stdout.write(f"{'':22}{'held':>10}{'violated':>10}{'undecided':>10}\n")
    for name in GUARANTEES:
        cells = "".join(f"{counts[name, verdict]:10}" for verdict in ("held", "violated", "undecided"))
        sys.stdout.write(f"{name:22}{cells}\n")
    sys.stdout.write(f"{histories} histories (seed {seed}), {wrong} with a wrong result\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
