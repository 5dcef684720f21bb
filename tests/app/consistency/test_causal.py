"""These tests check the replicas of the causal store under the faults that threaten their invariants."""

from functools import partial

import eventlet
import pytest

from app.concurrency import capture
from app.consistency import causal
from app.consistency.causal import NAIVE, REPLICAS, Behind, Client, Replica
from app.errors import InDoubt, Refused
from app.zookeeper import client as zk, paths
from tests.conftest import eventually

pytestmark = pytest.mark.servers("any")

STORE = "forum"


class Store:
    """Three replicas. ``wires[i, j]`` is the link from i to j, and ``wires[i, i]`` leads to the disk of i."""

    def __init__(self, place):
        self.place = place
        self.admin = place.client()
        causal.create_store(self.admin, STORE)
        self.wires, self.replicas = {}, {}
        for index in REPLICAS:
            self.start(index)

    def start(self, index):
        self.wires |= {(index, other): self.place.link() for other in REPLICAS}
        links = {other: self.place.client(self.wires[index, other]) for other in REPLICAS}
        self.replicas[index] = Replica(STORE, index, links.pop(index), links, log_length=3)
        self.replicas[index].start()
        self.replicas[index].wait_for(causal.ZERO, 5)

    def __getitem__(self, index):
        return self.replicas[index]

    def restart(self, index):
        self[index].stop()
        self.start(index)

    def cut(self, *pairs):
        for pair in pairs or [(one, other) for one, other in self.wires if one != other]:
            self.wires[pair].cut()

    def heal(self):
        for wire in self.wires.values():
            wire.heal()

    def converged(self, applied):
        """Heal all links, wait until every replica has ``applied``, and return the common values."""
        self.heal()
        for replica in self.replicas.values():
            replica.wait_for(applied, 30)
            assert (replica.state.applied, replica.held_back) == (applied, [])
            assert replica.state.values == self[1].state.values
        return {key: write.value for key, write in self[1].state.values.items()}


@pytest.fixture
def store(place):
    store = Store(place)
    yield store
    store.heal()
    for replica in store.replicas.values():
        replica.stop()


def ask_and_reply(store, guarantees):
    """Let a reply reach replica 3 while its question cannot."""
    store.cut((1, 3))
    Client(guarantees).write(store[1], "question", "lunch?")
    store[2].wait_for((1, 0, 0), 5)
    replier = Client(guarantees)
    replier.read(store[2], "question")
    return replier.write(store[2], "reply", "yes")


def test_a_reply_is_held_back_until_its_question_arrives_even_across_a_restart(store, no_trouble):
    reply = ask_and_reply(store, causal.ALL_GUARANTEES)
    eventually(lambda: store[3].held_back == [reply])
    store.restart(3)
    eventually(lambda: store[3].held_back == [reply])
    assert Client().read(store[3], "reply") is None
    assert store.converged((1, 1, 0)) == {"question": "lunch?", "reply": "yes"}


def test_the_naive_version_shows_a_reply_without_its_question(store):
    ask_and_reply(store, NAIVE)
    store[3].wait_for((0, 1, 0), 5)
    assert set(store[3].state.values) == {"reply"}


def test_a_replica_that_is_behind_refuses_and_nothing_changes(store):
    store.cut()
    client = Client(wait_s=0.2)
    client.write(store[1], "password", "tulip")
    with pytest.raises(Behind):
        client.read(store[2], "password")
    with pytest.raises(Behind):
        client.write(store[2], "password", "daisy")
    assert (client.read_vector, client.write_vector) == ((0, 0, 0), (1, 0, 0))
    assert store.converged((1, 0, 0)) == {"password": "tulip"}


def test_a_read_waits_until_its_replica_has_caught_up(store):
    store.cut()
    client = Client()
    client.write(store[1], "password", "tulip")
    eventlet.spawn_after(0.3, store.heal)
    assert client.read(store[2], "password").value == "tulip"


def test_isolated_replicas_serve_their_clients_in_bounded_space_and_then_converge(store):
    store.cut()
    for index in REPLICAS:
        client = Client(wait_s=0)
        for number in range(10):
            client.write(store[index], f"key {index}" if number == 0 else "shared", f"{index}.{number}")
        assert client.read(store[index], "shared").value == f"{index}.9"
        assert len(store[index].state.log) == 3
    expected = {"key 1": "1.0", "key 2": "2.0", "key 3": "3.0", "shared": "3.9"}
    assert store.converged((10, 10, 10)) == expected
    eventually(lambda: not any(store.admin.get_children(paths.inbox(STORE, index)) for index in REPLICAS))


