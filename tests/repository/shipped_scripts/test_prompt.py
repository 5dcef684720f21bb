"""These tests make the manual's experiments, and the usual mistakes, with the lecture's functions."""

import io
import re
import tempfile
from functools import partial

import eventlet
import pytest
from kazoo.exceptions import NoAuthError
from kazoo.security import READ_ACL_UNSAFE

import demo_easy_eventual as easy
import demo_hard_quorum as hard
import demo_medium_primary_backup as medium
from tests.commands import ROOT

pytestmark = pytest.mark.zookeeper(seeds=1, simulated=True, limit_s=1000)

ALL = [1, 2, 3, 4, 5]


@pytest.fixture(autouse=True)
def own_disks(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


@pytest.fixture
def zk(zookeeper):
    return zookeeper.client()


def examples(page, heading):
    """Return the Python examples in one section of a page."""
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    return re.findall(r"```python\n(.*?)```", text.partition(f"# {heading}\n")[2].partition("\n##")[0], re.S)


def experiment(heading):
    return examples("guides/scripts-and-tours.md", heading)


def tree(zk, path="/"):
    zk.sync("/")
    below = {name: tree(zk, f"{path.rstrip('/')}/{name}") for name in zk.get_children(path)}
    return zk.get(path)[1].mzxid, below


def set_sizes(monkeypatch, *sizes):
    for name, size in zip("NWR", sizes, strict=True):
        monkeypatch.setattr(hard, name, size)


def test_the_guide_shows_both_versions_of_each_replica(zookeeper, capsys):
    exec(*experiment("Look at the replicas"), {})

    assert re.sub(r"(#\d) \w+", r"\1", capsys.readouterr().out).splitlines() == [
        "replica 1:  green, writer's version #2, znode's version v1",
        "replica 2:  green, writer's version #2, znode's version v1",
        "replica 3:  green, writer's version #2, znode's version v2",
        "replica 4: (red, writer's version #1, znode's version v1)",
        "replica 5: (red, writer's version #1, znode's version v1)",
    ]


def test_showing_the_replicas_changes_nothing(zk):
    hard.quorum_write("red", "x", dying=[1, 2])
    hard.set_alive(ALL)
    before = tree(zk)

    hard.show_replicas("x")

    assert tree(zk) == before


def test_showing_a_missing_object_creates_nothing(zk):
    with pytest.raises(hard.NeverWritten, match="/lecture"):
        hard.show_replicas("x")

    assert tree(zk)[1] == {}


def test_the_guides_write_that_loses_three_replicas_is_in_doubt(zookeeper):
    with pytest.raises(hard.OutcomeUnknown):
        exec(*experiment("Kill replicas during a write"), dict(vars(hard)))

    values = []
    for alive in ([1, 2, 3], [3, 4, 5]):
        hard.set_alive(alive)
        values.append(hard.quorum_read("colour"))
    assert values == [b"blue", b"pink"]


def test_the_tutorials_replicas_stay_dead(zookeeper, capsys):
    with pytest.raises(hard.OutcomeUnknown):
        exec(*examples("tutorial.md", "1. Run the script"), {})

    hard.show_replicas("colour")
    assert re.findall(r": (.\w+),", capsys.readouterr().out) == ["(empty", "(empty", "(red", " blue", " blue"]


@pytest.mark.parametrize("dying", [[0], [6], "12"])
def test_a_wrong_list_of_dying_replicas_creates_nothing(zk, dying):
    with pytest.raises(ValueError, match="from 1 to 5"):
        hard.quorum_write("red", "x", dying=dying)

    assert tree(zk)[1] == {}


@pytest.mark.parametrize("sizes", [(5, 4, 2), (5, 3, 4), (3, 2, 2), (7, 4, 4)])
@pytest.mark.parametrize("call", [hard.quorum_read, lambda name: hard.quorum_write("blue", name)])
def test_an_object_with_other_sizes_is_refused(zookeeper, monkeypatch, sizes, call):
    hard.quorum_write("red", "x")
    set_sizes(monkeypatch, *sizes)

    with pytest.raises(ValueError, match=r"5, 3, 3.*new object_id"):
        call("x")


@pytest.mark.parametrize(("is_written", "sizes"), [(True, (5, 4, 2)), (False, (3, 2, 2))])
def test_an_object_without_recorded_sizes_is_refused_once_they_are_known(zk, monkeypatch, is_written, sizes):
    hard.quorum_write("red", "x")
    zk.set("/lecture/objects/x", b"")
    if is_written:
        hard.quorum_write("blue", "x")
    set_sizes(monkeypatch, *sizes)

    with pytest.raises(ValueError, match="new object_id"):
        hard.quorum_read("x")


def test_deleted_replicas_are_not_taken_for_other_sizes(zk):
    hard.quorum_write("red", "x")
    for i in (1, 2, 3):
        zk.delete(f"/lecture/objects/x/replica_{i}")

    with pytest.raises(hard.NoQuorum, match="lacks a znode"):
        hard.quorum_read("x")


def test_a_refused_first_write_does_not_fix_the_sizes(zookeeper, monkeypatch):
    hard.set_alive([1, 2])
    with pytest.raises(hard.NoQuorum):
        hard.quorum_write("red", "x")
    set_sizes(monkeypatch, 5, 2, 2)

    hard.quorum_write("blue", "x")

    assert hard.quorum_read("x") == b"blue"


@pytest.mark.parametrize("name", ["user:1", "my object", "Größe"])
def test_an_object_may_have_any_name_of_a_znode(zookeeper, name):
    hard.quorum_write("red", name)

    assert hard.quorum_read(name) == b"red"


def test_impossible_sizes_are_refused_with_the_reason(zookeeper, monkeypatch):
    set_sizes(monkeypatch, 5, 6, 3)

    with pytest.raises(ValueError, match="between 1 and N"):
        hard.quorum_write("red", "x")


def test_a_weak_read_that_misses_the_only_write_says_why(zookeeper, monkeypatch):
    set_sizes(monkeypatch, 5, 2, 2)
    hard.set_alive([1, 2])
    hard.quorum_write("red", "x")
    hard.set_alive([4, 5])

    with pytest.raises(hard.NeverWritten, match=r"R \+ W <= N"):
        hard.quorum_read("x")


def test_a_refusal_says_how_to_revive_the_replicas(zookeeper):
    hard.quorum_write("red", "x")
    hard.set_alive([1, 2])

    with pytest.raises(hard.NoQuorum, match=r"set_alive.*/lecture/nodes"):
        hard.quorum_read("x")


@pytest.mark.parametrize(
    "write", [medium.master_synchronous_write, partial(hard.quorum_write, object_id="x")]
)
def test_the_error_for_a_buffer_names_getvalue(zookeeper, write):
    with pytest.raises(TypeError, match=r"getvalue\(\)"):
        write(io.BytesIO())


def test_an_edit_keeps_its_state_between_calls(zookeeper, monkeypatch):
    def count_writes(self, *_):
        self.writes = getattr(self, "writes", 0) + 1
        return self.writes

    monkeypatch.setattr(hard.QuorumClient, "quorum_write", count_writes)

    assert [hard.quorum_write("red", "x", dying=dying) for dying in ([], [1], [])] == [1, 2, 3]


def test_the_write_of_another_thread_kills_no_replica(zookeeper, monkeypatch):
    hard.quorum_write("red", "x")
    read_copies = hard.QuorumClient.read_copies

    def read_slowly(self, object_id, needed):
        eventlet.sleep(5 if object_id == "slow" else 0)
        return read_copies(self, object_id, needed)

    monkeypatch.setattr(hard.QuorumClient, "read_copies", read_slowly)
    unlucky = eventlet.spawn(pytest.raises, hard.OutcomeUnknown, hard.quorum_write, "a", "slow", dying=ALL)
    eventlet.sleep(1)

    assert hard.quorum_write("blue", "x")
    unlucky.wait()


CALLS = {
    "easy": easy.master_push_update,
    "medium": partial(medium.master_synchronous_write, "order"),
    "hard": partial(hard.quorum_write, "red", "x"),
}
each_call = pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)


