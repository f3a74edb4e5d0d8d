"""Replays the automatic upload of Nextcloud for Android 35.0, request by request, as its source has it.

The comments name the classes of nextcloud/android and nextcloud/android-library that send the requests.
"""

import base64
import hashlib
import os
import struct
import urllib.parse
import xml.etree.ElementTree as xml
from email.utils import parsedate_to_datetime

import pytest

from support.cluster import Client
from support.webdav import png

MOBILE_CHUNK_BYTES, WIFI_CHUNK_BYTES = 10_240_000, 40_960_000
CREATED, MODIFIED = 1_790_000_000, 1_790_000_007
NAMESPACES = {"d": "DAV:", "oc": "http://owncloud.org/ns", "nc": "http://nextcloud.org/ns"}
FILE_PROPERTIES = """
    d:displayname d:getcontenttype d:resourcetype d:getcontentlength d:getlastmodified d:creationdate d:getetag
    oc:permissions oc:fileid oc:id oc:size oc:favorite nc:has-preview nc:sharees nc:creation_time nc:upload_time nc:lock
    nc:lock-owner-type nc:lock-owner nc:lock-owner-displayname nc:lock-owner-editor nc:lock-time nc:lock-timeout
    nc:lock-token nc:is-encrypted nc:system-tags nc:file-metadata-size nc:file-metadata-gps nc:metadata-photos-size
    nc:metadata-photos-gps nc:metadata-files-live-photo nc:hidden oc:owner-id oc:owner-display-name""".split()


class Interrupted(Exception):
    """The phone has lost its network."""


class App:
    """The app with its default for existing files, which is to ask the user about a conflict."""

    def __init__(self, user):
        self.client = Client(user.cluster, url=user.url)
        self.headers = {"User_Agent": "Mozilla/5.0 (Android) Nextcloud-android/35.0.0", "OCS_APIREQUEST": "true"}
        self.log = []
        # GetStatusRemoteOperation, and the login flow in the browser.
        status = self.send("GET", "/status.php", status=200)
        assert status["installed"] and not status["maintenance"] and int(status["version"].split(".")[0]) >= 20
        form = urllib.parse.urlencode({"username": user.name, "password": user.password})
        self.send("POST", "/index.php/login/flow", form, status=303, Content_Type="application/x-www-form-urlencoded")
        password = self.client.headers["Location"].rpartition(":")[2]
        self.headers["Authorization"] = "Basic " + base64.b64encode(f"{user.name}:{password}".encode()).decode()
        # GetUserInfoRemoteOperation and GetCapabilitiesRemoteOperation.
        self.user = self.send("GET", "/ocs/v2.php/cloud/user?format=json", status=200)["ocs"]["data"]["id"]
        assert self.send("GET", "/ocs/v2.php/cloud/capabilities?format=json", status=200)["ocs"]["data"]["capabilities"]
        self.files = f"/remote.php/dav/files/{self.user}"

    def send(self, method, path, body=None, status=None, **headers):
        content = self.client.send(method, path, body, status=status, **self.headers, **headers)
        self.log.append(method)
        return content

    def status(self, method, path, body=None, **headers):
        self.send(method, path, body, **headers)
        return self.client.status

    def propfind(self, path, depth, names=FILE_PROPERTIES):
        """Maps each path to its first `propstat`, which is all that WebdavEntry reads."""
        spaces = " ".join(f'xmlns:{prefix}="{uri}"' for prefix, uri in NAMESPACES.items())
        body = f"<d:propfind {spaces}><d:prop>{''.join(f'<{name}/>' for name in names)}</d:prop></d:propfind>"
        responses = xml.fromstring(self.send("PROPFIND", path, body, status=207, Depth=depth, Content_Type="text/xml"))
        return {item.findtext("{DAV:}href"): item.find("{DAV:}propstat/{DAV:}prop") for item in responses}

    def read(self, path):
        """ReadFileRemoteOperation. Returns a function that reads a property."""
        (properties,) = self.propfind(self.files + path, "0").values()
        return lambda name: properties.findtext(name, namespaces=NAMESPACES)

    def create_folder(self, path):
        """CreateFolderRemoteOperation."""
        if self.status("MKCOL", self.files + path) == 409:
            self.create_folder(path[:-1].rpartition("/")[0] + "/")
            self.send("MKCOL", self.files + path)
        assert self.client.status == 201 and self.client.headers["OC-FileId"]

    def upload(self, path, content, media_type, size=None, chunk_bytes=MOBILE_CHUNK_BYTES, stop_after=None):
        """UploadFileOperation. `size` is that of the upright image."""
        # ConnectivityServiceImpl uploads nothing unless this is empty, and sends no credentials.
        assert self.client.send("GET", "/index.php/204", status=204) == b""
        folder = path.rpartition("/")[0] + "/"
        if self.status("HEAD", self.files + folder) == 404:
            self.create_folder(folder)
            self.propfind(self.files + folder, "1")
        if self.status("HEAD", self.files + path) == 200:
            return "skipped" if self.is_same(path, content, size) else "conflict"
        times = {"X_OC_Mtime": str(MODIFIED), "X_OC_Ctime": str(CREATED)}
        if len(content) > MOBILE_CHUNK_BYTES:
            self.upload_chunks(path, content, media_type, chunk_bytes, stop_after, times)
        else:
            self.send("PUT", self.files + path, content, status=201, Content_Type=media_type,
                      OC_Total_Length=str(len(content)), **times)
        etag, remote = self.client.headers["ETag"], self.read(path)
        assert (remote("d:getetag"), remote("d:getcontenttype")) == (etag, media_type)
        return "uploaded"

    def upload_chunks(self, path, content, media_type, chunk_bytes, stop_after, times):
        """ChunkedFileUploadRemoteOperation, which ignores the result of MKCOL and never sends the total length."""
        name = hashlib.md5(f"{os.path.basename(path)}{MODIFIED}000{len(content)}".encode()).hexdigest()
        folder = f"/remote.php/dav/uploads/{self.user}/{name}"
        destination = {"Destination": self.client.url + urllib.parse.quote(self.files + path)}
        self.send("MKCOL", folder, **destination)
        listed = self.propfind(folder, "1", ["d:getcontenttype", "d:resourcetype", "d:getcontentlength"])
        chunks = {int(name): int(properties.findtext("{DAV:}getcontentlength")) for href, properties in listed.items()
                  if (name := os.path.basename(href)).isdigit() and len(name) <= 6}
        number, sent = max(chunks, default=0), sum(chunks.values())
        while sent + 1 < len(content):
            if number == stop_after:
                raise Interrupted
            number += 1
            self.send("PUT", f"{folder}/{number:06}", content[sent:sent + chunk_bytes], status=201,
                      Content_Type=media_type, **destination)
            sent += chunk_bytes
        self.send("MOVE", f"{folder}/.file", status=201, Overwrite="T", **destination, **times)

    def is_same(self, path, content, size):
        """RemoteFile.isSame."""
        remote = self.read(path)
        found = tuple(int(remote(f"nc:metadata-photos-size/{side}") or 0) for side in ("width", "height"))
        return ((remote("oc:size"), remote("nc:creation_time")) == (str(len(content)), str(CREATED))
                and parsedate_to_datetime(remote("d:getlastmodified")).timestamp() == MODIFIED and size in (None, found))

    def thumbnail(self, path):
        """ThumbnailsCacheManager."""
        remote = self.read(path)
        assert remote("nc:has-preview") == "true"
        return self.send("GET", f"/index.php/core/preview?fileId={remote('oc:fileid')}&x=256&y=256&a=1&mode=cover&forceIcon=0",
                         status=200)


