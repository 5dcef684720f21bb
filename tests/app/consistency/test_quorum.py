"""These tests check each guarantee of the quorum register under a fault that threatens it.

Faults that are a fixed order of messages are scenario files in tests/lab/scenarios/protocols.
"""

from itertools import combinations

import eventlet
import pytest

from app.checker.history import Recorder
from app.checker.linearizability import check_register
from app.consistency.engine.replicas import NoReply, Offline, ReplicaHost, Replicas, ZnodeValue
from app.consistency.engine.versions import UNWRITTEN, Version, Versioned, encode
from app.errors import InDoubt, Refused, TooFewReplicas
from app.harness.operation_recording import recorded_read, recorded_write
from app.zookeeper import client as zk, paths
from tests.app.consistency.quorum_participants import (
    ALL,
    OBJECT,
    FixedOrderRandom,
    HookedReplicas,
    Load,
    QuorumParticipants,
    as_history_value,
    recording_write_and_read,
)
from tests.conftest import eventually, follower_of, leader_of
from tests.protocol_fixtures import expire

pytestmark = pytest.mark.servers("any")

QUORUMS = list(combinations(ALL, 3))


@pytest.fixture
def participants(place):
    """Yield five online replicas on which the object has been created."""
    participants = QuorumParticipants(place)
    assert participants.register().create()
    yield participants
    participants.heal()


@pytest.fixture
def replicas(participants):
    """Return replica access with a hook before each store."""
    return participants.replicas()


@pytest.fixture
def no_hedging(monkeypatch):
    """Turn off hedging, so that a read uses exactly the chosen replicas even on a busy machine."""
    monkeypatch.setattr("app.consistency.quorum._HEDGE_S", 1000.0)


def write_to_all_replicas(participants, value):
    """Write a value, and wait until all five replicas hold it."""
    participants.register().write(value)
    eventually(lambda: participants.values() == [value] * 5, what="all five replicas")


def values_of_all_quorums(participants):
    """Return the set of values that the ten possible read quorums return."""
    return {participants.register(choose=FixedOrderRandom(*quorum)).read().value for quorum in QUORUMS}


def has_verdict(recorder, outcome):
    """Assert that the linearizability checker gives this outcome, and return True."""
    verdict = check_register(recorder.history().operations)
    assert verdict.outcome == outcome, verdict.sentence
    return True


# --- the naive version's counterexample ------------------------------------------------------------------


def three_writes_that_miss_different_replicas(participants, register):
    """Write v1, then v2 without replicas 2 and 3, then v3 without replicas 1 and 4."""
    register.write(b"v1")
    with participants.without(2, 3):
        register.write(b"v2")
    with participants.without(1, 4):
        register.write(b"v3")


def test_naive_read_returns_an_overwritten_value(participants):
    register = participants.notes()
    three_writes_that_miss_different_replicas(participants, register)
    assert register.read().value == b"v2"  # it asks 1, 2 and 3, whose znodes have been written equally often


def test_quorum_read_returns_the_latest_value_after_the_same_writes(participants):
    register = participants.register(choose=FixedOrderRandom(1, 2, 3))
    three_writes_that_miss_different_replicas(participants, register)
    assert register.read().value == b"v3"
    assert values_of_all_quorums(participants) == {b"v3"}


# --- replicas live and die with their hosts --------------------------------------------------------------


@pytest.mark.usefixtures("no_hedging")
def test_replica_of_a_dead_host_keeps_its_data_and_returns_stale(participants):
    register = participants.register(choose=FixedOrderRandom(1, 2, 3))
    write_to_all_replicas(participants, b"v1")
    participants.links[5].down()
    expire(participants.sessions[5], participants.place.hosts)
    eventually(lambda: participants.owner(5) is None, what="the end of its session")
    newer = register.write(b"v2")
    register.close()  # otherwise its store to replica 5 would arrive after the reconnect
    assert participants.held()[5].value == b"v1"
    participants.heal(5)
    participants.until_online(5)
    assert participants.held()[5].value == b"v1", "stale, until somebody writes to it"
    assert participants.register(choose=FixedOrderRandom(5, 1, 2)).read() == Versioned(newer, b"v2")
    eventually(lambda: participants.held()[5].value == b"v2", what="the write-back")


