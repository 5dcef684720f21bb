"""`make check`: is this machine ready for the class? Each line is right, or says what would help.

It looks at this machine alone, and starts, pulls and installs nothing. ``make deploy`` looks at
Docker in the same way when it fails.
"""

from __future__ import annotations

import json
import os
import platform
import sys
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from threading import Thread

from app.place import command, packages_remedy
from app.system import IN_WSL, IS_POSIX
from lab import prepare
from lab.backends import LOOKS
from lab.ensemble import EnsembleError, SrvrReply, ask
from lab.entrance import PAGE_PORT
from lab.interrupts import Interrupts
from lab.kubectl import ClusterError, Said, context_of, run
from lab.minikube import MinikubeDownError, State, parse_state, remedy_for
from lab.proxy import listeners

ANSWER_S = 2.0
NO_SERVERS = "none, so the demos and `lab` will be simulated"
DOCKER = "https://docs.docker.com/get-started/get-docker"


@dataclass(frozen=True)
class Look:
    """What was looked at, and what is there; ``remedy``: what would help, empty where all is well."""

    what: str
    words: str
    remedy: str = ""


def main(argv: list[str]) -> int:
    """0: all is right; 1: something would help. Given nothing, it looks at this Python."""
    venv = Path(argv[0]) if argv else None
    looks = (python, lambda: packages(venv), zookeeper, port, docker, minikube, kubectl)
    try:
        remedies = [told(look()) for look in looks]
    except BrokenPipeError:  # as in `make check | head -2`
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    return int(any(remedies))


def told(line: Look) -> str:
    """Print it; returns its remedy."""
    mark, remedy = ("help", f": {line.remedy}") if line.remedy else ("ok", "")
    print(f"{mark:<5}{line.what:<10}{line.words}{remedy}", flush=True)
    return line.remedy


def explain_failure(error: ClusterError) -> str:
    """Return the message for a failed cluster command.

    Args:
        error: The failure. If Docker is installed and does not answer, the message says so, and omits any
            minikube command, because that command would fail as well.
    """
    engine = docker()
    if engine.remedy in ("", DOCKER):
        return str(error)
    cause = error.cause if isinstance(error, MinikubeDownError) else str(error)
    return f"{cause}; {engine.words}: {engine.remedy}"


def python() -> Look:
    return Look("Python", f"{platform.python_version()}, {sys.executable}")


def packages(venv: Path | None) -> Look:
    """For the demos; and for the worker, which needs more."""
    if venv is not None:
        if prepare.is_fit(venv, "all"):
            return Look("packages", f"all are in {venv}")
        demos = f"only those of the demos are in {venv}"
        there = demos if prepare.is_fit(venv, "demo") else "not yet installed"
        return Look("packages", there, f"{command('setup')} needs the network, so best before the class")
    from app import WORKER  # late: where make looks first, app's own beginning may not run

    if missing := [name for name in (*WORKER, "docker", "httpx") if find_spec(name) is None]:
        return Look("packages", f"the worker lacks {', '.join(missing)}", packages_remedy("setup"))
    return Look("packages", "all are there")


def zookeeper() -> Look:
    """Where a demo's servers come from: the first way that works is taken."""
    if hosts := os.environ.get("ZK_HOSTS"):
        silent = "" if answers(hosts) else "nothing answers there; unset ZK_HOSTS"
        return Look("ZooKeeper", f"the one that ZK_HOSTS names, {hosts}", silent)
    if not IS_POSIX:
        return Look("ZooKeeper", NO_SERVERS, IN_WSL)
    ways = []
    for backend, find in LOOKS.items():
        try:
            # `make demo` brings the package that asks an engine: until then the command does.
            asks = backend != "docker" or find_spec("docker") is not None
            return Look("ZooKeeper", find() if asks else engine())
        except EnsembleError as reason:
            ways.append(f"{backend}: {reason}")
    return Look("ZooKeeper", NO_SERVERS, "; or ".join(ways))


def engine() -> str:
    """Raises EnsembleError where none answers."""
    if (found := docker()).remedy:
        raise EnsembleError(f"{found.words}: {found.remedy}")
    return "a Docker engine"


def answers(hosts: str) -> bool:
    """Whether one of these servers does, in time; a name that is still looked up then is left to itself."""
    heard: list[SrvrReply] = []
    for server in hosts.replace(" ", "").split(","):
        Thread(target=lambda at=server: heard.append(ask(at, ANSWER_S)), daemon=True).start()
    return Interrupts().until(lambda: any(one.mode or "whitelist" in one.said for one in heard), ANSWER_S)


def port() -> Look:
    try:
        for listener in listeners(PAGE_PORT):
            listener.close()
    except OSError:
        return Look("port", f"{PAGE_PORT} is taken, so the page will be on the next free one")
    return Look("port", f"{PAGE_PORT} is free for the page")


def docker() -> Look:
    said = asked("docker", "version", "--format", "{{.Server.Version}}")
    if isinstance(said, str):
        return Look("Docker", "not installed", DOCKER)
    if said.status != 0 and "permission denied" in said.last_line:
        remedy = "sudo usermod -aG docker $USER, then log in again"
        return Look("Docker", "this user may not use its engine", remedy)
    if said.status != 0:
        return Look("Docker", f"no engine answers ({said.last_line})", "start Docker")
    return Look("Docker", f"engine {said.output.strip()}")


def minikube() -> Look:
    """The profile, if there is one, with its runtime: the notes' `docker-env` needs Docker's."""
    said = asked("minikube", "profile", "list", "--output=json")
    if isinstance(said, str):
        return Look("minikube", "not installed", said)
    profile = context_of(os.environ)
    runtime, state = profile_of(profile, said.output)
    if runtime is None:
        early = "best at home: Docker Hub limits the pulls of a room's one address"
        return Look("minikube", f"installed, not yet started: {command('deploy')} does that, {early}")
    if not state:
        remedy = "start Docker, or the driver that minikube was created with"
        return Look("minikube", "installed, but its state is unknown", remedy)
    # The list of profiles says "OK" even if a worker node is stopped.
    status = asked("minikube", "status", "-p", profile) if state == "OK" else ""
    if (
        isinstance(status, Said)
        and (actual := parse_state(status.status, status.output)) is not State.RUNNING
    ):
        return Look("minikube", actual.value, remedy_for(profile, actual))
    if runtime != "docker":
        tool = f"minikube -p {profile}"
        remedy = f"{tool} delete (deletes all results), then {tool} start --container-runtime=docker"
        works = f"{command('deploy')} works, the notes' docker-env not"
        return Look("minikube", f"{state}, with {runtime}: {works}", remedy)
    return Look("minikube", f"{state}, with Docker's engine")


def profile_of(name: str, listed: str) -> tuple[str | None, str]:
    """Runtime and state in what `minikube profile list` says; without the profile, None."""
    try:
        profile = {one["Name"]: one for one in json.loads(listed)["valid"]}[name]
        runtime = profile["Config"]["KubernetesConfig"]["ContainerRuntime"]
        return str(runtime) or "docker", str(profile["Status"])
    except (ValueError, LookupError, TypeError):
        return None, ""


def kubectl() -> Look:
    said = asked("kubectl", "version", "--client", "--output=json")
    return Look("kubectl", "not installed", said) if isinstance(said, str) else Look("kubectl", "installed")


def asked(*words: str) -> Said | str:
    """What a tool says; or where to get it."""
    try:
        return run(words, Interrupts())
    except ClusterError as error:
        return str(error).partition(": ")[2]
