"""This pytest plugin chooses the ZooKeeper servers of a test run, starts them, and reports their use.

It imports nothing from the project, so it costs nothing until a test needs servers. Other processes find and
own the servers, because their blocking waits would freeze the tests' green threads.

PYTEST_DONT_REWRITE: other modules import this one before pytest registers it.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal, NoReturn

import pytest

Kind = Literal["ZK_HOSTS", "container", "java", "simulated"]

_BACKENDS = {"container": "docker", "java": "java"}
_PROPERTY = "zookeeper"
_CHECK_S = 400  # longer than the download of the image may take
_STOP_S = 60


@dataclass(frozen=True)
class RealServers:
    """The addresses of running servers.

    Attributes:
        hosts: The connection string for clients.
        control: The socket for injecting faults into the servers, or None if they have none.
    """

    hosts: str
    control: str | None


@dataclass
class _Run:
    """What this process has found out and started so far."""

    session: pytest.Session | None = None
    problems: dict[Kind, str | None] = field(default_factory=dict)  # None if the kind is available
    started: dict[int, RealServers] = field(default_factory=dict)  # by the number of servers


_RUN = pytest.StashKey[_Run]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option --zookeeper."""
    parser.getgroup("zookeeper", "ZooKeeper").addoption(
        "--zookeeper",
        choices=(*_BACKENDS, "simulated"),
        help=(
            "the ZooKeeper servers that tests use (default: those in ZK_HOSTS if it is set, or else the "
            "first of these three that is available)"
        ),
    )
    parser.addini(
        "zookeeper_prefer_java",
        "without --zookeeper, try Java before a container, which needs more processor time",
        type="bool",
        default=False,
    )


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    """Stop before the first test if the servers that --zookeeper names are not available."""
    _run(session.config).session = session
    if session.config.getoption("zookeeper"):
        check_choice(session.config)


def chosen_kind(config: pytest.Config) -> Kind | None:
    """Return the kind of servers that the user chose with --zookeeper or ZK_HOSTS, if any."""
    option: Kind | None = config.getoption("zookeeper")
    return option or ("ZK_HOSTS" if _given_hosts() else None)


def check_choice(config: pytest.Config) -> None:
    """Raise pytest.UsageError if the user chose servers that are not available."""
    kind = chosen_kind(config)
    if kind is None or kind == "simulated" or _is_xdist_worker(config):
        return
    if problem := _problem(config, kind):
        raise pytest.UsageError(problem if kind == "ZK_HOSTS" else f"--zookeeper {kind}: {problem}")


def server_kind(config: pytest.Config) -> Kind:
    """Return the kind of servers that this run uses. No server is started."""
    return chosen_kind(config) or startable_kind(config)


def startable_kind(config: pytest.Config) -> Kind:
    """Return the kind of servers that this run starts for a test that cannot use those in ZK_HOSTS."""
    option: Kind | None = config.getoption("zookeeper")
    order: Sequence[Kind] = ("container", "java")
    if config.getini("zookeeper_prefer_java"):
        order = order[::-1]
    available = (kind for kind in order if not _problem(config, kind))
    return option or next(available, None) or "simulated"


def real_hosts(config: pytest.Config) -> str:
    """Return the connection string of this run's real server. See :func:`real_servers`."""
    return real_servers(config).hosts


def real_servers(config: pytest.Config, count: int = 1) -> RealServers:
    """Return the servers in ZK_HOSTS, or servers that are started once and removed at the end of the run.

    Call this from a fixture or a test. If the servers do not answer, the run stops with a one-line message.

    Args:
        config: The configuration of a run whose :func:`server_kind` is not "simulated".
        count: The number of servers to start.
    """
    if server_kind(config) == "ZK_HOSTS":
        if problem := _problem(config, "ZK_HOSTS"):
            _stop_run(config, problem)
        return RealServers(_given_hosts(), os.environ.get("LAB_CONTROL"))
    started = _run(config).started
    if count not in started:
        stack = ExitStack()
        config.add_cleanup(stack.close)
        started[count] = stack.enter_context(new_servers(config, count))
    return started[count]


