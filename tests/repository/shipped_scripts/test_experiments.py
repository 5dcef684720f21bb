"""These tests edit a script as a student would, and check that the story shows the effect."""

import itertools
import os
import re
import threading
from types import ModuleType, SimpleNamespace

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

import demo_medium_primary_backup as medium
from tests.commands import ROOT

EASY, MEDIUM, HARD = "demo_easy_eventual.py", "demo_medium_primary_backup.py", "demo_hard_quorum.py"
ACK = "self.send_ack(job_id)"
FETCH = "payload_data, _ = self.zk"
PARSE = "self.global_app_config = parse_config(data)"
NEWEST = "newest = max(copies, key=lambda copy: copy.version)"
STORE = "self.store_on_quorum(object_id, version, payload_data)"
CALL = "return quorum.quorum_write(payload_data, object_id)"
# The exercise that the notes leave open. The edit replaces STORE or CALL, which it gets as `write`.
ROLLBACK = """old = {client}.read_copies(object_id, R)[0]
        try:
            {write}
        except OutcomeUnknown:
            for i in filter({client}.is_alive, range(1, N + 1)):
                {client}.zk.set(f"/objects/{{object_id}}/replica_{{i}}", encode(old.version, old.value))
            {ending}"""
ROLLBACK_IN_THE_METHOD = ROLLBACK.format(client="self", write=STORE, ending="return False")
ROLLBACK_IN_THE_FUNCTION = ROLLBACK.format(client="quorum", write=CALL, ending="raise")
UNDONE = "VERDICT violated: a reader could have seen pink before it was undone"
WRITE_BACK = "self.store_on_quorum(object_id, newest.version, newest.value)"

pytestmark = pytest.mark.zookeeper(seeds=1, limit_s=600, simulated=True)


@pytest.fixture
def run(zookeeper, capsys):
    """Return a function that runs a script with one replacement, and returns its exit status and output."""

    def run_edited(file, old, new, **names):
        code = (ROOT / file).read_text(encoding="utf-8")
        if old not in code:
            stop = pytest.fail if os.environ.get("CI") else pytest.skip  # a student may edit the scripts
            stop(f"{file} has been edited already, and lacks {old}")
        script = ModuleType("edited")
        exec(compile(code.replace(old, new), file, "exec"), vars(script))
        vars(script).update(names)
        return script.run_script("edited"), capsys.readouterr().out

    return run_edited


