"""These tests check how single events appear in a replay, with traces that are built by hand."""

import cProfile
import gc
import json
from itertools import count

import pytest

from app.viewer import page, replay_data
from app.viewer.__main__ import main
from app.viewer.replay.scene_alignment import align
from app.viewer.replay.scene_building import tell_scenes
from app.viewer.replay.scene_packing import MARGIN, PART_LENGTH
from app.viewer.replay.storyboard import Step
from app.viewer.replay.value_formatting import Palette, shown
from tests.app.viewer.replay.runs import parts_of, shown_at, texts_of
from tests.app.viewer.replay.traces import PODS, TraceBuilder, crash_of_a_pod, failed_test


def only_scene(builder):
    (scene,) = replay_data(builder.trace())["scenes"]
    return scene


def at_the_end(scene):
    return shown_at(scene, parts_of(scene)[-1], scene["length"] - 1)


def unanswered_write(*, simulated):
    builder = TraceBuilder(simulated=simulated)
    builder.fault("cut", "host-1")
    builder.invoke("write", "blue")
    request = builder.send("set", 1, data="blue")
    builder.act("no_reply", request=request, reason="ConnectionLoss")
    builder.finish("unknown")
    return builder, request


def test_write_into_a_partition_is_lost_on_simulated_servers():
    scene = only_scene(unanswered_write(simulated=True)[0])
    assert [message.get("fate") for message in scene["parts"][0]["messages"]] == ["lost"]
    replica = at_the_end(scene)["replica 1"]
    assert (replica["value"], replica["fault"], replica.get("doubt")) == ("old", "cut off", None)


def test_write_without_a_reply_is_unknown_on_real_servers():
    data = replay_data(unanswered_write(simulated=False)[0].trace())
    (scene,) = data["scenes"]
    assert [message.get("fate") for message in scene["parts"][0]["messages"]] == ["unknown"]
    assert at_the_end(scene)["replica 1"]["doubt"] == "blue"
    assert data["notes"]


def test_write_can_arrive_after_its_client_has_given_up():
    builder, request = unanswered_write(simulated=True)
    builder.store(1, "blue", 1, request=request)
    scene = only_scene(builder)
    (message,), (operation,) = scene["parts"][0]["messages"], scene["parts"][0]["operations"]
    assert "fate" not in message
    assert message["ended"] > operation["to"]
    assert at_the_end(scene)["replica 1"]["value"] == "blue"


def test_lost_acknowledgement_is_drawn_after_a_write_that_arrived():
    builder = TraceBuilder()
    builder.invoke("write", "blue")
    request = builder.send("set", 1, data="blue")
    builder.store(1, "blue", 1, request=request)
    builder.act("no_reply", request=request, reason="ConnectionLoss")
    messages = only_scene(builder)["parts"][0]["messages"]
    assert [(message["kind"], message.get("fate")) for message in messages] == [
        ("write", None),
        ("reply", "lost"),
    ]


def test_read_arrives_while_the_replica_still_holds_the_value_that_it_returns():
    builder = TraceBuilder()
    builder.invoke("read")
    request = builder.send("get", 1)
    builder.store(1, "new", 1)
    builder.reply(request, data="old", version=0, mzxid=1)
    scene = only_scene(builder)
    read, _ = scene["parts"][0]["messages"]
    _, new = scene["parts"][0]["states"][read["target"]]
    assert read["sent"] < read["ended"] < new["from"]


def test_requests_to_several_replicas_share_a_step():
    builder = TraceBuilder()
    builder.invoke("read")
    for replica in (3, 1, 2):
        builder.send("get", replica)
    assert texts_of(only_scene(builder))[2] == "ada asks replicas 1, 2 and 3 for their values and versions."


def test_partition_between_a_client_and_some_replicas_breaks_only_those_links():
    builder = TraceBuilder()
    builder.write("blue")
    builder.fault("cut", "link of ada", replicas=[2, 3], clients=["ada"])
    scene = only_scene(builder)
    assert [scene["lanes"][lane]["name"] for lane in at_the_end(scene)["ada"]["cutFrom"]] == [
        "replica 2",
        "replica 3",
    ]


def test_healing_a_partition_does_not_restart_a_crashed_host():
    builder = TraceBuilder()
    builder.write("blue")
    builder.fault("crash", "host-2")
    builder.fault("heal", "host-2", ends=True)
    assert at_the_end(only_scene(builder))["replica 2"]["fault"] == "crashed"


