"""These helpers run a tour as a user does, in a separate process, and read its output as it appears.

Each run has a timeout and its own temporary directory. The directory's path is in the environment of the
demo and of its children. That path identifies the processes and files that a run leaves behind.
"""

import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

import pytest

from app.demo.__main__ import tour
from app.demo.options import parse
from app.exit_statuses import IN_DOUBT
from app.zookeeper import client as zk, paths
from tests.commands import surroundings
from tests.conftest import ROOT, visit
from tests.inconclusive import InconclusiveRunError
from tests.processes import running_processes

SCRIPTS = {
    "easy": "demo_easy_eventual.py",
    "medium": "demo_medium_primary_backup.py",
    "hard": "demo_hard_quorum.py",
}
DEMOS = tuple(SCRIPTS)
# The demos as parameters of a test that checks shared code. The fast suite runs only the first.
FIRST_IS_FAST = (DEMOS[0], *(pytest.param(name, marks=pytest.mark.slow) for name in DEMOS[1:]))


def _last_act(demo):
    """Return the number of a tour's last act, which is the workload. Act 1 is the opening."""
    options = parse([], program=demo, claim="")
    return 1 + sum(tour(demo).count_acts(options, protocol) for protocol in options.shows)


LAST_ACT = {demo: _last_act(demo) for demo in DEMOS}
# These options run only the correct version's workload. Its number is one lower without the naive act.
ONLY_THE_LOAD = {demo: ("--protocol", "full", "--acts", str(act - 1)) for demo, act in LAST_ACT.items()}
# A default run takes half a minute. The timeout allows for a busy machine.
RUN_S = 210.0

# An act must fit into a standard terminal. With --step, a question and its prompts come in addition.
SCREEN_LINES = 24
QUESTION_LINES = 10

_ACT = re.compile(r"Act \d+: ")
# The beginnings of the lines that follow the last act.
_ENDINGS = ("One run can miss", "The NAIVE line", "NAIVE ", "VERDICT ")


@dataclass(frozen=True)
class FinishedDemo:
    """The result of a finished demo run.

    Attributes:
        left: The run's processes and temporary files that still existed afterwards.
    """

    demo: str
    status: int
    stdout: str
    stderr: str
    left: list[str]
    seconds: float

    @property
    def lines(self):
        return self.stdout.splitlines()

    @property
    def verdict(self):
        """The last line of standard output."""
        return self.lines[-1] if self.lines else ""

    @property
    def notes(self):
        """The lines with the verdict on the naive version."""
        return [line for line in self.lines if line.startswith("NAIVE ")]

    @property
    def acts(self):
        """The lines of each act, title first, without trailing blank lines and the final verdicts."""
        return acts_in(self.stdout)

    @property
    def titles(self):
        return [_ACT.sub("", act[0]) for act in self.acts]

    @property
    def faults(self):
        """The count of each fault in the table that follows the workload."""
        rows = re.findall(r"^    ([a-z]+(?: [a-z]+)?)  +(\d+)  ", "\n".join(self.acts[-1]), flags=re.M)
        return {fault: int(count) for fault, count in rows}

    def held(self):
        """Assert that the verdict is "held", and that the run printed no error and left nothing behind.

        Raises:
            InconclusiveRunError: The run ended with the exit status for "in doubt".
        """
        if self.status == IN_DOUBT:
            raise InconclusiveRunError(str(self))
        assert self.verdict.startswith("VERDICT held: "), str(self)
        assert (self.status, self.stderr, self.left) == (0, "", []), str(self)
        return True

    def __str__(self):
        return (
            f"{self.demo}: status {self.status} after {self.seconds:.1f} s\n"
            f"--- standard output\n{self.stdout}\n--- standard error\n{self.stderr}"
        )


def all_held(runs):
    """Assert that every run held. Inconclusive runs come last, so that a rerun cannot hide a violation."""
    return all(run.held() for run in sorted(runs, key=lambda run: run.status == IN_DOUBT))


def acts_in(text):
    """Split a demo's output into acts, each a list of lines."""
    acts = []
    for line in text.splitlines():
        if line.startswith(_ENDINGS):
            break
        if _ACT.match(line):
            acts.append([])
        if acts:
            acts[-1].append(line)
    return ["\n".join(act).rstrip().splitlines() for act in acts]


