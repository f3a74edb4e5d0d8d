"""Thumbnails from the real sandboxed process."""

import concurrent.futures
import contextlib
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


def photo():
    """A JPEG that is stored as 300 by 200 pixels, was taken upright at 14:00 +02:00, and says so."""
    def entry(*fields):
        return struct.pack("<HHII", *fields)

    exif = (b"Exif\0\0II*\0" + struct.pack("<IH", 8, 2) + entry(0x112, 3, 1, 6) + entry(0x8769, 4, 1, 38) + bytes(4)
            + struct.pack("<H", 2) + entry(0x9003, 2, 20, 68) + entry(0x9011, 2, 7, 88) + bytes(4)
            + b"2024:05:01 14:00:00\0+02:00\0")
    return b"\xff\xd8\xff\xe1" + struct.pack(">H", len(exif) + 2) + exif + convert(png(300, 200), ".jpg[strip]")[2:]


@pytest.fixture
def decode(tmp_path):
    """Runs the process, and returns its exit status and its records."""
    def decode(kind, content):
        (tmp_path / "input").write_bytes(content)
        with open(tmp_path / "input") as file:
            result = subprocess.run([PROGRAM, "thumbnail", kind, str(len(content))], stdin=file, capture_output=True,
                                    env={}, timeout=60)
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


def test_a_heic_photo_is_turned_upright(decode):
    """Like an iPhone's, the file has a rotation property. Its pixels are stored as 96 by 64."""
    _, (_, image) = decode("heif", pathlib.Path(__file__).with_name("upright.heic").read_bytes())
    assert dimensions(image) == (64, 96)


def test_a_pdf_is_rendered_with_the_systems_fonts(decode, tmp_path):
    _, (_, _, medium, _) = decode("pdf", PDF)
    (tmp_path / "page.jpg").write_bytes(medium)
    assert dimensions(medium) == (640, 320) and float(run("vips", "min", tmp_path / "page.jpg")) < 50


def test_a_video_is_turned_upright_and_gives_up_its_date(decode, video):
    _, (tags, _, medium) = decode("video", video.read_bytes())
    assert dimensions(medium) == (180, 320) and re.search(rb"creation_time *: 2024-05-01T12:00:00", tags)


def test_formats_that_can_refer_to_other_files_are_not_decoded(decode, video):
    assert decode("image", b'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>') == (1, [])
    assert decode("image", PDF) == (1, [])
    assert decode("video", f"#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n{video}\n#EXT-X-ENDLIST\n".encode()) == (1, [])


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
    """The IDs of the processes that are decoding a PDF."""
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (path / "cmdline").read_bytes().endswith(b"\0thumbnail\0pdf\0%d\0" % len(pdf)):
                found.append(int(path.name))
    return found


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
