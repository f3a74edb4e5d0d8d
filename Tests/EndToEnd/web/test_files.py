"""Browsing, previewing and changing files."""

import re
import zipfile

import pytest
from playwright.sync_api import expect

from support.webdav import lock
from web.visitor import PHONE, TRIP, png, write_files


@pytest.mark.short
def test_a_dropped_folder_is_uploaded_and_its_names_are_shown_as_text(user, sign_in, tmp_path):
    files = {**TRIP, "trip/photos/raw/empty": b"", "trip/<b>Grüße & so.txt": b"hello",
             # Unescaped, this would read "invoiceexe.pdf".
             "trip/invoice\u202efdp.exe": b"MZ"}
    ada = sign_in(user)
    ada.page.clock.install()
    ada.drop(write_files(tmp_path, files) / "trip")
    expect(ada.text(f"{len(files)} files uploaded")).to_be_visible()
    ada.open("trip")
    for name in ("plan.txt", "photos", "<b>Grüße & so.txt", "invoice\ufffdfdp.exe"):
        expect(ada.link(name)).to_be_visible()
    ada.expect_accessible()
    ada.page.clock.run_for(7_000)
    expect(ada.uploads).to_be_hidden()


def test_a_file_can_be_dropped_while_the_list_is_redrawn(user, sign_in, tmp_path):
    ada = sign_in(user)
    ada.drop(write_files(tmp_path, {"a.txt": b"a"}) / "a.txt", onto=ada.heading("Welcome"),
             redraw="""point => {
                 const below = document.elementFromPoint(point.x, point.y);
                 below.replaceWith(below.cloneNode(true));
             }""")
    expect(ada.text("1 file uploaded")).to_be_visible()


def test_a_locked_file_shows_its_holder_and_can_be_unlocked(user, ada):
    lock(user, f"{user.name}/trip/plan.txt")
    ada.menu_item("trip", "Details").click()
    expect(ada.button("See all locks")).to_be_visible()
    ada.open("trip")
    expect(ada.text(f"Locked by {user.name}")).to_be_visible()
    ada.menu_item("plan.txt", "Locks").click()
    expect(ada.button("Unlock plan.txt")).to_be_visible()
    ada.expect_accessible()
    ada.press_in_dialog("Unlock plan.txt")
    expect(ada.text(f"Locked by {user.name}")).to_have_count(0)
    expect(ada.menu_item("plan.txt", "Locks")).to_have_count(0)
    user.send("PUT", f"content/{user.name}/trip/plan.txt", b"new")
    # The open folder follows an app's lock.
    for method, count in ("LOCK", 1), ("UNLOCK", 0):
        user.send(method, f"/dav/{user.name}/trip/plan.txt", X_User_Lock="1")
        expect(ada.text(f"Locked by {user.name}")).to_have_count(count)


@pytest.mark.ci
def test_markdown_is_rendered_and_its_html_stays_text(ada):
    ada.open("trip", "notes.md")
    expect(ada.link("place")).to_have_attribute("href", "https://example.org/a_(b)")
    expect(ada.page.get_by_role("img", name="beach 1.png")).to_have_js_property("naturalWidth", 60)
    expect(ada.text("<b>text</b>")).to_be_visible()
    expect(ada.text("cell", exact=True)).to_have_css("text-align", "right")
    ada.expect_accessible()


@pytest.mark.short
def test_rename_delete_and_undo_appear_in_a_browser_at_another_edge(ada, user, sign_in):
    other = sign_in(user)
    for visitor in (ada, other):
        visitor.open("trip")
        expect(visitor.link("plan.txt")).to_be_visible()
    ada.select("plan.txt")
    ada.key("F2")
    ada.page.keyboard.type("The plan\n")
    for visitor in (ada, other):
        expect(visitor.link("The plan.txt")).to_be_visible()
        expect(visitor.link("plan.txt")).to_be_hidden()
    ada.key("Delete")
    for visitor in (ada, other):
        expect(visitor.link("The plan.txt")).to_be_hidden()
    ada.press("Undo")
    for visitor in (ada, other):
        expect(visitor.link("The plan.txt")).to_be_visible()


