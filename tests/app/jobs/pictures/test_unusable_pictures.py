"""These tests check that any input is equalized or refused in one sentence, with no other error or hang."""

import errno
import io
import random
import struct
import sys
import zlib
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
from PIL import Image, ImageFile, TiffImagePlugin, TiffTags

from app.jobs import equalize, run_locally
from app.jobs.equalize import JOB
from app.jobs.job import Unusable
from app.jobs.pictures import decoding, reading
from app.jobs.pictures.image_limits import MAX_COLOUR_PIXELS, MAX_PIXELS
from app.jobs.pictures.png import chunk, chunks

NOISE = np.random.default_rng(7).integers(0, 256, (23, 19, 4)).astype(np.uint8)


def encoded(kind, mode="L", **options):
    # A TIFF's palette has no alpha.
    picture = Image.fromarray(NOISE[..., :3] if (kind, mode) == ("TIFF", "P") else NOISE).convert(mode)
    out = io.BytesIO()
    picture.save(out, kind, **options)
    return out.getvalue()


# A few of each format, by name.
FILES = {
    "TIFF": encoded("TIFF"),
    "TIFF, RGB": encoded("TIFF", "RGB", dpi=(72, 72)),
    "TIFF, LZW": encoded("TIFF", "RGBA", compression="tiff_lzw"),
    "TIFF, deflate": encoded("TIFF", "L", compression="tiff_adobe_deflate"),
    "TIFF, JPEG": encoded("TIFF", "RGB", compression="jpeg"),
    "TIFF, fax": encoded("TIFF", "1", compression="group4"),
    "TIFF, palette": encoded("TIFF", "P"),
    "PNG": encoded("PNG"),
    "PNG, RGBA": encoded("PNG", "RGBA", dpi=(72, 72)),
    "PNG, palette": encoded("PNG", "P", transparency=3),
    "PNG, 1 bit": encoded("PNG", "1"),
    "JPEG": encoded("JPEG"),
    "JPEG, RGB": encoded("JPEG", "RGB", dpi=(72, 72), progressive=True),
    "JPEG, CMYK": encoded("JPEG", "CMYK"),
    "HEIC": Path(__file__).with_name("phone.heic").read_bytes(),
}


def put(content, folder, name="picture.png"):
    path = folder / name
    path.write_bytes(content)
    return path


def refusal(action):
    """Assert that `action` raises `Unusable` with a plain one-line message, and return the exception."""
    with pytest.raises(Unusable) as caught:
        action()
    assert "\n" not in str(caught.value)
    assert "Error" not in str(caught.value)
    return caught.value


def refused_at_once(content, folder):
    """Return the error that `check` raises. Assert that `split` raises the same one by itself."""
    path = put(content, folder)
    error = refusal(lambda: JOB.check(path))
    again = refusal(lambda: JOB.split(path, folder / "array", 16))
    assert (str(error), error.unknown_format) == (str(again), again.unknown_format)
    return error


# --- format detection ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("content", "kind"),
    [
        (encoded("GIF"), "a GIF"),
        (encoded("BMP"), "a BMP"),
        (encoded("WEBP"), "a WebP picture"),
        (b"\0\0\0\x1cftypmif1\0\0\0\0mif1avif", "an AVIF picture"),
        (encoded("PPM"), "a PBM, PGM or PPM picture"),
        (b"P2\n# by hand\n2 1 255 0 9", "a PBM, PGM or PPM picture"),
        (encoded("JPEG2000"), "a JPEG 2000 or JPEG XL picture"),
        (b"\0\0\0\x14ftypqt  \0\0\0\0qt  ", "a video"),
        (b'<?xml version="1.0"?>\n<!-- by hand -->\n<svg width="9"/>', "an SVG drawing"),
        (b"<!doctype html><title>404</title>", "a web page"),
        (b"just some text", "in an unknown format"),
        (bytes(100), "in an unknown format"),
    ],
)
def test_unsupported_format_is_named_regardless_of_the_file_name(tmp_path, content, kind):
    error = refused_at_once(content, tmp_path)
    assert error.unknown_format
    assert JOB.refusal(error) == f"the file is {kind}; the job equalize accepts {JOB.accepts}"


def test_an_empty_file_is_refused(tmp_path):
    error = refused_at_once(b"", tmp_path)
    assert (str(error), error.unknown_format) == ("the file is empty", False)


