"""These tests compare the replays of simulated demos with what really happened in those runs."""

import json
import re
from bisect import bisect_left, bisect_right
from collections import defaultdict
from operator import itemgetter

import pytest

from app.viewer import comparison_data, replay_data
from app.viewer.replay.scene_building import tell_scenes
from app.viewer.replay.value_formatting import shown
from tests.app.viewer.replay.runs import parts_of, recorded, shown_at, texts_of

# Reading the virtual clock advances it by a nanosecond, so the two logs differ slightly. A message takes
# more than a hundred times as long.
TOLERANCE_NS = 1_000
RUNS = [(7, 12), pytest.param(1, 40, marks=pytest.mark.slow)]


class ActualStates:
    """The states that the servers and the copies had, by name and time."""

    def __init__(self, log):
        self.changes = defaultdict(list)
        for at_ns, name, state in log:
            self.changes[re.sub(r"^/demos/[^/]+", "", name)].append((at_ns, state))

    def around(self, name, at_ns):
        """Return the state just before a time, and any states that began at that time."""
        changes = self.changes[name]
        first = bisect_left(changes, at_ns - TOLERANCE_NS, key=itemgetter(0))
        end = bisect_right(changes, at_ns + TOLERANCE_NS, key=itemgetter(0))
        return [changes[first - 1][1] if first else None, *(state for _, state in changes[first:end])]


def steps_shown(trace):
    """Yield the act, the time and the states of the lanes for every step of every scene."""
    for source, scene in zip(tell_scenes(trace), replay_data(trace)["scenes"], strict=True):
        for part in parts_of(scene):
            for step in range(part["first"], part["first"] + len(part["steps"])):
                yield source.act, source.board.steps[step].at_ns, shown_at(scene, part, step)


def replica_content(znode):
    if znode is None:
        return "empty", None
    data, version = znode
    if data.startswith("{"):
        header, _, data = data.partition("\n")
        version = json.loads(header)["counter"]
    return data or "empty", f"version {version}"


@pytest.mark.parametrize(("seed", "operations"), RUNS)
def test_each_step_shows_what_the_servers_hold_for_each_quorum_replica(seed, operations):
    trace, log = recorded("quorum", seed, operations)
    actual, checked = ActualStates(log), 0
    for act, at_ns, lanes in steps_shown(trace):
        key = next(event["key"] for event in act.events if event["kind"] == "invoke").partition("/")[2]
        for number in range(1, 6):
            state = lanes[f"replica {number}"]
            true_states = actual.around(f"/objects/{key}/replica_{number}", at_ns)
            assert (state["value"], state.get("detail")) in map(replica_content, true_states), (
                act.title,
                at_ns,
            )
            checked += 1
    assert checked > 1_000


def settings(lines):
    return {name: int(value) for name, value in re.findall(r"(\w+)=(\d+)", lines)}


@pytest.mark.parametrize(("seed", "operations"), RUNS)
def test_each_step_shows_what_each_copy_of_the_configuration_holds(seed, operations):
    trace, log = recorded("eventual", seed, operations)
    actual, checked = ActualStates(log), 0
    for act, at_ns, lanes in steps_shown(trace):
        for name in (f"replica-{number}" for number in range(1, 6)):
            if lanes[name]["value"] != "no copy":  # the log does not know about crashes
                assert settings(lanes[name]["value"]) in actual.around(name, at_ns), (act.title, name, at_ns)
                checked += 1
        versions = [
            znode and f"version {znode[1]}" for znode in actual.around("/config/mapreduce_params", at_ns)
        ]
        assert lanes["ZooKeeper"].get("detail") in versions
    assert checked > 500


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "operations"), RUNS)
def test_each_step_shows_the_epoch_that_the_servers_hold(seed, operations):
    trace, log = recorded("primary-backup", seed, operations)
    actual, checked = ActualStates(log), 0
    for _, at_ns, lanes in steps_shown(trace):
        if lanes.get("epoch", {}).get("detail"):
            epochs = [json.loads(znode[0]) for znode in actual.around("/epoch", at_ns) if znode and znode[0]]
            primary = next(name for name, state in lanes.items() if state.get("value") == "primary")
            assert (lanes["epoch"]["value"], primary) in [
                (f"epoch {e['number']}", e["primary"]) for e in epochs
            ]
            checked += 1
    assert checked > 100


CAUSAL_RUNS = [
    pytest.param(*run, marks=pytest.mark.slow) for run in (("causal", 7, 12), ("causal workload", 1, 40))
]


def numbers(text):
    return [int(number) for number in re.findall(r"\d+", text)]


