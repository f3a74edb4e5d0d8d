"""The commands for drives, as users use them after holdfast login.

usage: drive_commands.py HOLDFAST CLUSTER_DIRECTORY
"""

import base64
import hmac
import json
import os
import struct
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

from files_client import Client, cluster, edges, operate, program


class User:
    """Somebody at a machine of their own, where they are signed in."""

    def __init__(self, name, edge, *options):
        self.name = name
        self.home = tempfile.mkdtemp()
        self.variables = {"HOME": self.home, "PATH": os.environ["PATH"]}
        self.password = operate("add", name, *options)
        password = self.file("password", self.password + "\n")
        self.run("login", f"http://{edges[edge]}", "--username", name, "--password-file", password)

    @property
    def session(self):
        """The settings that login has left."""
        with open(os.path.join(self.home, ".config/holdfast/session")) as file:
            return dict(line.strip().split(" = ", 1) for line in file)

    @property
    def client(self):
        return Client(self.session["token"])

    def file(self, name, text):
        path = os.path.join(self.home, name)
        with open(path, "w") as file:
            file.write(text)
        return path

    def run(self, *words, status=0, says=False, given=None, **variables):
        """The output, or the errors and notes of a command that fails or `says` something."""
        done = subprocess.run(
            [program, *words], capture_output=True, text=True, timeout=60, input=given,
            env={**self.variables, **variables})
        assert done.returncode == status, (words, done)
        return done.stderr if status or says else done.stdout

    def lines(self, *words):
        return [json.loads(line) for line in self.run(*words, "--json").splitlines()]

    def put(self, path, text):
        self.run("put", "--quiet", self.file("source", text), path)


def wait(holds, seconds=10):
    """For what somebody else's group is told in the background."""
    deadline = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.05)


ada, bob = User("ada", 0), User("bob", 1)

# Versions.
ada.put("ada/notes/plan", "first")
ada.put("ada/notes/plan", "second")
present, older = ada.lines("versions", "ada/notes/plan")
assert present["isLatest"] and present["sizeBytes"] == 6, present
assert not older["isLatest"] and older["sizeBytes"] == 5 and older["key"] == "notes/plan", older
assert ada.run("versions", "list", "ada/notes/plan").startswith("* ")
assert "versions restore" in ada.run(
    "cat", "ada/notes/plan", "--version", older["version"], status=1)
assert "--version ID" in ada.run("versions", "restore", "ada/notes/plan", status=1)
ada.run("versions", "restore", "ada/notes/plan", "--version", older["version"])
assert ada.run("cat", "ada/notes/plan") == "first"
assert "no such version" in ada.run(
    "versions", "restore", "ada/notes/plan", "--version", "abc", status=4)
assert "--all" in ada.run("versions", "delete", "ada/notes/plan", status=2)
ada.run("versions", "delete", "ada/notes/plan", "--version", older["version"])
assert older["version"] not in {line["version"] for line in ada.lines("versions", "ada/notes/plan")}
assert "one file at a time" in ada.run("versions", "ada/notes", status=2)
assert "always keep" in ada.run("versions", "keep", "ada", status=2)

# Buckets of the same user need a permission, which edges learn within a second.
assert "administrator" in ada.run("put", ada.file("source", "first"), "adas-bucket/a", status=5)
for name in ("ada", "bob"):
    operate("allow-buckets", name)
wait(lambda: ada.client.send("GET", "me")["may_create_buckets"])
ada.put("adas-bucket/a", "first")
ada.run("versions", "keep", "adas-bucket")
ada.put("adas-bucket/a", "second")
assert len(ada.lines("versions", "adas-bucket/a")) == 2

