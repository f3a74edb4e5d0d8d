"""Drives by WebDAV: with plain requests, and with the programs that users have.

usage: webdav.py HOLDFAST CLUSTER_DIRECTORY
"""

import filecmp
import hashlib
import json
import os
import random
import re
import shutil

import dav_calls
import dav_locks
import dav_names
import dav_shares
import phones
from dav_client import api, password_of_rclone, passwords, properties, run, send, snapshot, sync, url, work
from files_client import edges, operate, sign_in, wait
from sync_client import CONFLICT, OwnCloudDevice

password = passwords["dora"]
edge = edges[0]


def requests():
    answer, _ = send("OPTIONS", "/dav/dora/", status=200, user=None)
    assert answer.headers["DAV"] == "1, 2"
    answer, _ = send("PROPFIND", "/dav/dora/", status=401, user=None, Depth="0")
    assert answer.headers["WWW-Authenticate"].startswith("Basic ")
    send("PROPFIND", "/dav/dora/", status=401, secret="wrong", Depth="0")
    send("PROPFIND", "/dav/dora/", status=403, Depth="infinity")
    send("PROPFIND", "/dav/carl/", status=404, Depth="0")
    token = sign_in("dora", password).token
    send("PROPFIND", "/dav/dora/", status=207, secret=token, Depth="0")

    # The tag of a folder changes with everything below it, and with nothing else.
    send("MKCOL", "/dav/dora/a", status=201)
    send("MKCOL", "/dav/dora/a/b", status=201)
    send("MKCOL", "/dav/dora/c", status=201)
    before = properties("/dav/dora/", ["d:getetag"], "1")
    send("PUT", "/dav/dora/a/b/d%20e.txt", b"text", 201, X_OC_Mtime="981173106")
    after = properties("/dav/dora/", ["d:getetag"], "1")
    assert {path for path in after if after[path] != before[path]} == {"/dav/dora/", "/dav/dora/a/"}

    file = properties("/remote.php/dav/files/dora/a/b/d%20e.txt", [
        "d:getlastmodified", "d:getcontentlength", "d:getcontenttype", "oc:checksums",
        "oc:permissions", "oc:id"])["/remote.php/dav/files/dora/a/b/d%20e.txt"]
    assert file["getlastmodified"] == "Sat, 03 Feb 2001 04:05:06 GMT", file
    answer, _ = send("GET", "/dav/dora/a/b/d%20e.txt", status=200)
    assert answer.headers["Last-Modified"] == file["getlastmodified"]
    assert file["getcontentlength"] == "4" and file["getcontenttype"] == "text/plain", file
    assert f"SHA1:{hashlib.sha1(b'text').hexdigest()}" in file["checksums"], file
    assert file["permissions"] == "RGDNVW" and file["id"].endswith("ocdora"), file

    # Somebody was faster.
    answer, _ = send("GET", "/dav/dora/a/b/d%20e.txt", status=200)
    tag = answer.headers["ETag"]
    send("PUT", "/dav/dora/a/b/d%20e.txt", b"other", 204, If_Match=tag)
    send("PUT", "/dav/dora/a/b/d%20e.txt", b"late", 412, If_Match=tag)
    send("PUT", "/dav/dora/a/b/d%20e.txt", b"late", 412, If=f"([{tag}])")
    wrong = "SHA1:" + hashlib.sha1(b"x").hexdigest()
    send("PUT", "/dav/dora/a/b/d%20e.txt", b"damaged", 400, OC_Checksum=wrong)
    answer, content = send("GET", "/dav/dora/a/b/d%20e.txt", status=206, Range="bytes=1-2")
    assert content == b"th"

    # Finder sends files without a length.
    send("PUT", "/dav/dora/finder", iter([b"12", b"345"]), 201, X_Expected_Entity_Length="5")
    send("PUT", "/dav/dora/finder", iter([b"12"]), 400, X_Expected_Entity_Length="5")
    assert send("GET", "/dav/dora/finder")[1] == b"12345"

    # What others share is there, and a lock keeps them out.
    dora = api("dora")
    shared = dora.send("GET", "files?path=dora/a")["id"]
    dora.send("POST", f"files/{shared}/grants", {"username": "carl", "role": "editor"}, status=201)
    path = f"/dav/{shared}/b/d%20e.txt"
    lock = ('<d:lockinfo xmlns:d="DAV:"><d:lockscope><d:exclusive/></d:lockscope><d:locktype>'
            "<d:write/></d:locktype></d:lockinfo>")
    answer, _ = send("LOCK", "/dav/dora/a", lock, 200)
    send("PUT", path, b"carl", 423, user="carl")
    send("UNLOCK", "/dav/dora/a", status=204, Lock_Token=answer.headers["Lock-Token"])
    send("PUT", path, b"carl", 204, user="carl")


