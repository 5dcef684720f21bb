"""This is the causal demo. It shows the four session guarantees, and the version vectors that provide them.

Three replicas each accept reads and writes, and exchange the writes in the background. Clients move between
the replicas. Four stories are told twice, first in the naive version and then with one guarantee:

    story                                guarantee              acts
    a changed password                   read your writes       2 and 6
    a score that goes backwards          monotonic reads        3 and 7
    a draft that replaces an essay       monotonic writes       4 and 8
    a reply before its question          writes follow reads    5 and 9

In act 10, two conflicting writes converge. Act 11 puts this protocol and the quorum protocol under the same
partition. In act 12, several clients read, write and move while faults are injected.

Usage:

    python3 -m app.demo.causal [--step] [--acts 2,6] [--protocol both|full|naive] [--help]

The protocol is in app/consistency/causal.py, and docs/protocols/causal.md explains it.
"""

from collections.abc import Callable
from functools import partial
from typing import Literal

from app.checker.causal_checks import judge_causal_run
from app.checker.history import Value
from app.consistency.causal import REPLICAS, Behind, Guarantee, Replica
from app.demo.causal.replica_group import WAIT_S, ReplicaGroup
from app.demo.demo_run import Demo, exit_process, run_demo
from app.demo.options import WORKLOAD_OPTIONS, Options, runs_last_act
from app.demo.stage import Stage
from app.demo.waiting import DEFAULT_TIMEOUT_S
from app.demo.workload import summarize_outcomes
from app.errors import BadSettingError, Refused
from app.harness.causal_client import RecordedClient

# isort: split
import eventlet  # after app, which configures eventlet and silences its warning

_MEANINGS: dict[Guarantee, str] = {
    "read your writes": "a client's reads reflect all its earlier writes",
    "monotonic reads": "a client never reads an older value after a newer one",
    "monotonic writes": "every replica applies a client's writes in the order in which the client made them",
    "writes follow reads": "every replica applies a client's write after the writes that the client has read",
}
_MOVE_FRACTION = 0.3  # of the workload's operations, which a client tries at a random replica


def opening(stage: Stage) -> ReplicaGroup:
    """Start the three replicas, and return them.

    Args:
        stage: The demo harness. It starts participants and records operations, and ``stage.story`` prints.

    Raises:
        BadSettingError: The replicas were asked to run in workers.
    """
    if stage.options.participants == "pods":
        raise BadSettingError("this demo runs its replicas in its own process: leave out --participants pods")
    stage.story.act("Three replicas accept reads and writes")
    group = ReplicaGroup(stage)
    group.say(
        "Each replica stores a write without asking the others, and sends it to them later. "
        "A client may move to another replica at any time."
    )
    group.say(
        "Each replica numbers the writes that it accepts. A version vector names a set of writes: "
        "(2, 0, 1) means the first two writes of replica 1, none of replica 2, and the first of replica 3."
    )
    group.say(
        "A replica's vector names the writes that it has applied. In the correct version, a client carries "
        "two vectors. Its write vector includes the writes that it has made, and its read vector those that "
        "it has read. Both also include the writes that those writes depend on."
    )
    group.say(
        "A session is the sequence of one client's operations. Four session guarantees say what a client "
        "can rely on when it moves. Each act begins with empty replicas."
    )
    stage.introduce_versions()
    stage.introduce(explain_sessions=False)
    return group


def play(group: ReplicaGroup, protocol: str) -> None:
    """Run the acts for one version of the protocol.

    Args:
        group: The replicas that :func:`opening` started.
        protocol: "notes" for the naive version, or "full" for the correct version.
    """
    group.stage.perform_acts(_acts(group.stage.options, protocol), group)


def _acts(options: Options, protocol: str) -> list[Callable[[ReplicaGroup], None]]:
    acts: list[Callable[[ReplicaGroup], None]]
    acts = [changed_password, score_goes_backwards, draft_replaces_essay, reply_before_question]
    if protocol == "full":
        acts += [conflicting_writes_converge, quorums_under_the_same_partition]
    # The random workload runs only for the version that gets the final verdict.
    return [*acts, workload] if protocol == options.shows[-1] else acts


def _count_acts(options: Options, protocol: str) -> int:
    return len(_acts(options, protocol))


# --- One story for each session guarantee. Each runs in both versions. ------------------------------------


