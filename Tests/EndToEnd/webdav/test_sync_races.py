"""A sync client has planned its requests, and then another user is faster, or the client crashes."""

import shutil
import urllib.parse

import pytest

from support.cluster import wait_for
from support.sync_client import Device, OwnCloudDevice
from support.flaky_network import FlakyNetwork
from support.webdav import home, is_error_shown, share

pytestmark = pytest.mark.long

TREE = ["a/b/bottom", "a/middle", "side/file", "top"]


class Race:
    """A user's folder `plans`, and a device that has it: the user's own, or that of a share's recipient.

    All paths are relative to `plans`.
    """

    def __init__(self, cluster, directory, network, kind):
        self.owner = user = cluster.add_user()
        self.network = network
        self.remote = f"{user.name}/top/plans" if kind == "shared" else f"{user.name}/plans"
        self.local = f"top ({user.name})/plans" if kind == "shared" else "plans"
        # The client asks the user if all files seem to be gone.
        self.put("stays")
        if kind == "shared":
            user = cluster.add_user()
            share(self.owner, "top", user)
        self.device = (OwnCloudDevice if kind == "owncloud" else Device)(directory, "device", user, network.url)
        self.device.folder /= self.local
        wait_for("the device has the folder", lambda: self.device.try_sync() and self.device.paths(), seconds=60)

    def item(self, path, status=200):
        return self.owner.send("GET", f"files?path={self.remote}/{path}", status=status)

    def put(self, path, content=b"old"):
        self.owner.send("PUT", f"content/{self.remote}/{path}?parents=true", content, status=None)

    def patch(self, path, **changes):
        self.owner.send("PATCH", f"files/{self.item(path)['id']}", changes)

    def delete_remotely(self, path):
        self.owner.send("DELETE", f"files/{self.item(path)['id']}")

    def fill(self, *folders):
        """Gives the device folders with the files of `TREE`."""
        for folder in folders:
            for path in TREE:
                self.put(f"{folder}/{path}")
        self.device.sync()

    def before(self, method, path, action):
        """Holds back a request of the client until an action is done."""
        target = urllib.parse.quote(f"{home(self.device.user)}{self.local}/{path}", safe="/()")
        self.network.before(f"{method} {target} ".encode(), action)

    def delete(self, path, meanwhile=lambda: None):
        """Deletes an item on the device and syncs. `meanwhile` runs while the client's DELETE is in flight."""
        item = self.device.folder / path
        shutil.rmtree(item) if item.is_dir() else item.unlink()
        self.network.before(b"DELETE ", meanwhile)
        self.settle()

    def settle(self):
        """Runs the client twice. Only the first run may fail."""
        self.device.try_sync()
        self.device.sync()

    def expect(self, folder, *files):
        """Checks that a folder has exactly these files, on the device and on the server."""
        assert [path for path, content in self.device.contents(folder).items() if content is not None] == sorted(files)
        found = self.item(folder, status=200 if files else 404)
        assert not files or found["files"] == len(files), found


@pytest.fixture(params=["nextcloud", "shared", "owncloud"])
def race(request, cluster, tmp_path):
    with FlakyNetwork(cluster.proxy.address) as network:
        yield Race(cluster, tmp_path, network, request.param)
    assert not network.hooks, "the client never sent these requests"


def test_an_edit_wins_over_a_deletion(race):
    race.fill("1")
    race.delete("1/a/b/bottom", lambda: race.put("1/a/b/bottom", b"new"))
    assert race.device.contents().get("1/a/b/bottom") == b"new"
    (race.device.folder / "1/a/b/bottom").unlink()
    race.device.sync()
    race.item("1/a/b/bottom", status=404)


def test_an_edit_wins_over_a_deletion_in_a_moved_folder(race):
    """The file changes just before the client lists the destination of the move."""
    race.put("2/first")
    race.fill("1")
    race.put("2/second")
    (race.device.folder / "1/a/middle").unlink()
    race.device.rename("1", "2/1")
    race.before("PROPFIND", "2", lambda: (race.put("1/a/middle", b"new"), race.put("2/third")))
    race.device.try_sync()
    race.settle()
    assert race.device.contents().get("2/1/a/middle") == b"new"


def test_a_deletion_follows_a_file_whose_folder_is_renamed(race):
    race.put("1/a/b/other")
    race.fill("1")
    race.delete("1/a/b/other", lambda: race.patch("1/a", name="c"))
    race.expect("1/c", "b/bottom", "middle")


