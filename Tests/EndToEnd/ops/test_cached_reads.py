"""Downloads from a real page cache (P3)."""

import ctypes
import os
import re

from support.cluster import Client, Cluster, find_chunk, flip_chunk

CACHESTAT = 451


def can_read_without_blocking(file):
    """Otherwise a node may leave all reads to the disk's threads."""
    try:
        os.preadv(file.fileno(), [bytearray(1)], 0, os.RWF_NOWAIT)
    except OSError:
        return False
    whole, counts = (ctypes.c_uint64 * 2)(), (ctypes.c_uint64 * 5)()
    return ctypes.CDLL(None).syscall(CACHESTAT, file.fileno(), whole, counts, 0) == 0


def test_cached_blocks_need_no_lookup_and_survive_eviction_but_are_still_authenticated(tmp_path):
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
            if can_read_without_blocking(segment):
                assert again[1] == cached + 4
            os.posix_fadvise(segment.fileno(), 1_500_000, 0, os.POSIX_FADV_DONTNEED)
            evicted = download()[1]
            assert evicted < cached + 8
            # Read-ahead brings the other blocks back, with marks that would make a loop submit I/O.
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            user.send("GET", path, Range="bytes=0-0", status=206)
            segment.read(5 << 20)
            if can_read_without_blocking(segment):
                assert download()[1] <= evicted + 1
        flip_chunk(cluster, 1)
        user.send("GET", path, status=None)
        assert user.status >= 500
