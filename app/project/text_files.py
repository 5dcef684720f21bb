"""This module turns the files that people write into strings.

UTF-8 and UTF-16 open. Any other file is refused, because it does not say which letters its bytes stand for.
A gradebook and a job's input are the exceptions: the first must be written back byte for byte, and the second
is too large to hold in memory.
"""

import errno
import io
import json
import os
import re
import tokenize
from pathlib import Path
from typing import IO

MAX_BYTES = 16 << 20
_CHUNK_BYTES = 1 << 20
_WRONG_FILE = "check the file's name"


class TextError(OSError):
    """A file is too large, or is not text in a known encoding.

    As in any other error of reading a file, ``filename`` names the file. ``strerror`` has the cause and the
    remedy.
    """

    def __str__(self) -> str:
        return f"{self.filename}: {self.strerror}"


def read_text(file: Path, max_bytes: int = MAX_BYTES) -> str:
    """Return the text of a file, as :func:`decode_text` does.

    Raises:
        TextError: The file has more than ``max_bytes``, or is not text in a known encoding.
        OSError: The file cannot be read.
    """
    with file.open("rb") as stream:
        return decode_text(read_limited(stream, file, max_bytes), file)


def read_source(file: Path, max_bytes: int = MAX_BYTES) -> str:
    """Return the text of a Python file. Python's own rules apply: it is UTF-8 unless it declares otherwise.

    Other bytes become U+FFFD. An import accepts them in a comment, and reports them anywhere else.

    Raises:
        TextError: The file has more than ``max_bytes``, or declares an unknown encoding.
        OSError: The file cannot be read.
    """
    with file.open("rb") as stream:
        data = read_limited(stream, file, max_bytes)
    lines = (line.decode(errors="replace").encode() for line in data.splitlines())
    try:
        encoding, _ = tokenize.detect_encoding(lines.__next__)
        return io.TextIOWrapper(io.BytesIO(data), encoding, "replace").read()
    except SyntaxError, LookupError:
        problem = "its `coding` comment is wrong: remove that comment, and save the file as UTF-8"
        raise TextError(errno.EILSEQ, problem, str(file)) from None


def decode_text(data: bytes | bytearray, name: Path | str) -> str:
    """Return the text of a file without a byte order mark, and with a line feed at the end of its lines.

    Args:
        data: The contents of the file.
        name: The file's name in an error.

    Raises:
        TextError: The contents are not text in a known encoding. The message names the first such line.
    """
    try:
        text = data.decode(json.detect_encoding(data))  # nothing in this function is particular to JSON
    except UnicodeDecodeError as error:
        raise _not_text(error.object[: error.start].decode(error.encoding, "replace"), name) from None
    if "\0" in text:  # a binary file can be valid UTF-8 by chance
        raise _not_text(text.partition("\0")[0], name)
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _not_text(text_before: str, name: Path | str) -> TextError:
    line = len(re.findall(r"\r\n?|\n", text_before)) + 1
    problem = f"line {line}: this is not UTF-8 or UTF-16 text: open the file, and save it as UTF-8"
    return TextError(errno.EILSEQ, problem, str(name))


def read_limited(stream: IO[bytes], name: Path | str, max_bytes: int, remedy: str = _WRONG_FILE) -> bytearray:
    """Read a stream to its end. Refuse a large file unread, and a pipe as soon as it passes the limit.

    Args:
        stream: An open file, or standard input.
        name: The file's name in an error.
        max_bytes: The largest size that is accepted.
        remedy: What the user should do about a larger file.

    Raises:
        TextError: The stream has more than ``max_bytes``.
    """
    data, size = bytearray(), 0
    if stream.seekable():
        start = stream.tell()
        size = stream.seek(0, os.SEEK_END) - start
        stream.seek(start)
    while size <= max_bytes and (chunk := stream.read(_CHUNK_BYTES)):
        data += chunk
        size = len(data)
    if size > max_bytes:
        limit = f"{max_bytes:,} bytes" if max_bytes % (1 << 20) else f"{max_bytes >> 20} MiB"
        raise TextError(errno.EFBIG, f"the file is larger than the limit of {limit}: {remedy}", str(name))
    return data
