"""One network floods a node with connections, streams or TLS handshakes, and another is still served."""

import concurrent.futures
import contextlib
import os
import resource
import signal
import socket
import ssl
import struct
import subprocess
import time
import urllib.request

import pytest

from support.cluster import PROGRAM, Cluster, wait_for

MAX_FILES = 4_096
SO_TIMESTAMPNS = 35
REQUEST = b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n"
GREEDY, VICTIM = "127.0.0.2", "127.0.0.3"
MIB = 1 << 20
DATA, HEADERS, SETTINGS = 0, 1, 4
END_STREAM, END_HEADERS, INITIAL_WINDOW_SIZE, STATUS_206 = 1, 4, 4, 0x8a
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    # The system's configuration may already exclude expensive key exchanges.
    prefix = ["env", "OPENSSL_CONF=/dev/null", "prlimit", f"--nofile={MAX_FILES}"]
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=1, prefix=prefix) as cluster:
        yield cluster


@pytest.fixture
def connect(node):
    """Opens connections, which are closed after the test."""
    before = descriptors(node)
    addresses = {name: node.setting(1, name).split(":") for name in ("edge", "https", "admin", "peer")}
    with contextlib.ExitStack() as streams:
        yield lambda listener, source: streams.enter_context(socket.create_connection(addresses[listener], 5, (source, 0)))
    wait_for("descriptors are closed", lambda: descriptors(node) <= before + 8)


def descriptors(node):
    return len(os.listdir(f"/proc/{node.processes[1].pid}/fd"))


def expect_service(stream):
    with stream:
        stream.sendall(REQUEST)
        assert stream.recv(4096).startswith(b"HTTP/1.1 200 ")


def arrival(stream):
    """Waits for bytes, and returns when the kernel received them, or None if the stream ends instead."""
    with contextlib.suppress(ConnectionError):
        for _, _, stamp in stream.recvmsg(1, 64, socket.MSG_PEEK)[1]:
            return struct.unpack("ll", stamp)


def client_hello():
    """A first message that asks for an expensive key exchange."""
    context, output = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.MemoryBIO()
    context.set_ecdh_curve("secp384r1")
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), output, server_hostname="localhost").do_handshake()
    return output.read()


@pytest.mark.parametrize("listener", ["https", "peer"])
def test_a_flood_of_handshakes_delays_no_other_network(node, connect, listener):
    hello = client_hello()
    # While the node is stopped, the whole flood gets ahead of the victim, however fast this machine is.
    node.processes[1].send_signal(signal.SIGSTOP)
    try:
        flood = [connect(listener, GREEDY) for _ in range(200)]
        victim, reader = connect(listener, VICTIM), connect("edge", VICTIM)
        for stream in *flood, victim, reader:
            stream.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
            stream.sendall(REQUEST if stream is reader else hello)
    finally:
        node.processes[1].send_signal(signal.SIGCONT)
    served = max(arrival(victim), arrival(reader))
    assert victim.recv(1) == b"\x16"
    assert reader.recv(4096).startswith(b"HTTP/1.1 200 ")
    # The peer port closes most of the flood at once. Only the rest has waited, and can have been overtaken.
    answers = list(filter(None, map(arrival, flood)))
    assert sum(answer > served for answer in answers) >= len(answers) // 2 - 16


def test_a_burst_of_handshakes_from_one_address_is_served(connect):
    streams = [connect("https", GREEDY) for _ in range(100)]
    with concurrent.futures.ThreadPoolExecutor(len(streams)) as pool:
        list(pool.map(lambda stream: expect_service(TLS.wrap_socket(stream)), streams))


def test_a_client_cannot_choose_unbounded_work(node):
    command = ["openssl", "s_client", "-tls1_3", "-connect", node.setting(1, "https")]
    result = subprocess.run([*command, "-groups", "ffdhe8192:P-256"], input=b"", capture_output=True)
    assert b"Temp Key: ECDH" in result.stdout
    with subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
        with pytest.raises(BrokenPipeError):
            for _ in range(500):
                client.stdin.write(b"k\n")  # Updates the key.
                time.sleep(0.01)


