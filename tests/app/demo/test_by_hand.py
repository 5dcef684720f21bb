"""These tests call the course notes' functions as the notes do: with a plain kazoo client and no znodes."""

import sys
import tempfile
import textwrap
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler
from kazoo.security import ACL, OPEN_ACL_UNSAFE, Id, Permissions

import demo_easy_eventual as easy
import demo_hard_quorum as hard
import demo_medium_primary_backup as medium
from app.cluster.role_changes import Member
from app.consistency.engine.disk import Disk, sha256
from app.consistency.engine.replicas import ReplicaHost
from app.consistency.eventual import INITIAL
from app.demo import by_hand
from app.demo.run_root import remove_tree
from app.errors import Refused, TooFewReplicas
from app.zookeeper import client as zk
from app.zookeeper.lock import acquire_for_session
from tests.commands import python, surroundings
from tests.conftest import Place, eventually, visit, znodes_below

# What a student types at a Python prompt. It runs in a separate process.
PROMPT = """
    from demo_easy_eventual import *
    from demo_medium_primary_backup import *
    from demo_hard_quorum import *
    print(master_push_update().value)
    print(master_synchronous_write("a payload")["status"])
    backup_replication_listener([])
    print(quorum_write(b"x", "obj"), quorum_read("obj"))
"""


