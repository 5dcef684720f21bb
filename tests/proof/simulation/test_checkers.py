"""These tests give the simulation's checkers hand-made znodes, disks and responses with known defects."""

import os
from types import SimpleNamespace

import pytest

from app.checker.history import Recorder
from app.checker.verdict import Verdict
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import KEEP_LAST, Ack, Digest, Outcome
from app.mapreduce.records import EndedJob, Manifest, Result
from app.zookeeper import paths
from proof.audit import is_intact
from proof.simulation.workloads import pair_workload, primary_backup_checker as pair_audit
from proof.simulation.workloads.eventual_checker import ConfigLog, ConfigWrite, RequestedWrites, check_updates
from proof.simulation.workloads.worker_checker import WorkerLogChecker, check_responses, leftovers
from tests.proof.simulation import worker_scenarios
from tests.proof.simulation.playing import scenes

OUTCOME = Outcome.of("committed", Epoch(1, "worker-1", "seat"), Digest.of(b"payload"))


@pytest.fixture
def store(tmp_path):
    """Provide the znodes and files of two finished jobs, each with a record, a history entry and a result."""
    (tmp_path / "shared" / "results").mkdir(parents=True)
    nodes = {path: SimpleNamespace(children=set()) for path in (*paths.ROOTS, paths.history_page(0))}
    nodes[paths.HISTORY].children.add("00000000")
    for number, job_id in enumerate(("ant", "bee")):
        add_finished_job(nodes, job_id, number)
        add_history_entry(nodes, job_id, number)
        (tmp_path / "shared" / "results" / f"{job_id}.txt").write_text(job_id)
    store = SimpleNamespace(nodes=nodes, root=tmp_path)
    store.left = lambda: {what for what, names in leftovers(store, tmp_path, 0).items() if names}
    return store


def add_finished_job(nodes, job_id, number):
    """Add the record of a finished job to `nodes`."""
    manifest = Manifest(job="seals", name=job_id, size=1, sha256="0" * 64)
    result = Result(state="done", job="seals", name=job_id, file=f"{job_id}.txt")
    record = EndedJob(outcome=OUTCOME, number=number, started=1.0, manifest=manifest, result=result)
    nodes[paths.ENDED].children.add(job_id)
    nodes[paths.ended(job_id)] = SimpleNamespace(children=set(), data=record.to_bytes())


def add_history_entry(nodes, job_id, number):
    """Add a job's entry to the history in `nodes`."""
    nodes[paths.history_page(0)].children.add(paths.history(0, number, job_id).rpartition("/")[2])


LISTED, NAMED = (
    "finished jobs that are not listed once under a unique number",
    "result files that no job refers to",
)


def test_finished_jobs_leave_nothing_and_an_undecided_job_is_reported(store):
    (copies := store.root / "worker-1" / "copies").mkdir(parents=True)
    (copies / "dog.0").write_text("its primary died before it published it")
    assert store.left() == set()
    store.nodes[paths.JOBS].children.add("cat")
    assert store.left() == {"undecided transactions"}


def test_ack_of_an_unpublished_payload_and_early_deletion_are_violations():
    ensemble = SimpleNamespace(listeners=[], nodes={paths.JOBS: SimpleNamespace(children=range(KEEP_LAST))})
    stage = SimpleNamespace(ensemble=ensemble, moments=None)
    log = pair_audit.PrimaryBackupLogChecker(stage, SimpleNamespace(names=["node-1"], had=lambda *_: True))
    notify_change(log, paths.job("a"), b"payload")
    notify_change(log, paths.backup_ack("a"), ack_of(b"payload"))
    notify_change(log, paths.outcome("old"), None)
    assert log.complaints == []

    ensemble.nodes[paths.JOBS].children = range(KEEP_LAST - 1)
    notify_change(log, paths.backup_ack("a"), ack_of(b""))
    notify_change(log, paths.outcome("older"), None)
    found = [complaint.promise for complaint in log.complaints]
    assert found == ["the backup acknowledges the published payload", "the last thousand records are kept"]


def ack_of(payload):
    return Ack.by("node-1", Epoch(1, "node-2", "seat"), Digest.of(payload)).to_bytes()


def notify_change(log, path, data):
    """Notify the log of a change to the znode at `path`."""
    node = None if data is None else SimpleNamespace(data=data)
    log._heard(SimpleNamespace(changes=[SimpleNamespace(path=path, kind="created", node=node)]))


