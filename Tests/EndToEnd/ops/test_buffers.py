"""Transfer buffers are reused, and never show what they held before."""

import concurrent.futures
import os
import pathlib
import socket
import subprocess
import time

import pytest

from support.cluster import Cluster

pytestmark = pytest.mark.ci

POISON = 0xa5


def poisoned_cluster(tmp_path, nodes, preload=""):
    cluster = Cluster(tmp_path / "cluster", nodes=nodes)
    # glibc's allocator takes tcmalloc's place. It fills freed memory with this byte, and allocated memory with its complement.
    cluster.node_env = os.environ | {"MALLOC_PERTURB_": str(POISON), "LD_PRELOAD": f"{preload} libstdc++.so.6 libc.so.6"}
    return cluster


def has_poisoned_segment(cluster):
    segments = list(cluster.directory.glob("node-*/data/chunks/segments/*.segment"))
    assert segments
    for segment in segments:
        with open(segment, "rb") as file:
            stored = file.read(32 << 20)
        if any(bytes([byte]) * 8 in stored for byte in (POISON, POISON ^ 0xff)):
            return True
    return False


def test_poisoned_buffers_reach_neither_clients_nor_disks(tmp_path):
    cluster = poisoned_cluster(tmp_path, nodes=3)

    def transfer(size):
        # The zeros compress, which leaves a part of the sealed buffer unused.
        content = os.urandom(size - size // 3) + bytes(size // 3)
        path = f"content/{user.name}/{size}"
        with socket.create_connection(tuple(user.edge.split(":"))) as abandoned:
            head = (f"PUT /v1/{path}-cut HTTP/1.1\r\nHost: {user.edge}\r\nContent-Length: {size + 1}\r\n"
                    f"Authorization: Bearer {user.token}\r\n\r\n")
            abandoned.sendall(head.encode() + content)
        # Without a declared length, the last buffer is larger than its content.
        user.at(0).send("PUT", path, iter([content]), status=201)
        assert user.at(1).send("GET", path) == content
        assert user.at(2).send("GET", path, status=206, Range=f"bytes={size // 2}-") == content[size // 2:]
        user.at(0).send("GET", f"{path}-cut", status=404)

    with cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
        user = cluster.add_user()
        list(pool.map(transfer, [9_000_001, 1_048_577, 300_001, 65_537, 65_536, 16_385, 8_193, 5]))
        assert not has_poisoned_segment(cluster)


def test_the_poison_reveals_padding_that_is_not_cleared(tmp_path):
    library = tmp_path / "stale-padding.so"
    source = pathlib.Path(__file__).with_name("stale-padding.c")
    subprocess.run(["clang", "-shared", "-fPIC", "-o", library, source], check=True, timeout=60)
    with poisoned_cluster(tmp_path, nodes=1, preload=library) as cluster:
        user = cluster.add_user()
        user.at(0).send("PUT", f"content/{user.name}/file", os.urandom(300_001), status=201)
        assert has_poisoned_segment(cluster)


@pytest.mark.long
def test_steady_uploads_take_at_most_ten_page_faults_per_mib(tmp_path):
    content = os.urandom(24 << 20)

    def upload(rounds):
        """Returns the node's minor faults so far. Eight rounds span two periodic releases of free memory."""
        for _ in range(rounds):
            list(pool.map(lambda name: user.at(0).send("PUT", f"content/{user.name}/{name}", content, status=201),
                          [os.urandom(8).hex() for _ in range(6)]))
            time.sleep(2.5)
        return int(pathlib.Path(f"/proc/{cluster.processes[1].pid}/stat").read_text().split()[9])

    cluster = Cluster(tmp_path / "cluster", nodes=1, node_options=["--memory", "512M"])
    with cluster, concurrent.futures.ThreadPoolExecutor(6) as pool:
        user = cluster.add_user()
        warm = upload(2)
        assert (upload(8) - warm) / (8 * 6 * 24) <= 10
