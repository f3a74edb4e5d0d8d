"""What the active users of `users` store, and their operations, as tasks for `traffic`. Every task checks its answer."""

import collections
import dataclasses
import functools
import hashlib
import itertools
import random
import re
import time
import urllib.parse
from collections.abc import Callable, Iterator

from file_contents import LARGE_BYTES, SMALL_BYTES, TYPICAL_FOLDER, File, FileSet
from file_holdfast import sign_in
from file_interfaces import FilesAPI, Task
from population import names_of
from processes import expect
from traffic import Listener, Session, Traffic, retry

LISTED_FILES = 600
# "Recent" downloads repeat the files of this many folders.
RECENT_FOLDERS = 16
TEAM_SIZE = 10
# Each user shares a folder with this many others. The first also shares a file with `MAX_RECIPIENTS`.
NEIGHBORS, MAX_RECIPIENTS = 2, 300


@dataclasses.dataclass
class Operation:
    """A row of the report. `task` takes a serial number, and returns a task."""

    name: str
    task: Callable[[int], Task]
    writes: bool = False
    max_clients: int = 1_000
    max_count: int | None = None
    serials: Iterator[int] = dataclasses.field(default_factory=itertools.count)

    def tasks(self) -> Iterator[tuple[str, Task]]:
        """Returns the labeled tasks of one run. A later run continues with other users and files."""
        return ((self.name, self.task(serial)) for serial in itertools.islice(self.serials, self.max_count))


class Mix:
    """Operations in a shuffled order, each as often as its weight says."""

    writes, max_clients = True, 1_000

    def __init__(self, name: str, *weighted: tuple[int, Operation]) -> None:
        self.name = name
        self.order = [operation for weight, operation in weighted for _ in range(weight)]
        random.Random(1).shuffle(self.order)

    def tasks(self) -> Iterator[tuple[str, Task]]:
        return ((part.name, part.task(next(part.serials))) for part in itertools.cycle(self.order))


