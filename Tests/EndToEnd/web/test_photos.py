"""The Photos view."""

import re
import zipfile
from urllib.parse import parse_qsl, urlsplit

import pytest
from playwright.sync_api import expect

from files.test_photos import upload_pair
from support.cluster import wait_for
from web.locations import located_files, pixels_of, traces_in
from web.visitor import DESKTOP, PHONE, png


def swipe(visitor, *positions):
    devtools = visitor.context.new_cdp_session(visitor.page)
    for kind, x in zip(["touchStart"] + ["touchMove"] * len(positions), positions, strict=False):
        devtools.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [{"x": x, "y": 300}]})
    devtools.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})


def add_photos(user, *paths, height=40):
    """Uploads distinct images, which are dated by their names."""
    return [user.send("PUT", f"content/{user.name}/{path}.png?parents=true", png(60 + index, height), status=201)
            for index, path in enumerate(paths)]


def tile(visitor, name):
    return visitor.page.locator(".timeline").get_by_role("link", name=name)


@pytest.mark.ci
def test_photos_of_two_users_are_selected_downloaded_and_shared(cluster, user, sign_in):
    ben = cluster.add_user()
    add_photos(user, "a/IMG_20150101_073000", "b/IMG_20150101_073000")
    [theirs] = add_photos(ben, "family/IMG_20140601_120000", height=50)
    ben.send("POST", f"files/{theirs['parent_id']}/grants", {"username": user.name, "role": "viewer"}, status=None)
    ada = sign_in(user, device={**DESKTOP, "timezone_id": "America/Los_Angeles"})
    ada.open("Photos")
    days = ada.page.locator(".timeline h2")
    expect(days).to_have_text(["Thu, Jan 1, 2015"])
    ada.press("Choose folders")
    # The choice must not wait for the picker's first listing, which never arrives.
    ada.page.route("**/children*", lambda route: None, times=1)
    ada.press("Add folder")
    ada.page.get_by_role("treeitem", name="family").click()
    ada.press("Add")
    ada.press("Save")
    expect(days).to_have_count(2)
    days.first.click()
    assert sorted(zipfile.ZipFile(ada.download().path()).namelist()) \
        == [f"{user.name}/{folder}/IMG_20150101_073000.png" for folder in "ab"]
    tile(ada, "2014").click(modifiers=["Shift"])
    expect(ada.text("3 selected")).to_be_visible()
    expect(ada.button("Delete")).to_be_hidden()
    ada.expect_accessible()
    ada.press("Share")
    ada.field("Folder name").fill("Best")
    ada.press("Create link")
    expect(ada.heading("Share “Best”")).to_be_visible()
    folder = user.send("GET", f"files?path={user.name}/Shared%20photos/Best&children=9")
    assert len(folder["children"]["files"]) == 3
    assert [link["role"] for link in user.send("GET", f"files/{folder['id']}/links")["links"]] == ["viewer"]


def test_a_photo_in_the_timeline_can_be_swiped_shared_and_deleted_on_a_phone(user, sign_in):
    new, old = "IMG_20200715_120000", "IMG_20200515_120000"
    add_photos(user, f"trip/{new}", old)
    ada = sign_in(user, device=PHONE)
    ada.open("Photos")
    days = ada.page.locator(".timeline h2")
    expect(days).to_have_text([re.compile("Jul 15, 2020"), re.compile("May 15, 2020")])
    expect(ada.page.locator(".photo.decoded")).to_have_count(2)
    tile(ada, old).dispatch_event("pointerdown", {"pointerType": "touch"})
    expect(ada.text("1 selected")).to_be_visible()
    ada.expect_accessible()
    ada.press("Clear selection")
    tile(ada, new).tap()
    expect(ada.page.get_by_role("img", name=new)).to_be_visible()
    expect(ada.page.locator(".photo-caption > *")).to_have_text(["Jul 15, 2020, 12:00 PM", "trip"])
    swipe(ada, 280, 200, 100)
    expect(ada.page.get_by_role("img", name=old)).to_be_visible()
    ada.press("Share")
    expect(ada.field("Include where they were taken")).not_to_be_checked()
    ada.key("Escape")
    ada.press("Delete")
    expect(ada.page.get_by_role("img", name=new)).to_be_visible()
    ada.press("Close")
    expect(days).to_have_text([re.compile("Jul 15, 2020")])


def test_an_uploaded_photo_appears_although_the_own_drive_is_hidden(user, sign_in):
    root = user.send("GET", f"files?path={user.name}")["id"]
    user.send("PUT", "me/photo-folders", {"included": [], "excluded": [root]}, status=None)
    ada = sign_in(user, device=PHONE)
    ada.open("Photos")
    expect(ada.heading("No photos yet")).to_be_visible()
    ada.choose(ada.button("Upload"), {"name": "new.png", "mimeType": "image/png", "buffer": png(60, 40)})
    expect(tile(ada, "new.png")).to_be_visible()


