"""These tests call the lecture's functions in a test with the fixture, as a student does."""

import tempfile
from functools import partial

import eventlet
import pytest

import demo_easy_eventual as easy
import demo_hard_quorum as hard
import demo_medium_primary_backup as medium

ON_BOTH_KINDS_OF_SERVERS = pytest.mark.parametrize(
    "servers",
    [
        pytest.param("simulated", marks=pytest.mark.zookeeper(simulated=True, seeds=2)),
        pytest.param("chosen", marks=[pytest.mark.zookeeper(seeds=1), pytest.mark.slow]),
    ],
)
WITH_AND_WITHOUT_A_CLIENT = pytest.mark.parametrize("has_client", [False, True], ids=["nothing", "client"])
SIMULATED = pytest.mark.zookeeper(simulated=True, seeds=2, limit_s=1000)


@pytest.fixture(autouse=True)
def own_disks(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


def below_the_root(zookeeper):
    """Return a client of the test that has seen all earlier writes."""
    client = zookeeper.client()
    client.sync("/")
    return client


def copies(job_id):
    disks = map(medium.lecture_disk, ("primary", "backup"))
    return [file.read_bytes() for disk in disks for file in disk.glob(f"{job_id}*")]


@ON_BOTH_KINDS_OF_SERVERS
@WITH_AND_WITHOUT_A_CLIENT
def test_a_quorum_write_is_read_back_below_the_tests_root(has_client, servers, zookeeper):
    client = zookeeper.client() if has_client else None
    hard.quorum_write(b"x", "matrix", client=client)
    assert hard.quorum_read("matrix", client=client) == b"x"
    assert below_the_root(zookeeper).get_children("/lecture/objects") == ["matrix"]


@ON_BOTH_KINDS_OF_SERVERS
@WITH_AND_WITHOUT_A_CLIENT
def test_a_synchronous_write_is_acknowledged_below_the_tests_root(
    has_client, servers, zookeeper, monkeypatch
):
    monkeypatch.setattr(medium, "ACK_TIMEOUT_S", 30)
    job_id = medium.master_synchronous_write(b"x", client=zookeeper.client() if has_client else None)[
        "job_id"
    ]
    assert below_the_root(zookeeper).exists(f"/lecture/jobs/{job_id}/backup_ack")
    assert copies(job_id) == [b"x", b"x"]


@ON_BOTH_KINDS_OF_SERVERS
@WITH_AND_WITHOUT_A_CLIENT
def test_an_update_is_published_below_the_tests_root(has_client, servers, zookeeper):
    easy.master_push_update(client=zookeeper.client() if has_client else None)
    assert b"2048" in below_the_root(zookeeper).get("/config/mapreduce_params")[0]


@SIMULATED
@pytest.mark.parametrize(
    "call",
    [
        easy.master_push_update,
        partial(medium.master_synchronous_write, "x"),
        partial(hard.quorum_write, "x", "x"),
    ],
    ids=["easy", "medium", "hard"],
)
def test_a_call_meets_the_faults_of_its_client(call, zookeeper):
    client = zookeeper.client()
    zookeeper.cut(client)
    with pytest.raises((*hard.NO_REPLY, eventlet.Timeout)), eventlet.Timeout(100):
        call(client=client)


@SIMULATED
def test_a_crashed_function_leaves_the_tests_session_alone(zookeeper):
    hard.quorum_write("red", "x")
    writer = zookeeper.start(hard.quorum_write, "blue", "x")
    writer.crash(after_write="/lecture/objects")
    writer.wait()
    assert hard.quorum_read("x") in (b"red", b"blue")


@SIMULATED
@pytest.mark.parametrize(
    ("payload", "stored"),
    [("Grüße", "Grüße".encode()), (bytearray(b"a"), b"a"), (memoryview(b"a"), b"a"), ("", b"")],
)
def test_a_payload_is_text_or_bytes_like(payload, stored, zookeeper):
    hard.quorum_write(payload, "x")
    assert [hard.quorum_read("x"), *copies(medium.master_synchronous_write(payload)["job_id"])] == [
        stored
    ] * 3


@SIMULATED
@pytest.mark.parametrize(
    "call",
    [
        partial(hard.quorum_write, [1], "x"),
        partial(hard.quorum_write, "x", b"swapped"),
        partial(hard.quorum_write, "x", "a/b"),
        partial(hard.set_alive, [0, 1]),
        partial(medium.master_synchronous_write, 5),
    ],
)
def test_a_wrong_argument_creates_nothing(call, zookeeper):
    with pytest.raises((TypeError, ValueError)):
        call()
    assert below_the_root(zookeeper).get_children("/") == []


@SIMULATED
def test_an_object_that_was_never_written_cannot_be_read(zookeeper):
    with pytest.raises(hard.NeverWritten, match="call quorum_write first"):
        hard.quorum_read("x")


@SIMULATED
def test_an_object_whose_only_write_was_refused_cannot_be_read(zookeeper):
    hard.set_alive([1, 2])
    with pytest.raises(hard.NoQuorum):
        hard.quorum_write("red", "x")
    hard.set_alive([1, 2, 3])
    with pytest.raises(hard.NeverWritten):
        hard.quorum_read("x")


@SIMULATED
@pytest.mark.parametrize("alive", [[], [1, 2]])
def test_killed_replicas_stay_dead(alive, zookeeper):
    hard.quorum_write("red", "x")
    hard.set_alive(alive)
    eventlet.sleep(300)
    with pytest.raises(hard.NoQuorum, match="replica 3 is dead"):
        hard.quorum_read("x")


@SIMULATED
def test_the_live_replicas_may_come_from_a_generator(zookeeper):
    hard.set_alive(i for i in (1, 2))
    assert sorted(below_the_root(zookeeper).get_children("/lecture/nodes")) == ["worker-1", "worker-2"]


@SIMULATED
def test_an_edited_constant_chooses_the_chroot(zookeeper, monkeypatch):
    for script in (easy, medium, hard):
        monkeypatch.setattr(script, "ZK_HOSTS", f"{zookeeper.hosts}/{script.__name__}")
    easy.master_push_update()
    medium.master_synchronous_write("x")
    hard.quorum_write("x", "x")
    assert set(below_the_root(zookeeper).get_children("/")) == {
        each.__name__ for each in (easy, medium, hard)
    }


@SIMULATED
def test_a_larger_n_starts_only_the_new_replicas(zookeeper, monkeypatch):
    hard.set_alive([1])
    monkeypatch.setattr(hard, "N", 7)
    hard.quorum_write("red", "x")
    assert sorted(below_the_root(zookeeper).get_children("/lecture/nodes")) == [
        "worker-1",
        "worker-6",
        "worker-7",
    ]


@SIMULATED
def test_the_classes_and_the_functions_share_their_objects(zookeeper):
    hard.quorum_write("red", "x")
    with hard.connect(hard.LECTURE_ROOT) as zk:
        assert hard.QuorumClient(zk).quorum_read("x") == hard.quorum_read("x", client=zk) == b"red"


@pytest.mark.zookeeper(simulated=True, seeds=5)
def test_concurrent_quorum_calls_on_an_empty_zookeeper_are_linearizable(zookeeper):
    history = zookeeper.history()

    def write_and_read(name):
        for value in (f"{name}-1", f"{name}-2"):
            history.write(name, value, partial(hard.quorum_write, value, "x"))
            history.read(name, lambda: hard.quorum_read("x").decode())

    zookeeper.run(*(partial(write_and_read, name) for name in "abc"))
    history.check("linearizable")


@SIMULATED
def test_each_of_several_synchronous_writes_is_replicated_once(zookeeper, capsys):
    answers = zookeeper.run(*[partial(medium.master_synchronous_write, "x")] * 4)
    assert [copies(answer["job_id"]) for answer in answers] == [[b"x", b"x"]] * 4
    assert capsys.readouterr().out.count("sends the ACK") == 4


@SIMULATED
@pytest.mark.parametrize("send_ack", [medium.Backup.send_ack, lambda *_: None], ids=["late ACK", "no ACK"])
def test_an_aborted_write_raises_and_is_on_neither_disk(send_ack, zookeeper, monkeypatch):
    monkeypatch.setattr(medium.Backup, "send_ack", send_ack)
    monkeypatch.setattr(medium, "ACK_TIMEOUT_S", 0.05 if send_ack.__name__ == "send_ack" else 1)
    with pytest.raises(medium.WriteAborted) as abort:
        medium.master_synchronous_write("x")
    assert copies(abort.value.args[0]["job_id"]) == []


@SIMULATED
def test_the_listener_serves_a_primary_of_the_caller(zookeeper, tmp_path):
    zk = zookeeper.client()
    zk.ensure_path("/lecture/jobs")
    zk.ChildrenWatch("/lecture/jobs", medium.backup_replication_listener)
    with medium.connect(medium.LECTURE_ROOT) as session:
        assert medium.Primary(session, tmp_path).master_synchronous_write(b"x")["status"] == "success"


@SIMULATED
def test_the_listener_names_the_znode_to_watch_if_a_job_is_not_there(zookeeper):
    with pytest.raises(LookupError, match="/lecture/jobs"):
        medium.backup_replication_listener(["elsewhere"])


def test_the_watch_replaces_the_configuration_unless_the_data_is_invalid(monkeypatch):
    monkeypatch.setattr(easy, "global_app_config", imported := {"old": 1})
    for data in (b'{"chunk_size": 512}', b"print(1)", b"", None):
        easy.watch_global_config(data, None, None)
        assert imported == {"chunk_size": 512}
