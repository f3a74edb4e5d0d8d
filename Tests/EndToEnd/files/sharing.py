"""Users invite, share and search, through the files API of a real cluster.

usage: sharing.py HOLDFAST CLUSTER_DIRECTORY
"""

import http.client
import socket
import time
import urllib.parse

from files_client import Client, edges, operate, sign_in, wait

# An administrator invites; whoever has the link chooses the password, once.
boss = sign_in("boss", operate("add", "boss", "--administrator"))
made = boss.send("POST", "users", {"username": "ada", "email": "ada@example.org"}, status=201)
assert made["invitation"]["path"].startswith("/ui/#/invitation/ada/hi_")
boss.send("POST", "users", {"username": "ada"}, status=409)
boss.send("POST", "users", {"username": "api"}, status=409)
accept = {"username": "ada", "token": made["invitation"]["token"], "password": "correct horse"}
problem = Client().send("POST", "invitations", accept | {"password": "short"}, status=400)
assert problem["field"] == "password"
ada = Client(Client(edge=1).send("POST", "invitations", accept, status=201)["token"])
Client().send("POST", "invitations", accept, status=410)
assert ada.send("GET", "me")["email"] == "ada@example.org"

# Users say how others see them, and give themselves no rights.
profile = {"display_name": "Ada Lovelace", "administrator": True}
assert ada.send("PATCH", "me", profile)["display_name"] == "Ada Lovelace"
me = ada.send("GET", "me")
assert (me["display_name"], me["email"]) == ("Ada Lovelace", "ada@example.org") and not me["administrator"], me
assert ada.send("PATCH", "me", {"email": "a\x1b[2J@example.org"}, status=400)["field"] == "email"
assert "ada  Ada Lovelace  ada@example.org" in operate("list").splitlines()

boss.send("POST", "users", {"username": "bob", "password": "battery staple"}, status=201)
bob = sign_in("bob", "battery staple", edge=2)

# Changing a password ends all sessions but the new one.
change = {"current_password": "correct horse", "password": "staple horse"}
ada.send("PUT", "me/password", change | {"current_password": "wrong"}, status=401)
ada.send("PUT", "me/password", change | {"password": "x"}, status=400)
former, ada = ada, Client(ada.send("PUT", "me/password", change, status=201)["token"])
time.sleep(1.1)
former.send("GET", "me", status=401)

# Bob finds what is shared with him, and changes it. A second after ada took the right away, nobody lets him in.
ada.send("PUT", "content/ada/secret/plans/a.txt?parents=true", b"plan a", status=201)
ada.send("PUT", "content/ada/secret/other.txt", b"hidden", status=201)
plans = ada.send("GET", "files?path=ada/secret/plans")["id"]
bob.send("GET", f"files/{plans}", status=404)
grants = f"files/{plans}/grants"
ada.send("POST", grants, {"username": "nobody-here", "role": "viewer"}, status=404)
problem = ada.send("POST", grants, {"username": "Bob Hopper", "role": "viewer"}, status=400)
assert problem["detail"].startswith("Enter a username such as"), problem
assert ada.send("POST", grants, {"username": "bob", "role": "king"}, status=400)["field"] == "role"
ada.send("POST", grants, {"username": "bob", "role": "editor"}, status=201)
wait("bob is told", lambda: bob.send("GET", "shares/with-me")["shares"])
(share,) = bob.send("GET", "shares/with-me")["shares"]
assert share["file"]["id"] == plans and share["shared_by"] == "ada", share
# The path doesn't tell where the folder is.
assert share["file"]["path"] == plans and share["file"]["parent_id"] is None
(file,) = bob.send("GET", f"files/{plans}/children")["files"]
assert file["path"] == f"{plans}/a.txt"
bob.send("PUT", f"content/{plans}/a.txt", b"plan b")
new = bob.send("PUT", f"content/{plans}/new.txt", b"by bob", status=201)
assert new["role"] == "editor" and new["owner"] == "ada", new
assert bob.send("PUT", f"content/{new['id']}", b"by bob again")["mime_type"] == "text/plain"
assert ada.send("GET", "content/ada/secret/plans/a.txt") == b"plan b"
bob.send("GET", "content/ada/secret/other.txt", status=404)
bob.send("DELETE", f"files/{plans}", status=403)
assert {grant["username"] for grant in ada.send("GET", "shares/by-me")["grants"]} == {"bob"}
assert bob.send("PATCH", "me", {"display_name": "\u2003\u200b"})["display_name"] == ""
bob.send("PATCH", "me", {"display_name": "Bob"})
assert [grant["display_name"] for grant in ada.send("GET", grants)["grants"]] == ["Bob"]
bob.send("PATCH", f"shares/with-me/{plans}", {"hidden": True}, status=204)
assert bob.send("GET", "shares/with-me")["shares"][0]["hidden"]
ada.send("DELETE", f"{grants}/bob", status=204)
for edge in range(len(edges)):
    bob.at(edge).send("GET", f"content/{plans}/a.txt", status=404)
