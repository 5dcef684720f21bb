"""These tests check the replay of a failed test: its message, its tree of znodes, and its lanes."""

import base64
import json
import re
import zlib
from itertools import groupby

import pytest

from app.viewer import replay_data
from tests.app.viewer.replay.runs import random_test, texts_of
from tests.app.viewer.replay.traces import FailedTestBuilder


def scene_of(builder, *message):
    (scene,) = replay_data(builder.failing(*message))["scenes"]
    return scene


def znodes_of(scene):
    """Return the znodes of a scene's tree by their paths."""
    tree = scene["tree"]
    if isinstance(tree, str):
        tree = json.loads(zlib.decompress(base64.b64decode(tree)))
    names = []
    znodes = {}
    for znode in tree["znodes"]:
        names[znode["depth"] :] = [znode["name"]]
        znodes["".join(names)] = znode
    return znodes


def content_at(znodes, step):
    states = {path: state for path in znodes for state in znodes[path]["states"] if state["from"] <= step}
    return {
        path: [state["value"], state["version"], "owner" in state]
        for path, state in states.items()
        if "value" in state
    }


def znode_lanes(scene):
    return {lane["name"] for lane in scene["lanes"] if lane["kind"] == "znode"}


def assert_trees_are_the_servers_content(runs):
    assert runs
    for _, scene, contents in runs:
        znodes = znodes_of(scene)
        assert {step: content_at(znodes, step) for step in contents} == contents


def test_the_tree_is_the_servers_content_after_each_random_request():
    assert_trees_are_the_servers_content(random_test())


@pytest.mark.slow
def test_the_tree_is_the_content_of_real_servers_too(place):
    assert_trees_are_the_servers_content(random_test(place.hosts))


def test_no_step_shows_a_tree_that_the_server_never_had():
    for _, scene, contents in random_test():
        znodes = znodes_of(scene)
        shown = (content_at(znodes, step) for step in range(scene["length"]))
        assert [tree for tree, _ in groupby(shown)] == [tree for tree, _ in groupby([{}, *contents.values()])]


def test_requests_from_kazoos_callbacks_are_told():
    texts = [text for _, scene, _ in random_test() for text in texts_of(scene)]
    assert [text for text in texts if re.search("asks ZooKeeper to create /[^/]*-parent\\.", text)]


def test_the_fixtures_own_sync_is_not_told():
    _, scene, _ = random_test()[0]
    assert {text.split()[0] for text in texts_of(scene) if "(sync)" in text} == {"observer"}


def test_the_failure_has_the_assertions_message_and_code():
    _, scene, _ = random_test()[0]
    message, code = scene["failure"]
    assert message == "The end."
    assert re.match(r"test_random\.py:\d+: assert not contents", code)


def test_every_version_in_a_sentence_is_called_a_znode_version():
    _, scene, _ = random_test()[0]
    assert set(re.findall(r"(\w*)\W*version (?:is )?\d", " ".join(texts_of(scene)))) == {"znode"}


def test_a_test_without_requests_still_shows_its_failure():
    assert scene_of(FailedTestBuilder(), "Wrong.")["failure"] == ["Wrong."]


def test_the_replay_opens_at_the_last_read_of_data():
    builder = FailedTestBuilder()
    builder.put("/a", "red")
    builder.put("/b")
    builder.reply(builder.ask("get", "/a"), data="red", version=0)
    builder.reply(builder.ask("exists", "/b"), exists=True)
    scene = scene_of(builder)
    assert '/a holds "red"' in texts_of(scene)[scene["focus"]]


def test_znodes_with_data_get_lanes_before_empty_znodes_with_more_requests():
    builder = FailedTestBuilder()
    replicas = {f"/replica_{number}" for number in range(5)}
    for path in sorted(replicas):
        builder.put(path, "red")
    for number in range(12):
        builder.put(f"/worker-{number}")
        builder.ask("exists", f"/worker-{number}")
    assert znode_lanes(scene_of(builder)) == replicas | {"other znodes"}


