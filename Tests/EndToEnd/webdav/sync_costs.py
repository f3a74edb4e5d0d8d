"""What a sync client asks for and sends: little when little has changed, and after an interruption only the rest.

usage: sync_costs.py HOLDFAST CLUSTER_DIRECTORY [--files N] [--megabytes M]

  --files N        small files (300); 10000 take some minutes
  --megabytes M    of the large file (100)
"""

import argparse
import math
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile
import time
import urllib.request

from files_client import edges, operate, sign_in, signal_node, wait
from sync_client import Device
from weak_line import WeakLine

parser = argparse.ArgumentParser(usage=__doc__)
parser.add_argument("program")
parser.add_argument("cluster")
parser.add_argument("--files", type=int, default=300)
parser.add_argument("--megabytes", type=int, default=100)
options = parser.parse_args()
chance = random.Random(1)
work = pathlib.Path(tempfile.mkdtemp(prefix="sync-"))
name = "eve-" + os.urandom(3).hex()
secret = sign_in(name, operate("add", name)).token
one, two = (Device(work, device, name, secret, f"http://{edges[0]}") for device in ("one", "two"))
admin = os.environ["HOLDFAST_ADMIN"].split(",")[0]
DEEP = "deep/1/2/3/4/5"


def say(what, start):
    print(f"{what}: {time.monotonic() - start:.1f} s", file=sys.stderr, flush=True)


def sync(device, what):
    """Runs the client of a device, and returns its requests for files."""
    start = time.monotonic()
    assert device.sync(seconds=3_600), device.said()[-3_000:]
    found = device.requests()
    say(f"{what}, {len(found)} requests", start)
    return found


def listed(requests):
    return {path for method, path in requests if method == "PROPFIND"}


def others(requests):
    return [(method, path) for method, path in requests if method != "PROPFIND"]


def traffic(kind):
    """How many bytes the edge has received or sent in requests that have ended."""
    with urllib.request.urlopen(f"http://{admin}/metrics") as answer:
        counts = re.findall(rf"^holdfast_edge_{kind}_bytes_total\S* (\d+)$", answer.read().decode(), re.M)
    return sum(map(int, counts))


def small_files():
    """All of them go in and come out again."""
    for number in range(options.files):
        folder = one.folder / f"folder {number // 2_000}" / str(number // 100 % 20)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / f"{number}.txt").write_bytes(chance.randbytes(chance.randrange(1, 4_000)))
    (one.folder / DEEP).mkdir(parents=True)
    (one.folder / DEEP / "file").write_bytes(b"first")
    sync(one, f"{options.files} files go in")
    sync(two, f"{options.files} files come out")
    assert one.contents() == two.contents()


def no_change():
    # What a client has sent itself it looks at once more.
    sync(one, "looking at what was sent")
    for device in (one, two):
        assert sync(device, "no change") == [("PROPFIND", "/")]


def one_change():
    """A changed file is found by asking for the folders above it, and for nothing else."""
    (one.folder / DEEP / "file").write_bytes(b"second")
    assert others(sync(one, "a changed file goes in")) == [("PUT", f"/{DEEP}/file")]
    found = sync(two, "a changed file comes out")
    parts = DEEP.split("/")
    above = {"/" + "/".join(parts[:count]) for count in range(len(parts) + 1)}
    assert listed(found) == above and len(found) == len(above) + 1, found
    assert others(found) == [("GET", f"/{DEEP}/file")]
    assert (two.folder / DEEP / "file").read_bytes() == b"second"


def moved_folder():
    """A folder is moved at the server and on the other device, and no file is sent."""
    (one.folder / "folder 0").rename(one.folder / "deep" / "moved")
    assert others(sync(one, "a folder moves")) == [("MOVE", "/folder 0")]
    assert others(sync(two, "it moves on the other device")) == []
    assert (two.folder / "deep" / "moved" / "0" / "0.txt").exists()
    assert one.contents() == two.contents()


def bulk_calls():
    """A client that is offered the bulk call sends a hundred files in one request. Version 3.7 has the call, and is offered it
    only under a newer name, since it can't send an empty file in this way."""
    line = WeakLine(edges[0], limit_bytes=1 << 40)
    line.replacements[b"mirall/3."] = b"mirall/9."
    user = name + "-bulk"
    token = sign_in(user, operate("add", user)).token
    sender = Device(work, "sender", user, token, f"http://{line.address}")
    receiver = Device(work, "receiver", user, token, f"http://{edges[1]}")
    (sender.folder / "many").mkdir()
    files = [sender.folder / "many" / f"ä {number}" for number in range(options.files)]
    for date in 1_600_000_000, 1_700_000_000:
        for file in files:
            file.write_bytes(chance.randbytes(1_000))
            os.utime(file, (date, date))
        assert "PUT" not in dict(sync(sender, f"{options.files} files go in by bulk calls"))
        calls = sender.said().count('/remote.php/dav/bulk" has X-Request-ID')
        assert calls == math.ceil(options.files / 100), calls
    files[0].rename(sender.folder / "many" / "renamed")
    assert [method for method, _ in others(sync(sender, "one of them is renamed"))] == ["MOVE"]
    sync(receiver, "they come out")
    assert sender.contents() == receiver.contents()


def fetched(device):
    """How much of the large file the client has written under another name."""
    return sum(file.stat().st_size for file in device.folder.glob(".large.~*"))


def large_file():
    """A client that was killed half-way sends and fetches only the rest, although a node has died, too."""
    size = options.megabytes << 20
    # A chunk that was on its way is sent again. By itself the client makes them larger and larger.
    chunks = {"OWNCLOUD_MAX_CHUNK_SIZE": str(size // 10)}
    with open(one.folder / "large", "wb") as file:
        for _ in range(options.megabytes):
            file.write(chance.randbytes(1 << 20))
    for device, kind in ((one, "received"), (two, "sent")):
        before = traffic(kind)
        start = time.monotonic()
        client = device.start(**chunks)
        wait("half of the file is there",
             lambda: (traffic(kind) - before if device is one else fetched(device)) > size // 2, 3_600)
        client.kill()
        client.wait()
        if device is one:
            signal_node(3)
        half = traffic(kind) - before if device is one else fetched(device)
        # An edge counts what it has sent when the request ends, and that is a moment after the client.
        wait("the killed request is counted", lambda: traffic(kind) - before >= half)
        before = traffic(kind)
        assert device.sync(seconds=3_600, **chunks), device.said()[-3_000:]
        rest = traffic(kind) - before
        say(f"{options.megabytes} MiB {kind}: {half >> 20} before the client was killed, {rest >> 20} after", start)
        assert rest < size * 3 // 4, (half, rest)
    with open(one.folder / "large", "rb") as first, open(two.folder / "large", "rb") as second:
        while block := first.read(1 << 20):
            assert block == second.read(1 << 20)
        assert not second.read(1)


small_files()
no_change()
one_change()
moved_folder()
bulk_calls()
large_file()
shutil.rmtree(work)
print("clients ask for what has changed, and send only that")
