"""`holdfast sync --shares on`: shared folders and team drives inside the synced folder."""

import subprocess

import pytest

from cli.shell import USAGE
from cli.sync_device import problems, remote_paths
from support.cluster import unique, wait_for


@pytest.fixture
def laptop(ada, bob, notes, new_device):
    """Bob's device, with ada's folder `notes` in its folder."""
    ada.run("share", notes, "--with", bob, "--role", "editor")
    bob.api.send("PATCH", f"shares/with-me/{bob.find('notes/').rstrip('/')}", {"state": "accepted"}, status=204)
    return new_device(bob, bob.name).start("--shares", "on")


@pytest.mark.ci
def test_a_share_is_renamed_removed_included_and_revoked(ada, bob, notes, laptop):
    share = f"notes ({ada})"
    (laptop / share).rename(laptop / "ours")
    laptop.save({"ours/new": "by bob"})
    laptop.sync()
    assert ada.run("cat", f"{notes}/new") == "by bob"

    subprocess.run(["rm", "-rf", laptop / "ours"], check=True)
    laptop.sync()
    assert "--include" in laptop.run("sync", "status")
    laptop.run("sync", "set", "--include", "ours")
    laptop.wait_for_files({f"{share}/plan": "first", f"{share}/new": "by bob"})

    ada.run("unshare", notes, bob)
    wait_for("the share is gone", lambda: not (laptop / share).exists(), 60)
    for options in [], ["--to", "folder/mine"]:
        assert "revoked" in laptop.stderr(USAGE, "sync", "trash", "restore", laptop / share, *options)
    laptop.run("sync", "trash", "restore", laptop / share, "--to", "outside")
    assert (laptop.home / "outside" / share / "plan").read_text() == "first"
    assert remote_paths(laptop) == set()


@pytest.mark.long
def test_a_file_moves_from_a_share_to_a_new_team_drive(new_shell, ada, bob, notes, laptop):
    boss, team = new_shell("boss", "--administrator"), unique("design")
    boss.run("team", "create", team)
    boss.run("team", "add", team, bob)
    wait_for("the drive appears", (laptop / f"{team} (team)").exists, 60)
    (laptop / f"notes ({ada})/plan").rename(laptop / f"{team} (team)/plan")
    laptop.sync()
    assert bob.run("cat", f"/{team}/plan") == "first"
    assert "plan" not in ada.run("ls", f"{notes}/")
    boss.run("team", "remove", team, bob)
    wait_for("the drive is listed", lambda: "no longer shared" in laptop.run("sync", "status"), 60)
    assert problems(laptop) == {f"{team} (team)": "share-ended"}


def test_a_share_that_is_synced_alone_is_removed_when_it_is_revoked(ada, bob, notes, new_device):
    ada.run("share", notes, "--with", bob, "--role", "editor")
    bob.api.send("PATCH", f"shares/with-me/{bob.find('notes/').rstrip('/')}", {"state": "accepted"}, status=204)
    laptop = new_device(bob, f"notes ({ada})").start()
    assert laptop.files == {"plan": "first"}
    laptop.sync_api.send("GET", f"files?path={bob}", status=404)
    ada.run("unshare", notes, bob)
    laptop.wait_for_files({}, 60)


def test_a_share_that_is_not_synced_says_why(ada, laptop):
    share = laptop / f"notes ({ada})"
    assert "wasn't excluded" in laptop.stderr(0, "sync", "set", "--include", "notes")
    for setting, reason in (["--exclude", share.name], "is excluded"), (["--shares", "off"], "--shares on"):
        laptop.run("sync", "set", *setting)
        wait_for(reason, lambda reason=reason: reason in laptop.run("sync", "status", share / "plan"))


def test_a_removed_folder_forgets_the_state_of_its_shares(ada, bob, notes, laptop):
    share = laptop / f"notes ({ada})"
    laptop.run("sync", "remove", share.parent)
    (share / "plan").unlink()
    laptop.run("sync", share.parent, ".", "--shares", "on", "--once")
    assert ada.run("cat", f"{notes}/plan") == (share / "plan").read_text() == "first"


def test_a_folder_with_an_unreadable_marker_is_listed(bob, new_device):
    laptop = new_device(bob)
    laptop.save({"copy/plan": "", "copy/.holdfast-share": ""})
    (laptop / "copy/.holdfast-share").chmod(0)
    # In a user namespace without a mapping, even root is subject to permissions.
    laptop.start(prefix=["unshare", "--user"], state="incomplete")
    assert problems(laptop) == {"copy": "stray-share"}


def test_a_file_in_a_deleted_share_says_why_it_is_not_synced(ada, notes, laptop):
    ada.run("rm", "-r", notes)
    laptop.wait_for_status(state="incomplete")
    assert "not-synced: the remote folder was deleted" in laptop.run("sync", "status", laptop / f"notes ({ada})/plan")


def test_a_crash_at_the_end_of_a_shares_removal_leaves_no_file_behind(ada, laptop):
    laptop.sync()
    laptop.kill()
    intent = laptop / f".holdfast/remove-{b'a share without a record'.hex()}"
    intent.touch()
    laptop.sync()
    assert not intent.exists()
    assert laptop.files == {f"notes ({ada})/plan": "first"}
