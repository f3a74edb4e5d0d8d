"""Sharing with users and teams, and by links."""

import datetime
import os
import re

import pytest
from playwright.sync_api import expect

from support.cluster import unique, wait_for
from web.visitor import PHONE, text_file, write_files

VIEW_LINK = "Anyone with the link can view"


@pytest.fixture
def friend(cluster):
    return cluster.add_user()


@pytest.fixture
def trip(ada, user):
    """The API path of ada's folder."""
    return f"files/{user.send('GET', f'files?path={user.name}/trip')['id']}"


@pytest.fixture
def team(cluster, friend):
    """The name of a team in which `friend` is an editor."""
    name = unique("team")
    admin = cluster.add_user("--administrator", prefix="admin")
    admin.send("POST", "teams", {"name": name}, status=201)
    admin.send("PUT", f"teams/{name}/members/{friend.name}", {"role": "editor"}, status=None)
    return name


@pytest.mark.short
def test_a_recipient_sees_renames_and_role_changes_without_reloading(ada, user, trip, friend, sign_in, tmp_path):
    friend.send("PATCH", "me", {"display_name": "Bob Hopper"})
    ada.open_sharing("trip")
    ada.share(friend.name, "Can view")
    role = ada.role(friend.name)
    expect(role).to_have_text("Can view")
    expect(ada.page.locator(".role-list p").last).to_have_text(f"Bob Hopper{friend.name}")
    ada.expect_accessible()

    bob = sign_in(friend)
    bob.open("Shared", "trip")
    expect(bob.link("plan.txt")).to_be_visible()
    bob.expect_accessible()
    expect(bob.button("Upload")).to_be_hidden()
    for name in ("journey", "trip"):
        user.send("PATCH", trip, {"name": name})
        expect(bob.heading(name)).to_be_attached()
    bob.select("plan.txt")
    expect(bob.button("Download")).to_be_visible()
    expect(bob.button("Delete")).to_be_hidden()

    ada.pick(role, "Can edit")
    expect(role).to_have_text("Can edit")
    expect(role).to_be_focused()
    ada.key("Escape")
    expect(bob.button("Delete")).to_be_visible()
    bob.press("Clear selection")
    expect(bob.button("Upload")).to_be_visible()
    bob.drop(write_files(tmp_path, {"reply.txt": b"yes"}) / "reply.txt")
    expect(bob.link("reply.txt")).to_be_visible()
    ada.open("trip")
    ada.select("reply.txt")
    ada.key("Delete")
    expect(bob.link("reply.txt")).to_be_hidden()


@pytest.mark.long
def test_a_role_that_changes_while_the_folder_opens_is_shown(user, trip, friend, sign_in):
    def promote(route):
        user.send("POST", f"{trip}/grants", {"username": friend.name, "role": "editor"}, status=None)
        route.continue_()

    user.send("POST", f"{trip}/grants", {"username": friend.name, "role": "viewer"}, status=None)
    bob = sign_in(friend)
    # The feed starts after the listing.
    bob.page.route(re.compile(r"/v1/changes\?folder="), promote, times=1)
    bob.open("Shared", "trip")
    bob.select("plan.txt")
    expect(bob.button("Delete")).to_be_visible()


@pytest.mark.long
def test_an_open_folder_disappears_when_it_is_unshared(ada, user, trip, friend, sign_in):
    user.send("POST", f"{trip}/grants", {"username": friend.name, "role": "editor"}, status=None)
    bob = sign_in(friend, allow=["status of 404"])
    bob.open("Shared", "trip")
    expect(bob.link("plan.txt")).to_be_visible()
    ada.open("Shared", "Shared by me")
    expect(ada.link("trip")).to_be_visible()
    ada.expect_accessible()
    ada.menu_item("trip", "Share").click()
    ada.pick(ada.role(friend.name), "Remove")
    expect(ada.role(friend.name)).to_be_hidden()
    expect(bob.text("Folder not found")).to_be_visible()
    ada.key("Escape")
    expect(ada.link("trip")).to_be_hidden()
    bob.open("Shared")
    expect(bob.text("Nothing has been shared with you")).to_be_visible()


@pytest.mark.long
def test_a_team_member_uploads_to_a_folder_that_is_shared_for_upload_only(ada, friend, team, sign_in):
    bob = sign_in(friend)
    bob.open("Shared")
    ada.open_sharing("trip")
    ada.share(team, "Can upload only")
    expect(ada.role(team)).to_have_text("Can upload only")
    bob.choose(bob.menu_item("trip", "Upload files"), text_file("from bob.txt"))
    expect(bob.text("1 file uploaded")).to_be_visible()
    ada.pick(ada.role(team), "Remove")
    ada.key("Escape")
    ada.open("trip")
    expect(ada.link("from bob.txt")).to_be_visible()


