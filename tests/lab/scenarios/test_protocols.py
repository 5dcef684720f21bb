"""These tests play the scenarios in the folder protocols, and compare the output that each file records.

To add a test, write a file of moves, run ``make expected``, and review the output that it adds to the file.
"""

from pathlib import Path

import pytest

from lab.scenarios import Scenario, transcript

FILES = sorted(Path(__file__).with_name("protocols").glob("*.txt"))


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_a_scenario_gives_its_recorded_output(file, expected):
    scenario = Scenario.read(file)
    output = transcript(scenario)
    # Regenerating the output must not be able to accept a violation in a correct version.
    assert f"VERDICT {'violated' if 'naive' in scenario.first_line else 'held'}: " in output, output
    expected(f"../lab/scenarios/protocols/{file.name}", output)
