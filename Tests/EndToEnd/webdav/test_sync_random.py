"""Users make random edits on three devices, while others write through S3, the files API and WebDAV.

No content is lost unless a user has seen it and then replaced or deleted it, and the devices converge. A seed
fixes the edits, but not their timing. For longer runs, set `HOLDFAST_SYNC_ROUNDS` and `HOLDFAST_SYNC_SEED`.
"""

import concurrent.futures
import http.client
import io
import itertools
import os
import random
import shutil
import tarfile
import time
import unicodedata
import urllib.parse

import pytest

from support.cluster import wait_for
from support.proxy import Proxy
from support.sync_client import CONFLICT, Device
from support.webdav import home, share

pytestmark = pytest.mark.long

ROUNDS = int(os.environ.get("HOLDFAST_SYNC_ROUNDS", 3))
NAMES = [
    "note.txt", "Plan.txt", "über.txt", "u\u0308ber alles.txt", "100% sure.txt", "#1 & more; yes.txt", "what?.txt",
    "dots...", "a+b = c.txt", "日本 語.txt", 'say "no".txt', "x" * 200 + ".txt", "it's [one] {two}.txt", ".hidden",
]
FOLDERS = ["Work", "Ärger", "A %20 b", "deep", "e\u0301te"]
# The methods of `Editor`, and their weights.
EDITS = {"create": 6, "change": 6, "rename": 3, "move": 3, "delete": 3, "change_case": 2, "create_case_clash": 1,
         "create_folder": 2, "move_folder": 2, "delete_folder": 1, "clear": 1}
# A file that is never edited, because a client asks the user before it deletes everything.
ANCHOR = "anchor"


# Each of these seeds has once lost a file.
@pytest.mark.parametrize("seed", [1, 2, 5])
def test_no_content_is_lost_between_devices_while_others_write(cluster, tmp_path, seed):
    Workload(cluster, cluster.url(), tmp_path, seed, kills_nodes=False).run()


def test_no_content_is_lost_between_devices_while_nodes_are_killed(own_cluster, tmp_path):
    """The killed nodes also lead groups, so notes on the devices are lost."""
    with Proxy(tmp_path, tls=False).serving(own_cluster) as proxy:
        Workload(own_cluster, proxy.url, tmp_path, os.environ.get("HOLDFAST_SYNC_SEED", 703), kills_nodes=True).run()


