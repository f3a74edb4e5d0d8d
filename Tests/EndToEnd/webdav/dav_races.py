"""A sync client has made its plan, and somebody else is faster, or the client crashes.

usage: dav_races.py HOLDFAST CLUSTER_DIRECTORY
"""

import os
import pathlib
import shutil
import tempfile
import urllib.parse

from files_client import edges, operate, sign_in, wait
from sync_client import Device, OwnCloudDevice
from weak_line import WeakLine


class Race:
    """Somebody has the folder `plans`. A device has a copy: their own, or that of a guest."""

    def __init__(self, name, client, is_shared):
        self.owner = sign_in(name, operate("add", name))
        self.name, self.mount = (f"{name}/top", f"top ({name})/") if is_shared else (name, "")
        for path in "letter", "other", "stays":
            self.put(f"plans/a/b/{path}")
        user, token = name, self.owner.token
        if is_shared:
            user = f"{name}-guest"
            token = sign_in(user, operate("add", user)).token
            top = self.owner.send("GET", f"files?path={self.name}")["id"]
            self.owner.send("POST", f"files/{top}/grants", {"username": user, "role": "editor"}, status=201)
        self.line = WeakLine(edges[0], limit_bytes=1 << 30)
        self.device = client(work, name, user, token, f"http://{self.line.address}")
        self.device.folder /= self.mount
        wait("the device has the folder", lambda: self.device.sync() and self.device.paths())

    def file(self, path):
        return "files/" + self.owner.send("GET", f"files?path={self.name}/{path}")["id"]

    def put(self, path, text=b"old"):
        self.owner.send("PUT", f"content/{self.name}/{path}?parents=true", text, status=None)

    def fill(self, folder):
        """Gives the device a folder with files at three levels."""
        for path in "top", "a/middle", "a/b/bottom", "side/file":
            self.put(f"{folder}/{path}")
        assert self.device.sync()

    def expect(self, folder, *files):
        """Device and server have these files in the folder, and no others."""
        here = [path for path, content in self.device.contents().items()
                if content is not None and path.startswith(folder + "/")]
        assert here == [f"{folder}/{path}" for path in files], self.device.paths()
        found = self.owner.send("GET", f"files?path={self.name}/{folder}", status=200 if files else 404)
        assert not files or found["files"] == len(files), found

    def before(self, method, path, action):
        """Holds back a request of the client until an action is done."""
        path = urllib.parse.quote(self.mount + path, safe="/()")
        self.line.before(f"{method} /remote.php/dav/files/{self.device.user}/{path} ".encode(), action)

    def delete(self, path, meanwhile=lambda: None):
        """Deletes something on the device. Something happens while the client's request is on its way."""
        place = self.device.folder / path
        shutil.rmtree(place) if place.is_dir() else place.unlink()
        self.line.before(b"DELETE ", meanwhile)
        self.device.sync()
        assert self.device.sync(), self.device.said()[-2000:]


def edit_wins(race):
    """Nobody has deleted the new text, so it stays."""
    path = "plans/a/b/letter"
    race.delete(path, lambda: race.owner.send("PUT", f"content/{race.name}/{path}", b"new"))
    assert race.device.contents().get(path) == b"new", race.device.paths()
    (race.device.folder / path).unlink()
    assert race.device.sync()
    race.owner.send("GET", f"content/{race.name}/{path}", status=404)


def deletion_follows(race):
    """The file has moved with a folder. The client deletes it at its new place."""
    race.delete("plans/a/b/other", lambda: race.owner.send("PATCH", race.file("plans/a"), {"name": "c"}))
    assert "plans/c/b/stays" in race.device.paths(), race.device.paths()
    race.owner.send("GET", f"content/{race.name}/plans/c/b/other", status=404)


def edit_wins_after_move(race):
    """The device deletes a file and moves its folder. The file changes just before the client lists the destination."""
    race.fill("plans/13")
    race.put("plans/14/first")
    assert race.device.sync()
    race.put("plans/14/second")
    (race.device.folder / "plans/13/a/middle").unlink()
    (race.device.folder / "plans/13").rename(race.device.folder / "plans/14/13")
    race.before("PROPFIND", "plans/14", lambda: (race.put("plans/13/a/middle", b"new"), race.put("plans/14/third")))
    race.device.sync()
    race.device.sync()
    assert race.device.sync()
    assert race.device.contents().get("plans/14/13/a/middle") == b"new", race.device.paths()


def both_delete(race):
    """Somebody else deletes the same file first. The client's next run succeeds."""
    race.fill("plans/12")
    race.delete("plans/12/a/middle", lambda: race.owner.send("DELETE", race.file("plans/12/a/middle"), status=None))
    race.expect("plans/12", "a/b/bottom", "side/file", "top")


def new_files_stay(race):
    """The client overlooks a new file two levels down, and can't know one that comes after its listing."""
    race.fill("plans/1")
    race.put("plans/1/a/b/early", b"new")
    race.delete("plans/1", lambda: race.put("plans/1/side/late", b"new"))
    race.expect("plans/1", "a/b/early", "side/late")
    race.delete("plans/1")
    race.expect("plans/1")


def moved_folder_stays(race):
    """The device has these files, but the user has deleted a folder without them."""
    race.fill("plans/2")
    race.fill("plans/moved")
    race.owner.send("PATCH", race.file("plans/moved/a"), {"parent_id": race.file("plans/2/a/b").removeprefix("files/")})
    race.delete("plans/2")
    race.expect("plans/2", "a/b/a/b/bottom", "a/b/a/middle")


