"""This module runs a test on simulated servers, in a forked process.

The test needs its own process because a process cannot switch back from virtual time. The fixture
``zookeeper`` is not used for this, because it starts a second pytest for each file, and refuses the waits of
the master's threads. That second pytest has a fixed hash seed, which makes a user's run repeatable. A fork
of the current process is faster.
"""

import gc
import json
import os
import signal
import warnings
from types import SimpleNamespace

import pytest
from _pytest.runner import runtestprotocol

from app.os_support import IS_POSIX
from app.zookeeper.environment import current_environment
from lab.simulated import clock, environment
from tests.systems import NEEDS_WSL

SEED = 1
LIMIT_S = 200  # shorter than pytest's timeout, which would interrupt the waiting parent


def run(item):
    """Run the test in a fork of this process, and return its pytest reports."""
    if not IS_POSIX:
        skip = (str(item.path), item.location[1], f"on Windows, this test needs {NEEDS_WSL}")
        return [pytest.TestReport(item.nodeid, item.location, {}, "skipped", skip, "setup")]
    reading, writing = os.pipe()
    # eventlet warns that its hub doesn't survive a fork. The child doesn't need that hub.
    with warnings.catch_warnings(action="ignore"):
        child = os.fork()
    if child == 0:
        os.close(reading)
        _in_the_child(item, writing)
    os.close(writing)
    with os.fdopen(reading, encoding="utf-8") as pipe:
        output = pipe.read()
    _, status = os.waitpid(child, 0)
    if not output:
        reason = f"the test's process exited with {status}"
        return [pytest.TestReport(item.nodeid, item.location, {}, "failed", reason, "call")]
    read = item.config.hook.pytest_report_from_serializable
    reports = [read(config=item.config, data=data) for data in json.loads(output)]
    for report in reports:
        if isinstance(report.longrepr, list):  # pytest needs the place and reason of a skip as a tuple
            report.longrepr = tuple(report.longrepr)
    return reports


def _in_the_child(item, writing):
    """Run the test, write its reports to the pipe, and exit. The parent tears down shared fixtures."""
    try:
        gc.disable()  # a test is short; collecting would copy all that was imported
        os.fsync = lambda _: None  # fsync is slow, and these tests have no power failures
        signal.setitimer(signal.ITIMER_REAL, LIMIT_S)
        clock.begin(SEED).most_steps = None
        environment.install_environment(SEED)
        above = SimpleNamespace(listchain=lambda: item.listchain()[:-1])
        reports = runtestprotocol(item, log=False, nextitem=above)
        write = item.config.hook.pytest_report_to_serializable
        data = [write(config=item.config, report=report) for report in reports]
        with os.fdopen(writing, "w", encoding="utf-8") as pipe:
            json.dump(data, pipe, default=str)
    finally:
        os._exit(0)


class Ensemble:
    """The simulated replacement for an ensemble of three real servers."""

    kind = "simulated"

    @property
    def hosts(self):
        return current_environment().hosts

    def servers(self):
        return current_environment().servers


ENSEMBLE = Ensemble()
