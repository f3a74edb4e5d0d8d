"""Downloads from a real page cache (P3)."""

import os
import re

from support.cluster import Client, Cluster, find_chunk, flip_chunk

KERNEL = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))


def can_read_without_blocking(file):
    """Otherwise a node must leave all reads to the disk's threads."""
    try:
        os.preadv(file.fileno(), [bytearray(1)], 0, os.RWF_NOWAIT)
    except OSError:
        return False
    return (5, 9) <= KERNEL <= (6, 10)


def test_cached_slices_need_no_lookup_and_survive_eviction_but_are_still_authenticated(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        user, content = cluster.add_user(), os.urandom(4 << 20)
        path = f"content/{user.name}/large"
        admin = Client(cluster, url=f"http://{cluster.setting(1, 'admin')}")

        def download():
            assert user.send("GET", path) == content
            text = admin.send("GET", "/metrics").decode()
            return [int(re.search(rf"^holdfast_store_{name}_total (\d+)", text, re.M)[1])
                    for name in ("lookups", "cached_reads")]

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
