"""This module starts the process of ``run_server`` for a test file, and asks it for runs."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import pytest

from .. import servers
from . import measured_lines
from .run_request import BLOCKED_LINKS_ADVICE, OUR_HASH_SEED, RunRequest, add_section

_LINES_OF_A_STACK = 8
_LAST_BYTES = 20_000  # of what a run's child processes have printed
_STOP_S = 5
_IMITATION_ADVICE = (
    "If a started script computes without a pause or waits in a C library, such as gRPC or ZeroMQ, "
    "run it on real servers with --zookeeper-processes real."
)


@dataclass(frozen=True)
class RunResult:
    """The result of one run.

    Attributes:
        reports: pytest's reports, in order.
        replay: A line on the replay, or an empty text.
        has_died: Whether the run has ended its process before it could reply.
        exits: A sentence for each process that has exited with an error, unnoticed by the test.
        imitated: The names of the imitated processes.
    """

    reports: list[pytest.TestReport]
    replay: str = ""
    has_died: bool = False
    exits: Sequence[str] = ()
    imitated: Sequence[str] = ()


class RunClient:
    """The connection to the process that runs the tests of the current file.

    Args:
        config: The configuration of the user's pytest run.
    """

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._serving: tuple[Path, str] | None = None  # the file, and the real servers if any
        self._resources = ExitStack()

    def run(self, item: pytest.Item, request: RunRequest) -> RunResult:
        """Perform the ``request`` for the test ``item``."""
        if self._serving != (item.path, request.hosts) or not hasattr(os, "fork"):
            self._start(item.path, request.hosts)
        self._send(asdict(request))
        assert self._process.stdout is not None
        if line := self._process.stdout.readline().strip():  # the other process enforces the time limit
            reply = json.loads(line)
            if "measured" in reply:
                measured_lines.add(reply["measured"])
            reports = [self._parse(item, data) for data in reply["reports"]]
            failed = next((report for report in reports if report.failed), None)
            shows_output = self._config.getoption("showcapture", "all") not in ("no", "log")
            if failed and shows_output and (output := self._end_of_log()):
                add_section(failed, "Last uncaptured output, such as that of child processes", output)
            if "exit" in reply:  # the test has called pytest.exit
                for report in reports:
                    item.ihook.pytest_runtest_logreport(report=report)
                pytest.exit(*reply["exit"])
            return RunResult(reports, reply["replay"], exits=reply["exits"], imitated=reply["imitated"])
        reason = _why_it_ended(self._log.read_text(encoding="utf-8", errors="replace"), request)
        self.close()
        report = pytest.TestReport(item.nodeid, item.location, {}, "failed", reason, "call")
        return RunResult([report], has_died=True)

    def _end_of_log(self) -> str:
        """Return the end of what the run has written past ``sys.stdout`` and ``sys.stderr``."""
        with self._log.open("rb") as log:
            log.seek(max(0, self._log.stat().st_size - _LAST_BYTES))
            return log.read(_LAST_BYTES).decode(errors="replace").strip()

    def _parse(self, item: pytest.Item, data: dict[str, Any]) -> pytest.TestReport:
        """Rebuild a report, with the tuples that JSON has turned into lists."""
        data |= {"nodeid": item.nodeid, "location": tuple(data["location"])}
        data |= {name: list(map(tuple, data[name])) for name in ("sections", "user_properties")}
        report: Any = self._config.hook.pytest_report_from_serializable(config=self._config, data=data)
        if isinstance(report.longrepr, list):  # the place and the reason of a skip
            report.longrepr = tuple(report.longrepr)
        if subtest := data.get("_subtest.context"):  # pytest has quoted these values a second time
            report.context.kwargs.update(subtest["kwargs"])
        return report  # type: ignore[no-any-return]

    def close(self) -> None:
        """Stop the process, and remove its files."""
        self._serving = None
        self._resources.close()

    def _start(self, file: Path, hosts: str) -> None:
        self.close()
        folder = self._resources.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        self._log = Path(folder, "log")
        with self._log.open("ab") as log:
            self._process = subprocess.Popen(
                [sys.executable, "-m", "lab.pytest_plugin.runner.run_server"],
                cwd=self._config.invocation_params.dir,
                env=servers._environment() | {"PYTHONHASHSEED": OUR_HASH_SEED if hosts else "0"},  # noqa: SLF001
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                encoding="utf-8",
                start_new_session=True,  # it must survive a signal to pytest's group, to end the run
            )
        self._resources.callback(self._stop)
        self._serving = (file, hosts)
        arguments = [str(word) for word in self._config.invocation_params.args if word != "--"]
        if self._config.pluginmanager.has_plugin("_cov"):  # it would erase the data of this process
            arguments.append("--no-cov")
        kind = servers.server_kind(self._config) if hosts else "simulated"
        self._send(
            {
                "arguments": arguments,
                "file": str(file),
                "folder": folder,
                "path": list(map(str, sys.path)),
                "hosts": hosts,
                "zookeeper": None if kind == "ZK_HOSTS" else kind,
                "hash_seed": os.environ.get("PYTHONHASHSEED", ""),
                "has_safe_path": bool(os.environ.get("PYTHONSAFEPATH")),
                "coverage": measured_lines.current_options(),
            }
        )

    def _send(self, message: object) -> None:
        with suppress(BrokenPipeError):  # the missing reply reports it
            print(json.dumps(message), file=self._process.stdin, flush=True)

    def _stop(self) -> None:
        with suppress(BrokenPipeError), self._process:
            self._process.terminate()  # it first ends the current run and that run's processes
            with suppress(subprocess.TimeoutExpired):
                self._process.communicate(timeout=_STOP_S)
            self._process.kill()


def _why_it_ended(log: str, request: RunRequest) -> str:
    """Explain a run without a result, from the output of its process."""
    if "Timeout (" not in log:  # faulthandler's first words
        return f"the test's process has ended without a result:\n{log}"
    stack = log.rpartition("(most recent call first):\n")[2].splitlines()[:_LINES_OF_A_STACK]
    problem = "the test hangs in a loop or in a blocking call, and was stopped here (innermost call first):"
    advice = BLOCKED_LINKS_ADVICE if request.has_real_processes else _IMITATION_ADVICE
    return "\n".join([problem, *stack, advice])
