"""These tests check what a tour says about the script whose option has started it."""

import io
import shlex
import sys
from contextvars import copy_context

import pytest

from app.checker.verdict import Verdict
from app.demo._script_notice import STARTING_SCRIPT, script_notice
from app.demo._tours import easy
from app.demo._tours.hard import DEMO
from app.demo.demo_run import _begin_story
from tests.app.demo.playing import SCRIPTS
from tests.commands import ROOT, python


def test_the_lines_above_the_results_give_a_command_that_runs_the_scripts_own_code(simulate):
    *_, fact, _, command, notes, verdict = simulate("easy").lines
    assert "own code did not run" in fact
    assert (notes.split()[0], verdict.split()[0]) == ("NOTES", "VERDICT")

    output = python(*shlex.split(command)[1:]).stdout

    assert "VERDICT held" in output
    assert "Act 1" not in output


@pytest.mark.parametrize(
    ("demo", "option", "has_notice"),
    [(easy.DEMO, "--live=chunk_size=2048", False), (DEMO, "--watch", False), (DEMO, "--seed=1", True)],
)
def test_only_a_run_of_the_acts_ends_with_the_notice(demo, option, has_notice, capsys):
    context = copy_context()
    context.run(STARTING_SCRIPT.set, demo.program)
    story = context.run(_begin_story, demo.options([option]), "protocol.py")
    story.verdict(Verdict("held", "all is well"))
    assert ("did not run" in capsys.readouterr().out) == has_notice


def test_the_command_names_a_copy_of_the_script(tmp_path):
    (copy := tmp_path / "my script.py").touch()
    assert shlex.split(script_notice(str(copy))[-1])[-1] == str(copy.resolve())


def test_a_pod_is_not_offered_the_simulation(monkeypatch):
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    assert "simulated" not in " ".join(script_notice(str(ROOT / SCRIPTS["easy"])))


@pytest.mark.parametrize(("platform", "is_mentioned"), [("linux", True), ("emscripten", False)])
def test_the_course_site_does_not_mention_the_script(platform, is_mentioned, monkeypatch):
    options = DEMO.options([])
    monkeypatch.setattr(sys, "stdout", out := io.StringIO())
    monkeypatch.setattr(sys, "platform", platform)
    _begin_story(options, "app/consistency/quorum.py").say("The first act begins.")
    assert ("script" in out.getvalue()) == is_mentioned
