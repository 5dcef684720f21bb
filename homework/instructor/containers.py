"""This module runs the grader in one Docker container for each solution.

A container has no network, runs as an unprivileged user, and has limits on memory, processes, disk and time.
It sees one student's files and a read-only copy of the project. This does not protect against a solution that
is written to forge its own score, or against a vulnerability in the kernel or in Docker.
"""

import io
import os
import socket
import tarfile
import threading
import uuid
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any

import requests
from docker import DockerClient
from docker.errors import APIError, ImageNotFound
from docker.models.containers import Container
from docker.types import LogConfig, Mount

from app.project.folders import TOP
from app.project.shell import quoted
from homework.instructor.batch_grading import grader_arguments
from homework.instructor.grading_limits import MAX_OUTPUT_BYTES, MEMORY_LIMIT_BYTES, TIME_LIMIT_S
from homework.instructor.submissions import Task
from lab.real_servers.docker_backend import (
    RUN_LABEL,
    connect,
    engine_errors,
    labels_of,
    remove,
    remove_orphans,
)
from lab.real_servers.ensemble import UnavailableError

IMAGE = "zk-app:latest"  # the worker's image has every library that the grader needs
_PROJECT, _SOLUTION = "/project", "/solution"
# A solution may write a log next to its own file, so it runs from a copy in /tmp, whose size is limited.
_COPY = "/tmp/solution"
_AFTER_COPYING = ["/bin/sh", "-c", f'cp -R {_SOLUTION} {_COPY} && exec "$@"', "sh"]
# The Dockerfile copies app and every script of the top folder here, which may include a solution.
_IMAGE_SOURCES = "/app"
_ALTERNATIVE = "To grade without Docker, add --no-container; the code then runs with your permissions"


@contextmanager
def open_containers(project: Mapping[str, Path]) -> Iterator[ContainerRunner]:
    """Send the project to the Docker engine once, and remove all containers at the end.

    Args:
        project: The files of the grader, by their paths.

    Raises:
        EnsembleError: The engine or the image is missing, or the engine failed.
    """
    try:
        engine = connect()
    except UnavailableError as error:
        raise UnavailableError(f"{error}. {_ALTERNATIVE}") from error
    run = f"homework-{uuid.uuid4().hex[:8]}"
    with closing(engine), engine_errors("Docker"):
        _require_image(engine)
        remove_orphans(engine)
        try:
            # This container owns the volume that the others share. It compiles the project once for all of
            # them, with their version of Python, and runs no solution.
            holder = engine.containers.create(
                IMAGE,
                ["python3", "-I", "-m", "compileall", "-qq", _PROJECT],
                labels=labels_of(run),
                mounts=[Mount(_PROJECT, None)],
                network_mode="none",
                user="0:0",  # the owner of the files
                cap_drop=["ALL"],
                security_opt=["no-new-privileges"],
                read_only=True,
            )
            holder.put_archive(_PROJECT, _tar(project))
            holder.start()
            with suppress(requests.RequestException):  # without bytecode, grading is only slower
                holder.wait(timeout=TIME_LIMIT_S)
            yield ContainerRunner(engine, run, str(holder.id))
        finally:
            remove(engine, f"{RUN_LABEL}={run}")


class ContainerRunner:
    """Grades each solution in a new container.

    Args:
        engine: The Docker engine.
        run: The label of this run's containers.
        holder: The ID of the container whose volume holds the project.
    """

    def __init__(self, engine: DockerClient, run: str, holder: str) -> None:
        self._engine, self._run, self._holder = engine, run, holder
        self._lock = threading.Lock()
        self._running: set[Container] = set()
        self._is_stopped = False

    def run(self, task: Task, secret: str) -> str:
        """Grade a solution, and return what the grader printed within the time limit."""
        container = self._create(task)
        try:
            container.put_archive(_SOLUTION, _tar(task.files))
            # The solution could read a secret in the command line or the environment.
            with _standard_input(container) as stdin:
                with self._lock:
                    if self._is_stopped:
                        return ""
                    container.start()
                    self._running.add(container)
                stdin.sendall(os.fsencode(secret) + b"\n")
                stdin.shutdown(socket.SHUT_WR)
                with suppress(requests.RequestException):  # a timeout; a lost engine also fails the next call
                    container.wait(timeout=TIME_LIMIT_S)
            output: bytes = container.logs(stderr=False)
            return output.decode(errors="replace")
        finally:
            with self._lock:
                self._running.discard(container)
            container.remove(v=True, force=True)

    def stop(self) -> None:
        """End all runs that are in progress, and start no further ones."""
        with self._lock:
            self._is_stopped = True
            for container in self._running:
                with suppress(APIError):  # it has just exited
                    container.kill()

    def _create(self, task: Task) -> Container:
        return self._engine.containers.create(
            IMAGE,
            [*_AFTER_COPYING, "python3", *grader_arguments(task, _COPY)],
            labels=labels_of(self._run),
            stdin_open=True,
            working_dir="/tmp",
            environment={"PYTHONPATH": _PROJECT, "PYTHONDONTWRITEBYTECODE": "", "PYTHON_CPU_COUNT": "1"},
            # Volumes instead of bind mounts: an engine in a virtual machine may not see our folders.
            volumes_from=[f"{self._holder}:ro"],
            # An empty volume hides the image's sources. The grader uses its own copy of the project.
            mounts=[Mount(_SOLUTION, None), Mount(_IMAGE_SOURCES, None, no_copy=True)],
            network_mode="none",
            user="1000:1000",
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            read_only=True,
            tmpfs={"/tmp": "size=128m,exec"},
            mem_limit=MEMORY_LIMIT_BYTES,
            memswap_limit=MEMORY_LIMIT_BYTES,
            nano_cpus=10**9,  # one core, so that a loop in one solution does not slow down the others
            pids_limit=128,
            log_config=LogConfig(
                type="json-file", config={"max-size": str(MAX_OUTPUT_BYTES), "max-file": "1"}
            ),
        )


@contextmanager
def _standard_input(container: Container) -> Iterator[Any]:
    """Yield a socket that is connected to the container's standard input."""
    wrapper: Any = container.attach_socket(params={"stdin": 1, "stream": 1})
    # The SDK's wrapper can only read, and closing it would leave the socket and its HTTP response open.
    with (
        closing(getattr(wrapper, "_sock", wrapper)) as connection,
        closing(getattr(wrapper, "_response", wrapper)),
    ):
        yield connection


def _require_image(engine: DockerClient) -> None:
    try:
        engine.images.get(IMAGE)
    except ImageNotFound as error:
        # In such a terminal, a build would go to minikube's engine, which does not grade.
        undo = "eval $(minikube docker-env -u)"
        if os.name == "nt":
            undo = "minikube docker-env -u --shell powershell | Invoke-Expression"
        reset = f"{undo}; " if os.environ.get("MINIKUBE_ACTIVE_DOCKERD") else ""
        build = f"{reset}docker build -t {IMAGE} {quoted(TOP)}"
        raise UnavailableError(
            f"the image {IMAGE} is missing: build it with `{build}`. {_ALTERNATIVE}"
        ) from error


def _tar(files: Mapping[str, Path]) -> bytes:
    """Pack files so that the container's user can read them but not change them."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, file in files.items():
            content = file.read_bytes()
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            archive.addfile(entry, io.BytesIO(content))
    return packed.getvalue()
