"""Every view and kind of link, against what each should do. test_upload_matrix.py has the ways to upload.

A feature that was built for one place tends to be missing from the others. So each table has a row for every place
and a column for every feature, and a cell is either tested or a `No` with the reason. There are two of everything,
because the second one takes other paths through the code than the first.
"""

import html
import re
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from support.cluster import ROOT, Client, unique, wait_for
from web.matrix import YES, No, check_row, rows, show, table
from web.visitor import png

PHOTOS = {"apple.png": png(60, 40), "berry.png": png(40, 60)}


@pytest.fixture(scope="module")
def world(cluster):
    """An administrator for whom each list has an item named apple and one named berry."""
    ada, ben = cluster.add_user("--administrator", prefix="ada"), cluster.add_user(prefix="ben")
    teams = [unique("team"), unique("team")]
    for team in teams:
        ada.send("POST", "teams", {"name": team}, status=201)
        ada.send("PUT", f"teams/{team}/members/{ada.name}", {"role": "manager"}, status=204)
    ada.wait_at_every_edge("the teams", lambda at: {*teams} <= {d["name"] for d in at.send("GET", "drives")["drives"]})

    def fill(user, folder):
        return [user.send("PUT", f"content/{folder}/{name}?parents=true", content, status=201)
                for name, content in PHOTOS.items()]

    def share(owner, file_id, recipient):
        owner.send("POST", f"files/{file_id}/grants", {"username": recipient.name, "role": "editor"}, status=201)
        wait_for("the share", lambda: (recipient.send("PATCH", f"shares/with-me/{file_id}", {"state": "accepted"},
                                                      status=None), recipient.status)[1] == 204)

    # Lists of many folders get one item from each of two, so that a folder's neighbours aren't the list's.
    own, team = fill(ada, f"{ada.name}/own"), fill(ada, f"{teams[1]}/team")
    other, received = fill(ada, f"{ada.name}/other"), fill(ben, f"{ben.name}/received")
    for file in own[0], other[1]:
        ada.send("PUT", f"favorites/{file['id']}", status=204)
        share(ada, file["id"], ben)
        ada.send("POST", f"files/{file['id']}/links", {}, status=201)
    for file in *fill(ben, f"{ben.name}/single"), {"id": received[0]["parent_id"]}:
        share(ben, file["id"], ada)
    for label in "apple request", "berry request":
        ada.send("POST", f"files/{team[0]['parent_id']}/links", {"role": "uploader", "label": label}, status=201)
    for file in fill(ada, f"{ada.name}/deleted")[0], fill(ada, f"{teams[0]}/deleted")[1]:
        ada.send("DELETE", f"files/{file['id']}", status=None)
    folders = {name: files[0]["parent_id"] for name, files in {"own": own, "team": team, "received": received}.items()}
    return SimpleNamespace(ada=ada, ben=ben, teams=teams, folders=folders, photo=own[0]["id"])


# Views


def names(visitor):
    """The first cells of the rows, from the top."""
    return rows(visitor).evaluate_all("""rows => rows.sort((a, b) => a.ariaRowIndex - b.ariaRowIndex)
        .map(row => row.querySelector(".names > :first-child").textContent)""")


def search(visitor, _):
    box = visitor.page.get_by_role("searchbox")
    before = box.input_value()
    box.fill("BÉRR")
    expect(rows(visitor, "apple")).to_have_count(0)
    expect(rows(visitor, "berry").first).to_be_visible()
    box.fill(before)
    expect(rows(visitor, "apple").first).to_be_visible()


def sort(visitor, _):
    header = visitor.page.get_by_role("columnheader").first
    for direction in "ascending", "descending":
        if header.get_attribute("aria-sort") != direction:
            header.get_by_role("button").last.click()
        expect(header).to_have_attribute("aria-sort", direction)
        found = [name for name in names(visitor) if name.startswith(("apple", "berry"))]
        assert found == sorted(found, reverse=direction == "descending") and found[0] != found[-1]
    for other in visitor.page.locator("[role=columnheader][aria-sort]:visible").all()[::-1]:
        other.get_by_role("button").last.click()
        expect(other).not_to_have_attribute("aria-sort", "none")