def test_connections_leave_descriptors_for_disks_and_other_clients(node, connect):
    for listener in ("edge", "https", "admin", "peer"):
        for _ in range(MAX_FILES // 4):
            connect(listener, GREEDY)
    expect_service(connect("edge", VICTIM))
    expect_service(connect("admin", VICTIM))
    expect_service(TLS.wrap_socket(connect("https", VICTIM)))
    assert descriptors(node) < MAX_FILES // 2
    node.add_user()


def frame(kind, flags, stream, payload):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def request_without_window(address, source, path, offsets):
    """Returns an HTTP/2 connection with a download from each offset, whose window stays at zero."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    output = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, 0))
    for number, offset in enumerate(offsets):
        fields = {":method": "GET", ":scheme": "https", ":authority": address, ":path": path,
                  "range": f"bytes={offset}-{offset + MIB - 1}"}
        literals = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in fields.items())
        output += frame(HEADERS, END_STREAM | END_HEADERS, 2 * number + 1, literals.encode("ascii"))
    with context.wrap_socket(socket.create_connection(address.split(":"), 60, (source, 0))) as stream:
        stream.sendall(output)
        return stream.makefile("rb")


def next_headers(connection):
    while True:
        head = connection.read(9)
        payload = connection.read(int.from_bytes(head[:3], "big"))
        assert head and head[3] != DATA
        if head[3] == HEADERS:
            return payload


def test_1920_streams_that_never_open_their_windows_stop_no_other_download(tmp_path):
    with Cluster(tmp_path / "run", nodes=1, node_options=["--memory", "256M"]) as node, contextlib.ExitStack() as stack:
        owner, victim, content = node.add_user(), node.add_user(), os.urandom(3 * MIB)
        victim.send("PUT", f"content/{victim.name}/file", content, status=201)
        # The film exceeds the memory for downloads, so sharing its blocks isn't enough.
        film = owner.send("PUT", f"content/{owner.name}/film", os.urandom(MIB) * 60, status=201)
        path = owner.send("POST", f"files/{film['id']}/links", {}, status=201)["path"]
        offsets = [number % 60 * MIB for number in range(120)]
        flood = [stack.enter_context(request_without_window(node.setting(1, "https"), source, path, offsets))
                 for source in [GREEDY, "127.0.0.4"] * 8]
        assert victim.send("GET", f"content/{victim.name}/file") == content
        assert {next_headers(connection)[0] for connection in flood for _ in offsets} == {STATUS_206}
        assert victim.send("GET", f"content/{victim.name}/file") == content
        assert node.peak_mib(1) <= 1.25 * 256


def test_the_admin_port_names_users_only_to_local_programs(node):
    user = node.add_user()
    for path in ("/status", "/status/cluster"):
        def names_user(**headers):
            request = urllib.request.Request(f"http://{node.setting(1, 'admin')}{path}", headers=headers)
            with urllib.request.urlopen(request, timeout=10) as response:
                return user.name in response.read().decode()

        wait_for("the user is listed", names_user)
        assert not names_user(Origin="https://example.com")


def test_a_node_works_with_1024_descriptors(tmp_path):
    with Cluster(tmp_path / "run", nodes=1, prefix=["prlimit", "--nofile=1024"]) as small:
        small.add_user()


def test_a_node_says_that_it_has_too_few_descriptors(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1, prefix=["prlimit", "--nofile=1024"]) as cluster:
        assert "the limit on open files allows only" in (cluster.directory / "node-1/log").read_text()
    result = subprocess.run(["prlimit", "--nofile=256", PROGRAM, "server", "--data", tmp_path / "data"],
                            capture_output=True, text=True, timeout=20)
    assert result.returncode == 1 and "the limit on open files is 256, but must be at least" in result.stderr
