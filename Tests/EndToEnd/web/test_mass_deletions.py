"""Restoring what a program has deleted by mistake, and working with thousands of files."""

import subprocess

import pytest
from playwright.sync_api import expect

from support.sync_client import Device

pytestmark = pytest.mark.long


@pytest.fixture
def thousands(user):
    """Creates 2,200 numbered files, of which 1,005 are in the folder `lost`."""
    user.put_files(user.name, {f"{'lost' if number < 1_005 else 'kept'}/{number}": b"" for number in range(2_200)})


def restore_all(ada, count):
    expect(ada.text(f"{count:,} files were deleted in “My files”")).to_be_visible()
    ada.expect_accessible()
    ada.press("Preview rewind")
    ada.press_in_dialog("Rewind")
    expect(ada.text("Rewound “My files”")).to_be_visible()


def test_restores_more_than_half_of_a_drive_that_a_sync_client_deleted(user, sign_in, tmp_path):
    ada = sign_in(user)
    device = Device(tmp_path, "laptop", user)
    folder = device.folder / "sixty"
    folder.mkdir()
    for number in range(60):
        (folder / str(number)).write_text("x")
    # The client would ask for confirmation before deleting everything.
    (device.folder / "note").write_text("x")
    device.sync()
    expect(ada.link("sixty")).to_be_visible()
    before = device.contents()
    for file in folder.iterdir():
        file.unlink()
    device.sync()
    assert user.send("GET", f"files?path={user.name}/sixty")["size"] == 0
    restore_all(ada, 60)
    device.sync()
    assert device.contents() == before


def test_restores_a_large_folder_that_was_deleted_while_no_browser_was_open(user, thousands, sign_in):
    secret = subprocess.check_output(["rclone", "obscure", "--", user.password], text=True).strip()
    subprocess.run(
        ["rclone", "--config", "/dev/null", "--webdav-url", f"{user.url}/dav/{user.name}", "--webdav-vendor", "other",
         "--webdav-user", user.name, "--webdav-pass", secret, "purge", ":webdav:lost"], check=True, timeout=60)
    user.send("GET", f"files?path={user.name}/lost", status=404)
    ada = sign_in(user)
    restore_all(ada, 1_005)
    ada.open("lost")
    expect(ada.page.get_by_role("grid")).to_have_attribute("aria-rowcount", "1006")


def test_deleting_in_the_web_app_offers_undo_and_no_warning(thousands, user, sign_in):
    ada = sign_in(user)
    ada.open("lost")
    grid = ada.page.get_by_role("grid")
    expect(grid).to_have_attribute("aria-rowcount", "1006")
    with ada.page.expect_response("**/notifications/read"):
        grid.press("Control+a")
        ada.key("Delete")
        expect(ada.text("Moved 1,005 items to trash")).to_be_visible()
        expect(grid).to_have_attribute("aria-rowcount", "1")
    expect(ada.text("files were deleted in “My files”")).to_be_hidden()
    ada.press("Undo")
    expect(ada.text("Restored 1,005 items")).to_be_visible()
    expect(grid).to_have_attribute("aria-rowcount", "1006")


def test_a_search_says_that_it_is_truncated_and_keeps_its_selection_while_files_change(thousands, user, sign_in):
    count = sum("1" in str(number) for number in range(2_200))
    ada = sign_in(user)
    ada.page.evaluate("location.hash = '#/search/1'")
    expect(ada.text(f"Showing 200 of {count:,} results")).to_be_visible()
    ada.expect_accessible()
    ada.press("Show more")
    expect(ada.text(f"{count:,} results", exact=True)).to_be_visible()
    ada.key("Control+a")
    user.send("PUT", f"content/{user.name}/1 more", b"x", status=201)
    expect(ada.text(f"{count + 1:,} results", exact=True)).to_be_visible()
    expect(ada.text(f"{count:,} selected")).to_be_visible()
