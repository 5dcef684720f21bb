"""This module carries the lines that a run has executed to pytest-cov in the user's process.

The package ``coverage`` is imported only if the user's process is measuring.
"""

import importlib
import sys
import warnings
from typing import Any


def _current() -> Any:
    coverage: Any = sys.modules.get("coverage")
    return coverage.Coverage.current() if hasattr(coverage, "Coverage") else None


def current_options() -> dict[str, Any] | None:
    """Return the options with which this process is measured, or None if it is not."""
    if (current := _current()) is None:
        return None
    options = {name: current.get_option(f"run:{name}") for name in ("source", "source_pkgs", "branch")}
    return options | {"config_file": current.config.config_file or False}


def prepare(options: dict[str, Any]) -> Any:
    """Return a measurement that follows green threads, and writes no file. It has not started yet."""
    coverage = importlib.import_module("coverage")
    return coverage.Coverage(data_file=None, concurrency="greenlet", **options)


def finish(measurement: Any) -> dict[str, Any]:
    """Stop the ``measurement``, and return the lines or the branches of each file."""
    measurement.stop()
    with warnings.catch_warnings(action="ignore"):  # such as "no data was collected"
        data = measurement.get_data()
    return {file: (data.arcs if data.has_arcs() else data.lines)(file) for file in data.measured_files()}


def add(measured: dict[str, Any]) -> None:
    """Add a result of :func:`finish` to the measurement of this process."""
    current = _current()
    with warnings.catch_warnings(action="ignore"):
        data = current.get_data()
    if current.get_option("run:branch"):
        data.add_arcs({file: list(map(tuple, arcs)) for file, arcs in measured.items()})
    else:
        data.add_lines(measured)
