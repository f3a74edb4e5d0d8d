"""Users edit their files on several devices, which sync clients keep equal, while others write by other doors.
No text gets lost that somebody has written and nobody deleted.

usage: devices.py HOLDFAST CLUSTER_DIRECTORY [--rounds N] [--seed S] [--kill] [--keep]

  --rounds N    of edits, each until nothing changes any more (3)
  --seed S      of the edits (1); when what happens at the server still varies
  --kill        kills a node in each round and starts it again; for clusters that cluster/up has made
  --without V   leaves out kinds of edits, as in create_twin,clear
  --keep        keeps the folders and the clients' logs
"""

import argparse
import concurrent.futures
import http.client
import io
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
import urllib.parse

from files_client import cluster, edges, operate, program, sign_in, wait
from sync_client import CONFLICT, Device, folded

parser = argparse.ArgumentParser(usage=__doc__)
parser.add_argument("program")
parser.add_argument("cluster")
parser.add_argument("--rounds", type=int, default=3)
parser.add_argument("--seed", type=int, default=1)
parser.add_argument("--kill", action="store_true")
parser.add_argument("--keep", action="store_true")
parser.add_argument("--without", default="")
options = parser.parse_args()

NAMES = [
    "note.txt", "Plan.txt", "über.txt", "u\u0308ber alles.txt", "100% sure.txt", "#1 & more; yes.txt", "what?.txt",
    "dots...", "a+b = c.txt", "日本 語.txt", 'say "no".txt', "x" * 200 + ".txt", "it's [one] {two}.txt", ".hidden",
]
FOLDERS = ["Work", "Ärger", "A %20 b", "deep", "e\u0301te"]
# How often each kind happens.
EDITS = {"create": 6, "change": 6, "rename": 3, "move": 3, "delete": 3, "change_letters": 2, "create_twin": 1,
         "create_folder": 2, "move_folder": 2, "delete_folder": 1, "clear": 1}
EDITS = {verb: weight for verb, weight in EDITS.items() if verb not in options.without.split(",")}
run = os.urandom(3).hex()
dora_name, carl_name = f"dora-{run}", f"carl-{run}"
SHARED = f"Shared ({dora_name})"  # A name that both users can give it.
ANCHOR = "anchor"  # Nobody edits it. Clients ask before they delete everything.


class Texts:
    """Every text that was written. Each is unique, so one can tell where it has gone."""

    def __init__(self):
        self.lock = threading.Lock()
        self.history = {}  # Text -> what has happened to it.
        self.ended = set()  # Somebody has seen these, and then replaced or deleted them.

    def write(self, who, where, chance):
        with self.lock:
            text = f"{len(self.history)} by {who}\n".encode() + b"." * chance.randrange(200)
            self.history[text] = [f"written to {where}"]
        return text

    def end(self, text, why):
        with self.lock:
            if text:
                self.ended.add(text)
                self.history[text].append(why)

    def note(self, text, what):
        with self.lock:
            if text:
                self.history[text].append(what)