class Workload:
    """Two devices of a drive's owner, one of a share's recipient, and a writer for each API."""

    def __init__(self, cluster, url, directory, seed, kills_nodes):
        self.cluster, self.seed, self.kills_nodes = cluster, seed, kills_nodes
        self.owner, self.recipient = owner, recipient = cluster.add_user(), cluster.add_user()
        self.ledger = ledger = Ledger()
        # Both users can give the shared folder this name.
        self.shared = shared = f"Shared ({owner.name})"
        for user, path in (owner, ANCHOR), (owner, f"{shared}/{ANCHOR}"), (recipient, ANCHOR):
            user.send("PUT", f"content/{user.name}/{path}?parents=true", b"", status=201)
        self.shared_id = share(owner, shared, recipient)
        mounts = Writer("WebDAV", home(recipient), recipient.at(2), ledger)
        wait_for("the recipient can rename the share",
                 lambda: mounts.move(f"{shared} ({owner.name})", shared) == 201)

        # Two devices upload most files in chunks, as they would large ones.
        chunks = {f"OWNCLOUD_{name}CHUNK_SIZE": "100" for name in ("", "MIN_", "MAX_")}
        self.devices = [Device(directory, "one", owner, url),
                        Device(directory, "two", cluster.sign_in(owner.name, owner.password), url, **chunks),
                        Device(directory, "three", recipient, url, **chunks)]
        self.editors = [Editor(device, ledger, shared, base)
                        for device, base in zip(self.devices, ["", "", shared], strict=True)]
        self.writers = [Writer("S3", f"/{owner.name}/", owner.at(3), ledger),
                        Writer("v1", f"/v1/content/{owner.name}/", owner.at(4), ledger),
                        Writer("WebDAV", f"/dav/{owner.name}/", owner, ledger)]

    def run(self):
        self.settle()
        for number in range(ROUNDS):
            print("round", number)
            # In every other round the clients run at the same time as the writers, and some crash.
            is_race = number % 2 == 1
            self.edit(lambda actor: random.Random(f"{self.seed}/{number}/{actor}"), is_race)
            self.verify(may_have_forgotten=self.kills_nodes and is_race)
        self.revoke()

    def edit(self, rng_of, is_race):
        paths = [path for path, content in self.drive().items()
                 if content is not None and os.path.basename(path) != ANCHOR]
        for editor in self.editors:
            editor.edit(rng_of(editor.device.name))
        processes = [(device, device.start()) for device in self.devices if is_race]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            tasks = [pool.submit(writer.edit, rng_of(writer.name), paths or ["first.txt"]) for writer in self.writers]
            if self.kills_nodes:
                tasks.append(pool.submit(self.restart_node, rng_of("kill")))
            for task in tasks:
                task.result()
        for device, process in processes:
            if rng_of(f"crash of {device.name}").random() < 0.3:
                process.kill()
            device.finish(process)

    def restart_node(self, rng):
        """Kills a node at a random moment, and for a random time."""
        node = rng.choice(self.cluster.nodes)
        time.sleep(rng.random())
        self.cluster.kill(node)
        time.sleep(3 * rng.random())
        self.cluster.start(node)

    def verify(self, may_have_forgotten):
        drive = self.settle()
        if sum(editor.rename_case_clashes(drive) for editor in self.editors):
            drive = self.settle()
        self.ledger.verify([drive, *(device.contents() for device in self.devices)])
        if may_have_forgotten and self.touch_forgotten(drive):
            drive = self.settle()
        for device in self.devices:
            assert device.contents() == self.visible(drive, device), device.name

    def settle(self):
        """Runs all clients until nothing changes, and returns the contents of the drive."""
        def state(device):
            # A run that deletes changes nothing on the device, but the next one downloads what the server has kept.
            # Upload folders, whose names are numbers, don't count.
            deleted = {path for method, path in device.requests() if method == "DELETE" and not path[1:].isdigit()}
            return device.contents(), deleted

        previous = None
        for _ in range(10):
            for device in self.devices:
                device.try_sync()
            if (current := list(map(state, self.devices))) == previous:
                return self.drive()
            previous = current
        raise AssertionError("the devices don't converge")

    def drive(self):
        """Maps the paths in the owner's drive to their bytes, or to None for a folder."""
        tar = self.owner.send("GET", f"archive/{self.owner.name}?format=tar")
        with tarfile.open(fileobj=io.BytesIO(tar)) as archive:
            return {entry.name.partition("/")[2]: archive.extractfile(entry).read() if entry.isfile() else None
                    for entry in archive if "/" in entry.name.strip("/")}

    def visible(self, drive, device):
        """The contents that a device should have."""
        if device.user.name == self.owner.name:
            return drive
        return {ANCHOR: b""} | {path: content for path, content in drive.items() if is_within(path, self.shared)}

    def touch_forgotten(self, drive):
        """Works around a bug of the client, and returns whether that was needed.

        It forgets a pending deletion in a renamed folder if the server dies just then, until the folder changes.
        """
        folders = {os.path.dirname(path) for device in self.devices
                   for path in self.visible(drive, device).keys() - device.contents().keys()
                   if not drive[path] or drive[path] in self.ledger.released}
        for folder in folders:
            assert self.writers[2].send("PUT", os.path.join(folder, "touch"), b"")[0] == 201
            assert self.writers[2].send("DELETE", os.path.join(folder, "touch"))[0] == 204
        return bool(folders)

    def revoke(self):
        """Checks that revoking the share removes its files from the device, except for an unsent one."""
        device = self.devices[2]
        shared = set(device.contents().values()) - {None, b""}
        self.editors[2].write(f"{self.shared}/unsent", b"unsent")
        self.owner.send("DELETE", f"files/{self.shared_id}/grants/{self.recipient.name}", status=204)
        for _ in range(3):
            device.try_sync()
        left = set(device.contents().values())
        assert b"unsent" in left and not shared & left


