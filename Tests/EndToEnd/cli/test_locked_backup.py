"""Backups to a locked bucket of another cluster, whose access key an attacker has, and backups of locked buckets."""

import contextlib
import datetime
import http.client
import http.server
import os
import re
import subprocess
import threading
import urllib.parse

import botocore.auth
import pytest

from s3.client import connect, create_locked_bucket, error_code, fetch, new_key, public_policy, set_default_retention
from support.clock import shifted_clock
from support.cluster import PROGRAM, Cluster, wait_for

CONTENT = os.urandom(300_000)
FORGED = "backups/999999999-20300101T000000.000Z"


def now(days=0):
    return datetime.datetime.now(datetime.UTC) + datetime.timedelta(days)


def as_of(days=0):
    return "--as-of", now(days).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


@contextlib.contextmanager
def days_later(days, cluster):
    """Restarts a cluster as if it had run until then. Commands and boto3 have that date too."""
    cluster.kill(1)
    with shifted_clock(cluster.directory, days * 86_400), pytest.MonkeyPatch.context() as patch:
        patch.setattr(botocore.auth, "get_current_datetime", lambda: now(days))
        cluster.start(1)
        cluster.admin("clock", "advance", "--last", f"{days + 1}d")
        yield


class Destination:
    """A bucket with the longest retention that its cluster allows. Backups and `attacker` share a scoped key."""

    def __init__(self, source, cluster, monkeypatch, mode="COMPLIANCE", days=8):
        cluster.configure("object_lock", allow="on", max_retention=8)
        user = cluster.add_user()
        cluster.admin("user", "allow-buckets", user.name)
        key = new_key(user)
        self.source, self.owner, self.bucket = source, connect(cluster, **key), create_locked_bucket(cluster, **key)
        set_default_retention(self.owner, self.bucket, Mode=mode, Days=days)
        key = new_key(user, bucket=self.bucket, prefix="my backups/", access="read-write")
        self.attacker, self.place = connect(cluster, **key), f"s3://{self.bucket}/my backups"
        for name, value in (key | {"aws_endpoint_url": cluster.url()}).items():
            monkeypatch.setenv(name.upper(), value)
        assert "locked until" in self.run("create")
        self.root = re.match(r"[^/]+/[^/]+/", self.versions()[0]["Key"])[0]

    def run(self, verb, *arguments, **options):
        return self.source.admin("backup", verb, "--to" if verb == "create" else "--from", self.place, *arguments, **options)

    def versions(self):
        return self.owner.list_object_versions(Bucket=self.bucket).get("Versions", [])

    def retention(self, version):
        return self.owner.get_object_retention(
            Bucket=self.bucket, Key=version["Key"], VersionId=version["VersionId"])["Retention"]

    def put(self, key, content=b"forged"):
        self.attacker.put_object(Bucket=self.bucket, Key=key, Body=content)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("source"), nodes=1) as cluster:
        connect(cluster).create_bucket(Bucket="files")
        connect(cluster).put_object(Bucket="files", Key="a", Body=CONTENT)
        yield cluster


@pytest.fixture(scope="module")
def vault(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("vault"), nodes=1) as cluster:
        yield cluster


@pytest.fixture
def place(source, vault, monkeypatch):
    return Destination(source, vault, monkeypatch)


def restore(new, source, *arguments):
    # A new node is ready a moment before all of its groups are.
    wait_for("the groups", lambda: (new.directory / "node-1/log").read_text().count("group bootstrapped") >= 5)
    new.admin("backup", "restore", "--from", *arguments, "--master-keys", source.directory / "node-1/identity/master.keys")
    return connect(source, endpoint_url=new.url())


def test_a_backup_is_restored_after_everything_was_overwritten_and_deleted(source, place, tmp_path):
    before = as_of()
    for version in place.versions():
        name = {"Bucket": place.bucket, "Key": version["Key"]}
        bypass = name | {"VersionId": version["VersionId"], "BypassGovernanceRetention": True}
        for client in place.attacker, place.owner:
            assert error_code(client.delete_object, **bypass) == "AccessDenied"
            assert error_code(client.put_object_retention, **bypass, Retention={}) == "AccessDenied"
        place.put(version["Key"])
        place.attacker.delete_object(**name)
    for path in FORGED, f"{FORGED}/directory", "backups/\x01\ufffe", "newest/directory":
        place.put(place.root + path)

    assert "keys were deleted" in place.run("create", fails=True)
    place.run("verify", fails=True)
    assert "is intact" in place.run("verify", *before)
    with Cluster(tmp_path / "new", nodes=1) as new:
        assert restore(new, source, place.place, *before).get_object(Bucket="files", Key="a")["Body"].read() == CONTENT


