"""The web page in a headless browser: somebody drops a folder, renames a file, looks at a picture, deletes
and takes it back, while a second browser at another edge sees it happen. Then they share the folder, with a user who
was invited a moment ago, with a team, and by links. In the end they sign in with a second factor.

usage: page.py HOLDFAST CLUSTER_DIRECTORY [URL [OTHER_URL]]     of the page; by default at the first two edges
"""

import base64
import hashlib
import hmac
import os
import re
import struct
import sys
import time
import zipfile
import zlib

from playwright.sync_api import expect

from files_client import edges, operate, sign_in
from page_uploads import ANSWER
from page_visitor import Visitor, browser_beside

urls = sys.argv[3:5]
urls += [f"http://{edge}/ui/" for edge in edges[len(urls):2]]


def picture(width, height):
    """A PNG of one colour."""
    def chunk(kind, content):
        checksum = zlib.crc32(kind + content)
        return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", checksum)

    head = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    rows = (b"\0" + b"\x20\x80\x90" * width) * height
    return (b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(rows))
            + chunk(b"IEND", b""))


FILES = {
    "trip/plan.txt": b"one\ntwo\n",
    "trip/<b>Grüße & so.txt": b"hello",
    # Browsers would show it as "invoiceexe.pdf".
    "trip/invoice\u202efdp.exe": b"MZ",
    "trip/notes.md": b"[place](https://example.org/a_(b)) ![](photos/beach%201.png) <b>text</b>",
    "trip/photos/beach 1.png": picture(60, 40),
    "trip/photos/beach 2.png": picture(40, 60),
    "trip/photos/raw/empty": b"",
}


def text_file(name):
    return {"name": name, "mimeType": "text/plain", "buffer": b"hello"}


def play(browser, name, password, directory):
    ada = Visitor(browser, urls[0])
    ada.expect_usable_by_all()
    ada.sign_in(name, password)
    other = Visitor(browser, urls[1])
    other.sign_in(name, password)

    ada.drop(f"{directory}/trip")
    expect(ada.page.get_by_text(f"{len(FILES)} files uploaded")).to_be_visible()
    ada.link("trip").click()
    for shown in ("plan.txt", "photos", "<b>Grüße & so.txt", "invoice\ufffdfdp.exe"):
        expect(ada.link(shown)).to_be_visible()
    ada.expect_usable_by_all()

    ada.link("notes.md").click()
    expect(ada.link("place")).to_have_attribute("href", "https://example.org/a_(b)")
    expect(ada.page.get_by_role("img", name="beach 1.png")).to_have_js_property("naturalWidth", 60)
    expect(ada.page.get_by_text("<b>text</b>")).to_be_visible()
    ada.expect_usable_by_all()
    ada.page.keyboard.press("Escape")

    other.link("trip").click()
    expect(other.link("plan.txt")).to_be_visible()
    ada.select("plan.txt")
    ada.page.keyboard.press("F2")
    ada.page.keyboard.type("The plan")
    ada.page.keyboard.press("Enter")
    expect(ada.link("The plan.txt")).to_be_visible()
    renamed = time.monotonic()
    expect(other.link("The plan.txt")).to_be_visible()
    print(f"the other edge showed the new name after {time.monotonic() - renamed:.1f} s", file=sys.stderr)
    expect(other.link("plan.txt")).to_be_hidden()

    ada.page.keyboard.press("Delete")
    expect(ada.link("The plan.txt")).to_be_hidden()
    expect(other.link("The plan.txt")).to_be_hidden()
    ada.press("Undo")
    expect(ada.link("The plan.txt")).to_be_visible()
    expect(other.link("The plan.txt")).to_be_visible()

    expect(ada.page.get_by_role("region", name="Uploads")).to_be_hidden()
    ada.link("photos").click()
    small = ada.page.locator("img.picture")
    for _ in range(2):
        expect(small).to_have_count(2)
        expect(small.first).to_have_js_property("naturalWidth", 60)
        ada.press("Show as tiles")
        ada.expect_usable_by_all()
        # The page remembers how the list looks.
        ada.page.reload()
    ada.link("beach 1.png").click()
    for number, width in ((1, 60), (2, 40)):
        image = ada.page.get_by_role("img", name=f"beach {number}.png")
        expect(image).to_have_js_property("naturalWidth", width)
        ada.expect_usable_by_all()
        ada.page.keyboard.press("ArrowRight")
    ada.page.keyboard.press("Escape")
    expect(ada.page).to_have_url(re.compile(r"/trip/photos$"))

    # The place survives a reload, and the way back leads through the folders.
    ada.page.reload()
    expect(ada.link("beach 2.png")).to_be_visible()
    ada.page.go_back()
    expect(ada.link("The plan.txt")).to_be_visible()
    ada.page.get_by_label("Find in this folder").fill("beach 2")
    ada.link("Search all your files for “beach 2”").click()
    expect(ada.link("beach 2.png")).to_be_visible()
    ada.expect_usable_by_all()
    ada.select("beach 2.png")
    ada.page.keyboard.press("Delete")
    expect(ada.link("beach 2.png")).to_be_hidden()
    ada.press("Undo")
    expect(ada.link("beach 2.png")).to_be_visible()
    ada.link("Recent").click()
    expect(ada.link("beach 1.png")).to_be_visible()
    ada.link("Activity").click()
    expect(ada.page.get_by_text("Deleted “The plan.txt”")).to_be_visible()
    ada.expect_usable_by_all()
    for view in ("Trash", "Account"):
        ada.link(view).click()
        expect(ada.page.get_by_role("heading", name=view, exact=True)).to_be_visible()
        ada.expect_usable_by_all()
    other.link("Account").click()
    # Until both are there, requests are under way, and the end of the session would refuse them.
    for shown in ("This browser", "Access keys"):
        expect(other.page.get_by_text(shown, exact=True)).to_be_visible()
    other.page.evaluate("""localStorage.setItem("holdfast.uploads", '{"7": "secret.txt"}')""")
    assert not other.errors, other.errors
    other.press("Sign out")
    expect(other.page.get_by_label("Username")).to_be_visible()
    assert "secret.txt" not in other.page.evaluate("JSON.stringify(localStorage)")
    # Three seconds after a change, the app refreshes the quota. If that overlaps the sign-out, Chromium logs its 401.
    assert not ada.errors and all("status of 401" in error for error in other.errors), (ada.errors, other.errors)
    return ada


