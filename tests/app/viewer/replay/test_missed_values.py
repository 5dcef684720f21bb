"""These tests compare each sentence about a missed value with a reference that reads only the trace.

``python -m tests.app.viewer.replay.test_missed_values`` checks every weak N, W and R up to N = 5.
"""

import itertools
import json
import re
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from app.trace.reader import load_trace
from app.viewer.replay.scene_building import tell_scenes
from tests.app.viewer.replay.traces import TraceBuilder
from tests.commands import ROOT

MISSED = re.compile(r"had to see the newer (\S+), but replicas? ([\d, and]+) replied without")


def weak_tour(n, w, r, seed, operations):
    """Return the trace and the output of the quorum tour with these sizes."""
    with TemporaryDirectory() as folder:
        file = Path(folder, "trace.jsonl")
        options = f"--simulated --weak --n {n} --w {w} --r {r} --seed {seed} --operations {operations}"
        command = [sys.executable, "-m", "app.demo", "hard", *options.split(), "--trace", file]
        output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=200).stdout
        return load_trace(file), output


def blamed_reads(trace):
    """Yield the act, the read, the missed value and the replicas of each sentence about a missed value."""
    for scene in tell_scenes(trace):
        ending_at = {bar.ended: number for number, bar in scene.board.bars.items()}
        for position, step in enumerate(scene.board.steps):
            if "read returns" in step.text and "newer" in step.text:
                value, replicas = MISSED.search(step.text).groups()
                yield scene.act.number, ending_at[position], value, re.findall(r"\d+", replicas)


def is_stale(events, read, value):
    """Return whether ``value`` had overwritten the read's result in every order that real time allows."""
    begins, ends = ({e["operation"]: e for e in events if e["kind"] == kind} for kind in ("invoke", "return"))
    writes = {e["value"]: number for number, e in begins.items() if e["op"] == "write"}

    def precedes(first, second):
        return ends[first]["outcome"] == "ok" and ends[first]["at_ns"] <= begins[second]["at_ns"]

    proofs = [writes[value], *(number for number, end in ends.items() if end.get("value") == value)]
    result = ends[read]["value"]
    is_older = not result or precedes(writes[result], writes[value])
    return is_older and any(precedes(number, read) for number in proofs)


def first_replies(events, read):
    """Return the first value that each replica has sent to a read, in the order of their arrival."""
    # A reply does not count if the check of the replica's host, in the same message, has failed.
    errors = {event["request"] for event in events if event["kind"] == "reply" and "error" in event}
    failed = {e["message"] for e in events if e["kind"] == "request" and e["request"] in errors}
    asked = {
        event["request"]: event["path"].rpartition("replica_")[2]
        for event in events
        if event["kind"] == "request" and (event["operation"], event["op"]) == (read, "get")
        if "replica_" in event["path"] and event["message"] not in failed
    }
    replies = {}
    for event in events:
        if event["kind"] == "reply" and event["request"] in asked and "data" in event:
            replies.setdefault(asked[event["request"]], event["data"].rpartition("\n")[2])
    return replies


def check(trace):
    """Check each sentence about a missed value, and return the numbers of the acts that have one."""
    acts = []
    for act, read, value, replicas in blamed_reads(trace):
        assert is_stale(trace.events, read, value), (act, read, value)
        replies = first_replies(trace.events, read)
        assert len(replicas) >= trace.header["quorum"]["r"]
        assert set(replicas) == set(list(replies)[: len(replicas)]), (act, read, replies)
        assert value not in [replies[replica] for replica in replicas]
        acts.append(act)
    return acts


@pytest.mark.slow
@pytest.mark.parametrize(("n", "w", "r", "seed"), [(5, 3, 2, 7), (3, 1, 1, 1)])
def test_only_a_stale_read_is_said_to_miss_a_value(n, w, r, seed):
    trace, _ = weak_tour(n, w, r, seed, 120)
    assert 2 in check(trace)


@pytest.mark.slow
def test_the_tour_uses_no_internal_name_in_its_title_or_its_verdict():
    trace, output = weak_tour(3, 1, 1, 1, 4)
    assert trace.header["title"] == "Tour: Quorums"
    assert "\nVERDICT violated: client-1 read " in output


@pytest.mark.parametrize(("outcome", "is_blamed"), [("ok", True), ("unknown", False)])
def test_a_read_of_a_write_in_doubt_is_not_said_to_miss_a_later_write(outcome, is_blamed):
    builder, witness = TraceBuilder(), []
    for counter, (value, ending) in enumerate((("green", outcome), ("blue", "ok")), 1):
        witness.append(builder.invoke("write", value))
        builder.store(counter, f"{json.dumps({'counter': counter, 'writer': 'ada'})}\n{value}", 1)
        builder.finish(ending, value)
    witness.append(builder.invoke("read"))
    builder.reply(builder.send("get", 1), data='{"counter": 1, "writer": "ada"}\ngreen', version=1)
    builder.finish(value="green")
    builder.add("verdict", outcome="violated", sentence="a stale read", witness=witness, scope="run")

    said = [blame[2:] for blame in blamed_reads(builder.trace())]

    assert said == [("blue", ["1"])] * is_blamed


def check_all_sizes():
    for n, w, r, seed in itertools.product(range(2, 6), range(1, 5), range(1, 5), range(1, 6)):
        if r + w <= n:
            acts = check(weak_tour(n, w, r, seed, 120)[0])
            assert 2 in acts, (n, w, r, seed)
            sys.stdout.write(f"N={n} W={w} R={r} seed {seed}: sentences in acts {acts}\n")


if __name__ == "__main__":
    check_all_sizes()