class Editor:
    """Somebody who changes files in the folder of a device."""

    clock = 1_600_000_000  # Clients compare dates in seconds.

    def __init__(self, device, base=""):
        self.device, self.base = device, base

    def edit(self, chance):
        """Makes one random change."""
        paths = [path for path in self.device.paths() if os.path.basename(path) != ANCHOR and path != SHARED
                 and CONFLICT not in path]
        files = [path for path in paths if (self.device.folder / path).is_file()]
        folders = [path for path in paths if (self.device.folder / path).is_dir()]
        # Long runs don't fill the drive.
        verb, = ["delete"] if len(files) > 60 and chance.random() < 0.5 else chance.choices(list(EDITS), EDITS.values())
        getattr(self, verb)(chance, files, folders)

    def place(self, chance, folders, names):
        """A path that is free on this device."""
        tops = [SHARED] if (self.device.folder / SHARED).is_dir() else []
        folder = chance.choice([self.base, *tops, *folders])
        name = chance.choice(names)
        while (self.device.folder / folder / name).exists():
            name = f"{chance.randrange(100)} {name}"[:200]
        return os.path.join(folder, name)

    def put(self, path, text):
        place = self.device.folder / path
        self.device.log_edit(f"write {text[:20]} to {path}")
        place.write_bytes(text)
        Editor.clock += 1
        os.utime(place, (Editor.clock, Editor.clock))

    def create(self, chance, files, folders):
        path = self.place(chance, folders, NAMES)
        self.put(path, texts.write(self.device.name, path, chance))

    def change(self, chance, files, folders):
        if files:
            path = chance.choice(files)
            texts.end((self.device.folder / path).read_bytes(), f"replaced on {self.device.name}")
            self.put(path, texts.write(self.device.name, path, chance))

    def clear(self, chance, files, folders):
        if files:
            path = chance.choice(files)
            texts.end((self.device.folder / path).read_bytes(), f"cleared on {self.device.name}")
            self.put(path, b"")

    def go(self, old, new):
        place = self.device.folder / old
        for path in [place] if place.is_file() else place.rglob("*"):
            if path.is_file():
                texts.note(path.read_bytes(), f"on {self.device.name} with {old} to {new}")
        self.device.log_edit(f"move {old} to {new}")
        place.rename(self.device.folder / new)

    def rename(self, chance, files, folders):
        if files:
            path = chance.choice(files)
            new = self.place(chance, [], NAMES)
            new = os.path.join(os.path.dirname(path), f"{chance.randrange(100)} {os.path.basename(new)}"[:200])
            if not (self.device.folder / new).exists():
                self.go(path, new)

    def move(self, chance, files, folders):
        if files:
            path = chance.choice(files)
            self.go(path, self.place(chance, folders, [os.path.basename(path)]))

    def change_letters(self, chance, files, folders):
        if files + folders:
            path = chance.choice(files + folders)
            new = os.path.join(os.path.dirname(path), os.path.basename(path).swapcase())
            if not (self.device.folder / new).exists():
                self.go(path, new)

    def create_twin(self, chance, files, folders):
        """A drive has room for only one of two names that differ in upper and lower case."""
        if files:
            path = chance.choice(files)
            new = os.path.join(os.path.dirname(path), os.path.basename(path).swapcase())
            if not (self.device.folder / new).exists():
                self.put(new, texts.write(self.device.name, new, chance))

    def delete(self, chance, files, folders):
        if files:
            path = chance.choice(files)
            place = self.device.folder / path
            texts.end(place.read_bytes(), f"deleted on {self.device.name}")
            self.device.log_edit(f"delete {path}")
            place.unlink()

    def create_folder(self, chance, files, folders):
        (self.device.folder / self.place(chance, folders, FOLDERS)).mkdir()

    def move_folder(self, chance, files, folders):
        if folders:
            path = chance.choice(folders)
            others = [other for other in folders if not (other + "/").startswith(path + "/")]
            self.go(path, self.place(chance, others, [os.path.basename(path)]))

    def delete_folder(self, chance, files, folders):
        if folders:
            path = self.device.folder / chance.choice(folders)
            for file in path.rglob("*"):
                if file.is_file():
                    texts.end(file.read_bytes(), f"deleted with {path.name} on {self.device.name}")
            self.device.log_edit(f"delete {path.relative_to(self.device.folder)}")
            shutil.rmtree(path)

    def rename_twins(self, there):
        """Gives files for which the drive has no room another name, as the client's message asks for."""
        names = {folded(path) for path in there}
        twins = [path for path in self.device.paths() if path not in there and folded(path) in names]
        for path in twins:
            if (self.device.folder / path).exists():
                Editor.clock += 1
                self.go(path, os.path.join(os.path.dirname(path), f"renamed {Editor.clock}"))
        return len(twins)

    def resolve_conflicts(self, chance):
        """Gives some of the client's conflict copies names of their own, so that users edit them again."""
        for path in self.device.paths():
            if CONFLICT in path and chance.random() < 0.7 and (self.device.folder / path).is_file():
                Editor.clock += 1
                self.go(path, os.path.join(os.path.dirname(path), f"resolved {Editor.clock}"))


