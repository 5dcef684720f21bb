"""This is the easy tour. It shows eventual consistency with five replicas of one configuration znode.

The protocol guarantees three things:

- When the writes stop, all replicas end up with the last value.
- A replica never returns to an older value.
- Two concurrent publishers do not lose each other's updates.

It does not guarantee fresh reads. A replica that is cut off from ZooKeeper still responds, with a stale
value.

A znode is a small data item in ZooKeeper. Each replica keeps a local copy of the znode's value, and
ZooKeeper notifies the replica when that value changes. The protocol has these steps:

    a publisher           1. Read the configuration, together with the znode's version.
                          2. Merge the change into that configuration.
                          3. Write the result, on the condition that the znode still has that version.
                          4. If another publisher has written in between, go back to step 1.
    a replica             1. ZooKeeper calls each replica with the znode's new data, some time later.
                          2. The replica parses the data, and ignores it if it is invalid.
                          3. The replica updates its local copy. Reading that copy sends no request.

The tour is divided into acts. It records every operation, and a checker looks for violations in that
history after an act and at the end of the run. The acts are:

1. The replicas start.
2. The naive version sets the whole value without a version check. That is right for one publisher, as in the
   course's notes. This act adds a second publisher: the replicas still converge, but an update is lost.
3. The same two publishers use a conditional set, and both updates survive.
4. An update reaches all five replicas within milliseconds.
5. A replica is cut off. It knows for how long its value may have been stale, and it catches up afterwards.
6. Python code is written into the znode. The replicas reject it and do not execute it.
7. Several publishers write concurrently while faults are injected.

Usage:

    python3 -m app.demo easy [--step] [--acts 2,3,5] [--protocol both|full|naive] [--help]
    python3 -m app.demo easy --live chunk_size=2048

The second command publishes to the running workers and shows the lag of each.

The acts and the workers use ``publish`` and ``ConfigReplica`` in app/consistency/eventual.py. A replica also
ignores data that is older than its copy. Read that file next. To break the protocol, remove ``version=`` from
``_write`` in that file.

References: van Steen & Tanenbaum, ch. 7.2; Terry et al., PDIS 1994; Shapiro et al., SSS 2011.
"""

from collections.abc import Callable, Mapping
from typing import Any

from app.checker.demo_checks import judge_copies
from app.consistency.eventual import publish
from app.consistency.naive_protocols import BlindPublisher, overwrite
from app.demo.demo_run import Demo, exit_process, run_demo
from app.demo.eventual_replicas import ConfigReplicas
from app.demo.options import WORKLOAD_OPTIONS, Options, runs_last_act
from app.demo.stage import Stage
from app.errors import Malformed
from app.zookeeper import paths

REPLICAS = 5
_NEW_CHUNK_SIZE = 2048
# Act 6 writes this code into the configuration znode. Nothing executes it.
MALICIOUS_CODE = b"__import__('os').system('touch /tmp/pwned')"


def opening(stage: Stage) -> ConfigReplicas:
    """Start the five replicas and return them.

    Args:
        stage: The demo harness. It starts participants and records operations, and ``stage.story`` prints.
    """
    story = stage.story
    story.act(f"{'Five' if REPLICAS == 5 else REPLICAS} replicas share one configuration")

    copies = ConfigReplicas(stage)
    copies.bring(REPLICAS)  # start the replicas

    story.say(
        "ZooKeeper is a service that stores small data items, called znodes. "
        f"The configuration is stored in the znode {paths.CONFIG}."
    )
    story.say(
        "Each replica keeps a local copy of the configuration, and ZooKeeper notifies it of every change. "
        f"Every replica now holds {copies.common().value}."
    )
    stage.introduce_versions()
    stage.introduce()
    story.look_with(stage.chroot + paths.CONFIG)
    return copies


def play(copies: ConfigReplicas, protocol: str) -> None:
    """Run the acts for one version of the protocol.

    Args:
        copies: The replicas that :func:`opening` started.
        protocol: "notes" for the naive version, or "full" for the correct version.
    """
    copies.stage.perform_acts(_acts(protocol), copies)
    copies.read()  # record the replicas' final values for the checker


def count_acts(options: Options, protocol: str) -> int:
    """Return how many acts :func:`play` has for one version of the protocol."""
    del options
    return len(_acts(protocol))