@pytest.mark.parametrize(("kind", "extension"), [("TIFF", ".tiff"), ("PNG", ".png"), ("JPEG", ".jpg")])
def test_format_is_detected_by_content_and_not_by_name(tmp_path, kind, extension):
    assert JOB.check(put(FILES[kind], tmp_path, "text.txt")) == extension


@pytest.mark.parametrize(("mode", "kind"), [("F", "32-bit floating-point"), ("I", "32-bit signed")])
def test_a_kind_that_cannot_be_equalized_is_named(tmp_path, mode, kind):
    error = refused_at_once(encoded("TIFF", mode), tmp_path)
    assert f"is not supported (grey, {kind})" in str(error)
    assert not error.unknown_format


@pytest.mark.parametrize(
    ("kind", "frames", "many"),
    [("PNG", 3, "3"), ("PNG", 11, "over 10"), ("TIFF", 3, "3"), ("TIFF", 11, "over 10")],
)
def test_more_than_one_frame_is_refused(tmp_path, kind, frames, many):
    first, *others = [Image.new("L", (4, 4), level) for level in range(frames)]
    out = io.BytesIO()
    first.save(out, kind, save_all=True, append_images=others)
    assert f"contains {many} pictures" in str(refused_at_once(out.getvalue(), tmp_path))


@pytest.mark.parametrize("name", FILES)
def test_check_does_not_decode_the_picture(tmp_path, monkeypatch, name):
    def decode(*_):
        raise AssertionError("decoded")

    monkeypatch.setattr(ImageFile.ImageFile, "load", decode)
    monkeypatch.setattr(TiffImagePlugin.TiffImageFile, "load", decode)
    assert JOB.check(put(FILES[name], tmp_path)) == equalize._EXTENSIONS.get(name.split(",")[0], ".jpg")


# --- size limits --------------------------------------------------------------------------------------------


def png_claiming(width, height, colour=0):
    """Return a tiny PNG whose header claims this size. Colour type 0 is grey, and 2 is RGB."""
    header = struct.pack(">IIBBBBB", width, height, 8, colour, 0, 0, 0)
    data = chunk(b"IDAT", zlib.compress(bytes(100)))
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + data + chunk(b"IEND", b"")


def jpeg_claiming(width, height, mode="L"):
    """Return a tiny JPEG whose header claims this size."""
    content = bytearray(encoded("JPEG", mode))
    at = content.index(b"\xff\xc0")
    content[at + 5 : at + 9] = struct.pack(">HH", height, width)
    return bytes(content)


def tiff_claiming(width, height, **tags):
    """Return a tiny TIFF whose header claims this size. Further tags are given by number: ``t322=...``."""
    ifd = TiffImagePlugin.ImageFileDirectory_v2()
    ifd[256], ifd[257], ifd[258], ifd[259], ifd[262], ifd[277] = width, height, (8,), 1, 1, 1
    ifd[273], ifd[278], ifd[279] = 8, height, 100
    for tag, value in tags.items():
        ifd[int(tag[1:])] = value
    out = io.BytesIO()
    ifd.save(out)
    return out.getvalue() + bytes(100)


CLAIMS = {"TIFF": tiff_claiming, "PNG": png_claiming, "JPEG": jpeg_claiming}


@pytest.mark.parametrize("kind", CLAIMS)
def test_a_header_that_claims_too_many_pixels_is_refused_with_the_numbers(tmp_path, kind):
    side = 60_000 if kind == "JPEG" else 100_000
    error = refused_at_once(CLAIMS[kind](side, side), tmp_path)
    assert f"{side:,} x {side:,}" in str(error)
    assert f"{MAX_PIXELS:,}" in str(error)
    assert not error.unknown_format


def test_photo_of_50_megapixels_is_accepted(tmp_path):
    assert JOB.check(put(jpeg_claiming(8_192, 6_144, "RGB"), tmp_path)) == ".jpg"


def test_pixel_limit_is_accepted_and_one_more_row_is_refused(tmp_path):
    for colour, most in ((0, MAX_PIXELS), (2, MAX_COLOUR_PIXELS)):
        rows = most // 10_000
        assert JOB.check(put(png_claiming(10_000, rows, colour), tmp_path)) == ".png"
        error = str(refused_at_once(png_claiming(10_000, rows + 1, colour), tmp_path))
        assert f"{most:,}" in error
        assert error.endswith("scale it down")


