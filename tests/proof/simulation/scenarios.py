"""These scenarios exercise the simulated ensemble.

Run them with ``python -m tests.proof.simulation.scenarios NAME ...``.
"""

import random
from functools import partial

import eventlet
from eventlet import tpool
from kazoo.exceptions import KazooException

from app.errors import InDoubt
from app.zookeeper import client as zk
from lab.simulated import clock
from lab.simulated.kazoo_client import Client, connected
from lab.simulated.network import Latency, SimulatedLink
from lab.simulated.zookeeper_server import SimulatedEnsemble
from proof.simulation.harness import RunSpec, SimulationHarness
from tests.proof.simulation.playing import answer

SEED = 3


def _stage():
    """Return a stage with three servers and a session timeout of two seconds, and an undisturbed client."""
    seed = SEED
    while True:  # find a seed with these settings
        stage = SimulationHarness(RunSpec("quorum", seed))
        if len(stage.ensemble.servers) == 3 and stage.session_s == 2.0:
            return stage, stage.connect(stage.line(), 60.0)
        seed += 1


def _result_or_error(act):
    """Return the result of `act` as a string, or the name of the exception that it raises."""
    try:
        return str(act())
    except (KazooException, InDoubt, *zk.NO_REPLY) as error:
        return type(error).__name__


def a_follower_that_is_cut_off_answers_with_what_it_has():
    stage, client = _stage()
    servers = stage.ensemble.servers
    follower = next(server for server in servers if not server.leads and not server._connections)
    client.create("/x", b"old")
    eventlet.sleep(1)
    follower.cut_off()
    client.set("/x", b"new")
    eventlet.sleep(0.15)  # less than it takes a server to give up
    majority = [server.nodes["/x"].data.decode() for server in servers if server is not follower]
    stale = follower.nodes["/x"].data.decode()
    follower.heal()
    eventlet.sleep(5)
    return [sorted({*majority}), stale, follower.nodes["/x"].data.decode()]


def a_session_that_is_silent_ends_after_its_timeout_with_its_ephemerals():
    stage, client = _stage()
    link = stage.line()
    silent = stage.connect(link)
    silent.create("/here", ephemeral=True)
    link.cut()
    began = stage.hub.now_s
    while client.exists("/here"):
        eventlet.sleep(0.05)
    lasted = stage.hub.now_s - began
    old = silent._session_id
    link.heal()
    eventlet.sleep(2)
    return [1.0 < lasted < 3.0, silent.connected, silent._session_id != old]


def a_request_whose_connection_is_lost_may_happen_later():
    """The request is held up, its sender gives up, and the link is healed before the session expires."""
    happened: dict[str, int] = {"ConnectionLoss, and it is there": 0, "ConnectionLoss, and it is not": 0}
    stage, client = _stage()
    for number in range(12):
        link = stage.line()
        other = stage.connect(link, 10.0)
        link.cut(replies=False)
        outcome = _result_or_error(partial(other.create, f"/late-{number}"))
        link.heal()
        eventlet.sleep(2)
        happened[f"{outcome}, and it is {'there' if client.exists(f'/late-{number}') else 'not'}"] += 1
    return all(happened.values())


def a_transaction_is_one_or_nothing():
    _, client = _stage()
    client.create("/a", b"1")
    transaction = client.transaction()
    transaction.create("/b")
    transaction.check("/a", 7)
    transaction.set_data("/a", b"2")
    results = [type(result).__name__ for result in transaction.commit()]
    return [results, client.exists("/b") is None, client.get("/a")[0].decode()]


def a_watch_is_told_before_the_reply_that_shows_the_change():
    stage, client = _stage()
    events: list[str] = []
    client.create("/w", b"old")
    watcher = stage.connect(stage.line(), 60.0)
    watcher.sync("/w")
    watcher.get("/w", watch=lambda event: events.append(event.type))
    client.set("/w", b"new")
    while watcher.get("/w")[0] == b"old":
        eventlet.sleep(0)
    eventlet.sleep(0)
    return events


def a_store_that_lost_its_history_sends_away_who_has_seen_more():
    stage, client = _stage()
    nodes, zxid = stage.ensemble.snapshot()
    client.create("/lost")
    stage.ensemble.lose_history(nodes, zxid)
    eventlet.sleep(5)
    fresh = stage.connect(stage.line())
    return [client.connected, fresh.exists("/lost") is None]


def no_majority_no_answer():
    stage, client = _stage()
    for server in stage.ensemble.servers[:2]:
        server.kill()
    request = client.create_async("/x")
    outcome = _result_or_error(lambda: zk.wait(request, zk.Deadline(5)))
    for server in stage.ensemble.servers[:2]:
        server.restart()
    eventlet.sleep(10)
    return [outcome in ("ConnectionLoss", "TimeoutError"), _result_or_error(lambda: client.create("/y"))]


def a_leader_is_away_for_less_than_an_election(hurt, heal):
    """Return how many of nine requests, spread over the servers, get a response."""
    clock.begin(1)
    ensemble = SimulatedEnsemble(3, random.Random(1), Latency())
    lines = [SimulatedLink(Latency(), random.Random(number)) for number in range(9)]
    clients = [connected(Client(ensemble, line, timeout=10.0)) for line in lines]
    leader = ensemble.leader
    getattr(leader, hurt)()
    results = [client.create_async(f"/{number}") for number, client in enumerate(clients)]
    eventlet.sleep(0.15)
    getattr(leader, heal)()
    eventlet.sleep(5)
    assert ensemble.leader is leader
    return sum(result.ready() for result in results)


def nothing_overtakes_on_a_connection():
    """Return the reordered channels. Early in a run, times that should be equal can differ by rounding."""
    clock.begin(1)
    line = SimulatedLink(Latency(rarely=0.5), random.Random(1))
    arrived: list[list[int]] = [[] for _ in range(3_000)]
    channels = [line.channel("requests", messages.append) for messages in arrived]
    for number in range(3):
        for channel in channels:
            channel.send(number)
        eventlet.sleep(0.0013)
    eventlet.sleep(1)
    return [messages for messages in arrived if messages != [0, 1, 2]]


def a_thread_outlives_its_caller_and_ends_with_its_process():
    clock.begin(1)
    finished: list[str] = []
    pods = {"caller": clock.SimulatedProcess(), "process": clock.SimulatedProcess()}
    callers = {name: pod.run(tpool.execute, finished.append, name) for name, pod in pods.items()}
    eventlet.sleep(0)  # both threads have their work, and have not begun
    callers["caller"].kill()
    pods["process"].kill()
    eventlet.sleep(1)
    return finished


if __name__ == "__main__":
    answer(globals())
