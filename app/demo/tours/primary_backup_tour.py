"""This is the medium tour. It shows synchronous primary-backup replication.

The primary acknowledges a write only when two disks have the payload. The protocol guarantees four things:

- An acknowledged write is on two disks, and survives the loss of the primary while the write's znodes exist.
- A refused write is never stored.
- A request that is sent twice is stored once.
- A deposed primary cannot decide anything. It is *fenced*.

The primary and the backup are separate processes, which communicate through znodes. The *epoch* is a number
that increases whenever one of them is replaced. A write has these steps:

    1. primary   Saves the payload to its own disk.                               Primary._save
    2. primary   Creates the znode /jobs/<id> with the payload.                   Primary._publish
    3. backup    Sees the new znode, and saves the payload to its own disk.       Backup._copy
    4. backup    Only then creates /jobs/<id>/backup_ack, the ACK.                Backup._acknowledge
    5. primary   Waits for the ACK, until a timeout.                              Primary._await_ack
    6. primary   Creates /jobs/<id>/outcome: "committed" after an ACK, and        Primary._decide
                 "aborted" after the timeout. It can be created only once.
    7. primary   Reports that outcome to the user.                                Primary.submit

ZooKeeper accepts steps 2, 4 and 6 only in the current epoch, which fences a deposed primary. If the backup
finds the outcome "aborted", it deletes its copy. A retry with the same id gets the first outcome.

The tour is divided into acts. It records every operation, and a checker looks for violations in that
history after an act and at the end of the run. The acts are:

1. The primary and the backup start.
2. The naive version raises an exception after a timeout and deletes nothing, like the listing in the course's
   notes. The backup then comes back and acknowledges the payload, so the exception did not mean "not stored".
3. Under the same fault, the correct version records the abort in ZooKeeper, so its response stays true.
4. One successful write, step by step.
5. A repeated request, which is stored only once.
6. The primary is cut off. Its successor has the payload, and the old primary is fenced.
7. Several clients write while faults are injected, and a final audit follows.

Usage:

    python3 -m app.demo medium [--step] [--acts 2,3] [--protocol both|full|naive] [--help]

The methods in the list of steps are in app/consistency/primary_backup.py. Read that file next. To break the
protocol, apply one of the two patches for it in docs/guides/exercises.md.

References: van Steen & Tanenbaum, ch. 7.5; Alsberg & Day, ICSE 1976; Budhiraja et al. 1993; Liskov &
Cowling 2012.
"""

import uuid
from collections.abc import Callable
from functools import partial

from app.checker.demo_checks import judge_payloads
from app.demo.demo_run import Demo, exit_process, run_demo
from app.demo.options import WORKLOAD_OPTIONS, Options, runs_last_act
from app.demo.primary_backup_group import AnyPrimary, NaivePair, PrimaryBackupPair, under_load
from app.demo.stage import CannotContinue, Stage
from app.errors import Aborted, Fenced, IdConflict, Refused


def opening(stage: Stage) -> PrimaryBackupPair:
    """Start the primary and the backup, and return the pair.

    Args:
        stage: The demo harness. It starts participants and records operations, and ``stage.story`` prints.
    """
    story = stage.story
    story.act("A primary and a backup store the users' data")

    pair = PrimaryBackupPair(stage)
    pair.bring()  # start both nodes
    primary_node, backup_node = pair.ready()
    epoch = pair.leading().epoch.number

    story.say(
        f"{primary_node.name} is the primary, and {backup_node.name} is the backup. Each has its own disk."
    )
    story.say("They communicate through ZooKeeper, a service that stores small data items, called znodes.")
    story.say(
        "The primary puts the data of each request into a znode. The backup copies the data, and sends an "
        f"acknowledgement (ACK). The primary waits up to {stage.options.ack_timeout_s:g} s for the ACK."
    )
    story.say(f"The epoch number increases whenever the primary or the backup changes. It is now {epoch}.")
    stage.introduce_versions()
    stage.introduce()
    story.look_with(f"{stage.chroot}/epoch")
    return pair


