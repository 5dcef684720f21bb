"""These tests check that a failure's report has the output of the test's child processes."""

import pytest

from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

pytestmark = pytest.mark.slow

TITLE = "Last uncaptured output"
# Each child computes what it prints, because a report also quotes the test's source.
CASES = """
import os, subprocess, sys

def child(program):
    subprocess.run([sys.executable, "-c", program], check=True)

def test_first_without_a_child(zookeeper):
    print("own output")
    sys.__stdout__.flush()
    assert False

def test_child_fails(zookeeper):
    child("print('answer', 6 * 7); 1 / 0")

def test_long_output(zookeeper):
    child("print('line', 1 + 1); print('.' * 10**6); print('line', 2 + 2, flush=True); exit(1)")

def test_invalid_bytes(zookeeper):
    child("import os; os.write(1, bytes([255, 0]) + b'after'.upper()); exit(1)")

def test_passes(zookeeper):
    child("print('earlier', 3 * 3)")

def test_later_without_a_child(zookeeper):
    assert False

def test_dies(zookeeper):
    os.write(2, b"the cause".upper())
    os._exit(3)
"""


def run_cases(folder, hosts, *arguments):
    (new_folder(folder) / "test_cases.py").write_text(CASES, encoding="utf-8")
    return run_pytest(folder, "test_cases.py", *arguments, ZK_HOSTS=hosts)


@pytest.fixture(scope="module")
def failures(tmp_path_factory, hosts):
    return run_cases(tmp_path_factory.mktemp("children"), hosts)


def test_a_report_has_both_streams_of_a_child(failures):
    output = failures["test_child_fails"].partition(TITLE)[2]
    assert "answer 42" in output
    assert "ZeroDivisionError" in output


def test_a_report_keeps_the_output_under_xdist(tmp_path, hosts):
    pytest.importorskip("xdist")
    failures = run_cases(tmp_path, hosts, "-p", "xdist.plugin", "-n", "1", "-k", "child_fails")
    assert "answer 42" in failures["test_child_fails"]


@pytest.mark.parametrize("shown", ["no", "log"])
def test_show_capture_can_hide_the_output_of_a_child(tmp_path, hosts, shown):
    failures = run_cases(tmp_path, hosts, f"--show-capture={shown}", "-k", "child_fails")
    assert "answer 42" not in failures["test_child_fails"]


def test_a_report_has_only_the_end_of_a_long_output(failures):
    assert "line 4" in failures["test_long_output"]
    assert "line 2" not in failures["test_long_output"]


def test_a_child_may_print_invalid_bytes(failures):
    assert "AFTER" in failures["test_invalid_bytes"]


def test_the_output_of_a_child_fails_no_test(failures):
    assert failures["test_passes"] is None


@pytest.mark.parametrize("name", ["test_first_without_a_child", "test_later_without_a_child"])
def test_a_report_has_no_output_of_pytest_or_of_an_earlier_test(failures, name):
    assert TITLE not in failures[name]


def test_a_run_that_dies_shows_only_its_own_output(failures):
    assert failures["test_dies"].partition("without a result:")[2].split()[:2] == ["THE", "CAUSE"]
