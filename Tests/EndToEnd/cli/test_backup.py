"""`holdfast backup` with real programs. `BackupTests` covers faults, on simulated nodes."""

import os
import re
import shutil
import subprocess

import pytest

from support.cluster import PROGRAM, ROOT, Cluster, wait_for


def holdfast(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=60)


def test_the_guides_commands_keep_a_history_that_verifies_without_the_cluster(tmp_path):
    commands = re.findall(r"^    (holdfast .+)$", (ROOT / "ops/guide/backup.md").read_text(), re.MULTILINE)
    place, keys = tmp_path / "backup", tmp_path / "master.keys"
    (tmp_path / "holdfast").symlink_to(PROGRAM)
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user = cluster.add_user()
        user.send("PUT", f"content/{user.name}/large", os.urandom(9_000_000), status=201)
        env = {"HOLDFAST_DIR": cluster.directory, "BACKUP": place, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
        result = subprocess.run(["bash", "-euc", "\n".join(commands)], env=env, capture_output=True, text=True, timeout=60)
        assert result.returncode == 0 and "is intact" in result.stdout, result

        assert re.search(r"[\d.]+ k?B written$", cluster.admin("backup", "create", "--to", place), re.IGNORECASE)
        first, second = (line.split()[0] for line in cluster.admin("backup", "list", "--from", place).splitlines())
        assert f"deleted backup {first}" in cluster.admin("backup", "prune", "--from", place, "--keep", "1")
        shutil.copy(cluster.directory / "node-1/identity/master.keys", keys)

    verify = ("backup", "verify", "--from", place, "--master-keys", keys)
    assert f"backup {second} is intact" in holdfast(*verify).stdout
    pack = max(place.glob("*/packs/*"), key=lambda path: path.stat().st_size)
    content = bytearray(pack.read_bytes())
    content[-100] ^= 1
    pack.write_bytes(content)
    result = holdfast(*verify)
    assert result.returncode == 1 and f"packs/{pack.name} is corrupt" in result.stdout, result


@pytest.mark.long
def test_a_node_backs_up_on_its_schedule(tmp_path):
    place = tmp_path / "backup"
    options = ("--backup-to", place, "--backup-interval", "1s", "--backup-keep", "1")
    with Cluster(tmp_path / "cluster", nodes=1, node_options=options) as cluster:
        wait_for("a backup is pruned", lambda: "backups pruned" in (cluster.directory / "node-1/log").read_text())
        cluster.kill(1)
        assert "is intact" in cluster.admin("backup", "verify", "--from", place)


@pytest.mark.long
def test_a_master_key_is_dropped_only_when_the_backups_open_without_it(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        identity, place = cluster.directory / "node-1/identity", tmp_path / "backup"
        first = re.search(r"backup (\S+):", cluster.admin("backup", "create", "--to", place))[1]
        old = holdfast("key", "list-master", identity).stdout.strip()
        holdfast("key", "rotate-master", identity)
        drop = ("key", "drop-master", "--key", old, "--admin", cluster.setting(1, "admin"), identity)
        wait_for("the key is retired", lambda: "backups still need" in holdfast(*drop).stderr, seconds=90)

        cluster.admin("backup", "create", "--to", place)
        wait_for("the key is dropped", lambda: holdfast(*drop).returncode == 0)
        assert "is intact" in cluster.admin("backup", "verify", "--from", place, first)