class Ledger:
    """All contents that were written. Each is unique, so it can be found wherever it has moved."""

    def __init__(self):
        self.numbers = itertools.count()
        self.history = {}  # A content -> what has happened to it.
        self.released = set()  # Contents that may disappear.
        # Clients compare modification times in seconds, so each edit gets the next one.
        self.clock = itertools.count(1_600_000_001)

    def new(self, author, path, rng):
        content = f"{next(self.numbers)} by {author}\n".encode() + b"." * rng.randrange(200)
        self.history[content] = [f"written to {path}"]
        return content

    def note(self, content, event):
        if content:
            self.history[content].append(event)

    def release(self, content, reason):
        self.released.add(content)
        self.note(content, reason)

    def verify(self, trees):
        found = {content for tree in trees for content in tree.values()} - {None, b""}
        assert not found - self.history.keys(), "these contents were never written"
        lost = self.history.keys() - self.released - found
        assert not lost, "lost:\n" + "\n".join(f"{content}: {'; '.join(self.history[content])}" for content in lost)


class Editor:
    """A user who changes the files of a device, below `base` or in the folder `shared`."""

    def __init__(self, device, ledger, shared, base):
        self.device, self.ledger, self.shared, self.base = device, ledger, shared, base

    def edit(self, rng):
        """Gives some conflict copies ordinary names, so that they are edited again, and makes a few random edits."""
        self.rng = rng
        for path in self.device.paths():
            if CONFLICT in path and rng.random() < 0.7 and (self.device.folder / path).is_file():
                self.relocate(path, sibling(path, f"resolved {next(self.ledger.clock)}"))
        for _ in range(rng.randrange(2, 8)):
            items = {path: content for path, content in self.device.contents().items()
                     if os.path.basename(path) != ANCHOR and path != self.shared and CONFLICT not in path}
            self.files = [path for path in items if items[path] is not None]
            self.folders = [path for path in items if items[path] is None]
            # Long runs must not fill the drive.
            is_full = len(self.files) > 60 and rng.random() < 0.5
            (name,) = ["delete"] if is_full else rng.choices(list(EDITS), EDITS.values())
            if name in ("create", "create_folder"):
                getattr(self, name)()
            elif choices := {"change_case": self.files + self.folders, "move_folder": self.folders,
                             "delete_folder": self.folders}.get(name, self.files):
                getattr(self, name)(rng.choice(choices))

    def create(self):
        self.write(self.free_path(self.folders, NAMES))

    def create_folder(self):
        (self.device.folder / self.free_path(self.folders, FOLDERS)).mkdir()

    def create_case_clash(self, path):
        """A drive can hold only one of two names that differ only in case."""
        if not self.exists(swap_case(path)):
            self.write(swap_case(path))

    def change(self, path):
        self.release(path, "replaced")
        self.write(path)

    def clear(self, path):
        self.release(path, "cleared")
        self.write(path, b"")

    def rename(self, path):
        name = os.path.basename(self.free_path([], NAMES))
        self.relocate(path, sibling(path, f"{self.rng.randrange(100)} {name}"[:200]))

    def change_case(self, path):
        self.relocate(path, swap_case(path))

    def move(self, path):
        folders = [folder for folder in self.folders if not is_within(folder, path)]
        self.relocate(path, self.free_path(folders, [os.path.basename(path)]))

    def delete(self, path):
        self.release(path, "deleted")
        self.log(f"delete {path}")
        item = self.device.folder / path
        shutil.rmtree(item) if item.is_dir() else item.unlink()

    move_folder, delete_folder = move, delete

    def rename_case_clashes(self, drive):
        """Renames items that the drive refuses because of their case, as the error asks. Returns their number."""
        taken = set(map(fold, drive))
        clashes = [path for path in self.device.paths() if path not in drive and fold(path) in taken]
        for path in filter(self.exists, clashes):
            self.relocate(path, sibling(path, f"renamed {next(self.ledger.clock)}"))
        return len(clashes)

    def exists(self, path):
        return (self.device.folder / path).exists()

    def free_path(self, folders, names):
        folder = self.rng.choice([self.base, *filter(self.exists, [self.shared]), *folders])
        name = self.rng.choice(names)
        while self.exists(os.path.join(folder, name)):
            name = f"{self.rng.randrange(100)} {name}"[:200]
        return os.path.join(folder, name)

    def write(self, path, content=None):
        if content is None:
            content = self.ledger.new(self.device.name, path, self.rng)
        self.log(f"write {content[:20]} to {path}")
        mtime = next(self.ledger.clock)
        os.utime(self.device.write(path, content), (mtime, mtime))

    def relocate(self, old, new):
        if not self.exists(new):
            for content in self.contents_at(old):
                self.ledger.note(content, f"moved with {old} to {new} on {self.device.name}")
            self.log(f"move {old} to {new}")
            self.device.rename(old, new)

    def release(self, path, verb):
        for content in self.contents_at(path):
            self.ledger.release(content, f"{verb} with {path} on {self.device.name}")

    def contents_at(self, path):
        return [content for other, content in self.device.contents().items() if is_within(other, path)]

    def log(self, edit):
        """Records an edit between the lines of the client's log."""
        with open(self.device.log, "a") as log:
            print("edit:", edit, file=log)


