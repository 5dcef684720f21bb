"""These tests check that pixels are interpreted by a file's tags and segments, whichever program wrote it."""

import io
import struct
import zlib
from itertools import islice

import numpy as np
import pytest
from PIL import Image
from pillow_heif import from_pillow

pytest.importorskip("tifffile", reason="tifffile, of requirements-dev.txt, writes TIFFs of all kinds")

import imagecodecs
import tifffile

from app.jobs import run_locally
from app.jobs.equalize import JOB
from app.jobs.job import Unusable
from app.jobs.pictures.png import chunk
from docs.generate import pictures
from tests.app.jobs.every_tiff import every_kind, outcomes_of
from tests.app.jobs.reference import assert_equalized_where_visible, equalized, equalized_colour

RANDOM = np.random.default_rng(26)
LEVELS = RANDOM.integers(0, 60_000, (31, 37, 4)).astype(np.uint16)
GREY = LEVELS[..., 0]


def refusal_message(content, folder):
    """Assert that the job refuses the file, and return the message."""
    path = folder / "in"
    path.write_bytes(content)
    with pytest.raises(Unusable) as caught:
        run_locally(JOB, path, folder)
    return str(caught.value)


def output_pixels(content, folder):
    """Run the job and return the output's pixels, as read by a library other than Pillow."""
    path = folder / "in"
    path.write_bytes(content)
    out = run_locally(JOB, path, folder).out
    return tifffile.imread(out) if out.suffix == ".tiff" else imagecodecs.imread(out)


def tiff(levels, **options):
    out = io.BytesIO()
    tifffile.imwrite(out, levels, metadata=None, **options)
    return out.getvalue()


def test_no_kind_of_tiff_comes_out_wrong_or_is_called_damaged():
    """This test samples one kind in 499. The next test covers more."""
    found = outcomes_of(islice(every_kind(), 0, None, 499))
    assert {outcome.said for outcome in found.values()} == {"exact", "refused"}


ALWAYS_REFUSED = {
    *("CIELAB", "ICCLAB", "CMYK and alpha", "colour filter array", "linear raw"),
    *("RGB and another sample", "RGB, alpha and another sample", "grey and another sample"),
    *("grey and premultiplied alpha", "grey, white is 0, and alpha"),
    *("6 bits", "10 bits", "32 bits", "signed, 8 bits", "signed, 16 bits", "signed, 32 bits"),
    *("float, 16 bits", "float, 32 bits", "float, 64 bits", "complex, 64 bits"),
    *("JPEG 2000", "JPEG XL", "LERC", "WebP", "big-endian BigTIFF", "floating-point predictor"),
}


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_supported_kinds_of_tiff_come_out_exact():
    """Every fifth kind is tried, and one in 101 of those with a feature that is always refused."""
    found = outcomes_of(
        kind
        for at, kind in enumerate(every_kind())
        if at % 101 == 0 or (at % 5 == 0 and ALWAYS_REFUSED.isdisjoint(vars(kind).values()))
    )
    assert {outcome.said for outcome in found.values()} == {"exact", "refused"}
    exact = [kind for kind, outcome in found.items() if outcome.said == "exact"]
    assert len(exact) == 414
    assert all(ALWAYS_REFUSED.isdisjoint(vars(kind).values()) for kind in exact)


def test_pictures_page_lists_the_metadata_that_is_kept():
    page = pictures.PAGE.read_text(encoding="utf-8")
    assert pictures.regenerated(page) == page, "out of date: run `python -m docs.generate.pictures`"


@pytest.mark.parametrize("order", "<>")
@pytest.mark.parametrize("compression", [None, "lzw"])
def test_min_is_black_and_min_is_white_give_the_same_result(tmp_path, order, compression):
    """A TIFF can store white as the highest level or as the lowest."""
    min_is_black = tiff(GREY, photometric="minisblack", compression=compression, byteorder=order)
    min_is_white = tiff(65535 - GREY, photometric="miniswhite", compression=compression, byteorder=order)
    np.testing.assert_array_equal(output_pixels(min_is_black, tmp_path), equalized(GREY))
    np.testing.assert_array_equal(output_pixels(min_is_white, tmp_path), equalized(GREY))
    seen = [
        np.asarray(Image.open(io.BytesIO(JOB.preview(io.BytesIO(content), 20))), int)
        for content in (min_is_black, min_is_white)
    ]
    assert np.abs(seen[0] - seen[1]).max() <= 2  # rounding


