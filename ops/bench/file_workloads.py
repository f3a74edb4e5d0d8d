"""What the users of `files` store, and their operations, as tasks for `traffic`.

Every task checks its answer. The stored files are numbered, and folder F has the files 9 F to
9 F + 8, of which the last is large. The folders are dealt to the users in turn.
"""

import collections
import dataclasses
import functools
import hashlib
import itertools
import random
import re
import time
import urllib.parse

from population import names_of
from processes import Failure
from traffic import Listener, Session, retry

SMALL_BYTES, LARGE_BYTES = 9_000, 1_000_000
FILES_PER_FOLDER = 9
LISTED_FILES = 600
# "Recent" downloads repeat the files of this many folders.
RECENT_FOLDERS = 16
TEAM_SIZE = 10
# Each user shares a folder with this many others. The first also shares a file with `MAX_RECIPIENTS`.
NEIGHBORS, MAX_RECIPIENTS = 2, 300
PASSWORD = "only for benchmarks"

STAMP_BYTES = 16
POOL = random.Random(1).randbytes(8 << 20)
# Servers create no previews of these files, and don't index their contents.
FILE_NAME = re.compile(rb"file-\d+\.bin")


def content(number, size):
    """Returns a file's bytes in two parts: its number, and a slice of random bytes that follows from it."""
    offset = offset_of(number)
    return [number.to_bytes(STAMP_BYTES), memoryview(POOL)[offset:offset + size - STAMP_BYTES]]


@functools.cache
def text_pool():
    """Returns 2 MB of invented words, which are as frequent as those of a language (Zipf's law)."""
    rng = random.Random(1)
    words = ["".join(rng.choices("eeettaaooiinnsshrdlcumwfgypbvk", k=rng.randint(2, 10))) for _ in range(30_000)]
    return " ".join(rng.choices(words, [1 / rank for rank in range(1, len(words) + 1)], k=300_000)).encode()


def offset_of(number):
    return number * 2_654_435_761 % (len(POOL) - LARGE_BYTES)


def size_of(number):
    return LARGE_BYTES if number % FILES_PER_FOLDER == FILES_PER_FOLDER - 1 else SMALL_BYTES


def expect(condition, problem):
    if not condition:
        raise Failure(problem)


@dataclasses.dataclass
class Operation:
    """A row of the report. `task` takes a serial number, and returns a task."""

    name: str
    task: object
    writes: bool = False
    max_clients: int = 1_000
    max_count: int = None

    def __post_init__(self):
        self.serials = itertools.count()

    def tasks(self):
        """Returns the labeled tasks of one run. A later run continues with other users and files."""
        return ((self.name, self.task(serial)) for serial in itertools.islice(self.serials, self.max_count))


class FirstDownloads:
    """Downloads each file that an earlier operation has uploaded, so that none is in the server's own cache."""

    # A warm-up would use up the files.
    writes, max_clients = True, 1_000

    def __init__(self, name, files):
        self.name, self.files = name, files

    def tasks(self):
        while self.files.unread:
            yield self.name, self.files.get(*self.files.unread.popleft())


class Mix:
    """Operations in a shuffled order, each as often as its weight says."""

    writes, max_clients = True, 1_000

    def __init__(self, name, *weighted):
        self.name = name
        self.order = [operation for weight, operation in weighted for _ in range(weight)]
        random.Random(1).shuffle(self.order)

    def tasks(self):
        return ((part.name, part.task(next(part.serials))) for part in itertools.cycle(self.order))


