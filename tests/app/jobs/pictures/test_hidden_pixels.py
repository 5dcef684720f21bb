"""These tests check that only visible pixels decide the result, however a file marks the others."""

import io

import numpy as np
import pytest
from PIL import Image

pytest.importorskip("tifffile", reason="tifffile, of requirements-dev.txt, writes TIFFs of all kinds")

import imagecodecs
import tifffile

from app.jobs.equalize import JOB
from tests.app.jobs import every_tiff
from tests.app.jobs.pictures.test_image_limits import output_pixels, refusal_message, tiff
from tests.app.jobs.reference import assert_equalized_where_visible, equalized

SHAPE = 37, 21
VISIBLE = np.random.default_rng(1).random(SHAPE) < 0.6


def generated(channels, sample, seed=0):
    """Return pixels in the middle of the range, so that they never have the lowest or highest value."""
    top = np.iinfo(sample).max
    return np.random.default_rng(seed).integers(top // 3, top // 2, (*SHAPE, channels), sample)


def with_alpha(pixels, visible):
    return np.dstack([pixels, visible.astype(pixels.dtype) * np.iinfo(pixels.dtype).max])


def as_tiff(pixels, **options):
    extra = ["unassalpha"] if pixels.shape[2] in (2, 4) else None
    return tiff(pixels.squeeze(), photometric=1 if pixels.shape[2] <= 2 else 2, extrasamples=extra, **options)


def no_data(text):
    return {"extratags": [(42113, "s", 0, str(text))]}


@pytest.fixture(autouse=True)
def _several_bands(monkeypatch):
    monkeypatch.setattr("app.jobs.pictures.hidden_pixels.BATCH_PIXELS", 100)


@pytest.mark.parametrize("write", [as_tiff, imagecodecs.png_encode], ids=["TIFF", "PNG"])
@pytest.mark.parametrize("sample", [np.uint8, np.uint16])
@pytest.mark.parametrize("channels", [2, 4])
@pytest.mark.parametrize("hidden", ["black", "white", "noise"])
def test_the_colour_of_transparent_pixels_has_no_effect(tmp_path, write, sample, channels, hidden):
    pixels, top = generated(channels, sample), np.iinfo(sample).max
    colour = {"black": 0, "white": top, "noise": generated(channels, sample, seed=1)[~VISIBLE]}[hidden]
    pixels[~VISIBLE] = colour
    pixels[..., -1] = VISIBLE * np.random.default_rng(2).choice([1, 128, top], SHAPE)
    assert_equalized_where_visible(output_pixels(bytes(write(pixels)), tmp_path), pixels)


@pytest.mark.parametrize("sample", [np.uint8, np.uint16])
@pytest.mark.parametrize("colours", [1, 3])
def test_a_wholly_transparent_picture_is_unchanged(tmp_path, colours, sample):
    pixels = with_alpha(generated(colours, sample), np.zeros(SHAPE, bool))
    np.testing.assert_array_equal(output_pixels(bytes(imagecodecs.png_encode(pixels)), tmp_path), pixels)


@pytest.mark.parametrize("order", "<>")
@pytest.mark.parametrize(
    ("colour", "samples"),
    [
        *(("grey", f"{bits} bits") for bits in (4, 8, 16)),
        *(("grey, white is 0", f"{bits} bits") for bits in (2, 16)),
        *((colour, "8 bits") for colour in ("RGB", "palette", "CMYK")),
        ("RGB", "16 bits"),
    ],
)
def test_pixels_without_data_become_transparent(tmp_path, colour, samples, order):
    photometric, number, _ = every_tiff.COLOURS[colour]
    sample, bits = every_tiff.SAMPLES[samples]
    stored = np.random.default_rng(3).integers(0, 2**bits, (*SHAPE, number), sample)
    stored[~VISIBLE] = 1
    options = {"colormap": every_tiff.palette(bits)} if colour == "palette" else {}
    options |= {"photometric": photometric, "bitspersample": bits, "byteorder": order}
    new = output_pixels(tiff(stored.squeeze(), **options, **no_data("1.0")), tmp_path)
    shown = every_tiff.displayed_pixels(colour, samples, stored)
    assert_equalized_where_visible(new, with_alpha(shown, (stored != 1).any(axis=2)))


@pytest.mark.parametrize("text", ["0", "-9999", "nan", "inf", "100.5"])
def test_a_no_data_value_that_no_pixel_has_adds_no_alpha(tmp_path, text):
    pixels = generated(1, np.uint8)
    new = output_pixels(as_tiff(pixels, **no_data(text)), tmp_path)
    np.testing.assert_array_equal(new, equalized(pixels[..., 0]))


def test_a_no_data_value_that_is_no_number_is_refused(tmp_path):
    assert "NODATA" in refusal_message(as_tiff(generated(1, np.uint8), **no_data("none")), tmp_path)


def with_mask(pixels, mask, **options):
    out = io.BytesIO(as_tiff(pixels, **options))
    tifffile.imwrite(out, mask, append=True, subfiletype=4, photometric=4, metadata=None, **options)
    return out.getvalue()


@pytest.mark.parametrize("options", [{}, {"compression": "zlib", "tile": (16, 16)}], ids=["raw", "as GDAL"])
@pytest.mark.parametrize("sample", [np.uint8, np.uint16])
@pytest.mark.parametrize("colours", [1, 3])
def test_a_mask_becomes_alpha(tmp_path, colours, sample, options):
    pixels = generated(colours, sample)
    new = output_pixels(with_mask(pixels, VISIBLE, **options), tmp_path)
    assert_equalized_where_visible(new, with_alpha(pixels, VISIBLE))


def test_a_mask_hides_pixels_of_a_picture_that_has_alpha(tmp_path):
    pixels = generated(4, np.uint8)
    new = output_pixels(with_mask(pixels, VISIBLE), tmp_path)
    pixels[~VISIBLE, 3] = 0
    assert_equalized_where_visible(new, pixels)


def test_a_mask_of_another_size_is_refused(tmp_path):
    assert "mask" in refusal_message(with_mask(generated(1, np.uint8), VISIBLE[1:]), tmp_path)


@pytest.mark.parametrize("order", "<>")
def test_16_bit_grey_with_alpha_has_a_preview(order):
    pixels = with_alpha(generated(1, np.uint16), VISIBLE)
    with Image.open(io.BytesIO(JOB.preview(io.BytesIO(as_tiff(pixels, byteorder=order)), 99))) as preview:
        np.testing.assert_array_equal(np.asarray(preview), pixels >> 8)


def test_a_mask_in_a_sub_directory_is_refused(tmp_path):
    with tifffile.TiffWriter(out := io.BytesIO()) as file:
        file.write(generated(1, np.uint8)[..., 0], subifds=1, metadata=None)
        file.write(VISIBLE, subfiletype=4, photometric=4, metadata=None)
    assert "mask in a SubIFD" in refusal_message(out.getvalue(), tmp_path)


def test_a_reduced_copy_in_a_sub_directory_is_no_mask(tmp_path):
    pixels = generated(1, np.uint8)[..., 0]
    with tifffile.TiffWriter(out := io.BytesIO()) as file:
        file.write(pixels, subifds=1, metadata=None)
        file.write(pixels[::2, ::2], subfiletype=1, metadata=None)
    np.testing.assert_array_equal(output_pixels(out.getvalue(), tmp_path), equalized(pixels))
