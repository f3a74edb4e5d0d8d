"""A node whose Raft loop is blocked fails `/healthz` and exits. Other trouble restarts nothing."""

import contextlib
import ctypes
import fcntl
import http.client
import os
import pathlib
import signal
import subprocess
import time

import pytest

from support.cluster import PROGRAM, WEAK_HASHES, Cluster, wait_for

pytestmark = pytest.mark.long

PTRACE_SEIZE, PTRACE_INTERRUPT, WALL = 0x4206, 0x4207, 0x40000000
# Longer than the 90 seconds after which a blocked node exits.
OBSERVATION_SECONDS = 100


def probe(cluster, node, path="/healthz", listener="admin"):
    with contextlib.closing(http.client.HTTPConnection(cluster.setting(node, listener), timeout=5)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


@contextlib.contextmanager
def blocked_raft(process):
    """Stops one thread, as a deadlock would. On exit, it kills the process if that hasn't ended."""
    tasks = pathlib.Path(f"/proc/{process.pid}/task").iterdir()
    thread = next(int(task.name) for task in tasks if (task / "comm").read_text() == "raft\n")
    for request in PTRACE_SEIZE, PTRACE_INTERRUPT:
        assert ctypes.CDLL(None).ptrace(request, thread, None, None) == 0
    os.waitpid(thread, WALL)
    try:
        yield lambda: "State:\tZ" in pathlib.Path(f"/proc/{thread}/status").read_text()
    finally:
        os.kill(process.pid, signal.SIGKILL)
        os.waitpid(thread, WALL)


def test_a_blocked_node_says_so_and_exits_but_one_without_the_meta_role_does_not(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=3) as cluster:
        cluster.invite(4, "--roles", "edge")
        cluster.start(4)
        with blocked_raft(cluster.processes[4]), blocked_raft(cluster.processes[1]) as has_exited:
            start = time.monotonic()
            wait_for("/healthz fails", lambda: probe(cluster, 1)[0] == 503, seconds=80)
            assert time.monotonic() - start > 59
            for path, listener in ("/healthz", "edge"), ("/readyz", "edge"), ("/healthz", "admin"), ("/status", "admin"):
                assert "Raft's loop hasn't run" in probe(cluster, 1, path, listener)[1]
            wait_for("the exit", has_exited, seconds=45)
            assert [probe(cluster, node)[0] for node in (2, 3, 4)] == [200] * 3
        assert cluster.processes[1].wait(10) == 74
        assert "Raft's loop is blocked" in (cluster.directory / "node-1/log").read_text()
        assert not (cluster.directory / "node-1/identity/damaged").exists()
        cluster.start(1)


def test_a_blocked_node_exits_although_nobody_reads_its_log(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        cluster.kill(1)
        reader, writer = os.pipe()
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        node = cluster.directory / "node-1"
        # The warning about weak hashes is written before the log starts, and would block.
        environment = {name: value for name, value in os.environ.items() if name != WEAK_HASHES}
        process = subprocess.Popen([PROGRAM, "server", "--identity", node / "identity", "--data", node / "data"],
                                   env=environment, stderr=writer)
        cluster.processes[1] = process
        wait_for("the node is ready", lambda: cluster.is_ready(1))
        with open(reader), open(writer, "w"), blocked_raft(process) as has_exited:
            wait_for("the exit", has_exited, seconds=OBSERVATION_SECONDS + 20)
        assert process.wait(10) == 74


def test_a_pause_a_frozen_metadata_disk_and_a_lost_quorum_restart_nothing(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=3) as cluster, contextlib.ExitStack() as cleanup:
        def run(*words):
            subprocess.run(words, check=True, timeout=60)

        path, image = cluster.directory / "node-3/data", tmp_path / "image"
        cluster.kill(3)
        run("mkfs.ext4", "-q", "-d", path, image, "4G")
        run("mount", "-o", "loop", image, path)
        cleanup.callback(run, "umount", "--lazy", path)
        cluster.start(3)
        run("fsfreeze", "--freeze", path)
        try:
            cluster.add_user()
            cluster.kill(2, signal.SIGSTOP)
            for _ in range(OBSERVATION_SECONDS):
                assert probe(cluster, 1)[0] == probe(cluster, 3)[0] == 200
                time.sleep(1)
            cluster.kill(2, signal.SIGCONT)
            assert probe(cluster, 2)[0] == 200
        finally:
            run("fsfreeze", "--unfreeze", path)
        wait_for("recovery", lambda: all(map(cluster.is_ready, cluster.nodes)), seconds=60)
        assert all(process.poll() is None for process in cluster.processes.values())
        assert not any("is blocked" in log.read_text() for log in cluster.directory.glob("node-*/log"))
