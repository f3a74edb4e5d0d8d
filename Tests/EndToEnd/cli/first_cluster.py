"""A one-node cluster that commit a15d3cc wrote, and stopped cleanly, opens with its users, files and shares.

first-cluster.tar.xz is never recorded again. It also holds a version, a deleted file and an unfinished upload, which
expire by themselves. That build left its last commands only in the Raft log, so they are replayed. Its keys and passwords open nothing else.

usage: first_cluster.py HOLDFAST DIRECTORY     the directory is empty
"""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import tarfile

program, cluster = sys.argv[1:3]
with tarfile.open(os.path.join(os.path.dirname(__file__), "first-cluster.tar.xz")) as archive:
    archive.extractall(cluster)
with open(f"{cluster}/secrets.json") as file:
    secrets = json.load(file)

# The recorded ports may be in use here.
listeners = {port: socket.create_server(("127.0.0.1", 0)) for port in ("11001", "11101", "11201", "11401")}
ports = {port: listener.getsockname()[1] for port, listener in listeners.items()}
with open(f"{cluster}/node-1/identity/node.conf", "r+") as file:
    settings = re.sub(r":(\d+)$", lambda port: f":{ports[port[1]]}", file.read(), flags=re.MULTILINE)
    file.seek(0)
    file.write(settings)
    file.truncate()
for listener in listeners.values():
    listener.close()
os.environ["HOLDFAST_EDGES"] = f"http://127.0.0.1:{ports['11001']}"

from files_client import Client, sign_in, wait  # noqa: E402


def curl(recorded_port, path):
    url = f"http://127.0.0.1:{ports[recorded_port]}{path}"
    return subprocess.run(["curl", "-fsL", url], capture_output=True, timeout=30).stdout


def is_ready():
    assert node.poll() is None, "the node has exited"
    return curl("11101", "/healthz")


def check():
    ada, bob = sign_in("ada", "correct horse"), sign_in("bob", "correct horse")
    assert ada.send("GET", "me")["administrator"]
    for disabled_or_without_code in ("eve", "dan"):
        Client().send(
            "POST", "sessions", {"username": disabled_or_without_code, "password": "correct horse"}, status=401)
    sign_in("dan", "correct horse", code=secrets["recovery_code"])

    assert ada.send("GET", "content/ada/notes/Grüße.txt") == b"hello"
    assert ada.send("GET", "content/ada/large.bin") == bytes(range(256)) * 4096
    drive = ada.send("GET", "drives")["drives"][0]
    assert (drive["quota_bytes"], drive["file_bytes"], drive["files"]) == (5_000_000, 1_048_592, 4), drive

    (share,) = bob.send("GET", "shares/with-me")["shares"]
    plan = f"content/{share['file']['id']}/plan.txt"
    assert bob.send("GET", plan) == b"second"
    bob.send("PUT", plan, b"third")
    bob.send("GET", "content/ada/large.bin", status=404)
    assert bob.send("GET", "content/crew/rules.txt") == b"rules"
    assert curl("11001", secrets["link"] + "?download") == b"third"
    ada.send("DELETE", "trash?drive=ada", status=None)

    keys = {"HOLDFAST_KEY": secrets["key"], "HOLDFAST_SECRET": secrets["secret"], "HOME": cluster}
    cat = subprocess.run([program, "cat", "photos/cat.txt"], env=os.environ | keys, capture_output=True, timeout=30)
    assert cat.stdout == b"meow" * 5000, cat


# The thread that started this script may block signals, and the node would inherit that.
signal.pthread_sigmask(signal.SIG_SETMASK, [])
node = subprocess.Popen(
    [program, "node", "--identity", f"{cluster}/node-1/identity", "--data", f"{cluster}/node-1/data"])
try:
    wait("the node is ready", is_ready, seconds=60)
    check()
    node.terminate()
    assert node.wait(timeout=30) == 0
finally:
    node.kill()
print("the first cluster still opens")