def test_a_backup_after_an_attack_relies_on_nothing_forged(source, place, monkeypatch, tmp_path):
    monkeypatch.setenv("HOLDFAST_BACKUP_INDEX", str(tmp_path / "index"))
    # The scrub reads only four packs.
    for number in range(5):
        connect(source).put_object(Bucket="files", Key=str(number), Body=os.urandom(300_000))
        place.run("create")
    hidden, *packs = (version["Key"] for version in place.versions() if version["Size"] > 300_000)
    place.attacker.delete_object(Bucket=place.bucket, Key=hidden)
    for key in packs:
        place.put(key, place.attacker.get_object(Bucket=place.bucket, Key=key)["Body"].read()[:-100] + bytes(100))
    assert "is intact" in place.run("verify", *as_of())
    place.put(place.root + FORGED)

    assert "backup 000000007-" in place.run("create")
    assert "is intact" in place.run("verify")
    assert place.run("prune", "--keep", "1").count("deleted backup") == 6
    assert "is intact" in place.run("verify")


def test_only_the_operator_weakens_the_lock(place):
    assert error_code(set_default_retention, s3=place.attacker, bucket=place.bucket) == "AccessDenied"
    for retention in {}, {"Mode": "GOVERNANCE", "Days": 8}, {"Mode": "COMPLIANCE", "Days": 1}:
        set_default_retention(place.owner, place.bucket, **retention)
        for command in ["create"], ["prune", "--keep", "1"]:
            assert "8 days in COMPLIANCE" in place.run(*command, fails=True)
    place.put(place.root + FORGED)
    assert "8 days in COMPLIANCE" in place.run("create", fails=True)
    place.run("create", "--adopt")
    assert "locked until" in place.run("create")


@pytest.mark.long
def test_after_a_change_to_compliance_no_backup_needs_a_version_under_governance(source, vault, monkeypatch):
    place = Destination(source, vault, monkeypatch, mode="GOVERNANCE")
    set_default_retention(place.owner, place.bucket, Mode="COMPLIANCE", Days=8)
    place.run("create")
    assert {place.retention(version)["Mode"] for version in place.versions() if version["IsLatest"]} == {"COMPLIANCE"}
    assert ["is intact" in place.run("verify", line.split()[0]) for line in place.run("list").splitlines()] == [True] * 2


@pytest.mark.long
def test_a_pack_is_locked_although_it_is_overwritten_just_before(source, vault, monkeypatch):
    place = Destination(source, vault, monkeypatch, days=1)
    set_default_retention(place.owner, place.bucket, Mode="COMPLIANCE", Days=8)
    pack = max(place.versions(), key=lambda version: version["Size"])

    class Proxy(http.server.BaseHTTPRequestHandler):
        def forward(self):
            if pack["Key"] in urllib.parse.unquote(self.path) and re.search("[?&](retention|versions)", self.path):
                place.put(pack["Key"])
            with contextlib.closing(http.client.HTTPConnection(vault.url().removeprefix("http://"), timeout=60)) as server:
                server.request(self.command, self.path, self.rfile.read(int(self.headers["content-length"] or 0)), self.headers)
                reply = server.getresponse()
                body = reply.read()
            self.wfile.write(b"HTTP/1.1 %d -\r\nconnection: close\r\ncontent-length: %d\r\n\r\n%b"
                             % (reply.status, len(body), body))

        do_GET = do_PUT = do_DELETE = forward

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy, contextlib.ExitStack() as stack:
        threading.Thread(target=proxy.serve_forever).start()
        stack.callback(proxy.shutdown)
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{proxy.server_port}")
        place.run("create")
    assert pack not in place.versions() and place.retention(pack)["RetainUntilDate"] > now(5)


