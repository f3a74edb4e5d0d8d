"""Users, their sessions and their drives, through the files API of a real cluster.

usage: drives.py HOLDFAST CLUSTER_DIRECTORY
"""

import base64
import hashlib
import json
import os
import subprocess
import tempfile
import time

from files_client import Client, cluster, edges, operate, program, sign_in, wait

# Users.
password = operate("add", "ada")
assert len(password) >= 16
assert "has the name ada already" in operate("add", "ada", fails=True)
assert "3 to 40" in operate("add", "Ada!", fails=True)
operate("add", "root-of-all", "--administrator", "--password-file", "/dev/stdin", fails=True)
boss_password = operate("add", "boss", "--administrator")
subprocess.run([program, "key", "create", "carl", "--dir", cluster], check=True, capture_output=True)
assert "has the name carl already" in operate("add", "carl", fails=True)
operate("add", "carl", "--adopt")

Client().send("GET", "me", status=401)
Client("hf_0000_nonsense").send("GET", "me", status=401)
for name, wrong in (("ada", "wrong"), ("nobody-there", password), ("ADA", password)):
    problem = Client().send("POST", "sessions", {"username": name, "password": wrong}, status=401)
    assert problem["detail"] == "The username or the password is wrong"
assert Client().send("POST", "sessions", {"username": 7}, status=400)["field"] == "username"
assert Client().send("POST", "sessions", {"username": "ada"}, status=400)["field"] == "password"

ada = sign_in("ada", password, label="laptop")
assert ada.send("GET", "me")["username"] == "ada"
assert ada.at(2).send("GET", "me")["drive"]["name"] == "ada"
basic = base64.b64encode(f"ada:{ada.token}".encode()).decode()
assert Client().send("GET", "me", Authorization=f"Basic {basic}")["username"] == "ada"

# A cookie is enough to read. To write, a page must prove that it is no other site's.
cookie = f"holdfast-session={ada.token}"
Client().send("GET", "me", Cookie=cookie)
Client().send("PUT", "content/ada/x", b"x", status=403, Cookie=cookie)
Client().send("PUT", "content/ada/x", b"x", status=201, Cookie=cookie, X_Requested_With="page")

# The page of an edge goes on at another one of its host with the same cookie. That reaches every port of the host, so
# pages of other programs must not read what it opens, nor send what a page of ours may.
def grant(origin, method="GET", path="me", **headers):
    """What an edge lets a page of another origin do with the session."""
    page = Client()
    page.send(method, path, status=None, Cookie=cookie, Origin=origin, **headers)
    assert "Origin" in page.headers["Vary"]
    return {name: page.headers[f"Access-Control-Allow-{name}"] for name in ("Origin", "Credentials", "Headers")}


question = {"Access_Control_Request_Method": "DELETE", "Access_Control_Request_Headers": "if-match,x-requested-with"}
refused = {"Origin": None, "Credentials": None, "Headers": None}
port = edges[1].split(":")[1]
page = f"http://{edges[1]}"
allowed = {"Origin": page, "Credentials": "true", "Headers": None}
wait("an edge has announced its port", lambda: grant(page) == allowed, seconds=15)
for path in ("files/ada:1", "uploads/ada:1", "sessions/current"):
    assert grant(page, "OPTIONS", path, **question) == {**allowed, "Headers": "if-match, x-requested-with"}, path
# A refusal can be read, too.
assert grant(page, path="content/ada/nothing") == allowed
for stranger in ("http://127.0.0.1:1", f"https://{edges[1]}", f"http://localhost:{port}", f"{page}0", "null"):
    for path in ("me", "files/ada:1", "uploads/ada:1"):
        assert grant(stranger, path=path)["Credentials"] is None, (stranger, path)
        assert grant(stranger, "OPTIONS", path, **question) == refused, (stranger, path)

# What users store never runs as a part of the page, whichever way it is opened.
ada.send("PUT", "content/ada/page.html", b"<script>1</script>", status=201)
for path in ("content/ada/page.html", "/ada/page.html"):
    ada.send("GET", path)
    assert ada.headers["Content-Security-Policy"].startswith("sandbox"), path

# Files.
text = b"hello, drive\n"
note = ada.send("PUT", "content/ada/work/notes/a b.txt?parents=true", text, status=201)
assert note["path"] == "ada/work/notes/a b.txt" and note["mime_type"] == "text/plain", note
assert note["size"] == len(text) and note["status"] == "uploaded" and note["role"] == "manager"
assert note["content_hash"] == hashlib.sha256(hashlib.sha256(text).digest()).hexdigest()
assert ada.at(3).send("GET", "content/ada/work/notes/a b.txt") == text
reader = ada.at(1)
assert reader.send("GET", "content/ada/work/notes/A B.TXT", status=206, Range="bytes=0-4") == b"hello"
assert reader.headers["X-Content-Type-Options"] == "nosniff"
reader.send("GET", "content/ada/work/notes/a b.txt", status=304,
            If_None_Match=reader.headers["ETag"])

big = os.urandom(9 << 20)
stored = ada.send("PUT", "content/ada/big?modified_at=2001-02-03T04:05:06.000000007Z&executable=true",
                  big, status=201)