@pytest.mark.parametrize("message", ["It's /jobs/12.", "The job's b'order-12' has no 'ACK'"])
def test_the_znode_in_the_message_is_marked_and_gets_a_lane_with_its_children(message):
    builder = FailedTestBuilder()
    for number in range(30):
        builder.put(f"/jobs/{number}", f"order-{number}")
        builder.put(f"/jobs/{number}/ack", "ACK")
    scene = scene_of(builder, message)
    assert [path for path, znode in znodes_of(scene).items() if znode["named"]] == ["/jobs/12"]
    assert znode_lanes(scene) >= {"/jobs/12", "/jobs/12/ack"}
    assert texts_of(scene)[scene["focus"]].startswith("/jobs/12/ack now holds")


@pytest.mark.parametrize(
    ("reply", "difference"),
    [({"data": "new"}, ""), ({"data": "old"}, "old"), ({"error": "NoNode"}, "it does not exist")],
)
def test_the_tree_points_out_a_stale_reply(reply, difference):
    builder = FailedTestBuilder()
    builder.put("/a", "old")
    builder.put("/a", "new")
    builder.reply(builder.ask("get", "/a"), **reply)
    assert list(znodes_of(scene_of(builder))["/a"]["reads"].values()) == [difference]


@pytest.mark.parametrize(("kind", "fields"), [("reply", {"zxid": 1}), ("no_reply", {"reason": "lost"})])
def test_nothing_reaches_a_crashed_process(kind, fields):
    builder = FailedTestBuilder()
    requests = builder.put("/a", "red", is_answered=False), builder.ask("get", "/a")
    builder.fault("crash", "ada")
    for request in requests:
        builder.act(kind, request=request, **fields)
    builder.act("watch", path="/a", change="created")
    builder.act("session", state="expired")
    scene = scene_of(builder)
    assert [message["kind"] for message in scene["parts"][0]["messages"]] == ["write", "read"]
    assert texts_of(scene)[-2] == "ada crashes."


def test_a_refused_transaction_names_the_znode_that_has_caused_it():
    builder = FailedTestBuilder()
    parts = [{"op": "check", "path": "/token", "version": 1}, {"op": "set", "path": "/balance", "data": "1"}]
    builder.act("request", request=90, message=90, op="multi", code=None, parts=parts)
    builder.reply(90, error="BadVersion", failed_part=0)
    assert "/token fails" in texts_of(scene_of(builder))[-2]


def test_a_request_that_is_under_way_at_the_failure_is_not_lost():
    builder = FailedTestBuilder()
    builder.act("no_reply", request=builder.ask("set", "/a", data="red"), reason="the run ended first")
    assert [message["fate"] for message in scene_of(builder)["parts"][0]["messages"]] == ["travelling"]


@pytest.mark.parametrize("crashes", [False, True])
def test_a_write_without_a_reply_is_in_doubt_in_the_tree_of_real_servers(crashes):
    builder = FailedTestBuilder(simulated=False)
    builder.put("/a", "old")
    request = builder.ask("set", "/a", data="new")
    if crashes:
        builder.fault("crash", "ada")
    builder.act("no_reply", request=request, reason="ConnectionLoss")
    state = znodes_of(scene_of(builder))["/a"]["states"][-1]
    assert (state["value"], state["doubt"]) == ("old", "new")


@pytest.mark.parametrize(("later", "change"), [(1, "deleted"), (-1, "created")])
def test_only_a_newer_list_of_children_reveals_a_deletion(later, change):
    builder = FailedTestBuilder(simulated=False)
    zxid = builder.put("/lock/a")
    builder.act("reply", request=builder.ask("children", "/lock"), zxid=zxid + later, children=[])
    assert znodes_of(scene_of(builder))["/lock/a"]["states"][-1]["change"] == change