@pytest.mark.long
def test_a_team_member_moves_a_file_to_the_team_drive(friend, team, sign_in):
    bob = sign_in(friend)
    bob.upload(text_file("plan.txt"))
    bob.menu_item("plan.txt", "Move").click()
    bob.page.get_by_role("treeitem", name=team).click()
    bob.press("Move here")
    expect(bob.text(f"Moved “plan.txt” to “{team}”")).to_be_visible()
    bob.open("Shared", team)
    expect(bob.link("plan.txt")).to_be_visible()
    expect(bob.button("Upload")).to_be_visible()


def test_a_selection_moves_to_the_team_drive_as_one_job(friend, team, sign_in):
    changes = [{"action": "put", "path": f"{friend.name}/{number}.txt", "size": 0} for number in range(120)]
    friend.send("POST", "batch", {"changes": changes})
    friend.wait_at_every_edge("the edge knows the team", lambda api: api.send("GET", "teams")["teams"])
    friend.send("PUT", f"content/{team}/1.txt", b"theirs", status=201)
    bob = sign_in(friend, allow=["status of 409"])
    expect(bob.link("0.txt")).to_be_visible()
    bob.page.get_by_role("grid").press("Control+a")
    bob.press("Move")
    bob.page.get_by_role("treeitem", name=team).click()
    bob.press("Move here")
    bob.page.get_by_role("button", name="Keep both").click(timeout=60_000)
    expect(bob.text(f"Moved 120 items to “{team}”")).to_be_visible()
    assert friend.send("GET", f"files?path={team}")["files"] == 121
    assert {job["selected"] for job in friend.send("GET", "jobs")["jobs"]} == {119, None}


def test_done_shares_with_the_name_in_the_field_and_a_display_name_must_be_chosen(ada, user, friend, trip):
    title = f"Ben {unique('Ode')}"
    friend.send("PATCH", "me", {"display_name": title})
    search = f"directory?q={title.replace(' ', '+')}"
    user.wait_at_every_edge("the new name's suggestion", lambda at: at.send("GET", search)["results"])
    ada.open_sharing("trip")
    ada.field("Add users or teams").fill(title)
    ada.button("Done").press("Enter")
    expect(ada.text("Choose a name from the list")).to_be_visible()
    assert user.send("GET", f"{trip}/grants")["grants"] == []
    ada.page.get_by_role("option", name=title).click()
    ada.press("Done")
    expect(ada.page.get_by_role("dialog")).to_be_hidden()
    assert [grant["username"] for grant in user.send("GET", f"{trip}/grants")["grants"]] == [friend.name]


@pytest.mark.ci
def test_a_file_request_accepts_files_and_explains_why_a_folder_fails(ada, visit, tmp_path):
    ada.menu_item("trip", "Request files").click()
    ada.field("Title").fill("Your photos")
    visitor = visit(ada.create_link())
    ada.press("Done")
    ada.open("File requests")
    expect(ada.page.get_by_role("row").filter(has=ada.link("trip"))).to_contain_text("Your photos")
    ada.expect_accessible()
    ada.menu_item("Your photos", "Open folder").click()
    expect(ada.link("plan.txt")).to_be_visible()
    ada.page.go_back()
    expect(visitor.heading("Your photos")).to_be_visible()
    visitor.field("Your name").fill("Eve Ng")
    visitor.expect_accessible()
    picker = visitor.page.locator("input[type=file]")
    visitor.drop(write_files(tmp_path, {"album/a": b"a"}) / "album", onto=picker)
    expect(visitor.button("Remove album")).to_be_visible()
    picker.set_input_files([text_file("from outside.txt"), text_file("private.txt")])
    visitor.press("Remove private.txt")
    visitor.expect_accessible()
    visitor.press("Upload")
    expect(visitor.page.get_by_role("status")).to_have_text("Uploaded 1 of 2 files.")
    expect(visitor.alert).to_contain_text("Couldn’t upload “album”. It is a folder")
    ada.open("trip")
    expect(ada.page.get_by_role("row").filter(has=ada.link("from outside.txt"))).to_contain_text("Eve Ng (guest)")


