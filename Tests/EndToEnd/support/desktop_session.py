"""A desktop session with a real message bus and notification daemon."""

import contextlib
import json
import os
import subprocess
import tempfile

from support.cluster import wait_for


class DesktopSession(contextlib.ExitStack):
    """`env` has what systemd gives a user service: no display, bus address or locale."""

    def __enter__(self):
        self.directory = self.enter_context(tempfile.TemporaryDirectory())
        self.env = {"PATH": os.environ["PATH"], "XDG_RUNTIME_DIR": self.directory}
        self.spawn("dbus-daemon", "--session", f"--address=unix:path={self.directory}/bus",
                   "--print-address").stdout.readline()
        return self

    def spawn(self, *command, **variables):
        process = self.enter_context(subprocess.Popen(command, env=self.env | variables, stdout=subprocess.PIPE,
                                                      stderr=subprocess.DEVNULL, text=True))
        self.callback(process.terminate)
        return process

    def start_daemon(self, has_opengl=False):
        server = self.spawn("Xvfb", "-displayfd", "1", "+extension" if has_opengl else "-extension", "GLX")
        self.display = ":" + server.stdout.readline().strip()
        with open(f"{self.directory}/dunstrc", "w") as settings:
            settings.write("[global]\nstack_duplicates = false\nmarkup = full\n")
        self.daemon = self.spawn("dunst", "-config", settings.name, DISPLAY=self.display)
        self.callback(self.daemon.kill)
        wait_for("the daemon responds", lambda: self.call("Ping").returncode == 0)

    def call(self, method):
        return subprocess.run(["busctl", "--user", "--json=short", "--auto-start=no", "call", "org.freedesktop.Notifications",
                               "/org/freedesktop/Notifications", "org.dunstproject.cmd0", method],
                              env=self.env, capture_output=True, timeout=60)

    @property
    def shown(self):
        """The titles and bodies of all notifications so far, oldest first."""
        self.call("NotificationCloseAll")
        history = json.loads(self.call("NotificationListHistory").stdout)["data"][0]
        return [(item["summary"]["data"], item["body"]["data"])
                for item in sorted(history, key=lambda item: item["id"]["data"])]

    def wait_for(self, title, seconds=40):
        """Waits for a notification, and returns its body."""
        return wait_for(f"the desktop shows '{title}'", lambda: dict(self.shown).get(title), seconds)
