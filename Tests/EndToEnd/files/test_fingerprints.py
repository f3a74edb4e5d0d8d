"""Files and uploads are found by the SHA-256 of their content."""

import hashlib
import os
import urllib.request

import pytest

pytestmark = pytest.mark.short


def sha256(content):
    return hashlib.sha256(content).hexdigest()


def transfer(method, url, body=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(url, body, method=method), timeout=30) as response:
        return response.read()


def test_a_file_is_resumed_and_at_once_downloaded_by_its_fingerprint(user):
    parts = [os.urandom(5_000_000), os.urandom(1_001)]
    fingerprint = sha256(b"".join(parts))
    plan = {"name": "film", "size": 5_001_001, "fingerprint": fingerprint,
            "chunks": [{"id": sha256(part), "size": len(part)} for part in parts]}
    user.send("GET", f"/files/{fingerprint}", status=404)
    transfer("PUT", user.send("POST", "/files/presigned-url", plan, status=201)["chunks"][1]["url"], parts[1])

    found = user.send("GET", f"/files/{fingerprint}")
    assert (found["status"], found["fingerprint_status"]) == ("uploading", "unverified")
    assert [(part["id"], part["status"]) for part in found["chunks"]] == [
        (sha256(parts[0]), "not-uploaded"), (sha256(parts[1]), "uploaded")]
    transfer("PUT", user.send("POST", "/files/presigned-url", plan, status=201)["chunks"][0]["url"], parts[0])

    download = user.send("GET", f"/files/{fingerprint}/presigned-url")
    assert sha256(transfer("GET", download["download_url"])) == download["metadata"]["sha256"] == fingerprint


def test_a_copy_in_another_drive_is_verified_at_once(cluster, user):
    other, content = cluster.add_user(), os.urandom(5_000_000)
    fingerprint = sha256(content)
    begun = user.send("POST", "/files/presigned-url", status=201, body={
        "name": "film", "size": len(content), "fingerprint": fingerprint,
        "chunks": [{"id": fingerprint, "size": len(content)}]})
    transfer("PUT", begun["chunks"][0]["url"], content)
    user.send("GET", f"/files/download/{fingerprint}")
    original = begun["file_id"]
    user.send("POST", "/files/share", {"file_id": original, "users": [other.name]}, status=201)

    other.send("POST", f"files/{original}/copy", {"path": f"{other.name}/copy"}, status=201)
    found = other.send("GET", f"/files/{fingerprint}")
    assert (found["path"], found["fingerprint_status"]) == (f"{other.name}/copy", "verified")
    # A list must stay in one drive, so the user's own copy doesn't come first here.
    urls = other.send("POST", "download-urls", {"files": [{"id": original}, {"id": fingerprint}]})
    assert [file["id"] for file in urls["files"]] == [original, original]
