"""`make schedules`: a rule that is bent is convicted in the fewest steps, and the whole ones hold."""

import re
import subprocess
import sys
from dataclasses import replace

import pytest

from app.checker.linearizability import check_registers
from proof.schedules.worlds import BENT, CALLS, THREE_REPLICAS, WHOLE, Pairs, Quorums, history, search
from tests.conftest import ROOT

QUORUMS = [one for one in BENT.values() if isinstance(one, Quorums)]
PAIR_RULES = [name for name, world in BENT.items() if isinstance(world, Pairs)]
ONE_WRITER = THREE_REPLICAS._replace(calls=(CALLS[0], *CALLS[2:]))


def test_one_writer_and_a_reader_need_the_write_back_and_no_more():
    assert search(Quorums(ONE_WRITER)).steps == ()
    found = search(replace(BENT["needs_write_back: never"], begin=ONE_WRITER))
    assert len(found.steps) == 7
    said = check_registers(history(found.broken))
    assert (said.outcome, len(said.witness)) == ("violated", 2)


@pytest.mark.whole
def test_states_that_count_as_alike_hide_no_shorter_way(monkeypatch):
    worlds = [replace(one, begin=ONE_WRITER) for one in (Quorums(), *QUORUMS)]
    found = [search(world) for world in worlds]
    monkeypatch.setattr(Quorums, "alike", lambda self, now: now._replace(step=0))
    for world, before in zip(worlds, found, strict=True):
        assert len(search(world).steps) == len(before.steps)


@pytest.mark.parametrize("name", PAIR_RULES)
def test_a_pair_needs_each_of_its_rules(name):
    assert 3 <= len(search(BENT[name]).steps) <= 4


def test_some_rules_of_a_pair_are_checked():
    """Pytest skips a test that has no cases, so an empty list would go unnoticed."""
    assert PAIR_RULES


def test_the_rules_of_a_pair_hold():
    assert search(WHOLE["the rules of a pair"]).steps == ()


@pytest.mark.whole
def test_the_command_convicts_each_bent_rule_draws_it_and_ends_with_status_0(tmp_path):
    done = subprocess.run(
        [sys.executable, "-m", "proof", "schedules", "--steps", "--timeline", str(tmp_path / "seen.html")],
        cwd=ROOT, capture_output=True, text=True, timeout=200, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout + done.stderr
    assert len(re.findall(r"^\w.* broken after \d+ steps$", done.stdout, re.M)) == len(BENT)
    assert len(re.findall(r"^\w.* kept in [\d,]+ states$", done.stdout, re.M)) == len(WHOLE)
    assert "VERDICT held" in done.stdout
    assert "needs_write_back: never" in (tmp_path / "seen.html").read_text()
