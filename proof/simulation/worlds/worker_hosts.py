"""A worker of the simulation: ``app.worker.Worker`` and its web site, in a process that can stop and die.

What is left out is the HTTP server: a request is handed to the application itself, after its way there, and
the answer takes its way back.
"""

import os
import random
import shutil
import stat
from collections.abc import Callable
from pathlib import Path
from typing import Any

import eventlet
from eventlet import event
from werkzeug.routing import Rule
from werkzeug.test import Client as WebClient

from app.demo.faults import moment_of
from app.errors import Unreachable
from app.mapreduce.job_process import InProcess
from app.pod import Pod
from app.session import WorkerSession
from app.settings import Settings, WorkerSettings
from app.web.logs import Tail
from app.worker import Worker
from app.zookeeper import client as zk
from lab.simulated.clock import SimulatedProcess, acting, after, judging, now_s
from lab.simulated.kazoo_client import Client
from lab.simulated.network import OnALine
from proof.common.patience import Answer
from proof.simulation.simulated_stage import SimulatedStage

# One way of a request or an answer, in seconds.
_HTTP_S = (0.0005, 0.01)
_COPY_S = (0.0005, 0.02)
_MOST_BYTES = 1 << 20
# By inode, what was there at the last fsync: a file's size, for each is written once; a folder's names.
_synced: dict[int, Any] = {}


def _note(handle: int) -> None:
    """In the place of ``os.fsync``."""
    about = os.fstat(handle)
    is_folder = stat.S_ISDIR(about.st_mode)
    _synced[about.st_ino] = os.listdir(handle) if is_folder else about.st_size


def copy_slowly(half_written: Callable[[Path], object], source: Path, target: Path) -> None:
    """In the place of ``shutil.copyfile``: others run, and its process may die, between two halves."""
    data = source.read_bytes()
    with target.open("wb", buffering=0) as file:
        file.write(data[: len(data) // 2])
        half_written(target)
        eventlet.sleep(random.uniform(*_COPY_S))
        file.write(data[len(data) // 2 :])


class Host(OnALine):
    """A machine, its disk, and the worker that lives there, one life after the other."""

    def __init__(self, stage: SimulatedStage, number: int, folder: Path, min_nodes: int) -> None:
        os.fsync = _note  # type: ignore[assignment]  # who syncs here has a number
        Rule._compile_builder = lambda *_: _note  # type: ignore  # noqa: SLF001 (a tenth of a run; no URL is built)
        self.name, self.number = f"worker-{number}", number
        self.disk = folder / self.name
        self._stage = stage
        self._choose = stage.chance(self.name)
        self._settings = Settings("simulated:1", self.name)
        self._local = WorkerSettings(
            "127.0.0.1", 1, f"http://{self.name}", folder / "shared", self.disk, min_nodes,
            stage.session_s, _MOST_BYTES, 86_400.0, 1 << 30, 1 << 30, 60.0, None,
            machine=f"node-{number % 2}",
        )  # fmt: skip
        self._lives: list[Any] = []  # the dead stay: what nobody refers to would be unwound, and act
        self.process = SimulatedProcess()
        self.process.kill()  # until it starts
        self.line = stage.line()
        self.worker: Worker | None = None  # the present life's; None before it is there
        self.on_stored: Callable[[str], object] = lambda job_id: None  # a user is being told that it is
        self.on_refused: Callable[[Host, float, Any], object] = lambda host, came_s, told: None
        self.is_away = False  # nobody can start it now
        self._pod: Pod | None = None

    # -- its lives --

    def start(self) -> None:
        """Unless it lives: several may have killed it, and each starts it again."""
        if self.is_away or not self.process.is_dead:
            return
        self.process, self.worker = SimulatedProcess(), None
        self.line = self._stage.line(self.process)
        self.process.run(self._live)

    def _live(self) -> None:
        self._pod = pod = Pod(
            self._settings, self._local, Tail(),
            on_step=self._stepped, computing=InProcess(), connect=self._connected,
        )  # fmt: skip
        self.worker = pod.worker
        self._lives.append((pod, self.process))
        pod.worker.run()
        self.process.kill()

    def _connected(self) -> Any:
        client = Client(self._stage.ensemble, self.line, timeout=self._stage.session_s)
        self._lives.append(client)
        client.start_async().wait(zk.CONNECT_DEADLINE_S)
        if not client.connected:
            zk.disconnect(client)
            raise Unreachable("no server answers")
        return client

    def crash(self) -> None:
        """Its memory is gone, its disk is kept."""
        self.process.crash()

    def forget(self, folder: Path) -> None:
        """The power has failed: names that weren't synced may be gone, and such files are torn."""
        names = _synced.get(folder.stat().st_ino, ())
        for path in sorted(folder.iterdir()):
            if path.name not in names and self._choose.random() < 0.5:
                shutil.rmtree(path) if path.is_dir() else path.unlink()
            elif path.is_dir():
                self.forget(path)
            elif _synced.get(path.stat().st_ino) != (size := path.stat().st_size):
                path.write_bytes(bytes(self._choose.choice((0, size // 2, size))))

    @property
    def leads(self) -> bool:
        """Whether it is the master, as far as it knows."""
        return self.worker is not None and self.worker.master is not None

    @property
    def life(self) -> WorkerSession | None:
        """What its worker does with its present client, if it has one."""
        return self.worker.life if self.worker is not None else None

    @property
    def session(self) -> int | None:
        """Its present one with the store; None while it has none."""
        return zk.session_id(self.life.client) if self.life is not None else None

    def end(self, patience_s: float) -> None:
        """It hands over in an orderly way, and ends; or it is killed."""
        if self.worker is not None:
            self.process.run(self.worker.stop)
        deadline = zk.Deadline(patience_s)
        while not self.process.is_dead and not deadline.passed:
            eventlet.sleep(0.1)
        self.crash()

    def _stepped(self, step: str, job_id: str) -> None:
        if (moment := moment_of(step)) is not None:
            with acting(None):
                eventlet.spawn(self._stage.moments.now, moment, self.number)
            eventlet.sleep(0)  # who waits for this moment strikes before we go on

    # -- its web site --

    def ask(self, method: str, path: str, patience_s: float, **more: Any) -> Answer | None:
        """None: no answer in time, so what became of it is unknown."""
        answered: Any = event.Event()
        after(self._choose.uniform(*_HTTP_S), self._arrived, answered, method, path, more)
        with eventlet.Timeout(patience_s, False):
            answer: Answer = answered.wait()
            return answer
        return None

    def _arrived(self, answered: Any, method: str, path: str, more: dict[str, Any]) -> None:
        if self.process.is_dead or self.worker is None:
            after(self._choose.uniform(*_HTTP_S), answered.send, Answer(0))
        else:
            self.process.run(self._serve, answered, method, path, more)

    def _serve(self, answered: Any, method: str, path: str, more: dict[str, Any]) -> None:
        assert self._pod is not None  # a worker is there
        began_s = now_s()
        response = WebClient(self._pod.site, use_cookies=False).open(path, method=method, **more)
        answer = Answer(response.status_code, response.get_data())
        with judging():
            if path == "/upload" and answer.status == 200:
                self.on_stored(answer.json["job_id"])
            elif path == "/upload" and answer.status in (403, 503):
                self.on_refused(self, began_s, answer.json)
        with acting(None):
            after(self._choose.uniform(*_HTTP_S), answered.send, answer)
