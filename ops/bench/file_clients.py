"""The two kinds of client with which `files` loads a server: many users' requests, and one user's command line."""

import abc
import itertools
import pathlib
import random
import shutil
import subprocess
import time
from collections.abc import Callable, Iterable

from file_contents import LARGE_BYTES, PHOTO, SMALL_BYTES, TEXT, File, FileSet
from file_holdfast import Holdfast
from file_interfaces import Interface, Task
from file_sites import Site, Uploads
from processes import expect
from traffic import Tally

# Photos and very large files have at most this many requests in flight.
HEAVY_CLIENTS, HEAVY_BYTES = 4, 16_000_000
COMMAND_TIMEOUT_SECONDS = 600


class Client(abc.ABC):
    """Each operation runs for at least `seconds`. A tally has a latency for each file or listing."""

    # The limits of the set of files that repeated downloads take.
    warm_files, warm_bytes = 256, 32_000_000

    def __init__(self, site: Site) -> None:
        self.site = site

    @abc.abstractmethod
    def connect(self) -> None:
        """Opens the connections for the next operation, if they can be opened ahead."""

    @abc.abstractmethod
    def store(self, name: str, size: int, max_files: float, max_bytes: float) -> FileSet:
        """Stores files of one size, in the folders that suit this client."""

    @abc.abstractmethod
    def download(self, files: FileSet, seconds: float) -> Tally:
        """Downloads the files in turn. With no time, it takes each of them once."""

    @abc.abstractmethod
    def list_folders(self, files: FileSet, seconds: float) -> Tally: ...

    @abc.abstractmethod
    def upload(self, uploads: Uploads, size: int, kind: str, seconds: float) -> Tally:
        """Uploads new files. A photo is done once its thumbnail has been fetched."""


