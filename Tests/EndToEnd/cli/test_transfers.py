"""`holdfast put`, `get`, `cp`, `mv` and `rm` on the folders of a drive."""

import filecmp
import os
import subprocess

import pytest

from cli.shell import FAILED, PARTIAL
from support.cluster import PROGRAM, wait_for
from support.sync_client import contents

pytestmark = pytest.mark.ci


def small_file(number):
    """The relative path of a file of `tree`."""
    return f"folder {number % 7}/{'é' * 60}/{number}.txt"


@pytest.fixture(params=[30, pytest.param(300, marks=pytest.mark.long)], ids="{} files".format)
def count(request):
    return request.param


@pytest.fixture
def tree(ada, count):
    """ada's local folder `tree`, which she has uploaded. Its small files are sent in batches."""
    folder = ada.home / "tree"
    files = {small_file(number): bytes([number % 256]) * number for number in range(count - 1)}
    for name, content in (files | {"large": os.urandom(3 << 20)}).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
        (folder / name).chmod(0o755 if name in ("large", small_file(0)) else 0o644)
        os.utime(folder / name, (1e9, 1e9 + 0.25))
    assert f"uploaded {count} files" in ada.stderr(0, "put", "tree", f"{ada}/tree")
    return folder


def overwrite(path, seconds_later):
    """Changes a file's bytes but not its size, and advances its modification time by so much."""
    before = path.stat()
    path.write_bytes(bytes(255 - byte for byte in path.read_bytes()))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns + seconds_later * 10**9))


def test_a_folder_keeps_its_content_and_executable_bits(ada, tree, count):
    executable = {"large": True, small_file(0): True, small_file(1): False}
    for name in executable:
        assert ada.api.send("GET", f"files?path={ada}/tree/{name}")["executable"] == executable[name]
    for folder, *options in (["back"], ["verified", "--verify"]):
        assert f"downloaded {count} files" in ada.stderr(0, "get", *options, f"{ada}/tree", folder)
        assert contents(ada.home / folder) == contents(tree)
        assert {name: os.access(ada.home / folder / name, os.X_OK) for name in executable} == executable


def test_skip_same_transfers_only_changed_files(ada, tree, count):
    ada.run("get", f"{ada}/tree", "back")
    assert f"{count} unchanged" in ada.stderr(0, "put", "--skip-same", "tree", f"{ada}/tree")
    for number in range(5):
        (tree / small_file(number)).write_text("changed")
    for verb, *command in (["uploaded", "put", "tree", f"{ada}/tree"], ["downloaded", "get", "tree/.", "back"]):
        summary = ada.stderr(0, *command, "--skip-same")
        assert f"{verb} 5 files" in summary and f"{count - 5} unchanged" in summary
    assert contents(ada.home / "back") == contents(tree)


@pytest.mark.long
def test_skip_unchanged_compares_times_and_skip_same_compares_content(ada, tree, count):
    remote = f"{ada}/tree/."
    assert f"downloaded {count} files" in ada.stderr(0, "get", "--skip-unchanged", remote, "with times")
    # A plain download has other times, so the first comparison reads it.
    ada.run("get", remote, "plain")
    assert f"{count} unchanged" in ada.stderr(0, "get", "--skip-unchanged", remote, "plain")
    for folder, *command in (["with times", "get", remote, "with times"], ["plain", "get", remote, "plain"],
                             ["tree", "put", "tree/.", remote]):
        overwrite(ada.home / folder / small_file(10), seconds_later=0)
        overwrite(ada.home / folder / small_file(11), seconds_later=2)
        for option in ("--skip-unchanged", "--skip-same"):
            summary = ada.stderr(0, *command, option)
            assert " 1 file" in summary and f"{count - 1} unchanged" in summary, (command, option)
        assert contents(ada.home / folder) == contents(tree)


@pytest.mark.long
@pytest.mark.parametrize("option", ["--skip-same", "--verify"])
def test_a_stricter_option_overrides_skip_unchanged(ada, notes, option):
    os.utime(ada.write("old", "first"), (1e9, 1e9))
    ada.run("put", "old", f"{notes}/")
    ada.run("get", "--skip-unchanged", notes, "notes")
    overwrite(ada.home / "notes/old", seconds_later=0)
    ada.run("get", "--skip-unchanged", option, notes, "notes")
    assert (ada.home / "notes/old").read_text() == "first"


def test_skip_unchanged_trusts_the_time_of_a_single_file(ada):
    os.utime(ada.write("old", "first"), (1e9, 1e9))
    ada.run("put", "old")
    overwrite(ada.home / "old", seconds_later=0)
    assert "1 unchanged" in ada.stderr(0, "put", "--skip-unchanged", "old")


