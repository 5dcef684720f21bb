"""These tests check which demos `python -m lab demo` runs, with which options, and its exit status."""

import os
import shutil
import signal

import pytest

from app.project.folders import EXAMPLES
from lab import __main__ as command_line, demos as playing
from lab.interrupts import Interrupts
from lab.real_servers import backends
from lab.real_servers.ensemble import UnavailableError
from tests.commands import ROOT, python

HARD = str(ROOT / "demo_hard_quorum.py")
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
    """Install three fake demos and return their log. Easy is in doubt, medium is violated, hard holds."""
    log = tmp_path / "log"
    for name, status in (("easy", 4), ("medium", 1), ("hard", 0)):
        (tmp_path / f"{name}.py").write_text(SCRIPT.format(log=str(log), name=name, status=status))
    demos = {name: str(tmp_path / f"{name}.py") for name in ("easy", "medium", "hard")}
    monkeypatch.setattr(playing, "DEMOS", demos)
    monkeypatch.setenv("ZK_HOSTS", "127.0.0.1:1")
    return log


@pytest.fixture
def commands(monkeypatch):
    """Return a list that receives the arguments of each Python that would start. Each ends with status 1."""
    started = []
    monkeypatch.setattr(Interrupts, "run", lambda _, command, variables: started.append(command[1:]) or 1)
    monkeypatch.setenv("ZK_HOSTS", "127.0.0.1:1")
    return started


def test_all_run_in_order_and_the_worst_status_counts(log):
    assert command_line.main(["demo"]) == 1
    assert log.read_text() == "easy []\nmedium []\nhard []\n"


def test_named_tours_are_announced_and_get_the_options(commands, capfd):
    command_line.main(["tour", "hard", "easy", "--seed", "3", "--json"])
    announced = [line for line in capfd.readouterr().err.splitlines() if line.startswith("lab: tour ")]
    assert [line.split(":")[1] for line in announced] == [" tour hard", " tour easy"]
    assert playing.CLAIMS["hard"] in announced[0]
    assert commands == [["-P", "-m", "app.demo", name, "--seed", "3", "--json"] for name in ("hard", "easy")]


def test_the_summary_has_one_verdict_for_each_demo(log, capfd):
    command_line.main(["demo"])
    output = capfd.readouterr().err
    assert [line.split()[1:3] for line in output.splitlines() if line.startswith("lab:   ")] == [
        ["easy", "in"],
        ["medium", "VIOLATED"],
        ["hard", "held"],
    ]
    assert "make tour" in output
    assert "full protocol" not in output  # with --protocol notes the naive version runs


def test_the_summary_allows_for_a_crash_of_a_script(log, capfd):
    (log.parent / "hard.py").write_text("print('version ' + 1)")

    command_line.main(["demo"])

    assert "hard   VIOLATED or crashed" in capfd.readouterr().err


def test_the_summary_of_the_tours_names_the_violated_claim(commands, capfd):
    command_line.main(["tour"])

    assert f"medium VIOLATED {playing.CLAIMS['medium']}" in capfd.readouterr().err


def test_every_line_fits_a_projector(log, monkeypatch, capfd):
    def unavailable(*_):
        raise UnavailableError("this reason is long, " * 5)

    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {"docker": unavailable})
    command_line.main(["demo"])
    lines = capfd.readouterr().err.splitlines()
    assert lines
    assert [line for line in lines if len(line) > 80] == []


@pytest.mark.slow
def test_user_demo_is_found_by_its_name(log, monkeypatch, capfd):
    assert command_line.main(["demo", "cache", "--simulated", "--seed", "3"]) == 0
    output = capfd.readouterr().out
    assert "NAIVE violated, as expected: bob read" in output
    assert "VERDICT held: " in output
    (log.parent / "demo_mine.py").write_text(SCRIPT.format(log=str(log), name="mine", status=0))
    monkeypatch.chdir(log.parent)
    assert command_line.main(["demo", "mine"]) == 0
    assert log.read_text() == "mine []\n"
    with pytest.raises(SystemExit):
        command_line.main(["demo", "yours"])
    assert "demo_yours.py" in capfd.readouterr().err


@pytest.mark.parametrize(
    "name", ["demo_hard_quorum.py", "demo_hard_quorum", "hard_quorum", "hard.py", "../week_9/mine"]
)
def test_the_name_of_a_file_gets_no_advice_to_create_a_file(name, capfd):
    with pytest.raises(SystemExit):
        command_line.main(["demo", name])

    complaint = capfd.readouterr().err
    assert "choose from easy, medium, hard" in complaint
    assert "create" not in complaint


