"""`holdfast sync` on other file systems, in a copied folder, and with a damaged state."""

import contextlib
import mmap
import os
import random
import shutil
import signal
import subprocess
import time

import pytest

from cli.shell import FAILED
from cli.sync_device import problems, remote_file, remote_paths, sync
from support.cluster import wait_for

LARGE = "0123456789" * 40_000


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout.strip()


def mounts(test):
    can_mount = os.getuid() == 0 and os.path.exists("/dev/loop-control")
    return pytest.mark.long(pytest.mark.skipif(not can_mount, reason="needs root and loop devices")(test))


@contextlib.contextmanager
def mounted(device, kind):
    """Mounts the device's disk on its folder, and formats it the first time."""
    image = device.home / "image"
    if kind == "tmpfs":
        run("mount", "-t", "tmpfs", "none", device.folder)
    elif kind == "overlay":
        image.mkdir()
        run("mount", "-t", "tmpfs", "none", image)
        layers = [image / name for name in ("lowerdir", "upperdir", "workdir")]
        run("mkdir", *layers)
        run("mount", "-t", "overlay", "-o", ",".join(f"{path.name}={path}" for path in layers), "none", device.folder)
        run("umount", "--lazy", image)
    else:
        if not image.exists():
            run("truncate", "--size=400M", image)
            run(f"/sbin/mkfs.{kind}", image)
        run("mount", "-o", "loop", "-t", "exfat-fuse" if kind == "exfat" else kind, image, device.folder)
    try:
        yield
    finally:
        device.kill()
        run("umount", device.folder)


@mounts
@pytest.mark.parametrize("kind", ["ext4", "xfs", "btrfs", "tmpfs", "exfat"])
def test_changes_travel_both_ways(kind, laptop, desktop):
    with mounted(laptop, kind):
        laptop.start(), desktop.start()
        for writer, reader, top in (laptop, desktop, "up"), (desktop, laptop, "down"):
            writer.save({f"{top}/{path}": LARGE for path in ("edited", "deleted", "case", "a/moved")})
            reader.wait_for_files(writer.files)
            moved = remote_file(writer, f"{top}/a/moved")["id"]
            for text in "one", "two", "six":
                writer.save({f"{top}/edited": text})
                reader.wait_for_files(writer.files)
            (writer / top / "deleted").unlink()
            (writer / top / "case").rename(writer / top / "CASE")
            (writer / top / "a").rename(writer / top / "b")
            reader.wait_for_files(writer.files)
            assert remote_file(writer, f"{top}/b/moved")["id"] == moved
        sync(laptop, desktop)
        assert len(laptop.files) == 6 and laptop.files == desktop.files


@mounts
def test_subvolumes_are_synced_like_folders(laptop, desktop):
    with mounted(laptop, "btrfs"):
        for path in "sub", "sub/nested", "gone":
            run("btrfs", "subvolume", "create", laptop / path)
        desktop.save({"sub/a": "old", "sub/nested/large": LARGE, "sub/out": "", "in/b/c": "c", "gone/d": "d"})
        (desktop / "sub/link").symlink_to("a")
        sync(desktop, laptop)
        (laptop / "sub/a").chmod(0o640)
        laptop.start()
        desktop.save({"sub/a": "new", "sub/nested/large": LARGE + "!"})
        (desktop / "sub/out").rename(desktop / "out")
        (desktop / "in").rename(desktop / "sub/in")
        shutil.rmtree(desktop / "gone")
        expected = desktop.files
        sync(desktop, laptop, desktop)
        assert laptop.files == desktop.files == expected
        assert sorted(os.listdir(laptop.folder)) == [".holdfast", "out", "sub"]
        assert (os.readlink(laptop / "sub/link"), (laptop / "sub/a").stat().st_mode & 0o777) == ("a", 0o640)
        laptop.run("sync", "trash", "restore", laptop / "sub/a")
        assert [path.read_text() for path in laptop.folder.glob("sub/a (restored *")] == ["old"]


