"""A cluster of real processes on loopback, and a client of its files API."""

import base64
import collections
import contextlib
import functools
import hmac
import http.client
import json
import os
import pathlib
import random
import secrets
import shlex
import shutil
import signal
import socket
import subprocess
import time
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAM = os.environ.get("HOLDFAST_PROGRAM", str(ROOT / ".build/bin/holdfast"))
WEAK_HASHES = "HOLDFAST_TEST_WEAK_PASSWORD_HASHES"
# The tests must pass on a machine whose disk is nearly full.
os.environ["HOLDFAST_SPACE_WARNING_PERCENT"] = "100"
os.environ.setdefault("HOLDFAST_MEMORY", "1G")
# Backups then use a temporary index, and leave nothing in the home directory.
os.environ["HOLDFAST_BACKUP_INDEX"] = os.devnull
# Most tests have one disk.
os.environ["HOLDFAST_BACKUP_SAME_DISK"] = "on"
# The smallest PNG image.
PIXEL = bytes.fromhex(
    "89504e470d0a1a0a0000000d4948445200000001000000010802000000907753de"
    "0000000c49444154789c63f8cfc0000003010100c9fe92ef0000000049454e44ae426082")


def wait_for(what, condition, seconds=20):
    """Polls `condition` and returns its first true result. Fails with `what` after `seconds`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for: {what}"
        time.sleep(0.05)
    return result


def unique(prefix):
    """A name for a user, team or bucket that no other test uses."""
    return f"{prefix}-{secrets.token_hex(3)}"


def totp(secret):
    """The current code of an authenticator app (RFC 6238)."""
    digest = hmac.digest(base64.b32decode(secret), (int(time.time()) // 30).to_bytes(8, "big"), "sha1")
    offset = digest[-1] & 15
    return f"{(int.from_bytes(digest[offset:offset + 4], 'big') & 0x7fffffff) % 1_000_000:06}"


# The locks of the port ranges that this process has taken most recently.
RESERVATIONS = collections.deque()


def free_base_port():
    """A base port, below the ephemeral range, at which all listeners of eleven nodes are free.

    A port is also free before its node starts, and while it is killed. If another process took it then, a proxy would
    send requests to the wrong cluster. So ranges don't overlap, and each is locked by an abstract socket.
    """
    bases = [block + step for block in range(10_000, 31_000, 500) for step in range(0, 96, 12)]
    for base in random.SystemRandom().sample(bases, len(bases)):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as lock:
            lock.bind(f"\0holdfast-test-ports-{base}")
            for port in (base + offset + node for offset in (0, 100, 200, 400) for node in range(1, 12)):
                socket.create_server(("127.0.0.1", port)).close()
            RESERVATIONS.append(lock.dup())
            if len(RESERVATIONS) > 40:
                RESERVATIONS.popleft().close()
            return base
    raise AssertionError("no free ports")


def find_chunk(cluster, node):
    """The segment with a node's first chunk, which must have at least 1 MB, or None."""
    for segment in (cluster.directory / f"node-{node}/data/chunks/segments").glob("*.segment"):
        with open(segment, "rb") as file:
            if any(os.pread(file.fileno(), 64, 500_000)):
                return segment


def flip_chunk(cluster, node):
    """Corrupts a node's first chunk."""
    with open(wait_for(f"node {node} has the chunk", lambda: find_chunk(cluster, node)), "r+b") as file:
        os.pwrite(file.fileno(), os.pread(file.fileno(), 64, 500_000)[::-1], 500_000)