def without_its_first_strip(levels):
    """Return a TIFF whose first strip is missing, as GDAL omits empty strips (SPARSE_OK)."""
    content = bytearray(tiff(levels, rowsperstrip=8))
    with tifffile.TiffFile(io.BytesIO(content)) as file:
        for tag in ("StripOffsets", "StripByteCounts"):
            at = file.pages.first.tags[tag].valueoffset
            content[at : at + 2] = bytes(2)
    return bytes(content)


@pytest.mark.parametrize(
    ("content", "kind"),
    [
        (tiff(np.moveaxis(LEVELS[..., :3], -1, 0), photometric="rgb", planarconfig="separate"), "in planes"),
        (tiff(LEVELS[..., :2], photometric=1, extrasamples=["assocalpha"]), "premultiplied alpha, 16-bit"),
        (tiff(GREY.astype(np.int8)), "8-bit signed"),
        (bytes(imagecodecs.jpeg_encode(GREY >> 4, bitspersample=12)), "12 bits per sample"),
        (tiff(GREY, compression="packbits", predictor=2), "PackBits, horizontal predictor"),
        (without_its_first_strip(GREY), "strips omitted"),
    ],
    ids=lambda part: part if isinstance(part, str) else "",
)
def test_unsupported_kind_is_named_in_the_refusal(tmp_path, content, kind):
    answer = refusal_message(content, tmp_path)
    assert "is not supported" in answer
    assert kind in answer


def test_palette_may_have_8_bits_per_colour(tmp_path):
    """TIFF specifies 16 bits, but some programs write 8."""
    levels, colours = (GREY >> 8).astype(np.uint8), RANDOM.integers(0, 256, (3, 256))
    content = tiff(levels, photometric="palette", colormap=colours.astype(np.uint16))
    expected = equalized_colour(colours.T[levels].astype(np.uint8))
    np.testing.assert_array_equal(output_pixels(content, tmp_path), expected)


def test_a_cameras_raw_picture_is_not_taken_for_its_thumbnail(tmp_path):
    out = io.BytesIO()
    with tifffile.TiffWriter(out) as file:
        file.write(LEVELS[::4, ::4, 0], subfiletype=1, subifds=1, metadata=None)
        file.write(GREY, photometric="cfa", metadata=None)
    assert "a camera's raw picture" in refusal_message(out.getvalue(), tmp_path)


STACK = np.stack([GREY] * 5)


@pytest.mark.parametrize(
    "options",
    [
        {"imagej": True, "truncate": True},
        {"truncate": True},
        {"volumetric": True},
        {"volumetric": True, "tile": (16, 16), "compression": "zlib"},
        {"truncate": True, "extratags": [(33629, 5, 5, (1,) * 10)], "description": "MetaMorph"},
    ],
    ids=str,
)
def test_a_stack_with_one_directory_is_refused(tmp_path, options):
    tifffile.imwrite(out := io.BytesIO(), STACK, photometric="minisblack", **options)
    assert "contains 5 pictures" in refusal_message(out.getvalue(), tmp_path)


@pytest.mark.parametrize("compression", [None, "lzw"])
def test_one_picture_may_keep_the_description_of_its_stack(tmp_path, compression):
    content = tiff(GREY, description="ImageJ=1.53t\nimages=5\n", compression=compression)
    np.testing.assert_array_equal(output_pixels(content, tmp_path), equalized(GREY))


@pytest.mark.parametrize("other_size", [(64, 48), (32, 48), (128, 96)], ids=str)
def test_a_heic_with_several_pictures_is_refused(tmp_path, other_size):
    heic = from_pillow(Image.new("RGB", (64, 48)))
    heic.add_from_pillow(Image.new("RGB", other_size))
    heic.save(out := io.BytesIO())
    assert "contains 2 pictures" in refusal_message(out.getvalue(), tmp_path)


