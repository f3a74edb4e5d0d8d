"""A cache node 80 ms from its cluster, with real clients. `CacheNodeTests` has the attacks and the rare cases."""

import concurrent.futures
import os
import shutil
import socket
import ssl
import subprocess

import pytest

from cli.shell import Shell
from cli.sync_device import Device
from s3.client import connect, fetch
from support.cluster import Client, unique, wait_for
from support.distant_cache import ClusterWithCache, DistantNetwork
from web.visitor import Visitor, png

FILE_BYTES = 3_000_000
# More than leases and the feed need, and much less than a file.
OVERHEAD_BYTES = 30_000


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with DistantNetwork(0.08) as network, ClusterWithCache(tmp_path_factory.mktemp("cluster"), network) as running:
        yield running


@pytest.fixture
def content():
    return os.urandom(FILE_BYTES)


@pytest.fixture
def file(cluster, user, content):
    cluster.wait_until_assigned(user)  # An earlier test may have cut off or restarted the cache node.
    return user.send("PUT", f"content/{user.name}/office/report.bin?parents=true", content, status=201)


@pytest.fixture
def shell(cluster, user, tmp_path):
    shell = Shell(cluster, tmp_path, user.name, user.password)
    shell.login(cluster.url())
    return shell


def signed_url(user, file):
    return user.send("POST", "download-urls", {"files": [{"id": file["id"]}]})["files"][0]["url"]


def wait_for_hit(url):
    """Requests `url` until it is cached. A change just before a request can drop its lease."""
    wait_for("a hit", lambda: "; hit" in fetch(url).headers["Cache-Status"])


def bytes_fetched(cluster, action):
    """Returns what the cluster sends to the cache node during `action`."""
    before = cluster.network.sent_bytes["down"]
    action()
    return cluster.network.sent_bytes["down"] - before


def test_a_cached_file_is_served_without_the_cluster_until_the_staleness_bound(cluster, user, file, content):
    link = user.send("POST", f"files/{file['id']}/links", {}, status=201)
    urls = [signed_url(user, file), cluster.at_cache(link["url"])]
    assert urls[0].startswith(cluster.cache_url)
    for url in urls:
        wait_for_hit(url)
    with cluster.network.cut():
        for url in urls:
            response = fetch(url)
            assert (response.body, response.headers["Cache-Status"]) == (content, "Holdfast; hit; detail=memory")
            assert int(response.headers["Age"]) < 5
        assert fetch(urls[0], Range="bytes=5-9")[:2] == (206, content[5:10])
        refusal = wait_for("a refusal", lambda: (response := fetch(urls[0])).status != 200 and response)
        assert refusal.status == 503 and refusal.headers["Retry-After"]
    wait_for("the node serves again", lambda: fetch(urls[0]).body == content)


@pytest.mark.short
def test_overwrites_and_revocations_reach_the_cache(cluster, user, file):
    link = user.send("POST", f"files/{file['id']}/links", {}, status=201)
    by_link, by_signature = cluster.at_cache(link["url"]), signed_url(user, file)
    wait_for_hit(by_link)
    user.send("PUT", f"content/{user.name}/office/report.bin", b"second")
    wait_for("the new version", lambda: fetch(by_link).body == b"second", seconds=2)
    wait_for_hit(by_signature)
    cluster.admin("user", "disable", user.name)
    wait_for("both are refused", lambda: (fetch(by_link).status, fetch(by_signature).status) == (404, 403), seconds=2)


def test_concurrent_misses_share_a_fetch_and_a_range_fetches_only_its_slice(cluster, user, file, content):
    url = signed_url(user, file)
    assert bytes_fetched(cluster, lambda: fetch(url, Range="bytes=2000000-2000099")) < FILE_BYTES / 2
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        def download():
            assert all(response.body == content for response in pool.map(fetch, [url] * 8))
        assert bytes_fetched(cluster, download) < FILE_BYTES + OVERHEAD_BYTES


def test_the_disk_tier_survives_a_kill_holds_no_plaintext_and_may_be_deleted(cluster, user, file, content, shell):
    directory, url = cluster.directory / f"node-{cluster.cache}/data", signed_url(user, file)
    shell.run("cache", "warm", f"{user.name}/office")
    cluster.restart_cache()
    responses = []
    assert bytes_fetched(cluster, lambda: responses.append(fetch(url))) < FILE_BYTES / 10
    assert (responses[0].body, responses[0].headers["Cache-Status"]) == (content, "Holdfast; fwd=stale; detail=disk")
    assert not any(content[:32] in path.read_bytes() for path in directory.rglob("*") if path.is_file())
    cluster.restart_cache()
    shutil.rmtree(directory / "cache")
    assert fetch(url).body == content


