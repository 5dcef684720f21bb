"""This is the hard tour. It shows Gifford's quorums with N=5 replicas, W=3 for a write and R=3 for a read.

The replicated object, also called a register, is one variable. Each replica holds a value of it with a
version. A version is a pair (counter, write id), and versions are compared in that order. A client runs each
operation in two phases:

    a write        1. Ask the replicas for their versions, and wait for max(R, W) responses.
                   2. Send the value to all replicas, with the version (greatest counter + 1, unique id).
                      Return when W replicas have acknowledged it.
    a read         1. Ask the replicas for their values, and wait for R responses. Take the value with the
                      greatest version.
                   2. If fewer than W of the responses have that version, send the value with its version to
                      the other replicas, and wait until W replicas have it or a newer one. This is the
                      write-back.
    a replica      Stores a value only if its version is greater than the version that the replica holds,
                   in one atomic step. It acknowledges in either case.

Phase 1 asks only as many replicas as it needs, and asks the others if one of those fails or is slow. An
operation that cannot collect its responses fails after two seconds.

Because R + W > N, phase 1 always reaches a replica that has the last completed write or a newer one. That is
Gifford's rule. The write-back, which Attiya, Bar-Noy and Dolev added, keeps a later read from returning an
older value than an earlier read. The two together make the register linearizable, which means that it
behaves like a single copy.

Each replica has its own host. The replica is unavailable while that host is down, but keeps its value. The
register is available while max(R, W) hosts are alive.

The tour is divided into acts. It records every operation, and a checker looks for violations in that
history after an act and at the end of the run. The acts are:

1. The hosts start.
2. The naive version reads replicas 1 to R and compares their own znode versions, like the listing in the
   course's notes. A znode version counts only the writes that reached that replica. Although every write
   reaches at least three replicas, the read returns a value that was already overwritten.
3. The correct version orders values by (counter, write id). Under the same faults it reads the newest value.
4. Two hosts die during a write, and the write still completes.
5. Two clients write concurrently, and all later reads agree.
6. A read finds an incomplete write and completes it (the write-back).
7. A write reaches only two replicas, so its outcome is in doubt. This act is skipped with real pods.
8. A write is refused because too few hosts are alive.
9. Several clients read and write while faults are injected.

Usage:

    python3 -m app.demo hard [--step] [--acts 2,3,6] [--protocol both|full|naive] [--help]

The acts and the workers call ``Register.write`` and ``Register.read`` in app/consistency/quorum.py. Read that
file next. To break the protocol, make ``Register.read`` return before the write-back, or run the tour with
``--weak --r 2 --w 2``.

References: van Steen & Tanenbaum, ch. 7.5; Gifford, SOSP 1979; Attiya, Bar-Noy & Dolev, JACM 1995.
"""

from collections.abc import Callable
from functools import partial

from app.checker.demo_checks import judge_registers
from app.consistency import quorum
from app.demo.demo_run import Demo, exit_process, run_demo
from app.demo.options import WORKLOAD_OPTIONS, Options, runs_last_act
from app.demo.quorum_replicas import (
    SCRIPTED_SIZES,
    ReplicaSet,
    hosts_die_while_a_client_writes,
    show_stale_read_with_weak_quorums,
)
from app.demo.stage import Stage
from app.errors import InDoubt, Refused


def opening(stage: Stage) -> ReplicaSet:
    """Start one host for each replica, and return the replica set.

    Args:
        stage: The demo harness. It starts participants and records operations, and ``stage.story`` prints.
    """
    replicas = ReplicaSet(stage)
    stage.story.act(f"One value is stored on {replicas.quorum.n} replicas")
    replicas.bring()  # start the hosts
    replicas.introduce()
    return replicas


def play(replicas: ReplicaSet, protocol: str) -> None:
    """Run the acts for one version of the protocol.

    Args:
        replicas: The replica set that :func:`opening` started.
        protocol: "notes" for the naive version, or "full" for the correct version.
    """
    stage = replicas.stage
    stage.perform_acts(scripted_acts(replicas, protocol), replicas)

    # The random workload runs only for the version that gets the final verdict.
    if protocol == stage.options.shows[-1]:
        stage.perform_acts([ReplicaSet.load], replicas)