UNKNOWN = "unrecognized arguments: --bogus (--help lists the options)"


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ("tour hard --bogus", f"tour hard: {UNKNOWN}"),
        ("demo cache --bogus", f"demo_cache.py: {UNKNOWN}"),
        ("demo --step hard", 'make demo OPTIONS="hard"'),
        ("demo hard --step", 'does not take --step: for a tour, run make tour OPTIONS="hard"'),
        ("demo hard --seed 5", "add --simulated"),
        ("demo easy --live chunk_size=1", "needs running workers"),
        ("demo hard hard", "named twice"),
        ("tour easy hard --history h.jsonl", "overwrite the file of --history"),
        ("tour --trace=t.jsonl", "overwrite the file of --trace"),
        ("tour causal hard --timeline t.html", "overwrite the file of --timeline"),
    ],
)
def test_no_server_starts_for_options_that_a_demo_refuses(given, said, monkeypatch, capfd):
    monkeypatch.delenv("ZK_HOSTS", raising=False)
    monkeypatch.setattr(backends, "BACKENDS", {})  # any attempt to start servers would fail
    with pytest.raises(SystemExit) as ended:
        command_line.main(given.split())
    assert ended.value.code == 2
    complaint = capfd.readouterr().err
    assert said in complaint
    assert complaint.count("\n") == 1


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["import app.demo.lost", "def play(stage, protocol):\n    stage.lost()"])
def test_crashing_demo_has_no_verdict(fault, tmp_path):
    """Python exits with 1 after an exception, which must not be mistaken for "violated"."""
    copy = (EXAMPLES / "demo_cache.py").read_text().replace("DEMO = ", f"{fault}\n\n\nDEMO = ")
    (tmp_path / "demo_faulty.py").write_text(copy)
    command = ["-m", "lab", "demo", "faulty", "--simulated"]
    result = python(*command, cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert result.returncode == 2, str(result)
    assert "lost" in result.stderr.splitlines()[-1]


def test_simulated_runs_the_script_itself_with_the_seed(commands, monkeypatch):
    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {})
    command_line.main(["demo", "hard", "--simulated", "--seed", "3"])
    assert commands == [["-P", "-m", "lab", "run", "--simulated", "--seed", "3", "--", HARD]]


def test_simulated_refuses_the_options_of_real_servers(commands):
    assert (command_line.main(["tour", "--simulated", "--servers", "1"]), commands) == (2, [])


def test_a_copy_of_a_script_runs_as_a_script(commands, monkeypatch, tmp_path):
    copy = shutil.copy(HARD, tmp_path / "demo_mine.py")
    monkeypatch.chdir(tmp_path)
    command_line.main(["demo", "mine", "--simulated"])
    assert commands == [["-P", "-m", "lab", "run", "--simulated", "--", str(copy)]]


def test_the_help_of_a_script_starts_no_servers(commands, monkeypatch):
    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {})
    command_line.main(["demo", "hard", "--help"])
    assert commands == [[HARD, "--help"]]


def test_the_easy_script_gets_its_option(log):
    command_line.main(["demo", "easy", "--live", "chunk_size=1"])
    assert log.read_text() == "easy ['--live', 'chunk_size=1']\n"


@pytest.mark.parametrize("command", ["demo", "tour"])
def test_without_real_servers_the_servers_are_simulated(command, commands, monkeypatch):
    def unavailable(*_):
        raise UnavailableError("no engine")

    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {"docker": unavailable, "java": unavailable})
    command_line.main([command, "hard"])
    assert "--simulated" in commands[0]


def test_missing_requested_backend_does_not_fall_back_to_simulation(log, monkeypatch):
    def unavailable(*_):
        raise UnavailableError("no engine")

    monkeypatch.delenv("ZK_HOSTS")
    monkeypatch.setattr(backends, "BACKENDS", {"docker": unavailable})
    assert command_line.main(["demo", "hard", "--backend", "docker"]) == 3
    assert not log.exists()


def test_signal_handlers_are_restored(log):
    before = signal.getsignal(signal.SIGTERM)
    assert command_line.main(["demo", "hard"]) == 0
    assert signal.getsignal(signal.SIGTERM) is before
