"""The operator's commands while a set of meta nodes is down, and on all nodes at once."""

import concurrent.futures
import re
import signal
import subprocess

import pytest

from support.cluster import PROGRAM, Cluster, wait_for

pytestmark = pytest.mark.long


def run(*words):
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=25)


def at_once(commands):
    with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
        return list(pool.map(lambda words: run(*words), commands))


def test_commands_name_the_groups_of_a_frozen_set(tmp_path):
    with Cluster(tmp_path / "cluster", node_options=("--meta-sets", "2")) as cluster:
        for node in range(6, 11):
            cluster.invite(node, "--roles", "meta")
            cluster.start(node)

        def moved():
            votes = re.findall(r"votes in (.*)", cluster.admin("node", "list"))
            return [len(groups) for groups in votes] == [5] * 5 + [3] * 5 and votes[-1]

        groups = wait_for("the second set has two groups", moved, seconds=240)
        for node in range(6, 11):
            cluster.kill(node, signal.SIGSTOP)
        commands = ["node list", "layout show", "damage", "user list", "key list", "clock accept", "node drain 1",
                    "node remove 6 --lost"]
        results = at_once([[*command.split(), "--dir", cluster.directory] for command in commands])
        for result in results:
            assert result.returncode == 1 and f"no answer from groups {groups}" in result.stderr, result
        assert results[0].stdout.count(f"assigned to {groups} (no answer)") == 5
        assert "of all copies" in results[1].stdout and "fully replicated" not in results[1].stdout
        assert results[2].stdout == ""
        cluster.admin("key", "rotate-links")
        assert run("key", "rotate-intermediate", "--dir", cluster.directory).stdout.count("will have to fetch") == 5


def test_drains_of_all_nodes_at_once_leave_three(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=4) as cluster:
        drains = [subprocess.Popen([PROGRAM, "node", "drain", str(node), "--dir", cluster.directory])
                  for node in cluster.nodes]
        try:
            wait_for("three are refused", lambda: [drain.poll() for drain in drains].count(1) >= 3)
        finally:
            for drain in drains:
                drain.kill()
                drain.wait()
        assert cluster.admin("node", "list").count(": active") >= 3


def test_a_master_key_rotation_on_all_nodes_at_once_finishes(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=3) as cluster:
        identities = [cluster.directory / f"node-{node}/identity" for node in cluster.nodes]
        at_once([["key", "rotate-master", identity] for identity in identities])

        def retired():
            keys = re.findall(r"master key (\w+): retired", run("status", "--dir", cluster.directory).stdout)
            return len(keys) == 3 and keys

        for key in wait_for("all keys but one are retired", retired, seconds=90):
            cluster.admin("key", "drop-master", "--key", key, *identities)
        assert len(run("key", "list-master", *identities).stdout.split()) == 1
        cluster.add_user()


def test_a_node_names_the_command_that_applies_its_changed_zone(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1, node_options=("--zone", "rack-b")) as cluster:
        log = cluster.directory / "node-1/log"
        wait_for("the warning", lambda: "holdfast node set-zone 1=rack-b" in log.read_text())


def test_commands_refuse_another_cluster_on_the_same_port(tmp_path):
    with Cluster(tmp_path / "running", nodes=1) as running:
        stopped = Cluster(tmp_path / "stopped", nodes=1)
        stopped.admin("init", "--nodes", "1", "--base-port", str(int(running.edges[0].rpartition(":")[2]) - 1))
        assert stopped.setting(1, "admin") == running.setting(1, "admin")
        for command in "status", "log-level debug":
            assert "another cluster" in stopped.admin(*command.split(), fails=True)
        assert "no edge or cache node" in stopped.admin("cache", "status", fails=True)
        assert running.admin("log-level").endswith("info")


def test_a_rotation_can_be_repeated_after_the_old_key_is_dropped(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        identity = cluster.directory / "node-1/identity"
        old = run("key", "list-master", identity).stdout.strip()
        rotate = ("key", "rotate-master", identity, "--if-needed", "--replaces")
        assert run(*rotate, old).returncode == 0
        wait_for("its retirement", lambda: "master key retired" in (identity.parent / "log").read_text(), seconds=90)
        cluster.admin("key", "drop-master", "--key", old, identity)
        assert [run(*rotate, key).returncode for key in (old, "0" * 32)] == [0, 1]
        assert len(run("key", "list-master", identity).stdout.split()) == 1
