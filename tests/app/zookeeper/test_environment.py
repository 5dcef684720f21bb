"""This test checks that a process reaches the outside world only through its Environment object."""

from contextlib import closing
from types import SimpleNamespace

import pytest

from app.classroom.fault_commands import CRASH, FaultCommand
from app.classroom.fault_injector import FaultInjector, crash
from app.demo.actor import Actor
from app.errors import Unreachable
from app.web.cluster_logs import connect_to_worker
from app.zookeeper import client as zk
from app.zookeeper.environment import Environment, current_environment, set_environment


class RecordingEnvironment(Environment):
    """An environment that records each call and connects to nothing."""

    def __init__(self):
        self.asked = []

    def client(self, hosts, **options):
        self.asked.append(("client", hosts))
        raise Unreachable("here is nobody")

    def link(self, hosts):
        self.asked.append(("link", hosts))
        return SimpleNamespace(hosts="127.0.0.1:1", cut=None, slow=None, heal=None, close=lambda: None)

    def dial(self, *address):
        self.asked.append(("dial", *address))

    def become(self, *words):
        self.asked.append(("become", *words))


def test_replaced_surroundings_receive_all_outside_calls():
    before, here = current_environment(), RecordingEnvironment()
    set_environment(here)
    try:
        FaultInjector("worker-1", "zk:1")
        with closing(Actor("zk:2", "/run", 2.0, lambda client: ())) as actor, pytest.raises(Unreachable):
            actor.start()
        connect_to_worker("http://worker-1:5000")
        crash(FaultCommand(CRASH, "page", 5.0), 7)
        with pytest.raises(Unreachable):
            zk.connect("127.0.0.1:3", session_timeout_s=2.0)
    finally:
        set_environment(before)
    assert here.asked == [
        ("link", "zk:1"), ("link", "zk:2"), ("client", "127.0.0.1:1/run"), ("dial", "worker-1", 5000),
        ("become", "app.classroom.crash_placeholder", "page", "5.0", "7"), ("client", "127.0.0.1:3"),
    ]  # fmt: skip