def succeed(method, path, body=None, at=0):
    """What nobody in particular gets, or None."""
    answer, content = send(method, path, body, user=None, at=at)
    return content if answer.status == 200 else None


def sign_in_by_browser():
    """A program begins, and a user finishes in a browser that uses another edge."""
    _, content = send("POST", "/index.php/login/v2", b"", 200, user=None, User_Agent="A <program>")
    begun = json.loads(content)
    page = begun["login"].removeprefix(url)
    token = "token=" + begun["poll"]["token"]
    assert begun["poll"]["endpoint"] == f"{url}/index.php/login/v2/poll"
    send("POST", "/index.php/login/v2/poll", token, 404, user=None)
    # Edges tell each other, which takes a moment.
    content = wait("another edge knows the page", lambda: succeed("GET", page, at=1))
    assert b"Unknown app" in content and b"program&gt;" not in content
    _, content = send("POST", page, "username=dora&password=wrong", 401, user=None, at=1)
    assert b"The username or the password is wrong" in content
    send("POST", page, f"username=dora&password={password}", 200, user=None, at=1)
    result = json.loads(wait(
        "the program gets its session", lambda: succeed("POST", "/index.php/login/v2/poll", token)))
    assert result["server"] == url and result["loginName"] == "dora"
    send("POST", "/index.php/login/v2/poll", token, 404, user=None)
    send("GET", page, status=404, user=None)
    secret = result["appPassword"]
    send("PROPFIND", "/remote.php/webdav/", status=207, secret=secret, Depth="0")
    send("DELETE", "/ocs/v2.php/core/apppassword", status=200, secret=secret)
    send("PROPFIND", "/remote.php/webdav/", status=401, secret=secret, Depth="0")

    # Phones have a browser of their own, and read the result from the address to which it is sent.
    answer, _ = send("POST", "/index.php/login/flow", f"username=dora&password={password}", 303,
                     user=None)
    found = re.fullmatch(r"nc://login/server:(.*)&user:dora&password:(.*)", answer.headers["Location"])
    assert found[1] == url
    send("PROPFIND", "/remote.php/webdav/", status=207, secret=found[2], Depth="0")


def chunks():
    """Chunks by number and by offset, after an interruption that has left one too many."""
    data = os.urandom(5_000_000)
    for name, second in (("counted", "00001"), ("offsets", "0000000002000000")):
        folder = f"/remote.php/dav/uploads/dora/{name}"
        target = f"{url}/remote.php/dav/files/dora/{name}"
        send("PUT", f"{folder}/0", b"x", 404)
        send("MKCOL", folder, status=201, OC_Total_Length="5000000")
        send("PUT", f"{folder}/{0:016}", data[:2_000_000], 201)
        send("MOVE", f"{folder}/.file", status=400, Destination=target, OC_Total_Length="5000000")
        send("PUT", f"{folder}/{second}", data[2_000_000:], 201)
        unused = "2" if name == "counted" else "4000000"
        send("PUT", f"{folder}/{unused}", b"unused", 201)
        send("DELETE", f"{folder}/{unused}", status=204)
        found = properties(folder, ["d:getcontentlength"], "1")
        assert [int(path.rsplit("/", 1)[1] or -1) for path in found] == [-1, 0, int(second)], found
        send("MOVE", f"{folder}/.file", status=201, Destination=target, OC_Total_Length="5000000",
             X_OC_Mtime="981173106")
        assert send("GET", f"/dav/dora/{name}")[1] == data
        send("PUT", f"{folder}/0", b"x", 404)
    # Any number may come as the size.
    folder = "/remote.php/dav/uploads/dora/endless"
    send("MKCOL", folder, status=201, OC_Total_Length=str(2 ** 64 - 1))
    send("DELETE", folder, status=204)


