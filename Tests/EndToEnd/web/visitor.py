"""A page object for the web app, and sample files."""

import contextlib
import struct
import zlib

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from support.cluster import wait_for

expect.set_options(timeout=20_000)

DESKTOP = {"viewport": {"width": 1280, "height": 800}}
PHONE = {"viewport": {"width": 360, "height": 740}, "has_touch": True, "is_mobile": True}


def png(width, height):
    def chunk(kind, content):
        return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", zlib.crc32(kind + content))

    header = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    rows = (b"\0" + b"\x20\x80\x90" * width) * height
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b"")


TRIP = {
    "trip/plan.txt": b"one\ntwo\n",
    "trip/notes.md": b"[place](https://example.org/a_(b)) ![](photos/beach%201.png) <b>text</b>\n\n|a|\n|-:|\n|cell|",
    "trip/photos/beach 1.png": png(60, 40),
    "trip/photos/beach 2.png": png(40, 60),
}


def text_file(name, content=b"hello"):
    """A file for the browser's file picker."""
    return {"name": name, "mimeType": "text/plain", "buffer": content}


def write_files(directory, contents):
    """Writes contents by relative path, and returns the directory."""
    for path, content in contents.items():
        (directory / path).parent.mkdir(parents=True, exist_ok=True)
        (directory / path).write_bytes(content)
    return directory