blocks = [big[at:at + (4 << 20)] for at in range(0, len(big), 4 << 20)]
assert stored["content_hash"] == hashlib.sha256(
    b"".join(hashlib.sha256(block).digest() for block in blocks)).hexdigest()
assert stored["modified_at"] == "2001-02-03T04:05:06.000000007Z" and stored["executable"]
assert ada.at(4).send("GET", "content/ada/big") == big

# Everything below a renamed folder is where it was in it.
work = ada.send("GET", "files?path=ada/work")
assert work["kind"] == "folder" and work["size"] == len(text) and work["files"] == 1
cursor = ada.send("GET", "changes")["cursor"]
moved = ada.send("PATCH", f"files/{work['id']}", {"name": "Play"})
assert moved["id"] == work["id"] and moved["path"] == "ada/Play"
ada.send("GET", "content/ada/work/notes/a b.txt", status=404)
assert ada.at(2).send("GET", f"files/{note['id']}")["path"] == "ada/Play/notes/a b.txt"
assert ada.send("GET", "content/ada/Play/notes/a b.txt") == text
changes = ada.at(1).send("GET", f"changes?since={cursor}")
assert [change["kind"] for change in changes["changes"]] == ["changed"], changes
assert changes["changes"][0]["file"]["id"] == work["id"]
assert ada.send("GET", f"changes?since={changes['cursor']}")["changes"] == []

# Conditions, versions and trash.
tag = ada.send("GET", f"files/{note['id']}") and ada.headers["ETag"]
newer = ada.send("PUT", "content/ada/Play/notes/a b.txt", b"newer", If_Match=tag)
assert newer["id"] == note["id"]
assert ada.send("PUT", "content/ada/Play/notes/a b.txt", b"lost", status=412, If_Match=tag)
ada.send("PUT", "content/ada/Play/notes/a b.txt", b"lost", status=412, If_None_Match="*")
(older,) = ada.send("GET", f"files/{note['id']}/versions")["versions"]
assert ada.send("GET", f"content/{note['id']}?version_id={older['version_id']}") == text
ada.send("POST", f"files/{note['id']}/versions/{older['version_id']}/restore")
assert ada.send("GET", "content/ada/Play/notes/a b.txt") == text
ada.send("DELETE", f"files/{work['id']}")
ada.send("GET", "content/ada/Play/notes/a b.txt", status=404)
ada.send("PATCH", f"files/{work['id']}", {"name": "back"}, status=404)
(trashed,) = ada.send("GET", "trash")["files"]
assert trashed["id"] == work["id"] and trashed["deleted_by"] == "ada"
restored = ada.send("POST", f"trash/{work['id']}/restore")
assert restored["path"] == "ada/Play" and ada.send("GET", "trash")["files"] == []
assert ada.send("GET", "content/ada/Play/notes/a b.txt") == text
copy = ada.send("POST", f"files/{note['id']}/copy", {"path": "ada/copy.txt"}, status=201)
assert copy["id"] != note["id"] and ada.send("GET", "content/ada/copy.txt") == text
ada.send("POST", f"files/{note['id']}/copy", {"path": "ada/copy.txt"}, status=409)
ada.send("POST", "folders", {"path": "ada/copy.txt"}, status=409)
ada.send("PATCH", f"files/{work['id']}", {"path": "ada/Play/notes/x"}, status=409)
problem = ada.send("POST", "folders", {"parent_id": work["id"], "name": "a/b"}, status=400)
assert problem["field"] == "name"

# A listing in pages is the same as one at once.
for number in range(25):
    ada.send("PUT", f"content/ada/many/{number}?parents=true", b"", status=201)
many = ada.send("GET", "files?path=ada/many")["id"]
whole = ada.send("GET", f"files/{many}/children")
page, names = {"next_cursor": ""}, []
while page["next_cursor"] is not None:
    more = f"&cursor={page['next_cursor']}" if page["next_cursor"] else ""
    page = ada.send("GET", f"files/{many}/children?limit=10{more}")
    names += [file["name"] for file in page["files"]]
assert names == [file["name"] for file in whole["files"]] and len(names) == 25
# One request opens a folder, with no more of each entry than the client wants.
opened = ada.send("GET", "files?path=ada/many&children=10&fields=name,size")
assert opened["id"] == many and opened["children"]["next_cursor"]
assert opened["children"]["files"] == [{"name": name, "size": 0} for name in names[:10]]
assert ada.send("GET", "files?path=ada/many/1&children=10")["children"] is None

# Others see nothing, administrators included.
boss = sign_in("boss", boss_password)
for path in ("files?path=ada", f"files/{note['id']}", "content/ada/copy.txt"):
    boss.send("GET", path, status=404)
assert boss.send("GET", "trash?drive=ada")["files"] == []
boss.send("PUT", "content/ada/copy.txt", b"mine", status=404)
boss.send("DELETE", f"files/{note['id']}", status=404)
assert {user["username"] for user in boss.send("GET", "users")["users"]} >= {"ada", "boss"}
ada.send("GET", "users", status=403)
ada.send("GET", "nothing", status=404)
ada.send("POST", "me", status=405)

