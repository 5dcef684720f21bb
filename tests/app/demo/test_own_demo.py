"""These tests check that a demo of one's own has every operation checked, whatever it gives to the stage."""

import json
import shlex
from functools import partial
from itertools import count, permutations, product

import pytest

from app.checker.demo_checks import judge_registers
from app.checker.history import Recorder
from app.checker.json_lines import read_history
from app.exit_statuses import HELD, IN_DOUBT, USAGE, VIOLATED
from app.harness.operation_recording import RunHistory
from tests.app.demo.playing import assert_one_line
from tests.commands import python

DEMO = """
import threading, time
from kazoo.exceptions import BadVersionError, ZookeeperError
from app.zookeeper import client as zk
from app.checker.demo_checks import judge_registers
from app.demo.demo_run import Demo, exit_process, run_demo

def opening(stage):
    stage.client.create("/note")
    stage.early_key = stage.key("note")
    return stage

def act(stage):
    stage.story.act("A case")
    key, client = stage.key("note"), stage.client
    def write(key, value):
        stage.write("ada", key, value, lambda: client.set("/note", b""))
    def read(key, value):
        assert stage.read("bob", key, lambda: client.get("/note") and value) is value
    def fail(*steps):
        try:
            stage.write("ada", key, 2, lambda: [step() for step in steps])
        except (ZookeeperError, zk.TransactionFailed):
            return
        raise AssertionError("the write has succeeded")
    def bad_set():
        client.set("/note", b"2", version=9)
    def bad_commit():
        change = client.transaction()
        change.create("/a")
        change.check("/note", 9)
        zk.commit(change, zk.Deadline(2))
    def unlogged_refusal():
        raise BadVersionError
    {body}

def play(stage, protocol):
    stage.perform(act, stage)

exit_process(run_demo(Demo("case", "case", "", "linearizable", opening, play, judge_registers), None))
"""


@pytest.fixture
def run(simulate, tmp_path):
    """Return a function that runs a demo whose only act is the given line of code."""

    def run_act(body, *options, protocol="full"):
        (script := tmp_path / "demo").write_text(DEMO.format(body=body), encoding="utf-8")
        played = simulate(str(script), "--protocol", protocol, *options)
        assert "Traceback" not in played.stderr, str(played)
        return played

    return run_act


@pytest.mark.parametrize(
    ("body", "status"),
    [
        ("write(key, 'one'); write(key, 'two'); read('note', 'one')", VIOLATED),
        ("write('note', 'one'); read('note', 'one')", HELD),
        ("write(key, b'one'); write(key, b'two'); read(key, b'one')", VIOLATED),
        ("client.set('/note', b'one')", IN_DOUBT),
        ("write(key, 'one'); stage.recorder.observe('bob', 'note', 'stale')", IN_DOUBT),
    ],
)
def test_the_verdict_covers_every_operation(body, status, run):
    played = run(body)
    assert played.status == status, str(played)


@pytest.mark.parametrize(("version", "seen", "status"), [(9, 1, HELD), (9, 2, VIOLATED), (-1, 2, HELD)])
def test_a_transaction_that_was_rolled_back_is_a_refused_write(version, seen, status, run):
    commit = f"change = client.transaction(); change.create('/a'); change.check('/note', {version})"
    played = run(f"write(key, 1); {commit}; stage.write('ada', key, 2, change.commit); read(key, {seen})")
    assert played.status == status, str(played)


@pytest.mark.parametrize(
    ("failure", "status"),
    [
        ("fail(bad_set)", VIOLATED),
        ("fail(bad_commit)", VIOLATED),
        ("fail(lambda: client.get('/note'), lambda: client.create('/note'))", VIOLATED),
        ("fail(lambda: client.get('/none'))", VIOLATED),
        ("fail(lambda: client.delete_async('/none').wait(), bad_set)", VIOLATED),
        ("stage.run_all(lambda: fail(bad_set), lambda: write('other', 1))", VIOLATED),
        ("fail(lambda: client.set('/note', b'2'), bad_set)", IN_DOUBT),
        ("fail(lambda: stage.run_all(lambda: client.set('/note', b'2')), bad_set)", IN_DOUBT),
        ("fail(unlogged_refusal)", IN_DOUBT),
        ("fail(lambda: client.set_async('/note', b'2'), unlogged_refusal)", HELD),  # no reply yet
    ],
)
def test_a_read_of_a_value_that_zookeeper_refused_is_judged_by_the_requests(failure, status, run):
    played = run(f"write(key, 1); {failure}; read(key, 2)")
    assert played.status == status, str(played)
    assert ("ada's write of 2 took effect before it raised" in played.verdict) == (status == IN_DOUBT)


