"""These tests check that the simulated ensemble gives the same results as real ZooKeeper servers.

Sessions take turns and sync after each step, so each result is deterministic. The simulation's faults
(lag, loss and reordering) are not tested here.
"""

import itertools
import json
import os
import subprocess
import sys

import pytest
from hypothesis import HealthCheck, given, settings, strategies as st

from app.zookeeper import client as zk
from tests.conftest import ROOT, STEADY_SESSION_S
from tests.lab.simulated.programs import Run

pytestmark = [pytest.mark.servers("real"), pytest.mark.slow]

PROGRAMS, MOST_STEPS, SESSIONS = 30, 25, 3

# --- the programs ---------------------------------------------------------------------------------------

_PATHS = ("/a", "/a/b", "/a/b/c", "/d", "/a/s-0000000000", "/a/s-0000000001", "/d/s-0000000001")
_NEW = (*_PATHS, "/a/s-", "/d/s-", "/a/b/s-", "/a/new\nline", "/\N{GRINNING FACE}", "/d/größe")
_paths, _new = st.sampled_from(_PATHS), st.sampled_from(_NEW)
_versions = st.sampled_from((-1, -1, 0, 1, 2))
_text = st.sampled_from(("", "x", "yy"))
_data = st.one_of(_text, st.none())  # kazoo accepts None only outside a transaction
_flags = {"ephemeral": st.booleans(), "sequence": st.booleans()}

_parts = st.one_of(
    st.builds(dict, do=st.just("create"), path=_new, data=_text, **_flags),
    st.builds(dict, do=st.just("delete"), path=_paths, version=_versions),
    st.builds(dict, do=st.just("set_data"), path=_paths, data=_text, version=_versions),
    st.builds(dict, do=st.just("check"), path=_paths, version=_versions),
)
_by = st.integers(0, SESSIONS - 1)
_creates = st.builds(
    dict, by=_by, do=st.just("create"), path=_new, data=_data, **_flags, makepath=st.booleans(),
    include_data=st.booleans(),
)  # fmt: skip
_reads = st.one_of(
    st.builds(dict, by=_by, do=st.sampled_from(("get", "exists")), path=_paths, watch=st.booleans()),
    st.builds(
        dict, by=_by, do=st.just("get_children"), path=st.sampled_from(("/", *_PATHS)), watch=st.booleans(),
        include_data=st.booleans(),
    ),
)  # fmt: skip
_steps = st.one_of(
    _creates,
    _creates,
    st.builds(dict, by=_by, do=st.just("delete"), path=_paths, version=_versions),
    st.builds(dict, by=_by, do=st.just("set"), path=_paths, data=_data, version=_versions),
    _reads,
    _reads,
    st.builds(dict, by=_by, do=st.just("ensure_path"), path=_paths),
    st.builds(dict, by=_by, do=st.just("transaction"), parts=st.lists(_parts, min_size=1, max_size=4)),
    st.builds(dict, by=_by, do=st.just("close")),
)

# The owner can always read and delete, so that the test can remove its znodes. exists() is left out of these
# programs, because only newer servers check the access list for it.
_OWNER = ["owner", 31]
_users = st.sampled_from(("ada", "bob"))
_entries = st.tuples(
    st.sampled_from(("anyone", "auth", "ada", "bob")), st.sampled_from((1, 2, 4, 8, 16, 15, 31))
)
_access = (
    st.lists(_entries, max_size=2)
    # Real servers answer two equal entries of the scheme auth with a MarshallingError.
    .filter(lambda entries: not any(entries.count(entry) > 1 for entry in entries if entry[0] == "auth"))
    .map(lambda entries: [_OWNER, *entries])
)
_few = st.sampled_from(("/a", "/a/b", "/d"))
_protected_steps = st.one_of(
    st.builds(dict, by=_by, do=st.just("login"), user=_users),
    st.builds(dict, by=_by, do=st.just("create"), path=_few, acl=_access, ephemeral=st.booleans()),
    st.builds(dict, by=_by, do=st.just("set_acls"), path=_few, acls=_access, version=_versions),
    st.builds(dict, by=_by, do=st.sampled_from(("get", "get_children")), path=_few, watch=st.booleans()),
    st.builds(dict, by=_by, do=st.sampled_from(("get_acls", "delete")), path=_few),
    st.builds(dict, by=_by, do=st.just("set"), path=_few, data=_data, version=_versions),
    st.builds(dict, by=_by, do=st.just("transaction"), parts=st.lists(_parts, min_size=1, max_size=2)),
    st.builds(dict, by=_by, do=st.just("close")),
)


