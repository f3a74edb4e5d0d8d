"""`holdfast sync` shows a share's members only what the user has put there."""

import contextlib
import os
import threading
import time

import pytest

from cli.sync_device import remote_paths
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