def test_replica_is_up_again_when_a_spare_host_takes_over():
    builder = TraceBuilder()
    builder.add("participant", name="spare", role="host", replica=2)
    builder.write("blue")
    builder.fault("crash", "host-2")
    builder.act("znode", path="/hosts/2", change="created", zxid=99, data="", version=0, owner="spare")
    assert "fault" not in at_the_end(only_scene(builder))["replica 2"]


def test_a_lost_disk_is_empty_when_its_server_returns():
    builder = TraceBuilder(workload="pair")
    builder.add("participant", name="node-1", role="member")
    builder.invoke("write", "order-1")
    builder.act("znode", path="/epoch", change="created", zxid=99, data="", version=0)
    builder.add("disk", participant="node-1", operation=None, action="save", key="x", data="order-1")
    builder.fault("lost", "node-1")
    builder.fault("restart", "node-1", ends=True)
    scene = only_scene(builder)
    assert at_the_end(scene)["node-1 disk"]["value"] == "empty"
    assert texts_of(scene)[-1] == "In the end, order-1 is on no disk."


def test_replicas_whose_values_share_a_label_are_not_said_to_agree():
    builder = TraceBuilder()
    builder.write("-" * 16 + "1")
    for number in (2, 3):
        builder.store(number, "-" * 16 + str(number), 1)
    assert texts_of(only_scene(builder))[-1] == "In the end, the replicas hold 3 different values."


def copies_with_five_keys(*last_values):
    """Return the texts of a scene in which each copy is observed, given as (name, value of its fifth key)."""
    builder = TraceBuilder(workload="eventual")
    for name in dict(last_values):
        builder.add("participant", name=name, role="config")
    numbers = count(100)
    for name, last in last_values:
        for key, value in zip("abcde", (1, 1, 1, 1, last), strict=True):
            fields = {"key": key, "value": value, "version": [last, ""]}
            builder.add("observe", participant=name, operation=next(numbers), **fields)
    return texts_of(only_scene(builder))


@pytest.mark.parametrize(("last", "agree"), [(1, True), (2, False)])
def test_copies_agree_only_if_the_keys_that_no_card_shows_agree_too(last, agree):
    assert ("every replica" in copies_with_five_keys(("one", 1), ("two", last))[-1]) == agree


def test_a_copy_that_changes_only_in_a_key_that_no_card_shows_applies_an_update():
    assert sum("one applies" in text for text in copies_with_five_keys(("one", 1), ("one", 2))) == 2


def test_a_replica_names_its_host_only_if_that_is_a_pod():
    builder = TraceBuilder()
    builder.write("blue")
    assert "host" not in at_the_end(only_scene(builder))["replica 1"]
    assert at_the_end(only_scene(crash_of_a_pod()))["replica 1"]["host"] == PODS[0]


@pytest.mark.parametrize("expiry", ["znode", "reply"])
def test_a_replica_answers_until_the_crash_of_its_pod_is_noticed(expiry):
    scene = only_scene(crash_of_a_pod(expiry))
    lane = [lane["name"] for lane in scene["lanes"]].index("replica 1")
    states = [
        (state["value"], state.get("fault"), "blocked" in state)
        for state in scene["parts"][0]["states"][lane]
    ]
    assert states == [
        ("old", None, False),
        ("old", "crashed, not yet noticed", False),
        ("blue", "crashed, not yet noticed", False),
        ("blue", "crashed", True),
    ]
    assert "still answers" in texts_of(scene)[1]


def test_only_the_operations_of_a_violation_are_marked():
    builder = TraceBuilder()
    _, second, _ = (builder.write(value, version) for version, value in enumerate("abc", 1))
    builder.add(
        "verdict", outcome="violated", sentence="b is wrong at 1.250 s", witness=[second], scope="run"
    )
    scene = only_scene(builder)
    assert [bar.get("witness") for bar in scene["parts"][0]["operations"]] == [None, 1, None]
    assert [message["label"] for message in scene["parts"][0]["messages"] if message.get("involved")] == [
        "b",
        "ok",
    ]
    assert scene["verdict"]["sentence"] == "b is wrong"


def test_trace_that_has_reached_its_limit_says_so():
    builder = TraceBuilder()
    builder.write("blue")
    builder.add("limit", max_events=200_000)
    assert any("200,000" in text for text in texts_of(only_scene(builder)))


def test_unknown_module_gets_a_lane_for_each_client_and_znode():
    builder = TraceBuilder(workload="cache")
    builder.invoke("write", "hello")
    builder.act("request", request=50, message=50, op="set", code=None, path="/greeting", data="hello")
    builder.act("znode", path="/greeting", change="changed", zxid=51, data="hello", version=4, request=50)
    scene = only_scene(builder)
    assert (scene["view"], [lane["name"] for lane in scene["lanes"]]) == ("general", ["ada", "/greeting"])
    assert at_the_end(scene)["/greeting"]["detail"] == "znode version 4"


