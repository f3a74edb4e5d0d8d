"""Every operation of the files API, and what S3 can do with a drive, as everybody: what each may do is in one
table. An operation without a row fails.

usage: roles.py HOLDFAST CLUSTER_DIRECTORY OPENAPI
"""

import datetime
import http.client
import io
import itertools
import json
import re
import sys
import tarfile
import time

from files_client import Client, edges, operate, sign_in

users = {"nobody": Client()}
for name, words in (
        ("owner", ()), ("stranger", ()), ("administrator", ("--administrator",)), ("viewer", ()),
        ("editor", ()), ("uploader", ()), ("member", ()), ("leader", ())):
    password = operate("add", f"the-{name}", *words)
    users[name] = sign_in(f"the-{name}", password)
    if name == "owner":
        users["reading session"] = sign_in("the-owner", password, scope={"role": "viewer"})
        folder = users[name].send("POST", "folders", {"path": "the-owner/inner"}, status=201)["id"]
        users["folder session"] = sign_in("the-owner", password, scope={"folder": folder})
operate("add", "the-guest")
owner, leader = users["owner"], users["leader"]
for role in ("viewer", "editor", "uploader"):
    owner.send("POST", "files/the-owner:1/grants", {"username": f"the-{role}", "role": role}, status=201)
# The drive of a team is the same to its members as the owner's to others.
administrator = users["administrator"]
administrator.send("POST", "teams", {"name": "the-team"}, status=201)
for name, role in (("member", "viewer"), ("leader", "manager")):
    administrator.send("PUT", f"teams/the-team/members/the-{name}", {"role": role}, status=204)
link = owner.send("POST", f"files/{folder}/links", {}, status=201)
users["link"] = Client(link["path"].split("/")[-1])


def are_told():
    shares = [users[role].send("GET", "shares/with-me")["shares"] for role in ("viewer", "editor", "uploader")]
    return all(shares) and all(
        len(users[name].send("GET", "drives")["drives"]) == 2 for name in ("member", "leader"))


deadline = time.monotonic() + 10
while not are_told():
    assert time.monotonic() < deadline, "nobody is told what is shared with them"
    time.sleep(0.1)
numbers = itertools.count()
# What the rows are about: a drive, and who prepares it.
drive, keeper = "the-owner", owner


def new(name="new"):
    """A name that nothing has."""
    return f"{name}-{next(numbers)}"


def fresh(name="file"):
    """The id of a file that nobody has touched."""
    return keeper.send("PUT", f"content/{drive}/{name}?parents=true", b"secret", status=None)["id"]


def picture():
    """The id of a file whose small picture can be made: a single pixel."""
    pixel = bytes.fromhex(
        "89504e470d0a1a0a0000000d4948445200000001000000010802000000907753de"
        "0000000c49444154789c63f8cfc0000003010100c9fe92ef0000000049454e44ae426082")
    return keeper.send("PUT", f"content/{drive}/pixel", pixel, status=None)["id"]


def trashed(name="trashed"):
    file = fresh(name)
    keeper.send("DELETE", f"files/{file}")
    return file


def version():
    fresh("versions")
    file = fresh("versions")
    return file, keeper.send("GET", f"files/{file}/versions")["versions"][0]["version_id"]


def upload():
    """The id of an upload whose only chunk is missing."""
    return keeper.send("POST", "uploads", {"path": f"{drive}/{new()}", "size": 1}, status=201)["id"]


def job():
    copy = {"path": f"{drive}/{new()}"}
    return keeper.send("POST", f"files/{fresh()}/copy", copy, status=202, Prefer="respond-async")["id"]


def now():
    time = datetime.datetime.now(datetime.timezone.utc).isoformat()
    return {"since": time, "until": time}


def archive():
    body = io.BytesIO()
    with tarfile.open(fileobj=body, mode="w") as tar:
        entry = tarfile.TarInfo(new())
        entry.size = 1
        tar.addfile(entry, io.BytesIO(b"x"))
    return body.getvalue()


# Whoever may change these is told that the current password is missing. Checking one takes long.
new_password = {"password": "long enough"}
factor = {"code": "000000", "secret": "A" * 32}
# Nobody, the owner, a stranger, an administrator. Users who view and edit the owner's drive, or only add to it. Users
# who view and manage the drive of their team, which is the one that they are asked about. Sessions of the owner that
# may only read, or only use one folder. A link opens no API, so it is the same as nobody.
columns = (
    "nobody", "owner", "stranger", "administrator", "viewer", "editor", "uploader", "member", "leader",
    "reading session", "folder session")
