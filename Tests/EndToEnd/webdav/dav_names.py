"""Names that differ only in capital letters or in the form of an accent. To most programs they are two files, and to a drive
one: nothing may be deleted because of that."""

import concurrent.futures
import hashlib
import os
import re
import subprocess
import time

from dav_client import password_of_rclone, properties, run, send, snapshot, sync, url, work
from files_client import cluster, program

TREE = "/remote.php/dav/files/dora"


def requests():
    send("MKCOL", "/dav/dora/Letters", status=201)
    send("PUT", "/dav/dora/Letters/Report.txt", b"only copy", 201)
    other = "/dav/dora/Letters/report.txt"
    for method in ("GET", "HEAD", "PROPFIND", "DELETE"):
        send(method, other, status=404, Depth="0")
    send("PROPFIND", "/dav/dora/letters", status=404, Depth="1")
    send("MOVE", other, status=404, Destination=f"{url}/dav/dora/x")
    send("MKCOL", "/dav/dora/letters", status=409)
    send("MKCOL", f"{TREE}/letters", status=423, User_Agent="Mozilla/5.0 (Linux) mirall/3.7.3")
    # To users with Windows or a Mac they are one name.
    finder = "WebDAVFS/3.0.0 (03008000) Darwin/23.0.0"
    assert send("GET", other, status=200, User_Agent=finder)[1] == b"only copy"
    send("DELETE", other, status=204, User_Agent=finder)
    send("DELETE", "/dav/dora/Letters", status=204)


def twins_at_once():
    """Of two folders that a client makes at the same moment, the second is refused as a twin. After a 405 it would merge them."""
    def make(name):
        return send("MKCOL", f"{TREE}/twins/{name}", User_Agent="Mozilla/5.0 (Linux) mirall/3.7.3")[0].status

    send("MKCOL", f"{TREE}/twins", status=201)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for number in range(20):
            assert sorted(pool.map(make, (f"%C3%B6{number}", f"o%CC%88{number}"))) == [201, 423]
    send("DELETE", f"{TREE}/twins", status=204)


def rclone():
    settings = ["--webdav-url", f"{url}/dav/dora", "--webdav-vendor", "other", "--webdav-user", "dora",
                "--webdav-pass", password_of_rclone("dora")]
    send("PUT", "/dav/dora/Report.txt", b"only copy", 201)
    run("rclone", *settings, "moveto", ":webdav:Report.txt", ":webdav:report.txt")
    assert send("GET", "/dav/dora/report.txt", status=200)[1] == b"only copy"
    send("DELETE", "/dav/dora/report.txt", status=204)


def rclone_by_s3():
    said = subprocess.run([program, "key", "create", "dora", "--dir", cluster], check=True, text=True,
                          capture_output=True).stdout
    access, secret = (re.search(f"HOLDFAST_{word}='([^']+)", said)[1] for word in ("KEY", "SECRET"))
    settings = ["--s3-provider", "Other", "--s3-endpoint", url, "--s3-force-path-style",
                "--s3-access-key-id", access, "--s3-secret-access-key", secret]
    plain = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    send("PUT", "/dav/dora/Report.txt", b"only copy", 201)
    time.sleep(1.1)  # Edges know new keys after a second.
    run("rclone", *settings, "moveto", ":s3:dora/Report.txt", ":s3:dora/report.txt", env=plain)
    assert send("GET", "/dav/dora/report.txt", status=200)[1] == b"only copy"
    send("DELETE", "/dav/dora/report.txt", status=204)


def folders():
    """Somebody replaces a folder by a copy whose name differs only in a capital letter."""
    one, two = work / "letters one", work / "letters two"
    for place in (one, two):
        place.mkdir()
    # If all files seem to be gone, the client asks the user.
    (one / "letter").write_text("stays")
    (one / "Photos").mkdir()
    for number in range(3):
        (one / "Photos" / f"{number}.jpg").write_text(f"only copy {number}")
    sync(one)
    sync(two)
    copy = one / "copy"
    copy.mkdir()
    for path in (one / "Photos").iterdir():
        (copy / path.name).write_bytes(path.read_bytes())
        path.unlink()
    (one / "Photos").rmdir()
    copy.rename(one / "photos")
    wanted = snapshot(one)
    for place in (one, one, two):
        sync(place)
    assert snapshot(one) == wanted, snapshot(one)
    assert snapshot(two) == wanted, snapshot(two)


def chunks():
    """A file in chunks is compared with what the client says of it, and replaces nothing that it must not."""
    folder = "/remote.php/dav/uploads/dora/letters"
    whole = b"a" * 6_000_000 + b"b" * 1_000_000
    send("PUT", f"{TREE}/taken", b"first", 201)
    send("MKCOL", folder, status=201)
    for number, part in enumerate((whole[:6_000_000], whole[6_000_000:]), 1):
        send("PUT", f"{folder}/{number}", part, 201)

    def finish(status, name="chunked", **more):
        send("MOVE", f"{folder}/.file", status=status, Destination=f"{url}{TREE}/{name}", **more)

    finish(400, OC_Checksum="SHA1:" + hashlib.sha1(b"other").hexdigest())
    finish(412, "taken", Overwrite="F")
    sum_ = "SHA1:" + hashlib.sha1(whole).hexdigest()
    finish(201, OC_Checksum=sum_)
    assert sum_ in properties(f"{TREE}/chunked", ["oc:checksums"])[f"{TREE}/chunked"]["checksums"]
    # Clients before 2017 sent each chunk to a name of its own, which would become a file.
    send("PUT", f"{TREE}/old-chunking-77-2-0", b"x", 501, OC_Chunked="1")
    for name in ("taken", "chunked"):
        send("DELETE", f"{TREE}/{name}", status=204)


def dates():
    """Desktop clients refuse files from before 1970, and report an error in each run."""
    send("PUT", f"{TREE}/old", b"old", 201, X_OC_Mtime="-86400")
    sync(work / "letters one")
    assert (work / "letters one" / "old").read_text() == "old"
    send("DELETE", f"{TREE}/old", status=204)
    sync(work / "letters one")


def check():
    requests()
    twins_at_once()
    rclone()
    rclone_by_s3()
    folders()
    chunks()
    dates()
    send("COPY", "/dav/dora/", status=403, Destination=f"{url}/dav/dora/photos/inside")
    for name in ("photos", "letter"):
        send("DELETE", f"/dav/dora/{name}", status=204)
