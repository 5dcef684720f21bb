"""This pytest plugin chooses between real and imitated processes, and adds notes on them to the summary.

PYTEST_DONT_REWRITE: another module imports this one before pytest registers it.
"""

import signal
from collections.abc import Sequence

import pytest

from . import servers

KINDS = ("imitated", "real")
_NOTES = "zookeeper_notes"  # an attribute of a report, which pytest-xdist carries between processes


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option --zookeeper-processes."""
    parser.getgroup("zookeeper", "ZooKeeper").addoption(
        "--zookeeper-processes",
        choices=KINDS,
        default="imitated",
        help=(
            "how zookeeper.start runs a script: imitated with green threads (default), or as a real process "
            "of the operating system, which needs real servers"
        ),
    )


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    """Stop before the first test if the option asks for real processes, and there can be none."""
    if _is_asked_for(session.config) and (problem := _problem(servers.server_kind(session.config))):
        raise pytest.UsageError(f"--zookeeper-processes real: {problem}")


def is_real(config: pytest.Config, marked: str | None, kind: servers.Kind) -> bool:
    """Return whether a test has real processes. Skip the test if its marker asks for them in vain.

    Args:
        config: The configuration of the user's pytest run.
        marked: The choice of the test's marker, which overrides the option.
        kind: The test's servers.
    """
    if marked == "real" and (problem := _problem(kind)):
        raise pytest.skip.Exception(problem, _use_item_location=True)
    return marked == "real" if marked else _is_asked_for(config) and kind != "simulated"


def imitation_notes(config: pytest.Config, has_real_processes: bool, imitated: Sequence[str]) -> list[str]:
    """Return a note if the processes named in ``imitated`` were no real ones, against the user's wish."""
    if not imitated or not (has_real_processes or _is_asked_for(config)):
        return []
    reason = "only a script can be a real process" if has_real_processes else "of the test's marker"
    return [f"{', '.join(imitated)} {'was' if len(imitated) == 1 else 'were'} imitated, because {reason}"]


def add_notes(report: pytest.TestReport, notes: Sequence[str]) -> None:
    """Let the summary show these ``notes`` on the test of ``report``."""
    if notes:
        setattr(report, _NOTES, notes)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print the notes of all tests."""
    for reports in terminalreporter.stats.values():
        for report in reports:
            for note in getattr(report, _NOTES, ()):
                terminalreporter.write_line(f"ZooKeeper: {report.nodeid}: {note}", yellow=True)


def _is_asked_for(config: pytest.Config) -> bool:
    return bool(config.getoption("zookeeper_processes") == "real")


def _problem(kind: servers.Kind) -> str:
    if not hasattr(signal, "SIGSTOP"):
        return "real processes need POSIX signals: use Linux, macOS or WSL"
    if kind == "simulated":
        return "real processes need real servers: use --zookeeper container, --zookeeper java or ZK_HOSTS"
    return ""
