"""This module implements the course's equalization job in pure Python, for the course site.

It replaces app/jobs/equalize.py there, because numpy and Pillow are not available. The input is one 8-bit
greyscale image (PGM) that the browser has decoded. If the image has transparency, its header begins with PA
instead of P5, and a byte of alpha follows each level. The job computes the same new levels as the original.
The browser converts the result to PNG (see seam.js).
"""

import math
import time
import zlib
from array import array
from collections.abc import Iterable, Mapping
from itertools import accumulate, compress
from pathlib import Path
from typing import IO

from pydantic import JsonValue

from app.jobs.job import MAX_PIECES, Buffer, Job, Piece, Split, Unusable

_TASK_S = 0.08  # virtual seconds per task, so that a user can see which worker runs it
_CHANNELS = {b"P5\n": 1, b"PA\n": 2}


def _head(file: IO[bytes]) -> tuple[int, int, int]:
    """Read the header, and return the width, height and channels. The file is left at the first pixel."""
    kind, size, top = file.readline(4), file.readline(20).split(), file.readline(5)
    if kind not in _CHANNELS or (len(size), top) != (2, b"255\n"):
        raise Unusable("this browser can't show the file as a picture", unknown_format=True)
    return int(size[0]), int(size[1]), _CHANNELS[kind]


def _new_head(width: int, height: int, channels: int) -> str:
    return f"{'P5' if channels == 1 else 'PA'}\n{width} {height}\n255\n"


class Equalize(Job):
    """Histogram equalization of a PGM image. ``Job`` documents the methods.

    Each task of the "histograms" phase returns the number of visible pixels at each of the 256 levels.
    """

    phases = ("histograms", "equalize")
    accepts = "a picture that this browser can show"

    def check(self, source: Path) -> str:
        with source.open("rb") as file:
            _head(file)
        return ".png"

    def preview(self, file: IO[bytes], most_px: int) -> bytes:
        width, height, channels = _head(file)
        step = math.ceil(max(width, height) / most_px)
        rows = [file.read(width * channels) for _ in range(height)][::step]
        pixels = [memoryview(row).cast("B" if channels == 1 else "H")[::step] for row in rows]
        return _new_head(len(pixels[0]), len(rows), channels).encode() + b"".join(map(bytes, pixels))

    def split(self, source: Path, array: Path, chunk_size: int) -> Split:
        pieces = []
        with source.open("rb") as file:
            width, height, channels = _head(file)
            rows = max(chunk_size, math.ceil(height / MAX_PIECES))
            offset = file.tell()
            while piece := file.read(rows * width * channels):
                pieces.append(Piece(offset, len(piece), zlib.crc32(piece)))
                offset += len(piece)
        about: dict[str, JsonValue] = {"head": _new_head(width, height, channels), "alpha": channels == 2}
        return Split(pieces, about, in_source=True)

    def map(self, phase: str, piece: Buffer, given: Buffer, about: Mapping[str, JsonValue]) -> Buffer:
        time.sleep(_TASK_S)
        pixels, step = bytearray(piece), 2 if about["alpha"] else 1
        if phase == "equalize":
            pixels[::step] = pixels[::step].translate(bytes(given))
            return pixels
        visible = bytes(compress(pixels[::2], pixels[1::2])) if about["alpha"] else pixels
        return array("Q", map(visible.count, range(256))).tobytes()

    def reduce(self, results: Iterable[Buffer], about: Mapping[str, JsonValue]) -> Buffer:
        """Return the table that maps each old level to a new one, as ``equalization_formula`` does."""
        counts = zip(*(array("Q", bytes(result)) for result in results), strict=True)
        sums = list(accumulate(map(sum, counts)))
        lowest = next(filter(None, sums), 0)
        if lowest == sums[-1]:
            return bytes(range(256))
        return bytes(max(0, below - lowest) * 255 // (sums[-1] - lowest) for below in sums)

    def finish(
        self, given: Buffer, results: Iterable[Buffer], about: Mapping[str, JsonValue], out: Path
    ) -> None:
        with out.open("wb") as file:
            file.write(str(about["head"]).encode())
            file.writelines(results)


JOB = Equalize()
