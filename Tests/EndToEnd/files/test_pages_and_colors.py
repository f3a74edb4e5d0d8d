"""The pages of scans, and the colors of HDR, wide-gamut and print files, from the real sandboxed process."""

import struct
import subprocess
import zlib

import pytest

from files import test_thumbnails
from files.test_thumbnails import dimensions, run
from support.cluster import PROGRAM

decode = test_thumbnails.decode
ORANGE = (170, 90, 40)
HDR = {"pq": "smpte2084", "hlg": "arib-std-b67"}


def color_of(image):
    return tuple(run("ffmpeg", "-v", "error", "-i", "-", "-vf", "format=rgb24,crop=1:1", "-f", "rawvideo", "-", content=image))


def encode(path, *, primaries="bt709", transfer="iec61966-2-1", matrix="bt709", levels="tv", size="64x64", pixels="yuv420p",
           color=ORANGE, brightness=1, then="null", options=()):
    """Has zimg convert an sRGB color to another color space. White is `brightness` times 203 cd/m²."""
    filters = (f"scale={size},format=gbrp,zscale=pin=bt709:tin=iec61966-2-1:min=gbr:rin=pc:p={primaries}:t=linear,"
               f"format=gbrpf32le,zscale=t={transfer}:m={matrix}:r={levels}:npl={203 * brightness},format={pixels},{then}")
    run("ffmpeg", "-v", "error", "-f", "rawvideo", "-pix_fmt", "rgb24", "-s", "1x1", "-i", "-", "-vf", filters, *options, path,
        content=bytes(color))
    return path.read_bytes()


def hdr(path, name, **options):
    return encode(path, **{"primaries": "bt2020", "transfer": HDR[name], "matrix": "bt2020nc", "pixels": "yuv420p10le"} | options)


@pytest.mark.parametrize("levels", ["tv", "pc"])
@pytest.mark.parametrize("name", [pytest.param("pq", marks=pytest.mark.ci), "hlg"])
def test_an_hdr_video_has_its_colors(decode, tmp_path, name, levels):
    _, (*_, image) = decode("video", hdr(tmp_path / "a.mp4", name, levels=levels))
    # zimg applies HLG's system gamma to each band, and BT.2100 to the luminance.
    assert color_of(image) == pytest.approx(ORANGE, abs=6 if name == "pq" else 14)


def test_highlights_stay_apart(decode, tmp_path):
    white, lamp = (color_of(decode("video", hdr(tmp_path / f"{times}.mp4", "pq", color=(255,) * 3, brightness=times))[1][-1])
                   for times in (1, 4))
    assert 215 < min(white) and max(white) + 15 < min(lamp) < 255


@pytest.mark.parametrize("options", [
    {}, {"levels": "pc"}, {"matrix": "170m"}, {"primaries": "smpte432"}, {"primaries": "bt2020", "matrix": "bt2020nc"},
    {"size": "1280x720", "then": "setparams=colorspace=unknown"}, {"matrix": "170m", "then": "setparams=colorspace=unknown"},
], ids=str)
def test_a_video_has_its_matrix_range_and_primaries(decode, tmp_path, options):
    assert color_of(decode("video", encode(tmp_path / "a.mp4", **options))[1][-1]) == pytest.approx(ORANGE, abs=4)


@pytest.mark.parametrize("size, shape, shown", [("720x576", "64/45", (1024, 576)), ("2160x3840", "1", (1152, 2048))])
def test_a_video_has_its_shape(decode, tmp_path, size, shape, shown):
    assert dimensions(decode("video", encode(tmp_path / "a.mp4", size=size, then=f"setsar={shape}"))[1][-1]) == shown


@pytest.mark.parametrize("name", HDR)
def test_an_hdr_photo_has_its_colors(decode, tmp_path, name):
    assert color_of(decode("heif", hdr(tmp_path / "a.avif", name))[1][-1]) == pytest.approx(ORANGE, abs=6 if name == "pq" else 14)


def test_an_hdr_screenshot_has_its_colors(decode, tmp_path):
    content = hdr(tmp_path / "a.png", "pq", matrix="gbr", levels="pc", pixels="gbrp16le")
    chunk = b"cICP\x09\x10\0\1"
    content = content[:33] + b"\0\0\0\4" + chunk + struct.pack(">I", zlib.crc32(chunk)) + content[33:]
    assert color_of(decode("image", content)[1][-1]) == pytest.approx(ORANGE, abs=6)


@pytest.mark.parametrize("name, profile, depth", [
    ("a.jpg", "cmyk", 8), ("a.tif", "cmyk", 8), ("a.tif", "cmyk", 16),
    ("a.jpg", "p3", 8), ("a.png", "p3", 16), ("a.tif", "p3", 16)])
def test_an_image_has_the_colors_of_its_profile(decode, tmp_path, name, profile, depth):
    (tmp_path / "a.ppm").write_bytes(b"P6 8 8 255\n" + bytes(ORANGE) * 64)
    run("vips", "icc_transform", tmp_path / "a.ppm", f"{tmp_path / name}[Q=100]", profile,
        "--input-profile=srgb", f"--depth={depth}")
    _, (*_, image) = decode("image", (tmp_path / name).read_bytes())
    assert color_of(image) == pytest.approx(ORANGE, abs=8 if profile == "cmyk" else 4)


def scan(directory, *grays, options="", suffix=".tif"):
    """A file with a page of 200 by 300 pixels for each level of gray."""
    pixels = b"".join(bytes([gray]) * 60_000 for gray in grays)
    (directory / "scan.pgm").write_bytes(b"P5 200 %d 255\n" % (300 * len(grays)) + pixels)
    run("vips", "copy", directory / "scan.pgm", directory / f"scan{suffix}[page_height=300,{options}]")
    return (directory / f"scan{suffix}").read_bytes()


@pytest.fixture
def page(tmp_path):
    """Returns the number of pages, and the page's image, which is empty if there is none."""
    def page(content, number):
        (tmp_path / "input").write_bytes(content)
        with open(tmp_path / "input") as file:
            output = subprocess.run([PROGRAM, "thumbnail", "page", str(number)], stdin=file, capture_output=True, check=True,
                                    timeout=60).stdout
        return int(output[4:4 + output[0]]), output[8 + output[0]:]
    return page


@pytest.mark.parametrize("options, suffix", [
    ("", ".tif"), ("bigtiff", ".tif"), ("compression=jpeg", ".tif"), ("tile,pyramid,subifd", ".tif"), ("", ".heic")])
def test_each_page_of_a_scan_is_rendered(page, tmp_path, options, suffix):
    content = scan(tmp_path, 50, 120, 200, options=options, suffix=suffix)
    assert [color_of(page(content, number)[1])[0] for number in (1, 2, 3)] == pytest.approx([50, 120, 200], abs=3)
    assert page(content, 0) == page(content, 4) == (3, b"")


def test_reduced_copies_are_not_pages(page, tmp_path):
    assert page(scan(tmp_path, 50, options="tile,pyramid"), 0)[0] == 1


def test_a_loop_of_pages_ends(page):
    assert page(b"II*\0\x08\0\0\0" + b"\0\0\x08\0\0\0", 0)[0] == 1


def test_a_fax_is_not_squashed(decode, page, tmp_path):
    fax = scan(tmp_path, 0, 255, options="bitdepth=1,compression=ccittfax4,xres=8,yres=4")
    assert dimensions(page(fax, 2)[1]) == dimensions(decode("image", fax)[1][-1]) == (100, 300)
