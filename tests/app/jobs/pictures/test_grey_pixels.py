"""These tests compare the fast arithmetic for 8-bit grey pixels with plain numpy, at its batch boundaries."""

import random

import numpy as np
import pytest

from app.jobs.pictures.equalization_formula import BATCH_PIXELS, equalized, histogram
from app.jobs.pictures.picture import Picture

SIZES = [size + more for size in (1, BATCH_PIXELS - 1, 4 * BATCH_PIXELS + 3) for more in range(4)]


@pytest.fixture(params=SIZES)
def piece(request):
    """Return random pixels that start at an odd address, as those of a mapped TIFF may."""
    return memoryview(random.Random(request.param).randbytes(request.param + 1))[1:]


def one_row(piece):
    return Picture(format="TIFF", width=len(piece), height=1, channels=1)


def test_every_pixel_is_counted_once(piece):
    expected = np.bincount(np.frombuffer(piece, np.uint8), minlength=256)
    assert histogram(one_row(piece), piece).tolist() == expected.tolist()


def test_every_pixel_gets_its_new_level(piece):
    table = bytes(random.Random(2).sample(range(256), 256))
    expected = np.frombuffer(table, np.uint8)[np.frombuffer(piece, np.uint8)]
    assert bytes(equalized(one_row(piece), piece, table)) == expected.tobytes()