def changed_password(group: ReplicaGroup) -> None:
    """Show read your writes: a read requires the client's write vector."""
    _begin(group, "read your writes", "A changes its password", "old password", "replica is behind")
    a, password = group.client("A", ["read your writes"]), group.key("password")

    a.write(group[1], password, "tulip")
    group.converge()
    group.isolate(2)
    group.wait_until_applied(a.write(group[1], password, "daisy"), 3)
    group.say("Client A sets its password to tulip at replica 1. Then a partition cuts replica 2 off.")
    group.say("A changes the password to daisy at replica 1, and moves to replica 2.")
    group.show(password)

    found = _at_replica_2(group, a, "read", "write", lambda replica: a.read(replica, password))
    if group.is_naive:
        group.say(f"A reads {found}. A cannot log in there with its new password.")
    else:
        _expect(group, found, "daisy", "A reads daisy, its own write.")
        group.say(
            "Rule: a read requires the write vector. Cost: after a move, a read can wait or be refused."
        )
    _end(group, "read your writes")


def score_goes_backwards(group: ReplicaGroup) -> None:
    """Show monotonic reads: a read requires the client's read vector."""
    _begin(group, "monotonic reads", "A follows a football match", "score", None)
    a, b = (group.client(name, ["monotonic reads"]) for name in "AB")
    score = group.key("score")

    b.write(group[1], score, "0:0")
    group.converge()
    group.isolate(2)
    group.wait_until_applied(b.write(group[1], score, "1:0"), 3)
    group.say(
        "Client B writes the score 0:0 at replica 1. Then a partition cuts replica 2 off, and B writes 1:0."
    )
    group.say(f"Client A reads {a.read(group[1], score)} at replica 1, and moves to replica 2.")
    group.show(score)

    found = _at_replica_2(group, a, "read", "read", lambda replica: a.read(replica, score))
    if group.is_naive:
        group.say(f"A reads {found}. The goal that A has seen has disappeared.")
    else:
        _expect(group, found, "1:0", "A reads 1:0, which is not older than what it has read before.")
        group.say("Rule: a read requires the read vector. Cost: after a move, a read can wait or be refused.")
    _end(group, "monotonic reads")


def draft_replaces_essay(group: ReplicaGroup) -> None:
    """Show monotonic writes: a write requires the client's write vector."""
    _begin(group, "monotonic writes", "A saves an essay three times", "essay", None)
    a, essay = group.client("A", ["monotonic writes"]), group.key("essay")

    group.isolate(2)
    a.write(group[1], essay, "outline")
    draft = a.write(group[1], essay, "draft")
    group.wait_until_applied(draft, 3)
    group.say(
        "A partition cuts replica 2 off. "
        "Client A saves an outline and then a draft at replica 1, and moves to replica 2."
    )
    group.show(essay)

    final = _at_replica_2(group, a, "write", "write", lambda replica: a.write(replica, essay, "final"))
    group.say(
        "A saves the final text. A write's timestamp is one more than the greatest that its replica has "
        f"applied: the draft has {draft.timestamp}, and the final text has {final.timestamp}."
    )
    group.converge()
    kept = group.client("B").read(group[3], essay)
    if group.is_naive:
        group.say(f"The partition ends, and the greater timestamp wins. Client B reads: {kept}.")
        group.say("The checker calls a write's timestamp its version.")
    else:
        _expect(group, kept, "final", "The greater timestamp wins, so client B reads: final.")
        group.say(
            "Rule: a write requires the write vector, at every replica. Cost: after a move, a write can wait "
            "or be refused, and other clients may see it later."
        )
    _end(group, "monotonic writes")