def test_znodes_whose_long_paths_end_alike_have_different_names():
    scene = only_scene(failed_test([f"/{owner}/{'long' * 10}" for owner in "ab"]))
    assert len({lane["name"] for lane in scene["lanes"]}) == 3


def test_znode_version_is_not_written_like_a_counter():
    assert at_the_end(only_scene(failed_test(["/a"])))["/a"]["brief"] == "(znode version 2)"


def test_unknown_module_that_uses_replicas_gets_the_quorum_view():
    builder = TraceBuilder(workload="")
    builder.write("blue")
    assert only_scene(builder)["view"] == "quorum"


def test_students_own_format_is_shown_as_stored_without_claims_about_quorums():
    builder = TraceBuilder()
    builder.header["quorum"] = {"n": 3, "w": 3, "r": 1}
    builder.invoke("write", "blue")
    builder.store(1, "7:blue", 1, request=builder.send("set", 1, data="7:blue"))
    scene = only_scene(builder)
    replica = at_the_end(scene)["replica 1"]
    assert (replica["value"], replica["colour"]) == ("7:blue", "blue")
    assert not [text for text in texts_of(scene) if "needs" in text or "version" in text]


def test_run_without_a_naive_version_is_not_labelled_as_the_full_version():
    builder = TraceBuilder()
    builder.add("chapter", protocol="full")
    builder.add("act", title="a patched read")
    builder.write("blue")
    assert only_scene(builder)["label"] == "a patched read"


def test_each_part_of_a_long_scene_has_what_its_diagram_needs():
    builder = TraceBuilder()
    for number in range(1, 400):
        builder.write(f"v-{number}", number)
    scene = only_scene(builder)
    parts = parts_of(scene)
    assert [part["first"] for part in parts] == list(range(0, scene["length"], PART_LENGTH))
    assert len(texts_of(scene)) == scene["length"] > 2 * PART_LENGTH
    for edge in (PART_LENGTH - MARGIN, PART_LENGTH + MARGIN - 1):
        assert shown_at(scene, parts[0], edge) == shown_at(scene, parts[1], edge)
    assert all(
        str(message["exchange"]) in part["exchanges"] for part in parts for message in part["messages"]
    )


def test_compared_scenes_meet_at_their_anchors_and_skip_no_step():
    naive, full = (
        [Step("step", 0, anchor.strip("-")) for anchor in anchors.split()]
        for anchors in ("- begin - - - end crash", "- begin end - - crash")
    )
    assert align(naive, full) == [(0, 0), (1, 1), (2, 1), (3, 1), (4, 1), (5, 2), (5, 3), (5, 4), (6, 5)]


@pytest.mark.parametrize(
    ("value", "colour"), [("blue-1", "blue"), ("Green", "green"), ("3:red", "red"), ("", "none")]
)
def test_value_with_a_colours_name_is_drawn_in_that_colour(value, colour):
    assert Palette().colour(value) == colour


def test_other_values_are_never_red_green_or_blue():
    palette = Palette()
    assert {palette.colour(value) for value in ["stored", *range(30)]}.isdisjoint({"red", "green", "blue"})


@pytest.mark.parametrize(
    ("value", "text"), [("a\u202eb", "a\\u202eb"), ("a ", '"a "'), (None, "nothing"), (7, "7")]
)
def test_odd_values_are_made_visible(value, text):
    assert shown(value) == text


def test_text_from_a_trace_cannot_close_its_data_block():
    hostile = "</script><img src=x>"
    builder = TraceBuilder(client=hostile)
    builder.write(hostile)
    html = page("title", [], builder.trace())
    assert "<img" not in html
    assert html.count("</script>") == 2


def replay_in(path):
    html = path.read_text(encoding="utf-8")
    return json.loads(html.partition('id="history">')[2].partition("</script>")[0])


@pytest.fixture
def trace_text():
    builder = TraceBuilder()
    builder.write("blü")
    return builder.text().replace("\\u00fc", "ü")