# Trash. A path names what was deleted last, and a file comes back without its deleted folder.
ada.put("ada/notes/list", "old")
ada.run("rm", "ada/notes/list")
ada.put("ada/notes/list", "newer")
ada.run("rm", "ada/notes/list")
newer, old = ada.lines("trash")
assert newer["path"] == old["path"] == "ada/notes/list" and newer["deletedBy"] == "ada", newer
assert (newer["sizeBytes"], old["sizeBytes"]) == (5, 3)
assert newer["id"] in ada.run("trash") and ada.run("trash", "ada/other") == ""
assert ada.run("trash", "restore", "ada/notes/list") == "restored ada/notes/list\n"
assert ada.run("cat", "ada/notes/list") == "newer"
assert "--name" in ada.run("trash", "restore", old["id"], status=1)
ada.run("trash", "restore", old["id"], "--name", "older list")
assert ada.run("cat", "ada/notes/older list") == "old"
assert ada.lines("trash", "ada/notes") == []
assert "not in the trash" in ada.run("trash", "restore", "ada/notes/list", status=4)
assert "not in the trash" in ada.run("trash", "restore", old["id"], status=4)
ada.run("rm", "--quiet", "--recursive", "ada/notes/")
(notes,) = ada.lines("trash")
assert notes["isFolder"] and notes["path"] == "ada/notes", notes
assert "--yes" in ada.run("trash", "purge", "ada/notes/list", status=2)
ada.run("trash", "purge", "ada/notes/list", "--yes")
ada.run("trash", "purge", "ada/notes/list", status=4)
assert ada.run("trash", "restore", "ada/notes/plan") == "restored ada/notes/plan\n"
ada.put("ada/gone", "x")
ada.run("rm", "ada/gone")
assert "--yes" in ada.run("trash", "empty", status=2)
ada.run("trash", "empty", "--yes")
assert ada.lines("trash") == []
assert "can't be moved or deleted" in ada.run("rm", "--recursive", "ada", status=1)

# Sharing.
assert ada.lines("share", "ada/notes") == [{"user": "ada", "role": "owner"}]
ada.run("share", "ada/notes", "--with", "bob", "--role", "editor")
ada.run("share", "ada/notes/plan", "--with", "bob")
owner, editor, viewer = ada.lines("share", "ada/notes/plan")
assert (editor["user"], editor["role"], editor["path"]) == ("bob", "editor", "ada/notes")
assert (viewer["role"], viewer["path"]) == ("viewer", "ada/notes/plan")
assert len(ada.lines("share", "--by-me")) == 2
assert "bob" in ada.run("share", "--by-me") and "ada/notes" in ada.run("share", "ada/notes")
assert "as editor of ada/notes" in ada.run("share", "ada/notes/plan", "--revoke", "bob", status=1)
wait(lambda: "notes" in {share["name"] for share in bob.lines("share", "--with-me")})
shares = {share["name"]: share for share in bob.lines("share", "--with-me")}
assert shares["notes"]["role"] == "editor" and shares["notes"]["sharedBy"] == "ada", shares
assert "notes/" in bob.run("share", "--with-me")
ada.run("share", "ada/notes", "--revoke", "bob")
wait(lambda: "notes" not in {share["name"] for share in bob.lines("share", "--with-me")})
ada.run("share", "ada/notes", "--with", "nobody-there", status=4)
ada.run("share", "ada/notes", "--with", "bob", "--role", "king", status=2)
ada.run("share", "nothing/notes", status=4)


# A folder that moves stays shared, and keeps its versions.
ada.run("share", "ada/notes", "--with", "bob")
versions = len(ada.lines("versions", "ada/notes/plan"))
ada.run("mv", "--quiet", "ada/notes", "ada/new notes")
assert len(ada.lines("versions", "ada/new notes/plan")) == versions > 1
assert {"bob"} < {share["user"] for share in ada.lines("share", "ada/new notes")} | {"x"}
ada.run("mv", "--quiet", "ada/new notes/plan", "ada/")
ada.run("mv", "--quiet", "ada/plan", "ada/new notes/the plan")
ada.run("mv", "--quiet", "ada/new notes/the plan", "ada/new notes/plan")
ada.run("mv", "--quiet", "ada/new notes", "ada/New Notes")
assert "New Notes/" in ada.run("ls", "ada")
ada.run("mv", "--quiet", "ada/New Notes", "ada/notes")


