"""The operations of `files`, and how one pass of an operation is measured.

A pass consists of *laps*. Each is prepared without being timed, then run, and then checked. Most
operations have one lap, which lasts as long as the pass. But a file can be read for the first time
only once, and ten seconds of such reads would need tens of gigabytes. So those operations read a
smaller set once in each lap, and have as many laps as it takes.
"""

import dataclasses
import os
import resource
import time
from collections.abc import Callable

from file_clients import Client, Commands, Requests
from file_contents import BINARY, PHOTO, TEXT, TYPICAL_FOLDER, File, photo_bytes
from file_holdfast import Holdfast
from file_interfaces import WebDAV
from file_sites import Site, Uploads
from processes import expect
from traffic import TIMEOUT_SECONDS, Tally

# Each operation's row. {size} and {count} are its argument.
TITLES = {
    "download": "download {size}", "list": "list {count} files", "list-all": "list {count} files, all properties",
    "poll": "poll", "cold": "download {size}, cold", "first": "download {size}, for the first time",
    "upload": "upload {size}", "text": "upload {size} of text, with its indexing",
    "photo": "upload a photo, with its thumbnail", "mix": "the mix"}
UPLOADED_KINDS = {"upload": BINARY, "text": TEXT, "photo": PHOTO}
# For each second of a pass, up to ten, a lap of first or cold reads has at most this much.
LAP_FILES, LAP_BYTES = 500, 100_000_000
LISTED_BYTES = 100
# Holdfast's leaders look for background work once a second. Files above one block get their fingerprints that way.
BACKGROUND_QUIET_SECONDS, BLOCK_BYTES = 1.1, 4 << 20
QUIET_SECONDS = 0.1
# The server finishes a handshake after the client.
HANDSHAKE_SECONDS = 0.02


def format_size(size: int) -> str:
    return f"{size / 1e6:g} MB" if size >= 1_000_000 else f"{size / 1e3:g} KB"


@dataclasses.dataclass(frozen=True)
class Operation:
    name: str
    # A file's size in bytes, or the number of files in a listing.
    argument: int = 0

    @property
    def title(self) -> str:
        return TITLES[self.name].format(size=format_size(self.argument), count=f"{self.argument:,}")

    def applies_to(self, site: Site, interface: str) -> bool:
        if self.name == "list-all":
            return interface == "webdav"
        if self.name in ("poll", "mix"):
            return interface != "cli"
        return self.name != "cold" or site.server.can_evict


@dataclasses.dataclass
class Settings:
    seconds: float
    clients: int
    max_laps: int
    # Holdfast keeps running until passes have written more than this to it.
    reuse_bytes: float


@dataclasses.dataclass
class Pass:
    """What a pass took. One with an error has no figures."""

    count: int = 0
    seconds: float = 0
    server_seconds: float = 0
    client_seconds: float = 0
    sleeps: int = 0
    memory_bytes: int = 0
    p50_seconds: float | None = None
    p99_seconds: float | None = None
    error: str | None = None


@dataclasses.dataclass
class Lap:
    run: Callable[[], Tally]
    uploads: Uploads | None = None
    quiet_seconds: float = QUIET_SECONDS