class Door:
    """Somebody who reads and writes a drive by requests, and says each time what they have seen."""

    def __init__(self, name, prefix, edge, token):
        self.name, self.prefix, self.edge, self.token = name, prefix, edge, token

    def send(self, method, path, body=None, **fields):
        """Status, tag and content; the status is None if nobody knows what has happened."""
        connection = http.client.HTTPConnection(edges[self.edge], timeout=20)
        fields = {name.replace("_", "-"): value for name, value in fields.items()}
        try:
            connection.request(method, self.prefix + urllib.parse.quote(path), body,
                               {"Authorization": f"Bearer {self.token}", **fields})
            answer = connection.getresponse()
            content = answer.read()
        except (OSError, http.client.HTTPException):
            return None, None, b""
        finally:
            connection.close()
        status = answer.status if answer.status < 500 else None
        return status, answer.headers["ETag"], content if status == 200 else b""

    def edit(self, chance, paths):
        path = chance.choice(paths)
        if chance.random() < 0.4:
            path = os.path.join(os.path.dirname(path), chance.choice(NAMES))
        status, tag, seen = self.send("GET", path)
        if status == 404:
            condition = {"If_None_Match": "*"}
        elif status == 200 and tag:
            condition = {"If_Match": tag}
        else:
            return
        if status == 200 and self.name == "WebDAV" and chance.random() < 0.3:
            new = os.path.join(os.path.dirname(path), chance.choice(NAMES))
            status, _, _ = self.send("MOVE", path, Overwrite="F", **condition,
                                     Destination=self.prefix + urllib.parse.quote(new))
            texts.note(seen, f"moved to {new} by {self.name}: {status}")
            return
        if status == 200 and self.name != "v1" and chance.random() < 0.2:
            status, _, _ = self.send("DELETE", path, **condition)
            if status in (None, 200, 204):
                texts.end(seen, f"deleted by {self.name}")
            return
        text = texts.write(self.name, path, chance)
        status, _, _ = self.send("PUT", path, text, **condition)
        if status in (200, 201, 204):
            texts.end(seen, f"replaced by {self.name}")
        else:
            texts.end(text, f"answered with {status}")
            if status is None:
                texts.end(seen, f"perhaps replaced by {self.name}")


def tree():
    """What the server has in the drive: bytes by path, None for folders."""
    content = dora.send("GET", f"archive/{dora_name}?format=tar")
    with tarfile.open(fileobj=io.BytesIO(content)) as archive:
        return {entry.name.partition("/")[2]: archive.extractfile(entry).read() if entry.isfile() else None
                for entry in archive if "/" in entry.name.strip("/")}


def deletions(device):
    """What the client has deleted at the server in its last run, without folders of chunks. Such a run changes nothing on the
    device, but the next one fetches what the server has kept."""
    return {path for method, path in device.requests() if method == "DELETE" and not path[1:].isdigit()}


def settle():
    """Lets every client run until nothing changes any more."""
    before = None
    for _ in range(10):
        for device in devices:
            device.sync()
        now = [(device.contents(), deletions(device)) for device in devices]
        if now == before:
            return
        before = now
    raise AssertionError("the folders don't come to rest")


def compare(device, there):
    """The folder of a device has what the server has, and nothing else."""
    here = device.contents()
    only_there, only_here = sorted(there.keys() - here.keys()), sorted(here.keys() - there.keys())
    others = sorted(path for path in here.keys() & there.keys() if here[path] != there[path])
    assert not (only_there or only_here or others), (
        f"{device.name}: only at the server {only_there}; only on the device {only_here}; different {others}")


def shared_part(there):
    """What the third user sees of the drive."""
    shared = {path: content for path, content in there.items() if (path + "/").startswith(SHARED + "/")}
    return {ANCHOR: b"", **shared}


def remind(there):
    """The client forgets that it wanted to delete a file if the server dies just then, and the file's folder was
    renamed before. It looks again when something changes beside the file. Returns how many files it had forgotten."""
    forgotten = set()
    for device in devices:
        expected = there if device.user == dora_name else shared_part(there)
        forgotten |= {path for path in expected.keys() - device.contents().keys()
                      if not expected[path] or expected[path] in texts.ended}
    for folder in {os.path.dirname(path) for path in forgotten}:
        place = os.path.join(folder, "reminder")
        assert doors[2].send("PUT", place, b"")[0] == 201
        assert doors[2].send("DELETE", place)[0] == 204
    return len(forgotten)


def find_texts(trees):
    """The texts that should be somewhere and are not."""
    found = {content for there in trees for content in there.values()}
    found |= {content for device in devices for content in device.contents().values()}
    strangers = found - texts.history.keys() - {None, b""}
    assert not strangers, f"nobody has written {strangers}"
    return texts.history.keys() - texts.ended - found


def kill_one(chance):
    """Kills a node and starts it again."""
    node = str(chance.randrange(len(edges)) + 1)
    scripts = pathlib.Path(__file__).parents[3] / "cluster"
    more = {"check": True, "stdout": subprocess.DEVNULL, "env": {**os.environ, "HOLDFAST_PROGRAM": program}}
    time.sleep(chance.random())
    subprocess.run([scripts / "kill", node, "--dir", cluster], **more)
    time.sleep(3 * chance.random())
    subprocess.run([scripts / "start", node, "--dir", cluster], **more)


