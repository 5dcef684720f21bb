"""This pytest plugin provides the fixture ``zookeeper``, which tests a kazoo program under faults.

A test with this fixture runs once on real servers, or once for each seed on simulated ones. The runs take
place in other processes, so this process loads neither kazoo nor eventlet. The imports are relative, because
an installed package loads this module under another name. docs/guides/term-project.md is the manual.
"""

import re
import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from dataclasses import replace
from enum import IntEnum
from typing import TYPE_CHECKING, Any

import pytest
from _pytest.skipping import evaluate_skip_marks

from . import process_choice, servers
from .runner.run_client import RunClient, RunResult
from .runner.run_request import SERVER_PLUGIN, RunRequest, add_section

if TYPE_CHECKING:
    from .fixture import ZooKeeperFixture

_DEFAULTS = {"seeds": 20, "limit_s": 120, "simulated": False, "processes": None}
# One process serves the runs on simulated servers and one those on real servers, because a file may mix both.
_CLIENTS = pytest.StashKey[tuple[RunClient, RunClient]]()
_ENDS_PYTEST = (pytest.exit.Exception, KeyboardInterrupt)


class _Outcome(IntEnum):
    """The outcome of one run. A test has the greatest outcome among its runs."""

    SKIPPED = 0
    PASSED = 1
    FAILED_AS_EXPECTED = 2
    FAILED = 3


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    """Add the options that choose the servers and the seeds."""
    pluginmanager.register(servers)
    pluginmanager.register(process_choice)
    group = parser.getgroup("zookeeper", "ZooKeeper")
    group.addoption(
        "--zookeeper-seeds",
        type=int,
        metavar="N",
        help=f"on simulated servers, run each test with the seeds 1 to N (default: {_DEFAULTS['seeds']})",
    )
    group.addoption("--zookeeper-seed", type=int, metavar="SEED", help="run each test only with this seed")


def pytest_configure(config: pytest.Config) -> None:
    """Declare the marker, and check the options."""
    config.addinivalue_line(
        "markers",
        "zookeeper(seeds, limit_s, simulated, processes): the number of simulated runs, the seconds after "
        "which a run counts as hanging, whether the test always uses simulated servers, and whether its "
        "scripts are 'real' or 'imitated' processes",
    )
    seeds = config.getoption("zookeeper_seeds")
    if seeds is not None and seeds < 1:
        raise pytest.UsageError(f"--zookeeper-seeds {seeds} would run nothing: use 1 or more")
    if seeds is not None and servers.server_kind(config) != "simulated":
        raise pytest.UsageError("a test runs only once on real servers: add --zookeeper simulated")
    config.stash[_CLIENTS] = RunClient(config), RunClient(config)
    for client in config.stash[_CLIENTS]:
        config.add_cleanup(client.close)


@pytest.fixture
def zookeeper(_zookeeper_run: Any) -> Iterator[ZooKeeperFixture]:
    """Give the test kazoo clients below a new root znode, and faults to inject into their links."""
    with _zookeeper_run.fixture() as fixture:
        yield fixture


@pytest.fixture
def _zookeeper_run(pytestconfig: pytest.Config) -> Any:
    """Mark the tests of this plugin. Another fixture named ``zookeeper`` does not request this one."""
    server: Any = pytestconfig.pluginmanager.get_plugin(SERVER_PLUGIN)
    if server is None:
        pytest.fail("getfixturevalue cannot provide zookeeper: make it an argument", pytrace=False)
    return server.run


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    """Run a test that uses the fixture, and report the run that has the greatest outcome."""
    uses_fixture = "_zookeeper_run" in getattr(item, "fixturenames", ())
    if not uses_fixture or item.config.pluginmanager.has_plugin(SERVER_PLUGIN):
        return None
    skip = pytest.CallInfo.from_call(lambda: evaluate_skip_marks(item), "setup")
    if skip.excinfo or skip.result:
        return None  # pytest reports the marker before it sets up any fixture
    if hasattr(item.ihook, "pytest_timeout_cancel_timer"):  # each run has its own limit
        item.ihook.pytest_timeout_cancel_timer(item=item)
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    call: Any = pytest.CallInfo.from_call(lambda: _run(item), "setup", _ENDS_PYTEST)
    reports = [pytest.TestReport.from_item_and_call(item, call)] if call.excinfo else call.result
    if item.config.getoption("capture") == "no":
        sys.stdout.write(reports[-1].capstdout)
        sys.stderr.write(reports[-1].capstderr)
    teardown = reports.pop() if reports[-1].when == "teardown" else None
    for report in reports:
        _log(item, report)
    # An error in this process's own teardown replaces a teardown that has passed, so that there is only one.
    own_teardown = _tear_down_earlier_fixtures(item, nextitem)
    if teardown is not None and (teardown.failed or own_teardown.passed):
        _log(item, teardown)
    if teardown is None or not own_teardown.passed:
        _log(item, own_teardown)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


def _log(item: pytest.Item, report: pytest.TestReport) -> None:
    report.user_properties += [each for each in item.user_properties if each not in report.user_properties]
    item.ihook.pytest_runtest_logreport(report=report)


def _tear_down_earlier_fixtures(item: pytest.Item, nextitem: pytest.Item | None) -> pytest.TestReport:
    """End the fixtures that other tests have set up in this process, unless the next test needs them."""
    session = item.session
    following = None if session.shouldfail or session.shouldstop else nextitem
    capture = item.config.pluginmanager.get_plugin("capturemanager")
    with capture.item_capture("teardown", item) if capture else nullcontext():
        tear_down = session._setupstate.teardown_exact  # noqa: SLF001
        call = pytest.CallInfo.from_call(lambda: tear_down(following), "teardown", _ENDS_PYTEST)
    return pytest.TestReport.from_item_and_call(item, call)


