"""A folder that a sync client keeps equal to a user's files."""

import contextlib
import os
import re
import sqlite3
import subprocess
import unicodedata

CONFLICT = "(conflicted copy "
# The client's journal, and downloads that a crash has left.
OWN_FILE = re.compile(r"(\.sync_|\._sync_|\.owncloudsync).*|\..*\.~[0-9a-f]+")
# How the client's log names methods: those of Qt by number, others by name.
METHODS = {"1": "HEAD", "2": "GET", "3": "PUT", "4": "POST", "5": "DELETE"}
REQUEST = re.compile(r'accessmanager \]:\s+(\d) "(\w*)" "(http[^"]*)" has X-Request-ID')


def folded(path):
    """Equal for names of which a folder has only one."""
    return unicodedata.normalize("NFC", unicodedata.normalize("NFC", path).casefold())


class Device:
    PROGRAM = ["nextcloudcmd", "--path", "/"]

    def __init__(self, work, name, user, secret, url, **settings):
        self.name, self.user, self.secret, self.url, self.settings = name, user, secret, url, settings
        # The client syncs the top. A test may look only at a folder below it.
        self.folder = self.top = work / name
        self.folder.mkdir()
        self.log = work / f"{name}.log"
        self.home = work / f"{name}.home"
        self.home.mkdir()

    def start(self, **more):
        """Starts the client, which ends when there is nothing left to do."""
        self.forget_failures()
        variables = {**os.environ, "HOME": str(self.home), **self.settings, **more}
        with open(self.log, "ab") as log:
            self.start_of_run = log.tell()
            return subprocess.Popen(
                [*self.PROGRAM, "--non-interactive", "-u", self.user, "-p", self.secret, str(self.top), self.url],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)

    def log_edit(self, edit):
        """Writes what the user does between the lines of the client's log."""
        with open(self.log, "a") as log:
            print("edit:", edit, file=log)

    def forget_failures(self):
        """Lets the client try again at once what has failed. It would wait for half a minute and longer."""
        for journal in self.top.glob(".sync_*.db"):
            with contextlib.closing(sqlite3.connect(journal)) as rows:
                rows.execute("DELETE FROM blacklist")
                rows.commit()

    def sync(self, seconds=120, **more):
        """Runs the client once; whether it says that everything is done."""
        return self.finish(self.start(**more), seconds)

    def finish(self, client, seconds=120):
        try:
            return client.wait(seconds) == 0
        except subprocess.TimeoutExpired:
            client.kill()
            client.wait()
            raise AssertionError(f"the client of {self.name} does not end: {self.said()[-2000:]}") from None

    def said(self):
        """What the client has said in its last run."""
        with open(self.log, "rb") as log:
            log.seek(self.start_of_run)
            return log.read().decode(errors="replace")

    def requests(self):
        """Method and path of each request for files in the last run."""
        found = [(name or METHODS.get(number, number), url.removeprefix(self.url))
                 for number, name, url in REQUEST.findall(self.said())]
        base = re.compile(r"/remote\.php/(dav/(files|uploads)/[^/]*|webdav)")
        return [(method, base.sub("", path)) for method, path in found if base.match(path)]

    def paths(self):
        """Everything in the folder but the client's own files."""
        found = []
        for place, folders, files in os.walk(self.folder):
            inner = os.path.relpath(place, self.folder)
            found += [os.path.normpath(os.path.join(inner, name)) for name in folders + files
                      if not OWN_FILE.fullmatch(name)]
        return sorted(found)

    def contents(self):
        """Bytes by path; None for folders."""
        found = {}
        for path in self.paths():
            place = self.folder / path
            found[path] = None if place.is_dir() else place.read_bytes()
        return found


class OwnCloudDevice(Device):
    """The same with the client for ownCloud. Debian's package lacks the list of files that it leaves out."""
    PROGRAM = ["owncloudcmd", "--exclude", os.devnull]
