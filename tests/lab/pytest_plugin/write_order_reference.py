"""This module generates small histories, and decides the client-centric models by trying every order.

It follows docs/concepts/consistency-models.md, and shares no code with the checker.
"""

from collections import namedtuple
from itertools import combinations, permutations, product

Step = namedtuple("Step", "process op key value began ended outcome")
MODELS = ("monotonic reads", "read your writes", "monotonic writes", "writes follow reads")


def random_steps(choose, most_writes=5):
    """Return a history with slow, refused and in-doubt writes, equal times, and stale reads."""
    keys = choose.choice(("x", "xy", "xy"))
    free_at = dict.fromkeys("pqr"[: choose.randint(2, 3)], 0)
    steps = []
    for _ in range(choose.randint(5, 14)):
        process = min(free_at, key=free_at.get)
        key = choose.choice(keys)
        began = free_at[process]
        ended = began + choose.choice((0, 0, 1, 1, 2, 9))
        free_at[process] = ended + choose.randint(1, 3)
        writes = [step for step in steps if step.op == "write"]
        outcome = choose.choice(("ok",) * 6 + ("unknown", "refused"))
        if len(writes) < most_writes and choose.random() < 0.45:
            steps.append(Step(process, "write", key, f"v{len(writes)}", began, ended, outcome))
        else:
            values = [write.value for write in writes if write.key == key and write.outcome != "refused"]
            value = choose.choice(values if values and choose.random() < 0.9 else [None, *values])
            steps.append(Step(process, "read", key, value, began, ended, outcome))
    return steps


def holds(steps, model):
    """Return whether some order of all writes respects real time, and meets the ``model``."""
    writes = [step for step in steps if step.op == "write" and step.outcome != "refused"]
    required = _required(steps, writes, model)
    required += [(a.value, b.value) for a, b in permutations(writes, 2) if _ended_before(a, b)]
    orders = ([None, *order] for order in permutations(write.value for write in writes))
    return any(all(order.index(old) <= order.index(new) for old, new in required) for order in orders)


def _ended_before(first, second):
    return first.outcome == "ok" and first.ended < second.began


def _required(steps, writes, model):
    """Return the pairs of values in which the second value must not be the older one."""
    kept = [step for step in steps if step.outcome == "ok" or step in writes]
    in_session = [(a, b) for a, b in combinations(kept, 2) if a.process == b.process and a.outcome == "ok"]
    first = "read" if model in ("monotonic reads", "writes follow reads") else "write"
    if model in ("monotonic reads", "read your writes"):
        return [(a.value, b.value) for a, b in in_session if (a.op, b.op, a.key) == (first, "read", b.key)]

    follows = {(a.value, b.value) for a, b in in_session if (a.op, b.op) == (first, "write") and a.value}
    for _ in writes:
        follows |= {(a, d) for (a, b), (c, d) in product(follows, repeat=2) if b == c}
    key_of = {write.value: write.key for write in writes}
    required = [(old, new) for old, new in follows if key_of[old] == key_of[new]]
    # A replica that has shown a write also has the writes of other keys that this write follows.
    for (a, b), (old, new) in product(in_session, follows):
        if a.op == b.op == "read" and a.value == new and key_of[old] == b.key != a.key:
            required.append((old, b.value))
    return required
