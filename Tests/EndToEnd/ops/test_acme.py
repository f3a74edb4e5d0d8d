"""Certificates from Pebble, the test CA of Let's Encrypt."""

import contextlib
import http.client
import json
import os
import socket
import ssl
import subprocess
import urllib.request

import pytest

from support.cluster import Cluster, free_base_port, wait_for

HOST, CACHE_HOST = "files.example.org", "cdn.example.net"


class Pebble:
    """Pebble and its DNS server, in which every name has `address`. It validates on `http_port`."""

    def __init__(self, directory, http_port, address="127.0.0.1"):
        self.address = address
        self.directory, self.http_port, self.port = directory, http_port, free_base_port() + 1
        self.server = f"127.0.0.1:{self.port}"
        self.url, self.ca = f"https://{self.server}/dir", directory / "pebble.pem"

    def __enter__(self):
        self.directory.mkdir()
        subprocess.run(
            ["openssl", "req", "-x509", "-subj", "/CN=pebble", "-addext", "subjectAltName=IP:127.0.0.1", "-newkey", "ec",
             "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", "pebble.key", "-out", "pebble.pem"],
            cwd=self.directory, check=True, capture_output=True, timeout=60)
        (self.directory / "config.json").write_text(json.dumps({"pebble": {
            "listenAddress": self.server, "managementListenAddress": f"127.0.0.1:{self.port + 1}",
            "certificate": "pebble.pem", "privateKey": "pebble.key", "httpPort": self.http_port}}))
        dns = f"127.0.0.1:{self.port + 2}"
        with contextlib.ExitStack() as stack, open(self.directory / "log", "ab") as log:
            for command in (
                    ["pebble-challtestsrv", "-dns01", dns, "-management", f"127.0.0.1:{self.port + 3}",
                     "-http01", "", "-https01", "", "-tlsalpn01", "", "-defaultIPv6", "", "-defaultIPv4", self.address],
                    ["pebble", "-strict", "-config", "config.json", "-dnsserver", dns]):
                stack.callback(stack.enter_context(subprocess.Popen(
                    command, cwd=self.directory, stdout=log, stderr=log,
                    env=os.environ | {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "20"})).kill)
            self.root = wait_for("Pebble listens", self.fetch_root, seconds=60)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def fetch_root(self):
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca)))
        with contextlib.suppress(OSError):
            return opener.open(f"https://127.0.0.1:{self.port + 1}/roots/0", timeout=5).read().decode()

    def resolve(self, name, address):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port + 3, timeout=20)) as dns:
            dns.request("POST", "/add-a", json.dumps({"host": name + ".", "addresses": [address]}))
            assert dns.getresponse().status == 200

    @property
    def issued(self):
        return (self.directory / "log").read_text().count("Issued certificate")


def port_of(cluster, node, listener):
    return int(cluster.setting(node, listener).rpartition(":")[2])


def serial(cluster, node, name, root, version=ssl.TLSVersion.TLSv1_3):
    """The serial number of the certificate that a node presents for a name, or None unless `root` has issued it."""
    context = ssl.create_default_context(cadata=root)
    context.maximum_version = version
    context.set_alpn_protocols(["h2"])
    with socket.create_connection(tuple(cluster.setting(node, "https").split(":")), timeout=20) as plain:
        with contextlib.suppress(ssl.SSLCertVerificationError), context.wrap_socket(plain, server_hostname=name) as tls:
            assert tls.selected_alpn_protocol() == "h2"
            return tls.getpeercert()["serialNumber"]


def problems(cluster, node):
    with contextlib.closing(http.client.HTTPConnection(cluster.setting(node, "admin"), timeout=20)) as admin:
        admin.request("GET", "/status/cluster")
        return {problem["check"]: " ".join(problem["details"]) for problem in json.load(admin.getresponse())["problems"]}


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=3) as running:
        yield running


