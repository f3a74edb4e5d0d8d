"""Large files in chunks, whole folders as archives, and copies that go on by themselves, through the edges of a real
cluster. One of its nodes is killed in between.

usage: transfers.py HOLDFAST CLUSTER_DIRECTORY
"""

import concurrent.futures
import hashlib
import http.client
import io
import os
import tarfile
import time
import urllib.parse
import zipfile

from files_client import Client, edges, operate, sign_in, signal_node, wait

CHUNK = 4 << 20
# The edge whose node is killed.
DOOMED = 4


def split(content):
    return [content[at:at + CHUNK] for at in range(0, len(content), CHUNK)]


def hashes(content):
    return [hashlib.sha256(chunk).hexdigest() for chunk in split(content)]


def announce(client, content, status=201, headers=None, **more):
    plan = {"size": len(content), "chunks": hashes(content), **more}
    return client.send("POST", "uploads", plan, status=status, **(headers or {}))


def put(chunk, content, edge, status=200, target=None):
    """Sends a chunk with nothing but its signed URL, to any edge."""
    address = urllib.parse.urlsplit(target or chunk["url"])
    start = (chunk["number"] - 1) * CHUNK
    # An edge that refuses a request by its head doesn't wait for all of a long body.
    body = b"x" if status in (401, 404) and chunk["size"] == CHUNK else content[start:start + chunk["size"]]
    return Client(edge=edge).send("PUT", f"{address.path}?{address.query}", body, status=status)


def same(client, path, content):
    assert client.send("GET", f"content/{path}") == content, path


password = operate("add", "ada")
operate("add", "eve")
ada = sign_in("ada", password)

# Chunks come in any order, at the same time, to two edges. The file appears with the last one.
content = os.urandom(4 * CHUNK + 5)
upload = announce(ada, content, path="ada/films/one.mp4", parents=True)
assert upload["chunk_count"] == 5 and upload["received"] == 0 and upload["chunk_size"] == CHUNK, upload
assert [chunk["size"] for chunk in upload["chunks"]] == [CHUNK] * 4 + [5]
ada.send("GET", "content/ada/films/one.mp4", status=404)
first, *others = upload["chunks"]
problem = put(first, b"x" * CHUNK, 1, status=400)
assert problem["type"].endswith("/wrong-digest"), problem
assert ada.send("GET", f"uploads/{upload['id']}")["received"] == 0
with concurrent.futures.ThreadPoolExecutor(4) as pool:
    answers = list(pool.map(
        lambda chunk: put(chunk, content, 1 + chunk["number"] % 2), reversed(others)))
assert [answer["file"] for answer in answers] == [None] * 4, answers
# A URL is good for one chunk of one upload.
put(others[0], content, 1, status=401, target=first["url"].replace("/chunks/1", "/chunks/2"))
put(first, content, 1, status=401, target=first["url"][:-4] + "AAAA")
Client().send("GET", f"uploads/{upload['id']}", status=401)
sign_in("eve", operate("reset", "eve")).send("GET", f"uploads/{upload['id']}", status=404)
file = put(first, content, 2)["file"]
assert file["id"] == upload["file_id"] and file["path"] == "ada/films/one.mp4", file
assert file["size"] == len(content) and file["mime_type"] == "video/mp4", file
assert file["content_hash"] == hashlib.sha256(
    b"".join(hashlib.sha256(chunk).digest() for chunk in split(content))).hexdigest()
# A client that missed this answer asks for it again.
assert put(first, content, 3)["file"]["id"] == file["id"]
# The file has its bytes. Others for the same chunk come too late.
assert put(first, b"x" * CHUNK, 3, status=409)["type"].endswith("/upload-ended")
same(ada.at(3), "ada/films/one.mp4", content)
assert ada.send("GET", "uploads")["uploads"] == []

# No number that a client sends is too large for the answer.
for numbers in ({"size": 2 ** 64 - 1}, {"size": 10 ** 18}, {"size": 5, "chunk_size": 2 ** 62},
                {"size": 5, "chunk_size": 2 ** 64 - CHUNK}, {"size": 5, "chunk_size": 0}):
    ada.send("POST", "uploads", {"path": "ada/wrong", **numbers}, status=400)
