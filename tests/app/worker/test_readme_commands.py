"""These tests run the documented commands for ``make lab`` as a user types them in a second terminal."""

import json
import re
import shlex
import sys

import pytest

from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.commands import ended, surroundings
from tests.docs.pages import commands
from tests.docs.test_commands import python_arguments

pytestmark = pytest.mark.slow

CURL_LINES = [line for line in commands("docs/reference/http-api.md") if line.startswith("curl")]
TOUR_LINES = [
    line
    for line in commands("docs/guides/tours.md")
    if re.match("make tour .*--(participants|live|watch)", line)
]


def test_documented_commands_are_found():
    assert len(CURL_LINES) == 4
    assert len(TOUR_LINES) == 3


def test_documented_curl_commands_give_correct_results(cluster, tmp_path):
    picture = noise(700, 900)
    (tmp_path / "picture.png").write_bytes(as_file(picture, "PNG"))
    (tmp_path / "words.txt").write_text("to be or not to be\n", encoding="utf-8")
    responses = {}

    for line in CURL_LINES:
        process = ended("sh", "-c", line.replace("http://localhost:8080", cluster.master_url()), cwd=tmp_path)
        responses[line] = json.loads(process.stdout)

    upload, jobs, words, nodes = (responses[line] for line in CURL_LINES)
    assert is_equalized(cluster.result(upload["job_id"]), picture)
    assert any(job["job_id"] == job["id"] == upload["job_id"] for job in jobs)
    assert b'"be": 2' in cluster.result(words["job_id"])
    assert sorted(node["slot"] for node in nodes["nodes"]) == [1, 2, 3, 4, 5]


@pytest.mark.parametrize("line", TOUR_LINES)
def test_a_tour_with_live_workers_holds(cluster, line):
    command = f"export ZK_HOSTS={cluster.hosts}; {shlex.join([sys.executable, *python_arguments(line)])}"
    command = command.replace("--watch 60", "--watch 8")  # only a user who deletes pods needs 60 s
    if "--participants" in line:
        command += " --operations 40"

    process = ended("sh", "-c", command, env=surroundings())

    assert process.returncode == 0, process.stdout[-2000:] + process.stderr[-2000:]
    assert re.match("VERDICT held", process.stdout.splitlines()[-1])
    assert all(f"worker-{number}" in process.stdout for number in range(1, 6))