class RunningDemo:
    """A running demo. As a context manager it removes the run's processes and files on exit.

    Args:
        zookeeper: ``ZK_HOSTS`` and related variables. Those of the test process are not passed on.
        talkative: Give the demo a pipe as its input, for :meth:`enter`. Otherwise its input is empty.
    """

    def __init__(self, demo, *options, zookeeper, talkative=False):
        self.demo = demo
        self._folder = tempfile.TemporaryDirectory(prefix="demos-test-")
        self.mark = self._folder.name
        environment = surroundings("POD_NAME", "LOGLEVEL")
        self._began = time.monotonic()
        self.process = subprocess.Popen(
            [sys.executable, "-m", "app.demo", demo, *options],
            cwd=ROOT,
            env={**environment, **zookeeper, "TMPDIR": self.mark},
            stdin=subprocess.PIPE if talkative else subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            bufsize=1,
            start_new_session=True,
        )
        self._out = []
        self._err = []
        self._readers = [
            threading.Thread(target=self._read, args=(stream, into), daemon=True)
            for stream, into in ((self.process.stdout, self._out), (self.process.stderr, self._err))
        ]
        for reader in self._readers:
            reader.start()

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.kill()
        self.process.wait()
        _end_all(self.mark)
        for reader in self._readers:
            reader.join(60)
        for stream in (self.process.stdin, self.process.stdout, self.process.stderr):
            if stream is not None:
                with suppress(OSError):
                    stream.close()
        self._folder.cleanup()

    # -- meanwhile --

    @property
    def stdout(self):
        return "".join(self._out)

    @property
    def stderr(self):
        return "".join(self._err)

    def wait_for(self, text, within_s=RUN_S):
        """Wait until the demo has printed ``text`` on standard output."""
        deadline = time.monotonic() + within_s
        while text not in self.stdout:
            ended = self.process.poll() is not None
            if ended:
                self._drain()
            if text not in self.stdout and (ended or time.monotonic() > deadline):
                why = f"ended with status {self.process.returncode}" if ended else f"{within_s:g} s passed"
                pytest.fail(f"{why} before {text!r} was printed:\n{self.stdout}\n{self.stderr}")
            time.sleep(0.02)

    def wait_for_the_load(self):
        """Wait until the workload has been running for a second."""
        self.wait_for("; faults: ")
        time.sleep(1.0)

    def enter(self):
        """Press Enter."""
        self.process.stdin.write("\n")
        self.process.stdin.flush()

    def leave_alone(self):
        """Close the demo's input, so that it stops waiting for Enter."""
        self.process.stdin.close()

    def send(self, number):
        """Send a signal to the demo's process, but not to its children."""
        self.process.send_signal(number)

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()

    # -- at the end --

    def finish(self, within_s=RUN_S):
        """Wait for the demo and return its result. After a timeout, kill it and fail with its output."""
        try:
            status = self.process.wait(within_s)
        except subprocess.TimeoutExpired:
            self.kill()
            pytest.fail(f"{self.demo} still ran after {within_s:g} s:\n{self.stdout}\n{self.stderr}")
        seconds = time.monotonic() - self._began
        self._drain()
        return FinishedDemo(self.demo, status, self.stdout, self.stderr, self.left(), seconds)

    def left(self):
        """Return the files and processes of this run that exist now."""
        files = [str(path) for path in Path(self.mark).iterdir()]
        return files + [line for _, line in processes_of(self.mark)]

    def _drain(self):
        for reader in self._readers:
            reader.join(60)

    def _read(self, stream, into):
        while text := stream.readline(1) if self._by_letters else stream.readline():
            into.append(text)

    @property
    def _by_letters(self):
        """Whether to read by characters. A prompt has no newline, so reading by lines would miss it."""
        return self.process.stdin is not None


def run_demo(demo, *options, zookeeper, within_s=RUN_S):
    """Run a demo to its end, and return the result."""
    with RunningDemo(demo, *options, zookeeper=zookeeper) as playing:
        return playing.finish(within_s)


def run_simulated(demo, *options, seed=5):
    """Run a demo on simulated servers, which gives the same acts and verdicts in a second or two."""
    return run_demo(demo, "--simulated", "--seed", str(seed), *options, zookeeper={})


def run_concurrently(runs, zookeeper, within_s=RUN_S):
    """Run several demos concurrently, each given as (demo, *options). Return the results in order."""
    with ExitStack() as closing_all:
        playing = [closing_all.enter_context(RunningDemo(*run, zookeeper=zookeeper)) for run in runs]
        return [process.finish(within_s) for process in playing]


def processes_of(mark):
    """Return (pid, command) for each process whose command line or environment contains ``mark``."""
    processes = running_processes(with_environment=True)
    return [(pid, line[:200]) for pid, line in processes.items() if mark in line]


def _end_all(mark):
    for pid, _ in processes_of(mark):
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def demo_root_znodes(hosts):
    """Return the names of the children of ``/demos``."""
    with visit(hosts) as client:
        zk.ensure(client, (paths.DEMOS,), zk.Deadline(10))
        return set(zk.wait(client.get_children_async(paths.DEMOS), zk.Deadline(10)))


def assert_one_line(text, *parts):
    """Assert that the text is one line, has no traceback, and contains all ``parts`` in any case."""
    assert text.endswith("\n"), text
    assert text.count("\n") == 1, text
    assert "Traceback" not in text, text
    for part in parts:
        assert part.lower() in text.lower(), f"{part!r} is not said in: {text}"