def causal_steps(trace):
    """Yield the store, the time and the lanes of each step."""
    stores = {}
    for act, at_ns, lanes in steps_shown(trace):
        if act not in stores:
            stores[act] = next(event["store"] for event in act.events if event["kind"] == "client")
        yield stores[act], at_ns, lanes


@pytest.mark.parametrize(("view", "seed", "operations"), CAUSAL_RUNS)
def test_each_step_shows_what_each_causal_replica_has_applied_and_holds_back(view, seed, operations):
    trace, log = recorded(view, seed, operations)
    actual, checked, holding = ActualStates(log), 0, 0
    for store, at_ns, lanes in causal_steps(trace):
        for name in ("replica 1", "replica 2", "replica 3"):
            state = lanes[name]
            values = dict(line.split("=") for line in state["value"].splitlines() if line != "empty")
            held_back = [text.removeprefix("holds back ") for text, _ in state.get("replies", [])[1:]]
            true_states = [one or [[0, 0, 0], {}, []] for one in actual.around(f"{store} {name}", at_ns)]
            if state.get("fault") != "crashed":  # the log does not know about crashes
                assert [numbers(state["detail"]), values, held_back] in true_states, (store, name, at_ns)
                checked, holding = checked + 1, holding + bool(held_back)
    assert checked > 100
    assert holding or view == "causal workload"


@pytest.mark.parametrize(("view", "seed", "operations"), CAUSAL_RUNS[:1])
def test_each_step_shows_the_vectors_that_a_causal_client_has(view, seed, operations):
    trace, log = recorded(view, seed, operations)
    actual, checked = ActualStates(log), 0
    for _, at_ns, lanes in causal_steps(trace):
        for name, state in lanes.items():
            # The card of a client that has not begun yet may belong to an object that does not exist yet.
            for label, vector in re.findall(r"\n(reads|writes): (\(.*\))", state.get("value", "")):
                true_vectors = [
                    one[label == "writes"] for one in actual.around(f"client {name}", at_ns) if one
                ]
                assert numbers(vector) in true_vectors or not state.get("detail"), (name, at_ns)
                checked += 1
    assert checked > 100


DISK_RUNS = [
    ("primary-backup", 7, 12),
    ("pair workload", 1, 12),
    *(pytest.param("pair workload", seed, 12, marks=pytest.mark.slow) for seed in (2, 4, 8)),
]


@pytest.mark.parametrize(("view", "seed", "operations"), DISK_RUNS)
def test_no_step_shows_more_on_a_disk_than_the_disk_holds(view, seed, operations):
    trace, log = recorded(view, seed, operations)
    actual, checked = ActualStates(log), 0
    for _, at_ns, lanes in steps_shown(trace):
        for name, state in lanes.items():
            if name.endswith(" disk") and state["value"] != "empty":
                count = int(state["detail"].split()[0])
                assert any(
                    len(files) >= count and state["value"] in map(shown, files.values())
                    for files in filter(None, actual.around(name, at_ns))
                ), (name, at_ns, state)
                checked += 1
    assert checked > 20


@pytest.mark.parametrize(("view", "seed", "operations"), DISK_RUNS)
def test_each_sentence_that_counts_disks_gives_the_true_number(view, seed, operations):
    trace, log = recorded(view, seed, operations)
    actual, checked = ActualStates(log), 0
    for scene in tell_scenes(trace):
        disks = [lane for lane in scene.board.lanes if lane.kind == "disk"]
        servers = {lane.name: lane for lane in scene.board.lanes}
        for position, step in enumerate(scene.board.steps):
            found = re.search(
                r"(?i)(?:write of|the data of|the end,) (.+?) (?:is|from ZooKeeper).*? on (\d|no) disk",
                step.text,
            )
            if not found:
                continue
            least = most = 0
            for disk in disks:
                states = [files or {} for files in actual.around(disk.name, step.at_ns)]
                holds = [found[1] in map(shown, files.values()) for files in states]
                # The simulation replaces a lost disk only when its server restarts.
                is_up = not fault_at(servers[disk.name.removesuffix(" disk")], position)
                least, most = least + (all(holds) and is_up), most + any(holds)
            assert least <= int(found[2].replace("no", "0")) <= most, (step.text, step.at_ns)
            checked += 1
    assert checked


def fault_at(lane, position):
    return [state.fault for begins, state in lane.states if begins <= position][-1]


def summaries(trace):
    """Yield the scene, the time and the text of each sentence about the end of an act."""
    for scene in tell_scenes(trace):
        if (last := scene.board.steps[-1]).text.startswith("In the end"):
            yield scene, last.at_ns, last.text


