"""These tests check what the imitation of threads and processes does where it lacks something."""

import pytest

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
