"""`holdfast backup` with real programs. `BackupTests` covers faults, on simulated nodes."""

import datetime
import os
import re
import shutil
import subprocess

import boto3
import pytest

from support.cluster import PROGRAM, ROOT, Cluster, free_base_port, wait_for


def holdfast(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=60)


def test_the_guides_commands_keep_a_history_that_verifies_without_the_cluster(tmp_path, other_disk):
    commands = re.findall(r"^    (holdfast .+)$", (ROOT / "ops/guide/backup.md").read_text(), re.MULTILINE)
    place, keys = other_disk / "backup", tmp_path / "master.keys"
    (tmp_path / "holdfast").symlink_to(PROGRAM)
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user = cluster.add_user()
        user.send("PUT", f"content/{user.name}/large", os.urandom(9_000_000), status=201)
        env = {"HOLDFAST_DIR": cluster.directory, "BACKUP": place, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
        result = subprocess.run(["bash", "-euc", "\n".join(commands)], env=env, input="", capture_output=True, text=True,
                                timeout=60)
        assert result.returncode == 0 and "is intact" in result.stdout, result

        assert re.search(r"[\d.]+ k?B written$", cluster.admin("backup", "create", "--to", place), re.IGNORECASE)
        *_, first, second = (line.split()[0] for line in cluster.admin("backup", "list", "--from", place).splitlines())
        assert f"deleted backup {first}" in cluster.admin("backup", "prune", "--from", place, "--keep", "1")
        shutil.copy(cluster.directory / "node-1/identity/master.keys", keys)

    verify = ("backup", "verify", "--from", place, "--master-keys", keys)
    assert f"backup {second} is intact" in holdfast(*verify).stdout
    pack = max(place.glob("*/packs/*/*"), key=lambda path: path.stat().st_size)
    content = bytearray(pack.read_bytes())
    content[-100] ^= 1
    pack.write_bytes(content)
    result = holdfast(*verify)
    assert result.returncode == 1 and f"{pack.name} is corrupt" in result.stdout, result
    assert f"{user.name}/large" in result.stdout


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
        drop = ("key", "drop-master", "--key", old, "--dir", cluster.directory, identity)
        wait_for("the key is retired", lambda: "backups still need" in holdfast(*drop).stderr, seconds=90)

        cluster.admin("backup", "create", "--to", place)
        wait_for("the key is dropped", lambda: holdfast(*drop).returncode == 0)
        assert "is intact" in cluster.admin("backup", "verify", "--from", place, first)


@pytest.mark.long
def test_a_schedule_gets_out_of_a_full_destination(tmp_path):
    (place := tmp_path / "backup").mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", place], timeout=60).returncode != 0:
        pytest.skip("needs root")
    options = ("--backup-to", place, "--backup-interval", "1s", "--backup-keep", "2")
    try:
        with Cluster(tmp_path / "cluster", nodes=1, node_options=options) as cluster:
            log, user = cluster.directory / "node-1/log", cluster.add_user()
            wait_for("a backup is pruned", lambda: "backups pruned" in log.read_text())
            # What a killed backup leaves.
            (next(place.glob("*/packs/*")) / "pack-100.new").write_bytes(bytes(12_000_000))
            user.send("PUT", f"content/{user.name}/fits", os.urandom(9_000_000), status=201)
            wait_for("it is backed up", lambda: re.search(r"backup created.*written=9\d{6}", log.read_text()))
            assert "backup failed" not in log.read_text().split("backups pruned", 1)[1]

            user.send("PUT", f"content/{user.name}/too-large", os.urandom(9_000_000), status=201)
            wait_for("the refusal", lambda: "the backup needs" in log.read_text())
            cluster.kill(1)
            assert "is intact" in cluster.admin("backup", "verify", "--from", place)
    finally:
        subprocess.run(["umount", "-l", place], timeout=60)


@pytest.mark.long
def test_a_backup_needs_less_than_500_mb_of_memory(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user = cluster.add_user()
        for number in range(12):
            user.send("PUT", f"content/{user.name}/{number}", os.urandom(50_000_000), status=201)
        assert "no_backup" not in holdfast("status", "--dir", cluster.directory).stdout
        for _ in range(2):
            command = [PROGRAM, "backup", "create", "--repair", "--dir", cluster.directory, "--to", tmp_path / "backup"]
            _, status, usage = os.wait4(os.posix_spawn(PROGRAM, command, os.environ), 0)
            print(f"{usage.ru_maxrss} kB")
            assert status == 0 and usage.ru_maxrss < 500_000


@pytest.fixture
def minio(tmp_path, monkeypatch):
    """A client of a MinIO server, which backups use too."""
    program = shutil.which("minio") or ROOT / ".build/minio/bin/minio"
    if not os.path.exists(program):  # Debian has no package.
        subprocess.run(["micromamba", "create", "--yes", "--prefix", ROOT / ".build/minio", "--channel", "conda-forge",
                        "minio-server"], check=True, timeout=600)
    address = f"127.0.0.1:{free_base_port()}"
    for name in ("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "locked-bucket")
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://{address}")
    command = [program, "server", "--quiet", "--address", address, "--certs-dir", tmp_path / "certs", tmp_path / "minio"]
    with subprocess.Popen(command, env=os.environ | {"MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}) as server:
        try:
            probe = ["curl", "-sf", f"{address}/minio/health/cluster"]
            wait_for("MinIO", lambda: subprocess.run(probe, timeout=60).returncode == 0, seconds=60)
            yield boto3.Session().client("s3", endpoint_url=f"http://{address}", region_name="us-east-1")
        finally:
            server.kill()


@pytest.mark.long
def test_a_locked_bucket_is_read_as_it_was_before_an_attack(tmp_path, minio):
    bucket, place = {"Bucket": "locked"}, "s3://locked/my backups"
    minio.create_bucket(**bucket, ObjectLockEnabledForBucket=True)
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user = cluster.add_user()
        user.send("PUT", f"content/{user.name}/large", os.urandom(5_000_000), status=201)
        assert "locked until" not in cluster.admin("backup", "create", "--to", place)
        for mode, days in ("GOVERNANCE", 1), ("COMPLIANCE", 10), ("COMPLIANCE", 2):
            minio.put_object_lock_configuration(**bucket, ObjectLockConfiguration={
                "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": mode, "Days": days}}})
            assert "locked until" in cluster.admin("backup", "create", "--adopt", "--to", place)
            cluster.admin("backup", "prune", "--from", place, "--keep", "1")
            keys = [item["Key"] for item in minio.list_objects_v2(**bucket)["Contents"]]
            now = datetime.datetime.now(datetime.timezone.utc)
            for key in keys:
                until = minio.get_object_retention(**bucket, Key=key)["Retention"]["RetainUntilDate"]
                assert until - now > datetime.timedelta(days * 0.74)

        before = ("--from", place, "--as-of", now.strftime("%Y-%m-%dT%H:%M:%S.%fZ"))
        for key in keys:
            minio.put_object(**bucket, Key=key, Body=b"", ContentMD5="1B2M2Y8AsgTpgAmY7PhCfg==")
            minio.delete_object(**bucket, Key=key)
        assert holdfast("backup", "verify", "--dir", cluster.directory, "--from", place).returncode == 1
        assert len(cluster.admin("backup", "list", *before).splitlines()) == 1
        assert "is intact" in cluster.admin("backup", "verify", *before)
        with Cluster(tmp_path / "new", nodes=1) as new:
            keys = cluster.directory / "node-1/identity/master.keys"
            assert "restored backup" in new.admin("backup", "restore", *before, "--master-keys", keys)