def rotated(jpeg):
    """Adds the Exif orientation of a phone that was held upright."""
    exif = b"Exif\0\0MM\0\x2a" + struct.pack(">IHHHIHHI", 8, 1, 0x112, 3, 1, 6, 0, 0)
    return jpeg[:2] + b"\xff\xe1" + struct.pack(">H", len(exif) + 2) + exif + jpeg[2:]


def test_photos_arrive_in_new_folders_and_are_recognized_later(user):
    app, path, image = App(user), "/InstantUpload/Camera/2026/09/Screenshot 1 + ü.png", png(2_400, 30)
    app.log.clear()
    assert app.upload(path, image, "image/png") == "uploaded"
    assert app.log == ["HEAD", *["MKCOL"] * 7, "PROPFIND", "HEAD", "PUT", "PROPFIND"]
    assert user.send("GET", f"content/{user.name}{path}") == image

    # A folder setting that ends with a slash doubles it.
    photo, other = rotated(app.thumbnail(path)), "/InstantUpload/Camera//IMG_1.jpg"
    height, width = struct.unpack(">HH", photo.partition(b"\xff\xc0")[2][3:7])
    assert app.upload(other, photo, "image/jpeg") == "uploaded" and app.thumbnail(other)

    # The response was lost, or the app was installed again.
    app = App(user)
    assert app.upload(path, image, "image/png", size=(2_400, 30)) == "skipped"
    assert app.upload(other, photo, "image/jpeg", size=(height, width)) == "skipped"
    assert app.upload(other, image, "image/jpeg", size=(2_400, 30)) == "conflict"


@pytest.mark.long
def test_a_video_resumes_on_wifi_with_larger_chunks(user):
    app, path, video = App(user), "/InstantUpload/VID 1.mp4", os.urandom(2 * MOBILE_CHUNK_BYTES + 5_000)
    with pytest.raises(Interrupted):
        app.upload(path, video, "video/mp4", stop_after=1)
    app.log.clear()
    assert app.upload(path, video, "video/mp4", chunk_bytes=WIFI_CHUNK_BYTES) == "uploaded"
    assert app.log == ["HEAD", "HEAD", "MKCOL", "PROPFIND", "PUT", "MOVE", "PROPFIND"]
    assert user.send("GET", f"content/{user.name}{path}") == video
    assert app.upload(path, video, "video/mp4") == "skipped"