EXPERIMENTS = {
    "another chunk size": (EASY, "= 2048", "= 4096", 0, r'1, 2, 3, 4, 5 have \{"chunk_size": 4096\}'),
    "print in the watch": (
        EASY,
        PARSE,
        f"{PARSE}; print(stat.version)",
        0,
        "(0\n){6}",
    ),
    "unconditional set": (EASY, ", version=stat.version", "", 1, 'VERDICT violated: .*{"mappers": 8}'),
    "a wrong version": (
        EASY,
        "version=stat.version",
        "version=99",
        4,
        "VERDICT in doubt: .* refused 20 times",
    ),
    "the watch ends": (EASY, PARSE, f"{PARSE}; return False", 4, "worker 1 still has"),
    "no ACK": (MEDIUM, ACK, "pass", 4, "no ACK within"),
    "slow backup": (
        MEDIUM,
        FETCH,
        f"time.sleep(2 * ACK_TIMEOUT_S); {FETCH}",
        4,
        r'"aborted" after \d\.\d+ s',
    ),
    "slightly slow backup": (MEDIUM, FETCH, f"time.sleep(1); {FETCH}", 0, r'"success" after 1\.\d+ s'),
    "short timeout": (MEDIUM, "ACK_TIMEOUT_S = 1.5", "ACK_TIMEOUT_S = 0.01", 4, "no ACK within 0.01 s"),
    "early ACK": (MEDIUM, FETCH, f"{ACK}; {FETCH}", 1, "VERDICT violated: the backup sent an ACK before"),
    "outcome ignored": (MEDIUM, 'outcome == b"aborted"', "False", 1, "VERDICT violated: b'order-3'"),
    "print in the read": (HARD, WRITE_BACK, f"print('mine'); {WRITE_BACK}", 0, "(?s)(mine.*){4}"),
    "print in step 5": (
        HARD,
        STORE,
        f"print('mine', payload_data); {STORE}",
        0,
        r"(?s)\n5\. .*mine b'lime1'.*mine b'lime5'",
    ),
    "the listener only acknowledges": (
        MEDIUM,
        "return client.backup_replication_listener(children)",
        "for job in children: create_once(client.zk, f'/jobs/{job}/backup_ack', b'')\n        return None",
        1,
        "VERDICT violated: b'order-1' was called a success",
    ),
    "the write only returns True": (HARD, CALL, "return True", 1, "VERDICT violated: red was committed"),
    "no write-back": (HARD, WRITE_BACK, "pass", 1, "VERDICT violated: .* blue, although pink"),
    "znode versions": (
        HARD,
        "copy: copy.version",
        "copy: copy.znode_version",
        1,
        "VERDICT.* gold, although blue",
    ),
    "a write returns False": (
        HARD,
        "        return True",
        "        return False",
        4,
        "doubt: quorum_write returned False",
    ),
    "a refusal returns False": (
        HARD,
        "return quorum.quorum_write(payload_data, object_id)",
        "with suppress(NoQuorum): return quorum.quorum_write(payload_data, object_id)\n    return False",
        0,
        "write black: refused.*\n.*quorum_write returned False",
    ),
    "a rollback in the method": (HARD, STORE, ROLLBACK_IN_THE_METHOD, 1, UNDONE),
    "a rollback in the function": (HARD, CALL, ROLLBACK_IN_THE_FUNCTION, 1, UNDONE),
    "a rollback after a read": (
        HARD,
        STORE,
        f"self.quorum_read(object_id); {ROLLBACK_IN_THE_METHOD}",
        1,
        UNDONE,
    ),
    "a rollback that creates the znodes again": (
        HARD,
        STORE,
        ROLLBACK_IN_THE_METHOD.replace(
            "self.zk.set(", 'self.zk.delete(f"/objects/{object_id}/replica_{i}"); self.zk.create('
        ),
        1,
        UNDONE,
    ),
    "a write that avoids the deaths": (
        HARD,
        "lambda i: self.write_replica(",
        "lambda i: QuorumClient.write_replica(self, ",
        4,
        "VERDICT in doubt: no replica has died",
    ),
    "a counter of updates": (
        EASY,
        "| change\n            try",
        '| change | {"revision": stat.version}\n            try',
        0,
        "VERDICT held",
    ),
    "other names of the files": (
        MEDIUM,
        "self.disk / job_id",
        'self.disk / f"job-{job_id}"',
        0,
        "VERDICT held",
    ),
    "a failure without a rollback returns False": (
        HARD,
        STORE,
        f"try: {STORE}\n        except OutcomeUnknown: return False",
        1,
        "VERDICT violated: the refused write of pink changed a replica",
    ),
    "a master with a lock": (
        EASY,
        "    return master.master_push_update(",
        '    with master.zk.Lock("/lock"): return master.master_push_update(',
        0,
        r"(?s)\A(?!.*refused)",
    ),
    "a conflict returns False": (
        EASY,
        'report(change, f"read version {stat.version}, and its set was refused")',
        "return False",
        0,
        "reports a failure",
    ),
    "the master undoes its update": (
        EASY,
        "| change\n            try",
        '| change | {"chunk_size": 1024}\n            try',
        1,
        'VERDICT violated: .*"chunk_size": 2048',
    ),
    "the function pushes another size": (
        EASY,
        '{"chunk_size": NEW_CHUNK_SIZE}',
        '{"chunk_size": 512}',
        0,
        r'(?s)\A(?!.*(to|:) 2048).*"chunk_size": 512',
    ),
    "a tuple": (EASY, '{"reducers": 3}', '{"shape": (2, 3)}', 0, "VERDICT held"),
    "one attempt": (EASY, "MAX_ATTEMPTS = 20", "MAX_ATTEMPTS = 1", 0, "reports a failure"),
    "no signal of an update": (EASY, "watch_has_run.set()", "pass", 0, "VERDICT held"),
    "one more write": (
        MEDIUM,
        'write_and_check(primary, backup, b"order-3"',
        'primary.master_synchronous_write(b"mine"); write_and_check(primary, backup, b"order-3"',
        0,
        "(?s)reconnects.*reconnects.*deletes its copy.*Copies in the end: none",
    ),
    "no overlap": (
        HARD,
        "= 5, 3, 3",
        "= 5, 2, 2",
        1,
        "NAIVE in doubt: no replica of the naive read had blue",
    ),
    "one disk": (MEDIUM, 'disks / "backup"', 'disks / "primary"', 1, "not on both disks"),
    "drafts stay": (MEDIUM, "draft.replace(file)", "file.write_bytes(data)", 1, "VERDICT.*order-3"),
    "a read without a quorum": (HARD, 'story.write(b"black", ', "story.read(", 0, "read fails"),
    "an unfinished write returns twice": (
        HARD,
        'story.write(b"black", alive=first[:-1])',
        'story.write(b"white", last); client.quorum_read = lambda _: b"pink"; story.read(first)',
        1,
        "pink, although white",
    ),
    "the cost of W=4": (HARD, "= 5, 3, 3", "= 5, 4, 2", 0, "2 of 5 replicas die.\n.*refused"),
    "the last reply": (HARD, NEWEST, "newest = copies[-1]", 1, "VERDICT violated: a read returned"),
    "the middle reply": (HARD, NEWEST, "newest = copies[1]", 1, "VERDICT violated: a read returned"),
    "the middle counter": (
        HARD,
        "max(copy.version for copy in copies)",
        "copies[1].version",
        1,
        "was committed",
    ),
    "one ACK too few": (HARD, ", W, OutcomeUnknown", ", W - 1, OutcomeUnknown", 1, "pink was committed with"),
    "one ACK": (HARD, ", W, OutcomeUnknown", ", 1, OutcomeUnknown", 1, "pink was committed with"),
    "dead replicas reply": (HARD, "if not self.is_alive(i):", "if False:", 1, "pink was committed with"),
    "a text in the quorum story": (HARD, 'b"green"', '"green"', 0, "read returns green "),
    "a text in the backup's story": (MEDIUM, 'b"order-1"', '"order-1"', 0, "VERDICT held"),
    "a read returns text": (HARD, "return newest.value", "return newest.value.decode()", 0, "returns green "),
    "a write without dying=": (
        HARD,
        "ABOUT_THE_NOTES = ",
        "def quorum_write(x, name, *, client=None): return client.quorum_write(x, name)\nABOUT_THE_NOTES = ",
        0,
        "write pink: in doubt",
    ),
    "an array as bytes": (HARD, 'b"green"', '__import__("numpy").eye(9).tobytes()', 0, r"read returns \\x00"),
}


