"""`holdfast sync` shows a share's members only what the user has put there."""

import contextlib
import os
import shutil
import subprocess
import threading
import time

import pytest

from cli.shell import FAILED, USAGE
from cli.sync_device import remote_file, remote_paths
from s3.client import fetch
from support.cluster import wait_for


@pytest.fixture
def laptop(ada, bob, new_device):
    """Ada's device. Bob can edit its folder `shared`."""
    device = new_device(ada)
    device.save({"shared/notes": "old", "trip/passport": "secret", "trip/plan": "plan"})
    device.sync()
    ada.run("share", f"{device.remote}/shared", "--with", bob, "--role", "editor")
    return device


@contextlib.contextmanager
def watched(bob):
    """Yields the set of all (name, size) that Bob sees in the share, as he follows its changes."""
    folder, seen, is_done = bob.find("shared/").rstrip("/"), set(), threading.Event()

    def follow():
        while not is_done.wait(0.005):
            folders = [folder]
            for parent in folders:
                for item in bob.api.send("GET", f"files/{parent}/children", status=None).get("files", []):
                    folders.append(item["id"]) if item["kind"] == "folder" else seen.add((item["name"], item["size"]))

    thread = threading.Thread(target=follow)
    thread.start()
    try:
        yield seen
    finally:
        is_done.set()
        thread.join()


@pytest.mark.ci
def test_a_file_that_is_deleted_before_its_folder_is_shared_is_never_shown(laptop, bob):
    laptop.start()
    with watched(bob) as seen:
        (laptop / "trip/passport").unlink()
        (laptop / "trip").rename(laptop / "shared/trip")
        wait_for("Bob sees the folder", lambda: ("plan", 4) in seen)
    assert seen == {("notes", 3), ("plan", 4)}
    assert "passport" not in str(bob.api.send("GET", f"trash?drive={laptop.name}", status=None))


def test_an_edit_after_a_move_out_of_a_share_is_never_stored_there(laptop, bob):
    (laptop / "private").mkdir()
    (laptop / "shared/notes").rename(laptop / "private/notes")
    laptop.save({"private/notes": "my own"})
    with watched(bob) as seen:
        laptop.sync()
    assert seen <= {("notes", 3)}
    assert remote_paths(laptop) == {"private/notes", "trip/passport", "trip/plan"}


@pytest.mark.parametrize("undo", ["move", "delete"])
def test_an_upload_stops_when_its_file_is_taken_out_of_the_share(undo, laptop, bob):
    laptop.start("--upload-limit", "1M")
    with watched(bob) as seen:
        (laptop / "shared/video").write_bytes(os.urandom(4 << 20))
        wait_for("the upload runs", lambda: laptop.status["transfers"])
        (laptop / "shared/video").rename(laptop / "video") if undo == "move" else (laptop / "shared/video").unlink()
        began = time.monotonic()
        laptop.sync()
    assert seen == {("notes", 3)}
    assert ("video" in remote_paths(laptop)) if undo == "move" else time.monotonic() - began < 2.5


def link_to(laptop, path):
    """Returns a function that downloads the file behind a new public link."""
    url = laptop.run("link", laptop / path).split()[0]
    return lambda: fetch(f"{url}?download").body.decode()


@pytest.mark.ci
@pytest.mark.parametrize("renames", [[(2, 3), (1, 2), (0, 1)], [(0, 9), (1, 0), (2, 1), (9, 2)]], ids=["chain", "cycle"])
def test_a_link_stays_with_its_photo_when_an_album_is_renumbered(renames, laptop):
    laptop.save({f"album/{number}.jpg": f"photo {number}" for number in range(3)})
    laptop.start()
    read = link_to(laptop, "album/1.jpg")
    for old, new in renames:
        (laptop / f"album/{old}.jpg").rename(laptop / f"album/{new}.jpg")
    laptop.sync()
    assert read() == "photo 1"
    assert "moving" not in laptop.log and laptop.log.count("uploaded") == 3


def test_each_question_needs_its_own_answer(laptop, bob):
    laptop.save({f"photos/{number}": str(number) for number in range(12)})
    laptop.sync()
    laptop.sync("--exclude", "trip/passport")
    (laptop / "trip").rename(laptop / "shared/trip")
    shutil.rmtree(laptop / "photos")
    with watched(bob) as seen:
        laptop.sync(status=FAILED)
        deletions, move = laptop.status["questions"]
        assert (deletions["kind"], deletions["items"], deletions["itemCount"]) == ("deletions", ["photos"], 13)
        assert (move["kind"], move["path"], move["items"]) == ("move", "shared/trip", ["trip/passport"])
        assert move["id"] in laptop.stderr(FAILED, "sync", "confirm")
        assert remote_paths(laptop) == {"shared/notes", "trip/passport", "trip/plan"}
        assert "name the ID" in laptop.stderr(USAGE, "sync", "confirm")
        assert "neither an open question" in laptop.stderr(USAGE, "sync", "confirm", deletions["id"])
        laptop.run("sync", "restore", move["id"])
    assert seen <= {("notes", 3)}
    assert laptop.files == {"shared/notes": "old", "trip/plan": "plan"}


def test_an_edit_is_sent_after_the_folder_above_was_replaced_by_a_copy(laptop):
    data, old = laptop.home / "data", laptop.home / "old"
    (data / "documents").mkdir(parents=True)
    laptop.folder, laptop.remote = data / "documents", laptop.remote + "-documents"
    laptop.save({"plan": "first"})
    laptop.run("sync", "remove", "folder")
    (laptop.home / "folder").rename(laptop.home / "unused")
    (laptop.home / "folder").symlink_to(laptop.folder)
    laptop.start()
    data.rename(old)
    subprocess.run(["cp", "-a", old, data], check=True)
    laptop.save({"plan": "a second draft"})
    wait_for("the edit is on the server", lambda: any(
        remote_file(laptop, path)["size"] == len("a second draft") for path in remote_paths(laptop)))


def test_a_file_that_is_moved_during_its_upload_is_sent_once(laptop):
    laptop.start("--upload-limit", "4M")
    (laptop / "video").write_bytes(os.urandom(12 << 20))
    wait_for("most is sent", lambda: any(file["doneBytes"] > 8 << 20 for file in laptop.status["transfers"]))
    (laptop / "video").rename(laptop / "trip/video")
    sent = []
    wait_for("it is stored", lambda: sent.extend(
        file["doneBytes"] for file in laptop.status["transfers"] if file["path"] == "trip/video"
    ) or "trip/video" in remote_paths(laptop))
    assert not [done for done in sent if 0 < done < 8 << 20]
    assert "video" not in remote_paths(laptop)
