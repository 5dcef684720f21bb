"""The stream of events by itself: what resumes, what is bounded, what is sent at all. No server."""

import json
import random
from pathlib import Path

import pytest
from flask import Flask

from app.web import stream as module
from app.web.events import Seats
from app.web.stream import LOGS, PAGE, PLAIN, Stream
from app.web.task_grid import ranges

PAGES = frozenset([PLAIN, PAGE])


def listen(stream, after="", wants=PAGES):
    return stream.follow(wants, after, lambda: True, lambda: {"all": 1}, lambda: [{"pod": "a", "lines": []}])


def events(message):
    """(kind, data) of each event in a message."""
    found = []
    for block in message.strip().split("\n\n"):
        fields = dict(line.partition(": ")[::2] for line in block.split("\n"))
        if "event" in fields:
            found.append((fields["event"], json.loads(fields["data"])))
    return found


def last_id(message):
    return next(line[4:] for line in reversed(message.split("\n")) if line.startswith("id: "))


def opened():
    """A stream, a listener that has had its snapshot, and the id of that."""
    stream = Stream()
    mine = listen(stream)
    next(mine)
    return stream, mine, last_id(next(mine))


def again(stream, known, wants=PAGES):
    """What a listener is sent at first that comes back."""
    mine = listen(stream, known, wants)
    next(mine)
    return events(next(mine))


def test_a_proxy_hands_on_each_event_at_once():
    with Flask("page").test_request_context():
        assert Seats(1).stream(iter([""])).headers["X-Accel-Buffering"] == "no"


def test_who_comes_first_gets_a_snapshot_and_then_what_happens():
    stream = Stream()
    mine = listen(stream)

    assert next(mine).startswith(":")
    assert events(next(mine)) == [("snapshot", {"all": 1})]
    stream.tell("pods", None, lambda: {"x": 1}, urgent=True)
    assert events(next(mine)) == [("pods", {"x": 1})]


def test_who_comes_back_gets_what_was_missed_and_nothing_twice():
    stream, mine, _ = opened()
    stream.tell("pods", None, lambda: 1, urgent=True)
    known = last_id(next(mine))
    mine.close()
    stream.tell("pods", None, lambda: 2, urgent=True)
    stream.tell("object", None, lambda: 3, urgent=True)

    assert again(stream, known) == [("resumed", {"events": 2}), ("pods", 2), ("object", 3)]


@pytest.mark.parametrize("after", ["other.1", "", "x", "{name}.999", "{name}.-1"])
def test_an_id_that_nobody_knows_is_answered_with_a_snapshot(after):
    stream, _, known = opened()
    assert again(stream, after.format(name=known.partition(".")[0]))[0][0] == "snapshot"


def test_who_has_missed_too_much_gets_a_snapshot():
    stream, _mine, known = opened()
    for number in range(module._MOST_KEPT + 1):
        stream.tell("pods", number, dict, urgent=True)
    assert again(stream, known)[0][0] == "snapshot"


def test_a_listener_that_does_not_listen_holds_up_nobody_and_loses_nothing_for_good():
    stream, slow, _ = opened()
    for number in range(3 * module._MOST_WAITING):
        stream.tell("pods", number, dict, urgent=True)

    assert max(listener.queue.qsize() for listener in stream._listeners) <= module._MOST_WAITING
    assert events(next(slow)) == [("snapshot", {"all": 1})]


def test_of_what_happens_in_a_moment_the_latest_counts(monkeypatch):
    monkeypatch.setattr(module, "_MOMENT_S", 2.0)  # on a busy machine 100 calls take more than the 60 ms
    stream, mine, _ = opened()
    stream.tell("job", "a", lambda: 0, urgent=True)
    for number in range(100):
        stream.tell("job", "a", lambda number=number: number)

    assert events(next(mine)) == [("job", 0)]
    assert events(next(mine)) == [("job", 99)]


def test_what_nobody_hears_is_not_even_made():
    stream = Stream()

    stream.tell("job", "a", lambda: pytest.fail("made"), urgent=True)


def test_a_plain_listener_hears_of_jobs_and_not_of_what_a_page_shows():
    stream = Stream()
    plain = listen(stream, wants=frozenset([PLAIN]))
    assert next(plain) == ": welcome\n\n"

    stream.tell("pods", None, lambda: 1, urgent=True)
    stream.tell("job", "a", lambda: 2, urgent=True)

    assert events(next(plain)) == [("job", 2)]


def test_log_lines_go_to_those_who_look_at_logs():
    stream = Stream()
    mine, other = listen(stream, wants=PAGES | {LOGS}), listen(stream)
    next(mine), next(mine), next(other), next(other)
    assert events(next(mine)) == [("log", {"pod": "a", "lines": []})]

    stream.tell("log", "a", lambda: "line", urgent=True)
    stream.tell("pods", None, lambda: 1, urgent=True)

    assert events(next(mine)) == [("log", "line")]
    assert events(next(other)) == [("pods", 1)]


def test_what_is_told_cannot_forge_a_field():
    stream, mine, _ = opened()

    stream.tell("pods", None, lambda: "x\n\nevent: snapshot\ndata: {}\r\u2028", urgent=True)

    assert events(next(mine)) == [("pods", "x\n\nevent: snapshot\ndata: {}\r\u2028")]


@pytest.mark.parametrize("seed", range(30))
def test_ranges_name_every_task_once(seed):
    choose = random.Random(seed)
    indices = {index for index in range(choose.randrange(300)) if choose.random() < choose.choice((0.1, 0.9))}
    named = []
    for part in filter(None, ranges(indices).split(",")):
        begin, _, end = part.partition("-")
        named += range(int(begin), int(end or begin) + 1)
    assert named == sorted(indices)


def test_the_web_ui_needs_no_build_step_and_no_other_host():
    files = list((Path(__file__).resolve().parents[2] / "app" / "web" / "static").iterdir())

    assert {file.suffix for file in files} == {".html", ".css", ".js", ".svg"}
    # The name of SVG itself is one.
    assert {file.name for file in files if "://" in file.read_text(encoding="utf-8")} <= {"icon.svg"}
