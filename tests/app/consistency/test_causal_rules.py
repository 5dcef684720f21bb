"""These tests check the causal protocol's decisions, against sets of writes and against the checker."""

import random
from itertools import combinations, count, permutations, product

import pytest

from app.checker.causal_checks import check_models, judge_causal, judge_causal_run, promised_models
from app.checker.history import Recorder
from app.consistency import causal
from app.consistency.causal import (
    ALL_GUARANTEES,
    REPLICAS,
    ZERO,
    Behind,
    Client,
    Message,
    Replica,
    State,
    Write,
)
from app.errors import BadSettingError
from app.harness.causal_client import RecordedClient
from app.zookeeper import client as zk

VECTORS = list(product(range(3), repeat=3))
LINKS = list(permutations(REPLICAS, 2))


def writes_in(vector):
    return {(origin, number + 1) for origin in REPLICAS for number in range(vector[origin - 1])}


class PureReplica:
    """A replica that uses the protocol's decisions without ZooKeeper, and never waits."""

    def __init__(self, index):
        self.index, self.state = index, State()

    def read(self, key, need, wait_s):
        if not causal.covers(self.state.applied, need):
            raise Behind("behind")
        return self.state.values.get(key)

    def write(self, key, value, need, wait_s):
        self.read(key, need, wait_s)
        write = causal.next_write(self.state, self.index, key, value, need)
        self.state = causal.accept(self.state, write, 3)
        return write

    def send(self, peer):
        """Deliver the next update unless the peer must hold it back. Return whether it was applied."""
        update = causal.next_update(self.state, self.index, peer.state.applied)
        if update is None or (isinstance(update, Write) and causal.must_hold_back(peer.state, update)):
            return False
        peer.state = causal.apply(peer.state, update)
        return True


class Run:
    """Three replicas and three recorded clients."""

    def __init__(self, guarantees=ALL_GUARANTEES):
        self.recorder = Recorder(clock=count(1).__next__)
        self.replicas = {index: PureReplica(index) for index in REPLICAS}
        self.clients = [RecordedClient(self.recorder, name, guarantees) for name in "ABC"]

    def play(self, seed):
        choose = random.Random(seed)
        for step in range(60):
            client, key = choose.choice(self.clients), choose.choice("xy")
            replica, peer = map(self.replicas.get, choose.choice(LINKS))
            write, read = (client.write, replica, key, f"v{step}"), (client.read, replica, key)
            action, *arguments = choose.choice(
                [write, read, read, (replica.send, peer), (replica.send, peer)]
            )
            try:
                action(*arguments)
            except Behind:
                continue
        return self

    def exchange_everything(self):
        while any(self.replicas[sender].send(self.replicas[receiver]) for sender, receiver in LINKS):
            pass

    def audit(self):
        for index, replica in self.replicas.items():
            RecordedClient(self.recorder, f"replica-{index}").read(replica, "x")
        return judge_causal_run(self.recorder.history())


def test_covers_is_inclusion_and_merge_is_union():
    for one, other in product(VECTORS, repeat=2):
        assert causal.covers(one, other) == (writes_in(one) >= writes_in(other))
        assert writes_in(causal.merge(one, other)) == writes_in(one) | writes_in(other)


def test_a_write_can_be_applied_if_it_is_the_only_missing_write_of_its_vector():
    for applied, vector, origin in product(VECTORS, VECTORS, REPLICAS):
        is_only = writes_in(vector) - writes_in(applied) == {(origin, vector[origin - 1])}
        assert causal.can_apply(applied, vector, origin) == is_only


@pytest.mark.parametrize(
    ("guarantee", "for_read", "for_write"),
    [
        ("read your writes", (0, 2, 0), ZERO),
        ("monotonic reads", (1, 0, 0), ZERO),
        ("monotonic writes", ZERO, (0, 2, 0)),
        ("writes follow reads", ZERO, (1, 0, 0)),
    ],
)
def test_each_guarantee_makes_one_operation_require_one_vector(guarantee, for_read, for_write):
    found = [causal.required(operation, (1, 0, 0), (0, 2, 0), [guarantee]) for operation in ("read", "write")]
    assert found == [for_read, for_write]


