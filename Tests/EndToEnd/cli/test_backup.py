"""Runs the commands of `ops/guide/backup.md` as they are written."""

import os
import re
import subprocess
import urllib.parse

import pytest

from cli.shell import Shell
from support.cluster import PROGRAM, ROOT, Client, Cluster, free_base_port, wait_for

ADAS_DRIVES = {"ada", "bob", "boss", "dan", "crew", "crew-plans", "gone"}


def commands(heading):
    """The commands in a section of the guide, except those that choose directories."""
    section = (ROOT / "ops/guide/backup.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^    (?!CLUSTER=|BACKUP=)(.+)$", section, re.MULTILINE)


@pytest.fixture
def bash(tmp_path):
    """Runs commands with `CLUSTER` and `BACKUP` set, and returns their output."""
    def run(cluster, *lines):
        env = {"CLUSTER": cluster.directory, "BACKUP": tmp_path / "backup", "HOME": tmp_path,
               "HOLDFAST_PROGRAM": PROGRAM, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
        result = subprocess.run(
            ["bash", "-euc", "\n".join(lines)], cwd=ROOT, env=env, capture_output=True, text=True, timeout=120)
        assert result.returncode == 0, result
        return result.stdout

    (tmp_path / "holdfast").symlink_to(PROGRAM)
    return run


@pytest.fixture
def new_cluster(bash, tmp_path):
    """The cluster that the guide's own commands create and start."""
    cluster = Cluster(tmp_path / "restored", nodes=3)
    yield cluster
    bash(cluster, 'cluster/down --dir "$CLUSTER" --wipe')


def file_id(user, path):
    return user.send("GET", f"files?path={path}")["id"]


def files_below(user, folder):
    """Maps paths to their content, time and type, or to None for folders.

    Times are cut to seconds, because a backup keeps no more of a time that the server has assigned.
    """
    found = {}
    for file in user.send("GET", f"files/{folder}/children?limit=1000")["files"]:
        if file["kind"] == "folder":
            found |= {file["path"]: None} | files_below(user, file["id"])
        else:
            content = user.send("GET", f"content/{file['path']}")
            found[file["path"]] = (content, file["modified_at"][:20], file["mime_type"])
    return found


def drives(user):
    return {drive["name"]: (drive["role"], drive["quota_bytes"]) for drive in user.send("GET", "drives")["drives"]}


def populate(cluster):
    """Creates users and teams, and drives that have changed owners. Returns ada, who can read `ADAS_DRIVES`."""
    def add(name, *options):
        return cluster.sign_in(name, cluster.admin("user", "add", name, *options))

    ada, bob, boss = add("ada", "--quota", "50000000"), add("bob"), add("boss", "--administrator")
    cluster.admin("user", "add", "dan")
    cluster.admin("user", "add", "eve", "--administrator")
    cluster.admin("user", "disable", "eve")
    ada.send("PUT", "content/ada/notes/plan & <more>.txt?parents=true", b"first", status=201)
    ada.send("PUT", "content/ada/notes/Grüße/empty?parents=true", b"", status=201)
    ada.send("PUT", "content/ada/old?modified_at=2001-02-03T04:05:06.789Z", b"old", status=201)
    ada.send("PUT", "content/ada/large", os.urandom(12_000_000), status=201)
    ada.send("POST", "folders", {"path": "ada/empty folder"}, status=201)
    bob.send("PUT", "content/bob/file", b"bob", status=201)

    for team in ("crew", "gone"):
        boss.send("POST", "teams", {"name": team, "quota_bytes": 1000}, status=201)
        boss.send("PUT", f"teams/{team}/members/ada", {"role": "editor"}, status=None)
    boss.send("POST", "teams/crew/drives", {"name": "crew-plans"}, status=201)
    wait_for("ada has the teams' drives", lambda: {"crew", "crew-plans", "gone"} <= drives(ada).keys())
    for drive in ("crew", "crew-plans", "gone"):
        ada.send("PUT", f"content/{drive}/file", drive.encode(), status=201)

    # The drive of the deleted team changes owners twice.
    boss.send("DELETE", "teams/gone?heir=dan", status=204)
    for name, heir in (("bob", "ada"), ("dan", "ada"), ("boss", "crew")):
        cluster.admin("user", "remove", name, "--heir", heir)
    for client in map(ada.at, range(len(cluster.edges))):
        wait_for("the edge knows the new owners", lambda: drives(client).keys() == ADAS_DRIVES and all(
            "id" in client.send("GET", f"files?path={drive}", status=None) for drive in ADAS_DRIVES))
    return ada


def test_users_teams_and_files_move_to_another_cluster(own_cluster, new_cluster, bash, tmp_path):
    ada = populate(own_cluster)
    cursor = ada.send("GET", f"changes?folder={file_id(ada, 'ada')}")["cursor"]

    # A second run copies what has changed since the first.
    bash(own_cluster, *commands("Save"))
    ada.send("PUT", "content/ada/notes/plan & <more>.txt", b"second")
    ada.send("DELETE", f"files/{file_id(ada, 'ada/notes/Grüße/empty')}", status=None)
    bash(own_cluster, *commands("Save"))
    saved = tmp_path / "backup/drives"
    assert (saved / "ada/notes/plan & <more>.txt").read_text() == "second"
    assert not (saved / "ada/notes/Grüße/empty").exists()
    assert set(os.listdir(saved)) == {"admin", "eve"} | ADAS_DRIVES

    create, restore, restore_one_user = commands("Restore")
    bash(new_cluster, f"{create} --nodes 3 --base-port {free_base_port()}")
    ((name, token),) = re.findall(r"/ui/#/invitation/([a-z]+)/(\S+)", bash(new_cluster, restore))
    assert name == "ada"
    assert [line.split() for line in new_cluster.admin("user", "list").splitlines()] == [
        ["ada"], ["admin", "administrator"], ["eve", "administrator", "disabled"]]

    account = {"username": "ada", "token": token, "password": "correct horse"}
    restored = Client(new_cluster, Client(new_cluster).send("POST", "invitations", account, status=201)["token"])
    root = file_id(restored, "ada")
    assert files_below(restored, root) == files_below(ada, file_id(ada, "ada"))
    assert restored.send("GET", "files?path=ada/old")["modified_at"].startswith("2001-02-03T04:05:06.789")
    assert drives(restored) == drives(ada)
    for drive in ("bob", "crew", "crew-plans", "gone"):
        assert restored.send("GET", f"content/{drive}/file") == drive.encode()
    assert restored.send("GET", f"changes?folder={root}&since={urllib.parse.quote(cursor)}")["reset"]

    Shell(new_cluster, tmp_path, "ada", "correct horse").login(new_cluster.url(0))
    bash(new_cluster, restore_one_user)
    assert restored.send("GET", "content/ada/restored/old") == b"old"