@contextmanager
def new_servers(config: pytest.Config, count: int) -> Iterator[RealServers]:
    """Start ``count`` servers of the :func:`startable_kind` for the duration of a with statement.

    Their owner's standard input is a pipe from this process, so they are removed however this process ends.
    """
    command = [sys.executable, "-m", "lab", "servers", "--json", "--until-stdin-closes"]
    command += ["--servers", str(count), "--backend", _BACKENDS[startable_kind(config)]]
    pipe = subprocess.PIPE
    with (
        tempfile.TemporaryFile() as errors,
        subprocess.Popen(command, env=_environment(), stdin=pipe, stdout=pipe, stderr=errors) as owner,
    ):
        assert owner.stdout is not None
        line = owner.stdout.readline()  # the owner has a timeout for each step
        if not line:
            errors.seek(0)
            cause = errors.read().decode(errors="replace").strip().rpartition("\n")[2]
            _stop_run(config, f"{cause or 'ZooKeeper did not start'} (choose other servers with --zookeeper)")
        addresses = json.loads(line)
        try:
            yield RealServers(addresses["zk_hosts"], addresses["control"])
        finally:
            owner.terminate()  # closing the pipe is not enough while a forked process still has it
            owner.wait(_STOP_S)


def record_kind(item: pytest.Item, kind: Kind) -> None:
    """Count the test ``item`` under this ``kind`` of servers. Call this before the test's teardown."""
    if (_PROPERTY, kind) not in item.user_properties:
        item.user_properties.append((_PROPERTY, kind))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Print how many tests ran on each kind of servers."""
    counts = Counter(
        kind
        for outcome in ("passed", "failed", "xfailed", "xpassed")
        for report in terminalreporter.stats.get(outcome, [])
        for name, kind in getattr(report, "user_properties", [])
        if name == _PROPERTY
    )
    places = {
        "ZK_HOSTS": f"real servers at ZK_HOSTS={_given_hosts()}",
        "container": "real servers in Docker containers",
        "java": "real servers in Java processes",
        "simulated": "simulated servers",
    }
    for kind, place in places.items():
        if count := counts[kind]:
            terminalreporter.write_line(
                f"ZooKeeper: {count} {'test' if count == 1 else 'tests'} ran on {place}"
            )
    if counts and not chosen_kind(config):
        for kind, problem in _run(config).problems.items():
            if problem:
                terminalreporter.write_line(f"ZooKeeper: --zookeeper {kind} is not available: {problem}")


def _run(config: pytest.Config) -> _Run:
    return config.stash.setdefault(_RUN, _Run())


def _given_hosts() -> str:
    return ",".join(server.strip() for server in os.environ.get("ZK_HOSTS", "").split(","))


def _is_xdist_worker(config: pytest.Config) -> bool:
    return hasattr(config, "workerinput")


def _environment() -> dict[str, str]:
    """Return an environment in which ``lab`` and ``app`` are this project's, and not the user's."""
    top = str(Path(__file__).resolve().parents[2])
    path = os.pathsep.join(filter(None, (top, os.environ.get("PYTHONPATH"))))
    return {**os.environ, "PYTHONPATH": path, "PYTHONSAFEPATH": "1"}


def _problem(config: pytest.Config, kind: Kind) -> str | None:
    """Return why this kind of servers cannot be used, or None if it can. Each kind is checked once."""
    problems = _run(config).problems
    if kind not in problems:
        command = [sys.executable, "-m", "lab.real_servers.availability", kind]
        capture = config.pluginmanager.get_plugin("capturemanager")
        with capture.global_and_fixture_disabled() if capture else nullcontext():  # it announces a download
            check = subprocess.run(
                command, env=_environment(), stdout=subprocess.PIPE, timeout=_CHECK_S, check=False
            )
        failure = f"the check of {kind} ended with exit status {check.returncode}"
        problems[kind] = failure if check.returncode else json.loads(check.stdout)
    return problems[kind]


def _stop_run(config: pytest.Config, message: str) -> NoReturn:
    """End the run, so that the remaining tests do not all fail for the same reason."""
    session = _run(config).session
    if session and _is_xdist_worker(config):  # xdist would report pytest.exit as a crash
        session.shouldfail = message
        pytest.fail(message, pytrace=False)
    pytest.exit(message, pytest.ExitCode.USAGE_ERROR)
