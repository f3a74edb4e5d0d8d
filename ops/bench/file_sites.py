"""The files that `files` keeps on a server: those that it reads, and those that a pass uploads."""

import collections
import itertools
import time

from file_contents import BINARY, SMALL_BYTES, File, FileSet
from file_interfaces import Interface, WebDAV
from file_servers import Server

# How many of a pass's uploads are downloaded again, at most, and their total size.
SAMPLE_FILES, SAMPLE_BYTES = 32, 64_000_000


class Site:
    """A server and what it stores. Setting up and checking use WebDAV, whichever interface is measured."""

    def __init__(self, server: Server, users: int) -> None:
        self.server, self.users = server, users
        self.webdav = WebDAV([])
        self.stored: dict[str, FileSet] = {}
        # What passes have added to the server since it was new.
        self.written_bytes = 0
        # Above the numbers of the stored files and of earlier runs, so that no upload is a duplicate.
        self.numbers = itertools.count(time.time_ns())

    def open(self) -> None:
        """Starts an empty server, unless one is running."""
        if self.webdav.homes:
            return
        homes, top = self.server.create(self.users), f"bench-{next(self.numbers)}"
        self.users = len(homes)
        self.server.traffic.complete(WebDAV(homes).create_folder(user, top) for user in range(self.users))
        self.webdav = WebDAV([(session, f"{base}/{top}") for session, base in homes])
        # No pass should include a drive's first upload.
        self.store("initial", (SMALL_BYTES,), self.users)

    def close(self) -> None:
        self.server.discard()
        self.webdav, self.stored, self.written_bytes = WebDAV([]), {}, 0

    def interface(self, name: str) -> Interface:
        return self.server.interface(name, self.webdav)

    def store(self, name: str, sizes: tuple[int, ...], folders: int) -> FileSet:
        """Uploads a set of files, unless the server has it."""
        name = f"{name}-{folders}x{len(sizes)}x{sizes[0]}"
        if name not in self.stored:
            files = FileSet(name, sizes, folders, self.users, first_number=sum(map(len, self.stored.values())))
            self.server.traffic.complete(self.webdav.create_folder(*files.folder(folder)) for folder in range(folders))
            self.server.traffic.complete(map(self.webdav.put, files))
            self.stored[name] = files
        return self.stored[name]


class Uploads:
    """The new files of one pass. `done` has those that the server has acknowledged."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.done: list[File] = []
        self.folder = f"uploads-{next(site.numbers)}"
        site.server.traffic.complete(site.webdav.create_folder(user, self.folder) for user in range(site.users))

    def new(self, size: int, kind: str = BINARY, user: int | None = None) -> File:
        """Returns a file to upload. By default, the users take turns."""
        number = next(self.site.numbers)
        return File(number % self.site.users if user is None else user, self.folder, number, size, kind)

    def check(self) -> None:
        """Fails unless every acknowledged file is listed, and a sample has the right content."""
        if not self.done:
            return
        traffic, webdav = self.site.server.traffic, self.site.webdav
        count = max(1, min(SAMPLE_FILES, SAMPLE_BYTES // max(file.size for file in self.done)))
        traffic.complete(map(webdav.get, self.done[::-max(1, len(self.done) // count)][:count]))
        names = collections.defaultdict(set)
        for file in self.done:
            names[file.user].add(file.name.encode())
        traffic.complete((webdav.list_folder(user, self.folder, names[user]) for user in names), clients=2)
