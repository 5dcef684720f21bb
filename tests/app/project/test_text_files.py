"""These tests check that a file's letters are read exactly, or that the file is refused with its line."""

import io
from unittest.mock import MagicMock

import pytest

from app.project.text_files import TextError, decode_text, read_limited, read_source, read_text

TEXT = "first\n\n> Привет\nlast"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_utf_8_and_utf_16_give_the_same_text(encoding, mark, line_end):
    assert decode_text((mark + TEXT.replace("\n", line_end)).encode(encoding), "a.txt") == TEXT


@pytest.mark.parametrize(
    ("data", "line"),
    [
        (TEXT.encode("cp1251"), 3),
        (TEXT.replace("\n", "\r").encode("cp1251"), 3),
        (b"\xef\xbb\xbf" + TEXT.replace("\n", "\r\n").encode("cp1251"), 3),
        (TEXT.encode("utf-16")[:-1], 4),
        (b"PK\x03\x04\n\0\0", 2),
    ],
    ids=["code page", "CR", "after a byte order mark", "cut off", "binary"],
)
def test_another_file_is_refused_with_its_line(data, line, tmp_path):
    (file := tmp_path / "a.txt").write_bytes(data)
    with pytest.raises(TextError, match=rf"a\.txt: line {line}: .* save it as UTF-8$"):
        read_text(file)


def test_a_file_at_the_limit_is_read():
    assert read_limited(io.BytesIO(b"12345"), "a.txt", 5) == b"12345"


def test_a_large_file_is_refused_unread():
    stream = MagicMock(wraps=io.BytesIO(b"123456"))
    with pytest.raises(TextError, match="larger than the limit of 5 bytes"):
        read_limited(stream, "a.txt", 5)
    stream.read.assert_not_called()


@pytest.mark.parametrize(
    ("data", "text"),
    [
        ("x = 'é'\r\n".encode("utf-8-sig"), "x = 'é'\n"),
        ("# coding: cp1251\nx = 'Я'".encode("cp1251"), "# coding: cp1251\nx = 'Я'"),
        ("# é\nx = 1".encode("cp1252"), "# \ufffd\nx = 1"),
        (b"", ""),
    ],
)
def test_python_source_is_read_as_an_import_reads_it(data, text, tmp_path):
    (file := tmp_path / "a.py").write_bytes(data)
    assert read_source(file) == text


def test_python_source_that_declares_an_unknown_encoding_is_refused(tmp_path):
    (file := tmp_path / "a.py").write_bytes(b"# coding: utf-9\n")
    with pytest.raises(TextError, match="remove that comment"):
        read_source(file)