def test_photos_open_as_tiles_until_the_user_chooses_a_list(ada):
    thumbnails, tiles = ada.page.locator("img.thumbnail"), ada.page.locator(".tile-preview")
    ada.open("trip")
    expect(ada.page.get_by_role("row", name="plan.txt").locator(".icon-type-text")).to_be_visible()
    expect(tiles).to_have_count(0)
    expect(ada.button("Modified by")).to_be_hidden()
    ada.open("photos")
    for count in 2, 0:
        expect(thumbnails).to_have_count(2)
        expect(thumbnails.first).to_have_js_property("naturalWidth", 60)
        expect(tiles).to_have_count(count)
        ada.expect_accessible()
        if count:
            ada.use_menu("View", "List")
            ada.page.reload()


def test_a_folder_says_while_previews_are_prepared_and_then_shows_them(user, sign_in):
    user.put_files(user.name, {"a.png": png(60, 40)})
    backlog = {"thumbnails": 1200, "blocked": 0, "scanning": False}
    ada = sign_in(user, routes={
        "**/backlog": lambda route: route.fulfill(json=backlog),
        "**/thumbnail?*": lambda route: route.fulfill(status=204) if backlog["thumbnails"] else route.continue_()})
    expect(ada.text("Preparing 1,200 previews")).to_be_visible()
    ada.expect_accessible()
    expect(ada.page.locator("img.thumbnail")).to_have_count(0)
    backlog["thumbnails"] = 0
    expect(ada.page.locator("img.thumbnail")).to_be_visible()
    expect(ada.text("Preparing")).to_be_hidden()


def test_an_empty_drive_offers_an_upload_a_device_and_a_shared_folder(user, sign_in):
    ada = sign_in(user, device=PHONE)
    for name in "Upload files", "Connect":
        expect(ada.button(name)).to_be_visible()
    ada.expect_accessible()
    ada.press("Create shared folder")
    ada.press("Create")
    expect(ada.heading("Share “New folder”")).to_be_visible()
    ada.press_in_dialog("Close")
    expect(ada.heading("Welcome")).to_be_hidden()
    ada.menu_item("New folder", "Details").click()
    expect(ada.page.get_by_role("dialog", name="New folder")).to_contain_text("Who has access")


def test_details_follow_the_selection_and_the_changes_of_others(ada, user, cluster):
    bob = cluster.add_user()
    plan, notes = (user.send("GET", f"files?path={user.name}/trip/{name}") for name in ("plan.txt", "notes.md"))
    user.send("POST", f"files/{plan['parent_id']}/grants", {"username": bob.name, "role": "editor"}, status=201)
    panel = ada.page.get_by_role("complementary", name="Details")
    ada.open("trip")
    for name in "Share folder", "Modified by":
        expect(ada.button(name)).to_be_visible()
    ada.press("Details")
    expect(panel).to_contain_text("4 files, 1 folder")
    ada.page.get_by_role("grid").evaluate("""async grid => {
        for (let row = 0; row < 3; row += 1) {
            grid.dispatchEvent(new KeyboardEvent("keydown", {key: "ArrowDown"}));
            await new Promise(resolve => setTimeout(resolve));
        }
    }""")
    expect(panel).to_contain_text(re.compile(f"plan.txt.*{bob.name}Can edit · Through “trip”"))
    assert not any(f"{notes['id']}/" in request.url for request in ada.requests)
    bob.send("PUT", f"content/{plan['parent_id']}/plan.txt", b"three")
    bob.send("PATCH", f"files/{plan['id']}", {"name": "route.txt"})
    expect(panel).to_contain_text(re.compile(f"route.txt.*Edited by {bob.name}"))
    ada.expect_accessible()
    panel.get_by_role("button", name="Restore").click()
    expect(ada.page.get_by_role("row", name="route.txt")).to_contain_text("8 B")
    bob.send("DELETE", f"files/{plan['id']}", status=None)
    expect(panel.get_by_role("heading", name="trip")).to_be_visible()


