"""These tests check what the imitation of threads and processes does where it lacks something."""

import pytest

from tests.commands import python
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

OPTION = "--zookeeper-processes real"
REFUSED = """
import _thread, os, socket, pytest
from kazoo.client import KazooClient

USES = {
    "signal": lambda: _thread.interrupt_main(),
    "socket": lambda: socket.socket(),
    "command": lambda: os.system("exit"),
    "option": lambda: KazooClient(read_only=True),
}

@pytest.mark.parametrize("use", USES)
def test_process(zookeeper, use):
    zookeeper.start(USES[use]).wait()

def test_itself(zookeeper):
    socket.socket()
"""
WITHOUT_POLICIES = """
from asyncio import events
from lab.pytest_plugin.runner.green_threads import patch_threads

for name in [name for name in vars(events) if "policy" in name.lower()]:
    delattr(events, name)
patch_threads(True, print)
"""


@pytest.fixture(scope="module")
def failures(tmp_path_factory):
    folder = new_folder(tmp_path_factory.mktemp("refused"))
    (folder / "test_refused.py").write_text(REFUSED, encoding="utf-8")
    return run_pytest(folder, "test_refused.py", "--zookeeper", "simulated", "--zookeeper-seeds", "1")


@pytest.mark.parametrize("use", ["signal", "socket", "command", "option"])
def test_a_refusal_in_a_process_names_real_processes(failures, use):
    assert OPTION in failures[f"test_process[{use}]"]


def test_a_refusal_in_the_test_itself_does_not_name_real_processes(failures):
    assert OPTION not in failures["test_itself"]


def test_threads_become_green_although_asyncio_has_no_policies():
    process = python("-c", WITHOUT_POLICIES)

    assert process.returncode == 0, process.stderr
