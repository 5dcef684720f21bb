"""These tests compare the fixture with plain kazoo, real threads and a real server, on small programs."""

import json
import re
import shutil
import uuid

import pytest

from app.zookeeper import client as zk
from lab.pytest_plugin.servers import real_hosts, server_kind
from tests.commands import python
from tests.lab.pytest_plugin import threaded_programs
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest
from tests.lab.pytest_plugin.threaded_programs import ENDINGS, NEED_REAL_SERVERS
from tests.prerequisites import require_zookeeper

TEST_FILE = """
import pytest
import threaded_programs as programs

def case(name, ending):
    limit_s = programs.HANG_S if ending == "hangs" else 2 * programs.PATIENCE_S
    return pytest.param(name, marks=pytest.mark.zookeeper(seeds=2, limit_s=limit_s))

@pytest.mark.parametrize("name", [case(*each) for each in programs.ENDINGS.items()])
def test(zookeeper, name):
    getattr(programs, name)(zookeeper.hosts)
"""
# The fixture names two kinds of hangs at once, and does not wait for the time limit.
HANG = re.compile("the test has not ended|listener waits for its own client|stops all green threads")


def outcome_of(failure):
    if failure is None:
        return "ok"
    error = re.search(r"^E +(.*)", failure, re.M)
    message = error[1] if error else failure
    return "hangs" if HANG.search(message) else message.partition(":")[0]


def outcomes_under_the_fixture(tmp_path_factory, *options, **variables):
    folder = new_folder(tmp_path_factory.mktemp("threads"))
    shutil.copy(threaded_programs.__file__, folder)
    (folder / "test_programs.py").write_text(TEST_FILE)
    failures = run_pytest(folder, "test_programs.py", *options, **variables)
    return {name: outcome_of(failures[f"test[{name}]"]) for name in ENDINGS}


@pytest.fixture(scope="module")
def on_simulated(tmp_path_factory):
    return outcomes_under_the_fixture(tmp_path_factory, "--zookeeper", "simulated")


@pytest.fixture(scope="module")
def hosts(pytestconfig):
    if server_kind(pytestconfig) != "ZK_HOSTS":
        require_zookeeper()
    return real_hosts(pytestconfig)


@pytest.fixture(scope="module")
def on_real(tmp_path_factory, hosts):
    return outcomes_under_the_fixture(tmp_path_factory, ZK_HOSTS=hosts)


@pytest.fixture(scope="module")
def without_fixture(hosts):
    root = f"/plain-{uuid.uuid4().hex}"
    server = hosts.split(",")[0]  # on one server, every client sees the roots at once
    with zk.session(server, session_timeout_s=30, deadline_s=30) as owner:
        for name in ENDINGS:
            owner.ensure_path(f"{root}/{name}")
        process = python(threaded_programs.__file__, server + root, timeout=200)
        owner.retry(owner.delete, root, recursive=True)
    return json.loads(process.stdout)


@pytest.mark.slow
@pytest.mark.parametrize("name", ENDINGS)
def test_a_program_ends_as_expected_without_the_fixture(without_fixture, name):
    assert without_fixture[name] == ENDINGS[name]


@pytest.mark.slow
@pytest.mark.parametrize("name", ENDINGS)
def test_a_program_ends_in_the_same_way_on_real_servers(on_real, name):
    assert on_real[name] == ENDINGS[name]


@pytest.mark.parametrize("name", ENDINGS)
def test_a_program_ends_in_the_same_way_on_simulated_servers_or_is_refused(on_simulated, name):
    assert on_simulated[name] == ("NotImplementedError" if name in NEED_REAL_SERVERS else ENDINGS[name])
