"""This module defines what the user's pytest process asks of the process that runs a test."""

from dataclasses import dataclass
from typing import Any

# The name of the plugin that exists only in the process that runs the test.
SERVER_PLUGIN = "zookeeper-run-server"
# Python reads this as 0. The spelling tells it from a test's own choice, which a real process inherits.
OUR_HASH_SEED = "00"
BLOCKED_LINKS_ADVICE = (
    "While the test itself waits in a C library, such as gRPC or ZeroMQ, no client reaches the servers. "
    "Write eventlet.tpool.execute(stub.Put, request) instead of stub.Put(request), or start a script."
)


@dataclass(frozen=True)
class RunRequest:
    """One run of one test.

    Attributes:
        test: The test's node id.
        seed: The seed of the run.
        hosts: The connection string of real servers, or an empty text for simulated ones.
        limit_s: The seconds after which the test counts as hanging, on the clock of the servers.
        replay: The file for the replay if the run fails. With an empty text, nothing is recorded.
        has_real_processes: Whether scripts run as processes of the operating system.
    """

    test: str
    seed: int
    hosts: str
    limit_s: float
    replay: str = ""
    has_real_processes: bool = False


def add_section(report: Any, title: str, text: str) -> None:
    """Add a section to pytest's ``report`` of a failure."""
    if hasattr(report.longrepr, "addsection"):
        report.longrepr.addsection(title, text)
    else:
        report.longrepr = f"{report.longrepr}\n{text}"