def play(pair: PrimaryBackupPair, protocol: str) -> None:
    """Run the acts for one version of the protocol.

    Args:
        pair: The primary and the backup that :func:`opening` started.
        protocol: "notes" for the naive version, or "full" for the correct version.
    """
    try:
        pair.stage.perform_acts(_acts(protocol), pair)
    except Aborted as error:  # its own message tells a client what to do, but not the cause
        cause = f"no ACK within {pair.stage.options.ack_timeout_s:g} s"
        raise CannotContinue(f"a write that should succeed was aborted: the primary got {cause}") from error
    if protocol == "full":
        pair.stage.perform(PrimaryBackupPair.audit, pair)  # it reads both disks for the checker


def count_acts(options: Options, protocol: str) -> int:
    """Return how many acts :func:`play` has for one version of the protocol."""
    del options
    return len(_acts(protocol))


def _acts(protocol: str) -> list[Callable[[PrimaryBackupPair], None]]:
    if protocol == "notes":
        return [naive_backup_stores_a_refused_write]
    return [
        recorded_abort_is_final,
        successful_write_step_by_step,
        repeated_request_is_stored_once,
        backup_takes_over,
        under_load,
    ]


def naive_backup_stores_a_refused_write(pair: PrimaryBackupPair) -> None:
    """Show that the naive version refuses a write after a timeout, and that the backup later stores it."""
    stage = pair.stage
    story = stage.story
    # The second argument names the question in steps_and_questions.toml that --step asks before the act.
    story.act("Naive version: a request arrives while the backup is down", "volatile")

    naive_pair = NaivePair(stage)
    early_job_ids = [str(uuid.uuid4()) for _ in range(3)]
    late_job_id = str(uuid.uuid4())
    for job_id in early_job_ids:  # the history should contain successful writes too
        naive_pair.submit(job_id)
        naive_pair.wait_for_ack(job_id)

    naive_pair.backup.crash()
    story.say("The naive backup, notes-backup, crashes. Then a user sends a request.")
    stopwatch = stage.timed()
    try:
        naive_pair.submit(late_job_id)
    except Refused as error:
        story.say(f"No ACK arrives. After {stopwatch.seconds()}, the primary reports an error: “{error}”")
        story.say("The user takes this error to mean that the data was not stored.")
    else:
        story.unexpected("The primary reports that the data is stored.")

    naive_pair.backup.restart()
    naive_pair.wait_for_ack(late_job_id)
    story.say("The backup restarts. The request is still in ZooKeeper, so the backup stores the data.")
    story.verdict_of(judge_payloads(stage.history("notes")))


def recorded_abort_is_final(pair: PrimaryBackupPair) -> None:
    """Show that the correct version records its abort, so the returning backup does not keep the payload."""
    stage = pair.stage
    story = stage.story
    story.act("Correct version: a request arrives while the backup is down", "aborted")

    _, backup_node = pair.ready()
    backup_node.crash()
    story.say(f"The backup, {backup_node.name}, crashes. Then a user sends a request.")

    job_id, payload = pair.request()  # both are unique
    stopwatch = stage.timed()
    try:
        pair.submit("user", job_id, payload)
    except Aborted:
        story.say(f"No ACK arrives. After {stopwatch.seconds()}, the primary reports the request as aborted.")
        story.say(
            "A timeout alone proves nothing, because the backup could still store the data later. "
            "The abort was therefore recorded in ZooKeeper before the user got this response."
        )
    else:
        story.unexpected("The primary reports that the data is stored.")

    backup_node.restart()
    pair.ready()
    story.say(f"{backup_node.name} restarts. It finds the request in ZooKeeper, together with this decision:")
    story.say(f"  {pair.decision(job_id)}")

    stage.require(lambda: pair.copies(job_id) == 0, "neither disk has the aborted data")
    story.say("Neither disk has the data now, so the response to the user was correct.")


def successful_write_step_by_step(pair: PrimaryBackupPair) -> None:
    """Show the steps of one successful write, with their timing."""
    stage = pair.stage
    story = stage.story
    story.act("A successful write, step by step", "stored", question="acknowledged")

    pair.ready()
    job_id, payload = pair.request()
    stopwatch = stage.timed()
    pair.submit("user", job_id, payload)
    pair.show_steps(job_id, stopwatch, answered=stopwatch.ms())
    story.say("The response reports success.")