def run_round(number):
    """Everybody edits, clients run until nothing changes, and everything is there."""
    def chance(who):
        return random.Random(f"{options.seed}/{number}/{who}")

    paths = [path for path, content in tree().items()
             if content is not None and os.path.basename(path) != ANCHOR]
    for editor in editors:
        own = chance(editor.device.name)
        editor.resolve_conflicts(own)
        for _ in range(own.randrange(2, 8)):
            editor.edit(own)

    def write(door):
        own = chance(door.name)
        for _ in range(own.randrange(1, 5)):
            door.edit(own, paths or ["news.txt"])

    # In every other round all of it happens at the same time, and some clients crash.
    is_race = number % 2 == 1
    clients = [(device, device.start()) for device in devices] if is_race else []
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        work = [pool.submit(write, door) for door in doors]
        if options.kill:
            work.append(pool.submit(kill_one, chance("kill")))
        for one in work:
            one.result()
    for device, client in clients:
        if chance(f"crash of {device.name}").random() < 0.3:
            client.kill()
        device.finish(client)
    settle()
    there = tree()
    if sum(editor.rename_twins(there) for editor in editors):
        settle()
        there = tree()
    lost = find_texts([there])
    assert not lost, "lost:\n" + "\n".join(f"{text}: {'; '.join(texts.history[text])}" for text in lost)
    forgotten = remind(there) if options.kill and is_race else 0
    if forgotten:
        settle()
        there = tree()
    for device in devices:
        compare(device, there if device.user == dora_name else shared_part(there))
    return len(there), forgotten


def rename_share():
    """The third user calls the share as its owner does. Returns False while it isn't there."""
    door = Door("WebDAV", f"/remote.php/dav/files/{carl_name}/", 2, carl.token)
    status, _, _ = door.send("MOVE", f"{SHARED} ({dora_name})", Destination=door.prefix + urllib.parse.quote(SHARED))
    return status == 201


def end_right():
    """What was shared goes from the device, and what only the device has stays."""
    editor = editors[-1]
    known = set(editor.device.contents().values()) - {None, b""}
    unsent = texts.write("three", "an unsent file", random.Random(0))
    editor.put(f"{SHARED}/unsent", unsent)
    dora.send("DELETE", f"files/{shared}/grants/{carl_name}", status=204)
    for _ in range(3):
        editor.device.sync()
    left = set(editor.device.contents().values())
    assert unsent in left, "the unsent file is gone"
    assert not known & left, f"{len(known & left)} shared files are still there"


dora_password = operate("add", dora_name)
dora, carl = sign_in(dora_name, dora_password), sign_in(carl_name, operate("add", carl_name))
work = pathlib.Path(tempfile.mkdtemp(prefix="devices-"))
texts = Texts()
dora.send("PUT", f"content/{dora_name}/{ANCHOR}", b"", status=201)
dora.send("PUT", f"content/{dora_name}/{urllib.parse.quote(SHARED)}/{ANCHOR}?parents=true", b"", status=201)
carl.send("PUT", f"content/{carl_name}/{ANCHOR}", b"", status=201)
shared = dora.send("GET", f"files?path={dora_name}/{urllib.parse.quote(SHARED)}")["id"]
dora.send("POST", f"files/{shared}/grants", {"username": carl_name, "role": "editor"}, status=201)

# Some of the devices send most texts in chunks, as they would do with large files.
chunks = {f"OWNCLOUD_{name}CHUNK_SIZE": "100" for name in ("", "MIN_", "MAX_")}
devices = [Device(work, "one", dora_name, dora.token, f"http://{edges[0]}"),
           Device(work, "two", dora_name, sign_in(dora_name, dora_password).token, f"http://{edges[1]}", **chunks),
           Device(work, "three", carl_name, carl.token, f"http://{edges[2]}", **chunks)]
editors = [Editor(device) for device in devices[:2]] + [Editor(devices[2], SHARED)]
doors = [Door("S3", f"/{dora_name}/", 3, dora.token), Door("v1", f"/v1/content/{dora_name}/", 4, dora.token),
         Door("WebDAV", f"/dav/{dora_name}/", 0, dora.token)]
wait("the folder is in the other user's tree", rename_share)
settle()
try:
    for number in range(options.rounds):
        start = time.monotonic()
        items, forgotten = run_round(number)
        print(f"round {number}: {items} items, {len(texts.history)} texts, {forgotten} forgotten, "
              f"{time.monotonic() - start:.1f} s", file=sys.stderr, flush=True)
    end_right()
except BaseException:
    print(f"seed {options.seed}, round {number}; the folders and logs are in {work}", file=sys.stderr)
    raise
if not options.keep:
    shutil.rmtree(work)
print("no text is lost, and the devices agree")
