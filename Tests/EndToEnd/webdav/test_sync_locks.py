"""What the desktop client makes of a lock that was taken elsewhere."""

import contextlib
import sqlite3
import stat

import pytest

from support.webdav import home
from webdav.test_sync_shares import SharedFolder

pytestmark = pytest.mark.long


def holders(device):
    """The users whom the client's menu would name as holders of locks."""
    with contextlib.closing(sqlite3.connect(next(device.root.glob(".sync_*.db")))) as journal:
        return [name for name, in journal.execute("SELECT lockOwnerId FROM metadata WHERE lock")]


def test_devices_learn_of_a_lock_and_its_release_without_transfers(cluster, tmp_path):
    shared = SharedFolder(cluster, tmp_path)
    owner, recipient, path = shared.owner, shared.recipient, "Common/deep/a.txt"
    copy = recipient.root / shared.name / "deep/a.txt"
    recipient.sync()

    def send(method, expected):
        owner.user.send(method, home(owner.user) + path, X_User_Lock="1")
        for device in owner, recipient:
            device.sync()
            assert (holders(device), device.transfers()) == (expected, [])
        assert bool(copy.stat().st_mode & stat.S_IWUSR) == (not expected)

    send("LOCK", [owner.user.name])
    copy.unlink()
    recipient.try_sync()
    assert copy.read_text() == "by the owner"
    owner.write(path, "saved while locked")
    owner.sync()
    recipient.sync()
    send("UNLOCK", [])
    assert recipient.contents(shared.name) == {"deep": None, "deep/a.txt": b"saved while locked"}


def test_a_device_notices_a_new_holder_although_its_permissions_stay(cluster, tmp_path):
    shared = SharedFolder(cluster, tmp_path)
    owner, recipient = shared.owner, shared.recipient
    path = home(owner.user) + "Common/deep/a.txt"
    owner.user.send("LOCK", path, X_User_Lock="1")
    recipient.sync()
    with contextlib.closing(sqlite3.connect(next(recipient.root.glob(".sync_*.db")))) as journal, journal:
        assert journal.execute("UPDATE metadata SET lockOwnerId = 'earlier' WHERE lock").rowcount == 1
    for method in "UNLOCK", "LOCK":
        owner.user.send(method, path, X_User_Lock="1")
    recipient.sync()
    assert (holders(recipient), recipient.transfers()) == ([owner.user.name], [])


def test_an_unsent_edit_survives_a_colleagues_lock(cluster, tmp_path):
    shared = SharedFolder(cluster, tmp_path)
    owner, recipient = shared.owner, shared.recipient
    recipient.sync()
    recipient.write(f"{shared.name}/deep/a.txt", "unsent")
    owner.user.send("LOCK", home(owner.user) + "Common/deep/a.txt", X_User_Lock="1")
    for _ in range(2):
        recipient.try_sync()
    assert "unsent" in [file.read_text() for file in (recipient.root / shared.name / "deep").iterdir()]
