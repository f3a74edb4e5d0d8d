"""Every way to upload, against what it should keep. See test_matrix.py."""

import os
from types import SimpleNamespace

import pytest
from playwright.sync_api import expect

from web.matrix import YES, No, check_row, rows, show, table
from web.visitor import png, write_files

MODIFIED = 981_173_106  # 2001-02-03T04:05:06Z
ODD_NAME = 'Отчёт "1" 50%22 #2.png'
# Browsers put a folder on the clipboard only when the user copies one, so this turns a drop into a paste.
DROP_AS_PASTE = """addEventListener("drop", event => {
    event.preventDefault();
    event.stopImmediatePropagation();
    document.body.dispatchEvent(new ClipboardEvent("paste", {clipboardData: event.dataTransfer, bubbles: true}));
}, {capture: true, once: true})"""


def by_button(visitor, paths):
    visitor.upload(*paths)


def by_folder_button(visitor, paths):
    visitor.press("Upload")
    visitor.choose(visitor.page.get_by_role("menuitem", name="Upload folder"), *paths)


def by_drop(visitor, paths):
    visitor.drop(*paths, onto=visitor.page.locator(".view, .title"))


def by_drop_on_folder(visitor, paths):
    visitor.drop(*paths, onto=rows(visitor, "Photos"))


def by_paste(visitor, paths):
    visitor.page.evaluate(DROP_AS_PASTE)
    by_drop(visitor, paths)


def by_photos_button(visitor, paths):
    visitor.choose(visitor.button("Upload"), *paths)


def by_share_menu(visitor, paths):
    visitor.choose(visitor.menu_item("Photos", "Upload files"), *paths)


def by_form(visitor, paths):
    visitor.page.locator("input[type=file]").set_input_files(paths)


def content(upload, _):
    for name in "small.png", "large.bin":
        assert upload.read(name) == upload.files[name], name


def modified(upload, _):
    for name in "small.png", "large.bin":
        assert (upload.find(name)["modified_at"] or "").startswith("2001-02-03T04:05:06"), name


def odd_name(upload, _):
    assert ODD_NAME in upload.names()


def empty_file(upload, _):
    assert upload.read("empty.txt") == b""


def conflict(upload, rule):
    """The old content is never lost. A user who was asked chose to keep both."""
    if rule == VERSIONS:
        assert upload.read("taken.txt") == b"new" and len(upload.versions("taken.txt")) == 1
    else:
        assert (upload.read("taken.txt"), upload.read("taken (2).txt")) == (b"old", b"new")


def subfolder(upload, _):
    assert upload.read("inner/deep.txt") == b"deep" and ".DS_Store" not in upload.names()


def empty_folder(upload, _):
    assert upload.find("hollow")["kind"] == "folder"


ASKS, RENAMES, VERSIONS = "asks", "renames the new file", "adds a version"
PICKER = No("The browser's picker doesn't offer it")
LINK = No("A link takes no folders, and its page says so; see test_sharing.py")

UPLOADS = table((content, modified, odd_name, empty_file, conflict, subfolder, empty_folder), {
    ("folder", by_button):        (YES, YES, YES, YES, ASKS, PICKER, PICKER),
    ("drive", by_folder_button):  (YES, YES, YES, YES, ASKS, YES, PICKER),
    ("folder", by_drop):          (YES, YES, YES, YES, ASKS, YES, YES),
    ("drive", by_drop_on_folder): (YES, YES, YES, YES, ASKS, YES, YES),
    ("folder", by_paste):         (YES, YES, YES, YES, ASKS, YES, YES),
    ("photos", by_photos_button): (YES, YES, YES, YES, ASKS, PICKER, PICKER),
    ("photos", by_drop):          (YES, YES, YES, YES, ASKS, YES, YES),
    ("share", by_share_menu):     (YES, YES, YES, YES, RENAMES, PICKER, PICKER),
    ("uploader", by_form):        (YES, YES, YES, YES, RENAMES, LINK, LINK),
    ("uploader", by_drop):        (YES, YES, YES, YES, RENAMES, LINK, LINK),
    ("editor", by_form):          (YES, YES, YES, YES, VERSIONS, LINK, LINK),
    ("editor", by_paste):         (YES, YES, YES, YES, VERSIONS, LINK, LINK),
})


@pytest.mark.parametrize(("place", "way"), UPLOADS)
def test_an_upload_keeps_what_the_others_keep(cluster, user, visit, sign_in, tmp_path, place, way):
    row, folder = UPLOADS[place, way], f"{user.name}/Photos"
    folder_id = user.send("PUT", f"content/{folder}/taken.txt?parents=true", b"old", status=201)["parent_id"]
    # The large file is sent in parts.
    files = {"small.png": png(6, 4), "large.bin": os.urandom(5 << 20), ODD_NAME: png(4, 6), "empty.txt": b"",
             "taken.txt": b"new"}
    if not isinstance(row[subfolder], No):
        files |= {"inner/deep.txt": b"deep", ".DS_Store": b"litter"}
    local = write_files(tmp_path / "Photos", files)
    if not isinstance(row[empty_folder], No):
        (local / "hollow").mkdir()
    for path in local.iterdir():
        os.utime(path, (MODIFIED, MODIFIED))

    is_link = place in ("uploader", "editor")
    if is_link:
        visitor = visit(user.send("POST", f"files/{folder_id}/links", {"role": place}, status=201)["url"])
        expect(visitor.page.locator(".has-script")).to_be_visible()
    elif place == "share":
        sender = cluster.add_user()
        user.send("POST", f"files/{folder_id}/grants", {"username": sender.name, "role": "uploader"}, status=201)
        visitor = sign_in(sender)
        visitor.go("Shared")
    else:
        # The web app looks for the folders that it will upload into.
        visitor = sign_in(user, allow=["status of 404"])
        show(visitor, {"drive": "files", "folder": f"files/{folder}", "photos": "photos"}[place])
        expect({"drive": rows(visitor, "Photos"), "folder": visitor.link("taken.txt"),
                "photos": visitor.heading("No photos yet")}[place]).to_be_visible()

    way(visitor, [local] if way is by_folder_button else sorted(local.iterdir()))
    if place == "uploader":
        visitor.field("Your name").fill("Eve")
    if is_link:
        visitor.press("Upload")
    if row[conflict] == ASKS:
        visitor.press_in_dialog("Keep both")
    count = len(files.keys() - {".DS_Store"})
    expect(visitor.text(f"Uploaded {count} files." if is_link else f"{count} files uploaded")).to_be_visible()

    def find(name):
        return user.send("GET", f"files?path={folder}/{name}")

    check_row(row, SimpleNamespace(
        files=files, read=lambda name: user.send("GET", f"content/{folder}/{name}"),
        find=find, versions=lambda name: user.send("GET", f"files/{find(name)['id']}/versions")["versions"],
        names=lambda: [file["name"] for file in user.send("GET", f"files/{folder_id}/children")["files"]]))
