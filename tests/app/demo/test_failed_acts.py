"""These tests check when a tour repeats an act, and how a failed act or an unexpected result ends a run."""

import re

import pytest

from app.exit_statuses import IN_DOUBT, VIOLATED
from app.trace.reader import load_trace
from app.viewer.replay.act_splitting import split_acts
from tests.app.demo.editing import edited_tour

ACT_3 = '    replicas.act("Correct version: replicas miss different writes", "versions")\n'
NAIVE_ACT = '    object_id = stage.unique("as_in_the_notes")\n'
# The body's link fails without the participant's knowledge, as it does in an outage.
OUTAGE = "replicas.hosts[0].body.cut(); stage.rest(3); replicas.hosts[0].body.heal(); replicas.up()"


@pytest.fixture
def act_3(simulate, tmp_path):
    """Return a function that runs act 3 of the quorum tour with a line of code at its start."""

    def run(line, *options):
        return simulate(edited_tour(tmp_path, "hard", ACT_3, f"{ACT_3}    {line}\n"), "--acts", "3", *options)

    return run


def act_numbers(played):
    return [int(number) for number in re.findall(r"^Act (\d)", played.stdout, flags=re.M)]


@pytest.mark.parametrize(
    "fault", ["pass", "replicas.die(1)", "replicas.hosts[0].cut(); stage.rest(3); replicas.up()"]
)
def test_a_failure_without_an_outage_ends_the_run_with_its_cause(fault, act_3):
    played = act_3(f"{fault}; raise Refused('the cause')")
    assert act_numbers(played) == [1, 3]
    assert (played.status, "the cause" in played.verdict) == (IN_DOUBT, True), str(played)


def test_an_act_is_repeated_after_an_outage(act_3):
    played = act_3(f"if stage.unique('try') == 'try-1': {OUTAGE}; raise Refused('no')")
    assert act_numbers(played) == [1, 3, 3]
    assert played.held()


def test_an_outage_counts_if_it_is_noticed_only_after_the_failure(act_3):
    link = "replicas.hosts[0].body"
    outage = f"import eventlet; {link}.cut(); eventlet.spawn_after(3, {link}.heal)"
    played = act_3(f"if stage.unique('try') == 'try-1': {outage}; raise Refused('no')")
    assert act_numbers(played) == [1, 3, 3]


def test_a_repeated_act_keeps_its_number_in_the_console_and_the_replay(act_3, tmp_path):
    file = tmp_path / "trace.jsonl"
    played = act_3(f"{OUTAGE}; raise Refused('no')", "--trace", str(file))
    assert act_numbers(played) == [1, 3, 3, 3]
    assert split_acts(load_trace(file))[-1].number == 3


def test_a_backup_that_never_acknowledges_is_named_as_the_cause(simulate, tmp_path):
    no_ack = "from app.consistency.primary_backup import Backup\nBackup._acknowledge = lambda *_: None\n"
    played = simulate(edited_tour(tmp_path, "medium", "DEMO = ", f"{no_ack}DEMO = "))
    assert act_numbers(played) == [1, 2, 3, 4]
    assert "no ACK within 2 s" in played.verdict


def test_an_unexpected_result_is_a_violation(act_3, tmp_path):
    played = act_3("story.unexpected('It is odd.')", "--timeline", str(tmp_path / "run.html"))
    assert played.status == VIOLATED, str(played)
    assert "act 3 had an unexpected result: It is odd" in played.verdict
    assert "It is odd" in (tmp_path / "run.html").read_text(encoding="utf-8")


def test_an_unexpected_result_counts_although_json_does_not_print_it(act_3):
    assert act_3("story.unexpected('It is odd.')", "--json").status == VIOLATED


def test_an_unexpected_result_after_an_outage_is_in_doubt(act_3):
    played = act_3(f"{OUTAGE}; story.unexpected('It is odd.')")
    assert (played.status, "lost connection" in played.verdict) == (IN_DOUBT, True), str(played)


def test_the_full_version_is_not_blamed_for_an_unexpected_result_of_the_naive_one(simulate, tmp_path):
    program = edited_tour(tmp_path, "hard", NAIVE_ACT, f"{NAIVE_ACT}    story.unexpected('It is odd.')\n")
    played = simulate(program, "--acts", "2,3")
    assert (played.status, "naive version" in played.verdict) == (IN_DOUBT, True), str(played)
