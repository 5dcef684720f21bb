"""``--simulated``: the demos' own acts without ZooKeeper, in virtual time; and the ladder that ends there."""

import io
import json
import os
import re
import select
import sys
import tempfile
from pathlib import Path
from unittest.mock import Mock

import eventlet
import pytest

import demo_hard_quorum
from app.checker.verdict import Verdict
from app.demo.demo_run import start_over
from app.demo.story import Story, whole
from app.errors import BadSettingError
from tests.commands import ended, python
from tests.conftest import eventually
from tests.demos.playing import DEMOS, Playing, simulated


@pytest.mark.parametrize("demo", ["hard", *(pytest.param(one, marks=pytest.mark.whole) for one in DEMOS[:2])])
def test_the_same_seed_is_the_same_screen_and_the_same_history(demo, tmp_path):
    """As a user runs it. The first line and the verdict say simulated."""
    files = [tmp_path / name for name in ("first", "second")]
    first, second = (simulated(demo, "--operations", "20", "--history", str(file), seed=6) for file in files)
    assert first.stdout == second.stdout
    assert files[0].read_bytes() == files[1].read_bytes() != b""
    assert first.lines[0].startswith("simulated: ")
    assert first.held()
    assert first.verdict.endswith("; simulated")
    assert "disturbed" not in first.stdout


@pytest.mark.parametrize("operations", [40, pytest.param(200, marks=pytest.mark.whole)])
@pytest.mark.parametrize("demo", DEMOS)
def test_a_load_of_any_size_holds_under_faults_and_json_counts_them_as_its_sentence_does(
    demo, operations, simulate
):
    load = f"--protocol full --operations {operations} --clients 8 --faults random --json"
    run = simulate(demo, *load.split())
    told = json.loads(run.stdout)
    assert told["verdict"] == "held", str(run)
    assert demo == "hard" or f"{told['faults']} faults so far" in told["witness"]


@pytest.mark.parametrize("option", ["--no-color", "--json", "--history=-"])
def test_who_reads_no_more_ends_no_demo(option):
    demo = f"{sys.executable} demo_easy_eventual.py --simulated --operations 20 {option}"
    run = ended("bash", "-o", "pipefail", "-c", f"{demo} | head -c 1")
    assert (run.returncode, "Traceback" in run.stderr) == (0, False), run.stderr


def test_the_notes_backup_follows_its_jobs_though_its_server_lags_behind(simulate):
    """Seed 37: just then it does. Another seed is another run."""
    run = simulated("medium", "--protocol", "notes", seed=37)
    assert run.verdict.startswith("VERDICT violated: ")
    assert "disturbed" not in run.stdout, str(run)
    assert run.stderr == ""
    assert run.acts[1] != simulate("medium", "--protocol", "notes").acts[1]


def test_an_enter_that_was_typed_before_a_prompt_does_not_answer_it(monkeypatch):
    keyboard, terminal = os.openpty()
    with os.fdopen(keyboard, "wb", buffering=0) as keys, os.fdopen(terminal, encoding="utf-8") as stdin:
        monkeypatch.setattr("sys.stdin", stdin)
        keys.write(b"\n")
        eventually(lambda: select.select([stdin], [], [], 0)[0])
        waiting = eventlet.spawn(Story(io.StringIO(), silent=False, color=False, step=True)._wait)
        eventlet.sleep(0.2)
        assert not waiting.dead
        keys.write(b"\n")
        with eventlet.Timeout(10):
            waiting.wait()


def test_where_nobody_can_press_enter_no_prompt_waits(monkeypatch):
    with Path(os.devnull).open(encoding="utf-8") as stdin:
        monkeypatch.setattr("sys.stdin", stdin)
        story = Story(screen := io.StringIO(), silent=False, color=False, step=True)
        for _ in range(2):  # the second one upset eventlet
            story._wait()
    assert screen.getvalue().count("[Enter]") == 2