wait("bob is told", lambda: not bob.send("GET", "shares/with-me")["shares"])

# Copies and moves between drives take everything along.
ada.send("POST", "files/ada:1/grants", {"username": "bob", "role": "viewer"}, status=201)
copy = bob.send("POST", f"files/{plans}/copy", {"path": "bob/plans"}, status=201)
assert copy["path"] == "bob/plans" and bob.send("GET", "content/bob/plans/a.txt") == b"plan b"
wait("bob sees the drive", lambda: len(bob.send("GET", "drives")["drives"]) == 2)
bob.send("PATCH", f"files/{plans}", {"path": "bob/taken"}, status=403)
bob.send("GET", "files?path=bob/taken", status=404)
inner = ada.send("GET", "files?path=ada/secret")["id"]
ada.send("POST", f"files/{inner}/copy", {"path": "ada/secret/plans/again"}, status=409)

copied = ("read", "bob", "plans")
assert wait("the copy is in the log", lambda: copied in {
    (entry["action"], entry["username"], entry["name"])
    for entry in ada.send("GET", "audit?drive=ada")["entries"]})

# A listing shows what a user may do with each file. A refusal says what is missing.
ada.send("POST", grants, {"username": "bob", "role": "editor"}, status=201)
listed = bob.send("GET", f"files/{inner}/children")["files"]
assert {file["name"]: file["role"] for file in listed} == {
    "other.txt": "viewer", "plans": "editor"}, listed
problem = bob.send("PUT", "content/ada/secret/other.txt", b"x", status=403)
assert problem["detail"] == "This needs the role editor, and you have the role viewer", problem
problem = bob.send("POST", grants, {"username": "boss", "role": "viewer"}, status=403)
assert problem["detail"] == "This needs the role manager, and you have the role editor", problem
ada.send("DELETE", f"{grants}/bob", status=204)

for name, reason in (("a/b", "slash"), ("..", "can't be . or .."), ("x" * 256, "too long")):
    problem = ada.send("PATCH", f"files/{plans}", {"name": name}, status=400)
    assert reason in problem["detail"], problem

# Search.
found = ada.send("GET", "search?q=PLAN")["files"]
assert [file["path"] for file in found] == ["ada/secret/plans"], found
assert ada.send("GET", "search?q=", status=400)["field"] == "q"


def browse(
        url, method="GET", body=None, accept="text/html", edge=3, source="127.0.0.1", **headers):
    connection = http.client.HTTPConnection(edges[edge], timeout=30, source_address=(source, 0))
    address = urllib.parse.urlsplit(url)
    path = address.path + (f"?{address.query}" if address.query else "")
    connection.request(method, path, body, {"Accept": accept} | headers)
    answer = connection.getresponse()
    return answer, answer.read().decode()