@pytest.mark.parametrize(("seed", "operations"), RUNS)
def test_each_summary_of_a_quorum_act_says_what_the_servers_hold(seed, operations):
    trace, log = recorded("quorum", seed, operations)
    actual, checked = ActualStates(log), 0
    for scene, at_ns, text in summaries(trace):
        key = next(event["key"] for event in scene.act.events if event["kind"] == "invoke").partition("/")[2]
        groups = re.findall(r"[:;] (\S+) on replicas? ([\d, and]+)", text)
        said = {number: value for value, numbers in groups for number in re.findall(r"\d", numbers)}
        for number in "12345":
            true_states = actual.around(f"/objects/{key}/replica_{number}", at_ns)
            assert said[number] in [replica_content(znode)[0] for znode in true_states], text
        checked += 1
    assert checked


@pytest.mark.parametrize(("seed", "operations"), RUNS)
def test_copies_are_said_to_agree_only_if_they_do(seed, operations):
    trace, log = recorded("eventual", seed, operations)
    actual, checked = ActualStates(log), 0
    for _, at_ns, text in summaries(trace):
        first, *others = (actual.around(f"replica-{number}", at_ns)[-1] for number in range(1, 6))
        assert others == [first] * 4, text
        assert settings(text).items() <= first.items(), text
        checked += 1
    assert checked


@pytest.mark.parametrize(("view", "seed", "operations"), DISK_RUNS[:1])
def test_each_summary_of_a_request_gives_the_decision_that_the_servers_hold(view, seed, operations):
    trace, log = recorded(view, seed, operations)
    actual, checked = ActualStates(log), 0
    for scene, at_ns, text in summaries(trace):
        if found := re.match(r"In the end, (.+?) is (committed|aborted)", text):
            write = next(event for event in scene.act.events if event.get("value") == found[1])
            outcome, _ = actual.around(f"/jobs/{write['key'].rpartition('/')[2]}/outcome", at_ns)[-1]
            assert json.loads(outcome)["decision"] == found[2]
            checked += 1
    assert checked


@pytest.mark.slow
@pytest.mark.parametrize("view", ["quorum", "primary-backup", "eventual"])
def test_each_demo_gets_its_own_view_and_compares_its_violation_with_the_full_version(view):
    scenes = {scene["id"]: scene for scene in replay_data(recorded(view)[0])["scenes"]}
    (naive,) = (scene for scene in scenes.values() if scene["variant"] == "naive")
    full = scenes[naive["partner"]]
    assert {scene["view"] for scene in scenes.values()} == {view}
    assert (naive["verdict"]["outcome"], full["variant"]) == ("violated", "full")
    assert naive["witness"]
    assert naive["alignment"][-1] == [naive["length"] - 1, full["length"] - 1]


@pytest.mark.parametrize(
    "view", ["quorum", "primary-backup", "eventual", pytest.param("causal", marks=pytest.mark.slow)]
)
def test_no_message_arrives_before_it_is_sent(view):
    scenes = replay_data(recorded(view)[0])["scenes"]
    messages = [message for scene in scenes for part in parts_of(scene) for message in part["messages"]]
    assert len(messages) > 100
    assert [message for message in messages if message["ended"] < message["sent"]] == []


def test_naive_quorum_read_opens_with_three_replies_of_equal_version():
    (scene,) = replay_data(recorded("quorum")[0], ["red, green, blue"])["scenes"]
    lanes = shown_at(scene, scene["parts"][0], scene["focus"])
    assert lanes["client-1"]["replies"] == [
        ["green-1 #2", "green"],
        ["blue-1 #2", "blue"],
        ["blue-1 #2", "blue"],
    ]
    assert [lanes[f"replica {number}"].get("fault") for number in range(1, 6)] == [None] * 3 + ["crashed"] * 2
    assert "blue-1 is newer" in texts_of(scene)[scene["focus"]]


def test_write_back_is_one_arrow_with_its_requests_and_its_line_of_code():
    data = replay_data(recorded("quorum")[0], ["versions"])
    part = data["scenes"][0]["parts"][0]
    write_back = [message for message in part["messages"] if message["kind"] == "write"][-1]
    exchange = part["exchanges"][str(write_back["exchange"])]
    assert "back to replica 1" in exchange["title"]
    assert "/replica_1" in exchange["requests"][0][0]
    assert "Register.read" in [data["sources"][index]["function"] for index in exchange["sources"]]


def test_naive_backup_ends_with_the_request_that_was_refused():
    (scene,) = replay_data(recorded("primary-backup")[0], ["volatile"])["scenes"]
    lanes = shown_at(scene, scene["parts"][0], scene["length"] - 1)
    assert (lanes["user"]["value"], lanes["user"]["detail"]) == ("write order-4", "✗ refused")
    assert lanes["backup"]["value"] == "order-4"