@pytest.mark.parametrize("experiment", EXPERIMENTS)
def test_an_edit_has_the_expected_effect(run, experiment):
    *edit, expected_status, pattern = EXPERIMENTS[experiment]

    status, output = run(*edit)

    assert re.search(pattern, output), output
    assert status == expected_status


SAVE = "self.save(self.disk / job_id, payload_data)\n            "
# The edits that the scripts suggest after "Try:", with the beginning of their verdicts.
SUGGESTIONS = {
    "chunk size": (EASY, "= 2048", "= 4096", "held"),
    "unconditional set": (EASY, ", version=stat.version", "", "violated: the completed update"),
    "the watch ends": (
        EASY,
        PARSE,
        f"{PARSE}; return False",
        "in doubt: after 10 s, worker 1",
    ),
    "no ACK": (MEDIUM, ACK, "", "in doubt: even in step 1"),
    "early ACK": (MEDIUM, SAVE, f"{ACK}; {SAVE}", "violated: the backup sent an ACK before"),
    "slow backup": (MEDIUM, FETCH, f"time.sleep(3); {FETCH}", "in doubt: even in step 1"),
    "no time for an ACK": (MEDIUM, "_S = 1.5", "_S = 0", "in doubt: even in step 1"),
    "W=4": (HARD, "= 5, 3, 3", "= 5, 4, 2", "held"),
    "no overlap": (HARD, "= 5, 3, 3", "= 5, 2, 2", "violated: a read returned red"),
    "no write-back": (HARD, WRITE_BACK, "", "violated: a read returned blue"),
}