# A link needs no account. Browsers get a page, other programs the bytes.
link = ada.send("POST", f"files/{plans}/links", {"label": "for eve"}, status=201)
answer, page = browse(link["url"])
assert answer.status == 200 and "a.txt" in page and "secret" not in page, page
assert "script-src 'self'" in answer.headers["Content-Security-Policy"]
answer, page = browse(link["url"] + "/a.txt")
assert "Download" in page and "plan b</pre>" in page, page
assert browse(link["url"] + "/a.txt?download")[1] == "plan b"
assert browse(link["url"] + "/a.txt", accept="*/*")[1] == "plan b"
for wrong in ("/none", "/..", "/%2e%2e/other.txt"):
    assert browse(link["url"] + wrong)[0].status == 404, wrong
assert browse(link["url"][:-1])[0].status == 404
(listed,) = ada.send("GET", f"files/{plans}/links")["links"]
assert listed["label"] == "for eve" and listed["id"] == link["id"]

# The list of all that ada shares has it, until the file is deleted.
ada.send("PUT", "content/ada/offer.txt", b"offer", status=201)
offer = ada.send("GET", "files?path=ada/offer.txt")["id"]
ada.send("POST", f"files/{offer}/links", {"label": "offer"}, status=201)
ada.send("POST", f"files/{offer}/grants", {"username": "bob", "role": "viewer"}, status=201)


def shared_by_ada():
    shared = ada.at(2).send("GET", "shares/by-me")
    return ({(grant["username"], grant["through"]["path"]) for grant in shared["grants"]},
            {(link["label"], link["file"]["path"]) for link in shared["links"]})


grants_before, links_before = shared_by_ada()
assert ("bob", "ada/offer.txt") in grants_before, grants_before
assert links_before == {("for eve", "ada/secret/plans"), ("offer", "ada/offer.txt")}, links_before
assert bob.send("GET", "shares/by-me")["links"] == []
ada.send("DELETE", f"files/{offer}")
assert shared_by_ada() == (
    grants_before - {("bob", "ada/offer.txt")}, {("for eve", "ada/secret/plans")}), shared_by_ada()

# Visitors can see each name, and click it.
ada.send("PUT", "content/ada/secret/plans/\u2003", b"blank", status=201)
assert ">␣</a>" in browse(link["url"])[1]

# What is in a file is shown as text, and never runs.
ada.send("PUT", "content/ada/secret/plans/run.html", b"<script>alert(1)</script>", status=201)
_, page = browse(link["url"] + "/run.html")
assert "&lt;script&gt;alert(1)" in page and "<script>alert" not in page, page
assert browse(link["url"] + "/run.html?show")[0].headers["Content-Security-Policy"] == "sandbox"
assert browse(link["url"] + "/run.html?picture=1")[0].status == 404

# Its address stays when a link changes.
place = f"files/{plans}/links/{link['id']}"
changed = ada.send("PATCH", place, {"password": "open sesame", "lifetime_seconds": 60})
assert changed == listed | {"password": True, "ends_at": changed["ends_at"]} and changed["ends_at"], changed
answer, page = browse(link["url"])
assert "a.txt" not in page and 'type="password"' in page
changed = ada.send("PATCH", place, {"password": None, "lifetime_seconds": None, "label": "for all", "role": "uploader"})
assert changed == listed | {"label": "for all", "role": "uploader"}, changed
answer, page = browse(link["url"])
assert answer.status == 200 and "a.txt" not in page and 'type="file"' in page, page
assert "for all" not in page, page
assert ada.send("PATCH", place, {"role": "manager"}, status=400)["field"] == "role"
ada.send("PATCH", place, {"lifetime_seconds": 1})
wait("it ends sooner", lambda: browse(link["url"])[0].status == 404)
ada.send("DELETE", place, status=204)
ada.send("PATCH", place, {"label": "x"}, status=404)
assert browse(link["url"])[0].status == 404

