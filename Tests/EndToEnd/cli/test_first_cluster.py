"""Compatibility with the data of a one-node cluster that commit a15d3cc wrote and stopped cleanly.

Never record `first-cluster.tar.xz` again. It also has a version, a deleted file and an unfinished upload, which expire
by themselves. That build left its last commands only in the Raft log, so they are replayed. The keys and passwords in
the archive are used nowhere else.
"""

import http.client
import json
import pathlib
import re
import signal
import ssl
import tarfile

import pytest

from cli.shell import Shell
from s3.client import fetch
from support.cluster import Client, Cluster, free_base_port

PASSWORD = "correct horse"
RECORDED_BASE_PORT = 11_000


@pytest.fixture
def recorded(tmp_path):
    """The recorded cluster on free ports, not yet started."""
    with tarfile.open(pathlib.Path(__file__).with_name("first-cluster.tar.xz")) as archive:
        archive.extractall(tmp_path)
    settings, shift = tmp_path / "node-1/identity/node.conf", free_base_port() - RECORDED_BASE_PORT
    settings.write_text(re.sub(r":(\d+)$", lambda port: f":{int(port[1]) + shift}", settings.read_text(), flags=re.M))
    return Cluster(tmp_path, nodes=1)


def test_users_files_shares_and_keys_are_intact(recorded, tmp_path):
    secrets = json.loads((tmp_path / "secrets.json").read_text())
    with recorded as cluster:
        ada, bob = cluster.sign_in("ada", PASSWORD), cluster.sign_in("bob", PASSWORD)
        assert ada.send("GET", "me")["administrator"]
        # eve is disabled, and dan has two-factor authentication.
        code = {"code": secrets["recovery_code"]}
        for name, more, status in (("eve", {}, 401), ("dan", {}, 401), ("dan", code, 201)):
            Client(cluster).send("POST", "sessions", {"username": name, "password": PASSWORD} | more, status=status)

        assert ada.send("GET", "content/ada/notes/Grüße.txt") == b"hello"
        assert ada.send("GET", "content/ada/large.bin") == bytes(range(256)) * 4096
        drive = ada.send("GET", "drives")["drives"][0]
        assert (drive["quota_bytes"], drive["file_bytes"], drive["files"]) == (5_000_000, 1_048_592, 4)

        (share,) = bob.send("GET", "shares/with-me")["shares"]
        plan = f"content/{share['file']['id']}/plan.txt"
        assert bob.send("GET", plan) == b"second"
        bob.send("PUT", plan, b"third")
        bob.send("GET", "content/ada/large.bin", status=404)
        assert bob.send("GET", "content/crew/rules.txt") == b"rules"
        assert fetch(f"{cluster.url(0)}{secrets['link']}?download").body == b"third"
        ada.send("DELETE", "trash?drive=ada", status=None)

        key = {"HOLDFAST_KEY": secrets["key"], "HOLDFAST_SECRET": secrets["secret"], "HOLDFAST_EDGES": cluster.url(0)}
        assert Shell(cluster, tmp_path, "ada", PASSWORD).run("cat", "photos/cat.txt", **key) == "meow" * 5000

        cluster.kill(1, signal.SIGTERM)
        assert cluster.processes[1].wait(timeout=30) == 0


def test_the_certificate_files_are_renamed_and_serve_https(recorded, tmp_path):
    identity = tmp_path / "node-1/identity"
    old_files = {path: path.read_text() for path in (identity / "door.pem", identity / "door.key")}  # legacy name
    with recorded as cluster:
        for path, text in old_files.items():
            assert not path.exists() and path.with_stem("server").read_text() == text
        # The certificate is compared instead of verified, because it will expire.
        connection = http.client.HTTPSConnection(cluster.setting(1, "https"), context=ssl._create_unverified_context())
        connection.request("GET", "/v1/content/ada/notes/Gr%C3%BC%C3%9Fe.txt", headers={
            "Authorization": f"Bearer {cluster.sign_in('ada', PASSWORD).token}"})
        assert ssl.DER_cert_to_PEM_cert(connection.sock.getpeercert(True)) in (identity / "server.pem").read_text()
        assert connection.getresponse().read() == b"hello"


def test_it_gets_an_intermediate_and_then_admits_a_node(recorded, tmp_path):
    with recorded as cluster:
        assert "rotate-intermediate" in cluster.admin("node", "add", fails=True)
        assert "authority/ca.pem" in cluster.admin("key", "rotate-intermediate")
        cluster.invite(2, "--roles", "edge")
        cluster.start(2)
        context = ssl.create_default_context(cafile=tmp_path / "authority/ca.pem")
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        for node in (1, 2):
            connection = http.client.HTTPSConnection(cluster.setting(node, "https"), context=context)
            connection.request("GET", "/v1/me", headers={
                "Authorization": f"Bearer {cluster.sign_in('ada', PASSWORD).token}"})
            assert connection.getresponse().status == 200
