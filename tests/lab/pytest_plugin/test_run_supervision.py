"""These tests check that no process outlives its test. Each one holds a connection until it ends."""

import os
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack

import pytest

from tests.lab.pytest_plugin.student_folder import PLUGIN, new_folder

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.name != "posix", reason="Windows has no groups")]

# <!-- created: test_all.py holder.py -->
HOLDER = """
import os, signal, socket, subprocess, time

for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
    signal.signal(number, signal.SIG_IGN)
line = socket.create_connection(("127.0.0.1", int(os.environ["PORT"])))
subprocess.Popen(["sleep", "200"], stdout=line, start_new_session=True)
print("ready")
time.sleep(200)
"""
TESTS = """
import os, socket, time, pytest

@pytest.fixture
def line(zookeeper):
    holder = zookeeper.start("holder.py")
    while "ready" not in holder.output:
        time.sleep(0.05)
    holder.pause()
    line = socket.create_connection(("127.0.0.1", int(os.environ["PORT"])))
    if os.fork() == 0:
        time.sleep(200)
        os._exit(0)
    line.send(b"!")
    return line

def test_passes(line):
    pass

def test_dies(line):
    os._exit(3)

def test_waits(line):
    time.sleep(200)

@pytest.mark.zookeeper(limit_s=8)
def test_reaches_the_limit(line):
    time.sleep(200)
"""
PATIENCE_S = 90


@pytest.mark.parametrize(
    ("test", "signal_name", "status"),
    [
        ("passes", "", 0),
        ("dies", "", 1),
        ("reaches_the_limit", "", 1),
        ("waits", "SIGINT", 2),
        ("waits", "SIGKILL", -9),
    ],
)
def test_a_paused_script_its_child_and_a_fork_end_with_the_run(tmp_path, hosts, test, signal_name, status):
    folder = new_folder(tmp_path)
    (folder / "holder.py").write_text(HOLDER)
    (folder / "test_all.py").write_text(TESTS)
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-p",
        PLUGIN,
        "--zookeeper-processes=real",
        f"test_all.py::test_{test}",
    ]
    with socket.create_server(("127.0.0.1", 0)) as server, ExitStack() as stack:
        server.settimeout(PATIENCE_S)
        variables = os.environ | {
            "PYTHONPATH": str(folder / "installed"),
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            "ZK_HOSTS": hosts,
            "PORT": str(server.getsockname()[1]),
            "TMPDIR": str(folder),
        }
        # A shell's background job ignores SIGINT, and its children would inherit that.
        stack.callback(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        process = stack.enter_context(subprocess.Popen(command, cwd=folder, env=variables, process_group=0))
        stack.callback(process.kill)
        lines = [stack.enter_context(server.accept()[0]) for _ in range(2)]
        for line in lines:
            line.settimeout(PATIENCE_S)
        assert lines[1].recv(1) == b"!"

        if signal_name:
            os.killpg(process.pid, getattr(signal, signal_name))

        assert (process.wait(PATIENCE_S), [line.recv(1) for line in lines]) == (status, [b"", b""])
