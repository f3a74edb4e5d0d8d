"""WebDAV requests and sync clients of users, for the scripts of this folder."""

import base64
import hashlib
import http.client
import os
import pathlib
import struct
import subprocess
import tempfile
import xml.etree.ElementTree as xml
import zlib

from files_client import edges, operate, sign_in

passwords = {name: operate("add", name) for name in ("dora", "carl")}
tokens = {}
url = f"http://{edges[0]}"
work = pathlib.Path(tempfile.mkdtemp())
TREE = "/remote.php/dav/files/"


def api(name):
    """The user as a client of the files API."""
    return sign_in(name, passwords[name])


def send(method, path, body=None, status=None, user="dora", secret=None, at=0, **headers):
    connection = http.client.HTTPConnection(edges[at], timeout=60)
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    if user:
        word = f"{user}:{secret or passwords[user]}".encode()
        headers["Authorization"] = "Basic " + base64.b64encode(word).decode()
    connection.request(method, path, body, headers)
    answer = connection.getresponse()
    content = answer.read()
    assert status is None or answer.status == status, (method, path, answer.status, content[:500])
    return answer, content


def properties(path, names, depth="0", **more):
    """The values of properties by path."""
    body = ('<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" '
            'xmlns:nc="http://nextcloud.org/ns"><d:prop>'
            + "".join(f"<{name}/>" for name in names) + "</d:prop></d:propfind>")
    _, content = send("PROPFIND", path, body, 207, Depth=depth, **more)
    found = {}
    for response in xml.fromstring(content).iter("{DAV:}response"):
        values = {}
        for state in response.iter("{DAV:}propstat"):
            if " 200 " in state.find("{DAV:}status").text:
                for value in state.find("{DAV:}prop"):
                    values[value.tag.split("}")[1]] = "".join(value.itertext())
        found[response.find("{DAV:}href").text] = values
    return found


def image():
    """A picture as PNG."""
    def piece(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    rows = b"".join(b"\0" + os.urandom(3 * 600) for _ in range(400))
    return (b"\x89PNG\r\n\x1a\n" + piece(b"IHDR", struct.pack(">IIBBBBB", 600, 400, 8, 2, 0, 0, 0))
            + piece(b"IDAT", zlib.compress(rows)) + piece(b"IEND", b""))


def run(*words, fails=False, **more):
    done = subprocess.run(words, capture_output=True, text=True, timeout=300, **more)
    assert (done.returncode != 0) == fails, (words, done.stdout[-3000:], done.stderr[-3000:])
    return done.stdout + done.stderr


def password_of_rclone(user):
    """As rclone's settings have it."""
    return run("rclone", "obscure", passwords[user]).strip()


def sync(folder, user="dora", fails=False):
    """Runs a sync client once. Like its window, it has the token of a session: a password may begin with a dash."""
    if user not in tokens:
        tokens[user] = api(user).token
    return run("nextcloudcmd", "--non-interactive", "-u", user, "-p", tokens[user], "--path", "/",
               str(folder), url, fails=fails, env={**os.environ, "HOME": str(work)})


def snapshot(folder):
    return {
        str(path.relative_to(folder)): path.is_dir() or hashlib.sha1(path.read_bytes()).hexdigest()
        for path in folder.rglob("*") if not path.name.startswith((".sync_", "._sync_", ".owncloud"))}