def test_the_client_recovers_when_another_user_deletes_the_same_file_first(race):
    race.fill("1")
    race.delete("1/a/middle", lambda: race.delete_remotely("1/a/middle"))
    race.expect("1", "a/b/bottom", "side/file", "top")


def test_deleting_a_folder_keeps_files_that_the_device_has_not_seen(race):
    """The client overlooks a new file two levels down, and can't know one that arrives after its listing."""
    race.fill("1")
    race.put("1/a/b/early", b"new")
    race.delete("1", lambda: race.put("1/side/late", b"new"))
    race.expect("1", "a/b/early", "side/late")
    race.delete("1")
    race.expect("1")


def test_deleting_a_folder_keeps_files_that_were_moved_into_it(race):
    """The device has these files, but not in the folder that its user has deleted."""
    race.fill("1", "moved")
    race.patch("moved/a", parent_id=race.item("1/a/b")["id"])
    race.delete("1")
    race.expect("1", "a/b/a/b/bottom", "a/b/a/middle")


def test_a_deleted_folder_returns_if_all_its_files_have_changed(race):
    race.put("1/a/b/only")
    race.device.sync()
    race.put("1/a/b/only", b"new")
    race.delete("1")
    race.expect("1", "a/b/only")


def test_a_folder_with_the_devices_own_changes_is_deleted_as_one_trash_entry(race):
    race.fill("1")
    race.device.write("1/a/b/sent", "sent")
    race.device.rename("1/side", "1/a/side")
    race.device.sync()
    race.device.rename("1/a/middle", "saved")
    race.delete("1")
    race.expect("1")
    newest = race.owner.send("GET", "trash")["files"][0]
    assert (newest["name"], newest["files"]) == ("1", 4)


def test_a_new_file_is_found_when_its_folder_moves_during_the_listing(race):
    race.fill("1")
    race.put("1/a/b/new")
    race.before("PROPFIND", "1/a/b", lambda: race.patch("1", name="2"))
    race.settle()
    race.expect("2", "a/b/new", *TREE)


def test_a_new_file_is_downloaded_after_a_crash_that_follows_the_move_of_its_folder(race):
    race.fill("1")
    race.put("1/a/b/new")
    race.device.rename("1", "2")
    race.before("GET", "2/a/b/new", lambda: process.kill())
    process = race.device.start()
    assert not race.device.finish(process)
    race.device.sync()
    race.expect("2", "a/b/new", *TREE)


def test_a_new_file_is_downloaded_after_the_move_of_its_folder_is_refused(race):
    race.put("taken")
    race.fill("1")
    race.put("1/new")
    race.device.rename("1", "TAKEN")
    race.device.try_sync()
    # Nextcloud's client moves the folder back. ownCloud's leaves that to the user.
    if "TAKEN" in race.device.paths():
        race.device.rename("TAKEN", "1")
    race.device.sync()
    race.expect("1", "new", *TREE)


def test_the_client_does_not_mistake_its_own_rename_for_a_remote_edit(race):
    device = race.device
    race.put("1/a")
    device.sync()
    for step in (lambda: device.rename("1/a", "1/b"), lambda: device.rename("1/b", "1/c"),
                 lambda: device.write("1/c", "edited"), lambda: device.rename("1/c", "1/d")):
        step()
        device.sync()
        assert len(device.contents("1")) == 1 and "GET" not in dict(device.requests())
    race.delete("1/d")
    assert not device.contents("1")


# ownCloud's client deletes unsent files in a folder that is gone.
@pytest.mark.parametrize("race", ["nextcloud", "shared"], indirect=True)
def test_unsent_files_survive_when_their_folder_is_replaced_by_one_in_another_case(race):
    race.fill("1/deep", "1/other")
    race.delete_remotely("1/deep")
    for path in "a/b/theirs", "side/theirs":
        race.put(f"1/DEEP/{path}")
    race.device.write("1/deep/a/b/new", "new")
    race.device.rename("1/other", "1/deep/side/other")
    race.device.try_sync()
    # Retries change nothing in the drive, so they don't wake other devices.
    before = race.item("1")
    for _ in range(2):
        race.device.try_sync()
        assert is_error_shown(race.device, "MKCOL", f"{race.local}/1/deep", 423)
    assert race.item("1") == before

    race.device.rename("1/deep", "1/mine")
    race.settle()
    race.expect("1/DEEP", "a/b/theirs", "side/theirs")
    assert race.device.contents()["1/mine/a/b/new"] == b"new"
    race.expect("1/mine/side/other", *TREE)
