"""This module is the reference for the equalize job: the course's definition, applied to whole arrays."""

import numpy as np
import numpy.typing as npt
from PIL import Image

Levels = npt.NDArray[np.uint8] | npt.NDArray[np.uint16]


def equalized(levels):
    """Return the histogram equalization of a uint8 or uint16 array of any shape."""
    top = np.iinfo(levels.dtype).max
    cdf = np.ma.masked_equal(np.bincount(levels.ravel(), minlength=top + 1).cumsum(), 0)
    if cdf.min() == cdf.max():
        return levels
    spread = (cdf - cdf.min()) * top / (cdf.max() - cdf.min())
    return spread.filled(0).astype(levels.dtype)[levels]


def equalized_colour(picture):
    """Return equalized RGB pixels. All three channels change by as much as the luminance (ITU-R BT.601)."""
    colours = np.asarray(picture.convert("RGB")) if isinstance(picture, Image.Image) else picture
    exact = colours.astype(np.int64) @ [19595, 38470, 7471] / 65536
    luminance = np.floor(exact + 0.5).astype(colours.dtype)
    moved = colours + (equalized(luminance).astype(np.int64) - luminance)[..., np.newaxis]
    return moved.clip(0, np.iinfo(colours.dtype).max).astype(colours.dtype)


def assert_equalized_where_visible(new, old):
    """Assert that alpha is unchanged, and that the visible pixels are equalized as a picture of their own."""
    np.testing.assert_array_equal(new[..., -1], old[..., -1], strict=True)
    visible = old[..., -1] != 0
    if visible.any():
        alone = old[visible][:, :-1]
        expected = equalized(alone) if alone.shape[1] == 1 else equalized_colour(alone)
        np.testing.assert_array_equal(new[visible][:, :-1], expected)


def pixels(path):
    with Image.open(path) as picture:
        return np.asarray(picture)
