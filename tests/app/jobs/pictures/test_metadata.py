"""These tests check which metadata is kept. One rule covers all formats and treats each item separately."""

import io
import struct
from pathlib import Path

import numpy as np
import pytest
from PIL import ExifTags, Image, PngImagePlugin, TiffImagePlugin

from app.jobs import run_locally
from app.jobs.equalize import JOB
from app.jobs.job import Unusable
from app.jobs.pictures.png import chunk
from tests.app.jobs.reference import equalized, pixels

RANDOM = np.random.default_rng(16)
GREY = RANDOM.integers(0, 200, (40, 30)).astype(np.uint8)
PROFILES = {"L": b"x" * 16 + b"GRAY" + b"y" * 200, "RGB": b"x" * 16 + b"RGB " + b"y" * 200}
XMP = b'<x:xmpmeta xmlns:x="adobe:ns:meta/">lake</x:xmpmeta>'
EXIF = Image.Exif()  # as cameras write it: the picture's tags, EXIF's own, and a thumbnail
EXIF[271], EXIF[274] = "A camera", 6
EXIF.get_ifd(0x8769)[36867] = "2025:11:22 12:00:00"


def saved(folder, kind, mode="L", **options):
    """Save the test picture in the format `kind` and return its path."""
    path = folder / f"in.{kind}"
    Image.fromarray(GREY).convert(mode).save(path, **options)
    return path


def made(folder, path):
    """Run the job and return the decoded output image."""
    # Since Pillow 13.1, a TIFF's tags are read from its file when they are used.
    new = Image.open(io.BytesIO(run_locally(JOB, path, folder / "run").out.read_bytes()))
    new.load()
    return new


@pytest.mark.parametrize("kind", ["tiff", "png", "jpg"])
@pytest.mark.parametrize("mode", PROFILES)
def test_exif_profile_xmp_and_resolution_are_kept(tmp_path, kind, mode):
    text, exif = PngImagePlugin.PngInfo(), Image.Exif()
    text.add_itxt("XML:com.adobe.xmp", XMP.decode())
    exif.load(EXIF.tobytes())
    exif[700] = XMP  # where a TIFF has it
    with_xmp = {"png": {"pnginfo": text}, "jpg": {"xmp": XMP}, "tiff": {"exif": exif}}
    options = {"dpi": (150, 150), "icc_profile": PROFILES[mode], "exif": EXIF} | with_xmp[kind]
    new = made(tmp_path, saved(tmp_path, kind, mode, **options))
    assert new.info["dpi"] == pytest.approx((150, 150), abs=0.1)
    assert new.info["icc_profile"] == PROFILES[mode]
    assert new.getexif()[271] == "A camera"
    assert new.getexif().get_ifd(0x8769)[36867] == "2025:11:22 12:00:00"
    assert "lake" in str(new.info["XML:com.adobe.xmp" if kind == "png" else "xmp"])


@pytest.mark.parametrize("orientation", [1, 3, 6])
def test_orientation_is_preserved(tmp_path, orientation):
    """A TIFF is rotated, because Pillow rotates it when decoding. Other formats keep the orientation tag."""
    exif = Image.Exif()
    exif[274] = orientation
    turned = {1: GREY, 3: np.rot90(GREY, 2), 6: np.rot90(GREY, -1)}[orientation]
    for kind, shown, tag in (("tiff", turned, 1), ("png", GREY, orientation)):
        new = made(tmp_path, saved(tmp_path, kind, exif=exif))
        np.testing.assert_array_equal(np.asarray(new), equalized(shown.astype(np.uint8)), strict=True)
        assert new.getexif().get(274, 1) == tag


def test_iphone_picture_is_upright_and_keeps_its_camera_model(tmp_path):
    """The file is stored sideways, and its name has the wrong extension."""
    path = tmp_path / "holiday.jpg"
    path.write_bytes(Path(__file__).with_name("phone.heic").read_bytes())
    new = made(tmp_path, path)
    assert (new.format, new.size, new.getexif().get(274, 1)) == ("JPEG", (48, 64), 1)
    assert (new.getexif()[272], len(new.info["icc_profile"])) == ("Phone 12", 588)
    assert np.asarray(new.convert("L")).std() > 70  # a slope's levels, spread over the range


def test_iphone_sticker_yields_its_first_image_with_alpha(tmp_path):
    path = Path(__file__).with_name("sticker.heic")
    new = made(tmp_path, path)
    assert (new.format, new.mode, new.size, new.getexif()[271]) == ("PNG", "RGBA", (32, 24), "A phone")
    assert (new.getchannel("A").getextrema(), new.info["xmp"]) == ((0, 255), XMP)
    with path.open("rb") as file, Image.open(io.BytesIO(JOB.preview(file, 16))) as seen:
        assert seen.size == (16, 12)


