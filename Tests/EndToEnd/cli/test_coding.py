"""`holdfast coding`, and the other operator commands on coded data."""

import os
import subprocess

import pytest

from support.cluster import PROGRAM, Cluster, wait_for

FILES = {"large": os.urandom(6_000_000), "small": os.urandom(100_000)}


def status(cluster):
    return subprocess.run([PROGRAM, "status", "--dir", cluster.directory], capture_output=True, text=True).stdout


def expect(cluster, text):
    wait_for(text, lambda: text in status(cluster), seconds=120)


def restart(cluster, *options):
    cluster.node_options = options
    for node in cluster.nodes:
        cluster.kill(node)
    cluster.start(*cluster.nodes)


def upload(cluster):
    ada = cluster.sign_in("ada", cluster.admin("user", "add", "ada"))
    for name, content in FILES.items():
        ada.send("PUT", f"content/ada/{name}", content, status=201)
    return ada


def test_the_command_shows_savings_and_conditions_and_guards_the_stores(tmp_path):
    with Cluster(tmp_path / "cluster") as cluster:
        upload(cluster)
        assert "run `holdfast coding on 2+2`" in cluster.admin("coding", "plan")
        assert "4+2 needs 6 active stores" in cluster.admin("coding", "on", "4+2", fails=True)
        assert "invalid code" in cluster.admin("coding", "on", "4+1", fails=True)
        assert "missing CODE" in cluster.admin("coding", "on", fails=True)
        assert cluster.admin("coding", "status").startswith("coding: off")

        output = cluster.admin("coding", "on", "3+2")
        assert "saves about 8.0 MB of the 18" in output
        assert "a lost node can't be repaired until another joins" in output
        assert cluster.admin("layout", "show").count("20.0 % of all fragments") == 5
        assert "3+2 needs 5 active stores" in cluster.admin("node", "drain", "5", "--force", fails=True)


@pytest.mark.long
def test_coded_data_follows_a_replacement_a_drain_and_zones_and_returns_to_copies(tmp_path):
    with Cluster(tmp_path / "cluster") as cluster:
        ada = upload(cluster)
        cluster.admin("coding", "on", "3+2", "--after", "1s")
        expect(cluster, "2 chunks coded (6.0 MB), 0 converting, 8.0 MB saved")
        expect(cluster, "usable capacity: 6.")
        restart(cluster, "--reserve-mib", "1048576")
        wait_for("the cause", lambda: "conversion waits: node 1 is full" in cluster.admin("coding", "status"))
        for change in ["off"], ["on", "2+2"]:
            wait_for("the refusal", lambda: "add disks or nodes" in cluster.admin("coding", *change, fails=True))
        restart(cluster)

        cluster.kill(5)
        cluster.admin("node", "remove", "5", "--lost")
        expect(cluster, "rebuilding all fragments needs 5 stores")
        assert "coding_unsafe" in status(cluster)
        for node in 6, 7:
            cluster.invite(node)
            cluster.start(node)
        expect(cluster, "HEALTHY")
        cluster.admin("node", "drain", "4")
        cluster.admin("node", "remove", "4")
        cluster.kill(4)

        cluster.admin("node", "set-zone", "1=a", "2=a", "3=a")
        expect(cluster, "one zone would hold 3 fragments")
        expect(cluster, "losing a loses data")
        assert "three copies need" in cluster.admin("coding", "off")
        wait_for("copies", lambda: cluster.admin("coding", "status") == "coding: off", seconds=120)
        assert ada.at(1).send("GET", "content/ada/large") == FILES["large"]
