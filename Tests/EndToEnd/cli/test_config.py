"""`holdfast config`, and outbound calls with the real resolver and TLS."""

import contextlib
import http.server
import json
import ssl
import subprocess
import threading

import pytest

from support.cluster import PROGRAM, Cluster


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=1) as running:
        yield running


def finding(server, url):
    command = [PROGRAM, "config", "test", "network", url, "--dir", server.directory]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert result.returncode == (0 if result.stdout.startswith("ok: ") else 1), result
    return result.stdout


def test_no_spelling_of_loopback_reaches_the_admin_port(server):
    port = server.setting(1, "admin").rpartition(":")[2]
    for host in "localhost", "127.1", "2130706433", "0x7f000001", "0177.0.0.1", "0", "[::ffff:7f00:1]":
        assert f"network allow+={host}:{port}" in finding(server, f"http://{host}:{port}/healthz")


@pytest.mark.long
def test_a_private_server_needs_an_exception_and_its_authority(server, tmp_path):
    certificate, key = tmp_path / "ca.pem", tmp_path / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=test", "-addext", "subjectAltName=DNS:localhost", "-out", certificate, "-keyout", key],
                   check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler) as other, contextlib.ExitStack() as stack:
        other.socket = context.wrap_socket(other.socket, server_side=True)
        threading.Thread(target=other.serve_forever, args=(0.05,)).start()
        stack.callback(other.shutdown)
        port = other.server_port
        server.allow(f"127.0.0.1:{port}")
        assert "network ca+=@FILE" in finding(server, f"https://localhost:{port}")
        assert "not keys" in server.admin("config", "set", "network", f"ca=@{key}", fails=True)
        server.allow("a.example:1", "a.example:1", ca=certificate)
        assert "status 501" in finding(server, f"https://localhost:{port}")
        assert "TLS with 127.0.0.1" in finding(server, f"https://127.0.0.1:{port}")
        assert f"127.0.0.1:{port}, a.example:1\n" in server.admin("config", "list", "network")
        server.admin("config", "unset", "network", "allow")
        assert "private address" in finding(server, f"https://localhost:{port}")


def test_a_secret_is_never_an_argument_and_never_shown(server):
    assert "other users can see" in server.admin("config", "set", "mail", "password=hunter2", fails=True)
    server.configure("mail", host="a.invalid", password="hunter2", **{"from": "a@b.example"})
    listed = server.admin("config", "list", "mail", "--json")
    assert {"section": "mail", "name": "password", "value": "", "isSet": True} in map(json.loads, listed.splitlines())
    assert "hunter2" not in listed + server.admin("config", "list") + (server.directory / "node-1/log").read_text()
    assert not any(b"hunter2" in file.read_bytes() for file in (server.directory / "node-1/data/meta").rglob("*.log"))