@pytest.mark.long
def test_a_restore_says_that_a_damaged_locked_version_stays(tmp_path):
    with Cluster(tmp_path / "old", nodes=1) as old, Cluster(tmp_path / "new", nodes=1) as new:
        bucket = create_locked_bucket(old)
        connect(old).put_object(Bucket=bucket, Key="held", Body=CONTENT, ObjectLockLegalHoldStatus="ON")
        old.admin("backup", "create", "--to", tmp_path / "backup")
        max(tmp_path.glob("backup/*/packs/*/*"), key=lambda path: path.stat().st_size).unlink()
        command = [PROGRAM, "backup", "restore", "--dir", new.directory, "--from", tmp_path / "backup",
                   "--master-keys", old.directory / "node-1/identity/master.keys"]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60)
        assert result.returncode == 3 and "left out" not in result.stdout + result.stderr, result
        assert f"{bucket}/held, which stays unreadable: it is locked" in result.stdout


@pytest.mark.long
def test_locks_are_extended_for_what_is_needed_and_end_for_what_is_pruned(tmp_path, monkeypatch):
    with Cluster(tmp_path / "source", nodes=1) as source, Cluster(tmp_path / "vault", nodes=1) as vault:
        user = source.add_user()
        user.send("PUT", f"content/{user.name}/a", CONTENT, status=201)
        place = Destination(source, vault, monkeypatch)
        place.run("create")
        place.run("prune", "--keep", "1")
        pack = max(place.versions(), key=lambda version: version["Size"])["Key"]
        place.owner.put_bucket_policy(Bucket=place.bucket, Policy=public_policy(
            place.bucket, Effect="Deny", Action="s3:PutObjectRetention", Resource=f"arn:aws:s3:::{place.bucket}/{pack}"))
        with days_later(5, vault), days_later(5, source):
            assert "cannot lock" in place.run("create", fails=True)
            place.owner.delete_bucket_policy(Bucket=place.bucket)
            assert "backup 000000003-" in place.run("create")
            before = as_of(5)
            rules = {"Bucket": place.bucket, "LifecycleConfiguration": {"Rules": [{
                "Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"},
                "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}]}}
            assert error_code(place.attacker.put_bucket_lifecycle_configuration, **rules) == "AccessDenied"
            place.owner.put_bucket_lifecycle_configuration(**rules)
            wait_for("all is deleted", lambda: not any(version["IsLatest"] for version in place.versions()))
        with days_later(10, vault):
            wait_for("the pruned backup is gone", lambda: "/000000001-" not in str(place.versions()))
            assert re.search("000000003-.* is intact", place.run("verify", *before))


@pytest.mark.long
def test_a_restored_cluster_keeps_locks_tags_policies_and_lifecycle_rules(source, tmp_path):
    s3, bucket = connect(source), create_locked_bucket(source)
    s3.put_bucket_policy(Bucket=bucket, Policy=public_policy(bucket))
    s3.put_object(Bucket=bucket, Key="z")
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [{
        "Status": "Enabled", "Filter": {"Tag": {"Key": "kind", "Value": "log"}},
        "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}, {
        "Status": "Enabled", "Filter": {"Prefix": "z"}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
    locks = [{}, {"ObjectLockLegalHoldStatus": "ON"}, {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": now(9)}, {}]
    name = {"Bucket": bucket, "Key": "a"}
    _, held, retained, current = (s3.put_object(**name, Body=b"1", Tagging="kind=log", **lock)["VersionId"] for lock in locks)
    set_default_retention(s3, bucket, Mode="GOVERNANCE", Days=2)
    # The pass that follows new rules must be over, or it would make up for a lost entry of the expiry queue.
    wait_for("the rules are applied", lambda: error_code(s3.head_object, Bucket=bucket, Key="z") == "404")
    source.admin("backup", "create", "--to", tmp_path / "backup")

    with Cluster(tmp_path / "new", nodes=1) as new:
        s3 = restore(new, source, tmp_path / "backup")
        assert len(s3.list_object_versions(Bucket=bucket, Prefix="a")["Versions"]) == 4
        assert fetch(f"{new.url()}/{bucket}/a").body == b"1"
        assert s3.get_object_tagging(**name)["TagSet"] == [{"Key": "kind", "Value": "log"}]
        assert s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"]["Rule"]["DefaultRetention"]["Days"] == 2
        for version in held, retained:
            assert error_code(s3.delete_object, **name, VersionId=version, BypassGovernanceRetention=True) == "AccessDenied"
        with days_later(3, new):
            wait_for("only the unlocked version expires", lambda: [current, retained, held] == [
                version["VersionId"] for version in s3.list_object_versions(Bucket=bucket, Prefix="a")["Versions"]])
