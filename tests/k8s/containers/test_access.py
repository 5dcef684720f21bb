"""These tests check that a client without ``ZK_AUTH`` can read only top-level names and change nothing."""

from contextlib import suppress

import pytest
from kazoo.exceptions import NoAuthError, NoNodeError
from kazoo.security import OPEN_ACL_UNSAFE

from app.zookeeper import paths
from tests.app.worker.conftest import as_file, noise
from tests.conftest import until, visit

pytestmark = [
    pytest.mark.slow,
    pytest.mark.docker,
    pytest.mark.linux("reaching containers by their own addresses"),
    pytest.mark.timeout(300, func_only=True),
]


def test_wrong_credentials_cannot_read_or_change_znodes(classroom, monkeypatch):
    classroom.result(classroom.stored(as_file(noise(300, 400))))

    def all_znodes():
        found = sorted({*paths.TOP_LEVEL, *classroom.znodes(*paths.TOP_LEVEL)})
        return len(found) > 2 * len(paths.TOP_LEVEL) and found

    # On a busy machine, a worker's session and its znodes can be missing for a moment.
    ours = until(all_znodes, lambda: classroom.znodes(*paths.TOP_LEVEL))
    monkeypatch.setenv("ZK_AUTH", "app:guessed")

    kept_out = set()
    with visit(classroom.hosts) as stranger:
        for path in ours:
            with suppress(NoNodeError):  # a job's znode may have been cleaned up
                for attempt in attempts(stranger, path):
                    with pytest.raises(NoAuthError):
                        attempt()
                kept_out.add(path)
        for path in paths.RESERVED:
            with pytest.raises(NoAuthError):
                stranger.create(f"{path.rstrip('/')}/mine")
    assert len(kept_out) > len(paths.TOP_LEVEL)
    assert kept_out.issuperset(paths.TOP_LEVEL)


def attempts(stranger, path):
    """Return one function for each operation on a znode."""
    return [
        lambda: stranger.get(path),
        lambda: stranger.get_children(path),
        lambda: stranger.set(path, b"mine"),
        lambda: stranger.set_acls(path, OPEN_ACL_UNSAFE),
        lambda: stranger.create(f"{path}/mine"),
        lambda: stranger.delete(path),
    ]


@pytest.mark.parametrize("program", ["demo_easy_eventual.py", "-m app.demo easy"], ids=["script", "tour"])
def test_demo_without_credentials_names_the_missing_variable(program, classroom):
    command = ["env", "-u", "ZK_AUTH", "python3", *program.split()]
    status, output = classroom.workers[0].run(*command)

    assert status == 3, output
    assert "ZK_AUTH" in output
    assert len(output.splitlines()) == 1