@pytest.mark.parametrize("delay_s", [0, 0.08, 0.25])
@pytest.mark.parametrize("suggestion", SUGGESTIONS)
def test_a_suggested_edit_has_one_verdict_at_any_speed(zookeeper, run, monkeypatch, suggestion, delay_s):
    *edit, verdict = SUGGESTIONS[suggestion]
    start = KazooClient.start

    def start_slowly(zk, *arguments, **options):
        start(zk, *arguments, **options)
        zookeeper.slow(zk, delay_s)

    monkeypatch.setattr(KazooClient, "start", start_slowly)

    _, output = run(*edit)

    assert f"VERDICT {verdict}" in output


@pytest.mark.parametrize(
    ("experiment", "last_step"),
    [("the master undoes its update", "3."), ("early ACK", "2."), ("no write-back", "4.")],
)
@pytest.mark.parametrize("error", [TimeoutError, ConnectionLoss])
def test_a_later_error_does_not_replace_a_violation(run, experiment, last_step, error):
    def step(title):
        if title.startswith(last_step):
            raise error

    *edit, _, pattern = EXPERIMENTS[experiment]

    status, output = run(*edit, step=step)

    assert (status, "the story stopped early" in output) == (1, True), output
    assert re.search(pattern, output), output


def lines_of(run, file):
    status, output = run(file, "", "")
    assert status == 0, output
    return output.splitlines()


@pytest.mark.parametrize("file", [EASY, MEDIUM, HARD])
def test_a_run_fits_a_projector(run, file):
    lines = lines_of(run, file)

    assert [line for line in lines if len(line) > 80] == []
    assert len(lines) <= 40


@pytest.mark.zookeeper(seeds=10)
def test_the_roles_print_the_ack_in_the_order_of_its_messages(run):
    expected = (
        r"Primary.*awaits the ACK.*Backup.*saved.*Backup.*sends the ACK.*Primary.*sees the ACK.*answers"
    )

    first_step = "\n".join(lines_of(run, MEDIUM)).split("\n\n")[1]

    assert re.search(expected, first_step, re.S), first_step


@pytest.mark.zookeeper(seeds=15)
def test_the_two_masters_of_step_5_overlap_so_that_a_set_is_refused(run):
    fifth_step = "\n".join(lines_of(run, EASY)).split("\n\n")[5]

    assert fifth_step.count("its set was refused") == 1


def test_each_watch_prints_the_update_when_its_worker_is_connected(run):
    steps = "\n".join(lines_of(run, EASY)).split("\n\n")

    fired = [sorted(re.findall(r"Worker (\d). The DataWatch fires .*2048", step)) for step in steps[2:4]]
    assert fired == [["1", "2", "3", "4"], ["5"]]


def test_a_read_shows_what_it_found_before_it_writes_back(run):
    rows = [" ".join(line.split()) for line in lines_of(run, HARD) if line.startswith("   read ")]

    assert rows[:2] == [
        "read finds red #1 red #1 green #2 (green #2) (green #2)",
        "read returns green green #2* green #2* green #2 (green #2) (green #2)",
    ]


def test_the_naive_read_is_stale_on_the_replicas_that_the_notes_read(run):
    lines = lines_of(run, HARD)

    (row,) = (" ".join(line.split()) for line in lines if "naive read finds" in line)
    assert row == "naive read finds gold v4 gold v4 blue v3 (blue v5) (blue v3)"
    assert re.fullmatch("NAIVE violated, as expected: .* gold, although blue is newer", lines[-2])


def test_invalid_data_in_the_znode_is_reported_by_the_workers_and_ends_the_story(run):
    disconnect = "workers[-1].zk.stop()"

    status, output = run(
        EASY, disconnect, f"zk.set(CONFIG_PATH, b\"{{'a': 9}}\"); __import__('time').sleep(1); {disconnect}"
    )

    assert output.count("[Worker] ignores the update") == 6  # five workers, and global_app_config
    assert (status, "must hold JSON" in output.splitlines()[-1]) == (4, True)


@pytest.mark.parametrize("file", [EASY, MEDIUM, HARD])
def test_a_pause_may_be_longer_than_every_time_limit(run, file, monkeypatch):
    pauses = []

    def wait_for_enter():
        pauses.append(threading.Event().wait(100))
        return "\n"

    monkeypatch.setenv("DEMO_PAUSE", "1")
    monkeypatch.setattr("sys.stdin", SimpleNamespace(readline=wait_for_enter))

    lines = lines_of(run, file)

    assert len(pauses) == len([line for line in lines if re.match(r"\d\. ", line)]) >= 3