def test_full_primary_deletes_its_copy_of_an_aborted_request():
    (scene,) = replay_data(recorded("primary-backup")[0], ["aborted"])["scenes"]
    disk = [lane["name"] for lane in scene["lanes"]].index("node-1 disk")
    assert [state["value"] for state in scene["parts"][0]["states"][disk]] == ["empty", "order-5", "empty"]


def other_data():
    """Return the data that the user sends under the id of an earlier request."""
    (scene,) = tell_scenes(recorded("primary-backup")[0], ["twice"])
    return [event["value"] for event in scene.act.events if event.get("op") == "write"][-1]


def test_deleting_other_data_with_the_same_id_leaves_the_committed_copy():
    (scene,) = replay_data(recorded("primary-backup")[0], ["twice"])["scenes"]
    disk = [lane["name"] for lane in scene["lanes"]].index("node-1 disk")
    values = [state["value"] for state in scene["parts"][0]["states"][disk]]
    assert values[-3:] == ["order-7", other_data(), "order-7"]
    assert "order-7 is committed and on 2 disks" in texts_of(scene)[-1]


def test_a_deletion_from_a_disk_names_the_data_that_was_deleted():
    (scene,) = replay_data(recorded("primary-backup")[0], ["twice"])["scenes"]
    (deletion,) = [text for text in texts_of(scene) if "deletes" in text]
    assert other_data() in deletion


def test_a_request_with_a_used_id_is_published_with_its_own_data():
    (scene,) = replay_data(recorded("primary-backup")[0], ["twice"])["scenes"]
    assert other_data() in [text for text in texts_of(scene) if "publish" in text][-1]


def test_a_write_that_no_replica_stores_is_explained_by_the_newer_value():
    (scene,) = replay_data(recorded("quorum")[0], ["two writers"])["scenes"]
    (ending,) = [text for text in texts_of(scene) if "write of teal is complete" in text]
    assert "orange is newer" in ending


def test_data_that_the_demo_erases_is_not_told_as_a_step_of_the_protocol():
    (scene,) = replay_data(recorded("primary-backup")[0], ["master lost"])["scenes"]
    (erasure,) = [text for text in texts_of(scene) if "erases" in text]
    assert erasure.startswith("The demo ")
    assert "2 disks" in erasure


def test_write_that_loses_an_update_is_not_dimmed():
    (scene,) = replay_data(recorded("eventual")[0], ["blind"])["scenes"]
    bars = {scene["lanes"][bar["lane"]]["name"]: bar for bar in scene["parts"][0]["operations"]}
    assert bars["bob"].get("involved")
    assert "witness" not in bars["bob"]


def test_act_that_the_trace_does_not_have_is_refused():
    with pytest.raises(LookupError, match="no such act"):
        replay_data(recorded("quorum")[0], ["no such act"])


def test_two_runs_can_be_compared_under_labels_of_their_own():
    trace = recorded("primary-backup")[0]
    above, below = comparison_data(trace, trace, ("Patched", "Original"))["scenes"]
    assert [(scene["label"], scene["partner"]) for scene in (above, below)] == [
        ("Patched", below["id"]),
        ("Original", above["id"]),
    ]


def test_a_tie_names_the_replica_whose_value_the_naive_read_takes():
    (scene,) = replay_data(recorded("quorum")[0], ["red, green, blue"])["scenes"]
    assert texts_of(scene)[scene["focus"]].endswith("highest version: replica 1.")


def test_a_write_back_is_explained_by_what_the_read_knows():
    (scene,) = replay_data(recorded("quorum")[0], ["versions"])["scenes"]
    assert any("cannot be sure that 3 replicas have it" in text for text in texts_of(scene))


def test_the_verdict_calls_the_naive_backup_by_the_name_of_its_lane():
    (scene,) = replay_data(recorded("primary-backup")[0], ["volatile"])["scenes"]
    assert "the backup had" in scene["verdict"]["sentence"]


def texts_of_two_crashes():
    return texts_of(replay_data(recorded("quorum", 7, 12)[0], scenes=["two lost"])["scenes"][0])


def test_a_writer_that_asks_further_replicas_gives_its_reason():
    first, while_waiting, before_storing = (
        text for text in texts_of_two_crashes() if text.startswith("client-1") and " asks " in text
    )
    assert first.endswith("for their values and versions.")
    assert "needs 3 replies and has only 1" in while_waiting
    assert "must not overwrite a newer value" in before_storing


def test_a_read_is_explained_by_the_three_replies_from_which_it_chose():
    (result,) = (text for text in texts_of_two_crashes() if "read returns" in text)
    assert re.search(r"highest version among replicas \d, \d and \d\.", result)
    assert re.search(r"and replicas \d, \d and \d have confirmed", result)
