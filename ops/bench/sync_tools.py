"""The devices and the tools that `ops/bench/sync` compares. It runs in a network namespace of its own."""

import contextlib
import http.client
import json
import os
import re
import socket
import subprocess
import time
import urllib.request
import xml.etree.ElementTree as xml

from processes import PROGRAM, ROOT, Failure, cluster, variables_of

SYNCTHING_2 = os.environ.get("SYNCTHING_2", f"{ROOT}/.build/syncthing/bin/syncthing")
SERVER = "10.0.0.100"


class Timeout(Exception):
    pass


def run(*words):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if done.returncode != 0:
        raise Failure(f"{words[0]}: {(done.stderr or done.stdout)[-500:].strip()}")
    return done.stdout


class Device:
    """A network namespace with a link to the server's bridge, and a home directory for the current tool."""

    def __init__(self, name, number):
        self.name, self.address, self.link = name, f"10.0.0.{number}", f"link-{name}"
        self.namespace = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"],
                                          stdout=subprocess.PIPE)
        self.namespace.stdout.readline()
        self.enter = ["nsenter", "--net", "--target", str(self.namespace.pid)]
        run("ip", "link", "add", "name", self.link, "type", "veth", "peer", "name", "eth0", "netns", self.namespace.pid)
        for inside, link in ([], self.link), (self.enter, "eth0"):
            run(*inside, "ip", "link", "set", link, "addrgenmode", "none")  # IPv6 would add its own traffic.
            run(*inside, "ip", "link", "set", link, "up")
        run("ip", "link", "set", self.link, "master", "switch")
        run(*self.enter, "ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        run(*self.enter, "ip", "link", "set", "lo", "up")

    def create_home(self, directory):
        self.home = directory / self.name
        self.folder = self.home / "folder"
        self.folder.mkdir(parents=True)

    def spawn(self, *words, output=None, **variables):
        with open(self.home / "log", "ab") as log:
            return subprocess.Popen(
                [*self.enter, *map(str, words)], stdin=subprocess.DEVNULL, stdout=output or log, stderr=log,
                env={"PATH": os.environ["PATH"], "HOME": str(self.home), **variables})

    def log_tail(self):
        return (self.home / "log").read_text(errors="replace")[-500:].strip()

    def traffic(self):
        """Returns the bytes sent and received so far, with all headers."""
        with open(f"/proc/{self.namespace.pid}/net/dev", encoding="ascii") as file:
            counters = file.read().partition("eth0:")[2].split()
        return int(counters[8]), int(counters[0])

    @contextlib.contextmanager
    def limited(self, megabits):
        """Limits both directions of the link, in Mbit/s."""
        ends = ([], self.link), (self.enter, "eth0")
        for inside, link in ends:
            run(*inside, "tc", "qdisc", "add", "dev", link, "root", "tbf", "rate", f"{megabits}mbit",
                "burst", megabits * 1_250, "latency", "100ms")
        try:
            yield
        finally:
            for inside, link in ends:
                run(*inside, "tc", "qdisc", "delete", "dev", link, "root")


def create_devices():
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "name", "switch", "type", "bridge", "mcast_snooping", "0")
    run("ip", "link", "set", "switch", "addrgenmode", "none")
    run("ip", "address", "add", f"{SERVER}/24", "dev", "switch")
    run("ip", "link", "set", "switch", "up")
    return Device("a", 1), Device("b", 2)


