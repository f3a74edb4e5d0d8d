"""Teams and their drives, second factors, sessions and links that may do less, notifications and the audit log, through
every edge of a real cluster.

usage: teams.py HOLDFAST CLUSTER_DIRECTORY
"""

import base64
import hashlib
import hmac
import http.client
import json
import os
import socket
import struct
import threading
import time
import urllib.parse

from files_client import Client, edges, operate, sign_in, wait

# How long an edge may still allow what has ended, and how late a notification may be.
SECOND = 1.0


def everywhere(client, method, path, status, body=None):
    """The same answer at every edge."""
    return [client.at(edge).send(method, path, body, status=status) for edge in range(len(edges))]


def drives(client):
    return {drive["name"]: drive["role"] for drive in client.send("GET", "drives")["drives"]}


boss_password = operate("add", "boss", "--administrator")
boss = sign_in("boss", boss_password)
passwords = {name: operate("add", name) for name in ("ada", "bob", "eve", "dan")}
ada, bob, eve, dan = (sign_in(name, password) for name, password in passwords.items())

# A team has a drive of its name, and may get others.
boss.send("POST", "teams", {"name": "crew"}, status=201)
boss.send("POST", "teams", {"name": "ada"}, status=409)
boss.send("POST", "users", {"username": "crew"}, status=409)
# On devices, this user's share `design` would be called `design (team)`.
boss.send("POST", "users", {"username": "team"}, status=409)
assert boss.send("POST", "teams", {"name": "No!"}, status=400)["field"] == "name"
members = "teams/crew/members"
boss.send("PUT", f"{members}/ada", {"role": "manager"}, status=204)
wait("ada manages the team", lambda: drives(ada).get("crew") == "manager")
ada.send("PUT", f"{members}/bob", {"role": "viewer"}, status=204)
ada.send("PUT", f"{members}/eve", {"role": "uploader"}, status=204)
ada.send("PUT", f"{members}/nobody-here", {"role": "viewer"}, status=404)
assert ada.send("PUT", f"{members}/bob", {"role": "king"}, status=400)["field"] == "role"
boss.send("POST", "teams/crew/drives", {"name": "crew-plans", "quota_bytes": 10}, status=201)
boss.send("POST", "teams/crew/drives", {"name": "bob"}, status=409)
wait("bob sees the drives", lambda: drives(bob) == {
    "bob": "manager", "crew": "viewer", "crew-plans": "viewer"})
(team,) = bob.send("GET", "teams")["teams"]
assert {member["username"]: member["role"] for member in team["members"]} == {
    "ada": "manager", "bob": "viewer", "eve": "uploader"}, team
# Members learn what the others want to be called, and nothing else of them.
ada.send("PATCH", "me", {"display_name": "Ada Lovelace", "email": "ada@example.org"})
for answer in (bob.send("GET", "teams")["teams"][0], bob.at(3).send("GET", "teams/crew")):
    assert {member["username"]: member["display_name"] for member in answer["members"]} == {
        "ada": "Ada Lovelace", "bob": "", "eve": ""}, answer
    assert {key for member in answer["members"] for key in member} == {"username", "display_name", "role"}, answer
dan.send("GET", "teams/crew", status=404)
assert dan.send("GET", "teams")["teams"] == []
assert "crew" in {known["name"] for known in boss.send("GET", "teams")["teams"]}

ada.send("PUT", "content/crew/log.txt", b"day 1", status=201)
ada.send("PUT", "content/crew-plans/too-long", b"x" * 11, status=507)
for answer in everywhere(bob, "GET", "content/crew/log.txt", 200):
    assert answer == b"day 1"
