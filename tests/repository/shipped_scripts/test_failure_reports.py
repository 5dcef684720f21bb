"""These tests edit a script. A harmless edit must pass, and a wrong one's report must name the guarantee."""

import os
import shutil

import pytest

from tests.commands import ROOT, python, surroundings
from tests.repository.shipped_scripts.test_experiments import (
    CALL,
    ROLLBACK_IN_THE_FUNCTION,
    ROLLBACK_IN_THE_METHOD,
    STORE,
)

pytestmark = pytest.mark.slow

EASY, MEDIUM, HARD = "easy_eventual", "medium_primary_backup", "hard_quorum"
ANY_CHANGE_IS_OURS = """except ConnectionLoss:
                if self.zk.retry(self.zk.exists, CONFIG_PATH).version > stat.version:
                    return
                raise
            except BadVersionError:"""
FETCH = "payload_data, _ = self.zk"
PARSE = "self.global_app_config = parse_config(data)"
WATCH = 'self.zk.ChildrenWatch("/jobs"'
COMMIT = "return bool(transaction.commit() == [True])"
EXISTS = 'return bool(self.zk.exists(f"/nodes/worker-{i}"))'

# Each edit has its script, the old and the new text, a word in the test's name, and the report's words.
WRONG_EDITS = {
    "unconditional update": (EASY, ", version=stat.version", "", "concurrent", "must not be lost"),
    "any change is ours": (EASY, "except BadVersionError:", ANY_CHANGE_IS_OURS, "lost", "must not be lost"),
    "the watch ends": (EASY, PARSE, f"{PARSE}; return False", "follows", "must reach the last"),
    "early ACK": (MEDIUM, FETCH, f"self.send_ack(job_id); {FETCH}", "both_disks", "must be on both disks"),
    "outcome ignored": (MEDIUM, 'outcome == b"aborted"', "False", "late", "must be on neither disk"),
    "any event is an ACK": (
        MEDIUM,
        "while not reply_by",
        "if not reply_by",
        "no_ack",
        "without the backup's",
    ),
    "the listener only acknowledges": (
        MEDIUM,
        "backup.backup_replication_listener([job_id])",
        "backup.send_ack(job_id)",
        "listener",
        "must be on both disks",
    ),
    "a global counter": (
        MEDIUM,
        "job_id = str(uuid.uuid4())",
        'Primary.jobs = getattr(Primary, "jobs", 0) + 1; job_id = f"{Primary.jobs:010}"',
        "reuses",
        "must be on both disks",
    ),
    "old jobs ignored": (
        MEDIUM,
        WATCH,
        f'self.seen.update(self.zk.get_children("/jobs")); {WATCH}',
        "restarted",
        "A restarted backup must replicate",
    ),
    "a lost request counts": (
        MEDIUM,
        "with suppress(NodeExistsError):",
        "with suppress(ConnectionLoss): zk.create(path, data, makepath=True)\n    if False:",
        "request",
        "must be repeated",
    ),
    "no write-back": (
        HARD,
        "self.store_on_quorum(object_id, newest.version, newest.value)",
        "pass",
        "unfinished",
        "Once a read has returned a value",
    ),
    "unconditional store": (HARD, ", version=copy.znode_version", "", "newest", "must keep the newest"),
    "no request to the leader": (HARD, COMMIT, EXISTS, "catch_up", "A lagging server gave"),
    # Without a selection, the first failure must explain the rollback.
    "a rollback in the method": (HARD, STORE, ROLLBACK_IN_THE_METHOD, "", "must not be rolled back"),
    "a rollback in the function": (HARD, CALL, ROLLBACK_IN_THE_FUNCTION, "", "must not be rolled back"),
    "one id for all writes": (
        HARD,
        "uuid.uuid4().hex.encode()",
        'b"a"',
        "share",
        "never have the same version",
    ),
    "endless retry": (
        HARD,
        STORE,
        """while True:
            with suppress(OutcomeUnknown): self.store_on_quorum(object_id, version, payload_data); break""",
        "no_acknowledgement",
        "without a quorum must end",
    ),
}


