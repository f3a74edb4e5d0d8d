"""Locks of WebDAV where `litmus` doesn't look, for `webdav.py`."""

import time

from dav_client import api, properties, send, url


def lock(path, user="dora", status=200):
    document = ('<d:lockinfo xmlns:d="DAV:"><d:lockscope><d:exclusive/></d:lockscope><d:locktype><d:write/></d:locktype>'
                "</d:lockinfo>")
    return send("LOCK", path, document, status, user=user)[0].headers["Lock-Token"]


def places():
    """A lock stays with its place, holds for everybody, and ends with its file."""
    top = "/dav/dora/locked"
    for folder in (top, f"{top}/shared"):
        send("MKCOL", folder, status=201)
    for name in ("doc", "new", "shared/a", "moved", "deleted"):
        send("PUT", f"{top}/{name}", b"1", 201)

    # Some programs save by renaming a new file over the old one.
    token = lock(f"{top}/doc")
    send("MOVE", f"{top}/new", status=423, Destination=f"{url}{top}/doc")
    send("MOVE", f"{top}/new", status=204, Destination=f"{url}{top}/doc", If=f"<{url}{top}/doc> ({token})")
    send("PUT", f"{top}/doc", b"2", 423)
    send("PUT", f"{top}/doc", b"2", 204, If=f"({token})")
    send("UNLOCK", f"{top}/doc", status=204, Lock_Token=token)

    # A lock on a folder holds for users who see only a part of it.
    files = api("dora")
    shared = files.send("GET", "files?path=dora/locked/shared")["id"]
    files.send("POST", f"files/{shared}/grants", {"username": "carl", "role": "editor"}, status=201)
    token = lock(top)
    send("PUT", f"/dav/{shared}/a", b"2", 423, user="carl")
    send("UNLOCK", top, status=204, Lock_Token=token)
    token = lock(f"/dav/{shared}/a", user="carl")
    send("DELETE", top, status=423)
    send("UNLOCK", f"/dav/{shared}/a", status=204, user="carl", Lock_Token=token)

    # Other doors know no locks.
    for name in ("moved", "deleted"):
        lock(f"{top}/{name}")
        id = files.send("GET", f"files?path=dora/locked/{name}")["id"]
        if name == "moved":
            files.send("PATCH", f"files/{id}", {"path": "dora/moved"})
        else:
            files.send("DELETE", f"files/{id}")
    send("DELETE", top, status=204)


def other_users():
    """A lock names no folder to users who can't see it, and the owner can end it."""
    top = "/dav/dora/secret/open"
    files = api("dora")
    shared = files.send("POST", "folders", {"path": "dora/secret/open", "parents": True}, status=201)["id"]
    files.send("POST", f"files/{shared}/grants", {"username": "carl", "role": "editor"}, status=201)
    send("PUT", f"{top}/a", b"1", 201)
    seen = f"/dav/{shared}/a"
    for locked, end in ((f"{top}/a", "/a"), (top, shared.split(":")[1])):
        token = lock(locked)
        (found,) = properties(seen, ["d:lockdiscovery"], user="carl").values()
        assert found["lockdiscovery"].endswith(end) and "secret" not in found["lockdiscovery"], found
        send("UNLOCK", seen, status=403, user="carl", Lock_Token=token)
        send("UNLOCK", locked, status=204, Lock_Token=token)
    send("UNLOCK", f"{top}/a", status=204, Lock_Token=lock(seen, user="carl"))
    lock(f"{top}/A", status=409)
    send("DELETE", "/dav/dora/secret", status=204)


def late_writes():
    """Neither an upload that began before a lock nor an older version replaces a locked file."""
    path = "/dav/dora/contended"
    send("PUT", path, b"old", 201)
    tokens = []

    def slow_body():
        yield b"sl"
        # The edge checks the head meanwhile.
        time.sleep(0.5)
        tokens.append(lock(path))
        send("PUT", path, b"new", 204, If=f"({tokens[0]})")
        yield b"ow"

    send("PUT", path, slow_body(), 423, Content_Length="4")
    number = properties(path, ["oc:fileid"])[path]["fileid"]
    *_, version = properties(f"/remote.php/dav/versions/dora/versions/{number}", ["d:getetag"], "1")
    send("MOVE", version, status=423, Destination=f"{url}/remote.php/dav/versions/dora/restore/target")
    assert send("GET", path)[1] == b"new"
    send("DELETE", path, status=204, If=f"({tokens[0]})")


def check():
    places()
    other_users()
    late_writes()