def look_at_cluster(boss):
    boss.link("Manage").click()
    boss.link("Cluster").click()
    expect(boss.page.get_by_role("heading", name="Any 2 nodes of 5 may fail at once")).to_be_visible()
    expect(boss.page.get_by_text("Works", exact=True)).to_have_count(5)
    boss.expect_usable_by_all()


def use_two_tabs(browser, name, password):
    """Both tabs see changes at once, and share one connection for it."""
    first = Visitor(browser, urls[0])
    sockets = []
    first.page.on("websocket", sockets.append)
    first.sign_in(name, password)
    second = first.page.context.new_page()
    second.on("websocket", sockets.append)
    second.goto(urls[0])
    expect(second.get_by_role("link", name="trip", exact=True)).to_be_visible()
    other = Visitor(browser, urls[1])
    other.sign_in(name, password)
    other.press("New folder")
    other.page.get_by_label("Name").fill("seen at once")
    other.press("Create")
    for page in (first.page, second):
        expect(page.get_by_role("link", name="seen at once")).to_be_visible()
    assert len(sockets) == 1, sockets

    other.select("trip")
    folder = other.download()
    assert folder.suggested_filename == "trip.zip"
    with zipfile.ZipFile(folder.path()) as archive:
        assert archive.testzip() is None
        assert any(path.endswith("photos/beach 1.png") for path in archive.namelist()), archive.namelist()
    assert not first.errors and not other.errors, (first.errors, other.errors)


def invite(browser, boss, name):
    """An administrator invites somebody, who follows the address and chooses a password."""
    boss.link("Manage").click()
    boss.press("Invite")
    boss.page.get_by_label("Username").fill(name)
    boss.page.get_by_role("dialog").get_by_role("button", name="Invite").click()
    address = boss.page.get_by_role("textbox", name="Address of the invitation")
    expect(address).to_be_visible()
    boss.expect_usable_by_all()
    invitation = address.input_value()
    boss.press("Done")
    expect(boss.page.get_by_text(name, exact=True)).to_be_visible()

    guest = Visitor(browser, invitation)
    guest.name = name
    expect(guest.page.get_by_role("heading", name=f"Welcome, {name}")).to_be_visible()
    guest.expect_usable_by_all()
    guest.page.get_by_label("New password", exact=True).fill("correct horse")
    guest.page.get_by_label("New password again").fill("correct house")
    guest.press("Open my files")
    expect(guest.page.get_by_role("alert")).to_contain_text("differ")
    guest.page.get_by_label("New password again").fill("correct horse")
    guest.press("Open my files")
    expect(guest.page.get_by_role("heading", name="My files")).to_be_attached()

    late = Visitor(browser, invitation)
    for label in ("New password", "New password again"):
        late.page.get_by_label(label, exact=True).fill("battery staple")
    late.press("Open my files")
    expect(late.page.get_by_role("alert")).to_contain_text("used already")
    return guest