everybody = (401, 200, 200, 200, 200, 200, 200, 200, 200, 200, 200)
# With a session that may do everything.
accounts = (401, 200, 200, 200, 200, 200, 200, 200, 200, 403, 403)
account_makers = (401, 201, 201, 201, 201, 201, 201, 201, 201, 403, 403)
administrators = (401, 403, 403, 200, 403, 403, 403, 403, 403, 403, 403)
readers = (401, 200, 404, 404, 200, 200, 404, 200, 200, 200, 404)
writers = (401, 200, 404, 404, 403, 200, 404, 403, 200, 403, 404)
makers = (401, 201, 404, 404, 403, 201, 404, 403, 201, 403, 404)
# An uploader, too.
senders = (401, 201, 404, 404, 403, 201, 201, 403, 201, 403, 404)
managers = (401, 200, 404, 404, 403, 403, 404, 403, 200, 403, 404)
version_deleters = (401, 204, 404, 404, 403, 403, 404, 403, 204, 403, 403)
# Only whoever has begun something sees it.
beginners = (401, 200, 404, 404, 404, 404, 404, 404, 200, 403, 404)


def with_status(statuses, status):
    """The same users may, and get another status."""
    return tuple(status if known < 300 else known for known in statuses)


table = {
    "post sessions": (
        lambda: ("POST", "sessions", {"username": "the-guest"}), (400,) * 11),
    "get sessions": (lambda: ("GET", "sessions", None), accounts),
    "delete sessions/{}": (lambda: ("DELETE", "sessions/0123", None), with_status(everybody, 404)),
    "get me": (lambda: ("GET", "me", None), everybody),
    "patch me": (lambda: ("PATCH", "me", {"display_name": "Somebody"}), accounts),
    "put me/password": (lambda: ("PUT", "me/password", new_password), with_status(accounts, 400)),
    "get me/two-factor": (lambda: ("GET", "me/two-factor", None), accounts),
    "post me/two-factor": (lambda: ("POST", "me/two-factor", None), account_makers),
    "put me/two-factor": (
        lambda: ("PUT", "me/two-factor", factor), with_status(accounts, 400)),
    "delete me/two-factor": (lambda: ("DELETE", "me/two-factor", None), with_status(accounts, 204)),
    "post me/reauthenticate": (lambda: ("POST", "me/reauthenticate", {"code": "0"}), with_status(accounts, 400)),
    "get users": (lambda: ("GET", "users", None), administrators),
    "post users": (
        lambda: ("POST", "users", {"username": new("user")}), with_status(administrators, 201)),
    "patch users/{}": (
        lambda: ("PATCH", "users/the-guest", {"display_name": "Guest"}),
        with_status(administrators, 204)),
    "delete users/{}": (
        lambda: ("DELETE", "users/not-there?heir=nobody", None), with_status(administrators, 404)),
    "post users/{}/invitation": (
        lambda: ("POST", "users/not-there/invitation", None), with_status(administrators, 404)),
    "post invitations": (
        lambda: ("POST", "invitations", {"username": "the-guest"}), (400,) * 11),
    "get access-keys": (lambda: ("GET", "access-keys", None), accounts),
    "post access-keys": (lambda: ("POST", "access-keys", None), account_makers),
    "delete access-keys/{}": (
        lambda: ("DELETE", "access-keys/HF00", None), with_status(accounts, 404)),
    "get teams": (lambda: ("GET", "teams", None), accounts),
    "post teams": (lambda: ("POST", "teams", {"name": new("team")}), with_status(administrators, 201)),
    "get teams/{}": (
        lambda: ("GET", "teams/the-team", None),
        (401, 404, 404, 200, 404, 404, 404, 200, 200, 403, 403)),
    "delete teams/{}": (
        lambda: ("DELETE", "teams/not-there?heir=nobody", None), with_status(administrators, 404)),
    "put teams/{}/members/{}": (
        lambda: ("PUT", "teams/the-team/members/the-guest", {"role": "viewer"}),
        (401, 403, 403, 204, 403, 403, 403, 403, 204, 403, 403)),
    "delete teams/{}/members/{}": (
        lambda: ("DELETE", "teams/the-team/members/the-guest", None),
        (401, 403, 403, 204, 403, 403, 403, 403, 204, 403, 403)),
    "post teams/{}/drives": (
        lambda: ("POST", "teams/the-team/drives", {"name": new("drive")}),
        with_status(administrators, 201)),
    "get cluster": (lambda: ("GET", "cluster", None), administrators),
    "get drives": (lambda: ("GET", "drives", None), everybody),
    "patch drives/{}": (
        lambda: ("PATCH", f"drives/{drive}", {"quota_bytes": None}), with_status(administrators, 204)),
    "get files": (lambda: ("GET", f"files?path={drive}/{fresh() and 'file'}", None), readers),
    "get files/{}": (lambda: ("GET", f"files/{fresh()}", None), readers),
    "patch files/{}": (
        lambda: ("PATCH", f"files/{fresh()}", {"name": "other", "replace": True}), writers),
    "delete files/{}": (lambda: ("DELETE", f"files/{fresh()}", None), writers),
    "get files/{}/children": (lambda: ("GET", f"files/{drive}:1/children", None), readers),
    "post files/{}/copy": (
        lambda: ("POST", f"files/{fresh()}/copy", {"path": f"{drive}/{new()}"}), makers),
    "get files/{}/thumbnail": (lambda: ("GET", f"files/{picture()}/thumbnail", None), readers),
    "head files/{}/thumbnail": (lambda: ("HEAD", f"files/{picture()}/thumbnail", None), readers),
    "get files/{}/versions": (lambda: ("GET", f"files/{fresh()}/versions", None), readers),
    "post files/{}/versions/{}/restore": (
        lambda: ("POST", "files/{}/versions/{}/restore".format(*version()), None), writers),
    "delete files/{}/versions": (lambda: ("DELETE", f"files/{fresh()}/versions", None), version_deleters),
    "delete files/{}/versions/{}": (
        lambda: ("DELETE", "files/{}/versions/{}".format(*version()), None), version_deleters),
    "get files/{}/nested-links": (lambda: ("GET", f"files/{fresh()}/nested-links", None), writers),
    "post folders": (lambda: ("POST", "folders", {"path": f"{drive}/{new()}"}), makers),
    "post batch": (lambda: ("POST", "batch", {"changes": []}), everybody),
    "get archive/{}": (lambda: ("GET", f"archive/{drive}", None), readers),
    "head archive/{}": (lambda: ("HEAD", f"archive/{drive}?format=tar", None), readers),
    "put archive/{}": (lambda: ("PUT", f"archive/{drive}", archive()), with_status(senders, 200)),
    "get content/{}": (lambda: ("GET", f"content/{fresh()}", None), readers),
    "head content/{}": (lambda: ("HEAD", f"content/{fresh()}", None), readers),
    "put content/{}": (lambda: ("PUT", f"content/{drive}/{new()}", b"x"), senders),
    "get uploads": (lambda: ("GET", "uploads", None), everybody),
    "post uploads": (lambda: ("POST", "uploads", {"path": f"{drive}/{new()}", "size": 1}), senders),
    "get uploads/{}": (lambda: ("GET", f"uploads/{upload()}", None), beginners),
    "delete uploads/{}": (
        lambda: ("DELETE", f"uploads/{upload()}", None), with_status(beginners, 204)),
    "put uploads/{}/chunks/{}": (lambda: ("PUT", f"uploads/{upload()}/chunks/1", b"x"), beginners),
    # Its chunk is missing.
    "post uploads/{}/complete": (
        lambda: ("POST", f"uploads/{upload()}/complete", None), with_status(beginners, 409)),
    "get jobs": (lambda: ("GET", "jobs", None), accounts),
    "get jobs/{}": (
        lambda: ("GET", f"jobs/{job()}", None),
        (401, 200, 404, 404, 404, 404, 404, 404, 200, 403, 403)),
    "get audit": (lambda: ("GET", f"audit?drive={drive}", None), managers),
    # Strangers find nothing in it.
    "get trash": (lambda: ("GET", f"trash?drive={drive}", None), everybody),
    "delete trash": (lambda: ("DELETE", f"trash?drive={drive}", None), with_status(managers, 204)),
    "get trash/mass-deletions": (lambda: ("GET", "trash/mass-deletions", None), everybody),
    # Strangers find nothing to restore.
    "post trash/restore": (
        lambda: ("POST", "trash/restore", {"drive": drive, **now()}), everybody),
    "post trash/{}/restore": (lambda: ("POST", f"trash/{trashed()}/restore", None), writers),
    "delete trash/{}": (
        lambda: ("DELETE", f"trash/{trashed()}", None), with_status(managers, 204)),
    "get changes": (lambda: ("GET", f"changes?folder={drive}:1", None), readers),
    "get notifications": (lambda: ("GET", "notifications?wait=0", None), everybody),
    "get recent": (lambda: ("GET", f"recent?drive={drive}", None), managers),
    "get search": (lambda: ("GET", f"search?q=f&folder={drive}:1", None), readers),
    "get files/{}/grants": (lambda: ("GET", f"files/{fresh()}/grants", None), managers),
    "post files/{}/grants": (
        lambda: ("POST", f"files/{fresh()}/grants", {"username": "the-guest", "role": "viewer"}),
        with_status(managers, 201)),
    "delete files/{}/grants/{}": (
        lambda: ("DELETE", f"files/{fresh()}/grants/the-guest", None), with_status(managers, 204)),
    "get files/{}/links": (lambda: ("GET", f"files/{fresh()}/links", None), managers),
    "post files/{}/links": (
        lambda: ("POST", f"files/{fresh()}/links", {}), with_status(managers, 201)),
    "patch files/{}/links/{}": (
        lambda: ("PATCH", f"files/{fresh()}/links/0123", {"label": "x"}), with_status(managers, 404)),
    "delete files/{}/links/{}": (
        lambda: ("DELETE", f"files/{fresh()}/links/0123", None), with_status(managers, 404)),
    "get shares/with-me": (lambda: ("GET", "shares/with-me", None), everybody),
    "patch shares/with-me/{}": (
        lambda: ("PATCH", f"shares/with-me/{drive}:1", {"hidden": True}),
        (401, 404, 404, 404, 204, 204, 204, 404, 404, 403, 403)),
    "get shares/by-me": (lambda: ("GET", "shares/by-me", None), accounts),
}