def test_an_oversized_tile_is_refused_with_the_size_of_the_tile(tmp_path):
    content = tiff_claiming(10, 10, t322=40_000, t323=40_000, t324=8)
    message = str(refused_at_once(content, tmp_path))
    assert "40,000 x 40,000" in message
    assert "10 x 10" not in message


@pytest.mark.parametrize("kind", CLAIMS)
def test_a_picture_without_width_or_height_is_refused(tmp_path, kind):
    for size in ((0, 5), (5, 0)):
        refused_at_once(CLAIMS[kind](*size), tmp_path)


def test_jpeg_with_too_many_scans_is_refused(tmp_path):
    content = FILES["JPEG, RGB"]
    scan = content[content.rindex(b"\xff\xda") : -2]
    path = put(content[:-2] + scan * 200 + content[-2:], tmp_path)
    assert "scans" in str(refusal(lambda: JOB.split(path, tmp_path / "array", 16)))


# --- damaged files ------------------------------------------------------------------------------------------


@pytest.mark.filterwarnings("ignore::UserWarning")  # Pillow's, of what it finds damaged
@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize("kept", [0.3, 0.6, 0.95])
def test_a_truncated_picture_is_refused(tmp_path, name, kept):
    content = FILES[name]
    path = put(content[: int(len(content) * kept)], tmp_path)
    error = refusal(lambda: run_locally(JOB, path, tmp_path))
    assert str(error) == f"the {name.split(',')[0]} is truncated or damaged"
    assert not error.unknown_format


@pytest.mark.parametrize("entries", range(6))
def test_a_tiff_that_ends_between_two_tags_is_reported_as_truncated(tmp_path, entries):
    content = FILES["TIFF, LZW"]
    (directory,) = struct.unpack_from("<I", content, 4)
    error = refused_at_once(content[: directory + 2 + 12 * entries], tmp_path)
    assert str(error) == "the TIFF is truncated or damaged"


@pytest.mark.parametrize("kind", ["PNG", "PNG, RGBA"])
def test_a_damaged_png_is_found_by_its_checksums(tmp_path, kind):
    content = bytearray(FILES[kind])
    content[content.index(b"IDAT") + 200] ^= 1
    path = put(bytes(content), tmp_path)
    assert str(refusal(lambda: run_locally(JOB, path, tmp_path))) == "the PNG is truncated or damaged"


def test_a_heic_with_damaged_pixels_is_reported_as_damaged(tmp_path):
    path = put(FILES["HEIC"].replace(b"mdat\0", b"mdat\1"), tmp_path)
    assert str(refusal(lambda: run_locally(JOB, path, tmp_path))) == "the HEIC is truncated or damaged"


@pytest.mark.parametrize("behind", [False, True])
@pytest.mark.parametrize(("damaged_kind", "is_taken"), [(b"tEXt", True), (b"tIME", True), (b"tRNS", False)])
def test_damaged_png_metadata_is_dropped_unless_it_affects_the_pixels(
    tmp_path, damaged_kind, is_taken, behind
):
    content, at = encoded("PNG", "RGB"), -12 if behind else 33
    damaged_chunk = chunk(damaged_kind, b"Title\0A")[:-1] + b"?"
    path = put(content[:at] + damaged_chunk + chunk(b"tEXt", b"Artist\0Ada") + content[at:], tmp_path)
    if is_taken:
        with Image.open(run_locally(JOB, path, tmp_path).out) as new:
            assert new.text == {"Artist": "Ada"}
    else:
        assert str(refusal(lambda: run_locally(JOB, path, tmp_path))) == "the PNG is truncated or damaged"


def test_a_png_that_xcode_has_packed_is_named(tmp_path):
    content = encoded("PNG")
    error = refused_at_once(content[:8] + chunk(b"CgBI", bytes(4)) + content[8:], tmp_path)
    assert "Xcode" in str(error)