def test_reduced_copy_or_mask_does_not_count_as_a_page(tmp_path):
    page = {"data": GREY, "compression": "lzw"}
    copy = {"data": GREY[::2, ::2], "subfiletype": 1}
    mask = {"data": np.ones(GREY.shape, bool), "subfiletype": 4, "photometric": 4}
    for pages in ([page, copy, mask], [copy, page]):
        out = io.BytesIO()
        with tifffile.TiffWriter(out) as file:
            for each in pages:
                file.write(**each, metadata=None)
        np.testing.assert_array_equal(output_pixels(out.getvalue(), tmp_path), equalized(GREY))


@pytest.mark.parametrize(
    ("bits", "clear"), [(bits, clear) for bits in (1, 2, 4) for clear in sorted({0, 1, 2**bits - 1})]
)
def test_a_transparent_level_of_few_bits_becomes_alpha(tmp_path, bits, clear):
    levels = (GREY % 2**bits).astype(np.uint8)
    rows = np.packbits(np.unpackbits(levels[..., None], axis=2)[..., -bits:].reshape(len(levels), -1), axis=1)
    content = (
        b"\x89PNG\r\n\x1a\n"
        + chunk(b"IHDR", struct.pack(">IIBBBBB", *levels.T.shape, bits, 0, 0, 0, 0))
        + chunk(b"tRNS", struct.pack(">H", clear))
        + chunk(b"IDAT", zlib.compress(b"".join(b"\0" + row.tobytes() for row in rows)))
        + chunk(b"IEND", b"")
    )
    np.testing.assert_array_equal(output_pixels(content, tmp_path)[..., 1], np.where(levels == clear, 0, 255))


@pytest.mark.parametrize("channels", [2, 3, 4])
def test_png_of_16_bits_keeps_its_depth(tmp_path, channels):
    levels, colours = LEVELS[..., :channels].copy(), 1 if channels == 2 else 3
    new = output_pixels(bytes(imagecodecs.png_encode(levels)), tmp_path)
    expected = (equalized if colours == 1 else equalized_colour)(levels[..., :colours])
    np.testing.assert_array_equal(new[..., :colours], expected, strict=True)
    np.testing.assert_array_equal(new[..., colours:], levels[..., colours:])


def test_a_transparent_level_of_16_bits_becomes_alpha(tmp_path):
    out = io.BytesIO()
    Image.fromarray(GREY).save(out, "PNG", transparency=int(GREY[3, 4]))
    new = output_pixels(out.getvalue(), tmp_path)
    assert_equalized_where_visible(new, np.dstack([GREY, np.uint16(65535) * (GREY[3, 4] != GREY)]))


@pytest.mark.parametrize("write", [tiff, imagecodecs.png_encode], ids=["TIFF", "PNG"])
def test_a_large_picture_of_16_bits_has_a_preview(write):
    content = bytes(write(np.tile(GREY, 5)))
    with Image.open(io.BytesIO(JOB.preview(io.BytesIO(content), 20))) as small:
        assert small.width == 20


def jpeg(**options):
    out = io.BytesIO()
    Image.fromarray((LEVELS[..., :3] >> 8).astype(np.uint8)).save(out, "JPEG", **options)
    return out.getvalue()


def test_jpeg_with_an_appended_video_is_equalized(tmp_path):
    """The video happens to contain bytes that look like start-of-scan markers."""
    video = b"\0\0\0\x18ftypmp42" + b"\xff\xda\0\2" * 200
    np.testing.assert_array_equal(output_pixels(jpeg() + video, tmp_path), output_pixels(jpeg(), tmp_path))


@pytest.mark.parametrize("progressive", [False, True])
def test_a_jpeg_without_its_end_marker_is_equalized(tmp_path, progressive):
    content = jpeg(progressive=progressive)
    np.testing.assert_array_equal(output_pixels(content[:-2], tmp_path), output_pixels(content, tmp_path))
    assert JOB.preview(io.BytesIO(content[:-2]), 20) == JOB.preview(io.BytesIO(content), 20)


@pytest.mark.parametrize("missing", [12, 40, 200])
def test_a_jpeg_without_its_last_pixels_is_refused(tmp_path, missing):
    assert refusal_message(jpeg()[:-missing], tmp_path) == "the JPEG is truncated or damaged"
