"""These tests check that what a demo prints is true, mostly by comparing it with the run's history."""

import ast
import io
import re
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest
from hypothesis import given, strategies as st

from app.checker.demo_checks import _replicas_down
from app.checker.history import successful_reads, writes
from app.checker.json_lines import read_history
from app.consistency.engine.transaction_steps import (
    ACK_RECEIVED,
    ON_BACKUPS_DISK,
    ON_PRIMARYS_DISK,
    PUBLISHED,
)
from app.consistency.eventual import Copy
from app.consistency.quorum import Quorum
from app.demo import eventual_replicas as copies_module, quorum_replicas
from app.demo.console_output import Story
from app.demo.eventual_replicas import ConfigReplicas
from app.demo.primary_backup_group import in_causal_order
from app.demo.quorum_replicas import ReplicaSet
from app.demo.tours import (
    eventual_tour,
    primary_backup_tour,
    quorum_tour,
)
from app.demo.workload import summarize_outcomes
from app.errors import InDoubt, TooFewReplicas
from app.lesson.questions import QUESTIONS
from tests.app.demo.playing import DEMOS, run_simulated

# --- easy: two publishers, blind and with a conditional set -------------------------------------------------


@pytest.fixture
def easy(default_run):
    return default_run("easy")


def test_blind_publishers_print_the_value_from_before_their_writes(easy):
    ada, bob = re.findall(r"(?:Ada|Bob) reads (\{.*?\})", easy.said_in(2))
    before = first_write(easy, "setup", "notes/chunk_size")
    assert ast.literal_eval(ada) == ast.literal_eval(bob) == {"chunk_size": before.value}


@pytest.mark.parametrize(("act", "protocol"), [(2, "notes"), (3, "full")])
def test_printed_updates_and_final_values_match_the_history(act, protocol, easy):
    output = easy.said_in(act)
    size, reducers = (int(number) for number in re.findall(r"publishes \w+=(\d+)", output))
    ada = first_write(easy, "ada", f"{protocol}/chunk_size")
    bob = first_write(easy, "bob", f"{protocol}/reducers")
    assert (size, reducers) == (ada.value, bob.value)
    assert ada.outcome == bob.outcome == "ok"
    ended = re.search(r"every replica holds (\{.*?\})", output)
    assert ended
    ends = last_values_read(easy, protocol, after=max(ada.ended_ns, bob.ended_ns))
    assert len(ends) == 5
    assert all(end == ast.literal_eval(ended[1]) for end in ends.values()), (ended[0], ends)
    assert ("chunk_size", size) in ast.literal_eval(ended[1]).items() or protocol == "notes"
    assert ("reducers", reducers) in ast.literal_eval(ended[1]).items()


def first_write(run, process, key):
    """Return the first write of this process to this key."""
    found = writes(run.history.operations)
    return next(write for write in found if (write.process, write.key) == (process, key))


def last_values_read(run, protocol, after):
    """Return the last values that each replica read between the time ``after`` and the next write."""
    operations = run.history.operations
    later = [write.invoked_ns for write in writes(operations) if write.invoked_ns > after]
    until = min(later, default=float("inf"))
    ends = {}
    for read in successful_reads(operations):
        if read.key.startswith(f"{protocol}/") and after < read.invoked_ns < until:
            ends.setdefault(read.process, {})[read.key.partition("/")[2]] = read.value
    return ends


@pytest.fixture
def copies(monkeypatch):
    """Return a ``ConfigReplicas`` whose mock stage simply executes every write."""
    stage = MagicMock()
    stage.write = lambda process, key, value, action: action()
    return ConfigReplicas(stage)


def test_the_sets_of_a_publication_are_counted(copies, monkeypatch):
    def loses_twice(client, change):
        client.get_async("/config")
        for _ in range(3):
            client.set_async("/config", change)
        return Copy(7)

    monkeypatch.setattr(copies_module, "publish", loses_twice)
    client = MagicMock()
    assert copies.publish("ada", client, "chunk_size", 3001) == client.set_async.call_count == 3


def test_common_raises_if_the_replicas_differ(copies, monkeypatch):
    stage = copies.stage
    stage.present = held = [Copy(7, {"chunk_size": 1}), Copy(7, {"chunk_size": 1})]
    monkeypatch.setattr(copies, "of", lambda replica: SimpleNamespace(copy=replica))
    assert copies.common() == held[0]
    held[1] = Copy(7, {"chunk_size": 2})
    with pytest.raises(InDoubt):
        copies.common()


# --- hard: what was read, and what was completed before -----------------------------------------------------


