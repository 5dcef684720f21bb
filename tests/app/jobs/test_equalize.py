"""These tests check that equalizing a picture in bands gives exactly the pixels of the reference."""

import zlib

import numpy as np
import pytest
from hypothesis import given, strategies as st
from hypothesis.extra import numpy as st_numpy
from PIL import Image

from app.jobs import run_locally
from app.jobs.equalize import JOB
from app.jobs.pictures.png import chunks
from tests.app.jobs.reference import assert_equalized_where_visible, equalized, equalized_colour, pixels

RANDOM = np.random.default_rng(20_25)
HEIGHT, WIDTH = 61, 47  # no multiple of any band
LOSSLESS = ["tiff", "png"]


def photo(height=HEIGHT, width=WIDTH):
    """Return a smooth, slightly noisy picture with values in the middle of the range from 0 to 1."""
    y, x = np.mgrid[0:height, 0:width]
    smooth = 0.4 + 0.2 * np.sin(x / 9) + 0.15 * np.cos(y / 7)
    noisy = smooth + RANDOM.normal(0, 0.02, smooth.shape)
    return noisy.clip(0, 1)


NOISE = RANDOM.integers(0, 256, (HEIGHT, WIDTH)).astype(np.uint8)
PHOTO = (photo() * 255).astype(np.uint8)


def saved(picture, folder, kind, **options):
    path = folder / f"in.{kind}"
    picture.save(path, **options)
    return path


def result(picture, folder, kind="png", **options):
    """Run the job on a picture and return the pixels of the output."""
    return pixels(run_locally(JOB, saved(picture, folder, kind, **options), folder).out)


def colours(mode="RGB"):
    powers = (1, 1.7, 0.6, 2.2)[: len(Image.new(mode, (1, 1)).getbands())]
    return Image.fromarray(np.stack([photo() ** power * 255 for power in powers], -1).astype(np.uint8), mode)


# --- grey ---------------------------------------------------------------------------------------------------