@pytest.mark.parametrize("failure", ["fail(bad_set)", "fail(lambda: client.create('/a'), bad_set)"])
def test_a_refused_value_that_nobody_reads_leaves_no_doubt(failure, run):
    assert run(f"write(key, 1); {failure}; read(key, 1)").held()


@pytest.mark.parametrize(
    ("body", "status"),
    [
        ("write(key, b'a'); write(key, 'a'); read(key, b'a')", IN_DOUBT),
        ("write(key, '[1]'); write(key, [1]); read(key, '[1]')", IN_DOUBT),
        ("write(key, 5); write(key, '5'); read(key, b'5')", IN_DOUBT),
        ("write(key, '5'); write(key, 5); read(key, b'5')", IN_DOUBT),
        ("write(key, b'5'); write(key, 5); read(key, b'5')", IN_DOUBT),
        ("write(key, '5'); write(key, 6); read(key, b'5')", VIOLATED),
        ("write(key, b'a'); write(key, 'a'); write(key, 'b'); read(key, 'a')", VIOLATED),
        ("write(key, b'a'); read(key, 'a'); write(key, 'a'); write(key, 'b'); read(key, 'b')", HELD),
        ("write(key, b'a'); write('other', 'a'); read(key, 'a')", HELD),
        ("write(key, b'a'); write(key, bytearray(b'a')); read(key, 'a')", HELD),
        ("write(key, 5); write(key, '5'); read(key, '5')", HELD),
        ("write(key, 5); write(key, '05'); read(key, b'05')", HELD),
    ],
)
def test_a_read_that_fits_two_different_written_values_is_in_doubt(body, status, run):
    played = run(body)
    assert (played.status, "both written" in played.verdict) == (status, status == IN_DOUBT), str(played)


def run_in_a_new_process(body, folder):
    """Run a demo through the real entry point, which the fixture ``simulate`` bypasses."""
    (script := folder / "demo").write_text(DEMO.format(body=body), encoding="utf-8")
    return python("-m", "lab.simulated", "5", str(script), "--protocol", "full", timeout=60)


@pytest.mark.slow
def test_time_sleep_gets_one_warning(tmp_path):
    process = run_in_a_new_process("write(key, 1); time.sleep(1); time.sleep(1); read(key, 1)", tmp_path)
    assert process.returncode == HELD
    assert_one_line(process.stderr, "stage.rest")


@pytest.mark.slow
@pytest.mark.parametrize("call", ["stage.session()", "write(key, 2)", "time.sleep(1)"])
def test_a_thread_that_uses_the_simulation_is_refused_in_one_line(call, tmp_path):
    body = f"other = threading.Thread(target=lambda: {call}); other.start(); other.join()"
    process = run_in_a_new_process(body, tmp_path)
    assert process.returncode == USAGE, process.stderr
    assert_one_line(process.stderr, "stage.run_all")


def verdict_after(writes, seen):
    """Return the outcome for a history with these writes, followed by one read that returns ``seen``."""
    records = RunHistory(Recorder(clock=count().__next__))
    for value in writes:
        records.write("ada", "note", value, lambda: None)
    records.read("bob", "note", lambda: seen)
    return judge_registers(records.history("full")).outcome


DATA = [0, 5, -5, 1.5, 2**70, 2**70 + 1, [], ["é", 1], {"b": 1, "a": [2]}]


@pytest.mark.parametrize("options", [{}, {"separators": (",", ":")}, {"indent": 1, "ensure_ascii": False}])
def test_data_and_its_json_are_one_value_and_a_stale_read_of_it_is_caught(options):
    for old, new in permutations(DATA, 2):
        old_json, new_json = (json.dumps(value, **options).encode() for value in (old, new))
        assert verdict_after([old, new], new_json) == verdict_after([old_json, new_json], new) == "held"
        assert verdict_after([old, new], old_json) == verdict_after([old_json, new_json], old) == "violated"