@mounts
def test_a_clash_inside_a_git_subvolume_is_listed(laptop, desktop):
    with mounted(laptop, "btrfs"):
        run("btrfs", "subvolume", "create", laptop / ".git")
        laptop.save({".git/fix": "1"})
        desktop.save({".git/fix/typo": "2"})
        desktop.sync()
        laptop.sync(status=FAILED)
        assert problems(laptop)[".git/fix"] == "local-error"


@mounts
def test_a_remount_of_exfat_sends_nothing_and_undoes_no_deletion(laptop, desktop):
    desktop.save({"kept/odd": "1", "kept/ancient": "2", "kept/shifted": "3", "theirs/a": "4", "ours/b": "5"})
    times = {"kept/odd": 1_700_000_001.5, "kept/ancient": 86_400, "kept/shifted": 1_700_000_000}
    for path, modified in times.items():
        os.utime(desktop / path, (modified, modified))
    with mounted(laptop, "exfat"):
        sync(desktop, laptop)
        inode = (laptop / "theirs").stat().st_ino
    shutil.rmtree(desktop / "theirs")
    with mounted(laptop, "exfat"):
        assert (laptop / "theirs").stat().st_ino != inode
        shutil.rmtree(laptop / "ours")
        os.utime(laptop / "kept/shifted", (0, times["kept/shifted"] - 3_600))  # As after a change of time zone.
        desktop.sync()
        assert "loaded" not in laptop.sync() + desktop.sync()
        assert set(laptop.files) == set(times)
    assert {path: (desktop / path).stat().st_mtime for path in desktop.files} == times


@mounts
def test_an_edit_that_exfat_does_not_show_is_found(laptop, desktop):
    def edit(text):
        laptop.save({"song": text})
        os.utime(laptop / "song", (0, 1_700_000_000))

    desktop.start()
    with mounted(laptop, "exfat"):
        for text in "one", "two":
            edit(text)
            laptop.sync()
            desktop.wait_for_files({"song": text})
        laptop.start()
        edit("six")
        desktop.wait_for_files({"song": "six"})
        laptop.kill()
        edit("ten")
        desktop.save({"song": "theirs"})
        desktop.sync()
        assert sorted(laptop.start().files.values()) == ["ten", "theirs"]


@mounts
def test_what_exfat_cannot_store_is_listed_and_stays_on_the_server(laptop, desktop):
    desktop.save({"a/why?": "1", "a/script": "2"})
    (desktop / "a/script").chmod(0o755)
    (desktop / "a/link").symlink_to("script")
    desktop.sync()
    with mounted(laptop, "exfat"):
        laptop.sync(status=FAILED)
        assert problems(laptop) == {"a/why?": "unsupported-name", "a/link": "local-error"}
        (laptop / "a").rename(laptop / "b")
        laptop.sync(status=FAILED)
    desktop.sync()
    assert remote_paths(desktop) == {"a/why?", "a/link", "b/script"} and os.access(desktop / "b/script", os.X_OK)


def move_to_new_disk(device):
    run("cp", "--recursive", device.folder.rename(device.home / "old"), device.folder)


def test_a_copied_folder_continues_where_the_original_was(laptop, desktop):
    laptop.save({"deleted/a/b": "1", "old/c": "2", "edited": "3", "kept": "4"})
    sync(laptop, desktop)
    move_to_new_disk(laptop)
    shutil.rmtree(desktop / "deleted")
    (desktop / "old").rename(desktop / "new")
    desktop.save({"edited": "5"})
    modified = (desktop / "kept").stat().st_mtime_ns
    sync(desktop, laptop, desktop)
    assert laptop.files == desktop.files == {"new/c": "2", "edited": "5", "kept": "4"}
    assert (desktop / "kept").stat().st_mtime_ns == modified


def test_a_copy_that_makes_all_files_executable_changes_no_other_device(laptop, desktop):
    laptop.save({"plan": "1"})
    laptop.sync()
    move_to_new_disk(laptop)
    (laptop / "plan").chmod(0o777)
    sync(laptop, desktop)
    assert not os.access(desktop / "plan", os.X_OK)


