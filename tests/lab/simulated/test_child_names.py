"""These tests check the versions of a znode's children against frozensets, and their memory."""

import copy
import random
import tracemalloc

import pytest
from kazoo.protocol.serialization import Create
from kazoo.security import OPEN_ACL_UNSAFE

from lab.simulated import znode_tree
from lab.simulated.child_names import with_name, without_name


@pytest.mark.parametrize("seed", range(3))
def test_every_version_acts_as_the_frozenset_of_its_names(seed):
    choose = random.Random(seed)
    versions = [(frozenset(), frozenset())]
    for _ in range(600):
        names, expected = choose.choice(versions[-2:])  # a failed transaction leaves a branch behind
        name = str(choose.randrange(90))
        change = without_name if name in expected else with_name
        versions.append((change(names, name), expected ^ {name}))

    uses = (sorted, len, hash, copy.deepcopy, lambda own: (own, "7" in own, own | {"x"}, own.union("y")))
    for names, expected in versions:
        assert [use(names) for use in uses] == [use(expected) for use in uses]


def peak_bytes(children):
    """Return the memory of a log in which one session creates ephemeral znodes, and then expires."""
    nodes = znode_tree.empty()
    at = znode_tree.TransactionContext(1, 1, 1)
    paths = [f"/{number:05}" for number in range(children)]
    log = []
    tracemalloc.start()
    try:
        for path in paths:
            log.append(znode_tree.perform(nodes, Create(path, b"", OPEN_ACL_UNSAFE, 1), at)[1])
            znode_tree.apply(nodes, log[-1])
        log.append(znode_tree.expire(nodes, paths, at))
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def test_ten_times_the_children_need_at_most_ten_times_the_memory():
    assert peak_bytes(2000) <= 10 * peak_bytes(200)