@pytest.mark.long
def test_every_edge_serves_the_certificate(cluster, tmp_path):
    with Pebble(tmp_path / "pebble", port_of(cluster, 2, "edge")) as pebble:
        cluster.configure("acme", host=HOST, directory=pebble.url, contact="ada@example.org")
        assert "network allow+=" in wait_for("the check fails", lambda: problems(cluster, 1).get("acme_failing"), 60)
        cluster.allow(pebble.server, ca=pebble.ca)
        cluster.configure("acme", contact="ben@example.org")
        serials = {wait_for(f"node {node} has it", lambda: serial(cluster, node, HOST, pebble.root), seconds=90)
                   for node in cluster.nodes}
        assert serials == {serial(cluster, 1, HOST, pebble.root, ssl.TLSVersion.TLSv1_2)}
        wait_for("the check recovers", lambda: "acme_failing" not in problems(cluster, 1))

        own = (cluster.directory / "node-1/identity/ca.pem").read_text()
        for node in cluster.nodes:
            assert serial(cluster, node, "127.0.0.1", own) and serial(cluster, node, "localhost", own)
        (tmp_path / "root.pem").write_text(pebble.root)
        landed = subprocess.run(
            ["curl", "-fsSL", "--noproxy", "*", "--cacert", tmp_path / "root.pem", "--connect-to", "::127.0.0.1:",
             "-o", os.devnull, "-w", "%{url_effective}", f"http://{HOST}:{port_of(cluster, 3, 'edge')}/ui/"],
            check=True, capture_output=True, text=True, timeout=60).stdout
        assert landed == f"https://{HOST}:{port_of(cluster, 3, 'https')}/ui/"

        # Not even the first client of a restarted edge sees another certificate.
        def first_serial():
            with contextlib.suppress(ConnectionRefusedError):
                return [serial(cluster, 3, HOST, pebble.root)]

        cluster.kill(3)
        cluster.start(3, wait=False)
        assert set(wait_for("node 3 listens", first_serial, seconds=60)) == serials

        cluster.kill(3)
        cluster.admin("node", "remove", "3", "--lost")
        wait_for("the key is replaced", lambda: serial(cluster, 1, HOST, pebble.root) not in {None, *serials}, 90)
        assert pebble.issued == 2
        for node in cluster.nodes:
            assert "PRIVATE KEY" not in (cluster.directory / f"node-{node}/log").read_text()
            for file in (cluster.directory / f"node-{node}/data/meta").rglob("*.log"):
                with contextlib.suppress(FileNotFoundError):
                    assert b"PRIVATE KEY" not in file.read_bytes()


@pytest.mark.long
def test_a_cache_node_orders_its_own(tmp_path, monkeypatch):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster, \
            Pebble(tmp_path / "pebble", port_of(cluster, 1, "edge") + 1, "127.0.0.2") as pebble:
        pebble.resolve(HOST, "127.0.0.3")  # Nothing listens there.
        cluster.allow(pebble.server, ca=pebble.ca)
        cluster.configure("acme", host=HOST, directory=pebble.url)
        cluster.invite(2, "--roles", "cache", host=pebble.address)
        monkeypatch.setenv("SSL_CERT_FILE", str(pebble.ca))
        monkeypatch.setenv("HOLDFAST_CACHE_ACME_HOST", CACHE_HOST)
        monkeypatch.setenv("HOLDFAST_CACHE_ACME_DIRECTORY", pebble.url)
        cluster.start(2)
        first = wait_for("the cache node has it", lambda: serial(cluster, 2, CACHE_HOST, pebble.root), seconds=90)
        assert (cluster.directory / "node-2/identity/acme.state").stat().st_mode & 0o077 == 0
        reason = wait_for("the check fails", lambda: problems(cluster, 1).get("acme_failing"), seconds=60)
        assert "The CA reports" in reason and f"{HOST}:{pebble.http_port}/.well-known/acme-challenge/" in reason

        cluster.kill(2)
        cluster.start(2)
        assert serial(cluster, 2, CACHE_HOST, pebble.root) == first
        assert pebble.issued == 1


@pytest.mark.long
def test_an_edge_that_starts_without_a_quorum_serves_the_certificate(cluster, tmp_path):
    def first_serial():
        with contextlib.suppress(OSError):
            return [serial(cluster, 1, HOST, pebble.root)]

    with Pebble(tmp_path / "pebble", port_of(cluster, 1, "edge")) as pebble:
        cluster.allow(pebble.server, ca=pebble.ca)
        cluster.configure("acme", host=HOST, directory=pebble.url)
        before = wait_for("node 1 has it", lambda: serial(cluster, 1, HOST, pebble.root), seconds=90)
        cluster.processes[1].terminate()
        cluster.processes[1].wait(timeout=30)
        cluster.kill(2)
        cluster.kill(3)
        cluster.start(1, wait=False)
        assert wait_for("node 1 listens", first_serial, seconds=60) == [before]
        assert (cluster.directory / "node-1/identity/acme.cache").stat().st_mode & 0o077 == 0
