"""Every build must open the cluster, backup and synced folder that each release has left in `Tests/Formats/stored`.

`REWRITE=1` records those of the program's own release, unless they exist.
"""

import hashlib
import json
import os
import random
import signal
import subprocess

import pytest

from cli.shell import Shell
from s3.client import connect, create_locked_bucket, public_policy, set_default_retention
from support.cluster import PIXEL, PROGRAM, ROOT, WEAK_HASHES, Client, Cluster, totp, wait_for
from support.recordings import STORED, confirm_upgrade, pack, program_release, unpacked

pytestmark = pytest.mark.ci

# Above the ports that other tests choose from, and below the ephemeral ones.
BASE_PORT = 31_500
# An inline file, a compressed chunk, and a chunk that is just large enough for erasure coding.
FILES = {
    "Straße/Ünïcode 名前.txt": b"inline\n",
    "compressed.txt": b"All work and no play.\n" * 9_000,
    "coded.bin": random.Random(1).randbytes(270_000),
    "pixel.png": PIXEL,
}
# The members of a response that change by themselves, or with a restore.
VOLATILE = {"cursor", "restore_generation"}


def find_by_content(api):
    found = wait_for("the index", lambda: api.send("GET", "search?q=playing&content=true&order=relevance")["files"],
                     seconds=180)
    assert [file["name"] for file in found] == ["compressed.txt"]


def fill(cluster, ada):
    """Uses most features that store something. Returns what `check` needs."""
    api = ada.api
    bob = cluster.sign_in("bob", cluster.admin("user", "add", "bob"))
    secret = bob.send("POST", "me/two-factor", {}, status=201)["secret"]
    codes = bob.send("PUT", "me/two-factor", {"secret": secret, "code": totp(secret)})["recovery_codes"]
    files = {name: api.send("PUT", f"content/ada/work/{name}?parents=true", content, status=201)["id"]
             for name, content in FILES.items()}
    for path, text in ("work/edited", "first"), ("work/edited", "second"), ("work/deleted", "x"), ("trashed", "x"):
        ada.put(f"ada/{path}", text)
    ada.run("rm", "ada/trashed")
    ada.run("share", "ada/work", "bob", "--role", "viewer")
    ada.run("team", "create", "crew", "--quota", "1GB")
    ada.run("team", "add", "crew", "bob")
    work, edited = (api.send("GET", f"files?path=ada/{path}")["id"] for path in ("work", "work/edited"))
    api.send("PUT", f"favorites/{edited}", status=None)
    link = api.send("POST", f"files/{files['coded.bin']}/links", {}, status=201)["path"]
    api.send("GET", f"files/{files['pixel.png']}/thumbnail")
    api.send("POST", "uploads", {"path": "ada/unfinished", "size": 9 << 20}, status=201)
    api.send("LOCK", "/dav/ada/work/coded.bin", X_User_Lock="1")
    ada.run("mkdir", "ada/watched")
    ada.run("webhook", "add", "ada/watched", "http://hooks.invalid/secret")
    ada.run("mkdir", "ada/private")
    private = api.send("GET", "files?path=ada/private")["id"]
    api.send("POST", "batch", {"changes": [{"action": "set-attributes", "id": private, "owner_only": True}]})
    assert api.send("GET", f"files/{private}")["owner_only"]
    find_by_content(api)

    s3, bucket = connect(cluster), create_locked_bucket(cluster)
    set_default_retention(s3, bucket, Mode="COMPLIANCE", Days=2)
    s3.put_bucket_policy(Bucket=bucket, Policy=public_policy(bucket))
    s3.put_object(Bucket=bucket, Key="object", Body=FILES["compressed.txt"], Tagging="a=b")

    cluster.admin("coding", "on", "2+2", "--after", "1s")
    wait_for("a coded chunk", lambda: "1 chunk coded" in cluster.admin("coding", "status"), seconds=180)
    paths = [f"files/{work}/children", f"files/{work}/grants", f"files/{edited}/versions", "trash", "favorites",
             "uploads", "teams/crew", "photos", "webhooks", f"files/{private}"]
    return {"password": ada.password, "link": link, "object": f"/{bucket}/object",
            "bob": {"username": "bob", "password": bob.password, "code": codes[0]}, "indexed": True,
            "responses": {path: api.send("GET", path) for path in paths}}


def record(archive, directory):
    cluster = Cluster(directory / "cluster", nodes=4, node_options=["--ballast-mib", "0"])
    (directory / "home/folder").mkdir(parents=True)
    cluster.admin("init", "--nodes", "4", "--zones", "a,b,c,d", "--data-groups", "2", "--base-port", str(BASE_PORT))
    with cluster:
        ada = Shell(cluster, directory / "home", "ada", cluster.admin("user", "add", "ada", "--administrator"))
        ada.login(cluster.url())
        expected = fill(cluster, ada)
        expected["signed_url"] = ada.run("link", expected["object"][1:], "--expires", "7d", **cluster.env).strip()
        ada.run("sync", "folder", "ada/work", "--once")
        cluster.admin("backup", "create", "--to", directory / "backup")
        # Two nodes have flushed their state, and two must replay their logs.
        for node, number in enumerate([signal.SIGTERM, signal.SIGTERM, signal.SIGKILL, signal.SIGKILL], 1):
            cluster.kill(node, number)
            cluster.processes[node].wait(60)
        pack(archive, directory, expected)


def assert_includes(actual, recorded, place):
    """A later release may add members to a response."""
    if isinstance(recorded, dict):
        for name in recorded.keys() - VOLATILE:
            assert_includes(actual.get(name), recorded[name], f"{place}.{name}")
    elif isinstance(recorded, list):
        for pair in zip(actual, recorded, strict=True):
            assert_includes(*pair, place)
    else:
        assert actual == recorded, place


