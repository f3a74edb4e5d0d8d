"""The main screens in Debian's Firefox. Playwright needs a patched build, so Mozilla's Marionette drives it."""

import contextlib
import os
import subprocess

import pytest

from support.cluster import wait_for
from support.stray_values import MISTAKES, STORED, write_firefox_extension
from web.visitor import TRIP

pytestmark = pytest.mark.long

PREFERENCES = 'user_pref("marionette.port", 0); user_pref("network.proxy.type", 0);'
# Finds a visible control in the topmost dialog, or else in the page, by its label or text.
FIND = """
    const scope = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document;
    return [...scope.querySelectorAll("a, button, input, [role=textbox]")].find(node => node.checkVisibility()
        && (node.getAttribute("aria-label") ?? (node.labels?.[0] ?? node).textContent).trim().startsWith(arguments[0]));
"""
COLLECT_ERRORS = """
    window.errors = [];
    for (const type of ["error", "unhandledrejection", "securitypolicyviolation"]) {
        addEventListener(type, event => errors.push(String(event.message ?? event.reason ?? event.blockedURI)));
    }
"""


class Firefox:
    def __init__(self, driver):
        self.driver = driver

    def run(self, script, *arguments):
        return self.driver.execute_script(script, arguments, sandbox=None)

    def take_stray_values(self):
        """Returns and forgets those that pages of the current origin have shown."""
        if not self.driver.get_url().startswith("http"):
            return []
        return self.run(f'const text = {STORED} ?? ""; delete {STORED}; return text').splitlines()

    def go(self, url):
        assert self.take_stray_values() == []
        self.driver.navigate(url)
        self.run(COLLECT_ERRORS)

    def control(self, name):
        return wait_for(f"the control {name}", lambda: self.run(FIND, name))

    def click(self, *names):
        from marionette_driver.errors import StaleElementException

        def attempt(name):
            # The page may be redrawn between finding a control and clicking it.
            with contextlib.suppress(StaleElementException):
                self.control(name).click()
                return True
        for name in names:
            wait_for(f"a click on {name}", lambda: attempt(name))

    def expect(self, text):
        wait_for(text, lambda: text in self.run("return document.body.innerText"))
        assert self.run("return [errors, document.documentElement.scrollWidth > innerWidth]") == [[], False]

    def expect_image(self, selector):
        wait_for(selector, lambda: self.run("return document.querySelector(arguments[0])?.naturalWidth", selector))

    def sign_in(self, user):
        self.go(f"{user.url}/ui/")
        self.control("Username").send_keys(user.name)
        self.control("Password").send_keys(user.password)
        self.click("Sign in")
        self.expect("My files")


@pytest.fixture
def firefox(tmp_path, stray_values):
    from marionette_driver.addons import Addons
    from marionette_driver.marionette import Marionette

    (tmp_path / "user.js").write_text(PREFERENCES)
    command = ["firefox-esr", "--headless", "--marionette", "--profile", tmp_path]
    with subprocess.Popen(command, env={**os.environ, "HOME": str(tmp_path)}) as process:
        try:
            port = tmp_path / "MarionetteActivePort"
            wait_for("Firefox starts", lambda: port.exists() and port.read_text(), seconds=90)
            driver = Marionette(port=int(port.read_text()))
            driver.start_session()
            driver.set_window_rect(width=1280, height=880)
            Addons(driver).install(str(write_firefox_extension(tmp_path / "watch")), temp=True)
            browser = Firefox(driver)
            yield browser
            stray_values.extend(browser.take_stray_values())
        finally:
            process.terminate()


def test_a_stray_value_is_noticed(firefox, user):
    firefox.go(f"{user.url}/ui/")
    firefox.control("Username")
    for script, text in MISTAKES.items():
        firefox.run(script)
        assert set(wait_for(script, firefox.take_stray_values)) == {text}


def test_the_main_screens_work(firefox, user):
    for path, content in TRIP.items():
        user.send("PUT", f"content/{user.name}/{path}?parents=true", content, status=201)
    firefox.sign_in(user)

    firefox.click("trip", "plan.txt", "Edit")
    firefox.control("Text").send_keys("new ")
    wait_for("the save", lambda: b"new " in user.send("GET", f"content/{user.name}/trip/plan.txt"))
    firefox.expect("Saved")
    firefox.click("Close", "Share")
    firefox.expect("Share “plan.txt”")
    firefox.click("Close", "Close", "Photos")
    firefox.expect_image(".photo img")
    firefox.click("beach 1.png")
    firefox.expect_image(".stage > img")
    firefox.click("Delete")
    firefox.expect("Moved “beach 1.png” to trash")
    firefox.click("Close")

    for view, text in (("Trash", "beach 1.png"), ("Recents", "notes.md"), ("Starred", "Nothing starred yet"),
                       ("Shared", "Shared by me"), ("Account", "Sign out"), ("Settings", "Devices and apps"),
                       ("Connect a device", "WebDAV address")):
        firefox.click(view)
        firefox.expect(text)

    folder = user.send("GET", f"files?path={user.name}/trip")
    firefox.go(user.send("POST", f"files/{folder['id']}/links", {}, status=201)["url"])
    firefox.click("notes.md")
    firefox.expect("cell")