described, path = set(), ""
with open(sys.argv[3]) as file:
    for line in file:
        if line.startswith("  /v1/"):
            path = re.sub(r"{\w+}", "{}", line.strip()[len("/v1/"):-1])
        elif match := re.fullmatch(r"    (get|head|put|post|patch|delete):\n", line):
            described.add(f"{match[1]} {path}")
assert described == set(table), described ^ set(table)

wrong = []


def check(operation, name, client, make, status):
    """Sends one request, and notes an answer that the table doesn't allow."""
    method, path, body = make()
    connection = http.client.HTTPConnection(client.edge, timeout=30)
    headers = {"Authorization": f"Bearer {client.token}"} if client.token else {}
    body = json.dumps(body) if isinstance(body, dict) else body
    connection.request(method, f"/v1/{path}", body, headers)
    answer = connection.getresponse()
    content = answer.read()
    if answer.status != status:
        wrong.append(f"{name}: {method} {path} {body!r:.80}: {answer.status}, not {status}: {content[:200]}")
    if status >= 300 and b"secret" in content:
        wrong.append(f"{name}: {method} {path} shows what is secret: {content[:200]}")


def answer(client, method, path, body):
    """What a client learns from an answer."""
    connection = http.client.HTTPConnection(client.edge, timeout=30)
    body = json.dumps(body) if isinstance(body, dict) else body
    connection.request(method, f"/v1/{path}", body, {"Authorization": f"Bearer {client.token}"})
    response = connection.getresponse()
    content = response.read()
    if not content or response.headers["Content-Type"] != "application/problem+json":
        return response.status, content
    problem = json.loads(content)
    return response.status, problem["type"], problem["detail"], problem.get("field")