def thumbnails(visitor, _):
    image = visitor.page.locator(".photo img").or_(rows(visitor, "berry.png").locator("img")).first
    expect(image).to_be_visible()
    expect(image).not_to_have_js_property("naturalWidth", 0)


def viewer(visitor, _):
    """Steps through all that the list shows, and closes to the list."""
    page, url = visitor.page, visitor.page.url
    tiles = page.locator(".photo a")
    shown = [name for name in names(visitor) if name.endswith(".png")] or [
        tile.get_attribute("aria-label").split(",")[0] for tile in tiles.all()]
    page.locator("main").get_by_role("link", name=shown[0]).first.click()
    dialog = page.get_by_role("dialog", name="Viewer")
    for index, name in enumerate(shown):
        if index > 0:
            dialog.get_by_role("button", name="Next").click()
        expect(dialog.get_by_role("heading")).to_have_text(name)
        expect(dialog.get_by_role("img", name=name)).to_be_visible()
    expect(dialog.get_by_role("button", name="Next")).to_be_hidden()
    visitor.key("ArrowLeft")
    expect(dialog.get_by_role("heading")).to_have_text(shown[-2])
    visitor.key("Escape")
    expect(dialog).to_be_hidden()
    expect(page).to_have_url(url)


def selection(visitor, action):
    for name in PHOTOS:
        visitor.page.locator(f'[aria-label="Select {name}"]').first.click()
    expect(visitor.text("2 selected")).to_be_visible()
    expect(visitor.page.locator(".bar").get_by_role("button", name=action, exact=True)).to_be_visible()
    visitor.press("Clear selection")


def menu(visitor, item):
    """The second row's menu is for that row, also after Ctrl+A if the list has no actions for many."""
    if not visitor.page.locator(".grid.selectable").count():
        visitor.page.get_by_role("grid").press("Control+a")
    name = names(visitor)[1]
    visitor.page.locator('.row[aria-rowindex="3"]').get_by_role("button", name="Actions for").click()
    visitor.page.get_by_role("menuitem", name=item, exact=True).click()
    dialog = visitor.page.get_by_role("dialog")
    # The dialog of a file request has the title in a field.
    wait_for(f"a dialog for {name}", lambda: name in " ".join(dialog.evaluate_all(
        "dialogs => dialogs.flatMap(one => [one.innerText, ...[...one.querySelectorAll('input')].map(f => f.value)])")))
    visitor.key("Escape")
    expect(dialog).to_be_hidden()


def keyboard(visitor, _):
    grid, box = visitor.page.get_by_role("grid"), visitor.page.get_by_role("searchbox")
    grid.press("Home")
    grid.press("ArrowDown")
    expect(visitor.page.locator(".row.active")).to_have_attribute("aria-rowindex", "3")
    grid.press("Escape")
    grid.press("?")
    expect(visitor.heading("Keyboard shortcuts")).to_be_visible()
    visitor.key("Escape")
    expect(visitor.page.get_by_role("dialog")).to_be_hidden()
    for key in "Control+f", "/", "b":
        grid.press(key)
        expect(box).to_be_focused()
    expect(box).to_have_value("b")
    box.fill("")


def enter(visitor, finds):
    """Enter in the search box searches all files, or stays in a list whose items that wouldn't find."""
    url = visitor.page.url
    visitor.page.get_by_role("searchbox").fill("berry")
    visitor.key("Enter")
    expect(visitor.page).to_have_url(url if finds == HERE else re.compile("#/search/berry$"))
    expect(rows(visitor, "berry").first).to_be_visible()


HERE, ALL = "this list", "all files"
BY_TIME = No("The server sends it in pages, by time")
RANKED = No("It has only the best matches, so sorting would hide that others follow")
NO_FILES = No("Its rows aren't files")
ONE_ROW = No("Each action is for one row")
TIMELINE = No("A timeline has no names, columns or menus; test_photos.py has its keys")