def test_the_viewer_steps_through_images_and_history_leads_back_through_folders(ada):
    ada.open("trip", "photos", "beach 1.png")
    expect(ada.page.get_by_role("img", name="beach 1.png")).to_have_js_property("naturalWidth", 60)
    ada.expect_accessible()
    ada.key("ArrowRight")
    expect(ada.page.get_by_role("img", name="beach 2.png")).to_have_js_property("naturalWidth", 40)
    ada.expect_accessible()
    ada.key("ArrowRight")
    ada.key("Escape")
    expect(ada.page).to_have_url(re.compile(r"#/files/[^/]+:[^/]+$"))
    ada.page.reload()
    expect(ada.link("beach 2.png")).to_be_visible()
    ada.page.go_back()
    expect(ada.link("plan.txt")).to_be_visible()


@pytest.mark.long
def test_a_search_result_can_be_deleted_and_restored(ada):
    expect(ada.link("trip")).to_be_visible()
    ada.field("Search files").fill("2 béach")
    ada.key("Enter")
    expect(ada.link("beach 2.png")).to_be_visible()
    ada.expect_accessible()
    ada.select("beach 2.png")
    ada.key("Delete")
    expect(ada.link("beach 2.png")).to_be_hidden()
    ada.press("Undo")
    expect(ada.link("beach 2.png")).to_be_visible()


@pytest.mark.ci
def test_recent_activity_and_trash_show_what_happened(ada, user):
    user.send("DELETE", f"files/{user.send('GET', f'files?path={user.name}/trip/plan.txt')['id']}", status=None)
    ada.go("Recents")
    expect(ada.link("beach 1.png")).to_be_visible()
    ada.open("Activity")
    expect(ada.text("Deleted “plan.txt”")).to_be_visible()
    ada.expect_accessible()
    ada.open("Trash")
    expect(ada.button("Select plan.txt")).to_be_visible()
    ada.expect_accessible()
    ada.menu_item("plan.txt", "Delete permanently").click()
    ada.press_in_dialog("Delete permanently")
    expect(ada.heading("Trash is empty")).to_be_visible()


@pytest.mark.long
def test_two_tabs_share_one_websocket_and_both_see_changes(ada, user, sign_in):
    first = ada.page
    ada.open_tab(first.url)
    expect(ada.link("trip")).to_be_visible()
    other = sign_in(user)
    expect(other.link("trip")).to_be_visible()
    other.press("New folder")
    other.field("Name").fill("created elsewhere")
    other.press("Create")
    for page in (first, ada.page):
        expect(page.get_by_role("link", name="created elsewhere")).to_be_visible()
    # The socket is opened again if its edge is killed.
    assert ada.sockets and sum(not socket.is_closed() for socket in ada.sockets) <= 1


def test_a_folder_downloads_as_a_zip_archive(ada):
    ada.select("trip")
    download = ada.download()
    assert download.suggested_filename == "trip.zip"
    with zipfile.ZipFile(download.path()) as archive:
        assert {path: archive.read(path) for path in archive.namelist() if not path.endswith("/")} == TRIP


def test_enter_and_escape_in_an_input_method_leave_the_name_open(ada):
    ada.open("trip")
    ada.select("plan.txt")
    ada.key("F2")
    field = ada.field("New name for plan.txt")
    field.fill("けい")
    for key in "Enter", "Escape":
        for composition in {"isComposing": True}, {"keyCode": 229}:
            field.dispatch_event("keydown", {"key": key, **composition})
            expect(field).to_be_editable()
    field.fill("計画.txt")
    ada.key("Enter")
    expect(ada.link("計画.txt")).to_be_visible()


def test_a_file_is_cut_and_pasted_into_a_folder(user, sign_in, tmp_path):
    ada = sign_in(user)
    ada.drop(write_files(tmp_path, TRIP) / "trip")
    expect(ada.text(f"{len(TRIP)} files uploaded")).to_be_visible()
    ada.open("trip")
    ada.select("plan.txt")
    ada.key("Control+x")
    ada.open("photos")
    expect(ada.link("plan.txt")).to_be_hidden()
    expect(ada.heading("photos")).to_be_visible()
    ada.key("Control+v")
    expect(ada.link("plan.txt")).to_be_visible()