def test_replica_is_offline_while_its_host_is_dead(participants):
    before = participants.znodes()
    participants.dies(1)
    assert before[1] is not None
    assert isinstance(participants.replicas().read(1, zk.Deadline(20)), Offline)
    assert isinstance(participants.replicas().store(1, b"x", -1, zk.Deadline(20)), Offline)
    assert participants.znodes() == before


def test_store_is_conditional_on_the_znode_version(participants, replicas):
    found = replicas.read(1, zk.Deadline(20))
    assert replicas.store(1, b"theirs", found.znode_version, zk.Deadline(20)) == found.znode_version + 1
    assert replicas.store(1, b"ours", found.znode_version, zk.Deadline(20)) is None
    assert participants.znodes()[1][0] == b"theirs"


def test_nothing_is_queued_for_an_unreachable_replica(participants, replicas):
    """kazoo would send it on reconnecting: a store that was reported offline would happen after all."""
    before = participants.znodes()
    with participants.without(1):
        assert isinstance(replicas.read(1, zk.Deadline(20)), Offline)
        assert isinstance(replicas.store(1, b"x", -1, zk.Deadline(0.2)), Offline)
    assert isinstance(replicas.read(1, zk.Deadline(20)), ZnodeValue)
    assert participants.znodes() == before


def test_deleted_replica_is_offline_and_is_never_recreated(participants):
    register = participants.register()
    version = register.write(b"v1")
    participants.observer.delete_async(paths.replica(OBJECT, 2)).get(timeout=20)
    assert isinstance(participants.replicas().read(2, zk.Deadline(20)), Offline)
    assert isinstance(participants.replicas().store(2, b"x", -1, zk.Deadline(20)), Offline)
    assert participants.register(choose=FixedOrderRandom(2, 1, 3)).read() == Versioned(version, b"v1")
    register.write(b"v2")
    assert not register.create(), "it exists"
    assert participants.register(choose=FixedOrderRandom(2, 4, 5)).read().value == b"v2"
    assert participants.znodes()[2] is None
    for index in (3, 4):
        participants.observer.delete_async(paths.replica(OBJECT, index)).get(timeout=20)
    with pytest.raises(TooFewReplicas):
        register.read()


# --- reading ---------------------------------------------------------------------------------------------


def test_an_object_that_nobody_wrote_reads_as_unwritten(participants):
    assert participants.register().read() == UNWRITTEN


@pytest.mark.usefixtures("no_hedging")
def test_a_read_whose_quorum_is_partly_stale_writes_back_before_it_returns(participants):
    participants.register().write(b"v1")
    newer = Versioned(Version(7, "unfinished"), b"v2")
    participants.observer.set_async(paths.replica(OBJECT, 1), encode(newer)).get(timeout=20)
    assert participants.register(choose=FixedOrderRandom(1, 2, 3)).read() == newer
    assert list(participants.held().values()).count(newer) >= 3
    assert values_of_all_quorums(participants) == {b"v2"}


def test_a_read_of_what_w_replicas_hold_writes_nothing(participants):
    write_to_all_replicas(participants, b"v1")
    before = participants.znodes()
    assert values_of_all_quorums(participants) == {b"v1"}
    assert participants.znodes() == before


def test_read_asks_other_replicas_when_chosen_ones_are_dead_or_cut_off(participants):
    version = participants.register().write(b"v1")
    participants.dies(1)
    participants.links[2].cut()
    assert participants.register(choose=FixedOrderRandom(1, 2, 3)).read().version == version
    assert participants.register(choose=FixedOrderRandom(2, 3, 4)).read().version == version


# --- writing ---------------------------------------------------------------------------------------------


