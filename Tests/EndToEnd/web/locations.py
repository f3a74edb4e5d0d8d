"""Photos and videos that say where they were taken, in every place that their formats have for it."""

import random
import struct
import subprocess

LATITUDE = struct.pack("<6I", 35, 1, 39, 1, 123457, 10007)
TRACES = [LATITUDE, struct.pack(">6I", 35, 1, 39, 1, 123457, 10007), b"Minato", b"+35.65", b"loci"]


def traces_in(content):
    return [trace for trace in TRACES if trace in content]


def run(*command):
    return subprocess.check_output([str(word) for word in command])


def segment(marker, body):
    return bytes([0xFF, marker]) + struct.pack(">H", len(body) + 2) + body


def located_files(folder):
    """Writes the files, and returns their contents by name. The location can't be removed from `other.mkv`."""
    def directory(*entries):
        return struct.pack("<H", len(entries)) + b"".join(struct.pack("<HHII", *entry) for entry in entries) + bytes(4)

    # The orientation, a camera's private note, and the GPS directory.
    exif = (b"Exif\0\0II*\0" + struct.pack("<I", 8) + directory((0x112, 3, 1, 6), (0x8769, 4, 1, 50), (0x8825, 4, 1, 68))
            + directory((0x927C, 7, 6, 110)) + directory((2, 5, 3, 86)) + LATITUDE + b"Minato")
    xmp = b'http://ns.adobe.com/xap/1.0/\0<x:xmpmeta xmlns:x="adobe:ns:meta/"><City>Minato</City></x:xmpmeta>'
    run("vips", "gaussnoise", folder / "noise.jpg[strip,interlace]", 96, 64)
    image = (folder / "noise.jpg").read_bytes()
    tagged = image[:2] + segment(0xE1, exif) + segment(0xE1, xmp) + segment(0xFE, b"Minato") + image[2:]
    # Phones append a second image, or a video.
    (folder / "camera.jpg").write_bytes(tagged + tagged)
    for name in "screen.png", "web.webp", "phone.heic":
        run("vips", "copy", folder / "camera.jpg", folder / name)
    (folder / "track.srt").write_text("1\n00:00:00,000 --> 00:00:00,500\nMinato\n\n2\n00:00:00,600 --> 00:00:01,000\nMinato 2\n")
    video = ["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=32x18:d=1.2", "-f", "lavfi", "-i", "sine=d=1.2"]
    tags = ["-c:v", "mpeg4", "-metadata", "location=+35.6586+139.7454/"]
    run(*video, *tags, "-movflags", "use_metadata_tags", folder / "live.mov")
    run(*video, "-i", folder / "track.srt", *tags, "-c:s", "mov_text", "-movflags", "faststart", folder / "drone.mp4")
    run(*video, *tags, folder / "other.mkv")
    # This one is uploaded in parts.
    padding = random.Random(1).randbytes(9 << 20)
    padding = struct.pack(">I4s", len(padding) + 8, b"mdat") + padding
    (folder / "long.mp4").write_bytes((folder / "drone.mp4").read_bytes() + padding)
    names = ["camera.jpg", "screen.png", "web.webp", "phone.heic", "live.mov", "drone.mp4", "long.mp4", "other.mkv"]
    return {name: (folder / name).read_bytes() for name in names}


def pixels_of(path):
    """What a decoder shows and plays."""
    if path.suffix in (".mov", ".mp4"):
        return run("ffmpeg", "-v", "error", "-i", path, "-map", "0:v", "-map", "0:a", "-f", "md5", "-")
    return run("vips", "autorot", path, ".png[strip]")
