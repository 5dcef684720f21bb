"""These tests check a worker's guests, the participants that it runs for a demo.

A real demo run sends the commands. The tests cover what each command does and how a guest stops.
"""

import json
import time
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
import pytest
from kazoo.exceptions import NoNodeError

from app.cluster.election import create_election_znodes
from app.concurrency import capture
from app.consistency.engine.disk import sha256
from app.consistency.eventual import INITIAL, publish
from app.demo.pod_client import ParticipatingPods
from app.demo.remote_participants import RemoteActor
from app.demo.worker_service import invitations, participation
from app.demo.worker_service.invitations import TourService
from app.demo.worker_service.messages import Request, RoleAssignment
from app.errors import BadSettingError, InDoubt, Malformed, NoBackup, Refused
from app.harness.run_root import RunRoot
from app.harness.unexpected_errors import UnexpectedErrors
from app.zookeeper import client as zk, paths
from tests.conftest import SESSION_S, STEADY_SESSION_S, eventually, listening, visit

STEP_S = 20.0
CONFIG = RoleAssignment(kind="config", session_timeout_s=SESSION_S, refresh_s=1)

pytestmark = [pytest.mark.servers("any"), pytest.mark.usefixtures("no_trouble")]


@dataclass
class HostWorker:
    """A worker's main session and its guests. Neither it nor a demo's own session uses a chroot."""

    hosts: str
    folder: Path
    name: str
    client: Any
    guests: TourService

    @contextmanager
    def run(self, *, prepared=True):
        """Yield a demo run that has invited this worker."""
        own = zk.connect(self.hosts, session_timeout_s=STEADY_SESSION_S, deadline_s=30)
        run = RunRoot(own, "test", (self.name,))
        run.open()
        client = zk.connect(self.hosts, chroot=run.chroot, session_timeout_s=STEADY_SESSION_S, deadline_s=30)
        if prepared:
            create_election_znodes(client, zk.Deadline(20))
        participating = ParticipatingPods(client, (self.name,))
        try:
            yield InvitingDemo(self, run, own, client, participating)
        finally:
            participating.close()
            run.close()
            zk.disconnect(client)
            zk.disconnect(own)

    def disks(self):
        """Return the names of the guests' disk folders."""
        return sorted(path.name for path in self.folder.glob("*"))


@dataclass
class InvitingDemo:
    """A demo run with its sessions and the pods that it has started."""

    worker: HostWorker
    run: RunRoot
    own: Any
    client: Any
    participating: ParticipatingPods
    pods: list[RemoteActor] = field(default_factory=list)

    @property
    def pod_client(self):
        return self.participating.pod_client(self.worker.name)

    def pod(self, part, heard=lambda entry, at_ns: None):
        """Wait for the worker to join, start this role on it, and return the pod."""
        self.participating.open()
        pod = RemoteActor(self.pod_client, self.worker.hosts, self.run.chroot, part, heard, lambda: None)
        pod.start()
        self.pods.append(pod)
        return pod

    def here(self):
        """Return whether the worker is registered as present in this run."""
        return (
            zk.wait(self.client.exists_async(paths.guest_report(self.worker.name)), zk.Deadline(STEP_S))
            is not None
        )


@pytest.fixture
def worker(ensemble, place, tmp_path):
    """Yield a worker that accepts invitations from demo runs."""
    name = f"inn-{place.chroot[-8:]}"
    with visit(ensemble.hosts) as client:
        guests = TourService(client, name, ensemble.hosts, tmp_path / "guests")
        guests.start()
        yield HostWorker(ensemble.hosts, tmp_path / "guests", name, client, guests)
        guests.stop()


@pytest.fixture
def demo(worker):
    """Yield a run that has invited the worker, and close its pods afterwards."""
    with worker.run() as demo:
        yield demo
        for pod in demo.pods:
            pod.close()


def test_invited_worker_hosts_a_config_replica_and_reports_in_order(worker, demo):
    seen = []
    publish(demo.client, INITIAL)
    pod = demo.pod(CONFIG, heard=lambda entry, at_ns: seen.append(entry.mzxid))
    for size in range(2, 60):
        last = publish(demo.client, {"chunk_size": size}).mzxid
    eventually(lambda: pod.roles[0].copy.mzxid == last, what="the copy has converged")
    eventually(lambda: seen and seen[-1] == last)
    assert seen == sorted(set(seen))
    assert pod.roles[0].copy.value == {"chunk_size": 59}
    pod.close()
    eventually(lambda: worker.disks() == [] and not worker.guests._runs, what="it has left")