@each_call
def test_calls_share_one_session(zookeeper, call):
    zookeeper.run(call, call, call)
    call()

    assert [client.connected for client in zookeeper.clients] == [True]


@pytest.mark.parametrize(
    "call",
    [CALLS["easy"], CALLS["hard"], partial(hard.quorum_read, "x"), partial(hard.show_replicas, "x")],
    ids=["master_push_update", "quorum_write", "quorum_read", "show_replicas"],
)
def test_new_calls_send_nothing_more_to_a_silent_server(zookeeper, monkeypatch, call):
    """kazoo takes each request for a heartbeat, and stalls if too many are waiting."""
    hard.quorum_write("red", "x")
    call()
    requests = []
    for session in zookeeper.clients:
        monkeypatch.setattr(session, "_call", lambda request, _: requests.append(request))

    for _ in range(20):
        eventlet.spawn(call)
        eventlet.sleep(0.1)

    assert 1 <= len(requests) <= 2


@each_call
def test_all_callers_end_in_a_long_outage(zookeeper, call):
    def fail():
        with pytest.raises(easy.NO_REPLY):
            call()

    call()
    zookeeper.cut(*zookeeper.clients)

    with eventlet.Timeout(easy.STEP_TIMEOUT_S + 30):
        zookeeper.run(*[fail] * 20)