def write_reaching_only(participants, *reached, value=b"v2"):
    """Make a write that reaches only these replicas, and return its versioned value.

    The other hosts die after the write has read their versions and before it stores. Then they restart.
    """
    replicas = participants.replicas()
    replicas.before_store = lambda index: None if index in reached else participants.dies(index)
    with pytest.raises(InDoubt) as doubt:
        participants.register(replicas).write(value)
    participants.returns(*(index for index in ALL if index not in reached))
    assert doubt.value.holders == reached
    assert isinstance(doubt.value.ask_again, Versioned)
    assert doubt.value.ask_again.value == value
    return doubt.value.ask_again


def test_write_with_fewer_than_w_acks_is_in_doubt_and_can_roll_forward(participants):
    write_to_all_replicas(participants, b"v1")
    doubtful = write_reaching_only(participants, 1, 4)
    assert participants.values() == [b"v2", b"v1", b"v1", b"v2", b"v1"]
    assert participants.register().roll_forward(doubtful) == doubtful.version
    assert list(participants.held().values()).count(doubtful) >= 3
    assert values_of_all_quorums(participants) == {b"v2"}


def doubt_of(participants, operation):
    """Return the message of an operation that loses all hosts but the first while it stores its value."""
    replicas = participants.replicas()
    replicas.before_store = lambda index: None if index == 1 else participants.dies(index)
    with pytest.raises(InDoubt) as doubt:
        operation(participants.register(replicas, choose=FixedOrderRandom(1, 2, 3)))
    return str(doubt.value)


def test_a_new_write_in_doubt_does_not_advise_another_write(participants):
    message = doubt_of(participants, lambda register: register.write(b"v1"))
    assert "twice" in message
    assert "try again" not in message


@pytest.mark.usefixtures("no_hedging")
def test_a_read_in_doubt_says_to_try_again(participants):
    write_reaching_only(participants, 1)
    assert "try again" in doubt_of(participants, lambda register: register.read())


def test_rolling_forward_in_doubt_says_to_try_again(participants):
    doubtful = write_reaching_only(participants, 1)
    assert "try again" in doubt_of(participants, lambda register: register.roll_forward(doubtful))


@pytest.mark.usefixtures("no_hedging")
def test_rolling_forward_a_superseded_write_changes_nothing(participants):
    participants.register().write(b"v1")
    doubtful = write_reaching_only(participants, 2)
    newer = participants.register(choose=FixedOrderRandom(2, 3, 4)).write(b"v3")
    assert participants.register().roll_forward(doubtful) == doubtful.version
    assert participants.register().read() == Versioned(newer, b"v3")
    assert values_of_all_quorums(participants) == {b"v3"}


@pytest.mark.usefixtures("no_hedging")
def test_write_in_doubt_and_the_next_write_never_share_a_version(participants, replicas):
    register = participants.register(replicas, choose=FixedOrderRandom(3, 4, 5))
    register.write(b"v1")
    replicas.before_store = lambda index: None if index == 1 else participants.dies(index)
    with pytest.raises(InDoubt) as doubt:
        register.write(b"v2")
    participants.dies(1)  # so that the next write can't see what it left there
    participants.returns(2, 3, 4, 5)
    replicas.before_store = lambda index: None
    doubtful, version = doubt.value.ask_again, register.write(b"v3")
    participants.returns(1)
    assert version.counter == doubtful.version.counter, "the nastiest case was not met"
    assert version != doubtful.version
    assert values_of_all_quorums(participants) == {
        max(doubtful, Versioned(version, b"v3"), key=lambda held: held.version).value
    }


def test_largest_allowed_value_fits(participants):
    register, largest = participants.register(), b"x" * zk.MAX_ZNODE_BYTES
    register.write(largest)
    assert register.read().value == largest


def test_an_object_is_created_whole_in_one_transaction(participants):
    participants.place.all_servers_know()
    parts = [paths.object_root(OBJECT), *(paths.replica(OBJECT, index) for index in ALL)]
    found = [zk.get(participants.observer, part, zk.Deadline(20)) for part in parts]
    assert len({node[1].czxid for node in found if node}) == 1
    assert None not in found