def test_a_debugger_may_stop_in_a_write(run):
    stop = "if payload_data == b'green': __import__('threading').Event().wait(70)"

    status, output = run(HARD, CALL, f"{stop}\n        {CALL}")

    assert status == 0, output


@pytest.mark.parametrize(("payload", "remedy"), [("eye(2)", "np.save"), ("eye(512).tobytes()", "split")])
def test_an_unsuitable_payload_is_refused_with_a_remedy(run, payload, remedy):
    with pytest.raises((TypeError, ValueError), match=remedy):
        run(HARD, 'b"green"', f'__import__("numpy").{payload}')


@pytest.mark.parametrize("n", [3, *(pytest.param(n, marks=pytest.mark.slow) for n in (4, 5))])
def test_exactly_the_overlapping_quorums_hold(run, n):
    for w, r in itertools.product(range(1, n + 1), repeat=2):
        if n == 5 and r + w not in (n, n + 1):  # the smaller sizes have the clear cases
            continue
        status, output = run(HARD, "= 5, 3, 3", f"= {n}, {w}, {r}")

        assert (status == 0) == (r + w > n), output
        if w >= r and r + w <= n:
            assert "VERDICT violated: a read returned" in output


@pytest.mark.parametrize("keep", [False, True])
@pytest.mark.parametrize(
    ("file", "path"),
    [(EASY, "config/mapreduce_params"), (MEDIUM, "jobs"), (HARD, "objects/histogram_matrix/replica_5")],
)
def test_the_courses_znodes_stay_below_the_printed_root_on_request(zookeeper, run, file, path, keep):
    _, output = run(file, "KEEP_ZNODES = False", f"KEEP_ZNODES = {keep}")

    root = re.search(r"/demos/[\w-]+", output)[0]
    assert bool(zookeeper.client().exists(f"{root}/{path}" if keep else root)) == keep


@pytest.mark.zookeeper(seeds=15)
@pytest.mark.parametrize("file", [EASY, MEDIUM, HARD])
def test_lost_connections_never_cause_a_violation(zookeeper, run, file):
    with zookeeper.random_faults():
        status, output = run(file, "", "")

    assert status in (0, 3, 4), output


@pytest.mark.parametrize(("suffix", "is_early"), [("", False), (".bak", False), (".draft", True)])
def test_an_ack_needs_a_finished_copy_with_any_suffix(zookeeper, tmp_path, suffix, is_early):
    class OwnNames(medium.ObservedBackup):
        def replicate(self, job_id):
            (self.disk / f"{job_id}{suffix}").write_bytes(b"order")
            self.send_ack(job_id)
            self.follow_outcome(job_id)

    primary = medium.Primary(zookeeper.client(), tmp_path / "primary")
    backup = OwnNames(zookeeper.client(), tmp_path, violations=[])

    status = medium.write_and_check(primary, backup, b"order", backup_is_late=False)

    early = ["the backup sent an ACK before it had saved the payload"]
    assert (status, backup.violations[:1]) == ("success", early if is_early else [])


@pytest.mark.parametrize("file", [EASY, MEDIUM, HARD])
def test_a_story_without_a_server_ends_in_doubt(zookeeper, run, file, monkeypatch):
    def cut_all_sessions():
        if len(pauses) == 1:
            for client in zookeeper.clients:
                zookeeper.cut(client)
        pauses.append(None)
        return "\n"

    pauses = []
    monkeypatch.setenv("DEMO_PAUSE", "1")
    monkeypatch.setattr("sys.stdin", SimpleNamespace(readline=cut_all_sessions))

    status, output = run(file, "", "")

    assert status == 4, output


def test_a_master_that_loses_its_connection_prints_no_traceback(run, monkeypatch):
    tracebacks = []
    monkeypatch.setattr("traceback.print_exception", lambda *error: tracebacks.append(error))

    status, _ = run(EASY, "expected.update(change)", "raise ConnectionLoss")

    assert (status, tracebacks) == (4, [])
