"""Folders that are uploaded and downloaded as archives, written and read by real archivers."""

import io
import os
import subprocess
import tarfile

import pytest

LONG = "a name that is longer than the hundred bytes that fit into a plain tar header, " * 2 + "ä"
FILES = {
    "plan.txt": b"plan a\n", "Grüße/日本語 🎉.txt": "こんにちは".encode(), "empty": b"",
    f"{LONG}/{LONG}/{LONG}.bin": os.urandom(300_000), "films/large.bin": os.urandom((8 << 20) + 77),
    "run.sh": b"#!/bin/sh\n"}
SAMPLES = list(FILES)
FILES |= {f"many/{number}": b"%d" % number for number in range(600)}
SYMLINKS = {"link to the plan": "plan.txt", "Grüße/far": f"../{LONG}/{LONG}"}
MTIME = 981_173_106


def pack(tar_format):
    """Returns an archive with every kind of entry that a drive supports, and two that it doesn't."""
    body = io.BytesIO()
    with tarfile.open(fileobj=body, mode="w", format=tar_format) as tar:
        def add(name, content=b"", **attributes):
            entry = tarfile.TarInfo(f"./{name}")
            for key, value in {"size": len(content), "mtime": MTIME, **attributes}.items():
                setattr(entry, key, value)
            tar.addfile(entry, io.BytesIO(content))

        add("no files", type=tarfile.DIRTYPE, mode=0o755)
        for name, content in FILES.items():
            add(name, content, mode=0o755 if name == "run.sh" else 0o644)
        for name, target in SYMLINKS.items():
            add(name, type=tarfile.SYMTYPE, linkname=target)
        add("device", type=tarfile.CHRTYPE)
        add("not UTF-8 \udcff")
    return body.getvalue()


@pytest.mark.parametrize("tar_format", [tarfile.PAX_FORMAT, tarfile.GNU_FORMAT], ids=["pax", "gnu"])
def test_a_tar_upload_stores_what_it_can_and_reports_the_rest(user, tar_format):
    report = user.send("PUT", f"archive/{user.name}/tree", pack(tar_format))
    assert [report[count] for count in ("files", "folders", "bytes", "failed")] == [
        len(FILES) + len(SYMLINKS), 1, sum(map(len, FILES.values())), 2]
    device, undecodable = sorted(failure["path"] for failure in report["failures"])
    assert device == "./device" and "not UTF-8" in undecodable
    for path in [*SAMPLES, "many/0", "many/599"]:
        assert user.send("GET", f"content/{user.name}/tree/{path}") == FILES[path], path


def test_a_tar_entry_of_impossible_size_is_rejected(user):
    entry = tarfile.TarInfo("endless")
    entry.type, entry.size = tarfile.CHRTYPE, 2**64 - 1
    problem = user.send("PUT", f"archive/{user.name}/a", entry.tobuf(tarfile.GNU_FORMAT), status=400)
    assert problem["field"] == "body"


@pytest.mark.parametrize("name, extract", [("tar", "tar -xf"), ("zip", "unzip -q")], ids=["tar", "zip"])
def test_a_downloaded_archive_extracts_to_what_was_uploaded(user, tmp_path, name, extract):
    user.send("PUT", f"archive/{user.name}/tree", pack(tarfile.PAX_FORMAT))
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
