"""These tests cover the demos' options: protocol, quorum sizes, JSON, history, timeline and --step."""

import json
import re
import subprocess
import time

import pytest

from app.checker.json_lines import read_history
from app.trace.reader import read_trace
from app.viewer.replay.act_splitting import split_acts
from app.viewer.replay.scene_building import tell_scenes
from tests.app.demo.playing import FIRST_IS_FAST, ROOT, RunningDemo, acts_in, demo_root_znodes

SMALL_LOAD = ("--operations", "12", "--clients", "3")
KEYS = {
    "demo", "protocol", "verdict", "guarantee", "operations", "faults", "witness", "seed", "simulated",
    "participants", "notes_verdict", "sentence", "last_act",
}  # fmt: skip


@pytest.mark.parametrize("demo", FIRST_IS_FAST)
def test_the_naive_versions_witness_is_in_the_json_and_the_timeline(demo, simulate, tmp_path):
    file = tmp_path / "timeline.html"
    file.write_text("of an earlier run")
    played = simulate(demo, "--protocol", "notes", "--json", "--timeline", str(file))
    report = single_json_object(played.stdout)
    assert played.status == 1, str(played)
    assert (report["demo"], report["protocol"]) == (demo, "notes")
    assert (report["verdict"], report["notes_verdict"]) == ("violated", None)
    assert len(report["participants"]) == (2 if demo == "medium" else 5)
    assert report["witness"]
    for operation in report["witness"]:
        assert operation["op"] in ("read", "write")
        assert "/" not in operation["key"], "the name that the screen has, too"
        assert operation["process"]
    (notes,) = chapters_of(file)
    assert notes["verdict"]["outcome"] == "violated"
    assert len(notes["witness"]) == len(report["witness"])


@pytest.mark.parametrize("demo", FIRST_IS_FAST)
def test_protocol_full_holds_and_omits_the_naive_version(demo, simulate, tmp_path):
    file = tmp_path / "history.jsonl"
    load = ("--operations", "20", "--clients", "5", "--faults", "none")
    played = simulate(demo, "--protocol", "full", *load, "--history", str(file))
    assert played.held()
    assert played.notes == []
    assert not any(title.startswith("Naive") for title in played.titles)
    assert "seed 5" in played.stdout
    assert played.faults == {}
    assert played.verdict.endswith("; no fault occurred during the workload; simulated")
    history = read_history(file.read_text(encoding="utf-8").splitlines())
    assert {operation.key.split("/")[0] for operation in history.operations} == {"full"}
    if demo == "hard":
        load_of_it = [operation for operation in history.operations if "/under_load" in operation.key]
        assert len(load_of_it) == 20
        assert {operation.process for operation in load_of_it} == {
            f"client-{number}" for number in range(1, 6)
        }
        assert f"({len(history.operations)} operations" in played.verdict


def test_json_is_one_object_with_exactly_the_documented_keys(simulate):
    played = simulate("easy", "--json", *SMALL_LOAD, "--faults", "none")
    report = single_json_object(played.stdout)
    assert set(report) == KEYS
    assert (played.status, played.stderr) == (0, ""), str(played)
    assert (report["demo"], report["protocol"], report["seed"]) == ("easy", "both", 5)
    assert (report["verdict"], report["notes_verdict"]) == ("held", "violated")
    assert report["operations"] > 12
    assert isinstance(report["faults"], int)
    assert report["participants"] == [f"replica-{number}" for number in range(1, 6)]
    assert report["guarantee"]


def test_history_on_standard_output_moves_the_story_to_standard_error(simulate):
    played = simulate("easy", "--protocol", "notes", "--step", "--history", "-")  # nobody can press Enter
    assert played.status == 1, str(played)
    assert read_history(played.stdout.splitlines()).operations
    assert acts_in(played.stderr)
    ending = [line for line in played.stderr.splitlines() if line.startswith(("NAIVE ", "VERDICT "))]
    # no NAIVE line: this verdict is on the naive version
    assert [line.partition(": ")[0] for line in ending] == ["VERDICT violated"]
    assert "Correct version" not in played.stderr


@pytest.mark.parametrize(
    ("n", "w", "r"), [(3, 1, 1), (3, 1, 2), (3, 2, 1), (5, 2, 2), (5, 3, 2), (5, 1, 3), (5, 4, 1)]
)
def test_weak_quorums_show_a_stale_read_and_then_run_the_workload(n, w, r, simulate):
    played = simulate("hard", *f"--weak --n {n} --w {w} --r {r} --operations 4".split())

    assert (played.status, played.stderr) == (1, ""), str(played)
    assert [title.partition(":")[0] for title in played.titles[1:]] == ["Weak quorums", "Workload"]
    said = " ".join(" ".join(played.acts[1]).split())
    assert re.findall(r"\) (blue|green)", said) == ["blue"] * w + ["green"] * (n - w)
    assert "The read returns green" in said
    assert re.search(r'violated: client-1 read "green" .* write of "blue" had completed', said)


