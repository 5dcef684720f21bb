"""These tests call the course notes' functions from outside the demos, as a student would in a shell."""

import inspect
import socket
from contextlib import closing
from functools import partial

import pytest

import demo_easy_eventual as easy
import demo_hard_quorum as hard
import demo_medium_primary_backup as medium
from app.cluster.role_changes import Member
from app.consistency.engine.disk import Disk, sha256
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.replicas import ReplicaHost
from app.consistency.engine.transactions import Ack, job_id_for
from app.consistency.eventual import INITIAL, ConfigReplica
from app.consistency.primary_backup import Backup
from app.consistency.quorum import Register
from app.demo import by_hand
from app.errors import Refused, TooFewReplicas
from app.zookeeper import client as zk, paths
from tests.app.demo.playing import SCRIPTS
from tests.commands import python
from tests.conftest import eventually

SOON_S = 20.0  # shorter than any periodic recheck

# --- how they look --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("function", "parameters"),
    [
        (easy.watch_global_config, ["data", "stat", "event"]),
        (easy.master_push_update, []),
        (medium.master_synchronous_write, ["payload_data"]),
        (medium.backup_replication_listener, ["children"]),
        (hard.quorum_write, ["payload_data", "object_id"]),
        (hard.quorum_read, ["object_id"]),
    ],
)
def test_the_signatures_match_the_course_notes(function, parameters):
    signature = inspect.signature(function).parameters.values()
    positional = [
        parameter.name for parameter in signature if parameter.kind is inspect.Parameter.POSITIONAL_OR_KEYWORD
    ]
    assert positional == parameters
    others = [parameter for parameter in signature if parameter.name not in parameters]
    assert all(parameter.kind is parameter.KEYWORD_ONLY and parameter.default is None for parameter in others)


def test_the_quorum_sizes_are_those_of_the_course_notes():
    assert (hard.N, hard.W, hard.R) == (5, 3, 3)


def test_the_global_configuration_is_a_dictionary_with_the_notes_name():
    assert isinstance(easy.global_app_config, dict)


def test_importing_the_demos_prints_nothing_and_opens_no_connection():
    with closing(socket.create_server(("127.0.0.1", 0))) as listener:
        listener.settimeout(0.3)
        environment = {"ZK_HOSTS": f"127.0.0.1:{listener.getsockname()[1]}", "PATH": "/usr/bin:/bin"}
        script = f"import {', '.join(name.removesuffix('.py') for name in SCRIPTS.values())}"
        process = python("-c", script, env=environment)
        assert (process.returncode, process.stdout, process.stderr) == (0, "", "")
        with pytest.raises(TimeoutError):
            listener.accept()


# --- easy -----------------------------------------------------------------------------------------------


@pytest.fixture(autouse=True)
def initial(monkeypatch):
    monkeypatch.setattr(easy, "global_app_config", dict(INITIAL))


@pytest.fixture
def config(place):
    """Return a client of a chroot that holds the initial configuration."""
    client = place.client()
    zk.wait(client.create_async(paths.CONFIG, b'{"chunk_size": 1024}', makepath=True), zk.Deadline(20))
    return client


def test_the_watch_stores_the_configuration_that_it_receives():
    easy.watch_global_config(b'{"chunk_size": 512, "reducers": 3}', None, None)
    assert easy.global_app_config == {"chunk_size": 512, "reducers": 3}


def test_the_watch_keeps_the_last_good_value_on_invalid_data():
    for text in (b'{"chunk_size": 512}', easy.MALICIOUS_CODE, b'{"chunk_size": -1}', b"", None):
        easy.watch_global_config(text, None, None)
        assert easy.global_app_config == {"chunk_size": 512}


@pytest.mark.parametrize(
    ("data", "stat", "is_invalid"), [(b"", "a stat", True), (None, "a stat", True), (None, None, False)]
)
def test_the_watch_warns_of_an_empty_znode_but_not_of_a_missing_one(data, stat, is_invalid, caplog):
    easy.watch_global_config(data, stat)
    assert ("the last good configuration is kept" in caplog.text) == is_invalid


def test_a_pushed_update_reaches_a_replica(config, place):
    replica = place.started(ConfigReplica(place.client(), "replica-1"))
    pushed = easy.master_push_update(client=config)
    eventually(lambda: replica.copy.mzxid >= pushed.mzxid, SOON_S)
    assert replica.copy.value == {"chunk_size": 2048}


