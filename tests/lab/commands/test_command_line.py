"""These tests check the output, the exit status and the cleanup of `python -m lab`."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from lab.__main__ import main
from lab.commands import COMMANDS
from lab.real_servers import backends
from tests import forked
from tests.commands import python, surroundings
from tests.conftest import ROOT, until
from tests.lab.conftest import need
from tests.lab.supervisor import RUN_S, containers_and_networks


def announced(process):
    """Return the JSON line that the process prints when it is ready."""
    line = process.stdout.readline()
    assert line, process.communicate(timeout=RUN_S)[1]
    return json.loads(line)


SLEEPER = """
import signal, sys, time
def clean(signum, frame):
    print("cleaned up after", signal.Signals(signum).name)
    sys.exit(128 + signum)
signal.signal(signal.SIGINT, clean)
signal.signal(signal.SIGTERM, clean)
print("started", flush=True)
time.sleep(60)
"""
ONE = ("--servers", "1")


def test_run_passes_zk_hosts_and_returns_the_commands_status(lab, backend):
    script = 'test -S "$LAB_CONTROL" && echo $ZK_HOSTS; exit 7'
    status, output, errors = lab.run("run", *ONE, "--backend", backend, "--", "sh", "-c", script)
    assert status == 7
    assert output.startswith("127.0.0.1:")
    assert output.strip() in errors
    assert errors.count("lab: ") == 2
    assert lab.leftovers() == []


@pytest.mark.slow
def test_signal_reaches_the_command_once_and_all_is_cleaned_up(lab, backend):
    signum = signal.SIGINT if backend == "java" else signal.SIGTERM
    process = lab.start("run", *ONE, "--backend", backend, "--", sys.executable, "-c", SLEEPER)
    assert process.stdout.readline() == "started\n"
    os.killpg(process.pid, signum)
    output, errors = process.communicate(timeout=RUN_S)
    assert output == f"cleaned up after {signum.name}\n"
    assert process.returncode == 128 + signum
    assert "Traceback" not in errors
    assert lab.leftovers() == []


def test_ctrl_c_during_the_imports_ends_it_quietly():
    command = [sys.executable, "-X", "importtime", "-m", "lab", "lab"]
    with subprocess.Popen(command, cwd=ROOT, stderr=subprocess.PIPE, text=True) as process:
        while "app.command_hints" not in (line := process.stderr.readline()):
            assert line, "it has ended"
        process.send_signal(signal.SIGINT)
        _, errors = process.communicate(timeout=RUN_S)
    assert process.returncode == 130
    assert "Traceback" not in errors


@pytest.mark.slow
def test_interrupt_during_startup_leaves_nothing_behind(lab, backend):
    process = lab.start("run", "--backend", backend, "--", "sleep", "60")
    until(lambda: bool(lab.leftovers()), lab.leftovers)
    for _ in range(3):  # an impatient user
        os.killpg(process.pid, signal.SIGINT)
    _, errors = process.communicate(timeout=RUN_S)
    assert process.returncode == 130
    assert "Traceback" not in errors
    assert lab.leftovers() == []


@pytest.mark.slow
def test_servers_prints_a_line_without_a_comment_which_zsh_would_reject(lab):
    need("java")
    process = lab.start("servers", *ONE, "--backend", "java")
    assert re.fullmatch(r"export ZK_HOSTS=\S+ LAB_CONTROL=\S+\n", process.stdout.readline())


@pytest.mark.slow
def test_servers_stop_when_standard_input_closes(lab, backend):
    process = lab.start("servers", "--json", "--until-stdin-closes", *ONE, "--backend", backend)
    found = announced(process)
    assert found["backend"] == backend
    assert found["zk_hosts"] == found["servers"][0]["hosts"]
    assert (found["servers"][0]["container"] is None) == (backend == "java")
    assert Path(found["control"]).is_socket()
    process.communicate(timeout=RUN_S)  # which closes its standard input
    assert process.returncode == 0
    assert lab.leftovers() == []


@pytest.mark.slow
def test_java_servers_die_with_a_supervisor_that_is_killed(lab):
    need("java")
    process = lab.start("servers", "--json", *ONE, "--backend", "java")
    announced(process)
    process.kill()
    until(lambda: lab.leftovers() == [], lab.leftovers)


@pytest.mark.slow
@pytest.mark.docker
def test_next_run_removes_the_containers_of_a_killed_supervisor(lab):
    need("docker")
    process = lab.start("servers", "--json", *ONE, "--backend", "docker")
    announced(process)
    assert containers_and_networks(process.pid)
    process.kill()  # from now on any laboratory of this machine may sweep them
    process.communicate(timeout=RUN_S)
    lab.run("run", *ONE, "--backend", "docker", "--", "true")
    assert lab.leftovers() == []


@pytest.mark.slow
@pytest.mark.docker
@pytest.mark.parametrize(
    ("image", "why"),
    [("nowhere.invalid/zookeeper", "nowhere.invalid/zookeeper"), ("python:3.15-slim", "Server 1 has exited")],
)
def test_unusable_image_is_reported_in_one_line_with_status_3(lab, image, why):
    need("docker", *([] if "invalid" in image else [image]))
    status, _, errors = lab.run("run", *ONE, "--backend", "docker", "--", "true", LAB_IMAGE=image)
    assert status == 3
    assert re.match(f"lab: .*docker: .*{why}", errors.splitlines()[-1])
    assert lab.leftovers() == []


@pytest.mark.slow
def test_without_a_docker_engine_java_runs_the_servers(lab):
    need("java")
    status, _, errors = lab.run("run", *ONE, "--", "true", DOCKER_HOST="unix:///nowhere/docker.sock")
    assert status == 0
    assert "Java processes" in errors
    assert "unix:///nowhere/docker.sock" in errors
    assert errors.count("lab: ") == 2
    assert lab.leftovers() == []


@pytest.mark.slow
def test_crashing_java_is_reported_in_one_line_with_status_3(lab):
    need("java")
    java = lab.directory.with_name(lab.directory.name + "-java") / "bin" / "java"
    java.parent.mkdir(parents=True)
    try:
        java.write_text('#!/bin/sh\n[ "$1" = -version ] || { echo "no room for the heap"; exit 1; }\n')
        java.chmod(0o755)
        status, _, errors = lab.run(
            "run", "--backend", "java", "--", "true", JAVA_HOME=str(java.parent.parent)
        )
    finally:
        shutil.rmtree(java.parent.parent)
    assert status == 3
    assert "no room for the heap" in errors
    assert errors.count("\n") == 2  # the other line announces the start
    assert lab.leftovers() == []


def test_zk_hosts_is_used_and_announced(monkeypatch, capfd):
    monkeypatch.setenv("ZK_HOSTS", "elsewhere:2181")
    monkeypatch.delenv("LAB_CONTROL", raising=False)
    assert main(["run", "--", "sh", "-c", "echo $ZK_HOSTS ${LAB_CONTROL-none}; exit 7"]) == 7
    output, errors = capfd.readouterr()
    assert output == "elsewhere:2181 none\n"
    assert re.fullmatch("lab: .*ZK_HOSTS.* elsewhere:2181\n", errors)


@pytest.mark.parametrize(
    "command",
    [
        "",
        "dance",
        "run",
        "run --backend abacus -- true",
        "demo trivial",
        "servers --loud",
        "up --workers 0",
        "up --port 70000",
        "up --port http",
    ],
)
def test_bad_usage_exits_with_status_2_before_servers_start(command, monkeypatch, capfd):
    monkeypatch.delenv("ZK_HOSTS", raising=False)
    monkeypatch.setattr(backends, "BACKENDS", {})
    with pytest.raises(SystemExit) as ended:
        main(command.split())
    assert (ended.value.code, capfd.readouterr().err.count("\n")) == (2, 1)


@pytest.mark.parametrize("name", COMMANDS)
def test_each_command_has_a_help_page_under_the_name_that_was_typed(name):
    process = forked.start(forked.module, "lab", name, "--help", stdout=subprocess.PIPE, text=True)
    output, _ = process.communicate(timeout=RUN_S)
    assert process.returncode == 0
    assert output.split()[:5] == ["usage:", "python", "-m", "lab", name]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "needless"),
    [
        ("lab --help", {"eventlet", "pydantic", "lab.up", "lab.demos", "proof", "homework"}),
        ("proof simulate --help", {"proof.matrix", "proof.bench", "lab.real_servers.backends"}),
    ],
)
def test_a_command_does_not_import_the_other_commands(command, needless):
    log = python("-v", "-m", *command.split()).stderr
    imported = set(re.findall(r"^import '(.+?)'", log, re.M))
    assert "lab.commands" in imported
    assert imported & needless == set()


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [[], ["--help"], ["letters", "book.txt"]])
def test_the_job_process_refuses_to_be_started_by_hand(arguments):
    result = python("-m", "app.jobs", *arguments)
    assert (result.returncode, result.stderr.count("\n")) == (2, 1)
    assert "docs/guides/mapreduce-jobs.md" in result.stderr


@pytest.mark.parametrize(
    "command",
    ["run --servers 5 -- true", "up --backend java", "up --simulated --servers 1", "matrix --servers 5"],
)
def test_a_choice_of_servers_that_are_not_started_is_refused(command):
    process = python("-m", "lab", *command.split(), env=surroundings() | {"ZK_HOSTS": "127.0.0.1:1"})
    assert (process.returncode, process.stderr.count("\n")) == (2, 1)
    assert "has no effect" in process.stderr