def reply_before_question(group: ReplicaGroup) -> None:
    """Show writes follow reads: a write requires the client's read vector, and carries it along."""
    _begin(group, "writes follow reads", "B replies to a question", "reply", "held back")
    a, b, c = (group.client(name, ["writes follow reads"]) for name in "ABC")
    question, reply = group.key("question"), group.key("reply")

    def what_c_reads() -> str:
        first = c.read(group[3], reply)
        _pause()
        return f"{_described('reply', first)} and {_described('question', c.read(group[3], question))}"

    group.network.cut_link(1, 3)
    group.wait_until_applied(a.write(group[1], question, "Lunch?"), 2)
    seen = b.read(group[2], question)
    _pause()
    write = b.write(group[2], reply, "Yes!")
    group.say(f'The link from replica 1 to replica 3 is cut. Client A asks "{seen}" at replica 1.')
    group.say('Client B reads the question at replica 2, and replies "Yes!" there.')
    group.until(lambda: group[3].held_back or group[3].state.values, "the reply has reached replica 3")
    group.wait_until_applied(write, 1)

    if group.is_naive:
        group.say("Replica 3 applies the reply as soon as it arrives.")
    else:
        group.say(
            f"B's read vector is {b.client.read_vector}. The reply carries that vector and its own number, "
            f"which gives {write.vector}. Replica 3 must hold it back until it has the question."
        )
    group.show(question, reply)
    group.say(f"Client C reads at replica 3, and finds {what_c_reads()}.")
    if not group.is_naive:
        group.converge()
        group.say(f"The link works again. Now C finds {what_c_reads()}.")
        group.say(
            "Rule: a write requires the read vector, at every replica. Cost: other clients may see the write "
            "later. After a move, a write can also wait or be refused."
        )
    _end(group, "writes follow reads")


def _begin(group: ReplicaGroup, guarantee: Guarantee, story: str, naive: str, correct: str | None) -> None:
    """Begin the act for a story. ``naive`` and ``full`` name its questions for ``--step``."""
    if group.is_naive:
        group.act(f"Naive version: {story}", naive)
    else:
        group.act(f"With {guarantee}: {story}", correct)
        group.say(f"Only {guarantee} is switched on: {_MEANINGS[guarantee]}.")


def _end(group: ReplicaGroup, guarantee: Guarantee) -> None:
    if group.is_naive:
        group.say(f'The checker tests the guarantee "{guarantee}".')
    group.check(guarantee)


def _at_replica_2[T](
    group: ReplicaGroup,
    client: RecordedClient,
    operation: Literal["read", "write"],
    vector: Literal["read", "write"],
    action: Callable[[Replica], T],
) -> T:
    """Perform A's operation at replica 2, which is cut off. If it is refused, heal and perform it again."""
    session = client.client
    _pause()
    try:
        return action(group[2])
    except Behind:
        group.say(
            f"A's {vector} vector is {session.requires(operation)}, but replica 2 has only "
            f"{group[2].state.applied}. Replica 2 waits {WAIT_S:g} s, and then refuses the {operation}."
        )
    group.heal()
    group[2].wait_for(session.requires(operation), DEFAULT_TIMEOUT_S)
    group.say(f"The partition ends. Replica 2 reaches {group[2].state.applied}, and A tries again.")
    return action(group[2])


def _pause() -> None:
    """Let time pass between two operations, so that the checker prints different times for them."""
    eventlet.sleep(0.05)


def _expect(group: ReplicaGroup, found: Value, expected: str, sentence: str) -> None:
    if found == expected:
        group.say(sentence)
    else:
        group.stage.story.unexpected(f"The read returns {found} instead of {expected}.")


def _described(what: str, value: Value) -> str:
    return f"no {what}" if value is None else f'the {what} "{value}"'


# --- All four guarantees together ---------------------------------------------------------------------------


def conflicting_writes_converge(group: ReplicaGroup) -> None:
    """Show that replicas accept conflicting writes, and later keep the same one without a coordinator."""
    group.act("Two clients choose different days for a meeting", "two days")
    day = group.key("day")

    group.isolate(*REPLICAS)
    monday = group.client("A").write(group[1], day, "Monday")
    friday = group.client("B").write(group[3], day, "Friday")
    group.say("From now on, the clients have all four guarantees. A partition isolates every replica.")
    group.say(
        "Client A writes Monday at replica 1, and client B writes Friday at replica 3. Both are stored."
    )
    group.show(day)
    group.say(
        f"Neither {monday.vector} nor {friday.vector} includes the other, so the writes are concurrent. "
        f"Their timestamps are {monday.timestamp} and {friday.timestamp}. In a tie, the replica with the "
        "greater number wins. The partition ends."
    )

    group.converge()
    group.show(day)
    group.audit([day])
    if {group[index].state.values[day] for index in REPLICAS} == {friday}:
        group.say(
            "The order of arrival does not count, so the replicas agree. Monday is lost, and nobody tells A."
        )
    else:
        group.stage.story.unexpected("Not every replica has kept Friday.")


