"""These tests check how the acts of a demo wait. Each covers a failure seen on a busy machine."""

import io
import os
import random
from unittest.mock import MagicMock

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss

from app.checker.history import Recorder
from app.demo import nemesis
from app.demo.console_output import Story
from app.demo.options import parse
from app.demo.primary_backup_group import PrimaryBackupPair
from app.demo.stage import Stage
from app.demo.waiting import retry_connect
from app.demo.worker_service.messages import RoleAssignment
from app.demo.workload import run_clients
from app.errors import InDoubt, NoBackup, Unreachable
from app.harness.run_root import RunRoot


@pytest.fixture
def stage(tmp_path):
    """Return a stage without participants or ZooKeeper. The tests use only its waiting methods."""
    options = parse([], program="demo", claim="")
    with (tmp_path / "story").open("w") as out:
        story = Story(out, silent=True, color=False, step=False)
    client = MagicMock(_session_timeout=4000)  # the server's value; the client asked for 2 s
    return Stage(options, story, Recorder(), RunRoot(MagicMock(), "test"), client, "127.0.0.1:1", tmp_path)


def test_the_negotiated_session_timeout_is_shown(stage):
    stage.story = MagicMock()
    stage.introduce()
    assert any(" 4 s" in call.args[0] for call in stage.story.say.call_args_list)


def test_the_opening_says_which_pod_hosts_which_replica(stage, monkeypatch):
    monkeypatch.setattr("app.demo.stage.RemoteActor", MagicMock())
    stage.story, stage.guests = MagicMock(), MagicMock(pods=("zk-app-a", "zk-app-b"))
    for index, name in enumerate(stage.pods, 1):
        stage.bring(name, list, part=RoleAssignment(kind="host", index=index))
    stage.introduce()
    assert "zk-app-a (host 1), zk-app-b (host 2)" in stage.story.say.call_args_list[0].args[0]


def test_an_action_for_the_end_runs_when_the_stage_closes(stage):
    action = MagicMock()
    stage.at_the_end(action)
    action.assert_not_called()
    stage.close()
    action.assert_called_once_with()


def test_until_accepts_a_condition_that_was_true_only_once(stage):
    looks = iter([False, True, False])
    assert stage.until(lambda: next(looks), 5.0)


def test_polls_and_connections_are_retried_after_no_reply(stage):
    look = MagicMock(side_effect=[ConnectionLoss(), True])
    assert stage.until(look, 5.0)
    assert retry_connect(MagicMock(side_effect=[Unreachable("busy"), "a session"])) == "a session"


def test_a_timeout_raises_in_doubt_and_names_the_condition(stage):
    with pytest.raises(InDoubt, match="waiting until the moon is up"):
        stage.require(lambda: False, "the moon is up", 0.1)


def test_participants_added_by_an_act_are_closed_after_it(stage, monkeypatch):
    monkeypatch.setattr(stage, "enough", lambda: True)
    stays, leaves = MagicMock(), MagicMock()
    stage.participants.append(stays)
    stage.perform(lambda group: stage.participants.append(leaves), None)
    assert stage.participants == [stays]
    leaves.close.assert_called_once_with()
    stays.close.assert_not_called()


def test_a_missing_primary_raises_no_backup(stage):
    with pytest.raises(NoBackup):
        PrimaryBackupPair(stage).leading()


def test_run_all_returns_results_in_the_order_of_the_actions(stage):
    def late():
        eventlet.sleep(0.05)
        return "late"

    assert stage.run_all(late, lambda: "early") == ["late", "early"]


def test_run_all_raises_only_after_all_have_ended_and_prints_nothing(stage, capfd):
    ended = []

    def fail(name, after_s):
        eventlet.sleep(after_s)
        ended.append(name)
        raise InDoubt(name)

    with pytest.raises(InDoubt, match="first"):
        stage.run_all(lambda: fail("first", 0.01), lambda: fail("second", 0.1))
    assert ended == ["first", "second"]
    assert capfd.readouterr() == ("", "")


def test_a_narrow_terminal_has_narrow_lines(monkeypatch):
    out = MagicMock(
        wraps=io.StringIO(), encoding="utf-8", **{"isatty.return_value": True, "fileno.return_value": 1}
    )
    monkeypatch.setattr(os, "get_terminal_size", lambda fd: os.terminal_size((60, 24)))
    Story(out, silent=False, color=False, step=False).say("a word " * 40)
    assert max(len(call.args[0]) for call in out.write.call_args_list) in range(50, 60)


def test_a_client_that_starts_late_still_does_one_operation():
    callers = []
    run_clients(3, 100, callers.append, random.Random(1), (0.0, 0.0), enough=lambda: True)
    assert sorted(callers) == [1, 2, 3]


def test_servers_are_restored_between_faults(stage, monkeypatch):
    monkeypatch.setattr(nemesis, "_SERVER_PAUSE_S", (0.001, 0.002))
    monkeypatch.setattr(nemesis, "_SERVER_FAULT_S", (0.001, 0.002))
    stage.servers = MagicMock(status=lambda: [1, 2, 3])
    with stage.load("operations", at_most=0):
        assert stage.until(lambda: len(stage.servers.method_calls) > 5)
    assert {name for name, *_ in stage.servers.method_calls[1::2]} == {"heal_all"}
