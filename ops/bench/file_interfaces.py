"""Requests on files through the JSON API, WebDAV and S3, as tasks for `traffic`. Every task checks its answer."""

import abc
import functools
import hashlib
import hmac
import json
import re
import time
import urllib.parse
from collections.abc import Generator, Sequence
from typing import Any

from file_contents import MEDIA_TYPES, File
from processes import expect
from traffic import Session

Task = Generator[Any, Any, Any]
# A user's session, and the URL path below which their files are.
Home = tuple[Session, str]

FILE_NAME = re.compile(rb"file-\d+\.[a-z]{3}")


class Interface(abc.ABC):
    def __init__(self, homes: list[Home]) -> None:
        self.homes = homes

    def put(self, file: File) -> Task:
        session, base = self.homes[file.user]
        return session.send("PUT", f"{base}/{file.path}", file.parts(), f"Content-Type: {MEDIA_TYPES[file.kind]}\r\n")

    def get(self, file: File) -> Task:
        session, base = self.homes[file.user]
        file.check((yield from session.send("GET", f"{base}/{file.path}")))

    def list_folder(self, user: int, folder: str, names: set[bytes]) -> Task:
        """Reads all pages of a listing, which must have exactly these files."""
        found, cursor = set(), ""
        while cursor is not None:
            body, cursor = yield from self.page(user, folder, cursor)
            found.update(FILE_NAME.findall(body))
        expect(found == names, f"the listing of {folder} has {len(found)} files, which aren't the {len(names)} stored ones")

    @abc.abstractmethod
    def page(self, user: int, folder: str, cursor: str) -> Task:
        """Returns a page of a listing, and the next page's cursor or `None`. The first cursor is empty."""

    @abc.abstractmethod
    def poll(self, user: int) -> Task:
        """Asks whether anything has changed, as a sync client does."""


class WebDAV(Interface):
    """RFC 4918. The requests are the same for every server."""

    SYNC_PROPERTIES = (b'<?xml version="1.0"?><d:propfind xmlns:d="DAV:"><d:prop><d:resourcetype/><d:getcontentlength/>'
                       b"<d:getlastmodified/><d:getetag/></d:prop></d:propfind>")

    def __init__(self, homes: list[Home], wants_all_properties: bool = False) -> None:
        super().__init__(homes)
        self.request = [] if wants_all_properties else [self.SYNC_PROPERTIES]

    def create_folder(self, user: int, folder: str) -> Task:
        session, base = self.homes[user]
        return session.send("MKCOL", f"{base}/{folder}/")

    def propfind(self, user: int, path: str, depth: int) -> Task:
        session, base = self.homes[user]
        return session.send("PROPFIND", f"{base}/{path}", self.request, f"Depth: {depth}\r\nContent-Type: application/xml\r\n")

    def page(self, user: int, folder: str, cursor: str) -> Task:
        body = yield from self.propfind(user, f"{folder}/", 1)
        expect(b"multistatus>" in bytes(body[-30:]), f"the listing of {folder} is incomplete")
        return body, None

    def poll(self, user: int) -> Task:
        body = yield from self.propfind(user, "", 0)
        expect(b"collection" in bytes(body), "the top folder isn't a collection")