bob.send("PUT", "content/crew/log.txt", b"x", status=403)
sent = eve.send("PUT", "content/crew/log.txt", b"by eve", status=201)
assert sent["name"] == "log.txt" and sent["path"] == sent["id"] and sent["parent_id"] is None, sent
announced = eve.send("POST", "uploads", {"path": "crew/log.txt", "size": 3}, status=201)
stored = eve.send("PUT", f"uploads/{announced['id']}/chunks/1", b"eve")["file"]
assert stored["name"] == "log.txt" and stored["parent_id"] is None, stored
assert ada.send("GET", "content/crew/log.txt") == b"day 1"
assert len(ada.send("GET", "files/crew:1/children")["files"]) == 3
for path in ("content/crew/log.txt", "files/crew:1", "files/crew:1/children", f"files/{sent['id']}"):
    eve.send("GET", path, status=404)
everywhere(dan, "GET", "content/crew/log.txt", 404)

# What somebody shares with a team is shared with all its members.
ada.send("PUT", "content/ada/photos/a.jpg?parents=true", b"photo", status=201)
photos = ada.send("GET", "files?path=ada/photos")["id"]
ada.send("POST", f"files/{photos}/grants", {"username": "crew", "role": "editor"}, status=201)
(share,) = wait("bob is told", lambda: bob.send("GET", "shares/with-me")["shares"])
assert share["team"] == "crew" and share["shared_by"] == "ada" and share["file"]["id"] == photos, share
bob.send("PUT", f"content/{photos}/b.jpg", b"by bob", status=201)

# Every edge knows within a second that a role has changed or ended.
ada.send("PUT", f"{members}/bob", {"role": "editor"}, status=204)
time.sleep(SECOND)
for edge in range(len(edges)):
    bob.at(edge).send("PUT", f"content/crew/{edge}", b"x", status=201)
bob.send("DELETE", f"{members}/eve", status=403)
ada.send("DELETE", f"{members}/bob", status=204)
time.sleep(SECOND)
everywhere(bob, "GET", "content/crew/log.txt", 404)
everywhere(bob, "GET", f"content/{photos}/b.jpg", 404)
assert set(drives(bob)) == {"bob"} and bob.send("GET", "shares/with-me")["shares"] == []
eve.send("DELETE", f"{members}/eve", status=204)
time.sleep(SECOND)
everywhere(eve, "PUT", "content/crew/late", 404, b"x")


