"""These tests check that the wording of a step or a verdict decides no grade and no counterexample."""

import json

import pytest

from app.exit_statuses import HELD, IN_DOUBT, VIOLATED
from homework.grading import isolated_run
from tests.commands import python
from tests.homework import pair_answers, quorum_answers
from tests.homework.grading.reports import demo_report

UNSAFE = {
    "quorum": f"{quorum_answers.RIGHT}\ndef needs_write_back(answers, w): return False\n",
    "pair": f"{pair_answers.RIGHT}\ndef takeover_decision(*_): return 'committed'\n",
}
# Each program prints its result, rewords the texts, and prints its result again.
WITH_OTHER_STEPS = """
import json, pathlib, sys
from homework.grading.counterexamples import search
from proof.model_check.model_checker import PrimaryBackupStep, Request

for _ in range(2):
    print(json.dumps(list(search._from_the_model(sys.argv[1], pathlib.Path(sys.argv[2])))))
    Request.__str__ = lambda step: "somebody asks a replica"
    for number, step in enumerate(PrimaryBackupStep):
        step._value_ = f"step {number}"
"""
WITH_OTHER_VERDICTS = """
import json, pathlib, sys
from app.checker.verdict import Verdict
from homework.grading.counterexamples import search

search._ATTACKS["quorum"] = search._ATTACKS["quorum"][:1]
create = Verdict.__init__
for _ in range(2):
    print(json.dumps(search.shortest("quorum", pathlib.Path(sys.argv[2]), quick=True).splitlines()))
    Verdict.__init__ = lambda self, outcome, sentence, witness=(), **_: create(self, outcome, "new", witness)
"""


def before_and_after(program, name, folder):
    file = folder / f"{name}.py"
    file.write_text(UNSAFE[name], encoding="utf-8")
    return map(json.loads, python("-c", program, name, file).stdout.splitlines())


@pytest.mark.parametrize(("name", "count"), [("quorum", 13), ("pair", 4)])
def test_rewording_the_model_checkers_steps_keeps_the_counterexample(name, count, tmp_path):
    before, after = before_and_after(WITH_OTHER_STEPS, name, tmp_path)
    ((_, moves),) = after
    assert (after, len(moves)) == (before, count)


def test_rewording_every_verdict_keeps_the_counterexample(tmp_path):
    before, after = before_and_after(WITH_OTHER_VERDICTS, "quorum", tmp_path)
    assert after == before != []


def simulated(status, sentence, workloads, tmp_path, monkeypatch):
    report = json.dumps({"verdict": "", "sentence": sentence, "judge": None, "worlds": workloads})
    monkeypatch.setattr(isolated_run, "_run", lambda *_: (status, report))
    return isolated_run.run_simulation("quorum", tmp_path, 1, None)


@pytest.mark.parametrize("sentence", ["", "no violation was found", "violated (a stale read)"])
@pytest.mark.parametrize("status", [HELD, VIOLATED, IN_DOUBT])
def test_a_simulation_is_graded_whatever_its_explanation_says(status, sentence, tmp_path, monkeypatch):
    run = simulated(status, sentence, {"quorum": {}}, tmp_path, monkeypatch)
    assert (run == isolated_run.Run(), run.is_violation) == (status == HELD, status == VIOLATED)


def test_a_report_on_no_workload_does_not_pass(tmp_path, monkeypatch):
    assert simulated(HELD, "", {}, tmp_path, monkeypatch) != isolated_run.Run()


@pytest.mark.parametrize("sentence", ["", "no violation was found", "violated (a stale read)"])
def test_a_demo_is_graded_whatever_its_explanation_says(sentence):
    assert isolated_run.demo_outcome(HELD, demo_report("held", sentence)) == isolated_run.Run()
    assert isolated_run.demo_outcome(VIOLATED, demo_report("violated", sentence)).is_violation
