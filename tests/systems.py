"""This pytest plugin leaves out the tests that the operating system cannot run.

A test with the marker ``linux(reason)`` is skipped on other systems. On Windows, plain ``pytest`` runs only
the scripts' tests, because the others start workers or fork.

PYTEST_DONT_REWRITE: other modules import this one before pytest registers it.
"""

import sys
from pathlib import Path

import pytest

from app.os_support import IS_POSIX
from tests.parts import is_plain_run

IS_LINUX = sys.platform == "linux"
WINDOWS_FOLDER = Path("tests/scripts")
NEEDS_WSL = "WSL2 (install it with `wsl --install`)"


def _is_limited(config: pytest.Config) -> bool:
    return not IS_POSIX and is_plain_run(config)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave the other tests out of a plain run on Windows, where some of them cannot even be imported."""
    folder = config.rootpath / WINDOWS_FOLDER
    is_on_the_way = folder.is_relative_to(collection_path) or collection_path.is_relative_to(folder)
    return True if _is_limited(config) and not is_on_the_way else None


def pytest_itemcollected(item: pytest.Item) -> None:
    """Skip a test that needs Linux on another system."""
    if marker := item.get_closest_marker("linux"):
        [reason] = marker.args
        item.add_marker(pytest.mark.skipif(not IS_LINUX, reason=f"Linux is needed for {reason}"))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Say what a plain run on Windows has left out."""
    if _is_limited(config):
        terminalreporter.write_line(
            f"On Windows, pytest runs only {WINDOWS_FOLDER.as_posix()}. The other tests need {NEEDS_WSL}."
        )
