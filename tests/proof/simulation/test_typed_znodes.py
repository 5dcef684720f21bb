"""These tests check that the workers treat a znode without data, as zkCli creates it, like an empty one."""

import re
from functools import cache

import pytest

from tests.commands import ROOT
from tests.proof.simulation import typed_znode_scenarios
from tests.proof.simulation.playing import scenario_runner

NAMES = {"id": "job_1", "i": "1", "j": "2", "page": "00000000", "number": "0000000000"}


def documented_paths():
    """Return the paths in the table of znodes, with a name in place of each placeholder."""
    page = (ROOT / "docs/reference/znodes.md").read_text(encoding="utf-8")
    templates = re.findall(r"^\| `(/\S+)` \|", page, re.M)
    return [re.sub(r"<(\w+)>", lambda found: NAMES.get(found[1], "mine"), each) for each in templates]


@pytest.fixture(scope="module")
def play():
    with scenario_runner(typed_znode_scenarios) as player:
        yield cache(player)


def test_the_table_of_znodes_is_found():
    assert set(documented_paths()) > {"/jobs/job_1", "/jobs/job_1/outcome", "/config/mapreduce_params"}


@pytest.mark.parametrize("path", documented_paths())
def test_a_znode_without_data_gives_the_same_run_as_an_empty_one(play, path):
    assert play(f"typed {path} none") == play(f"typed {path} empty")


@pytest.mark.parametrize("path", documented_paths())
def test_a_job_runs_after_a_start_and_a_failover_with_a_znode_without_data(play, path):
    seen = play(f"typed {path} none")
    assert seen["after the start"]["words"] == seen["after the failover"]["words"] == {"a": 2, "b": 1}