def _acts(protocol: str) -> list[Callable[[ConfigReplicas], None]]:
    if protocol == "notes":
        return [naive_publishers_lose_an_update]
    return [
        conditional_set_keeps_both_updates,
        replicas_lag_behind_an_update,
        partitioned_replica_is_stale,
        invalid_configurations_are_rejected,
        publishers_run_under_faults,
    ]


def naive_publishers_lose_an_update(copies: ConfigReplicas) -> None:
    """Show a lost update: two naive publishers read the same value, and the second overwrites the first."""
    stage = copies.stage
    story = stage.story
    # The second argument names the question in steps_and_questions.toml that --step asks before the act.
    story.act("Naive version: two publishers update the configuration", "blind")
    copies.start_again()
    story.say("A naive publisher reads the configuration, changes one key, and writes all keys back.")
    story.say("That works as long as there is only one publisher. This act has two.")

    ada = BlindPublisher(stage.client)
    bob = BlindPublisher(stage.session())
    with stage.acting_as("ada"):  # tells a trace (--trace) whose request this is
        read_by_ada = ada.read()
    with stage.acting_as("bob"):
        read_by_bob = bob.read()
    story.say(f"Ada reads {read_by_ada}. Bob reads {read_by_bob}.")

    # Every written value is unique, so the checker can tell which write a replica has seen.
    chunk_size = stage.fresh()
    reducers = stage.fresh()
    copies.write("ada", "chunk_size", chunk_size, ada.push)
    copies.write("bob", "reducers", reducers, bob.push)
    story.say(f"Ada publishes chunk_size={chunk_size}. Then Bob publishes reducers={reducers}.")
    story.say("Both writes succeed, but Bob's write also contains the old chunk_size that he had read.")

    report_final_value(copies)


def conditional_set_keeps_both_updates(copies: ConfigReplicas) -> None:
    """Show that a conditional set keeps the updates of both concurrent publishers."""
    stage = copies.stage
    story = stage.story
    story.act("Correct version: two publishers update the configuration", "conditional")
    copies.start_again()
    story.say(
        "Each publisher now uses a conditional set: ZooKeeper accepts the write only if the znode has not "
        "changed since the publisher read it. Otherwise the publisher reads again and retries."
    )

    bobs_client = stage.session()
    chunk_size = stage.fresh()
    reducers = stage.fresh()
    adas_attempts, bobs_attempts = stage.run_all(  # both functions run concurrently
        lambda: copies.publish("ada", stage.client, "chunk_size", chunk_size),
        lambda: copies.publish("bob", bobs_client, "reducers", reducers),
    )
    story.say(f"Ada publishes chunk_size={chunk_size} while Bob publishes reducers={reducers}.")
    story.say(f"Ada succeeds at attempt {adas_attempts}, and Bob succeeds at attempt {bobs_attempts}.")

    report_final_value(copies)


def report_final_value(copies: ConfigReplicas) -> None:
    """Wait for the replicas to converge, then print their value and the checker's verdict."""
    stage = copies.stage
    copies.settle()  # wait until every replica has the latest value
    stage.story.say(f"In the end, every replica holds {copies.common().value}.")

    copies.read()  # record the replicas' values for the checker
    verdict = judge_copies(stage.history(stage.protocol))
    stage.story.verdict_of(verdict)


def replicas_lag_behind_an_update(copies: ConfigReplicas) -> None:
    """Publish one update, and show how long each replica takes to apply it."""
    stage = copies.stage
    story = stage.story
    story.act("An update takes time to reach each replica", "update")

    def push(change: Mapping[str, Any]) -> int:
        return publish(stage.client, change).mzxid

    stopwatch = stage.timed()
    zxid = copies.write("master", "chunk_size", _NEW_CHUNK_SIZE, push)
    response_time = stopwatch.ms()
    copies.settle()

    story.say(
        f"A publisher writes chunk_size={_NEW_CHUNK_SIZE}, and gets its response after {response_time}."
    )
    story.say(f"ZooKeeper gives every write an increasing number, the zxid. This write has zxid {zxid:#x}.")
    story.table(("replica", "zxid of its copy", "updated after"), copies.lags(stopwatch))
    story.look_with(f"{stage.chroot}/nodes/{stage.present[0].name}")


