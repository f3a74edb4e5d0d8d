"""Chunk disks that hang, turn read-only, or outlive their node's system disk."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.request

import pytest

from support.cluster import PROGRAM, Cluster, wait_for

pytestmark = pytest.mark.long


def run(*words, status=0):
    result = subprocess.run(words, capture_output=True, text=True, timeout=60)
    assert result.returncode == status, result
    return result.stdout + result.stderr


def disk(cluster, node, *words, status=0):
    home = cluster.directory / f"node-{node}"
    return run(PROGRAM, "disk", *words, "--data", home / "data", "--dir", home / "identity", status=status)


def disks(cluster, node, field):
    return [json.loads(line)[field] for line in disk(cluster, node, "list", "--json").splitlines()]


def status(cluster):
    command = [PROGRAM, "status", "--json", "--admin", cluster.setting(1, "admin")]
    return subprocess.run(command, capture_output=True, text=True, timeout=60).stdout


def upload(user, name):
    content = os.urandom(300_000)
    user.send("PUT", f"content/{user.name}/{name}", content, status=201)
    return content


@pytest.fixture
def mounts(tmp_path):
    """Two empty file systems."""
    paths = [tmp_path / "disk1", tmp_path / "disk2"]
    with contextlib.ExitStack() as cleanup:
        for path in paths:
            path.mkdir()
            run("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", f"{path}.img", "4G")
            run("mount", "-o", "loop,noinit_itable,errors=remount-ro", f"{path}.img", path)
            cleanup.callback(run, "umount", "--lazy", path)
        yield paths


@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGKILL])
def test_a_node_restarts_while_its_last_process_hangs_on_a_disk(tmp_path, mounts, stop):
    with Cluster(tmp_path / "cluster", nodes=1, node_options=["--disks", f"{mounts[0]},{mounts[1]}"]) as cluster:
        user, old = cluster.add_user(), cluster.processes[1]
        before = {name: upload(user, name) for name in range(8)}
        run("fsfreeze", "--freeze", mounts[1])
        try:
            during = {name: upload(user, name) for name in range(8, 28)}
            old.send_signal(stop)
            if stop == signal.SIGTERM:
                wait_for("only the hung disk is locked",
                         lambda: pathlib.Path("/proc/locks").read_text().count(f" WRITE {old.pid} ") == 1)
            cluster.start(1)
            assert old.poll() is None
            during["new"] = upload(user, "new")
            for name, content in during.items():
                assert user.send("GET", f"content/{user.name}/{name}") == content
            wait_for("the disk is named", lambda: "doesn't respond" in status(cluster), seconds=40)
        finally:
            old.kill()
            run("fsfreeze", "--unfreeze", mounts[1])
            old.wait()
        wait_for("the disk returns", lambda: disks(cluster, 1, "state") == ["online"] * 2)
        for name, content in before.items():
            assert user.send("GET", f"content/{user.name}/{name}") == content


def test_a_read_only_disk_serves_reads_and_is_drained(tmp_path, mounts):
    with Cluster(tmp_path / "cluster", nodes=1, node_options=["--disks", mounts[0]]) as cluster:
        user = cluster.add_user()
        first, second = upload(user, "first"), upload(user, "second")
        device = os.path.basename(run("findmnt", "--noheadings", "--output", "SOURCE", mounts[0]).strip())
        pathlib.Path(f"/sys/fs/ext4/{device}/trigger_fs_error").write_text("test")
        wait_for("the disk is named", lambda: "it is read-only" in status(cluster), seconds=40)
        cluster.kill(1)
        cluster.start(1, wait=False)
        cluster.wait_until_it_only_cannot_store(1)
        assert user.send("GET", f"content/{user.name}/first") == first

        disk(cluster, 1, "add", mounts[1])
        assert "drained" in disk(cluster, 1, "drain", mounts[0])
        disk(cluster, 1, "remove", mounts[0])
        assert user.send("GET", f"content/{user.name}/second") == second


def replace_node_3(cluster, new, path):
    """Follows the guide up to the adoption, and returns the path of the old node's disk."""
    cluster.kill(3)
    (cluster.directory / "node-3/data/chunks").rename(path)
    shutil.rmtree(cluster.directory / "node-3/data")
    cluster.invite(new)
    home = cluster.directory / f"node-{new}"
    with open(home / "options", "a") as options:
        options.write(f"\n--disks {path}")
    cluster.start(new, wait=False)
    cluster.wait_until_it_only_cannot_store(new)
    assert "node remove 3 --lost" in disk(cluster, new, "add", "--adopt", path, status=1)
    cluster.admin("node", "remove", "3", "--lost")
    wait_for("the new node knows", lambda: "3 removed" in (home / "identity/nodes").read_text())
    return path


def copies(cluster, node, how):
    with urllib.request.urlopen(f"http://{cluster.setting(node, 'admin')}/metrics") as response:
        return int(re.search(rf"\nholdfast_repair_copies_{how}_total (\d+)", response.read().decode())[1])


def test_adopted_fragments_are_verified_in_place(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=5, node_options=("--deletion-interval", "1s")) as cluster:
        user, content = cluster.add_user(), os.urandom(3_000_000)
        user.send("PUT", f"content/{user.name}/file", content, status=201)
        cluster.admin("coding", "on", "3+2", "--after", "1s")
        table = [PROGRAM, "status", "--dir", cluster.directory]
        wait_for("only fragments",
                 lambda: b"0 converting, 4.0 MB saved" in subprocess.run(table, capture_output=True).stdout, 120)

        disk(cluster, 6, "add", "--adopt", replace_node_3(cluster, 6, tmp_path / "disk"))

        wait_for("the fragment is verified", lambda: copies(cluster, 6, "verified") > 0, seconds=120)
        assert copies(cluster, 6, "created") == 0, (disks(cluster, 6, "chunks"), cluster.log_tails())
        assert user.at(1).send("GET", f"content/{user.name}/file") == content


@pytest.mark.parametrize("has_last_copies", [False, True])
def test_a_new_node_adopts_the_disk_of_a_removed_one(tmp_path, has_last_copies):
    with Cluster(tmp_path / "cluster", nodes=3) as cluster:
        user = cluster.add_user()
        files = {name: upload(user, name) for name in range(5)}
        wait_for("node 3 has all chunks", lambda: disks(cluster, 3, "chunks") == [5])
        path = replace_node_3(cluster, 4, tmp_path / "disk")
        if has_last_copies:
            for node in (1, 2):
                cluster.kill(node)
                shutil.rmtree(cluster.directory / f"node-{node}/data/chunks")
            cluster.start(1, 2)
            wait_for("the loss is known", lambda: "5 chunks unavailable while node 4" in status(cluster), seconds=90)
            assert run(PROGRAM, "damage", "--dir", cluster.directory, status=1).count("unavailable  ") == 5

        assert "--adopt" in disk(cluster, 4, "add", path, status=1)
        disk(cluster, 4, "add", "--adopt", path)

        wait_for("the chunks are verified", lambda: copies(cluster, 4, "verified") >= 5, seconds=120)
        wait_for("all nodes have them", lambda: all(disks(cluster, n, "chunks") == [5] for n in (1, 2, 4)), 90)
        assert copies(cluster, 4, "created") == 0
        for name, content in files.items():
            assert user.at(1).send("GET", f"content/{user.name}/{name}") == content