# Links.
def opened(url):
    try:
        with urllib.request.urlopen(url, timeout=30) as answer:
            return answer.read()
    except urllib.error.HTTPError as error:
        return error.code


url = ada.run("link", "ada/notes/plan", "--expires", "30d", "--label", "for Eve").strip()
assert opened(url) == b"first"
secret = ada.file("secret", "open sesame\n")
locked = ada.run("link", "create", "ada/notes", "--password-file", secret).strip()
assert b"assword" in opened(locked)
(link,) = ada.lines("link", "ada/notes/plan", "--list")
assert link["label"] == "for Eve" and link["expires"] and not link["hasPassword"], link
assert "for Eve" in ada.run("link", "ada/notes/plan", "--list")
assert "password" in ada.run("link", "ada/notes", "--list")
assert "same" in ada.run("link", "ada/notes/plan", "--change", link["id"], "--label", "for all", "--downloads", "9")
(changed,) = ada.lines("link", "ada/notes/plan", "--list")
assert changed == link | {"label": "for all", "mostDownloads": 9}, changed
ada.run("link", "ada/notes/plan", "--change", "abc", "--label", "x", status=4)
ada.run("link", "ada/notes/plan", "--revoke", "abc", status=4)
ada.run("link", "ada/notes/plan", "--revoke", link["id"])
assert opened(url) == 404
assert "--revoke ID" in ada.run("link", "revoke", locked, status=2)
assert "access key" in ada.run("link", "adas-bucket/a", status=2)
assert "access key" in ada.run("link", "ada/notes", "--prefix", status=2)

# A link can collect files, or end after some downloads.
ada.run("link", "ada/notes/plan", "--upload", status=2)
ada.run("link", "ada/notes", "--upload", "--downloads", "2", status=2)
collecting = ada.run("link", "ada/notes", "--upload").strip()
assert b"<!doctype html>" in opened(collecting)
assert {"viewer", "uploader"} == {link["role"] for link in ada.lines("link", "ada/notes", "--list")}
assert "collects files" in ada.run("link", "ada/notes", "--list")
once = ada.run("link", "ada/notes/plan", "--downloads", "1").strip()
assert opened(once) == b"first" and opened(once) == 403
(link,) = ada.lines("link", "ada/notes/plan", "--list")
assert link["downloads"] == link["mostDownloads"] == 1, link
assert "1 of 1 downloads" in ada.run("link", "ada/notes/plan", "--list")


# What others share is used by its id, which ls shows.
def place(user, name):
    """The path of something that is shared with a user, once they know of it."""
    def found():
        return [line["path"] for line in user.lines("ls") if line.get("name") == name]
    wait(found)
    return found()[0]


ada.put("ada/team work/inner/one", "1")
ada.run("share", "ada/team work", "--with", "bob", "--role", "editor")
work = place(bob, "team work/")
assert work.startswith("ada:") and work in bob.run("ls")
assert "inner/" in bob.run("ls", work)
assert [line["key"] for line in bob.lines("ls", work, "--recursive")] == ["inner/one"]
assert bob.run("cat", f"{work}/inner/one") == "1"
bob.put(f"{work}/inner/two", "from bob")
assert ada.run("cat", "ada/team work/inner/two") == "from bob"
assert bob.lines("stat", f"{work}/inner/two")[0]["sizeBytes"] == 8
assert bob.lines("stat", work)[0]["files"] == 2
assert bob.lines("du", work)[-1]["objects"] == 2
bob.run("get", "--quiet", work, f"{bob.home}/work")
assert sorted(os.listdir(f"{bob.home}/work/inner")) == ["one", "two"]
bob.run("cp", "--quiet", f"{work}/inner/one", f"{work}/copies/")
bob.run("mv", "--quiet", f"{work}/copies", f"{work}/moved")
assert ada.run("cat", "ada/team work/moved/one") == "1"
# To another drive, and back.
bob.run("cp", "--quiet", f"{work}/inner", "bob/mine")
assert bob.run("cat", "bob/mine/two") == "from bob"
bob.run("mv", "--quiet", "bob/mine/two", f"{work}/inner/three")
assert ada.run("cat", "ada/team work/inner/three") == "from bob"
bob.run("cat", "bob/mine/two", status=4)
bob.run("rm", f"{work}/inner", status=4)
bob.run("rm", f"{work}/inner/three")
bob.run("rm", "--recursive", "--quiet", f"{work}/moved")
assert [line["key"] for line in bob.lines("ls", work) if "key" in line] == []
assert "get it, and put it there" in bob.run("cp", work + "/inner/one", "bobs-bucket/", status=1)
assert "access key" in bob.run(
    "ls", work, status=2, HOLDFAST_KEY="x", HOLDFAST_SECRET="y", HOLDFAST_EDGES=f"http://{edges[2]}")