# Sessions end one by one, and all together.
phone = sign_in("ada", password, edge=1, label="phone")
sessions = {session["label"]: session for session in ada.send("GET", "sessions")["sessions"]}
assert set(sessions) == {"laptop", "phone"} and sessions["laptop"]["current"]
ada.at(1).send("DELETE", f"sessions/{sessions['phone']['id']}", status=204)
phone.send("GET", "me", status=401)


def create_key(owner):
    made = subprocess.run(
        [program, "key", "create", owner, "--dir", cluster, "--json"], capture_output=True,
        check=True)
    return json.loads(made.stdout)


create_key("zed")
assert "owner of an access key" in operate("add", "zed", fails=True)
key = create_key("ada")
with_key = dict(
    os.environ, HOLDFAST_KEY=key["key"], HOLDFAST_SECRET=key["secret"],
    HOLDFAST_EDGES=f"http://{edges[2]}")


def list_with_key():
    return subprocess.run([program, "ls"], env=with_key, capture_output=True, timeout=60).returncode


assert list_with_key() == 0
operate("disable", "ada")
time.sleep(1.1)
assert list_with_key() == 5
Client().send("POST", "sessions", {"username": "ada", "password": password}, status=401)
operate("enable", "ada")
password = operate("reset", "ada")
ada = sign_in("ada", password, edge=4)
assert ada.send("GET", "content/ada/copy.txt") == text
operate("promote", "ada")
wait("ada is an administrator", lambda: ada.send("GET", "me")["administrator"])
ada.send("GET", "users")
for name in ("admin", "boss"):
    operate("demote", name)
assert "only administrator" in operate("demote", "ada", fails=True)
for name in ("admin", "boss"):
    operate("promote", name)
operate("demote", "ada")
wait("ada is none", lambda: not ada.send("GET", "me")["administrator"])
ada.send("GET", "users", status=403)

# The command line, and every tool that speaks S3, use drives by path.
home = tempfile.mkdtemp()
password_file = os.path.join(home, "password")
with open(password_file, "w") as file:
    file.write(password + "\n")
variables = {"HOME": home, "PATH": os.environ["PATH"]}


def holdfast(*words, status=0):
    done = subprocess.run([program, *words], capture_output=True, env=variables, timeout=60)
    assert done.returncode == status, (words, done)
    return done.stdout.decode()


holdfast("login", f"http://{edges[1]}", "--username", "ada", "--password-file", password_file)
session = os.path.join(home, ".config/holdfast/session")
assert os.stat(session).st_mode & 0o77 == 0
source = os.path.join(home, "source")
os.makedirs(os.path.join(source, "sub"))
for name, size in (("small", 10), ("sub/large", 40 << 20), ("sub/empty", 0)):
    with open(os.path.join(source, name), "wb") as file:
        file.write(os.urandom(size))
holdfast("put", "--quiet", source, "ada/from-here/deep")
assert ada.send("GET", "files?path=ada/from-here")["files"] == 3
assert "ada" in holdfast("ls")
listed = holdfast("ls", "ada/from-here/", "--recursive")
assert [line.split()[-1] for line in listed.splitlines()] == [
    "from-here/deep/small", "from-here/deep/sub/empty", "from-here/deep/sub/large"], listed
assert "from-here/" in holdfast("ls", "ada")
holdfast("cp", "--quiet", "ada/from-here/deep/small", "ada/from-here/copy")
holdfast("mv", "--quiet", "ada/from-here/deep/sub", "ada/elsewhere/")
target = os.path.join(home, "target")
holdfast("get", "--quiet", "ada/elsewhere", target)
with open(os.path.join(target, "large"), "rb") as got, open(
        os.path.join(source, "sub/large"), "rb") as sent:
    assert got.read() == sent.read()
holdfast("rm", "--quiet", "--recursive", "ada/elsewhere/")
ada.send("GET", "files?path=ada/elsewhere", status=404)
assert holdfast("ls", "boss", status=5) == ""

# S3 knows no folders, and names that differ in case are two keys there. Whoever writes one and deletes the other
# keeps the file.
ada.send("PUT", "/ada/Case/one", b"first")
ada.send("DELETE", "/ada/Case", status=204)
assert ada.send("GET", "/ada/Case/one") == b"first"
ada.send("PUT", "/ada/case/ONE", b"second")
ada.send("DELETE", "/ada/Case/one", status=204)
assert ada.send("GET", "/ada/case/ONE") == b"second"
ada.send("PUT", "/ada/case/two", b"two")
holdfast("mv", "--quiet", "ada/case", "ada/CASE")
listed = holdfast("ls", "ada/CASE/", "--recursive")
assert [line.split()[-1] for line in listed.splitlines()] == ["CASE/ONE", "CASE/two"], listed
ada.send("PUT", "/ada/CASE/two", x_amz_copy_source="/ada/CASE/two",
         x_amz_metadata_directive="REPLACE", x_amz_meta_color="red")
assert ada.send("GET", "/ada/CASE/two") == b"two" and ada.headers["x-amz-meta-color"] == "red"
print("users have their files")
