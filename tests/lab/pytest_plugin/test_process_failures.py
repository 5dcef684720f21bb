"""These tests check the reports of tests that start processes and fail."""

import re

import pytest

from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

# <!-- created: test_all.py broken.py missing.py -->
TESTS = """
import random, sys, threading, time
from contextlib import suppress
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, SessionExpiredError

def connect():
    client = KazooClient(timeout=4)
    client.start()
    return client

def idle():
    print("is idle")
    threading.Event().wait()

def writer(name):
    client = connect()
    while True:
        print(name, client.create("/item-", sequence=True), random.random(), time.time())

def test_exception(zookeeper):
    zookeeper.start(lambda: 1 / 0)

def test_exception_in_a_thread(zookeeper):
    zookeeper.start(lambda: threading.Timer(1, lambda: 1 / 0).start()).wait()

def test_wait_for_a_failed_process(zookeeper):
    def count():
        for second in range(30):
            print("has waited", second)
            time.sleep(1)

    zookeeper.start(lambda: 1 / 0)
    zookeeper.start(count).wait()

def test_syntax_error(zookeeper, tmp_path):
    (tmp_path / "broken.py").write_text("print(")
    zookeeper.start(tmp_path / "broken.py").wait()

def test_missing_script(zookeeper):
    zookeeper.start("missing.py")

def test_script_and_argument_in_one_text(zookeeper):
    zookeeper.start("test_all.py backup")

def test_called_function(zookeeper):
    zookeeper.start(print())

def test_missing_argument(zookeeper):
    zookeeper.start(writer)

def test_list_for_a_script(zookeeper):
    zookeeper.start("test_all.py", ["a"])

def test_resume_without_a_pause(zookeeper):
    zookeeper.start(idle).resume()

def test_resume_after_a_crash(zookeeper):
    process = zookeeper.start(idle)
    process.crash()
    process.resume()

def test_crash_after_the_end(zookeeper):
    process = zookeeper.start(print)
    process.wait()
    process.crash()

def test_relative_path(zookeeper):
    zookeeper.start(idle).crash(after_write="jobs")

def test_no_such_write(zookeeper):
    zookeeper.start(writer, "a").crash(after_write="/jobs")

def test_borrowed_client(zookeeper):
    zookeeper.start(zookeeper.client().create, "/x").wait()

def test_exit_in_a_listener(zookeeper):
    def program():
        connect().add_listener(sys.exit)
        idle()

    process = zookeeper.start(program)
    time.sleep(1)
    zookeeper.expire(*process.clients)

def test_wait_for_a_paused_process(zookeeper):
    process = zookeeper.start(idle)
    time.sleep(1)
    process.pause()
    process.wait()

@pytest.mark.parametrize("handled", [ConnectionLoss, SessionExpiredError])
def test_call_after_a_long_pause(zookeeper, handled):
    def program():
        client = connect()
        time.sleep(2)
        with suppress(handled):
            client.exists("/")

    process = zookeeper.start(program)
    time.sleep(1)
    process.pause()
    time.sleep(10)
    process.resume()
    process.wait()

def test_call_right_after_the_expiry(zookeeper):
    def program():
        client, lost = connect(), threading.Event()
        client.add_listener(lambda state: state == "LOST" and lost.set())
        lost.wait()
        client.exists("/")

    process = zookeeper.start(program)
    time.sleep(1)
    zookeeper.expire(*process.clients)
    process.wait()

def test_story(zookeeper):
    a, b = zookeeper.start(writer, "a"), zookeeper.start(writer, "b")
    time.sleep(0.2)
    a.crash(after_write="/item-")
    b.pause()
    time.sleep(0.2)
    b.resume()
    time.sleep(0.1)
    assert False

def test_endless_processes_end_with_the_test(zookeeper):
    zookeeper.start(writer, "a")
    paused = zookeeper.start(idle)
    time.sleep(0.01)
    paused.pause()
"""
ONE_LINE = {
    "missing_script": "there is no script 'missing.py'",
    "script_and_argument_in_one_text": "and then each argument",
    "called_function": "without calling it",
    "missing_argument": "writer cannot be called",
    "list_for_a_script": "cannot receive ['a']",
    "resume_without_a_pause": "not paused",
    "resume_after_a_crash": "has ended with the status -9",
    "crash_after_the_end": "has ended with the status 0",
    "relative_path": "begins with /",
    "no_such_write": "wrote nothing below /jobs",
    "borrowed_client": "which it has not created",
}
OPTIONS = ("--zookeeper", "simulated", "--zookeeper-seeds", "2")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    top = new_folder(tmp_path_factory.mktemp("student"))
    (top / "test_all.py").write_text(TESTS)
    return top


