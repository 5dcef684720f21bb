"""These helpers start a worker as a fork of a process that has already imported the worker's modules.

The imports are most of what a worker's start costs, and the tests restart workers more than a hundred times.
A forked worker is still a process with its own session, environment, log and exit status.
tests/lab/test_up.py and tests/k8s/containers start workers with a new interpreter.
"""

import json
import subprocess
import sys
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

from lab.cleanup_guard import GuardedDirectory
from lab.workers import shared_environment
from tests.commands import ROOT


@dataclass(frozen=True)
class ForkedCommand:
    """A worker's command that acts like ``cd tree && env settings python -m module arguments``."""

    module: str = "app"
    arguments: tuple[str, ...] = ()
    settings: dict[str, str] = field(default_factory=dict)
    tree: Path = ROOT


WORKER = ForkedCommand()


class ForkingDirectory(GuardedDirectory):
    """A guarded directory that also starts a ``ForkedCommand``, with one fork server per source tree."""

    def __init__(self):
        self._servers = {}

    def __exit__(self, *exc):
        super().__exit__(*exc)
        for server in self._servers.values():
            server.close()

    def start(self, command, log, cwd, env=None):
        if not isinstance(command, ForkedCommand):
            return super().start(command, log, cwd, env)
        if command.tree not in self._servers:
            self._servers[command.tree] = _ForkServer(command.tree)
        server = self._servers[command.tree]
        program = {"module": command.module, "arguments": command.arguments}
        pid = server.ask(start={**program, "environment": env | command.settings, "log": str(log)})
        self._tell(f"watch {pid}")
        return _ForkedProcess(server, pid)


class _ForkServer:
    """A running tests/app/worker/fork_server.py. It exits when its standard input closes."""

    def __init__(self, tree):
        self._asking = threading.Lock()
        self._process = subprocess.Popen(
            [sys.executable, Path(__file__).with_name("fork_server.py")],
            cwd=tree, env=shared_environment(5), start_new_session=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )  # fmt: skip

    def ask(self, **request):
        with self._asking:
            self._process.stdin.write(f"{json.dumps(request)}\n")
            self._process.stdin.flush()
            response = self._process.stdout.readline()
        assert response, "the fork server has exited; it says why above"
        return json.loads(response)

    def close(self):
        self._process.communicate(timeout=60)


class _ForkedProcess:
    """The part of ``subprocess.Popen`` that a ``LocalWorker`` uses, for a child of the fork server."""

    def __init__(self, server, pid):
        self._server = server
        self._polling = threading.Lock()  # the server reports an exit only once
        self.pid = pid
        self.returncode = None

    def poll(self):
        with self._polling:
            if self.returncode is None:
                self.returncode = self._server.ask(poll=self.pid)
        return self.returncode

    def wait(self, timeout):
        deadline = time.monotonic() + timeout
        while self.poll() is None:
            if time.monotonic() > deadline:
                raise subprocess.TimeoutExpired(f"process {self.pid}", timeout)
            time.sleep(0.02)
        return self.returncode