@pytest.mark.parametrize("script", [easy, medium, hard])
def test_a_session_that_may_not_create_its_root_is_stopped(zookeeper, zk, script):
    zk.create("/locked", acl=READ_ACL_UNSAFE)

    with pytest.raises(NoAuthError), script.connect("/locked/mine"):
        pass

    assert [client.connected for client in zookeeper.clients] == [True, False]


def test_the_methods_take_text_as_the_functions_do(zk, tmp_path):
    quorum = hard.QuorumClient(zk)
    quorum.create_object("x")
    hard.set_alive(ALL, client=quorum)

    quorum.quorum_write("grün", "x")
    job_id = medium.Primary(zk, tmp_path).master_synchronous_write("grün")["job_id"]

    assert quorum.quorum_read("x") == zk.get(f"/jobs/{job_id}")[0] == "grün".encode()


@each_call
def test_a_call_with_a_client_opens_no_session_and_keeps_the_chroot(zookeeper, zk, call):
    before = zk.chroot

    call(client=zk)

    assert (zookeeper.clients, zk.chroot) == ([zk], before)


@each_call
def test_a_call_without_a_server_ends_and_the_next_one_has_a_new_session(zookeeper, call):
    call()
    zookeeper.cut(*zookeeper.clients)

    with eventlet.Timeout(easy.STEP_TIMEOUT_S + 30), pytest.raises(easy.NO_REPLY):
        call()
    eventlet.sleep(easy.STEP_TIMEOUT_S)
    call()

    assert [client.connected for client in zookeeper.clients] == [False, True]


@each_call
def test_a_call_outlasts_an_outage_in_which_the_session_expires(zookeeper, call):
    call()
    (session,) = zookeeper.clients
    before = session.client_id
    zookeeper.cut(session)
    eventlet.sleep(30)
    eventlet.spawn_after(1, zookeeper.heal, session)

    call()

    assert session.client_id != before


@each_call
def test_a_call_works_after_its_znodes_were_deleted(zk, call):
    call()
    (root,) = tree(zk)[1]
    zk.delete(root, recursive=True)

    call()

    assert list(tree(zk)[1]) == [root]


@pytest.mark.parametrize(("script", "call"), [(medium, CALLS["medium"]), (hard, CALLS["hard"])])
def test_a_call_creates_the_parents_of_its_root(zk, monkeypatch, script, call):
    monkeypatch.setattr(script, "LECTURE_ROOT", "/students/mine")

    call()

    assert list(tree(zk, "/students")[1]) == ["mine"]


def test_a_login_that_is_set_later_protects_new_objects(zk, monkeypatch):
    zk.ensure_path("/lecture/objects")
    hard.quorum_write("red", "x")
    monkeypatch.setenv("ZK_AUTH", "course:secret")

    hard.quorum_write("red", "secret")

    with pytest.raises(NoAuthError):
        tree(zk, "/lecture/objects/secret")


def test_a_write_succeeds_in_a_watch_of_its_own_client(zk):
    answers = eventlet.Queue()
    zk.exists("/signal", watch=lambda _: answers.put(medium.master_synchronous_write("order", client=zk)))

    zk.create("/signal")

    assert answers.get(timeout=30)["status"] == "success"


def test_the_guides_worker_converges(zookeeper):
    worker, update = experiment("Let a worker converge")
    exec(worker, first_prompt := {})

    exec(update, {})
    eventlet.sleep(1)

    assert first_prompt["global_app_config"] == {"chunk_size": 512}


def test_the_primary_prints_the_path_that_a_watch_needs(zookeeper, capsys):
    with pytest.raises(medium.WriteAborted):
        medium.master_synchronous_write("order", backup=False)

    assert "puts it in /lecture/jobs/" in capsys.readouterr().out


