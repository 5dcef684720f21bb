"""The members of the fixture ``zookeeper`` that the scenarios use, with real processes and real signals."""

import os
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from kazoo.client import KazooClient


class RealProcess:
    def __init__(self, command, folder, variables, log):
        self._log = log
        with log.open("wb") as file:
            self._process = subprocess.Popen(command, cwd=folder, env=variables, stdout=file, stderr=file)

    @property
    def output(self):
        return self._log.read_text(encoding="utf-8")

    def crash(self):
        self._process.kill()
        self.wait()

    def pause(self):
        self._process.send_signal(signal.SIGSTOP)
        os.waitpid(self._process.pid, os.WUNTRACED)

    def resume(self):
        self._process.send_signal(signal.SIGCONT)

    def wait(self):
        return self._process.wait(timeout=120)


class RealSystem(ExitStack):
    """Starts scripts in ``folder``, with the servers ``hosts``. A with statement ends them all."""

    def __init__(self, folder, hosts=""):
        super().__init__()
        self._folder = folder
        self._hosts = hosts
        self._temporary = self.enter_context(tempfile.TemporaryDirectory())
        self._processes = []

    def client(self, **options):
        client = KazooClient(self._hosts, **options)
        client.start(60)
        self.callback(client.close)
        self.callback(client.stop)
        return client

    def start(self, *command):
        own = {"ZK_HOSTS": self._hosts, "TMPDIR": self._temporary, "PYTHONUTF8": "1"}
        own["PYTHONWARNINGS"] = "ignore"  # eventlet warns at its import
        log = Path(self._temporary, f"{len(self._processes)}.log")
        process = RealProcess([sys.executable, "-u", *command], self._folder, os.environ | own, log)
        self._processes.append(process)
        self.callback(process.crash)
        return process
