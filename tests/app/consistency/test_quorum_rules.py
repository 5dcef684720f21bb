"""These tests check the quorum's rules, its encoding and the register, on scripted replicas."""

import random
import re
from pathlib import Path

import eventlet
import pytest
from hypothesis import given, strategies as st

from app.consistency.engine.replicas import NoReply, Offline, Replicas, ZnodeValue
from app.consistency.engine.versions import UNWRITTEN, Version, Versioned, decode, encode
from app.consistency.quorum import Quorum, Register, adopts, holders, needs_write_back, newest, next_version
from app.errors import BadSettingError, InDoubt, Malformed, Refused, TooFewReplicas
from app.zookeeper import client as zk
from app.zookeeper.znode_parsing import MAX_INTEGER

PATIENCE_S = 30.0  # a long timeout does not slow a passing test

versions = st.builds(Version, st.integers(0, 5), st.sampled_from(["", "a", "b", "c"]))
helds = st.builds(Versioned, versions, st.binary(max_size=3))
answers_of_some = st.dictionaries(st.integers(1, 5), helds, min_size=1)


@st.composite
def strong_quorums(draw):
    n = draw(st.integers(1, 7))
    w = draw(st.integers(1, n))
    return Quorum(n, w, draw(st.integers(n - w + 1, n)))


# --- versions --------------------------------------------------------------------------------------------


@given(st.lists(helds, min_size=1), st.text())
def test_the_next_version_is_above_everything_seen(seen, write_id):
    assert all(next_version(seen, write_id) > held.version for held in seen)


@given(st.lists(helds, min_size=1), st.lists(helds, min_size=1), st.lists(st.text(), min_size=2, unique=True))
def test_two_writes_never_share_a_version_whatever_each_has_seen(one, other, ids):
    assert next_version(one, ids[0]) != next_version(other, ids[1])


@given(versions, st.lists(versions))
def test_a_replica_keeps_the_newest_version_in_any_order_of_offers(start, offers):
    def after(offered):
        held = start
        for version in offered:
            before, held = held, version if adopts(held, version) else held
            assert held >= before
        return held

    assert after(offers) == after(reversed(offers)) == max([start, *offers])


# --- quorums ---------------------------------------------------------------------------------------------


@given(answers_of_some, strong_quorums())
def test_a_value_is_written_back_unless_w_replicas_are_known_to_hold_it(answers, quorum):
    best = newest(answers.values())
    knowing = [held for held in answers.values() if held.version == best.version]
    assert needs_write_back(answers, quorum) == (len(knowing) < quorum.w)


@given(st.data(), strong_quorums())
def test_every_read_quorum_sees_the_last_completed_write(data, quorum):
    """A write may reach any set of replicas. Once it has reached W of them, no read can miss it."""
    replicas = dict.fromkeys(range(1, quorum.n + 1), UNWRITTEN)
    completed = UNWRITTEN.version

    def any_read_quorum():
        chosen = st.lists(st.sampled_from(sorted(replicas)), min_size=quorum.r, unique=True)
        return [replicas[i] for i in data.draw(chosen)]

    for number in range(data.draw(st.integers(1, 6))):
        version = next_version(any_read_quorum(), f"write-{number}")
        assert version > completed
        for i in data.draw(st.sets(st.sampled_from(sorted(replicas)))):
            if adopts(replicas[i].version, version):
                replicas[i] = Versioned(version, b"")
        if len(holders(replicas, version)) >= quorum.w:
            completed = max(completed, version)
        assert newest(any_read_quorum()).version >= completed


@pytest.mark.parametrize(("n", "w", "r"), [(5, 0, 5), (5, 5, 0), (5, 3, 6), (5, 6, 3), (0, 1, 1), (5, -1, 3)])
@pytest.mark.parametrize("weak", [False, True])
def test_an_impossible_quorum_is_refused_even_if_weak(n, w, r, weak):
    with pytest.raises(BadSettingError, match="impossible"):
        Quorum(n, w, r, weak)


@given(st.integers(1, 7), st.data())
def test_quorums_must_intersect_unless_marked_weak(n, data):
    w, r = (data.draw(st.integers(1, n)) for _ in "wr")
    assert Quorum(n, w, r, weak=True).weak
    if r + w > n:
        assert not Quorum(n, w, r).weak
    else:
        with pytest.raises(BadSettingError, match="--weak"):
            Quorum(n, w, r)


def test_a_register_needs_exactly_n_replicas():
    with pytest.raises(BadSettingError, match="n=5"):
        Register(Replicas("x", [None] * 4), Quorum())


# --- bytes -----------------------------------------------------------------------------------------------


@given(st.builds(Versioned, st.builds(Version, st.integers(0, MAX_INTEGER), st.text()), st.binary()))
def test_any_value_round_trips(held):
    assert decode(encode(held)) == held


