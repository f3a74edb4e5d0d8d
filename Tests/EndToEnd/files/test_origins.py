"""Cross-origin requests and WebSockets, with edges that share one host and thus their cookies.

A cookie reaches every port of its host. The web app of another edge may use it, and pages of other
programs must not.
"""

import base64
import contextlib
import hashlib
import json
import os
import socket
import struct

import pytest

from support.cluster import Client, Cluster, wait_for
from support.pages import open_page

pytestmark = pytest.mark.ci

PREFLIGHT = {
    "Access_Control_Request_Method": "DELETE", "Access_Control_Request_Headers": "if-match,x-requested-with"}
TEXT, CLOSE, PING, PONG = 1, 8, 9, 10


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Edges without a proxy, each of which is an origin."""
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=3) as running:
        yield running


def cors(user, origin, method="GET", path="me", **headers):
    """Returns the origin, credentials and headers that the response allows."""
    page = Client(user.cluster)
    if method != "OPTIONS":
        headers["Cookie"] = f"holdfast-session={user.token}"
    page.send(method, path, status=None, Origin=origin, **headers)
    assert "Origin" in page.headers["Vary"]
    return [page.headers[f"Access-Control-Allow-{name}"] for name in ("Origin", "Credentials", "Headers")]


@pytest.fixture
def other_edge(user):
    """The origin of another edge, once the first edge knows its port."""
    origin = user.at(1).url
    wait_for("the edge is known", lambda: cors(user, origin) == [origin, "true", None])
    return origin


@contextlib.contextmanager
def websocket(user, status=101, **headers):
    """Sends the opening handshake (RFC 6455 §4) with the session cookie, and yields the stream."""
    key = base64.b64encode(os.urandom(16)).decode()
    headers |= {
        "Host": user.edge, "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": 13,
        "Sec-WebSocket-Key": key, "Cookie": f"holdfast-session={user.token}"}
    lines = ["GET /v1/notifications HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items()), "", ""]
    with socket.create_connection(user.edge.split(":"), timeout=10) as connection:
        with connection.makefile("rwb", buffering=0) as stream:
            stream.write("\r\n".join(lines).encode())
            assert int(stream.readline().split()[1]) == status
            head = b"".join(iter(stream.readline, b"\r\n"))
            accept = hashlib.sha1(f"{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11".encode()).digest()
            assert (base64.b64encode(accept) in head) == (status == 101)
            yield stream


def send(stream, opcode, payload):
    mask = os.urandom(4)
    masked = bytes(byte ^ mask[index % 4] for index, byte in enumerate(payload))
    stream.write(bytes([0x80 | opcode, 0x80 | len(payload)]) + mask + masked)


def receive(stream):
    first, length = stream.read(2)
    assert length < 126, "expected a short, unmasked frame"
    return first & 15, stream.read(length)


def test_the_web_app_of_another_edge_may_use_the_session(user, other_edge):
    for path in (f"files/{user.name}:1", f"uploads/{user.name}:1", "sessions/current"):
        allowed = cors(user, other_edge, "OPTIONS", path, **PREFLIGHT)
        assert allowed == [other_edge, "true", "if-match, x-requested-with"], path
    assert cors(user, other_edge, path=f"content/{user.name}/missing") == [other_edge, "true", None]


def test_other_origins_may_not_use_the_session(user, other_edge):
    for origin in ("http://127.0.0.1:1", other_edge.replace("http", "https"),
                   other_edge.replace("127.0.0.1", "localhost"), f"{other_edge}0", "null"):
        for path in ("me", f"files/{user.name}:1", f"uploads/{user.name}:1"):
            assert cors(user, origin, path=path) == [None] * 3, (origin, path)
            assert cors(user, origin, "OPTIONS", path, **PREFLIGHT)[:2] == ["*", None], (origin, path)


def test_a_page_of_another_origin_can_use_a_token_but_not_the_cookie(user, browser, tmp_path):
    path = f"content/{user.name}/a.txt"
    user.send("PUT", path, b"secret", status=201)
    with open_page(browser, tmp_path) as page:
        page.context.add_cookies([{"name": "holdfast-session", "value": user.token, "url": user.url}])

        def fetch(**options):
            script = "([url, options]) => fetch(url, options).then(response => response.text(), () => 'blocked')"
            return page.evaluate(script, [f"{user.url}/v1/{path}", options])

        assert fetch(credentials="include") == "blocked"
        assert fetch(cache="force-cache") != "secret"
        assert "not-signed-in" in fetch(cache="no-store")
        # The first preflight succeeds, and the browser remembers it.
        for credentials in ("omit", "include"):
            fetch(method="PUT", body="forged", headers={"X-Requested-With": "page"}, credentials=credentials)
        assert fetch(headers={"Authorization": f"Bearer {user.token}"}) == "secret"


def test_a_page_cannot_replace_the_cookie_and_signs_in_only_from_localhost(user, browser, tmp_path):
    with open_page(browser, tmp_path) as page:
        def sign_in(**options):
            # A blob has no type, and so needs no preflight.
            script = """([url, body, options]) => fetch(url, {method: "POST", body: new Blob([JSON.stringify(body)]), ...options})
                .then(response => response.status, () => "blocked")"""
            return page.evaluate(script, [f"{user.url}/v1/sessions", {"username": user.name, "password": user.password}, options])

        assert sign_in(headers={"X-Requested-With": "page"}) == 201
        assert sign_in(headers={"X-Requested-With": "page"}, credentials="include") == "blocked"
        assert page.context.cookies() == []
        page.goto(page.url.replace("127.0.0.1", "site.localhost"))
        assert sign_in() == "blocked"


def test_only_the_web_app_may_open_a_websocket_with_the_cookie(user, other_edge):
    for origin, status in (("http://127.0.0.1:1", 403), (user.url, 101), (other_edge, 101)):
        with websocket(user, status, Origin=origin):
            pass


def test_a_websocket_reports_changes_answers_pings_and_closes(user):
    with websocket(user.at(2), Origin=user.at(2).url) as stream:
        # An idle edge reads frames only every few seconds. A change wakes it.
        send(stream, PING, b"hello")
        user.send("PUT", f"content/{user.name}/a", b"x", status=201)
        frames = dict([receive(stream), receive(stream)])
        assert frames[PONG] == b"hello" and json.loads(frames[TEXT])["id"] == f"{user.name}:1"

        send(stream, CLOSE, struct.pack(">H", 1000))
        user.send("PUT", f"content/{user.name}/b", b"x", status=201)
        while (opcode := receive(stream)[0]) == TEXT:
            pass
        assert opcode == CLOSE and stream.read() == b""
