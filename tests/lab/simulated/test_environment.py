"""These tests check that the simulated lab reports its servers correctly and streams large requests."""

import tracemalloc
from types import SimpleNamespace

import pytest

from lab.simulated import http_server
from tests.commands import python

MODES = """
import sys, app
from lab.simulated import clock, environment
clock.begin(1)
simulated = environment.SimulatedEnvironment(1)
victim = next(server for server in simulated.ensemble.servers if not server.leads)
getattr(victim, sys.argv[1])()
print(*sorted(f"{status.index == victim.number}:{status.mode}" for status in simulated.servers.status()))
"""


@pytest.mark.parametrize("fault", ["kill", pytest.param("cut_off", marks=pytest.mark.slow)])
def test_a_server_that_serves_no_client_has_no_mode(fault):
    process = python("-c", MODES, fault, timeout=120)
    assert process.stdout.split() == ["False:follower", "False:leader", "True:None"], process.stderr


def test_a_large_request_body_is_not_held_in_memory(tmp_path):
    size, received = 16 << 20, []
    (tmp_path / "body").write_bytes(bytes(size))

    def ask(environ):
        received.append(sum(map(len, iter(lambda: environ["wsgi.input"].read(1 << 16), b""))))
        return SimpleNamespace(head=("200 OK", []))

    machine = SimpleNamespace(local=SimpleNamespace(max_upload_bytes=size))
    laboratory = SimpleNamespace(machines={"worker-1": machine}, ask=ask)
    tracemalloc.start()
    try:
        with (tmp_path / "body").open("rb") as body:
            http_server._forward_request(laboratory, {"wsgi.input": body}, lambda *head: None)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert received == [size]
    assert peak < size / 4


UPLOAD_AT_ONCE = """
import os, sys, app, eventlet
from pathlib import Path
from lab.simulated import clock
clock.begin(int(sys.argv[2]))
from werkzeug.test import EnvironBuilder
from lab.simulated.laboratory import Laboratory
laboratory = Laboratory(Path(sys.argv[1]), {"MIN_NODES": "2"}, 2)
while not laboratory.is_whole():
    eventlet.sleep(0.0002)
form = {"job": "wordcount", "image": (open(app.__file__, "rb"), "a.txt")}
print(laboratory.ask(EnvironBuilder("/upload", method="POST", data=form).get_environ()).head[0], flush=True)
os._exit(0)
"""


def test_the_lab_accepts_an_upload_as_soon_as_it_is_whole(tmp_path):
    process = python("-c", UPLOAD_AT_ONCE, tmp_path, "1", timeout=120)
    assert process.stdout == "200 OK\n", process.stderr
