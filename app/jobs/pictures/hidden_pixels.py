"""This module turns a TIFF's transparency mask and its "no data" value into alpha.

The value is the text of GDAL's tag 42113. It cannot be kept, because a visible pixel may have that value
after equalization.
"""

from pathlib import Path

import numpy as np
import numpy.typing as npt
from PIL import Image

from app.jobs.job import Unusable
from app.jobs.pictures import tiff
from app.jobs.pictures.equalization_formula import BATCH_PIXELS, Pixels
from app.jobs.pictures.picture import Picture
from app.jobs.pictures.reading import OpenedImage


def with_alpha(source: OpenedImage, picture: Picture, array: Path) -> Picture:
    """Set alpha to 0 in the pixels that a TIFF hides. Without such pixels, nothing changes.

    Args:
        source: The image, already decoded.
        picture: The layout of ``array``.
        array: The file with the decoded rows. It is rewritten in place.

    Returns:
        The new layout of ``array``.

    Raises:
        Unusable: The "no data" value is not a number.
    """
    no_data, mask = _no_data_sample(source.page), None
    if source.mask is not None:
        mask = Image.open(source.file, formats=("TIFF",))
        mask.seek(source.mask)
    elif no_data is None:
        return picture
    colours = 1 if picture.channels <= 2 else 3
    new = picture.model_copy(update={"channels": colours + 1})
    step = max(1, BATCH_PIXELS // picture.width)
    tops = range(0, picture.height, step)

    def band(top: int) -> tuple[Pixels, npt.NDArray[np.bool_]]:
        """Return the pixels of a band, and which of them are hidden."""
        bottom = min(top + step, picture.height)
        box = 0, top, picture.width, bottom
        file.seek(top * picture.row_bytes)
        samples = np.frombuffer(file.read((bottom - top) * picture.row_bytes), picture.sample)
        pixels = samples.reshape(-1, picture.channels)
        hidden = np.zeros(len(pixels), bool) if mask is None else np.asarray(mask.crop(box)).ravel() == 0
        if no_data is not None:
            is_converted = source.image.mode in ("P", "CMYK")
            stored = np.asarray(source.image.crop(box)) if is_converted else pixels[:, :colours]
            hidden |= np.logical_and.reduce([each == no_data for each in stored.reshape(len(pixels), -1).T])
        return pixels, hidden

    with array.open("r+b") as file:
        if not any(band(top)[1].any() for top in tops):
            return picture
        for top in reversed(tops):  # a wider band then overwrites only rows that have been read
            pixels, hidden = band(top)
            output = np.full((len(pixels), new.channels), np.iinfo(picture.sample).max, picture.sample)
            output[:, : picture.channels] = pixels
            output[:, -1] *= ~hidden
            file.seek(top * new.row_bytes)
            file.write(output.data)
    return new


def _no_data_sample(page: tiff.Directory) -> int | None:
    """Return the "no data" value as a decoded sample, or None if no sample can have it."""
    if not (text := page.text(tiff.NO_DATA).strip()):
        return None
    try:
        value = float(text)
    except ValueError:
        raise Unusable("the TIFF's NODATA value is not a number: correct or remove it") from None
    bits, photometric = page.number(tiff.BITS, 1), page.number(tiff.PHOTOMETRIC, 0)
    top = (1 << bits) - 1
    if not (0 <= value <= top and value.is_integer()):
        return None
    sample = top - int(value) if photometric == 0 else int(value)  # decoding makes 0 black
    return sample * (255 // top) if bits < 8 and photometric in (0, 1) else sample  # and widens few bits