@given(
    source=st_numpy.arrays(
        st.sampled_from([np.uint8, np.uint16]), st_numpy.array_shapes(min_dims=2, max_dims=2, max_side=24)
    ),
    chunk_size=st.integers(1, 30),
    kind=st.sampled_from(LOSSLESS),
)
def test_no_chunk_size_changes_the_result(tmp_path_factory, source, chunk_size, kind):
    folder = tmp_path_factory.mktemp("run")
    job_run = run_locally(JOB, saved(Image.fromarray(source), folder, kind), folder, chunk_size)
    np.testing.assert_array_equal(pixels(job_run.out), equalized(source))
    assert len(job_run.split.pieces) == -(-len(source) // chunk_size)


@pytest.mark.parametrize("kind", LOSSLESS)
def test_number_of_pieces_is_limited(tmp_path, monkeypatch, kind):
    monkeypatch.setattr("app.jobs.equalize.MAX_PIECES", 100)
    source = RANDOM.integers(0, 256, (201, 2)).astype(np.uint8)
    job_run = run_locally(JOB, saved(Image.fromarray(source), tmp_path, kind), tmp_path, chunk_size=1)
    assert 50 < len(job_run.split.pieces) <= 100
    np.testing.assert_array_equal(pixels(job_run.out), equalized(source))


@pytest.mark.parametrize(("kind", "options"), [("png", {}), ("tiff", {"compression": "tiff_lzw"})])
def test_a_very_tall_picture_gets_few_pieces(tmp_path, kind, options):
    source = RANDOM.integers(0, 200, (300_000, 1)).astype(np.uint8)
    job_run = run_locally(JOB, saved(Image.fromarray(source), tmp_path, kind, **options), tmp_path, 1024)
    assert len(job_run.split.pieces) <= 64
    np.testing.assert_array_equal(pixels(job_run.out), equalized(source))


def test_png_compressed_in_pieces_has_a_valid_checksum(tmp_path):
    """Most readers do not verify the zlib checksum."""
    with run_locally(JOB, saved(Image.fromarray(PHOTO), tmp_path, "png"), tmp_path).out.open("rb") as file:
        stream = b"".join(data for kind, data in chunks(file, 1 << 20) if kind == b"IDAT")
    assert len(zlib.decompress(stream)) == HEIGHT * (1 + WIDTH)


@pytest.mark.parametrize("compression", ["raw", "tiff_lzw", "tiff_adobe_deflate", "packbits", "jpeg"])
def test_a_compressed_tiff_stays_compressed_without_loss(tmp_path, compression):
    path = saved(Image.fromarray(PHOTO), tmp_path, "tiff", compression=compression)
    job_run = run_locally(JOB, path, tmp_path)
    np.testing.assert_array_equal(pixels(job_run.out), equalized(pixels(path).astype(np.uint8)))
    with Image.open(job_run.out) as new:
        assert new.info["compression"] == ("raw" if compression == "raw" else "tiff_adobe_deflate")
    assert job_run.split.in_source == (compression == "raw")


def test_an_uncompressed_tiff_has_the_same_bytes_however_it_is_cut(tmp_path):
    source = saved(Image.fromarray((photo(1300, 1000) * 255).astype(np.uint8)), tmp_path, "tiff")
    first, second = (run_locally(JOB, source, tmp_path, size).out.read_bytes() for size in (7, 1200))
    assert first == second


def test_large_pieces_are_equalized_correctly(tmp_path):
    """A map task processes its piece in parts. This piece has several parts, and the last is not full."""
    source = (photo(700, 1001) * 255).astype(np.uint8)
    for kind in LOSSLESS:
        job_run = run_locally(JOB, saved(Image.fromarray(source), tmp_path, kind), tmp_path, chunk_size=690)
        np.testing.assert_array_equal(pixels(job_run.out), equalized(source))
    colour = Image.merge("RGB", [Image.fromarray(channel) for channel in (source, source // 2, 255 - source)])
    job_run = run_locally(JOB, saved(colour, tmp_path, "png"), tmp_path, chunk_size=690)
    np.testing.assert_array_equal(pixels(job_run.out), np.asarray(equalized_colour(colour)))


@pytest.mark.parametrize(("kind", "options"), [("tiff", {"compression": "tiff_lzw"}), ("png", {})])
def test_compressed_16_bit_picture_matches_the_reference(tmp_path, kind, options):
    source = (photo(300, 1000) * 60_000).astype(np.uint16)  # more than one part of a task
    job_run = run_locally(
        JOB, saved(Image.fromarray(source), tmp_path, kind, **options), tmp_path, chunk_size=299
    )
    np.testing.assert_array_equal(pixels(job_run.out).astype(np.uint16), equalized(source))
    assert len(job_run.given) == 2 * 65536


# --- colour -------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", LOSSLESS)
@pytest.mark.parametrize(
    "source",
    [colours(), colours().quantize(60), Image.new("RGB", (20, 20), (13, 77, 201))],
    ids=["RGB", "a palette", "one single colour"],
)
def test_luminance_of_a_colour_picture_is_equalized(tmp_path, source, kind):
    np.testing.assert_array_equal(result(source, tmp_path, kind), equalized_colour(source))


def test_colours_keep_their_hue(tmp_path):
    """The hue stays the same within rounding, wherever the new luminance does not cause clipping."""
    source = Image.merge(
        "RGB", [Image.fromarray((photo() * 60 + base).astype(np.uint8)) for base in (90, 100, 95)]
    )
    job_run = run_locally(JOB, saved(source, tmp_path, "png"), tmp_path)
    before = np.asarray(source.convert("YCbCr")).astype(int)
    with Image.open(job_run.out) as new:
        after = np.asarray(new.convert("YCbCr")).astype(int)
    room = (after[..., 0] > 40) & (after[..., 0] < 215)
    assert room.sum() > 500
    assert np.abs(before - after)[room][:, 1:].max() <= 2
    assert np.ptp(after[..., 0]) > 2 * np.ptp(before[..., 0])


@pytest.mark.parametrize("kind", LOSSLESS)
@pytest.mark.parametrize("mode", ["LA", "RGBA"])
def test_alpha_is_kept_as_it_was(tmp_path, kind, mode):
    source = colours(mode)
    assert_equalized_where_visible(result(source, tmp_path, kind), np.asarray(source))


def test_a_palette_of_greys_becomes_grey(tmp_path):
    source = Image.fromarray(NOISE % 200, "P")
    source.putpalette([level // 2 for level in range(256) for _ in range(3)])
    expected = equalized(np.asarray(source.convert("L")))
    np.testing.assert_array_equal(result(source, tmp_path), expected, strict=True)


@pytest.mark.parametrize("transparency", [7, bytes(range(0, 240, 4))], ids=["one entry", "several"])
def test_a_palette_with_transparency_keeps_it(tmp_path, transparency):
    path = saved(colours().quantize(60), tmp_path, "png", transparency=transparency)
    job_run = run_locally(JOB, path, tmp_path)
    with Image.open(path) as source, Image.open(job_run.out) as new:
        assert (source.mode, new.mode) == ("P", "RGBA")
        before, after = source.convert("RGBA"), np.asarray(new)
    assert len(set(after[..., 3].ravel().tolist())) > 1
    assert_equalized_where_visible(after, np.asarray(before))


def test_a_transparent_level_or_colour_becomes_alpha(tmp_path):
    level = Image.fromarray(NOISE % 4)
    colour = colours()
    of_colour = colour.getpixel((0, 0))
    for source, transparent, mode in ((level, 2, "LA"), (colour, of_colour, "RGBA")):
        path = saved(source, tmp_path, "png", transparency=transparent)
        with Image.open(run_locally(JOB, path, tmp_path).out) as new:
            assert new.mode == mode
            alpha = np.asarray(new.getchannel("A"))
        matches = np.asarray(source).reshape(HEIGHT, WIDTH, -1) == np.asarray(transparent)
        np.testing.assert_array_equal(alpha, np.where(matches.all(axis=-1), 0, 255))


@pytest.mark.parametrize(
    ("kind", "options"), [("png", {}), ("tiff", {}), ("tiff", {"compression": "group4"})]
)
def test_one_bit_becomes_grey(tmp_path, kind, options):
    new = result(Image.fromarray(NOISE > 100), tmp_path, kind, **options)
    np.testing.assert_array_equal(new, np.where(NOISE > 100, np.uint8(255), np.uint8(0)), strict=True)


# --- JPEG ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("mode", ["L", "RGB", "CMYK"])
@pytest.mark.parametrize("progressive", [False, True])
def test_jpeg_is_equalized_into_a_jpeg(tmp_path, mode, progressive):
    path = saved(colours(mode) if mode != "L" else Image.fromarray(PHOTO), tmp_path, "jpg",
                 progressive=progressive)  # fmt: skip
    job_run = run_locally(JOB, path, tmp_path)
    with Image.open(path) as source, Image.open(job_run.out) as new:
        assert (new.format, new.mode) == ("JPEG", "L" if mode == "L" else "RGB")
        shown = equalized(np.asarray(source)) if mode == "L" else np.asarray(equalized_colour(source))
        assert np.abs(np.asarray(new).astype(int) - shown.astype(int)).mean() < 3  # JPEG rounds


def test_a_phones_jpeg_with_a_preview_in_it_is_one_picture(tmp_path):
    main, preview = Image.fromarray(PHOTO).resize((80, 60)), Image.new("L", (8, 6))
    path = saved(main, tmp_path, "mpo", save_all=True, append_images=[preview])
    with Image.open(path) as source:
        assert source.format == "MPO"
    job_run = run_locally(JOB, path, tmp_path)
    with Image.open(job_run.out) as new:
        assert (new.format, new.size, job_run.out.suffix) == ("JPEG", (80, 60), ".jpg")


@pytest.mark.parametrize("kind", ["tiff", "png", "jpg"])
def test_two_runs_give_the_same_bytes(tmp_path, kind):
    path = saved(colours(), tmp_path, kind)
    first, second = (run_locally(JOB, path, tmp_path / name) for name in ("one", "other"))
    assert (first.split, first.results, first.given) == (second.split, second.results, second.given)
    assert first.out.read_bytes() == second.out.read_bytes()
    if not first.split.in_source:
        assert (tmp_path / "one" / "array").read_bytes() == (tmp_path / "other" / "array").read_bytes()
