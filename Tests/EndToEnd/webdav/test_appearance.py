"""Adds an account from the address in the browser's bar, as the iOS app does, and decodes its avatar."""

import base64
import struct
import urllib.parse
import zlib

from support.cluster import Client


def test_an_app_signs_in_from_a_page_of_the_web_app_and_gets_a_valid_avatar(user):
    app, page = Client(user.cluster, url=user.url), "/ui/%23/files"
    app.send("GET", f"{page}/status.php", status=301)
    assert app.headers["Location"] == f"{user.url}/status.php"
    flow = app.send("POST", f"{page}/index.php/login/v2", status=200)
    form = urllib.parse.urlencode({"username": user.name, "password": user.password})
    app.send("POST", flow["login"].removeprefix(user.url), form, status=200)
    account = app.send("POST", f"/index.php/login/v2/poll?token={flow['poll']['token']}", status=200)
    assert account["server"] == user.url

    basic = "Basic " + base64.b64encode(f"{user.name}:{account['appPassword']}".encode()).decode()
    image = app.send("GET", f"/index.php/avatar/{user.name}/64", status=200, Authorization=basic)
    assert image.startswith(b"\x89PNG\r\n\x1a\n")
    chunks, rest = {}, image[8:]
    while rest:
        end = 8 + int.from_bytes(rest[:4], "big")
        assert rest[end:].startswith(struct.pack(">I", zlib.crc32(rest[4:end])))
        chunks[rest[4:8]], rest = rest[8:end], rest[end + 4 :]
    assert struct.unpack(">IIBB3x", chunks[b"IHDR"]) == (64, 64, 8, 3)
    pixels = zlib.decompress(chunks[b"IDAT"])
    assert len(pixels) == 64 * 65 and chunks[b"PLTE"][3 * max(pixels) :] == b"\xff\xff\xff"