VIEWS = table((search, sort, thumbnails, viewer, selection, menu, keyboard, enter), {
    "files/{own}":      (YES, YES, YES, YES, "Delete", "Share", YES, ALL),
    "files/{team}":     (YES, YES, YES, YES, "Delete", "Share", YES, ALL),
    "files/{received}": (YES, YES, YES, YES, "Delete", "Move", YES, ALL),
    "recent":           (YES, YES, YES, YES, "Download", "Version history", YES, ALL),
    "favorites":        (YES, YES, YES, YES, "Delete", "Share", YES, ALL),
    "search/png":       (YES, RANKED, YES, YES, "Download", "Version history", YES, ALL),
    "photos":           (TIMELINE, TIMELINE, YES, YES, "Delete", TIMELINE, TIMELINE, ALL),
    "shared":           (YES, YES, YES, YES, "Download", "Copy", YES, HERE),
    "shared-by-me":     (YES, YES, YES, YES, ONE_ROW, "Share", YES, HERE),
    "trash":            (YES, YES, YES, No("Restore it first"), "Restore", "Delete permanently", YES, HERE),
    "requests":         (YES, YES, NO_FILES, NO_FILES, ONE_ROW, "Link and settings", YES, HERE),
    "my-links":         (YES, BY_TIME, NO_FILES, NO_FILES, ONE_ROW, "Revoke", YES, HERE),
    "links":            (YES, BY_TIME, NO_FILES, NO_FILES, ONE_ROW, "Revoke", YES, HERE),
    "activity":         (YES, BY_TIME, NO_FILES, NO_FILES, No("It is a log"), No("It is a log"), YES, HERE),
})
# These are reports, or list no files or links. `test_two_of_everything_are_shown` opens them.
OTHER_VIEWS = ["notifications", "users", "teams", "settings", "cluster", "setup", "quarantine",
               "buckets", "storage", "usage", "account"]


def test_the_table_has_every_view():
    views = re.findall(r'\{name: "([\w-]+)", title', (ROOT / "Sources/Web/app/views/shell.js").read_text())
    assert {route.split("/")[0] for route in [*VIEWS, *OTHER_VIEWS]} == set(views)


@pytest.mark.parametrize("route", VIEWS)
def test_a_view_does_what_the_others_do(world, sign_in, route):
    ada = sign_in(world.ada)
    # Folders of photos would be tiles, which have no headers.
    ada.page.evaluate("localStorage['holdfast.photo-tiles'] = false")
    show(ada, route.format(**world.folders))
    for name in "apple", "berry":
        expect(rows(ada, name).or_(ada.page.locator(f".photo a[aria-label^={name}]")).first).to_be_visible()
    check_row(VIEWS[route], ada)
    ada.expect_accessible()


def test_a_search_covers_the_pages_that_werent_shown(user, sign_in):
    user.put_files(user.name, {f"{number}.txt": b"x" for number in ("first", "second", "third")})
    for name in "first", "second", "third":
        file = user.send("GET", f"files?path={user.name}/{name}.txt")
        user.send("POST", f"files/{file['id']}/links", {}, status=201)
    for name in "first", "second", "third":
        user.send("PUT", f"content/{user.name}/old {name}.txt", b"x", status=201)
        user.send("DELETE", f"files/{user.send('GET', f'files?path={user.name}/old {name}.txt')['id']}", status=None)

    def two_per_page(route):
        url = re.sub(r"limit=\d+&?", "", route.request.url)
        route.continue_(url=f"{url}{'&' if '?' in url else '?'}limit=2".replace("&&", "&").replace("?&", "?"))

    ada = sign_in(user, routes={re.compile(r"/v1/(trash|me/links|audit)\b"): two_per_page})
    for route, words in ("trash", "old"), ("my-links", ""), ("activity", "deleted old"):
        show(ada, route)
        expect(ada.page.locator(f".view.{route.removeprefix('my-')} .rows .row").first).to_be_visible()
        for name in "first", "third":
            ada.page.get_by_role("searchbox").fill(f"{words} {name}")
            expect(ada.text("1 match.")).to_be_visible()
            expect(rows(ada)).to_contain_text(name)