@pytest.fixture
def hard(default_run):
    return default_run("hard")


@pytest.mark.parametrize(("act", "protocol", "colour"), [(2, "notes", "green"), (3, "full", "blue")])
def test_the_printed_read_result_matches_the_history(act, protocol, colour, hard):
    match = re.search(r"returns (\w+-\d+)", hard.said_in(act))
    reads = [read for read in successful_reads(hard.history.operations) if read.key.startswith(protocol)]
    assert match
    assert match[1] == reads[0].value
    assert match[1].startswith(colour)


def test_the_history_records_which_hosts_answered_each_operation(hard):
    responders = [op.answered_by for op in hard.history.operations if op.key == "notes/as_in_the_notes-1"]
    hosts = [{int(name.removeprefix("host-")) for name in names} for names in responders]
    assert hosts == [{1, 2, 3, 4, 5}, {1, 4, 5}, {2, 3, 5}, {1, 2, 3}]


def test_the_replicas_named_as_stale_match_the_table():
    """With seed 10, the write reaches replica 2 late, after its host has died."""
    act = run_simulated("hard", "--protocol", "full", "--operations", "5", seed=10).acts[2]
    output = " ".join(" ".join(act).split())
    (newest,) = re.findall(r"A read returns (purple)", output)
    held = re.findall(r"^    (\d) .* (\S+)$", "\n".join(act), flags=re.M)
    stale = [index for index, value in held if value != newest]
    assert len(held) == 5
    assert f"missed the write: {', '.join(stale)}." in output


def test_a_refused_write_leaves_the_last_completed_value(hard):
    found = re.search(r"reads (\w+)\. Then.* returns (\w+)", hard.said_in(8))
    assert found
    assert found[1] == found[2]
    assert found[1] not in {write.value for write in writes(hard.history.operations, "refused")}


@pytest.mark.parametrize(("acks", "warnings"), [((1, 4, 5), 0), ((1, 4), 1)])
def test_whether_a_write_is_complete_comes_from_its_acks(acks, warnings):
    replicas = MagicMock(hosts=[MagicMock() for _ in range(5)], quorum=Quorum(), runs_own_design=False)

    def client(name, on_ack):
        return MagicMock(write=lambda value: [on_ack((1, ""), index) for index in acks])

    replicas.client = client
    assert count_warnings(quorum_tour.write_survives_two_crashes, replicas) == warnings


def test_the_verdict_counts_only_failures_that_an_operation_has_survived(hard):
    assert max(_replicas_down(hard.history)) == 3
    assert "operations succeeded with up to 2 replicas down)" in hard.played.verdict


def test_the_request_with_a_used_id_is_recorded_as_refused(default_run):
    attempts = [op for op in writes(default_run("medium").history.operations) if op.process == "user"]
    (conflict,) = [op for op in attempts if op.value == "something else"]
    assert [op.outcome for op in attempts if op.key == conflict.key] == ["ok", "ok", "refused"]


def test_one_refusal_is_counted_in_the_singular():
    assert ", 1 was refused," in summarize_outcomes([SimpleNamespace(outcome="refused")])


def test_the_steps_of_a_write_are_printed_in_causal_order(default_run):
    actors = re.findall(r" ms (\S+) ", default_run("medium").said_in(4))
    primary, backup = actors[0], actors[2]
    assert primary != backup
    assert actors == [primary, primary, backup, primary, primary, "user"]


def test_a_copy_that_overtakes_the_primarys_reply_is_printed_after_the_request():
    saved, copied = (1.0, "node-1", ON_PRIMARYS_DISK), (2.0, "node-2", ON_BACKUPS_DISK)
    reported = [saved, copied, (3.0, "node-1", PUBLISHED)]
    assert in_causal_order(reported) == [saved, (2.0, "node-1", PUBLISHED), copied]


@given(st.data())
def test_the_steps_are_in_causal_order_whenever_the_request_and_the_copy_are_reported(data):
    """Both are reported after the primary's write and before the ACK arrives, possibly at the same time."""
    between = st.integers(1, 4)
    times = {ON_PRIMARYS_DISK: 0, PUBLISHED: data.draw(between), ON_BACKUPS_DISK: data.draw(between)}
    times |= {ACK_RECEIVED: 5, "committed": 6}
    reported = [(at, "backup" if step == ON_BACKUPS_DISK else "primary", step) for step, at in times.items()]

    shown = in_causal_order(data.draw(st.permutations(reported)))

    assert [step for _, _, step in shown] == list(times)
    assert all(0 <= at <= times[step] for at, _, step in shown)


