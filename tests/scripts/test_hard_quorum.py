"""Tests of demo_hard_quorum.py. docs/reference/fixture.md explains the fixture ``zookeeper``.

The tests look only at the results of operations and at the replicas' znodes. The message of an assertion
begins with the guarantee that is broken if the assertion fails.
"""

import random
from functools import partial

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss

from demo_hard_quorum import N, NoQuorum, OutcomeUnknown, QuorumClient, R, W

SEES_THE_LAST_WRITE = "Once a write is complete, no later read may return an older value"
NEVER_GOES_BACK = "Once a read has returned a value, no later read may return an older value"
NEEDS_W = f"A write is complete only when W={W} replicas have stored it"
KEEPS_THE_NEWEST = "A replica must never replace a value with one that has an older version"

ALL = list(range(1, N + 1))
NEEDED = max(R, W)
FIRST, LAST = ALL[:NEEDED], ALL[-NEEDED:]  # two quorums that overlap as little as possible

pytestmark = pytest.mark.zookeeper(seeds=5)


class DistantClient(QuorumClient):
    """A client whose requests reach the replicas at different times, as they would reach N machines."""

    def write_replica(self, *args, **kwargs):
        eventlet.sleep(random.choice((0, 0, 0.01, 0.2)))
        return super().write_replica(*args, **kwargs)


class UnluckyClient(QuorumClient):
    """A client that can read all replicas, but whose writes reach only W - 1 of them."""

    def write_replica(self, object_id, i, *args, **kwargs):
        if i >= W:
            raise TimeoutError
        return super().write_replica(object_id, i, *args, **kwargs)


@pytest.fixture
def client(zookeeper):
    """A client that has created the object "x", with all replicas alive."""
    client = QuorumClient(zookeeper.client("admin"))
    client.create_object("x")
    set_alive(client, ALL)
    return client


def set_alive(client, alive):
    for i in alive:
        client.zk.ensure_path(f"/nodes/worker-{i}")
    for i in set(ALL) - set(alive):
        client.zk.delete(f"/nodes/worker-{i}", recursive=True)


def holders(client, value):
    """Return the numbers of the replicas whose znodes contain ``value``."""
    client.zk.retry(client.zk.sync, "/objects")  # this client's server may lag
    return [i for i in ALL if value in client.zk.get(f"/objects/x/replica_{i}")[0]]


def result_of(operation, *arguments):
    """Return the operation's result, or "refused" for NoQuorum, or "in doubt" for OutcomeUnknown."""
    try:
        return operation(*arguments)
    except NoQuorum:
        return "refused"
    except OutcomeUnknown:
        return "in doubt"


def write(client, value):
    """Write ``value``, and return "complete", "refused" or "in doubt"."""
    result = result_of(client.quorum_write, value, "x")
    return result if result in ("refused", "in doubt") else "complete"


def write_on(client, value, alive):
    __tracebackhide__ = True
    set_alive(client, alive)
    result = write(client, value)
    assert result == "complete", f"A write must succeed while replicas {alive} are alive. It is {result}."


def read_on(client, alive):
    __tracebackhide__ = True
    set_alive(client, alive)
    value = result_of(client.quorum_read, "x")
    assert isinstance(value, bytes), f"A read must succeed while replicas {alive} are alive. It is {value}."
    return value


def test_every_quorum_returns_the_last_write(client):
    for number in range(12):
        value = b" value-%d \xff\n" % number
        written = sorted(random.sample(ALL, NEEDED))
        write_on(client, value, written)
        if number % 3 == 2:
            alive = sorted(random.sample(ALL, NEEDED))
            found = read_on(client, alive)

            assert found == value, (
                f"{SEES_THE_LAST_WRITE}. {value!r} was written while replicas {written} were alive. "
                f"A read of replicas {alive} then returned {found!r}."
            )


@pytest.mark.zookeeper(seeds=1)
def test_a_complete_write_returns_true(client):
    result = client.quorum_write(b"red", "x")

    assert result is True, f"A complete write must return True, as in the notes. It returned {result!r}."


def test_a_write_without_a_quorum_changes_nothing(client):
    set_alive(client, FIRST[:-1])

    result = write(client, b"red")

    changed = holders(client, b"red")
    assert (result, changed) == ("refused", []), (
        "A write without a quorum must be refused, and must change no replica. "
        f"With only replicas {FIRST[:-1]} alive, it is {result}, and has changed replicas {changed}."
    )


@pytest.mark.zookeeper(seeds=1)
def test_a_refusal_tells_a_missing_object_from_dead_replicas(client):
    with pytest.raises(NoQuorum, match="the object 'y' does not exist"):
        client.quorum_read("y")
    set_alive(client, [])
    with pytest.raises(NoQuorum, match="replica 1 is dead"):
        client.quorum_read("x")


@pytest.mark.zookeeper(simulated=True)  # all requests must be under way when the connection breaks
def test_a_write_whose_replies_are_lost_is_not_refused(zookeeper, client):
    zookeeper.lose_reply(client.zk, "/objects")

    result = write(client, b"red")

    changed = holders(client, b"red")
    assert result != "refused", (
        "A refused write must have changed nothing, so a write without replies is in doubt. "
        f"The write was refused, although replicas {changed} have stored it."
    )


