"""Somebody who uses the web page in a browser, for the scripts of this folder."""

import contextlib
import os
import tempfile

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect, sync_playwright

# Findings of these kinds keep somebody from using the page.
GRAVE = ("serious", "critical")
DEADLINE_MILLISECONDS = 20_000


@contextlib.contextmanager
def browser_beside(files):
    """Chromium, and a directory that has these contents by path."""
    with tempfile.TemporaryDirectory() as home, sync_playwright() as playwright:
        for path, content in files.items():
            os.makedirs(os.path.dirname(f"{home}/{path}"), exist_ok=True)
            with open(f"{home}/{path}", "wb") as file:
                file.write(content)
        expect.set_options(timeout=DEADLINE_MILLISECONDS)
        chromium = playwright.chromium.launch(
            executable_path="/usr/bin/chromium", args=["--no-sandbox", "--no-proxy-server"],
            env={**os.environ, "HOME": home})
        yield chromium, home
        chromium.close()


class Visitor:
    """Somebody with a browser of their own."""

    def __init__(self, browser, url, has_phone=False):
        self.errors = []
        self.name = None
        phone = {"viewport": {"width": 360, "height": 740}, "has_touch": True, "is_mobile": True}
        self.page = browser.new_context(
            **phone if has_phone else {"viewport": {"width": 1280, "height": 800}}).new_page()
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))
        self.page.on("console", self.hear)
        self.page.goto(url)

    def hear(self, message):
        if message.type == "error":
            self.errors.append(f"{message.text} {message.location.get('url')}")

    def sign_in(self, name, password):
        self.name = name
        self.page.get_by_label("Username").fill(name)
        self.page.get_by_label("Password").fill(password)
        self.press("Sign in")
        expect(self.page.get_by_role("heading", name="My files")).to_be_attached()

    def press(self, name):
        self.page.get_by_role("button", name=name, exact=True).click()

    def link(self, name):
        return self.page.get_by_role("link", name=name, exact=True)

    def select(self, name):
        self.page.get_by_role("button", name=f"Select {name}", exact=True).click()

    def drop(self, path, onto=None):
        """Drags a file or folder of this machine into the list, as a hand does."""
        expect(self.page.locator(".view.loading")).to_have_count(0)
        box = (onto or self.page.get_by_role("grid")).bounding_box()
        place = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
        dragged = {"items": [], "files": [path], "dragOperationsMask": 1}
        tools = self.page.context.new_cdp_session(self.page)
        for kind in ("dragEnter", "dragOver", "drop"):
            tools.send("Input.dispatchDragEvent", {"type": kind, "data": dragged, **place})

    def choose(self, button, *files):
        """Answers the browser's dialog for files."""
        with self.page.expect_file_chooser() as chooser:
            button.click()
        chooser.value.set_files(files)

    def upload(self, *files):
        self.press("Upload")
        self.choose(self.page.get_by_role("menuitem", name="Upload files"), *files)

    def download(self):
        with self.page.expect_download() as download:
            self.press("Download")
        return download.value

    def share(self, name, role):
        """In the dialog that is open."""
        self.page.get_by_label("User or team").fill(name)
        self.page.get_by_role("combobox", name="Role", exact=True).select_option(role)
        self.page.get_by_role("dialog").get_by_role("button", name="Share", exact=True).click()

    def create_link(self, label, use="viewer", password="", max_downloads=None):
        """In the dialog that is open. Returns the address."""
        self.press("Create a link")
        self.page.get_by_label("Label").fill(label)
        self.page.get_by_label("Visitors").select_option(use)
        self.page.get_by_label("Password").fill(password)
        if max_downloads:
            self.page.get_by_label("Most downloads").fill(str(max_downloads))
        expect(self.page.get_by_role("dialog")).not_to_contain_text("undefined")
        self.press("Create")
        address = self.page.get_by_role("textbox", name="Address of the link").input_value()
        self.press("Done")
        expect(self.page.get_by_role("button", name="Create a link")).to_be_focused()
        expect(self.page.get_by_text(label, exact=True)).to_be_visible()
        return address

    def longest_pause(self, seconds):
        """The longest time in seconds for which the page has shown nothing new."""
        return self.page.evaluate("""async end => {
            let longest = 0;
            for (let last = performance.now(); last < end;) {
                await new Promise(requestAnimationFrame);
                longest = Math.max(longest, performance.now() - last);
                last = performance.now();
            }
            return longest / 1000;
        }""", self.page.evaluate("performance.now()") + seconds * 1000)

    def expect_usable_by_all(self):
        width = self.page.evaluate("document.documentElement.scrollWidth - innerWidth")
        assert width <= 0, f"the page is {width} pixels wider than the window"
        found = Axe().run(self.page, options={"resultTypes": ["violations"]}).response["violations"]
        grave = [(finding["id"], [node["html"] for node in finding["nodes"]])
                 for finding in found if finding["impact"] in GRAVE]
        assert not grave, grave