def test_both_files_of_a_pair_are_downloaded_deleted_and_shared_with_a_notice_of_the_location(user, sign_in, tmp_path):
    upload_pair(user, tmp_path)

    def names(path):
        return [file["name"] for file in user.send("GET", f"files?path={path}&children=9")["children"]["files"]]

    ada = sign_in(user, device=PHONE)
    ada.open("Photos")
    expect(ada.page.locator(".photo.decoded")).to_have_text("Live")
    tile(ada, "a.jpg").click()
    expect(ada.button("Zoom in")).to_be_visible()
    zoom = ada.button("Zoom in").bounding_box()
    assert zoom["y"] + zoom["height"] <= ada.page.locator(".photo-caption").bounding_box()["y"]
    ada.press("Close")
    expect(ada.button("Zoom in")).to_be_hidden()
    tile(ada, "a.jpg").press("Space")
    assert len(zipfile.ZipFile(ada.download().path()).namelist()) == 2
    ada.press("Delete")
    expect(ada.text("“a.jpg” and “a.mov”")).to_be_visible()
    ada.press("Move to trash")
    expect(ada.text("Moved 2 items to trash")).to_be_visible()
    assert names(user.name) == []
    expect(tile(ada, "a.jpg")).to_be_hidden()
    ada.press("Undo")
    expect(ada.text("Restored 2 items")).to_be_visible()
    tile(ada, "a.jpg").press("Space")
    ada.press("Share")
    ada.field("Include where they were taken").check()
    ada.field("Folder name").fill("Best")
    ada.press("Create link")
    expect(ada.button("Copy link")).to_be_visible()
    expect(ada.text("1 photo contains the location where it was taken")).to_be_visible()
    assert names(f"{user.name}/Shared%20photos/Best") == ["a.jpg", "a.mov"]


def test_shared_copies_lose_their_location_and_are_deleted_with_their_photos(user, sign_in, tmp_path):
    files = located_files(tmp_path)
    for index, (name, content) in enumerate(files.items()):
        query = f"parents=true&modified_at=2015-01-01T12:{index:02}:00Z"
        user.send("PUT", f"content/{user.name}/trip/{name}?{query}", content, status=201)
    ada = sign_in(user)
    ada.open("Photos")
    expect(ada.page.locator(".photo")).to_have_count(len(files))
    for name in files:
        tile(ada, name).press("Space")
    ada.press("Share")
    ada.field("Folder name").fill("Best")
    ada.expect_accessible()
    # This copy is stored, but reported as failed.
    ada.allow.append("status of 500")
    ada.page.route("**/content/*/web.webp?*", lambda route: (route.fetch(), route.fulfill(status=500)))
    ada.press("Create link")
    expect(ada.page.locator(".photo-pairs li")).to_have_text(["other.mkv"], timeout=30_000)
    ada.press("Leave out")
    expect(ada.button("Copy link")).to_be_visible()
    ada.key("Escape")
    best = f"{user.name}/Shared%20photos/Best"

    def names():
        return {file["name"] for file in user.send("GET", f"files?path={best}&children=99")["children"]["files"]}

    assert names() == set(files) - {"other.mkv"}
    for name in names():
        copy = tmp_path / f"copy-{name}"
        copy.write_bytes(user.send("GET", f"content/{best}/{name}"))
        assert (traces_in(files[name]) != [], traces_in(copy.read_bytes())) == (True, []), name
        assert pixels_of(copy) == pixels_of(tmp_path / name), name

    # 0.3.0 made plain copies, and kept no list of them.
    user.send("PUT", f"content/{best}/plain.jpg", files["camera.jpg"], status=201)
    before = names()
    tile(ada, "camera.jpg").press("Space")
    ada.press("Delete")
    expect(ada.text("Moved “camera.jpg” and 2 shared copies to trash")).to_be_visible()
    assert names() == before - {"camera.jpg", "plain.jpg"}
    ada.press("Undo")
    expect(ada.text("Restored 3 items")).to_be_visible()
    wait_for("the restored copy's record", lambda: len(user.send("GET", "me/shared-copies")["copies"]) == len(before) - 1)

    # The server deletes the copy of a photo that another client deletes.
    user.send("DELETE", "files/" + user.send("GET", f"files?path={user.name}/trip/web.webp")["id"])
    wait_for("the copy's deletion", lambda: names() == before - {"web.webp"})
    ada.go("My files")
    ada.menu_item("trip", "Delete").click()
    expect(ada.text("Moved “trip” and 7 shared copies to trash")).to_be_visible()
    assert names() == set()


def serve_timeline(visitor, counts):
    """Answers the photos API with invented photos, `counts` of them by month."""
    def answer(route):
        month = dict(parse_qsl(urlsplit(route.request.url).query)).get("after", "")[:7]
        route.fulfill(json={
            "months": [{"month": key, "count": count} for key, count in counts.items()], "unavailable": [], "indexing": [],
            "files": [{"id": f"x:{month}-{index}", "name": f"{month}-{index}.x", "path": "x/x", "mime_type": "",
                       "taken_at": f"{month}-{index // 20 + 1:02}T12:00:00Z", "width": 2 + index % 3, "height": 3}
                      for index in reversed(range(counts.get(month, 0)))]})

    visitor.page.route(re.compile("/v1/photos"), answer)


@pytest.mark.long
def test_a_timeline_of_50000_photos_jumps_loads_little_and_keeps_its_place(user, sign_in):
    counts = {f"{2025 - index // 12}-{12 - index % 12:02}": 250 for index in range(200)}
    ada = sign_in(user)
    serve_timeline(ada, counts)
    ada.open("Photos")
    ada.page.get_by_role("slider").get_by_text("2015", exact=True).click()
    photo = tile(ada, "2015-12-249.x")
    expect(photo).to_be_in_viewport(ratio=1)
    assert ada.page.locator(".photo").count() < 100
    assert sum("/v1/photos?" in request.url for request in ada.requests) <= 5
    photo.press("Space")
    ada.key("Shift+ArrowRight")
    expect(ada.text("2 selected")).to_be_visible()
    box = photo.locator("..").bounding_box()
    counts.update({"2020-01": 10, "2016-01": 300, "1999-01": 1})
    add_photos(user, "new")
    expect(ada.page.get_by_role("slider")).to_contain_text("1999")
    assert photo.locator("..").bounding_box() == box
    ada.page.get_by_role("slider").press("End")
    expect(tile(ada, "1999-01-0.x")).to_be_in_viewport()
    expect(ada.text("2 selected")).to_be_visible()
