"""These tests check how `lab up` derives the leader from /epoch and watches it on a real server."""

from types import SimpleNamespace

import pytest
from kazoo.client import KazooClient

from app.consistency.engine.fencing import NO_EPOCH, Epoch
from app.zookeeper import paths
from lab.real_servers.backends import start_ensemble
from lab.up import MasterWatcher
from tests.conftest import until

FIRST = Epoch(1, "worker-1", "worker-1~a~01", "worker-2", "worker-2~b~02")
AGAIN = Epoch(2, "worker-1", "worker-1~c~03", "worker-2", "worker-2~b~02")
OTHER = AGAIN.led_by("worker-2", "worker-2~b~02")
PODS = ("worker-1", "worker-2")


class RecordingMasterWatcher(MasterWatcher):
    """A master watcher that is given epochs by hand. ``told`` records the leaders that it reports."""

    connected = True

    def __init__(self):
        self.told = []
        super().__init__("nowhere:1", self.told.append)

    def hear(self, epoch):
        data = epoch if isinstance(epoch, bytes) else epoch.to_bytes()
        self._seen(data, SimpleNamespace(version=9))  # an epoch's number is at most the count of changes


def test_malformed_epoch_is_ignored():
    followed = RecordingMasterWatcher()
    for epoch in (NO_EPOCH, FIRST, b"nonsense", OTHER):
        followed.hear(epoch)
    assert followed.told == [None, "worker-1", "worker-2"]


@pytest.mark.parametrize("data", [b"", None])
def test_an_epoch_without_data_is_malformed_like_an_empty_one(data, caplog):
    followed = RecordingMasterWatcher()
    followed.hear(FIRST)
    followed._seen(data, SimpleNamespace(version=9))
    assert followed.told == ["worker-1"]
    assert "not a valid epoch" in caplog.text


def test_a_missing_epoch_means_that_there_is_no_leader():
    followed = RecordingMasterWatcher()
    followed.hear(FIRST)
    followed._seen(None, None)
    assert followed.told == ["worker-1", None]


def test_dead_leader_is_cleared_until_it_leads_a_new_epoch():
    followed = RecordingMasterWatcher()
    followed.hear(FIRST)
    followed.mark_exited("worker-2")  # not the leader, so nothing changes
    followed.mark_exited("worker-1")
    assert followed.told == ["worker-1", None]
    followed.hear(FIRST.backed_up_by(None, None))
    followed.hear(AGAIN)
    assert followed.told == ["worker-1", None, None, "worker-1"]


def test_leadership_is_settled_when_primary_and_backup_are_alive(expected):
    followed, seats = RecordingMasterWatcher(), set()
    followed.seats = lambda: seats
    problems = [followed.election_problem(PODS)]
    followed.hear(FIRST.led_by("worker-1", "worker-1~a~01"))
    problems.append(followed.election_problem(PODS))
    followed.hear(FIRST)
    problems.append(followed.election_problem(PODS))  # a stale epoch
    seats |= {FIRST.primary_seat, FIRST.backup_seat}
    assert followed.election_problem(PODS) is None
    problems.append(followed.election_problem(("pod-7",)))
    expected("lab/election_problems.txt", "\n".join(problems) + "\n")


@pytest.mark.slow
def test_watch_survives_a_server_restart_and_a_stopped_client(monkeypatch):
    monkeypatch.setattr("lab.up.RENEW_AFTER_S", 0.3)
    ensemble, leaders = start_ensemble(1), []
    client = KazooClient(ensemble.hosts, timeout=4.0)
    client.start(timeout=60)

    def heard(name):
        followed.poll()
        return leaders[-1:] == [name]

    try:
        client.create(paths.EPOCH, NO_EPOCH.to_bytes())
        for _ in range(AGAIN.number + 1):
            client.set(paths.EPOCH, NO_EPOCH.to_bytes())
        with MasterWatcher(ensemble.hosts, leaders.append) as followed:
            until(lambda: heard(None), lambda: leaders)
            ensemble.servers[0].kill()
            until(lambda: not followed.connected, lambda: leaders)
            ensemble.heal_all()
            client.retry(client.set, paths.EPOCH, FIRST.to_bytes())
            until(lambda: heard("worker-1"), lambda: leaders)
            followed._client.stop()
            client.retry(client.set, paths.EPOCH, OTHER.to_bytes())
            until(lambda: heard("worker-2"), lambda: leaders)
    finally:
        client.stop()
        client.close()
        ensemble.close()
