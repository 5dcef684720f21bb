"""This module provides the real servers on which a student's tests run."""

import pytest

from lab.pytest_plugin.servers import real_hosts, server_kind
from tests.prerequisites import require_zookeeper


@pytest.fixture(scope="module")
def hosts(pytestconfig):
    if server_kind(pytestconfig) != "ZK_HOSTS":
        require_zookeeper()
    return real_hosts(pytestconfig)
