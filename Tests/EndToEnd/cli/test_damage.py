"""Naming damaged files, getting them back, and replacing the first node."""

import hashlib
import http.client
import os
import shutil
import subprocess

import pytest

from cli.shell import Shell
from support.cluster import PROGRAM, Cluster, find_chunk, flip_chunk, wait_for

LARGE = os.urandom(1_500_000)


def run(directory, *arguments, status=0):
    """Runs an operator's command, and returns all that it printed."""
    result = subprocess.run([PROGRAM, *arguments, "--dir", directory], capture_output=True, text=True, timeout=90)
    assert status in (None, result.returncode), result
    return result.stdout + result.stderr


def add_ada(cluster):
    return cluster.sign_in("ada", cluster.admin("user", "add", "ada"))


def put(user, path, content):
    return user.send("PUT", f"content/ada/{path}?parents=true", content, status=None)["id"]


def share_a_chunk(ada):
    """Stores `LARGE` once: in a file, in the trash, in an old version, and over an intact version."""
    first = put(ada, "docs/large", LARGE)
    for name in "docs/edited", "deleted":
        put(ada, name, b"before")
    for name in "docs/edited", "docs/replaced", "deleted":
        ada.send("COPY", "/dav/ada/docs/large", status=None, Destination=f"/dav/ada/{name}")
        assert ada.send("GET", f"content/ada/{name}") == LARGE
    put(ada, "docs/replaced", b"after")
    put(ada, "docs/deep/empty", b"")
    ada.send("DELETE", "/dav/ada/deleted", status=204)
    return first


def test_lost_files_are_named_with_their_backup_and_restored_into_a_folder(tmp_path):
    place = ("--from", tmp_path / "backup")
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada, home = add_ada(cluster), cluster.directory
        share_a_chunk(ada)
        assert "every file has a copy" in run(home, "damage")
        cluster.admin("backup", "create", "--to", place[1])
        ada.send("MOVE", "/dav/ada/docs/large", status=201, Destination="/dav/ada/moved")
        flip_chunk(cluster, 1)
        cluster.admin("scrub", fails=True)

        output = run(home, "damage", *place, status=1)
        lines = {line.split()[1]: line for line in output.splitlines() if line.startswith("lost  ")}
        assert set(lines) == {"ada/moved", "ada/deleted", "ada/docs/edited", "ada/docs/replaced"}, output
        assert "(file, owner ada): in backup" in lines["ada/moved"] and lines["ada/moved"].endswith("as ada/docs/large")
        assert "in the trash" in lines["ada/deleted"] and "old version" in lines["ada/docs/replaced"]
        output = run(home, "damage", "--limit", "1", "--from", tmp_path / "unmounted", status=1)
        assert output.count("lost  ") == 1 and "in 4 files" in output and "in no backup" not in output

        restore = ("backup", "restore-files", *place)
        assert "restored 4 files" in run(home, *restore, "ada/docs", "ada/back")
        for name, content in {"large": LARGE, "edited": LARGE, "replaced": b"after", "deep/empty": b""}.items():
            assert ada.send("GET", f"content/ada/back/{name}") == content
        assert "name a new folder" in run(home, *restore, "ada/docs", "ada/back", status=1)
        assert "no such drive or path" in run(home, *restore, "ada/deleted", "ada/other", status=1)
        entries = ada.send("GET", "audit?drive=ada")["entries"]
        assert {("read", "docs"), ("created", "large")} <= {
            (entry["action"], entry["name"]) for entry in entries if entry["username"] == "system"}
        small = cluster.add_user("--quota", "1M").name
        assert "exceed the drive's quota" in run(home, *restore, "ada", f"{small}/all", status=1)