class Requests(Client):
    """Keeps a number of requests in flight, of all users in turn."""

    def __init__(self, site: Site, interface: Interface, clients: int) -> None:
        super().__init__(site)
        self.interface, self.clients = interface, clients

    def connect(self) -> None:
        self.site.server.traffic.connect_ahead(self.clients)

    def run(self, tasks: Iterable[Task], seconds: float, is_heavy: bool = False) -> Tally:
        clients = min(self.clients, HEAVY_CLIENTS) if is_heavy else self.clients
        return self.site.server.traffic.run((("", task) for task in tasks), clients, seconds or float("inf"))

    def repeat(self, task: Callable[[int], Task], count: int, seconds: float, is_heavy: bool = False) -> Tally:
        """Runs `task` on the numbers below `count`, again and again. With no time, it takes each of them once."""
        return self.run(map(task, itertools.cycle(range(count)) if seconds else range(count)), seconds, is_heavy)

    def store(self, name: str, size: int, max_files: float, max_bytes: float) -> FileSet:
        count = max(HEAVY_CLIENTS, int(min(max_files, max_bytes / size)))
        folders = min(count, self.site.users)
        return self.site.store(name, (size,) * (count // folders), folders)

    def download(self, files: FileSet, seconds: float) -> Tally:
        ordered = list(files)
        return self.repeat(lambda index: self.interface.get(ordered[index]), len(files), seconds, files.sizes[0] >= HEAVY_BYTES)

    def listing(self, files: FileSet) -> Callable[[int], Task]:
        names = [files.names(folder) for folder in range(files.folders)]
        return lambda serial: self.interface.list_folder(*files.folder(serial), names[serial % files.folders])

    def list_folders(self, files: FileSet, seconds: float) -> Tally:
        return self.repeat(self.listing(files), files.folders, seconds)

    def poll(self, seconds: float) -> Tally:
        return self.repeat(self.interface.poll, self.site.users, seconds)

    def put(self, uploads: Uploads, file: File) -> Task:
        yield from self.interface.put(file)
        uploads.done.append(file)
        if file.kind == PHOTO:
            yield from self.site.server.thumbnail(self.site.webdav, file)

    def upload(self, uploads: Uploads, size: int, kind: str, seconds: float) -> Tally:
        tasks = (self.put(uploads, uploads.new(size, kind)) for _ in itertools.count())
        return self.run(tasks, seconds, kind == PHOTO or size >= HEAVY_BYTES)

    def mix(self, files: FileSet, uploads: Uploads, seconds: float) -> Tally:
        """Runs five reads to one write, on a set of typical folders."""
        small, large = ([file for file in files if file.size == size] for size in (SMALL_BYTES, LARGE_BYTES))
        weighted = [
            (20, map(self.interface.get, itertools.cycle(small))),
            (10, map(self.interface.get, itertools.cycle(large))),
            (10, map(self.listing(files), itertools.count())),
            (10, map(self.interface.poll, itertools.cycle(range(self.site.users)))),
            (7, map(lambda size: self.put(uploads, uploads.new(size)), itertools.repeat(SMALL_BYTES))),
            (3, map(lambda size: self.put(uploads, uploads.new(size)), itertools.repeat(LARGE_BYTES)))]
        order = [tasks for weight, tasks in weighted for _ in range(weight)]
        random.Random(1).shuffle(order)
        return self.run((next(tasks) for tasks in itertools.cycle(order)), seconds)


class Commands(Client):
    """Runs `holdfast put`, `get` or `ls` on a whole folder, one command at a time, with its default options.

    The time is that of the commands, with their start. Writing and checking the local files isn't part of it.
    """

    # A smaller folder would measure mostly the start of the program.
    warm_files, warm_bytes = 1_000, 128_000_000
    FOLDER_PHOTOS, TEXTS_PER_SECOND = 8, 100

    def __init__(self, site: Site, server: Holdfast) -> None:
        super().__init__(site)
        self.server, self.local = server, server.directory / "client/files"
        self.top = site.webdav.homes[0][1].removeprefix("/dav")

    def connect(self) -> None:
        """Each command connects by itself."""

    def command(self, tally: Tally, count: int, *words: str | pathlib.Path) -> bytes:
        start = time.monotonic()
        result = subprocess.run([self.server.program, *words], env=self.server.client_variables(0), capture_output=True,
                                stdin=subprocess.DEVNULL, timeout=COMMAND_TIMEOUT_SECONDS)
        seconds = time.monotonic() - start
        expect(result.returncode == 0, f"holdfast {words[0]} failed: {result.stderr[-300:]!r}")
        tally.seconds += seconds
        tally.latencies[""] += [seconds] * count
        return result.stdout

    def repeat(self, step: Callable[[Tally], None], seconds: float) -> Tally:
        tally = Tally()
        while not tally.seconds or tally.seconds < seconds:
            self.local.mkdir(parents=True)
            step(tally)
            shutil.rmtree(self.local)
        return tally

    def store(self, name: str, size: int, max_files: float, max_bytes: float) -> FileSet:
        return self.site.store(name, (size,) * max(1, int(min(max_files, max_bytes / size))), 1)

    def download(self, files: FileSet, seconds: float) -> Tally:
        def step(tally: Tally) -> None:
            self.command(tally, len(files), "get", "--quiet", f"{self.top}/{files.folder(0)[1]}/.", self.local)
            for file in files:
                expect((self.local / file.name).is_file(), f"holdfast get left out {file.path}")
                file.check(memoryview((self.local / file.name).read_bytes()))

        return self.repeat(step, seconds)

    def list_folders(self, files: FileSet, seconds: float) -> Tally:
        def step(tally: Tally) -> None:
            output = self.command(tally, 1, "ls", f"{self.top}/{files.folder(0)[1]}")
            expect(set(output.split()) == files.names(0), f"holdfast ls printed other files: {output[:100]!r}")

        return self.repeat(step, seconds)

    def upload(self, uploads: Uploads, size: int, kind: str, seconds: float) -> Tally:
        count = self.FOLDER_PHOTOS if kind == PHOTO else min(self.warm_files, self.warm_bytes / size)
        # Indexing takes far longer than the command, so a lap of texts has only one. A short pass has smaller folders.
        count *= min(1, seconds * self.TEXTS_PER_SECOND / self.warm_files if kind == TEXT else seconds)

        def step(tally: Tally) -> None:
            files = [uploads.new(size, kind, user=0) for _ in range(max(1, int(count)))]
            for file in files:
                with open(self.local / file.name, "wb") as local:
                    local.writelines(file.parts())
            self.command(tally, len(files), "put", "--quiet", f"{self.local}/.", f"{self.top}/{uploads.folder}")
            uploads.done += files
            if kind == PHOTO:
                start = time.monotonic()
                self.server.traffic.complete((self.server.thumbnail(self.site.webdav, file) for file in files), HEAVY_CLIENTS)
                tally.seconds += time.monotonic() - start

        return self.repeat(step, 0 if kind == TEXT else seconds)