def test_concurrent_creates_make_one_object(participants):
    clients = (participants.place.client(), participants.place.client())
    registers = [participants.register(Replicas("twice", [client] * 5)) for client in clients]
    for creating in [eventlet.spawn(register.create) for register in registers]:
        creating.wait()
    version = registers[0].write(b"v1")
    registers[1].create()
    assert registers[1].read() == Versioned(version, b"v1")


def test_operations_wait_out_a_short_network_outage(participants):
    version = participants.register().write(b"v1")
    with participants.without(1, 2, 3):
        reading = eventlet.spawn(participants.register().read)
        writing = eventlet.spawn(participants.register().write, b"v2")
        eventlet.sleep(0)  # both have begun
    assert reading.wait().version >= version
    assert writing.wait() > version


def test_a_slow_replica_is_not_waited_for(participants, replicas):
    goes_on = eventlet.event.Event()
    replicas.before_store = lambda index: goes_on.wait(timeout=30.0) if index == 5 else None
    participants.links[5].slow(0.5)
    participants.register(replicas).write(b"v1")
    assert participants.register(choose=FixedOrderRandom(5, 1, 2)).read().value == b"v1"
    assert 5 not in replicas.answered, "both have returned before it answered"
    assert participants.held()[5] == UNWRITTEN
    participants.links[5].heal()
    goes_on.send()
    eventually(lambda: participants.held()[5].value == b"v1", what="the slow one's store")


def test_all_reads_agree_after_two_concurrent_writes(participants):
    for number in range(5):
        values = [b"left %d" % number, b"right %d" % number]
        writing = [eventlet.spawn(participants.register().write, value) for value in values]
        written = {thread.wait(): value for thread, value in zip(writing, values, strict=True)}
        assert values_of_all_quorums(participants) == {written[max(written)]}


# --- sessions and hosts ----------------------------------------------------------------------------------


def wait_for_new_session(client, before):
    """Wait until the client has a session other than ``before``."""
    eventually(lambda: zk.session_id(client) not in (None, before), what="another session")


def test_client_session_expiry_loses_no_write(participants):
    recorder = Recorder()
    write, read = recording_write_and_read(recorder, "client", participants.register())
    for index in ALL:
        before = zk.session_id(participants.askers[index])
        write()
        expire(participants.askers[index], participants.place.hosts)
        read()
        write()
        wait_for_new_session(participants.askers[index], before)
        read()
    assert has_verdict(recorder, "held")


def test_host_serves_its_old_data_after_session_expiry(participants):
    write_to_all_replicas(participants, b"v1")
    before, data = participants.owner(3), participants.znodes()[3]
    expire(participants.sessions[3], participants.place.hosts)
    eventually(lambda: participants.owner(3) not in (None, before), what="another session")
    participants.until_online(3)
    assert participants.znodes()[3] == data
    assert isinstance(participants.replicas().read(3, zk.Deadline(20)), ZnodeValue)


def test_restarted_host_replaces_its_former_session_without_waiting(place, participants):
    participants.dies(1)
    path = paths.host(1)
    former = place.client()
    zk.wait(former.create_async(path, b"host-1", ephemeral=True), zk.Deadline(20))
    participants.returns(1)
    assert former.connected, "it had not ended"
    assert zk.session_id(former) != participants.owner(1)


def test_host_waits_until_another_owners_session_ends(place, participants):
    participants.dies(1)
    foreign, heir = place.client(), place.client()
    path = paths.host(1)
    zk.wait(foreign.create_async(path, b"somebody else", ephemeral=True), zk.Deadline(20))
    place.started(ReplicaHost(heir, 1, "host-1"))
    eventually(lambda: heir._data_watchers, what="its watch on the owner")
    zk.wait(heir.sync_async("/"), zk.Deadline(20))  # whatever else it did has happened by now
    assert participants.owner(1) == zk.session_id(foreign)
    zk.disconnect(foreign)
    eventually(lambda: participants.owner(1) == zk.session_id(heir), what="the heir's turn")


# --- the servers' own faults -----------------------------------------------------------------------------