class Writer:
    """A program that changes a drive through one API, always with conditional requests."""

    def __init__(self, name, prefix, user, ledger):
        self.name, self.prefix, self.user, self.ledger = name, prefix, user, ledger

    def edit(self, rng, paths):
        for _ in range(rng.randrange(1, 5)):
            path = rng.choice(paths)
            self.edit_file(rng, sibling(path, rng.choice(NAMES)) if rng.random() < 0.4 else path)

    def edit_file(self, rng, path):
        status, etag, old = self.send("GET", path)
        if status != 404 and not (status == 200 and etag):
            return
        condition = {"If-None-Match": "*"} if status == 404 else {"If-Match": etag}
        if status == 200 and self.name == "WebDAV" and rng.random() < 0.3:
            new = sibling(path, rng.choice(NAMES))
            status = self.move(path, new, Overwrite="F", **condition)
            self.ledger.note(old, f"moved to {new} by {self.name}: {status}")
        elif status == 200 and self.name != "v1" and rng.random() < 0.2:
            if self.send("DELETE", path, **condition)[0] in (None, 200, 204):
                self.ledger.release(old, f"deleted by {self.name}")
        else:
            content = self.ledger.new(self.name, path, rng)
            status = self.send("PUT", path, content, **condition)[0]
            if status in (None, 200, 201, 204):
                self.ledger.release(old, f"replaced by {self.name}: {status}")
            if status not in (200, 201, 204):
                self.ledger.release(content, f"not acknowledged: {status}")

    def move(self, old, new, **headers):
        return self.send("MOVE", old, Destination=self.prefix + urllib.parse.quote(new), **headers)[0]

    def send(self, method, path, body=None, **headers):
        """Returns the status, the ETag and the content. The status is None if the outcome is unknown."""
        connection = http.client.HTTPConnection(self.user.edge, timeout=20)
        try:
            connection.request(method, self.prefix + urllib.parse.quote(path), body,
                               {"Authorization": f"Bearer {self.user.token}", **headers})
            response = connection.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException):
            return None, None, b""
        finally:
            connection.close()
        status = response.status if response.status < 500 else None
        return status, response.headers["ETag"], content if status == 200 else b""


def sibling(path, name):
    return os.path.join(os.path.dirname(path), name)


def swap_case(path):
    return sibling(path, os.path.basename(path).swapcase())


def is_within(path, folder):
    return (path + "/").startswith(folder + "/")


def fold(path):
    """Returns a key that is equal for paths that a drive treats as the same."""
    return unicodedata.normalize("NFC", unicodedata.normalize("NFC", path).casefold())