def count_acts(options: Options, protocol: str) -> int:
    """Return how many acts :func:`play` has for one version of the protocol."""
    return len(_acts_for_sizes(options.quorum, protocol)) + (protocol == options.shows[-1])


def scripted_acts(replicas: ReplicaSet, protocol: str) -> list[Callable[[ReplicaSet], None]]:
    """Return the acts before the workload. They depend on the version, the quorum sizes and the hosts."""
    acts = _acts_for_sizes(replicas.quorum, protocol)
    # If the hosts are real pods, their crashes are noticed too late for acts that need exact timing.
    if replicas.remote and write_survives_two_crashes in acts:
        acts[acts.index(write_survives_two_crashes)] = hosts_die_while_a_client_writes
        acts[acts.index(partial_write_is_in_doubt)] = _skip_partial_write
    return acts


def _acts_for_sizes(sizes: quorum.Quorum, protocol: str) -> list[Callable[[ReplicaSet], None]]:
    if (sizes.n, sizes.w, sizes.r) != SCRIPTED_SIZES:  # act 1 tells the user that these acts are skipped
        is_weak = sizes.r + sizes.w <= sizes.n
        return [show_stale_read_with_weak_quorums] if is_weak and protocol == "full" else []
    if protocol == "notes":
        return [naive_read_is_stale]
    return [
        correct_read_is_fresh,
        write_survives_two_crashes,
        concurrent_writes_get_one_order,
        read_writes_back,
        partial_write_is_in_doubt,
        write_without_a_quorum_is_refused,
    ]


def _skip_partial_write(replicas: ReplicaSet) -> None:
    replicas.stage.story.skip_act("a host in a running worker cannot crash between the two phases of a write")


def naive_read_is_stale(replicas: ReplicaSet) -> None:
    """Show that the naive version reads a stale value after replicas have missed different writes."""
    stage = replicas.stage
    story = stage.story
    # The second argument names the question in steps_and_questions.toml that --step asks before the act.
    replicas.act("Naive version: replicas miss different writes", "red, green, blue")
    story.say("The naive version compares znode versions. A znode version counts the writes to one replica.")

    object_id = stage.unique("as_in_the_notes")
    client = replicas.client("client-1", object_id)  # this client uses NaiveRegister, the naive version
    replicas.missed_writes(client.write)
    value = client.read()

    replicas.show(object_id)
    story.say(
        f"A read of replicas 1, 2 and 3 returns {value}. "
        "If the highest versions are equal, the naive version takes the first of these replicas."
    )
    story.verdict_of(judge_registers(stage.history("notes")))


def correct_read_is_fresh(replicas: ReplicaSet) -> None:
    """Show that the correct version reads the newest value after the same missed writes."""
    stage = replicas.stage
    story = stage.story
    replicas.act("Correct version: replicas miss different writes", "versions")
    story.say(
        "Each value now has a version number of the form (counter, write id). "
        "A writer asks 3 replicas for their counters, and adds 1 to the highest."
    )
    write, read = replicas.single_operations()  # the checker sees every call

    replicas.missed_writes(write)
    before = replicas.holdings()  # the version and value of each replica
    value = read() or "no value"

    updated = replicas.show_changes(before, "the read")
    if str(value).startswith("blue"):
        story.say(f"A read of replicas 1, 2 and 3 returns {value}, which has the highest version.")
    else:
        story.unexpected(f"A read of replicas 1, 2 and 3 returns {value}, which is not the last value.")
    if updated == "none":
        story.say("The read has not updated any replica.")
    else:
        story.say(f"The read also copies {value} to replica{'s' if ',' in updated else ''} {updated}.")
    if str(value).startswith("blue") and updated == "none":  # the checker has no evidence of the bug yet
        _read_an_incomplete_write(replicas, read)
    story.verdict_of(judge_registers(stage.history("full")))