@pytest.mark.parametrize("kind", ["tiff", "png", "jpg"])
@pytest.mark.parametrize("size", [132_000, 2_000_000])
def test_a_picture_with_an_oversized_profile_is_refused(tmp_path, kind, size):
    path = saved(tmp_path, kind, icc_profile=PROFILES["L"] + RANDOM.bytes(size))
    with pytest.raises(Unusable, match="colour profile takes more than 128 KiB"):
        made(tmp_path, path)


def test_other_metadata_does_not_displace_the_profile(tmp_path):
    text = PngImagePlugin.PngInfo()
    text.add_text("Title", "A lake" * 5_000)
    profile = PROFILES["L"] + RANDOM.bytes(110_000)
    new = made(tmp_path, saved(tmp_path, "png", icc_profile=profile, pnginfo=text))
    assert (new.info["Title"], new.info["icc_profile"]) == ("A lake" * 5_000, profile)


def test_smaller_metadata_is_kept_in_preference_to_larger(tmp_path):
    text = PngImagePlugin.PngInfo()
    text.add_text("Comment", "x" * 110_000)
    text.add_text("Title", "A lake" * 5_000)
    assert list(made(tmp_path, saved(tmp_path, "png", pnginfo=text)).text) == ["Title"]


def test_a_heic_keeps_a_profile_of_several_jpeg_segments(tmp_path):
    pillow_heif = pytest.importorskip("pillow_heif")
    profile = PROFILES["RGB"] + RANDOM.bytes(100_000)
    pillow_heif.from_pillow(Image.new("RGB", (64, 64))).save(tmp_path / "in.heic", icc_profile=profile)
    assert made(tmp_path, tmp_path / "in.heic").info["icc_profile"] == profile


def test_orientation_survives_when_exif_is_too_large(tmp_path):
    exif = Image.Exif()
    exif[274], exif[37500] = 6, RANDOM.bytes(200_000)
    assert dict(made(tmp_path, saved(tmp_path, "png", exif=exif)).getexif()) == {274: 6}


def test_profile_of_another_colour_space_is_dropped(tmp_path):
    path = saved(tmp_path, "jpg", "CMYK", icc_profile=b"x" * 16 + b"CMYK" + b"y" * 200)
    assert "icc_profile" not in made(tmp_path, path).info


def with_thumbnail(exif, thumbnail):
    """Add a thumbnail to `exif`, which Pillow writes as "Exif" and then a TIFF of either byte order."""
    content = bytearray(exif[6:])
    order = "<" if content[:2] == b"II" else ">"
    (entries,) = struct.unpack_from(f"{order}H", content, 8)
    struct.pack_into(f"{order}I", content, 10 + 12 * entries, len(content))
    at = len(content) + 2 + 2 * 12 + 4
    second = struct.pack(f"{order}HHHIIHHIII", 2, 513, 4, 1, at, 514, 4, 1, len(thumbnail), 0)
    return exif[:6] + bytes(content) + second + thumbnail


@pytest.mark.parametrize("kind", ["png", "jpg"])
def test_a_thumbnail_of_the_old_pixels_is_left_out(tmp_path, kind):
    exif = with_thumbnail(EXIF.tobytes(), b"\xff\xd8an old picture\xff\xd9")
    path = saved(tmp_path, kind, exif=exif)
    with Image.open(path) as old:
        assert old.getexif().get_ifd(ExifTags.IFD.IFD1)[514] == 18
    new = made(tmp_path, path)
    assert not new.getexif().get_ifd(ExifTags.IFD.IFD1)
    assert b"an old picture" not in new.info["exif"]
    assert new.getexif()[271] == "A camera"


@pytest.mark.parametrize("kind", ["png", "jpg"])
def test_exif_whose_thumbnail_is_damaged_is_kept(tmp_path, kind):
    """The offset of the thumbnail points beyond the end of the data."""
    exif = bytearray(EXIF.tobytes())
    (entries,) = struct.unpack_from(">H", exif, 14)
    struct.pack_into(">I", exif, 16 + 12 * entries, 9_999)
    new = made(tmp_path, saved(tmp_path, kind, exif=bytes(exif)))
    assert (new.getexif()[271], new.getexif()[274]) == ("A camera", 6)


def test_exif_after_the_pixels_of_a_png_is_used(tmp_path):
    path = saved(tmp_path, "png")
    content = path.read_bytes()
    path.write_bytes(content[:-12] + chunk(b"eXIf", EXIF.tobytes()[6:]) + content[-12:])
    assert made(tmp_path, path).getexif()[274] == 6
    with Image.open(io.BytesIO(JOB.preview(io.BytesIO(path.read_bytes()), 100))) as seen:
        assert seen.size == GREY.shape  # it lies on its side, as the output's preview does


def test_exif_in_a_png_text_chunk_is_used(tmp_path):
    """ImageMagick writes EXIF in this way."""
    text, exif = PngImagePlugin.PngInfo(), EXIF.tobytes()
    text.add_text("Raw profile type exif", f"\nexif\n{len(exif):8}\n{exif.hex()}\n", zip=True)
    assert made(tmp_path, saved(tmp_path, "png", pnginfo=text)).getexif()[274] == 6