@pytest.fixture(scope="module")
def failures(folder):
    return run_pytest(folder, *OPTIONS)


def errors(failure):
    return re.findall(r"^E +(.*)", failure, re.M)


@pytest.mark.parametrize(
    ("test", "error"),
    [
        ("exception", "ZeroDivisionError"),
        ("exception_in_a_thread", "ZeroDivisionError"),
        ("syntax_error", "SyntaxError"),
    ],
)
def test_an_unhandled_exception_fails_the_test_and_names_its_process(failures, test, error):
    assert re.search(f"{error}.*raised in the process", failures[f"test_{test}"], re.S)


@pytest.mark.parametrize("test", ONE_LINE)
def test_an_impossible_call_gets_one_line(failures, test):
    (line,) = errors(failures[f"test_{test}"])

    assert ONE_LINE[test] in line


def test_a_test_does_not_wait_long_for_a_process_that_has_failed(failures):
    (error, *_) = errors(failures["test_wait_for_a_failed_process"])

    assert error.startswith("ZeroDivisionError")
    assert "has waited 0" in failures["test_wait_for_a_failed_process"]
    assert "has waited 10" not in failures["test_wait_for_a_failed_process"]


def test_an_exit_in_a_listener_fails_with_its_cause(failures):
    assert "ends only the thread of the connection" in errors(failures["test_exit_in_a_listener"])[0]


@pytest.mark.parametrize(
    ("handled", "raised"),
    [("ConnectionLoss", "SessionExpiredError"), ("SessionExpiredError", "ConnectionLoss")],
)
def test_the_seeds_try_both_errors_that_a_call_can_get_after_a_long_pause(folder, handled, raised):
    test = f"test_call_after_a_long_pause[{handled}]"

    failure = run_pytest(folder, f"test_all.py::{test}", "--zookeeper=simulated")[test]

    assert raised in errors(failure)[0]


def test_a_seed_refuses_a_call_between_an_expiry_and_the_next_connection(folder):
    test = "test_call_right_after_the_expiry"

    failure = run_pytest(folder, f"test_all.py::{test}", "--zookeeper=simulated")[test]

    assert "SessionExpiredError" in errors(failure)[0]


def test_the_time_limit_shows_where_a_paused_process_stands(failures):
    assert "idle in the paused idle is at" in failures["test_wait_for_a_paused_process"]


def test_endless_processes_end_with_the_test(failures):
    assert failures["test_endless_processes_end_with_the_test"] is None


def test_the_report_has_the_output_of_each_process(failures):
    sections = re.findall(r"output of (.*?) -+\n(?:\(.*\n)?(\w) /item-", failures["test_story"])

    assert sections == [("writer a (crashed)", "a"), ("writer b (running)", "b")]


def test_the_report_is_the_same_with_pytest_rerunfailures(folder, failures):
    pytest.importorskip("pytest_rerunfailures")

    again = run_pytest(folder, "test_all.py::test_story", *OPTIONS, "-p", "pytest_rerunfailures")

    assert again["test_story"] == failures["test_story"]


def test_a_seed_repeats_the_output_exactly(folder, failures):
    again = run_pytest(folder, "test_all.py::test_story", "--zookeeper=simulated", "--zookeeper-seed=1")

    assert again["test_story"] == failures["test_story"]


@pytest.mark.parametrize(
    "event",
    ["item-0000000000 now", "writer a crashes", "writer b is paused", "writer b continues"],
)
def test_the_replay_shows_requests_crashes_and_pauses(folder, failures, event):
    replay = re.search("Replay: (.*)", failures["test_story"])[1]

    assert event in (folder / replay).read_text(encoding="utf-8")
