"""Unmodified aws-cli, rclone, restic and s3cmd, over HTTP and HTTPS."""

import filecmp
import json
import os
import pathlib
import sys

import pytest

from s3.client import connect, error_code, fetch, new_key, public_policy
from support.cluster import unique, wait_for
from support.sync_client import contents

SIZES = {"a": 1, "b/c d+é.bin": 70_001, "b/e/f.txt": 140_001, "b/empty": 0, "g'h&i": 280_001}


@pytest.fixture
def http(cluster):
    return cluster.url()


@pytest.fixture
def https(cluster):
    return cluster.url(scheme="https")


@pytest.fixture
def scoped(cluster, user):
    """A user's bucket, and the variables of a key for its prefix `in/`."""
    bucket = unique("scoped")
    owner = connect(cluster, **new_key(user))
    cluster.admin("user", "allow-buckets", user.name)
    wait_for("the bucket", lambda: error_code(owner.create_bucket, Bucket=bucket) is None)
    owner.put_object(Bucket=bucket, Key="out/secret", Body=b"1")
    key = new_key(user, bucket=bucket, prefix="in/", access="read-write", lifetime_seconds=3_600)
    yield bucket, {name.upper(): value for name, value in key.items()}
    assert [entry["Key"] for entry in owner.list_objects_v2(Bucket=bucket, Prefix="out")["Contents"]] == ["out/secret"]


@pytest.fixture
def tree(tmp_path):
    """A folder with the files of `SIZES`."""
    for name, size in SIZES.items():
        (tmp_path / "tree" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "tree" / name).write_bytes(os.urandom(size))
    return tmp_path / "tree"


@pytest.fixture(params=[16, pytest.param(100, marks=pytest.mark.long)], ids="{} MB".format)
def large(request, tmp_path):
    """A file that aws-cli and s3cmd upload in parts by default."""
    (tmp_path / "large").write_bytes(os.urandom(request.param * 1_000_000))
    yield tmp_path / "large"
    for path in tmp_path.rglob("large*"):
        path.unlink()


@pytest.mark.ci
def test_aws_cli_syncs_a_folder_and_copies_a_large_file(cluster, run, http, https, tree, large, tmp_path):
    def aws(endpoint, *arguments):
        return run(pathlib.Path(sys.executable).with_name("aws"), "--endpoint-url", endpoint, "s3", *arguments,
                   AWS_CA_BUNDLE=cluster.env["HOLDFAST_CA"], AWS_EC2_METADATA_DISABLED="true")

    bucket = "s3://" + unique("aws")
    aws(http, "mb", bucket)
    assert len(aws(http, "sync", "--no-progress", tree, f"{bucket}/tree").splitlines()) == len(SIZES)
    assert aws(https, "sync", "--no-progress", tree, f"{bucket}/tree") == ""
    aws(https, "sync", f"{bucket}/tree", "back")
    assert contents(tmp_path / "back") == contents(tree)
    # Over HTTPS, the parts have trailing checksums.
    aws(https, "cp", large, f"{bucket}/large")
    aws(http, "cp", f"{bucket}/large", "large-back")
    assert filecmp.cmp(large, tmp_path / "large-back", shallow=False)
    aws(http, "rb", "--force", bucket)


def test_aws_cli_publishes_tags_locks_and_expires_an_object(s3, run, http, locked_bucket, tree):
    def aws(operation, *arguments, **options):
        return run(pathlib.Path(sys.executable).with_name("aws"), "--endpoint-url", http, "s3api", operation,
                   "--bucket", locked_bucket, *arguments, AWS_EC2_METADATA_DISABLED="true", **options)

    url = f"{http}/{locked_bucket}/a"
    aws("put-bucket-policy", "--policy", public_policy(locked_bucket))
    version = json.loads(aws("put-object", "--key", "a", "--body", tree / "a", "--tagging", "kind=old log",
                             "--object-lock-legal-hold-status", "ON"))["VersionId"]
    wait_for("it is public", lambda: fetch(url).body == (tree / "a").read_bytes())
    aws("put-bucket-lifecycle-configuration", "--lifecycle-configuration",
        "Rules=[{Status=Enabled,Filter={Tag={Key=kind,Value=old log}},Expiration={Date=2020-01-01T00:00:00Z}}]")
    assert "AccessDenied" in aws("delete-object", "--key", "a", "--version-id", version, fails=True)
    wait_for("it has expired", lambda: s3.list_objects_v2(Bucket=locked_bucket)["KeyCount"] == 0)
    assert s3.get_object(Bucket=locked_bucket, Key="a", VersionId=version)["TagCount"] == 1


def test_rclone_stays_within_the_prefix_of_its_key(run, http, scoped, tree):
    def rclone(*arguments, fails=False):
        return run("rclone", "--config", os.devnull, "--retries", "1", "--s3-provider", "Other", "--s3-env-auth",
                   "--s3-endpoint", http, "--s3-upload-cutoff", "200k", *arguments, fails=fails, **scoped[1])

    bucket = f":s3:{scoped[0]}"
    rclone("sync", tree, f"{bucket}/in")
    rclone("check", "--download", tree, f"{bucket}/in")
    rclone("copyto", tree / "a", f"{bucket}/in/single")
    rclone("moveto", f"{bucket}/in/single", f"{bucket}/in/moved")
    assert "403" in rclone("lsf", bucket, fails=True)
    assert "403" in rclone("copyto", f"{bucket}/in/a", f"{bucket}/out/a", "--no-check-dest", fails=True)
    rclone("purge", f"{bucket}/in")
    assert rclone("lsf", f"{bucket}/in") == ""


