"""These tests compare ``zookeeper.start`` with the operating system's processes, SIGKILL and SIGSTOP."""

import json
import os
import shutil
import uuid
from pathlib import Path

import pytest

from tests.commands import ROOT
from tests.lab.pytest_plugin import process_scenarios
from tests.lab.pytest_plugin.process_scenarios import SCENARIOS
from tests.lab.pytest_plugin.real_processes import RealSystem
from tests.lab.pytest_plugin.script_table import HELPER, IMPORTS, SCRIPTS
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

pytestmark = pytest.mark.skipif(os.name != "posix", reason="Windows has no SIGSTOP")

SCENARIO_TESTS = """
import pytest
import process_scenarios as scenarios

@pytest.mark.zookeeper(seeds=3)
@pytest.mark.parametrize("name", scenarios.SCENARIOS)
def test(zookeeper, name):
    assert getattr(scenarios, name)(zookeeper) == scenarios.SCENARIOS[name]
"""
ASYNCIO_TESTS = """
import asyncio, socket, time
import pytest

def run():
    asyncio.run(asyncio.sleep(1))

def current_loop():
    asyncio.set_event_loop(asyncio.new_event_loop())
    time.sleep(0.01)
    asyncio.get_event_loop().run_until_complete(asyncio.sleep(1))

@pytest.mark.parametrize("program", [run, current_loop])
def test_loops(zookeeper, program):
    first, second = zookeeper.start(program), zookeeper.start(program)
    time.sleep(0.1)
    first.crash()
    assert [second.wait(), zookeeper.start(program).wait()] == [0, 0]

async def greet(reader, writer):
    writer.write(b"!")
    await reader.read()

async def serve():
    server = await asyncio.start_server(greet, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1])
    await server.serve_forever()

def test_connection(zookeeper):
    server = zookeeper.start(lambda: asyncio.run(serve()))
    while not server.output:
        time.sleep(0.01)
    with socket.create_connection(("127.0.0.1", int(server.output)), timeout=60) as peer:
        assert peer.recv(1) == b"!"
        server.crash()
        assert peer.recv(1) == b""
"""
SCRIPT_TESTS = """
import json, pathlib, pytest

REAL = json.loads(pathlib.Path("real.json").read_text())

@pytest.mark.zookeeper(seeds=1)
@pytest.mark.parametrize("name", REAL)
def test(zookeeper, name):
    copies = [zookeeper.start(f"scripts/try_{name}.py", word) for word in ("one", "two")]
    assert [[copy.wait(), copy.output] for copy in copies] == REAL[name]
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    top = new_folder(tmp_path_factory.mktemp("processes"))
    programs = Path(__file__).with_name("programs").glob("*.py")
    for file in (*programs, *ROOT.glob("demo_*.py"), ROOT / "docs/examples/roles.py"):
        shutil.copy(file, top)
    shutil.copy(process_scenarios.__file__, top)
    (top / "test_scenarios.py").write_text(SCENARIO_TESTS)
    return top


@pytest.fixture(scope="module")
def script_tests(folder):
    """Run the scripts with Python, and return a test file that expects the same from the fixture."""
    (folder / "scripts").mkdir()
    (folder / "scripts/helper.py").write_text(HELPER)
    (folder / "common").mkdir()
    (folder / "common/store.py").write_text(HELPER)
    real = {}
    with RealSystem(folder) as system:
        for name, text in SCRIPTS.items():
            (folder / f"scripts/try_{name}.py").write_text(IMPORTS + text, encoding="utf-8")
            copies = [system.start(f"scripts/try_{name}.py", word) for word in ("one", "two")]
            real[name] = [[copy.wait(), copy.output] for copy in copies]
    assert "Traceback" not in str(real)
    (folder / "real.json").write_text(json.dumps(real))
    (folder / "test_scripts.py").write_text(SCRIPT_TESTS)
    return "test_scripts.py"


@pytest.fixture(
    scope="module",
    params=["simulated", *(pytest.param(way, marks=pytest.mark.slow) for way in ("real", "real processes"))],
)
def failures_of(request, folder):
    """Return a function that runs a test file once, with one kind of servers and of processes."""
    options = ["--zookeeper", "simulated"] if request.param == "simulated" else []
    variables = {} if options else {"ZK_HOSTS": request.getfixturevalue("hosts")}
    if request.param == "real processes":
        options = ["--zookeeper-processes", "real"]
    results = {}

    def run(file):
        if file not in results:
            results[file] = run_pytest(folder, file, *options, **variables)
        return results[file]

    return run


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_scenario_ends_as_expected_with_real_processes(folder, hosts, name):
    server = hosts.split(",")[0]  # on one server, every client sees the root at once
    root = f"/processes-{uuid.uuid4().hex}"
    with RealSystem(folder, server) as owner:
        client = owner.client(timeout=30)
        client.create(root)
        owner.callback(client.retry, client.delete, root, recursive=True)
        with RealSystem(folder, server + root) as system:
            assert getattr(process_scenarios, name)(system) == SCENARIOS[name]


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_scenario_ends_in_the_same_way_under_the_fixture(failures_of, name):
    assert failures_of("test_scenarios.py")[f"test[{name}]"] is None


@pytest.fixture(scope="module")
def asyncio_failures(folder, hosts):
    (folder / "test_asyncio.py").write_text(ASYNCIO_TESTS)
    return run_pytest(folder, "test_asyncio.py", ZK_HOSTS=hosts)


@pytest.mark.slow
@pytest.mark.parametrize("program", ["run", "current_loop"])
def test_each_process_has_its_own_event_loop_of_asyncio(asyncio_failures, program):
    assert asyncio_failures[f"test_loops[{program}]"] is None


@pytest.mark.slow
def test_a_crash_closes_the_connections_that_asyncio_has_accepted(asyncio_failures):
    assert asyncio_failures["test_connection"] is None


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script_has_the_output_and_the_status_that_python_gives_it(failures_of, script_tests, name):
    assert failures_of(script_tests)[f"test[{name}]"] is None
