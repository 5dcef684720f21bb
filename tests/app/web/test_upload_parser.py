"""These tests check how uploads from real clients are parsed: file name, fields and media type."""

import pytest
from flask import Flask

from app.mapreduce.uploads import UploadDisk
from app.mapreduce.volume import Volume
from app.web.error_responses import BadRequest
from app.web.upload_parser import receive_upload

FILE = b'form-data; name="image"; filename="a.png"'


@pytest.fixture
def receive_form(tmp_path):
    """Yield a function that receives a form made of (header, content) parts and returns the upload."""
    disk = UploadDisk(tmp_path / "own", Volume(tmp_path / "shared"))
    spools = []

    def receive_form(*parts, kind="multipart/form-data; boundary=x", **environ):
        body = (
            b"".join(b"--x\r\nContent-Disposition: %s\r\n\r\n%s\r\n" % part for part in parts) + b"--x--\r\n"
        )
        with Flask(__name__).test_request_context(
            "/upload", method="POST", data=body, content_type=kind, environ_overrides=environ
        ):
            found = receive_upload(disk, 1 << 20)
        spools.append(found.spool)
        return found

    yield receive_form
    for spool in spools:
        spool.close()


@pytest.mark.parametrize(
    ("head", "name"),
    [
        ('filename="Grüße.png"'.encode(), "Grüße.png"),
        ('filename="Grüße – 5 €.png"'.encode("cp1252"), "Grüße – 5 €.png"),
        (b"filename*=UTF-8''Gr%C3%BC%C3%9Fe.png", "Grüße.png"),
        (b"filename=\"Gruesse.png\"; filename*=utf-8'de'Gr%c3%bc%c3%9fe.png", "Grüße.png"),
        (b"filename*=iso-8859-1''Gr%FC%DFe.png; filename=Gruesse.png", "Grüße.png"),
        (b'filename="=?UTF-8?B?R3LDvMOfZS5wbmc=?="', "Grüße.png"),
        (b'filename="=?iso-8859-1?Q?Gr=FC=DFe.png?="', "Grüße.png"),
        (b'filename="=?x.png"', "=?x.png"),
        (b'filename="=?none?B?eA==?="', "=?none?B?eA==?="),
        (b"filename*=none''x%20y.png; filename=\"z.png\"", "z.png"),
        (b"filename=a.png", "a.png"),
        (b'filename=""', "unnamed"),
    ],
)
def test_a_file_name_is_decoded_in_every_client_encoding(receive_form, head, name):
    assert receive_form((b'form-data; name="image"; ' + head, b"data")).name == name


@pytest.mark.parametrize(
    "name",
    [
        "Screenshot 2026-12-18 at 9.41.00\u202fAM.png",
        "写真\u3000一.png",
        "👩\u200d👩\u200d👧.png",
        "می\u200cخواهم.txt",
        "🏴󠁧󠁢󠁥󠁮󠁧󠁿❤\ufe0f.png",
    ],
)
def test_a_file_name_keeps_its_unicode_spaces_and_joiners(receive_form, name):
    assert receive_form((f'form-data; name="image"; filename="{name}"'.encode(), b"data")).name == name


def test_control_characters_are_removed_from_a_file_name(receive_form):
    head = 'form-data; name="image"; filename="a\u202egnp\u2028\x7f\x85.exe"'
    assert receive_form((head.encode(), b"data")).name == "agnp.exe"


@pytest.mark.parametrize("kind", ["Multipart/Form-Data; Boundary=x", 'multipart/FORM-DATA;boundary="x"'])
def test_the_media_type_is_case_insensitive(receive_form, kind):
    assert receive_form((FILE, b"data"), kind=kind).spool.size == 4


def test_a_field_may_repeat_only_with_the_same_value(receive_form):
    job = b'form-data; name="job"'
    assert receive_form((job, b" wordcount\n"), (FILE, b"data"), (job, b"wordcount")).fields == {
        "job": "wordcount"
    }
    with pytest.raises(BadRequest, match="'job' appears twice"):
        receive_form((job, b"wordcount"), (FILE, b"data"), (job, b"equalize"))


def test_a_request_without_a_length_gets_411(receive_form):
    with pytest.raises(BadRequest, match="Content-Length") as endless:
        receive_form((FILE, b"data"), CONTENT_LENGTH="")
    assert endless.value.status == 411