def test_on_a_terminal_a_verdict_breaks_between_words():
    sentence = " ".join(f"client-{number}" for number in range(30))
    ours, terminal = os.openpty()
    with os.fdopen(ours, "rb", buffering=0) as screen, os.fdopen(terminal, "w", encoding="utf-8") as out:
        Story(out, silent=False, color=False, step=False).verdict(Verdict("held", sentence))
        lines = screen.read(9_000).decode().splitlines()
    assert max(map(len, lines)) < 80
    assert " ".join(lines) == f"VERDICT held: {sentence}"


def test_in_a_narrow_terminal_all_wraps_but_a_command(monkeypatch):
    words, command = "alpha beta " * 6, "make it " * 8
    monkeypatch.setattr("os.get_terminal_size", lambda descriptor: os.terminal_size((50, 24)))
    screen = Mock(wraps=io.StringIO(), isatty=lambda: True, fileno=lambda: 1, encoding="utf-8")
    story = Story(screen, silent=False, color=False, step=False)
    story.act(words)
    story.table(("who", "what"), [("ada", words)])
    story.note(f"{words}{whole(command)}")
    *lines, last = screen.getvalue().splitlines()
    assert max(map(len, lines)) <= 50
    assert " ".join(lines).split().count("alpha") == 18
    assert last == f"  {command}"


def test_each_step_asks_first_waits_then_shows_waits_and_says_why():
    with Playing("easy", "--simulated", "--seed", "5", "--step", zookeeper={}, talkative=True) as playing:
        for act in range(1, 8):
            playing.wait_for(f"Act {act}: ")
            assert f"Act {act + 1}: " not in playing.stdout
            for _ in range(2 if 1 < act < 7 else 1):  # neither who takes part nor the load is a question
                playing.enter()
        run = playing.finish()
    assert run.verdict.startswith("VERDICT held: "), str(run)
    assert "in another terminal" not in run.stdout, "there are no servers to look at"
    for act in run.acts[1:6]:
        asked, seen, told = "\n".join(act).split("[Enter]")
        assert "Predict: " in asked.splitlines()[1]
        assert len(seen.splitlines()) > 2
        assert re.search(r"  Why [A-D]: ", told)


def test_a_pod_says_that_it_has_no_simulation(monkeypatch, tmp_path):
    monkeypatch.setattr("app.demo.demo_run._TOP", tmp_path)
    with pytest.raises(BadSettingError, match="for a clone of the project"):
        start_over(5)


def test_a_full_disk_is_one_line(monkeypatch, capsys):
    monkeypatch.setattr(tempfile, "gettempdir", Mock(side_effect=FileNotFoundError(2, "no place")))
    assert demo_hard_quorum.main(["--simulated"]) == 2
    assert capsys.readouterr().err.startswith("demo_hard_quorum.py: no room for temporary files: is the disk")


def test_the_ladders_last_rung_is_simulated_and_names_what_would_make_it_real(tmp_path):
    """No ZK_HOSTS, no engine, and a PATH and a home with nothing in them: so neither Java nor apt-get."""
    nothing = {"PATH": str(tmp_path), "HOME": str(tmp_path), "DOCKER_HOST": f"unix://{tmp_path}/docker.sock"}
    nothing["PYTHONIOENCODING"] = "latin-1"
    kept = {name: value for name, value in os.environ.items() if name.startswith(("PYTHON", "EVENTLET"))}
    ladder = python("-m", "lab", "demo", "medium", "--operations", "20", env=kept | nothing)
    said = next(line for line in ladder.stderr.splitlines() if line.startswith("lab: simulated, "))
    assert "docker: no Docker engine answers" in said
    assert "java: no ZooKeeper that Java can run: " in said
    verdict = ladder.stdout.splitlines()[-1]
    assert verdict.startswith("VERDICT held: ")
    assert verdict.endswith("; simulated")
    assert ladder.returncode == 0, ladder.stdout + ladder.stderr
