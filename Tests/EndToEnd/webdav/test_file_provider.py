"""Replays the saves of the desktop client's virtual files on macOS, which have no `If-Match`."""

import http.client

import pytest

from support.webdav import home, top_level

pytestmark = pytest.mark.ci

AGENT = "Mozilla/5.0 (Macintosh) mirall/3.16.7 (Nextcloud, macos-24.5.0)"
MAC = {"User_Agent": AGENT}


def start(user, method, path, headers):
    """Sends the head of a Mac's request, and returns the connection."""
    connection = http.client.HTTPConnection(user.edge, timeout=30)
    connection.request(method, path, headers={"Authorization": f"Bearer {user.token}", "User-Agent": AGENT, **headers})
    return connection


def copies(user):
    return [user.send("GET", home(user) + name) for name in top_level(user) if "(conflict, " in name]


def test_a_save_that_is_overtaken_becomes_a_conflict_copy(user):
    path, ours = home(user) + "plan.txt", b"ours" * 100_000
    user.send("PUT", path, b"first", status=201, **MAC)
    user.send("PUT", path, b"second", status=204, **MAC)
    connection = start(user, "PUT", path, {"Content-Length": str(len(ours)), "Expect": "100-continue"})
    assert connection.sock.recv(1_000).startswith(b"HTTP/1.1 100")
    user.send("PUT", path, b"theirs", status=204)
    connection.send(ours)
    assert connection.getresponse().status == 201
    connection.close()
    assert (user.send("GET", path), copies(user)) == (b"theirs", [ours])


def test_an_aborted_download_does_not_allow_overwriting(user):
    path = home(user) + "film"
    user.send("PUT", path, bytes(32 << 20), status=201)
    connection = start(user, "GET", path, {})
    assert connection.getresponse().read(1) == b"\0"
    connection.close()
    user.send("PUT", path, b"ours", status=201, **MAC)
    assert copies(user) == [b"ours"]