def test_the_naive_version_with_weak_quorums_names_the_act_that_it_skips(simulate):
    played = simulate("hard", "--weak", "--w", "2", "--protocol", "naive", "--operations", "4")
    assert "run both versions" in played.stdout


def test_a_weak_workload_without_a_violation_recommends_no_simulation(simulate):
    played = simulate("hard", "--weak", "--w", "2", "--acts", "3", "--operations", "2", "--faults", "none")
    assert played.held()
    assert "--workload quorum" not in played.stdout


def test_a_weak_tour_is_not_called_correct_and_asks_about_no_other_sizes(simulate, tmp_path):
    files = ("--timeline", str(tmp_path / "page"), "--trace", str(tmp_path / "trace"))
    played = simulate(
        "hard", *["--weak", "--n", "3", "--w", "2", "--r", "1", "--operations", "4", "--step"], *files
    )
    trace = read_trace((tmp_path / "trace").read_text(encoding="utf-8").split("\n"))

    assert "Predict: " in played.stdout
    assert not re.search(r"correct\s+version|five", played.stdout)
    assert {act.variant for act in split_acts(trace)} == {None}
    assert "Version with R + W ≤ N" in chapters_of(tmp_path / "page")[0].values()
    told = " ".join(step.text for scene in tell_scenes(trace, [2]) for step in scene.board.steps)
    assert "returns green. It chose green when it had heard only from replica 3. It got blue from" in told


@pytest.mark.parametrize(
    "quorum",
    [
        "--n 3 --w 2 --r 2",
        *(pytest.param(more, marks=pytest.mark.slow) for more in ("--weak", "--weak --w 4")),
    ],
)
def test_other_intersecting_quorums_hold(quorum, simulate):
    played = simulate("hard", *quorum.split(), *SMALL_LOAD, "--protocol", "full", "--faults", "none")
    assert played.held()
    assert not any(title.startswith("Weak quorums") for title in played.titles)
    assert ("N=5, W=3 and R=3 are skipped" in played.stdout) == (len(played.acts) == 2)


def test_the_timeline_shows_the_naive_version_then_the_full_protocol(simulate, tmp_path):
    file = tmp_path / "timeline.html"
    played = simulate("hard", "--timeline", str(file), *SMALL_LOAD)
    assert (played.status, played.stderr, played.left) == (0, "", []), str(played)
    assert f"timeline: {file.resolve()} (open it in a browser)" in played.lines
    notes, full = chapters_of(file)
    assert (notes["verdict"]["outcome"], full["verdict"]["outcome"]) == ("violated", "held")
    assert played.notes == [f"NAIVE violated, as expected: {notes['verdict']['sentence'].partition(' (')[0]}"]
    stale = notes["operations"][notes["witness"][-1]]
    assert (stale["op"], stale["fits"], stale["at"]) == ("read", False, None)
    assert {span["kind"] for span in notes["spans"]} == {"crash"}
    assert {f"host-{number}" for number in range(1, 6)} <= {lane["name"] for lane in full["lanes"]}
    assert all(key["ordered"] for key in full["keys"])


@pytest.mark.slow
def test_step_waits_for_enter_and_prints_a_working_look_command(ensemble):
    """This is the only fast test that runs a demo exactly as a user sees it."""
    before = demo_root_znodes(ensemble.hosts)
    servers = {"ZK_HOSTS": ensemble.hosts}
    with RunningDemo("easy", "--step", *SMALL_LOAD, zookeeper=servers, talkative=True) as playing:
        playing.wait_for("[Enter]")
        (opening,) = acts_in(playing.stdout)
        (command,) = (line for line in opening if "ZK_HOSTS=" in line)
        looked = subprocess.run(command, shell=True, cwd=ROOT, capture_output=True, text=True, check=True)
        assert '{"chunk_size": 1024}' in looked.stdout.replace('":1', '": 1'), looked
        time.sleep(0.5)  # nobody presses Enter, so nothing happens
        assert "Act 2" not in playing.stdout
        playing.enter()
        playing.wait_for("Act 2")
        playing.leave_alone()
        played = playing.finish()
    questions = played.stdout.count("Predict: ")
    assert played.stdout.count("[Enter]") == len(played.acts) + questions == 7 + 5, str(played)
    assert played.notes[0].startswith("NAIVE violated, as expected: "), str(played)
    assert played.held()
    assert demo_root_znodes(ensemble.hosts) <= before


def single_json_object(text):
    """Assert that the text is one line with a JSON object, and return the object."""
    assert text.count("\n") == 1, text
    report = json.loads(text)
    assert isinstance(report, dict)
    return report


def chapters_of(page):
    """Return the chapters embedded in a timeline page, one for each protocol."""
    found = re.search(r'id="history">(.*?)</script>', page.read_text(encoding="utf-8"), re.DOTALL)
    assert found
    return json.loads(found[1])["chapters"]
