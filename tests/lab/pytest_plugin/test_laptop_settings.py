"""These tests run the fixture under an editor's debugger, and with the settings of macOS."""

import os

import pytest

from lab.pytest_plugin.runner.run_server import _proxy_setting
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

pytestmark = pytest.mark.skipif(os.name != "posix", reason="Windows does not fork")

# This fake follows pydevd_constants and pydev_monkey.create_fork in debugpy 1.8.23.
DEBUGGER = """
import os, sys, types
sys.modules["pydevd"] = types.ModuleType("pydevd")
settings = sys.modules["_pydevd_bundle.pydevd_constants"] = types.ModuleType("pydevd_constants")
settings.SUPPORT_GEVENT = {is_gevent_mode}
if {follows_forks}:
    os.fork = lambda fork=os.fork: fork()
    os.fork.__module__ = "_pydev_bundle.pydev_monkey"
"""
WITH_AND_WITHOUT = "def test_with(zookeeper): zookeeper.client()\ndef test_without(): pass"
# On macOS, Python 3.15's subprocess has this flag, and then waits with select.kqueue.
MACOS = """
import resource, select, subprocess
resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
subprocess._CAN_USE_KQUEUE = True
if not hasattr(select, "kqueue"):
    subprocess.Popen._wait_kqueue = lambda *_: False
"""
ON_MACOS = """
import subprocess

def test_a_client_for_each_request(zookeeper):
    for _ in range(260):
        client = zookeeper.client()
        client.stop()
        client.close()

def test_no_kqueue(zookeeper):
    assert not subprocess._CAN_USE_KQUEUE
"""


def failures_of(tests, startup, folder, *options, **variables):
    """Run the tests with a Python that runs the code ``startup`` in every process."""
    new_folder(folder)
    (folder / "installed" / "sitecustomize.py").write_text(startup, encoding="utf-8")
    (folder / "test_mine.py").write_text(tests, encoding="utf-8")
    return run_pytest(folder, "test_mine.py", "--zookeeper-seed=1", *options, **variables)


def debug(folder, follows_forks=True, is_gevent_mode=False):
    debugger = DEBUGGER.format(follows_forks=follows_forks, is_gevent_mode=is_gevent_mode)
    return failures_of(WITH_AND_WITHOUT, debugger, folder, "--zookeeper=simulated")


def test_a_debugger_fails_only_the_test_with_the_fixture(tmp_path):
    failures = debug(tmp_path)

    assert "a debugger cannot stop" in failures["test_with"]
    assert failures["test_without"] is None


@pytest.mark.parametrize("setting", [{"follows_forks": False}, {"is_gevent_mode": True}], ids=str)
def test_a_debugger_that_does_not_hang_is_allowed(setting, tmp_path):
    assert debug(tmp_path, **setting)["test_with"] is None


@pytest.fixture(scope="module")
def on_macos(tmp_path_factory, hosts):
    return failures_of(ON_MACOS, MACOS, tmp_path_factory.mktemp("student"), ZK_HOSTS=hosts)


@pytest.mark.slow
@pytest.mark.parametrize("test", ["test_a_client_for_each_request", "test_no_kqueue"])
def test_a_default_of_macos_fails_no_test(on_macos, test):
    assert on_macos[test] is None


@pytest.mark.parametrize(
    ("platform", "variables", "added"),
    [
        ("darwin", {}, {"no_proxy": "*"}),
        ("darwin", {"http_proxy": ""}, {"no_proxy": "*"}),
        ("darwin", {"HTTPS_PROXY": "http://127.0.0.1:1"}, {}),
        ("darwin", {"no_proxy": "localhost"}, {}),
        ("linux", {}, {}),
    ],
)
def test_only_a_mac_without_proxy_variables_gets_no_proxy(platform, variables, added):
    assert _proxy_setting(platform, variables) == added
