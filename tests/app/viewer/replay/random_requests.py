"""A test that sends random requests, saves what the server holds after each, and fails to get a replay."""

import json
import random
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest
from kazoo.exceptions import BadVersionError, NoChildrenForEphemeralsError, NodeExistsError, NotEmptyError

NAMES = ["a", "a-1", "a b", "a1", "a01", "é"]
VALUES = ["", "red", "3 a red", '{"a": 1}', "<b>ü</b>", "long" * 60]


def content(zk, parent=""):
    found = {}
    for name in zk.get_children(parent or "/"):
        path = f"{parent}/{name}"
        data, stat = zk.get(path)
        found[path] = [data.decode(), stat.version, bool(stat.ephemeralOwner)]
        found |= content(zk, path)
    return found


def write(choose, paths, create, set_data, delete):
    value = choose.choice(VALUES).encode()
    if not paths or choose.random() < 0.45:
        path = f"{choose.choice(['', *paths])}/{choose.choice(NAMES)}"
        create(path, value, ephemeral=choose.random() < 0.3, sequence=choose.random() < 0.2)
    elif choose.random() < 0.6:
        set_data(choose.choice(paths), value, version=choose.choice([-1, -1, 0]))
    else:
        delete(choose.choice(paths))


@pytest.mark.parametrize("seed", range(3))
def test_random_requests(zookeeper, seed):
    choose = random.Random(seed)
    observer = zookeeper.client("observer")
    zk = zookeeper.client()
    zookeeper.slow(zk, 0.01)
    zookeeper.heal(zk)  # the fixture sends a sync of its own
    contents = []
    for _ in range(40):
        paths = sorted(contents[-1]) if contents else []
        if choose.random() < 0.1:
            zk.stop()
            zk = zookeeper.client()
            observer.sync("/")
            content(observer)  # on real servers, only a reply can reveal the end of an ephemeral znode
        elif choose.random() < 0.3:
            with zk.transaction() as transaction:
                for _ in range(choose.randint(2, 4)):
                    write(choose, paths, transaction.create, transaction.set_data, transaction.delete)
        elif choose.random() < 0.15:  # kazoo sends the create from a callback, and no line of the test does
            zookeeper.run(partial(zk.ensure_path, f"/{choose.choice(NAMES)}-parent"))
        else:
            with suppress(BadVersionError, NoChildrenForEphemeralsError, NodeExistsError, NotEmptyError):
                write(choose, paths, zk.create, zk.set, zk.delete)
        observer.exists("/mark")  # the step to compare, at which the replay cannot yet know the next reads
        observer.sync("/")
        contents.append(content(observer))
    Path(f"{seed}.json").write_text(json.dumps(contents), encoding="utf-8")
    assert not contents, "The end."