def test_a_restored_file_that_came_in_parts_gets_an_md5(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada = add_ada(cluster)
        put(ada, "docs/whole", b"whole")
        upload = ada.send("POST", "uploads", {"path": "ada/docs/parts", "size": 5}, status=201)
        ada.send("PUT", f"uploads/{upload['id']}/chunks/1", b"parts")
        cluster.admin("backup", "create", "--to", tmp_path / "backup")
        run(cluster.directory, "backup", "restore-files", "--from", tmp_path / "backup", "ada/docs", "ada/back")
        etags = {"parts": hashlib.md5(b"parts").hexdigest(), "whole": hashlib.sha256(b"whole").hexdigest()[:32] + "-0"}
        for name, etag in etags.items():
            ada.send("HEAD", f"/ada/back/{name}")
            assert ada.headers["ETag"] == f'"{etag}"'


def test_lost_files_are_replaced_by_uploading_them_again(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada = add_ada(cluster)
        put(ada, "same", LARGE)
        ada.send("COPY", "/dav/ada/same", status=201, Destination="/dav/ada/edited")
        flip_chunk(cluster, 1)
        cluster.admin("scrub", fails=True)
        shell = Shell(cluster, tmp_path, "ada", ada.password)
        shell.login(cluster.url())
        for name, content in {"same": LARGE, "edited": LARGE + b"more"}.items():
            (tmp_path / name).write_bytes(content)
            shell.run("put", name, name)
            assert ada.send("GET", f"content/ada/{name}") == content


@pytest.mark.ci
@pytest.mark.parametrize("suffix", [b"", b"an edit"])
def test_an_upload_repairs_chunks_that_no_read_has_reached(tmp_path, suffix):
    content = os.urandom(20_000_000)
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada = add_ada(cluster)
        shell = Shell(cluster, tmp_path, "ada", ada.password)
        shell.login(cluster.url())
        (tmp_path / "film").write_bytes(content)
        shell.run("put", "film", "film")
        with open(find_chunk(cluster, 1), "r+b") as segment:
            for offset in range(500_000, 17_000_000, 4_200_000):
                os.pwrite(segment.fileno(), os.pread(segment.fileno(), 64, offset)[::-1], offset)
        cluster.kill(1)
        cluster.start(1)
        # The server learns of the first bad chunk, and of no other.
        with pytest.raises((AssertionError, OSError, http.client.HTTPException)):
            ada.send("GET", "content/ada/film", Range="bytes=0-999999")
        wait_for("the loss is known", lambda: "film" in run(cluster.directory, "damage", status=None))

        (tmp_path / "film").write_bytes(content + suffix)
        shell.run("put", "film", "film")
        shell.run("get", "film", "copy")
        assert (tmp_path / "copy").read_bytes() == content + suffix


@pytest.mark.long
def test_a_restore_leaves_out_and_lists_the_files_of_a_damaged_chunk(tmp_path):
    with Cluster(tmp_path / "old", nodes=1) as old, Cluster(tmp_path / "new", nodes=1) as new:
        ada = add_ada(old)
        share_a_chunk(ada)
        old.admin("backup", "create", "--to", tmp_path / "backup")
        place = ("--from", tmp_path / "backup", "--master-keys", old.directory / "node-1/identity/master.keys")
        with Cluster(tmp_path / "full", nodes=1, node_options=("--reserve-mib", "1048576")) as full:
            assert "the running stores lack" in run(full.directory, "backup", "restore", *place, status=1)
        pack = max((tmp_path / "backup").glob("*/packs/**/*"), key=lambda path: path.stat().st_size)
        damaged = bytearray(pack.read_bytes())
        damaged[len(damaged) // 2] ^= 1
        pack.write_bytes(damaged)

        output = run(old.directory, "backup", "restore-files", *place, "ada", "ada/back", status=3)
        assert "left out ada/docs/large" in output and "restored 2 files" in output
        output = run(new.directory, "backup", "restore", *place, status=3)
        assert output.count("left out ada/") == 4 and "cannot delete" not in output
        ada = new.sign_in("ada", ada.password)
        ada.send("GET", "content/ada/docs/large", status=404)
        assert ada.send("GET", "content/ada/docs/edited") == b"before"
        assert ada.send("GET", "content/ada/docs/replaced") == b"after"
        assert "ada/deleted" in str(ada.send("GET", "trash?drive=ada"))
        wait_for("no damage is left", lambda: "every file has a copy" in run(new.directory, "damage", status=None), 60)
        wait_for("the check clears", lambda: "data_lost" not in run(new.directory, "status", status=None), 60)


@pytest.mark.long
def test_a_copy_of_the_authority_replaces_a_dead_first_node(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=3) as cluster:
        cluster.invite(4, "--roles", "store")
        cluster.start(4)
        cluster.kill(1)
        copy = shutil.move(cluster.directory / "authority", tmp_path / "copy")
        via = ("--via", cluster.setting(4, "peer"))
        assert "--via" in run(copy, "node", "list", status=1)
        run(tmp_path / "other", "init", "--nodes", "1")
        assert "--via needs" in run(tmp_path / "other", "node", "list", *via, status=1)
        wait_for("node 1 is missed", lambda: "node 1 is down" in run(copy, "status", *via, status=1))
        assert "removed node 1" in run(copy, "node", "remove", "1", "--lost", *via)

        cluster.admin = lambda *words: run(copy, *words, *via).splitlines()[0]
        cluster.invite(5)
        cluster.start(5)
        wait_for("node 5 votes", lambda: "votes in 0" in run(copy, "node", "list", *via).splitlines()[4], 90)
        for command in "user add ada", "key rotate-intermediate", "layout show", "scrub status", "damage":
            run(copy, *command.split(), *via)
        assert not list(cluster.directory.rglob("ca.key"))
