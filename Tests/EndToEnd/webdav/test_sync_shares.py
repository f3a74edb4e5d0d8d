"""A shared folder on the devices of its owner and of a recipient."""

import os
import urllib.parse

import pytest

from support.cluster import wait_for
from support.sync_client import Device
from support.webdav import home, is_error_shown, share, top_level

pytestmark = pytest.mark.long


class SharedFolder:
    """The owner's device has uploaded `Common`, which the recipient sees as `name`, but hasn't downloaded yet."""

    def __init__(self, cluster, directory):
        self.owner = Device(directory, "owner", cluster.add_user())
        self.recipient = Device(directory, "recipient", cluster.add_user())
        self.suffix = f" ({self.owner.user.name})"
        self.name = "Common" + self.suffix
        # The client asks the user if all files seem to be gone.
        self.recipient.write("own/letter", "stays")
        self.recipient.sync()
        self.owner.write("Common/deep/a.txt", "by the owner")
        self.owner.sync()
        self.id = share(self.owner.user, "Common", self.recipient.user)
        wait_for("the share appears", lambda: self.name in top_level(self.recipient.user))

    def revoke(self):
        self.owner.user.send("DELETE", f"files/{self.id}/grants/{self.recipient.user.name}", status=204)
        self.recipient.user.wait_at_every_edge("the share disappears", lambda user: self.name not in top_level(user))


@pytest.fixture
def shared(cluster, tmp_path):
    return SharedFolder(cluster, tmp_path)


def test_a_private_folder_with_a_similar_name_is_not_merged_into_a_share(shared):
    device, clash = shared.recipient, "COMMON" + shared.suffix
    for folder in "Common", clash:
        device.write(f"{folder}/private", "secret")
    device.sync()
    assert is_error_shown(device, "MKCOL", clash, 423)
    device.rename(clash, "Private")
    device.sync()
    shared.owner.user.send("GET", f"content/{shared.owner.user.name}/Common/private", status=404)
    for folder in "Common", "Private":
        assert device.user.send("GET", f"content/{device.user.name}/{folder}/private") == b"secret"
    assert device.contents(shared.name) == shared.owner.contents("Common")


def test_a_recipients_edits_reach_the_owner(shared):
    device = shared.recipient
    device.sync()
    device.write(f"{shared.name}/deep/a.txt", "changed by the recipient")
    device.write(f"{shared.name}/b.bin", os.urandom(12 << 20))
    device.write("own.txt", "moves into the share")
    device.sync()
    device.rename("own.txt", f"{shared.name}/moved.txt")
    device.sync()
    shared.owner.sync()
    assert shared.owner.contents("Common") == device.contents(shared.name)
    assert shared.owner.contents()["Common/moved.txt"] == b"moves into the share"


def test_the_owner_keeps_everything_when_a_recipient_renames_or_moves_a_share(shared):
    device, ours, before = shared.recipient, "Ours" + shared.suffix, shared.owner.contents("Common")
    device.sync()
    device.rename(shared.name, ours)
    device.sync()
    assert {ours, shared.name} & set(top_level(device.user)) == {ours}
    # A share must stay in the root folder, and keep its owner in its name.
    for refused in f"own/{ours}", "Ours":
        device.rename(ours, refused)
        assert not device.try_sync()
        assert is_error_shown(device, "MOVE", ours, 403, Destination=home(device.user) + urllib.parse.quote(refused))
        device.sync()
        assert device.contents(ours) == before and refused not in device.paths()
    device.rename(ours, shared.name)
    device.sync()
    shared.owner.sync()
    assert device.contents(shared.name) == shared.owner.contents("Common") == before


def test_unsent_edits_stay_private_when_a_share_is_revoked_and_granted_again(shared):
    device, edited = shared.recipient, f"{shared.name}/deep/a.txt"
    shared.owner.write("Common/b.txt", "unchanged")
    shared.owner.sync()
    before = shared.owner.contents("Common")
    device.sync()
    device.write(edited, "not sent")
    shared.revoke()
    device.sync()
    device.sync()
    assert device.contents(shared.name) == {"deep": None, "deep/a.txt": b"not sent"}
    shared.owner.sync()
    assert shared.owner.contents("Common") == before

    # The folder is the recipient's now. Another device renames it, and the share returns before this one has synced.
    device.write(edited, "only for the recipient")
    device.user.send("MOVE", home(device.user) + shared.name, status=201, Destination=home(device.user) + "Leftover")
    share(shared.owner.user, "Common", device.user)
    wait_for("the share is back", lambda: any(name.startswith("Common (") for name in top_level(device.user)))
    device.sync()
    device.sync()
    shared.owner.sync()
    assert shared.owner.contents("Common") == before

    def download_share():
        device.sync()
        return list(device.folder.glob(f"Common ({shared.owner.user.name} *)"))

    # The revocation of the first share may still have been on its way.
    (again,) = wait_for("the device gets the share under a new name", download_share, seconds=30)
    assert device.contents(again.name) == before
    assert device.contents()["Leftover/deep/a.txt"] == b"only for the recipient"