def test_a_calls_own_backup_ends_with_that_call(zookeeper, capsys):
    medium.master_synchronous_write("order")
    capsys.readouterr()

    with pytest.raises(medium.WriteAborted):
        medium.master_synchronous_write("order", backup=False)

    assert "[Backup]" not in capsys.readouterr().out


@pytest.mark.zookeeper(seeds=10)
@pytest.mark.parametrize("ack_timeout_s", [0.05, 0.1, 5])
def test_three_backups_share_a_disk(zookeeper, zk, monkeypatch, ack_timeout_s):
    monkeypatch.setattr(medium, "ACK_TIMEOUT_S", ack_timeout_s)
    monkeypatch.setattr("os.fsync", lambda _: eventlet.sleep(0.01))
    for _ in range(2):
        medium.Backup(medium.LectureView(zookeeper.client()), medium.lecture_disk("backup"))

    try:
        copies = [medium.master_synchronous_write("order")["job_id"]] * 2
    except medium.WriteAborted:
        copies = []
    eventlet.sleep(5)

    assert [file.name for file in medium.lecture_disk("").glob("*/*")] == copies


def add_job(zk, job_id, *znodes, outcome=None, payload=b"order"):
    zk.create(f"/lecture/jobs/{job_id}", payload, makepath=True)
    for name in znodes:
        zk.create(f"/lecture/jobs/{job_id}/{name}")
    if outcome:
        zk.create(f"/lecture/jobs/{job_id}/outcome", outcome)


def notify(zk):
    """Call the listener as a ChildrenWatch does, and return the files on the backup's disk."""
    medium.backup_replication_listener(zk.get_children("/lecture/jobs"))
    zk.sync("/")
    return {file.name: file.read_bytes() for file in medium.lecture_disk("backup").glob("*")}


def test_the_guides_backup_serves_a_write_until_it_quits(zookeeper):
    backup, write = experiment("Kill the backup")
    exec(backup, first_prompt := {})
    exec(write, {})

    first_prompt["zk"].stop()

    with pytest.raises(medium.WriteAborted):
        exec(write, {})


def test_a_write_says_once_that_it_has_its_own_backup(zookeeper, capsys):
    medium.master_synchronous_write("order")

    assert capsys.readouterr().out.count("a backup of its own") == 1


@pytest.mark.parametrize("removed", ["/lecture", "/lecture/jobs/job_1"])
def test_the_listener_serves_a_job_whose_name_was_used_before(zk, removed):
    add_job(zk, "job_1", payload=b"old")
    notify(zk)
    zk.create("/lecture/jobs/job_1/outcome", b"success")
    notify(zk)
    zk.delete(removed, recursive=True)
    add_job(zk, "job_1", payload=b"new")

    assert notify(zk) == {"job_1": b"new"}
    assert zk.exists("/lecture/jobs/job_1/backup_ack")


@pytest.mark.parametrize(
    ("file", "znodes"), [("a.draft", []), ("a.0123abcd.draft", []), ("a", []), ("a", ["backup_ack"])]
)
def test_a_restarted_listener_deletes_the_copy_of_an_aborted_job(zk, file, znodes):
    add_job(zk, "a", *znodes, outcome=b"aborted")
    medium.write_durably(medium.lecture_disk("backup") / file, b"order")

    assert notify(zk) == {}


def test_the_listener_deletes_a_copy_after_the_abort(zk):
    add_job(zk, "a")
    before = notify(zk)
    zk.create("/lecture/jobs/a/outcome", b"aborted")
    eventlet.sleep(1)

    assert (before, notify(zk)) == ({"a": b"order"}, {})


def test_the_listener_does_not_replicate_an_aborted_job(zk, capsys):
    add_job(zk, "a", outcome=b"aborted")

    notify(zk)

    assert capsys.readouterr().out == ""


def test_the_listener_waits_for_no_outcome(zk):
    add_job(zk, "a")

    with eventlet.Timeout(1.5):  # in simulated time
        assert notify(zk) == {"a": b"order"}


def test_the_listener_asks_only_once_about_a_job_with_an_outcome(zk, monkeypatch):
    add_job(zk, "a", outcome=b"success")
    notify(zk)
    add_job(zk, "b")
    asked, get_children = [], medium.LectureView.get_children

    def note_and_ask(view, path, **options):
        asked.append(path)
        return get_children(view, path, **options)

    monkeypatch.setattr(medium.LectureView, "get_children", note_and_ask)

    notify(zk)

    assert asked == ["/jobs", "/jobs/b"]