class FilesAPI(Interface):
    """Holdfast's JSON API. `ids` remembers the folders' IDs by "USER/FOLDER"."""

    CONTENT = "/v1/content/"
    NEXT_CURSOR = re.compile(rb'"next_cursor": *"([^"]+)"')

    def __init__(self, homes: list[Home], ids: dict[str, str], polled_folders: int = 1) -> None:
        super().__init__(homes)
        self.ids, self.polled_folders = ids, polled_folders

    def path(self, user: int, folder: str) -> str:
        return f"{self.homes[user][1].removeprefix(self.CONTENT)}/{folder}"

    def create_folder(self, user: int, folder: str) -> Task:
        created = yield from self.homes[user][0].call("POST", "/v1/folders", {"path": self.path(user, folder)})
        self.ids[f"{user}/{folder}"] = created["id"]

    def put(self, file: File) -> Task:
        stored = json.loads(bytes((yield from super().put(file))))
        expect((stored["name"], stored["size"]) == (file.name, file.size), f"the upload of {file.path} returned {stored}")

    def page(self, user: int, folder: str, cursor: str) -> Task:
        session, key = self.homes[user][0], f"{user}/{folder}"
        if key not in self.ids:
            self.ids[key] = (yield from session.call("GET", f"/v1/files?path={self.path(user, folder)}"))["id"]
        body = yield from session.send("GET", f"/v1/files/{self.ids[key]}/children{cursor and '?cursor='}{cursor}")
        return body, next_cursor(self.NEXT_CURSOR, body)

    def poll(self, user: int) -> Task:
        answer = yield from self.homes[user][0].call("GET", "/v1/notifications?wait=0")
        expect(len(answer["folders"]) >= self.polled_folders, "a poll lacks a drive or a share")


class S3(Interface):
    """A user's drive as a bucket. Each home is /BUCKET/PREFIX, with a `SignedSession`."""

    NEXT_TOKEN = re.compile(rb"<NextContinuationToken>([^<]+)<")

    def list_objects(self, user: int, path: str, cursor: str) -> Task:
        session, base = self.homes[user]
        _, bucket, prefix = f"{base}/{path}".split("/", 2)
        return session.send("GET", f"/{bucket}?{cursor and f'continuation-token={cursor}&'}delimiter=%2F&list-type=2"
                                   f"&prefix={urllib.parse.quote(prefix, safe='')}")

    def page(self, user: int, folder: str, cursor: str) -> Task:
        body = yield from self.list_objects(user, f"{folder}/", cursor)
        return body, next_cursor(self.NEXT_TOKEN, body)

    def poll(self, user: int) -> Task:
        """Lists the top folder, since S3 has no cheaper way."""
        body = yield from self.list_objects(user, "", "")
        expect(b"<CommonPrefixes>" in bytes(body), "the top folder has no folders")


class SignedSession(Session):
    """Signs requests with Signature Version 4. A target's query must be sorted and encoded as the signature needs it.

    Bodies aren't signed, because the generator would then take as long to hash them as the server does.
    """

    SIGNED, PAYLOAD = "host;x-amz-content-sha256;x-amz-date", "UNSIGNED-PAYLOAD"

    def __init__(self, host: str, key: str, secret: str) -> None:
        super().__init__(host)
        self.host, self.key, self.secret = host, key, secret

    def send(self, method: str, target: str, parts: Sequence[bytes | memoryview] = (), headers: str = "") -> Task:
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope, (path, _, query) = f"{now[:8]}/holdfast-1/s3/aws4_request", target.partition("?")
        request = (f"{method}\n{path}\n{query}\nhost:{self.host}\nx-amz-content-sha256:{self.PAYLOAD}\nx-amz-date:{now}\n\n"
                   f"{self.SIGNED}\n{self.PAYLOAD}")
        text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
        signature = hmac.digest(signing_key(self.secret, scope), text.encode(), "sha256").hex()
        return super().send(method, target, parts, (
            f"{headers}X-Amz-Content-Sha256: {self.PAYLOAD}\r\nX-Amz-Date: {now}\r\nAuthorization: AWS4-HMAC-SHA256 "
            f"Credential={self.key}/{scope}, SignedHeaders={self.SIGNED}, Signature={signature}\r\n"))


@functools.cache
def signing_key(secret: str, scope: str) -> bytes:
    key = f"AWS4{secret}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    return key


def next_cursor(pattern: re.Pattern[bytes], body: memoryview) -> str | None:
    """Returns a page's cursor, encoded for a query. Parsing all of the page would take longer than sending it."""
    match = pattern.search(body)
    return urllib.parse.quote(match[1], safe="") if match else None
