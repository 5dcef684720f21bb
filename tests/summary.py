"""This pytest plugin ends a run with one line for each reason to skip, and with the number of reruns."""

from collections import Counter

import pytest


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print why tests were skipped, and which tests were run again after an inconclusive run."""
    reasons = Counter(
        report.longrepr[2].removeprefix("Skipped: ") for report in terminalreporter.stats.get("skipped", [])
    )
    for reason, count in reasons.most_common():
        terminalreporter.write_line(f"Skipped {count} {'test' if count == 1 else 'tests'}: {reason}")
    if terminalreporter.config.getoption("reruns", None):
        reruns = terminalreporter.stats.get("rerun", [])
        terminalreporter.write_line(f"Reruns after an inconclusive run: {len(reruns)}")
        for report in reruns:
            terminalreporter.write_line(f"  {report.nodeid}")