@pytest.fixture(scope="module")
def simulated():
    """Yield a function that runs a program on simulated servers, in a subprocess with virtual time."""
    command = [sys.executable, "-W", "ignore", "-m", "tests.lab.simulated.programs"]
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    with subprocess.Popen(
        command, cwd=ROOT, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:

        def play(program):
            print(json.dumps(program), file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        yield play
        process.stdin.close()


@pytest.fixture
def run_on_both(ensemble, place, simulated):
    """Return a function that runs a program on both ensembles, asserts equal results and returns them."""
    owner, roots = place.client(), itertools.count(1)
    owner.add_auth("digest", "owner:made-up")

    def play(*program):
        root = f"/program-{next(roots)}"
        owner.create(root)

        def connect():
            client = zk.connect(
                ensemble.hosts, chroot=place.chroot + root, session_timeout_s=STEADY_SESSION_S, deadline_s=30
            )
            zk.wait(client.sync_async("/"), zk.Deadline(30))  # its server may lag behind the steps before
            return client

        try:
            real = Run(connect).play(program)
        finally:
            owner.sync(root)
            owner.delete(root, recursive=True)
        for step, real_result, simulated_result in zip(program, real, simulated(program), strict=True):
            assert simulated_result == real_result, (
                f"{step}: the simulation says {simulated_result}, real servers {real_result}"
            )
        return real

    return play


def test_random_programs_give_the_same_results(run_on_both):
    @settings(
        max_examples=PROGRAMS, derandomize=True, suppress_health_check=list(HealthCheck), print_blob=False
    )
    @given(st.lists(_steps, min_size=5, max_size=MOST_STEPS))
    def compare(program):
        run_on_both(*program)

    compare()


def test_random_programs_with_logins_and_access_lists_give_the_same_results(run_on_both):
    @settings(
        max_examples=PROGRAMS // 2,
        derandomize=True,
        suppress_health_check=list(HealthCheck),
        print_blob=False,
    )
    @given(_access, st.lists(_protected_steps, min_size=8, max_size=MOST_STEPS))
    def compare(access, program):
        run_on_both(step("login", user="ada"), step("create", "/a", acl=access), *program)

    compare()


def step(do, path="/", by=0, **more):
    """Return one step of a program."""
    return {"by": by, "do": do, "path": path, **more}


def step_results(told):
    """Return each step's result without its watch events."""
    return [answer for answer, _ in told]


def watch_events(told, who):
    """Return one participant's watch events, each with the number of the step that set the watch."""
    return [event for _, heard in told for event in heard.get(str(who), [])]


def test_delete_checks_existence_then_version_then_children(run_on_both):
    results = run_on_both(
        step("delete", "/a", version=7),
        step("create", "/a/b", makepath=True),
        step("delete", "/a", version=7),
        step("delete", "/a", version=0),
        step("delete", "/a/b", version=0),
        step("delete", "/a", version=0),
    )
    assert step_results(results) == ["NoNodeError", "/a/b", "BadVersionError", "NotEmptyError", True, True]


def test_an_ephemeral_node_has_no_children(run_on_both):
    results = run_on_both(
        step("create", "/a", ephemeral=True),
        step("create", "/a/b", by=1),
        step("create", "/a/s-", by=1, sequence=True),
        step("create", "/a/b/c"),
    )
    refused = "NoChildrenForEphemeralsError"
    assert step_results(results)[1:] == [refused, refused, "NoNodeError"]


def test_sequence_numbers_count_every_child_ever_created(run_on_both):
    results = run_on_both(
        step("create", "/a/x", makepath=True),
        step("create", "/a/s-", sequence=True),
        step("delete", "/a/s-0000000001"),
        step("delete", "/a/x"),
        step("create", "/a/s-", sequence=True, by=1),
        step("transaction", parts=[step("create", "/a/s-", sequence=True), step("check", "/a", version=9)]),
        step("create", "/a/s-", sequence=True, ephemeral=True),
        step("get", "/a"),
    )
    failed = ["RolledBackError", "BadVersionError"]
    assert step_results(results)[4:7] == ["/a/s-0000000002", failed, "/a/s-0000000003"]


@pytest.mark.parametrize("look", ["exists", "get"])
def test_only_exists_leaves_a_watch_on_a_missing_node(run_on_both, look):
    alone = [step(look, "/a", watch=True), step("create", "/a", by=1), step("set", "/a", by=1, data="x")]
    beside = [alone[0], step("exists", "/a", watch=True), *alone[1:]]
    created = ["CREATED", "/a"]
    assert watch_events(run_on_both(*alone), 0) == ([[*created, 0]] if look == "exists" else [])
    assert watch_events(run_on_both(*beside), 0) == [
        [*created, number] for number in ([0, 1] if look == "exists" else [1])
    ]


def test_deletion_fires_each_watch_once(run_on_both):
    results = run_on_both(
        step("create", "/a"),
        step("get", "/a", by=1, watch=True),
        step("exists", "/a", by=1, watch=True),
        step("get_children", "/a", by=1, watch=True),
        step("get_children", "/", by=1, watch=True),
        step("delete", "/a"),
        step("create", "/a"),
    )
    assert sorted(watch_events(results, 1)) == [
        ["CHILD", "/", 4], ["DELETED", "/a", 1], ["DELETED", "/a", 2], ["DELETED", "/a", 3],
    ]  # fmt: skip


@pytest.mark.parametrize("failing", range(4))
def test_failed_transaction_reports_the_cause_and_changes_nothing(run_on_both, failing):
    parts = [
        step("create", "/b", ephemeral=True),
        step("set_data", "/a", data="y"),
        step("check", "/a", version=1),
        step("delete", "/a", version=1),
    ]
    parts[failing] = step("delete", "/nowhere")
    watching = [step("get", "/a", by=1, watch=True), step("get_children", "/", by=1, watch=True)]
    results = run_on_both(
        step("create", "/a"),
        *watching,
        step("transaction", parts=parts),
        step("get", "/a"),
        # The failed transaction uses up a zxid, but no znode shows it.
        step("set", "/a", data="z"),
    )
    assert step_results(results)[3] == [
        *["RolledBackError"] * failing, "NoNodeError", *["RuntimeInconsistency"] * (3 - failing)
    ]  # fmt: skip
    assert watch_events(results, 1) == [["CHANGED", "/a", 1]]


def test_a_transaction_sees_its_own_changes(run_on_both):
    parts = [
        step("create", "/a", data="x"),
        step("create", "/a/s-", sequence=True),
        step("delete", "/a/s-0000000000"),
        step("set_data", "/a", data="y", version=0),
        step("check", "/a", version=1),
        step("delete", "/a", version=1),
    ]
    results = run_on_both(
        step("get_children", "/", by=1, watch=True),
        step("exists", "/a", by=1, watch=True),
        step("transaction", parts=parts),
        step("get", "/", by=1),
    )
    assert step_results(results)[2][0:3] == ["/a", "/a/s-0000000000", True]


def test_closing_a_session_deletes_its_ephemerals_and_fires_watches(run_on_both):
    results = run_on_both(
        step("create", "/a"),
        step("create", "/a/b", by=1, ephemeral=True),
        step("create", "/a/s-", by=1, ephemeral=True, sequence=True),
        step("get", "/a/b", watch=True),
        step("get_children", "/a", watch=True),
        step("close", by=1),
        step("get_children", "/a", include_data=True),
        step("create", "/a/b", by=1, ephemeral=True),
        step("get", "/a/b"),
    )
    assert sorted(watch_events(results, 0)) == [["CHILD", "/a", 4], ["DELETED", "/a/b", 3]]


def test_invalid_operations_fail_with_the_same_errors(run_on_both):
    run_on_both(
        step("set", "/", data="x", version=5),
        step("set", "/", data="x"),
        step("get", "/"),
        step("delete", "/a", version=-1),
        step("create", "/a", sequence=True),
        step("create", "/a"),
        step("create", "/a"),
        step("get_children", "/nowhere", watch=True),
        step("transaction", parts=[step("check", "/nowhere", version=-1)]),
        step("transaction", parts=[step("check", "/a", version=-1), step("create", "/a")]),
    )


def test_a_znode_keeps_none_apart_from_empty_data(run_on_both):
    results = run_on_both(
        step("create", "/a", data=None), step("get", "/a"), step("set", "/a", data=""), step("get", "/a")
    )
    assert [step_results(results)[index][0] for index in (1, 3)] == [None, ""]


def test_a_name_with_a_control_character_or_an_emoji_is_refused(run_on_both):
    results = run_on_both(
        step("create", "/a\nb"), step("create", "/\N{GRINNING FACE}"), step("create", "/größe")
    )
    assert step_results(results) == ["BadArgumentsError", "BadArgumentsError", "/größe"]


def test_an_access_list_is_enforced(run_on_both):
    results = run_on_both(
        step("login", user="ada"),
        step("create", "/a", acl=[_OWNER, ["auth", 31], ["anyone", 1]]),
        step("set", "/a", data="x", by=1),
        step("get_acls", "/a", by=1),
        step("delete", "/a"),
    )
    assert step_results(results)[2] == "NoAuthError"
    assert [31, "digest", "ada:x"] in step_results(results)[3][0]