def test_two_of_everything_are_shown(world, sign_in):
    """The guard against stray values does most of the checking. test_webhooks.py has two webhooks."""
    user = world.ada
    for label in "one", "two":
        bucket = unique(label)
        user.send("POST", "buckets", {"name": bucket}, status=204)
        user.send("POST", "access-keys", {"bucket": bucket, "prefix": f"key-{label}"} if label == "two" else {}, status=201)
        user.send("POST", "uploads", {"path": f"{user.name}/upload {label}", "size": 9 << 20}, status=201)
        Client(user.cluster).send(
            "POST", "sessions", {"username": user.name, "password": user.password, "label": f"device {label}"}, status=201)
    folder = user.send("PUT", f"content/{user.name}/twice/inner/a.txt?parents=true", b"a", status=201)["parent_id"]
    above = user.send("GET", f"files/{folder}")["parent_id"]
    for target, options in ((folder, {}), (folder, {"label": "second"}), (folder, {"role": "uploader"}), (above, {}),
                            (above, {"password": "a long password", "max_downloads": 2, "lifetime_seconds": 9_999})):
        user.send("POST", f"files/{target}/links", options, status=201)
    for name in world.ben.name, *world.teams:
        user.send("POST", f"files/{folder}/grants", {"username": name, "role": "viewer"}, status=201)

    # Real jobs would be over too soon.
    jobs = [{"id": kind, "kind": kind, "name": "twice", "status": "running", "items": 1, "total_items": 2}
            for kind in ("copy", "move")]
    ada = sign_in(user, routes={
        "**/v1/jobs": lambda route: route.fulfill(json={"jobs": jobs}),
        "**/v1/jobs/*": lambda route: route.fulfill(json=jobs[route.request.url.endswith("move")])})
    for text in "Copying “twice”: 1 of 2 items", "Moving “twice”: 1 of 2 items", "2 uploads interrupted":
        expect(ada.text(text)).to_be_visible()
    show(ada, f"files/{folder}")
    expect(ada.link("a.txt")).to_be_visible()
    ada.page.get_by_role("button", name="Share folder").click()
    expect(ada.page.locator(".other-links small")).to_have_text([
        re.compile(f"^{start}{user.name} · ") for start in ("", "File request · ", "From “twice” · ", "From “twice” · ")])
    for team in world.teams:
        expect(ada.role(team)).to_be_visible()
    ada.key("Escape")

    texts = {"notifications": list(PHOTOS), "buckets": ["one-", "two-"], "cluster": ["node-1", "node-2"],
             "storage": ["Photos", "0 views"], "usage": ["Active today"],
             "account": ["device one", "device two", "upload one", "upload two", "key-two"]}
    for route in OTHER_VIEWS:
        previous = ada.page.locator(".view").element_handle()
        show(ada, route)
        previous.wait_for_element_state("hidden")
        for text in texts.get(route, []):
            expect(ada.page.locator(".view")).to_contain_text(text)
        for name in {"users": [user.name, world.ben.name], "teams": world.teams}.get(route, []):
            ada.page.get_by_role("searchbox").fill(name)
            expect(ada.button(f"Actions for {name}")).to_be_visible()


# Links


def chat(link):
    """What a chat's robot learns from a link."""
    page = link.robot.send("GET", urlsplit(link.url).path, User_Agent="Slackbot-LinkExpanding 1.0").decode()
    return {name: html.unescape(value) for name, value in re.findall(r'"og:(\w+)" content="([^"]*)"', page)}


def chat_title(link, title):
    assert chat(link).get("title") == title