def share(ada, bob, directory, files):
    """One user gives another a role on a folder, and takes it away."""
    bob.link("Account").click()
    bob.press("Edit profile")
    bob.page.get_by_label("Name").fill("🦊 Bob Hopper")
    bob.press("Save")
    expect(bob.page.get_by_role("heading", name="Bob Hopper")).to_be_visible()
    expect(bob.page.locator(".initial")).to_have_text("🦊")
    bob.expect_usable_by_all()
    ada.link("Files").click()
    ada.select("trip")
    ada.press("Share")
    ada.share(bob.name, "Can view")
    role = ada.page.get_by_label(f"Role of {bob.name}")
    expect(role).to_have_value("viewer")
    expect(ada.page.get_by_text(f"Bob Hopper ({bob.name})")).to_be_visible()
    ada.expect_usable_by_all()

    bob.link("Shared with me").click()
    bob.link("trip").click()
    expect(bob.link("The plan.txt")).to_be_visible()
    bob.expect_usable_by_all()
    expect(bob.page.get_by_role("button", name="Upload", exact=True)).to_be_hidden()
    trip = files.send("GET", f"files?path={ada.name}/trip")["id"]
    for name in ("journey", "trip"):
        files.send("PATCH", f"files/{trip}", {"name": name})
        expect(bob.page.get_by_role("heading", name=name, exact=True)).to_be_attached()
    bob.select("The plan.txt")
    expect(bob.page.get_by_role("button", name="Download", exact=True)).to_be_visible()
    expect(bob.page.get_by_role("button", name="Delete", exact=True)).to_be_hidden()

    role.select_option("Can edit")
    expect(ada.page.get_by_text(f"{bob.name}: can edit")).to_be_visible()
    ada.page.keyboard.press("Escape")
    expect(bob.page.get_by_role("button", name="Delete", exact=True)).to_be_visible()
    bob.press("Clear the selection")
    expect(bob.page.get_by_role("button", name="Upload", exact=True)).to_be_visible()
    bob.drop(f"{directory}/{ANSWER}")
    expect(bob.link(ANSWER)).to_be_visible()
    ada.link("trip").click()
    expect(ada.link(ANSWER)).to_be_visible()
    ada.select(ANSWER)
    ada.page.keyboard.press("Delete")
    expect(bob.link(ANSWER)).to_be_hidden()

    bob.link("Shared with me").first.click()
    expect(bob.link("trip")).to_be_visible()
    ada.link("Shared with me").click()
    ada.link("Shared by me").click()
    expect(ada.link("trip")).to_be_visible()
    ada.expect_usable_by_all()
    ada.page.get_by_role("button", name="Actions for trip").click()
    ada.page.get_by_role("menuitem", name="Share").click()
    # He looks at the folder when he loses it.
    bob.link("trip").click()
    expect(bob.link("The plan.txt")).to_be_visible()
    ada.press(f"Stop sharing with {bob.name}")
    expect(role).to_be_hidden()
    expect(bob.page.get_by_text("This folder isn’t here")).to_be_visible()
    bob.link("Shared with me").first.click()
    ada.page.keyboard.press("Escape")
    expect(ada.link("trip")).to_be_hidden()
    expect(bob.page.get_by_text("Nothing is shared with you")).to_be_visible()
    # The browser notes each question about the folder that got a 404.
    assert all("404" in error for error in bob.errors), bob.errors
    bob.errors.clear()