class Tool:
    """Keeps the folders of two devices in sync. Every wait raises `Timeout` after `timeout_seconds`."""

    def __init__(self, directory, devices, timeout_seconds):
        self.directory, self.devices, self.timeout_seconds = directory, devices, timeout_seconds
        self.a, self.b = devices
        self.daemons = {}
        self.reset_deadline()
        for device in devices:
            device.create_home(directory)

    def configure(self, rows):
        """Prepares the server and both devices for these rows."""

    def start(self, device):
        """Starts the device's daemon, if the tool has one, and waits until it has scanned the folder."""

    def push(self):
        """Tells the tool that the folder on A has changed, unless it watches the folder itself."""

    def settle(self):
        """Waits until the tool has nothing left to do."""

    def stored_bytes(self):
        """Returns what the server has written to its chunk stores, if there is a server."""
        return 0

    def stop(self, device):
        daemon = self.daemons.pop(device)
        daemon.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            daemon.wait(5)
        daemon.kill()
        daemon.wait()

    def close(self):
        for daemon in self.daemons.values():
            daemon.kill()
            daemon.wait()

    def reset_deadline(self, factor=1):
        self.allowed_seconds = factor * self.timeout_seconds
        self.deadline = time.monotonic() + self.allowed_seconds

    def wait(self, condition, interval_seconds=0.1):
        while not condition():
            for device, daemon in self.daemons.items():
                if daemon.poll() is not None:
                    raise Failure(device.log_tail())
            if time.monotonic() > self.deadline:
                raise Timeout
            time.sleep(interval_seconds)

    def call(self, device, *words):
        """Runs a command on a device, and returns its output."""
        process = device.spawn(*words, output=subprocess.PIPE)
        try:
            output, _ = process.communicate(timeout=max(0, self.deadline - time.monotonic()))
        except subprocess.TimeoutExpired:
            process.kill()
            process.communicate()
            raise Timeout from None
        if process.returncode != 0:
            raise Failure(f"{words[0]} exited with {process.returncode}: {device.log_tail()}")
        return output


class ClusterClient(Tool):
    """A tool that uses a new Holdfast cluster over HTTPS."""

    def __init__(self, *arguments, nodes=1):
        super().__init__(*arguments)
        self.nodes, self.cluster = nodes, self.directory / "cluster"
        self.edges = [f"https://{SERVER}:{9401 + index}" for index in range(nodes)]
        self.ca = self.cluster / "authority/ca.pem"

    def configure(self, rows):
        run(PROGRAM, "init", "--dir", self.cluster, "--nodes", self.nodes, "--host", SERVER,
            "--zones", ",".join(f"node-{index + 1}" for index in range(self.nodes)))
        cluster("up", "--no-demo", "--dir", self.cluster)
        password = self.directory / "password"
        password.write_text(run(PROGRAM, "user", "add", "ada", "--dir", self.cluster))
        for device in self.devices:
            self.call(device, PROGRAM, "login", ",".join(self.edges), "--username", "ada",
                      "--password-file", password, "--ca", self.ca)
        self.token = re.search(r"^token = (.*)$", (self.a.home / ".config/holdfast/session").read_text(), re.M)[1]

    def stored_bytes(self):
        total = 0
        for admin in variables_of(self.cluster)["HOLDFAST_ADMIN"].split(","):
            with urllib.request.urlopen(f"http://{admin}/metrics", timeout=10) as response:
                values = re.findall(rb"^holdfast_store_stored_bytes_total\S* (\S+)$", response.read(), re.M)
            total += sum(map(float, values))
        return total

    def close(self):
        super().close()
        cluster("down", "--wipe", "--dir", self.cluster)


class Holdfast(ClusterClient):
    def start(self, device):
        self.daemons[device] = device.spawn(PROGRAM, "sync", device.folder, "ada")
        self.wait(lambda: self.is_up_to_date(device))

    def settle(self):
        self.wait(lambda: all(map(self.is_up_to_date, self.devices)))

    def is_up_to_date(self, device):
        output, _ = device.spawn(PROGRAM, "sync", "status", "--json", output=subprocess.PIPE).communicate(timeout=60)
        return [json.loads(line)["state"] for line in output.splitlines()] == ["up-to-date"]


class PutGet(ClusterClient):
    def push(self):
        self.call(self.a, PROGRAM, "put", "--quiet", f"{self.a.folder}/.", "ada/")
        self.call(self.b, PROGRAM, "get", "--quiet", "ada", self.b.folder)


class Curl(ClusterClient):
    """Copies new files at the top of the folder, without compression."""

    def push(self):
        curl = "curl", "--fail", "--silent", "--show-error", "--cacert", self.ca, "--user", f"ada:{self.token}"
        for name in set(os.listdir(self.a.folder)) - set(os.listdir(self.b.folder)):
            url = f"{self.edges[0]}/dav/ada/{name}"
            self.call(self.a, *curl, "--upload-file", self.a.folder / name, url)
            self.call(self.b, *curl, "--output", self.b.folder / name, url)