@pytest.mark.parametrize("answer", ["restore", pytest.param("confirm", marks=pytest.mark.long)])
def test_an_incomplete_copy_loses_nothing_and_asks_about_missing_files(answer, laptop):
    laptop.save({"torn": "complete", "missing": "left out"})
    laptop.sync()
    move_to_new_disk(laptop)
    (laptop / "missing").unlink()
    os.truncate(laptop / "torn", 4)
    for _ in range(2):
        assert "1 deletion held" in laptop.sync(status=FAILED)
    laptop.run("sync", answer)
    assert laptop.files["torn"] == "complete"
    assert ("missing" in laptop.files) == ("missing" in remote_paths(laptop)) == (answer == "restore")


def remove(path):
    shutil.rmtree(path) if path.is_dir() else path.unlink()


def change_kind(path):
    was_folder = path.is_dir()
    remove(path)
    path.touch() if was_folder else path.mkdir()


def truncate(path):
    if path.is_file():
        os.truncate(path, path.stat().st_size // 2)


def overwrite(path):
    if path.is_file():
        with open(path, "r+b") as file:
            file.seek(path.stat().st_size // 4)
            file.write(random.Random(1).randbytes(8))


EVERYTHING = ["state/*.sst", "state/*.log", "state/MANIFEST-*", "state/CURRENT", "state/OPTIONS-*", "state/IDENTITY",
              "state/LO*", "state", "tmp", "clock", "identity", "trash/*.*", "trash", "*",
              "../../.local/state/holdfast/sync/*/report.json"]


@pytest.mark.parametrize("damage, patterns", [
    (overwrite, ["state/*.sst"]),
    *(pytest.param(damage, EVERYTHING, marks=pytest.mark.long) for damage in (remove, truncate, overwrite)),
    pytest.param(change_kind, EVERYTHING[:-1], marks=pytest.mark.long)])
def test_a_damaged_state_is_repaired(damage, patterns, laptop):
    files = {f"folder/{number}": str(number) for number in range(100)} | {"theirs": ""}
    laptop.save(files)
    laptop.sync()
    for pattern in patterns:
        laptop.put(f"{laptop.remote}/theirs", pattern)
        laptop.sync()
        assert (paths := list((laptop / ".holdfast").glob(pattern))), pattern
        for path in paths:
            damage(path)
        new = {f"new{len(files)}": pattern}
        laptop.save(new)
        files |= new | {"theirs": pattern}
        laptop.sync()
        assert laptop.files == files and remote_paths(laptop) == set(files), pattern


def test_only_the_agent_s_own_temporary_files_are_deleted(laptop):
    laptop.save({".holdfast-tmp-notes": "mine", ".holdfast-tmp-new": "left by a crash"})
    sync(laptop)
    assert [path.name for path in laptop.folder.glob(".holdfast-tmp-*")] == [".holdfast-tmp-notes"]


@pytest.mark.long
def test_a_running_agent_replaces_its_missing_files(laptop):
    (laptop.start() / ".holdfast/clone-tag").mkdir()
    for name in "tmp", "clock":
        remove(laptop / ".holdfast" / name)
        laptop.put(f"{laptop.remote}/plan", name)
        laptop.wait_for_files({"plan": name}, 60)


@mounts
def test_flags_and_times_survive_a_device_with_exfat(laptop, desktop):
    desktop.save({"edited": "1", "touched": "2"})
    (desktop / "edited").chmod(0o700)
    with mounted(laptop, "exfat"):
        sync(desktop, laptop)
        laptop.save({"edited": "longer"})
        os.utime(desktop / "touched", (0, 1_700_000_001.5))
        sync(desktop, laptop, laptop, desktop)
        assert abs((laptop / "touched").stat().st_mtime - 1_700_000_001.5) < 2
        laptop.run("get", f"{laptop.remote}/edited", "folder/touched")
    assert (desktop.files["edited"], (desktop / "edited").stat().st_mode & 0o777) == ("longer", 0o700)
    assert (desktop / "touched").stat().st_mtime == 1_700_000_001.5


@mounts
@pytest.mark.parametrize("kind, is_running", [("tmpfs", False), ("tmpfs", True), ("overlay", False)])
def test_writes_through_a_memory_mapping_on_tmpfs_are_sent_and_never_replaced(kind, is_running, laptop, desktop):
    with mounted(laptop, kind):
        laptop.save({"db": "0"})
        if is_running:
            laptop.start()
        with open(laptop / "db", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
            for text in "1", "2":
                mapping[:] = text.encode()
                sync(laptop, desktop)
                assert desktop.files == {"db": text}
            mapping[:] = b"3"
            desktop.save({"db": "remote"})
            desktop.sync()
        sync(laptop, desktop)
        assert sorted(desktop.files.values()) == ["3", "remote"]


@mounts
def test_verify_finds_a_file_that_the_disk_has_corrupted(laptop):
    with mounted(laptop, "ext4"):
        laptop.save({"photo": "a sound photo", "other": "text"})
        laptop.sync()
        laptop.run("sync", "verify")
    with open(laptop.home / "image", "r+b") as file, mmap.mmap(file.fileno(), 0) as image:
        start = image.find(b"a sound photo")
        image[start:start + 7] = b"a dirty"
    with mounted(laptop, "ext4"):
        assert "photo: its content has changed" in laptop.stderr(FAILED, "sync", "verify")
        assert sorted(laptop.files.values()) == ["a dirty photo", "a sound photo", "text"]
        assert laptop.files["photo"] == "a sound photo"
        laptop.run("sync", "verify")


@mounts
def test_a_remount_of_exfat_makes_no_conflict_of_identical_files(laptop, desktop):
    desktop.save({"a": "same", "b": "same", "c/d": ""})
    with mounted(laptop, "exfat"):
        sync(desktop, laptop)
    desktop.save({"b": "theirs"})
    with mounted(laptop, "exfat"):
        (laptop / "c/d").stat()  # Inode numbers follow the order of the first accesses.
        laptop.save({"a": "ours!"})
        sync(desktop, laptop)
        assert laptop.files == {"a": "ours!", "b": "theirs", "c/d": ""}


@mounts
def test_downloads_leave_free_space_on_the_disk(laptop, desktop):
    for number in range(10):
        (desktop / f"{number}").write_bytes(bytes([number]) * 40_000_000)
    with mounted(laptop, "ext4"):
        desktop.sync()
        assert "waiting for" in laptop.sync(status=FAILED)
        assert 70 << 20 < shutil.disk_usage(laptop.folder).free < 150 << 20
        assert "waiting for" in laptop.sync(status=FAILED)


@contextlib.contextmanager
def network_disk(source, target):
    """Shows `source` at `target` through FUSE, which like NFS reports no change that is made to `source`."""
    source.mkdir()
    server = subprocess.Popen(["bindfs", "-f", source, target])
    try:
        wait_for("the disk is mounted", target.is_mount)
        yield server
    finally:
        run("umount", "--lazy", target)
        server.kill()
        server.wait()


@mounts
def test_a_write_by_another_machine_to_a_network_disk_is_sent(laptop):
    with network_disk(laptop.home / "nas", laptop.folder):
        laptop.start()
        assert "network disk" in laptop.run("sync", "status")
        (laptop.home / "nas/scan").write_text("text")
        wait_for("the file is sent", lambda: remote_paths(laptop) == {"scan"}, 60)


@mounts
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP], ids=["dead", "hung"])
def test_a_broken_mount_is_listed_and_stops_nothing_beside_it(how, laptop):
    (laptop / "nas").mkdir()
    with network_disk(laptop.home / "nas", laptop / "nas") as server:
        server.send_signal(how)
        time.sleep(1.5)  # The kernel caches attributes for a second.
        laptop.save({"beside": "text"})
        assert "nas: " in laptop.sync(status=FAILED, timeout=20)
        assert remote_paths(laptop) == {"beside"}