ada.send("POST", "uploads", {"path": "ada/wrong", "size": 5, "mime_type": "text/plain\r\nX-Evil: yes"}, status=400)

# Conditions hold for the moment of completion.
small = b"three"
late = announce(ada, small, path="ada/late.txt", headers={"If_None_Match": "*"})
beside = announce(ada, b"four", path="ada/late.txt", keep_both=True, headers={"If_None_Match": "*"})
ada.send("PUT", "content/ada/late.txt", b"sooner", status=201)
put(late["chunks"][0], small, 1, status=412)
copy = put(beside["chunks"][0], b"four", 1)["file"]
assert copy["name"] != "late.txt" and copy["name"].endswith(".txt"), copy
same(ada, f"ada/{copy['name']}", b"four")
same(ada, "ada/late.txt", b"sooner")
moved = ada.send("POST", f"uploads/{late['id']}/complete", {"path": "ada/later.txt"})
assert moved["path"] == "ada/later.txt", moved
# Another version of a file that is there.
newer = announce(ada, b"newer", file_id=moved["id"])
assert put(newer["chunks"][0], b"newer", 3)["file"]["id"] == moved["id"]
same(ada, "ada/later.txt", b"newer")
empty = announce(ada, b"", path="ada/empty", chunks=[hashlib.sha256(b"").hexdigest()])
assert put(empty["chunks"][0], b"", 3)["file"]["size"] == 0

# An upload whose folder is gone goes elsewhere.
lost = announce(ada, small, path="ada/gone/lost.txt", parents=True)
ada.send("DELETE", f"files/{lost['parent_id']}")
assert put(lost["chunks"][0], small, 1, status=409)["type"].endswith("/folder-gone")
assert ada.send("POST", f"uploads/{lost['id']}/complete", status=409)["type"].endswith("/folder-gone")
assert ada.send("GET", f"uploads/{lost['id']}")["received"] == 1
found = ada.send("POST", f"uploads/{lost['id']}/complete", {"path": "ada/found.txt"})
assert found["path"] == "ada/found.txt"
same(ada.at(2), "ada/found.txt", small)

# A cancelled upload takes nothing any more.
cancelled = announce(ada, content, path="ada/cancelled")
put(cancelled["chunks"][0], content, 1)
assert ada.send("POST", f"uploads/{cancelled['id']}/complete", status=409)["type"].endswith("/incomplete")
ada.at(1).send("DELETE", f"uploads/{cancelled['id']}", status=204)
ada.send("GET", f"uploads/{cancelled['id']}", status=404)
assert put(cancelled["chunks"][1], content, 2, status=404)["type"].endswith("/no-such-upload")
assert ada.send("GET", "uploads")["uploads"] == []


# A tar archive goes in with everything that a drive can have.
long = "a name that is longer than the hundred bytes which the first format had room for, " * 2 + "ä"
tree = {
    "plan.txt": b"plan a\n", "Grüße/日本語 🎉.txt": "こんにちは".encode(), "empty": b"",
    f"{long}/{long}/{long}.bin": os.urandom(300_000), "films/large.bin": os.urandom(2 * CHUNK + 77),
    "run.sh": b"#!/bin/sh\n"}
tree |= {f"many/{number}": b"%d" % number for number in range(600)}
symbolic = {"link to the plan": "plan.txt", "Grüße/far": f"../{long}/{long}"}
TIME = 981_173_106


def pack(layout):
    body = io.BytesIO()
    with tarfile.open(fileobj=body, mode="w", format=layout) as tar:
        def add(name, content=b"", **more):
            entry = tarfile.TarInfo(f"./{name}")
            entry.size, entry.mtime = len(content), TIME
            for key, value in more.items():
                setattr(entry, key, value)
            tar.addfile(entry, io.BytesIO(content))

        add("no files", type=tarfile.DIRTYPE, mode=0o755)
        for name, content in tree.items():
            add(name, content, mode=0o755 if name == "run.sh" else 0o644)
        for name, target in symbolic.items():
            add(name, type=tarfile.SYMTYPE, linkname=target)
        add("device", type=tarfile.CHRTYPE)
        add("not UTF-8 \udcff")
    return body.getvalue()


