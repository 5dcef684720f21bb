"""These tests check that the reader accepts a trace in any ordinary encoding, and refuses a malformed one."""

import json
import os
import zipfile
from pathlib import PurePath

import pytest

from app.trace import reader
from app.trace.format import Trace, TraceError
from app.trace.reader import is_trace, load_trace, read_trace
from tests.commands import python

HEADER = {
    "kind": "trace", "version": 1, "title": "a run", "simulated": True, "seed": 1, "guarantee": "",
    "workload": "", "max_events": 100,
}  # fmt: skip
CAUSE = {"participant": "client-1", "operation": 1}
INVOKE = {"kind": "invoke", "at_ns": 1, **CAUSE, "op": "write", "key": "x", "value": 'é},"",{\n\u2028'}
REQUEST = {"kind": "request", "at_ns": 2, **CAUSE, "request": 1, "message": 1, "op": "get", "code": None}
REQUEST |= {"path": "/x"}
REPLY = {"kind": "reply", "at_ns": 3, **CAUSE, "request": 1, "zxid": 4}
RETURN = {"kind": "return", "at_ns": 4, **CAUSE, "outcome": "ok", "value": 1}
VERDICT = {"kind": "verdict", "at_ns": 5, "outcome": "held", "sentence": "", "witness": [1], "scope": "run"}
TRACE = Trace(HEADER, [INVOKE, REQUEST, REPLY, RETURN, VERDICT])


def with_line(number, replacement):
    lines = list(TRACE.lines())
    lines[number - 1] = replacement if isinstance(replacement, str) else json.dumps(replacement)
    return lines


def test_a_long_trace_is_read_back_unchanged():
    acts = [{"kind": "act", "at_ns": 9, "title": f'{number}"}},"",{{'} for number in range(2500)]
    trace = Trace(HEADER, TRACE.events + acts)
    assert read_trace(trace.lines()) == trace


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("line_break", ["\n", "\r\n", "\r", "\n\n"])
def test_encoding_line_breaks_and_field_order_do_not_matter(encoding, line_break, tmp_path):
    lines = [json.dumps(json.loads(line), sort_keys=True, ensure_ascii=False) for line in TRACE.lines()]
    file = tmp_path / "trace.jsonl"
    file.write_bytes(line_break.join(lines).encode(encoding))
    assert is_trace(line_break.join(lines))
    assert load_trace(file) == TRACE


def directory_entry(file):
    (entry,) = os.scandir(file.parent)
    return entry


@pytest.mark.parametrize("name_of", [str, PurePath, directory_entry])
def test_a_file_name_may_be_a_text_or_any_path(tmp_path, name_of):
    file = tmp_path / "trace.jsonl"
    file.write_bytes("".join(TRACE.lines()).encode())
    assert load_trace(name_of(file)) == TRACE


def test_a_trace_may_be_in_a_zip_archive(tmp_path):
    with zipfile.ZipFile(tmp_path / "traces.zip", "w") as archive:
        archive.writestr("trace.jsonl", "".join(TRACE.lines()))
        assert load_trace(zipfile.Path(archive, "trace.jsonl")) == TRACE


@pytest.mark.parametrize(
    ("number", "replacement"),
    [
        (1, HEADER | {"version": 2}),
        (1, INVOKE),
        (2, "{not json"),
        (2, "[1]"),
        (2, "[" * 100_000),
        (2, '{"kind": "act", "at_ns": 1, "title": "a", "title": "b"}'),
        (2, INVOKE | {"kind": "teleport"}),
        (2, INVOKE | {"at_ns": -1}),
        (2, INVOKE | {"at_ns": True}),
        (2, INVOKE | {"at_ns": 10**30}),
        (2, INVOKE | {"value": float("nan")}),
        (2, INVOKE | {"op": ["write"]}),
        (2, INVOKE | {"two\nlines": 1}),
        (2, {"kind": "invoke", "at_ns": 1}),
        (3, INVOKE),
        (3, REQUEST | {"at_ns": 0}),
        (3, REQUEST | {"operation": 2}),
        (3, REQUEST | {"code": 1}),
        (3, REQUEST | {"message": 7}),
        (3, REQUEST | {"op": "multi"}),
        (3, REQUEST | {"op": "multi", "parts": [{"op": "set"}]}),
        (4, REPLY | {"request": 2}),
        (5, REPLY),
        (5, RETURN | {"version": ["a", 1]}),
        (6, VERDICT | {"witness": [2]}),
        (7, {"kind": "end", "events": 4}),
    ],
    ids=lambda value: str(value)[-30:],
)
def test_a_malformed_line_is_refused_with_its_number(number, replacement):
    with pytest.raises(TraceError, match=rf"\Aline {number}: [^\n]+\Z"):
        read_trace(with_line(number, replacement))


@pytest.mark.parametrize("between", [",", ",-Infinity,", ",-1e999,"])
def test_an_event_must_be_on_one_line_of_its_own(between):
    """There are as many events as lines, because one event is split and two share a line."""
    header, invoke, request, reply, *rest = TRACE.lines()
    lines = [header, invoke.strip() + between + request, reply.replace("}", ',"parts":[{}'), "{}]}", *rest]
    with pytest.raises(TraceError, match=r"^line 2: "):
        read_trace(lines)


def test_a_value_may_be_the_mark_that_separates_lines_while_they_are_decoded():
    trace = Trace(HEADER, [INVOKE | {"value": ",-Infinity,"}])
    assert read_trace(trace.lines()) == trace


def test_a_malformed_line_is_reported_before_a_later_line_that_is_too_long(monkeypatch):
    monkeypatch.setattr(reader, "MAX_LINE_CHARACTERS", 500)
    with pytest.raises(TraceError, match=r"^line 3: "):
        read_trace([*with_line(3, "{"), "x" * 501])


def test_a_trace_that_was_cut_off_is_refused():
    with pytest.raises(TraceError, match=r"^line 6: "):
        read_trace(list(TRACE.lines())[:-1])


def test_two_traces_in_one_file_are_refused():
    with pytest.raises(TraceError, match=r"^line 8: "):
        read_trace([*TRACE.lines(), *TRACE.lines()])


def test_bytes_that_are_not_unicode_are_refused_with_their_line(tmp_path):
    file = tmp_path / "trace.jsonl"
    file.write_bytes("".join(TRACE.lines()).encode().replace(b'"/x"', b'"/\xe9"'))
    with pytest.raises(TraceError, match=r"^line 3: "):
        load_trace(file)


@pytest.mark.parametrize(
    ("limit", "value", "number"),
    [("MAX_LINES", 3, 4), ("MAX_LINE_CHARACTERS", 50, 1), ("MAX_CHARACTERS", 150, 2)],
)
def test_the_reader_stops_at_its_limits(limit, value, number, monkeypatch):
    monkeypatch.setattr(reader, limit, value)
    with pytest.raises(TraceError, match=rf"^line {number}: "):
        read_trace(TRACE.lines())


@pytest.mark.parametrize("beginning", ["", "\x00", '{"process": "client-1"}\n', "[1]"])
def test_other_files_are_not_taken_for_traces(beginning):
    assert not is_trace(beginning)


def test_the_reader_needs_neither_kazoo_nor_eventlet():
    program = "import sys, app.trace.reader; print({'kazoo', 'eventlet'} & sys.modules.keys())"
    assert python("-c", program).stdout == "set()\n"
