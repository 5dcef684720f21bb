"""This module runs the equalize job on every kind of TIFF that tifffile can write.

Each result is exact, refused, called damaged or wrong. The expected pixels come from numpy and from
tifffile with imagecodecs, which share no code with the job's readers.
"""

import io
import itertools
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
import tifffile

from app.jobs.equalize import JOB
from app.jobs.execution.local_run import _run
from app.jobs.job import Unusable
from tests.app.jobs.reference import equalized, equalized_colour

HEIGHT, WIDTH = 19, 21  # no multiple of a strip or a tile


# Name -> PhotometricInterpretation, samples a pixel, ExtraSamples.
COLOURS = {
    "grey": (1, 1, ()),
    "grey, white is 0": (0, 1, ()),
    "grey and alpha": (1, 2, (2,)),
    "grey and premultiplied alpha": (1, 2, (1,)),
    "grey and another sample": (1, 2, (0,)),
    "grey, white is 0, and alpha": (0, 2, (2,)),
    "RGB": (2, 3, ()),
    "RGB and alpha": (2, 4, (2,)),
    "RGB and premultiplied alpha": (2, 4, (1,)),
    "RGB and another sample": (2, 4, (0,)),
    "RGB, alpha and another sample": (2, 5, (2, 0)),
    "palette": (3, 1, ()),
    "CMYK": (5, 4, ()),
    "CMYK and alpha": (5, 5, (2,)),
    "YCbCr": (6, 3, ()),
    "CIELAB": (8, 3, ()),
    "ICCLAB": (9, 3, ()),
    "colour filter array": (32803, 1, ()),
    "linear raw": (34892, 3, ()),
}
SAMPLES = {
    "1 bit": ("bool", 1), "2 bits": ("uint8", 2), "4 bits": ("uint8", 4), "6 bits": ("uint8", 6),
    "8 bits": ("uint8", 8), "10 bits": ("uint16", 10), "12 bits": ("uint16", 12), "16 bits": ("uint16", 16),
    "32 bits": ("uint32", 32), "signed, 8 bits": ("int8", 8), "signed, 16 bits": ("int16", 16),
    "signed, 32 bits": ("int32", 32), "float, 16 bits": ("float16", 16), "float, 32 bits": ("float32", 32),
    "float, 64 bits": ("float64", 64), "complex, 64 bits": ("complex64", 64),
}  # fmt: skip
PLANES = {"pixel by pixel": 1, "in planes": 2}
COMPRESSIONS = {
    "uncompressed": 1, "LZW": 5, "JPEG": 7, "Deflate": 8, "PackBits": 32773, "old Deflate": 32946,
    "LZMA": 34925, "JPEG 2000": 34712, "LERC": 34887, "Zstandard": 50000, "WebP": 50001, "JPEG XL": 50002,
}  # fmt: skip
LAYOUTS = {"one strip": {}, "strips": {"rowsperstrip": 5}, "tiles": {"tile": (16, 16)}}
HEADERS = {
    "little-endian": ("<", False), "big-endian": (">", False),
    "little-endian BigTIFF": ("<", True), "big-endian BigTIFF": (">", True),
}  # fmt: skip
PREDICTORS = {"no predictor": 1, "horizontal predictor": 2, "floating-point predictor": 3}


@dataclass(frozen=True)
class Kind:
    """One kind of TIFF. Each field is a key of one of the tables above."""

    colour: str
    samples: str
    planes: str
    compression: str
    layout: str
    header: str
    predictor: str


def every_kind():
    """Yield every combination of the tables above, except separate planes with only one sample per pixel."""
    for names in itertools.product(COLOURS, SAMPLES, PLANES, COMPRESSIONS, LAYOUTS, HEADERS, PREDICTORS):
        kind = Kind(*names)
        of_one_sample = COLOURS[kind.colour][1] == 1
        if not (of_one_sample and kind.planes == "in planes"):
            yield kind


@cache
def pixels(colour, samples):
    """Return a smooth, slightly noisy picture of shape (height, width, samples). Each sample has its own
    curve.
    """
    (_, number, _), (kind, bits) = COLOURS[colour], SAMPLES[samples]
    random = np.random.default_rng(number)
    y, x = np.mgrid[0:HEIGHT, 0:WIDTH]
    light = (0.5 + 0.3 * np.sin(x / 7) + 0.15 * np.cos(y / 5) + random.normal(0, 0.02, x.shape)).clip(0, 1)
    values = np.stack([light**power for power in (1, 1.7, 0.6, 2.2, 1.3)[:number]], axis=-1)
    if kind == "bool":
        values = values > 0.5
    elif not kind.startswith(("float", "complex")):
        values = values * (2**bits - 1) - (2 ** (bits - 1) if kind.startswith("int") else 0)
    return values.astype(kind)


