"""These tests check which Docker engine is chosen, and the errors without one. Only the engine is fake."""

import json
import os
import socket
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingUnixStreamServer
from tempfile import TemporaryDirectory
from threading import Thread
from unittest.mock import Mock

import pytest
from docker.context.config import get_meta_file

from lab.real_servers import backends, docker_backend
from lab.real_servers.ensemble import Ensemble, EnsembleError, UnavailableError
from tests.conftest import nobody_listens


class Engine(BaseHTTPRequestHandler):
    """A fake Docker engine that has the image only after a pull."""

    pulled = False

    def do_GET(self):
        missing = "/images/zookeeper" in self.path and not Engine.pulled
        self.answer(404 if missing else 200, {"ApiVersion": "1.41", "Id": "1", "message": "No such image"})

    def do_POST(self):
        Engine.pulled = True
        self.answer(200, {})

    def answer(self, status, said):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(said).encode())

    def log_message(self, *_):
        """Log nothing."""


@pytest.fixture
def engine_folder(monkeypatch):
    """Start a fake engine, make it the only one that Docker's configuration names, and yield its folder."""
    for name in [name for name in os.environ if name.startswith(("DOCKER_", "MINIKUBE_"))]:
        monkeypatch.delenv(name)
    with TemporaryDirectory(prefix="lab-d-") as folder:  # not tmp_path: a socket's path must be short
        monkeypatch.setenv("DOCKER_CONFIG", folder)
        monkeypatch.setattr(docker_backend, "DEFAULT_SOCKET", f"unix://{folder}/none.sock")
        (Path(folder) / "config.json").write_text('{"currentContext": "colima", "credsStore": "desktop.exe"}')
        meta = Path(get_meta_file("colima"))
        meta.parent.mkdir(parents=True)
        meta.write_text(json.dumps({"Endpoints": {"docker": {"Host": f"unix://{folder}/engine.sock"}}}))
        with ThreadingUnixStreamServer(f"{folder}/engine.sock", Engine) as server:
            thread = Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
            thread.start()
            yield Path(folder)
            server.shutdown()
            thread.join()


@pytest.mark.parametrize(
    ("url", "mark", "here"),
    [
        ("unix:///home/me/.colima/default/docker.sock", "", True),
        ("tcp://localhost:2375", "", True),
        ("tcp://127.0.0.1:32771", "minikube", False),
        ("tcp://192.168.49.2:2376", "minikube", False),
        ("ssh://me@elsewhere", "", False),
    ],
)
def test_engine_is_local_if_it_shares_our_loopback(url, mark, here):
    assert docker_backend.is_local_engine(url, {"MINIKUBE_ACTIVE_DOCKERD": mark}) == here


@pytest.mark.parametrize(
    ("told", "answers"),
    [
        ({}, True),
        ({"DOCKER_CONTEXT": "colima"}, True),
        ({"DOCKER_HOST": "unix://{here}/engine.sock", "DOCKER_CONTEXT": "misspelt"}, True),
        ({"DOCKER_HOST": "unix://{here}/none.sock"}, False),
        ({"DOCKER_HOST": "tcp://127.0.0.1:http"}, False),
        ({"DOCKER_CONTEXT": "misspelt"}, False),
    ],
)
def test_engine_is_chosen_as_the_docker_command_chooses_it(engine_folder, monkeypatch, told, answers):
    for name, value in told.items():
        monkeypatch.setenv(name, value.format(here=engine_folder))
    if answers:
        docker_backend.connect(pytest.fail).close()
    else:
        with pytest.raises(UnavailableError, match=r"\w+://.*: start Docker"):
            docker_backend.connect(pytest.fail)


def test_local_engine_is_used_after_minikube_docker_env(engine_folder, monkeypatch):
    messages = []
    with nobody_listens() as port:
        monkeypatch.setenv("DOCKER_HOST", f"tcp://127.0.0.1:{port}")
        monkeypatch.setenv("DOCKER_CERT_PATH", str(engine_folder))
        with pytest.raises(UnavailableError, match="certificate"):
            docker_backend.connect(pytest.fail)  # without the mark it would be asked, by TLS
        monkeypatch.setenv("MINIKUBE_ACTIVE_DOCKERD", "minikube")
        docker_backend.connect(messages.append).close()
    (message,) = messages
    assert f"tcp://127.0.0.1:{port}" in message
    assert message.endswith(f"unix://{engine_folder}/engine.sock")


def test_permission_error_is_reported_with_a_remedy(engine_folder, monkeypatch):
    monkeypatch.setattr(socket.socket, "connect", Mock(side_effect=PermissionError(13, "Permission denied")))
    with pytest.raises(UnavailableError, match="usermod -aG docker"):
        docker_backend.connect()


def test_image_is_pulled_when_credentials_cannot_be_read(engine_folder):
    """As in WSL2, where config.json names a program of Windows."""
    engine = docker_backend.connect()
    docker_backend.ensure_image(engine, "zookeeper", lambda _: None, time.sleep)
    engine.close()
    assert Engine.pulled


BROKEN_OFF = {"errorDetail": {"message": "connection reset by peer"}, "error": "connection reset by peer"}
DENIED = {"message": "pull access denied for zookeeper, repository does not exist"}


@pytest.mark.parametrize(
    ("status", "body", "reason"),
    [(200, BROKEN_OFF, "the download did not finish; `docker pull zookeeper`"), (404, DENIED, "pull access")],
)
def test_a_failed_pull_is_not_reported_as_a_missing_image(engine_folder, monkeypatch, status, body, reason):
    """Once a download has begun, the engine reports an error in the body of a response with status 200."""
    monkeypatch.setattr(Engine, "pulled", False)
    monkeypatch.setattr(Engine, "do_POST", lambda engine: engine.answer(status, body))

    with (
        closing(docker_backend.connect()) as engine,
        pytest.raises(UnavailableError, match=f"cannot pull zookeeper: {reason}"),
    ):
        docker_backend.ensure_image(engine, "zookeeper", lambda _: None, time.sleep)


def test_an_engine_that_ends_during_a_pull_is_reported_with_a_remedy(engine_folder, monkeypatch):
    def end_after_one_chunk(engine):
        engine.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n")

    monkeypatch.setattr(Engine, "pulled", False)
    monkeypatch.setattr(Engine, "do_POST", end_after_one_chunk)

    with (
        closing(docker_backend.connect()) as engine,
        pytest.raises(UnavailableError, match="did not finish; `docker pull zookeeper`"),
    ):
        docker_backend.ensure_image(engine, "zookeeper", lambda _: None, time.sleep)


def test_docker_error_is_shortened_when_java_works(monkeypatch):
    why = "cannot pull zookeeper:3.9", 'Get "https://registry/v2/": no such host'
    java = Ensemble("java", "Java processes", [], lambda: None)
    monkeypatch.setattr(
        backends, "BACKENDS", {"docker": Mock(side_effect=EnsembleError(*why)), "java": lambda *_: java}
    )
    messages = []
    backends.start_ensemble(1, say=messages.append)
    (_, started) = messages
    assert started.endswith("(docker: cannot pull zookeeper:3.9)")


def test_missing_docker_sdk_is_reported_with_a_remedy(monkeypatch):
    monkeypatch.setitem(sys.modules, "docker", None)
    monkeypatch.delitem(sys.modules, "lab.real_servers.docker_backend")
    monkeypatch.delattr("lab.real_servers.docker_backend")
    with pytest.raises(UnavailableError, match="the Python package docker is not installed: "):
        backends.BACKEND_PROBES["docker"]()