class Files:
    """The operations that every server has. A subclass gives them a protocol.

    `users` has each user's session, and the URL path below which their files are.
    """

    def __init__(self, users, folders):
        self.users, self.folders = users, folders
        # Above the stored files' numbers and those of earlier runs, so that no upload is a duplicate.
        self.new_numbers = itertools.count(time.time_ns())
        # The arguments of `get` for the latest large uploads.
        self.unread = collections.deque(maxlen=10_000)

    def store(self, traffic):
        """Creates the files that are read later."""
        users, folders = range(len(self.users)), range(self.folders)
        traffic.complete(self.create_folder(user, "uploads") for user in users)
        traffic.complete(self.create_folder(self.owner(folder), f"folder-{folder}") for folder in folders)
        traffic.complete(
            self.put(self.owner(folder), f"folder-{folder}", number, size_of(number))
            for folder in folders for number in range(folder * FILES_PER_FOLDER, (folder + 1) * FILES_PER_FOLDER))
        traffic.complete([self.create_folder(0, "many")])
        traffic.complete(self.put(0, "many", number, 100) for number in range(LISTED_FILES))

    def owner(self, serial):
        return serial % len(self.users)

    def put(self, user, folder, number, size):
        session, base = self.users[user]
        return session.send("PUT", f"{base}/{folder}/file-{number}.bin", content(number, size),
                            "Content-Type: application/octet-stream\r\n")

    def upload(self, size, serial):
        file = self.owner(serial), "uploads", next(self.new_numbers), size
        yield from self.put(*file)
        if size == LARGE_BYTES:
            self.unread.append(file)

    def upload_text(self, serial):
        (session, base), number, pool = self.users[self.owner(serial)], next(self.new_numbers), text_pool()
        offset = number * 2_654_435_761 % (len(pool) - SMALL_BYTES)
        return session.send("PUT", f"{base}/uploads/note-{number}.txt", [pool[offset:offset + SMALL_BYTES]],
                            "Content-Type: text/plain\r\n")

    def download(self, size, folders, serial):
        lap, folder = divmod(serial, min(folders, self.folders))
        number = folder * FILES_PER_FOLDER + (FILES_PER_FOLDER - 1 if size == LARGE_BYTES else lap % (FILES_PER_FOLDER - 1))
        return self.get(self.owner(folder), f"folder-{folder}", number, size)

    def get(self, user, folder, number, size):
        session, base = self.users[user]
        body = yield from session.send("GET", f"{base}/{folder}/file-{number}.bin")
        # `startswith` copies nothing, and is far faster than comparing two views.
        expect(len(body) == size and int.from_bytes(body[:STAMP_BYTES]) == number
               and POOL.startswith(body[STAMP_BYTES:], offset_of(number)), f"file {number} has the wrong content")

    def list(self, user, folder, count, **options):
        body = yield from self.children(user, folder, **options)
        found = len(set(FILE_NAME.findall(body)))
        expect(found == count, f"{folder} has {found} files instead of {count}")

    def operations(self):
        """Returns the operations in the order in which they are measured."""
        text_pool()  # So that no measurement includes it.
        partial = functools.partial
        reads = [
            Operation("download 9 KB, spread", partial(self.download, SMALL_BYTES, self.folders)),
            Operation("download 1 MB, spread", partial(self.download, LARGE_BYTES, self.folders)),
            Operation("list 9 files", lambda serial: self.list(
                self.owner(serial % self.folders), f"folder-{serial % self.folders}", FILES_PER_FOLDER)),
            Operation("poll", self.poll)]
        small = Operation("upload 9 KB", partial(self.upload, SMALL_BYTES), writes=True)
        large = Operation("upload 1 MB", partial(self.upload, LARGE_BYTES), writes=True)
        share = self.sharing()
        return [
            *reads,
            Operation("download 9 KB, recent", partial(self.download, SMALL_BYTES, RECENT_FOLDERS)),
            Operation("download 1 MB, recent", partial(self.download, LARGE_BYTES, RECENT_FOLDERS)),
            Operation("list 600 files", lambda _: self.list(0, "many", LISTED_FILES)),
            small, large, FirstDownloads("download 1 MB, for the first time", self),
            Operation("upload 9 KB of text", self.upload_text, writes=True), *filter(None, [share]),
            Mix("mix", *zip([20, 10, 10, 10], reads, strict=True), (6, small), (3, large), (1, share or small)),
            Mix("mix of 1 MB", (5, reads[1]), (1, large))]

    def sharing(self):
        return None