def quorums_under_the_same_partition(group: ReplicaGroup) -> None:
    """Show the CAP theorem: the minority side of a partition either refuses, or returns stale values."""
    story = group.stage.story
    group.act("Quorums and causal consistency under the same partition", "same partition")
    quorum_a, quorum_b = group.quorum_clients(group.key("quorum colour"), {"A": 1, "B": 3})
    a, b, colour = group.client("A"), group.client("B"), group.key("causal colour")

    quorum_a.write("red")
    a.write(group[1], colour, "red")
    group.converge()
    group.isolate(3)
    group.say("Both protocols store the value red on three replicas. A quorum is two replicas.")
    group.say("A partition separates replica 3 and client B from replicas 1 and 2 and client A.")

    def written(write: Callable[[], object]) -> str:
        write()
        return "stored"

    def read(read: Callable[[], Value]) -> str:
        value = read()
        return f"{value} (stale)" if value == "red" else str(value)

    def by_b(operation: Callable[[], str]) -> str:
        try:
            return operation()
        except Refused:
            return "refused"

    a_writes: tuple[Callable[[], object], ...]
    a_writes = partial(quorum_a.write, "blue"), partial(a.write, group[1], colour, "blue")
    b_reads = quorum_b.read, partial(b.read, group[3], colour)
    b_writes = partial(quorum_b.write, "green"), partial(b.write, group[3], colour, "green")
    rows = [
        ["A writes blue", *(written(action) for action in a_writes)],
        ["B reads", *(by_b(partial(read, action)) for action in b_reads)],
        ["B writes green", *(by_b(partial(written, action)) for action in b_writes)],
    ]
    story.table(["operation", "quorum protocol", "causal protocol"], rows)
    if [row[1:] for row in rows[1:]] != [["refused", "red (stale)"], ["refused", "stored"]]:
        story.unexpected("The quorum protocol should refuse B, and the causal protocol should serve B.")
        return
    group.say(
        "Replica 3 cannot know about blue. The quorum protocol refuses B, and still behaves like a single "
        "copy. The causal protocol serves B, and returns a stale value."
    )
    group.say("No protocol can both serve B and behave like a single copy. This is the CAP theorem.")


def workload(group: ReplicaGroup) -> None:
    """Let clients read, write and move under random faults, and then check that the replicas converge."""
    stage, choose = group.stage, group.stage.choose
    keys = [group.key(name) for name in "xyz"]
    numbers = range(1, stage.options.clients + 1)
    clients = {number: group.client(f"client-{number}") for number in numbers}
    homes = {number: REPLICAS[number % len(REPLICAS)] for number in numbers}

    def operate(number: int) -> None:
        index = choose.choice(REPLICAS) if choose.random() < _MOVE_FRACTION else homes[number]
        if not group.participants[index].acts:  # it has crashed, so wait for the client's last replica
            index = homes[number]
            stage.until(lambda: group.participants[index].acts)
        if choose.random() < 0.5:
            clients[number].write(group[index], choose.choice(keys), stage.unique("v"))
        else:
            clients[number].read(group[index], choose.choice(keys))
        homes[number] = index  # a client that was refused returns to its last replica

    earlier = len(stage.history(stage.protocol).operations)
    with stage.load(f"operations by {len(clients)} moving clients", at_most=2, prepare=group.open_new_store):
        stage.crowd(operate)
    stage.story.say(summarize_outcomes(stage.history(stage.protocol).operations[earlier:]))
    group.converge()
    stage.story.say("The faults end, and the replicas exchange their remaining writes.")
    group.show(*keys)
    group.audit(keys)


DEMO = Demo(
    name="causal",
    program="python -m app.demo.causal",
    title="Tour: Causal consistency",
    claim="Show causal consistency and the four session guarantees, with version vectors.",
    guarantee="causal convergence and the four session guarantees",
    opening=opening,
    play=play,
    judge=judge_causal_run,
    world="causal",
    pods=lambda options: (0, 0),
    count_acts=_count_acts,
    unused_options=lambda options: [
        "--ack-timeout-s",
        *([] if runs_last_act(options, _count_acts) else WORKLOAD_OPTIONS),
    ],
)

if __name__ == "__main__":
    exit_process(run_demo(DEMO, None))