class Visitor:
    """A browser profile with one tab. It collects uncaught exceptions and console errors in `errors`.

    Chromium logs each failed request as an error. `allow` lists parts of the messages that a test expects.
    """

    def __init__(self, browser, url, device=DESKTOP, allow=(), routes=None):
        self.errors = []
        self.allow = list(allow)
        self.context = browser.new_context(**device)
        self.sockets = []
        self.requests = []
        self.open_tab(url, routes)

    def open_tab(self, url, routes=None):
        """Opens a tab and makes it the current one. `routes` maps URL patterns to handlers that intercept them."""
        self.page = self.context.new_page()
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))
        self.page.on("console", self.log)
        self.page.on("websocket", lambda socket: self.sockets.append(socket))
        self.page.on("request", lambda request: self.requests.append(request))
        for pattern, handler in (routes or {}).items():
            self.page.route(pattern, handler)
        self.page.goto(url)

    def log(self, message):
        if message.type == "error" and not any(part in message.text for part in self.allow):
            self.errors.append(f"{message.text} {message.location.get('url')}")

    def link(self, name):
        return self.page.get_by_role("link", name=name, exact=True)

    def button(self, name):
        return self.page.get_by_role("button", name=name, exact=True)

    def heading(self, name):
        return self.page.get_by_role("heading", name=name)

    def text(self, text, exact=False):
        return self.page.get_by_text(text, exact=exact)

    def field(self, label):
        return self.page.get_by_label(label, exact=True)

    @property
    def alert(self):
        return self.page.get_by_role("alert")

    @property
    def uploads(self):
        return self.page.get_by_role("region", name="Uploads")

    def open(self, *links):
        for name in links:
            self.link(name).first.click()

    def go(self, place, *links):
        """Opens an entry of the navigation or of the account menu, and then follows links."""
        navigation = self.page.get_by_role("navigation", name="Main")
        entry = self.page.get_by_role("menuitem", name=place, exact=True)
        if place in ("Settings", "Storage", "Connect a device", "Admin console", "Sign out"):
            self.press("Account")
        elif self.page.viewport_size["width"] <= 720 and place not in ("My files", "Photos", "Shared"):
            navigation.get_by_role("button", name="More").click()
        else:
            entry = navigation.get_by_role("link", name=place, exact=True)
        entry.click()
        self.open(*links)

    def press(self, name):
        self.button(name).click()

    def press_in_dialog(self, name):
        self.page.get_by_role("dialog").get_by_role("button", name=name, exact=True).click()

    def key(self, key):
        self.page.keyboard.press(key)

    def select(self, name):
        self.press(f"Select {name}")

    def menu_item(self, row, name):
        """Opens a row's menu and returns one of its items."""
        self.press(f"Actions for {row}")
        return self.page.get_by_role("menuitem", name=name)

    def use_menu(self, menu, item):
        """Chooses an item from a menu of the view's toolbar."""
        expect(self.page.locator(".view.loading")).to_have_count(0)
        self.page.locator(".view").get_by_role("button", name=menu, exact=True).click()
        self.page.get_by_role("menuitem", name=item).click()

    def submit_password(self, user):
        self.field("Username or email").fill(user.name)
        self.field("Password").fill(user.password)
        self.press("Sign in")

    def sign_in(self, user):
        self.submit_password(user)
        expect(self.heading("My files")).to_be_attached()
        return self

    def drop(self, *paths, onto=None, redraw=""):
        """Drags local files or folders onto the list, with real drag events.

        `redraw` is a script that runs while the pointer is over the list.
        """
        expect(self.page.locator(".view.loading")).to_have_count(0)
        # An element that is redrawn between being found and being measured has no box.
        box = wait_for("the target has a box", (onto or self.page.get_by_role("grid")).bounding_box)
        point = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
        dragged = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
        devtools = self.context.new_cdp_session(self.page)
        for kind in ("dragEnter", "dragOver", "drop"):
            devtools.send("Input.dispatchDragEvent", {"type": kind, "data": dragged, **point})
            if kind == "dragOver" and redraw:
                self.page.evaluate(redraw, point)

    def choose(self, button, *files):
        """Clicks a button that opens the file picker, and picks files."""
        with self.page.expect_file_chooser() as chooser:
            button.click()
        chooser.value.set_files(files)

    def upload(self, *files):
        expect(self.page.locator(".view.loading")).to_have_count(0)
        self.press("Upload")
        self.choose(self.page.get_by_role("menuitem", name="Upload files"), *files)

    def download(self, control=None):
        with self.page.expect_download() as download:
            (control or self.button("Download")).click()
        return download.value

    def open_sharing(self, name):
        self.select(name)
        self.press("Share")

    def share(self, name, role):
        """Shares with a user or team in the open share dialog."""
        self.field("Add users or teams").fill(name)
        self.page.get_by_role("combobox", name="Role", exact=True).select_option(role)
        self.press_in_dialog("Share")

    def role(self, name):
        """The button with the role of a user or team in the open dialog."""
        return self.page.locator(f'.role-list [data-name="{name}"]').get_by_role("button")

    def pick(self, control, item):
        control.click()
        self.page.get_by_role("menuitem", name=item, exact=True).click()

    def create_link(self):
        """Creates a link in the open dialog, and returns its URL."""
        self.press("Create link")
        expect(self.button("Copy link")).to_be_focused()
        return self.copy_link()

    def copy_link(self):
        self.context.grant_permissions(["clipboard-read", "clipboard-write"])
        self.press("Copy link")
        expect(self.text("Link copied")).to_be_visible()
        return self.page.evaluate("navigator.clipboard.readText()")

    @property
    def edited_text(self):
        """The whole text in the editor, which renders only the lines near the view."""
        return self.page.locator(".editor .CodeMirror").evaluate("node => node.CodeMirror.getValue()")

    def replace_text(self, text):
        self.field("Text").press("Control+a")
        self.page.keyboard.insert_text(text)

    def expect_text(self, text, seconds=20):
        with contextlib.suppress(AssertionError):
            wait_for("the text", lambda: self.edited_text == text, seconds)
        assert self.edited_text == text

    def expect_saved(self, seconds=20):
        expect(self.page.locator(".editor .status")).to_have_text("Saved", timeout=seconds * 1000)

    def expect_accessible(self):
        """Checks that the page fits the window and has no serious or critical axe violations."""
        overflow = self.page.evaluate("""Math.max(document.documentElement.scrollWidth - innerWidth,
            ...[...document.querySelectorAll(".shell > main")].map(main => main.scrollWidth - main.clientWidth))""")
        assert overflow <= 0, f"the page is {overflow} pixels wider than the window"
        violations = Axe().run(self.page, options={"resultTypes": ["violations"]}).response["violations"]
        assert [(violation["id"], [node["html"] for node in violation["nodes"]])
                for violation in violations if violation["impact"] in ("serious", "critical")] == []
