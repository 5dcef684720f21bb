"""These tests check the choice between real and imitated processes, and pytest's notes on processes."""

import os
import re
import shlex
import signal
import subprocess
import sys

import pytest

from lab.pytest_plugin import process_choice
from lab.pytest_plugin.real.in_child.children import skips_sitecustomize
from tests.lab.pytest_plugin.student_folder import new_folder, pytest_process

pytestmark = pytest.mark.skipif(os.name != "posix", reason="Windows has no real processes")

# <!-- created: test_all.py usage.py idle.py -->
TESTS = """
import ctypes, sys, time, pytest

pytestmark = pytest.mark.zookeeper(seeds=1)

def misspelt(zookeeper):
    process = zookeeper.start("usage.py", "bakup")
    while not process.output:
        time.sleep(0.05)
    time.sleep(2)
    return process

def test_exit_and_failure(zookeeper):
    misspelt(zookeeper)
    assert False

def test_exit_and_pass(zookeeper):
    misspelt(zookeeper)

def test_collected_exit(zookeeper):
    zookeeper.start("usage.py").wait()

def test_crash(zookeeper):
    zookeeper.start("usage.py").crash()

@pytest.mark.zookeeper(processes="real")
def test_wait_in_c(zookeeper):
    zookeeper.start("idle.py")
    ctypes.CDLL(None).usleep(1_100_000)

def test_function(zookeeper):
    zookeeper.start(print).wait()

@pytest.mark.zookeeper(processes="real")
def test_marked_real(zookeeper):
    pass

@pytest.mark.zookeeper(processes="imitated")
def test_marked_imitated(zookeeper):
    zookeeper.start("usage.py").wait()

@pytest.mark.zookeeper(simulated=True)
def test_marked_simulated(zookeeper):
    zookeeper.start(time.sleep, 1000).wait()

@pytest.mark.zookeeper(processes=True)
def test_invalid(zookeeper):
    pass
"""
EXIT = "the process usage bakup has exited with the status 1, after it printed 'no such role'"
BOTH_WAYS = pytest.mark.parametrize("way", ["simulated", pytest.param("real", marks=pytest.mark.slow)])


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    top = new_folder(tmp_path_factory.mktemp("student"))
    (top / "test_all.py").write_text(TESTS)
    (top / "usage.py").write_text("raise SystemExit('no such role')")
    (top / "idle.py").write_text("input()")
    return top


@pytest.fixture(scope="module")
def simulated(folder):
    return pytest_process(folder, "test_all.py", "-rA", "--zookeeper=simulated").stdout


@pytest.fixture(scope="module")
def real(folder, hosts):
    return pytest_process(folder, "test_all.py", "-rA", "--zookeeper-processes=real", ZK_HOSTS=hosts).stdout


def noted(output, text):
    return set(re.findall(f"^ZooKeeper: test_all.py::test_(\\w+): .*{text}", output, re.M))


@BOTH_WAYS
def test_a_failure_begins_with_an_uncollected_exit(request, way):
    assert re.search(f"_ test_exit_and_failure _+\n{EXIT}", request.getfixturevalue(way))


@BOTH_WAYS
def test_a_pass_mentions_only_an_uncollected_exit(request, way):
    output = request.getfixturevalue(way)

    assert noted(output, "has exited") == {"exit_and_pass"}
    assert "PASSED test_all.py::test_exit_and_pass" in output


@pytest.mark.slow
def test_the_summary_names_what_was_imitated_despite_the_option(real):
    assert noted(real, "was imitated") == {"function", "marked_imitated", "marked_simulated"}


@pytest.mark.slow
def test_a_pass_says_that_the_test_has_held_up_the_links(real):
    assert "wait_in_c" in noted(real, "stood still.*eventlet.tpool.execute")
    assert "PASSED test_all.py::test_wait_in_c" in real


def test_the_summary_is_silent_about_imitation_without_the_option(simulated):
    assert not noted(simulated, "imitated")


@pytest.mark.slow
def test_the_command_that_repeats_a_failure_has_the_option(real):
    assert "::test_exit_and_failure --zookeeper-processes real" in real


def test_a_hang_of_an_imitated_process_names_the_option(simulated):
    assert re.search("^E .*--zookeeper-processes real", simulated, re.M)


def test_the_marker_skips_on_simulated_servers(simulated):
    assert re.search(r"SKIPPED \[1\] test_all.py:\d+: real processes need real servers", simulated)


def test_the_marker_skips_without_signals(monkeypatch, pytestconfig):
    monkeypatch.delattr(signal, "SIGSTOP")

    with pytest.raises(pytest.skip.Exception, match="POSIX"):
        process_choice.is_real(pytestconfig, "real", "java")


def test_an_invalid_marker_is_an_error(simulated):
    assert 'processes is "real" or "imitated"' in simulated


def test_the_option_is_an_error_on_simulated_servers(folder):
    process = pytest_process(folder, "--zookeeper=simulated", "--zookeeper-processes=real")

    (line,) = process.stderr.strip().splitlines()
    assert (process.returncode, "need real servers" in line) == (pytest.ExitCode.USAGE_ERROR, True)


@pytest.mark.parametrize(
    "words", ["-Ic 1", "-u -E -c 1", "-X utf8 -BS -c 1", "-Wi::ImportWarning -sc 1 -I", "- -S"]
)
def test_the_options_that_skip_sitecustomize_are_those_of_python(tmp_path, words):
    (tmp_path / "sitecustomize.py").write_text("print('ran')")
    command = [sys.executable, *shlex.split(words)]

    output = subprocess.check_output(command, input=b"", env=os.environ | {"PYTHONPATH": str(tmp_path)})

    assert skips_sitecustomize(command) == (b"ran" not in output)