def newer_rclone():
    """The calls of rclone 1.73: chunks by range, and a date that comes with the checksum."""
    data = os.urandom(11 << 20)
    checksum = f"SHA1:{hashlib.sha1(data).hexdigest()}"
    folder, path = "/remote.php/dav/uploads/dora/ranges", "/remote.php/dav/files/dora/ranges"
    send("MKCOL", f"{folder}/", status=201, User_Agent="rclone/v1.73.3")
    for start, end in ((0, 10 << 20), (10 << 20, len(data))):
        send("PUT", f"{folder}/{start:015}-{end - 1:015}", data[start:end], 201)
    send("MOVE", f"{folder}/.file", status=201, Destination=url + path, OC_Checksum=checksum)
    assert send("GET", path)[1] == data
    for stated in ("SHA1:00", checksum):
        send("PROPPATCH", path, (
            '<propertyupdate xmlns="DAV:" xmlns:oc="http://owncloud.org/ns"><set><prop>'
            f"<lastmodified>981173106</lastmodified><oc:checksums><oc:checksum>{stated}</oc:checksum></oc:checksums>"
            "</prop></set></propertyupdate>"), 207)
        assert ("Feb 2001" in send("HEAD", path)[0].headers["Last-Modified"]) == (stated == checksum)
    send("DELETE", path, status=204)


def litmus():
    """Every check of `litmus`."""
    said = run("litmus", f"{url}/dav/dora/", "dora", password, cwd=work)
    counts = re.findall(r"of (\d+) tests run: (\d+) passed, (\d+) failed", said)
    assert len(counts) == 5 and all(failed == "0" for _, _, failed in counts), said


def cadaver():
    (work / "netrc").write_text(f"machine {edge.split(':')[0]}\nlogin dora\npassword {password}\n")
    (work / ".netrc").write_text((work / "netrc").read_text())
    (work / "note").write_text("by cadaver")
    script = "mkcol cad\ncd cad\nput note\nmove note moved\nls\nget moved back\nrm moved\nquit\n"
    said = run("cadaver", f"{url}/dav/dora/", input=script, cwd=work, env={**os.environ, "HOME": str(work)})
    assert "moved" in said and (work / "back").read_text() == "by cadaver", said


def rclone():
    """Files, dates and hashes go up, come back, and are the same."""
    secret = password_of_rclone("dora")
    folder = work / "up"
    (folder / "deep" / "ä ö").mkdir(parents=True)
    for number in range(20):
        (folder / "deep" / "ä ö" / f"{number} +%&.bin").write_bytes(os.urandom(number * 1_000))
    os.utime(folder / "deep" / "ä ö" / "3 +%&.bin", (10**9, 10**9))
    for vendor, path in (("other", "/dav/dora"), ("nextcloud", "/remote.php/dav/files/dora")):
        settings = [
            "--config", "/dev/null", "--webdav-url", url + path, "--webdav-vendor", vendor,
            "--webdav-user", "dora", "--webdav-pass", secret]
        place = f":webdav:{vendor}"
        run("rclone", *settings, "copy", str(folder), place)
        run("rclone", *settings, "check", *(["--download"] if vendor == "other" else []),
            str(folder), place)
        run("rclone", *settings, "copy", place, str(work / vendor))
        assert not filecmp.dircmp(folder, work / vendor).diff_files
        if vendor == "nextcloud":
            said = run("rclone", *settings, "sync", "--dry-run", "-v", str(folder), place)
            assert "There was nothing to transfer" in said, said
            back = work / vendor / "deep" / "ä ö" / "3 +%&.bin"
            assert back.stat().st_mtime == 10**9
        run("rclone", *settings, "purge", place)