@pytest.mark.parametrize(
    "data",
    [
        b"", b"v1", b"{}\nv1", b"[1]\nv1", b'{"counter": 1, "writer": "a"}',
        b'{"counter": -1, "writer": "a"}\nv1',
        b'{"counter": 1}\nv1', b'{"counter": 1, "writer": "a", "more": 1}\nv1',
    ],
)  # fmt: skip
def test_garbage_is_malformed(data):
    with pytest.raises(Malformed):
        decode(data)


# --- the register, over replicas that follow a script ----------------------------------------------------


class ScriptedReplicas(Replicas):
    """Replicas that follow a script and need no server.

    ``stores`` holds the functions that answer each replica's first store, its second, and so on. Later
    stores, and all reads, behave normally.
    """

    def __init__(self, held, stores=(), dead=()):
        super().__init__("x", [None] * len(held))
        self.held, self.stores, self.dead = held, stores, set(dead)
        self.sent = []
        self._turns = dict.fromkeys(held, 0)

    def read(self, index, deadline):
        eventlet.sleep(0)
        if index in self.dead:
            return Offline("no live host")
        return ZnodeValue(encode(self.held[index]), self._turns[index])

    def store(self, index, data, znode_version, deadline):
        eventlet.sleep(0)
        self.sent.append((index, decode(data)))
        turn = self._turns[index]
        self._turns[index] += 1
        if turn < len(self.stores):
            return self.stores[turn](index)
        self.held[index] = decode(data)
        return self._turns[index]

    def wait_connected(self, index, deadline):
        return not deadline.passed


class AskInIndexOrder(random.Random):
    """Chooses replicas in the order of their numbers."""

    def shuffle(self, x):
        x.sort()


V1 = Versioned(Version(1, "a"), b"v1")
V2 = Versioned(Version(2, "b"), b"v2")


def five_replicas_with(held=V1):
    """Return the state of five replicas that all hold this value."""
    return dict.fromkeys(range(1, 6), held)


def register_over(script, quorum=None, timeout_s=PATIENCE_S):
    return Register(script, quorum or Quorum(), timeout_s=timeout_s, choose=AskInIndexOrder())


def test_a_write_is_in_doubt_if_any_store_is_unanswered():
    script = ScriptedReplicas(five_replicas_with())

    def four_is_silent(index):
        script.dead.add(index)
        return NoReply() if index == 4 else Offline("no live host")

    script.stores = [four_is_silent]
    with pytest.raises(InDoubt) as doubt:
        register_over(script).write(b"v2")
    assert doubt.value.holders == ()


def test_a_rejected_retry_leaves_an_unanswered_write_in_doubt():
    """The first store may still be in flight, so the rejection of the second says nothing about it."""
    script = ScriptedReplicas(five_replicas_with(), [lambda index: NoReply()])

    def turned_away(index):
        script.dead.add(index)
        return Offline("no live host")

    script.stores = [*script.stores, turned_away]
    with pytest.raises(InDoubt):
        register_over(script).write(b"v2")
    assert len(script.sent) == 10


def test_a_roll_forward_that_reaches_no_replica_is_in_doubt():
    script = ScriptedReplicas(five_replicas_with(), dead={1, 2, 3, 4, 5})
    with pytest.raises(InDoubt) as doubt:
        register_over(script).roll_forward(V2)
    assert doubt.value.ask_again == V2


def test_an_unanswered_store_is_sent_again_with_the_same_version_and_value():
    script = ScriptedReplicas(five_replicas_with(), [lambda index: NoReply()])
    version = register_over(script).write(b"v2")
    assert {held for _, held in script.sent} == {Versioned(version, b"v2")}
    assert len(script.sent) > 5


def test_a_store_that_lost_a_race_keeps_the_newer_value():
    script = ScriptedReplicas(five_replicas_with())
    theirs = Versioned(Version(9, "z"), b"theirs")

    def overtaken(index):
        script.held[index] = theirs

    script.stores = [overtaken]
    register_over(script).write(b"v2")
    assert script.held == five_replicas_with(theirs)
    assert len(script.sent) == 5


def test_a_write_with_w_1_gets_a_version_above_every_completed_write():
    """W = 1, R = 5: the last write may be at any one replica."""
    script = ScriptedReplicas({**five_replicas_with(UNWRITTEN), 5: V2})
    assert register_over(script, Quorum(5, 1, 5)).write(b"v3") > V2.version


def test_a_write_is_refused_unsent_if_fewer_than_w_replicas_are_alive():
    script = ScriptedReplicas(five_replicas_with(), dead={5})
    with pytest.raises(TooFewReplicas):
        register_over(script, Quorum(5, 5, 1)).write(b"v2")
    assert script.sent == []


def test_a_write_back_counts_only_replicas_that_hold_the_value():
    script = ScriptedReplicas({**five_replicas_with(), 1: V2}, dead={4, 5})
    assert register_over(script).read() == V2
    assert [script.held[index] for index in (1, 2, 3)] == [V2, V2, V2]


