"""These tests check that `make model-check` finds each altered rule's shortest violation.

The unaltered rules must hold.
"""

import re
import subprocess
import sys
from dataclasses import replace

import pytest

from app.checker.linearizability import check_registers
from proof.model_check.model_checker import (
    CALLS,
    CORRECT_MODELS,
    MUTATED_MODELS,
    THREE_REPLICAS,
    PrimaryBackupModel,
    QuorumModel,
    history,
    search,
)
from tests.conftest import ROOT

QUORUMS = [model for model in MUTATED_MODELS.values() if isinstance(model, QuorumModel)]
PAIR_RULES = [name for name, model in MUTATED_MODELS.items() if isinstance(model, PrimaryBackupModel)]
ONE_WRITER = THREE_REPLICAS._replace(calls=(CALLS[0], *CALLS[2:]))


def test_one_writer_and_a_reader_are_linearizable_only_with_write_back():
    assert search(QuorumModel(ONE_WRITER)).steps == ()
    found = search(replace(MUTATED_MODELS["needs_write_back: never"], begin=ONE_WRITER))
    assert len(found.steps) == 7
    verdict = check_registers(history(found.broken))
    assert (verdict.outcome, len(verdict.witness)) == ("violated", 2)


@pytest.mark.slow
def test_merging_equivalent_states_hides_no_shorter_schedule(monkeypatch):
    models = [replace(model, begin=ONE_WRITER) for model in (QuorumModel(), *QUORUMS)]
    found = [search(model) for model in models]
    monkeypatch.setattr(QuorumModel, "alike", lambda self, now: now._replace(step=0))
    for model, before in zip(models, found, strict=True):
        assert len(search(model).steps) == len(before.steps)


@pytest.mark.parametrize("name", PAIR_RULES)
def test_a_pair_needs_each_of_its_rules(name):
    assert 3 <= len(search(MUTATED_MODELS[name]).steps) <= 4


def test_some_rules_of_a_pair_are_checked():
    """Pytest skips a test that has no cases, so an empty list would go unnoticed."""
    assert PAIR_RULES


def test_the_rules_of_a_pair_hold():
    assert search(CORRECT_MODELS["the real primary-backup rules"]).steps == ()


@pytest.mark.slow
def test_the_command_reports_and_draws_each_altered_rule_and_exits_0(tmp_path):
    process = subprocess.run(
        [sys.executable, "-m", "proof", "model-check", "--steps", "--timeline", str(tmp_path / "seen.html")],
        cwd=ROOT, capture_output=True, text=True, timeout=200, check=False,
    )  # fmt: skip
    assert process.returncode == 0, process.stdout + process.stderr
    assert len(re.findall(r"^\w.* violation after \d+ steps$", process.stdout, re.M)) == len(MUTATED_MODELS)
    assert len(re.findall(r"^\w.* no violation in [\d,]+ states$", process.stdout, re.M)) == len(
        CORRECT_MODELS
    )
    assert "VERDICT held" in process.stdout
    assert "needs_write_back: never" in (tmp_path / "seen.html").read_text()