for name, layout in (("pax", tarfile.PAX_FORMAT), ("gnu", tarfile.GNU_FORMAT)):
    report = ada.at(1).send("PUT", f"archive/ada/{name}", pack(layout))
    assert report["files"] == len(tree) + len(symbolic) and report["folders"] == 1, report
    paths = sorted(failure["path"] for failure in report["failures"])
    assert report["failed"] == 2 and paths[0] == "./device" and "not UTF-8" in paths[1], report
    assert report["bytes"] == sum(map(len, tree.values())), report
    for path, content in list(tree.items())[:8]:
        same(ada.at(2), f"ada/{name}/{path}", content)
problem = ada.send("PUT", "archive/ada/wrong", b"no archive" * 100, status=400)
assert problem["field"] == "body"
endless = tarfile.TarInfo("endless")
endless.type, endless.size = tarfile.CHRTYPE, 2 ** 64 - 1
problem = ada.send("PUT", "archive/ada/wrong", endless.tobuf(tarfile.GNU_FORMAT), status=400)
assert problem["field"] == "body"
report = ada.send("PUT", "archive/ada/cut", pack(tarfile.PAX_FORMAT)[:20_000])
assert report["files"] and report["failures"][-1]["path"] is None, report

# The files of an archive are among those that were stored last, each of them once.
together = io.BytesIO()
with tarfile.open(fileobj=together, mode="w") as tar:
    for path in ("a", "inner/b", "inner/c"):
        tar.addfile(tarfile.TarInfo(path))
ada.send("PUT", "content/ada/first", b"1", status=201)
ada.send("PUT", "archive/ada/notes", together.getvalue())
ada.send("PUT", "content/ada/notes/last", b"2", status=201)
ada.send("PUT", "content/ada/notes/inner/c", b"3")
recent = [file["path"] for file in ada.at(2).send("GET", "recent?limit=5")["files"]]
assert recent[:2] == ["ada/notes/inner/c", "ada/notes/last"] and recent[4] == "ada/first", recent
assert set(recent[2:4]) == {"ada/notes/a", "ada/notes/inner/b"}, recent

# What an archive has brought comes out by one.
with tarfile.open(fileobj=io.BytesIO(ada.at(3).send("GET", "archive/ada/pax?format=tar"))) as tar:
    entries = {entry.name.removeprefix("pax/"): entry for entry in tar}
    files = {name for name, entry in entries.items() if entry.isfile()}
    assert files == set(tree), files ^ set(tree)
    for name in files:
        assert tar.extractfile(entries[name]).read() == tree[name], name
        assert entries[name].mtime == TIME, (name, entries[name].mtime)
        assert bool(entries[name].mode & 0o100) == (name == "run.sh"), (name, entries[name].mode)
    links = {name: entry.linkname for name, entry in entries.items() if entry.issym()}
    assert links == symbolic, links
    assert entries["pax"].isdir() and entries["no files"].isdir()