def _read_an_incomplete_write(replicas: ReplicaSet, read: Callable[[], object]) -> None:
    """Read twice during an incomplete write, which exposes a read without the write-back."""
    value = replicas.new_value("pink")
    replicas.up()
    replicas.half_a_write(value, 3)
    replicas.only(3, 4, 5)
    first = read()
    replicas.only(1, 4, 5)
    replicas.stage.story.say(
        f"To test the write-back, a client crashes when only replica 3 has stored {value}. "
        f"A read of replicas 3, 4 and 5 returns {first}. Then a read of replicas 1, 4 and 5 returns {read()}."
    )


def write_survives_two_crashes(replicas: ReplicaSet) -> None:
    """Show that a write completes although two hosts crash after its first acknowledgement."""
    story = replicas.stage.story
    replicas.act("Two hosts crash in the middle of a write", "two lost")
    acknowledged_by: list[int] = []

    def crash_after_first_ack(version: object, replica: int) -> None:
        acknowledged_by.append(replica)
        if len(acknowledged_by) == 1:
            replicas.die(2, 3)

    for host in replicas.hosts[1:]:
        host.slow(0.15)  # replica 1 acknowledges while the other requests are still in flight
    client = replicas.client("client-1", on_ack=crash_after_first_ack)
    value = client.write(replicas.new_value("purple"))  # returns the value that it has written
    client.close()

    story.say(f"A client writes {value}. Hosts 2 and 3 crash after the first replica has acknowledged it.")
    listed = ", ".join(map(str, acknowledged_by))
    if len(acknowledged_by) >= replicas.quorum.w:
        story.say(f"The write still succeeds, with acknowledgements from replicas {listed}.")
    elif replicas.runs_own_design:  # it may confirm its write by reading
        story.say("The write still succeeds.")
    else:
        story.unexpected(f"The write returned with acknowledgements only from replicas {listed}.")
    replicas.show_and_read(value)


def concurrent_writes_get_one_order(replicas: ReplicaSet) -> None:
    """Show that all readers agree on the order of two concurrent writes."""
    stage = replicas.stage
    story = stage.story
    replicas.act("Two clients write at the same time", "two writers")

    ada = replicas.client("ada")
    bob = replicas.client("bob")
    adas_write = partial(ada.write, replicas.new_value("orange"))
    bobs_write = partial(bob.write, replicas.new_value("teal"))
    adas_value, bobs_value = stage.run_all(adas_write, bobs_write)  # both writes run concurrently
    story.say(f"Ada writes {adas_value} while Bob writes {bobs_value}.")
    story.say("If both writes get the same counter, the write with the greater write id counts as newer.")

    values = [replicas.client(f"reader-{number}").read() for number in (1, 2, 3)]
    story.say("Afterwards, three clients each read from three random replicas.")
    if len(set(values)) == 1:
        story.say(f"All three clients read {values[0]}.")
    else:
        story.unexpected(f"The clients read different values: {values}.")


def read_writes_back(replicas: ReplicaSet) -> None:
    """Show the write-back: once a read has returned an incomplete write, later reads return it too."""
    stage = replicas.stage
    story = stage.story
    replicas.act("A read finds an incomplete write", "repair")
    replicas.write_first_value()

    value = replicas.new_value("pink")
    reader = replicas.client("client-2")
    replicas.half_a_write(value, 3)
    story.say(f"A client crashes while it writes {value}. Only replica 3 has stored the value.")

    replicas.only(3, 4, 5)  # the hosts of all other replicas crash
    before = replicas.holdings()
    story.say(f"Hosts 1 and 2 crash. A read of replicas 3, 4 and 5 returns {reader.read()}.")
    story.say("Before it returns, a read makes sure that 3 replicas have its value. This is the write-back.")
    replicas.show_changes(before, "the read")

    replicas.only(1, 4, 5)
    later = reader.read()
    story.say(f"Now only hosts 2 and 3 are down. A read of replicas 1, 4 and 5 returns {later}.")
    if later == value:
        story.say("Without the write-back, this read would have returned the older value.")
    else:
        story.unexpected(f"The read does not return {value}.")