def repeated_request_is_stored_once(pair: PrimaryBackupPair) -> None:
    """Show that a retry is stored only once, and that its id cannot be used for another payload."""
    stage = pair.stage
    story = stage.story
    story.act("A user sends the same request twice", "twice")

    pair.ready()
    job_id, payload = pair.request()
    pair.submit("user", job_id, payload)
    pair.submit("user", job_id, payload)
    stage.require(lambda: pair.copies(job_id) == 2, "both disks have the data")
    story.say("If a response is lost, the user sends the request again with the same request id.")
    story.say("The primary reports success both times, but each disk stores the data only once.")

    story.say("The user now sends different data with the same request id.")
    other = "something else"
    try:
        stage.write("user", stage.key(job_id), other, partial(pair.leading().submit, job_id, other.encode()))
    except IdConflict:
        story.say("The primary refuses the request, because that id already belongs to the first data.")
    else:
        story.unexpected("The primary stores the different data too.")


def backup_takes_over(pair: PrimaryBackupPair) -> None:
    """Show a failover: the backup takes over with the payload, and the old primary is fenced."""
    stage = pair.stage
    story = stage.story
    story.act("Failover: the backup replaces a primary that is cut off", "master lost", question="cut off")

    old_node, new_node = pair.ready()
    old_primary = pair.leading()
    job_id, payload = pair.request()
    pair.submit("user", job_id, payload)

    old_node.cut()
    stopwatch = stage.timed()
    pair.wipe(job_id)
    story.say(
        f"{old_node.name} confirms a write of {payload}. Then a network partition cuts {old_node.name} off "
        "from ZooKeeper. The demo also erases the data from its znode, so only the disks have it."
    )

    # The backup can take over only after the old primary's session has expired.
    stage.require(
        lambda: pair.member(new_node).primary is not None,
        f"{new_node.name} is the primary",
        stage.expiry_timeout_s(),
    )
    new_primary = pair.leading()
    story.say(
        f"{stopwatch.seconds()} later, {new_node.name} is the primary of epoch {new_primary.epoch.number}."
    )

    data = new_primary.read(job_id)
    text = data.decode() if data else None
    stage.recorder.observe("successor", stage.key(job_id), text)
    if text == payload:
        story.say(f"{new_node.name} reads {text} from its own disk, so the write has survived.")
    else:
        story.unexpected(f"{new_node.name} reads {text} from its own disk, instead of {payload}.")

    old_node.heal()
    stage.require(lambda: old_node.body.connected, f"{old_node.name} is connected")
    story.say(
        f"The partition ends. The demo makes {old_node.name} act as if it were still the primary of "
        f"epoch {old_primary.epoch.number}."
    )
    show_fencing(pair, old_primary, job_id)

    primary_node, backup_node = pair.ready()
    story.say(f"{primary_node.name} is now the primary, and {backup_node.name} is the backup.")


def show_fencing(pair: PrimaryBackupPair, old_primary: AnyPrimary, job_id: str) -> None:
    """Show that a primary of an earlier epoch can neither read nor write.

    Args:
        pair: The primary and the backup.
        old_primary: The primary that has been replaced.
        job_id: The id of a write that is on the old primary's disk.
    """
    story = pair.stage.story
    try:
        data = old_primary.read(job_id)
    except Fenced:
        story.say("Its read is refused, because an old primary may have missed newer decisions.")
    else:
        story.unexpected(f"The old primary is not fenced: its read returns {data!r}.")

    new_job_id, payload = pair.request()
    try:
        pair.submit("user", new_job_id, payload, old_primary)
    except Fenced:
        story.say("Its write is refused, because its epoch is over. This protection is called fencing.")
    else:
        story.unexpected("The old primary is not fenced: its write is stored.")


def unused_options(options: Options) -> list[str]:
    """Return the options that have no effect on a run with these ``options``."""
    return [] if "full" in options.shows and runs_last_act(options, count_acts) else [*WORKLOAD_OPTIONS]


DEMO = Demo(
    name="medium",
    program="tour medium",
    title="Tour: Primary-backup",
    claim="Show primary-backup replication: a write succeeds only when two disks have the data.",
    guarantee="durability of acknowledged writes, no aborted write stored, one copy of each request",
    opening=opening,
    play=play,
    judge=judge_payloads,
    world="pair",
    operations=60,
    pods=lambda options: (2, 2),  # with --participants pods: two pods take part, and both must stay alive
    count_acts=count_acts,
    unused_options=unused_options,
)


if __name__ == "__main__":  # the grader and the course site run this file
    exit_process(run_demo(DEMO, None))
