"""These tests check ``subprocess``, ``multiprocessing`` and system calls with the fixture's real servers."""

import os
import re
from pathlib import Path

import pytest

from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest
from tests.lab.pytest_plugin.test_threaded_programs import hosts

__all__ = ["hosts"]

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.name != "posix", reason="Windows cannot fork")]

CASES = Path(__file__).with_name("other_process_cases.py").read_text(encoding="utf-8")
PLAIN_FIXTURE = """
import os, types, pytest

@pytest.fixture
def zookeeper():
    return types.SimpleNamespace(hosts=os.environ["ZK_HOSTS"])
"""
FIXTURE_CASES = """
import eventlet
from kazoo.handlers.eventlet import SequentialEventletHandler

def test_bytes_reach_a_command_without_a_flush_as_in_16_0():
    with subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE) as cat:
        cat.stdin.write(b"a")
        assert cat.stdout.read(1) == b"a"

def test_a_crashed_reader_frees_its_pipe(zookeeper):
    with subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE) as cat:
        reader = zookeeper.start(lambda: cat.stdout.read())
        time.sleep(0.1)
        reader.crash()
        cat.stdin.write(b"a")
        assert cat.stdout.read(1) == b"a"
    assert cat.stdout.closed

def test_output_can_be_closed_during_an_endless_read_as_in_16_0():
    with ThreadPoolExecutor() as pool, subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE) as cat:
        output = pool.submit(cat.stdout.read)
        cat.stdin.write(b"a")
        time.sleep(0.1)
    time.sleep(0.1)
    assert (output.result(), cat.stdout.closed) == (b"a", True)

def test_pipes_work_after_monkey_patch():
    eventlet.monkey_patch()
    test_a_thread_reads_while_another_fills_the_pipe()

def test_output_has_no_buffer_after_monkey_patch():
    eventlet.monkey_patch()
    with subprocess.Popen(["cat"], stdin=PIPE, stdout=PIPE) as cat:
        cat.stdin.write(b"a")
        assert cat.stdout.read(100) == b"a"

def test_a_command_may_ignore_its_input_after_monkey_patch():
    eventlet.monkey_patch()
    assert subprocess.run(["true"], input=bytes(300_000)).returncode == 0

def test_os_system_stops_the_green_threads_of_an_eventlet_program():
    KazooClient(handler=SequentialEventletHandler())
    eventlet.spawn_after(0.1, go)
    assert os.system("sleep 0.3; [ ! -e go ]") == 0

def test_a_command_inherits_the_variables_of_its_own_process(zookeeper, monkeypatch):
    def echo():
        return subprocess.getoutput("echo ${NODE_NAME-none}")

    processes = []
    for name in "abc":
        processes.append(zookeeper.start(lambda: print(echo(), end="")))
        monkeypatch.setenv("NODE_NAME", name)
    assert [each.wait() or each.output for each in processes] == ["none", "a", "b"]
    assert echo() == "c"

def test_a_fork_copies_no_other_process(zookeeper):
    other = zookeeper.start(lambda: (time.sleep(0.2), os.system("echo once >> log")))
    zookeeper.start(lambda: forked(time.sleep, 0.5).join()).wait()
    other.wait()
    assert Path("log").read_bytes().split() == [b"once"]

def test_a_default_timeout_of_sockets_breaks_no_link(zookeeper):
    socket.setdefaulttimeout(0.2)
    states = []
    connect(zookeeper.hosts).add_listener(states.append)
    time.sleep(0.6)
    assert states == []
"""


def names_in(cases):
    return re.findall(r"^def (test_\w+)", cases, re.M)


def folder_with(tmp_path_factory, cases):
    folder = new_folder(tmp_path_factory.mktemp("other_processes"))
    (folder / "test_cases.py").write_text(cases, encoding="utf-8")
    return folder


@pytest.fixture(scope="module")
def failures(tmp_path_factory, hosts):
    return run_pytest(folder_with(tmp_path_factory, CASES + FIXTURE_CASES), "test_cases.py", ZK_HOSTS=hosts)


def test_the_cases_pass_without_our_plugin(tmp_path_factory, hosts):
    folder = folder_with(tmp_path_factory, CASES)
    (folder / "plain.py").write_text(PLAIN_FIXTURE, encoding="utf-8")

    assert set(run_pytest(folder, "test_cases.py", plugin="plain", ZK_HOSTS=hosts).values()) == {None}


@pytest.mark.parametrize("name", names_in(CASES + FIXTURE_CASES))
def test_a_case_passes_under_the_fixture(failures, name):
    assert {failure for case, failure in failures.items() if case.partition("[")[0] == name} == {None}
