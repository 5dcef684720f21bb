"""This is the course's job: histogram equalization, which spreads an image's levels over the full range.

The image is split into bands of rows, and the job has two phases:

1. "histograms": ``map`` counts the levels in each band. ``reduce`` adds the counts, and turns their
cumulative distribution into a look-up table from old levels to new levels.
2. "equalize": ``map`` applies the table to each band, and compresses the band as the output format
requires. ``finish`` joins the bands into the new image.
"""

import io
import math
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import IO

import numpy as np
from pydantic import JsonValue

from app.jobs.job import MAX_PIECES, Buffer, Job, Split
from app.jobs.pictures import decoding, equalization_formula, jpeg, metadata, png, reading, tiff
from app.jobs.pictures.picture import Picture

_EXTENSIONS = {"TIFF": ".tiff", "PNG": ".png", "JPEG": ".jpg"}
# Compression is the slowest step, so each task compresses its own band. A JPEG is encoded as a whole.
_ENCODERS = {"TIFF": tiff.encoded, "PNG": png.encoded}
_WRITERS = {"TIFF": tiff.write, "PNG": png.write, "JPEG": jpeg.write}
# A picture with more rows than this is narrow, so it gets higher bands instead of many tiny tasks.
_TALL_ROWS = 1 << 16


class Equalize(Job):
    """The job that equalizes the histogram of an image.

    Each result of the "histograms" phase is an array of little-endian int64 with one count for each level.
    """

    phases = ("histograms", "equalize")
    accepts = "one TIFF, PNG, JPEG or HEIC picture"

    def check(self, source: Path) -> str:
        """Validate the image's header and return the extension of the output format."""
        with source.open("rb") as file, reading.open_image(file) as opened:
            return _EXTENSIONS[opened.picture.format]

    def split(self, source: Path, array: Path, chunk_size: int) -> Split:
        """Divide the image into bands of rows. Decode it to ``array`` unless it is usable in place."""
        with source.open("rb") as file, reading.open_image(file, to_decode=True) as opened:
            start = reading.raw_pixel_offset(opened)
            plain = start is not None
            picture = opened.picture if plain else decoding.write_pixels(opened, array)
            picture = metadata.with_metadata(opened, picture)
            rows = chunk_size * math.ceil(picture.height / _TALL_ROWS)
            rows = min(picture.height, max(rows, math.ceil(picture.height / MAX_PIECES)))
            picture = picture.model_copy(update={"piece_rows": rows})
            pieces = reading.split_rows(source if plain else array, start or 0, picture)
            return Split(pieces, picture.model_dump(mode="json", exclude_defaults=True), in_source=plain)

    def preview(self, file: IO[bytes], most_px: int) -> bytes:
        """Return a PNG thumbnail with no side longer than ``most_px``."""
        with reading.open_image(file, to_decode=True) as opened:
            out = io.BytesIO()
            reading.thumbnail(opened, most_px).save(out, "PNG", compress_level=1)
            return out.getvalue()

    def map(self, phase: str, piece: Buffer, given: Buffer, about: Mapping[str, JsonValue]) -> Buffer:
        """Return the band's histogram in the first phase, and the equalized band in the second."""
        picture = Picture.model_validate(about)
        if phase == "histograms":
            return equalization_formula.histogram(picture, piece).astype("<i8").tobytes()
        new = equalization_formula.equalized(picture, piece, bytes(given))
        return _ENCODERS[picture.format](picture, new) if picture.format in _ENCODERS else new

    def reduce(self, results: Iterable[Buffer], about: Mapping[str, JsonValue]) -> Buffer:
        """Return the look-up table with the new level for each old level: 256 uint8 or 65,536 uint16."""
        picture = Picture.model_validate(about)
        counts: equalization_formula.Levels = np.zeros(1 << picture.bits, dtype=np.int64)
        for result in results:
            counts += np.frombuffer(result, dtype="<i8")
        return equalization_formula.look_up_table(counts).astype(f"<u{picture.bits // 8}").tobytes()

    def finish(
        self, given: Buffer, results: Iterable[Buffer], about: Mapping[str, JsonValue], out: Path
    ) -> None:
        """Write the equalized bands and the preserved metadata as one image file."""
        picture = Picture.model_validate(about)
        with out.open("wb") as file:
            _WRITERS[picture.format](file, picture, results)


JOB = Equalize()
