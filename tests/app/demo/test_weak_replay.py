"""These tests compare the replay's sentence about the weak tour's stale read with the trace's replies."""

import json
import re

import pytest

from app.trace.reader import read_trace
from app.viewer.replay.scene_building import tell_scenes


def replies_to_the_read(events):
    """Return the replica and the value of each reply that the read has received before it returned."""
    (read,) = (one["operation"] for one in events if one.get("kind") == "invoke" and one["op"] == "read")
    replicas, replies = {}, []
    for event in (one for one in events if one.get("operation") == read):
        if event["kind"] == "request" and (found := re.search(r"/replica_(\d+)$", event.get("path", ""))):
            replicas[event["request"]] = found[1]
        elif event["kind"] == "reply" and event["request"] in replicas and "data" in event:
            replies.append((replicas[event["request"]], event["data"].partition("\n")[2]))
        elif "outcome" in event:
            break
    return replies


def numbers_after(words, sentence):
    """Return the replicas that the sentence lists after these words."""
    found = re.search(rf"{words} replicas? ((?:\d+(?:, | and )?)+)", sentence)
    return set(re.findall(r"\d+", found[1])) if found else set()


@pytest.mark.parametrize(("n", "w", "r"), [(5, 3, 2), (5, 2, 1), (4, 2, 2)])
def test_the_sentence_about_the_stale_read_agrees_with_its_replies(n, w, r, simulate, tmp_path):
    sizes = ("--n", str(n), "--w", str(w), "--r", str(r))
    simulate("hard", "--weak", *sizes, "--acts", "2", "--trace", str(tmp_path / "trace"))
    lines = (tmp_path / "trace").read_text(encoding="utf-8").splitlines()
    replies = replies_to_the_read([json.loads(line) for line in lines])
    steps = [step.text for scene in tell_scenes(read_trace(lines), [2]) for step in scene.board.steps]
    (sentence,) = (text for text in steps if "read returns green" in text)

    with_blue = {replica for replica, value in replies if value == "blue"}
    assert ("saw no other value" in sentence) == (not with_blue)
    assert numbers_after("got blue from", sentence) == with_blue
    assert numbers_after("heard (?:only )?from", sentence) == {replica for replica, _ in replies[:r]}
    assert {value for _, value in replies[:r]} == {"green"}