def test_a_needless_write_back_succeeds_when_only_w_replicas_are_up(monkeypatch):
    monkeypatch.setattr("app.consistency.quorum.needs_write_back", lambda answers, quorum: True)
    assert register_over(ScriptedReplicas(five_replicas_with(), dead={4, 5})).read() == V1


def test_a_read_whose_write_back_fails_is_in_doubt():
    script = ScriptedReplicas({**five_replicas_with(), 1: V2}, [lambda index: Offline("no live host")])
    with pytest.raises(InDoubt) as doubt:
        register_over(script).read()
    assert (doubt.value.ask_again, doubt.value.holders) == (V2, (1,))


def test_a_replica_with_garbage_does_not_vote():
    class OneIsGarbage(ScriptedReplicas):
        def read(self, index, deadline):
            return ZnodeValue(b"garbage", 0) if index == 1 else super().read(index, deadline)

    replicas = OneIsGarbage({**five_replicas_with(), 3: V2})
    assert register_over(replicas).read() == V2
    with pytest.raises(TooFewReplicas, match="at least 1 is unavailable"):
        Register(replicas, Quorum(5, 1, 5), timeout_s=PATIENCE_S).read()


@given(strong_quorums(), st.randoms(), st.booleans())
def test_a_refusal_counts_only_dead_replicas(quorum, choose, writes):
    indexes = range(1, quorum.n + 1)
    need = max(quorum.r, quorum.w) if writes else quorum.r
    dead = choose.sample(indexes, choose.randint(quorum.n - need + 1, quorum.n))
    script = ScriptedReplicas(dict.fromkeys(indexes, V1), dead=dead)
    register = Register(script, quorum, timeout_s=PATIENCE_S, choose=choose)
    with pytest.raises(TooFewReplicas) as refusal:
        register.write(b"v2") if writes else register.read()
    (count,) = re.findall(r"but (?:all|at least (\d)) ", str(refusal.value))
    assert quorum.n - need < int(count or quorum.n) <= len(dead)
    assert "respond" not in str(refusal.value)


@pytest.mark.servers("simulated")  # in virtual time, the other replicas always reply before the deadline
@pytest.mark.usefixtures("ensemble")
def test_a_refusal_at_the_deadline_counts_the_silent_replicas():
    class OneIsSilent(ScriptedReplicas):
        def read(self, index, deadline):
            eventlet.sleep(60 if index == 1 else 0)
            return super().read(index, deadline)

    register = register_over(OneIsSilent(five_replicas_with(), dead={4, 5}), timeout_s=0.5)
    with pytest.raises(TooFewReplicas, match=r"2 responded, 2 unavailable.* 1 did not respond"):
        register.read()
    register.close()


def test_a_replica_with_a_pending_request_is_asked_last():
    asked = []

    class OneIsStuck(ScriptedReplicas):
        def read(self, index, deadline):
            asked.append(index)
            while index == 1 and not deadline.passed:
                eventlet.sleep(0.01)
            return super().read(index, deadline)

    register = register_over(OneIsStuck(five_replicas_with()))
    assert register.read() == V1
    asked.clear()
    assert register.read() == V1
    register.close()
    assert asked[:3] == [2, 3, 4]


def test_many_callers_can_read_concurrently():
    script = ScriptedReplicas(five_replicas_with())
    register = register_over(script)
    threads = [eventlet.spawn(register.read) for _ in range(200)]
    assert [thread.wait() for thread in threads] == [V1] * 200


def test_an_oversized_value_is_refused_before_any_request():
    script = ScriptedReplicas(five_replicas_with(), dead=range(1, 6))
    with pytest.raises(Refused, match="limit"):
        register_over(script).write(b"x" * (zk.MAX_ZNODE_BYTES + 1))


# --- who holds what: what does a read return? -------------------------------------------------------------

DRAWN = Path(__file__).with_name("quorum_reads.txt").read_text(encoding="utf-8").split("\n\n")[2:]


@pytest.mark.parametrize("case", DRAWN, ids=lambda case: case.partition(".")[0])
def test_reads_match_the_diagrams_in_quorum_reads_txt(case):
    _, drawn, answer = case.strip().splitlines()
    replicas = re.findall(r"(\[?)(\w+) (\d)(\w?)", drawn)
    held = {
        index: Versioned(Version(int(number), letter), value.encode())
        for index, (_, value, number, letter) in enumerate(replicas, 1)
    }
    w, r = map(int, re.findall(r"=(\d)", answer))
    script = ScriptedReplicas(
        held, dead=[index for index, replica in enumerate(replicas, 1) if not replica[0]]
    )
    try:
        value = register_over(script, Quorum(len(held), w, r, weak=True)).read().value.decode()
        outcome = f"brings {value} to {w} replicas, then returns it" if script.sent else f"returns {value}"
    except TooFewReplicas:
        outcome = "fails, for too few answer"
    except InDoubt as doubt:
        outcome = f"fails, for {doubt.ask_again.value.decode()} may be lost yet"
    assert answer.strip() == f"W={w} R={r}: the read {outcome}"
