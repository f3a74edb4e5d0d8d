"""The desktop clients of Nextcloud and ownCloud keep the devices of one user in sync."""

import os
import random
import shutil

import pytest

from support.cluster import wait_for
from support.sync_client import CONFLICT, Device, OwnCloudDevice
from support.webdav import home, share, top_level


def sync(*devices):
    """Runs the clients in turn, and returns the transfers of the last one."""
    for device in devices:
        device.sync()
    return devices[-1].transfers()


@pytest.mark.parametrize("rounds, large_mib", [(1, 12), pytest.param(4, 130, marks=pytest.mark.long)])
@pytest.mark.short
def test_nextcloudcmd_merges_the_edits_of_two_devices(user, tmp_path, rounds, large_mib):
    rng = random.Random(7)
    one, two = Device(tmp_path, "one", user, OWNCLOUD_CHUNK_SIZE="10000000"), Device(tmp_path, "two", user)
    one.write("large", rng.randbytes(large_mib << 20))
    assert any(path.endswith("/.file") for _, path in sync(one)), "the file was not uploaded in chunks"
    for turn in range(rounds):
        for device in one, two:
            for number in range(5):
                path = f"folder {rng.randrange(4)}/{device.name} {turn} {number}"
                device.write(path, rng.randbytes(rng.randrange(5_000)))
            deleted, moved = rng.sample(sorted(device.folder.rglob(f"{device.name} *")), 2)
            deleted.unlink()
            moved.rename(device.folder / f"{moved.name} moved")
        sync(one, two, one)
        assert one.contents() == two.contents() and len(one.paths()) > 5, turn
    shutil.rmtree(one.folder / "folder 1")
    sync(one, two)
    assert one.contents() == two.contents() and "folder 1" not in two.paths()


@pytest.mark.parametrize("size", [8_000_000, 25_000_000])
def test_nextcloudcmd_is_held_to_the_quota_of_the_destination(cluster, user, tmp_path, size):
    sender = cluster.add_user("--quota", "1000000B")
    device, content = Device(tmp_path, "device", sender), os.urandom(size)
    os.utime(device.write("large", content), (1e9, 1e9))
    assert not device.try_sync() and "exceeds the quota" in device.output()

    user.send("POST", "folders", {"path": f"{user.name}/plans"}, status=201)
    share(user, "plans", sender)
    mount = f"plans ({user.name})"
    wait_for("the share is mounted", lambda: mount in top_level(sender))
    (device.folder / "large").unlink()
    device.sync()
    os.utime(device.write(f"{mount}/large", content), (1e9, 1e9))
    device.sync()
    assert user.send("GET", f"files?path={user.name}/plans/large")["size"] == size


@pytest.mark.parametrize("kind, root", [
    (Device, "/"),
    pytest.param(Device, "/top", marks=pytest.mark.long), pytest.param(OwnCloudDevice, "/", marks=pytest.mark.long)])
def test_deleting_folders_takes_only_what_the_device_had_while_edges_die(cluster, user, tmp_path, kind, root):
    count = 8

    def put(path):
        user.send("PUT", f"content/{user.name}/top/{path}?parents=true", b"text", status=201)

    def files():
        return [path for path, content in device.contents().items() if content]

    device = kind(tmp_path, "device", user)
    if root == "/":
        device.folder /= "top"
    else:
        device.command = ["nextcloudcmd", "--path", root]
    # The client asks the user if all files seem to be gone.
    put("stays")
    for number in range(count):
        for path in "old", "a/old", "a/b/old", "c/old":
            put(f"{number}/{path}")
    device.sync()
    unseen = sorted(f"{number}/a/b/new" for number in range(count))
    for path in unseen:
        put(path)
    for number in range(count):
        shutil.rmtree(device.folder / str(number))
    with cluster.sudden_kills():
        # A run may fail. After the deletions, another one downloads what the server has kept.
        wait_for("the device is up to date", lambda: device.try_sync() and not device.transfers(), seconds=120)
    assert files() == [*unseen, "stays"]
    assert user.send("GET", f"files?path={user.name}/top")["files"] == count + 1


@pytest.mark.parametrize("kind, was_synced", [
    pytest.param(Device, False, marks=pytest.mark.ci), (Device, True), (OwnCloudDevice, False)])
def test_deleting_a_folder_keeps_the_subfolders_that_the_device_does_not_sync(user, tmp_path, kind, was_synced):
    for path in "stays", "top/old", "top/a/old", "top/a/b/old", "top/a/deselected/c/kept", "whole/a/b/old":
        user.send("PUT", f"content/{user.name}/{path}?parents=true", b"text", status=201)
    device = kind(tmp_path, "device", user)
    if was_synced:
        device.sync()
        device.deselect("top/a/deselected")
    else:
        (tmp_path / "list").write_text("top/a/deselected\n")
        device.command = [*kind.command, "--unsyncedfolders", tmp_path / "list"]
    device.sync()
    device.command = kind.command
    assert "top/a/b/old" in device.paths() and "top/a/deselected" not in device.paths()

    shutil.rmtree(device.folder / "top")
    shutil.rmtree(device.folder / "whole")
    # owncloudcmd pauses before it repeats a deletion, so it takes another run for each.
    assert any(device.try_sync() for _ in range(3 if kind is OwnCloudDevice else 1)), device.output()[-3_000:]
    assert user.send("GET", f"files?path={user.name}/top")["files"] == 1
    assert user.send("GET", f"files?path={user.name}/top/a/deselected/c/kept")["size"] == 4
    device.sync()
    assert device.paths() == ["stays", "top", "top/a"]


