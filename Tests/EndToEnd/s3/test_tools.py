"""Unmodified aws-cli, rclone, restic and s3cmd, over HTTP and HTTPS."""

import filecmp
import json
import os
import pathlib
import subprocess
import sys

import pytest

from support.cluster import unique
from support.sync_client import contents

SIZES = {"a": 1, "b/c d+é.bin": 70_001, "b/e/f.txt": 140_001, "b/empty": 0, "g'h&i": 280_001}


@pytest.fixture
def http(cluster):
    return cluster.url()


@pytest.fixture
def https(cluster):
    return cluster.url(scheme="https")


@pytest.fixture
def run(cluster, tmp_path):
    """Runs a program in `tmp_path` with the cluster's variables, and returns its output."""
    def run_program(*command, **variables):
        # Each tool is given the cluster's CA in its own way, and rclone fails if it also finds this variable.
        env = {name: value for name, value in cluster.env.items() if name != "AWS_CA_BUNDLE"}
        result = subprocess.run(command, env=env | {"HOME": str(tmp_path)} | variables, cwd=tmp_path,
                                capture_output=True, text=True, timeout=300)
        assert result.returncode == 0, (command, result.stdout, result.stderr)
        return result.stdout

    return run_program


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


def test_restic_backs_up_checks_prunes_and_restores(cluster, run, http, https, tree, large, tmp_path):
    def restic(endpoint, *arguments):
        return run("restic", "--repo", f"s3:{endpoint}/{bucket}/repository", "--cacert", cluster.env["HOLDFAST_CA"],
                   "--cache-dir", "cache", *arguments, RESTIC_PASSWORD="secret")

    bucket = unique("restic")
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
