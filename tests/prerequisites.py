"""This module skips the tests that need more than Python and make, on a machine that has nothing more.

With REQUIRE_ZOOKEEPER=1, a missing ZooKeeper fails these tests instead of skipping them. With
REQUIRE_TOOLS=1, which CI sets, so does every other missing program or package.

PYTEST_DONT_REWRITE: other modules import this one before pytest registers it.
"""

import os
import re
import shutil
from collections.abc import Iterator

import pytest

from lab.pytest_plugin.servers import startable_kind

NO_ZOOKEEPER = (
    "real ZooKeeper servers are needed: start Docker, or install ZooKeeper "
    "(sudo apt-get install zookeeper, or brew install zookeeper)"
)
# The reasons to skip a test that no installation can remove: the system, the user, the network, the input, or
# a copy of the project without its git history.
_ABOUT_THE_MACHINE = re.compile(
    r"Linux|Debian|/proc|needs root|IPv6|no \S+ here: |the name 'zookeeper' is known|ZK_HOSTS|ETCD_HISTORIES"
    r"|--zookeeper simulated|no git history"
)
_configs: list[pytest.Config] = []


def pytest_configure(config: pytest.Config) -> None:
    _configs.append(config)
    config.add_cleanup(_configs.pop)


def current_config() -> pytest.Config:
    """Return the configuration of this run, for helpers that are not fixtures."""
    return _configs[-1]


def is_about_the_machine(reason: str) -> bool:
    """Return whether a test was skipped for a property of the machine, and not for lack of a tool."""
    return bool(_ABOUT_THE_MACHINE.search(reason))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Iterator[pytest.TestReport]:
    """Check the skip of a test."""
    return _fail_if_tool_is_required((yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Iterator[pytest.CollectReport]:
    """Check the skip of a whole file or folder."""
    return _fail_if_tool_is_required((yield))


def _fail_if_tool_is_required(report):
    """With REQUIRE_TOOLS=1, turn a skip for lack of a tool into a failure. Return the report."""
    if report.skipped and not hasattr(report, "wasxfail") and os.environ.get("REQUIRE_TOOLS") == "1":
        reason = report.longrepr[2]
        if not is_about_the_machine(reason):
            report.outcome, report.longrepr = "failed", f"REQUIRE_TOOLS=1 allows no such skip. {reason}"
    return report


def require_zookeeper() -> None:
    """Skip the current test unless real ZooKeeper servers can be started."""
    if startable_kind(current_config()) != "simulated":
        return
    if current_config().getoption("zookeeper"):
        pytest.skip("real ZooKeeper servers are needed, but --zookeeper simulated was given")
    if os.environ.get("REQUIRE_ZOOKEEPER") == "1":
        pytest.fail(f"REQUIRE_ZOOKEEPER=1, but {NO_ZOOKEEPER}")
    pytest.skip(NO_ZOOKEEPER)


def require_program(name: str) -> None:
    """Skip the current test unless this program is on the PATH."""
    if shutil.which(name) is None:
        pytest.skip(f"the program {name} is needed")
