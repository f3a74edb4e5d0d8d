"""Virus scanning with the real clamd: verdicts, every protocol, sync clients, and a scanner that hangs."""

import io
import os
import subprocess
import tarfile
import zipfile

import pytest
from botocore.exceptions import ClientError

from cli import sync_device
from cli.shell import FAILED, Shell
from s3.client import connect, new_key
from support.clamd import MARKER, MAX_SCAN_BYTES, MAX_STREAM_BYTES, SIGNATURE, Clamd, scanned_cluster, send_form, verdict_of
from support.cluster import Client, wait_for
from support.sync_client import Device

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def clamd(tmp_path_factory):
    with Clamd(tmp_path_factory.mktemp("clamd")) as running:
        yield running


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, clamd):
    with scanned_cluster(tmp_path_factory.mktemp("cluster"), clamd.address, nodes=3) as running:
        yield running


@pytest.fixture
def admin(cluster, tmp_path_factory):
    return shell_of(cluster.add_user("--administrator"), tmp_path_factory.mktemp("admin"))


def shell_of(user, home):
    shell = Shell(user.cluster, home, user.name, user.password)
    shell.login(user.cluster.url())
    return shell


def put(user, path, content):
    return user.send("PUT", f"content/{user.name}/{path}?parents=true", content, status=201)


def link_to_docs(user):
    folder = put(user, "docs/other", "harmless")["parent_id"]
    return user.send("POST", f"files/{folder}/links", {"role": "editor"}, status=201)["path"]


def release(admin, file):
    [finding] = wait_for("the finding is listed", lambda: [
        line for line in admin.json("scan", "list") if line["fileID"] == file["id"]])
    assert admin.json("scan", "release", finding["id"])[0]["ok"]


def zipped(content, is_encrypted=False):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as writer:
        writer.writestr("member", content)
    result = bytearray(archive.getvalue())
    # The flags of the local and the central header.
    for offset in (6, result.rfind(b"PK\1\2") + 8):
        result[offset] |= is_encrypted
    return bytes(result)


