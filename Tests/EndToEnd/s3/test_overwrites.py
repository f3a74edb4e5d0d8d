"""However a file is overwritten, no protocol goes on describing its old bytes."""

import base64
import datetime
import email.utils
import hashlib
import os
import time

import pytest

from s3.client import connect, new_key
from support.webdav import home, propfind

pytestmark = pytest.mark.ci

OLD, NEW, OLD_TIME = b"pay 100", b"pay 900", 981_173_106
PROPERTY = ('<d:propertyupdate xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns">'
            "<d:set><d:prop><oc:color>red</oc:color></d:prop></d:set></d:propertyupdate>")


def save(user, name, text, url=None):
    file = user.send("GET", f"files?path={user.name}/{name}")["id"]
    url = url or f"files/{file}/text?"
    etag = user.send("GET", f"files/{file}/text")["etag"]
    user.send("PUT", f"{url}size={len(text)}&save_id={os.urandom(8).hex()}", text, If_Match=etag, X_Requested_With="holdfast")


def save_as_visitor(user, s3, name):
    file = user.send("GET", f"files?path={user.name}/{name}")["id"]
    save(user, name, NEW, user.send("POST", f"files/{file}/links", {"role": "editor"}, status=201)["path"] + "?text&")


def put_parts(user, s3, name):
    target = {"Bucket": user.name, "Key": name}
    target["UploadId"] = s3.create_multipart_upload(**target)["UploadId"]
    etag = s3.upload_part(**target, PartNumber=1, Body=NEW)["ETag"]
    s3.complete_multipart_upload(**target, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})


def put_chunks(user, s3, name):
    folder, target = f"/remote.php/dav/uploads/{user.name}/{name}", user.url + home(user) + name
    user.send("MKCOL", folder, status=201, Destination=target)
    user.send("PUT", f"{folder}/1", NEW, status=201, Destination=target)
    user.send("MOVE", f"{folder}/.file", status=204, Destination=target)


def put_beside(method):
    def write(user, s3, name):
        user.send("PUT", f"/dav/{user.name}/{name}.new", NEW, status=201)
        user.send(method, f"/dav/{user.name}/{name}.new", status=204, Destination=f"{user.url}/dav/{user.name}/{name}")
    return write


WRITES = {
    "upload": lambda user, s3, name: user.send("PUT", f"content/{user.name}/{name}", NEW),
    "batch": lambda user, s3, name: user.put_files(user.name, {name: NEW}),
    "editor": lambda user, s3, name: save(user, name, NEW),
    "visitor": save_as_visitor,
    "s3": lambda user, s3, name: s3.put_object(Bucket=user.name, Key=name, Body=NEW),
    "s3-parts": put_parts,
    "webdav": lambda user, s3, name: user.send("PUT", f"/dav/{user.name}/{name}", NEW, status=204),
    "nextcloud": lambda user, s3, name: user.send("PUT", home(user) + name, NEW, status=204),
    "nextcloud-chunks": put_chunks,
    "copy": put_beside("COPY"),
    "move": put_beside("MOVE"),
}


def views(user, s3, name):
    """What S3, the files API and WebDAV say about a file. A time is reduced to whether it is recent."""
    def dav(property_name):
        return next(iter(propfind(user, home(user) + name, property_name).values()))

    head, file = s3.head_object(Bucket=user.name, Key=name), user.send("GET", f"files?path={user.name}/{name}")
    times = (head["LastModified"], datetime.datetime.fromisoformat(file["modified_at"]),
             email.utils.parsedate_to_datetime(dav("d:getlastmodified").text))
    return {
        "recent": [abs(moment.timestamp() - time.time()) < 3_600 for moment in times],
        "metadata": {key: value for key, value in head["Metadata"].items() if key != "dav-properties"},
        "headers": [head.get(key) for key in ("CacheControl", "ContentLanguage")],
        "old hashes": [digest for digest in (hashlib.md5(OLD).hexdigest(), hashlib.sha256(OLD).hexdigest())
                       if digest in f"{head['ETag']} {file} {''.join(dav('oc:checksums').itertext())}"],
        "content": user.send("GET", f"content/{user.name}/{name}"),
        "property": dav("oc:color").text,
    }


def test_every_way_to_write_shows_the_same_in_every_protocol(cluster, user):
    s3 = connect(cluster, **new_key(user))
    metadata = {"mtime": str(OLD_TIME), "md5chksum": base64.b64encode(hashlib.md5(OLD).digest()).decode(), "executable": "true"}
    shown = {}
    for way, write in WRITES.items():
        name = f"{way}.txt"
        s3.put_object(Bucket=user.name, Key=name, Body=OLD, Metadata=metadata, CacheControl="max-age=60", ContentLanguage="en")
        user.send("PROPPATCH", home(user) + name, PROPERTY, status=207)
        write(user, s3, name)
        shown[way] = views(user, s3, name)
    expected = {"recent": [True] * 3, "metadata": {"executable": "true"}, "headers": [None, None], "old hashes": [],
                "content": NEW}
    # A copied or moved file has its source's properties.
    assert shown == {way: expected | {"property": None if way in ("copy", "move") else "red"} for way in WRITES}


def test_rclone_follows_an_edit_instead_of_reverting_it(cluster, user, run, tmp_path):
    key = new_key(user)

    def rclone(*arguments):
        run("rclone", "--config", os.devnull, "--retries", "1", "--s3-provider", "Other", "--s3-env-auth",
            "--s3-endpoint", cluster.url(), "--s3-no-check-bucket", *arguments,
            **{name.upper(): value for name, value in key.items()})

    (tmp_path / "local").mkdir()
    (tmp_path / "local/a.txt").write_bytes(OLD)
    os.utime(tmp_path / "local/a.txt", (OLD_TIME, OLD_TIME))
    remote = f":s3:{user.name}/notes"
    rclone("copy", "local", remote)
    rclone("sync", remote, "mirror")
    save(user, "notes/a.txt", NEW)
    rclone("sync", remote, "mirror")
    assert (tmp_path / "mirror/a.txt").read_bytes() == NEW
    save(user, "notes/a.txt", b"pay 9,000")
    rclone("copy", "--update", "local", remote)
    assert user.send("GET", f"content/{user.name}/notes/a.txt") == b"pay 9,000"
