"""These tests check that a reconciler keeps running: it logs an error once and recreates deleted roots."""

import logging

import pytest
from kazoo.exceptions import NoNodeError

from app.cluster.role_changes import Member
from app.consistency.engine.disk import Disk
from app.errors import Malformed, PayloadUnavailable
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler, active_errors_of
from app.zookeeper.root_znodes import children
from tests.conftest import eventually

pytestmark = pytest.mark.servers("any")

SAID = "app.zookeeper.reconcile"


@pytest.mark.parametrize("error", [ValueError("unforeseen"), RecursionError(), Malformed("no record")])
def test_reconciler_error_is_logged_once_and_shown_until_it_clears(place, caplog, error):
    client, looks, sound = place.client(), [0], [False]

    def look():
        looks[0] += 1
        if not sound[0]:
            raise error

    follower = Reconciler(client, "something", look, recheck_s=0.05)
    with caplog.at_level(logging.INFO, SAID):
        place.started(follower)
        eventually(lambda: looks[0] >= 3)
        assert active_errors_of(client).summary == [f"something: {str(error) or type(error).__name__}"]
        assert [record.levelname for record in caplog.records].count("ERROR") == 1
        sound[0] = True
        follower.wake()
        eventually(lambda: active_errors_of(client).summary == [])
    sound[0] = False
    follower.wake()
    eventually(lambda: active_errors_of(client).summary)
    follower.stop()
    assert active_errors_of(client).summary == [], "who stops is in no trouble any more"


def test_deleted_root_is_recreated_and_watched_again(place):
    client, other, seen = place.client(), place.client(), list[list[str]]()

    def look():
        seen.append(children(client, paths.HOSTS, zk.Deadline(zk.STEP_S), follower.wake))

    follower = place.started(Reconciler(client, "hosts", look))
    eventually(lambda: seen == [[]])
    zk.wait(other.delete_async(paths.HOSTS), zk.Deadline(20))
    eventually(lambda: zk.wait(other.exists_async(paths.HOSTS), zk.Deadline(20)))
    zk.wait(other.create_async(paths.host(1), b""), zk.Deadline(20))
    eventually(lambda: seen[-1] == ["1"])


def test_root_of_a_finished_run_is_not_recreated(place, client):
    """Otherwise the removal of the run would never finish."""
    session = zk.session(place.hosts, chroot=f"{place.chroot}/gone", session_timeout_s=10, deadline_s=30)
    with session as gone, pytest.raises(NoNodeError):
        children(gone, paths.JOBS, zk.Deadline(20))
    assert not zk.wait(client.exists_async("/gone"), zk.Deadline(20))


class _UnavailablePayloadDisk(Disk):
    """A disk for which the data behind every payload is unavailable."""

    def save(self, job_id, payload):
        raise PayloadUnavailable(f"{job_id} is nowhere")


def test_unavailable_payload_does_not_keep_a_backup_from_being_ready(place, tmp_path):
    """A forged record has no payload behind it, and stays undecided under the current primary."""
    own = place.client()
    first = place.started(Member(place.client(), "a", Disk(tmp_path / "a")))
    eventually(lambda: first.primary)
    zk.wait(place.client().create_async(paths.job("forged"), b"a manifest"), zk.Deadline(20))
    second = place.started(Member(own, "b", _UnavailablePayloadDisk(tmp_path / "b")))

    eventually(lambda: second.backup)
    zk.wait(place.client().create_async(paths.job("another"), b"a manifest"), zk.Deadline(20))
    eventually(lambda: [line for line in active_errors_of(own).summary if "cannot save a payload" in line])