def test_workload_is_linearizable_under_partition_and_leader_crash(participants, servers):
    follower = follower_of(servers)
    recorder = Recorder()
    lagging = participants.client_of(follower.hosts)
    registers = [
        participants.register(),
        participants.register(
            HookedReplicas([lagging, lagging, *(participants.askers[index] for index in (3, 4, 5))])
        ),
        participants.register(HookedReplicas([lagging] * 5)),
    ]
    load = Load(registers, recorder)
    load.until_done(40)
    servers.partition(follower.index)
    recorder.fault("partition", f"server {follower.index}")
    load.until_done(40)
    servers.heal(follower.index)
    recorder.fault("heal", f"server {follower.index}")
    load.until_done(40)
    leader = leader_of(servers)
    servers.kill(leader)
    recorder.fault("crash", f"server {leader}")
    load.until_done(60)
    load.stop()
    assert has_verdict(recorder, "held")


def test_replica_read_through_a_lagging_server_is_never_stale(participants, servers):
    follower = follower_of(servers)
    others = ",".join(status.hosts for status in servers.status() if status.index != follower.index)
    ahead, lagging = participants.client_of(others), participants.client_of(follower.hosts)
    participants.dies(1)  # its host may be connected to the follower, so use a session on another server
    zk.wait(ahead.create_async(paths.host(1), b"elsewhere", ephemeral=True), zk.Deadline(20))
    old = participants.register().write(b"v1")
    new = Versioned(Version(old.counter + 1, "new"), b"v2")
    path = paths.replica(OBJECT, 1)
    servers.partition(follower.index)
    zk.wait(ahead.set_async(path, encode(new)), zk.Deadline(20))
    plain, _ = zk.wait(lagging.get_async(path), zk.Deadline(20))
    assert plain != encode(new), "a plain get is stale"
    reading = eventlet.spawn(Replicas(OBJECT, [lagging] * 5).read, 1, zk.Deadline(20))
    eventlet.sleep(0)  # its requests are on their way
    servers.heal(follower.index)
    found = reading.wait()
    assert isinstance(found, NoReply) or found == ZnodeValue(encode(new), found.znode_version)


# --- the naive rollback ----------------------------------------------------------------------------------


def record_partial_write(participants, between, full):
    """Run a write that reaches too few replicas, and return the recorder with the history.

    After v1 is written, three hosts die and a write reaches only replicas 1 and 2. Before the writer gives
    up, the three hosts return and another client reads or writes, as ``between`` selects. ``full`` selects
    the correct version instead of the naive one.
    """
    recorder = Recorder()
    replicas = participants.replicas()
    if full:
        mine, theirs = (
            participants.register(replicas),
            participants.register(choose=FixedOrderRandom(1, 2, 3)),
        )
    else:
        mine, theirs = participants.notes(replicas), participants.notes()

    def write(name, register, value):
        recorded_write(recorder, name, OBJECT, value, lambda: register.write(value.encode()))

    def read():
        def action():
            found = theirs.read()
            return (as_history_value(found) if isinstance(found, Versioned) else found[1].decode()), None

        recorded_read(recorder, "somebody", OBJECT, action)

    def meanwhile(index):
        """Run once: before the naive rollback's first store, or when the correct write runs out of hosts."""
        if len(replicas.answered) >= 2:
            replicas.before_store = lambda index: None
            participants.returns(3, 4, 5)
            read() if between == "read" else write("somebody", theirs, "v3")

    write("writer", mine, "v1")
    eventually(lambda: len(replicas.answered) == 5)
    replicas.answered.clear()
    if full:
        replicas.before_store = lambda index: participants.dies(index) if index > 2 else None
    else:
        participants.dies(3, 4, 5)
        replicas.before_store = meanwhile
    with pytest.raises(InDoubt if full else Refused):
        write("writer", mine, "v2")
    if full:
        meanwhile(0)
    read()
    return recorder


@pytest.mark.parametrize("between", ["read", "write"])
@pytest.mark.parametrize("full", [False, True], ids=["rolled back", "left in doubt"])
def test_naive_rollback_violates_linearizability_but_in_doubt_does_not(participants, between, full):
    assert has_verdict(record_partial_write(participants, between, full), "held" if full else "violated")
