"""Nodes that are restarted and upgraded one by one behind HAProxy."""

import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess
import threading

import pytest

from support.cluster import PROGRAM, Cluster, wait_for
from support.proxy import Proxy

# Stored in the metadata, as one small chunk, and as a large one.
SIZES = [100, 100, 100_000, 2_000_000]


def write_and_read(proxy, user, size, stop):
    """Overwrites a file and reads it back until `stop` is set, without retries. Returns the number of requests."""
    path, count = f"/v1/content/{user.name}/{threading.get_ident()}", 0
    headers = {"Authorization": f"Bearer {user.token}"}
    with contextlib.closing(proxy.connect()) as connection:
        while not stop.is_set():
            content = os.urandom(size)
            for method, body in ("PUT", content), ("GET", None):
                connection.request(method, path, body, headers)
                response = connection.getresponse()
                received = response.read()
                assert response.status in (200, 201), (method, response.status, received[:400])
                count += 1
            assert received == content
    return count


def cluster_version(cluster):
    """What `holdfast status` says about the version. It may exit with 1, just after a restart."""
    status = subprocess.run(
        [PROGRAM, "status", "--json", "--dir", cluster.directory], capture_output=True, timeout=30)
    return json.loads(status.stdout).get("clusterVersion")


@pytest.mark.long
def test_upgrading_going_back_and_upgrading_again_under_load_fails_no_request(tmp_path):
    proxy, stop = Proxy(tmp_path), threading.Event()
    old, new = [*proxy.node_options, "--max-cluster-version", "1"], proxy.node_options

    def install(release, *nodes):
        cluster.node_options = release
        for node in nodes:
            cluster.kill(node, signal.SIGTERM)
            assert cluster.processes[node].wait(15) == 0
            cluster.start(node)

    with (Cluster(tmp_path / "cluster", 5, old) as cluster, proxy.serving(cluster),
          concurrent.futures.ThreadPoolExecutor(len(SIZES)) as pool):
        clients = [pool.submit(write_and_read, proxy, cluster.add_user(), size, stop) for size in SIZES]
        try:
            install(new, 1, 2, 3, 4)
            assert "by node 5;" in cluster.admin("upgrade", "confirm", fails=True)
            install(new, 5)
            install(old, *cluster.nodes)
            install(new, *cluster.nodes)
            wait_for("the upgrade is offered", lambda: cluster_version(cluster) == {"current": 1, "supported": 2})
            assert cluster.admin("upgrade", "confirm") == "cluster version: 2"
            wait_for("node 1 saves the version", (cluster.directory / "node-1/data/cluster-version").exists)
        finally:
            stop.set()
        counts = [client.result() for client in clients]

        cluster.kill(1)
        cluster.node_options = old
        cluster.start(1, wait=False)
        assert cluster.processes[1].wait(15) == 1
        assert "the cluster has version 2" in cluster.log_tails()
        cluster.node_options = new
        cluster.start(1)
    print(f"requests per client: {counts}")
    assert min(counts) >= 10
