"""Nextcloud's graphical client, set up with its wizard's defaults.

`HOLDFAST_NEXTCLOUD` sets the client's command. Screenshots are left in pytest's temporary directory, in `desktop0`.

For version 3.16, pass `-k "not copy_public"`, and no `--basetemp` under 24 characters. When it requests a file's tags, it
cuts the length of the synced folder's path off the file's relative path, and gets 404 if anything remains.
"""

import re
import time
import types
import urllib.parse

import pytest
from playwright.sync_api import expect

from support.cluster import Client, Cluster, unique, wait_for
from support.graphical_client import GraphicalClient
from support.webdav import home, share
from web.visitor import Visitor

pytestmark = pytest.mark.long

TEAM = "crew (team)"
CONTENT = "The plan for Monday"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=1, node_options=("--access-log", "on")) as running:
        yield running


@pytest.fixture(scope="module")
def access_log(server):
    with open(server.directory / "node-1/log") as log:
        yield log


@pytest.fixture(autouse=True)
def no_failed_requests(access_log):
    yield
    requests = [line for line in access_log if "component=access" in line]
    assert requests
    # The client doesn't use the files API or links, and its poll gets 404 until the user has signed in.
    expected = re.compile(r' path="?(/v1/|/s/|/index\.php/login/v2/poll ).* status=404')
    assert [line for line in requests if re.search(" status=(404|5)", line) and not expected.search(line)] == []


@pytest.fixture(scope="module")
def carl(server):
    return server.add_user("--administrator", "--display-name", "Carl Gauss", prefix="carl")


@pytest.fixture(scope="module")
def ada(server, carl):
    """The client's user, who manages a team's drive and one of Carl's folders."""
    user = server.add_user("--display-name", "Ada Lovelace", prefix="ada")
    carl.send("POST", "teams", {"name": "crew"}, status=201)
    for member in carl, user:
        carl.send("PUT", f"teams/crew/members/{member.name}", {"role": "manager"}, status=204)
    wait_for("Carl is a member", lambda: "id" in carl.send("GET", "files?path=crew", status=None))
    for owner, folder in (user, user.name), (carl, f"{carl.name}/Common"), (carl, "crew"):
        owner.put_files(folder, {"deep/first.txt": b"first"})
    share(carl, "Common", user, "manager")
    # The client's window fits only three notifications.
    unread = user.send("GET", "me/notifications")["notifications"]
    user.send("POST", "me/notifications/read", {"ids": [entry["id"] for entry in unread]}, status=204)
    return user


@pytest.fixture(scope="module")
def client(ada, browser, tmp_path_factory):
    with GraphicalClient(tmp_path_factory.mktemp("desktop")) as desktop:
        desktop.start()
        with browser.new_context() as context:
            # The address that the browser shows for the web app.
            desktop.sign_in(f"{ada.url}/ui/#/files/{ada.name}", ada, context.new_page())
        desktop.wait_for_file("deep/first.txt")
        yield desktop


@pytest.fixture(scope="module")
def team_drive(client):
    """Selects the team's drive, as its notification says."""
    client.find(f"{re.escape(TEAM)}.*Settings")
    assert not (client.folder / TEAM).exists()
    client.click("Current account")
    client.click("^Settings", "menu item")
    with client.window("^Synchronize all"):
        client.screenshot("settings")
        client.click("Synchronize all")
        client.wait_for_file(f"{TEAM}/deep/first.txt")
    client.click_beside("select it in Settings")
    client.wait_until("the notification is gone", lambda: client.widgets() and not client.widgets("select it in Settings"))


@pytest.fixture(params=["own", "share", "team"])
def file(request, client, ada, carl):
    """A new, synced file, with its `path` on the device and its `api` path."""
    if request.param == "team":
        request.getfixturevalue("team_drive")
    author, remote, local = {"own": (ada, ada.name, ""), "team": (carl, "crew", f"{TEAM}/"),
                             "share": (carl, f"{carl.name}/Common", f"Common ({carl.name})/")}[request.param]
    name = unique(request.param) + ".txt"
    item = author.send("PUT", f"content/{remote}/deep/{name}", CONTENT, status=201)
    path = f"{local}deep/{name}"
    client.wait_for_file(path)
    return types.SimpleNamespace(name=name, path=path, api=f"files/{item['id']}")


def is_public(server, link):
    return Client(server).send("GET", urllib.parse.urlsplit(link).path + "?download", status=None) == CONTENT.encode()


def test_the_wizards_defaults_sync_the_users_drive_and_shares(client, carl):
    client.wait_for_file(f"Common ({carl.name})/deep/first.txt")
    client.find("^Ada Lovelace$")
    client.screenshot("main")


def test_a_share_can_be_accepted_and_left(client, ada, carl):
    carl.put_files(carl.name, {"Trip/plan.txt": CONTENT.encode()})
    item = carl.send("GET", f"files?path={carl.name}/Trip")
    carl.send("POST", f"files/{item['id']}/grants", {"username": ada.name, "role": "editor"}, status=201)
    client.find("Carl Gauss.* shared “Trip”")
    client.screenshot("notification")
    client.click("^Accept")
    folder = f"Trip ({carl.name})"
    client.wait_for_file(f"{folder}/plan.txt")
    client.choose("LEAVESHARE", folder)
    client.wait_until("the share is gone", lambda: not (client.folder / folder).exists())
    assert carl.send("GET", f"content/{carl.name}/Trip/plan.txt") == CONTENT.encode()