# --- medium ---------------------------------------------------------------------------------------------


@pytest.fixture
def pair(place, tmp_path):
    """Return an elected primary and its backup."""
    first, second = (
        place.started(Member(place.client(), name, Disk(tmp_path / name), ack_timeout_s=8.0))
        for name in ("node-1", "node-2")
    )
    eventually(
        lambda: any(
            member.primary is not None
            and member.primary.epoch.backup is not None
            and other.backup is not None
            for member, other in ((first, second), (second, first))
        ),
        what="a primary leads and the other backs it up",
    )
    return (first, second) if first.primary is not None else (second, first)


def test_a_synchronous_write_returns_success_when_two_disks_have_it(pair, tmp_path):
    primary, ids = pair[0].primary, set()
    for payload in ("Grüße", b"\xff\x00 no text", "", "Grüße"):
        answer = medium.master_synchronous_write(payload, client=primary)
        assert answer == {"status": "success", "job_id": answer["job_id"]}
        ids.add(answer["job_id"])
        stored = payload.encode() if isinstance(payload, str) else payload
        for member in pair:
            assert Disk(tmp_path / member.name).load(answer["job_id"], sha256(stored)) == stored
        assert primary.read(answer["job_id"]) == stored
    assert len(ids) == 4  # without a request id, every call is a new request


def test_a_repeated_request_gets_the_same_answer_and_is_stored_once(pair):
    primary = pair[0].primary
    first = medium.master_synchronous_write("a text", client=primary, request_id="mine")
    assert medium.master_synchronous_write("a text", client=primary, request_id="mine") == first
    assert first["job_id"] == job_id_for("mine")
    with pytest.raises(Refused, match="another payload"):
        medium.master_synchronous_write("another text", client=primary, request_id="mine")


def test_the_listener_copies_what_is_new_and_then_acknowledges_it(place, tmp_path):
    client, disk = place.client(), Disk(tmp_path / "node-2")
    recorded = Epoch(1, "node-1", "seat-1", "node-2", "seat-2").to_bytes()
    stat = zk.wait(client.set_async(paths.EPOCH, recorded), zk.Deadline(20))
    backup = Backup(client, disk, Epoch.from_znode(recorded, stat.version), "node-2")
    zk.wait(client.create_async(paths.job("job-1"), b"a payload"), zk.Deadline(20))
    medium.backup_replication_listener(["job-1"], client=backup)
    found = eventually(lambda: zk.get(client, paths.backup_ack("job-1"), zk.Deadline(20)), SOON_S)
    ack = Ack.from_bytes(found[0])
    assert (ack.author, ack.epoch, ack.sha256) == ("node-2", 1, sha256(b"a payload"))
    assert disk.load("job-1", ack.sha256) == b"a payload"


# --- hard -----------------------------------------------------------------------------------------------


@pytest.fixture
def hosts(place, monkeypatch):
    """Return a client once five hosts serve their replicas. The timeout allows for a busy machine."""
    monkeypatch.setattr(by_hand, "Register", partial(Register, timeout_s=SOON_S))
    for index in range(1, hard.N + 1):
        place.started(ReplicaHost(place.client(), index, f"host-{index}"))
    client = place.client()

    def served():
        return len(zk.wait(client.get_children_async(paths.HOSTS), zk.Deadline(20)))

    eventually(lambda: served() == hard.N, what="five hosts serve")
    return client


def test_a_quorum_read_returns_the_last_write_to_its_object(hosts, place):
    with pytest.raises(TooFewReplicas, match="never created"):
        hard.quorum_read("histogram_matrix", client=hosts)
    assert zk.wait(hosts.exists_async(paths.object_root("histogram_matrix")), zk.Deadline(20)) is None
    one_for_each_replica = [place.client() for _ in range(hard.N)]
    for clients, value in ((hosts, b"\x00\xff"), (one_for_each_replica, b"newer")):
        assert hard.quorum_write(value, "histogram_matrix", client=clients) is True
        hard.quorum_write("another", "another", client=hosts)  # a text will do
        assert hard.quorum_read("histogram_matrix", client=hosts) == value


def test_quorum_calls_without_hosts_raise_instead_of_returning_false(place):
    client = place.client()
    with pytest.raises(TooFewReplicas):
        hard.quorum_write(b"a matrix", "histogram_matrix", client=client)
    with pytest.raises(Refused):
        hard.quorum_read("histogram_matrix", client=client)
