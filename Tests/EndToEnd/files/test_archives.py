"""Folders that are downloaded as archives, and read by real archivers."""

import os
import subprocess
import tarfile
import time

import pytest

pytestmark = pytest.mark.ci

LONG = "a name that is longer than the hundred bytes that fit into a plain tar header, " * 2 + "ä"
FILES = {
    "plan.txt": b"plan a\n", "Grüße/日本語 🎉.txt": "こんにちは".encode(), "empty": b"",
    f"{LONG}/{LONG}/{LONG}.bin": os.urandom(300_000), "films/large.bin": os.urandom((8 << 20) + 77),
    "run.sh": b"#!/bin/sh\n"}
FILES |= {f"many/{number}": b"%d" % number for number in range(600)}
SYMLINKS = {"link to the plan": "plan.txt", "Grüße/far": f"../{LONG}/{LONG}"}
MTIME = 981_173_106


def upload(user, folder):
    """Creates every kind of item that a drive supports."""
    modified = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(MTIME))
    user.send("POST", "folders", {"path": f"{folder}/no files", "parents": True}, status=201)
    small = {name: content for name, content in FILES.items() if name.startswith("many/")}
    user.put_files(folder, small, modified_at=modified)
    for name in FILES.keys() - small.keys():
        query = f"parents=true&modified_at={modified}&executable={str(name == 'run.sh').lower()}"
        user.send("PUT", f"content/{folder}/{name}?{query}", FILES[name], status=201)
    user.put_files(folder, {name: target.encode() for name, target in SYMLINKS.items()}, symlink=True)


@pytest.mark.parametrize("name, extract", [("tar", "tar -xf"), ("zip", "unzip -q")], ids=["tar", "zip"])
def test_a_downloaded_archive_extracts_to_what_was_uploaded(user, tmp_path, name, extract):
    upload(user, f"{user.name}/tree")
    url = f"{user.url}/v1/archive/{user.name}/tree?format={name}"
    download = ["curl", "--fail", "--silent", "--noproxy", "*", "--oauth2-bearer", user.token, "-o", "a", url]
    for command in (download, [*extract.split(), "a"]):
        subprocess.run(command, cwd=tmp_path, env=os.environ | {"LC_ALL": "C.UTF-8"}, check=True, timeout=60)

    root = tmp_path / "tree"
    paths = {str(path.relative_to(root)): path for path in root.rglob("*")}
    assert {name: os.readlink(path) for name, path in paths.items() if path.is_symlink()} == SYMLINKS
    files = {name: path for name, path in paths.items() if path.is_file() and not path.is_symlink()}
    assert files.keys() == FILES.keys()
    assert [name for name, path in files.items() if path.read_bytes() != FILES[name]] == []
    assert [name for name, path in files.items() if path.stat().st_mode & 0o100] == ["run.sh"]
    assert {path.stat().st_mtime for path in files.values()} == {MTIME}
    assert (root / "no files").is_dir()


def test_a_tar_archive_has_a_file_that_moves_during_its_download(user):
    top = f"{user.name}/moving"
    for name, content in [("a/first", b"1"), ("m/large", os.urandom(24 << 20)), ("z/late", b"precious")]:
        file = user.send("PUT", f"content/{top}/{name}?parents=true", content, status=201)
    url = f"{user.url}/v1/archive/{top}?format=tar"
    download = ["curl", "--fail", "--silent", "--noproxy", "*", "--oauth2-bearer", user.token, url]
    with subprocess.Popen(download, stdout=subprocess.PIPE) as curl, tarfile.open(fileobj=curl.stdout, mode="r|") as tar:
        names = []
        for member in tar:
            names.append(member.name)
            if member.name == "moving/m/large":
                user.send("PATCH", f"files/{file['id']}", {"path": f"{top}/a/late"})
    assert "moving/a/late" in names