def test_skip_unchanged_notices_writes_within_the_same_second(ada):
    for turn in range(5):
        ada.api.send("PUT", f"content/{ada}/racing/file?parents=true", b"turn %d" % turn, status=200 if turn else 201)
        ada.run("get", "--skip-unchanged", f"{ada}/racing", "racing")
        assert contents(ada.home / "racing") == {"file": b"turn %d" % turn}


def test_of_two_names_that_differ_only_in_case_one_is_uploaded(ada):
    (ada.home / "both").mkdir()
    for name in ("Read me", "read ME"):
        ada.write(f"both/{name}", name)
    assert "conflicts with" in ada.stderr(PARTIAL, "put", "both", f"{ada}/both")
    assert ada.run("cat", f"{ada}/both/Read me") == "Read me"


@pytest.mark.parametrize("size", [4, 5 << 20])
def test_put_keeps_the_spelling_of_each_name_or_refuses(ada, size):
    ada.put(f"{ada}/Docs/IMG.JPG", "g" * size)
    ada.write("other", "o" * size)
    for path in "Docs/img.jpg", "docs/IMG.JPG", "docs/new":
        assert "in another case" in ada.stderr(FAILED, "put", "other", f"{ada}/{path}")
    assert "in another case" in ada.stderr(FAILED, "put", "--skip-same", "source", f"{ada}/docs/IMG.JPG")
    (ada.home / "many").mkdir()
    for name in "img.jpg", "b":
        ada.write(f"many/{name}", name)
    assert "in another case" in ada.stderr(PARTIAL, "put", "many/.", f"{ada}/Docs")
    ada.run("put", "--skip-same", "source", f"{ada}/Docs/Img.jpg")
    assert ada.run("ls", f"{ada}/Docs").split() == ["b", "Img.jpg"]
    assert ada.run("cat", f"{ada}/Docs/Img.jpg") == "g" * size


def test_mv_moves_and_renames_files_and_changes_the_case_of_a_folder(ada, notes, plan):
    ada.run("mv", plan, f"{ada}/")
    ada.run("mv", f"{ada}/plan", f"{notes}/the plan")
    ada.run("mv", f"{notes}/the plan", plan)
    ada.run("mv", notes, f"{ada}/Notes")
    assert [line["key"] for line in ada.json("ls", ada, "--recursive")] == ["Notes/plan"]


def test_empty_folders_are_copied_and_deleted(ada):
    ada.api.send("POST", "folders", {"path": f"{ada}/empty/a/b", "parents": True}, status=201)
    ada.run("cp", f"{ada}/empty", f"{ada}/the copy")
    ada.run("rm", "--recursive", f"{ada}/empty")
    assert [line["key"] for line in ada.json("ls", ada, "--recursive")] == ["the copy/a/b/"]


def test_a_drive_cannot_be_deleted(ada, plan):
    assert "drive" in ada.stderr(FAILED, "rm", "--recursive", ada)
    assert ada.run("cat", plan) == "first"


@pytest.mark.long
def test_a_killed_upload_is_resumed(ada):
    def uploads():
        return ada.api.send("GET", "uploads")["uploads"]

    large = ada.home / "large"
    large.write_bytes(os.urandom(160 << 20))
    with subprocess.Popen([PROGRAM, "put", "--jobs", "1", large, f"{ada}/large"], env=ada.env) as first:
        try:
            wait_for("two parts have arrived", lambda: any(upload["received"] > 1 for upload in uploads()), 60)
        finally:
            first.kill()
    assert "already at the destination" in ada.stderr(0, "put", large, f"{ada}/large")
    assert uploads() == []
    ada.run("get", "--verify", f"{ada}/large", "back/")
    assert filecmp.cmp(large, ada.home / "back/large", shallow=False)


def test_an_edge_applies_a_patch_from_rdiff(ada):
    old = os.urandom(1_500_000)
    new = old[700_000:] + b"inserted" + old[:600_000]
    (ada.home / "old").write_bytes(old)
    (ada.home / "new").write_bytes(new)
    ada.run("put", "old", f"{ada}/file")
    for arguments in ("signature", "old", "signature"), ("delta", "signature", "new", "patch"):
        subprocess.run(["rdiff", *arguments], cwd=ada.home, check=True)
    file = ada.api.send("GET", f"files?path={ada}/file")
    base = {"file_id": file["id"], "version_id": file["version_id"]}
    upload = ada.api.send("POST", "uploads", {"file_id": file["id"], "size": len(new), "base": base}, status=201)
    ada.api.send("PUT", f"uploads/{upload['id']}/chunks/1", (ada.home / "patch").read_bytes(),
                 Content_Type="application/x-rdiff-delta")
    (ada.home / "old").rename(ada.home / "file")
    assert "already at the destination" in ada.stderr(0, "get", f"{ada}/file", ".")
    assert (ada.home / "file").read_bytes() == new