def test_a_file_request_resumes_a_large_file_after_a_reload(user, trip, visit, tmp_path):
    content = os.urandom(9 << 20)
    path = write_files(tmp_path, {"plan.txt": content}) / "plan.txt"
    link = user.send("POST", f"{trip}/links", {"role": "uploader"}, status=201)
    visitor = visit(link["url"], allow=["status of 403"])

    def upload():
        visitor.field("Your name").fill("Eve")
        visitor.page.locator("input[type=file]").set_input_files(path)
        visitor.press("Upload")

    visitor.page.route("**/*chunk=3", lambda route: route.fulfill(status=403), times=1)
    upload()
    expect(visitor.alert).to_contain_text("Couldn’t upload “plan.txt”")
    visitor.page.reload()
    parts = set()
    visitor.page.on("request", lambda request: parts.update(re.findall(r"chunk=(\d+)", request.url)))
    upload()
    expect(visitor.page.get_by_role("status")).to_have_text("Uploaded 1 file.")
    assert parts == {"3"}
    assert user.send("GET", f"files?path={user.name}/trip/plan%20(2).txt")["size"] == len(content)


@pytest.mark.short
def test_a_link_previews_text_markdown_and_images_without_an_account(ada, visit):
    ada.open_sharing("trip")
    visitor = visit(ada.create_link())
    visitor.expect_accessible()
    visitor.open("plan.txt")
    expect(visitor.text("one two", exact=True)).to_be_visible()
    visitor.expect_accessible()
    visitor.press("Close")
    visitor.open("notes.md")
    expect(visitor.page.locator("article img")).to_have_js_property("naturalWidth", 60)
    visitor.page.go_back()
    visitor.open("photos")
    expect(visitor.page.locator(".tile-preview > img").first).not_to_have_js_property("naturalWidth", 0)
    visitor.expect_accessible()
    visitor.open("beach 1.png")
    visitor.page.reload()
    expect(visitor.page.locator(".stage img")).to_have_js_property("naturalWidth", 60)
    download = visitor.page.get_by_role("dialog").get_by_role("link", name="Download")
    assert visitor.download(download).suggested_filename == "beach 1.png"
    expect(visitor.button("Previous")).to_be_hidden()
    visitor.key("ArrowRight")
    expect(visitor.page.locator(".stage img")).to_have_js_property("naturalWidth", 40)


@pytest.mark.long
def test_a_link_lists_1001_files_with_and_without_scripts(user, visit, browser):
    user.put_files(f"{user.name}/many", {f"{number:04}.txt": b"" for number in range(1001)})
    folder = user.send("GET", f"files?path={user.name}/many")["id"]
    url = user.send("POST", f"files/{folder}/links", {}, status=201)["url"]
    visitor = visit(url)
    expect(visitor.text("1,001 items")).to_be_visible()
    visitor.page.get_by_role("grid").press("End")
    expect(visitor.link("1000.txt")).to_be_visible()
    with browser.new_context(java_script_enabled=False) as context:
        page = context.new_page()
        page.goto(url)
        page.get_by_role("link", name="Next page").click()
        expect(page.get_by_role("link", name="1000.txt")).to_be_visible()


@pytest.mark.long
def test_editing_a_link_changes_its_expiry_date_and_password(ada, visit):
    ada.open_sharing("trip")
    visitor = visit(ada.create_link())
    # A clock that is behind has the effect of a slow request. Neither may push the expiry into the next day.
    ada.page.evaluate("() => { const now = Date.now; Date.now = () => now() - 60_000; }")
    tomorrow = str(datetime.date.today() + datetime.timedelta(days=1))
    ada.field("Let the link expire").check()
    ada.field("Expiration").fill(tomorrow)
    ada.field("Require a password").check()
    ada.field("Password").fill("open sesame")
    ada.expect_accessible()
    ada.press("Done")
    expect(ada.page.get_by_role("dialog")).to_be_hidden()
    ada.menu_item("trip", "Share").click()
    expect(ada.field("Expiration")).to_have_value(tomorrow)
    visitor.page.reload()
    expect(visitor.page.get_by_label("Password")).to_be_visible()


@pytest.mark.long
def test_a_link_enforces_its_password_its_download_limit_and_its_deletion(ada, visit):
    ada.open_sharing("trip")
    url = ada.create_link()
    ada.field("Require a password").check()
    ada.field("Password").fill("open sesame")
    ada.field("Limit downloads").check()
    ada.field("Download limit").fill("1")
    assert ada.copy_link() == url
    eve = visit(url, device=PHONE, allow=["status of 403", "status of 404"])
    eve.expect_accessible()
    for password, result in (("wrong", eve.text("Incorrect password")), ("open sesame", eve.link("plan.txt"))):
        expect(result).to_be_hidden()
        eve.page.get_by_label("Password").fill(password)
        eve.press("Continue")
        expect(result).to_be_visible()

    eve.open("plan.txt")
    eve.download(eve.link("Download"))
    eve.open("Download")
    expect(eve.text("has reached its download limit")).to_be_visible()
    expect(eve.page.get_by_role("heading")).to_have_text("Download limit reached")
    eve.page.goto(eve.page.url.partition("?")[0])
    expect(eve.text("has reached its download limit")).to_be_visible()

    ada.field("Require a password").uncheck()
    expect(ada.text("Password required")).to_be_hidden()
    ada.pick(ada.button("Inactive link"), "Remove link")
    ada.press("Remove link")
    expect(ada.button("Create link")).to_be_focused()
    eve.page.reload()
    expect(eve.text("This link has expired, was deleted")).to_be_visible()


