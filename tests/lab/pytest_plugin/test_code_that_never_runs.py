"""These tests check that a student's test fails if the fixture could not run its functions."""

import re

import pytest

from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

# <!-- created: test_all.py -->
TESTS = """
import time
from functools import partial
from unittest.mock import Mock, create_autospec

import pytest

async def writer(name="a"):
    assert False

def plain(name="a"):
    return name

def steps():
    assert False
    yield

async def async_steps():
    yield

def test_run_with_yield(zookeeper):
    zookeeper.run(plain, steps)

def test_run_with_async_yield(zookeeper):
    zookeeper.run(async_steps)

def test_start_with_yield(zookeeper):
    zookeeper.start(lambda: steps())

def test_write_with_yield(zookeeper):
    zookeeper.history(in_doubt=Exception).write("a", 1, partial(steps))

def test_lambda_without_a_call(zookeeper):
    zookeeper.run(lambda: plain)

def test_factory(zookeeper):
    assert zookeeper.run(lambda: partial(plain))[0]() == "a"

def test_run_without_functions(zookeeper):
    zookeeper.run(*[])

def test_faults_without_with(zookeeper):
    zookeeper.client()
    zookeeper.random_faults()

def test_async_watch(zookeeper):
    zookeeper.client().exists("/", partial(writer))

def test_async_listener(zookeeper):
    zookeeper.client().add_listener(writer)

def test_data_watch_with_yield(zookeeper):
    zookeeper.client().DataWatch("/", lambda data, stat: steps())

def test_async_children_watch(zookeeper):
    zookeeper.client().ChildrenWatch("/", writer)

def test_type_error_that_data_watch_hides(zookeeper):
    zookeeper.client().DataWatch("/", lambda data, stat, event=0: event is None and plain(1, 2))

def test_watches_of_two_arguments(zookeeper):
    client, seen = zookeeper.client(), []
    def watch(data, stat):
        seen.append(data)
    for each in (watch, lambda *given: watch(*given), create_autospec(watch, side_effect=watch)):
        client.DataWatch("/", each)
    client.exists("/", Mock(spec=plain))
    assert len(seen) == 3

def waiting_after(mistake):
    try:
        mistake()
    finally:
        time.sleep(100)

def test_name_error_before_a_long_finally(zookeeper):
    zookeeper.start(waiting_after, lambda: typo)

def test_pause_in_a_handler(zookeeper):
    def retrying():
        try:
            {}["absent"]
        except KeyError:
            time.sleep(100)
    zookeeper.start(retrying)

def check_reads(zookeeper, read):
    history = zookeeper.history()
    history.write("a", 1, plain)
    history.read("b", read)
    history.read("b", read)
    history.check("sequential")

def test_read_without_return(zookeeper):
    def read():
        plain()
    check_reads(zookeeper, read)

def test_reads_that_lag(zookeeper):
    def read():
        return {}.get("x") or None
    check_reads(zookeeper, read)

def test_crash_at_once(zookeeper):
    zookeeper.start(plain).crash()

def test_pause_at_once_and_resume(zookeeper):
    process = zookeeper.start(plain)
    process.pause()
    process.resume()

def test_async_generator_that_is_read(zookeeper):
    with pytest.raises(StopIteration):
        zookeeper.run(async_steps)[0].asend(None).send(None)

def test_run(zookeeper):
    zookeeper.run(writer, writer)

def test_run_with_a_partial(zookeeper):
    zookeeper.run(partial(writer, "b"))

def test_run_beside_a_long_function(zookeeper):
    zookeeper.run(lambda: time.sleep(1000), lambda: writer())

def test_start(zookeeper):
    zookeeper.start(lambda: writer())

def test_write(zookeeper):
    history = zookeeper.history(in_doubt=Exception)
    history.write("a", 1, writer)
    history.read("a", lambda: 1)
    history.check("linearizable")

def test_read(zookeeper):
    zookeeper.history().read("a", lambda: writer())

def test_run_with_results(zookeeper):
    zookeeper.run(plain("a"), plain("b"))

def test_run_with_a_list(zookeeper):
    zookeeper.run([plain, plain])

def test_write_with_a_result(zookeeper):
    zookeeper.history(in_doubt=Exception).write("a", 1, plain())

def test_read_with_a_result(zookeeper):
    zookeeper.history().read("a", plain())

def test_partial_and_bound_method(zookeeper):
    assert zookeeper.run(partial(plain, "b"), "c".upper) == ["b", "C"]

def test_mocks(zookeeper):
    mocks = [create_autospec(plain, return_value=1), Mock(spec=plain, return_value=1)]
    assert zookeeper.run(*mocks) == [1, 1]
    history = zookeeper.history()
    assert history.write("a", 1, mocks[0])
    assert history.read("a", mocks[1]) == 1
    history.check("linearizable")

def test_generator_that_is_read(zookeeper):
    def numbers():
        yield 1

    assert list(*zookeeper.run(numbers)) == [1]

def test_exception_in_a_process(zookeeper):
    zookeeper.start(lambda: 1 / 0).wait()
"""
WITHOUT_ASYNC = "writer is an `async def`, so its code has not run: define it without async"
REMEDIES = {
    "lambda_without_a_call": "`lambda: plain(...)`",
    "run_without_functions": "pass at least one",
    "faults_without_with": "`with zookeeper.random_faults():`",
    "async_watch": "call of writer does not run its code",
    "async_listener": "call of writer does not run its code",
    "data_watch_with_yield": "call of steps does not run its code",
    "async_children_watch": "call of writer does not run its code",
    "type_error_that_data_watch_hides": "TypeError: plain() takes",
    "name_error_before_a_long_finally": "NameError",
    "read_without_return": "`return value`",
    "run_with_yield": "the code of steps has not run",
    "run_with_async_yield": "the code of async_steps has not run",
    "start_with_yield": "define it without yield",
    "write_with_yield": "define it without yield",
    "crash_at_once": "wait for its output",
    "run": WITHOUT_ASYNC,
    "run_with_a_partial": WITHOUT_ASYNC,
    "run_beside_a_long_function": WITHOUT_ASYNC,
    "start": WITHOUT_ASYNC,
    "write": WITHOUT_ASYNC,
    "read": WITHOUT_ASYNC,
    "run_with_results": "`lambda: f(x)`",
    "run_with_a_list": "`*functions`",
    "write_with_a_result": "`lambda: f(x)`",
    "read_with_a_result": "`lambda: f(x)`",
}


