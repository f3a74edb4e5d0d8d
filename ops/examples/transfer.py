#!/usr/bin/env python3
"""Uploads a file, shares it, downloads it as FILE.copy, and lists the changes. Run it again to resume.

usage: NODES="URL..." PASSWORD=... transfer.py USERNAME FILE RECIPIENT
"""

import hashlib
import http.client
import json
import os
import shutil
import sys
import time
from urllib.error import HTTPError, URLError
from urllib.request import Request, urlopen

PART_SIZE = 5_000_000
nodes = os.environ.get("NODES", "http://127.0.0.1:9001").split()
headers = {"Content-Type": "application/json"}


def call(path, body=None):
    request = Request(nodes[0] + path, body and json.dumps(body).encode(), headers)
    with urlopen(request, timeout=60) as response:
        return json.load(response)


def retry(step, *arguments):
    """Runs a step. If a node is down or busy, repeats the step at the next one."""
    for attempt in range(8):
        try:
            return step(*arguments)
        except (URLError, ConnectionError, TimeoutError, http.client.HTTPException) as error:
            if isinstance(error, HTTPError) and error.code not in (429, 500, 502, 503, 504):
                sys.exit(error.read().decode())
            print(f"{nodes[0]} failed: {error}")
            nodes.append(nodes.pop(0))
            time.sleep(0.25 * 2**attempt)
    sys.exit("No node is available")


def describe(path):
    whole, parts = hashlib.sha256(), []
    with open(path, "rb") as file:
        while data := file.read(PART_SIZE):
            whole.update(data)
            parts.append({"id": hashlib.sha256(data).hexdigest(), "size": len(data)})
        return {"name": os.path.basename(path), "size": file.tell(), "fingerprint": whole.hexdigest(), "chunks": parts}


def upload(path, description):
    announced = call("/files/presigned-url", description)
    with open(path, "rb") as file:
        for part in announced["chunks"]:
            if part["url"]:
                file.seek(part["index"] * PART_SIZE)
                urlopen(Request(part["url"], file.read(PART_SIZE), method="PUT"), timeout=60).close()
                print(f"Sent part {part['index']}")
    return announced["file_id"]


def download(file_id, path):
    signed = call(f"/files/{file_id}/presigned-url")
    with urlopen(signed["download_url"], timeout=60) as response, open(path, "wb") as file:
        shutil.copyfileobj(response, file)
        if file.tell() != signed["metadata"]["size"]:
            raise ConnectionError("the download was interrupted")


def main(username, path, recipient):
    session = retry(call, "/v1/sessions", {"username": username, "password": os.environ["PASSWORD"]})
    headers["Authorization"] = f"Bearer {session['token']}"
    cursor = retry(call, "/v1/changes")["cursor"]

    file_id = retry(upload, path, describe(path))
    retry(call, "/files/share", {"file_id": file_id, "users": [recipient]})
    retry(download, file_id, f"{path}.copy")

    for change in retry(call, f"/v1/changes?since={cursor}")["changes"]:
        if change["kind"] == "changed":
            print(f"Changed: {change['file']['name']}")


if __name__ == "__main__":
    if len(sys.argv) != 4 or "PASSWORD" not in os.environ:
        sys.exit(__doc__)
    main(*sys.argv[1:])
