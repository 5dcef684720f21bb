"""These tests check which znodes the clean-up of a run removes, and that a protected one stops no run."""

import pytest
from kazoo.security import make_digest_acl

from app.harness import run_root
from app.harness.run_root import RunRoot
from app.zookeeper import client as zk, paths

pytestmark = pytest.mark.servers("any")

LOGIN = ("student", "example")


@pytest.fixture
def protect(place):
    """Yield a function that creates a znode, with optional children, that only another login can access."""
    owner, created = place.client(), []
    owner.add_auth("digest", ":".join(LOGIN))

    def create(path, *children):
        created.append(owner.create(path, acl=[make_digest_acl(*LOGIN, all=True)], makepath=False))
        for name in children:
            owner.create(f"{path}/{name}")

    yield create
    for path in created:
        run_root.remove_tree(owner, path, zk.Deadline(20))


def opened(place):
    run = RunRoot(place.client(), "test")
    run.open()
    return run


def test_a_protected_znode_without_children_is_removed(place, protect):
    run = opened(place)
    protect(f"{run.chroot}/own")
    run.close()
    (client := place.client()).sync("/")
    assert client.get_children(paths.DEMOS) == []


def test_a_root_that_cannot_be_removed_causes_only_warnings(place, protect, monkeypatch, caplog):
    first = opened(place)
    protect(f"{first.chroot}/own", "child")
    first.close()
    monkeypatch.setattr(run_root, "ORPHANED_AFTER_S", -1)
    opened(place).close()
    warnings = [record.getMessage() for record in caplog.records if record.levelname == "WARNING"]
    assert sum(f"{first.chroot}/own" in warning for warning in warnings) == 2


@pytest.mark.parametrize(
    ("name", "data", "stays"),
    [
        ("easy-deadbeef", b"", True),
        ("cache-0123abcd", b"", True),
        ("hard-0123abcd", b"root of a run, or so I thought", True),
        ("hard-0123abcd", b"root of a run", False),
        ("any name", b"root of a run", False),
    ],
)
def test_a_run_removes_only_the_marked_roots_of_killed_runs(place, monkeypatch, name, data, stays):
    monkeypatch.setattr(run_root, "ORPHANED_AFTER_S", -1)
    client, root = place.client(), f"{paths.DEMOS}/{name}"
    client.ensure_path(f"{root}/child")
    client.set(root, data)

    opened(place).close()

    client.sync("/")
    assert bool(client.exists(f"{root}/child")) == stays


@pytest.mark.parametrize("cast", [(), ("worker-1",)])
def test_a_run_marks_its_root(place, cast):
    client = place.client()
    run = RunRoot(client, "test", cast)
    run.open()
    data, _ = client.get(run.chroot)
    run.close()
    assert data == b"root of a run"
