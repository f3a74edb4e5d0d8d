"""The runbook for backups, carried out as it is written: users and their files move to another cluster.

usage: backup.py HOLDFAST CLUSTER_DIRECTORY RUNBOOK DIRECTORY     the last is empty
"""

import os
import re
import subprocess
import sys
import time
import urllib.parse

import files_client
from files_client import Client, cluster, edges, operate, program, sign_in, wait

runbook, directory = sys.argv[3:5]
root = os.path.dirname(os.path.dirname(runbook))
backup = os.path.join(directory, "backup")
restored = os.path.join(directory, "restored")
first_port = int(edges[0].rpartition(":")[2]) - 1


def commands(heading):
    """What the runbook says to run below a heading, without the paths that it chooses."""
    text = open(runbook).read().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    lines = re.findall(r"^    (.*)$", text, re.MULTILINE)
    return [line for line in lines if not re.match("(CLUSTER|BACKUP)=", line)]


def carry_out(lines, of):
    """The output. Fails if a command does."""
    variables = {
        **os.environ, "CLUSTER": of, "BACKUP": backup, "HOLDFAST_PROGRAM": program,
        "PATH": os.path.dirname(program) + ":" + os.environ["PATH"]}
    for name in ("HOLDFAST_KEY", "HOLDFAST_SECRET", "HOLDFAST_EDGES", "HOLDFAST_CA"):
        variables.pop(name, None)
    done = subprocess.run(
        ["bash", "-euc", "\n".join(lines)], cwd=root, env=variables, capture_output=True, text=True,
        timeout=120)
    assert done.returncode == 0, (lines, done)
    return done.stdout


def files_of(user, folder):
    """The contents of all files below a folder by their paths, and the paths of folders. Of files whose device told no
    time, a backup keeps that of the upload in seconds."""
    found = {}
    for file in user.send("GET", f"files/{folder}/children?limit=1000")["files"]:
        found[file["path"]] = None
        if file["kind"] == "folder":
            found |= files_of(user, file["id"])
        else:
            found[file["path"]] = (
                user.send("GET", f"content/{file['path']}"), file["modified_at"][:20],
                file["mime_type"])
    return found


# Somebody with files, somebody whose drive is another's now, and somebody who is disabled.
ada = sign_in("ada", operate("add", "ada", "--quota", "50000000"))
bob = sign_in("bob", operate("add", "bob"))
operate("add", "eve", "--administrator")
operate("disable", "eve")
root_folder = ada.send("GET", "files?path=ada")["id"]
ada.send("PUT", "content/ada/notes/plan & <more>.txt?parents=true", b"first", status=201)
ada.send("PUT", "content/ada/notes/Grüße/empty?parents=true", b"", status=201)
ada.send("PUT", "content/ada/old?modified_at=2001-02-03T04:05:06.789Z", b"old", status=201)
ada.send("PUT", "content/ada/large", os.urandom(12_000_000), status=201)
ada.send("POST", "folders", {"path": "ada/nothing in it"}, status=201)
bob.send("PUT", "content/bob/inherited", b"of bob", status=201)
operate("remove", "bob", "--heir", "ada")
# A team with two drives, and the drive of a deleted team, which passed through a deleted user's hands.
boss = sign_in("boss", operate("add", "boss", "--administrator"))
operate("add", "dan")
for team in ("crew", "gone"):
    boss.send("POST", "teams", {"name": team, "quota_bytes": 1000}, status=201)
    boss.send("PUT", f"teams/{team}/members/ada", {"role": "editor"}, status=None)
boss.send("POST", "teams/crew/drives", {"name": "crew-plans"}, status=201)
wait("ada is in both teams", lambda: len(ada.send("GET", "teams")["teams"]) == 2 and len(ada.send("GET", "drives")["drives"]) >= 5)
for drive in ("crew", "crew-plans", "gone"):
    ada.send("PUT", f"content/{drive}/file", drive.encode(), status=201)
boss.send("DELETE", "teams/gone?heir=dan", status=204)
operate("remove", "dan", "--heir", "ada")
operate("remove", "boss", "--heir", "crew")
# Edges take bob for the owner of the drive for up to a second.
time.sleep(1.5)
cursor = ada.send("GET", f"changes?folder={root_folder}")["cursor"]

# The second run takes over what has changed since the first.
carry_out(commands("Save"), cluster)
ada.send("PUT", "content/ada/notes/plan & <more>.txt", b"second")
ada.send("DELETE", f"files/{ada.send('GET', 'files?path=ada/notes/Grüße/empty')['id']}", status=None)
carry_out(commands("Save"), cluster)
with open(f"{backup}/drives/ada/notes/plan & <more>.txt") as file:
    assert file.read() == "second"
assert not os.path.exists(f"{backup}/drives/ada/notes/Grüße/empty")
saved = files_of(ada, root_folder)
drives = {drive["name"]: (drive["role"], drive["quota_bytes"]) for drive in ada.send("GET", "drives")["drives"]}
all_drives = {"admin", "eve", "ada", "bob", "boss", "dan", "crew", "crew-plans", "gone"}
assert set(os.listdir(f"{backup}/drives")) == all_drives == {"admin", "eve", *drives}, drives

# Another cluster, with the same users and files.
make, restore = commands("Restore")[:2]
make += f" --nodes 3 --base-port {first_port + 500}"
try:
    carry_out([make], restored)
    said = carry_out([restore], restored)
    files_client.edges[:] = [f"127.0.0.1:{first_port + 501 + node}" for node in range(3)]
    invitations = dict(re.findall(r"/ui/#/invitation/([a-z]+)/(\S+)", said))
    assert list(invitations) == ["ada"], said
    accept = {"username": "ada", "token": invitations["ada"], "password": "correct horse"}
    again = Client(Client().send("POST", "invitations", accept, status=201)["token"])
    root_folder = again.send("GET", "files?path=ada")["id"]
    found = files_of(again, root_folder)
    assert found == saved, {path for path in saved if found.get(path) != saved[path]}
    old = again.send("GET", "files?path=ada/old")["modified_at"]
    assert old.startswith("2001-02-03T04:05:06.789"), old
    assert again.send("GET", "content/bob/inherited") == b"of bob"
    assert {d["name"]: (d["role"], d["quota_bytes"]) for d in again.send("GET", "drives")["drives"]} == drives
    for drive in ("crew", "crew-plans", "gone"):
        assert again.send("GET", f"content/{drive}/file") == drive.encode()
    assert again.send("GET", f"changes?folder={root_folder}&since={urllib.parse.quote(cursor)}")["reset"]
    users = subprocess.run(
        [program, "user", "list", "--dir", restored], capture_output=True, text=True, timeout=60,
        check=True).stdout.splitlines()
    assert users == ["ada", "admin  administrator", "eve  administrator  disabled"], users
finally:
    subprocess.run(
        [f"{root}/cluster/down", "--dir", restored, "--wipe"], capture_output=True, check=True,
        timeout=60)
print("everything is in the other cluster")