@pytest.mark.short
def test_rclone_syncs_a_folder_and_copies_a_large_file(cluster, run, http, https, tree, large, tmp_path):
    def rclone(endpoint, *arguments):
        return run("rclone", "--ca-cert", cluster.env["HOLDFAST_CA"], "--config", os.devnull, "--retries", "1",
                   "--s3-provider", "Other", "--s3-env-auth", "--s3-endpoint", endpoint, "--s3-region", "holdfast-1",
                   *arguments)

    bucket = ":s3:" + unique("rclone")
    rclone(http, "mkdir", bucket)
    rclone(http, "sync", tree, f"{bucket}/tree")
    rclone(https, "check", "--download", tree, f"{bucket}/tree")
    rclone(https, "sync", f"{bucket}/tree", "back")
    assert contents(tmp_path / "back") == contents(tree)
    (tree / "a").unlink()
    rclone(https, "sync", tree, f"{bucket}/tree")
    assert sorted(rclone(http, "lsf", "-R", "--files-only", f"{bucket}/tree").splitlines()) == list(SIZES)[1:]
    rclone(https, "copyto", "--s3-upload-cutoff", "10M", large, f"{bucket}/large")
    rclone(http, "copyto", f"{bucket}/large", "large-back")
    assert filecmp.cmp(large, tmp_path / "large-back", shallow=False)
    rclone(http, "purge", bucket)


@pytest.mark.ci
def test_restic_backs_up_checks_prunes_and_restores_with_a_scoped_key(
        cluster, run, http, https, scoped, tree, large, tmp_path):
    def restic(endpoint, *arguments):
        return run("restic", "--repo", f"s3:{endpoint}/{bucket}/in", "--cacert", cluster.env["HOLDFAST_CA"],
                   "--cache-dir", "cache", *arguments, RESTIC_PASSWORD="secret", **key)

    bucket, key = scoped
    restic(http, "init")
    restic(http, "backup", "tree", "large")
    (tree / "a").unlink()
    (tree / "b/e/f.txt").write_bytes(os.urandom(3_000_000))
    (tree / "new").write_bytes(os.urandom(1_000))
    restic(https, "backup", "tree", "large")
    first, second = json.loads(restic(http, "snapshots", "--json"))
    assert second["parent"] == first["id"]
    restic(https, "check", "--read-data")
    restic(http, "forget", "--keep-last", "1", "--prune", "--max-unused", "0")
    assert [snapshot["id"] for snapshot in json.loads(restic(https, "snapshots", "--json"))] == [second["id"]]
    restic(https, "restore", "latest", "--target", "back")
    assert contents(tmp_path / "back/tree") == contents(tree)
    assert filecmp.cmp(large, tmp_path / "back/large", shallow=False)


def test_s3cmd_syncs_a_folder_and_copies_a_large_file(cluster, run, http, https, tree, large, tmp_path):
    def s3cmd(endpoint, *arguments):
        scheme, host = endpoint.split("://")
        (tmp_path / ".s3cfg").write_text(f"""[default]
access_key = {cluster.env["AWS_ACCESS_KEY_ID"]}
secret_key = {cluster.env["AWS_SECRET_ACCESS_KEY"]}
host_base = {host}
host_bucket = {host}
use_https = {scheme == "https"}
ca_certs_file = {cluster.env["HOLDFAST_CA"]}
""")
        return run("s3cmd", "--no-progress", *arguments)

    bucket = "s3://" + unique("s3cmd")
    s3cmd(http, "mb", bucket)
    s3cmd(http, "sync", "tree/", f"{bucket}/tree/")
    assert "upload:" not in s3cmd(https, "sync", "tree/", f"{bucket}/tree/")
    listing = s3cmd(https, "ls", "--recursive", bucket)
    assert [line.partition(f"{bucket}/tree/")[2] for line in listing.splitlines()] == list(SIZES)
    s3cmd(https, "sync", f"{bucket}/tree/", "back/")
    assert contents(tmp_path / "back") == contents(tree)
    s3cmd(https, "put", large, f"{bucket}/large")
    s3cmd(http, "get", f"{bucket}/large", "large-back")
    assert filecmp.cmp(large, tmp_path / "large-back", shallow=False)
    s3cmd(http, "setacl", "--acl-private", f"{bucket}/large")
    details = s3cmd(https, "info", f"{bucket}/large")
    assert f"File size: {large.stat().st_size}" in details and "FULL_CONTROL" in details
    s3cmd(http, "del", "--recursive", "--force", bucket)
    assert s3cmd(https, "ls", "--recursive", bucket) == ""
    s3cmd(http, "rb", bucket)
    assert bucket not in s3cmd(https, "ls")