def partial_write_is_in_doubt(replicas: ReplicaSet) -> None:
    """Show that a write that reaches fewer than W replicas is in doubt, and can still be read."""
    stage = replicas.stage
    story = stage.story
    value = replicas.new_value("brown")
    replicas.act("Three hosts crash in the middle of a write", "three lost")
    replicas.write_first_value()

    # These hosts crash after the write has chosen its version, but before it has stored the value.
    client = replicas.losing(1, 2, 3)
    story.say(f"A client writes {value}. Hosts 1, 2 and 3 crash before they can store the value.")
    try:
        client.write(value)
    except InDoubt:
        story.say(
            "The write gets fewer than 3 acknowledgements, so the client is told that it is in doubt. "
            "This means that the write may or may not take effect."
        )
    except Refused as error:
        story.say(f"The write is refused: {error}.")
    else:
        story.unexpected("The write succeeds.")
    client.close()
    story.say(f"Replicas that hold {value}: {replicas.holding(value)}.")

    replicas.only(3, 4, 5)
    reader = replicas.client("client-2")
    story.say(f"Host 3 restarts. A read of replicas 3, 4 and 5 returns {reader.read()}.")


def write_without_a_quorum_is_refused(replicas: ReplicaSet) -> None:
    """Show that a write is refused, and changes no replica, if fewer than W hosts are alive at its start."""
    stage = replicas.stage
    story = stage.story
    replicas.act("Three hosts are down before a write begins", "too few")
    replicas.write_first_value()

    client = replicas.client("client-1")
    value_before = client.read()
    story.say(f"A client reads {value_before}. Then hosts 1, 2 and 3 crash, and the client tries to write.")

    def sessions_have_expired() -> bool:
        return not any(replicas.hosted(replica) for replica in (1, 2, 3))

    replicas.only(4, 5)
    stage.require(
        sessions_have_expired, "the crashed hosts' sessions have expired", stage.expiry_timeout_s(60)
    )

    before = replicas.holdings()
    try:
        value = client.write(replicas.new_value("yellow"))
    except Refused:
        story.say(
            "The write is refused, because fewer than 3 replicas are available. "
            "A refused write certainly has no effect."
        )
    except InDoubt as error:
        story.say(f"The write is in doubt: {error}.")
    else:
        story.unexpected(f"The write of {value} succeeds with only two hosts.")

    if replicas.holdings() == before:
        story.say("The demo inspects all five znodes, and finds that no replica has changed.")
    elif replicas.runs_own_design:  # Paxos, for example, stores a promise before it refuses
        story.say("A replica has changed. The checker decides whether the write has had an effect.")
    else:
        story.unexpected("A replica has changed.")

    replicas.up()  # restart all hosts
    story.say(f"The hosts restart, and a read returns {client.read()}.")


def pods_needed(options: Options) -> tuple[int, int]:
    """Return how many pods take part with ``--participants pods``, and how many must stay alive."""
    sizes = options.quorum
    return sizes.n, max(sizes.r, sizes.w)


def unused_options(options: Options) -> list[str]:
    """Return the options that have no effect on a run with these ``options``."""
    return ["--ack-timeout-s", *([] if runs_last_act(options, count_acts) else WORKLOAD_OPTIONS)]


DEMO = Demo(
    name="hard",
    program="tour hard",
    title="Tour: Quorums",
    claim="Show quorum replication: of N replicas, a write needs W and a read needs R.",
    guarantee="linearizable register",
    opening=opening,
    play=play,
    judge=partial(judge_registers, names_keys=False),  # the acts speak of one value, which has no name
    world="quorum",
    quorum=True,
    pods=pods_needed,
    count_acts=count_acts,
    unused_options=unused_options,
)


if __name__ == "__main__":  # the grader and the course site run this file
    exit_process(run_demo(DEMO, None))