@pytest.fixture(scope="module", params=["simulated", pytest.param("real", marks=pytest.mark.slow)])
def failures(request, tmp_path_factory):
    folder = new_folder(tmp_path_factory.mktemp("student"))
    (folder / "test_all.py").write_text(TESTS, encoding="utf-8")
    if request.param == "real":
        return run_pytest(folder, ZK_HOSTS=request.getfixturevalue("hosts"))
    return run_pytest(folder, "--zookeeper", "simulated", "--zookeeper-seeds", "1")


@pytest.mark.parametrize("test", REMEDIES)
def test_a_function_that_cannot_run_fails_with_its_remedy(failures, test):
    errors = re.findall(r"^E +(.*)", failures[f"test_{test}"] or "", re.M)

    assert REMEDIES[test] in "".join(errors[:1])


def test_the_report_of_a_called_function_shows_the_line_of_the_test(failures):
    assert re.search(r'^> +zookeeper.run\(plain\("a"\)', failures["test_run_with_results"], re.M)


@pytest.mark.parametrize(
    "test",
    [
        "partial_and_bound_method",
        "mocks",
        "generator_that_is_read",
        "async_generator_that_is_read",
        "pause_at_once_and_resume",
        "factory",
        "watches_of_two_arguments",
        "pause_in_a_handler",
        "reads_that_lag",
    ],
)
def test_a_function_that_runs_is_accepted(failures, test):
    assert failures[f"test_{test}"] is None


def test_the_traceback_that_a_process_prints_begins_in_its_own_code(failures):
    output = failures["test_exception_in_a_process"].partition("Traceback (most recent call last):\n")[2]

    assert "test_all.py" in output.splitlines()[0]


@pytest.mark.slow
def test_a_real_process_reports_the_type_error_that_data_watch_hides(hosts, tmp_path):
    (new_folder(tmp_path) / "watcher.py").write_text(
        "from kazoo.client import KazooClient\n"
        "client = KazooClient()\n"
        "client.start()\n"
        "client.DataWatch('/', lambda data, stat, event=0: event is None and 'v' + 1)\n",
        encoding="utf-8",
    )
    test = "def test_watcher(zookeeper):\n    zookeeper.start('watcher.py').wait()\n"
    (tmp_path / "test_all.py").write_text(test, encoding="utf-8")

    assert (
        "TypeError" in run_pytest(tmp_path, "--zookeeper-processes", "real", ZK_HOSTS=hosts)["test_watcher"]
    )
