"""This module turns pytest's report of a failure into the few lines with which the replay begins."""

import linecache
from itertools import takewhile
from pathlib import Path

import pytest

_MOST_FURTHER_LINES = 3


def failure_text(report: pytest.TestReport) -> str:
    """Return the first line of the ``report``'s message, then its place in the code, then a few details."""
    crash = getattr(report.longrepr, "reprcrash", None)
    first, *further = str(crash.message if crash else report.longreprtext).split("\n")
    lines = [first.removeprefix("AssertionError: ").removeprefix("Failed: ")]
    if crash and not first.startswith("Failed: "):  # the call of pytest.fail would only repeat the message
        code = linecache.getline(crash.path, crash.lineno).strip().removesuffix(", (")
        lines.append(f"{Path(crash.path).name}:{crash.lineno}: {code}")
    # pytest appends a diff after an empty line, and the comparison after an assertion's own message.
    details = further[:_MOST_FURTHER_LINES]
    lines += takewhile(lambda line: line.strip() and not line.startswith("assert "), details)
    return "\n".join(lines)
