"""These tests check that a student's test passes only if every recorded operation was checked truly."""

import pytest

from tests.lab.pytest_plugin.student_folder import new_folder, pytest_process, run_pytest

# <!-- created: test_all.py -->
TESTS = """
import time
from concurrent.futures import ThreadPoolExecutor

import eventlet
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConfigurationError, NoNodeError

@pytest.fixture
def history(zookeeper):
    history = zookeeper.history()
    history.write("a", "old", lambda: None)
    history.write("a", "new", lambda: None)
    history.read("a", lambda: "new")
    return history

def test_read_after_the_check(history):
    history.check("sequential")
    history.read("a", lambda: "new")

def test_two_checks(history):
    history.check("linearizable")
    history.read("a", lambda: "new")
    history.check("linearizable")

def read_during_the_check(history, value):
    eventlet.spawn(history.read, "b", lambda: time.sleep(0.1) or value)
    eventlet.sleep(0.01)
    history.check("linearizable")

def test_stale_read_that_ends_after_the_test(history):
    read_during_the_check(history, "old")

def test_fresh_read_that_ends_after_the_test(history):
    read_during_the_check(history, "new")

@pytest.fixture
def stale_teardown(history):
    yield
    history.read("a", lambda: "old")

def test_stale_read_in_a_teardown(history, stale_teardown):
    history.check("linearizable")

@pytest.fixture
def checked(zookeeper):
    history = zookeeper.history()
    history.write("a", "first", lambda: None)
    yield history
    history.check("linearizable")

def test_check_in_a_teardown(checked):
    checked.read("a", lambda: "first")

def test_stale_read_before_a_check_in_a_teardown(checked):
    checked.read("a", lambda: None)

def test_shared_history_without_operations(checked):
    pass

def test_history_without_operations(zookeeper):
    zookeeper.history()

def test_shared_history_without_a_check(history):
    pass

def test_skip_before_the_check(history):
    pytest.skip()

@pytest.fixture
def nodes(zookeeper):
    started = [zookeeper.start(time.sleep, 100) for _ in range(2)]
    time.sleep(0.1)
    yield started
    for node in started:
        node.resume()
        node.crash()

def test_clean_up_of_a_crashed_process(nodes):
    nodes[0].crash()

def test_second_crash(nodes):
    nodes[0].crash()
    nodes[0].crash()

def test_key_that_a_tour_reserves(history):
    history.write("a", "text", lambda: None, key="notes/1")
    history.read("a", lambda: None, key="notes/1")
    history.check("linearizable")

def write_and_check(history, action):
    history.write("a", "newest", action)
    history.read("a", lambda: "newest")
    history.check("linearizable")

def test_returned_request(zookeeper, history):
    client = zookeeper.client()
    write_and_check(history, lambda: client.set_async("/missing", b""))

def test_returned_future(zookeeper, history):
    client = zookeeper.client()
    write_and_check(history, lambda: ThreadPoolExecutor().submit(client.set, "/missing", b""))

def test_returned_thread(zookeeper, history):
    write_and_check(history, lambda: eventlet.spawn(lambda: False))

def test_dropped_request(zookeeper, history):
    client = zookeeper.client()
    write_and_check(history, lambda: client.set_async("/missing", b"") and None)

def test_dropped_request_that_succeeds(zookeeper, history):
    client = zookeeper.client()
    write_and_check(history, lambda: client.create_async("/x") and None)

def test_returned_request_that_is_refused_as_expected(zookeeper):
    client, history = zookeeper.client(), zookeeper.history(refused=NoNodeError)
    assert not history.write("a", b"1", lambda: client.set_async("/x", b"1"))
    assert history.write("a", b"2", lambda: client.create_async("/x", b"2"))
    history.read("a", lambda: client.get("/x")[0])
    history.check("linearizable")

def test_client_that_names_anothers_hosts_shares_its_cut(zookeeper):
    first = zookeeper.client()
    second = KazooClient(",".join(f"{host}:{port}" for host, port in first.hosts))
    second.start()
    zookeeper.cut(first)
    reply = second.exists_async("/")
    assert not reply.wait(0.5)
    zookeeper.heal(first)
    assert reply.get()

@pytest.mark.parametrize("chroot", ["", "/app"])
def test_set_hosts(zookeeper, chroot):
    zookeeper.client().create("/app/app", makepath=True)
    client = KazooClient(f"one:2181{chroot}")
    client.set_hosts(f"two:2181,three:2181{chroot}")
    client.start()
    client.set_hosts(zookeeper.hosts + chroot, randomize_hosts=False)
    zookeeper.expire(client)
    assert client.get_children("/") == ["app"]
    with pytest.raises(ConfigurationError):
        client.set_hosts("two:2181/other")
"""
FAILURES = {
    "read_after_the_check": 'missed 1 later operation: end the test with history.check("sequential")',
    "stale_read_that_ends_after_the_test": "linearizable: violated",
    "stale_read_in_a_teardown": "linearizable: violated",
    "key_that_a_tour_reserves": "linearizable: violated",
    "returned_request": "NoNodeError",
    "returned_future": "NoNodeError",
    "returned_thread": "or return nothing",
    "stale_read_before_a_check_in_a_teardown": "linearizable: violated",
    "shared_history_without_a_check": "never checked",
    "second_crash": "move it after a fixture's yield",
    "dropped_request": "before ZooKeeper refused it with NoNodeError",
}
VALID = (
    "two_checks",
    "check_in_a_teardown",
    "shared_history_without_operations",
    "history_without_operations",
    "skip_before_the_check",
    "clean_up_of_a_crashed_process",
    "fresh_read_that_ends_after_the_test",
    "dropped_request_that_succeeds",
    "returned_request_that_is_refused_as_expected",
    "client_that_names_anothers_hosts_shares_its_cut",
    "set_hosts[]",
    "set_hosts[/app]",
)


@pytest.fixture(scope="module", params=["simulated", pytest.param("real", marks=pytest.mark.slow)])
def failures(request, tmp_path_factory):
    folder = new_folder(tmp_path_factory.mktemp("student"))
    (folder / "test_all.py").write_text(TESTS, encoding="utf-8")
    if request.param == "real":
        return run_pytest(folder, ZK_HOSTS=request.getfixturevalue("hosts"))
    return run_pytest(folder, "--zookeeper", "simulated", "--zookeeper-seeds", "1")


@pytest.mark.parametrize("test", FAILURES)
def test_a_false_pass_is_prevented(failures, test):
    errors = [line for line in (failures[f"test_{test}"] or "").splitlines() if line.startswith("E ")]

    assert FAILURES[test] in "".join(errors)


@pytest.mark.parametrize("test", VALID)
def test_a_valid_test_passes(failures, test):
    assert failures[f"test_{test}"] is None


FAILING_CLEAN_UP = """
import time, pytest

@pytest.fixture
def node(zookeeper):
    yield zookeeper.start(time.sleep, 100)
    raise OSError

def test_it(node):
    time.sleep(1)
"""


def test_a_failed_clean_up_reports_a_running_process_as_running(tmp_path):
    (new_folder(tmp_path) / "test_all.py").write_text(FAILING_CLEAN_UP, encoding="utf-8")

    process = pytest_process(tmp_path, "--zookeeper", "simulated", "--zookeeper-seeds", "1")

    assert "output of sleep 100 (running)" in process.stdout
