"""Client commands behind tinyproxy."""

import contextlib
import re
import select
import socket
import socketserver
import subprocess
import threading
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from s3.client import connect
from support.cluster import Cluster, wait_for

# The address from which the proxy connects.
PROXY_SOURCE = "127.0.0.77"


@pytest.fixture(scope="module")
def proxy(tmp_path_factory):
    """The URL of a proxy, with a percent-encoded password."""
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    config = tmp_path_factory.mktemp("tinyproxy") / "config"
    config.write_text(f"Listen 127.0.0.1\nPort {port}\nBind {PROXY_SOURCE}\nTimeout 600\nBasicAuth ada open-sesame\n")

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen(["tinyproxy", "-d", "-c", config], stdout=subprocess.DEVNULL) as process:
        try:
            wait_for("tinyproxy listens", listens)
            yield f"http://ada:open%2Dsesame@127.0.0.1:{port}"
        finally:
            process.kill()


@contextlib.contextmanager
def observed(url):
    """Relays connections to a server. Yields the relay's URL, and the set of its clients' addresses."""
    target, sources = urlsplit(url), set()

    def relay(client, address, _):
        sources.add(address[0])
        with socket.create_connection((target.hostname, target.port)) as server, contextlib.suppress(OSError):
            other = {client: server, server: client}
            while data := (ready := select.select(other, [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), relay) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, args=[0.05], daemon=True).start()
        yield f"{target.scheme}://127.0.0.1:{listener.server_address[1]}", sources
        listener.shutdown()


@pytest.mark.parametrize("scheme", ["https", pytest.param("http", marks=pytest.mark.long)])
def test_every_connection_goes_through_the_proxy(cluster, owner, laptop, proxy, scheme):
    laptop.env |= {f"{scheme}_proxy": proxy, "no_proxy": "example.com"}
    with observed(cluster.url(scheme=scheme)) as (url, sources):
        laptop.login(url, "--ca", cluster.env["HOLDFAST_CA"])
        laptop.start()
        for text in ("first", "second", "third" * 500_000):
            laptop.put(f"{laptop.remote}/plan", text)
            laptop.wait_for_files({"plan": text})
        assert sources == {PROXY_SOURCE}
        laptop.run("ls", no_proxy="example.com, 127.0.0.0/8")
        assert sources == {PROXY_SOURCE, "127.0.0.1"}


def test_backups_reach_their_bucket_through_the_proxy(cluster, tmp_path, proxy, monkeypatch):
    connect(cluster).create_bucket(Bucket="behind-proxy")
    with observed(cluster.url(scheme="http")) as (url, sources):
        variables = {"AWS_ENDPOINT_URL": url, "AWS_ACCESS_KEY_ID": cluster.env["AWS_ACCESS_KEY_ID"], "http_proxy": proxy,
                     "AWS_SECRET_ACCESS_KEY": cluster.env["AWS_SECRET_ACCESS_KEY"], "no_proxy": "example.com"}
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        with Cluster(tmp_path / "source", nodes=1) as source:
            source.admin("backup", "init", "--to", "s3://behind-proxy", "--interval", "4s", input="")
            log = source.directory / "node-1/log"
            wait_for("a scheduled backup", lambda: "backup created" in log.read_text(), seconds=90)
    assert sources == {PROXY_SOURCE}


def test_errors_name_the_proxy_but_not_its_password(owner, proxy):
    wrong = owner.attempt("ls", http_proxy=proxy.replace("open", "shut"), no_proxy="example.com").stderr
    assert f"proxy {proxy.split('@')[1]}" in wrong and "1 attempt:" in wrong and "password" in wrong
    invalid = owner.attempt("ls", http_proxy=proxy.replace("http", "socks5"), NO_PROXY="example.com").stderr
    assert "invalid http_proxy" in invalid
    assert "sesame" not in wrong + invalid


def test_this_machine_is_reached_directly_by_default(owner):
    owner.run("ls", all_proxy="socks5://127.0.0.1:9")


def test_the_service_gets_the_proxy_from_a_private_file(laptop, proxy):
    laptop.write("systemctl", "#!/bin/sh\n").chmod(0o755)
    laptop.run("sync", "install", "folder", laptop.remote, PATH=str(laptop.home), http_proxy=proxy, NO_PROXY="a, b")
    [unit] = (laptop.home / ".config/systemd/user").iterdir()
    assert "sesame" not in unit.read_text()
    file = Path(re.search("^EnvironmentFile=(.*)", unit.read_text(), re.M)[1])
    assert file.read_text() == f'NO_PROXY="a, b"\nhttp_proxy="{proxy}"\n'
    assert file.stat().st_mode & 0o077 == 0
    laptop.run("sync", "remove", "folder", PATH=str(laptop.home))
    assert not file.exists()