# An uploader adds files, and sees nothing.
ada.client.send("POST", "folders", {"path": "ada/inbox"}, 201)
ada.run("share", "ada/inbox", "--with", "bob", "--role", "uploader")
inbox = place(bob, "inbox/")
bob.put(f"{inbox}/letter", "dear ada")
assert ada.run("cat", "ada/inbox/letter") == "dear ada"
bob.run("cat", f"{inbox}/letter", status=4)

# Teams.
carol = User("carol", 2, "--administrator")
assert "administrators" in bob.run("team", "create", "gang", status=5)
carol.run("team", "create", "crew", "--quota", "1000000000")
carol.run("team", "drive", "crew", "crew-photos")
carol.run("team", "add", "crew", "ada", "--role", "manager")
# All edges know a member within a second.
time.sleep(1.1)
assert "bob is now viewer in crew" in ada.run("team", "add", "crew", "bob", "--role", "viewer")
time.sleep(1.1)
members = {line["user"]: line["role"] for line in bob.lines("team", "members", "crew")}
assert members == {"ada": "manager", "bob": "viewer"}, members
assert [(line["team"], line["members"]) for line in ada.lines("team", "list")] == [("crew", 2)]
assert "ada" in carol.run("team", "list")
assert place(ada, "crew") == "crew" and place(bob, "crew-photos") == "crew-photos"
ada.put("crew/plans/a", "ours")
assert bob.run("cat", "crew/plans/a") == "ours" and "plans/" in bob.run("ls", "crew")
bob.run("put", "--quiet", bob.file("source", "x"), "crew/b", status=5)
ada.run("share", "ada/notes", "--with", "crew", "--role", "editor")
wait(lambda: "crew" in {share.get("team") for share in bob.lines("share", "--with-me")})
ada.run("share", "ada/notes", "--revoke", "crew")
bob.run("team", "remove", "crew", "bob")
wait(lambda: bob.lines("team", "list") == [])
carol.run("team", "add", "crew", status=2)
assert "--heir" in carol.run("team", "delete", "crew", status=2)
carol.run("team", "delete", "crew", "--heir", "carol")
wait(lambda: "crew" in {line.get("bucket") for line in carol.lines("ls")})
assert carol.run("cat", "crew/plans/a") == "ours"

# The log of a drive.
actions = ada.lines("audit")
assert {"signedIn", "created", "shared", "linkCreated"} <= {line["action"] for line in actions}
assert {"ada", "bob"} <= {line["user"] for line in actions}
assert ada.lines("audit", "ada", "--last", "2") == actions[:2]
assert "command line" in ada.run("audit", "--last", "5")
bob.run("audit", "ada", status=4)
ada.run("audit", "ada/notes", status=2)


# Whole folders. Small files travel together, and keep what they are.
def tree(folder):
    """The paths of all files below a folder, with their bytes."""
    found = {}
    for directory, _, names in os.walk(folder):
        for name in names:
            path = os.path.join(directory, name)
            with open(path, "rb") as file:
                found[os.path.relpath(path, folder)] = file.read()
    return found


