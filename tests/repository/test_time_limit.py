"""These tests check that a test's time limit fails at most that test, whenever it is reached."""

import re

import pytest

from tests.commands import python

# Each report lets a running alarm ring at once, as if writing the report had taken very long.
SLOW_REPORTS = """
import signal

def pytest_runtest_makereport():
    if signal.getitimer(signal.ITIMER_REAL)[0]:
        signal.raise_signal(signal.SIGALRM)
"""
TESTS = """
import time
import pytest

@pytest.fixture
def broken(): raise OSError

def test_error(broken): pass

def test_failure(): assert False

@pytest.mark.timeout(1)
def test_endless(): time.sleep(100)

def test_last(): pass
"""


@pytest.fixture(scope="module")
def outcomes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("late")
    (folder / "conftest.py").write_text(SLOW_REPORTS, encoding="utf-8")
    (folder / "test_late.py").write_text(TESTS, encoding="utf-8")
    plugins = ("--disable-plugin-autoload", "-p", "pytest_timeout", "-p", "tests.time_limit")
    process = python("-m", "pytest", "-v", "--timeout", "100", "--rootdir", folder, *plugins, folder)
    return dict(re.findall(r"::test_(\w+) ([A-Z]+) ", process.stdout))


def test_a_slow_report_changes_no_outcome(outcomes):
    assert outcomes.items() >= {"error": "ERROR", "failure": "FAILED", "last": "PASSED"}.items()


def test_the_limit_still_ends_a_test(outcomes):
    assert outcomes["endless"] in ("FAILED", "ERROR")


def test_the_projects_tests_use_the_plugin(pytestconfig):
    assert pytestconfig.pluginmanager.has_plugin("tests.time_limit")
