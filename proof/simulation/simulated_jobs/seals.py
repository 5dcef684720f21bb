"""This module defines ``seals``, a test job with two phases and slow tasks.

Small task results fit in znodes, while larger results and some reduced values need files. The output does
not depend on chunk_size or on which attempt of a task succeeds. For some inputs the job's code raises an
exception, either once or always.

The input is a sequence of rows. Its first byte decides whether tasks read the upload or a copy, and its
third byte decides whether the code raises. The second byte of each row decides how long that row takes.
"""

import hashlib
import time
import zlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from pydantic import JsonValue

from app.jobs.job import Buffer, Job, Piece, Split

ROW_BYTES = 16
# How often a result repeats each row's digest. A result of more than three rows then needs a file.
_TIMES = 40
# About one reduced value in this many is too large for a znode.
_LARGE_VALUE = 5
# The longest time that mapping one row takes, in seconds.
_SLOWEST_S = 0.4
# The steps that can raise. A step raises always if the input's third byte is below _ALWAYS, and otherwise
# once if that byte is below _ONCE.
_PLACES = ("gather", "reduce", "seal", "finish")
_ALWAYS, _ONCE = 24, 80


def rows_of(data: bytes) -> list[bytes]:
    """Split ``data`` into rows of ``ROW_BYTES`` bytes."""
    return [data[begin : begin + ROW_BYTES] for begin in range(0, len(data), ROW_BYTES)]


def value_of(rows: Sequence[bytes]) -> bytes:
    """Return the reduced value: the digest of all rows, repeated for some inputs to make it large."""
    digest = hashlib.sha256(b"".join(rows)).digest()
    return digest * (9_000 if len(rows) % _LARGE_VALUE == 0 else 1)


def result_of(data: bytes) -> bytes:
    """Return the output that the job must produce for the input ``data``."""
    rows = rows_of(data)
    value = value_of(rows)
    return "\n".join(_seal(row, value[:32]).hex() for row in rows).encode()


def fails(data: bytes) -> bool:
    """Return whether the job must fail for the input ``data``, because its code always raises."""
    return data[2] < _ALWAYS


class Seals(Job):
    """A job that "seals" each row by hashing it together with a digest of all rows.

    Attributes:
        mapped: Callbacks that run at the end of each map, in the worker's simulated process. They let a
            nemesis inject a fault at that point.
    """

    phases = ("gather", "seal")
    accepts = "anything"

    def __init__(self) -> None:
        self.mapped: list[Callable[[], object]] = []
        self._raised: set[JsonValue] = set()  # the jobs that have already raised

    def check(self, source: Path) -> str:
        """Accept any input, and return the suffix ".txt"."""
        return ".txt"

    def split(self, source: Path, array: Path, chunk_size: int) -> Split:
        """Split the input into pieces of ``chunk_size`` rows, at most 1,000.

        About half of all inputs are copied to ``array``, which the tasks then read instead of the upload.
        """
        data = source.read_bytes()
        in_source = data[0] % 2 == 0
        if not in_source:
            array.write_bytes(data)
        step = min(chunk_size, 1_000) * ROW_BYTES
        pieces = [
            Piece(begin, len(data[begin : begin + step]), zlib.crc32(data[begin : begin + step]))
            for begin in range(0, len(data), step)
        ]
        place = _PLACES[data[2] % 4] if data[2] < _ONCE else ""
        about: dict[str, JsonValue] = {"raises in": place, "always": fails(data), "job": zlib.crc32(data)}
        return Split(pieces, about, in_source=in_source)

    def _may_raise(self, place: str, about: Mapping[str, JsonValue]) -> None:
        if place == about["raises in"] and (about["always"] or about["job"] not in self._raised):
            self._raised.add(about["job"])
            raise ValueError("the job's input asks for this error")

    def map(self, phase: str, piece: Buffer, given: Buffer, about: Mapping[str, JsonValue]) -> Buffer:
        """Return the piece's rows (phase "gather") or their seals (phase "seal"), repeated many times."""
        rows = rows_of(bytes(piece))
        for row in rows:
            time.sleep(_SLOWEST_S * (row[1] / 255) ** 4)
        for callback in self.mapped:
            callback()
        self._may_raise(phase, about)
        if phase == "gather":
            return b"".join(row * _TIMES * 2 for row in rows)
        return b"".join(_seal(row, bytes(given)[:32]) * _TIMES for row in rows)

    def reduce(self, results: Iterable[Buffer], about: Mapping[str, JsonValue]) -> Buffer:
        """Return the reduced value of all gathered rows."""
        self._may_raise("reduce", about)
        return value_of(_rows_in(results, ROW_BYTES * _TIMES * 2, ROW_BYTES))

    def finish(
        self, given: Buffer, results: Iterable[Buffer], about: Mapping[str, JsonValue], out: Path
    ) -> None:
        """Write the seals to ``out`` in hexadecimal, one on each line."""
        self._may_raise("finish", about)
        seals = _rows_in(results, 32 * _TIMES, 32)
        out.write_bytes("\n".join(seal.hex() for seal in seals).encode())


def _rows_in(results: Iterable[Buffer], width: int, row_bytes: int) -> list[bytes]:
    """Return one copy of each row in ``results``, where the repeats of a row fill ``width`` bytes."""
    return [
        bytes(result)[begin : begin + row_bytes]
        for result in results
        for begin in range(0, len(bytes(result)), width)
    ]


def _seal(row: bytes, value: bytes) -> bytes:
    return hashlib.sha256(value + row).digest()


JOB = Seals()
