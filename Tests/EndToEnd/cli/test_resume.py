"""A killed `holdfast put` or `get` ends with the right bytes, whatever has happened in between."""

import os
import subprocess

import pytest

from s3.client import connect, error_code, new_key
from support.cluster import PROGRAM, unique, wait_for

pytestmark = pytest.mark.ci

MIB = 1 << 20
KEPT = "already at the destination"


def kill_when(shell, what, condition, *arguments, **variables):
    """Runs a slow transfer until `condition` holds."""
    slowly = ["--jobs", "1", "--upload-limit", "3M", "--download-limit", "3M"]
    with subprocess.Popen([PROGRAM, *map(str, arguments), *slowly], env=shell.env | variables, cwd=shell.home) as run:
        try:
            wait_for(what, condition, 60)
        finally:
            run.kill()
    assert run.returncode < 0, "the transfer has finished too early"


def write_random(shell, name):
    content = os.urandom(21 * MIB)
    (shell.home / name).write_bytes(content)
    return content


@pytest.fixture
def bucket(ada):
    ada.allow_buckets()
    ada.run("bucket", "create", name := unique("app"))
    ada.env["HOLDFAST_PART_MIB"] = "5"
    return name


def test_a_key_that_may_only_write_resumes_its_own_upload(cluster, ada, bucket):
    def has_own_part():
        return any(s3.list_parts(**where, UploadId=upload["UploadId"]).get("Parts") for upload in uploads()
                   if upload["UploadId"] != theirs)

    def uploads():
        return s3.list_multipart_uploads(Bucket=bucket).get("Uploads", [])

    content, where = write_random(ada, "large"), {"Bucket": bucket, "Key": "large"}
    s3 = connect(cluster, **new_key(ada.api))
    # Another client uploads the same bytes in the same parts, with its own headers.
    theirs = s3.create_multipart_upload(**where, ContentType="text/html", ChecksumAlgorithm="SHA256")["UploadId"]
    s3.upload_part(**where, UploadId=theirs, PartNumber=1, Body=content[:5 * MIB], ChecksumAlgorithm="SHA256")
    [key] = ada.json("bucket", "key", "create", bucket, "--access", "write")
    writer = connect(cluster, aws_access_key_id=key["key"], aws_secret_access_key=key["secret"])
    assert error_code(writer.list_multipart_uploads, Bucket=bucket) == "AccessDenied"

    variables = {"HOLDFAST_EDGES": cluster.url(), "HOLDFAST_KEY": key["key"], "HOLDFAST_SECRET": key["secret"]}
    kill_when(ada, "a part has arrived", has_own_part, "put", "large", f"{bucket}/large", **variables)
    assert KEPT in ada.stderr(0, "put", "large", f"{bucket}/large", **variables)
    stored = s3.get_object(**where)
    assert stored["Body"].read() == content and stored["ContentType"] != "text/html"
    assert [upload["UploadId"] for upload in uploads()] == [theirs]


def test_an_upload_to_a_drive_is_resumed_only_with_its_own_content(ada, bob, notes):
    def has_part():
        return any(upload["received"] for upload in ada.api.send("GET", "uploads")["uploads"])

    ada.run("share", notes, "--with", bob, "--role", "editor")
    shared, first = bob.find("notes/"), write_random(ada, "large")
    kill_when(ada, "a part has arrived", has_part, "put", "large", f"{notes}/large")
    for shell, folder in (bob, shared), (ada, notes):
        content = write_random(shell, "large")
        assert KEPT not in shell.stderr(0, "put", "large", f"{folder}/large")
        ada.run("get", f"{notes}/large", "back")
        assert (ada.home / "back").read_bytes() == content
    (ada.home / "large").write_bytes(first)
    assert KEPT in ada.stderr(0, "put", "large", f"{notes}/large")
    ada.run("get", f"{notes}/large", "back")
    assert (ada.home / "back").read_bytes() == first


@pytest.mark.parametrize("change", ["damaged", "replaced"])
@pytest.mark.parametrize("home", ["bucket", "notes"])
def test_a_download_keeps_only_the_parts_that_are_still_right(request, ada, home, change):
    def has_two_parts():
        return any(path.read_bytes()[:11 * MIB] == content[:11 * MIB] for path in out.iterdir())

    remote, out = f"{request.getfixturevalue(home)}/large", ada.home / "out"
    out.mkdir()
    content = write_random(ada, "large")
    ada.run("put", "large", remote)
    kill_when(ada, "two parts have arrived", has_two_parts, "get", remote, out)
    [partial] = out.iterdir()
    if change == "damaged":
        with open(partial, "r+b") as file:
            file.write(bytes(100))
    else:
        content = write_random(ada, "large")
        ada.run("put", "large", remote)
    assert (KEPT in ada.stderr(0, "get", remote, out)) == (change == "damaged")
    assert [(path.name, path.read_bytes() == content) for path in out.iterdir()] == [("large", True)]