def test_demo_fetches_the_log_entries_that_it_missed(worker, demo, monkeypatch):
    monkeypatch.setattr(participation, "_TAIL", 1)
    seen = []
    demo.pod(CONFIG, heard=lambda entry, at_ns: seen.append(entry.value["chunk_size"]))
    for size in range(1, 41):
        publish(demo.client, {"chunk_size": size})
    eventually(lambda: seen and seen[-1] == 40)
    (guest,) = worker.guests._runs.values()
    assert seen == [entry.value["chunk_size"] for entry in guest._role.log if entry.value]


def test_cut_ends_the_guests_session_but_not_the_workers(worker, demo):
    pod = demo.pod(RoleAssignment(kind="host", index=3, session_timeout_s=SESSION_S))
    served = paths.host(3)
    eventually(lambda: zk.get(demo.client, served, zk.Deadline(STEP_S)), what="it is served")
    main, second = zk.session_id(worker.client), pod.session
    assert main != second
    pod.cut()
    eventually(lambda: zk.get(demo.client, served, zk.Deadline(STEP_S)) is None, what="it is offline")
    assert zk.session_id(worker.client) == main
    assert worker.client.connected
    pod.heal()
    eventually(lambda: zk.get(demo.client, served, zk.Deadline(STEP_S)), what="it is served again")
    eventually(lambda: pod.session not in (None, second), what="with another session")
    assert zk.session_id(worker.client) == main


def test_crash_loses_memory_and_keeps_the_disk(worker, demo):
    pod = demo.pod(RoleAssignment(kind="member", session_timeout_s=SESSION_S))
    eventually(lambda: pod.roles[0].primary, what="it leads")
    primary = pod.roles[0].primary
    with pytest.raises(NoBackup, match="no backup is ready"):
        primary.submit("job-1", b"payload")
    assert primary.read("job-1") is None
    (folder,) = worker.folder.iterdir()
    digest = sha256(b"kept")
    (folder / f"job-2.{digest}").write_bytes(b"kept")
    pod.crash()
    assert pod.roles[0].primary is None
    with pytest.raises(InDoubt, match="has crashed, so"):
        primary.read("job-1")
    assert pod.roles[0].load("job-2", digest) == b"kept"
    pod.restart()
    eventually(lambda: pod.roles[0].primary, what="it leads again")
    assert pod.roles[0].primary is not primary
    assert pod.roles[0].load("job-2", digest) == b"kept"
    pod.close()
    eventually(lambda: worker.disks() == [], what="its disk is gone with the run")


def test_rejected_config_and_silence_are_reported_to_the_demo(demo):
    publish(demo.client, INITIAL)
    pod = demo.pod(CONFIG)
    zk.wait(demo.client.set_async(paths.CONFIG, b"import os"), zk.Deadline(STEP_S))
    eventually(lambda: pod.roles[0].rejected, what="the rejection is told")
    pod.cut()
    eventlet.sleep(1.2)
    assert pod.roles[0].silent_s > 1.0


@pytest.mark.slow
@pytest.mark.servers("real")
@pytest.mark.linux("/proc")
def test_a_guest_ends_when_the_runs_root_is_gone(worker):
    ports = new_port_counter()
    with worker.run() as demo:
        demo.pod(CONFIG)
        assert ports() > 0
    eventually(lambda: not worker.guests._runs and ports() == 0, what="no guest, no link")
    eventually(lambda: worker.disks() == [], what="no disk")


def test_a_guest_ends_when_its_run_has_had_no_owner_for_a_while(worker, monkeypatch, request):
    monkeypatch.setattr(participation, "OWNERLESS_S", 1.0)
    demo = request.getfixturevalue("demo")  # only now, because a new guest derives its timer from that limit
    demo.pod(RoleAssignment(kind="member", session_timeout_s=SESSION_S))
    assert worker.disks() == [demo.run.id]
    demo.run._heartbeat_thread.kill()  # the demo is dead
    zk.wait(demo.own.delete_async(demo.run.chroot + paths.OWNER), zk.Deadline(STEP_S))
    eventually(lambda: not worker.guests._runs and worker.disks() == [], what="it has left")
    eventually(lambda: not demo.here())


def test_guest_stays_if_the_owner_returns_in_time(worker, demo, monkeypatch):
    monkeypatch.setattr(participation, "OWNERLESS_S", 3600.0)
    pod = demo.pod(CONFIG)
    (guest,) = worker.guests._runs.values()
    owner = demo.run.chroot + paths.OWNER
    zk.wait(demo.own.delete_async(owner), zk.Deadline(STEP_S))
    eventually(lambda: guest._ownerless_at, what="the guest has noticed")
    demo.run._hold()
    eventually(lambda: guest._ownerless_at is None, what="and that the owner is back")
    assert list(worker.guests._runs.values()) == [guest]
    assert pod.connected


