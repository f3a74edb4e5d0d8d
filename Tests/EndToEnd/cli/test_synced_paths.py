"""`link`, `share`, `versions` and `stat` with the local path of a synced item."""

import json
import os
import shutil

import pytest

from cli.shell import FAILED, NOT_FOUND, USAGE
from cli.sync_device import remote_file
from support.cluster import wait_for


@pytest.fixture
def laptop(ada, new_device):
    device = new_device(ada, f"{ada}/work")
    device.save({"plan": "first", "docs/a": "aaa", "docs/sub/x": "one", "other/a": "bbb", "other/sub/x": "two"})
    for path in device.files:  # As after unpacking an archive.
        os.utime(device / path, (1_700_000_000, 1_700_000_000))
    device.sync()
    return device


def inside(device, folder):
    """Makes `folder` the working directory of the device's commands."""
    device.prefix = ["env", "-C", device / folder]


def named(device, path):
    """Returns the path on the server of the item that `stat` shows."""
    [line] = device.json("stat", path)
    return line.get("path") or f"{line['bucket']}/{line['key']}"


def links(user):
    return [line["item"] for line in user.json("links")]


def swap(first, second):
    spare = first.with_name("spare")
    for source, target in (first, spare), (second, first), (spare, second):
        source.rename(target)


@pytest.mark.ci
def test_commands_take_a_synced_path(ada, bob, laptop):
    plan = laptop / "plan"
    assert "/s/" in laptop.run("link", plan)
    assert len(ada.json("link", "work/plan", "--list")) == len(laptop.json("link", plan, "--list")) == 1
    laptop.run("share", laptop / "docs", bob)
    assert bob.name in ada.run("share", "work/docs") and bob.name in laptop.run("share", laptop / "docs")
    laptop.run("unshare", laptop / "docs", bob)
    assert bob.name not in ada.run("share", "work/docs")

    laptop.start().save({"plan": "second"})
    _, old = laptop.json("versions", plan)  # It waits for the agent.
    laptop.run("versions", "restore", plan, "--version", old["version"])
    wait_for("the old version is back", lambda: laptop.files.get("plan") == "first")


@pytest.mark.parametrize("is_running", [False, True])
def test_every_spelling_of_a_path_leads_to_its_item(ada, laptop, is_running):
    (laptop.home / "shortcut").symlink_to(laptop / "docs")
    (laptop / "docs/alias").symlink_to("../plan")
    laptop.save({"docs/.DS_Store": "ignored"})
    laptop.start() if is_running else laptop.sync()
    assert named(laptop, "folder/plan") == f"{ada}/work/plan"
    assert named(laptop, "shortcut/a") == f"{ada}/work/docs/a"
    inside(laptop, "docs")
    for text, path in [("a", "/docs/a"), ("./a", "/docs/a"), ("../plan", "/plan"), ("sub/", "/docs/sub"), ("..", ""),
                       ("alias", "/docs/alias"), (laptop.folder, ""), (laptop / "docs", "/docs")]:
        assert named(laptop, text) == f"{ada}/work{path}", text
    result = laptop.attempt("stat", laptop / "none", "a")
    assert result.returncode == NOT_FOUND and f"{ada}/work/docs/a" in result.stdout


def test_a_path_on_the_server_keeps_its_meaning_unless_it_is_ambiguous(ada, laptop):
    ada.put("only", "in the drive")
    ada.put("plan", "in the drive")
    inside(laptop, "")
    for text in "only", "./only", f"{ada}/only", f"/{ada}/only":
        assert named(laptop, text) == f"{ada}/only"
    for text in "plan", "./plan", ".":
        error = laptop.stderr(USAGE, "link", text)
        assert "ambiguous" in error and str(laptop.folder) in error and f"/{ada}" in error
    assert links(ada) == []


def test_a_path_that_names_one_item_both_ways_can_be_shown_before_it_is_synced(ada, plan, new_device):
    device = new_device(ada, ada.name)
    device.sync()
    inside(device, "")
    device.run("link", "notes/plan")
    device.save({"notes/plan": "unsent"})
    assert named(device, "notes/plan") == plan and len(device.json("versions", "notes/plan")) == 1
    assert "isn't synced" in device.stderr(FAILED, "link", "notes/plan")


@pytest.mark.parametrize("change", ["files", "folders", "on the server", "paused"])
def test_no_link_is_created_for_an_item_that_has_swapped_names_on_one_side(ada, laptop, change):
    if change == "paused":
        laptop.start().run("sync", "pause")
    if change == "on the server":
        for source, target in ("docs", "spare"), ("other", "docs"), ("spare", "other"):
            ada.run("mv", f"work/{source}", f"work/{target}")
    else:
        swap(*(laptop / name / ("a" if change == "files" else "") for name in ("docs", "other")))
    assert "isn't synced" in laptop.stderr(FAILED, "link", laptop / "docs/a")
    assert "isn't synced" in laptop.stderr(FAILED, "link", laptop / "docs")
    assert links(ada) == []

    laptop.run("sync", "resume")
    laptop.sync()
    laptop.run("link", laptop / "docs/a")
    assert len(ada.json("link", "work/docs/a", "--list")) == 1
    assert ada.run("cat", "work/docs/a") == laptop.files["docs/a"] == "bbb"


def test_an_item_that_is_not_on_the_server_gets_no_link(ada, laptop):
    laptop.save({"new": "new", ".DS_Store": "ignored"})
    (laptop / "plan").rename(laptop / "renamed")
    for name in "new", "renamed", ".DS_Store":
        assert "isn't on the server" in laptop.stderr(NOT_FOUND, "link", laptop / name)
    laptop.stderr(NOT_FOUND, "link", laptop / "plan")
    assert "is ignored" in laptop.start().stderr(FAILED, "link", laptop / ".DS_Store")
    assert links(ada) == []


def test_a_synced_folder_is_followed_when_it_moves_on_the_server(ada, laptop):
    item = remote_file(laptop, "plan")["id"]
    ada.run("mv", "work", "moved")
    ada.put("work/plan", "first")
    assert named(laptop, laptop.folder) == f"{ada}/moved"
    laptop.run("link", laptop / "plan")
    assert len(ada.json("link", item, "--list")) == len(links(ada)) == 1


def test_a_path_in_a_renamed_share_leads_to_the_other_drive(ada, bob, notes, new_device):
    ada.run("share", notes, bob, "--role", "manager")
    share = bob.find("notes/").strip("/")
    bob.run("share", "accept", share)
    device = new_device(bob, bob.name).start("--shares", "on")
    device.wait_for_files({f"notes ({ada})/plan": "first"})
    (device / f"notes ({ada})").rename(device / "ours")
    device.sync()
    device.run("link", device / "ours/plan")
    assert len(ada.json("link", f"{notes}/plan", "--list")) == 1
    device.kill()
    assert named(device, device / "ours/plan") == f"{share}/plan"
    assert device.json("stat", device / "ours")[0]["id"] == share
    shutil.copytree(device / "ours", device / "copy")
    assert "has a copy" in device.stderr(FAILED, "link", device / "copy/plan")


def test_a_folder_of_another_server_is_refused(ada, laptop):
    settings = laptop.sync_session.with_name("folder.json")
    settings.write_text(json.dumps(json.loads(settings.read_text()) | {"edges": ["https://other.example"]}))
    assert "holdfast login https://other.example" in laptop.stderr(USAGE, "link", laptop / "plan")
    assert links(ada) == []


def test_the_token_of_the_folder_is_not_used(laptop):
    laptop.session_file.unlink()
    assert "not signed in" in laptop.stderr(USAGE, "share", laptop / "plan")
