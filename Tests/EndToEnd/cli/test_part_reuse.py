"""Files that programs upload in parts that aren't blocks."""

import hashlib
import json
import random
import socket
import urllib.parse
import urllib.request

import pytest

pytestmark = pytest.mark.ci


def part(mark, size=5_000_000):
    return bytes([mark]) * size


def upload(api, name, parts, limit=None, **members):
    """Announces a file, and sends up to `limit` missing parts. Returns their indexes, and the announcement's bytes."""
    hashes = {content: hashlib.sha256(content).hexdigest() for content in set(parts)}
    plan = {"name": name, "size": sum(map(len, parts)), **members,
            "chunks": [{"id": hashes[content], "size": len(content)} for content in parts]}
    answer = api.send("POST", "/files/presigned-url", plan, status=201)
    missing = [each for each in answer["chunks"] if each["url"]][:limit]
    for each in missing:
        request = urllib.request.Request(each["url"], parts[each["index"]], method="PUT")
        urllib.request.urlopen(request, timeout=120).close()
    return [each["index"] for each in missing], len(json.dumps(plan)) + len(json.dumps(answer))


def fingerprint(parts):
    digest = hashlib.sha256()
    for content in parts:
        digest.update(content)
    return digest.hexdigest()


def file_fingerprint(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@pytest.mark.parametrize("size, has_fingerprint", [
    (5_000_000, False), pytest.param(10_000_000, True, marks=pytest.mark.long)])
def test_only_new_parts_are_sent_and_the_files_sync(ada, new_device, size, has_fingerprint):
    def sent(name, parts, limit=None):
        members = {"fingerprint": fingerprint(parts)} if has_fingerprint else {}
        return upload(ada.api, f"work/{name}", parts, limit, **members)[0]

    first = [part(mark, size) for mark in (1, 2, 3)]
    edited = [first[0], part(4, size), first[2], b"appended"]
    assert sent("interrupted", first, limit=2) == [0, 1]
    assert sent("a", first) == [2]
    assert sent("b", first) == []
    assert sent("b", edited) == [1, 3]
    device = new_device(ada, f"{ada}/work")
    device.sync()
    assert [file_fingerprint(device / name) for name in "ab"] == [fingerprint(first), fingerprint(edited)]


@pytest.mark.long
@pytest.mark.parametrize("size", [256 << 10, 5_000_000])
def test_an_upload_survives_a_broken_connection_at_every_part(ada, size):
    for total in size - 1, size, size + 1, 2 * size, 3 * size - 1, 3 * size + 1:
        content = random.randbytes(total)
        parts = [content[start:start + size] for start in range(0, total, size)]
        plan = {"name": "a", "size": total, "fingerprint": fingerprint(parts),
                "chunks": [{"id": fingerprint([each]), "size": len(each)} for each in parts]}
        for index, body in enumerate(parts):
            answer = ada.api.send("POST", "/files/presigned-url", plan, status=201)
            url = urllib.parse.urlsplit(answer["chunks"][index]["url"])
            head = f"PUT {url.path}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\nContent-Length: {len(body)}\r\n\r\n"
            with socket.create_connection((url.hostname, url.port)) as connection:
                connection.sendall(head.encode() + body[:random.randrange(len(body))])
            assert upload(ada.api, "a", parts, limit=1)[0] == [index]
        download = ada.api.send("GET", f"/files/{fingerprint(parts)}/presigned-url")
        with urllib.request.urlopen(download["download_url"], timeout=120) as response:
            assert fingerprint([response.read()]) == fingerprint(parts)


@pytest.mark.long
def test_announcing_a_stored_gigabyte_costs_under_100_kb(ada):
    parts = [part(1)] * 200
    upload(ada.api, "a", parts)
    sent, cost = upload(ada.api, "b", parts)
    assert sent == [] and cost < 100_000


@pytest.mark.long
def test_a_file_without_a_content_hash_is_found_and_syncs(ada, new_device):
    """Completion doesn't hash more than 4 GiB of blocks that span parts."""
    parts = [part(1)] * 870
    upload(ada.api, "a", parts[:1])
    assert upload(ada.api, "a", parts)[0] == []
    assert upload(ada.api, "work/b", parts)[0] == []
    device = new_device(ada, f"{ada}/work")
    device.sync(timeout=600)
    assert file_fingerprint(device / "b") == fingerprint(parts)
    (device / "b").unlink()