def hides(operation, make):
    """Strangers get the same answer about a drive that there is, and about one that isn't there."""
    method, path, body = make()
    if drive not in path and not (isinstance(body, dict) and drive in json.dumps(body)):
        return
    other = json.loads(json.dumps(body).replace(drive, "not-there")) if isinstance(body, dict) else body
    present = answer(users["stranger"], method, path, body)
    absent = answer(users["stranger"], method, path.replace(drive, "not-there"), other)
    if present != absent:
        wrong.append(f"{operation} tells strangers of a drive: {present}, but {absent}")


for operation, (make, statuses) in table.items():
    hides(operation, make)
    # Owners come last: what they may do changes things.
    order = sorted(columns, key=lambda name: name in ("owner", "leader"))
    for name in order:
        of_team = name in ("member", "leader")
        drive, keeper = ("the-team", leader) if of_team else ("the-owner", owner)
        check(operation, name, users[name], make, statuses[columns.index(name)])
    drive, keeper = "the-owner", owner
    check(operation, "link", users["link"], make, statuses[0])

# In a batch, everybody may do what they may do one by one.
for action, single, make in (
        ("delete", "delete files/{}", fresh), ("move", "patch files/{}", fresh),
        ("copy", "post files/{}/copy", fresh),
        ("restore", "post trash/{}/restore", trashed), ("delete-for-good", "delete trash/{}", trashed)):
    for name, status in zip(columns[1:], table[single][1][1:]):
        drive, keeper = ("the-team", leader) if name in ("member", "leader") else ("the-owner", owner)
        change = {"action": action, "id": make(new()), "parent_id": f"{drive}:1", "name": new()}
        (result,) = users[name].send("POST", "batch", {"changes": [change]})["results"]
        found = result["problem"]["status"] if "problem" in result else 200
        if found != (200 if status < 300 else status):
            wrong.append(f"{name}: {action} in a batch: {result}, not {status}")
