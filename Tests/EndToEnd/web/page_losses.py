"""Files that a program deletes by mistake, for `page_troubles.py`. Their owner sees it, and takes everything back at once."""

import io
import pathlib
import re
import subprocess
import tarfile

from playwright.sync_api import expect

from files_client import edges, operate, sign_in
from page_visitor import Visitor
from sync_client import Device


def take_back(ada, count):
    expect(ada.page.get_by_text(f"{count} items deleted in “My files” by {ada.name}")).to_be_visible()
    ada.expect_usable_by_all()
    ada.press("Restore all")
    expect(ada.page.get_by_text("Everything is back")).to_be_visible()


def lose_half(ada, files, device):
    """A sync client deletes one file after the other. They are more than half of the drive."""
    folder = device.folder / "sixty"
    folder.mkdir()
    for number in range(60):
        (folder / f"{number}").write_text("x")
    # The client asks the user before it deletes everything.
    (device.folder / "note").write_text("x")
    assert device.sync(), device.said()[-3_000:]
    expect(ada.link("sixty")).to_be_visible()
    before = device.contents()
    for file in folder.iterdir():
        file.unlink()
    assert device.sync(), device.said()[-3_000:]
    assert files.send("GET", f"files?path={ada.name}/sixty")["size"] == 0
    take_back(ada, 60)
    assert device.sync(), device.said()[-3_000:]
    assert device.contents() == before


def lose_thousand(files, name, password):
    """A program deletes a folder of more than 1,000 items by WebDAV. They are less than half of the drive."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for number in range(2_200):
            tar.addfile(tarfile.TarInfo(f"{'lost' if number < 1_005 else 'kept'}/{number}"))
    assert files.send("PUT", f"archive/{name}", archive.getvalue())["files"] == 2_200
    secret = subprocess.run(["rclone", "obscure", password], capture_output=True, text=True, check=True).stdout
    subprocess.run(
        ["rclone", "--config", "/dev/null", "--webdav-url", f"http://{edges[0]}/dav/{name}", "--webdav-vendor", "other",
         "--webdav-user", name, "--webdav-pass", secret.strip(), "purge", ":webdav:lost"], check=True, timeout=60)
    files.send("GET", f"files?path={name}/lost", status=404)


def find_thousand(ada, files):
    """A search says when it has left results out, and keeps the selection while files change."""
    count = sum("1" in str(number) for number in (*range(60), *range(2_200)))
    ada.page.evaluate("location.hash = '#/search/1'")
    expect(ada.page.get_by_text(re.compile(r"^The first \d{3} results"))).to_be_visible()
    ada.expect_usable_by_all()
    ada.press("Show all")
    expect(ada.page.get_by_text(f"{count:,} results", exact=True)).to_be_visible()
    ada.page.keyboard.press("Control+a")
    files.send("PUT", f"content/{ada.name}/1 more", b"x", status=201)
    expect(ada.page.get_by_text(f"{count + 1:,} results", exact=True)).to_be_visible()
    expect(ada.page.get_by_text(f"{count:,} selected")).to_be_visible()


def lose_files(browser, url, name, directory):
    password = operate("add", name)
    files = sign_in(name, password)
    ada = Visitor(browser, url)
    ada.sign_in(name, password)
    lose_half(ada, files, Device(pathlib.Path(directory), "device", name, files.token, f"http://{edges[0]}"))
    ada.page.context.close()

    # Nobody looks at the page while this happens.
    lose_thousand(files, name, password)
    later = Visitor(browser, url)
    later.sign_in(name, password)
    take_back(later, "1,006")
    later.link("lost").click()
    grid = later.page.get_by_role("grid")
    expect(grid).to_have_attribute("aria-rowcount", "1006")

    # Nobody is warned of what they delete here themselves.
    with later.page.expect_response("**/mass-deletions"):
        grid.press("Control+a")
        later.page.keyboard.press("Delete")
        expect(later.page.get_by_text("1,005 items moved to the trash")).to_be_visible()
        expect(grid).to_have_attribute("aria-rowcount", "1")
    expect(later.page.get_by_text("items deleted in “My files”")).to_be_hidden()
    later.press("Undo")
    expect(later.page.get_by_text("1,005 items restored")).to_be_visible()
    expect(grid).to_have_attribute("aria-rowcount", "1006")
    find_thousand(later, files)
    for visitor in (ada, later):
        assert not visitor.errors, visitor.errors
    later.page.context.close()