# --- a result that must not happen is marked as unexpected --------------------------------------------------


@pytest.mark.parametrize("demo", DEMOS)
def test_a_correct_protocol_has_no_unexpected_result(demo, default_run):
    played = default_run(demo).played
    assert "UNEXPECTED" not in played.stdout, str(played)


def test_an_unexpected_result_is_marked():
    screen = io.StringIO()
    Story(screen, silent=False, color=False, step=False).unexpected("It happened.")
    assert screen.getvalue() == "  UNEXPECTED: It happened.\n"


def count_warnings(act, group):
    """Run an act on mock participants that refuse nothing, and count the unexpected results it reports."""
    act(group)
    return group.stage.story.unexpected.call_count


def test_a_wrongly_published_configuration_is_reported(monkeypatch):
    monkeypatch.setattr(eventual_tour, "overwrite", MagicMock())
    monkeypatch.setattr(eventual_tour, "publish", lambda client, change: Copy(7, change))
    assert count_warnings(eventual_tour.invalid_configurations_are_rejected, MagicMock()) == 1


@pytest.mark.parametrize(
    ("act", "payload_on_disk", "warnings"),
    [
        (primary_backup_tour.naive_backup_stores_a_refused_write, b"order-1", 1),
        (primary_backup_tour.recorded_abort_is_final, b"order-1", 1),
        (primary_backup_tour.repeated_request_is_stored_once, b"order-1", 1),
        (primary_backup_tour.backup_takes_over, b"order-1", 2),  # neither the read nor the write is fenced
        (primary_backup_tour.backup_takes_over, None, 3),  # the write is also lost
    ],
)
def test_a_primary_that_refuses_nothing_is_reported(act, payload_on_disk, warnings, monkeypatch):
    monkeypatch.setattr(primary_backup_tour, "NaivePair", MagicMock())
    monkeypatch.setattr(primary_backup_tour, "judge_payloads", MagicMock())
    pair = MagicMock()
    pair.stage.write = lambda process, key, value, action: action()
    pair.ready.return_value = (MagicMock(), MagicMock())
    pair.request.return_value = ("an-id", "order-1")
    pair.leading.return_value.read.return_value = payload_on_disk
    assert count_warnings(act, pair) == warnings


@pytest.mark.parametrize(
    ("act", "warnings"),
    [
        (quorum_tour.write_without_a_quorum_is_refused, 2),  # the write succeeds, and a replica changes
        (quorum_tour.partial_write_is_in_doubt, 1),
        (quorum_tour.concurrent_writes_get_one_order, 1),
    ],
)
def test_replicas_that_wrongly_accept_or_disagree_are_reported(act, warnings):
    replicas = MagicMock(runs_own_design=False)
    replicas.holdings.side_effect = ["before", "after"]
    replicas.stage.run_all.return_value = ("orange", "teal")
    replicas.client.return_value.read.side_effect = ["orange", "teal", "orange"]
    assert count_warnings(act, replicas) == warnings


# --- a crash that takes long to be noticed ------------------------------------------------------------------


@pytest.mark.parametrize("noticed", [True, False])
def test_session_expiry_is_reported_only_if_it_happened(noticed):
    stage = MagicMock(expiry_timeout_s=lambda: 0.05)
    replicas = MagicMock(spec=ReplicaSet, stage=stage, hosts=[SimpleNamespace(name="host", crash=list)] * 5)
    replicas.dead.return_value = noticed
    quorum_replicas.hosts_die_while_a_client_writes(replicas)
    assert ("expired" in stage.story.say.call_args.args[0]) == noticed


@pytest.mark.parametrize("demo", ["medium", pytest.param("hard", marks=pytest.mark.slow)])
def test_acts_wait_for_the_longest_session_timeout(demo, simulate):
    played = simulate(demo, "--session-timeout-s", "60", "--operations", "8", "--faults", "none")
    assert played.held()
    assert "timed out" not in played.stdout


# --- what --step asks and explains --------------------------------------------------------------------------


class NarratedAct:
    """The text of one act of a ``--step`` run, with the reads and writes of the run's history."""

    def __init__(self, act, history):
        self.said = " ".join(" ".join(act).split())
        self.writes, self.reads = writes(history.operations), successful_reads(history.operations)

    def write(self, what):
        """Return the write of the value that the pattern ``what`` captures in the act's text."""
        value = re.search(what, self.said)[1]
        return next(op for op in self.writes if str(op.value) == value)

    def readers(self, written):
        """Return the processes that read the value after its write had returned or been given up."""
        found = [op for op in self.reads if (op.key, op.value) == (written.key, written.value)]
        return [op.process for op in found if op.invoked_ns > written.returned_ns]

    def refused(self, protocol):
        """Return the first refused write of this protocol."""
        return next(op for op in self.writes if op.outcome == "refused" and op.key.startswith(protocol))


