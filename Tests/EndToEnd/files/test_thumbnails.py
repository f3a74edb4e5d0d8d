"""Thumbnails from the real sandboxed process."""

import concurrent.futures
import contextlib
import ctypes.util
import math
import os
import pathlib
import random
import re
import signal
import struct
import subprocess

import pytest

from support.cluster import PIXEL, PROGRAM, Cluster, wait_for
from support.webdav import png

pytestmark = pytest.mark.ci

PDF = (b"%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n"
       b"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]/Contents 4 0 R"
       b"/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>endobj\n"
       b"4 0 obj<</Length 34>>stream\nBT /F 60 Tf 9 30 Td (Hello) Tj ET\nendstream endobj\ntrailer<</Root 1 0 R>>")


def run(*command, content=None):
    return subprocess.run(command, input=content, stdout=subprocess.PIPE, check=True, timeout=60).stdout


def convert(image, suffix):
    return run("vips", "copy", "stdin", suffix, content=image)


def dimensions(image):
    return tuple(map(int, re.search(rb"(\d+)x(\d+)", run("vipsheader", "stdin", content=image)).groups()))


def directory(tags, offset):
    """A big-endian TIFF directory. Values are numbers, subdirectories, or pairs of a type and bytes."""
    entries, values = b"", b""
    for tag, value in sorted(tags.items()):
        position = offset + 6 + 12 * len(tags) + len(values)
        if isinstance(value, int):
            is_long = tag in (0xfe, 0x111, 0x117)
            entries += struct.pack(">HHII" if is_long else ">HHIHxx", tag, 4 if is_long else 3, 1, value)
        elif isinstance(value, dict):
            entries += struct.pack(">HHII", tag, 4, 1, position)
            values += directory(value, position)
        else:
            kind, content = value
            entries += struct.pack(">HHI", tag, kind, len(content) // (8 if kind == 5 else 1))
            entries += content.ljust(4, b"\0") if len(content) <= 4 else struct.pack(">I", position)
            values += content
    return struct.pack(">H", len(tags)) + entries + bytes(4) + values


def tiff(tags, pixels=b""):
    return b"MM\0*" + struct.pack(">I", 8 + len(pixels)) + pixels + directory(tags, 8 + len(pixels))


def exif_tags(latitude=0):
    """The tags of a Live Photo that was taken upright at 14:00 +02:00."""
    apple = b"Apple iOS\0\0\1MM" + directory({0x11: (2, b"E905-E6C6\0")}, 14)
    return {0x112: 6, 0x8825: {2: (5, struct.pack(">6I", latitude, 1, 0, 1, 0, 1))},
            0x8769: {0x9003: (2, b"2024:05:01 14:00:00\0"), 0x9011: (2, b"+02:00\0"), 0x927c: (7, apple)}}


def photo(latitude=0):
    """A JPEG with `exif_tags` that is stored as 300 by 200 pixels."""
    exif = b"Exif\0\0" + tiff(exif_tags(latitude))
    return b"\xff\xd8\xff\xe1" + struct.pack(">H", len(exif) + 2) + exif + convert(png(300, 200), ".jpg[strip]")[2:]


def dng(preview, width=300, height=200):
    """A raw file of 120 by 80 pixels with `exif_tags`. Its preview is a JPEG, RGB samples, or empty."""
    pixels = bytes(range(240)) * 80
    tags = {0xfe: 0, 0x100: 120, 0x101: 80, 0x102: 16, 0x103: 1, 0x106: 32803, 0x111: 8, 0x115: 1,
            0x117: len(pixels), 0x828e: (1, b"\0\1\1\2")}
    if preview:
        tags = {0xfe: 1, 0x100: width, 0x101: height, 0x102: 8, 0x103: 7 if preview[0] == 255 else 1, 0x106: 2,
                0x111: 8 + len(pixels), 0x115: 3, 0x117: len(preview), 0x14a: tags}
    camera = {0x10f: (2, b"Acme\0"), 0x110: (2, b"One\0"), 0xc612: (1, b"\1\4\0\0")}
    return tiff(tags | camera | exif_tags(), pixels + preview)


def clip(path, *options):
    run("ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=128x96:d=0.2", *options, path)
    return path.read_bytes()


@pytest.fixture
def decode(tmp_path):
    """Runs the process, and returns its exit status and its records."""
    def decode(kind, content, **environment):
        (tmp_path / "input").write_bytes(content)
        with open(tmp_path / "input") as file:
            result = subprocess.run([PROGRAM, "thumbnail", kind, str(len(content))], stdin=file, capture_output=True,
                                    env=environment, timeout=60)
        records, rest = [], result.stdout
        while rest:
            end = 4 + int.from_bytes(rest[:4], "little")
            records.append(rest[4:end])
            rest = rest[end:]
        return result.returncode, records
    return decode


@pytest.fixture
def video(tmp_path):
    """An MP4 of 320 by 180 pixels that is to be shown upright, with its index at the end."""
    plain, turned = tmp_path / "plain.mp4", tmp_path / "turned.mp4"
    run("ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=320x180:d=0.2", "-c:v", "mpeg4", plain)
    run("ffmpeg", "-v", "error", "-i", plain, "-c", "copy", "-metadata:s:v", "rotate=90",
        "-metadata", "creation_time=2024-05-01T12:00:00Z", turned)
    return turned


@pytest.mark.parametrize("suffix", [".jpg", ".png", ".webp"])
def test_a_photo_is_turned_upright_and_gives_up_its_date_and_metadata(decode, suffix):
    _, (tags, small, medium) = decode("image", convert(photo(), suffix))
    assert (dimensions(small), dimensions(medium)) == ((107, 160), (200, 300))
    assert b"DateTimeOriginal: 2024:05:01 14:00:00" in tags
    assert b"2024:05:01" not in medium


@pytest.mark.parametrize("width, height, shown", [(2300, 90, (160, 6)), (4, 700, (1, 160))])
def test_a_photo_is_shrunk_without_a_shift_or_aliasing(decode, width, height, shown):
    def wave(x, y):
        return 80 + 70 * math.sin((x + y) / 40)

    # The finest checks must become an even gray, and leave only the wave.
    pixels = bytes(round(wave(x + 0.5, y + 0.5)) + (x + y) % 2 * 90 for y in range(height) for x in range(width))
    _, (_, small, *_) = decode("image", convert(b"P5 %d %d 255\n" % (width, height) + pixels, ".jpg[Q=95]"))
    assert dimensions(small) == shown
    expected = [wave((x + 0.5) * width / shown[0], (y + 0.5) * height / shown[1]) + 45
                for y in range(shown[1]) for x in range(shown[0])]
    greens = convert(small, ".ppm")[-3 * len(expected):][1::3]
    assert sum(abs(a - b) for a, b in zip(greens, expected, strict=True)) / len(expected) < 2


def test_invisible_pixels_do_not_tint_a_thumbnail(decode, tmp_path):
    (tmp_path / "a.raw").write_bytes(bytes([255, 0, 0, 0, 0, 0, 255, 255]) * 200 * 40)
    run("vips", "rawload", tmp_path / "a.raw", tmp_path / "a.png", "400", "40", "4", "--interpretation=srgb")
    _, (_, small, _) = decode("image", (tmp_path / "a.png").read_bytes())
    (tmp_path / "small.webp").write_bytes(small)
    pixel = [float(word) for word in run("vips", "getpoint", tmp_path / "small.webp", "80", "8").split()]
    assert pixel == pytest.approx([0, 0, 255, 128], abs=8)


def test_a_heic_photo_is_turned_upright(decode):
    """Like an iPhone's, the file has a rotation property. Its pixels are stored as 96 by 64."""
    _, (_, image) = decode("heif", pathlib.Path(__file__).with_name("upright.heic").read_bytes())
    assert dimensions(image) == (64, 96)


def test_a_heic_photo_with_an_empty_color_profile_opens(decode):
    content = convert(png(60, 40), ".heic[strip]")
    start = content.index(b"pixi") - 4
    # Replaces a property, and keeps the length by padding the one before it.
    before, spare = content.rindex(b"ispe", 0, start) - 4, content[start + 3] - 12
    content = bytearray(content[:start] + bytes(spare) + b"\0\0\0\14colrprof" + content[start + 12 + spare:])
    content[before + 3] += spare
    _, (_, image) = decode("heif", content)
    assert dimensions(image) == (60, 40)


@pytest.mark.parametrize("latitude", [0, 52])
def test_a_photo_gives_up_its_identifier_and_whether_it_has_a_position(decode, latitude):
    _, (tags, *_) = decode("image", photo(latitude))
    assert b"content-identifier: E905-E6C6\n" in tags and (b"has-location" in tags) == (latitude != 0)


@pytest.mark.parametrize("kind", ["image", "heif", "raw"])
def test_a_photo_without_pixels_keeps_its_date(decode, kind):
    status, (reason, tags) = decode(kind, b"II*\0 is no header here" + tiff(exif_tags(), bytes(100_000)))
    assert status == 0 and reason in (b"!damaged", b"!heif") and b"DateTimeOriginal: 2024:05:01 14:00:00" in tags


@pytest.mark.parametrize("content, size", [
    pytest.param(lambda: dng(convert(png(300, 200), ".jpg")), (200, 300), id="sideways preview"),
    pytest.param(lambda: dng(photo()), (200, 300), id="preview with an orientation"),
    pytest.param(lambda: dng(bytes(90 * 60 * 3), 90, 60), (60, 90), id="bitmap"),
    pytest.param(lambda: dng(b""), (80, 120), id="no preview"),
])
def test_a_raw_photo_is_turned_upright_once(decode, content, size):
    _, (tags, *_, image) = decode("raw", content())
    assert dimensions(image) == size and b"full-width: 80\n" in tags
    assert set(re.findall(rb"DateTimeOriginal: (.*)", tags)) == {b"2024:05:01 14:00:00"}


@pytest.mark.parametrize("suffix", ["jxl", "bmp", "mts", *(
    pytest.param(suffix, marks=pytest.mark.long) for suffix in ("m2ts", "3gp", "mpg", "m2v", "wmv", "ogv"))])
def test_a_format_is_recognized_by_its_content(user, tmp_path, suffix):
    options = ["-frames:v", "1"] if suffix == "bmp" else []
    content = convert(png(128, 96), ".jxl") if suffix == "jxl" else clip(tmp_path / f"a.{suffix}", *options)
    file = user.send("PUT", f"content/{user.name}/{suffix}", content, status=201)
    assert dimensions(user.send("GET", f"files/{file['id']}/thumbnail")) == (128, 96)


def test_an_avif_file_does_not_wait_for_the_codec_of_heic(decode):
    assert decode("heif", b"\0\0\0\x10ftypavif\0\0\0\0av1C")[1][0] in (b"!damaged", b"!avif")


def test_a_lack_of_memory_is_not_damage(decode):
    image = run("vips", "black", ".jpg[interlace,strip]", "16", "16")
    size = image.index(b"\xff\xc2") + 5
    assert decode("image", image[:size] + struct.pack(">HH", 30_000, 30_000) + image[size + 4:])[1][0] == b"!memory"


def test_a_raw_photo_that_lacks_memory_is_not_damaged(decode):
    content = dng(b"")
    for tag, side in (0x100, 120), (0x101, 80):
        content = content.replace(struct.pack(">HHIH", tag, 3, 1, side), struct.pack(">HHIH", tag, 3, 1, 15_000))
    assert decode("raw", content, MEMORY_BYTES=str(256 << 20))[1][0] == b"!memory"


def test_only_a_recent_libjxl_calls_a_file_damaged(decode):
    is_recent = ctypes.CDLL(ctypes.util.find_library("jxl")).JxlDecoderVersion() >= 11000
    _, (reason, *_) = decode("image", convert(png(128, 96), ".jxl")[:12])
    assert reason == (b"!damaged" if is_recent else b"!jxl")


def test_a_pdf_is_rendered_with_the_systems_fonts(decode, tmp_path):
    _, (_, _, medium, _) = decode("pdf", PDF)
    (tmp_path / "page.jpg").write_bytes(medium)
    assert dimensions(medium) == (640, 320) and float(run("vips", "min", tmp_path / "page.jpg")) < 50


def test_a_video_is_turned_upright_and_gives_up_its_date(decode, video):
    _, (tags, _, medium) = decode("video", video.read_bytes())
    assert dimensions(medium) == (180, 320) and re.search(rb"creation_time *: 2024-05-01T12:00:00", tags)


@pytest.mark.long
def test_a_video_with_a_reserved_color_matrix_has_a_thumbnail(decode, tmp_path):
    _, (_, image) = decode("video", clip(tmp_path / "a.mp4", "-bsf:v", "h264_metadata=matrix_coefficients=3"))
    assert dimensions(image) == (128, 96)


def test_formats_that_can_refer_to_other_files_are_not_decoded(decode, video):
    assert decode("image", b'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>') == (0, [b"!damaged"])
    assert decode("image", PDF) == (0, [b"!damaged"])
    playlist = f"#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n{video}\n#EXT-X-ENDLIST\n".encode()
    _, (reason, log) = decode("video", playlist)
    assert reason == b"!damaged" and b"Duration" not in log


@pytest.mark.long
def test_a_photo_of_200_megapixels_has_thumbnails(decode):
    _, (*_, large) = decode("image", run("vips", "black", ".jpg[interlace]", "16320", "12240", "--bands", "3"))
    assert dimensions(large) == (2040, 1530)


def test_an_image_has_thumbnails_in_three_sizes(user):
    file = user.send("PUT", f"content/{user.name}/image", png(3000, 300), status=201)
    images = [user.send("GET", f"files/{file['id']}/thumbnail?size={size}") for size in ("small", "medium", "large")]
    assert [dimensions(image)[0] for image in images] == [160, 640, 2048]
    assert user.headers["Content-Type"] == "image/jpeg"
    user.send("HEAD", f"files/{file['id']}/thumbnail")


def test_a_transparent_image_stays_transparent(user):
    file = user.send("PUT", f"content/{user.name}/clear", run("vips", "black", ".png", "9", "9", "--bands", "4"), status=201)
    thumbnail = user.send("GET", f"files/{file['id']}/thumbnail")
    assert (user.headers["Content-Type"], thumbnail[8:12]) == ("image/webp", b"WEBP")


def test_a_long_video_is_decoded_from_its_two_ends(user, video):
    content = video.read_bytes()
    index, padding = content.index(b"moov") - 4, 25 << 20
    content = content[:index] + struct.pack(">I", padding) + b"free" + bytes(padding - 8) + content[index:]
    file = user.send("PUT", f"content/{user.name}/long", content, status=201)
    assert dimensions(user.send("GET", f"files/{file['id']}/thumbnail")) == (90, 160)


@pytest.mark.parametrize("content", [PIXEL[:20], png()[:1000]], ids=["header", "pixels"])
def test_a_damaged_image_has_no_thumbnail(user, content):
    file = user.send("PUT", f"content/{user.name}/damaged.png", content, status=201)
    user.send("GET", f"files/{file['id']}/thumbnail", status=404)


def slow_pdf():
    """A PDF whose nested forms draw a billion squares. Its random length identifies its decoders."""
    def form(number, content):
        return (b"%d 0 obj<</Subtype/Form/BBox[0 0 99 99]/Resources<</XObject<</X %d 0 R>>>>/Length %d>>"
                b"stream\n%s\nendstream endobj\n" % (number, number + 1, len(content), content))

    return (PDF[:PDF.index(b"/Resources")] + b"/Resources<</XObject<</X 5 0 R>>>>>>endobj\n"
            + b"".join(form(number, b"/X Do " * 10) for number in range(4, 13)) + form(13, b"0 0 99 99 re f")
            + b"\n" * random.randrange(100_000) + b"trailer<</Root 1 0 R>>")


def decoders(pdf):
    """The IDs of the processes that are decoding a PDF, without the parents that watch them."""
    parents = {}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (path / "cmdline").read_bytes().endswith(b"\0thumbnail\0pdf\0%d\0" % len(pdf)):
                parents[int(path.name)] = int(re.search(r"PPid:\s*(\d+)", (path / "status").read_text())[1])
    return [process for process, parent in parents.items() if parent in parents]


@pytest.fixture
def node(tmp_path):
    """A single node, so that all requests contend for the same decoders."""
    with Cluster(tmp_path, nodes=1) as running:
        yield running


@pytest.mark.parametrize("count", [6, pytest.param(150, marks=pytest.mark.long)])
def test_photos_get_their_dates_although_the_node_is_killed(node, count):
    user, image = node.add_user(), photo()
    user.put_files(user.name, {f"trip/{number}.jpg": image + bytes(number) for number in range(count)})
    node.kill(1)
    node.start(1)
    for left in reversed(range(0, count, 10)):
        wait_for(f"at most {left} photos remain", lambda: (
            (backlog := user.send("GET", f"drives/{user.name}/backlog"))["thumbnails"] <= left and not backlog["scanning"]))
    files = user.send("GET", "photos?limit=1000")["files"]
    assert [file["taken_at"][:10] for file in files] == ["2024-05-01"] * count


def test_a_thumbnail_does_not_wait_for_the_slow_files_of_another_user(node):
    def upload(owner, name, content):
        return f"files/{owner.send('PUT', f'content/{owner.name}/{name}', content, status=201)['id']}/thumbnail"

    def kill_decoders():
        for process in decoders(pdf):
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)
        return all(request.done() for request in requests)

    greedy, user, pdf = node.add_user(), node.add_user(), slow_pdf()
    slow, image = [upload(greedy, name, pdf) for name in "abc"], upload(user, "image", png(60, 40))
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        requests = [pool.submit(greedy.send, "GET", url, status=None) for url in slow]
        try:
            wait_for("both decoders are taken", lambda: len(decoders(pdf)) == 2)
            assert dimensions(user.send("GET", image)) == (60, 40)
            assert len(decoders(pdf)) == 2 and not any(request.done() for request in requests)
        finally:
            wait_for("the slow requests have ended", kill_decoders)
