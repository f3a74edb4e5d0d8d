"""Hostile and broken clients on real sockets. After each attack the node still serves, and has leaked nothing."""

import contextlib
import os
import pathlib
import re
import resource
import socket
import struct

import pytest

from s3.client import connect, read
from support.cluster import Cluster, wait_for

pytestmark = pytest.mark.ci

MIB = 1 << 20
CONTENT = bytes(range(256)) * 4096


class Target:
    """A node with one object. `get` and `put` are the heads of a download and of a chunked upload."""

    def __init__(self, cluster):
        self.cluster, self.s3 = cluster, connect(cluster)
        self.process = pathlib.Path(f"/proc/{cluster.processes[1].pid}")
        self.s3.create_bucket(Bucket="attacked")
        self.s3.put_object(Bucket="attacked", Key="object", Body=CONTENT)
        self.get = self.head("GET", "object")
        self.put = self.head("PUT", "upload", "Transfer-Encoding: chunked\r\n")
        self.expect_service()
        self.initial_descriptors, self.initial_memory = self.descriptors(), self.memory()

    def head(self, method, key, headers=""):
        url = self.s3.generate_presigned_url(f"{method.lower()}_object", {"Bucket": "attacked", "Key": key})
        target = url.removeprefix(self.cluster.url(0))
        return f"{method} {target} HTTP/1.1\r\nHost: {self.cluster.edges[0]}\r\n{headers}\r\n".encode()

    def connect(self, listener="edge"):
        return socket.create_connection(self.cluster.setting(1, listener).split(":"), timeout=60)

    def expect_service(self):
        with self.connect() as stream:
            stream.sendall(self.head("GET", "object", "Connection: close\r\n"))
            response = read_to_end(stream)
        assert response.startswith(b"HTTP/1.1 200 ") and response.endswith(CONTENT), response[:300]

    def descriptors(self):
        return len(os.listdir(self.process / "fd"))

    def memory(self):
        """Anonymous memory in bytes."""
        return int(re.search(r"Anonymous: +(\d+)", (self.process / "smaps_rollup").read_text())[1]) << 10


def read_to_end(stream):
    received = b""
    with contextlib.suppress(ConnectionError):
        while block := stream.recv(1 << 16):
            received += block
    return received


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node of its own, so that no other test changes its memory and descriptors."""
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=1) as cluster:
        yield Target(cluster)


@pytest.fixture
def target(node):
    yield node
    # The node's own storage may have opened a few files meanwhile.
    wait_for("descriptors are closed", lambda: node.descriptors() <= node.initial_descriptors + 8, 60)
    node.expect_service()
    assert node.memory() - node.initial_memory < 64 * MIB


@pytest.mark.parametrize("is_upload, start, filler, status", [
    pytest.param(False, b"GET /", b"a" * 4096, 414, id="target"),
    pytest.param(False, b"GET / HTTP/1.1\r\nX: ", b"a" * 4096, 431, id="header value"),
    pytest.param(False, b"GET / HTTP/1.1\r\n", b"X: y\r\n" * 512, 431, id="headers"),
    pytest.param(True, b"", b"0" * 4096, 400, id="chunk size"),
    pytest.param(True, b"1;", b"x" * 4096, 400, id="chunk extension"),
    pytest.param(True, b"0\r\n", b"X: y\r\n" * 512, 400, id="trailers")])
def test_an_endless_request_is_cut_off(target, is_upload, start, filler, status):
    with target.connect() as stream:
        with pytest.raises(ConnectionError):
            stream.sendall((target.put if is_upload else b"") + start)
            for _ in range(64 * MIB // len(filler)):
                stream.sendall(filler)
        assert read_to_end(stream).startswith(b"HTTP/1.1 %d " % status)
    with pytest.raises(target.s3.exceptions.NoSuchKey):
        read(target.s3, "attacked", "upload")


def test_an_absolute_target_must_match_the_host_header(target):
    head = target.head("GET", "object", "Connection: close\r\n")
    with target.connect() as stream:
        stream.sendall(head.replace(b"GET /", b"GET http://other.localhost/"))
        assert read_to_end(stream).startswith(b"HTTP/1.1 400 ")


def test_a_half_closed_connection_gets_its_response(target):
    with target.connect() as stream:
        stream.sendall(target.get)
        stream.shutdown(socket.SHUT_WR)
        assert read_to_end(stream).endswith(CONTENT)


def test_connections_may_be_reset_at_any_stage(target):
    for sent in [b"", b"GET / HT", target.put, target.put + b"fffff\r\nabc", target.get] * 20:
        with target.connect() as stream:
            stream.sendall(sent)
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def test_the_https_listener_survives_garbage(target):
    for garbage in [b"", b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\xff\xff" + bytes(4096), os.urandom(600)] * 10:
        with target.connect("https") as stream, contextlib.suppress(ConnectionError):
            stream.sendall(garbage)


def test_a_thousand_unfinished_requests_cost_little_and_block_no_one(target):
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 2_000)), hard))
    with contextlib.ExitStack() as streams:
        for _ in range(min(1_000, hard - 100)):
            streams.enter_context(target.connect()).sendall(b"GET /attacked/object HTTP/1.1\r\nX: y")
        target.expect_service()
        assert target.memory() - target.initial_memory < 96 * MIB