@pytest.mark.parametrize(
    ("encoding", "newline"), [("utf-8", "\n"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")]
)
def test_command_draws_a_trace_in_any_usual_encoding(encoding, newline, trace_text, tmp_path):
    (tmp_path / "trace.jsonl").write_text(trace_text, encoding=encoding, newline=newline)
    assert main([str(tmp_path / "trace.jsonl"), str(tmp_path / "page.html")]) == 0
    assert replay_in(tmp_path / "page.html")["replay"] == replay_data(trace_text)


def test_command_draws_a_history_together_with_its_trace(trace_text, tmp_path):
    operation = {"process": "ada", "op": "write", "key": "x", "value": "a", "invoked_ns": 0, "returned_ns": 1}
    history, trace, out = (tmp_path / name for name in ("history.jsonl", "trace.jsonl", "page.html"))
    history.write_text(json.dumps(operation | {"outcome": "ok", "version": None}), encoding="utf-8")
    trace.write_text(trace_text, encoding="utf-8")
    assert main([str(history), str(out), "--trace", str(trace)]) == 0
    assert (len(replay_in(out)["chapters"]), len(replay_in(out)["replay"]["scenes"])) == (1, 1)


def test_command_refuses_a_malformed_trace_with_its_line(trace_text, tmp_path, capsys):
    lines = trace_text.splitlines()
    lines[4] = lines[4][:-5]
    (tmp_path / "trace.jsonl").write_text("\n".join(lines), encoding="utf-8")
    assert main([str(tmp_path / "trace.jsonl"), str(tmp_path / "page.html")]) == 2
    assert "trace.jsonl: line 5:" in capsys.readouterr().err
    assert not (tmp_path / "page.html").exists()


def test_command_refuses_a_trace_in_which_nothing_happens(tmp_path):
    (tmp_path / "trace.jsonl").write_text(TraceBuilder().text(), encoding="utf-8")
    assert main([str(tmp_path / "trace.jsonl"), str(tmp_path / "page.html")]) == 2


def long_trace_file(writes, folder):
    builder = TraceBuilder()
    for number in range(1, writes + 1):
        builder.write(f"v-{number}", number)
    file = folder / f"{writes}.jsonl"
    file.write_text(builder.text(), encoding="utf-8")
    return str(file)


def test_the_calls_that_write_a_page_grow_in_proportion_to_the_trace(tmp_path):
    def calls(writes):
        profile = cProfile.Profile()
        assert profile.runcall(main, [long_trace_file(writes, tmp_path), str(tmp_path / "page.html")]) == 0
        return sum(entry.callcount for entry in profile.getstats())

    calls(1)  # fills the caches
    assert calls(800) < 4.4 * calls(200)


def test_the_command_pauses_garbage_collection_only_while_it_runs(tmp_path):
    trace = long_trace_file(400, tmp_path)
    gc.collect(0)
    before = gc.get_stats()[0]["collections"]
    assert main([trace, str(tmp_path / "page.html")]) == 0
    assert gc.get_stats()[0]["collections"] - before <= 1
    assert gc.isenabled()


@pytest.mark.parametrize("line_break", ["\r\n", "\r", "\n \n"])
def test_the_text_of_a_trace_may_have_any_line_break(line_break, trace_text):
    assert replay_data(trace_text.replace("\n", line_break)) == replay_data(trace_text)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ('[22, "fcbbaf2e0dd14ac7aebcbe3503b12345", "client-3-7"]', '[22, "fcbb…", "client-3-7"]'),
        ("123456789012345678901234", "123456789012345678901234"),
    ],
)
def test_a_long_hexadecimal_id_is_shortened_but_a_number_is_not(value, text):
    assert shown(value) == text


def test_a_store_in_a_students_format_names_its_writer_and_the_text_that_it_replaces():
    builder = TraceBuilder()
    builder.invoke("write", "blue")
    builder.store(1, "7:blue", 1, request=builder.send("set", 1, data="7:blue"))
    assert "Replica 1 stores 7:blue from ada, in place of old." in texts_of(only_scene(builder))


def test_the_replies_in_a_students_format_share_the_room_on_the_card():
    builder = TraceBuilder()
    builder.invoke("write", "client-3-7")
    builder.send("set", 1, data="[7, client-3-7]")
    for replica in (1, 2, 3):
        builder.reply(builder.send("get", replica), data="[7, client-3-7]", version=1)
    replies = at_the_end(only_scene(builder))["ada"]["replies"]
    assert [text for text, _ in replies] == ["…t-3-7"] * 3


@pytest.mark.parametrize("is_complete", [True, False])
def test_a_lost_reply_leaves_only_an_unfinished_write_in_doubt(is_complete):
    builder = TraceBuilder()
    builder.invoke("write", "red")
    request = builder.send("set", 2, data="red")
    if is_complete:
        builder.finish(value="red")
    builder.act("no_reply", request=request, reason="lost")
    if not is_complete:
        builder.finish("unknown", "red")

    told = " ".join(step.text for scene in tell_scenes(builder.trace()) for step in scene.board.steps)

    assert "gets no reply" in told
    assert ("cannot know" in told) != is_complete