class Nextcloud(ClusterClient):
    def push(self):
        for device in self.devices:
            self.call(device, "nextcloudcmd", "--silent", "--non-interactive", "--trust", "-u", "ada",
                      "-p", self.token, "--path", "/", device.folder, self.edges[0])


class Unison(Tool):
    def start(self, device):
        if device is self.b:
            self.daemons[device] = device.spawn("unison", "-socket", 5000)
            self.wait(lambda: "started" in device.log_tail())

    def push(self):
        self.call(self.a, "unison", self.a.folder, f"socket://{self.b.address}:5000/{self.b.folder}",
                  "-batch", "-silent", "-times", "-log=false", "-confirmbigdel=false")


class Syncthing(Tool):
    def __init__(self, *arguments, program):
        super().__init__(*arguments)
        self.program, self.ids = program, {}

    def configure(self, rows):
        self.is_watching = "save" in rows
        is_old = " v1." in run(self.program, "--version")
        for device in self.devices:
            self.call(device, self.program, "generate", "--home", device.home)
            self.ids[device] = xml.parse(device.home / "config.xml").find("device").get("id")
        for device in self.devices:
            settings = xml.parse(device.home / "config.xml")
            root = settings.getroot()
            for element in root.findall("device") + root.findall("folder"):
                root.remove(element)
            folder = xml.SubElement(
                root, "folder", id="bench", path=str(device.folder), rescanIntervalS="0",
                fsWatcherEnabled=str(self.is_watching).lower(), fsWatcherDelayS="1" if is_old else "0.01")
            for peer, peer_id in self.ids.items():
                entry = xml.SubElement(root, "device", id=peer_id,
                                       compression="always" if {"text", "random"} & set(rows) else "metadata")
                xml.SubElement(entry, "address").text = f"tcp://{peer.address}:22000"
                xml.SubElement(folder, "device", id=peer_id)
            # The API is on a Unix socket, so that polling it doesn't count as traffic.
            set_children(root.find("gui"), address=device.home / "api", apikey="bench")
            set_children(folder, pullerPauseS=1, pullerDelayS=0, scanProgressIntervalS=-1, caseSensitiveFS="true")
            set_children(
                root.find("options"), listenAddress=f"tcp://{device.address}:22000", globalAnnounceEnabled="false",
                localAnnounceEnabled="false", relaysEnabled="false", natEnabled="false", urAccepted=-1,
                crashReportingEnabled="false", setLowPriority="false", reconnectionIntervalS=5)
            settings.write(device.home / "config.xml")

    def start(self, device):
        # STMONITORED keeps it from forking a second process.
        self.daemons[device] = device.spawn(
            self.program, "serve", "--home", device.home, "--no-browser", STNOUPGRADE="1", STMONITORED="yes")

        def has_scanned():
            with contextlib.suppress(FileNotFoundError, ConnectionError):
                events = self.request(device, "events?timeout=0") or []
                return any(event["type"] == "StateChanged" and event["data"]["from"] == "scanning" for event in events)

        self.wait(has_scanned)

    def push(self):
        if not self.is_watching:
            self.request(self.a, "db/scan?folder=bench", "POST")

    def settle(self):
        def is_idle(device, peer):
            status = self.request(device, "db/status?folder=bench")
            seen = self.request(peer, f"db/completion?folder=bench&device={self.ids[device]}")
            return (self.request(device, "system/connections")["connections"][self.ids[peer]]["connected"]
                    and status["state"] == "idle" and status["needTotalItems"] == 0
                    and status["sequence"] == seen["sequence"])

        self.wait(lambda: is_idle(self.a, self.b) and is_idle(self.b, self.a), interval_seconds=0.5)

    def request(self, device, path, method="GET"):
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(max(0.01, self.deadline - time.monotonic()))
            try:
                connection.sock.connect(str(device.home / "api"))
                connection.request(method, f"/rest/{path}", headers={"X-API-Key": "bench"})
                response = connection.getresponse()
                body = response.read()
            except TimeoutError:
                raise Timeout from None
        if response.status != 200:
            raise Failure(f"{path}: {body.decode().strip()}")
        return json.loads(body or b"{}")


def set_children(parent, **values):
    for name, value in values.items():
        child = parent.find(name)
        (xml.SubElement(parent, name) if child is None else child).text = str(value)
