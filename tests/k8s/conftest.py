"""Stand-ins for the tools of a cluster: see fake_tool.py. `make test-cluster` has real ones."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests import forked
from tests.conftest import ROOT
from tests.k8s import fake_tool

RUN_S = 120  # patience costs nothing
RUNNING = {"nodes": ["minikube"], "runtime": "docker", "running": True, "configured": True}
RUNNING |= {"images": {}, "applied": [], "on": [], "broken": {}}
# image_in_use: how many more times `minikube image rm` finds a container that holds the image.
RUNNING |= {"paused": False, "stopped_nodes": [], "image_in_use": 0, "other_contexts": []}
FAKE = Path(__file__).with_name("fake_tool.py")


class Tools:
    """A folder with tools, which is all that ``python -m lab`` finds on its PATH."""

    def __init__(self, folder):
        self.folder = folder
        self.bin = folder / "bin"
        self.bin.mkdir()
        self._answers = {}
        self._cluster = folder / "machine.json"
        self._cluster.write_text(json.dumps(RUNNING), encoding="utf-8")
        self._started = []
        self.answer({})

    def install(self, *names):
        for name in names:
            tool = self.bin / name
            tool.write_text(f"#!{sys.executable} -IS\n{FAKE.read_text(encoding='utf-8')}", encoding="utf-8")
            tool.chmod(0o755)

    def answer(self, answers):
        """To every question with these words in it; the first that fits."""
        before = {part: one for part, one in self._answers.items() if part not in answers}
        self._answers = {**answers, **before}
        temporary = self.folder / "answers.new"
        temporary.write_text(json.dumps(self._answers), encoding="utf-8")
        temporary.replace(self.folder / "answers.json")  # never half of it

    def cluster(self, **changes):
        """The one behind the tools, before they begin or after they have ended."""
        now = {**json.loads(self._cluster.read_text(encoding="utf-8")), **changes}
        self._cluster.write_text(json.dumps(now), encoding="utf-8")
        return now

    def asked(self):
        log = self.folder / "asked.jsonl"
        lines = log.read_text(encoding="utf-8").splitlines() if log.exists() else []
        return [json.loads(line) for line in lines]

    def commands(self):
        return [one["asked"] for one in self.asked()]

    def start(self, *arguments, module="lab", as_a_user=False, **environment):
        """``python -m lab`` with these tools and no others; ``as_a_user``: by just that command."""
        kept = os.environ.keys() - {"PIP_INDEX_URL", "DOCKER_HOST", "MINIKUBE_PROFILE"}
        environ = {**{name: os.environ[name] for name in kept}, "PATH": str(self.bin), **environment}
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        if as_a_user:
            command = [sys.executable, "-m", module, *arguments]
            process = subprocess.Popen(command, cwd=ROOT, env=environ, text=True, **pipes)
        else:
            act = (self._play, module, *arguments)
            process = forked.start(*act, environ=environ, cwd=ROOT, text=True, **pipes)
        self._started.append(process)
        return process

    def _play(self, module, *arguments):
        """In a fork, as are the tools that it starts."""
        real = subprocess.Popen

        def started(command, **options):
            if (self.bin / command[0]).exists():
                return forked.start(fake_tool.main, command[0], command[1:], self.folder, **options)
            return real(command, **options)

        subprocess.Popen = started
        forked.module(module, *arguments)

    def run(self, *arguments, **how):
        process = self.start(*arguments, **how)
        output, errors = process.communicate(timeout=RUN_S)
        return process.returncode, output, errors

    def close(self):
        for process in self._started:
            if process.poll() is None:
                process.terminate()
            process.communicate(timeout=RUN_S)
        assert not [one for one in self.asked() if one["refused"]], "the real tool doesn't know this"


@pytest.fixture
def tools(tmp_path):
    made = Tools(tmp_path)
    try:
        yield made
    finally:
        made.close()
