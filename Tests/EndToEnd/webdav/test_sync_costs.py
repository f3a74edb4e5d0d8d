"""A sync client sends few requests when little has changed, and resumes interrupted transfers.

For measurements, `HOLDFAST_SYNC_FILES` sets the number of small files, and `HOLDFAST_SYNC_MIB` the size of the
large one.
"""

import filecmp
import math
import os
import random
import re
import urllib.request

import pytest

from support.cluster import wait_for
from support.sync_client import Device
from support.flaky_network import FlakyNetwork

pytestmark = pytest.mark.long

FILES = int(os.environ.get("HOLDFAST_SYNC_FILES", 300))
LARGE_MIB = int(os.environ.get("HOLDFAST_SYNC_MIB", 100))
TIMEOUT_SECONDS = 3_600
DEEP = "deep/1/2/3/4/5"


@pytest.fixture
def devices(user, tmp_path):
    """Two devices that have synced many small files."""
    rng = random.Random(1)
    one, two = Device(tmp_path, "one", user), Device(tmp_path, "two", user)
    for number in range(FILES):
        one.write(f"folder {number // 2_000}/{number // 100 % 20}/{number}.txt", rng.randbytes(rng.randrange(1, 4_000)))
    one.write(f"{DEEP}/file", "first")
    # A client lists its own uploads once more in its next run.
    for device in one, two, one:
        device.sync(TIMEOUT_SECONDS)
    assert one.contents() == two.contents()
    return one, two


def test_a_run_without_changes_sends_one_request(devices):
    for device in devices:
        device.sync()
        assert device.requests() == [("PROPFIND", "/")]


def test_a_changed_file_is_found_by_listing_only_its_ancestors(devices):
    one, two = devices
    one.write(f"{DEEP}/file", "second")
    one.sync()
    assert one.transfers() == [("PUT", f"/{DEEP}/file")]
    two.sync()
    names = DEEP.split("/")
    listings = [("PROPFIND", "/" + "/".join(names[:depth])) for depth in range(len(names) + 1)]
    assert sorted(two.requests()) == [("GET", f"/{DEEP}/file"), *listings]
    assert two.contents()[f"{DEEP}/file"] == b"second"


def test_moving_a_folder_transfers_no_file(devices):
    one, two = devices
    one.rename("folder 0", "deep/moved")
    one.sync()
    assert one.transfers() == [("MOVE", "/folder 0")]
    two.sync()
    assert two.transfers() == []
    assert one.contents() == two.contents() and "deep/moved/0/0.txt" in two.paths()


def test_a_bulk_upload_carries_a_hundred_files(user, tmp_path):
    with FlakyNetwork(user.edge) as network:
        # Version 3.7 has bulk uploads, but isn't offered them because it can't send an empty file that way.
        network.replacements[b"mirall/3."] = b"mirall/9."
        sender = Device(tmp_path, "sender", user, network.url)
        for mtime in 1_600_000_000, 1_700_000_000:
            for number in range(FILES):
                os.utime(sender.write(f"many/ä {number}", os.urandom(1_000)), (mtime, mtime))
            sender.sync(TIMEOUT_SECONDS)
            assert "PUT" not in dict(sender.requests())
            assert sender.output().count('/remote.php/dav/bulk" has X-Request-ID') == math.ceil(FILES / 100)
        sender.rename("many/ä 0", "many/renamed")
        sender.sync()
        assert [method for method, _ in sender.transfers()] == ["MOVE"]
    receiver = Device(tmp_path, "receiver", user)
    receiver.sync(TIMEOUT_SECONDS)
    assert sender.contents() == receiver.contents()


def test_a_killed_client_resumes_a_large_transfer_although_a_node_has_died(own_cluster, tmp_path):
    size, user = LARGE_MIB << 20, own_cluster.add_user()
    # A chunk in flight is sent again, and by default the client makes its chunks larger and larger.
    one, two = (Device(tmp_path, name, user, OWNCLOUD_MAX_CHUNK_SIZE=str(size // 10)) for name in ("one", "two"))
    with open(one.folder / "large", "wb") as file:
        file.writelines(os.urandom(1 << 20) for _ in range(LARGE_MIB))

    def traffic(direction):
        """The bytes that the edge has received or sent in completed requests."""
        with urllib.request.urlopen(f"http://{own_cluster.setting(1, 'admin')}/metrics") as response:
            metrics = response.read().decode()
        return sum(map(int, re.findall(rf"^holdfast_edge_{direction}_bytes_total\S* (\d+)$", metrics, re.M)))

    def interrupt(device, progress):
        process = device.start()
        try:
            wait_for("half of the file is transferred", lambda: progress() > size // 2, 60 + LARGE_MIB)
        finally:
            process.kill()
            process.wait()

    def resume(device, direction):
        before = traffic(direction)
        device.sync(TIMEOUT_SECONDS)
        assert traffic(direction) - before < size * 3 // 4

    def downloaded():
        return sum(file.stat().st_size for file in two.folder.glob(".large.~*"))

    interrupt(one, lambda: traffic("received"))
    own_cluster.kill(4)
    resume(one, "received")
    before = traffic("sent")
    interrupt(two, downloaded)
    wait_for("the edge has counted the interrupted download", lambda: traffic("sent") - before >= downloaded())
    resume(two, "sent")
    assert filecmp.cmp(one.folder / "large", two.folder / "large", shallow=False)
