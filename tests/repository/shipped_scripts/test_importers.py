"""These tests use and extend the scripts' classes, as a student's own program does."""

from contextlib import suppress
from types import SimpleNamespace

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss, NodeExistsError

import demo_easy_eventual as easy
import demo_hard_quorum as hard
import demo_medium_primary_backup as medium

pytestmark = pytest.mark.zookeeper(seeds=1, simulated=True)


def story(zookeeper, client_class=hard.QuorumClient, story_class=hard.Story):
    told = story_class(client_class(zookeeper.client()))
    told.client.create_object(hard.OBJECT_ID)
    told.set_alive([1, 2, 3])
    return told


def test_disks_with_other_names(zookeeper, tmp_path):
    backup = medium.Backup(zookeeper.client(), tmp_path / "disk2")
    primary = medium.Primary(zookeeper.client(), tmp_path / "disk1")
    assert medium.write_and_check(primary, backup, b"a", False) == ("success", "")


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
    client = story(zookeeper).client
    zookeeper.cut(client.zk)
    with pytest.raises(hard.NoQuorum, match="replica 2 did not reply"):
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
    hard.Story(client).set_alive([1, 2, 3, 4, 5])
    names = [f"object-{number}" for number in range(40)]
    for name in names:
        client.create_object(name)
        client.quorum_write(b"red", name)
    client.requests.waitall()
    assert {client.get_copy(name, 5).value for name in names} == {b"red"}


def test_a_worker_with_the_constructor_of_15_0(zookeeper):
    class OfAnotherZnode(easy.Worker):
        def __init__(self, zk):
            self.zk = zk
            self.global_app_config = {}
            self.updated = zk.handler.event_object()
            zk.DataWatch("/flags", self.watch_global_config)

    zk = zookeeper.client()
    zk.create("/flags", b'{"dark": true}')
    assert OfAnotherZnode(zk).global_app_config == {"dark": True}


def test_a_backup_with_the_constructor_of_15_0(zookeeper, tmp_path):
    class Own(medium.Backup):
        def __init__(self, zk, disk):
            self.zk = zk
            self.disk = disk
            self.seen = set()
            self.finished = eventlet.Queue()
            zk.ensure_path("/jobs")
            zk.ChildrenWatch("/jobs", self.backup_replication_listener)

    backup = Own(zookeeper.client(), tmp_path / "backup")
    primary = medium.Primary(zookeeper.client(), tmp_path / "primary")
    assert medium.write_and_check(primary, backup, b"a", False) == ("success", "")


def test_a_quorum_client_with_the_constructor_of_15_0(zookeeper):
    class Own(hard.QuorumClient):
        def __init__(self, zk):
            self.zk = zk
            self.requests = eventlet.GreenPool()

    assert story(zookeeper, Own).client.quorum_write(b"a", hard.OBJECT_ID)


def test_the_backup_of_another_script_can_be_checked(zookeeper, tmp_path):
    backup = medium.Backup(zookeeper.client(), tmp_path / "backup")
    of_16_0 = SimpleNamespace(zk=backup.zk, disk=backup.disk, finished=backup.finished)
    primary = medium.Primary(zookeeper.client(), tmp_path / "primary")
    assert medium.write_and_check(primary, of_16_0, b"a", False) == ("success", "")


@pytest.mark.parametrize("script", [easy, medium, hard])
def test_only_the_last_lines_have_the_tokens_that_programs_read(zookeeper, script, capsys):
    script.run_script("tokens")
    lines = capsys.readouterr().out.splitlines()
    assert [line for line in lines if "NOTES" in line or "VERDICT" in line] == lines[-2:]


def test_a_response_may_be_zero(zookeeper):
    client = story(zookeeper).client
    counters = client.ask_all(lambda i: client.read_replica(hard.OBJECT_ID, i).version[0], 3, hard.NoQuorum)
    assert counters == [0, 0, 0]


def test_a_request_may_return_nothing(zookeeper):
    class Silent(hard.QuorumClient):
        def write_replica(self, *arguments):
            super().write_replica(*arguments)

    assert story(zookeeper, Silent).client.quorum_write(b"a", hard.OBJECT_ID)


def test_a_version_is_a_plain_tuple(zookeeper):
    class OwnFormat(hard.QuorumClient):
        def get_copy(self, object_id, i):
            copy = super().get_copy(object_id, i)
            return copy._replace(version=tuple(copy.version))

    told = story(zookeeper, OwnFormat)
    told.write(b"a", [1, 2, 3])
    told.begin_write(b"b")
    assert [copy.version[0] for copy in told.copies()] == [2, 1, 1, 0, 0]


def test_a_story_with_its_own_output(zookeeper, capsys):
    class Short(hard.Story):
        def show(self, event, describe=None):
            hard.say(event)

    told = story(zookeeper, story_class=Short)
    told.write(b"a", [1, 2, 3])
    told.read([3, 4, 5])
    assert "read returns a\n" in capsys.readouterr().out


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
