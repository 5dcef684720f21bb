"""These tests check that any data in a znode is either parsed or refused with a one-line message."""

import json

import pytest
from hypothesis import given, strategies as st

from app.cluster.election import sorted_seats
from app.cluster.live_workers import parse_worker_status
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Ack, Outcome
from app.consistency.engine.versions import Version, decode
from app.consistency.eventual import parse, parse_leniently
from app.demo.worker_service.messages import Reply, Report, Request
from app.errors import Malformed, Refused
from app.mapreduce.records import Attempt, Done, Manifest, NewerFormat, Offer, Plan, Result
from app.zookeeper.znode_parsing import MAX_INTEGER, Stored, json_object

RECORDS = [
    Ack, Attempt, Done, Manifest, Offer, Outcome, Plan, Reply, Report, Request, Result
]  # fmt: skip
READERS = {
    **{record.__name__: record.from_bytes for record in RECORDS},
    "Epoch": lambda data: Epoch.from_znode(data, 7),
    "replica": decode,
    "configuration": parse,
    "a worker": parse_worker_status,
    "object": json_object,
    "what a change is merged into": parse_leniently,
}
# The records' field names, so that some generated objects pass the check for unknown fields.
FIELDS = sorted(
    {name for record in RECORDS for name in record.model_fields} | {"number", "counter", "writer"}
)
MOST_LETTERS = 500

values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.just(10**4000),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.sampled_from(FIELDS), inner, max_size=8),
    max_leaves=12,
)
objects = st.dictionaries(st.sampled_from(FIELDS), values, max_size=10)
NASTY = [
    b"", b"\xff\xfe", b"[" * 200_000, b'{"a":' * 200_000, b"9" * 1_000_000, b'"' + b"x" * 1_000_000,
    b'{"number":' + b"9" * 4_000 + b"}", b'{"number":1e999}', b'{"number":NaN}', b'{"number":-1}',
    b'{"primary":"\\ud800","number":1}', b'{"counter":' + b"9" * 5_000 + b',"writer":""}\n',
    b"null", b"[]", b"{}",
]  # fmt: skip


@pytest.mark.parametrize("reader", READERS)
def test_extreme_inputs_are_read_or_refused(reader):
    for data in NASTY:
        read_or_refused(READERS[reader], data)


@given(st.sampled_from(sorted(READERS)), st.binary() | objects.map(lambda value: json.dumps(value).encode()))
def test_any_bytes_are_read_or_refused(reader, data):
    read_or_refused(READERS[reader], data)


def read_or_refused(reader, data):
    """Assert that the reader parses the data or raises Malformed with one short line."""
    value, message = None, ""
    try:
        value = reader(data)
    except Malformed as error:
        message = str(error)
    assert len(message) < MOST_LETTERS
    assert "\n" not in message
    if isinstance(value, Stored):
        assert type(value).from_bytes(value.to_bytes()) == value, "what was read can be written again"


@given(st.dictionaries(st.text(max_size=3), values, max_size=3))
def test_an_object_with_an_out_of_range_number_is_refused(value):
    def numbers(node):
        if isinstance(node, dict | list):
            inside = node.values() if isinstance(node, dict) else node
            return [number for part in inside for number in numbers(part)]
        return [node] if isinstance(node, int | float) else []

    fits = all(abs(number) <= MAX_INTEGER for number in numbers(value))
    try:
        read = json_object(json.dumps(value).encode())
    except Malformed:
        assert not fits or "\\ud" in json.dumps(value)
    else:
        assert fits
        assert read == value
        assert json.loads(json.dumps(read, allow_nan=False)) == value, "and a page can be told of it"


def test_an_epoch_number_above_the_znode_version_is_malformed():
    """Otherwise later epochs would count on from the forged number, until one is too large to write."""
    data = Epoch(8, "a", "a~1~0000000001").to_bytes()

    assert Epoch.from_znode(data, 8).number == 8
    with pytest.raises(Malformed, match="changed only 7 times"):
        Epoch.from_znode(data, 7)


@pytest.mark.parametrize("field", ["primary", "primary_seat", "backup", "backup_seat"])
@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "/", "x\0", "a" * 300, "../../nodes"])
def test_a_name_in_an_epoch_is_one_component_of_a_path(field, name):
    with pytest.raises(Malformed):
        Epoch.from_znode(json.dumps({"number": 1, field: name}).encode(), 1)


@pytest.mark.parametrize("sha256", ["", "../../../etc/passwd", "x" * 64, "0" * 63, "0" * 64 + "\n"])
def test_a_digest_used_in_a_file_name_must_be_valid(sha256):
    fields = {"decision": "aborted", "by": "a", "epoch": 1, "size": 0, "sha256": sha256}

    with pytest.raises(Malformed):
        Outcome.from_bytes(json.dumps(fields).encode())


@pytest.mark.parametrize(
    ("record", "said"),
    [
        (Manifest, {"job": "equalize", "name": "n" * 900_000, "size": 1, "sha256": "0" * 64}),
        (Attempt, {"number": 1, "by": "a", "errors": ["e" * 900_000]}),
        (Attempt, {"number": 1, "by": "a", "errors": ["e"] * 200_000}),
        (Done, {"by": "a", "attempt": 1, "error": "e" * 900_000}),
    ],
)
def test_fields_that_are_copied_into_other_records_are_bounded(record, said):
    """Otherwise the server would disconnect the client that copies the field, on every retry."""
    with pytest.raises(Malformed):
        record.from_bytes(json.dumps(said).encode())


@pytest.mark.parametrize(
    "forged", ["0", "junk", "worker-0", "~", "~~0000000000", "a~b", "a~b~1", "a/b~c~0000000000", "9" * 5000]
)
def test_a_malformed_seat_name_is_ignored(forged):
    seats = ["b~ff~0000000002", "a~aa~0000000001"]

    assert sorted_seats([forged, *seats]) == ("a~aa~0000000001", "b~ff~0000000002")


def test_a_version_above_the_maximum_is_refused():
    assert Version(MAX_INTEGER, "").counter == MAX_INTEGER
    with pytest.raises(Refused):
        Version(MAX_INTEGER + 1, "")


class _NextAttempt(Attempt):
    """An Attempt of a future release. A record states its format once that differs from release 10.1's."""

    FORMAT = 2

    host: str = ""


def test_a_newer_format_is_reported_and_the_current_one_is_read_by_both():
    today, later = Attempt(number=3, by="a"), _NextAttempt(number=3, by="a", host="b")

    assert today.to_bytes() == b'{"number":3,"by":"a","errors":[]}', "10.1 takes no other field"
    assert _NextAttempt.from_bytes(today.to_bytes()) == _NextAttempt(number=3, by="a")
    assert _NextAttempt.from_bytes(later.to_bytes()) == later
    with pytest.raises(NewerFormat, match=r"format 2, .* up to 1"):
        Attempt.from_bytes(later.to_bytes())


def test_an_invalid_record_without_a_format_is_not_reported_as_newer():
    with pytest.raises(Malformed) as raised:
        Attempt.from_bytes(b'{"number":3,"host":"b"}')
    assert not isinstance(raised.value, NewerFormat)