class WebDAV(Files):
    """The operations as WebDAV requests (RFC 4918), which are the same for every server."""

    SYNC_PROPERTIES = (b'<?xml version="1.0"?><d:propfind xmlns:d="DAV:"><d:prop><d:resourcetype/><d:getcontentlength/>'
                       b"<d:getlastmodified/><d:getetag/></d:prop></d:propfind>")

    def store(self, traffic):
        """Moves to a new folder of each user, so that a server needn't be empty."""
        name = f"bench-{time.time_ns()}"
        traffic.complete(self.create_folder(user, name) for user in range(len(self.users)))
        self.users = [(session, f"{base}/{name}") for session, base in self.users]
        super().store(traffic)

    def create_folder(self, user, name):
        session, base = self.users[user]
        return session.send("MKCOL", f"{base}/{name}/")

    def propfind(self, user, path, depth, parts):
        session, base = self.users[user]
        return session.send("PROPFIND", f"{base}/{path}", parts, f"Depth: {depth}\r\nContent-Type: application/xml\r\n")

    def children(self, user, folder, parts=(SYNC_PROPERTIES,)):
        return self.propfind(user, f"{folder}/", 1, parts)

    def poll(self, serial):
        """Asks for the top folder's ETag, as sync clients do."""
        body = yield from self.propfind(self.owner(serial), "", 0, [self.SYNC_PROPERTIES])
        expect(b"collection" in bytes(body), "the top folder isn't a collection")

    def operations(self):
        every = Operation("list 600 files, all properties", lambda _: self.list(0, "many", LISTED_FILES, parts=()))
        return [every, *super().operations()]


