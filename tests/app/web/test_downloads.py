"""These tests check the download of a result: its file name, range requests and conditional requests."""

import threading
import zlib
from urllib.parse import unquote

import pytest
from flask import Flask
from hypothesis import given, strategies as st
from werkzeug.http import parse_options_header
from werkzeug.test import Client

from app.mapreduce.records import Result
from app.web import downloads
from app.web.downloads import content_disposition, download

DATA = bytes(range(256)) * 10
FILE = "6f6ff9a4-9fd0-4ff5-b9b1-0b5f6b2a4e11.1.2a.png"


@pytest.fixture
def get(tmp_path, monkeypatch):
    """Return a function that requests a result. Headers are keyword arguments, with "_" for "-"."""
    monkeypatch.setattr(downloads, "_BLOCK_BYTES", 100)
    monkeypatch.setattr(downloads, "_BLOCKS_PER_TURN", 4)
    path = tmp_path / FILE
    path.write_bytes(DATA)
    result = Result(
        state="done",
        job="equalize",
        name="Grüße.tif",
        extension=".png",
        file=FILE,
        size=len(DATA),
        crc32=zlib.crc32(DATA),
    )
    application = Flask("downloads")
    application.add_url_rule("/", "download", lambda: download(result, path), methods=["GET"])
    client = Client(application)

    def ask(method="GET", **headers):
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        return client.open("/", method=method, headers=named, buffered=True)

    return ask


def test_a_full_download_has_the_uploads_name_a_length_and_an_etag(get):
    answer = get()

    assert (answer.status_code, answer.data) == (200, DATA)
    assert answer.headers["Accept-Ranges"] == "bytes"
    assert answer.headers["Content-Length"] == str(len(DATA))
    assert answer.headers["Content-Type"] == "image/png"
    assert answer.headers["Content-Disposition"] == (
        "inline; filename=\"Grue.png\"; filename*=UTF-8''Gr%C3%BC%C3%9Fe.png"
    )
    assert answer.headers["ETag"]


@pytest.mark.parametrize("headers", [{}, {"Range": "bytes=5-9"}, {"method": "HEAD"}])
@pytest.mark.parametrize(
    "damaged", [b"x" + DATA[1:], DATA[:-1] + b"x", DATA[:-1]], ids=["first", "last", "short"]
)
def test_a_damaged_result_gets_410(get, tmp_path, damaged, headers):
    (tmp_path / FILE).write_bytes(damaged)
    assert get(**headers).status_code == 410


def test_the_checksum_is_computed_in_blocks_and_outside_the_sessions_thread(get, monkeypatch):
    calls = set()

    def crc32(block, start):
        calls.add((len(block), threading.current_thread() is threading.main_thread()))
        return zlib.crc32(block, start)

    monkeypatch.setattr(downloads.fast_crc, "crc32", crc32)
    get()
    assert calls == {(100, False), (60, False)}


@pytest.mark.parametrize(
    ("wanted", "first", "last"),
    [
        ("0-0", 0, 0),
        ("0-99", 0, 99),
        ("99-250", 99, 250),
        ("1000-", 1000, 2559),
        ("-5", 2555, 2559),
        ("-9999", 0, 2559),
        ("2559-99999", 2559, 2559),
    ],
)
def test_a_range_request_gets_206_and_those_bytes(get, wanted, first, last):
    answer = get(Range=f"bytes={wanted}")
    assert (answer.status_code, answer.data) == (206, DATA[first : last + 1])
    assert answer.headers["Content-Range"] == f"bytes {first}-{last}/{len(DATA)}"
    assert answer.headers["Content-Length"] == str(last + 1 - first)


@pytest.mark.parametrize("wanted", ["2560-", "99999-100000", "-0"])
def test_an_unsatisfiable_range_gets_416(get, wanted):
    answer = get(Range=f"bytes={wanted}")
    assert answer.status_code == 416
    assert answer.headers["Content-Range"] == f"bytes */{len(DATA)}"
    assert "2,560 bytes" in answer.json["error"]  # it is an object


@pytest.mark.parametrize(
    "header", ["items=0-5", "bytes=0-5,7-9", "bytes=5-2", "bytes=x", "0-5", "bytes=" + "9" * 5000 + "-"]
)
def test_an_invalid_or_multiple_range_gets_the_whole_file(get, header):
    answer = get(Range=header)
    assert (answer.status_code, answer.data) == (200, DATA)


def test_a_matching_if_none_match_gets_304(get):
    etag = get().headers["ETag"]
    for known in (etag, f'"another", {etag}', "*"):
        answer = get(If_None_Match=known, Range="bytes=0-5")
        assert (answer.status_code, answer.data) == (304, b"")
        assert answer.headers["ETag"] == etag
    assert get(If_None_Match='"another"').status_code == 200


def test_if_range_and_if_match_are_checked_against_the_etag(get):
    etag = get().headers["ETag"]
    assert get(If_Range=etag, Range="bytes=0-5").data == DATA[:6]
    assert get(If_Range='"another"', Range="bytes=0-5").data == DATA
    for known in (etag, f'"another", {etag}', "*"):
        assert get(If_Match=known, Range="bytes=0-5").data == DATA[:6]
    for header in ({}, {"Range": "bytes=0-5"}):
        refused = get(If_Match='"another"', **header)
        assert (refused.status_code, [*(refused.json or [])]) == (412, ["error"])


@pytest.mark.parametrize("part", [{}, {"Range": "bytes=0-5"}, {"Range": "bytes=9999-"}])
def test_a_head_request_ignores_the_range(get, part):
    answer = get("HEAD", **part)
    assert (answer.status_code, answer.data, answer.headers["Content-Length"]) == (200, b"", str(len(DATA)))


def test_a_removed_result_gets_410(get, tmp_path):
    (tmp_path / FILE).unlink()
    assert get().status_code == 410


@given(st.text(min_size=1))
def test_any_file_name_round_trips_through_content_disposition(name):
    try:
        name.encode()
    except UnicodeEncodeError:
        return  # a lone surrogate, which is removed when the upload is received
    header = content_disposition(name)

    assert header.isascii()
    assert header.isprintable()
    kind, _, rest = header.partition("; filename=")
    plain, _, encoded = rest.partition("; filename*=UTF-8''")
    assert kind == "inline"
    assert plain.count('"') == 2
    assert (unquote(encoded) if encoded else plain.strip('"')) == name
    assert parse_options_header(header)[1]["filename"] == name