def test_an_object_decides_how_it_is_cached(cluster):
    s3, bucket, content = connect(cluster), unique("site"), os.urandom(500_000)
    s3.create_bucket(Bucket=bucket)
    urls = {}
    for control in "public, max-age=600", "no-store":
        s3.put_object(Bucket=bucket, Key=control[:2], Body=content, CacheControl=control)
        link = Shell(cluster, cluster.directory, None, None).run("link", f"{bucket}/{control[:2]}", **cluster.env)
        urls[control] = cluster.at_cache(link.strip())
        assert fetch(urls[control]).headers["Cache-Control"] == control
    wait_for_hit(urls["public, max-age=600"])
    for _ in range(2):
        assert bytes_fetched(cluster, lambda: fetch(urls["no-store"])) > len(content)


@pytest.mark.short
def test_get_and_sync_download_through_the_cache_and_fall_back(cluster, user, file, content, shell, tmp_path):
    served = cluster.metric("holdfast_cache_miss_bytes_total")
    shell.run("get", f"{user.name}/office/report.bin", "first/")
    assert cluster.metric("holdfast_cache_miss_bytes_total") - served >= FILE_BYTES
    (tmp_path / "device").mkdir()
    with Device(shell, tmp_path / "device", f"{user.name}/office") as device:
        served = cluster.metric("holdfast_cache_hit_bytes_total")
        assert bytes_fetched(cluster, device.sync) < OVERHEAD_BYTES
        assert cluster.metric("holdfast_cache_hit_bytes_total") - served >= FILE_BYTES
        assert (device / "report.bin").read_bytes() == content
    cluster.kill(cluster.cache)
    try:
        shell.run("get", f"{user.name}/office/report.bin", "second/")
    finally:
        cluster.start(cluster.cache)
    assert [(tmp_path / name / "report.bin").read_bytes() for name in ("first", "second")] == [content, content]


def test_the_web_app_downloads_through_the_cache_without_its_cookie(cluster, user, file, content, browser):
    user.send("PUT", f"content/{user.name}/office/photo.png", png(60, 40), status=201)
    visitor = Visitor(browser, f"{user.url}/ui/")
    with visitor.context:
        visitor.sign_in(user).open("office")
        download = visitor.download(visitor.menu_item("report.bin", "Download"))
        # After a fallback, the browser would download from an edge's URL.
        assert download.url.startswith("blob:") and download.path().read_bytes() == content
        cached = [request for request in visitor.requests if request.url.startswith(cluster.cache_url)]
        assert cached
        assert not any({"cookie", "authorization"} & set(request.all_headers()) for request in cached)
    assert visitor.errors == []


def test_the_cache_node_speaks_http2_under_its_own_certificate(cluster, user, file, content):
    url = signed_url(user, file).replace(cluster.cache_url, f"https://{cluster.setting(cluster.cache, 'https')}")
    result = subprocess.run(["curl", "-sS", "--noproxy", "*", "--cacert", cluster.env["HOLDFAST_CA"],
                             "-w", "%{stderr}%{http_version}", url], capture_output=True, timeout=60)
    assert (result.stdout, result.stderr) == (content, b"2")


def test_only_a_forwarding_node_passes_credentials(cluster, user, file, content):
    there, path = Client(cluster, user.token, url=cluster.cache_url), f"content/{user.name}/office/report.bin"
    assert fetch(f"{cluster.cache_url}/v1/me", "POST", b"", Authorization=f"Bearer {user.token}").status == 403
    cluster.configure("--forwarding", "on")
    cluster.restart_cache()
    try:
        wait_for("the node forwards", lambda: there.send("GET", path, status=None) == content)
        assert bytes_fetched(cluster, lambda: there.send("GET", path)) < OVERHEAD_BYTES
        there.send("PUT", path, content[::-1])
        assert there.send("GET", path) == content[::-1]
        s3, bucket = connect(cluster, endpoint_url=cluster.cache_url), unique("office")
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="a b", Body=content)
        assert s3.get_object(Bucket=bucket, Key="a b")["Body"].read() == content

        # An HTTP/2 upload of unknown length, and a WebSocket, across TLS on both sides.
        address, ca = cluster.setting(cluster.cache, "https"), cluster.env["HOLDFAST_CA"]
        host, port = address.split(":")
        tls = ssl.create_default_context(cafile=ca)
        with tls.wrap_socket(socket.create_connection((host, port), timeout=10), server_hostname=host) as stream:
            stream.sendall(f"GET /v1/notifications HTTP/1.1\r\nHost: {address}\r\n"
                           f"Authorization: Bearer {user.token}\r\n"
                           "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                           "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n".encode())
            assert stream.recv(4096).startswith(b"HTTP/1.1 101")
            subprocess.run(["curl", "-fsS", "--noproxy", "*", "--cacert", ca, "--oauth2-bearer", user.token, "-T-",
                            f"https://{address}/v1/{path}"], input=content, check=True, timeout=60)
            assert b'"change"' in stream.recv(4096)
        assert user.send("GET", path) == content
    finally:
        cluster.configure("--forwarding", "off")
