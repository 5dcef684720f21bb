"""These tests check ``--trace`` on the demos, on simulated and on real servers."""

from collections import Counter
from functools import cache

import pytest

from app.checker.json_lines import read_history
from app.demo.__main__ import tour
from app.trace.reader import load_trace, read_trace
from tests.app.demo.playing import DEMOS, run_demo
from tests.commands import ROOT, python

SMALL = ("--operations", "8")


def find(trace, kind, **fields):
    return [event for event in trace.events if event["kind"] == kind and fields.items() <= event.items()]


@pytest.fixture(scope="module")
def traced(simulate, tmp_path_factory):
    """Return a function that gives a small simulated run, whose output is its history, and its trace file."""

    @cache
    def run(demo):
        file = tmp_path_factory.mktemp(demo) / "trace.jsonl"
        return simulate(demo, *SMALL, "--history", "-", "--trace", str(file)), file

    return run


@pytest.mark.parametrize("demo", DEMOS)
def test_recording_does_not_change_a_simulated_run(demo, traced, simulate):
    assert traced(demo)[0].stdout == simulate(demo, *SMALL, "--history", "-").stdout != ""


@pytest.mark.parametrize("demo", DEMOS)
def test_a_trace_has_every_operation_and_fault_of_the_history(demo, traced):
    run, file = traced(demo)
    history, trace = read_history(run.lines), load_trace(file)
    operations = find(trace, "invoke") + find(trace, "observe")
    expected = Counter((operation.process, operation.key) for operation in history.operations)
    assert Counter((event["participant"], event["key"]) for event in operations) == expected
    assert [event["fault"] for event in find(trace, "fault")] == [fault.op for fault in history.faults]


@pytest.mark.parametrize("demo", DEMOS)
def test_the_naive_version_is_violated_with_a_witness_from_its_chapter(demo, traced):
    trace = load_trace(traced(demo)[1])
    [verdict] = find(trace, "verdict", protocol="notes", outcome="violated")
    keys = {event["operation"]: event["key"] for event in find(trace, "invoke") + find(trace, "observe")}
    assert len(verdict["witness"]) >= 2
    assert all(keys[number].startswith("notes/") for number in verdict["witness"])


def test_the_check_and_the_get_of_a_replica_are_one_message(traced):
    trace = load_trace(traced("hard")[1])
    get = next(request for request in find(trace, "request", op="get", via="host-2"))
    [check] = find(trace, "request", request=get["message"])
    assert check["parts"] == [{"op": "check", "path": "/hosts/2"}]
    assert find(trace, "code", code=get["code"])[0]["function"] == "NaiveRegister.write"


def assert_both_disks_save_for_the_users_write(trace, names):
    write = find(trace, "return", participant="user", outcome="ok")[-1]
    saves = find(trace, "disk", action="save", operation=write["operation"])
    assert {(save["participant"], save["data"]) for save in saves} == {
        (name, write["value"]) for name in names
    }


def test_both_disk_writes_name_the_users_operation(traced):
    assert_both_disks_save_for_the_users_write(load_trace(traced("medium")[1]), ("node-1", "node-2"))


def test_the_same_seed_writes_the_same_bytes_to_standard_output(traced, simulate):
    text = simulate("hard", *SMALL, "--trace", "-").stdout
    assert text == traced("hard")[1].read_text(encoding="utf-8")
    assert str(ROOT) not in text


def test_a_file_that_cannot_be_written_is_refused_before_the_run(simulate):
    run = simulate("easy", "--trace", "/no/such/folder/trace.jsonl")
    assert (run.status, run.stdout, run.stderr.count("\n")) == (2, "", 1)


@pytest.mark.parametrize("options", ["- --json", "- --history -", "x --timeline ./x", "x --live key=1"])
def test_conflicting_options_are_a_usage_error(options, capsys):
    with pytest.raises(SystemExit, match="2"):
        tour("easy").options(["--trace", *options.split()])
    assert "--trace" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    "script", ["app/demo/tours/primary_backup_tour.py", "docs/examples/commit/demo_commit.py"]
)
def test_the_trace_does_not_depend_on_the_working_or_temporary_folder(script, tmp_path):
    environ = {"PYTHONPATH": str(ROOT), "TMPDIR": str(tmp_path)}
    options = ("--simulated", "--seed", "3", "--trace", "-", *SMALL)
    elsewhere = python(ROOT / script, *options, cwd=tmp_path, env=environ).stdout
    assert find(read_trace(elsewhere.splitlines()), "code")
    assert python(script, *options, env={"PYTHONPATH": str(ROOT)}).stdout == elsewhere


@pytest.mark.slow
def test_on_real_servers_the_client_processes_are_recorded(ensemble, tmp_path):
    file = tmp_path / "trace.jsonl"
    options = ("--protocol", "notes", "--faults", "none", "--trace", str(file), *SMALL)
    run = run_demo("hard", *options, zookeeper={"ZK_HOSTS": ensemble.hosts})
    trace = load_trace(file)
    assert run.left == []
    assert not find(trace, "gap")
    assert find(trace, "request", participant="client-4", op="get", via="host-1")
    assert find(trace, "znode") == find(trace, "znode", observed=True) != []
    assert len(find(trace, "request")) == len(find(trace, "reply") + find(trace, "no_reply"))
