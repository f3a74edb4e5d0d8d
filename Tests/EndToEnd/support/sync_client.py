"""Local folders that the desktop clients of Nextcloud and ownCloud keep in sync with a user's files."""

import contextlib
import os
import re
import sqlite3
import subprocess

CONFLICT = "(conflicted copy "
# The client's journal, and partial downloads.
CLIENT_FILE = re.compile(r"(\.sync_|\._sync_|\.owncloudsync).*|\..*\.~[0-9a-f]+")
# The client's log has a number for the methods that Qt knows, and a name for the others.
METHODS = {"1": "HEAD", "2": "GET", "3": "PUT", "4": "POST", "5": "DELETE"}
REQUEST = re.compile(r'accessmanager \]:\s+(\d) "(\w*)" "(http[^"]*)" has X-Request-ID')
DAV_ROOT = re.compile(r"/remote\.php/(dav/(files|uploads)/[^/]*|webdav)")


class Device:
    """A new folder `directory/name` that `nextcloudcmd` syncs for `user`, a signed-in `Client`.

    `url` defaults to the user's edge, and `env` is added to the client's environment. The client always syncs
    `root`; a test may point `folder` at a subfolder to look only at that.
    """

    command = ["nextcloudcmd", "--path", "/"]

    def __init__(self, directory, name, user, url=None, **env):
        self.name, self.user, self.url = name, user, url or user.url
        self.folder = self.root = directory / name
        self.log = directory / f"{name}.log"
        home = directory / f"{name}.home"
        self.env = {**os.environ, "HOME": str(home), **env}
        self.root.mkdir()
        home.mkdir()

    def sync(self, seconds=120):
        """Runs the client once, and fails unless it reports success."""
        assert self.try_sync(seconds), self.output()[-3_000:]

    def try_sync(self, seconds=120):
        """Runs the client once, and returns whether it reports success."""
        return self.finish(self.start(), seconds)

    def start(self):
        """Starts the client and returns its process, which exits when it has nothing left to do."""
        # The client would wait half a minute or longer before it retries a file that has failed.
        for journal in self.root.glob(".sync_*.db"):
            with contextlib.closing(sqlite3.connect(journal)) as database:
                database.execute("DELETE FROM blacklist")
                database.commit()
        with open(self.log, "ab") as log:
            self.run_offset = log.tell()
            return subprocess.Popen(
                [*self.command, "--non-interactive", "-u", self.user.name, "-p", self.user.token, self.root, self.url],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.env)

    def deselect(self, path):
        """Stops syncing a folder, as the settings dialog does. `--unsyncedfolders` works only in the first run."""
        [journal] = self.root.glob(".sync_*.db")
        with contextlib.closing(sqlite3.connect(journal)) as database:
            database.execute("INSERT INTO selectivesync (path, type) VALUES (?, 1)", [f"{path}/"])
            database.execute("UPDATE metadata SET md5 = '_invalid_' WHERE type = 2 AND ? LIKE path || '/%'", [f"{path}/"])
            database.commit()

    def finish(self, process, seconds=120):
        """Waits for a process from `start`, and returns whether it reports success."""
        try:
            return process.wait(seconds) == 0
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise AssertionError(f"the client of {self.name} hangs: {self.output()[-2_000:]}") from None

    def write(self, path, content):
        """Writes text or bytes to a local file, creating its parent folders. Returns its path."""
        file = self.folder / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content.encode() if isinstance(content, str) else content)
        return file

    def rename(self, old, new):
        (self.folder / old).rename(self.folder / new)

    def output(self):
        """The client's log of its last run."""
        return self.log.read_bytes()[self.run_offset:].decode(errors="replace")

    def requests(self):
        """The method and path of each WebDAV request of the last run."""
        found = [(name or METHODS.get(number, number), url.removeprefix(self.url))
                 for number, name, url in REQUEST.findall(self.output())]
        return [(method, DAV_ROOT.sub("", path)) for method, path in found if DAV_ROOT.match(path)]

    def transfers(self):
        """The requests of the last run, sorted and without the listings."""
        return sorted(request for request in self.requests() if request[0] != "PROPFIND")

    def paths(self):
        return list(self.contents())

    def contents(self, subfolder=""):
        """Maps the sorted relative paths of all items to their bytes, or to None for a folder."""
        return contents(self.folder / subfolder)


class OwnCloudDevice(Device):
    # Debian's package lacks the default exclude list.
    command = ["owncloudcmd", "--exclude", os.devnull]


def contents(folder):
    """Maps the sorted relative paths below a folder to their bytes, or to None for a folder."""
    paths = sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if not CLIENT_FILE.fullmatch(path.name))
    return {path: None if (folder / path).is_dir() else (folder / path).read_bytes() for path in paths}