class FilesAPI(Files):
    """The operations of Holdfast's own API, by users who are in a team, have shares, and listen.

    `ids` maps "USER/FOLDER" to the folder's ID. The caller keeps it between runs.
    """

    def __init__(self, host, tokens, folders, ids):
        self.host, self.ids = host, ids
        self.names = [names_of(user)[0] for user in range(len(tokens))]
        self.sessions = [Session(host, f"Bearer {token}") for token in tokens]
        super().__init__([(self.sessions[user], f"/v1/content/{name}") for user, name in enumerate(self.names)], folders)
        self.recipients = min(MAX_RECIPIENTS, len(tokens) - 1)
        # These are set before each round.
        self.administrator, self.population, self.listeners = None, 0, []
        self.cursors = collections.deque()

    def store(self, traffic):
        super().store(traffic)
        users = range(len(self.users))
        teams = [f"project-{team}" for team in range(0, len(users), TEAM_SIZE)]
        traffic.complete(self.administrator.call("POST", "/v1/teams", {"name": team}) for team in teams)
        traffic.complete(
            self.administrator.call("PUT", f"/v1/teams/{teams[user // TEAM_SIZE]}/members/{self.names[user]}", {})
            for user in users)
        traffic.complete(self.create_folder(user, "shared") for user in users)
        shares = [(user, self.ids[f"{user}/shared"], self.owner(user + step))
                  for user in users for step in range(1, NEIGHBORS + 1)]
        [file] = traffic.complete([self.sessions[0].call("GET", f"/v1/files?path={self.names[0]}/folder-0/file-0.bin")])
        shares += [(0, file["id"], 1 + user) for user in range(self.recipients)]
        traffic.complete(self.grant(*share) for share in shares)
        # Shares are delivered in the background.
        traffic.complete(retry(functools.partial(self.accept, item, recipient)) for _, item, recipient in shares)

    def create_folder(self, user, name):
        folder = yield from self.sessions[user].call("POST", "/v1/folders", {"path": f"{self.names[user]}/{name}"})
        self.ids[f"{user}/{name}"] = folder["id"]

    def grant(self, user, item, recipient):
        grant = {"username": self.names[recipient], "role": "viewer"}
        return self.sessions[user].call("POST", f"/v1/files/{item}/grants", grant)

    def accept(self, item, recipient):
        return self.sessions[recipient].call("PATCH", f"/v1/shares/with-me/{item}", {"state": "accepted"})

    def children(self, user, folder):
        return self.sessions[user].send("GET", f"/v1/files/{self.ids[f'{user}/{folder}']}/children")

    def poll(self, serial):
        answer = yield from self.sessions[self.owner(serial)].call("GET", "/v1/notifications?wait=0")
        expect(len(answer["folders"]) >= 2 + NEIGHBORS, "a poll lacks a drive or a share")

    def sharing(self):
        return Operation("share and revoke", self.share, writes=True)

    def share(self, serial):
        """Shares a folder and revokes that, so that every round finds the same shares."""
        lap, folder = divmod(serial, self.folders)
        user = self.owner(folder)
        item, recipient = self.ids[f"{user}/folder-{folder}"], self.owner(user + 1 + lap % (len(self.users) - 1))
        yield from self.grant(user, item, recipient)
        yield from self.sessions[user].send("DELETE", f"/v1/files/{item}/grants/{self.names[recipient]}")

    def notify(self, serial):
        """Uploads to a shared folder, and waits until a recipient has heard of it."""
        user = self.owner(serial)
        folder, listener = self.ids[f"{user}/shared"], self.listeners[self.owner(user + 1)]
        listener.changed.discard(folder)
        yield from self.put(user, "shared", next(self.new_numbers), SMALL_BYTES)
        while folder not in listener.changed:
            expect(listener.stream, "the server closed a listener")
            yield listener

    def list_drives(self, serial):
        answer = yield from self.sessions[self.owner(serial)].call("GET", "/v1/drives")
        expect(len(answer["drives"]) == 2, "a user doesn't have their own drive and their team's")

    def find_fingerprint(self, serial):
        folder = serial % self.folders
        number = folder * FILES_PER_FOLDER + 1
        fingerprint = hashlib.sha256(b"".join(content(number, SMALL_BYTES))).hexdigest()
        file = yield from self.sessions[self.owner(folder)].call("GET", f"/v1/files/{fingerprint}")
        expect(file["name"] == f"file-{number}.bin", f"the fingerprint of file {number} found {file['name']}")

    def anybody(self, serial):
        """Returns the name of one of all users, of whom most aren't active."""
        return names_of(serial * 2_654_435_761 % self.population)[0]

    def suggest(self, words, serial):
        """Types the first three characters of one or two words of somebody's name."""
        text = " ".join(word[:3] for word in re.split(r"[.-]", self.anybody(serial))[:words])
        answer = yield from self.sessions[self.owner(serial)].call("GET", f"/v1/directory?q={urllib.parse.quote(text)}")
        expect(answer["results"] or answer.get("truncated"), f"nobody was suggested for '{text}'")

    def sign_in_and_out(self, serial):
        session = Session(self.host, f"Bearer {(yield from sign_in(self.host, self.anybody(serial)))}")
        yield from session.send("DELETE", "/v1/sessions/current")

    def list_users(self, _):
        """Reads the next page of the administrator's list, which starts again at its end."""
        cursor = f"&cursor={urllib.parse.quote(self.cursors.pop())}" if self.cursors else ""
        answer = yield from self.administrator.call("GET", f"/v1/users?limit=100{cursor}")
        expect(answer["users"] or cursor, "the list of users is empty")
        if answer["next_cursor"]:
            self.cursors.append(answer["next_cursor"])

    def create_user(self, _):
        """Invites a user. A password would add 100 ms for its hash, whatever the number of users."""
        number = next(self.new_numbers)
        name, display_name = names_of(number % 10**12)
        return self.administrator.call("POST", "/v1/users", {"username": name, "display_name": display_name})

    def operations(self):
        def private_upload(user, recipients):
            # One at a time, or the server could wake the listeners once for many writes.
            return Operation(f"private upload, {recipients} recipients listen", writes=True, max_clients=1,
                             task=lambda _: self.upload(SMALL_BYTES, user))

        return [
            *super().operations(),
            Operation("upload and notify", self.notify, writes=True),
            private_upload(1, NEIGHBORS), private_upload(0, self.recipients),
            Operation("list drives", self.list_drives),
            Operation("find by fingerprint", self.find_fingerprint),
            Operation("suggest by one word", functools.partial(self.suggest, 1)),
            Operation("suggest by two words", functools.partial(self.suggest, 2)),
            Operation("sign in and out", self.sign_in_and_out, writes=True, max_clients=16),
            Operation("page of 100 users", self.list_users, max_clients=1),
            # Last and limited, because it changes the number of users.
            Operation("create a user", self.create_user, writes=True, max_count=100)]

    def listen(self, traffic):
        self.listeners = traffic.complete(Listener.open(traffic, session) for session in self.sessions)


def sign_in(host, name, password=PASSWORD):
    """A task that returns a new session's token."""
    answer = yield from Session(host).call("POST", "/v1/sessions", {"username": name, "password": password})
    return answer["token"]
