"""Uploads that Python's gzip has compressed."""

import gzip
import hashlib
import os
import urllib.request

import pytest


def test_parts_go_to_presigned_urls_in_gzip_even_if_they_grow(user):
    parts = [os.urandom(5_000_000), b"a line\n" * 100_000]
    upload = user.send("POST", "/files/presigned-url", {
        "name": "a", "size": sum(map(len, parts)),
        "chunks": [{"id": hashlib.sha256(part).hexdigest(), "size": len(part)} for part in parts]}, status=201)
    for url, part in zip(upload["upload_urls"], parts, strict=True):
        request = urllib.request.Request(url, gzip.compress(part), {"Content-Encoding": "gzip"}, method="PUT")
        urllib.request.urlopen(request).close()
    assert user.send("GET", f"content/{user.name}/a") == b"".join(parts)


@pytest.mark.long
@pytest.mark.parametrize("start, repeated, count", [
    pytest.param(b"", gzip.compress(bytes(1 << 20)), 65, id="bomb"),
    pytest.param(b"\x1f\x8b\x08\x08" + bytes(6), b"a", 128 << 20, id="endless name"),
    pytest.param(b"\x1f\x8b\x08\x00" + bytes(6), b"\0\0\0\xff\xff", (128 << 20) // 5, id="empty blocks"),
    pytest.param(b"", gzip.compress(b""), (128 << 20) // 20 + 1, id="empty members"),
])
def test_a_hostile_stream_is_stopped_at_the_limit(user, start, repeated, count):
    path = f"content/{user.name}/a"
    problem = user.send("PUT", path, start + repeated * count, status=400, Content_Encoding="gzip")
    assert "64 MiB of content" in problem["detail"]
    user.send("GET", path, status=404)
