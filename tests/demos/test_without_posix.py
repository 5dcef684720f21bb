"""On Windows a student has the demos, the homework and the simulation; for the rest one line names WSL2."""

import os
import re
from html import unescape
from pathlib import Path

import pytest

from app.demo.questions import SCENES
from tests.commands import python
from tests.demos.playing import DEMOS, ROOT, SCRIPTS, assert_one_line, simulated
from tests.homework import ANSWERS, handed_in

USAGE, UNREACHABLE = 2, 3
WHOLE = pytest.mark.whole


def on_windows(*command, typed=""):
    """As nearly as a Python elsewhere can tell: see the sitecustomize.py."""
    places = os.pathsep.join(map(str, (Path(__file__).parent / "as_on_windows", ROOT)))
    environ = {**os.environ, "PYTHONPATH": places, "ZK_HOSTS": ""}
    return python(*command, env=environ, input=typed, encoding="utf-8", timeout=230)


@WHOLE
def test_the_three_demos_are_simulated_and_the_first_line_says_why():
    done = on_windows("-m", "lab", "demo", "--operations", "20")

    verdicts = [line for line in done.stdout.splitlines() if line.startswith("VERDICT held: ")]
    assert [line.endswith("; simulated") for line in verdicts] == [True, True, True], done.stderr
    assert "simulated, since there is no ZooKeeper: on Windows, " in done.stderr.splitlines()[0]
    assert done.returncode == 0


@pytest.mark.parametrize("demo", [DEMOS[0], *(pytest.param(one, marks=WHOLE) for one in DEMOS[1:])])
def test_a_seed_is_the_same_screen_as_elsewhere_though_each_step_waits_for_enter(demo, tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    (tmp_path / "k8s-zk-demo-1-left").mkdir()  # whose process must not be asked for

    done = on_windows(SCRIPTS[demo], "--seed", "5", "--step", typed="\n" * 30)

    assert_one_line(done.stderr, SCRIPTS[demo], "simulated", "WSL2")
    for_a_class = r"  \[Enter\]\n|  (Predict|Why [A-D]|[A-D]): .*\n(    .*\n)*"
    assert re.sub(for_a_class, "", done.stdout) == simulated(demo).stdout
    assert [left.name for left in tmp_path.iterdir()] == ["k8s-zk-demo-1-left"]


@pytest.mark.parametrize("code_page", ["cp437", "cp1252", "utf-8"])
def test_the_printed_sheet_has_its_quotation_marks_in_every_code_page(code_page):
    done = python("-m", "app.demo.questions", env={**os.environ, "PYTHONIOENCODING": code_page}, text=False)
    shown = unescape(done.stdout.decode("utf-8"))  # as its head tells the browser
    assert [one["ask"] for one in SCENES.values() if one["ask"] not in shown] == []


@WHOLE
def test_the_homework_is_graded_and_a_letter_that_the_screen_lacks_does_no_harm(tmp_path):
    right = handed_in(ANSWERS["eventual"].RIGHT, tmp_path)
    assert on_windows("-m", "homework", "eventual", str(right)).stdout.endswith(
        "SCORE 100 of 100: every promise held\n"
    )
    broken = handed_in("def newer(*_): raise ValueError('\u2192')\npublish = newer", tmp_path)
    assert (
        "newer, line 1 raised ValueError: ?\n" in on_windows("-m", "homework", "eventual", str(broken)).stdout
    )


@WHOLE
def test_the_simulation_plays_all_worlds_but_the_workers(tmp_path):
    done = on_windows("-m", "proof", "simulate", "--seeds", "1", "--export", str(tmp_path))

    assert "VERDICT held: no promise was broken in 3 seeds" in done.stdout, done.stderr
    assert "simulate: no world of the worker: on Windows, " in done.stderr
    history = str(next(tmp_path.glob("quorum-*.jsonl")))
    assert "VERDICT held: " in on_windows("-m", "app.checker", history).stdout
    drawn = on_windows("-m", "app.checker.timeline", history, str(tmp_path / "seen.html"))
    assert (drawn.returncode, drawn.stderr) == (0, "")


@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("app", USAGE),
        ("proof simulate --world worker", USAGE),
        ("proof chaos", UNREACHABLE),
        ("proof bench", UNREACHABLE),
        ("lab servers", UNREACHABLE),
        ("lab run -- python3", UNREACHABLE),
    ],
)
def test_what_is_not_there_names_the_way_to_it(command, status):
    done = on_windows("-m", *command.split())

    assert_one_line(done.stderr, "on Windows", "`wsl --install`")
    assert (done.returncode, done.stdout) == (status, "")