@pytest.mark.parametrize(("kind", "place"), [(TiffTags.RATIONAL, None), (TiffTags.SIGNED_LONG, -8)])
def test_impossible_strip_offset_is_refused(tmp_path, kind, place):
    """The offset is a fraction, stored at the end of the file, or a negative number."""
    content = bytearray(FILES["TIFF"]) + struct.pack("<II", 17, 2)
    entry = content.index(struct.pack("<H", TiffImagePlugin.STRIPOFFSETS))
    struct.pack_into("<HIi", content, entry + 2, kind, 1, len(content) - 8 if place is None else place)
    with Image.open(io.BytesIO(content)) as image:
        assert image.tag_v2[TiffImagePlugin.STRIPOFFSETS] == ((8.5,) if place is None else (place,))
    path = put(bytes(content), tmp_path)
    assert str(refusal(lambda: run_locally(JOB, path, tmp_path))) == "the TIFF is truncated or damaged"


def damaged(content, chance):
    """Return the file with random damage. A PNG gets valid checksums, as a hostile sender would give it.

    The damage then reaches the code behind the checksum test.
    """
    if not content.startswith(b"\x89PNG"):
        return hurt(content, chance)
    parts = list(chunks(io.BytesIO(content), 1 << 20))
    at = chance.randrange(len(parts))
    parts[at] = parts[at][0], hurt(parts[at][1], chance)
    return content[:8] + b"".join(chunk(*part) for part in parts)


def hurt(content, chance):
    """Change, remove or duplicate a few bytes, mostly near the start, where the file's structure is."""
    result = bytearray(content)
    for _ in range(chance.randint(1, 4)):
        at = int(len(result) * chance.random() ** 2)
        few = bytes(result[at : at + chance.randint(1, 8)])
        flipped = bytes(byte ^ (1 << chance.randrange(8)) for byte in few)
        zeros, ones = bytes(len(few)), b"\xff" * len(few)
        result[at : at + len(few)] = chance.choice([b"", few + few, zeros, ones, flipped])
    return bytes(result)


@pytest.mark.filterwarnings("ignore")  # Pillow's, of what it finds damaged
@pytest.mark.timeout(60)
@pytest.mark.parametrize("name", FILES)
def test_a_damaged_picture_is_equalized_or_refused(tmp_path, name):
    chance = random.Random(f"damage {name}")
    refused = 0
    for _ in range(60):
        path = put(damaged(FILES[name], chance), tmp_path)
        try:
            run_locally(JOB, path, tmp_path)
        except Unusable:
            refused += 1
    assert refused > 5


# --- errors outside the pixels ------------------------------------------------------------------------------


def test_disk_and_memory_errors_are_not_blamed_on_the_picture(tmp_path, monkeypatch):
    full = Mock(side_effect=OSError(errno.ENOSPC, "No space left on device"))
    monkeypatch.setattr(decoding.DecodedImage, "rows", full)
    with pytest.raises(OSError, match="No space"):
        JOB.split(put(FILES["PNG"], tmp_path), tmp_path / "array", 16)
    with pytest.raises(FileNotFoundError):
        JOB.check(tmp_path / "missing.png")
    with pytest.raises(MemoryError), reading.decoding_errors_as_unusable("HEIC"):
        raise RuntimeError("Memory allocation error: Unspecified: Allocating 12192783 bytes failed")


def test_metadata_that_cannot_be_written_is_dropped_and_the_picture_is_not(tmp_path):
    content = encoded("JPEG", "L", dpi=(300, 300))
    segment = b"\xff\xe1" + struct.pack(">H", 2 + 6 + 40_000) + b"Exif\0\0" + bytes(40_000)
    longer_than_a_jpeg_may_have = content[:2] + 2 * segment + content[2:]
    with Image.open(run_locally(JOB, put(longer_than_a_jpeg_may_have, tmp_path), tmp_path).out) as new:
        assert (new.format, new.size) == ("JPEG", (19, 23))
        assert "exif" not in new.info


def test_impossible_resolution_is_dropped(tmp_path):
    inches, centimetres = b"JFIF\0\1\1\1", b"JFIF\0\1\1\2"
    content = encoded("JPEG", "L", dpi=(60_000, 60_000)).replace(inches, centimetres)
    with Image.open(run_locally(JOB, put(content, tmp_path), tmp_path).out) as new:
        assert "dpi" not in new.info


def test_heic_is_refused_with_advice_if_its_package_is_missing(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "pillow_heif.as_plugin", None)
    assert "send a JPEG" in str(refused_at_once(FILES["HEIC"], tmp_path))