@cache
def palette(bits):
    colours = np.random.default_rng(bits).integers(0, 256, (3, 2**bits))
    return (257 * colours).astype(np.uint16)


def tiff_bytes(kind):
    """Return the bytes of a TIFF of this kind, or None if tifffile cannot write it."""
    photometric, number, extra = COLOURS[kind.colour]
    type_, bits = SAMPLES[kind.samples]
    planes, (order, big) = PLANES[kind.planes], HEADERS[kind.header]
    data, options = pixels(kind.colour, kind.samples), dict(LAYOUTS[kind.layout])
    if number == 1:
        data = data[..., 0]
    else:
        options["planarconfig"] = planes
        data = np.moveaxis(data, -1, 0) if planes == 2 else data
    if extra:
        options["extrasamples"] = extra
    if photometric == 3:
        if type_ not in ("uint8", "uint16"):
            return None
        options["colormap"] = palette(bits)
    if bits < 8 * np.dtype(type_).itemsize and type_ != "bool":
        options["bitspersample"] = bits
    if kind.predictor != "no predictor":
        options["predictor"] = PREDICTORS[kind.predictor]
    if (kind.compression, type_, order, photometric) == ("JPEG", "uint16", ">", 2):
        return None  # tifffile would declare 8 bits for a JPEG of 12, which is a damaged file
    out = io.BytesIO()
    try:
        tifffile.imwrite(
            out, data, photometric=photometric, compression=COMPRESSIONS[kind.compression], byteorder=order,
            bigtiff=big, metadata=None, maxworkers=1,
            compressionargs={"level": 0} if kind.compression == "LZMA" else None, **options,
        )  # fmt: skip
    except ValueError, TypeError, NotImplementedError, RuntimeError, KeyError:
        return None
    return out.getvalue()


def displayed_pixels(colour, samples, stored):
    """Return the pixels that stored samples show, as grey or RGB, with or without alpha, in 8 or 16 bits."""
    bits, values = SAMPLES[samples][1], stored.astype(np.int64)
    if colour == "palette":
        values = palette(bits).T[values[..., 0]] >> 8
    elif bits < 8:
        values = values * (255 // (2**bits - 1))
    if colour == "grey, white is 0":
        values = (255 if bits <= 8 else 65535) - values
    elif colour == "CMYK":
        light = 255 - values[..., 3:]
        values = light - np.rint(values[..., :3] * light / 255)
    elif colour == "RGB and premultiplied alpha":
        alpha = values[..., 3:]
        values = np.concatenate([(255 * values[..., :3] // alpha).clip(0, 255), alpha], axis=-1)
    return values.astype(np.uint8 if bits <= 8 else np.uint16)


def expected_output(kind, content):
    """Return the pixels that the job must make of a file."""
    if kind.compression != "JPEG":
        return expected_without_loss(kind.colour, kind.samples)
    stored = tifffile.imread(io.BytesIO(content))  # JPEG is lossy, so an independent decoder supplies them
    stored = np.moveaxis(stored, 0, -1) if kind.planes == "in planes" else stored
    return equalized_with_alpha(
        displayed_pixels(kind.colour, kind.samples, stored.reshape(HEIGHT, WIDTH, -1))
    )


@cache
def expected_without_loss(colour, samples):
    return equalized_with_alpha(displayed_pixels(colour, samples, pixels(colour, samples)))


def equalized_with_alpha(before):
    colours = 1 if before.shape[2] <= 2 else 3
    new = (equalized if colours == 1 else equalized_colour)(before[..., :colours])
    return np.concatenate([new, before[..., colours:]], axis=-1)


class TiffOutcome(NamedTuple):
    """The result of running the job on a file.

    Attributes:
        said: "exact", "refused", "called damaged" or "wrong".
    """

    said: str


def outcome_of(kind, content, folder):
    """Run the job on one file and classify the result."""
    source = folder / "in.tiff"
    source.unlink(missing_ok=True)  # some file systems sync a file that is written again
    source.write_bytes(content)
    try:
        # run_locally would search the same job for state thousands of times.
        done = _run(JOB, source, folder / "run", 16, state_size=0, between_calls=lambda: None)
        output = tifffile.imread(done.out).reshape(HEIGHT, WIDTH, -1)
    except Unusable as error:
        return TiffOutcome("refused" if "is not supported" in str(error) else "called damaged")
    expected = expected_output(kind, content)
    exact = output.dtype == expected.dtype and np.array_equal(output, expected)
    return TiffOutcome("exact" if exact else "wrong")


def outcomes_of(kinds):
    """Return the result for each of the kinds that tifffile can write."""
    found = {}
    with tempfile.TemporaryDirectory() as folder:
        for kind in kinds:
            if content := tiff_bytes(kind):
                found[kind] = outcome_of(kind, content, Path(folder))
    return found