def chat_image(link, has_image):
    url = urlsplit(chat(link).get("image", ""))
    assert bool(url.netloc) == has_image
    if has_image:
        link.robot.send("GET", f"{url.path}?{url.query}", User_Agent="Slackbot-LinkExpanding 1.0")
        assert link.robot.headers["Content-Type"].startswith("image/")


def listing(link, _):
    expect(rows(link.visitor)).to_have_count(2)
    toggle = link.visitor.button("Grid view")
    for are_tiles in True, False:
        if toggle.get_attribute("aria-pressed") != str(are_tiles).lower():
            toggle.click()
        expect(link.visitor.page.locator(".tile-preview")).to_have_count(2 * are_tiles)
    search(link.visitor, YES)
    sort(link.visitor, YES)


def previews(link, has_previews):
    if not has_previews:
        expect(link.visitor.page.locator("main img")).to_have_count(0)
    elif rows(link.visitor).count():
        thumbnails(link.visitor, YES)
        viewer(link.visitor, YES)
    else:
        expect(link.visitor.page.get_by_role("img", name="apple.png")).to_have_js_property("naturalWidth", 60)


def download(link, name):
    control = link.visitor.link("Download all" if name.endswith(".zip") else "Download")
    assert link.visitor.download(control).suggested_filename == name


def upload_form(link, has_form):
    expect(link.visitor.button("Upload")).to_have_count(int(has_form))


PASSWORD, LIMIT = {"password": "a long password"}, {"max_downloads": 5}
NO_LIST = No("It shows no folder")
SIGN_IN = No("It leads to the web app; see test_internal_links.py")

# A row is named by what is linked, and by its options.
LINK_OPTIONS = {"open": {}, "expiring": {"lifetime_seconds": 9_999}, "password": PASSWORD, "limited": LIMIT,
                "edit": {"role": "editor"}, "request": {"role": "uploader"},
                "password-request": {"role": "uploader", **PASSWORD}}
LINKS = table((chat_title, chat_image, listing, previews, download, upload_form), {
    "photo open":           ("apple.png", True, NO_LIST, True, "apple.png", False),
    "photo password":       ("Password required", False, NO_LIST, True, "apple.png", False),
    "photo limited":        ("apple.png", False, NO_LIST, False, "apple.png", False),
    "own open":             ("own", True, YES, True, "own.zip", False),
    "own expiring":         ("own", True, YES, True, "own.zip", False),
    "own password":         ("Password required", False, YES, True, "own.zip", False),
    "own limited":          ("own", False, YES, False, "own.zip", False),
    "own edit":             ("own", True, YES, True, "own.zip", True),
    "own request":          ("Upload files", False, NO_LIST, False, NO_LIST, True),
    "own password-request": ("Password required", False, NO_LIST, False, NO_LIST, True),
    "team open":            ("team", True, YES, True, "team.zip", False),
    "texts open":           ("texts", False, YES, No("Texts have no thumbnails"), "texts.zip", False),
    "photo internal":       (None, False, SIGN_IN, SIGN_IN, SIGN_IN, SIGN_IN),
})


@pytest.mark.parametrize("kind", LINKS)
def test_a_link_does_what_its_kind_should(world, visit, kind):
    item, variant = kind.split()
    user, visitor = world.ada, None
    if item == "texts":
        user.put_files(f"{user.name}/texts", {"apple.txt": b"a", "berry.txt": b"b"})
        target = user.send("GET", f"files?path={user.name}/texts")["id"]
    else:
        target = {**world.folders, "photo": world.photo}[item]
    if variant == "internal":
        url = f"{user.url}/ui/#/files/{target}"
    else:
        url = user.send("POST", f"files/{target}/links", LINK_OPTIONS[variant], status=201)["url"]
        visitor = visit(url)
        if "password" in variant:
            visitor.field("Password").fill(PASSWORD["password"])
            visitor.press("Continue")
        expect(visitor.page.locator(".title")).to_be_visible()
    check_row(LINKS[kind], SimpleNamespace(url=url, visitor=visitor, robot=Client(user.cluster)))
