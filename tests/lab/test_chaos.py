"""A short chaos run on real workers and servers: it holds, and it says what it did."""

import json
import signal
import subprocess
import sys

import pytest

from app.demo.story import IN_DOUBT
from tests.commands import ended
from tests.conftest import ROOT, until
from tests.inconclusive import InconclusiveRunError
from tests.lab.supervisor import alive

pytestmark = [pytest.mark.whole, pytest.mark.timeout(600)]

LOADS = ("register write", "register read", "trio write", "trio read", "configuration write", "upload")
CHAOS = [sys.executable, "-m", "proof", "chaos"]


@pytest.fixture(scope="module")
def report():
    """The JSON report of one run that ended with a verdict."""
    done = ended(*CHAOS, "--minutes", "0.3", "--seed", "4", "--json", timeout=580)
    if done.returncode == IN_DOUBT:
        raise InconclusiveRunError(done.stdout + done.stderr)
    assert done.returncode in (0, 1), done.stdout + done.stderr
    assert done.stdout, done.stderr
    parsed = json.loads(done.stdout)
    assert parsed["verdict"] == ("violated" if done.returncode else "held")
    return parsed


def test_nothing_is_lost_and_nothing_is_done_twice(report):
    assert report["violations"] == []
    assert "violated" not in report["promises"].values()
    assert report["verdict"] == "held"


def test_every_kind_of_operation_succeeds_at_least_once(report):
    operations = report["operations"]
    for load in LOADS:
        assert {f"{load}: ok", f"{load}: stored"} & set(operations), (load, operations)


def test_the_run_injects_faults(report):
    assert sum(report["faults"].values()) > 0


def test_an_interrupted_run_leaves_no_process_behind(tmp_path):
    log = tmp_path / "log"
    with log.open("w") as said:
        command = [*CHAOS, "--minutes", "5", "--seed", "1"]
        process = subprocess.Popen(command, cwd=ROOT, stdout=said, stderr=said, start_new_session=True)
    until(lambda: len(workers_of(process.pid)) == 5 or process.poll() is not None, log.read_text, 120)
    assert process.poll() is None, log.read_text()
    pids = workers_of(process.pid)
    process.send_signal(signal.SIGTERM)
    assert process.wait(timeout=90) != 0
    until(lambda: not any(map(alive, pids)), lambda: list(filter(alive, pids)))


def workers_of(parent):
    """The worker processes of a run: its grandchildren, since the servers are its own."""
    found = ended("ps", "-eo", "pid=,ppid=,args=", check=True).stdout.splitlines()
    rows = {pid: (ppid, args) for pid, ppid, args in (line.split(None, 2) for line in found)}
    workers = [(pid, ppid) for pid, (ppid, args) in rows.items() if "proof.chaos.chaos_worker" in args]
    return [int(pid) for pid, ppid in workers if ppid in rows and rows[ppid][0] == str(parent)]
