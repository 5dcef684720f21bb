"""This program records small scenarios on simulated servers, and prints their traces as one JSON object.

It is a separate process, because virtual time cannot be switched off again. To the recorder, this file is a
user's protocol code.
"""

import json
import os
import sys
import time
from contextlib import suppress
from functools import partial

import app  # noqa: F401 (it must be imported before eventlet)
from lab.simulated import clock

PASSWORD = "correct-horse"


def send_get(client):
    return client.get("/x")  # the line that sends the request


def spawns(stage, client):
    import eventlet

    def fan_out():
        pool = eventlet.GreenPool()
        pool.spawn_n(lambda: eventlet.spawn_after(0.1, send_get, client))
        eventlet.sleep(1)

    writing = eventlet.spawn(stage.write, "writer", "x", "a", partial(client.set, "/x", b"a"))
    stage.read("reader", "x", fan_out)
    writing.wait()
    client.exists("/x")


def lost_reply(stage, client):
    from app.zookeeper import client as zk

    client.line.cut(requests=False)
    with suppress(*zk.NO_REPLY):
        stage.write("writer", "x", "a", partial(client.set, "/x", b"a"))
    client.line.cut()
    client.set_async("/x", b"never sent")


def wrapped(stage, client):
    from app.zookeeper import client as zk

    zk.delete_all(client, ["/x"], zk.Deadline(5))  # this function also accepts old keywords


def watched(stage, client):
    import eventlet

    from app.trace import hooks

    watcher = stage.connect()
    hooks.name_client(watcher, owner="watcher")
    watcher.create("/alive", ephemeral=True)
    watcher.DataWatch("/x", lambda *_: None)
    for value in "ab":
        stage.write("writer", "x", value, partial(client.set, "/x", value.encode()))
        eventlet.sleep(1)
    watcher.line.cut()
    eventlet.sleep(5)


def secrets(stage, client):
    from kazoo.security import make_digest_acl

    stage.connect().add_auth_async("digest", "student_a:correct-horse")
    acl = [make_digest_acl("student_a", PASSWORD, all=True)]
    stage.write("writer", "x", PASSWORD, lambda: client.create("/y", b"it is correct-horse", acl=acl))
    client.set("/x", b"." * 395 + PASSWORD.encode())


def large(stage, client):
    for last in "ab":
        value = "x" * 100_000 + last
        stage.write("writer", "x", value, partial(client.set, "/x", value.encode()))
    client.set("/x", b"\xff")
    transaction = client.transaction()
    for number in range(100):
        transaction.create(f"/x/{number}")
    transaction.commit()
    client.get_children("/x")


def endless(stage, client):
    from app.checker.verdict import violated
    from app.trace import hooks

    for number in range(30):
        stage.write("writer", "x", number, partial(client.set, "/x", b""))
    operations = stage.history().operations
    hooks.tracer.verdict(violated("for the test", operations[0], operations[-1]), "run")


def record(scenario, max_events=1000):
    """Run a scenario with a client and the znode /x, and return the lines of its trace."""
    clock.begin(1)
    from app.checker.history import Recorder
    from app.harness.operation_recording import RunHistory
    from app.trace.recording import build_trace, start_recording, stop_recording
    from app.zookeeper import client as zk
    from lab.simulated.environment import SimulatedEnvironment
    from lab.simulated.kazoo_client import connected

    environment = SimulatedEnvironment(1)
    tracer = start_recording(max_events)
    stage = RunHistory(Recorder(clock=time.monotonic_ns))
    stage.connect = lambda: connected(environment.client(environment.hosts, timeout=2.0))
    client = stage.connect()
    zk.ensure(client, ("/x",), zk.Deadline(10))
    scenario(stage, client)
    stop_recording()
    return list(build_trace(tracer, title=scenario.__name__, simulated=True, seed=1).lines())


def record_workload(name, seed):
    """Return a simulation's trace, and the servers' znodes after each transaction that changed them."""
    from lab.simulated.zookeeper_server import SimulatedEnsemble
    from proof.simulation.harness import RunSpec
    from proof.simulation.in_process import run_in_process

    states = [{}]

    def noting_the_state(method):
        def wrapper(ensemble, *arguments):
            method(ensemble, *arguments)
            nodes = [(path, node) for path, node in ensemble.nodes.items() if path != "/"]
            state = {
                path: [node.data.decode(errors="backslashreplace"), node.version] for path, node in nodes
            }
            if state != states[-1]:
                states.append(state)

        return wrapper

    originals = {method: getattr(SimulatedEnsemble, method) for method in ("_append", "lose_history")}
    for method, original in originals.items():
        setattr(SimulatedEnsemble, method, noting_the_state(original))
    result = run_in_process(RunSpec(name, seed, operations=12, plain_values=True, traced=True))
    for method, original in originals.items():
        setattr(SimulatedEnsemble, method, original)
    return {"lines": list(result.trace.lines()), "states": states}


if __name__ == "__main__":
    results = {
        scenario.__name__: record(scenario)
        for scenario in (spawns, lost_reply, wrapped, watched, secrets, large)
    }
    results["endless"] = record(endless, max_events=40)
    for run in sys.argv[1:]:
        workload, _, seed = run.partition(" ")
        results[run] = record_workload(workload, int(seed))
    sys.stdout.write(json.dumps(results))
    sys.stdout.flush()
    os._exit(0)  # kazoo would wait for its green threads