@pytest.fixture
def plain_client(ensemble, monkeypatch, tmp_path):
    """Yield a kazoo client with the default threading handler, in an empty chroot."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(easy, "global_app_config", dict(INITIAL))
    place = Place(ensemble.hosts)
    with visit(ensemble.hosts) as root:
        zk.ensure(root, (place.chroot,), zk.Deadline(20))
    client = KazooClient(ensemble.hosts + place.chroot)
    client.start()
    yield client
    client.stop()
    client.close()
    with visit(ensemble.hosts) as root:
        remove_tree(root, place.chroot, zk.Deadline(20))


def test_a_quorum_write_is_read_back_and_calls_leave_only_their_data(plain_client, ensemble):
    with pytest.raises(TooFewReplicas, match="never created"):
        hard.quorum_read("obj", client=plain_client)
    assert hard.quorum_write(b"x", "obj", client=plain_client) is True
    assert hard.quorum_read("obj", client=plain_client) == b"x"
    plain_client.sync("/")  # the hosts wrote through other sessions
    assert sorted(plain_client.get_children("/objects/obj")) == [f"replica_{i}" for i in range(1, 6)]
    assert plain_client.get_children("/hosts") == [], "the hosts end with the call"
    before = znodes_below(ensemble.hosts, plain_client.chroot)
    hard.quorum_read("obj", client=plain_client)
    easy.master_push_update(client=plain_client)
    new = znodes_below(ensemble.hosts, plain_client.chroot) - before
    assert new == {f"{plain_client.chroot}/config", f"{plain_client.chroot}/config/mapreduce_params"}


def test_a_call_starts_no_hosts_if_a_replica_already_has_one(plain_client):
    with by_hand.session(plain_client) as own:
        host = ReplicaHost(own, 1, "host-1")
        host.start()
        eventually(lambda: plain_client.exists("/hosts/1"))
        with pytest.raises(TooFewReplicas):
            hard.quorum_write(b"x", "obj", client=plain_client)
        host.stop()


def test_a_synchronous_write_persists_on_two_disks(plain_client):
    for payload in ("a payload", b"\xff"):
        answer = medium.master_synchronous_write(payload, client=plain_client)
        plain_client.sync("/")  # the primary and the backup wrote through other sessions
        stored = payload.encode() if isinstance(payload, str) else payload
        assert answer["status"] == "success"
        assert plain_client.exists(f"/jobs/{answer['job_id']}/backup_ack")
        for name in ("node-1", "node-2"):
            assert by_hand.disk(name).load(answer["job_id"], sha256(stored)) == stored
    assert plain_client.get_children("/election") == [], "the pair ends with the call"


def test_synchronous_writes_with_a_client_of_this_project_leave_no_seats(plain_client):
    with by_hand.session(plain_client) as own:
        for client in (own, own, plain_client):
            assert medium.master_synchronous_write("a payload", client=client)["status"] == "success"
        plain_client.sync("/")
        assert plain_client.get_children("/election") == []


def test_the_refusal_names_the_first_candidate_as_the_master(plain_client, monkeypatch):
    seats = ["worker-1~a~0000000009", "worker-3~a~0000000002", "worker-4~a~0000000005"]
    monkeypatch.setattr(by_hand, "_child_names", lambda client, path: seats)  # ZooKeeper keeps no order
    with pytest.raises(Refused, match="master worker-3 "):
        medium.master_synchronous_write("a payload", client=plain_client)


def test_a_synchronous_write_is_refused_while_another_primary_is_active(plain_client, tmp_path):
    with by_hand.session(plain_client) as own:
        member = Member(own, "worker-1", Disk(tmp_path / "worker-1"))
        member.start()
        eventually(lambda: member.primary is not None)
        with pytest.raises(Refused, match="worker-1"):
            medium.master_synchronous_write("a payload", client=plain_client)
        medium.backup_replication_listener(["job-1"], client=plain_client)  # the pair has a backup of its own
        plain_client.sync("/")
        assert len(plain_client.get_children("/election")) == 1
        member.stop()


def test_the_listener_acknowledges_from_kazoos_own_watch(plain_client):
    def listen(children):
        medium.backup_replication_listener(children, client=plain_client)

    plain_client.ensure_path("/jobs")
    plain_client.ChildrenWatch("/jobs", listen)
    plain_client.create("/jobs/job-1", b"as the notes' master does")
    eventually(lambda: plain_client.exists("/jobs/job-1/backup_ack"), what="there is an ACK")
    assert by_hand.disk("backup").load("job-1", sha256(b"as the notes' master does"))


def test_a_pushed_update_reaches_the_watch_and_invalid_data_is_ignored(plain_client, caplog):
    plain_client.DataWatch("/config/mapreduce_params", easy.watch_global_config)
    assert easy.global_app_config == INITIAL
    assert easy.master_push_update(client=plain_client).value == {"chunk_size": 2048}
    eventually(lambda: easy.global_app_config == {"chunk_size": 2048})
    plain_client.set("/config/mapreduce_params", easy.MALICIOUS_CODE)
    eventually(lambda: "the last good configuration is kept" in caplog.text)
    assert easy.global_app_config == {"chunk_size": 2048}


@pytest.mark.slow
def test_quorum_calls_from_several_threads_all_succeed(plain_client):
    def write_and_read(number):
        hard.quorum_write(f"value {number}", f"object-{number}", client=plain_client)
        return hard.quorum_read(f"object-{number}", client=plain_client)

    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(write_and_read, range(6))) == [b"value %d" % number for number in range(6)]


@pytest.mark.slow
def test_synchronous_writes_from_several_threads_all_succeed(plain_client):
    with ThreadPoolExecutor(3) as pool:
        results = list(
            pool.map(lambda text: medium.master_synchronous_write(text, client=plain_client), "abc")
        )
    assert [result["status"] for result in results] == ["success"] * 3


@pytest.mark.slow
def test_a_call_from_a_thread_leaves_the_thread_pool_to_the_main_thread(plain_client, ensemble):
    program = f"""
        from concurrent.futures import ThreadPoolExecutor
        from demo_medium_primary_backup import master_synchronous_write
        from eventlet import Timeout, tpool
        from kazoo.client import KazooClient
        client = KazooClient("{ensemble.hosts}{plain_client.chroot}")
        with ThreadPoolExecutor(1) as pool:
            pool.submit(master_synchronous_write, "a", client=client).result()
        with Timeout(60):
            print(tpool.execute(abs, -7))
    """
    process = python("-c", textwrap.dedent(program), env=surroundings() | {"TMPDIR": tempfile.gettempdir()})
    assert process.stdout == "7\n", process.stderr


def test_a_call_is_refused_when_the_lock_holder_is_stuck(plain_client):
    with by_hand.session(plain_client) as holder, by_hand.session(plain_client) as waiter:
        acquire_for_session(holder, "example", 20)
        with pytest.raises(Refused):
            acquire_for_session(waiter, "example", 0.2)


def test_a_list_of_callers_clients_gets_hosts(plain_client):
    hard.quorum_write(b"x", "obj", client=[plain_client] * 5)
    assert hard.quorum_read("obj", client=[plain_client] * 5) == b"x"


def test_a_client_on_kazoos_eventlet_handler_gets_hosts(plain_client, ensemble):
    green = KazooClient(ensemble.hosts + plain_client.chroot, handler=SequentialEventletHandler())
    assert hard.quorum_write(b"x", "obj", client=green)


def test_a_missing_chroot_of_two_levels_is_created(plain_client, ensemble):
    hard.quorum_write(b"x", "obj", client=KazooClient(f"{ensemble.hosts}{plain_client.chroot}/course/group"))
    plain_client.sync("/")
    assert plain_client.exists("/course/group/objects/obj")


@pytest.mark.parametrize("chroot", ["/course/group", "/course/group/"])
def test_a_chroot_in_zk_hosts_is_used_and_created(chroot, plain_client, ensemble, monkeypatch):
    monkeypatch.setenv("ZK_HOSTS", ensemble.hosts + plain_client.chroot + chroot)
    hard.quorum_write(b"x", "obj")
    plain_client.sync("/")
    assert plain_client.exists("/course/group/objects/obj")


def test_new_znodes_get_the_clients_access_list_and_existing_ones_keep_theirs(plain_client, ensemble):
    # Everybody may read and delete, so that the fixture can clean up. Only the login may write.
    acl = [
        ACL(Permissions.ALL, Id("auth", "")),
        ACL(Permissions.READ | Permissions.DELETE, Id("world", "anyone")),
    ]
    client = KazooClient(
        ensemble.hosts + plain_client.chroot, auth_data=[("digest", "student_a:x")], default_acl=acl
    )
    hard.quorum_write(b"x", "obj", client=client)
    plain_client.sync("/")
    for path in ("/epoch", "/hosts", "/objects/obj", "/objects/obj/replica_1"):
        writers = {
            entry.id.scheme for entry in plain_client.get_acls(path)[0] if entry.perms & Permissions.WRITE
        }
        assert writers == {"digest"}, path
    assert plain_client.get_acls("/")[0] == OPEN_ACL_UNSAFE


@pytest.mark.parametrize("payload", [[2, 7], 5, None])
def test_a_payload_of_the_wrong_type_creates_nothing(plain_client, payload):
    with pytest.raises(TypeError):
        hard.quorum_write(payload, "obj", client=plain_client)
    with pytest.raises(TypeError):
        medium.master_synchronous_write(payload, client=plain_client)
    plain_client.sync("/")
    assert plain_client.get_children("/") == []


@pytest.mark.slow
def test_forked_processes_can_read_after_their_parent_has_written():
    program = """
        import multiprocessing
        from demo_hard_quorum import quorum_read, quorum_write
        quorum_write(b"kept", "obj")
        with multiprocessing.get_context("fork").Pool(3) as pool:
            print(pool.map_async(quorum_read, ["obj"] * 6).get(90))
    """
    process = python(
        "-m", "lab", "run", "--servers", "1", "--", sys.executable, "-c", textwrap.dedent(program)
    )
    assert process.stdout.splitlines() == [str([b"kept"] * 6)], process.stderr


@pytest.mark.slow
def test_at_a_prompt_no_client_is_needed_and_the_process_ends():
    prompt = (sys.executable, "-c", textwrap.dedent(PROMPT))
    with tempfile.TemporaryDirectory(prefix="hand-") as short:  # a socket's path has at most 100 letters
        environ = surroundings() | {"TMPDIR": short}
        process = python("-m", "lab", "run", "--servers", "1", "--", *prompt, env=environ)
    assert process.stdout.splitlines() == ["{'chunk_size': 2048}", "success", "True b'x'"], process.stderr
    assert process.returncode == 0
