"""These tests check the effects of another login's znode on the ZooKeeper that we deploy.

That version checks the access list for ``exists``. The simulated servers and Debian 12's do not, so these
tests always use a container.
"""

import time
from contextlib import closing
from unittest.mock import Mock

import pytest
from kazoo.exceptions import NoAuthError
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from app.cluster.election import owned_seats
from app.consistency.engine.transactions import is_used, unfinished_ids
from app.demo.worker_service.invitations import TourService
from app.errors import Unreadable
from app.mapreduce.master.recovery import _list_jobs
from app.mapreduce.task_worker import TaskWorkers
from app.zookeeper import client as zk, paths
from app.zookeeper.root_znodes import create_missing
from lab.console import print_to_stderr
from lab.real_servers import docker_backend
from tests.app.cluster import test_election
from tests.conftest import Ensemble
from tests.lab.conftest import need

pytestmark = [pytest.mark.slow, pytest.mark.docker, pytest.mark.servers("real")]


@pytest.fixture(scope="module")
def ensemble():
    need("docker")
    with closing(docker_backend.start(1, print_to_stderr, time.sleep)) as started:
        yield Ensemble(started.hosts, None, "container")


@pytest.fixture
def protect(place):
    """Yield a function that creates a znode if it is missing, and restricts it to another login."""
    owner, protected = place.client(), []
    owner.add_auth("digest", "another:secret")

    def restrict(path):
        owner.ensure_path(path)
        owner.set_acls(path, [make_digest_acl("another", "secret", all=True)])
        protected.append(path)

    yield restrict
    for path in protected:
        owner.set_acls(path, OPEN_ACL_UNSAFE)


def test_the_server_refuses_exists_only_for_a_znode_that_exists(client, protect):
    protect("/theirs")
    assert client.exists("/theirs/missing") is None
    with pytest.raises(NoAuthError):
        client.exists("/theirs")


def test_zk_auth_protects_root_znodes_created_without_a_login(place, monkeypatch, caplog):
    test_election.test_zk_auth_protects_root_znodes_created_without_a_login(place, monkeypatch, caplog)


def test_ensure_continues_after_a_protected_znode(client, protect):
    protect("/theirs")
    zk.ensure(client, ("/theirs", "/ours"), zk.Deadline(20))
    assert client.exists("/ours")


def test_ensure_names_zk_auth_if_it_may_not_create_a_znode(client, protect):
    protect("/theirs")
    with pytest.raises(Unreadable, match="ZK_AUTH"):
        zk.ensure(client, ("/theirs/missing",), zk.Deadline(20))


def test_a_missing_root_is_created_beside_a_protected_one(client, protect):
    protect("/theirs")
    create_missing(client, ("/theirs", "/ours"))
    assert client.exists("/ours")


def test_a_protected_seat_is_reported_because_its_owner_is_unknown(client, protect):
    """If this seat counted as owned, it would depose a healthy master without any message."""
    seat = "student~abc~0000000000"
    protect(paths.seat(seat))
    with pytest.raises(Unreadable, match="ZK_AUTH"):
        owned_seats(client, (seat,), zk.Deadline(20))


def test_a_new_master_finds_the_other_jobs_beside_a_protected_one(client, protect):
    protect(paths.job("theirs"))
    client.create(paths.job("ours"))
    assert _list_jobs(client) == (["theirs", "ours"], [])


def test_a_job_with_a_protected_result_is_finished(client, protect):
    protect(paths.result("theirs"))
    assert is_used(client, "theirs", zk.Deadline(20))
    assert unfinished_ids(client) == []


def test_a_protected_plan_keeps_no_worker_from_another_job(client, protect):
    for path in (paths.board("theirs"), paths.board("ours"), paths.plan("ours")):
        client.ensure_path(path)
    protect(paths.plan("theirs"))
    workers = TaskWorkers(client, Mock(), Mock(), Mock())
    workers._reconcile()
    assert "ours" in workers.active_jobs


def test_a_protected_invitation_keeps_no_worker_from_another_tour(client, protect, place, tmp_path):
    protect(paths.run("theirs") + paths.cast("worker"))
    client.ensure_path(paths.run("ours") + paths.cast("worker"))
    guests = TourService(client, "worker", place.hosts, tmp_path)
    guests._accept = Mock()
    guests._reconcile()
    guests._accept.assert_any_call("ours")
