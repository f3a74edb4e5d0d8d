"""Nextcloud's graphical desktop client on a virtual display."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import shlex
import socket
import subprocess

from support.cluster import wait_for
from support.desktop_session import DesktopSession
from support.webdav import run

# Another version can run in a chroot that shares /tmp.
COMMAND = shlex.split(os.environ.get("HOLDFAST_NEXTCLOUD", "nextcloud"))
# The client polls every 30 seconds for what isn't pushed.
TIMEOUT_SECONDS = 45
WHEEL_UP, WHEEL_DOWN = 4, 5


class GraphicalClient(DesktopSession):
    """Reads the client's windows as a screen reader does, and operates them with the mouse.

    The directory `home` gets the synced folder, the client's log and the screenshots.
    """

    def __init__(self, home):
        super().__init__()
        self.home, self.folder = home, home / "Nextcloud"

    def start(self):
        self.start_daemon(has_opengl=True)
        opener = self.home / "xdg-open"
        opener.write_text('#!/bin/sh\necho "$1" >"$HOME/url.new" && mv "$HOME/url.new" "$HOME/url"\n')
        opener.chmod(0o755)
        self.env |= {"HOME": str(self.home), "PATH": f"{self.home}:{self.env['PATH']}", "TMPDIR": self.directory,
                     "DISPLAY": self.display, "DBUS_SESSION_BUS_ADDRESS": f"unix:path={self.directory}/bus",
                     "LANG": "C.UTF-8", "QTWEBENGINE_DISABLE_SANDBOX": "1", "QT_LINUX_ACCESSIBILITY_ALWAYS_ON": "1"}
        self.spawn("/usr/libexec/at-spi-bus-launcher", "--launch-immediately")
        self.spawn("openbox", "--startup", "echo").stdout.readline()
        self.version = tuple(map(int, re.search(r"version (\d+)\.(\d+)", run(*COMMAND, "--version", env=self.env)).groups()))
        self.launch("log")

    def launch(self, log):
        self.process = self.spawn(*COMMAND, "--logfile", self.home / log, "--logflush")
        self.callback(self.process.kill)

    def restart(self, user, page):
        """Without a keychain, the user has to sign in again."""
        self.process.kill()
        self.process.wait()
        self.launch("log-after-restart")
        self.authorize(user, page)

    def authorize(self, user, page):
        page.goto(self.opened_url())
        page.get_by_label("Username").fill(user.name)
        page.get_by_label("Password").fill(user.password)
        page.get_by_role("button", name="Sign in").click()
        page.get_by_text("Return to the app").wait_for()

    def sign_in(self, address, user, page):
        """Completes the wizard with its defaults. `page` is a tab of the browser."""
        self.click("^Log in")
        self.find("Server address")
        self.xdotool("type", address)
        self.click("^Next")
        self.authorize(user, page)
        # The client polls at once when its window regains the focus.
        self.xdotool("getactivewindow", "windowunmap", "sleep", 1, "windowmap")
        self.find("^Connect$")
        self.screenshot("wizard")
        self.click("^Connect$")
        self.find("All synced")

    def wait_until(self, what, condition):
        try:
            return wait_for(what, condition, TIMEOUT_SECONDS)
        except AssertionError as error:
            error.add_note(f"see {self.screenshot(f'failed {what}')}")
            raise

    def xdotool(self, *arguments):
        return run("xdotool", *map(str, arguments), env=self.env)

    def screenshot(self, name):
        file = self.home / (re.sub(r"\W+", "-", name) + ".png")
        run("ffmpeg", "-y", "-probesize", "32", "-f", "x11grab", "-i", self.display, "-frames:v", "1", file)
        return file

    def widgets(self, pattern="", role=""):
        """The enabled widgets of the active window whose names and roles match."""
        assert self.process.poll() is None, "the client has exited"
        # This prints nothing if a widget disappears meanwhile.
        result = subprocess.run(["/usr/bin/python3", "-I", pathlib.Path(__file__).with_name("widgets.py")],
                                env=self.env, stdout=subprocess.PIPE, timeout=60)
        return [widget for widget in json.loads(result.stdout or "[]")
                if role in widget["role"] and re.search(pattern, widget["name"])]

    def find(self, pattern, role=""):
        return self.wait_until(f"the client shows {pattern} {role}", lambda: self.widgets(pattern, role))[0]

    def click(self, pattern, role="button"):
        self.click_on(self.find(pattern, role))

    def click_beside(self, pattern):
        """Clicks the last button in a label's row, since icons have no names."""
        def buttons():
            labels = self.widgets(pattern, "label")
            return [button for button in self.widgets(role="button") if labels and abs(button["y"] - labels[0]["y"]) < 25]

        self.click_on(max(self.wait_until(f"{pattern} has a button", buttons), key=lambda button: button["x"]))

    def click_on(self, widget):
        # The last pause is for the animation that may follow.
        self.xdotool("mousemove", widget["x"], widget["y"], "sleep", 0.3, "click", 1, "sleep", 0.5)

    @contextlib.contextmanager
    def window(self, pattern):
        """Waits for a new window with a matching widget, and closes it after the block."""
        self.find(pattern)
        try:
            yield
        finally:
            self.xdotool("key", "alt+F4")
            self.find("Current account")

    @contextlib.contextmanager
    def scrolled_to(self, pattern):
        """Scrolls the main window's list down to a row, and back up after the block."""
        def turn_wheel(button, steps):
            self.xdotool("getactivewindow", "mousemove", "--window", "%1", 30, 400)
            self.xdotool("click", "--repeat", steps, "--delay", 30, button, "sleep", 0.5)

        try:
            self.wait_until(f"the list has {pattern}", lambda: self.widgets(pattern) or turn_wheel(WHEEL_DOWN, 4))
            yield
        finally:
            turn_wheel(WHEEL_UP, 60)

    def opened_url(self):
        """Waits until the client opens the browser."""
        file = self.home / "url"
        self.wait_until("the client opens the browser", file.exists)
        url = file.read_text().strip()
        file.unlink()
        return url

    def send(self, command, path):
        """Sends a command as a file manager does, and returns the lines of the reply."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(TIMEOUT_SECONDS)
            connection.connect(f"{self.directory}/Nextcloud/socket")
            connection.sendall(f"{command}:{self.folder / path}\nVERSION:\n".encode())
            with connection.makefile() as lines:
                return list(itertools.takewhile(lambda line: not line.startswith("VERSION:"), map(str.strip, lines)))

    def menu(self, path, flags=""):
        """Maps the commands in an item's menu to their titles. The flag `d` selects the disabled ones."""
        items = [line.split(":", 3) for line in self.send("GET_MENU_ITEMS", path) if line.startswith("MENU_ITEM:")]
        return {command: title for _, command, found, title in items if found == flags}

    def choose(self, command, path):
        self.wait_until(f"the menu of {path} has {command}", lambda: command in self.menu(path))
        self.send(command, path)

    def copied_by(self, action, *arguments):
        """Performs an action, and returns what it puts on the clipboard."""
        xclip = ["xclip", "-selection", "clipboard"]

        def paste():
            return subprocess.run([*xclip, "-out"], env=self.env, capture_output=True, text=True, timeout=60).stdout

        self.spawn(*xclip, "-quiet", os.devnull)
        self.wait_until("the clipboard is empty", lambda: not paste())
        action(*arguments)
        return self.wait_until("the client copies a link", paste)

    def wait_for_file(self, path):
        self.wait_until(f"{path} is synced", lambda: (self.folder / path).exists() and "COPY_PRIVATE_LINK" in self.menu(path))