def test_a_png_keeps_its_texts_and_its_gamma(tmp_path):
    text = PngImagePlugin.PngInfo()
    text.add_text("Title", "A lake")
    text.add(b"gAMA", struct.pack(">I", 45_455))
    text.add(b"cHRM", struct.pack(">8I", *range(31_270, 31_278)))
    info = made(tmp_path, saved(tmp_path, "png", pnginfo=text)).info
    assert (info["Title"], info["gamma"], info["chromaticity"][0]) == ("A lake", 0.45455, 0.3127)


def test_only_iptc_is_kept_from_photoshop_resources(tmp_path):
    """The other resources are thumbnails, histograms and the like."""
    resources = b"".join(
        struct.pack(">4sHHI", b"8BIM", code, 0, 4) + content
        for code, content in ((0x040C, b"old!"), (0x0404, b"IPTC"))
    )
    segment = b"Photoshop 3.0\0" + resources
    extra = struct.pack(">HH", 0xFFED, 2 + len(segment)) + segment
    new = made(tmp_path, saved(tmp_path, "jpg", extra=extra, comment=b"a lake"))
    assert new.info["photoshop"] == {0x0404: b"IPTC"}
    assert new.info["comment"] == b"a lake"


XMP_OF_A_PHONE = b"""<x:xmpmeta xmlns:x="adobe:ns:meta/">
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#"
 xmlns:cam="http://ns.google.com/photos/1.0/camera/" xmlns:box="http://ns.google.com/photos/1.0/container/"
 xmlns:gain='http://ns.adobe.com/hdr-gain-map/1.0/'><rdf:Description%b cam:Filter="1">
%b<cam:Of>cam:MotionPhoto</cam:Of></rdf:Description></rdf:RDF></x:xmpmeta>"""


@pytest.mark.parametrize(
    ("attributes", "elements"),
    [
        (b' cam:MotionPhoto="1" cam:MotionPhotoVersion="1" gain:Version="1.0"', b""),
        (
            b" cam:MicroVideo='1'\ncam:MicroVideoOffset = '9'",
            b"<cam:MotionPhoto>1</cam:MotionPhoto><box:Directory/>",
        ),
        (b"", b'<box:Directory><rdf:Seq><rdf:li box:Mime="video/mp4"/>\n</rdf:Seq></box:Directory>'),
    ],
)
def test_motion_photo_loses_its_video_and_the_xmp_about_it(tmp_path, attributes, elements):
    path = saved(tmp_path, "jpg", xmp=XMP_OF_A_PHONE % (attributes, elements))
    path.write_bytes(path.read_bytes() + b"a video")
    new = made(tmp_path, path)
    assert new.info["xmp"] == XMP_OF_A_PHONE % (b"", b"")
    assert b"a video" not in (tmp_path / "run" / "out.jpg").read_bytes()


GEO = {
    33550: (1.0, 1.0, 0.0), 33922: (0.0, 0.0, 0.0, 440720.0, 3751320.0, 0.0),
    34735: (1, 1, 0, 1, 1024, 0, 1, 1)
}  # fmt: skip
OF_THE_OLD_LEVELS = {280: 3, 281: 200, 42112: "<GDALMetadata/>", 42113: "0"}


def tags(values):
    directory = TiffImagePlugin.ImageFileDirectory_v2()
    for tag, value in values.items():
        directory[tag] = value
    return directory


@pytest.mark.parametrize("compression", ["raw", "tiff_lzw"])
def test_tiff_keeps_the_same_tags_with_or_without_compression(tmp_path, compression):
    text = "ImageJ=1.53t\nunit=micron\nmin=3.0\nmax=200.0\n"
    info = tags(GEO | OF_THE_OLD_LEVELS | {270: text, 305: "a program", 296: 3, 282: 118.0, 283: 118.0})
    new = made(tmp_path, saved(tmp_path, "tiff", compression=compression, tiffinfo=info))
    found = {tag: new.tag_v2.get(tag) for tag in (270, 305, 296, 282, *GEO)}
    expected = {270: "ImageJ=1.53t\nunit=micron\n", 305: "a program", 296: 3, 282: 118.0}
    assert found == expected | GEO
    assert not OF_THE_OLD_LEVELS.keys() & set(new.tag_v2)


def test_big_endian_tiff_keeps_its_byte_order_and_tags(tmp_path):
    tifffile = pytest.importorskip("tifffile")
    path, levels = tmp_path / "in.tiff", GREY.astype(np.uint16) * 100
    for compression in (None, "zlib"):
        tifffile.imwrite(path, levels, byteorder=">", description="a lake", compression=compression)
        job_run = run_locally(JOB, path, tmp_path)
        np.testing.assert_array_equal(pixels(job_run.out), equalized(levels))
        assert job_run.out.read_bytes()[:2] == b"MM"
        with tifffile.TiffFile(job_run.out) as new:
            assert new.pages[0].description == "a lake"