@pytest.mark.parametrize(
    "guarantees", [some for size in range(1, 5) for some in combinations(ALL_GUARANTEES, size)]
)
def test_the_guarantees_that_are_on_hold(guarantees):
    for seed in range(5):
        verdict = judge_causal(Run(guarantees).play(seed).recorder.history(), promised_models(guarantees))
        assert verdict.outcome == "held", (seed, verdict.sentence)


@pytest.mark.parametrize("off", ALL_GUARANTEES)
def test_a_guarantee_that_is_off_is_violated_although_the_others_are_on(off):
    histories = (Run(set(ALL_GUARANTEES) - {off}).play(seed).recorder.history() for seed in range(50))
    assert any(judge_causal(history, [off]).outcome == "violated" for history in histories)


@pytest.mark.parametrize("guarantees", [ALL_GUARANTEES, causal.NAIVE])
def test_the_replicas_converge_to_the_newest_write(guarantees):
    for seed in range(10):
        run = Run(guarantees).play(seed)
        run.exchange_everything()
        written = [op for op in run.recorder.history().operations if (op.op, op.outcome) == ("write", "ok")]
        expected = {op.key: op.value for op in sorted(written, key=lambda op: op.version)}
        for replica in run.replicas.values():
            assert sum(replica.state.applied) == len(written)
            assert {key: write.value for key, write in replica.state.values.items()} == expected


def test_a_repeated_write_is_not_held_back_and_changes_nothing():
    replica = PureReplica(1)
    first, _ = (replica.write("x", value, ZERO, 0) for value in ("red", "blue"))
    assert not causal.must_hold_back(replica.state, first)
    assert causal.apply(replica.state, first) == replica.state


def test_a_correct_run_can_violate_causal_memory():
    run = Run()
    (a, b, _), (first, second, _) = run.clients, run.replicas.values()
    for key, value in (("before", "1"), ("x", "blue"), ("after", "2")):
        a.write(first, key, value)
    b.write(second, "x", "pink")
    b.write(second, "x", "red")
    assert b.read(second, "before") is None
    run.exchange_everything()
    assert (b.read(second, "after"), b.read(second, "x")) == ("2", "red")
    verdicts = check_models(run.recorder.history(), ["causal", "causal convergence"])
    assert [verdict.outcome for verdict in verdicts.values()] == ["violated", "held"]


@pytest.mark.parametrize(("is_exchanged", "outcome"), [(True, "held"), (False, "violated")])
def test_an_audit_finds_a_replica_that_lacks_a_write(is_exchanged, outcome):
    run = Run()
    run.clients[0].write(run.replicas[1], "x", "blue")
    if is_exchanged:
        run.exchange_everything()
    assert run.audit().outcome == outcome


def test_the_largest_state_fits_into_a_znode():
    large = 10**18
    keys = [str(number).ljust(causal.MAX_WRITE_BYTES, "k") for number in range(3 * causal.MAX_KEYS)]
    writes = [Write(key=key, value="", origin=1, vector=(large,) * 3, timestamp=large) for key in keys]
    state = State(values={write.key: write for write in writes}, log=writes[: causal.LOG_LENGTH])
    assert len(Message(update=state).to_bytes()) < zk.MAX_ZNODE_BYTES


@pytest.mark.parametrize(
    "create",
    [
        lambda: Client(["read my writes"]),
        lambda: Replica("store", 0, None, {1: None, 2: None}),
        lambda: Replica("store", 1, None, {2: None}),
        lambda: Replica("store", 1, None, {2: None, 3: None}, log_length=0),
    ],
)
def test_an_invalid_setting_is_rejected(create):
    with pytest.raises(BadSettingError):
        create()
