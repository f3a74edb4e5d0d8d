"""The files that `files` and `users` store. A file's content follows from its number, so checking it needs no copy."""

import dataclasses
import functools
import pathlib
import random
import subprocess
import tempfile
from collections.abc import Iterator

from processes import expect

SMALL_BYTES, LARGE_BYTES = 9_000, 1_000_000
MIN_BYTES, MAX_BYTES = 100, 1_000_000_000
# The kinds of files, by their extensions. Servers neither index binary files, nor create previews of them.
BINARY, TEXT, PHOTO = "bin", "txt", "jpg"
MEDIA_TYPES = {BINARY: "application/octet-stream", TEXT: "text/plain", PHOTO: "image/jpeg"}
# The sizes of the files in a typical folder.
TYPICAL_FOLDER = (SMALL_BYTES,) * 8 + (LARGE_BYTES,)
# A photo begins with JPEG's start marker, and a comment of 16 bytes.
PHOTO_HEAD, STAMP_BYTES = b"\xff\xd8\xff\xfe\x00\x12", 16


@functools.cache
def random_pool(size: int) -> bytes:
    rng = random.Random(1)
    return b"".join(rng.randbytes(8 << 20) for _ in range(size // (8 << 20) + 1 + (size > LARGE_BYTES)))


@functools.cache
def text_pool(size: int) -> bytes:
    """Returns invented words, which are as frequent as those of a language (Zipf's law). They repeat after 2 MB."""
    rng = random.Random(1)
    words = ["".join(rng.choices("eeettaaooiinnsshrdlcumwfgypbvk", k=rng.randint(2, 10))) for _ in range(30_000)]
    text = " ".join(rng.choices(words, [1 / rank for rank in range(1, len(words) + 1)], k=300_000)).encode()
    return text * (1 + 2 * size // len(text))


@functools.cache
def photo() -> bytes:
    """Returns a JPEG image of 12 megapixels, without its start marker. Enlarged noise compresses about as a photo does."""
    with tempfile.TemporaryDirectory() as name:
        small, large = pathlib.Path(name, "small.ppm"), pathlib.Path(name, "large.jpg")
        small.write_bytes(b"P6\n400 300\n255\n" + random.Random(1).randbytes(400 * 300 * 3))
        subprocess.run(["vips", "resize", small, f"{large}[Q=85]", "10"], check=True)
        return large.read_bytes()[2:]


def photo_bytes() -> int:
    return len(PHOTO_HEAD) + STAMP_BYTES + len(photo())


@dataclasses.dataclass(slots=True)
class File:
    user: int
    folder: str
    number: int
    size: int
    kind: str = BINARY

    @property
    def name(self) -> str:
        return f"file-{self.number}.{self.kind}"

    @property
    def path(self) -> str:
        return f"{self.folder}/{self.name}"

    @property
    def word(self) -> str:
        """The first word of a text, which no other text and no name has."""
        return f"{self.number}z"

    def source(self) -> tuple[bytes, bytes, int]:
        """Returns the stamp that makes the content unique, and a pool with the offset at which the rest begins."""
        if self.kind == PHOTO:
            return PHOTO_HEAD + self.number.to_bytes(STAMP_BYTES), photo(), 0
        span = max(self.size, LARGE_BYTES)
        if self.kind == TEXT:
            stamp, pool = f"{self.word} ".encode(), text_pool(span)
        else:
            stamp, pool = self.number.to_bytes(STAMP_BYTES), random_pool(span)
        return stamp, pool, self.number * 2_654_435_761 % (len(pool) - span)

    def parts(self) -> list[bytes | memoryview]:
        stamp, pool, offset = self.source()
        return [stamp, memoryview(pool)[offset:offset + self.size - len(stamp)]]

    def check(self, body: memoryview) -> None:
        stamp, pool, offset = self.source()
        # `startswith` copies nothing, and is far faster than comparing two views.
        expect(len(body) == self.size and body[:len(stamp)] == stamp and pool.startswith(body[len(stamp):], offset),
               f"{self.path} has the wrong content")


@dataclasses.dataclass(frozen=True)
class FileSet:
    """Folders that are dealt to the users in turn, each with binary files of these sizes."""

    name: str
    sizes: tuple[int, ...]
    folders: int
    users: int
    first_number: int = 0

    def __len__(self) -> int:
        return self.folders * len(self.sizes)

    def __iter__(self) -> Iterator[File]:
        """Yields the first file of each folder, then the second, and so on."""
        return (self.file(folder, index) for index in range(len(self.sizes)) for folder in range(self.folders))

    def folder(self, serial: int) -> tuple[int, str]:
        """Returns the owner and the name of a folder. Serial numbers wrap around."""
        return serial % self.folders % self.users, f"{self.name}-{serial % self.folders}"

    def numbers(self, folder: int) -> range:
        first = self.first_number + folder % self.folders * len(self.sizes)
        return range(first, first + len(self.sizes))

    def file(self, folder: int, index: int) -> File:
        return File(*self.folder(folder), self.numbers(folder)[index], self.sizes[index])

    def names(self, folder: int) -> set[bytes]:
        return {b"file-%d.bin" % number for number in self.numbers(folder)}


def check_thumbnail(body: bytes) -> None:
    """Fails unless this is a whole JPEG image of a thumbnail's size, and so neither an icon nor the original."""
    offset = 2
    # Skip to the segment that starts the frame, baseline or progressive (ITU-T T.81, B.2.2).
    while offset + 9 <= len(body) and body[offset + 1] not in (0xC0, 0xC2):
        offset += 2 + int.from_bytes(body[offset + 2:offset + 4])
    width = int.from_bytes(body[offset + 7:offset + 9])
    expect(body.startswith(b"\xff\xd8") and body.endswith(b"\xff\xd9") and 100 <= width <= 640,
           f"the thumbnail is no small JPEG image: {body[:40]!r}")