def test_a_request_that_is_lost_before_it_has_an_effect_is_no_acknowledgement(client):
    send = client.zk.set_async

    def reach_too_few_replicas(path, *args, **kwargs):
        if int(path.rpartition("_")[2]) >= W:
            raise ConnectionLoss
        return send(path, *args, **kwargs)

    client.zk.set_async = reach_too_few_replicas

    result = write(client, b"red")

    stored = holders(client, b"red")
    assert result != "complete" or len(stored) >= W, (
        f"{NEEDS_W}. Some requests were lost, and only replicas {stored} have the value. "
        "But the write was reported as complete."
    )


def test_a_restarted_client_continues_after_the_existing_versions(zookeeper, client):
    for value in (b"red", b"green", b"blue"):
        write_on(client, value, FIRST)
    restarted = QuorumClient(zookeeper.client("restarted"))

    write_on(restarted, b"pink", LAST)

    found = read_on(restarted, FIRST)
    assert found == b"pink", (
        f"{SEES_THE_LAST_WRITE}. A client wrote red, green and blue, restarted, and wrote pink. "
        f"A read then returned {found!r}."
    )


def test_a_replica_keeps_the_newest_of_many_concurrent_writes(zookeeper, client):
    counters = random.sample(range(1, 13), 12)

    zookeeper.run(*(partial(client.write_replica, "x", 1, (counter, b"a"), b"red") for counter in counters))

    counter, _ = client.read_replica("x", 1).version
    assert counter == 12, (
        f"{KEEPS_THE_NEWEST}. Replica 1 got the versions {counters} at the same time, "
        f"and now has version {counter} instead of 12."
    )


@pytest.mark.skipif(W == 1, reason="a write to one replica cannot be unfinished")
def test_an_unfinished_write_stays_once_a_read_has_returned_it(client):
    set_alive(client, FIRST)
    result = write(UnluckyClient(client.zk), b"pink")
    assert result == "in doubt", (
        f"{NEEDS_W}. A write that only replicas {holders(client, b'pink')} have stored is in doubt, "
        f"but it was reported as {result}."
    )

    earlier = read_on(client, FIRST)
    later = read_on(client, LAST)

    assert later in (earlier, b"pink"), (
        f"{NEVER_GOES_BACK}. During an unfinished write, a read of replicas {FIRST} returned {earlier!r}. "
        f"A read of replicas {LAST} then returned the older {later!r}."
    )


@pytest.mark.skipif(W == 1, reason="a write to one replica cannot be unfinished")
def test_a_read_gives_no_value_that_it_cannot_write_back(client):
    unlucky = UnluckyClient(client.zk)
    set_alive(client, FIRST)
    write(unlucky, b"pink")

    result = result_of(unlucky.quorum_read, "x")

    assert result != b"pink", (
        f"{NEVER_GOES_BACK}. A read returned {result!r} while only replicas {holders(client, b'pink')} "
        "have it, so the next read can miss it."
    )


def test_a_read_does_not_go_back_between_two_writes_with_the_same_counter(client):
    for i in ALL:
        client.write_replica("x", i, (1, b"a"), b"red")
    client.write_replica("x", 1, (1, b"b"), b"pink")

    earlier = read_on(client, FIRST)
    later = read_on(client, LAST)

    assert later in (earlier, b"pink"), (
        f"{NEVER_GOES_BACK}. Two writes have the same counter. A read of replicas {FIRST} returned "
        f"{earlier!r}, and a read of replicas {LAST} then returned {later!r}."
    )


@pytest.mark.zookeeper(seeds=15)
def test_a_replica_is_fresh_although_the_readers_server_may_lag(zookeeper, client):
    reader = QuorumClient(zookeeper.client("reader"))

    for counter in range(1, 30):
        client.write_replica("x", 1, (counter, b"a"), b"red")

        found, _ = reader.read_replica("x", 1).version
        assert found == counter, (
            f"{SEES_THE_LAST_WRITE}. Replica 1 has acknowledged version {counter}, but a client of "
            f"another ZooKeeper server then found version {found} there."
        )


def test_the_replicas_agree_after_concurrent_writes(zookeeper, client):
    writers = [DistantClient(zookeeper.client(name)) for name in "abc"] * 2
    values = [b"value-%d" % number for number in range(len(writers))]

    zookeeper.run(*(partial(write, writer, value) for writer, value in zip(writers, values, strict=True)))

    for _ in range(30):  # the requests beyond the first W are still under way
        eventlet.sleep(1)
        found = {value: replicas for value in values if (replicas := holders(client, value))}
        if list(found.values()) == [ALL]:
            break
    assert list(found.values()) == [ALL], (
        "All replicas must order concurrent writes in the same way, and so end with the same value. "
        f"After six concurrent writes, the values are on these replicas: {found}."
    )


@pytest.mark.zookeeper(seeds=30, limit_s=300)
def test_the_object_is_linearizable_under_random_faults(zookeeper, client):
    history = zookeeper.history(refused=NoQuorum, in_doubt=OutcomeUnknown)
    users = {name: DistantClient(zookeeper.client(name)) for name in "abcd"}

    def read_and_write(name):
        for number in range(12):
            if number == 0 or random.random() < 0.25:
                value = f"{name}{number}".encode()
                history.write(name, value, partial(users[name].quorum_write, value, "x"))
            else:
                history.read(name, partial(users[name].quorum_read, "x"))

    def kill_and_restart_replicas():
        for _ in range(10):
            set_alive(client, random.sample(ALL, random.randint(NEEDED, N)))
            eventlet.sleep(random.uniform(0, 0.3))

    with zookeeper.random_faults(*(user.zk for user in users.values())):
        zookeeper.run(kill_and_restart_replicas, *(partial(read_and_write, name) for name in users))

    history.check("linearizable")
