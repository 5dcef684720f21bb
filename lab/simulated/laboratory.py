"""This module runs workers and servers in one process, and routes requests to the master.

It is independent of how requests arrive, whether through a port or in a browser. Call ``clock.begin``
before importing it.
"""

import http.client
import io
import logging
import os
import random
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NoReturn

import eventlet
from eventlet import hubs
from werkzeug.test import EnvironBuilder

from app.consistency.engine.fencing import NO_EPOCH, Epoch
from app.zookeeper import client as zk, paths
from app.zookeeper.environment import set_environment
from lab.simulated.environment import SimulatedEnvironment
from lab.simulated.machine import Machine, ResponseStream
from lab.simulated.replicated_log import LogEntry

# As with real workers (lab/master_proxy.py), a request waits for the next master if there is none.
_WAIT_FOR_MASTER_S, _POLL_S = 20.0, 0.05


class Laboratory(SimulatedEnvironment):
    """A simulated environment together with the workers that run in it.

    Args:
        folder: The directory for the shared folder and the workers' backups.
        environ: The environment variables that all workers share.
        count: The number of workers.

    Attributes:
        epoch: The last committed value of /epoch, which names the master and its backup.
        machines: The machines, by the name of their worker.
    """

    def __init__(self, folder: Path, environ: Mapping[str, str], count: int = 5) -> None:
        super().__init__(random.getrandbits(64))
        set_environment(self)
        os.fsync = lambda fd: None  # no data outlives this process, so fsync would only cost time
        log = logging.getLogger()
        log.setLevel(logging.INFO)
        log.addHandler(_LogRouter(self))
        self.epoch = NO_EPOCH
        self.ensemble.listeners.append(self._committed)
        common = {**environ, "ZK_HOSTS": self.hosts, "SHARED_DIR": str(folder / "shared"), "CLASSROOM": "1"}
        names = [f"worker-{number}" for number in range(1, count + 1)]
        self.machines = {
            name: Machine({**common, "POD_NAME": name, "POD_IP": name, "BACKUP_DIR": str(folder / name)})
            for name in names
        }

    # -- called by workers --

    def acting(self) -> Machine | None:
        """Return the machine whose process is running now, or None."""
        process = hubs.get_hub().acting
        return next((machine for machine in self.machines.values() if machine.process is process), None)

    def dial(self, host: str, port: int) -> _FakeSocket:
        """Return a socket-like connection to the worker named ``host``. The port is ignored."""
        return _FakeSocket(self.machines[host])

    def become(self, module: str, *words: str) -> NoReturn:
        """Replace the calling worker's process, as ``exec`` does. See :meth:`Machine.become`."""
        if (machine := self.acting()) is not None:
            machine.become(module, *words)
        eventlet.sleep(0)  # never returns, because the calling process is dead
        raise AssertionError("a killed worker continued to run")

    # -- called from outside the simulation --

    def is_whole(self) -> bool:
        """Return whether every worker is ready and there is a master that knows its backup, if any."""
        ready = all(machine.pod and machine.pod.worker.ready for machine in self.machines.values())
        if not ready or (machine := self.machines.get(self.epoch.primary or "")) is None:
            return False
        # The master learns of a committed epoch a little later, and refuses uploads until then.
        session = machine.pod.worker.session if machine.pod else None
        master = session.master if session else None
        return master is not None and (master.primary.epoch.backup is not None or len(self.machines) == 1)

    def ask(self, environ: dict[str, Any]) -> ResponseStream:
        """Send a WSGI request to the master, and return the response as soon as it has begun.

        Raises:
            ConnectionError: No master appeared in time, or the connection to it broke.
        """
        deadline = zk.Deadline(_WAIT_FOR_MASTER_S)
        while (master := self.machines.get(self.epoch.primary or "")) is None or master.site is None:
            if deadline.passed:
                raise ConnectionRefusedError("no worker is the master")
            eventlet.sleep(_POLL_S)
        return master.ask(environ)

    def _committed(self, entry: LogEntry) -> None:
        """Track /epoch. When the master changes, break the unfinished responses of the former master."""
        for change in entry.changes:
            if change.path == paths.EPOCH and change.node is not None and change.node.data:
                former, self.epoch = self.epoch, Epoch.from_znode(change.node.data, change.node.version)
                if former.primary not in (None, self.epoch.primary):
                    self.machines[former.primary].close_responses()


class _LogRouter(logging.Handler):
    """Routes each log record to the log of the worker that emitted it, because all share one real process."""

    def __init__(self, laboratory: Laboratory) -> None:
        super().__init__()
        self._laboratory = laboratory

    def emit(self, record: logging.LogRecord) -> None:
        if (machine := self._laboratory.acting()) is not None:
            machine.tail.emit(record)


class _FakeSocket:
    """A fake socket to a worker, for one request. The request is sent when the response is first read."""

    def __init__(self, machine: Machine) -> None:
        self._machine, self._said = machine, b""

    def settimeout(self, seconds: float | None) -> None:
        """Do nothing, because a simulated worker either responds or breaks the connection."""

    def sendall(self, data: bytes) -> None:
        self._said += data

    def makefile(self, mode: str) -> io.BufferedReader:
        if self._machine.site is None:
            raise ConnectionRefusedError("the worker is still starting")
        request = io.BytesIO(self._said)
        method, target, _ = request.readline().decode("latin-1").split()
        headers = http.client.parse_headers(request)
        response = self._machine.ask(environ_of(method, target, headers.items(), request.read()))
        status, response_headers = response.head
        lines = [f"HTTP/1.0 {status}", *(f"{name}: {value}" for name, value in response_headers), "", ""]
        response.rest = "\r\n".join(lines).encode("latin-1")
        return io.BufferedReader(response)

    def close(self) -> None:
        """Do nothing, because the reader closes the response."""


def environ_of(method: str, target: str, headers: Iterable[tuple[str, str]], body: bytes) -> dict[str, Any]:
    """Return the WSGI environment for an HTTP request. ``target`` is the path with its query string."""
    kept_headers = [pair for pair in headers if pair[0].lower() != "content-length"]
    builder = EnvironBuilder(
        target, method=method, headers=kept_headers, input_stream=io.BytesIO(body), content_length=len(body)
    )
    return builder.get_environ()
