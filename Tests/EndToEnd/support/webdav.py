"""WebDAV requests, shares and external programs, for tests with real clients."""

import os
import re
import struct
import subprocess
import urllib.parse
import xml.etree.ElementTree as xml
import zlib

from support.cluster import wait_for


def run(*command, **options):
    """Runs a program that must succeed, and returns its output and errors."""
    result = subprocess.run(command, capture_output=True, text=True, timeout=300, **options)
    assert result.returncode == 0, (command, result.stdout[-3_000:], result.stderr[-3_000:])
    return result.stdout + result.stderr


def home(user):
    """The path of a user's files for Nextcloud clients."""
    return f"/remote.php/dav/files/{user.name}/"


def propfind(user, path, name, depth="0"):
    """Maps the decoded path of each listed item to the element of one property, such as `d:getetag`."""
    body = ('<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" xmlns:nc="http://nextcloud.org/ns">'
            f"<d:prop><{name}/></d:prop></d:propfind>")
    return {urllib.parse.unquote(response.findtext("{DAV:}href")): response.find("{DAV:}propstat/{DAV:}prop/*")
            for response in xml.fromstring(user.send("PROPFIND", path, body, status=207, Depth=depth))}


def lock(user, path):
    """Takes an exclusive lock on an item, given by the name of its drive and its path."""
    body = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>'
    user.send("LOCK", f"/dav/{path}", body)


def top_level(user):
    """The names that sync clients see in a user's root folder, including shares."""
    return [path.removeprefix(home(user)).rstrip("/") for path in propfind(user, home(user), "d:getetag", "1")]


def share(owner, path, recipient, role="editor"):
    """Shares an item of the owner's drive, accepts it, and returns its ID."""
    item = owner.send("GET", f"files?path={owner.name}/{path}")["id"]
    owner.send("POST", f"files/{item}/grants", {"username": recipient.name, "role": role}, status=201)
    wait_for("the share has arrived",
             lambda: any(share["file"]["id"] == item for share in recipient.send("GET", "shares/with-me")["shares"]))
    recipient.send("PATCH", f"shares/with-me/{item}", {"state": "accepted"}, status=204)
    return item


def is_error_shown(device, method, path, status, **headers):
    """Whether the last run of a sync client has logged the message with which the server refuses a request."""
    body = device.user.send(method, home(device.user) + path, status=status, User_Agent="mirall/3.7.3", **headers)
    # The client's log escapes quotation marks.
    words = re.findall(r"\w+", xml.fromstring(body).findtext("{*}message"))
    return re.search(r"\W+".join(words), device.output()) is not None


def png(width=600, height=400):
    """A PNG image of random pixels."""
    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    rows = b"".join(b"\0" + os.urandom(3 * width) for _ in range(height))
    return (b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0))
            + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b""))