@pytest.mark.long
def test_shared_by_me_counts_links_and_can_delete_one(ada, user, trip):
    for label in ("first", "second"):
        user.send("POST", f"{trip}/links", {"label": label}, status=201)
    ada.open("Shared", "Shared by me")
    row = ada.page.get_by_role("row").filter(has=ada.link("trip"))
    expect(row.get_by_role("gridcell", name="2 links", exact=True)).to_be_visible()
    ada.menu_item("trip", "Share").click()
    ada.page.get_by_role("button", name="Edit “").click()
    ada.pick(ada.page.get_by_role("dialog", name="Link to").get_by_role("button", name=VIEW_LINK), "Remove link")
    ada.press("Remove link")
    expect(ada.text("Other links")).to_be_hidden()
    ada.key("Escape")
    expect(row.get_by_role("gridcell", name="1 link", exact=True)).to_be_visible()


def test_a_new_link_is_in_view_on_a_small_screen(ada, trip):
    ada.open_sharing("trip")
    ada.page.set_viewport_size({"width": 360, "height": 560})
    ada.press("Create link")
    expect(ada.button("Copy link")).to_be_in_viewport(ratio=1)


def test_public_caching_survives_an_edit_and_is_named_before_deleting(ada, user, trip):
    user.send("POST", f"{trip}/links", {"label": "public", "public_cache_seconds": 120}, status=201)
    ada.open_sharing("trip")
    for choice, seconds in (None, 120), ("Off", None), ("1 hour", 3_600):
        ada.pick(ada.button(VIEW_LINK), "Public caching")
        if choice:
            ada.page.get_by_label("Browsers and proxies").select_option(label=choice)
        ada.press("Save")
        expect(ada.button("Save")).to_be_hidden()
        assert user.send("GET", f"{trip}/links")["links"][0]["public_cache_seconds"] == seconds
    ada.pick(ada.button(VIEW_LINK), "Remove link")
    expect(ada.text("cached copies may be available for 1 hour")).to_be_visible()


def test_no_link_can_be_copied_while_its_settings_are_unsaved(ada, user, trip):
    ada.open_sharing("trip")
    expect(ada.text("No link", exact=True)).to_be_visible()
    assert user.send("GET", f"{trip}/links")["links"] == []
    ada.press("Create link")
    ada.field("Require a password").check()
    ada.press("Copy link")
    expect(ada.field("Password")).to_be_focused()
    ada.allow.append("status of 403")
    ada.page.route("**/links/*", lambda route: route.fulfill(status=403))
    ada.field("Password").fill("open sesame")
    for name in ("Copy link", "Done"):
        ada.press(name)
        expect(ada.text("Not saved.")).to_be_visible()
    expect(ada.text("No password")).to_be_visible()
    ada.expect_accessible()
    assert not any(request.url.endswith("/reveal") for request in ada.requests)
    ada.page.unroute("**/links/*")
    ada.copy_link()
    assert [link["password"] for link in user.send("GET", f"{trip}/links")["links"]] == [True]


def test_a_manager_lets_the_members_of_a_named_team_create_links(cluster, user, friend, sign_in):
    team = unique("sales")
    admin = cluster.add_user("--administrator", prefix="admin")
    admin.send("POST", "teams", {"name": team, "display_name": "Sales Team"}, status=201)
    for member, role in (user, "manager"), (friend, "editor"):
        admin.send("PUT", f"teams/{team}/members/{member.name}", {"role": role}, status=None)
        member.send("PATCH", "me", {"display_name": f"Twin {team}"})
    ada = sign_in(user)
    ada.open("Sales Team")
    expect(ada.heading("Sales Team")).to_be_visible()
    ada.press("Share folder")
    ada.pick(ada.role(team), "Members and links")
    members = ada.page.get_by_role("dialog", name="Sales Team", exact=True)
    expect(members.locator(".role-list small")).to_have_text(sorted([user.name, friend.name]))
    members.get_by_role("switch").check()
    expect(members).to_contain_text("All changes saved")
    ada.expect_accessible()

    bob = sign_in(friend, allow=["status of 404"])
    bob.open("Sales Team")
    bob.page.reload()
    expect(bob.heading("Sales Team")).to_be_visible()
    bob.press("Share folder")
    url = bob.create_link()
    expect(bob.field("Add users or teams")).to_be_hidden()
    bob.page.goto(url)
    expect(bob.heading("Sales Team")).to_be_visible()
    expect(bob.text(f"Twin {team}")).to_be_visible()
    members.get_by_role("switch").uncheck()
    expect(members).to_contain_text("All changes saved")
    bob.page.reload()
    expect(bob.text("This link has expired, was deleted")).to_be_visible()


