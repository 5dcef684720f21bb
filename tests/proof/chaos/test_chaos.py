"""These tests check the verdict and the report of a short chaos run on real workers and servers."""

import json
import signal
import subprocess
import sys

import pytest

from app.exit_statuses import IN_DOUBT
from tests.commands import ended
from tests.conftest import ROOT, until
from tests.inconclusive import InconclusiveRunError
from tests.lab.supervisor import alive

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

LOADS = ("register write", "register read", "trio write", "trio read", "configuration write", "upload")
CHAOS = [sys.executable, "-m", "proof", "chaos"]


@pytest.fixture(scope="module")
def report():
    """The JSON report of one run that ended with a verdict."""
    for minutes in ("0.3", "1.5"):  # on a busy machine, no write may succeed in the short run
        result = ended(*CHAOS, "--minutes", minutes, "--seed", "4", "--json", timeout=290)
        if result.returncode != IN_DOUBT:
            break
    else:
        raise InconclusiveRunError(result.stdout + result.stderr)
    assert result.returncode in (0, 1), result.stdout + result.stderr
    assert result.stdout, result.stderr
    parsed = json.loads(result.stdout)
    assert parsed["verdict"] == ("violated" if result.returncode else "held")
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
    with log.open("w") as output:
        command = [*CHAOS, "--minutes", "5", "--seed", "1"]
        process = subprocess.Popen(command, cwd=ROOT, stdout=output, stderr=output, start_new_session=True)
    until(lambda: len(workers_of(process.pid)) == 5 or process.poll() is not None, log.read_text, 120)
    assert process.poll() is None, log.read_text()
    pids = workers_of(process.pid)
    process.send_signal(signal.SIGTERM)
    assert process.wait(timeout=90) != 0
    until(lambda: not any(map(alive, pids)), lambda: list(filter(alive, pids)))


def workers_of(parent):
    """Return the pids of a run's workers. They are its grandchildren, because it starts its own servers."""
    found = ended("ps", "axww", "-o", "pid=,ppid=,args=", check=True).stdout.splitlines()
    rows = {pid: (ppid, args) for pid, ppid, args in (line.split(None, 2) for line in found)}
    workers = [(pid, ppid) for pid, (ppid, args) in rows.items() if "proof.chaos.chaos_worker" in args]
    return [int(pid) for pid, ppid in workers if ppid in rows and rows[ppid][0] == str(parent)]
