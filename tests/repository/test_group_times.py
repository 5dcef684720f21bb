"""These tests check the measurement of test groups, and that CI does not skip a test for lack of a tool."""

import subprocess
import sys

import pytest

from tests import group_times
from tests.prerequisites import is_about_the_machine

BUSY = "import time\nwhile time.process_time() < 0.3: pass\nprint(flush=True); input()"


@pytest.mark.linux("/proc")
def test_processor_time_includes_a_child_that_still_runs():
    before = group_times.processor_seconds()
    with subprocess.Popen(
        [sys.executable, "-c", BUSY], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as child:
        child.stdout.readline()
        used_s = group_times.processor_seconds() - before
        child.communicate(b"\n")
    assert used_s > 0.25


def test_the_table_adds_up_each_group_and_shows_the_ten_slowest():
    rows = [{"group": f"group-{number}", "elapsed_s": number, "processor_s": 1} for number in range(12)]
    lines = group_times.table([*rows, {"group": "group-0", "elapsed_s": 50, "processor_s": 2}]).splitlines()
    assert [line.split()[-1] for line in lines[1:-1]] == [
        f"group-{number}" for number in (0, *range(11, 2, -1))
    ]
    assert lines[1].split()[:4] == ["50", "s", "3", "s"]
    assert lines[-1].split()[:4] == ["116", "s", "14", "s"]


@pytest.mark.parametrize("reason", ["no zsh on this machine", "could not import 'tifffile'", "a new reason"])
def test_a_missing_tool_is_no_reason_to_skip(reason):
    assert not is_about_the_machine(reason)


def test_a_missing_network_feature_is_a_reason_to_skip():
    assert is_about_the_machine("this machine has no IPv6")
