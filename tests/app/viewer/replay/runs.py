"""This module records demos and failed tests for the replay's tests. Each is recorded once per process."""

import base64
import json
import os
import re
import shutil
import subprocess
import sys
import zlib
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from app.os_support import REPRODUCIBLE_ENVIRONMENT
from app.trace.reader import load_trace
from app.viewer.replay.scene_packing import _expanded
from tests.lab.pytest_plugin.student_folder import new_folder, run_pytest

TOP = Path(__file__).resolve().parents[4]
PROGRAMS = {
    "quorum": "app/demo/tours/quorum_tour.py",
    "primary-backup": "app/demo/tours/primary_backup_tour.py",
    "eventual": "app/demo/tours/eventual_tour.py",
    "causal": "app/demo/causal/demo_causal.py",
    "general": "docs/examples/demo_cache.py",
    "pair workload": "pair",
    "causal workload": "causal",
}


@cache
def recorded(view, seed=7, operations=12):
    """Return the trace of a run, and the log of the true states that `observed_run` has kept."""
    with TemporaryDirectory() as folder:
        trace, states = Path(folder, "trace.jsonl"), Path(folder, "states.jsonl")
        command = [sys.executable, "-m", "tests.app.viewer.replay.observed_run", states, trace]
        command += [str(seed), PROGRAMS[view], str(operations)]
        environment = {**os.environ, **REPRODUCIBLE_ENVIRONMENT}
        process = subprocess.run(
            command, cwd=TOP, env=environment, capture_output=True, text=True, timeout=200
        )
        assert trace.exists(), process.stderr
        return load_trace(trace), [
            json.loads(line) for line in states.read_text(encoding="utf-8").splitlines()
        ]


@cache
def random_test(hosts=""):
    """Run random_requests.py. Return each test's page, its scene, and the server's content by step."""
    runs = []
    with TemporaryDirectory() as top:
        folder = new_folder(Path(top))
        shutil.copy(Path(__file__).with_name("random_requests.py"), folder / "test_random.py")
        options = () if hosts else ("--zookeeper", "simulated")
        for seed, report in enumerate(
            run_pytest(folder, "test_random.py", *options, ZK_HOSTS=hosts).values()
        ):
            html = (folder / re.search("Replay: (.*)", report)[1]).read_text(encoding="utf-8")
            (scene,) = json.loads(html.partition('id="history">')[2].partition("</script>")[0])["replay"][
                "scenes"
            ]
            steps = [step for step, text in enumerate(texts_of(scene)) if "whether /mark exists" in text]
            contents = json.loads((folder / f"{seed}.json").read_text(encoding="utf-8"))
            runs.append((html, scene, dict(zip(steps, contents, strict=True))))
    return runs


def unpack(part):
    """Return a part of a scene as data, as the browser does."""
    return part if isinstance(part, dict) else _expanded(json.loads(zlib.decompress(base64.b64decode(part))))


def parts_of(scene):
    return [unpack(part) for part in scene["parts"]]


def texts_of(scene):
    return [step["text"] for part in parts_of(scene) for step in part["steps"]]


def shown_at(scene, part, step):
    """Return the state of each lane by its name, as the viewer shows it when it rests at a step."""
    return {
        lane["name"]: [state for state in states if state["from"] <= step + 0.4][-1]
        for lane, states in zip(scene["lanes"], part["states"], strict=True)
    }
