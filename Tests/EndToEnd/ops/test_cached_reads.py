"""Downloads from a real page cache (P3)."""

import os
import pathlib
import re
import time

from support.cluster import Client, Cluster, find_chunk, flip_chunk

KERNEL = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))


def can_read_without_blocking(file):
    """Otherwise a node must leave all reads to the disk's threads."""
    try:
        os.preadv(file.fileno(), [bytearray(1)], 0, os.RWF_NOWAIT)
    except OSError:
        return False
    return (5, 9) <= KERNEL <= (6, 10)


def store_counts(cluster, *names):
    text = Client(cluster, url=f"http://{cluster.setting(1, 'admin')}").send("GET", "/metrics").decode()
    return [int(re.search(rf"^holdfast_store_{name}_total (\d+)", text, re.M)[1]) for name in names]


def test_cached_slices_need_no_lookup_and_survive_eviction_but_are_still_authenticated(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user, content = cluster.add_user(), os.urandom(4 << 20)
        path = f"content/{user.name}/large"

        def download():
            assert user.send("GET", path) == content
            return store_counts(cluster, "lookups", "cached_reads")

        user.send("PUT", path, content, status=201)
        lookups, cached = download()
        with open(find_chunk(cluster, 1), "rb") as segment:
            again = download()
            assert again[0] == lookups
            assert again[1] == (cached + 4 if can_read_without_blocking(segment) else 0)
            os.posix_fadvise(segment.fileno(), 1_500_000, 0, os.POSIX_FADV_DONTNEED)
            assert download()[1] < cached + 8
        flip_chunk(cluster, 1)
        user.send("GET", path, status=None)
        assert user.status >= 500


def test_a_large_download_computes_no_checksum_and_leaves_rafts_loop_asleep(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user, mebibytes = cluster.add_user(), 64
        path, content = f"content/{user.name}/large", os.urandom(1 << 20) * mebibytes
        user.send("PUT", path, content, status=201)
        threads = pathlib.Path(f"/proc/{cluster.processes[1].pid}/task").iterdir()
        raft = next(thread for thread in threads if (thread / "comm").read_text() == "raft\n")

        def wakeups():
            return int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", (raft / "status").read_text(), re.M)[1])

        def added_wakeups():
            """The loop also wakes for its ticks, so an idle period of the same length is subtracted."""
            before, began = wakeups(), time.monotonic()
            received = user.send("GET", path)
            after, seconds = wakeups(), time.monotonic() - began
            time.sleep(seconds)
            idle = wakeups() - after
            assert received == content
            return after - before - idle

        checksummed = store_counts(cluster, "checksummed_bytes")
        # Background work wakes the loop too, and a wake-up for each slice would show in every round.
        assert any(added_wakeups() <= 0.1 * mebibytes for _ in range(10))
        assert store_counts(cluster, "checksummed_bytes") == checksummed


def test_a_new_file_of_one_slice_enters_the_page_cache_at_its_second_download(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user, content = cluster.add_user(), os.urandom(1_000_000)
        path = f"content/{user.name}/new.bin"
        user.send("PUT", path, content, status=201)
        for _ in range(2):
            assert user.send("GET", path) == content
            assert store_counts(cluster, "direct_reads") == [1]
