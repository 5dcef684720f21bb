"""These tests check real processes under faults, and the reports of their failures."""

import os
import re
import shutil

import pytest

from lab.pytest_plugin.servers import _problem
from tests.commands import ROOT
from tests.docs.pages import blocks
from tests.lab.pytest_plugin import real_process_cases as cases
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest
from tests.prerequisites import require_zookeeper

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.name != "posix", reason="Windows has no SIGSTOP")]

ONE_LINE = {
    "refused[listener_waits]": "waits for its own client",
    "refused[listener_exits]": "ends only the thread of the connection",
    "refused[watch_exits]": "ends only the thread of the watches",
    "refused[isolated_child]": "-E, -I or -S",
    "request_through_a_twin": "zookeeper.client()",
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return new_folder(tmp_path_factory.mktemp("student"))


@pytest.fixture(scope="module")
def failures(folder, hosts):
    shutil.copy(cases.__file__, folder / "test_cases.py")
    return run_pytest(folder, "test_cases.py", ZK_HOSTS=hosts, PYTHONHASHSEED="")


def errors(failure):
    return re.findall(r"^E +(.*)", failure, re.M)


@pytest.mark.parametrize("test", [name for name in vars(cases) if name.startswith("test_pass_")])
def test_a_right_case_passes(failures, test):
    assert {failure for name, failure in failures.items() if name.partition("[")[0] == test} == {None}


@pytest.mark.parametrize("place", cases.MISTAKES)
def test_an_unhandled_exception_fails_the_test_with_the_programs_traceback(failures, place):
    report = "\n".join(errors(failures[f"test_mistake[{place}]"]))

    assert re.match(r'ZeroDivisionError.*in the process node.*node.py", line 2, in mistake', report, re.S)


def test_a_syntax_error_is_shown_at_its_line(failures):
    assert "node.py:2: SyntaxError" in failures["test_syntax_error"]


@pytest.mark.parametrize("test", ONE_LINE)
def test_what_cannot_work_gets_one_line(failures, test):
    (line,) = errors(failures[f"test_{test}"])

    assert ONE_LINE[test] in line


def test_the_time_limit_shows_where_a_script_is(failures):
    assert re.search("in node is at .*é 0/node.py:2", failures["test_time_limit"])


def test_a_report_says_that_the_test_has_held_up_the_links(failures):
    assert "the links stood still" in failures["test_wait_in_c"]


@pytest.mark.parametrize("text", ["a value", "# the first step", "node is paused", "node crashes"])
def test_the_replay_shows_requests_source_lines_and_faults(folder, failures, text):
    replay = re.search("Replay: (.*)", failures["test_story"])[1]

    assert text in (folder / replay).read_text(encoding="utf-8")


@pytest.mark.parametrize("kind", ["java", pytest.param("container", marks=pytest.mark.docker)])
def test_the_crash_test_of_the_guide_passes(folder, kind, pytestconfig):
    require_zookeeper()
    if problem := _problem(pytestconfig, kind):
        pytest.skip(problem)
    for file in (*ROOT.glob("demo_*.py"), ROOT / "docs/examples/roles.py"):
        shutil.copy(file, folder)
    texts = [block.text for block in blocks("docs/guides/term-project.md")]
    (folder / "test_pages.py").write_text(
        "\n".join(text for text in texts if 'start("roles.py"' in text), encoding="utf-8"
    )

    results = run_pytest(folder, "test_pages.py", "--zookeeper", kind, "--zookeeper-processes", "real")

    assert list(results.values()) == [None]