@pytest.mark.parametrize(
    ("writes", "seen", "outcome"),
    [
        ([1], 1.0, "held"),
        ([[b"a"], [b"b"]], [b"b"], "held"),
        ([], b"", "held"),
        (["a", ""], b"", "held"),
        (["a"], b"", "violated"),
        (["1.10"], "1.1", "violated"),
        ([1, "1"], 1, "violated"),
    ],
)
def test_a_read_is_matched_only_with_an_equal_value(writes, seen, outcome):
    assert verdict_after(writes, seen) == outcome


# Each value, and the bytes that a demo would store for it.
ALIKE = [
    (5, b"5"), ("5", b"5"), (b"5", b"5"), (5.0, b"5.0"), (6, b"6"), ("6", b"6"),
    ([1], b"[1]"), ("[1]", b"[1]"),
]  # fmt: skip


@pytest.mark.parametrize("reads_between", [False, True])
@pytest.mark.parametrize("decode", [bytes, bytes.decode, json.loads])
def test_a_correct_store_is_never_blamed_for_values_that_look_alike(decode, reads_between):
    for writes in product(ALIKE, repeat=3):
        records = RunHistory(Recorder(clock=count().__next__))
        for number, (value, stored) in enumerate(writes, 1):
            records.write("ada", "note", value, lambda: None)
            if reads_between or number == len(writes):
                records.read("bob", "note", partial(decode, stored))
        outcome = judge_registers(records.history("full")).outcome
        assert outcome == "held" or records._confusion(only_guesses=True), writes


def test_a_stale_read_never_holds_among_values_that_look_alike():
    for writes in product(ALIKE, repeat=3):
        for _, stale in writes[:-1]:
            if json.loads(stale) != json.loads(writes[-1][1]):
                assert verdict_after([value for value, _ in writes], stale) == "violated", (writes, stale)


def test_a_key_of_a_version_that_does_not_run_is_reported(run):
    played = run("write(key, 'one'); read(stage.early_key, 'stale')", protocol="notes")
    assert (played.status, "stage.key" in played.verdict) == (IN_DOUBT, True), str(played)


@pytest.mark.parametrize(
    "body",
    [
        "write(key, b'one\\xff'); read(key, b'one\\xff')",
        "write(key, {'a': [1.5], 'b': True}); read(key, {'b': True, 'a': [1.5]})",
        "stage.write('ada', key, 'one', lambda: client.create('/a', include_data=True)); read(key, 'one')",
        "write(key, 1); fail(bad_set); read(key, 1)",
    ],
)
def test_the_files_of_a_run_are_written_and_give_its_verdict(body, run, tmp_path):
    history, page = tmp_path / "history.jsonl", tmp_path / "page.html"
    assert run(body, "--history", str(history), "--timeline", str(page)).held()
    assert judge_registers(read_history(history.read_text(encoding="utf-8").splitlines())).outcome == "held"
    assert page.stat().st_size


@pytest.mark.parametrize(
    "body",
    ["write(key, object())", "read(key, object())", "stage.crowd(lambda number: write(key, object()))"],
)
def test_a_value_that_cannot_be_recorded_is_refused_in_one_line(body, run):
    played = run(body)
    assert (played.status, len(played.acts)) == (USAGE, 1), str(played)
    assert_one_line(played.stderr, "type object")


@pytest.mark.parametrize("option", ["--timeline", "--trace", "--history"])
def test_a_demo_in_a_pod_prints_the_command_that_fetches_its_file(option, run, tmp_path):
    pod = "KUBERNETES_SERVICE_HOST='127.0.0.1', POD_NAME='zk-app-1', POD_NAMESPACE='class'"
    file = tmp_path.resolve() / "my run"
    played = run(f"import os; os.environ.update({pod}); write(key, 'one')", option, str(file))
    (command,) = [shlex.split(line) for line in played.lines if "kubectl" in line]
    assert command == ["kubectl", "cp", "-n", "class", f"zk-app-1:{file}", "./my run"]


@pytest.mark.parametrize("false", ["False", "__import__('numpy').False_"])
def test_a_write_that_returns_false_is_a_mistake_of_the_demo(false, run):
    played = run(f"write(key, 1); stage.write('ada', key, 2, lambda: {false}); read(key, 1)")
    assert played.status not in (HELD, VIOLATED)
    assert "the write returned False" in played.stdout + played.stderr