def _run(item: pytest.Item) -> list[pytest.TestReport]:
    settings = _settings(item)
    kind: servers.Kind = "simulated" if settings["simulated"] else servers.server_kind(item.config)
    is_real = process_choice.is_real(item.config, settings["processes"], kind)
    servers.record_kind(item, kind)
    hosts = "" if kind == "simulated" else servers.real_hosts(item.config)
    on_simulated, on_real = item.config.stash[_CLIENTS]
    client = on_real if hosts else on_simulated
    # With the marker, one failing seed is enough, unless it expects a certain exception. A call of
    # pytest.xfail speaks only for its own seed.
    xfail = item.get_closest_marker("xfail")
    decisive = _Outcome.FAILED_AS_EXPECTED if xfail and "raises" not in xfail.kwargs else _Outcome.FAILED

    duration_s = 0.0
    exits: Sequence[str] = ()
    imitated: Sequence[str] = ()
    reports: list[pytest.TestReport] = []
    for seed in _seeds(item.config, 1 if hosts else settings["seeds"]):
        recorded = RunRequest(
            item.nodeid, seed, hosts, settings["limit_s"], _replay_file(item, seed), is_real
        )
        # Recording takes time, and a simulated run can be repeated for it.
        result = client.run(item, recorded if hosts else replace(recorded, replay=""))
        duration_s += sum(report.duration for report in result.reports)
        with_seed = "" if hosts else f"with seed {seed}, "
        exits = exits or [with_seed + each for each in result.exits]
        imitated = imitated or result.imitated
        reports = max(result.reports, reports, key=_outcome)
        if _outcome(reports) >= decisive:
            break

    if failed := next(filter(_has_failed, reports), None):
        replay = result.replay if hosts or result.has_died else _repeat(client.run(item, recorded))
        add_section(failed, f"seed {seed}", f"{_command(item, kind, seed)}\n{replay}".strip())
    notes = process_choice.imitation_notes(item.config, is_real, imitated)
    process_choice.add_notes(reports[-1], notes if failed else [*exits, *notes])
    last_call = _last_call(reports)
    for report in reports:
        report.duration = duration_s if report is last_call else 0.0
    return reports


def _repeat(result: RunResult) -> str:
    """Return the line on the replay, given the result of a failing seed's second run."""
    if any(report.failed for report in result.reports):
        return result.replay
    return "A second run of this seed passed, so the test depends on something else, such as a file."


def _settings(item: pytest.Item) -> dict[str, Any]:
    settings: dict[str, Any] = dict(_DEFAULTS)
    for marker in reversed(list(item.iter_markers("zookeeper"))):
        settings |= marker.kwargs
        numbers = settings["seeds"], settings["limit_s"]
        is_positive = all(isinstance(number, int | float) and number >= 1 for number in numbers)
        if marker.args or settings.keys() != _DEFAULTS.keys() or not is_positive:
            example = "@pytest.mark.zookeeper(seeds=50, limit_s=300, simulated=True)"
            pytest.fail(f"the marker is invalid: write it like {example}", pytrace=False)
        if settings["processes"] not in (None, *process_choice.KINDS):
            pytest.fail('the marker is invalid: processes is "real" or "imitated"', pytrace=False)
    return settings


def _seeds(config: pytest.Config, default: int) -> Sequence[int]:
    if (seed := config.getoption("zookeeper_seed")) is not None:
        return [seed]
    return range(1, int(config.getoption("zookeeper_seeds") or default) + 1)


def _outcome(reports: Sequence[pytest.TestReport]) -> _Outcome:
    if any(map(_has_failed, reports)):
        return _Outcome.FAILED
    if any(report.skipped and hasattr(report, "wasxfail") for report in reports):
        return _Outcome.FAILED_AS_EXPECTED
    call = _last_call(reports)
    return _Outcome.SKIPPED if call is None or call.skipped else _Outcome.PASSED


def _last_call(reports: Sequence[pytest.TestReport]) -> pytest.TestReport | None:
    """Return the report of the test's own call, which follows those of its subtests."""
    return next((report for report in reversed(reports) if report.when == "call"), None)


def _has_failed(report: pytest.TestReport) -> bool:
    """A run that passes despite a strict xfail has not failed, because another seed may fail as expected."""
    return report.failed and not str(report.longrepr).startswith("[XPASS(strict)]")


def _replay_file(item: pytest.Item, seed: int) -> str:
    name = re.sub(r"\W+", "-", f"{item.path.stem}-{item.nodeid.partition('::')[2]}", flags=re.ASCII)
    return str(item.config.invocation_params.dir / f"replay-{name[-150:].strip('-')}-{seed}.html")


def _command(item: pytest.Item, kind: str, seed: int) -> str:
    folder = item.config.invocation_params.dir
    file = item.path.relative_to(folder) if item.path.is_relative_to(folder) else item.path
    words = ["pytest", f"{file.as_posix()}::{item.nodeid.partition('::')[2]}"]
    words += [] if kind == "ZK_HOSTS" else ["--zookeeper", kind]
    if kind != "simulated" and item.config.getoption("zookeeper_processes") == "real":
        words += ["--zookeeper-processes", "real"]
    purpose = "Repeat" if kind == "simulated" else "Try again (the timing of real servers varies)"
    return f"{purpose}: {shlex.join(words)} --zookeeper-seed {seed}"