class Cluster:
    """Starts the nodes on entry, and kills them on exit. Nodes are numbered from 1.

    The cluster is created first unless the directory already has one. Nodes run through the command `prefix`.
    """

    def __init__(self, directory, nodes=5, node_options=(), prefix=()):
        self.directory = pathlib.Path(directory)
        self.nodes = range(1, nodes + 1)
        self.node_options = node_options
        self.prefix = prefix
        self.node_env = None  # That of this process, when a node starts.
        self.processes = {}

    def create(self):
        if not (self.directory / "node-1").exists():
            self.admin("init", "--nodes", str(len(self.nodes)), "--base-port", str(free_base_port()),
                       "--zones", ",".join(f"node-{node}" for node in self.nodes))

    def __enter__(self):
        self.create()
        try:
            self.start(*self.nodes)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.wait()
        for node in self.processes:
            shutil.rmtree(self.directory / f"node-{node}/data", ignore_errors=True)

    @functools.cached_property
    def edges(self):
        """The `host:port` of each node's HTTP listener."""
        return [self.setting(node, "edge") for node in self.nodes]

    @functools.cached_property
    def env(self):
        """This process's environment, plus the edges, first access key and CA file that clients need."""
        words = shlex.split((self.directory / "env").read_text(), comments=True)
        return os.environ | dict(word.split("=", 1) for word in words if "=" in word)

    def url(self, edge=0, scheme="http"):
        """The base URL of an edge, by its index in `edges`."""
        return f"{scheme}://{self.setting(edge + 1, 'edge' if scheme == 'http' else 'https')}"

    def wait_at_every_edge(self, what, condition):
        """Waits until `condition` is true for the base URL of each edge, whose caches may lag."""
        for edge in self.edges:
            wait_for(what, lambda: condition(f"http://{edge}"))

    def setting(self, node, name):
        """A value from the node's configuration, such as the address of `https` or `admin`."""
        running = self.directory / f"node-{node}/identity/running.conf"
        lines = (running if running.exists() else running.with_name("node.conf")).read_text().splitlines()
        return next(line.split(" = ")[1] for line in lines if line.startswith(f"{name} = "))

    def start(self, *nodes, wait=True):
        """Starts nodes, and by default waits until they are ready."""
        for node in nodes:
            home = self.directory / f"node-{node}"
            options = (home / "options").read_text().split() if (home / "options").exists() else []
            with open(home / "log", "ab") as log:
                self.processes[node] = subprocess.Popen(
                    [*self.prefix, PROGRAM, "server", "--identity", home / "identity", "--data", home / "data",
                     *options, *self.node_options],
                    env=self.node_env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        for node in nodes if wait else ():
            wait_for(f"node {node} is ready", lambda: self.is_ready(node), seconds=60)

    def invite(self, node, *options, host="127.0.0.1"):
        """Prepares the next node, which joins when it is started. `options` go to `holdfast node add`."""
        port = int(self.setting(1, "edge").rpartition(":")[2]) - 1 + node
        url = ("--url", f"http://{host}:{port}") if "cache" in options else ()
        zone = () if "--zone" in options else ("--zone", f"node-{node}")
        words = ["--join", self.admin("node", "add", *options, *zone, *url).split()[-1]]
        for name, offset in (("http", 0), ("admin", 100), ("peer", 200), ("https", 400)):
            words += [f"--{name}-listen", f"{host}:{port + offset}"]
        (self.directory / f"node-{node}").mkdir()
        (self.directory / f"node-{node}/options").write_text("\n".join(words))

    def is_ready(self, node):
        return self.readiness(node) == "ok"

    def wait_until_it_only_cannot_store(self, node):
        wait_for(f"node {node} only lacks a disk", lambda: self.readiness(node).startswith("cannot store"), seconds=60)

    def readiness(self, node):
        """What the node's `/readyz` says, or nothing if it doesn't answer."""
        assert self.processes[node].poll() is None, self.log_tails()
        home = self.directory / f"node-{node}"
        if (home / "options").exists() and not (home / "identity/running.conf").exists():
            return ""
        with contextlib.closing(http.client.HTTPConnection(self.setting(node, "admin"), timeout=2)) as admin:
            try:
                admin.request("GET", "/readyz")
                return admin.getresponse().read().decode().strip()
            except OSError:
                return ""

    def kill(self, node, number=signal.SIGKILL):
        self.processes[node].send_signal(number)
        if number == signal.SIGKILL:
            self.processes[node].wait()

    def peak_mib(self, node):
        """The most resident memory that the node's process has had."""
        status = pathlib.Path(f"/proc/{self.processes[node].pid}/status").read_text()
        return int(status.partition("VmHWM:")[2].split()[0]) >> 10

    def log_tails(self):
        logs = sorted(self.directory.glob("node-*/log"))
        return "\n".join(
            f"{log.parent.name}: {line}" for log in logs for line in log.read_text().splitlines()[-8:])

    def admin(self, *arguments, fails=False, input=None):
        """Runs an operator's command, such as `user add`. Returns its output, or its error if it `fails`."""
        result = subprocess.run(
            [PROGRAM, *arguments, "--dir", self.directory], input=input, capture_output=True, text=True, timeout=180)
        assert (result.returncode != 0) == fails, result
        return result.stderr if fails else result.stdout.strip()

    def status(self):
        """Returns what `status` prints, even if it fails: a new node is degraded until it has counted its copies."""
        result = subprocess.run([PROGRAM, "status", "--dir", self.directory], capture_output=True, text=True, timeout=180)
        assert "nodes responding" in result.stdout, result
        return result.stdout

    def configure(self, section, **values):
        """Changes a section of the configuration. Edges may use the old values for five more seconds."""
        secret = next((name for name in values if name.endswith(("password", "secret"))
                       and values[name] not in ("", "on", "off")), None)
        changes = [name if name == secret else f"{name}={value}" for name, value in values.items()]
        self.admin("config", "set", section, *changes, input=values.get(secret))

    def allow(self, *servers, ca=None):
        """Allows outbound calls to private servers, each `host:port`, and trusts a CA file."""
        changes = [f"allow+={server}" for server in servers] + ([f"ca+=@{ca}"] if ca else [])
        self.admin("config", "set", "network", *changes)

    def add_user(self, *options, prefix="user"):
        """Creates a user with a unique name, and signs them in. `options` go to `holdfast user add`."""
        name = unique(prefix)
        return self.sign_in(name, self.admin("user", "add", name, *options))

    def sign_in(self, name, password):
        session = Client(self).send("POST", "sessions", {"username": name, "password": password}, status=201)
        return Client(self, session["token"], name, password)


class Client:
    """Calls the files API at one edge or at a proxy, as a user or anonymously."""

    timeout_seconds = 30

    def __init__(self, cluster, token=None, name=None, password=None, url=None):
        self.cluster, self.token, self.name, self.password = cluster, token, name, password
        self.url = url or cluster.url()
        self.edge = self.url.removeprefix("http://")

    def at(self, edge):
        """The same session at another edge, by its index in `Cluster.edges`."""
        return Client(self.cluster, self.token, self.name, self.password, self.cluster.url(edge))

    def wait_at_every_edge(self, what, condition):
        """Waits until `condition` is true for the same session at each edge."""
        self.cluster.wait_at_every_edge(
            what, lambda url: condition(Client(self.cluster, self.token, self.name, self.password, url)))

    def send(self, method, path, body=None, status=200, **headers):
        """Sends a request, checks its status unless that is None, and returns JSON or bytes.

        A relative `path` is below `/v1/`. The response's status and headers are left in `self`.
        """
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if self.token:
            headers.setdefault("Authorization", f"Bearer {self.token}")
        if isinstance(body, (dict, list)):
            body = json.dumps(body)
        target = urllib.parse.quote(path if path.startswith("/") else "/v1/" + path, safe="/?=&:%")
        with contextlib.closing(http.client.HTTPConnection(self.edge, timeout=self.timeout_seconds)) as connection:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            content = response.read()
        assert status in (None, response.status), (method, path, response.status, content[:400])
        self.status, self.headers = response.status, response.headers
        is_json = response.headers["Content-Type"] in ("application/json", "application/problem+json")
        return json.loads(content) if is_json and content else content

    def put_files(self, folder, files, **members):
        """Stores small files in batches. `files` maps paths below `folder` to their content."""
        items = list(files.items())
        for start in range(0, len(items), 1_000):
            batch = dict(items[start:start + 1_000])
            changes = [{"action": "put", "path": f"{folder}/{path}", "size": len(content), **members}
                       for path, content in batch.items()]
            body = json.dumps({"changes": changes}).encode() + b"\n" + b"".join(batch.values())
            results = self.send("POST", "batch", body, Content_Type="application/octet-stream")["results"]
            assert [result for result in results if "problem" in result] == []