def test_value_that_no_successor_returns_is_recorded_as_missing(monkeypatch):
    monkeypatch.setattr(pair_audit, "_HEALTHY_TIMEOUT_S", 0.0)
    monkeypatch.setattr(pair_audit, "_TRIES", 0)
    for name in ("_is_kept", "_blank"):
        monkeypatch.setattr(pair_audit.FinalAudit, name, lambda *_: True)
    life, stage = SimpleNamespace(end=list, member=None), SimpleNamespace(recorder=Recorder())
    members = SimpleNamespace(pair=lambda: (1, 2), names=["node-1"], lives=[life, life])
    log, ledger = SimpleNamespace(close=list), SimpleNamespace(values=["a"])
    pair_audit.FinalAudit(stage, members, ledger, log, None).lose_the_primary()
    assert [(operation.process, operation.value) for operation in stage.recorder.history().operations] == [
        ("successor", None)
    ]


def test_response_with_a_wrong_or_unknown_job_id_is_a_violation():
    judge = WorkerLogChecker(SimpleNamespace(nodes={}, listeners=[]), [], [])
    judge.manifests["1"] = Manifest(job="seals", name="ant", size=1, sha256="0" * 64)
    user = SimpleNamespace(name="ant", job="seals", ids=["2"], ending="stored", found="right")
    judge.answered("2")
    found = [*judge.violations, *check_responses([user], judge)]
    assert [violation.promise for violation in found] == [
        "an acknowledged payload is on two disks",
        "an idempotency key identifies one job",
    ]


@pytest.mark.parametrize(
    ("after", "is_lost"),
    [
        (b'{"y": 3}', True),
        (b'{"x": 1, "y": 3}', True),
        (b'{"x": 2, "y": 9}', False),
        (b'{"x": 4, "y": 3}', False),
    ],
    ids=["removed", "overwritten", "never requested", "two changes"],
)
def test_a_wrong_configuration_write_names_the_update_that_it_loses(after, is_lost):
    asked = RequestedWrites(dict.fromkeys([("x", 1), ("x", 2), ("y", 3), ("x", 4)], "unknown"))
    (found,) = check_updates(ConfigLog([ConfigWrite(0, 1, b'{"x": 2}', after)]), asked)
    assert ("x=2 was lost" in found.sentence) == is_lost


def test_configuration_write_makes_one_change_and_restores_no_old_value():
    first, second = b'{"x": 1}', b'{"x": 2}'
    writes = [
        ConfigWrite(0, 1, b"{}", first),
        ConfigWrite(0, 2, first, second),
        ConfigWrite(1, 3, second, first),
    ]
    log, asked = ConfigLog(writes, 1), RequestedWrites({("x", 1): 1, ("x", 2): 2})
    assert [found.sentence[-8:] for found in check_updates(log, asked)] == ["y zxid 3"]
    log.gone = {(("x", 1), 1), (("x", 2), 2)}  # ZooKeeper lost both, so the first may come again
    assert not [*check_updates(log, asked)]
    assert ConfigWrite(0, 1, first, b'{"x": 2, "y": null}').change is None
    assert ConfigWrite(0, 1, first, b'{"x": 1.0, "y": 2}').change is None


def test_finished_job_must_be_listed_once_with_a_unique_number(store):
    add_history_entry(store.nodes, "bee", 2)
    assert store.left() == {LISTED}
    store.nodes[paths.history_page(0)].children.clear()
    assert store.left() == {LISTED}
    for job_id in ("ant", "bee"):
        add_finished_job(store.nodes, job_id, 7)
        add_history_entry(store.nodes, job_id, 7)
    assert store.left() == {LISTED}


def test_old_result_file_without_a_job_is_a_leftover(store):
    other = store.root / "shared" / "results" / "bee.1.txt"
    other.write_text("of an attempt that came to nothing")
    os.utime(other, ns=(0, 0))
    assert store.left() == {NAMED}
    os.utime(other)  # a deposed master may have just written it; it is removed once it is old
    assert store.left() == set()


def test_copy_is_verified_by_content_and_not_by_size(tmp_path):
    copy = tmp_path / f"ant.{Digest.of(b'payload').sha256}"
    assert not is_intact(copy)
    copy.write_bytes(b"payload")
    assert is_intact(copy)
    copy.write_bytes(b"daypole")
    assert not is_intact(copy)


def test_cluster_or_pair_that_does_not_recover_is_a_violation():
    scenario = "a_worker_that_never_comes_back"
    assert len(scenes(worker_scenarios, scenario)[scenario]) == 1
    audit = SimpleNamespace(verdicts=lambda: [("a check", Verdict("held", "it passed"))])
    verdicts = pair_workload._verdicts(audit, healthy=False)
    assert [verdict.outcome for _, verdict in verdicts] == ["held", "violated"]
