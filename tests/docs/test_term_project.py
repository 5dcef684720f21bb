"""These tests run the examples of docs/guides/term-project.md in a student's own folder."""

import os
import shutil
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.commands import ROOT, python
from tests.docs.pages import blocks
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest


def python_blocks(page):
    return [block.text for block in blocks(page) if block.kind == "python"]


# tests/repository/test_own_tests.py runs the second example, which is for the clone.
CRASH, _, COUNTER, REGISTER, CACHE, PAUSE, FENCING = python_blocks("docs/guides/term-project.md")
PAUSE_TEST = "test_a_paused_lock_holder_loses_no_deposit"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    top = new_folder(tmp_path_factory.mktemp("student"))
    for file in (*ROOT.glob("demo_*.py"), ROOT / "docs" / "examples" / "roles.py"):
        shutil.copy(file, top)
    return top


@pytest.fixture(scope="module")
def failures(folder):
    without_sync = REGISTER.replace('client.sync("/x")', "").replace("test_register", "test_without_sync")
    (folder / "test_page.py").write_text("\n".join([CRASH, COUNTER, REGISTER, without_sync, CACHE, PAUSE]))
    fenced = PAUSE.replace(PAUSE_TEST, "test_fenced")
    wait_for = CRASH.partition("def test_")[0]
    (folder / "test_fenced.py").write_text("\n".join([wait_for, fenced, FENCING]))
    return run_pytest(folder, "test_page.py", "test_fenced.py", "--zookeeper", "simulated")


def test_exactly_the_faulty_examples_fail(failures):
    failed = {name for name, failure in failures.items() if failure}
    assert (failed, len(failures)) == ({"test_counter", "test_without_sync", "test_cache", PAUSE_TEST}, 7)


@pytest.mark.parametrize(
    ("test", "cause"),
    [
        ("test_counter", "AssertionError"),
        ("test_without_sync", "violated"),
        ("test_cache", "monotonic reads: violated"),
        (PAUSE_TEST, "assert 10 == "),
    ],
)
def test_a_faulty_example_fails_as_the_page_says(failures, test, cause):
    assert cause in failures[test]


@pytest.mark.parametrize("words", [[], ["leader"], ["replica"], ["replica", "6"], ["backup", "1"]])
def test_an_unknown_role_gets_one_line(folder, words):
    process = python("roles.py", *words, cwd=folder)

    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (1, "", 1)


@pytest.mark.parametrize("port", ["none", pytest.param("closed", marks=pytest.mark.slow)])
def test_a_role_without_a_server_gets_one_line(folder, port):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        hosts = f"127.0.0.1:{closed.getsockname()[1] if port == 'closed' else port}"
        process = python("roles.py", "worker", cwd=folder, env=os.environ | {"ZK_HOSTS": hosts})

    assert (process.returncode, process.stderr.count("\n")) == (1, 1), process.stderr
    assert "ZK_HOSTS" in process.stderr


@pytest.fixture(scope="module")
def mishaps(folder):
    (folder / "fenced_deposit.py").write_text(
        "\n".join([CRASH, PAUSE, FENCING, "deposit()"]), encoding="utf-8"
    )
    shutil.copy(Path(__file__).with_name("term_project_mishaps.py"), folder / "test_mishaps.py")
    return run_pytest(folder, "test_mishaps.py", "--zookeeper", "simulated", "--zookeeper-seeds", "2")


@pytest.mark.parametrize("faults", ["pause", "lost reply", "lost reply and pause"])
def test_the_fenced_deposit_reports_what_is_stored(mishaps, faults):
    assert mishaps[f"test_deposit[{faults}]"] is None


@pytest.mark.parametrize("fault", ["crash", "lost reply"])
def test_a_client_works_after_a_fault_in_the_creation_of_the_object(mishaps, fault):
    assert mishaps[f"test_creation[{fault}]"] is None


@pytest.mark.slow
def test_the_answers_follow_a_backup_in_another_terminal(folder, place, tmp_path):
    variables = os.environ | {"ZK_HOSTS": place.hosts + place.chroot, "TMPDIR": str(tmp_path)}

    def start(role):
        command = sys.executable, "roles.py", role
        process = stack.enter_context(
            subprocess.Popen(command, cwd=folder, env=variables, stdout=subprocess.PIPE, text=True)
        )
        stack.callback(process.kill)
        return process

    def prints(process, text):
        return any(text in line for line in process.stdout)

    with ExitStack() as stack:
        backup = start("backup")
        primary = start("primary")
        assert prints(primary, ": success")

        backup.kill()
        assert prints(primary, ": aborted")

        assert prints(start("backup"), "deletes its copy")
        assert prints(primary, ": success")