def test_a_restarted_replica_keeps_and_sends_its_writes_and_reuses_no_number(store):
    store.cut()
    first = Client().write(store[1], "a", "blue")
    store.restart(1)
    store[2].wait_for((1, 0, 0), 5)
    second = Client().write(store[1], "b", "red")
    assert (second.number, second.timestamp) == (first.number + 1, first.timestamp + 1)
    assert store.converged((2, 0, 0)) == {"a": "blue", "b": "red"}


def test_a_write_whose_reply_is_lost_is_in_doubt_and_reaches_every_replica(store):
    store.wires[1, 1].cut(requests=False)
    with pytest.raises(InDoubt):
        Client().write(store[1], "a", "blue")
    assert store[1].state.applied == (0, 0, 0)
    assert store.converged((1, 0, 0)) == {"a": "blue"}


def test_a_late_write_of_a_crashed_replica_cannot_take_effect_after_the_restart(store):
    old, old_disk = store[1], store.wires[1, 1]
    old_disk.cut()
    late = eventlet.spawn(pytest.raises, Refused, Client().write, old, "a", "late")
    eventlet.sleep(0.05)
    store.restart(1)
    old_disk.heal()
    late.wait()
    Client().write(store[1], "b", "new")
    assert store.converged((1, 0, 0)) == {"b": "new"}


def test_concurrent_writes_at_one_replica_get_different_numbers(store):
    threads = [eventlet.spawn(Client().write, store[1], key, "blue") for key in "abc"]
    assert sorted(thread.wait().number for thread in threads) == [1, 2, 3]


def test_a_replica_without_its_disk_serves_reads_and_refuses_writes(store, monkeypatch):
    client = Client()
    client.write(store[1], "a", "blue")
    store.wires[1, 1].down()
    eventlet.sleep(0.1)
    with monkeypatch.context() as impatient:
        impatient.setattr(zk, "STEP_S", 0.3)  # the write waits this long for the disk
        with pytest.raises(Refused):
            client.write(store[1], "a", "red")
    assert client.read(store[1], "a").value == "blue"
    assert store.converged((1, 0, 0)) == {"a": "blue"}


def test_a_stopped_replica_refuses(store):
    store[1].stop()
    with pytest.raises(Refused, match="down"):
        Client(wait_s=0).read(store[1], "a")


def test_a_write_that_waits_for_its_turn_does_not_revive_a_stopped_replica(store):
    store.wires[1, 1].slow(0.1)
    first, second = (eventlet.spawn(capture, partial(Client().write, store[1], key, "blue")) for key in "ab")
    eventlet.sleep(0.05)
    store[1].stop()
    assert (first.wait()[1], type(second.wait()[1])) == (None, Refused)


def test_a_write_that_reloads_the_state_does_not_revive_a_stopped_replica(store):
    store.wires[2, 2].slow(0.1)
    Client().write(store[1], "a", "blue")
    # Replica 2 has stored blue, and the reply of its disk is still on its way.
    eventually(lambda: store.admin.get(paths.store_replica(STORE, 2))[1].version == 2)
    write = eventlet.spawn(capture, partial(Client().write, store[2], "b", "red"))
    eventlet.sleep(0)
    store[2].stop()
    assert type(write.wait()[1]) is Refused
    with pytest.raises(Refused):
        Client(wait_s=0).read(store[2], "a")


def test_a_write_beyond_a_limit_or_without_text_is_refused(store, monkeypatch):
    monkeypatch.setattr(causal, "MAX_KEYS", 1)
    client = Client()
    client.write(store[1], "a", "blue")
    for key, value in (("b", "red"), ("a", "x" * causal.MAX_WRITE_BYTES), ("a", b"red"), ("a", "\ud800")):
        with pytest.raises(Refused):
            client.write(store[1], key, value)
    client.write(store[1], "a", "green")
    assert store.converged((2, 0, 0)) == {"a": "green"}


@pytest.mark.parametrize("index", REPLICAS)
def test_creating_a_store_again_does_not_replace_a_lost_replica_with_an_empty_one(index, place):
    admin = place.client()
    causal.create_store(admin, STORE)
    admin.delete(paths.store_replica(STORE, index), recursive=True)
    causal.create_store(admin, STORE)
    assert [one for one in REPLICAS if not admin.exists(paths.store_replica(STORE, one))] == [index]
