"""The real clamd, with the configuration that we ship, small limits, and one signature of our own."""

import contextlib
import signal
import socket
import subprocess

from support.cluster import ROOT, Client, Cluster, wait_for

MARKER = b"holdfast-test-marker-7f3a"
SIGNATURE = "Holdfast.Test.Marker.UNOFFICIAL"
MAX_STREAM_BYTES = 2 << 20
MAX_SCAN_BYTES = 4 << 20


class Clamd:
    """Listens at `address`, a TCP port on loopback, and at `socket`."""

    def __init__(self, directory):
        self.directory, self.socket = directory, directory / "socket"
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.address = f"127.0.0.1:{self.port}"

    def __enter__(self):
        (self.directory / "own.ndb").write_text(f"Holdfast.Test.Marker:0:*:{MARKER.hex()}\n")
        lines = (ROOT / "ops/helm/holdfast/files/clamd.conf").read_text().splitlines()
        shipped = dict(line.split() for line in lines if line and line[0] != "#")
        assert shipped["MaxFileSize"] == shipped["MaxScanSize"]
        settings = shipped | {
            "Foreground": "yes", "DatabaseDirectory": self.directory, "LocalSocket": self.socket,
            "TCPAddr": "127.0.0.1", "TCPSocket": self.port, "StreamMaxLength": MAX_STREAM_BYTES,
            "MaxScanSize": MAX_SCAN_BYTES, "MaxFileSize": MAX_SCAN_BYTES}
        config = self.directory / "clamd.conf"
        config.write_text("".join(f"{name} {value}\n" for name, value in settings.items()))
        with open(self.directory / "log", "wb") as log:
            self.process = subprocess.Popen(["/usr/sbin/clamd", "--config-file", config], stdout=log, stderr=log)
        try:
            wait_for("clamd answers", self.answers)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def answers(self):
        assert self.process.poll() is None, (self.directory / "log").read_text()
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port), timeout=5) as connection:
            connection.sendall(b"zPING\0")
            return connection.recv(16) == b"PONG\0"

    @contextlib.contextmanager
    def hanging(self):
        """Stops the process. The kernel still accepts connections and bytes for it."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def scanned_cluster(directory, address, nodes):
    """A running cluster whose new drives are scanned by the clamd at `address`."""
    with Cluster(directory, nodes=nodes) as cluster:
        cluster.configure("scanning", clamd=address)
        user = cluster.add_user()
        user.send("PUT", f"content/{user.name}/first", "harmless", status=201)
        verdict_of(user, "first")
        yield cluster


def verdict_of(user, path, seconds=60):
    """Waits until a file in the user's drive has been scanned, and returns its `scan`."""
    def finished():
        scan = user.send("GET", f"files?path={user.name}/{path}").get("scan")
        return scan and scan["verdict"] != "pending" and scan

    return wait_for(f"{path} is scanned", finished, seconds)


def send_form(cluster, link, name, content):
    """Uploads a file through a link, as a stranger."""
    head = f'--boundary\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n\r\n'
    Client(cluster).send("POST", link, head.encode() + content + b"\r\n--boundary--\r\n",
                         Content_Type="multipart/form-data; boundary=boundary")