def make_team(boss, ada, bob):
    """An administrator makes a team. Its members have a drive, and what others share with the team."""
    team = f"team-{os.getpid()}"
    boss.link("Teams").click()
    boss.press("New team")
    boss.page.get_by_label("Name").fill(team)
    boss.press("Create")
    boss.press(f"Actions for {team}")
    boss.page.get_by_role("menuitem", name="Members").click()
    known = boss.page.locator(f'datalist option[value="{bob.name}"]')
    expect(known).to_have_attribute("label", "🦊 Bob Hopper")
    boss.page.get_by_label("Username").fill(bob.name)
    boss.page.get_by_role("combobox", name="Role", exact=True).select_option("Can edit")
    boss.press("Add")
    expect(boss.page.get_by_label(f"Role of {bob.name}")).to_have_value("editor")
    boss.expect_usable_by_all()
    boss.page.keyboard.press("Escape")

    bob.link("Shared with me").first.click()
    bob.link(team).click()
    expect(bob.page.get_by_role("button", name="Upload", exact=True)).to_be_visible()
    bob.link("Shared with me").first.click()
    ada.link("Files").click()
    ada.select("trip")
    ada.press("Share")
    ada.share(team, "Can only add files")
    expect(ada.page.get_by_label(f"Role of {team}")).to_have_value("uploader")
    bob.press("Actions for trip")
    bob.choose(bob.page.get_by_role("menuitem", name="Send files"), text_file("from bob.txt"))
    expect(bob.page.get_by_text("1 file uploaded")).to_be_visible()
    ada.press(f"Stop sharing with {team}")
    ada.page.keyboard.press("Escape")
    ada.link("trip").click()
    expect(ada.link("from bob.txt")).to_be_visible()

    bob.link("Files").click()
    bob.upload(text_file("plan.txt"))
    bob.press("Actions for plan.txt")
    bob.page.get_by_role("menuitem", name="Move").click()
    bob.page.get_by_role("treeitem", name=team).click()
    bob.press("Move here")
    expect(bob.page.get_by_text(f"moved to “{team}”")).to_be_visible()

    boss.press(f"Actions for {team}")
    boss.page.get_by_role("menuitem", name="Remove").click()
    boss.page.get_by_label("Who gets the team’s files?").select_option("nobody")
    boss.press("Remove")
    expect(boss.page.get_by_role("gridcell", name=team)).to_have_count(0)


def collect(browser, ada, directory):
    """Visitors of a link send files, and see nothing."""
    ada.link("Files").click()
    ada.select("trip")
    ada.press("Share")
    visitor = Visitor(browser, ada.create_link("for pictures", use="uploader"))
    ada.page.keyboard.press("Escape")
    visitor.expect_usable_by_all()
    visitor.drop(f"{directory}/trip", onto=visitor.page.get_by_label("Files"))
    expect(visitor.page.get_by_role("button", name="Remove trip")).to_be_visible()
    visitor.page.get_by_label("Files").set_input_files([text_file("from outside.txt"), text_file("private.txt")])
    visitor.press("Remove private.txt")
    visitor.expect_usable_by_all()
    visitor.press("Send")
    expect(visitor.page.get_by_role("status")).to_have_text("Thank you. 1 file has arrived.")
    expect(visitor.page.get_by_role("alert")).to_contain_text("“trip” has not arrived. It is a folder")
    ada.link("trip").click()
    expect(ada.link("from outside.txt")).to_be_visible()


