"""What a job's calls read and write: parts of files, checked, and not copied where they are large.

A large part is mapped into memory: its pages are the page cache's, which the system takes back when it needs
room, and no limit counts them. Truncating a mapped file kills its reader (SIGBUS): that ends a job's
process, and no worker.
"""

import codecs
import errno
import mmap
import re
import zlib
from base64 import b64decode, b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, NonNegativeInt

from app.jobs.job import Buffer
from app.system import IS_POSIX

_MAPPED_FROM = 1 << 20  # from here on to map is cheaper than to read
_POPULATE = getattr(mmap, "MAP_POPULATE", 0)  # on Linux: all pages at once


class Damaged(Exception):
    """A file is missing, or isn't what its record says."""

    def __init__(self, message: str, index: int | None = None) -> None:
        super().__init__(message)
        self.index = index  # of several results; 0 for a task's piece; None: it was something else


class Slice(BaseModel, frozen=True, extra="forbid"):
    """Some bytes: of a file, or, if they are few, here."""

    size: NonNegativeInt
    crc32: int
    inline: str | None = None  # the bytes themselves, in base64
    file: Path = Path()
    offset: NonNegativeInt = 0

    @classmethod
    def of(cls, data: Buffer) -> "Slice":
        """These bytes, inline."""
        return cls(size=len(data), crc32=zlib.crc32(data), inline=b64encode(data).decode())

    def read(self, index: int | None = None) -> Buffer:
        """The bytes, checked. Raises Damaged, with this ``index``, or OSError."""
        data: Buffer
        try:
            data = b64decode(self.inline) if self.inline is not None else self._of_file()
        except FileNotFoundError as error:
            raise Damaged(f"{self.file.name} is missing", index) from error
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            raise Damaged(f"{self.file.name} can't be read: {error.strerror}", index) from error
        except ValueError:  # it is no base64, or ends behind the file's end
            data = b""
        if len(data) != self.size or zlib.crc32(data) != self.crc32:
            place = f"{self.file.name or 'a result'} is damaged"
            raise Damaged(f"{place}: bytes {self.offset:,} to {self.offset + self.size:,}", index)
        return data

    def is_whole(self) -> bool:
        """Whether it can be read. Raises OSError."""
        try:
            self.read()
        except Damaged:
            return False
        return True

    def _of_file(self) -> Buffer:
        with self.file.open("rb", buffering=0) as handle:
            if self.size < _MAPPED_FROM or not IS_POSIX:  # Windows removes no file that is mapped
                handle.seek(self.offset)
                return handle.read(self.size)
            before = self.offset % mmap.ALLOCATIONGRANULARITY
            mapped = mmap.mmap(
                handle.fileno(),
                before + self.size,
                flags=mmap.MAP_SHARED | _POPULATE,
                prot=mmap.PROT_READ,
                offset=self.offset - before,
            )
            return memoryview(mapped)[before:]


EMPTY = Slice.of(b"")


def write(path: Path, data: Buffer) -> None:
    """A new file, not yet synced. Raises OSError; then nothing is left."""
    with new_file(path), path.open("xb") as handle:
        handle.write(data)


@contextmanager
def new_file(path: Path) -> Iterator[None]:
    """Make the folder of a file that is to be; if that fails in the block, the file is gone again."""
    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        yield
    except FileExistsError:
        raise  # somebody else's
    except BaseException:
        path.unlink(missing_ok=True)
        raise


# --- what a file is, by how it begins: a refusal names it, whatever the file is called ----------------------

Format = Literal["TIFF", "PNG", "JPEG"]
_FORMATS: dict[bytes, Format] = {b"\x89PNG\r\n\x1a\n": "PNG", b"\xff\xd8\xff": "JPEG"}
_FORMATS |= dict.fromkeys([b"II*\x00", b"MM\x00*", b"II+\x00", b"MM\x00+"], "TIFF")
# What phones, browsers and offices write; "." is any byte. The first that fits counts.
HEIC = "a HEIC picture"
_KINDS = {
    "an AVIF picture": rb"....ftyp(?!hei|hev)(....){0,9}?avi[fs]",  # as any of its brands
    HEIC: rb"....ftyp(hei|hev|mif1|msf1)",
    "a video": rb"....ftyp(qt|mp4|iso|M4V|3gp)",
    "a WebP picture": rb"RIFF....WEBP",
    "a GIF": rb"GIF8[79]a.*\0",
    "a BMP": rb"BM....\0\0\0\0",
    "a Photoshop picture": rb"8BPS\0",
    "a JPEG 2000 or JPEG XL picture": rb"\xff\x4f\xff\x51|\xff\x0a|\0\0\0\x0cj(P  |XL )\r\n\x87\n",
    "a PBM, PGM or PPM picture": rb"P[1-6]\s(#[^\n]*\n|\s)*\d+\s+\d+\s",
    "an SVG drawing": rb"\s*(<[?!][^>]*>\s*)*<svg",
    "a web page": rb"\s*(<!doctype html|(<[?!][^>]*>\s*)*<html)",
    "a PDF": rb"%PDF-",
    "an RTF document": rb"\{\\rtf",
    "an Office document or a ZIP archive": rb"PK\x03\x04|\xd0\xcf\x11\xe0",
}
_PATTERNS = {kind: re.compile(begins, re.DOTALL | re.IGNORECASE) for kind, begins in _KINDS.items()}


def format_of(start: bytes) -> Format | None:
    """The format of a picture that we can read."""
    return next((format_ for magic, format_ in _FORMATS.items() if start.startswith(magic)), None)


def kind_of(start: bytes) -> str | None:
    """In words, with its article; None if it is none of these. ``start``: some hundred bytes."""
    if format_ := format_of(start):
        return f"a {format_}"
    start = start.removeprefix(codecs.BOM_UTF8)
    return next((kind for kind, begins in _PATTERNS.items() if begins.match(start)), None)
