"""The configurations in `ops/proxy`, each in front of three nodes."""

import contextlib
import json
import os
import subprocess

import pytest

from s3.client import connect, fetch, read
from support.cluster import PROGRAM, Cluster, unique, wait_for
from support.proxy import Proxy

CLIENT = "127.0.0.2"
FORGED = {"Forwarded": "for=192.0.2.1;host=evil", "X-Forwarded-For": "192.0.2.2", "X-Forwarded-Host": "evil",
          "X-Forwarded-Proto": "gopher", "X-Forwarded-Port": "none"}


@pytest.fixture(scope="module", params=[
    "haproxy", pytest.param("nginx", marks=pytest.mark.long), pytest.param("caddy", marks=pytest.mark.long)])
def deployment(request, tmp_path_factory):
    """A proxy, its cluster, and a user."""
    directory = tmp_path_factory.mktemp("proxy")
    proxy = Proxy(directory, request.param)
    with Cluster(directory / "cluster", 3, proxy.node_options) as cluster, proxy.serving(cluster):
        yield proxy, cluster, cluster.add_user()


def send(proxy, user, method, path, body=None, headers=None, status=200):
    """Sends a request from `CLIENT`, checks its status, and returns the response's headers and body."""
    with contextlib.closing(proxy.connect(CLIENT)) as connection:
        connection.request(method, path, body, {"Authorization": f"Bearer {user.token}"} | (headers or {}))
        response = connection.getresponse()
        content = response.read()
    assert response.status == status, (method, path, content[:400])
    return response.headers, content


def audited_address(proxy, user):
    """Uploads a file with forged headers, and returns the address in the audit log."""
    send(proxy, user, "PUT", f"/v1/content/{user.name}/{unique('file')}", b"x", FORGED, 201)
    return user.send("GET", f"audit?drive={user.name}")["entries"][0]["address"]


def test_nodes_see_the_clients_address_whatever_it_says(deployment):
    proxy, _, user = deployment
    assert audited_address(proxy, user) == CLIENT


def test_links_cookies_and_destinations_use_the_public_url(deployment):
    proxy, _, user = deployment
    account = json.dumps({"username": user.name, "password": user.password})
    headers, _ = send(proxy, user, "POST", "/v1/sessions", account, status=201)
    assert headers["Set-Cookie"].endswith("; Secure")
    file = user.send("PUT", f"content/{user.name}/a", b"text", status=201)
    send(proxy, user, "MOVE", f"/dav/{user.name}/a", None, {"Destination": f"{proxy.url}/dav/{user.name}/b"}, 201)
    _, link = send(proxy, user, "POST", f"/v1/files/{file['id']}/links", "{}", status=201)
    assert json.loads(link)["url"].startswith(f"{proxy.url}/s/")


def test_signed_paths_headers_and_bodies_arrive_unmodified(deployment):
    proxy, cluster, _ = deployment
    s3, bucket = connect(cluster, endpoint_url=proxy.url, verify=proxy.ca), unique("bucket")
    s3.create_bucket(Bucket=bucket)
    for key, size in (("a//b/../c/./d", 1), ("%2F +ü?#;", 0), ("large", 3 << 20)):
        body = os.urandom(size)
        s3.put_object(Bucket=bucket, Key=key, Body=body, Metadata={"a_b.c": "d"})
        assert read(s3, bucket, key) == body
        response = fetch(s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": key}), ca_file=proxy.ca)
        assert response.body == body and response.headers["x-amz-meta-a_b.c"] == "d"


def test_a_huge_upload_reaches_a_node_before_it_is_complete(deployment):
    proxy, _, user = deployment
    headers = {"Content-Length": str(50 << 30), "Expect": "100-continue"}
    send(proxy, user, "PUT", "/v1/content/nobody/a", bytes(1 << 14), headers, 404)


def test_websockets_and_long_polls_report_changes(deployment):
    proxy, _, user = deployment
    state = user.send("GET", "notifications?wait=0")["state"]
    session = {"Cookie": f"__Host-holdfast-session={user.token}", "Origin": proxy.url}
    with contextlib.closing(proxy.connect()) as poll, contextlib.closing(proxy.connect()) as socket:
        poll.request("GET", f"/v1/notifications?since={state}&wait=60", headers=session)
        socket.request("GET", "/v1/notifications", headers=session | {
            "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="})
        upgrade = socket.getresponse()
        assert upgrade.status == 101
        user.send("PUT", f"content/{user.name}/{unique('file')}", b"x", status=201)
        assert json.load(poll.getresponse())["state"] != state
        _, length = upgrade.fp.read(2)
        assert json.loads(upgrade.fp.read(length))["id"] == f"{user.name}:1"


class OldProxy(Proxy):
    """HAProxy with TLS 1.2 on both sides, and the PROXY protocol instead of headers."""

    def configuration(self, *arguments):
        lines = super().configuration(*arguments).splitlines(keepends=True)
        text = "".join(line for line in lines if "-header" not in line)
        return text.replace("ssl-min-ver", "ssl-max-ver").replace(
            "default-server", "default-server send-proxy-v2 ssl-max-ver TLSv1.2")


def test_the_proxy_protocol_and_tls_1_2_work_with_nodes_and_the_command_line(deployment, tmp_path):
    _, cluster, user = deployment
    with OldProxy(tmp_path).serving(cluster) as proxy:
        assert audited_address(proxy, user) == CLIENT
        subprocess.run([PROGRAM, "ls"], env=cluster.env | {"HOLDFAST_EDGES": proxy.url}, check=True, timeout=60)


def test_requests_go_to_all_nodes_in_turn_and_skip_a_dead_one(deployment):
    proxy, cluster, user = deployment
    # Caddy 2.6 closes a request's body when a connection fails, and so can't retry it.
    body = None if proxy.program == "caddy" else b"body"

    def nodes():
        """The nodes that answer six requests, which need no leader."""
        return {send(proxy, user, "POST", "/index.php/login/v2", body)[0]["x-amz-id-2"] for _ in range(6)}

    wait_for("all nodes get requests", lambda: len(nodes()) == 3)
    cluster.kill(3)
    try:
        assert len(nodes()) == 2
    finally:
        cluster.start(3)