class ActiveUsers:
    """Users of the JSON API who have files, are in a team, have shares, and listen.

    `ids` maps "USER/FOLDER" to the folder's ID. The caller keeps it between runs.
    """

    def __init__(self, host: str, tokens: list[str], folders: int, ids: dict[str, str]) -> None:
        self.host, self.ids = host, ids
        self.names = [names_of(user)[0] for user in range(len(tokens))]
        self.sessions = [Session(host, f"Bearer {token}") for token in tokens]
        homes = [(session, FilesAPI.CONTENT + name) for session, name in zip(self.sessions, self.names, strict=True)]
        self.api = FilesAPI(homes, ids, polled_folders=2 + NEIGHBORS)
        self.files = FileSet("folder", TYPICAL_FOLDER, folders, len(tokens))
        self.listed = FileSet("many", (100,) * LISTED_FILES, 1, len(tokens))
        self.recipients = min(MAX_RECIPIENTS, len(tokens) - 1)
        # Above the stored files' numbers and those of earlier runs, so that no upload is a duplicate.
        self.new_numbers = itertools.count(time.time_ns())
        self.cursors: collections.deque[str] = collections.deque()
        # These are set before each round.
        self.administrator, self.population = Session(host), 0
        self.listeners: list[Listener] = []

    def store(self, traffic: Traffic) -> None:
        """Creates the files, teams and shares that are read later."""
        users = range(len(self.names))
        traffic.complete(self.api.create_folder(user, name) for name in ("uploads", "shared") for user in users)
        for files in self.files, self.listed:
            traffic.complete(self.api.create_folder(*files.folder(folder)) for folder in range(files.folders))
            traffic.complete(map(self.api.put, files))
        teams = [f"project-{team}" for team in range(0, len(users), TEAM_SIZE)]
        traffic.complete(self.administrator.call("POST", "/v1/teams", {"name": team}) for team in teams)
        traffic.complete(
            self.administrator.call("PUT", f"/v1/teams/{teams[user // TEAM_SIZE]}/members/{self.names[user]}", {})
            for user in users)
        shares = [(user, self.ids[f"{user}/shared"], self.owner(user + step))
                  for user in users for step in range(1, NEIGHBORS + 1)]
        [file] = traffic.complete([self.sessions[0].call("GET", f"/v1/files?path={self.names[0]}/{self.files.file(0, 0).path}")])
        shares += [(0, file["id"], 1 + user) for user in range(self.recipients)]
        traffic.complete(self.grant(*share) for share in shares)
        # Shares are delivered in the background.
        traffic.complete(retry(functools.partial(self.accept, item, recipient)) for _, item, recipient in shares)

    def listen(self, traffic: Traffic) -> None:
        self.listeners = traffic.complete(Listener.open(traffic, session) for session in self.sessions)

    def operations(self) -> list[Operation | Mix]:
        """Returns the operations in the order in which they are measured."""
        def private_upload(user: int, recipients: int) -> Operation:
            # One at a time, or the server could wake the listeners once for many writes.
            return Operation(f"private upload, {recipients} recipients listen", writes=True, max_clients=1,
                             task=lambda _: self.upload(SMALL_BYTES, user))

        partial = functools.partial
        reads = [
            Operation("download 9 KB, spread", partial(self.download, SMALL_BYTES, self.files.folders)),
            Operation("download 1 MB, spread", partial(self.download, LARGE_BYTES, self.files.folders)),
            Operation("list 9 files", partial(self.list_folder, self.files)),
            Operation("poll", lambda serial: self.api.poll(self.owner(serial)))]
        small = Operation("upload 9 KB", partial(self.upload, SMALL_BYTES), writes=True)
        large = Operation("upload 1 MB", partial(self.upload, LARGE_BYTES), writes=True)
        share = Operation("share and revoke", self.share, writes=True)
        return [
            *reads,
            Operation("download 9 KB, recent", partial(self.download, SMALL_BYTES, RECENT_FOLDERS)),
            Operation("download 1 MB, recent", partial(self.download, LARGE_BYTES, RECENT_FOLDERS)),
            Operation(f"list {LISTED_FILES} files", partial(self.list_folder, self.listed)),
            small, large, share,
            Mix("mix", *zip([20, 10, 10, 10], reads, strict=True), (6, small), (3, large), (1, share)),
            Mix("mix of 1 MB", (5, reads[1]), (1, large)),
            Operation("upload and notify", self.notify, writes=True),
            private_upload(1, NEIGHBORS), private_upload(0, self.recipients),
            Operation("list drives", self.list_drives),
            Operation("find by fingerprint", self.find_fingerprint),
            Operation("suggest by one word", partial(self.suggest, 1)),
            Operation("suggest by two words", partial(self.suggest, 2)),
            Operation("sign in and out", self.sign_in_and_out, writes=True, max_clients=16),
            Operation("page of 100 users", self.list_users, max_clients=1),
            # Last and limited, because it changes the number of users.
            Operation("create a user", self.create_user, writes=True, max_count=100)]

    def owner(self, serial: int) -> int:
        return serial % len(self.names)

    def upload(self, size: int, serial: int, folder: str = "uploads") -> Task:
        return self.api.put(File(self.owner(serial), folder, next(self.new_numbers), size))

    def download(self, size: int, folders: int, serial: int) -> Task:
        lap, folder = divmod(serial, min(folders, self.files.folders))
        last = len(TYPICAL_FOLDER) - 1
        return self.api.get(self.files.file(folder, last if size == LARGE_BYTES else lap % last))

    def list_folder(self, files: FileSet, serial: int) -> Task:
        return self.api.list_folder(*files.folder(serial), files.names(serial))

    def grant(self, user: int, item: str, recipient: int) -> Task:
        grant = {"username": self.names[recipient], "role": "viewer"}
        return self.sessions[user].call("POST", f"/v1/files/{item}/grants", grant)

    def accept(self, item: str, recipient: int) -> Task:
        return self.sessions[recipient].call("PATCH", f"/v1/shares/with-me/{item}", {"state": "accepted"})

    def share(self, serial: int) -> Task:
        """Shares a folder and revokes that, so that every round finds the same shares."""
        lap, (user, folder) = serial // self.files.folders, self.files.folder(serial)
        item, recipient = self.ids[f"{user}/{folder}"], self.owner(user + 1 + lap % (len(self.names) - 1))
        yield from self.grant(user, item, recipient)
        yield from self.sessions[user].send("DELETE", f"/v1/files/{item}/grants/{self.names[recipient]}")

    def notify(self, serial: int) -> Task:
        """Uploads to a shared folder, and waits until a recipient has heard of it."""
        user = self.owner(serial)
        folder, listener = self.ids[f"{user}/shared"], self.listeners[self.owner(user + 1)]
        listener.changed.discard(folder)
        yield from self.upload(SMALL_BYTES, user, "shared")
        while folder not in listener.changed:
            expect(listener.stream, "the server closed a listener")
            yield listener

    def list_drives(self, serial: int) -> Task:
        answer = yield from self.sessions[self.owner(serial)].call("GET", "/v1/drives")
        expect(len(answer["drives"]) == 2, "a user doesn't have their own drive and their team's")

    def find_fingerprint(self, serial: int) -> Task:
        file = self.files.file(serial, 1)
        fingerprint = hashlib.sha256(b"".join(file.parts())).hexdigest()
        found = yield from self.sessions[file.user].call("GET", f"/v1/files/{fingerprint}")
        expect(found["name"] == file.name, f"the fingerprint of {file.name} found {found['name']}")

    def anybody(self, serial: int) -> str:
        """Returns the name of one of all users, of whom most aren't active."""
        return names_of(serial * 2_654_435_761 % self.population)[0]

    def suggest(self, words: int, serial: int) -> Task:
        """Types the first three characters of one or two words of somebody's name."""
        text = " ".join(word[:3] for word in re.split(r"[.-]", self.anybody(serial))[:words])
        answer = yield from self.sessions[self.owner(serial)].call("GET", f"/v1/directory?q={urllib.parse.quote(text)}")
        expect(answer["results"] or answer.get("truncated"), f"nobody was suggested for '{text}'")

    def sign_in_and_out(self, serial: int) -> Task:
        session = Session(self.host, f"Bearer {(yield from sign_in(self.host, self.anybody(serial)))}")
        yield from session.send("DELETE", "/v1/sessions/current")

    def list_users(self, _: int) -> Task:
        """Reads the next page of the administrator's list, which starts again at its end."""
        cursor = f"&cursor={urllib.parse.quote(self.cursors.pop())}" if self.cursors else ""
        answer = yield from self.administrator.call("GET", f"/v1/users?limit=100{cursor}")
        expect(answer["users"] or cursor, "the list of users is empty")
        if answer["next_cursor"]:
            self.cursors.append(answer["next_cursor"])

    def create_user(self, _: int) -> Task:
        """Invites a user. A password would add 100 ms for its hash, whatever the number of users."""
        name, display_name = names_of(next(self.new_numbers) % 10**12)
        return self.administrator.call("POST", "/v1/users", {"username": name, "display_name": display_name})
