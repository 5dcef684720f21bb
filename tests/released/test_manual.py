"""These tests check that the programs, commands and names in the last release's manual keep working."""

import re
import shlex

import pytest

from tests.commands import ROOT
from tests.docs.test_commands import check_command
from tests.homework import complaints
from tests.released import LAST_RELEASE, recorded, upgrade_steps
from tests.released.documented_names import documented_names
from tests.released.programs import outcome, upgraded_folder
from tests.slow_cases import slow_if

MANUAL = recorded(LAST_RELEASE, "manual.json")
UPGRADES = upgrade_steps()
SOLUTIONS = upgraded_folder("homework")


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("run", MANUAL["runs"], ids=lambda run: f"{run['folder']} {run['command'][-40:]}")
def test_a_program_keeps_its_outcome(run, tmp_path):
    command = UPGRADES["commands"].get(run["command"], run["command"])
    found, process = outcome(shlex.split(command), upgraded_folder(run["folder"]), tmp_path)
    assert found == run["outcome"], process.stdout[-3000:] + process.stderr[-3000:]


@pytest.mark.parametrize("name", slow_if(lambda name: "register" in name, SOLUTIONS))
def test_a_correct_solution_passes_its_test_cases(name, tmp_path):
    (tmp_path / name).write_text(SOLUTIONS[name], encoding="utf-8")
    assert not any(complaints(name.removesuffix(".py"), tmp_path / name))


@pytest.mark.parametrize(("line", "is_in_block"), MANUAL["commands"].items())
def test_a_command_is_accepted(line, is_in_block):
    has_placeholder = re.search(r"guests|\b[A-Z]{4,}\b(?!=)", line)
    check_command(UPGRADES["commands"].get(line, line), is_complete=is_in_block and not has_placeholder)


def test_no_documented_name_is_lost():
    assert set(MANUAL["names"]) - documented_names(ROOT) == set(UPGRADES["removed_names"])