def folder_returns(race):
    """The device has seen none of the files that are left, so the deletion changes nothing at the server."""
    race.put("plans/3/a/b/only")
    assert race.device.sync()
    race.put("plans/3/a/b/only", b"new")
    race.delete("plans/3")
    race.expect("plans/3", "a/b/only")


def own_changes_go(race):
    """The client lists folders that it has changed itself in the run before. The trash gets one entry."""
    race.fill("plans/4")
    (race.device.folder / "plans/4/a/b/sent").write_text("sent")
    (race.device.folder / "plans/4/side").rename(race.device.folder / "plans/4/a/side")
    assert race.device.sync()
    (race.device.folder / "plans/4/a/middle").rename(race.device.folder / "plans/saved")
    race.delete("plans/4")
    race.expect("plans/4")
    last = race.owner.send("GET", "trash")["files"][0]
    assert (last["name"], last["files"]) == ("4", 4), last


def listing_follows(race):
    """A folder moves while the client is on its way down to a new file."""
    race.fill("plans/5")
    race.put("plans/5/a/b/new")
    race.before("PROPFIND", "plans/5/a/b", lambda: race.owner.send("PATCH", race.file("plans/5"), {"name": "6"}))
    race.device.sync()
    assert race.device.sync()
    race.expect("plans/6", "a/b/bottom", "a/b/new", "a/middle", "side/file", "top")


def crash_after_move(race):
    """The client has moved a folder, and crashes before it has fetched a new file in it."""
    race.fill("plans/7")
    race.put("plans/7/a/b/new")
    (race.device.folder / "plans/7").rename(race.device.folder / "plans/8")
    race.before("GET", "plans/8/a/b/new", lambda: client.kill())
    client = race.device.start()
    assert not race.device.finish(client)
    assert race.device.sync()
    race.expect("plans/8", "a/b/bottom", "a/b/new", "a/middle", "side/file", "top")


def refused_move(race):
    """The new name of a folder is taken in other letters, so the client puts it back. The folder has a new file."""
    race.put("plans/taken")
    race.fill("plans/9")
    race.put("plans/9/new")
    (race.device.folder / "plans/9").rename(race.device.folder / "plans/TAKEN")
    race.device.sync()
    # The client for ownCloud leaves that to the user.
    if (race.device.folder / "plans/TAKEN").exists():
        (race.device.folder / "plans/TAKEN").rename(race.device.folder / "plans/9")
    assert race.device.sync()
    race.expect("plans/9", "a/b/bottom", "a/middle", "new", "side/file", "top")


def refused_folder(race):
    """Somebody replaces a folder by one in other letters, while the device has new things in the old one. The user renames
    theirs, as the refusal says. The runs before that change nothing in the drive, so they wake no other device."""
    race.fill("plans/11/deep")
    race.fill("plans/11/other")
    race.owner.send("DELETE", race.file("plans/11/deep"), status=None)
    for path in "a/b/theirs", "side/theirs":
        race.put(f"plans/11/DEEP/{path}")
    folder = race.device.folder / "plans/11"
    (folder / "deep/a/b/new").write_text("new")
    (folder / "other").rename(folder / "deep/side/other")
    race.device.sync()
    before = race.owner.send("GET", race.file("plans/11"))
    for _ in range(2):
        race.device.sync()
        assert "The folder has DEEP already" in race.device.said(), race.device.requests()
    assert race.owner.send("GET", race.file("plans/11")) == before
    (folder / "deep").rename(folder / "mine")
    race.device.sync()
    assert race.device.sync(), race.device.said()[-2000:]
    race.expect("plans/11/DEEP", "a/b/theirs", "side/theirs")
    assert race.device.contents()["plans/11/mine/a/b/new"] == b"new"
    race.expect("plans/11/mine/side/other", "a/b/bottom", "a/middle", "side/file", "top")


def renamed_file_is_known(race):
    """Nobody is faster here. The client must not take its own renaming for an edit by somebody else."""
    race.put("plans/10/0")
    folder = race.device.folder / "plans/10"
    assert race.device.sync()
    for step in (lambda: (folder / "0").rename(folder / "1"), lambda: (folder / "1").rename(folder / "2"),
                 lambda: (folder / "2").write_text("edited"), lambda: (folder / "2").rename(folder / "3")):
        step()
        assert race.device.sync()
        assert len(list(folder.iterdir())) == 1 and "GET" not in dict(race.device.requests()), race.device.requests()
    race.delete("plans/10/3")
    assert not list(folder.iterdir())


work = pathlib.Path(tempfile.mkdtemp())
for name, client, is_shared in ("nina", Device, False), ("nora", Device, True), ("olga", OwnCloudDevice, False):
    race = Race(f"{name}-{os.urandom(3).hex()}", client, is_shared)
    for story in (edit_wins, edit_wins_after_move, deletion_follows, both_delete, new_files_stay, moved_folder_stays,
                  folder_returns, own_changes_go, listing_follows, crash_after_move, refused_move,
                  renamed_file_is_known):
        story(race)
        assert not race.line.traps, f"{story.__name__} has waited in vain for {list(race.line.traps)}"
    # The client for ownCloud deletes unsent files in a folder that is gone.
    if client is Device:
        refused_folder(race)
shutil.rmtree(work)
print("sync clients lose no race")
