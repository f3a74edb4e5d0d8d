"""`holdfast disk` on a running node, and the commands that read a stopped node's disks."""

import json
import os
import signal
import subprocess

import pytest

from support.cluster import PROGRAM, Cluster, wait_for


def run(*words, status=0):
    result = subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=120)
    assert result.returncode == status, result
    return result.stdout + result.stderr


@pytest.mark.long
def test_chunks_move_to_new_disks_and_are_found_there(tmp_path):
    content, first, second = os.urandom(20_000_000), tmp_path / "disk 1", tmp_path / "disk2"
    first.mkdir()
    second.mkdir()
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        data, identity = cluster.directory / "node-1/data", cluster.directory / "node-1/identity"

        def disk(*words, status=0):
            return run("disk", *words, "--data", data, "--dir", identity, status=status)

        def states():
            return [json.loads(line)["state"] for line in disk("list", "--json").splitlines()]

        ada = cluster.sign_in("ada", cluster.admin("user", "add", "ada"))
        ada.send("PUT", "content/ada/large", content, status=201)
        assert "no other disk" in disk("drain", data / "chunks", status=1)
        assert "no disk is mounted" in disk("add", first, status=1)
        assert "no safety" in disk("add", first, second, "--force")
        assert "Drain it first" in disk("remove", data / "chunks", status=1)
        wait_for("the disks are online", lambda: states() == ["online"] * 3)
        assert "is working" in disk("remove", data / "chunks", "--lost", status=1)
        assert str(second) in run("disk", "list", "--dir", data, "--admin", cluster.setting(1, "admin"))
        away = second.rename(tmp_path / "away")
        wait_for("the disk is missed", lambda: "offline" in states())
        assert "Fix that" in disk("drain", second, status=1)
        away.rename(second)
        wait_for("it returns, and isn't draining", lambda: states() == ["online"] * 3)
        disk("drain", data / "chunks")
        disk("remove", data / "chunks")
        assert states() == ["online"] * 2
        assert ada.send("GET", "content/ada/large") == content

        assert "in use" in run("verify", data, status=2)
        cluster.kill(1, signal.SIGTERM)
        cluster.processes[1].wait()
        assert run("verify", data).count("intact") == 2
        moved = first.rename(tmp_path / "moved")
        assert "not mounted" in run("verify", data, status=1)
        run("export", data, moved, "--master-keys", identity / "master.keys", "--to", tmp_path / "export")
        assert (tmp_path / "export/drives/ada/large").read_bytes() == content
