"""This module has correct solutions of the assignment ``causal``, and typical wrong ones."""

from tests.homework.mistakes import mistakes

RIGHT = """
def covers(have, need):
    return all(mine >= theirs for mine, theirs in zip(have, need))

def merge(one, other):
    return tuple(max(pair) for pair in zip(one, other))

def required(operation, read_vector, write_vector, guarantees):
    need = (0, 0, 0)
    if ("monotonic reads" if operation == "read" else "writes follow reads") in guarantees:
        need = merge(need, read_vector)
    if ("read your writes" if operation == "read" else "monotonic writes") in guarantees:
        need = merge(need, write_vector)
    return need

def can_apply(applied, vector, origin):
    before = tuple(count - (replica == origin) for replica, count in enumerate(vector, 1))
    return before[origin - 1] == applied[origin - 1] and covers(applied, before)
"""
_WRONG = """
# tuples compare like vectors -> failed
def covers(have, need): return have >= need
# more writes in all -> failed
def covers(have, need): return sum(have) >= sum(need)
# one entry is enough -> failed
def covers(have, need): return any(a >= b for a, b in zip(have, need))
# strictly ahead -> failed
def covers(have, need): return all(a > b for a, b in zip(have, need))
# exactly the same writes -> failed
def covers(have, need): return have == need
# the other way round -> failed
def covers(have, need): return all(a <= b for a, b in zip(have, need))
# not behind everywhere -> failed
def covers(have, need): return have == need or not all(a <= b for a, b in zip(have, need))
# entries as text -> nearly correct
def covers(have, need): return all(str(a) >= str(b) for a, b in zip(have, need))
# the greater tuple -> failed
def merge(one, other): return max(one, other)
# the counts add up -> failed
def merge(one, other): return tuple(a + b for a, b in zip(one, other))
# the common writes -> failed
def merge(one, other): return tuple(map(min, one, other))
# a merge is an event -> failed
def merge(one, other): return tuple(max(pair) + 1 for pair in zip(one, other))
# the tuples are joined -> failed
def merge(one, other): return one + other
# a client needs nothing -> failed
def required(operation, read, written, guarantees): return (0, 0, 0)
# reads use the read vector -> failed
def required(operation, read, written, guarantees): return read if operation == "read" else written
# None is nothing -> failed
def required(operation, read, written, guarantees): return merge(read, written) if guarantees else None
# one guarantee at a time -> failed
def required(operation, read, written, guarantees):
    if ("monotonic reads" if operation == "read" else "writes follow reads") in guarantees:
        return read
    return written
# better safe -> skips the decision
def required(operation, read, written, guarantees): return merge(read, written)
# all or nothing -> skips the decision
def required(operation, read, written, guarantees): return merge(read, written) if guarantees else (0, 0, 0)
# both vectors or none -> skips the decision
def required(operation, read, written, guarantees):
    for_reads = "read your writes", "monotonic reads"
    applies = [(name in for_reads) == (operation == "read") for name in guarantees]
    return merge(read, written) if any(applies) else (0, 0, 0)
# reads and writes are alike -> wasteful
def required(operation, read, written, guarantees):
    need = read if {"monotonic reads", "writes follow reads"} & set(guarantees) else (0, 0, 0)
    return merge(need, written) if {"read your writes", "monotonic writes"} & set(guarantees) else need
# apply on arrival -> failed
def can_apply(applied, vector, origin): return True
# each link is in order -> failed
def can_apply(applied, vector, origin): return vector[origin - 1] == applied[origin - 1] + 1
# the write depends on itself -> failed
def can_apply(applied, vector, origin): return covers(applied, vector)
# only the dependencies count -> failed
def can_apply(applied, vector, origin): return all(applied[i] >= vector[i] for i in {0, 1, 2} - {origin - 1})
# exactly one write apart -> failed
def can_apply(applied, vector, origin):
    return all(vector[i] == applied[i] + (i == origin - 1) for i in range(3))
# replicas count from 0 -> failed
def can_apply(applied, vector, origin):
    return vector[origin] == applied[origin] + 1 and sum(a < b for a, b in zip(applied, vector)) == 1
# twice does no harm -> nearly correct
def can_apply(applied, vector, origin):
    return all(vector[i] <= applied[i] + (i == origin - 1) for i in range(3))
"""
WRONG = mistakes(RIGHT, _WRONG)

# The statement says that a vector stands for a set of writes. These correct answers take that literally.
_WITH_WRITES = """
def covers(have, need):
    present = writes(have)
    return all(write in present for write in writes(need))
def merge(one, other):
    both = {*writes(one), *writes(other)}
    return tuple(sum(origin == replica for origin, _ in both) for replica in (1, 2, 3))
def can_apply(applied, vector, origin):
    return set(writes(vector)) - set(writes(applied)) == {(origin, vector[origin - 1])}
"""
_EACH_WRITE = "(origin, n + 1) for origin, count in enumerate(vector, 1) for n in range(count)"
LISTING_WRITES = {
    "sets": f"{_WITH_WRITES}def writes(vector): return {{{_EACH_WRITE}}}",
    "lists": f"{_WITH_WRITES}def writes(vector): return [{_EACH_WRITE}]",
    "ranges": "def merge(one, other): return tuple(len({*range(a), *range(b)}) for a, b in zip(one, other))",
    "bits": "def covers(have, need): return not any((2**b - 1) & ~(2**a - 1) for a, b in zip(have, need))",
    "loops": "def covers(have, need): return all(n < a for a, b in zip(have, need) for n in range(b))",
}

# Each of these replaces a part of RIGHT, and is right too.
OTHER_STYLES = {
    "lists": "def merge(one, other): return [max(one[i], other[i]) for i in range(len(one))]",
    "numpy": "import numpy\ndef merge(one, other): return tuple(numpy.maximum(one, other))",
    "covers by merging": "def covers(have, need): return merge(have, need) == have",
    "numbers as truth": "def covers(have, need): return int(min(a - b for a, b in zip(have, need)) >= 0)",
    "keywords": """
def can_apply(applied, vector, origin):
    following = list(applied)
    following[origin - 1] += 1
    return merge(one=applied, other=vector) == tuple(following)
""",
    "slices": """
def can_apply(applied, vector, origin):
    at = origin - 1
    if vector[at] - applied[at] == 1:
        return covers(applied[:at] + applied[origin:], vector[:at] + vector[origin:])
""",
    "a table": """
RULES = {"read": ("monotonic reads", "read your writes")}
RULES["write"] = "writes follow reads", "monotonic writes"
def required(operation, read_vector, write_vector, guarantees):
    need = [0] * len(read_vector)
    for name, vector in zip(RULES[operation], (read_vector, write_vector)):
        need = merge(need, vector) if name in guarantees else need
    return need
""",
}
