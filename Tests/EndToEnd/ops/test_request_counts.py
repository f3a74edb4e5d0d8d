"""How often one node allocates memory, and its threads go to sleep, for the most common requests.

Both cost processor time, but unlike that they hardly depend on the machine. The load is that of `ops/bench/files`,
through WebDAV, with a fixed number of requests.
"""

import pathlib
import subprocess
import sys

import pytest

from support.cluster import PROGRAM, ROOT, free_base_port

sys.path.append(str(ROOT / "ops/bench"))
from file_clients import Requests  # noqa: E402
from file_holdfast import Holdfast  # noqa: E402
from file_sites import Site, Uploads  # noqa: E402
from file_workloads import LISTED_BYTES, checked  # noqa: E402

# The most mallocs and sleeps for one operation of a release build. Lower a bound when its count falls.
BOUNDS = {
    "upload 9 KB, 16 at a time": {"mallocs": 530, "sleeps": 13},
    "upload 9 KB, alone": {"sleeps": 25},
    # The node is faster than its client, so it may wait for each request.
    "repeated download of 9 KB, 16 at a time": {"mallocs": 20, "sleeps": 1.2},
    "a file in a listing of 600, 16 at a time": {"mallocs": 12, "sleeps": 8 / 600},
}
USERS, SMALL_BYTES, LISTED_FILES = 32, 9_000, 600
# Timers, compactions and the filling of caches only add to a count, so the lowest of these rounds is taken.
ROUNDS = 3


@pytest.fixture
def site(tmp_path, monkeypatch):
    """A node with users, which counts its allocations in a file of `tmp_path`."""
    library = tmp_path / "count-mallocs.so"
    source = pathlib.Path(__file__).with_name("count-mallocs.c")
    subprocess.run(["clang", "-O2", "-shared", "-fPIC", "-o", library, source], check=True, timeout=60)
    monkeypatch.setenv("LD_PRELOAD", str(library))
    monkeypatch.setenv("MALLOC_COUNTS", str(tmp_path))
    site = Site(Holdfast("holdfast", tmp_path / "cluster", free_base_port(), False, PROGRAM, nodes=1), USERS)
    try:
        site.open()
        site.server.settle(quiet_seconds=0.3, max_seconds=3)  # New users cause background work.
        yield site
    finally:
        site.close()


def test_common_requests_take_few_mallocs_and_sleeps(site, tmp_path, capsys):
    server, uploads = site.server, Uploads(site)
    many, one = Requests(site, site.webdav, 16), Requests(site, site.webdav, 1)

    def mallocs():
        return int.from_bytes((tmp_path / str(server.main_processes()[0])).read_bytes(), sys.byteorder)

    def measure(client, task, requests, items=1):
        """Returns the counts for each of the `items` of a request. `task` gets the request's number."""
        rounds = []
        for _ in range(ROUNDS):
            client.connect()
            sleeps, before = server.sleeps(), mallocs()
            checked(client.repeat(task, requests, seconds=0))
            rounds.append({"mallocs": mallocs() - before, "sleeps": (server.sleeps() - sleeps).total()})
        return {name: min(counts[name] for counts in rounds) / (requests * items) for name in rounds[0]}

    def upload(_):
        return many.put(uploads, uploads.new(SMALL_BYTES))

    small = list(site.store("warm", (SMALL_BYTES,), USERS))
    listed = site.store("listed", (LISTED_BYTES,) * LISTED_FILES, 1)
    measured = dict(zip(BOUNDS, [
        measure(many, upload, 256),
        measure(one, upload, 64),
        measure(many, lambda number: site.webdav.get(small[number % USERS]), 1_600),
        measure(many, many.listing(listed), 32, items=LISTED_FILES)], strict=True))
    uploads.check()

    with capsys.disabled():
        print(f"\n{server.version()}")
        for title, counts in measured.items():
            print(f"{title}: {counts['mallocs']:.1f} mallocs, {counts['sleeps']:.3f} sleeps")
    assert all(count > 0 for count in measured["upload 9 KB, alone"].values()), "a counter doesn't work"
    if "debug build" in server.version():
        return  # The bounds are those of optimized code.
    assert [f"{title}: {measured[title][name]:.3f} {name}, above {bound:.3f}"
            for title, bounds in BOUNDS.items() for name, bound in bounds.items() if measured[title][name] > bound] == []
