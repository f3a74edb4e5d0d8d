"""Nodes in different homes: 2 Mbit/s, a round trip of 100 ms, and routers that queue for seconds."""

import concurrent.futures
import contextlib
import os
import time
import urllib.error
import urllib.request

import pytest

from support.cluster import unique, wait_for
from support.sites import ClusterAtSites, Sites

pytestmark = pytest.mark.long
ELECTIONS = "holdfast_meta_elections_won_total"
COPIED = "holdfast_repair_copied_bytes_total"


@contextlib.contextmanager
def homes(tmp_path, *node_options):
    """Three nodes, a fourth site, and a user. The test runs at the first site, and the lines aren't limited yet."""
    with Sites(4, 0.1) as sites, sites.at(1), ClusterAtSites(tmp_path / "cluster", sites, 3, node_options) as cluster:
        user = cluster.add_user()
        user.timeout_seconds = 600
        yield sites, cluster, user


def put(user, name, size):
    content = os.urandom(size)
    return user.send("PUT", f"content/{user.name}/{name}", content, status=201), content


@pytest.mark.parametrize("megabits, size", [(2, 10_000_000), (20, 40_000_000)])
def test_an_upload_finishes_while_small_writes_and_heartbeats_get_through(tmp_path, megabits, size):
    with homes(tmp_path) as (sites, cluster, user), concurrent.futures.ThreadPoolExecutor() as pool:
        sites.limit(megabits)
        time.sleep(15)  # The leaders spread over the nodes.
        elections, began, slowest = cluster.metric(ELECTIONS), time.monotonic(), 0
        small = user.at(0)
        upload = pool.submit(put, user, "large", size)
        while not concurrent.futures.wait([upload], timeout=1).done:
            start = time.monotonic()
            put(small, unique("small"), 1_000)
            slowest = max(slowest, time.monotonic() - start)
        _, content = upload.result()
        print(f"upload: {time.monotonic() - began:.0f} s; slowest small write: {slowest:.1f} s")
        assert cluster.metric(ELECTIONS) == elections
        assert slowest < 5
        with sites.at(2):
            assert user.at(1).send("GET", f"content/{user.name}/large") == content


@pytest.mark.parametrize("megabits", [2, 5])
def test_a_returning_site_catches_up_and_gets_each_chunk_once(tmp_path, megabits):
    size = 24 << 20
    with homes(tmp_path, "--raft-retention-mib", "1") as (sites, cluster, user):
        cluster.kill(3)
        sites.limit(50)
        put(user, "large", size)
        user.put_files(user.name, {f"{number}": os.urandom(8_000) for number in range(400)})
        sites.limit(megabits, 3)
        line = sites.down[3]
        before, began = line.carried_bytes, time.monotonic()
        cluster.start(3)
        wait_for("the repair ends", lambda: time.sleep(0.5) or cluster.metric(COPIED, 3) >= size, seconds=300)
        carried, seconds = line.carried_bytes - before, time.monotonic() - began
        snapshots = cluster.metric("holdfast_snapshot_received_bytes_total", 3)
        print(f"{carried} bytes in {seconds:.0f} s, {carried / seconds / line.bytes_per_second:.0%} of the line, "
              f"for {size} of chunks and {snapshots:.0f} of snapshots")
        # Headers add 4 %, and heartbeats 2 MB. The log of 4 MB comes twice if its leader changes meanwhile.
        assert carried < 1.04 * (size + 2 * 4_200_000) + 2_000_000
        with sites.at(3):
            assert len(user.at(2).send("GET", f"content/{user.name}/399")) == 8_000


def test_a_backup_and_a_drain_finish(tmp_path):
    with homes(tmp_path) as (sites, cluster, user):
        sites.limit(50)
        _, content = put(user, "large", 12_000_000)
        sites.limit(2)
        with sites.at(4):
            cluster.admin("backup", "create", "--to", tmp_path / "backup")
            assert "is intact" in cluster.admin("backup", "verify", "--from", tmp_path / "backup")
        cluster.invite(4, host=sites.host(4))
        cluster.start(4)
        cluster.admin("node", "drain", "3")
        assert cluster.metric(COPIED, 4) >= len(content)


def test_a_cache_node_fills(tmp_path):
    with homes(tmp_path) as (sites, cluster, user):
        sites.limit(50)
        files = [put(user, f"{number}", 3_000_000) for number in range(6)]
        cluster.invite(4, "--roles", "cache", host=sites.host(4))
        cluster.start(4)
        cluster.admin("cache", "set", "4", "--networks", "127.0.0.0/8")
        wait_for("the edge names the cache node", lambda: user.send("GET", "edges")["cache_url"])
        urls = user.send("POST", "download-urls", {"files": [{"id": file["id"]} for file, _ in files]})["files"]
        assert all(sites.host(4) in entry["url"] for entry in urls)
        sites.limit(2)

        def download(entry):
            with sites.at(4):
                try:
                    return urllib.request.urlopen(entry["url"], timeout=300).read()
                except urllib.error.HTTPError as error:
                    raise AssertionError(error.read()) from error

        before = sites.down[4].carried_bytes
        with concurrent.futures.ThreadPoolExecutor(len(urls)) as pool:
            assert list(pool.map(download, urls)) == [content for _, content in files]
        print(f"{sites.down[4].carried_bytes - before} bytes for {6 * 3_000_000}")