def partitioned_replica_is_stale(copies: ConfigReplicas) -> None:
    """Show that a partitioned replica serves a stale value, and converges after the partition heals."""
    stage = copies.stage
    story = stage.story
    story.act("A network partition cuts off one replica", "old copy")

    victim = stage.choose.choice(stage.present)
    session_before = victim.body.session
    victim.cut()
    story.say(f"{victim.name} is cut off, so it cannot exchange messages with ZooKeeper.")

    chunk_size = stage.fresh()
    copies.publish("master", stage.client, "chunk_size", chunk_size)
    copies.settle(without=victim)
    story.say(f"A publisher writes chunk_size={chunk_size}, and the other replicas apply the update.")

    stage.rest(stage.options.session_timeout_s * 1.5)  # long enough for the victim's session to expire
    copies.read(victim)
    story.say(f"{victim.name} still answers reads, and returns {copies.value(victim)}.")
    story.say(
        f"{victim.name} last heard from ZooKeeper {copies.of(victim).silent_s:.1f} s ago, "
        "so it knows that its value may be stale (out of date)."
    )

    since_healing = stage.timed()
    victim.heal()
    copies.settle()
    delay = since_healing.ms(copies.of(victim).applied_at)
    story.say(f"The partition ends. {delay} later, {victim.name} holds {copies.value(victim)}.")
    if victim.body.session != session_before:
        story.say(f"{victim.name} opened a new session, because its old session had expired.")


def invalid_configurations_are_rejected(copies: ConfigReplicas) -> None:
    """Show that replicas reject code in the znode, and that a publisher rejects an invalid value."""
    stage = copies.stage
    story = stage.story
    story.act("Somebody writes Python code into the znode", "code")

    def all_replicas_reject_it() -> bool:
        return all(copies.of(replica).rejected for replica in stage.present)

    overwrite(stage.client, MALICIOUS_CODE)
    stage.require(all_replicas_reject_it, "every replica has rejected the code")
    story.say(f"The znode now contains {MALICIOUS_CODE.decode()}")
    story.say("A replica that parsed the data with eval(), as the listing in the notes does, would run it.")
    story.say(
        "These replicas accept only JSON. "
        f"They reject the code, and keep the last valid configuration: {copies.common().value}."
    )

    copies.start_again()
    story.say("A publisher now tries to write chunk_size=-1, which is not a valid size.")
    try:
        published = publish(stage.client, {"chunk_size": -1})
    except Malformed:
        story.say("The publisher checks the value first and rejects it, so no replica ever sees it.")
    else:
        story.unexpected(f"The invalid value was published: {published.value}.")


def publishers_run_under_faults(copies: ConfigReplicas) -> None:
    """Run concurrent publishers while faults are injected, then wait for the replicas to converge."""
    stage = copies.stage
    clients = [stage.session() for _ in range(stage.options.clients)]

    def publish_one_update(number: int) -> None:
        key = f"key_{number % 3}"  # only three keys, so that some publishers write the same key
        copies.publish(f"publisher-{number}", clients[number - 1], key, stage.fresh())

    # Faults are injected while this block runs. They never hit all replicas at the same time.
    with stage.load(f"updates by {len(clients)} publishers", at_most=REPLICAS - 1):
        stage.crowd(publish_one_update)  # every publisher calls the function repeatedly

    copies.settle()
    stage.story.say(
        f"Afterwards, all {len(stage.present)} replicas hold the same configuration, "
        f"with zxid {copies.common().mzxid:#x}."
    )


def unused_options(options: Options) -> list[str]:
    """Return the options that have no effect on a run with these ``options``."""
    has_workload = "full" in options.shows and runs_last_act(options, count_acts)
    return ["--ack-timeout-s", *([] if has_workload else WORKLOAD_OPTIONS)]


DEMO = Demo(
    name="easy",
    program="tour easy",
    title="Tour: Eventual consistency",
    claim="Show eventual consistency: five replicas keep copies of one configuration up to date.",
    guarantee="eventual convergence, monotonic reads, no lost update",
    opening=opening,
    play=play,
    judge=judge_copies,
    world="eventual",
    live=True,
    pods=lambda options: (REPLICAS, 2),  # with --participants pods: how many take part, and must stay alive
    count_acts=count_acts,
    unused_options=unused_options,
)


if __name__ == "__main__":  # the grader and the course site run this file
    exit_process(run_demo(DEMO, None))