def measure(site: Site, interface: str, operation: Operation, settings: Settings) -> Pass:
    """Runs a pass. Raises `Failure` at any wrong answer.

    After a lap that writes, the server is discarded. So no pass pays for the compaction or the unsynced
    pages of another, and the disk holds the uploads of only one.
    """
    result, laps = Pass(), 0
    latencies: list[float] = []
    while result.seconds < settings.seconds and laps < settings.max_laps:
        site.open()
        latencies += run_lap(create_client(site, interface, operation, settings), operation, settings, result)
        laps += 1
        if site.written_bytes > (settings.reuse_bytes if isinstance(site.server, Holdfast) else 0):
            site.close()
    if interface != "cli":  # A command's files have no latencies of their own.
        latencies.sort()
        result.p50_seconds, result.p99_seconds = (latencies[len(latencies) * percent // 100] for percent in (50, 99))
    return result


def create_client(site: Site, interface: str, operation: Operation, settings: Settings) -> Client:
    if interface == "cli":
        assert isinstance(site.server, Holdfast)
        return Commands(site, site.server)
    if operation.name == "list-all":
        return Requests(site, WebDAV(site.webdav.homes, wants_all_properties=True), settings.clients)
    return Requests(site, site.interface(interface), settings.clients)


def prepare_lap(client: Client, operation: Operation, seconds: float) -> Lap:
    """Stores what a lap reads, and warms or empties the caches."""
    site, size = client.site, operation.argument
    if isinstance(client, Requests):
        checked(client.poll(0))  # The server has then seen every credential.
    match operation.name:
        case "download":
            scale = min(1, seconds)
            files = client.store("warm", size, client.warm_files * scale, client.warm_bytes * scale)
            for _ in range(2 * site.server.edges):
                checked(client.download(files, 0))
            return Lap(lambda: client.download(files, seconds))
        case "first" | "cold":
            scale = min(10, seconds)
            name = "cold" if operation.name == "cold" else f"unread-{len(site.stored)}"
            files = client.store(name, size, LAP_FILES * scale, LAP_BYTES * scale)
            if operation.name == "first":
                site.written_bytes += len(files) * size
            else:
                site.server.evict()
                site.server.traffic.complete(map(site.webdav.poll, range(site.users)))
            return Lap(lambda: client.download(files, 0))
        case "list" | "list-all":
            files = site.store("listed", (LISTED_BYTES,) * operation.argument, 1)
            checked(client.list_folders(files, 0))
            return Lap(lambda: client.list_folders(files, seconds))
        case "poll":
            assert isinstance(client, Requests)
            poll = client.poll
            return Lap(lambda: poll(seconds))
        case "mix":
            assert isinstance(client, Requests)
            files, uploads, mix = site.store("typical", TYPICAL_FOLDER, site.users), Uploads(site), client.mix
            checked(client.download(files, 0))
            checked(client.list_folders(files, 0))
            return Lap(lambda: mix(files, uploads, seconds), uploads)
    kind, uploads = UPLOADED_KINDS[operation.name], Uploads(site)
    size = photo_bytes() if kind == PHOTO else size
    uploads.new(size, kind).parts()  # This fills the pool of contents.
    has_work = site.server.works_in_background and (kind != BINARY or size > BLOCK_BYTES)
    return Lap(lambda: client.upload(uploads, size, kind, seconds), uploads,
               BACKGROUND_QUIET_SECONDS if has_work else QUIET_SECONDS)


def run_lap(client: Client, operation: Operation, settings: Settings, result: Pass) -> list[float]:
    """Adds a lap to `result`, and returns its latencies."""
    server, lap = client.site.server, prepare_lap(client, operation, settings.seconds)
    os.sync()  # Otherwise the kernel would write the prepared files to disk during the lap.
    server.settle(QUIET_SECONDS, 1 + settings.seconds)
    client.connect()
    time.sleep(HANDSHAKE_SECONDS)
    sleeps, before, own = server.sleeps(), server.processor_seconds(), own_seconds()
    tally = checked(lap.run())
    end = time.monotonic()
    result.client_seconds += own_seconds() - own
    result.sleeps += (server.sleeps() - sleeps).total()
    uploaded: list[File] = lap.uploads.done if lap.uploads else []
    while True:
        quiet_since, _ = server.settle(lap.quiet_seconds, 1 + 10 * settings.seconds)
        result.server_seconds += server.processor_seconds() - before
        result.memory_bytes = max(result.memory_bytes, server.memory_bytes())
        # Asking costs CPU time too, which isn't counted.
        if server.has_processed(uploaded):
            break
        expect(time.monotonic() < end + TIMEOUT_SECONDS + 10 * settings.seconds, "the background work doesn't end")
        before = server.processor_seconds()
    if lap.uploads:
        lap.uploads.check()
    client.site.written_bytes += sum(file.size for file in uploaded)
    result.seconds += tally.seconds
    if operation.name == "text" and server.works_in_background:
        result.seconds += quiet_since - end  # A text counts once it is indexed.
    result.count += len(tally.latencies[""])
    return tally.latencies[""]


def checked(tally: Tally) -> Tally:
    errors = tally.errors[""]
    expect(not errors, f"{len(errors):,} of {len(errors) + len(tally.latencies['']):,} failed, the first with: {errors[:1]}")
    expect(tally.latencies[""], "the pass was too short for any operation")
    return tally


def own_seconds() -> float:
    """Returns the CPU time of this process, and of the commands that it has run."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime


@dataclasses.dataclass
class Rest:
    """A server's memory at rest: when it is new, and after the mix."""

    new_bytes: int
    used_bytes: int
    cores: float


def measure_rest(sites: list[Site], settings: Settings, idle_seconds: float) -> list[Rest]:
    """Loads new servers with the mix, one after another. All of them rest at the same time, before and after."""
    for site in sites:
        site.close()
        site.open()
    time.sleep(idle_seconds / 2)
    new = [site.server.memory_bytes() for site in sites]
    for site in sites:
        run_lap(Requests(site, site.webdav, settings.clients), Operation("mix"), settings, Pass())
    time.sleep(idle_seconds / 2)
    before = [site.server.processor_seconds() for site in sites]
    time.sleep(idle_seconds / 2)
    return [Rest(size, site.server.memory_bytes(), (site.server.processor_seconds() - used) / (idle_seconds / 2))
            for site, size, used in zip(sites, new, before, strict=True)]