CONTENTS = {
    "clean": (lambda: b"nothing to find", "clean", None),
    "plain": (lambda: MARKER, "infected", None),
    "at-the-end": (lambda: os.urandom(MAX_STREAM_BYTES // 2) + MARKER, "infected", None),
    "in-a-zip": (lambda: zipped(zipped(MARKER * 9)), "infected", None),
    "padded": (lambda: os.urandom(MAX_STREAM_BYTES + 1) + MARKER, "not_scanned", "too_large"),
    "padded-in-a-zip": (lambda: zipped(bytes(MAX_SCAN_BYTES + 1) + MARKER), "not_scanned", "too_large"),
    "encrypted": (lambda: zipped(MARKER * 9, is_encrypted=True), "not_scanned", "encrypted"),
    "clean-zip": (lambda: zipped(zipped(b"nothing to find")), "clean", None),
    "joined": (lambda: zipped(b"harmless", is_encrypted=True) + zipped(MARKER * 9), "not_scanned", "malformed_archive"),
}


@pytest.mark.parametrize("name", CONTENTS)
def test_a_user_is_stopped_by_a_finding_and_a_stranger_by_any_doubt(user, name):
    create, verdict, reason = CONTENTS[name]
    send_form(user.cluster, link_to_docs(user), "sent", create())
    put(user, "docs/own", create())
    for file, readable in [("own", verdict != "infected"), ("sent", verdict == "clean")]:
        signature = SIGNATURE if verdict == "infected" else None
        expected = {"verdict": verdict, "readable": readable, "signature": signature, "reason": reason}
        assert verdict_of(user, f"docs/{file}") == expected
        user.send("GET", f"content/{user.name}/docs/{file}", status=200 if readable else 403)


def python_zip(content, method=zipfile.ZIP_DEFLATED, is_zip64=True):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", method) as writer:
        for name, data in [("first", b"harmless"), ("member", content)]:
            with writer.open(name, "w", force_zip64=is_zip64) as member:
                member.write(data)
    return archive.getvalue()


def own_zip(content, user, _):
    """Holdfast's archive of a folder. Its member is a zip file too, since clamd sees through stored bytes."""
    # The content would be quarantined, so it takes a placeholder's place. clamd checks no CRC.
    inner = zipped(content)
    folder = put(user, f"own-{len(content)}/member", b"?" * len(inner))["parent_id"]
    return user.send("GET", f"archive/{folder}").replace(b"?" * len(inner), inner)


def written_by(command):
    def write(content, _, directory):
        (directory / "member").write_bytes(content)
        (directory / "out.zip").unlink(missing_ok=True)
        subprocess.run(command, shell=True, check=True, cwd=directory)
        return (directory / "out.zip").read_bytes()

    return write


WRITERS = {
    "holdfast": own_zip,
    "python-zip64": lambda content, *_: python_zip(content),
    "python-bzip2": lambda content, *_: python_zip(content, zipfile.ZIP_BZIP2),
    "zip": written_by("zip -q out.zip member"),
    "zip-zip64": written_by("zip -q -fz out.zip member"),
    "zip-from-a-pipe": written_by("cat member | zip -q out.zip -"),
    "zip-to-a-pipe": written_by("cat member | zip -q - - | cat > out.zip"),
}


@pytest.mark.parametrize("writer", WRITERS)
def test_the_members_of_every_writers_zip_are_scanned(user, writer, tmp_path):
    for verdict, content in [("clean", b"nothing to find" * 9), ("infected", MARKER * 9)]:
        put(user, verdict, WRITERS[writer](content, user, tmp_path))
        assert verdict_of(user, verdict)["verdict"] == verdict


def test_a_member_that_clamd_skips_is_never_clean(user):
    short = bytearray(zipped(MARKER * 9))
    short[18] = 3  # The stored size in the local header, which unzip ignores.
    for name, content in [("lzma", python_zip(MARKER * 9, zipfile.ZIP_LZMA, is_zip64=False)), ("short", bytes(short))]:
        put(user, name, content)
        assert verdict_of(user, name)["reason"] == "malformed_archive"


def test_a_recipient_never_reads_new_content_before_its_verdict(cluster, user):
    other, link = cluster.add_user(), link_to_docs(user)
    file = put(user, "docs/new", "harmless")
    user.send("POST", f"files/{file['parent_id']}/grants", {"username": other.name, "role": "viewer"}, status=201)
    for client, target in [(other, f"content/{file['id']}"), (Client(cluster), f"{link}/new?download")]:
        for content, status in [(MARKER, 403), (b"nothing to find", 200)]:
            user.send("PUT", f"content/{file['id']}", os.urandom(100_000) + content)
            assert status_of(client, target) == status


def test_no_protocol_reads_a_finding_until_it_is_released(cluster, user, admin, tmp_path):
    link, path, visitor = link_to_docs(user), f"{user.name}/docs/a.txt", Client(cluster)
    file = put(user, "docs/a.txt", MARKER)
    assert verdict_of(user, "docs/a.txt")["verdict"] == "infected"
    s3 = connect(cluster, **new_key(user))
    reads = [(user, f"content/{path}"), (user, f"files/{file['id']}/sums"), (user, f"files/{file['id']}/encoding"),
             (user, f"/dav/{path}"), (user, f"/remote.php/dav/files/{path}"), (user, f"/{path}"),
             (visitor, f"{link}/a.txt?download"), (visitor, f"{link}/a.txt?show")]
    for edge in range(len(cluster.edges)):
        for client, target in reads:
            wait_for(f"{target} is refused", lambda: status_of(client.at(edge), target) == 403)
    listing = shell_of(user, tmp_path).run("ls", "-l", "docs")
    assert "a.txt  (blocked by virus scanning)" in listing and listing.count("blocked") == 1
    source = {"Bucket": user.name, "Key": "docs/a.txt"}
    part = {"Bucket": user.name, "Key": "parts"}
    part |= {"UploadId": s3.create_multipart_upload(**part)["UploadId"], "PartNumber": 1}
    for attempt in (lambda: s3.get_object(**source), lambda: s3.upload_part_copy(CopySource=source, **part)):
        with pytest.raises(ClientError, match="AccessDenied.*quarantine"):
            attempt()
    archive = zipfile.ZipFile(io.BytesIO(user.send("GET", f"archive/{user.name}/docs?format=zip")))
    assert archive.testzip() is None and b"quarantine" in archive.read("docs/a.txt.blocked.txt")
    assert archive.namelist() == ["docs/", "docs/a.txt.blocked.txt", "docs/other"]
    with tarfile.open(fileobj=io.BytesIO(user.send("GET", f"archive/{user.name}/docs?format=tar"))) as tar:
        assert tar.getnames() == ["docs", "docs/a.txt.blocked.txt", "docs/other"]

    release(admin, file)
    for client, target in reads:
        wait_for(f"{target} is served", lambda: status_of(client, target) == 200)
    assert s3.get_object(**source)["Body"].read() == MARKER


def status_of(client, target):
    client.send("GET", target, status=None)
    return client.status


def test_sync_reports_a_finding_deletes_nothing_and_gets_it_after_a_release(user, admin, tmp_path_factory):
    shell, new = shell_of(user, tmp_path_factory.mktemp("user")), tmp_path_factory.mktemp
    files = {"a": "before", "bad": MARKER.decode(), "z": "after"}
    with (sync_device.Device(shell, new("laptop"), f"{user.name}/docs") as laptop,
          sync_device.Device(shell, new("desktop"), laptop.remote) as desktop):
        laptop.save(files)
        laptop.sync()
        assert verdict_of(user, "docs/bad")["verdict"] == "infected"
        laptop.sync()
        assert laptop.files == files
        assert "quarantine" in desktop.sync(status=FAILED)
        assert desktop.files == {"a": "before", "z": "after"}
        nextcloud = Device(new("nextcloud"), "client", user)
        for _ in range(2):
            assert not nextcloud.try_sync()
        assert nextcloud.paths() == ["docs", "docs/a", "docs/z"]
        assert sync_device.remote_file(laptop, "bad")["scan"]["verdict"] == "infected"

        release(admin, sync_device.remote_file(laptop, "bad"))
        user.wait_at_every_edge("it is served", lambda api: status_of(api, f"content/{user.name}/docs/bad") == 200)
        desktop.sync()
        nextcloud.sync()
        assert desktop.files == files and nextcloud.contents()["docs/bad"] == MARKER


def test_a_scanner_that_hangs_fails_no_upload_and_passes_nothing(cluster, user, clamd):
    link = link_to_docs(user)
    verdict_of(user, "docs/other")
    with clamd.hanging():
        send_form(cluster, link, "good", b"nothing to find")
        send_form(cluster, link, "bad", MARKER)
        put(user, "docs/own", "mine")
        operator = Shell(cluster, cluster.directory, "", "")
        wait_for("the status warns", lambda: "scanner_failing" in operator.attempt(
            "status", "--json", "--dir", cluster.directory).stdout, seconds=240)
        assert [status_of(user, f"content/{user.name}/docs/{name}") for name in ("good", "bad", "own")] == [403, 403, 200]
    assert [verdict_of(user, f"docs/{name}", seconds=240)["verdict"] for name in ("good", "bad")] == ["clean", "infected"]