def test_a_folder_with_subfolders_can_be_replaced_by_a_file(user, tmp_path):
    device = Device(tmp_path, "device", user)
    for path in "stays", "top/a/b/old":
        user.send("PUT", f"content/{user.name}/{path}?parents=true", b"text", status=201)
    device.sync()
    shutil.rmtree(device.folder / "top")
    os.utime(device.write("top", "file"), (1e9, 1e9))
    device.sync()
    assert user.send("GET", f"files?path={user.name}/top")["size"] == 4
    assert user.send("GET", f"files?path={user.name}")["folders"] == 0


@pytest.mark.long
def test_a_folder_with_more_subfolders_than_one_probe_takes_is_deleted(user, tmp_path):
    device = Device(tmp_path, "device", user)
    user.send("PUT", f"content/{user.name}/stays", b"text", status=201)
    for number in range(4_500):
        user.send("PUT", f"content/{user.name}/top/{number % 50}/{number}/file?parents=true", b"text", status=201)
    device.sync(600)
    shutil.rmtree(device.folder / "top")
    device.sync(600)
    assert device.paths() == ["stays"] and user.send("GET", f"files?path={user.name}")["folders"] == 0


def test_owncloudcmd_syncs_two_devices_and_sends_only_changes(user, tmp_path):
    one, two = OwnCloudDevice(tmp_path, "one", user), OwnCloudDevice(tmp_path, "two", user)
    old = "plans/ä ö/old +%&.txt"
    os.utime(one.write(old, "old"), (10**9, 10**9))
    one.write("large", os.urandom(25 << 20))
    two.write("letter", "first")
    chunks = [path for method, path in sync(one) if method == "PUT" and path.endswith("0000000")]
    assert len(chunks) > 1
    sync(two, one)
    assert one.contents() == two.contents() and len(one.paths()) == 5
    assert (two.folder / old).stat().st_mtime == 10**9

    one.rename("plans", "done")
    (one.folder / "large").unlink()
    assert sync(one) == [("DELETE", "/large"), ("MOVE", "/plans")]
    assert sync(two) == []
    assert one.contents() == two.contents() and len(one.paths()) == 4


@pytest.mark.long
def test_owncloudcmd_keeps_both_sides_of_a_conflict(user, tmp_path):
    one, two = OwnCloudDevice(tmp_path, "one", user), OwnCloudDevice(tmp_path, "two", user)
    two.write("letter", "first")
    sync(two, one)
    one.write("letter", "by one")
    two.write("letter", "by the second")
    sync(one, two)
    (copy,) = (path for path in two.paths() if CONFLICT in path)
    assert two.contents() == {"letter": b"by one", copy: b"by the second"}
    sync(two, one)
    assert one.contents() == two.contents()
    one.sync()
    assert one.requests() == [("PROPFIND", "/")]


@pytest.mark.long
def test_a_conflict_copy_is_uploaded_in_the_same_run(user, tmp_path):
    user.send("PUT", f"content/{user.name}/conflicts/letter?parents=true", b"on the server", status=201)
    device = Device(tmp_path, "device", user)
    device.command = ["nextcloudcmd", "--path", "/conflicts"]
    device.write("letter", "on the device")
    device.try_sync()
    (copy,) = (path for path in device.paths() if CONFLICT in path)
    assert user.send("GET", f"content/{user.name}/conflicts/{copy}") == b"on the device"
    assert device.contents()["letter"] == b"on the server"


@pytest.mark.long
def test_a_folder_can_be_replaced_by_a_copy_whose_name_differs_in_case(user, tmp_path):
    one, two = Device(tmp_path, "one", user), Device(tmp_path, "two", user)
    # The client asks the user if all files seem to be gone.
    one.write("letter", "stays")
    for number in range(3):
        one.write(f"Photos/{number}.jpg", f"only copy {number}")
    sync(one, two)
    shutil.copytree(one.folder / "Photos", one.folder / "photos", copy_function=shutil.copyfile)
    shutil.rmtree(one.folder / "Photos")
    expected = one.contents()
    sync(one, one, two)
    assert one.contents() == two.contents() == expected


@pytest.mark.long
def test_a_file_from_before_1970_is_downloaded(user, tmp_path):
    """The client would refuse the real date, and report an error in every run."""
    user.send("PUT", home(user) + "letter", b"stays", status=201)
    user.send("PUT", home(user) + "old", b"old", status=201, X_OC_Mtime="-86400")
    device = Device(tmp_path, "device", user)
    device.sync()
    assert device.contents()["old"] == b"old"
    user.send("DELETE", home(user) + "old", status=204)
    device.sync()
    assert device.paths() == ["letter"]
