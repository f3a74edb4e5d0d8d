"""Makes a cluster of three forget an acknowledged write."""

import shutil
import signal
import subprocess

from support.cluster import wait_for


def lose_write(cluster, user, path, content):
    """Node 3 misses the write, node 2 returns to a snapshot, and node 1 is down while those elect leaders."""
    data, snapshot = cluster.directory / "node-2/data", cluster.directory / "snapshot"
    cluster.kill(2)
    subprocess.run(["cp", "-a", data, snapshot], check=True, timeout=60)
    cluster.kill(3)
    cluster.start(2)
    wait_for("the upload", lambda: "id" in user.at(0).send("PUT", f"content/{path}", content, status=None), seconds=60)
    cluster.kill(1, signal.SIGTERM)
    cluster.processes[1].wait()
    cluster.kill(2)
    shutil.rmtree(data)
    snapshot.rename(data)
    cluster.start(2, 3, wait=False)
    wait_for("nodes 2 and 3", lambda: cluster.is_ready(2) and cluster.is_ready(3), seconds=60)
    wait_for("the loss", lambda: user.at(1).send("GET", f"files?path={path}", status=None).get("status") == 404, seconds=60)
    # Otherwise node 1 might win an election, and bring the write back.
    wait_for("a later write", lambda: "id" in user.at(1).send("PUT", f"content/{path}-later", b"", status=None), seconds=60)
    cluster.start(1)
