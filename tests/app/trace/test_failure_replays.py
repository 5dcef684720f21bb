"""These tests check that a counterexample, an exercise and a homework failure each come with a replay."""

import json
import re
from dataclasses import replace

import pytest

from app.checker.verdict import Verdict
from app.trace.reader import read_trace
from lab.patched_copies import apply, copy_source_tree
from proof.simulation.harness import RunResult, RunSpec
from proof.simulation.replay import with_plain_values
from proof.simulation.report import replay_command
from tests.commands import ROOT, python
from tests.homework import register_answers

FOUND = RunResult(RunSpec("quorum", 1), Verdict("violated", ""), "linearizable", [])
# A solution whose read does not write back.
FORGETFUL = register_answers.RIGHT.replace("self.store(newest, answers)", "pass")


def has_replay(page):
    data = re.search(r'id="history">(.*?)</script>', page.read_text(encoding="utf-8"), re.DOTALL)
    return "replay" in json.loads(data[1])


def test_a_violation_that_needs_no_odd_value_is_repeated_with_plain_values():
    plain = with_plain_values(FOUND, lambda spec: replace(FOUND, spec=spec))
    assert "--plain-values" in replay_command(plain.spec)


@pytest.mark.parametrize("change", [{"verdict": Verdict("held", "")}, {"judge": "another guarantee"}])
def test_an_odd_value_stays_if_it_causes_the_violation(change):
    assert with_plain_values(FOUND, lambda spec: replace(FOUND, spec=spec, **change)) is FOUND


PRINT_FAULTS = """
import json
from proof.simulation.command import run_in_child
from proof.simulation.harness import RunSpec

runs = [run_in_child(RunSpec("quorum", seed, traced=True)) for seed in (1, 2)]
print(json.dumps([event for run in runs for event in run.trace.events if event["kind"] == "fault"]))
"""


@pytest.mark.slow
def test_a_simulated_link_is_named_after_its_host_or_client():
    faults = json.loads(python("-c", PRINT_FAULTS).stdout)
    of_links = [fault for fault in faults if fault["fault"] in ("cut", "slow", "crash")]
    assert of_links
    for fault in of_links:
        assert re.fullmatch(r"(host|client)-\d+", fault["participant"])
        assert fault["target"] == f"link of {fault['participant']}"


@pytest.mark.slow
def test_an_exercise_writes_its_replay_only_after_a_violation(tmp_path):
    copy_source_tree(tmp_path, ("app", "lab", "docs/exercises"))
    command = ("-m", "docs.exercises.no_write_back", "--simulated", "--seed", "1")
    page = tmp_path / "replay-no_write_back.html"
    assert (python(*command, cwd=tmp_path).returncode, page.exists()) == (0, False)
    apply(ROOT / "docs/exercises/no_write_back.patch", tmp_path)
    assert page.name in python(*command, cwd=tmp_path).stdout
    assert has_replay(page)


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_homework_replay_shows_a_mistake_without_grading(tmp_path):
    solution, page = tmp_path / "solution.py", tmp_path / "replay.html"
    solution.write_text(FORGETFUL, encoding="utf-8")
    process = python("-m", "homework", "register", solution, "--replay", "--timeline", page, timeout=580)
    assert process.returncode == 1, process.stdout + process.stderr
    assert str(page) in process.stdout
    assert has_replay(page)


# This program installs a submission as the Write page does, and prints the trace of its smallest failing run.
PRINT_SMALLEST_TRACE = """
import os, sys
from contextlib import redirect_stdout
from browser.runtime import grade

grade._install_function("register", sys.argv[1], "Register")
assignment = grade.load_assignment("register")
from proof.simulation import shrinking
from proof.simulation.in_process import search_seeds

shrinking._smaller = lambda found, every=shrinking._smaller: list(every(found))[:2]  # fewer attempts
seeds = range(assignment.first, assignment.first + assignment.seeds)
with redirect_stdout(sys.stderr):
    failure = search_seeds(assignment.world, seeds, len, shrink=True).broken
print("".join(failure.trace.lines()), end="", flush=True)
os._exit(0)
"""


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_smallest_failing_trace_has_readable_values_and_the_students_lines(tmp_path):
    copy_source_tree(tmp_path, ("app", "lab", "proof", "homework", "browser/runtime", "docs/examples"))
    process = python("-c", PRINT_SMALLEST_TRACE, FORGETFUL, cwd=tmp_path, timeout=580)
    events = read_trace(process.stdout.splitlines()).events
    assert events[-1]["outcome"] == "violated"
    assert events[-1]["witness"]
    values = [event["value"] for event in events if event["kind"] == "invoke" and event["op"] == "write"]
    assert values
    assert all(re.fullmatch(r"client-\d-\d+", value) for value in values)
    lines = [event["text"] for event in events if event.get("file") == "homework/register.py"]
    assert lines
    assert all(line and line in FORGETFUL for line in lines)