drive, keeper = "the-owner", owner
assert not wrong, "\n".join(wrong)

# Within its folder the session may do everything that it may not do elsewhere.
inner = users["folder session"]
file = inner.send("PUT", f"content/{folder}/file", b"secret", status=201)
assert file["path"] == f"{folder}/file" and file["parent_id"] == folder, file
assert inner.send("GET", f"content/{folder}/file") == b"secret"
assert [share["name"] for share in inner.send("GET", f"files/{folder}/children")["files"]] == ["file"]

# What a link opens: to read, to add to, and to do both. Nobody but a reader sees a name or the bytes of a file.
links = {
    "viewer": {"": 200, "/file": 200, "?archive": 200, "/none": 404, "POST": 405},
    "uploader": {"": 200, "/file": 200, "?archive": 200, "/none": 200, "POST": 200},
    "editor": {"": 200, "/file": 200, "?archive": 200, "/none": 404, "POST": 200},
}
form = "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"sent\"\r\n\r\nsent\r\n--x--\r\n"
for role, statuses in links.items():
    made = owner.send("POST", f"files/{folder}/links", {"role": role}, status=201)
    for place, status in statuses.items():
        connection = http.client.HTTPConnection(edges[1], timeout=30)
        if place == "POST":
            connection.request(
                "POST", made["path"], form, {"Content-Type": "multipart/form-data; boundary=x"})
        else:
            connection.request("GET", made["path"] + place)
        answer = connection.getresponse()
        content = answer.read()
        assert answer.status == status, (role, place, answer.status, content)
        if role == "uploader":
            assert b"secret" not in content and b"inner" not in content, (place, content)
        elif place == "/file":
            assert content == b"secret", content

# To S3 a drive is a bucket. Whoever may read it from its root may use it as such, but only the owner hears what a drive
# does instead of what buckets do.
s3_readers, s3_writers = ("owner", "viewer", "editor"), ("owner", "editor")
s3_table = {
    ("HEAD", ""): (200, s3_readers), ("GET", ""): (200, s3_readers), ("GET", "/file"): (200, s3_readers),
    ("GET", "/file?versionId=null"): (404, s3_readers), ("GET", "?uploads"): (200, s3_writers),
    ("PUT", "/by-s3"): (200, s3_writers), ("POST", "/parts?uploads"): (200, s3_writers),
    ("DELETE", "/by-s3"): (204, s3_writers), ("PUT", "?versioning"): (404, ("owner",)), ("DELETE", ""): (404, ("owner",)),
}
versioning = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def check_s3(name, drive, status, method, path, edge):
    connection = http.client.HTTPConnection(edges[edge % len(edges)], timeout=30)
    headers = {"Authorization": f"Bearer {users[name].token}"} if users[name].token else {}
    connection.request(
        method, f"/{drive}{path}", versioning if "versioning" in path else b"x" if method == "PUT" else None, headers)
    answer = connection.getresponse()
    content = answer.read()
    assert answer.status == status, (name, method, drive, path, answer.status, content)


for (method, path), (status, allowed) in s3_table.items():
    for place, name in enumerate(sorted(users, key=lambda name: name == "owner")):
        check_s3(name, "the-owner", status if name in allowed else 403, method, path, place)
        # Members have the same roles in the drive of their team.
        role = {"member": "viewer", "leader": "editor"}.get(name)
        check_s3(name, "the-team", status if role in allowed else 403, method, path, place)

# Some clients make an empty folder by its key, and look for it.
for method, path, status in (("PUT", "/empty/", 200), ("HEAD", "/empty/", 200), ("GET", "/empty/", 200),
                             ("DELETE", "/empty/", 204), ("HEAD", "/empty/", 404)):
    connection = http.client.HTTPConnection(edges[0], timeout=30)
    connection.request(method, f"/the-owner{path}", None, {
        "Authorization": f"Bearer {owner.token}", "Content-Length": "0"})
    answer = connection.getresponse()
    assert (answer.status, answer.read() if status == 200 else b"") == (status, b""), (method, path, answer.status)
actions = owner.send("GET", "audit?drive=the-owner&limit=100")["entries"]
assert any(entry["name"] == "by-s3" and entry["username"] == "the-editor" for entry in actions), actions
print("everybody may do what the table says")