@pytest.mark.parametrize("terms", [{"role": "uploader"}, {"label": "eve", "password": "open sesame"}])
def test_copy_link_adds_no_open_link_beside_a_restricted_one(ada, user, trip, terms):
    user.send("POST", f"{trip}/links", terms, status=201)
    ada.menu_item("trip", "Copy link").click()
    expect(ada.heading("Share “trip”")).to_be_visible()
    assert len(user.send("GET", f"{trip}/links")["links"]) == 1


def test_a_grant_has_the_role_and_expiry_that_the_dialog_shows(ada, user, trip, friend):
    terms = {"username": friend.name, "role": "viewer", "expires_at": "2100-01-01T12:00:00Z"}
    user.send("POST", f"{trip}/grants", terms, status=None)
    ada.open_sharing("trip")
    role = ada.role(friend.name)
    expect(role).to_have_text("Can view")
    user.send("DELETE", f"{trip}/grants/{friend.name}", status=None)
    held = []
    ada.page.route("**/grants", lambda route: held.append(route), times=1)
    ada.pick(role, "Can edit and share")
    ada.pick(role, "Can edit")
    ada.expect_accessible()
    # Playwright runs route handlers only during its own calls.
    wait_for("the first change is held", lambda: ada.page.wait_for_timeout(0) or held)[0].continue_()
    expect(ada.text("All changes saved")).to_be_visible()
    (grant,) = user.send("GET", f"{trip}/grants")["grants"]
    assert (grant["role"], str(grant.get("expires_at"))[:4]) == ("editor", "2100")

    ada.allow.append("status of 403")
    ada.page.route("**/grants", lambda route: route.fulfill(status=403))
    ada.pick(role, "Can view")
    expect(ada.text("Not saved.")).to_be_visible()
    expect(role).to_have_text("Can edit")


def test_the_trash_has_all_that_the_user_may_restore(user, friend, team, sign_in):
    def delete(owner, path):
        file = owner.send("PUT", f"content/{path}?parents=true", b"x", status=201)
        owner.send("DELETE", f"files/{file['id']}")

    for role in ("editor", "viewer"):
        folder = user.send("POST", "folders", {"path": f"{user.name}/for-{role}"}, status=201)
        user.send("POST", f"files/{folder['id']}/grants", {"username": friend.name, "role": role}, status=None)
        delete(user, f"{folder['path']}/{role}.txt")
    delete(user, f"{user.name}/private.txt")
    bob = sign_in(friend, allow=["status of 500"])
    broken = re.compile(rf"/v1/trash\?drive={user.name}&")
    bob.page.route(broken, lambda route: route.fulfill(status=500))
    bob.open("Trash")
    expect(bob.alert).to_contain_text("Couldn’t load the deleted items of “for-editor”")
    expect(bob.heading("Trash is empty")).to_be_hidden()
    names = bob.page.locator(".trash .names > span")
    delete(friend, f"{team}/team.txt")
    expect(names).to_have_text(["team.txt"])
    bob.expect_accessible()
    bob.page.unroute(broken)
    delete(friend, f"{friend.name}/own.txt")
    expect(names).to_have_count(3)
    expect(bob.alert).to_be_hidden()
    expect(bob.page.get_by_role("row").filter(has_text="editor.txt")).to_contain_text("for-editor")
    bob.press("Empty trash")
    bob.expect_accessible()
    bob.press_in_dialog("Delete permanently")
    expect(names).to_have_count(2)
    bob.select("team.txt")
    bob.select("editor.txt")
    expect(bob.button("Delete permanently")).to_be_hidden()
    bob.press("Restore")
    expect(bob.heading("Trash is empty")).to_be_visible()
    user.send("GET", f"files?path={user.name}/for-editor/editor.txt")
    friend.send("GET", f"files?path={team}/team.txt")