# --- Second factors.
def code(secret, steps=0):
    """What an app shows (RFC 6238), or will show so many steps later."""
    counter = struct.pack(">Q", int(time.time()) // 30 + steps)
    digest = hmac.digest(base64.b32decode(secret), counter, "sha1")
    at = digest[-1] & 15
    return f"{(struct.unpack('>I', digest[at:at + 4])[0] & 0x7fffffff) % 10**6:06}"


def try_code(code, status=201, edge=1):
    asked = {"username": "dan", "password": passwords["dan"], "code": code}
    return Client(edge=edge).send("POST", "sessions", asked, status=status)


def await_step():
    """Returns when the app's code is good for some seconds more."""
    if time.time() % 30 > 20:
        time.sleep(30.1 - time.time() % 30)


assert dan.send("GET", "me/two-factor") == {"enabled": False}
proposed = dan.send("POST", "me/two-factor", status=201)
secret = proposed["secret"]
assert proposed["url"].startswith("otpauth://totp/") and f"secret={secret}" in proposed["url"]
sign_in("dan", passwords["dan"])
await_step()
new_factor = {"secret": secret, "code": code(secret, -1)}
assert dan.send("PUT", "me/two-factor", new_factor | {"code": "12345"}, status=400)["field"] == "code"
recovery = dan.send("PUT", "me/two-factor", new_factor)["recovery_codes"]
assert len(set(recovery)) == 10
assert dan.at(3).send("GET", "me/two-factor") == {"enabled": True}
for wrong in (None, "000000", code(secret, -1), code(secret, 9)):
    problem = try_code(wrong, status=401)
    assert problem["type"].endswith("/code-needed") and problem["field"] == "code", (wrong, problem)
used = code(secret)
try_code(used)
assert try_code(used, status=401, edge=2)["type"].endswith("/code-needed")
try_code(recovery[0], edge=2)
try_code(recovery[0], status=401, edge=3)
change = {"current_password": passwords["dan"], "password": "another password"}
dan.send("PUT", "me/password", change, status=401)
dan.send("PUT", "me/password", change | {"code": recovery[1].upper()}, status=204)
passwords["dan"] = "another password"
dan = Client(try_code(code(secret, 1))["token"])
dan.send("DELETE", "me/two-factor", status=204)
dan = sign_in("dan", passwords["dan"])
# The operator helps users who have lost everything.
secret = dan.send("POST", "me/two-factor", status=201)["secret"]
dan.send("PUT", "me/two-factor", {"secret": secret, "code": code(secret)})
passwords["dan"] = operate("reset", "dan")
dan = sign_in("dan", passwords["dan"])

# --- Sessions that may do less than their user.
reader = sign_in("ada", passwords["ada"], label="screen", scope={"role": "viewer"})
# A browser that makes a password for an app stays signed in as before.
assert ada.send("POST", "sessions", {"username": "ada", "password": passwords["ada"], "label": "app",
                                     "scope": {"role": "manager"}}, status=201) and not ada.headers["Set-Cookie"]
assert reader.send("GET", "content/ada/photos/a.jpg") == b"photo"
reader.send("GET", "content/crew/log.txt")
reader.send("PUT", "content/ada/photos/a.jpg", b"x", status=403)
reader.send("POST", "uploads", {"path": "ada/x", "size": 1}, status=403)
ada.send("PUT", "content/ada/diary", b"dear diary", status=201)
camera = sign_in("ada", passwords["ada"], label="camera", scope={"role": "uploader", "folder": photos})
camera.send("PUT", f"content/{photos}/c.jpg", b"camera", status=201)
frame = sign_in("ada", passwords["ada"], label="frame", scope={"folder": photos})
assert frame.send("GET", f"content/{photos}/c.jpg") == b"camera"
assert [folder["id"] for folder in frame.send("GET", "notifications?wait=0")["folders"]] == [photos]
for path in ("content/ada/diary", "files/ada:1", "files/ada:1/children", "files?path=ada/diary", "changes"):
    frame.send("GET", path, status=404)
for client in (reader, camera, frame):
    for path in ("sessions", "access-keys", "teams", "me/two-factor", "users"):
        client.send("GET", path, status=403)
scopes = {session["label"]: session["scope"] for session in ada.send("GET", "sessions")["sessions"]}
assert scopes["camera"] == {"role": "uploader", "folder": photos} and scopes["screen"] == {
    "role": "viewer", "folder": None}, scopes
frame.send("DELETE", "sessions/current", status=204)
frame.send("GET", f"content/{photos}/c.jpg", status=401)


# --- Links.
def browse(address, edge, body=None, **headers):
    """Follows redirects as browsers do."""
    connection = http.client.HTTPConnection(edges[edge], timeout=30)
    connection.request("POST" if body else "GET", urllib.parse.urlsplit(address).path + (
        f"?{urllib.parse.urlsplit(address).query}"), body, headers)
    answer = connection.getresponse()
    content = answer.read()
    if answer.status == 303:
        return browse(answer.headers["Location"], edge)
    return answer.status, content, address


def send_files(address, edge, files):
    parts = [
        f'--edge\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n'
        f"Content-Type: application/octet-stream\r\n\r\n".encode() + content + b"\r\n"
        for name, content in files]
    return browse(address, edge, b"".join(parts) + b"--edge--\r\n",
                  **{"Content-Type": "multipart/form-data; boundary=edge"})


ada.send("PUT", "content/ada/inbox/offer.pdf?parents=true", b"offer 1", status=201)
inbox = ada.send("GET", "files?path=ada/inbox")["id"]
link = ada.send("POST", f"files/{inbox}/links", {"role": "uploader", "label": "Offers"}, status=201)["path"]
pages = [browse(link + more, 2)[:2] for more in ("", "/offer.pdf", "/offer.pdf?download", "/no", "?archive")]
assert all(page == pages[0] for page in pages) and pages[0][0] == 200, pages
assert b"Send files" in pages[0][1]
assert not any(hidden in pages[0][1] for hidden in (b"Offers", b"offer.pdf", b"inbox")), pages
large = os.urandom(9 << 20)
assert send_files(link, 4, [("Grüße.bin", large), ("small", b"s")])[0] == 200
# The answer for a name that is taken is the same as for any other.
taken, free = (send_files(link, 1, [(name, b"offer 2")])[:2] for name in ("offer.pdf", "other.pdf"))
assert taken[0] == 200 and b"offer.pdf" in taken[1], taken
assert taken == (200, free[1].replace(b"other.pdf", b"offer.pdf")), (taken, free)
assert ada.send("GET", "content/ada/inbox/offer.pdf") == b"offer 1"
assert ada.send("GET", "content/ada/inbox/Grüße.bin") == large
assert len(ada.send("GET", f"files/{inbox}/children")["files"]) == 5

# Only a folder takes files, and only as long as whoever made the link may add to it.
offer = ada.send("GET", "files?path=ada/inbox/offer.pdf")["id"]
ada.send("POST", f"files/{offer}/links", {"role": "uploader"}, status=409)
ada.send("POST", f"files/{inbox}/grants", {"username": "dan", "role": "manager"}, status=201)
link = dan.send("POST", f"files/{inbox}/links", {"role": "uploader"}, status=201)["path"]
assert browse(link, 1)[0] == 200
ada.send("DELETE", f"files/{inbox}/grants/dan", status=204)
time.sleep(SECOND)
assert browse(link, 1)[0] == send_files(link, 2, [("late.pdf", b"x")])[0] == 404

# A download that was cut goes on without being counted again.
limited = ada.send("POST", f"files/{photos}/links", {"max_downloads": 2}, status=201)["path"]
status, photo, ticket = browse(f"{limited}/a.jpg?download", 1)
assert (status, photo) == (200, b"photo")
assert browse(ticket, 2, Range="bytes=2-")[:2] == (206, b"oto")
assert browse(f"{limited}/a.jpg", 3)[:2] == (200, b"photo")
assert browse(f"{limited}/a.jpg?download", 4)[0] == browse(f"{limited}?archive", 0)[0] == 403
assert browse(ticket, 3)[0] == 403, "a download begins again"
assert browse(ticket, 3, Range="bytes=3-")[:2] == (206, b"to")
assert browse(ticket.replace("a.jpg", "b.jpg"), 3)[0] == 403, "one download opens other files"
(listed,) = ada.send("GET", f"files/{photos}/links")["links"]
assert (listed["role"], listed["downloads"], listed["max_downloads"]) == ("viewer", 2, 2), listed


# --- Notifications.
class Socket:
    """As much of a WebSocket's client as a test needs (RFC 6455)."""

    def __init__(self, client):
        host, port = client.edge.split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=10)
        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall((
            f"GET /v1/notifications HTTP/1.1\r\nHost: {client.edge}\r\nConnection: Upgrade\r\n"
            f"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n"
            f"Authorization: Bearer {client.token}\r\n\r\n").encode())
        self.stream = self.socket.makefile("rb")
        assert b" 101 " in self.stream.readline()
        lines = iter(self.stream.readline, b"\r\n")
        fields = dict(line.decode().strip().lower().split(": ", 1) for line in lines)
        accept = hashlib.sha1((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode()).digest()
        assert fields["sec-websocket-accept"] == base64.b64encode(accept).decode().lower(), fields

    def send(self, kind, content):
        mask = os.urandom(4)
        masked = bytes(byte ^ mask[place % 4] for place, byte in enumerate(content))
        self.socket.sendall(bytes([0x80 | kind, 0x80 | len(content)]) + mask + masked)

    def receive(self):
        kind, length = self.stream.read(2)
        assert length < 126, "short messages are not masked and have no long length"
        return kind & 15, self.stream.read(length)

    def receive_all(self, until):
        """The ids of all changes, until one comes or the server closes the connection."""
        found = []
        while until not in found and self.stream.peek(1) and (message := self.receive())[0] == 1:
            found.append(json.loads(message[1])["id"])
        return found

    def change(self):
        kind, content = self.receive()
        assert kind == 1, (kind, content)
        return json.loads(content)


def expect_soon(what, receive, change):
    """Changes something, and returns what was received within a second."""
    received = []
    listener = threading.Thread(target=lambda: received.append((receive(), time.monotonic())))
    listener.start()
    time.sleep(0.3)
    change()
    done = time.monotonic()
    listener.join(12)
    assert received, f"{what}: nothing came"
    assert received[0][1] - done < SECOND, f"{what}: it came after {received[0][1] - done:.1f} s"
    return received[0][0]


# Pages of other origins can open a WebSocket, and browsers may send the cookie along. Those of other edges may.
for origin, status in (
        ("http://127.0.0.1:1", 403), (f"http://{ada.edge}", 101), (f"http://{edges[1]}", 101)):
    connection = http.client.HTTPConnection(ada.edge, timeout=10)
    connection.request("GET", "/v1/notifications", headers={
        "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
        "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(), "Origin": origin,
        "Cookie": f"holdfast-session={ada.token}"})
    assert connection.getresponse().status == status, origin

stream = Socket(ada.at(3))
told = expect_soon("own drive", stream.change, lambda: ada.at(1).send(
    "PUT", "content/ada/note", b"1", status=201))
assert told["id"] == "ada:1" and int(told["change"]), told
told = expect_soon("team's drive", stream.change, lambda: boss.at(1).send(
    "PUT", f"{members}/bob", {"role": "editor"}, status=204) or wait(
        "bob is back", lambda: bob.at(2).send("PUT", "content/crew/back", b"2", status=None)["id"]))
assert told["id"] == "crew:1", told
stream.send(9, b"are you there")
assert stream.receive() == (10, b"are you there")
state = ada.at(2).send("GET", "notifications?wait=0")
assert {folder["id"] for folder in state["folders"]} == {"ada:1", "crew:1", "crew-plans:1"}, state
asked = f"notifications?since={state['state']}&wait="
assert ada.at(2).send("GET", f"{asked}1") == state
news = expect_soon("long poll", lambda: ada.at(2).send("GET", f"{asked}10"), lambda: ada.send(
    "PUT", "content/ada/note", b"3"))
assert news["state"] != state["state"], news
assert stream.change()["id"] == "ada:1"
# A new share is one, too.
ears = Socket(eve.at(4))
told = expect_soon("share", ears.change, lambda: ada.send(
    "POST", f"files/{photos}/grants", {"username": "eve", "role": "viewer"}, status=201))
assert told["id"] == photos, told
# So is another role.
told = expect_soon("role", ears.change, lambda: ada.send(
    "POST", f"files/{photos}/grants", {"username": "eve", "role": "editor"}, status=201))
assert told["id"] == photos, told
assert eve.at(4).send("GET", f"changes?folder={photos}")["role"] == "editor"
stream.send(8, struct.pack(">H", 1000))
assert stream.receive()[0] == 8 and stream.stream.read() == b""

# Whoever has left a team, or whose session has ended, hears nothing of what comes later.
ears, gone = Socket(bob.at(2)), sign_in("dan", passwords["dan"])
closed = Socket(gone.at(4))
cursor = bob.send("GET", "changes?folder=crew:1")["cursor"]
late = []
listener = threading.Thread(target=lambda: late.append(
    bob.at(1).send("GET", f"changes?folder=crew:1&since={cursor}&wait=10", status=404)))
listener.start()
time.sleep(0.3)
ada.send("DELETE", f"{members}/bob", status=204)
gone.send("DELETE", "sessions/current", status=204)
time.sleep(SECOND)
ada.send("PUT", "content/crew/after bob", b"secret", status=201)
dan.send("PUT", "content/dan/after", b"secret", status=201)
listener.join(12)
assert late, "bob was told what came after him"
bob.send("PUT", "content/bob/own", b"1", status=201)
# Each drive of the team, and what is shared with it, goes with a last word.
heard = ears.receive_all(until="bob:1")
assert sorted(heard) == ["ada:2", "bob:1", "crew-plans:1", "crew:1"], heard
assert closed.receive_all(until=None) == []

# --- The audit log.
dan.send("GET", "audit?drive=ada", status=404)
ada.send("DELETE", "files/" + ada.send("GET", "files?path=ada/note")["id"])
log, page = [], {"next_cursor": ""}
while page["next_cursor"] is not None:
    more = f"&cursor={page['next_cursor']}" if page["next_cursor"] else ""
    page = ada.send("GET", f"audit?drive=ada&limit=5{more}")
    assert len(page["entries"]) <= 5
    log += page["entries"]
assert [entry["time"] for entry in log] == sorted((entry["time"] for entry in log), reverse=True)
known = {(entry["action"], entry["username"], entry["name"]) for entry in log}
assert known >= {
    ("deleted", "ada", "note"), ("changed", "ada", "note"), ("created", "ada", "note"),
    ("shared", "ada", "photos"), ("linkCreated", "ada", "inbox"), ("created", "bob", "b.jpg"),
    ("created", "ada", "c.jpg")}, known
(by_camera,) = [entry for entry in log if entry["name"] == "c.jpg" and entry["action"] == "created"]
assert by_camera["session"] == "camera" and by_camera["address"] == "127.0.0.1", by_camera
assert [entry for entry in log if entry["session"] == "link: Offers"], log

log = ada.send("GET", "audit?drive=crew")["entries"]
assert {("memberAdded", "ada", "bob"), ("memberAdded", "ada", "eve")} <= {
    (entry["action"], entry["username"], entry["name"]) for entry in log}, log



# Administrators see what is done to accounts, and nothing of what others do with their files.
def account_log(client, name):
    entries = client.send("GET", f"audit?drive={name}&about=account&limit=1000")["entries"]
    assert all(entry["file_id"] is None for entry in entries), entries
    return [(entry["action"], entry["username"], entry["name"], *entry["changes"]) for entry in entries]


boss.send("PATCH", "users/eve", {"administrator": True}, status=204)
boss.send("PATCH", "users/eve", {"administrator": False, "disabled": True}, status=204)
wait("the log has what boss did", lambda: set(account_log(boss.at(2), "eve")) >= {
    ("userChanged", "boss", "eve", "promoted"), ("userChanged", "boss", "eve", "demoted", "disabled"),
    ("signedIn", "eve", "eve")})
assert ("signedIn", "ada", "ada") in account_log(ada, "ada")
boss.send("GET", "audit?drive=eve", status=404)
dan.send("GET", "audit?drive=ada&about=account", status=404)
sign_in("boss", boss_password, scope={"role": "viewer"}).send("GET", "audit?drive=eve&about=account", status=404)

# Users who are removed are in no team any more.
boss.send("PUT", f"{members}/eve", {"role": "viewer"}, status=204)
boss.send("DELETE", "users/eve?heir=nobody", status=204)
wait("the log of boss has the removal", lambda: ("userRemoved", "boss", "eve") in account_log(boss, "boss"))
assert [member["username"] for member in boss.send("GET", "teams/crew")["members"]] == ["ada"]

# A team that is removed leaves its drives to somebody.
boss.send("DELETE", "teams/crew", status=400)
boss.send("DELETE", "teams/crew?heir=dan", status=204)
wait("dan has the drives", lambda: drives(dan) == dict.fromkeys(("dan", "crew", "crew-plans"), "manager"))
time.sleep(SECOND)
everywhere(ada, "GET", "content/crew/log.txt", 404)
assert dan.send("GET", "content/crew/log.txt") == b"day 1"
boss.send("POST", "teams", {"name": "crew"}, status=409)
print("teams have what is theirs, and everybody is told at once")
