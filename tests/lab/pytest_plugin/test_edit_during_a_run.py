"""These tests check the advice for a test file that is saved while pytest runs."""

import pytest

from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

pytestmark = pytest.mark.slow

# The first test edits the file after pytest has collected it, and before the fixture collects it again.
CASES = """
from pathlib import Path

def test_edits_the_file():
    Path(__file__).write_text({new_text!r})

def test_with_the_fixture(zookeeper):
    pass
"""


@pytest.mark.parametrize("new_text", ["def test_renamed(zookeeper): pass", "def test_unfinished("])
def test_the_report_says_to_run_pytest_again(tmp_path, hosts, new_text):
    (new_folder(tmp_path) / "test_cases.py").write_text(CASES.format(new_text=new_text), encoding="utf-8")

    failures = run_pytest(tmp_path, "test_cases.py", ZK_HOSTS=hosts)

    assert "edited during this run, run pytest again" in failures["test_with_the_fixture"]