link = ada.send("POST", f"files/{plans}/links", {"password": "open sesame"}, status=201)
answer, page = browse(link["url"])
assert "a.txt" not in page and 'type="password"' in page
answer, page = browse(link["url"], "POST", "password=wrong")
assert answer.status == 403 and "wrong" in page
answer, page = browse(link["url"], "POST", "password=open+sesame")
cookie = answer.headers["Set-Cookie"].split(";")[0]
assert answer.status == 303 and "a.txt" in browse(link["url"], Cookie=cookie)[1]
assert ada.send("POST", f"files/{plans}/links", {"password": ""}, status=400)["field"] == "password"


def send_slowly(link, between):
    """Sends a file by the form of a link, and does something in the middle of it."""
    host, port = edges[2].split(":")
    data = b"y" * 4_000_000
    body = (b'--x\r\nContent-Disposition: form-data; name="file"; filename="late"\r\n\r\n' + data + b"\r\n--x--\r\n")
    with socket.create_connection((host, int(port)), timeout=30) as connection:
        connection.sendall(
            f"POST {urllib.parse.urlsplit(link['url']).path} HTTP/1.1\r\nHost: {edges[2]}\r\n"
            f"Content-Type: multipart/form-data; boundary=x\r\nContent-Length: {len(body)}\r\n\r\n".encode()
            + body[:2_000_000])
        between()
        connection.sendall(body[2_000_000:])
        return int(connection.recv(4_000).split()[1])


# A file that comes by a link which has ended meanwhile is not stored.
link = ada.send("POST", f"files/{plans}/links", {"role": "uploader"}, status=201)


def end_link():
    ada.send("DELETE", f"files/{plans}/links/{link['id']}", status=204)
    time.sleep(1.1)


assert send_slowly(link, end_link) >= 400
assert ("linkDeleted", "ada", "plans") in {
    (entry["action"], entry["username"], entry["name"])
    for entry in ada.send("GET", "audit?drive=ada")["entries"]}
assert "late" not in [file["name"] for file in ada.send("GET", f"files/{plans}/children")["files"]]


def guess_until_refused(guess):
    """Guesses until it must wait, and returns how long. Five guesses are free, at all edges together."""
    for count in range(15):
        status, wait_seconds = guess(count)
        if status == 429:
            assert count >= 5 and 1 <= int(wait_seconds) <= 300, (count, wait_seconds)
            return int(wait_seconds)
    raise AssertionError("nothing slows guesses")


def guess_link(count):
    answer, _ = browse(link["url"], "POST", f"password={count}", edge=count % len(edges))
    return answer.status, answer.headers["Retry-After"]


def guess_sign_in(count):
    stranger = Client(edge=2)
    stranger.send("POST", "sessions", {"username": "zoe", "password": f"{count}"}, status=None)
    return 429 if stranger.headers["Retry-After"] else 401, stranger.headers["Retry-After"]


# Guesses are slowed where they come from, and nowhere else.
link = ada.send("POST", f"files/{plans}/links", {"password": "open sesame"}, status=201)
pause = guess_until_refused(guess_link)
assert browse(link["url"], "POST", "password=open+sesame", source="127.0.0.2")[0].status == 303
time.sleep(pause)
assert browse(link["url"], "POST", "password=open+sesame")[0].status == 303
operate("add", "zoe")
guess_until_refused(guess_sign_in)

brief = ada.send("POST", f"files/{plans}/links", {"lifetime_seconds": 1}, status=201)
time.sleep(1.5)
assert browse(brief["url"])[0].status == 404

# A link works only while its maker could still make it.
def opens(path, edge=3):
    return browse(path, edge=edge)[0].status


def state_of(link, client=None):
    links = (client or ada).send("GET", f"files/{plans}/links")["links"]
    (listed,) = [listed for listed in links if listed["id"] == link["id"]]
    assert (listed["detail"] is None) == (listed["status"] == "works"), listed
    return listed["status"]