def test_a_teams_folder_that_is_trashed_while_a_colleague_adds_a_file_comes_back(client, team_drive, carl):
    # For three seconds after it has written to a path, the client takes changes there for its own.
    time.sleep(4)
    (client.folder / TEAM).rename(client.home / "trash")
    carl.send("PUT", "content/crew/deep/new.txt", b"new", status=201)
    for name in "first", "new":
        client.wait_for_file(f"{TEAM}/deep/{name}.txt")
        assert carl.send("GET", f"content/crew/deep/{name}.txt") == name.encode()


def test_the_main_window_lists_the_activity_of_other_devices(client, ada):
    ada.send("PUT", f"content/{ada.name}/minutes.txt", CONTENT, status=201)
    client.wait_for_file("minutes.txt")
    with client.scrolled_to("Ada Lovelace added .*minutes.txt"):
        client.screenshot("activity")


def test_the_main_window_searches_the_server(client, carl):
    carl.send("PUT", f"content/{carl.name}/Common/budget.txt", CONTENT, status=201)
    client.click("", "text")
    client.xdotool("type", "budget")
    try:
        client.find("^budget.txt$")
        client.screenshot("search")
    finally:
        client.xdotool("key", "ctrl+a", "BackSpace")


def test_the_menu_has_only_the_items_that_are_tested(client, file):
    # Version 3.16 has no "Copy public link".
    assert set(client.menu(file.path)) - {"COPY_PUBLIC_LINK"} == {
        "ACTIVITY", "OPEN_PRIVATE_LINK", "LOCK_FILE", "SHARE", "COPY_PRIVATE_LINK"}


def test_open_in_browser_and_the_internal_link_show_the_file(client, file, ada, browser):
    client.choose("OPEN_PRIVATE_LINK", file.path)
    url = client.opened_url()
    assert client.copied_by(client.choose, "COPY_PRIVATE_LINK", file.path) == url
    visitor = Visitor(browser, url)
    with visitor.context:
        visitor.submit_password(ada)
        expect(visitor.text(CONTENT)).to_be_visible()


def test_copy_public_link_creates_only_one_link(client, file, ada, server):
    link, again = [client.copied_by(client.choose, "COPY_PUBLIC_LINK", file.path) for _ in range(2)]
    assert link == again and is_public(server, link)
    assert len(ada.send("GET", f"{file.api}/links")["links"]) == 1


def test_share_options_create_protect_and_remove_a_link(client, file, ada, server):
    def links():
        return ada.send("GET", f"{file.api}/links")["links"]

    client.choose("SHARE", file.path)
    with client.window("^Sharing$"):
        client.click_beside("^Link share")
        client.click_beside("^Share link")
        link = client.copied_by(client.click, "^Copy share link")
        assert len(links()) == 1 and is_public(server, link)
        client.click("^Password protect", "check box")
        client.wait_until("the link has a password", lambda: not is_public(server, link))
        client.screenshot(f"link {file.name}")
        client.click("^Unshare")
        client.wait_until("the link is removed", lambda: not links())


def test_share_options_find_a_user_and_share_with_them(client, file, server):
    friend = server.add_user(prefix="emmy")
    client.choose("SHARE", file.path)
    with client.window("^Sharing$"):
        client.click("", "text")
        client.xdotool("type", friend.name)
        client.click(friend.name, role="")
        client.wait_until("the user has access", lambda: "id" in friend.send("GET", file.api, status=None))
        client.screenshot(f"sharing {file.name}")


def test_a_file_can_be_locked_saved_and_unlocked(client, file, ada):
    def holders():
        return [lock["locked_by"] for lock in ada.send("GET", f"{file.api}/locks")["locks"]]

    client.choose("LOCK_FILE", file.path)
    client.wait_until("the menu shows the lock", lambda: "Locked by Ada Lovelace" in client.menu(file.path, "d").values())
    (client.folder / file.path).write_text("edited")
    client.wait_until("the edit is uploaded", lambda: ada.send("GET", home(ada) + file.path) == b"edited")
    assert holders() == [ada.name]
    client.choose("UNLOCK_FILE", file.path)
    client.wait_until("the lock is released", lambda: not holders() and "LOCK_FILE" in client.menu(file.path))


def test_deleting_many_files_shows_rewinds_warning(client, ada):
    paths = [f"many/{number}" for number in range(60)]
    ada.put_files(ada.name, dict.fromkeys(paths, b"x"))
    for path in paths:
        client.wait_for_file(path)
    for path in paths:
        (client.folder / path).unlink()
    client.find("Rewind can undo")
    client.screenshot("warning")


@pytest.fixture(scope="module")
def restarted(client, team_drive, ada, browser):
    """In the run that added the account, version 3.7 never requests a file's activity."""
    if client.version == (3, 7):
        with browser.new_context() as context:
            client.restart(ada, context.new_page())
        client.wait_for_file("deep/first.txt")


def test_activity_shows_who_added_the_file(client, restarted, file):
    client.choose("ACTIVITY", file.path)
    with client.window("^Sharing$"):
        client.find(f"(Ada Lovelace|Carl Gauss) added .*{file.name}")
        client.screenshot(f"activity {file.name}")