def update_was_lost(act):
    """Return whether Ada's update was lost."""
    ends = ast.literal_eval(re.search(r"every replica holds (\{.*?\})", act.said)[1])
    return act.write(r"Ada publishes chunk_size=(\d+)").value not in ends.values()


def update_arrived_late(act):
    """Return whether the cut-off replica read the old value after the update, and later the new one."""
    new, victim = act.write(r"writes chunk_size=(\d+)"), re.search(r"(replica-\d) is cut off", act.said)[1]
    later = [op for op in act.reads if op.process == victim and op.invoked_ns > new.returned_ns]
    values = [op.value for op in later if op.key == new.key]
    return values[0] != new.value and new.value in values


def read_was_newest(act):
    """Return whether the read returned the last value written before it."""
    found = act.write(r"returns (\w+-\d+), which")
    read = next(op for op in act.reads if op.value == found.value)
    return [op for op in act.writes if op.key == read.key and op.precedes(read)][-1] == found


# For each question, a check that the act does what the right answer says. Only a reader can compare the two.
ANSWERS = {
    "blind": update_was_lost,
    "conditional": lambda act: (
        not update_was_lost(act) and re.search(r"attempt [12],.* attempt [12]\.", act.said)
    ),
    "update": lambda act: act.write(r"writes chunk_size=(\d+)").outcome == "ok",
    "old copy": update_arrived_late,
    "code": lambda act: all(type(op.value) is int for op in act.reads),
    "volatile": lambda act: act.readers(act.refused("notes")) == ["notes-backup"],
    "aborted": lambda act: act.readers(act.refused("full")) == [],
    "acknowledged": lambda act: (
        act.said.index("copies the data")
        < act.said.index("backup's ACK")
        < act.said.index("receives the response")
    ),
    "twice": lambda act: len(act.writes) > len({op.key for op in act.writes}) and "twice" in act.said,
    "cut off": lambda act: "successor" in act.readers(act.write(r"reads (order-\d+)")),
    "red, green, blue": lambda act: len(re.findall(r" [123] znode version 2 ", act.said)) == 3,
    "versions": read_was_newest,
    "two lost": lambda act: len(act.write(r"A read returns (purple)").answered_by) == 3,
    "two writers": lambda act: re.search(r"All three clients read (orange|teal)", act.said),
    "repair": lambda act: act.readers(act.write(r"while it writes (pink)"))[:2] == ["client-2"] * 2,
    "three lost": lambda act: (
        (half := act.write(r"hold (brown): 4, 5\.")).outcome == "unknown"
        and half.answered_by == ("host-4", "host-5")
        and act.readers(half)[0] == "client-2"
    ),
    "too few": lambda act: act.readers(act.refused("full")) == [],
}


@pytest.mark.parametrize("demo", ["easy", "medium", "hard"])
def test_each_act_ends_as_the_answer_to_its_question_predicts(demo, simulate, tmp_path):
    played = simulate(demo, "--step", "--history", str(tmp_path / "history"))
    history = read_history((tmp_path / "history").read_text(encoding="utf-8").splitlines())
    shown = [NarratedAct(act, history) for act in played.acts]
    asked = [
        (name, act)
        for act in shown
        for name, question in QUESTIONS.items()
        if f": {question['ask']} A " in act.said
    ]
    assert len(asked) == played.stdout.count("Predict: ") >= 5
    assert {name for name, _ in asked} <= ANSWERS.keys(), "add a check for each new question to ANSWERS"
    assert [name for name, act in asked if not ANSWERS[name](act)] == []


def test_the_naive_primary_waits_as_long_as_the_first_act_says(default_run):
    run = default_run("medium")
    match = re.search(r"waits up to (\d) s", run.said_in(1))
    assert f"After {match[1]}.0 s" in run.said_in(2)


def test_half_a_write_is_refused_if_no_replica_responds(monkeypatch):
    monkeypatch.setattr(quorum_replicas, "HostedReplicas", MagicMock())
    replicas = MagicMock(quorum=Quorum())
    replicas.stage.write = lambda *arguments: arguments[-1]()

    with pytest.raises(TooFewReplicas):
        ReplicaSet.half_a_write(replicas, "pink", 3)