ada.send("POST", grants, {"username": "bob", "role": "manager"}, status=201)
of_bob = bob.send("POST", f"files/{plans}/links", {}, status=201)
of_ada = ada.send("POST", f"files/{plans}/links", {}, status=201)
assert (opens(of_bob["url"]), state_of(of_bob)) == (200, "works")
ada.send("DELETE", f"{grants}/bob", status=204)
assert (opens(of_bob["url"]), state_of(of_bob)) == (404, "maker-lost-role")
ada.send("POST", grants, {"username": "bob", "role": "editor"}, status=201)
assert (opens(of_bob["url"]), state_of(of_bob)) == (404, "maker-lost-role")
assert (opens(of_ada["url"]), state_of(of_ada)) == (200, "works")

# S3 keys for oneself.
key = ada.send("POST", "access-keys", status=201)
assert [known["id"] for known in ada.send("GET", "access-keys")["access_keys"]] == [key["id"]]
bob.send("DELETE", f"access-keys/{key['id']}", status=404)
ada.send("DELETE", f"access-keys/{key['id']}", status=204)

# Whoever leaves hands the drive over.
boss.send("PATCH", "users/bob", {"quota_bytes": 5, "disabled": None}, status=204)
bob.send("PUT", "content/bob/large", b"too large", status=507)
# The page behind a link stops at the first file that finds no room.
home = bob.send("GET", "files?path=bob")["id"]
link = bob.send("POST", f"files/{home}/links", {"role": "uploader"}, status=201)
form = '--x\r\nContent-Disposition: form-data; name="file"; filename="large"\r\n\r\ntoo large\r\n--x--\r\n'
answer, page = browse(link["url"], "POST", form, **{"Content-Type": "multipart/form-data; boundary=x"})
assert answer.status == 507 and "no room" in page, page
boss.send("PATCH", "users/boss", {"disabled": True}, status=409)
boss.send("DELETE", "users/ada", status=400)
boss.send("DELETE", "users/ada?heir=nobody-here", status=404)
boss.send("DELETE", "users/ada?heir=bob", status=204)
wait("bob gets the drive", lambda: "manager" in {
    drive["role"] for drive in bob.send("GET", "drives")["drives"] if drive["name"] == "ada"})
assert bob.send("GET", "content/ada/secret/other.txt") == b"hidden"
assert bob.send("GET", f"files/{plans}")["owner"] == "bob"
# The links that ada created end with her account. Bob may delete them.
for edge in range(len(edges)):
    assert opens(of_ada["url"], edge) == 404, edge
assert state_of(of_ada, bob) == "maker-removed"
assert of_ada["id"] in {link["id"] for link in bob.send("GET", "shares/by-me")["links"]}
bob.send("DELETE", f"files/{plans}/links/{of_ada['id']}", status=204)
assert opens(of_ada["url"]) == 404
bob.send("POST", f"files/{plans}/grants", {"username": "boss", "role": "viewer"}, status=201)
assert "boss" in {grant["username"] for grant in bob.send("GET", "shares/by-me")["grants"]}
time.sleep(1.1)
ada.send("GET", "me", status=401)
boss.send("POST", "users", {"username": "ada"}, status=409)
assert "add --yes" in operate("remove", "bob", "--heir", "nobody", fails=True)
operate("remove", "bob", "--heir", "nobody", "--yes")
assert not {"ada", "bob"} & {
    user["username"] for user in boss.send("GET", "users")["users"]}

# The web page.
answer, page = browse("/")
assert answer.status == 303 and answer.headers["Location"] == "/ui/"
answer, page = browse("/ui/")
assert answer.status == 200 and "<!doctype html>" in page.lower()
answer, script = browse("/ui/link.js")
assert answer.status == 200 and "import" not in script
answer, _ = browse("/ui/link.css")
assert browse("/ui/link.css", **{"If-None-Match": answer.headers["ETag"]})[0].status == 304
assert browse("/ui/none.js")[0].status == 404
print("users share what they want, and nothing else")
