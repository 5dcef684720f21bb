"""These tests compare pytest's reports with the fixture and with an ordinary fixture of the same name."""

import re
import shutil
from functools import cache
from xml.etree import ElementTree

import pytest

from tests.lab.pytest_plugin import pytest_outcomes
from tests.lab.pytest_plugin.student_folder import PLUGIN, new_folder, pytest_process

ORDINARY_FIXTURE = "import pytest\n@pytest.fixture\ndef zookeeper(): pass\n"
# An editor's plugin tells the editor about each of these events, in whichever process it is loaded.
EDITOR = """
def tell(*words):
    with open("events.txt", "a", encoding="utf-8") as events:
        print(*words, file=events)

def pytest_runtest_logstart(nodeid): tell("start", nodeid)
def pytest_runtest_logfinish(nodeid): tell("finish", nodeid)
def pytest_sessionfinish(exitstatus): tell("end", int(exitstatus))
def pytest_report_teststatus(report): tell("status", report.nodeid, report.when, report.outcome)
def pytest_runtest_logreport(report):
    tell(report.head_line, report.when, report.outcome, report.skipped and type(report.longrepr))
    if "TestCase::test_subtest" not in report.nodeid:
        tell(repr(report.capstdout), repr(report.capstderr), repr(report.caplog))
"""
COMMON = ("-o", "junit_family=xunit1")  # the default family warns about properties
SWALLOWED = "py::TestCase::test_subtest"  # pytest captures its own progress line for a subtest of unittest
OPTIONS = {
    "verbose": ("-v", "-ra"),
    "first failure": ("-x",),
    "selection": ("-k", "xfail or skip", "--runxfail", "-rs", "-W", "error"),
}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    @cache
    def run(options, has_plugin):
        folder = new_folder(tmp_path_factory.mktemp("reports"))
        shutil.copy(pytest_outcomes.__file__, folder / "test_outcomes.py")
        (folder / "conftest.py").write_text(EDITOR)
        (folder / "ordinary.py").write_text(ORDINARY_FIXTURE)
        ours = ("--zookeeper", "simulated", "--zookeeper-seeds", "2") if has_plugin else ()
        plugin = PLUGIN if has_plugin else "ordinary"
        process = pytest_process(folder, "test_outcomes.py", *COMMON, *OPTIONS[options], *ours, plugin=plugin)
        return {
            "exit status": process.returncode,
            "terminal": summary_lines(process.stdout),
            "editor": (folder / "events.txt").read_text(encoding="utf-8").splitlines(),
            "JUnit": junit_cases(folder),
        }

    return run


def summary_lines(output):
    """Return the lines with the progress, the short summary and the totals."""
    lines = re.findall(r"^(?:test_outcomes.py[: ][^\d].*|[A-Z]{4,}[ \[(].*|=+ \d+ .*)", output, re.M)
    return [re.sub(r" in [\d.]+s.*", "", line).strip("= ") for line in lines if SWALLOWED not in line]


def junit_cases(folder):
    cases = ElementTree.parse(folder / "report.xml").iter("testcase")
    return [
        (case.get("name"), part.tag, part.get("message", "").partition("file /")[0], part.get("value"))
        for case in cases
        for part in case.iter()
        if part.tag != "properties" and part.get("name") != "zookeeper"  # the kind of servers
    ]


@pytest.mark.parametrize("output", ["exit status", "terminal", "editor", "JUnit"])
@pytest.mark.parametrize("options", OPTIONS)
def test_the_fixture_changes_no_report(results, options, output):
    expected = results(options, has_plugin=False)[output]

    assert expected
    assert results(options, has_plugin=True)[output] == expected
