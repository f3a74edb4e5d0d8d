"""A client of the files API, for the scripts of this folder. Their arguments are the program and the cluster's
directory."""

import glob
import http.client
import json
import os
import signal
import subprocess
import sys
import time
import urllib.parse

program, cluster = sys.argv[1:3]
edges = [urllib.parse.urlsplit(edge).netloc for edge in os.environ["HOLDFAST_EDGES"].split(",")]


def operate(*words, fails=False):
    done = subprocess.run(
        [program, "user", *words, "--dir", cluster], capture_output=True, text=True, timeout=60)
    assert (done.returncode != 0) == fails, (words, done)
    return done.stderr if fails else done.stdout.strip()


def wait(what, holds, seconds=10):
    """Returns what `holds` does as soon as that is true."""
    deadline = time.monotonic() + seconds
    while not (found := holds()):
        assert time.monotonic() < deadline, what
        time.sleep(0.05)
    return found


def signal_node(edge, number=signal.SIGKILL):
    """Sends a signal to the node that has an edge."""
    for file in glob.glob(f"{cluster}/node-*/identity/node.conf"):
        with open(file) as settings:
            if f"edge = {edges[edge]}\n" not in settings:
                continue
        data = os.path.join(os.path.dirname(os.path.dirname(file)), "data").encode()
        for process in glob.glob("/proc/[0-9]*/cmdline"):
            try:
                with open(process, "rb") as words:
                    is_node = data in words.read().split(b"\0")
            except OSError:
                continue
            if is_node:
                return os.kill(int(process.split("/")[2]), number)
    raise AssertionError(f"no node has {edges[edge]}")


class Client:
    """Somebody with a token, or nobody, at one edge."""

    def __init__(self, token=None, edge=0):
        self.token = token
        self.edge = edges[edge]

    def at(self, edge):
        return Client(self.token, edge)

    def send(self, method, path, body=None, status=200, **headers):
        """A path that begins with a slash is one of S3."""
        connection = http.client.HTTPConnection(self.edge, timeout=30)
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        if isinstance(body, (dict, list)):
            body = json.dumps(body)
        path = path if path.startswith("/") else "/v1/" + path
        connection.request(method, urllib.parse.quote(path, safe="/?=&:%"), body, headers)
        answer = connection.getresponse()
        content = answer.read()
        assert status is None or answer.status == status, (
            method, path, answer.status, content[:400])
        assert answer.headers["x-amz-request-id"]
        self.headers = answer.headers
        if method == "HEAD":
            return None
        if answer.headers["Content-Type"] == "application/problem+json":
            problem = json.loads(content)
            assert problem["status"] == answer.status and problem["detail"] and problem["request_id"]
            return problem
        return json.loads(content) if answer.headers["Content-Type"] == "application/json" else content


def sign_in(name, password, edge=0, **more):
    nobody = Client(edge=edge)
    session = nobody.send(
        "POST", "sessions", {"username": name, "password": password, **more}, status=201)
    return Client(session["token"], edge)
