"""This module defines what the user's pytest process asks of the process that runs a test."""

from dataclasses import dataclass
from typing import Any

# The name of the plugin that exists only in the process that runs the test.
SERVER_PLUGIN = "zookeeper-run-server"


@dataclass(frozen=True)
class RunRequest:
    """One run of one test.

    Attributes:
        test: The test's node id.
        seed: The seed of the run.
        hosts: The connection string of real servers, or an empty text for simulated ones.
        limit_s: The seconds after which the test counts as hanging, on the clock of the servers.
        replay: The file for the replay if the run fails. With an empty text, nothing is recorded.
    """

    test: str
    seed: int
    hosts: str
    limit_s: float
    replay: str = ""


def add_section(report: Any, title: str, text: str) -> None:
    """Add a section to pytest's ``report`` of a failure."""
    if hasattr(report.longrepr, "addsection"):
        report.longrepr.addsection(title, text)
    else:
        report.longrepr = f"{report.longrepr}\n{text}"