def code_now(secret):
    """What an app shows for a secret (RFC 6238)."""
    proof = hmac.digest(base64.b32decode(secret), struct.pack(">Q", int(time.time()) // 30), hashlib.sha1)
    start = proof[-1] & 15
    return f"{(struct.unpack('>I', proof[start:start + 4])[0] & 0x7fffffff) % 1_000_000:06}"


def use_second_factor(browser, ada, password):
    ada.link("Account").click()
    ada.press("Turn on")
    secret = ada.page.get_by_role("textbox", name="Secret").input_value()
    expect(ada.page.get_by_role("img", name="QR code")).to_be_visible()
    ada.expect_usable_by_all()
    ada.page.get_by_label("Code from your app").fill(code_now(secret))
    ada.page.get_by_role("dialog").get_by_role("button", name="Turn on").click()
    code = ada.page.get_by_role("textbox", name="All codes").input_value().split()[0]
    ada.press("I have kept them")

    again = Visitor(browser, urls[1])
    again.page.get_by_label("Username").fill(ada.name)
    again.page.get_by_label("Password").fill(password)
    again.press("Sign in")
    again.page.get_by_label("Code from your app").fill("wrong")
    again.press("Sign in")
    expect(again.page.get_by_role("alert")).to_contain_text("This code doesn’t work")
    again.expect_usable_by_all()
    again.page.get_by_label("Code from your app").fill(code)
    again.press("Sign in")
    expect(again.page.get_by_role("heading", name="My files")).to_be_attached()


def link(browser, ada):
    """Visitors without an account open links."""
    ada.link("Files").click()
    ada.select("trip")
    ada.press("Share")
    visitor = Visitor(browser, ada.create_link("for everybody"))
    visitor.expect_usable_by_all()
    visitor.link("The plan.txt").click()
    expect(visitor.page.get_by_text("one two", exact=True)).to_be_visible()
    visitor.expect_usable_by_all()
    visitor.link("trip").click()
    visitor.link("notes.md").click()
    expect(visitor.page.locator("article img")).to_have_js_property("naturalWidth", 60)
    visitor.link("trip").click()
    visitor.link("photos").click()
    expect(visitor.page.locator("li img").first).not_to_have_js_property("naturalWidth", 0)
    visitor.link("beach 1.png").click()
    expect(visitor.page.locator("img")).to_have_js_property("naturalWidth", 60)
    visitor.expect_usable_by_all()
    with visitor.page.expect_download() as download:
        visitor.link("Download").click()
    assert download.value.suggested_filename == "beach 1.png"
    expect(visitor.link("Next")).to_be_visible()
    expect(visitor.link("Previous")).to_be_hidden()
    visitor.page.keyboard.press("ArrowRight")
    expect(visitor.page.locator("img")).to_have_js_property("naturalWidth", 40)
    assert not visitor.errors, visitor.errors
    ada.press("Change “for everybody”")
    ada.page.get_by_label("Label").fill("for all")
    # A slow network doesn't move the last day.
    day = time.strftime("%Y-%m-%d", time.localtime(time.time() + 86_400))
    ada.page.get_by_label("Last day").fill(day)
    ada.page.route("**/links/*", lambda route: (time.sleep(1.5), route.continue_()), times=1)
    ada.page.get_by_label("Password").fill("open sesame")
    ada.expect_usable_by_all()
    ada.press("Save")
    expect(ada.page.get_by_text("for all", exact=True)).to_be_visible()
    expect(ada.page.get_by_role("button", name="Change “for all”")).to_be_focused()
    ada.press("Change “for all”")
    expect(ada.page.get_by_label("Last day")).to_have_value(day)
    ada.press("Cancel")
    visitor.page.reload()
    expect(visitor.page.get_by_label("Password")).to_be_visible()

    eve = Visitor(
        browser, ada.create_link("for eve", password="open sesame", max_downloads=1), has_phone=True)
    eve.expect_usable_by_all()
    refusal = eve.page.get_by_text("The password is wrong")
    for password, answer in (("wrong", refusal), ("open sesame", eve.link("The plan.txt"))):
        expect(answer).to_be_hidden()
        eve.page.get_by_label("Password").fill(password)
        eve.press("Open")
        expect(answer).to_be_visible()

    eve.link("The plan.txt").click()
    with eve.page.expect_download():
        eve.link("Download").click()
    eve.link("Download").click()
    expect(eve.page.get_by_text("has reached its download limit")).to_be_visible()
    expect(eve.page.get_by_role("heading")).to_have_text("This didn't work")
    eve.page.goto(eve.page.url.partition("?")[0])
    expect(eve.page.get_by_text("has reached its download limit")).to_be_visible()

    ada.press("Change “for eve”")
    ada.page.get_by_label("Password", exact=True).fill("another")
    ada.page.get_by_label("No password from now on").check()
    expect(ada.page.get_by_label("Password", exact=True)).to_have_value("")
    ada.press("End “for eve”")
    ada.press("End the link")
    expect(ada.page.get_by_text("for eve", exact=True)).to_be_hidden()
    expect(ada.page.get_by_label("Label")).to_be_hidden()
    eve.page.reload()
    expect(eve.page.get_by_text("This link has ended")).to_be_visible()
    ada.page.keyboard.press("Escape")

    # Both links to the folder are in the list of all that ada shares, where she ends one.
    ada.link("Shared with me").click()
    ada.link("Shared by me").click()
    shared = ada.page.get_by_role("row").filter(has=ada.link("trip"))
    expect(shared.get_by_role("gridcell", name="2 links", exact=True)).to_be_visible()
    ada.press("Actions for trip")
    ada.page.get_by_role("menuitem", name="Share").click()
    ada.press("End “for all”")
    ada.press("End the link")
    expect(ada.page.get_by_text("for all", exact=True)).to_be_hidden()
    ada.page.keyboard.press("Escape")
    expect(shared.get_by_role("gridcell", name="1 link", exact=True)).to_be_visible()


# Names are given out once, and the script may run again at the same cluster.
user = f"visitor-{os.getpid()}"
first_password = operate("add", user)
with browser_beside({**FILES, ANSWER: b"yes"}) as (chromium, home):
    ada = play(chromium, user, first_password, home)
    use_two_tabs(chromium, user, first_password)

    boss = Visitor(chromium, urls[1])
    boss.sign_in(f"boss-{os.getpid()}", operate("add", f"boss-{os.getpid()}", "--administrator"))
    look_at_cluster(boss)
    bob = invite(chromium, boss, f"guest-{os.getpid()}")
    share(ada, bob, home, sign_in(user, first_password))
    make_team(boss, ada, bob)
    collect(chromium, ada, home)
    link(chromium, ada)
    use_second_factor(chromium, ada, first_password)
    for visitor in (boss, bob, ada):
        assert not visitor.errors, (visitor.name, visitor.errors)

print("the page does what users expect")
