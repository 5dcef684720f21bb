"""These tests check the exercises of docs/guides/exercises.md: their scenarios, patches and commands."""

import json
import re
import shutil
import subprocess

import pytest

from app.trace.reader import load_trace
from lab.patched_copies import PatchError, apply, copy_source_tree
from lab.scenarios import Scenario, transcript
from tests.commands import python
from tests.conftest import ROOT
from tests.docs.pages import prose

FOLDER = ROOT / "docs" / "exercises"
PATCHES = sorted(path.stem for path in FOLDER.glob("*.patch"))
# For each scenario, a pattern for the violation that the verdict must describe.
VIOLATIONS = {
    "no_write_back": r'B read "green" .* although B had already read "blue"',
    "clients_id": r'B read "blue" .* although A\'s write of "orange" had completed',
    "no_epoch_check": r"B's client was told .* is stored, yet P's client found nothing there",
    "ack_first": r"P's client was told .* is stored, yet a check of B's disk found nothing there",
    "small_quorums": r'B read "green" .* although A\'s write of "blue" had completed',
    "plain_get": r'B read "green" .* although A\'s write of "blue" had completed',
    "blind_publisher": r'B was told .* "shape" = "round" was published, but later ZooKeeper had no "shape"',
    "no_hold_back": r'writes follow reads is violated: C read "reply" .* then read "question" = null',
    "naive_quorum": r'B read "green" .* although A\'s write of "blue" had completed',
    "naive_pair": r"P's client was told .* was not stored, yet B had it",
    "naive_eventual": r'B was told .* "shape" = "round" was published, but later ZooKeeper had no "shape"',
}


def scenario(name):
    return Scenario.read(FOLDER / f"{name}.txt")


def last_line(output):
    return output.rstrip().rpartition("\n")[2].removeprefix("  | ")


def copy_of_the_tree(to):
    """Copy the source that the demos and the scenarios need, and return the destination."""
    copy_source_tree(to, ("app", "lab", "docs/exercises"))
    for script in ROOT.glob("demo_*.py"):
        shutil.copy(script, to)
    return to


@pytest.fixture
def tree(tmp_path):
    return copy_of_the_tree(tmp_path)


# --- the scenarios -----------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", VIOLATIONS)
def test_a_scenario_shows_its_bug_in_at_most_ten_moves(name):
    assert len(scenario(name).moves) <= 10
    assert re.match(f"VERDICT violated: {VIOLATIONS[name]}", last_line(transcript(scenario(name))))


@pytest.mark.parametrize("name", VIOLATIONS)
def test_the_same_moves_hold_on_the_full_version(name):
    assert last_line(transcript(scenario(name), variant="full")).startswith("VERDICT held: ")


@pytest.mark.parametrize("name", PATCHES)
def test_every_patch_has_a_scenario_whose_first_line_is_on_the_page(name):
    assert name in VIOLATIONS
    assert f"patch={name}" in scenario(name).first_line.split()
    assert f"`{scenario(name).first_line}`" in prose("docs/guides/exercises.md")


# --- python -m docs.exercises.NAME, which runs the code in the files ---------------------------------------


@pytest.mark.parametrize("name", ["no_write_back", pytest.param("no_epoch_check", marks=pytest.mark.slow)])
def test_the_command_of_an_exercise_finds_the_patch_in_the_files(name, tree):
    apply(FOLDER / f"{name}.patch", tree)
    process = python("-m", f"docs.exercises.{name}", "--simulated", "--seed", "5", cwd=tree)
    assert process.returncode == 1, process.stdout + process.stderr
    assert re.match(f"VERDICT violated: {VIOLATIONS[name]}", last_line(process.stdout))


@pytest.mark.parametrize("name", PATCHES)
def test_every_exercise_has_a_command_for_its_own_scenario(name):
    assert f'run("{name}")' in (FOLDER / f"{name}.py").read_text(encoding="utf-8")


def test_the_command_of_an_exercise_accepts_the_options_of_a_demo(tmp_path):
    history, trace, timeline = (tmp_path / name for name in ("history.jsonl", "trace.jsonl", "page.html"))
    options = ("--json", "--history", history, "--trace", trace, "--timeline", timeline, "--operations", "9")
    process = python("-m", "docs.exercises.clients_id", *options)
    assert (process.returncode, json.loads(process.stdout)["verdict"]) == (0, "held"), process.stderr
    assert len(history.read_text(encoding="utf-8").splitlines()) == 4
    assert load_trace(trace).events
    assert timeline.stat().st_size


@pytest.mark.slow
def test_a_scenario_can_be_played_while_its_patch_is_applied_to_the_files(tree):
    apply(FOLDER / "no_write_back.patch", tree)
    process = python("-m", "lab.scenarios", "docs/exercises/no_write_back.txt", cwd=tree)
    assert process.returncode == 1, process.stdout + process.stderr


# --- the patches -------------------------------------------------------------------------------------------


def test_small_quorums_are_refused_before_anything_is_done(tree):
    apply(FOLDER / "small_quorums.patch", tree)
    process = python("-m", "app.demo", "hard", "--simulated", cwd=tree)
    assert process.returncode == 2, process.stdout + process.stderr
    assert "r=2 + w=2 is not greater than n=5" in process.stderr


@pytest.mark.parametrize("command", ["patch -p1", "git apply"])
def test_each_patch_can_be_applied_and_reverted(command, tmp_path):
    if not shutil.which(command.split()[0]):
        pytest.skip(f"`{command}` is not installed")
    copy_source_tree(tmp_path, ("app/consistency",))
    before = {path: path.read_bytes() for path in tmp_path.rglob("*.py")}
    for name in PATCHES:
        for reverse in ([], ["-R"]):
            patch = (FOLDER / f"{name}.patch").read_bytes()
            typed = [*command.split(), *reverse]
            subprocess.run(typed, cwd=tmp_path, input=patch, check=True, capture_output=True, timeout=100)
            assert ({path: path.read_bytes() for path in before} == before) == bool(reverse), name


def test_a_patch_that_does_not_apply_raises_an_error(tree):
    changed = tree / "app" / "consistency" / "quorum.py"
    changed.write_text(changed.read_text(encoding="utf-8").replace("N, W, R = 5, 3, 3", "N, W, R = 5, 3, 4"))
    with pytest.raises(PatchError, match=r"small_quorums\.patch: .*app/consistency/quorum\.py"):
        apply(FOLDER / "small_quorums.patch", tree)
