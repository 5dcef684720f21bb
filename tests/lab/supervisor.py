"""These helpers run `python -m lab` for one test, find what it leaves behind, and query a `lab up`."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest

from app.os_support import IS_POSIX
from lab.real_servers import docker_backend
from lab.real_servers.ensemble import UnavailableError
from tests.commands import surroundings
from tests.conftest import ROOT, until
from tests.processes import running_processes

if not IS_POSIX:
    import win32job  # of pywin32, which the Docker SDK needs on Windows

RUN_S = 200  # a long timeout does not slow down a passing test
NEW_MASTER_S = 60.0


class Supervisor:
    """A runner of `python -m lab` commands, with its own directory for temporary files."""

    def __init__(self, directory):
        self.directory = directory
        self._started = []
        # On Windows, terminate() leaves a command's children running. A job object ends them all.
        self._job = None if IS_POSIX else win32job.CreateJobObject(None, "")

    def start(self, *arguments, **environment):
        process = subprocess.Popen(
            [sys.executable, "-m", "lab", *arguments],
            cwd=ROOT,
            env={**surroundings(), "TMPDIR": str(self.directory), **environment},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        if not IS_POSIX:
            win32job.AssignProcessToJobObject(self._job, int(process._handle))
        self._started.append(process)
        return process

    def run(self, *arguments, **environment):
        process = self.start(*arguments, **environment)
        output, errors = process.communicate(timeout=RUN_S)
        return process.returncode, output, errors

    def leftovers(self):
        """Return the temporary files, processes and containers that still exist."""
        left = [str(path) for path in self.directory.iterdir()]
        left += [line for line in running_processes().values() if str(self.directory) in line]
        return left + [name for process in self._started for name in containers_and_networks(process.pid)]

    def close(self):
        if not IS_POSIX:
            win32job.TerminateJobObject(self._job, 1)
        for process in self._started:
            process.terminate()
            process.communicate(timeout=RUN_S)
        shutil.rmtree(self.directory, ignore_errors=True)


def containers_and_networks(pid):
    """Return the names of the containers and networks that the process ``pid`` created."""
    label = {"label": f"{docker_backend.LABEL}={pid}"}
    try:
        engine = docker_backend.connect()
    except UnavailableError:
        return []
    try:
        containers = [
            str(found.name)
            for found in engine.containers.list(all=True, filters=dict(label), ignore_removed=True)
        ]
        return containers + [str(found.name) for found in engine.networks.list(filters=dict(label))]
    finally:
        engine.close()


@contextmanager
def supervisor():
    # Not tmp_path: the path of a Unix socket must be short.
    opened = Supervisor(Path(tempfile.mkdtemp(prefix="lab-u-")))
    try:
        yield opened
    finally:
        opened.close()


class RunningLab:
    """A `lab up --json` that is ready, with its JSON announcement and its lines of standard error."""

    def __init__(self, process):
        self.process = process
        self.said = []
        self._listener = threading.Thread(target=self._listen)
        self._listener.start()
        self.line = process.stdout.readline()
        if not self.line:
            self._listener.join(RUN_S)
            pytest.fail(f"it did not start: {self.said}")
        self.announced = json.loads(self.line)
        self.url = str(self.announced["url"])

    def _listen(self):
        for line in self.process.stderr:
            self.said.append(line.rstrip())

    def until_said(self, words):
        """Wait for a line of standard error that contains the words, and return it."""
        until(lambda: any(words in line for line in self.said), lambda: self.said)
        return next(line for line in self.said if words in line)

    @property
    def pids(self):
        return [int(worker["pid"]) for worker in self.announced["workers"]]

    def pid_of(self, pod):
        """Return a worker's current process id, taking restarts into account."""
        first = [worker["pid"] for worker in self.announced["workers"] if worker["pod"] == pod]
        again = [line for line in self.said if f"{pod} was restarted" in line]
        return int(again[-1].split()[-1].rstrip(")")) if again else first[0]

    def who(self, url=""):
        """Wait until the worker at the URL is ready, and return its name and role."""

        def told():
            response = get_with_retries(f"{url or self.url}/readyz")
            return response.status_code == 200 and response.json()

        return until(told, lambda: self.said)

    def master(self):
        """Wait until the page's port reaches the master, and return the master's name."""
        return until(lambda: (worker := self.who())["role"] == "master" and worker["pod"], lambda: self.said)

    def wait_whole(self):
        """Wait until every worker is ready, because an earlier test may have killed one."""
        urls = [f"{worker['url']}/readyz" for worker in self.announced["workers"]]
        until(lambda: all(get_with_retries(url).status_code == 200 for url in urls), lambda: self.said)

    def end(self, signum=signal.SIGTERM):
        """Send the signal and return the exit status."""
        self.process.send_signal(signum)
        status = self.process.wait(RUN_S)
        self._listener.join(RUN_S)
        return status


def get_with_retries(url):
    """Return the response to a GET request, retrying after transport errors."""
    deadline = time.monotonic() + NEW_MASTER_S
    while True:
        try:
            # Without verify=False each call reads every certificate of this machine, for plain http as well.
            return httpx.get(url, timeout=deadline + 1 - time.monotonic(), trust_env=False, verify=False)
        except httpx.TransportError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def alive(pid):
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True