def run_edited(name, old, new, tmp_path, *selection):
    code = (ROOT / f"demo_{name}.py").read_text(encoding="utf-8")
    assert code.count(old) == 1
    (tmp_path / f"demo_{name}.py").write_text(code.replace(old, new), encoding="utf-8")
    shutil.copy(ROOT / "tests" / "scripts" / f"test_{name}.py", tmp_path)
    plugin = ("-p", "no:k8s_zk_template", "-p", "lab.pytest_plugin.plugin")
    options = ("--zookeeper", "simulated", "-x", "--tb=line", *selection)
    variables = surroundings("PYTEST_ADDOPTS") | {"PYTHONPATH": os.fspath(ROOT)}
    return python("-m", "pytest", *plugin, *options, cwd=tmp_path, env=variables)


@pytest.mark.parametrize("edit", WRONG_EDITS)
def test_the_report_of_a_wrong_edit_names_the_broken_guarantee(edit, tmp_path):
    name, old, new, selection, guarantee = WRONG_EDITS[edit]

    process = run_edited(name, old, new, tmp_path, "-k", selection)

    assert (process.returncode, guarantee in process.stdout) == (1, True), process.stdout


def test_a_rollback_that_no_replica_accepts_is_not_accused_of_sharing_a_version(tmp_path):
    edit = f"""try: {STORE}
        except OutcomeUnknown:
            with suppress(*NO_REPLY): self.write_replica(object_id, 1, copies[0].version, copies[0].value)
            raise"""

    process = run_edited(HARD, STORE, edit, tmp_path, "-k", "share_a_version")

    assert process.returncode == 0, process.stdout


def test_a_report_does_not_look_for_a_value_that_a_rollback_has_removed(tmp_path):
    selection = ("--maxfail=2", "-k", "replies_are_lost or unfinished_write_stays")

    process = run_edited(HARD, STORE, ROLLBACK_IN_THE_METHOD, tmp_path, *selection)

    assert ("2 failed" in process.stdout, "replicas []" in process.stdout) == (True, False), process.stdout


def test_a_refused_write_may_return_false_as_in_the_notes(tmp_path):
    first_phase = "copies = self.read_copies(object_id, max(R, W))"
    edit = f"try: {first_phase}\n        except NoQuorum: return False"
    selection = ("-k", "without_a_quorum or exactly or as_dead or linearizable", "--zookeeper-seed=1")

    process = run_edited(HARD, first_phase, edit, tmp_path, *selection)

    assert process.returncode == 0, process.stdout


def test_the_script_may_use_the_fields_of_a_version(tmp_path):
    with_fields = "encode(Version(version.counter, version[1]), value)"

    process = run_edited(HARD, "encode(version, value)", with_fields, tmp_path, "--zookeeper-seed=1")

    assert process.returncode == 0, process.stdout


@pytest.mark.parametrize("request_to_the_leader", ['self.zk.sync("/")', "with transaction: pass"])
def test_a_read_may_reach_the_leader_in_another_way(request_to_the_leader, tmp_path):
    edit = f"{request_to_the_leader}\n        {EXISTS}"

    process = run_edited(HARD, COMMIT, edit, tmp_path, "-k", "catch_up")

    assert process.returncode == 0, process.stdout


@pytest.mark.parametrize("sizes", ["1, 1, 1", "10, 6, 5"])
def test_the_quorums_may_have_other_sizes(sizes, tmp_path):
    process = run_edited(HARD, "= 5, 3, 3", f"= {sizes}", tmp_path, "-k", "exactly_their_quorums")

    assert process.returncode == 0, process.stdout


def run_with_a_lock(error_handler, tmp_path, selection):
    """Run tests of the easy script, whose master holds a lock during its update."""
    first_line = "    def master_push_update(self, change: Config) -> None:\n"
    with_a_lock = f"""{first_line}        try:
            with self.zk.Lock("/config_lock"):
                self.update(change)
        except SessionExpiredError:
            {error_handler}

    def update(self, change):
"""
    return run_edited(EASY, first_line, with_a_lock, tmp_path, "-k", selection, "-rs")


def test_a_master_may_hold_a_lock(tmp_path):
    process = run_with_a_lock("raise", tmp_path, "any_step_of_a_master or request_is_lost")

    assert (process.returncode, "a master with a lock" in process.stdout) == (0, True), process.stdout


def test_a_master_with_a_lock_must_not_hide_a_lost_update(tmp_path):
    process = run_with_a_lock("return", tmp_path, "request_is_lost")

    assert (process.returncode, "must not be lost" in process.stdout) == (1, True), process.stdout
