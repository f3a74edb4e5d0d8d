"""`holdfast backup restore` with real programs. `RestoreTests` compares every feature, on simulated nodes."""

import os

import pytest

from support.cluster import Cluster, free_base_port

pytestmark = pytest.mark.ci


def test_a_backup_in_s3_is_restored_into_a_cluster_with_other_groups_and_keys(tmp_path, monkeypatch):
    with Cluster(tmp_path / "s3", nodes=1) as s3, Cluster(tmp_path / "old", nodes=1) as old:
        monkeypatch.setenv("AWS_ENDPOINT_URL", s3.url())
        keeper = s3.add_user()
        key = keeper.send("POST", "access-keys", status=201)
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", key["id"])
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", key["secret"])
        place = f"s3://{keeper.name}/backups"

        password = (old.directory / "admin-password").read_text().strip()
        admin, content = old.sign_in("admin", password), os.urandom(9_000_000)
        file = admin.send("PUT", "content/admin/large", content, status=201)
        link = admin.send("POST", f"files/{file['id']}/links", {}, status=201)["path"]
        old.admin("backup", "create", "--to", place)
        restore = ("backup", "restore", "--from", place, "--master-keys", old.directory / "node-1/identity/master.keys")
        assert "has users, buckets or files" in s3.admin(*restore, fails=True)

        new = Cluster(tmp_path / "new", nodes=3)
        new.admin("init", "--nodes", "3", "--zones", "a,b,c", "--data-groups", "1",
                  "--base-port", str(free_base_port()))
        with new:
            # The edge now has the key of the drive that the restore replaces.
            first = new.sign_in("admin", (new.directory / "admin-password").read_text().strip())
            first.send("GET", f"changes?restore_generation={first.send('GET', 'changes')['restore_generation']}")
            assert "revoked" in new.admin(*restore)
            assert "already restored" in new.admin(*restore)

            admin = new.sign_in("admin", password)
            assert admin.send("GET", "content/admin/large") == content
            assert admin.at(2).send("GET", link) == content
            admin.send("PUT", "content/admin/next", content[:100_000], status=201)
            # The new cluster's backups have their own directory and master key.
            new.admin("backup", "create", "--to", place)
            assert "is intact" in new.admin("backup", "verify", "--from", place)
            folder = keeper.send("GET", f"files?path={keeper.name}/backups")["id"]
            assert len(keeper.send("GET", f"files/{folder}/children")["files"]) == 2


def test_a_backup_into_its_own_cluster_is_refused_but_not_one_into_a_namesake(tmp_path, monkeypatch):
    def use(endpoint, key, secret):
        for name, value in ("ENDPOINT_URL", endpoint), ("ACCESS_KEY_ID", key), ("SECRET_ACCESS_KEY", secret):
            monkeypatch.setenv(f"AWS_{name}", value)

    with Cluster(tmp_path / "own", nodes=1) as own, Cluster(tmp_path / "other", nodes=1) as other:
        create = ("backup", "create", "--to", "s3://ada/backups")
        for cluster in own, other:
            key = cluster.sign_in("ada", cluster.admin("user", "add", "ada")).send("POST", "access-keys", status=201)
            use(cluster.url().replace("127.0.0.1", "localhost"), key["id"], key["secret"])
            assert ("is in this cluster" if cluster is own else "created backup") in own.admin(*create, fails=cluster is own)
        assert "is intact" in own.admin("backup", "verify", "--from", "s3://ada/backups")