def compare(cluster, expected):
    """Reads all that `fill` has stored, and changes nothing."""
    ada, visitor = cluster.sign_in("ada", expected["password"]), Client(cluster)
    for path, response in expected["responses"].items():
        assert_includes(ada.send("GET", path), response, path)
    for name, content in (FILES | {"edited": b"second", "deleted": b"x"}).items():
        assert ada.send("GET", f"content/ada/work/{name.lower()}") == content
    versions = ada.send("GET", f"files/{ada.send('GET', 'files?path=ada/work/edited')['id']}/versions")["versions"]
    assert [ada.send("GET", f"content/ada/work/edited?version_id={version['version_id']}")
            for version in versions] == [b"first"]
    if expected.get("indexed"):
        find_by_content(ada)
    assert visitor.send("GET", expected["link"]) == FILES["coded.bin"]
    assert visitor.send("GET", expected["object"]) == FILES["compressed.txt"]
    assert [user["username"] for user in ada.send("GET", "users")["users"]] == ["ada", "admin", "bob"]
    assert [team["name"] for team in ada.send("GET", "teams")["teams"]] == ["crew"]
    assert len(ada.send("GET", "me/links")["links"]) == 1
    return ada


def check(cluster, expected):
    """Compares, and then uses the cluster."""
    ada = compare(cluster, expected)
    Client(cluster).send("POST", "sessions", expected["bob"], status=201)
    [trashed] = ada.send("GET", "trash")["files"]
    ada.send("POST", f"trash/{trashed['id']}/restore", {})
    assert ada.send("GET", "content/ada/trashed") == b"x"
    new = os.urandom(100_000)
    ada.send("PUT", "content/ada/new", new, status=201)
    assert ada.send("GET", "content/ada/new") == new
    usage = wait_for("the count", lambda: (usage := ada.send("GET", "drives/ada/usage"))["complete"] and usage)
    assert sum(row["files"] for row in usage["types"]) == len(FILES) + 4


def check_sync(ada):
    """An agent that has lost its state would bring the deleted file back."""
    # The folder is registered by its absolute path, which has changed.
    path, [settings] = str(ada.home / "folder"), ada.home.glob(".local/state/holdfast/sync/*/folder.json")
    settings.write_text(json.dumps(json.loads(settings.read_text()) | {"path": path}))
    settings.parent.rename(settings.parent.with_name(f"folder-{hashlib.sha256(path.encode()).hexdigest()[:8]}"))
    ada.run("rm", "ada/work/deleted")
    ada.run("sync", "folder", "--once")
    ada.write("folder/edited", "third")
    ada.run("sync", "folder", "--once")
    assert set(os.listdir(ada.home / "folder")) == {".holdfast", "edited", *(name.split("/")[0] for name in FILES)}
    assert ada.run("cat", "ada/work/edited") == "third"


class SkippingCluster(Cluster):
    """A cluster whose version is too old for this release, which serves only after the confirmation."""

    def start(self, *nodes, wait=True):
        super().start(*nodes, wait=False)
        for node in nodes:
            wait_for(f"node {node} waits", lambda: "Run 0.3.0 on all nodes" in self.readiness(node), seconds=60)
        Client(self).send("GET", "me", status=503)
        assert "Run 0.3.0 on all nodes" in self.admin("user", "add", "early", fails=True)
        wait_for("the advice", lambda: "Run 0.3.0 on all nodes" in subprocess.run(
            [PROGRAM, "status", "--dir", self.directory], capture_output=True, text=True).stdout)
        confirm_upgrade(self)
        for node in nodes:
            wait_for(f"node {node} is ready", lambda: self.is_ready(node), seconds=60)


def check_release(archive, directory):
    with unpacked(archive, directory) as expected:
        kind = Cluster if archive.name >= "0.3.0" else SkippingCluster
        with kind(directory / "cluster", nodes=4) as cluster:
            if kind is Cluster:
                compare(cluster, expected)
                confirm_upgrade(cluster)
            check(cluster, expected)
            assert Client(cluster).send("GET", "/" + expected["signed_url"].split("/", 3)[3]) == FILES["compressed.txt"]
            ada = Shell(cluster, directory / "home", "ada", expected["password"])
            ada.env["LD_PRELOAD"] = os.environ["LD_PRELOAD"]
            check_sync(ada)
            logs = "".join(log.read_text() for log in cluster.directory.glob("node-*/log"))
            assert not list(cluster.directory.glob("node-*/data/meta/damaged/*")), logs
        with Cluster(directory / "restored", nodes=1) as restored:
            restored.admin("backup", "restore", "--from", directory / "backup",
                           "--master-keys", cluster.directory / "node-1/identity/master.keys")
            check(restored, expected)


def test_this_build_opens_what_every_release_has_stored(tmp_path_factory, monkeypatch):
    monkeypatch.delenv(WEAK_HASHES, raising=False)
    version = program_release()
    own = STORED / f"{version}.tar.xz"
    if os.environ.get("REWRITE") == "1" and not own.exists():
        record(own, tmp_path_factory.mktemp("recording"))
    if not own.exists() and f"## {version} (unreleased)" not in (ROOT / "CHANGELOG.md").read_text():
        pytest.fail("record this release with REWRITE=1")
    # One after another, because they have the same ports.
    for archive in sorted(STORED.glob("*[0-9].tar.xz")):
        check_release(archive, tmp_path_factory.mktemp("release"))
