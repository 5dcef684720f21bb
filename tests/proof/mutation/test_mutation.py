"""These tests check that `make mutants` catches mutants and finds no violation in the unchanged code."""

import json
import re

import pytest

from app.checker.demo_checks import judge_registers
from app.checker.json_lines import read_history
from tests.commands import python

pytestmark = [pytest.mark.slow, pytest.mark.timeout(800)]


def test_two_mutants_are_caught_and_the_unchanged_code_holds(tmp_path):
    command = "-m proof mutants --only counter_stays change_replaces_all --seconds 3 --export"
    result = python(*command.split(), tmp_path, timeout=780)
    assert result.returncode == 0, result.stdout + result.stderr
    assert re.search(r"quorum/counter_stays +killed .* linearizable", result.stdout)
    assert re.search(r"eventual/change_replaces_all +killed ", result.stdout)
    assert result.stdout.splitlines()[-1].startswith("VERDICT held: ")
    verdicts = [json.loads(line) for line in (tmp_path / "verdicts.jsonl").read_text().splitlines()]
    assert [verdict["judge"] for verdict in verdicts] == ["ZooKeeper's transaction log", "linearizable"]
    broken = read_history((tmp_path / verdicts[1]["history"]).read_text().splitlines())
    assert judge_registers(broken).outcome == "violated"
    unchanged = [
        read_history(path.read_text().splitlines()) for path in tmp_path.glob("whole/quorum-*.jsonl")
    ]
    assert {judge_registers(history).outcome for history in unchanged} == {"held"}


def test_random_load_catches_plain_get_and_passes_the_full_protocol():
    command = "-m proof.mutation.demo_workload --simulated --seeds 2 --only full plain_get"
    result = python(*command.split(), timeout=780)
    assert result.returncode == 0, result.stderr
    assert "| full | 0 | 2 | 0 | 0 |" in result.stdout, result.stderr
    assert re.search(r"[|] plain_get [|] [12] [|]", result.stdout), result.stderr