source = os.path.join(ada.home, "tree")
for number in range(300):
    folder = os.path.join(source, f"folder {number % 7}", "é" * 60)
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, f"{number}.txt"), "wb") as file:
        file.write(bytes([number % 256]) * number)
with open(os.path.join(source, "larger"), "wb") as file:
    file.write(os.urandom(3 << 20))
os.chmod(os.path.join(source, "larger"), 0o755)
os.chmod(os.path.join(source, "folder 0", "é" * 60, "0.txt"), 0o755)
for path in tree(source):
    os.utime(os.path.join(source, path), (1e9, 1e9 + 0.25))
assert "stored 301 files" in ada.run("put", source, "ada/tree", says=True)
assert "fetched 301 files" in ada.run("get", "ada/tree", f"{ada.home}/back", says=True)
assert tree(f"{ada.home}/back") == tree(source)
assert "301 were the same" in ada.run("put", "--skip-same", source, "ada/tree", says=True)
for path in sorted(tree(source))[:5]:
    with open(os.path.join(source, path), "a") as file:
        file.write("more")
said = ada.run("put", "--skip-same", source, "ada/tree", says=True)
assert "stored 5 files" in said and "296 were the same" in said, said
said = ada.run("get", "--skip-same", "ada/tree", f"{ada.home}/back", says=True)
assert "fetched 5 files" in said and "296 were the same" in said, said
assert tree(f"{ada.home}/back") == tree(source)
kept = f"{ada.home}/kept"
assert "fetched 301 files" in ada.run("get", "--skip-unchanged", "ada/tree", kept, says=True)
# This copy has other times, so the first run reads it.
assert "301 were the same" in ada.run("get", "--skip-unchanged", "ada/tree", f"{ada.home}/back", says=True)


def scramble(path, keeps_time):
    """Gives a file other bytes of the same number."""
    before = os.stat(path)
    with open(path, "wb") as file:
        file.write(os.urandom(before.st_size))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns + (0 if keeps_time else 2 * 10**9)))


hidden, edited = (f"folder {number % 7}/{'é' * 60}/{number}.txt" for number in (100, 101))
for command, folder in ("get", kept), ("get", f"{ada.home}/back"), ("put", source):
    scramble(f"{folder}/{hidden}", keeps_time=True)
    scramble(f"{folder}/{edited}", keeps_time=False)
    places = (folder, "ada/tree") if command == "put" else ("ada/tree", folder)
    for option in "--skip-unchanged", "--skip-same":
        said = ada.run(command, option, *places, says=True)
        assert " 1 file" in said and "300 were the same" in said, (command, option, said)
    assert tree(folder) == tree(source)
for stricter in "--skip-same", "--verify":
    scramble(f"{kept}/{hidden}", keeps_time=True)
    ada.run("get", "--quiet", "--skip-unchanged", stricter, "ada/tree", kept)
    assert tree(kept) == tree(source), stricter
# A writer that states no time may write twice within a second.
for turn in range(5):
    ada.client.send("PUT", "content/ada/racing/file?parents=true", b"turn %d" % turn, status=200 if turn else 201)
    ada.run("get", "--quiet", "--skip-unchanged", "ada/racing", f"{ada.home}/racing")
    assert tree(f"{ada.home}/racing") == {"file": b"turn %d" % turn}
ada.run("get", "--quiet", "--verify", "ada/tree", f"{ada.home}/verified")
assert tree(f"{ada.home}/verified") == tree(source)
for path, runs in (("larger", True), ("folder 0/" + "é" * 60 + "/0.txt", True),
                   ("folder 1/" + "é" * 60 + "/1.txt", False)):
    assert ada.client.send("GET", f"files?path=ada/tree/{path}")["executable"] == runs, path
    # By an archive, and one by one.
    for folder in ("back", "verified"):
        assert os.access(os.path.join(ada.home, folder, path), os.X_OK) == runs, (folder, path)
both = os.path.join(ada.home, "both")
os.mkdir(both)
for name in ("Read me", "read ME"):
    with open(os.path.join(both, name), "w") as file:
        file.write(name)