# A zip archive has a length. Half of it comes from one edge, and the rest from another.
folder = ada.send("GET", "files?path=ada/pax")["id"]
whole = ada.send("GET", f"archive/{folder}?format=zip")
tag = ada.headers["ETag"]
ada.at(1).send("HEAD", "archive/ada/pax")
for middle in (1, 100_000, len(whole) // 2, len(whole) - 10):
    start = ada.at(1).send("GET", f"archive/{folder}", status=206, Range=f"bytes=0-{middle - 1}", If_Range=tag)
    rest = ada.at(2).send("GET", "archive/ada/pax", status=206, Range=f"bytes={middle}-", If_Range=tag)
    assert start + rest == whole, middle
with zipfile.ZipFile(io.BytesIO(whole)) as archive:
    assert archive.testzip() is None
    entries = {entry.filename.removeprefix("pax/"): entry for entry in archive.infolist()}
    # The folder itself has the name that was taken away.
    assert {name for name in entries if name and name[-1] != "/"} == set(tree) | set(symbolic)
    assert "" in entries and "no files/" in entries
    for name, content in tree.items():
        assert archive.read(entries[name]) == content, name
        assert bool(entries[name].external_attr >> 16 & 0o100) == (name == "run.sh"), name
    for name, target in symbolic.items():
        assert archive.read(entries[name]) == target.encode(), name
ada.send("PUT", "content/ada/pax/plan.txt", b"plan b\n")
assert ada.at(1).send("GET", "archive/ada/pax", Range="bytes=9-", If_Range=tag) != whole


def finish(client, job, seconds=60):
    job = wait("the job ends", lambda: (
        found := client.send("GET", f"jobs/{job['id']}"))["status"] != "running" and found, seconds)
    assert job["status"] == "finished" and job["items"] == job["total_items"], job
    assert job["bytes"] == job["total_bytes"], job
    return client.send("GET", f"files/{job['file_id']}")


def begin(client, method, path, target, status=202):
    return client.send(method, path, target, status=status, Prefer="respond-async")


# A copy goes on after its request was answered.
job = begin(ada, "POST", f"files/{folder}/copy", {"path": "ada/copy"})
assert ada.headers["Location"] == f"/v1/jobs/{job['id']}" and job["kind"] == "copy", job
assert job["id"] in {known["id"] for known in ada.at(1).send("GET", "jobs")["jobs"]}
copy = finish(ada.at(2), job)
original = ada.send("GET", f"files/{folder}")
assert copy["path"] == "ada/copy" and copy["id"] != folder, copy
assert (copy["files"], copy["folders"], copy["size"]) == (
    original["files"], original["folders"], original["size"]), (copy, original)
begin(ada, "POST", f"files/{folder}/copy", {"path": "ada/copy"}, status=409)
begin(ada, "POST", f"files/{folder}/copy", {"path": "ada/pax/films/inside"}, status=409)

# A move to another drive does, too.
boss = sign_in("boss", operate("add", "boss", "--administrator"))
boss.send("POST", "teams", {"name": "crew"}, status=201)
boss.send("PUT", "teams/crew/members/ada", {"role": "editor"}, status=204)
wait("ada sees the drive", lambda: len(ada.send("GET", "drives")["drives"]) == 2)
job = begin(ada, "PATCH", f"files/{copy['id']}", {"path": "crew/moved"})
moved = finish(ada.at(1), job)
assert moved["path"] == "crew/moved" and moved["files"] == copy["files"], moved
ada.send("GET", "files?path=ada/copy", status=404)
same(ada.at(3), "crew/moved/run.sh", tree["run.sh"])

# A move that loses its right on the way takes nothing away.
lent = ada.send("POST", "folders", {"path": "ada/lent"}, status=201)["id"]
things = finish(ada, begin(ada, "POST", f"files/{folder}/copy", {"path": "ada/lent/things"}))["id"]
for name, is_returned in (("one", False), ("two", True)):
    ada.send("POST", f"files/{lent}/grants", {"username": "boss", "role": "manager"}, status=201)
    job = begin(boss, "PATCH", f"files/{things}", {"path": f"boss/{name}"})
    ada.send("DELETE", f"files/{lent}/grants/boss", status=204)
    if is_returned:
        ada.send("POST", f"files/{lent}/grants", {"username": "boss", "role": "manager"}, status=201)
    job = wait("the job ends", lambda: (
        found := boss.send("GET", f"jobs/{job['id']}"))["status"] != "running" and found, 60)
    left = ada.send("GET", f"files/{things}")
    if job["status"] == "finished":
        assert is_returned and job["items"] == job["total_items"], job
    else:
        assert left["status"] == "uploaded" and left["files"] == original["files"], (job, left)

# The same for a right to the new place. What was copied by then doesn't stay there.
ada.send("POST", f"files/{lent}/grants", {"username": "boss", "role": "editor"}, status=201)
boss.send("PUT", "archive/boss/heavy", pack(tarfile.PAX_FORMAT))
heavy = boss.send("GET", "files?path=boss/heavy")
job = begin(boss, "PATCH", f"files/{heavy['id']}", {"path": f"{lent}/heavy"})
assert wait("the move begins", lambda: ada.send("GET", "files?path=ada/lent/heavy", status=None).get("files"))
ada.send("DELETE", f"files/{lent}/grants/boss", status=204)
job = wait("the job ends", lambda: (
    found := boss.send("GET", f"jobs/{job['id']}"))["status"] != "running" and found, 60)
assert job["status"] == "failed" and "Nothing of the copy is left" in job["detail"], job
assert boss.send("GET", f"files/{heavy['id']}")["files"] == heavy["files"], job
ada.send("GET", "files?path=ada/lent/heavy", status=404)
assert "heavy" not in {file["name"] for file in ada.send("GET", "trash?drive=ada")["files"]}

shared = announce(ada, small, path="crew/moved/more")
assert [known["id"] for known in ada.send("GET", "uploads")["uploads"]] == [shared["id"]]
ada.send("DELETE", f"uploads/{shared['id']}", status=204)

# Two users send files to a folder, and two read a large one. Then one of them loses the right.
carol, bob = (sign_in(name, operate("add", name)) for name in ("carol", "bob"))
common = ada.send("POST", "folders", {"path": "ada/common"}, status=201)["id"]
large = os.urandom(16 * CHUNK)
file = ada.send("PUT", f"content/{common}/large", large, status=201)["id"]
content = os.urandom(4 * CHUNK)
begun = {}
for name, client in (("carol", carol), ("bob", bob)):
    ada.send("POST", f"files/{common}/grants", {"username": name, "role": "editor"}, status=201)
    upload = announce(client, content, parent_id=common, name=f"by {name}")
    for chunk in upload["chunks"][:2]:
        put(chunk, content, 1)
    reader = http.client.HTTPConnection(client.edge, timeout=30)
    reader.request("GET", f"/v1/content/{file}", headers={"Authorization": f"Bearer {client.token}"})
    begun[name] = upload, reader.getresponse()
    assert begun[name][1].read(1000) == large[:1000]


def is_listed(client):
    return upload["id"] in {known["id"] for known in client.send("GET", "uploads")["uploads"]}


assert wait("the folder is among what bob has", lambda: is_listed(bob))
ada.send("DELETE", f"files/{common}/grants/bob", status=204)
assert not is_listed(bob), "an upload into a folder that bob may not see is listed"
time.sleep(1.1)
for edge in range(len(edges)):
    put(begun["bob"][0]["chunks"][2], content, edge, status=404)
    bob.at(edge).send("GET", f"uploads/{upload['id']}", status=404)
for chunk in begun["carol"][0]["chunks"][2:]:
    file = put(chunk, content, 2)["file"]
same(ada, f"{common}/by carol", content)
assert file["name"] == "by carol", file
assert begun["carol"][1].read() == large[1000:]
try:
    rest = begun["bob"][1].read()
except http.client.IncompleteRead as cut:
    rest = cut.partial
assert len(rest) < len(large) - 1000, "bob goes on reading what is not shared with him any more"

# A node ends in the middle of everything. Its copy is finished, and an upload goes on: after a new sign-in, at another
# edge, and although its folder has another name now.
doomed = ada.at(DOOMED)
content = os.urandom(3 * CHUNK + 1)
upload = announce(doomed, content, path="ada/travels/film", parents=True)
put(upload["chunks"][2], content, DOOMED)
put(upload["chunks"][0], content, 1)
job = begin(doomed, "POST", f"files/{folder}/copy", {"path": "ada/survivor"})
signal_node(DOOMED)
ada = sign_in("ada", password, edge=1)
assert ada.send("GET", f"jobs/{job['id']}")["status"] == "running"
ada.send("PATCH", f"files/{upload['parent_id']}", {"name": "journeys"})
again = announce(ada, content, parent_id=upload["parent_id"], name="film")
assert again["id"] == upload["id"] and again["received"] == 2, again
assert [chunk["status"] for chunk in again["chunks"]] == [
    "uploaded", "not-uploaded", "uploaded", "not-uploaded"], again
assert [known["id"] for known in ada.send("GET", "uploads")["uploads"]] == [upload["id"]]
put(upload["chunks"][3], content, 2)
file = put(again["chunks"][1], content, 3)["file"]
assert file["path"] == "ada/journeys/film" and file["id"] == upload["file_id"], file
same(ada, "ada/journeys/film", content)
# Nobody has to ask for it.
survivor = wait("another edge finishes the copy", lambda: (
    copy := ada.send("GET", "files?path=ada/survivor", status=None)).get("files") == original["files"]
    and copy, 60)
assert finish(ada, job)["id"] == survivor["id"]
assert survivor["files"] == original["files"] and survivor["size"] == original["size"], survivor
same(ada.at(2), f"ada/survivor/{long}/{long}/{long}.bin", tree[f"{long}/{long}/{long}.bin"])
print("everything arrives, whatever happens on the way")