def test_run_without_an_invitation_leaves_no_watch_and_no_guest(worker):
    with visit(worker.hosts) as own, closing(RunRoot(own, "test")) as run:
        run.open()
        eventually(lambda: run.id in worker.guests._known, what="it was looked at")
        watched = [*worker.client._data_watchers, *worker.client._child_watchers]
        assert not [path for path in watched if run.id in path]
        assert not worker.guests._runs
    eventually(lambda: run.id not in worker.guests._known, what="it is forgotten")


def test_guest_over_the_limit_is_declined_with_a_reason(worker, monkeypatch):
    monkeypatch.setattr(invitations, "MAX_RUNS", 1)
    with worker.run() as first:
        first.participating.open()  # before the second run exists, which might be accepted instead
        with worker.run(prepared=False) as second:
            with pytest.raises(BadSettingError, match="takes part in 1 demos"):
                second.participating.open()
            assert len(worker.guests._runs) == 1


def test_malformed_requests_get_an_error_and_the_guest_keeps_working(worker, demo):
    pod = demo.pod(CONFIG)
    incarnation = demo.pod_client.report.incarnation if demo.pod_client.report else ""
    nonsense = (
        b"\xff",
        b"[]",
        b'{"incarnation":"x","do":"rm"}',
        Request(incarnation="another", do="silent").to_bytes(),
    )
    for number, data in enumerate(nonsense):
        path = paths.guest_request(worker.name, f"nonsense-{number}")
        zk.wait(demo.client.create_async(path, data), zk.Deadline(STEP_S))
        response = eventually(partial(response_or_none, demo.client, path))
        assert response["error"] in ("Malformed", "InDoubt")
    with pytest.raises(Malformed):
        Request.from_bytes(
            json.dumps({"incarnation": incarnation, "do": "load", "digest": "../../etc"}).encode()
        )
    with pytest.raises(Refused, match="has no disk"):
        demo.pod_client.ask("load", job_id="job", digest="0" * 64)
    eventually(lambda: pod.roles[0].silent_s < 5)


def test_request_to_a_silent_pod_is_in_doubt(worker, demo):
    pod = demo.pod(CONFIG)
    (guest,) = worker.guests._runs.values()
    guest._serving.stop()
    guest._reporting.stop()
    with pytest.raises(InDoubt, match="did not reply"):
        demo.pod_client.ask("silent", 1.0)
    began = time.monotonic()
    waiting = eventlet.spawn(capture, lambda: demo.pod_client.ask("silent", 200.0))
    eventlet.sleep(0.3)
    with suppress(NoNodeError):
        zk.wait(demo.client.delete_async(paths.guest_report(worker.name)), zk.Deadline(STEP_S))
    eventually(lambda: demo.pod_client.report is None, what="it is gone")
    with pytest.raises(InDoubt):
        pod.cut()
    assert isinstance(waiting.wait()[1], InDoubt)
    assert time.monotonic() - began < 150  # a waiting request also fails early


def test_restarted_worker_deletes_the_disks_of_finished_runs(worker):
    (worker.folder / "easy-of-old").mkdir(parents=True)
    (worker.folder / "easy-of-old" / "copy").write_bytes(b"left")
    other = TourService(worker.client, worker.name, worker.hosts, worker.folder)
    other.start()
    try:
        eventually(lambda: worker.disks() == [], what="it is swept")
    finally:
        other.stop()


@pytest.mark.linux("/proc")
def test_stopping_a_worker_stops_its_guests(worker, demo):
    ports = new_port_counter()
    pod = demo.pod(CONFIG)
    worker.guests.stop()
    assert ports() == 0
    eventually(lambda: demo.pod_client.report is None, what="the demo hears of it")
    with pytest.raises(InDoubt):
        pod.roles[0].silent_s  # noqa: B018 (asks)


def response_or_none(client, path):
    """Return the response to the request at this path, or None if there is none yet."""
    found = zk.get(client, path, zk.Deadline(STEP_S))
    return json.loads(found[0]) if found and found[1].version > 0 else None


def new_port_counter():
    """Return a function that counts the listening ports opened since this call."""
    before = listening()
    return lambda: len(listening() - before)


def test_the_demo_learns_of_an_unexpected_exception_in_the_worker(worker, demo):
    demo.pod(CONFIG)
    (guest,) = worker.guests._runs.values()
    errors = UnexpectedErrors()
    with errors.watching():
        guest._errors.add(KeyError("size"))  # a real one would reach the demo directly, in this one process
        assert eventually(lambda: errors.first) == f"KeyError: 'size' in {worker.name}"