assert "one name in a drive" in ada.run("put", both, "ada/both", status=3)
assert ada.run("cat", "ada/both/Read me") == "Read me"

# Folders without files are copied and deleted like others.
ada.client.send("POST", "folders", {"path": "ada/hollow/a/b", "parents": True}, 201)
ada.run("cp", "ada/hollow", "ada/hollow too")
assert [line["key"] for line in ada.lines("ls", "ada/hollow too/", "--recursive")] == [
    "hollow too/a/b/"]
assert "nothing to do" not in ada.run("rm", "--recursive", "ada/hollow", says=True)
assert "hollow/" not in ada.run("ls", "ada")

# A large file goes up in chunks, and a second run sends only those that are missing.
large = os.path.join(ada.home, "large")
with open(large, "wb") as file:
    for _ in range(160):
        file.write(os.urandom(1 << 20))
first = subprocess.Popen(
    [program, "put", "--quiet", "--jobs", "1", large, "ada/large"], env=ada.variables)
uploads = lambda: ada.client.send("GET", "uploads")["uploads"]
wait(lambda: any(upload["received"] > 1 for upload in uploads()), 60)
first.kill()
first.wait()
assert "were there from an earlier run" in ada.run("put", large, "ada/large", says=True)
assert uploads() == []
ada.run("get", "--quiet", "--verify", "ada/large", f"{ada.home}/down")
with open(large, "rb") as sent, open(f"{ada.home}/down/large", "rb") as received:
    assert sent.read() == received.read()

# A client knows all edges that it was told, and reads a password from a pipe.
dead = "http://127.0.0.1:9"
ada.run(
    "login", f"{dead},http://{edges[3]}", "--username", "ada", "--password-file", "/dev/stdin",
    given=ada.password + "\n")
assert ada.session["edges"] == f"{dead},http://{edges[3]}"
assert ada.run("cat", "ada/notes/plan") == "first"
ada.run(
    "login", "--username", "ada", "--password-file", "/dev/stdin", given=ada.password + "\n",
    HOLDFAST_EDGES=",".join(f"http://{edge}" for edge in edges))
assert len(ada.session["edges"].split(",")) == len(edges)



def code(secret):
    """What an app shows now (RFC 6238)."""
    digest = hmac.digest(
        base64.b32decode(secret), struct.pack(">Q", int(time.time()) // 30), "sha1")
    start = digest[-1] & 15
    return f"{(struct.unpack_from('>I', digest, start)[0] & 0x7FFFFFFF) % 10**6:06}"


# With a second factor, login needs a code.
secret = carol.client.send("POST", "me/two-factor", {}, None)["secret"]
recovery = carol.client.send("PUT", "me/two-factor", {
    "secret": secret, "code": code(secret),
}, None)["recovery_codes"]
again = [
    "login", f"http://{edges[2]}", "--username", "carol", "--password-file",
    carol.file("password", carol.password + "\n")]
assert "code-needed" in carol.run(*again, status=1)
carol.run(*again, "--code", recovery[0])
carol.run("ls")

# An access key is used instead of the session, and says so where it is not enough.
made = subprocess.run(
    [program, "key", "create", "ada", "--dir", cluster, "--json"],
    capture_output=True, check=True)
key = json.loads(made.stdout)
with_key = {
    "HOLDFAST_KEY": key["key"], "HOLDFAST_SECRET": key["secret"],
    "HOLDFAST_EDGES": f"http://{edges[2]}"}
assert ada.run("cat", "ada/notes/plan", **with_key) == "first"
for words in (["trash"], ["share", "ada/notes"]):
    assert key["key"] in ada.run(*words, status=2, **with_key)
assert "holdfast login" in ada.run("link", "ada/notes", "--label", "x", status=2, **with_key)

# Somebody who is not signed in learns how.
ada.run("logout")
assert not os.path.exists(os.path.join(ada.home, ".config/holdfast/session"))
assert "holdfast login" in ada.run("trash", status=2)
print("the commands do with drives what users want")
