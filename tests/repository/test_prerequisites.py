"""These tests check that REQUIRE_TOOLS=1 fails a run that has skipped tests for lack of a tool."""

import re

import pytest

from tests.commands import ROOT, python, surroundings
from tests.prerequisites import is_about_the_machine

SKIPS = {
    "test": ("test_skipped.py", "import pytest\ndef test_skipped(): pytest.skip({reason!r})"),
    "file": ("test_skipped.py", "import pytest\npytest.importorskip('absent', reason={reason!r})"),
    "folder": ("conftest.py", "import pytest\npytest.importorskip('absent', reason={reason!r})"),
}


def run_with_a_skip(project, what, reason, **variables):
    """Run one passing test beside a skipped test, file or folder, and return the process."""
    name, code = SKIPS[what]
    (project / "folder").mkdir()
    (project / "folder" / name).write_text(code.format(reason=reason), encoding="utf-8")
    (project / "test_passing.py").write_text("def test_passing(): pass", encoding="utf-8")
    variables = surroundings("REQUIRE_TOOLS", "PYTEST_ADDOPTS") | {"PYTHONPATH": str(ROOT)} | variables
    options = ("--disable-plugin-autoload", "-p", "tests.prerequisites")
    return python("-m", "pytest", *options, cwd=project, env=variables)


@pytest.mark.parametrize("what", SKIPS)
def test_a_skip_for_lack_of_a_tool_fails_the_run(what, tmp_path):
    process = run_with_a_skip(tmp_path, what, "a tool is needed", REQUIRE_TOOLS="1")
    assert process.returncode != 0
    assert "allows no such skip" in process.stdout


def test_a_file_may_be_skipped_for_a_property_of_the_machine(tmp_path):
    process = run_with_a_skip(tmp_path, "file", "this machine has no IPv6", REQUIRE_TOOLS="1")
    assert (process.returncode, "1 passed, 1 skipped" in process.stdout) == (0, True)


def test_without_the_variable_a_file_may_be_skipped_for_lack_of_a_tool(tmp_path):
    process = run_with_a_skip(tmp_path, "file", "a tool is needed")
    assert (process.returncode, "1 passed, 1 skipped" in process.stdout) == (0, True)


def test_a_test_that_needs_root_has_a_reason_that_require_tools_accepts():
    """CI may run as root, and then never sees these skips."""
    texts = [file.read_text(encoding="utf-8") for file in ROOT.glob("tests/**/*.py")]
    reasons = [reason for text in texts for reason in re.findall(r'geteuid\(\) != 0,\s+reason="(.+?)"', text)]

    assert reasons
    assert [reason for reason in reasons if not is_about_the_machine(reason)] == []
