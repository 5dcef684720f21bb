"""These tests use and extend the scripts' classes, as a student's own program does."""

import threading
from contextlib import suppress
from functools import partial

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss, NodeExistsError
from kazoo.handlers.eventlet import SequentialEventletHandler

import demo_easy_eventual as easy
import demo_hard_quorum as hard
import demo_medium_primary_backup as medium

pytestmark = pytest.mark.zookeeper(seeds=1, simulated=True)


def story(zookeeper, client_class=hard.QuorumClient, story_class=hard.Story):
    told = story_class(client_class(zookeeper.client()), violations=[])
    told.client.create_object(hard.OBJECT_ID)
    hard.set_alive([1, 2, 3], client=told.client)
    return told


def test_disks_with_other_names(zookeeper, tmp_path):
    backup = medium.ObservedBackup(zookeeper.client(), tmp_path / "disk2", violations=[])
    primary = medium.Primary(zookeeper.client(), tmp_path / "disk1")
    assert medium.write_and_check(primary, backup, b"a", False) == "success"
    assert backup.violations == []


def test_a_payload_of_1000_kib(zookeeper, tmp_path):
    medium.Backup(zookeeper.client(), tmp_path / "backup")
    primary = medium.Primary(zookeeper.client(), tmp_path / "primary")
    assert primary.master_synchronous_write(bytes(1000 * 1024))["status"] == "success"


@pytest.mark.parametrize("existing", [1, 3])
def test_an_object_with_an_existing_replica_cannot_be_created(zookeeper, existing):
    client = hard.QuorumClient(zookeeper.client())
    client.zk.ensure_path(f"/objects/x/replica_{existing}")
    with pytest.raises(NodeExistsError):
        client.create_object("x")


def test_a_write_to_a_replica_returns_the_new_copy(zookeeper):
    client = story(zookeeper).client
    assert client.write_replica(hard.OBJECT_ID, 1, (7, b"a"), b"red") == ((7, b"a"), b"red", 1)


def test_a_refusal_names_the_replicas_that_did_not_reply(zookeeper):
    class Hanging(hard.QuorumClient):
        def read_replica(self, object_id, i):
            eventlet.sleep(100)

    with pytest.raises(hard.NoQuorum, match="replica 2 did not reply"):
        story(zookeeper, Hanging).client.quorum_read(hard.OBJECT_ID)


@pytest.mark.parametrize("silent_s", [0, 60], ids=["lost connection", "expired session"])
def test_a_client_without_a_connection_blames_no_replica(zookeeper, silent_s):
    client = story(zookeeper).client
    zookeeper.cut(client.zk)
    eventlet.sleep(silent_s)
    with pytest.raises(hard.NoQuorum, match=r"responded: the client has lost its connection or its session"):
        client.quorum_read(hard.OBJECT_ID)


def test_the_time_limit_ends_a_request_that_retries(zookeeper):
    class Retrying(hard.QuorumClient):
        def read_replica(self, *arguments):
            while True:
                with suppress(*hard.NO_REPLY):
                    return super().read_replica(*arguments)
                eventlet.sleep(0.1)

    client = story(zookeeper, Retrying).client
    zookeeper.cut(client.zk)
    with pytest.raises(hard.NoQuorum):
        client.quorum_read(hard.OBJECT_ID)


@pytest.mark.zookeeper(simulated=True, seeds=1)
def test_a_slow_replica_gets_every_write(zookeeper):
    class Slow(hard.QuorumClient):
        def read_replica(self, object_id, i):
            if i == 5:
                eventlet.sleep(hard.REPLICA_TIMEOUT_S * 0.8)
            return super().read_replica(object_id, i)

    client = Slow(zookeeper.client())
    hard.set_alive([1, 2, 3, 4, 5], client=client)
    names = [f"object-{number}" for number in range(40)]
    for name in names:
        client.create_object(name)
        client.quorum_write(b"red", name)
    eventlet.sleep(100)
    assert {client.get_copy(name, 5).value for name in names} == {b"red"}


@pytest.mark.parametrize("script", [easy, medium, hard])
def test_only_the_last_lines_have_the_tokens_that_programs_read(zookeeper, script, capsys):
    script.run_script("tokens")
    lines = capsys.readouterr().out.splitlines()
    assert [line for line in lines if "NAIVE" in line or "VERDICT" in line] == lines[-2:]


def test_a_response_may_be_zero(zookeeper):
    client = story(zookeeper).client
    counters = client.ask_all(lambda i: client.read_replica(hard.OBJECT_ID, i).version[0], 3, hard.NoQuorum)
    assert counters == [0, 0, 0]


def test_a_request_may_return_nothing(zookeeper):
    class Silent(hard.QuorumClient):
        def write_replica(self, *arguments):
            super().write_replica(*arguments)

    assert story(zookeeper, Silent).client.quorum_write(b"a", hard.OBJECT_ID)


@pytest.mark.parametrize("script", [easy, medium, hard])
def test_the_pauses_between_attempts_to_reconnect_stay_short(zookeeper, script):
    pauses = []

    def attempt():
        if len(pauses) < 30:
            raise ConnectionLoss

    with script.connect() as zk:
        retry = zk._conn_retry.copy()
    retry.interrupt = None
    retry.sleep_func = pauses.append
    retry(attempt)

    assert max(pauses) < 3


def test_a_session_lasts_while_the_program_waits_for_input(zookeeper):
    with easy.connect() as zk:
        zk.create("/mine", ephemeral=True)

        threading.Event().wait(60)  # like input(), this gives no green thread a turn

        assert zk.exists("/mine")


def test_a_worker_converges_while_its_program_waits_for_input(zookeeper):
    def at_the_prompt():
        with easy.connect() as zk:
            worker = easy.Worker(zk)
            threading.Event().wait(5)
            easy.say(str(worker.global_app_config))

    prompt = zookeeper.start(at_the_prompt)
    eventlet.sleep(2)
    easy.Master(zookeeper.client()).master_push_update({"chunk_size": 7})
    prompt.wait()

    assert prompt.output == "{'chunk_size': 7}\n"


def test_a_session_of_connect_never_gives_up(zookeeper):
    with easy.connect() as zk:
        zookeeper.cut(zk)
        eventlet.sleep(easy.STEP_TIMEOUT_S + 30)
        zookeeper.heal(zk)

        assert zk.exists("/")


def test_a_slow_disk_does_not_stop_a_client_with_the_eventlet_handler(zookeeper, tmp_path):
    medium.Backup(zookeeper.client(handler=SequentialEventletHandler()), tmp_path / "backup")
    primary = medium.Primary(zookeeper.client(handler=SequentialEventletHandler()), tmp_path / "primary")

    answers = zookeeper.run(*[partial(primary.master_synchronous_write, b"order")] * 30)

    assert {answer["status"] for answer in answers} == {"success"}


def test_a_quorum_that_is_larger_than_n_gets_a_reason(zookeeper, monkeypatch):
    client = story(zookeeper).client
    hard.set_alive([1, 2, 3, 4, 5], client=client)
    monkeypatch.setattr(hard, "R", 6)
    with pytest.raises(hard.NoQuorum, match="only N=5"):
        client.quorum_read(hard.OBJECT_ID)