def nextcloudcmd():
    """Two folders that are edited at both ends become equal."""
    chance = random.Random(7)
    one, two = work / "one", work / "two"
    one.mkdir()
    two.mkdir()

    # The client sends it in chunks.
    (one / "large").write_bytes(chance.randbytes(130 << 20))
    for round in range(4):
        for folder in (one, two):
            for number in range(5):
                place = folder / f"folder {chance.randrange(4)}"
                place.mkdir(exist_ok=True)
                (place / f"{folder.name} {round} {number}").write_bytes(
                    chance.randbytes(chance.randrange(5_000)))
            files = sorted(path for path in folder.rglob(f"{folder.name} *") if path.is_file())
            chance.choice(files).unlink()
            moved = chance.choice([path for path in files if path.exists()])
            moved.rename(folder / f"{moved.name} moved")
        for folder in (one, two, one):
            sync(folder)
        assert snapshot(one) == snapshot(two), round
        assert len(snapshot(one)) > 5
    shutil.rmtree(one / "folder 1", ignore_errors=True)
    sync(one)
    sync(two)
    assert snapshot(one) == snapshot(two)


def owncloudcmd():
    """The client for ownCloud keeps two folders of a user equal, and sends only what has changed."""
    name = "olga-" + os.urandom(3).hex()
    secret = sign_in(name, operate("add", name)).token
    one, two = (OwnCloudDevice(work, f"owncloud {number}", name, secret, url) for number in (1, 2))

    def sync(*devices):
        """Runs the clients in turn, and returns what the last one has changed or fetched."""
        for device in devices:
            assert device.sync(), device.said()[-3_000:]
        return sorted(request for request in device.requests() if request[0] != "PROPFIND")

    old = one.folder / "plans" / "ä ö" / "old +%&.txt"
    old.parent.mkdir(parents=True)
    old.write_text("old")
    os.utime(old, (10**9, 10**9))
    (one.folder / "large").write_bytes(os.urandom(25 << 20))
    (two.folder / "letter").write_text("first")
    chunks = [path for method, path in sync(one) if method == "PUT" and path.endswith("0000000")]
    assert len(chunks) > 1, chunks
    sync(two, one)
    assert one.contents() == two.contents() and len(one.contents()) == 5, one.paths()
    assert (two.folder / "plans/ä ö/old +%&.txt").stat().st_mtime == 10**9

    (one.folder / "plans").rename(one.folder / "done")
    (one.folder / "large").unlink()
    assert sync(one) == [("DELETE", "/large"), ("MOVE", "/plans")]
    assert sync(two) == []
    assert one.contents() == two.contents() and len(one.contents()) == 4, two.paths()

    # Both change a file. The second device keeps its text beside that of the first.
    (one.folder / "letter").write_text("by one")
    (two.folder / "letter").write_text("by the second")
    sync(one, two)
    (copy,) = (path for path in two.paths() if CONFLICT in path)
    assert (two.folder / copy).read_text() == "by the second" and (two.folder / "letter").read_text() == "by one"
    sync(two, one)
    assert one.contents() == two.contents(), one.paths()
    sync(one)
    assert one.requests() == [("PROPFIND", "/")]


requests()
sign_in_by_browser()
chunks()
litmus()
cadaver()
rclone()
newer_rclone()
nextcloudcmd()
owncloudcmd()
dav_calls.check()
dav_locks.check()
dav_shares.check()
dav_names.check()
phones.check()
shutil.rmtree(work)
print("drives work by WebDAV")
