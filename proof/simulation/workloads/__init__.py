"""This package has the simulated workloads.

A workload runs a protocol with clients and faults, and checks the result. The module ``NAME_workload``
defines the workload NAME through its function ``play``. The other modules that begin with NAME hold its
participants, its faults and its checkers. Those of ``pair`` begin with ``primary_backup``.
"""

from pathlib import Path

_FILES = Path(__file__).parent.glob("*_workload.py")
# The names of the built-in workloads.
WORKLOADS = tuple(sorted(file.stem.removesuffix("_workload") for file in _FILES))
# The workloads whose seeds run scripted scenarios. Their runs are neither shrunk nor cut short.
SCRIPTED = ("maintenance", "recovery")
WITH_WORKERS = {"worker", "update", "recovery", "maintenance"}
