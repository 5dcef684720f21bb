"""These tests check when a worker tests its own disk, reports it as failing, and gives up its role."""

import errno
import json
from types import SimpleNamespace
from unittest.mock import Mock

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss

from app.cluster import disk_monitor
from app.cluster.disk_monitor import DiskMonitor, healthy_workers
from app.consistency.engine.fencing import Epoch
from app.zookeeper import paths
from app.zookeeper.reconcile import active_errors_of
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

PAIR = Epoch(2, "a", "a~x~0000000000", "b", "b~x~0000000001")
FULL = OSError(errno.ENOSPC, "No space left on device")
SEVERAL_TESTS_S = 20


class Worker:
    """The worker "b", which is the backup. The workers "a" and "c" are healthy."""

    def __init__(self, client):
        self.client = client
        self.probe = Mock()
        self.member = SimpleNamespace(leadership=None, backup=SimpleNamespace(epoch=PAIR), resign=Mock())
        self.monitor = DiskMonitor(client, "b", self.probe, lambda: self.member)
        for name in "ac":
            client.create(paths.node(name), b"{}", ephemeral=True)

    @property
    def status(self):
        return {"trouble": active_errors_of(self.client).summary}

    @property
    def is_healthy(self):
        """Whether other workers would regard this worker's disk as healthy."""
        return healthy_workers({"b": self.status}) == {"b"}

    def break_disk(self):
        self.probe.side_effect = FULL
        self.monitor.write_failed(FULL)

    def fail_writes(self, count, error=FULL):
        """Report failed writes, and leave time after each one for a test of the disk."""
        for _ in range(count):
            self.monitor.write_failed(error)
            eventlet.sleep(SEVERAL_TESTS_S)


@pytest.fixture
def worker(client):
    worker = Worker(client)
    yield worker
    worker.monitor.stop()


@pytest.mark.parametrize("role", ["leadership", "backup"])
def test_the_disk_is_tested_once_in_each_epoch_with_a_role(worker, role):
    worker.member.backup = None
    for epoch in (PAIR, PAIR, None, PAIR, Epoch(3)):
        setattr(worker.member, role, epoch and SimpleNamespace(epoch=epoch))
        worker.monitor.role_changed()
    assert worker.probe.call_count == 2


def test_a_worker_whose_disk_keeps_failing_tells_the_other_workers(worker):
    worker.break_disk()
    eventually(lambda: not worker.is_healthy)


def test_a_worker_that_gets_a_role_with_a_failing_disk_resigns_without_any_upload(worker):
    worker.probe.side_effect = FULL
    worker.monitor.role_changed()
    eventually(lambda: worker.member.resign.called)
    worker.member.resign.assert_called_with(PAIR, FULL)


def test_only_failed_writes_in_a_row_count(worker):
    worker.fail_writes(2)
    worker.monitor.write_succeeded()
    worker.fail_writes(2)
    assert not worker.member.resign.called


@pytest.mark.parametrize("name", ["EMFILE", "ENFILE", "EAGAIN", "ENOMEM"])
def test_an_overloaded_process_does_not_blame_its_disk(worker, name):
    worker.fail_writes(3, OSError(getattr(errno, name), "injected"))
    assert not worker.member.resign.called


def test_a_nearly_full_disk_that_passes_each_test_still_makes_the_worker_resign(worker):
    worker.fail_writes(3)
    assert worker.member.resign.called


def test_writes_that_fail_just_before_a_passed_test_still_make_the_worker_resign(worker):
    worker.monitor.write_failed(FULL)
    eventlet.sleep(0.1)  # the monitor now waits for its first test
    worker.monitor.write_failed(FULL)
    worker.fail_writes(1)
    assert worker.member.resign.called


def test_a_repaired_disk_counts_as_healthy_again(worker):
    worker.break_disk()
    eventually(lambda: not worker.is_healthy)
    worker.probe.side_effect = None
    eventually(lambda: worker.is_healthy)


def test_the_failures_before_a_repair_no_longer_count(worker):
    worker.fail_writes(3)
    worker.member.resign.reset_mock()
    worker.fail_writes(1)
    assert not worker.member.resign.called


def test_a_worker_keeps_its_role_until_a_healthy_worker_is_waiting(worker):
    worker.break_disk()
    worker.client.delete(paths.node("c"))
    eventually(lambda: not worker.is_healthy)
    worker.client.create(paths.node("c"), json.dumps(worker.status).encode(), ephemeral=True)
    eventlet.sleep(SEVERAL_TESTS_S)
    assert not worker.member.resign.called

    worker.client.set(paths.node("c"), b"{}")

    eventually(lambda: worker.member.resign.called)


def test_a_lost_connection_only_delays_the_resignation(worker, monkeypatch):
    statuses = Mock(side_effect=ConnectionLoss, return_value={"a": {}, "c": {}})
    monkeypatch.setattr(disk_monitor, "worker_statuses", statuses)
    worker.break_disk()
    eventually(lambda: statuses.called)
    statuses.side_effect = None
    eventually(lambda: worker.member.resign.called)


def test_a_stopped_monitor_tests_the_disk_no_more(worker):
    worker.break_disk()
    eventually(lambda: worker.probe.called)
    worker.monitor.stop()
    worker.probe.reset_mock()
    worker.fail_writes(1)
    assert not worker.probe.called
