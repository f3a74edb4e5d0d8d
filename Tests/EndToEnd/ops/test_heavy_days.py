"""A family's and a firm's heaviest day reach none of the budgets that exist against abuse."""

import concurrent.futures
import contextlib
import http.client
import resource
import urllib.parse

import pytest

from support.cluster import Client, Cluster, wait_for
from support.smtp import MailServer
from support.webdav import lock

QUOTA_BYTES = 2 << 30
PASSWORD = "a long enough phrase"


class Remote(Client):
    """A client at an address that isn't loopback, to which the limits per address apply."""

    timeout_seconds = 120
    address = "203.0.113.7"

    def send(self, *arguments, **options):
        return super().send(*arguments, X_Forwarded_For=self.address, **options)


@pytest.fixture
def server(tmp_path):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    cluster = Cluster(tmp_path / "server", nodes=1)
    cluster.create()
    cluster.node_options = ("--trusted-proxies", "127.0.0.1", "--public-url", cluster.url())
    with cluster:
        yield cluster


def at_once(action, values):
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        return list(pool.map(action, values))


def sign_in(server, name, typos=0):
    for typo in range(typos):
        Remote(server).send("POST", "sessions", {"username": name, "password": f"{PASSWORD}{typo}"}, status=401)
    session = Remote(server).send("POST", "sessions", {"username": name, "password": PASSWORD}, status=201)
    return Remote(server, session["token"], name, PASSWORD)


def add_users(server, admin, count):
    """Each of them mistypes their password three times, at the same address."""
    names = [f"member{number}" for number in range(count)]
    for name in names:
        admin.send("POST", "users", {"username": name, "password": PASSWORD, "quota_bytes": QUOTA_BYTES}, status=201)
    return at_once(lambda name: sign_in(server, name, typos=3), names)


def change_all(user, changes):
    for start in range(0, len(changes), 500):
        results = user.send("POST", "batch", {"changes": changes[start:start + 500]})["results"]
        assert [result for result in results if "problem" in result] == []


def test_a_family_sorts_its_photos_and_collects_those_of_a_wedding(server):
    parent, child = add_users(server, server.add_user("--administrator"), 2)
    for _ in range(20):
        sign_in(server, parent.name)
    photos = [f"{number // 500}/IMG_{number}.raw" for number in range(10_000)]
    album = parent.send("POST", "folders", {"path": f"{parent.name}/Photos"}, status=201)
    parent.send("POST", f"files/{album['id']}/grants", {"username": child.name, "role": "editor"}, status=201)
    parent.put_files(f"{parent.name}/Photos", dict.fromkeys(photos, b"photo"))

    # Somebody who doesn't own the drive renames every photo, shares many, and deletes the rest.
    folders = child.send("GET", f"files/{album['id']}/children")["files"]
    files = [file for folder in folders for file in child.send("GET", f"files/{folder['id']}/children?limit=500")["files"]]
    assert len(files) == len(photos)
    change_all(child, [{"action": "move", "id": file["id"], "parent_id": file["parent_id"], "name": f"2026 {file['name']}"}
                       for file in files])
    for file in files[:300]:
        parent.send("POST", f"files/{file['id']}/links", {}, status=201)
    change_all(child, [{"action": "delete", "id": file["id"]} for file in files[300:]])

    # The guests share the hall's address, and send videos at the same time.
    link = parent.send("POST", f"files/{album['id']}/links", {"role": "uploader"}, status=201)
    target = urllib.parse.urlsplit(link["url"]).path + "?upload"
    keys = [f"guest-{number:032}" for number in range(80)]
    plan = {"name": "VID_1.mp4", "size": 9 << 20, "sender": "A guest"}
    uploads = [Remote(server).send("PUT", target, plan, Upload_Key=key) for key in keys]
    for key, upload in zip(keys, uploads, strict=True):
        Remote(server).send("PUT", f"{target}={upload['id']}&chunk=1", bytes(upload["chunk_size"]), Upload_Key=key)


def test_a_firm_works_in_one_team_drive_from_one_address(server, tmp_path):
    admin = server.add_user("--administrator")
    users = add_users(server, admin, 150)
    admin.send("POST", "teams", {"name": "firm", "quota_bytes": 10 * QUOTA_BYTES}, status=201)
    for user in users:
        admin.send("PUT", f"teams/firm/members/{user.name}", {"role": "editor"}, status=204)
    wait_for("the last member has access", lambda: "firm" in str(users[-1].send("GET", "drives")))

    def work(user):
        """Keeps ten documents open, saves another often, and has five uploads under way."""
        folder = f"firm/{user.name}"
        user.put_files(folder, {f"{number}.docx": b"text" for number in range(11)})
        for number in range(10):
            lock(user, f"{folder}/{number}.docx")
        for number in range(20):
            user.send("PUT", f"content/{folder}/10.docx", f"save {number}".encode())
        for number in range(5):
            user.send("POST", "uploads", {"path": f"{folder}/{number}.mp4", "size": 9 << 20}, status=201)

    at_once(work, users)

    # Each has eight tabs and devices, which all wait for updates.
    with contextlib.ExitStack() as stack:
        polls = []
        for user in users:
            state = user.send("GET", "notifications?wait=0")["state"]
            for _ in range(8):
                poll = stack.enter_context(contextlib.closing(http.client.HTTPConnection(user.edge, timeout=120)))
                poll.request("GET", f"/v1/notifications?since={state}&wait=30",
                             headers={"Authorization": f"Bearer {user.token}", "X-Forwarded-For": user.address})
                polls.append(poll)
        assert {poll.getresponse().status for poll in polls} == {200}

    # One of them shares a handbook with each colleague, and mails a price list to the customers.
    sender = users[0]
    file = sender.send("PUT", f"content/{sender.name}/Prices.txt", b"prices", status=201)
    for user in users[1:]:
        sender.send("POST", f"files/{file['id']}/grants", {"username": user.name, "role": "viewer"}, status=201)
    link = sender.send("POST", f"files/{file['id']}/links", {}, status=201)
    with MailServer(tmp_path / "mail") as mail:
        mail.serve(server)
        wait_for("the edge knows the mail server", lambda: sender.send("GET", "me/mail")["available"])
        for batch in range(20):
            to = [f"{batch}.{number}@example.net" for number in range(10)]
            sender.send("POST", f"files/{file['id']}/links/{link['id']}/mail", {"to": to}, status=204)
            wait_for("these customers have the link", lambda batch=batch: len(mail.messages) >= 10 * (batch + 1))
    at_once(lambda _: Remote(server).send("GET", urllib.parse.urlsplit(link["url"]).path), range(1_000))
