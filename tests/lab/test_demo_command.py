"""`python -m lab demo`: which demos run, with which options, and which status counts."""

import os
import signal

import pytest

from lab import __main__ as command_line, backends, demos as playing
from lab.ensemble import UnavailableError
from lab.weeks import EXAMPLES
from tests.commands import ROOT, python

SCRIPT = """
import sys
from types import SimpleNamespace
DEMO = SimpleNamespace(options=lambda given: None)
if __name__ == "__main__":
    with open({log!r}, "a") as log:
        print({name!r}, sys.argv[1:], file=log)
    sys.exit({status})
"""


@pytest.fixture
def log(monkeypatch, tmp_path):
    """Three demos that only note that they ran; easy is in doubt, medium is violated, hard held."""
    log = tmp_path / "log"
    for name, status in (("easy", 4), ("medium", 1), ("hard", 0)):
        (tmp_path / f"{name}.py").write_text(SCRIPT.format(log=str(log), name=name, status=status))
    demos = {name: str(tmp_path / f"{name}.py") for name in ("easy", "medium", "hard")}
    monkeypatch.setattr(playing, "DEMOS", demos)
    monkeypatch.setenv("ZK_HOSTS", "nowhere:1")
    return log


def test_all_run_in_order_and_the_worst_status_counts(log):
    assert command_line.main(["demo"]) == 1
    assert log.read_text() == "easy []\nmedium []\nhard []\n"


def test_those_named_run_with_the_options_and_each_is_announced_with_its_claim(log, capfd):
    assert command_line.main(["demo", "hard", "easy", "--seed", "3", "--json"]) == 4
    announced = [line for line in capfd.readouterr().err.splitlines() if line.startswith("lab: demo ")]
    assert [line.split(":")[1] for line in announced] == [" demo hard", " demo easy"]
    assert "to its users they look like one copy" in announced[0]
    assert log.read_text() == "hard ['--seed', '3', '--json']\neasy ['--seed', '3', '--json']\n"


def test_the_summary_has_one_verdict_for_each_demo(log, capfd):
    command_line.main(["demo"])
    said = capfd.readouterr().err
    assert [line.split()[1:3] for line in said.splitlines() if line.startswith("lab:   ")] == [
        ["easy", "in"],
        ["medium", "VIOLATED"],
        ["hard", "held"],
    ]
    assert 'make demo OPTIONS="--step"' in said
    assert "full protocol" not in said  # with --protocol notes it is the notes' listing that ran


def test_a_demo_of_ones_own_is_found_by_its_name(log, monkeypatch, capfd):
    assert command_line.main(["demo", "cache", "--simulated", "--seed", "3"]) == 0
    said = capfd.readouterr().out
    assert "NOTES violated: bob read" in said
    assert "VERDICT held: " in said
    (log.parent / "demo_mine.py").write_text(SCRIPT.format(log=str(log), name="mine", status=0))
    monkeypatch.chdir(log.parent)
    assert command_line.main(["demo", "mine"]) == 0
    assert log.read_text() == "mine []\n"
    with pytest.raises(SystemExit):
        command_line.main(["demo", "yours"])
    assert "demo_yours.py would be one" in capfd.readouterr().err


UNKNOWN = "unrecognized arguments: --bogus (--help lists the options)"


@pytest.mark.parametrize(
    ("given", "said"),
    [
        (["hard", "--bogus"], f"demo_hard_quorum.py: {UNKNOWN}"),
        (["cache", "--bogus"], f"demo_cache.py: {UNKNOWN}"),
        (["--step", "hard"], "lab demo: demos come before options: make demo OPTIONS="),
    ],
)
def test_no_server_starts_for_options_that_a_demo_refuses(given, said, monkeypatch, capfd):
    monkeypatch.delenv("ZK_HOSTS", raising=False)
    monkeypatch.setattr(backends, "BACKENDS", {})  # who looks for servers says that there are none
    with pytest.raises(SystemExit) as ended:
        command_line.main(["demo", *given])
    assert ended.value.code == 2
    complaint = capfd.readouterr().err
    assert complaint.startswith(said)
    assert complaint.count("\n") == 1


@pytest.mark.parametrize("fault", ["import app.demo.lost", "def play(stage, protocol):\n    stage.lost()"])
def test_a_demo_with_a_fault_has_no_verdict(fault, tmp_path):
    """Python's status for a fault is that of "violated"."""
    copy = (EXAMPLES / "demo_cache.py").read_text().replace("DEMO = ", f"{fault}\n\n\nDEMO = ")
    (tmp_path / "demo_faulty.py").write_text(copy)
    command = ["-m", "lab", "demo", "faulty", "--simulated"]
    done = python(*command, cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert done.returncode == 2, str(done)
    assert "lost" in done.stderr.splitlines()[-1]


def test_simulated_goes_to_the_demos_and_no_servers_are_looked_for(log, monkeypatch):
    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {})
    assert command_line.main(["demo", "hard", "--simulated", "--seed", "3"]) == 0
    assert log.read_text() == "hard ['--seed', '3', '--simulated']\n"


def test_a_backend_that_was_asked_for_and_is_not_there_is_no_reason_to_simulate(log, monkeypatch):
    def unavailable(*_):
        raise UnavailableError("no engine")

    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {"docker": unavailable})
    assert command_line.main(["demo", "hard", "--backend", "docker"]) == 3
    assert not log.exists()


def test_the_handlers_of_signals_are_as_before_afterwards(log):
    before = signal.getsignal(signal.SIGTERM)
    assert command_line.main(["demo", "hard"]) == 0
    assert signal.getsignal(signal.SIGTERM) is before
